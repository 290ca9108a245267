name: register
node: { program: python3, arguments: [-S, "{{ here }}/register.py", "{{ node.address }}"] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  register:
    read: { http: { url: "http://{{ node.address }}:8000/" }, ok: status == 200, value: body.value }
    write:
      http: { method: PUT, url: "http://{{ node.address }}:8000/", json: { new: "{{ value }}" } }
      ok: status == 200
    cas:
      http:
        method: PUT
        url: "http://{{ node.address }}:8000/"
        json: { old: "{{ old }}", new: "{{ new }}" }
      ok: status == 200
      mismatch: status == 409
