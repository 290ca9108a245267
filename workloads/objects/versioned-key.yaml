# yaml-language-server: $schema=../../docs/schema/object.json
# A key whose revision increases with every change, as in etcd, Consul and Kubernetes. A client
# replaces only the revision that it saw last.
state: { value: null, revision: 0 }
operations:
  get: { result: state }
  put:
    argument: { value: unique, revision: seen.revision }
    when: argument.revision == state.revision
    state: { value: argument.value, revision: state.revision + 1 }
