# yaml-language-server: $schema=../../../docs/schema/system.json
# As system.yaml, but with a client adapter.
name: toy
with: { server: server.py }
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
  counter: { stdio: { program: python3, arguments: ["{{ here }}/bridge.py"] } }
