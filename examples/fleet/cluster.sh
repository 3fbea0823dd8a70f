#!/bin/sh
# Starts etcd, three detectors, and five nodes on this machine, and prints the alerts. Ctrl-C stops everything.
# It needs etcd (apt-get install etcd-server) and phi. The variable PHI can name the program.
set -eu
phi=$(realpath "$(command -v "${PHI:-phi}")")
command -v etcd >/dev/null || { echo "etcd is missing: apt-get install etcd-server" >&2; exit 2; }
folder=$(mktemp -d)
cd "$folder"
processes=
# shellcheck disable=SC2086
trap 'kill $processes 2>/dev/null || true; wait; rm -rf "$folder"' EXIT
trap 'exit 0' INT TERM

start() {
    name=$1
    shift
    "$@" >"$name.log" 2>&1 &
    processes="$processes $!"
    echo "$name is process $!"
}

cat >phi.yaml <<'END'
cluster: {name: shop, etcd: 'http://127.0.0.1:7779'}
notify:
  - exec: cat >>alerts; echo >>alerts
END
start etcd etcd --data-dir etcd --listen-client-urls http://127.0.0.1:7779 --advertise-client-urls http://127.0.0.1:7779 \
    --listen-peer-urls http://127.0.0.1:7778
for n in 1 2 3; do
    start "d$n" "$phi" detect --config phi.yaml --name "d$n" --state "d$n" --http "127.0.0.1:778$n" \
        --heartbeats "tcp://127.0.0.1:77${n}0" --events "tcp://127.0.0.1:77${n}1" --control "tcp://127.0.0.1:77${n}2"
done
for n in 1 2 3 4 5; do
    start "web-$n" "$phi" beat --group web --node "web-$n" --to 127.0.0.1:7710 --to 127.0.0.1:7720 --to 127.0.0.1:7730
done

echo "The live pages are at http://127.0.0.1:7781, 7782, and 7783, and the logs are in $folder."
echo "Try 'kill -9' on a node, a detector, or etcd. The alerts follow here."
touch alerts
tail -f alerts &
processes="$processes $!"
wait
