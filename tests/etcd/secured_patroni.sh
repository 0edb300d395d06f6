#!/usr/bin/env bash
# secured_patroni.sh FOLDER password|certificate: starts three secured nodes, sets up Patroni's user with etcdctl, and runs
# patroni.sh. It needs namespaces of its own for the network and for processes, with which the nodes end.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
PATH=$(realpath "$KAHUNA_BIN"):$PATH
cd "$1"
login=$2
chmod 755 .
{
  kahuna-cli certs node n{1,2,3}=127.0.0.1
  kahuna-cli certs user admin
  kahuna-cli certs user patroni
} >certs.log
cp -r certs/patroni patroni
chown -R postgres patroni

options=() nodes=() hosts=127.0.0.1:24881,127.0.0.1:24882,127.0.0.1:24883
[[ $login == password ]] && options=(--anonymous-user guest)
for i in 1 2 3; do
  kahuna-node --node-id "n$i" --data-dir "n$i" --certs "certs/n$i" --listen "127.0.0.1:2487$i" --http "127.0.0.1:2488$i" \
    --initial-cluster n1=127.0.0.1:24871,n2=127.0.0.1:24872,n3=127.0.0.1:24873 "${options[@]}" >"n$i.log" 2>&1 &
  nodes+=($!)
  disown
done
export CURL_CA_BUNDLE=$PWD/patroni/ca.crt CERTIFICATE=$PWD/patroni
for i in 1 2 3; do
  curl -sf --retry 60 --retry-delay 1 --retry-all-errors "https://127.0.0.1:2488$i/readyz" >/dev/null
done

ctl() {
  ETCDCTL_API=3 etcdctl --endpoints "https://${hosts//,/,https://}" --cacert certs/ca/ca.crt --dial-timeout 30s --command-timeout 30s "$@"
}
admin() { ctl --cert certs/admin/tls.crt --key certs/admin/tls.key "$@"; }
export PATRONI_ETCD3_PROTOCOL=https PATRONI_ETCD3_CACERT=$CURL_CA_BUNDLE
if [[ $login == password ]]; then
  export PATRONI_ETCD3_USERNAME=patroni PATRONI_ETCD3_PASSWORD=horse-battery-staple
  admin user add guest --no-password
  admin user add "patroni:$PATRONI_ETCD3_PASSWORD"
  ctl --user "patroni:$PATRONI_ETCD3_PASSWORD" endpoint health --cluster
else
  export PATRONI_ETCD3_CERT=$CERTIFICATE/tls.crt PATRONI_ETCD3_KEY=$CERTIFICATE/tls.key
  admin user add patroni --no-password
fi
admin role add databases
admin role grant-permission databases --prefix readwrite /service/
admin user grant-role patroni databases
admin user get patroni --detail | grep -F '(prefix /service/)'
admin move-leader 2
"$here/patroni.sh" "$hosts" "${nodes[@]}"
