#!/usr/bin/env bash
# patroni.sh HOST:PORT,… PID…: two PostgreSQL servers under Patroni, which keeps its state in Kahuna, whose nodes have these
# processes. Kahuna's leader is killed, and PostgreSQL goes on; then PostgreSQL's leader is killed, and the other one takes over.
#
# For a secured cluster, CURL_CA_BUNDLE names its authority, and CERTIFICATE the folder of a user. Patroni takes its login from its
# own variables, such as PATRONI_ETCD3_USERNAME.
set -euo pipefail
hosts=$1
nodes=("${@:2}")
directory=$(mktemp -d)
binaries=$(echo /usr/lib/postgresql/*/bin)
chown postgres "$directory"
declare -A started=()
finish() {
  ((${#started[@]})) && kill "${started[@]}" 2>/dev/null
  wait
  rm -rf "$directory"
}
trap finish EXIT

start() {
  local name=$1 rest=$2 port=$3
  cat >"$directory/$name.yml" <<YAML
scope: batman-$$
name: $name
restapi: { listen: "127.0.0.1:$rest", connect_address: "127.0.0.1:$rest" }
etcd3: { hosts: "$hosts" }
bootstrap:
  dcs: { ttl: 20, loop_wait: 2, retry_timeout: 5 }
  initdb: [ encoding: UTF8, auth-host: trust, auth-local: trust ]
  pg_hba: [ "host replication all 127.0.0.1/32 trust", "host all all 127.0.0.1/32 trust" ]
postgresql:
  listen: "127.0.0.1:$port"
  connect_address: "127.0.0.1:$port"
  data_dir: $directory/$name
  bin_dir: $binaries
  pgpass: $directory/$name.pass
  parameters: { unix_socket_directories: $directory }
  authentication: { superuser: { username: postgres }, replication: { username: replicator } }
YAML
  setpriv --reuid postgres --regid postgres --clear-groups patroni "$directory/$name.yml" >"$directory/$name.log" 2>&1 &
  started[$name]=$!
}

fail() {
  printf '%s\n' "$1"
  tail -n 30 "$directory"/*.log
  exit 1
}

# has_role PORT ROLE: by its REST port.
has_role() { curl -sf "http://127.0.0.1:$1/$2" >/dev/null; }

# Waits until the server has the role.
await() {
  for _ in {1..90}; do
    has_role "$1" "$2" && return
    sleep 1
  done
  fail "the server with port $1 does not become $2"
}

start one 28008 28432
await 28008 primary
start two 28009 28433
await 28009 replica

login=()
[[ ${CERTIFICATE:-} ]] && login=(--cert "$CERTIFICATE/tls.crt" --key "$CERTIFICATE/tls.key")
leader=$(curl -sf "${login[@]}" -d '{}' "${PATRONI_ETCD3_PROTOCOL:-http}://${hosts%%,*}/v3/maintenance/status" |
  grep -o '"leader":"[0-9]*"' | tr -dc 0-9)
kill -9 "${nodes[leader - 1]}"
# Longer than Patroni tolerates the loss of its store, and than its lease.
for _ in {1..25}; do
  has_role 28009 replica || fail "PostgreSQL's replica changes its role because Kahuna's leader was killed"
  has_role 28008 primary || fail "PostgreSQL's leader steps down because Kahuna's was killed"
  sleep 1
done
psql -h 127.0.0.1 -p 28432 -U postgres -qc 'create table kept (n int)' || fail "the leader takes no writes"
# Replication is asynchronous.
for _ in {1..30}; do
  psql -h 127.0.0.1 -p 28433 -U postgres -qc 'select * from kept' &>/dev/null && break
  sleep 1
done

disown "${started[one]}"
kill -9 "${started[one]}"
unset 'started[one]'
kill -9 "$(head -n 1 "$directory/one/postmaster.pid")"
SECONDS=0
await 28009 primary
echo "the replica has taken over after $SECONDS s"
psql -h 127.0.0.1 -p 28433 -U postgres -qc 'select * from kept' >/dev/null || fail "the new leader lacks a table"
echo "1 passed, 0 failed"
