# yaml-language-server: $schema=../../../docs/schema/system.json
# The toy of the tutorial (docs/your-system.md): counters over HTTP.
name: toy
with: { server: server.py }   # mended.py loses nothing
node:
  program: python3
  arguments:
    - "{{ here }}/{{ with.server }}"
    - "{{ node.address }}"
    - "{{ peers | map(attribute='address') | join(',') }}"
  ports: [8000]   # for `links: proxy`
ready: { tcp: { port: 8000 } }
leader: none
clients:
  counter:
    read:
      http: { url: "http://{{ node.address }}:8000/{{ key }}" }
      ok: status == 200
      value: text | int
    add:
      http: { method: POST, url: "http://{{ node.address }}:8000/{{ key }}", text: "{{ value }}" }
      ok: status == 200
