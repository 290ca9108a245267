# yaml-language-server: $schema=../../docs/schema/object.json
# A priority queue: the job with the smallest number comes first. An empty queue returns null.
state: []
operations:
  submit: { argument: unique, state: "(state + [argument]) | sort" }
  take:   { result: state | first | default(none), state: "state[1:]" }
