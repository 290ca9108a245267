# yaml-language-server: $schema=../../../docs/schema/system.json
# MinIO with one drive on each node. Registers are objects, and `cas` is a conditional
# PUT. The bucket is public, because `http` does not sign requests.
name: minio
install: micromamba create --prefix DIR --channel conda-forge minio-server curl, and add DIR/bin to PATH

node:
  program: minio
  version: [--version]
  arguments: [server]
  working_directory: "{{ node.data }}"
  environment:
    # All nodes need the same list of absolute paths. This one leads each to its own data.
    MINIO_VOLUMES: "{% for it in nodes if peers %}http://{{ it.address }}:9000/proc/self/cwd/drive {% else %}drive{% endfor %}"
    MINIO_CI_CD: "on"   # allows drives on the root file system
    MINIO_BROWSER: "off"
    MINIO_UPDATE: "off"

# Unlike `live`, this waits until the node sees a write quorum.
ready: { http: { url: "http://{{ node.address }}:9000/minio/health/cluster" }, when: status == 200 }

setup:   # with MinIO's default account
  - command: [curl, -sS, --fail-with-body, --noproxy, "*", --aws-sigv4, "aws:amz:us-east-1:s3",
      -u, "minioadmin:minioadmin", -X, PUT, "http://{{ node.address }}:9000/bucket"]
    when: exit == 0 or "BucketAlreadyOwnedByYou" in output
  - command: [curl, -sS, --fail-with-body, --noproxy, "*", --aws-sigv4, "aws:amz:us-east-1:s3",
      -u, "minioadmin:minioadmin", -X, PUT, "http://{{ node.address }}:9000/bucket?policy=",
      -H, "x-amz-content-sha256: UNSIGNED-PAYLOAD",
      -d, '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
        "Action": "s3:*", "Resource": ["arn:aws:s3:::bucket", "arn:aws:s3:::bucket/*"]}]}']
  - { http: { url: "http://{{ node.address }}:9000/bucket?location" }, every: start }

leader: none

search: { nodes: [4] }

clients:
  register:
    read:
      http: { url: "http://{{ node.address }}:9000/bucket/{{ key }}" }
      ok: status == 200 or (status == 404 and "NoSuchKey" in text)
      value: text | int if status == 200 else none
      revision: headers.etag if status == 200 else none
      fail: status != 200
    write:
      http: { method: PUT, url: "http://{{ node.address }}:9000/bucket/{{ key }}", text: "{{ value }}" }
      ok: status == 200
    cas:
      http:
        method: PUT
        url: "http://{{ node.address }}:9000/bucket/{{ key }}"
        headers: { If-Match: "{{ '' if old is none else revision }}", If-None-Match: "{{ '*' if old is none else '' }}" }
        text: "{{ new }}"
      ok: status == 200
      fail: status == 412
