# Builds images from the programs of this machine, under the names that the manual uses.

import_images() {
  add_busybox pause
  import_image pause '["sleep", "inf"]'

  add_busybox etcd
  add_program etcd etcd
  import_image etcd '["etcd"]'

  add_busybox faults
  add_program faults fuser
  add_program faults xtables-nft-multi iptables
  cp --parents /usr/lib/*/xtables/libxt_standard.so images/faults
  import_image faults '["sh"]'

  add_busybox faultline
  add_program faultline "$faultline" faultline
  add_program faultline kubectl
  mkdir images/faultline/workloads
  cp "$here/short.yaml" images/faultline/workloads
  touch images/faultline/known.txt
  import_image faultline '["faultline"]'
}

# add_busybox IMAGE
add_busybox() {
  local applet
  mkdir -p "images/$1/bin"
  mkdir -m 1777 "images/$1/tmp"
  add_program "$1" busybox
  for applet in sh sleep tar test; do ln -s busybox "images/$1/bin/$applet"; done
}

# add_program IMAGE PROGRAM [NAME]: copies it with its shared libraries.
add_program() {
  local program library
  program=$(command -v "$2")
  install "$program" "images/$1/bin/${3:-$2}"
  for library in $(ldd "$program" 2>/dev/null | grep -o '/[^ ]*'); do
    install -D "$library" "images/$1/lib/${library##*/}"
  done
  ln -sfn lib "images/$1/lib64"
}

# import_image IMAGE COMMAND: through an archive in the format of `docker save`.
import_image() (
  cd images
  tar -C "$1" -cf layer.tar .
  jq -n --argjson command "$2" --arg architecture "$(dpkg --print-architecture)" \
    --arg layer "sha256:$(openssl dgst -sha256 -r layer.tar | cut -d' ' -f1)" \
    '{os: "linux", $architecture, config: {Cmd: $command, Env: ["PATH=/bin"]},
      rootfs: {type: "layers", diff_ids: [$layer]}}' >config.json
  jq -n --arg name "registry.example.org/$1:1" \
    '[{Config: "config.json", RepoTags: [$name], Layers: ["layer.tar"]}]' >manifest.json
  tar -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import - >/dev/null
  rm -r "$1" layer.tar
)
