# yaml-language-server: $schema=../../../docs/schema/system.json
# Six small services in Python. All but the lease are custom objects from ../../objects.
name: toy-objects
with: { mistake: "" }   # `hasty`: two requests can act on the same old state; `early`: leases expire too early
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
  account:
    each:
      http: { method: POST, url: "http://{{ node.address }}:8000/account/{{ key }}/{{ operation }}", json: "{{ argument }}" }
      ok: status == 200
      value: body
      mismatch: status == 409
  priority-queue:
    each:
      http: { method: POST, url: "http://{{ node.address }}:8000/priority-queue/{{ key }}/{{ operation }}", json: "{{ argument }}" }
      ok: status == 200
      value: body
  versioned-key:
    each:
      http: { method: POST, url: "http://{{ node.address }}:8000/versioned-key/{{ key }}/{{ operation }}", json: "{{ argument }}" }
      ok: status == 200
      value: body
      mismatch: status == 409
  rate-limiter:
    each:
      http: { method: POST, url: "http://{{ node.address }}:8000/rate-limiter/{{ key }}/{{ operation }}", json: "{{ argument }}" }
      ok: status == 200
      value: body
      mismatch: status == 409
  seat:
    each:
      http: { method: POST, url: "http://{{ node.address }}:8000/seat/{{ key }}/{{ operation }}", json: "{{ argument }}" }
      ok: status == 200
      value: body
      mismatch: status == 409
  lease:
    acquire:
      http: { method: POST, url: "http://{{ node.address }}:8000/lease/{{ key }}/acquire", json: { owner: "{{ owner }}", ttl: "{{ ttl }}" } }
      ok: status == 200
      value: body
      mismatch: status == 409
    renew:
      http: { method: POST, url: "http://{{ node.address }}:8000/lease/{{ key }}/renew", json: { owner: "{{ owner }}", ttl: "{{ ttl }}" } }
      ok: status == 200
      mismatch: status == 409
    release:
      http: { method: POST, url: "http://{{ node.address }}:8000/lease/{{ key }}/release", json: { owner: "{{ owner }}", ttl: "{{ ttl }}" } }
      ok: status == 200
      mismatch: status == 409
