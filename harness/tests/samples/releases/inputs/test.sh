# Usage: test.sh pause|kill. The register is in memory, so it survives only the pause.
set -e
python3 -S client.py write
faultline fault "$1: { node: n1 }"
sleep 0.3
faultline heal
python3 -S client.py read
