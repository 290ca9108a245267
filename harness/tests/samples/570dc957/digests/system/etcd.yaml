# etcd.yaml
node:
  program: etcd
  arguments:
    - "--name={{ node.name }}"
    - "--data-dir={{ node.data }}"
    - "--listen-peer-urls=http://0.0.0.0:2380"
    - "--listen-client-urls=http://0.0.0.0:2379"
    - "--advertise-client-urls=http://{{ node.name }}:2379"
    - "--initial-advertise-peer-urls=http://{{ node.name }}:2380"
    - "--initial-cluster=n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380"
ready: { tcp: { port: 2379 } }
leader: { log: 'became leader at term (\d+)' }
digest:
  http: { url: "http://{{ node.address }}:2380/members/hashkv", json: { revision: 0 } }
  value: body.hash
  index: body.header.revision | int
links: { read: etcd-raft }
logs: { convict: ['^panic: '] }
clients:
  unique-ids:
    generate:   # each write gets a new revision
      http: { method: POST, url: "http://{{ node.address }}:2379/v3/kv/put", json: { key: aWRz } }
      ok: status == 200
      value: body.header.revision | int
