name: register
node: { program: python3, arguments: [-S, "{{ here }}/register.py", "{{ node.address }}"] }
ready: { tcp: { port: 8000 } }
leader: none
