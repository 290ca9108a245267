with: { lag: 9999 }
node: { program: python3, arguments: ["{{ here }}/server.py", "{{ node.name }}", "{{ node.data }}", "{{ with.lag }}"] }
ready: { tcp: { port: 8000 } }
leader: none
digest: { http: { url: "http://{{ node.address }}:8000/digest" }, value: text }
clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status in [200, 404]
      value: text | int if status == 200 else none
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
