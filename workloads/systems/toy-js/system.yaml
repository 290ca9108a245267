# yaml-language-server: $schema=../../../docs/schema/system.json
# Primary-backup registers in JavaScript. The server has its own protocol, so clients use an
# adapter.
name: toy-js
install: apt install nodejs
node:
  program: node
  arguments: ["{{ here }}/server.js", "{{ node.address }}", "{{ nodes | map(attribute='address') | join(',') }}"]
  ports: [7000]   # for `links: proxy`
ready: { log: '^I am ' }
leader: { log: '^I am the primary' }   # without a term: it is always the same node
clients:
  register: { stdio: { program: node, arguments: ["{{ here }}/bridge.js"] } }
