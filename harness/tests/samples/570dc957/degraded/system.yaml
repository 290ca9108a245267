node: { program: python3, arguments: ["{{ here }}/server.py", "{{ node.data }}"] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  counter:
    read: { http: { url: "http://{{ node.address }}:8000/" }, ok: status == 200, value: text | int }
    add:
      http: { method: POST, url: "http://{{ node.address }}:8000/" }
      ok: status == 200
      fail: status == 503
