# The model server replaces the program and the requests of this file.
node: { program: "true" }
ready: { tcp: { port: 80 } }
leader: none
clients:
  register:
    read: { http: { url: "http://{{ node.address }}/{{ key }}" }, ok: status == 200, value: body }
    write: { http: { url: "http://{{ node.address }}/{{ key }}/{{ value }}" }, ok: status == 200 }
