# yaml-language-server: $schema=../../docs/schema/object.json
# A seat belongs to one client at a time, and only that client can release it.
state: { holder: null }
operations:
  reserve: { argument: client, when: state.holder is none, state: { holder: argument } }
  cancel:  { argument: client, when: state.holder == argument, state: { holder: null } }
  holder:  { result: state.holder }
