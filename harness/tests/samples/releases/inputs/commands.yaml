system: { file: server.yaml, nodes: 1 }
clients: { count: 1, rate: 5/s }
workload:
  kind: commands
  first: [[python3, -S, "{{ here }}/client.py", write]]
  drivers: [[python3, -S, "{{ here }}/client.py", read]]
  eventually: [[python3, -S, "{{ here }}/client.py", read]]
  info_output: Connection|Disconnected
  ok_output: the value is 1
duration: 3s
faults:
  - { at: 1500ms, for: 300ms, all_of: [kill: { node: n1 }] }
