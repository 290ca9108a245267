system: {"file":"server.yaml","nodes":1}
clients: { count: 1 }
workload:
  kind: commands
  test: []
  prepare_for: ["disk","power_loss","messages","members","replace"]
duration: 1440m
faults: none
