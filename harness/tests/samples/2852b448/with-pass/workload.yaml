system: {"file":"server.yaml","nodes":1}
clients: { count: 1 }
workload:
  kind: commands
  test: ["sh","test.sh","pause"]
  prepare_for: []
duration: 1440m
faults: none
