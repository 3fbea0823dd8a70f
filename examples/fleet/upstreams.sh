#!/bin/sh
# Service discovery for nginx: writes its configuration from a template whenever the present nodes of a group change, and reloads it.
# Nodes state their addresses with 'phi beat --label address=10.0.0.5:8080'. Needs etcdctl, which reads ETCDCTL_ENDPOINTS, and jq.
#
#   upstreams.sh CLUSTER GROUP nginx.conf.template /etc/nginx/nginx.conf nginx -s reload
set -eu

prefix=/phi/$1/present/$2/ template=$3 output=$4
shift 4

render() {
    # Labels come from nodes, so only a plain address may reach the configuration.
    servers=$(printf '%s' "$1" | jq -r '[.kvs[]?.value | @base64d | fromjson | .address // "" | select(test("\\A[0-9.]+:[0-9]+\\z")) | "server \(.);"] | join(" ")')
    # Without any node, the last list stays: the detectors may be down, and not the nodes.
    [ -n "$servers" ] || return 1
    sed "s/@SERVERS@/$servers/" "$template" >"$output.new"
    ! cmp -s "$output.new" "$output" && mv "$output.new" "$output"
}

while :; do
    present=$(etcdctl get --prefix "$prefix" --write-out json) || { sleep 1; continue; }
    if render "$present"; then "$@" || echo "cannot reload: $*" >&2; fi
    # Waits for the first change after that revision, or for ten seconds.
    next=$(($(printf '%s' "$present" | jq .header.revision) + 1))
    timeout 10 sh -c 'etcdctl watch --prefix "$1" --rev "$2" | { read -r _; kill 0; }' - "$prefix" "$next" 2>/dev/null || :
done
