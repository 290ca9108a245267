with: { client: naive }
node: { program: python3, arguments: ['{{ here }}/own_commit.py', store] }
ready: { tcp: { port: 8000 } }
leader: none
clients:
  set-full: { stdio: { program: python3, arguments: ['{{ here }}/own_commit.py', '{{ with.client }}'] } }
search: { skip: [kill, terminate, restart, power_loss, disk, clock] }
