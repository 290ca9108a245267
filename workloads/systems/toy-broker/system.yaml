# yaml-language-server: $schema=../../../docs/schema/system.json
# A small message broker in Python.
name: toy-broker
with: { mistake: "" }   # `forgetful`, `repeating`: see server.py
node:
  program: python3
  arguments:
    - "{{ here }}/server.py"
    - "{{ node.address }}"
    - "{{ peers | map(attribute='address') | join(',') }}"
    - "{{ with.mistake }}"
  ports: [8000]   # for `links: proxy`
ready: { tcp: { port: 8000 } }
leader: none
clients:
  broker:
    publish:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}/publish", json: "{{ value }}" }
      ok: status == 200
    receive:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}/receive", json: {} }
      ok: status == 200
      value: body   # [delivery, message], or none
    ack:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}/ack", json: "{{ delivery }}" }
      ok: status == 200
      mismatch: status == 409
