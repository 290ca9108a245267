name: majority-outage
node:
  program: python3
  arguments: [-S, "{{ here }}/server.py", "{{ node.number }}", "{{ node.address }}", "{{ node.incarnation }}"]
ready: { tcp: { port: 8000 } }
leader: { http: { method: POST, url: "http://{{ node.address }}:8000/status" }, leads: body.result }
search: { nodes: [3], skip: [power_loss, disk, packets, pause] }
clients:
  register:
    read:
      http: { method: POST, url: "http://{{ node.address }}:8000/read/{{ key }}" }
      ok: status == 200
      value: body.result
      fail: status == 421
    write:
      http: { method: POST, url: "http://{{ node.address }}:8000/write/{{ key }}/{{ value }}" }
      ok: status == 200
      fail: status == 421
