set -u
cd "$(dirname "$0")" || exit 4
# Some servers are in folders that only root searches.
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export PATH

need() {
    command -v "$1" >/dev/null 2>&1 && return
    echo "reproduce.sh: there is no program \`$1\` on the PATH$2" >&2
    exit 4
}
need faultline ": it starts the cluster and injects the same faults"
for program in $programs; do
    need "$program" "${install:+: $install}"
done

# Names the paths, one on each line, that do not exist.
absent() {
    printf '%s\n' "$1" | while IFS= read -r file; do
        [ -z "$file" ] || [ -e "$file" ] || printf 'reproduce.sh: please supply %s\n' "$file"
    done
}
# An image may be cached, and a program unused. Otherwise faultline fails below.
absent "$large_files" >&2
incomplete=
absent "$files" | grep . >&2 && incomplete=yes
for secret in $secrets; do
    printenv "$secret" >/dev/null && continue
    if [ -t 0 ] && [ -z "$incomplete" ]; then
        trap 'stty echo; exit 4' INT TERM
        stty -echo
        printf 'Value of the secret %s: ' "$secret" >&2
        IFS= read -r value || incomplete=yes
        stty echo
        echo >&2
        export "$secret=$value"
    else
        echo "reproduce.sh: please set the environment variable $secret to the secret" >&2
        incomplete=yes
    fi
done
[ -z "$incomplete" ] || exit 4

# Replaces each __SECRET_NAME__ by the variable NAME. The files as they came stay in .original.
fill_in='BEGIN { RS = "\001"; count = split(secrets, names, " ") } {
    text = $0
    for (i = 1; i <= count; i++) {
        pieces = split(text, piece, "__SECRET_" names[i] "__")
        text = piece[1]
        for (j = 2; j <= pieces; j++) text = text ENVIRON[names[i]] piece[j]
    }
    printf "%s%s", (NR > 1 ? RS : ""), text
}'
printf '%s\n' "$files_with_secrets" | while IFS= read -r file; do
    [ -n "$file" ] || continue
    mkdir -p "$(dirname ".original/$file")" && chmod u+w "$file" || exit
    [ -e ".original/$file" ] || cp "$file" ".original/$file" || exit
    awk -v "secrets=$secrets" "$fill_in" <".original/$file" >"$file" || exit
done || exit 4

runs=0
for seed in ${*:-$seeds}; do
    runs=$((runs + 1))
    echo "run $runs, seed $seed"
    # shellcheck disable=SC2086 # these are several arguments
    faultline $arguments "--seed=$seed" ${node:+"--node-bin=$(command -v "$node")"} --json >result.json
    case $? in 2 | 4) exit 4 ;; esac
    if grep -q '"violation":"same"' result.json; then
        echo "Reproduced in run $runs: see runs/latest/report.html"
        exit 1
    elif grep -q "\"name\":\"$check\",\"verdict\":\"invalid\"" result.json; then
        echo "Run $runs has another violation of $check: see runs/latest/report.html"
        exit 1
    elif grep -q '"violation":"other"' result.json; then
        echo "Run $runs has only a violation of another check: see runs/latest/report.html"
    fi
done
echo "Not reproduced in $runs runs. $before"
exit 3
