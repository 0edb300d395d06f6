# shellcheck shell=bash disable=SC2154  # run.sh sets `root` and `work`.
# Boots the root directory of run.sh, and follows the manual there with the packaged units, under a real systemd. Sourced by run.sh.

machine=
init=

# The container gets a network that has only loopback, and can't change the machine's settings.
boot() {
  local option=(--quiet --register=no --private-network --console=pipe --directory "$root")
  [[ -d /run/systemd/system ]] || option+=(--keep-unit)
  ln -sf /dev/null "$root/etc/systemd/system/prometheus.service"
  systemd-nspawn "${option[@]}" --boot </dev/null >"$work/boot.log" 2>&1 &
  machine=$!
  within 60 has_booted || { cat "$work/boot.log"; return 1; }
}
has_booted() { init=$(pgrep -P "$machine" -x systemd) && [[ $(in_machine systemctl is-system-running) == @(running|degraded) ]]; }
halt() {
  kill -TERM "$machine" 2>/dev/null
  wait "$machine" || true
}
in_machine() {
  nsenter --target "$init" --all --root --wd /usr/bin/env -i -C /root PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root LC_ALL=C.UTF-8 "$@"
}
# explain UNIT: shows why it has failed, and fails.
explain() {
  in_machine journalctl --no-pager --lines 30 --unit "$1"
  return 1
}

# Arguments are options of kahuna-cli.
serves() { within 30 in_machine kahuna-cli "$@" set booted yes || explain kahuna-node; }
node_unit_serves() { in_machine systemctl enable --now kahuna-node && serves; }
node_unit_restarts() {
  in_machine systemctl kill --signal=KILL kahuna-node && within 30 has_restarted && serves
}
has_restarted() { [[ $(in_machine systemctl show --value -p NRestarts kahuna-node) == 1 ]]; }

# has_backed_up VALUE: whether a restore of the service's folder gives the key this value.
has_backed_up() {
  in_machine kahuna-cli "${@:2}" delete backed-up && in_machine kahuna-cli "${@:2}" restore /var/lib/kahuna-backup/ by prefix backed-up yes &&
    [[ $(in_machine kahuna-cli "${@:2}" --raw get backed-up) == "$1" ]]
}
last_backup() { in_machine systemctl show --value -p ExecMainExitTimestampMonotonic kahuna-backup; }
has_run_after() { (($(last_backup) > $1)); }
# timer_backs_up VALUE [OPTION…]: waits for the timer, which fires each minute.
timer_backs_up() {
  in_machine kahuna-cli "${@:2}" set backed-up "$1" || return
  local before
  before=$(last_backup)
  in_machine systemctl enable --now kahuna-backup.timer && within 90 has_run_after "$before" &&
    in_machine systemctl stop kahuna-backup.timer || return
  { [[ $(in_machine systemctl show --value -p Result kahuna-backup) == success ]] && has_backed_up "$@"; } || explain kahuna-backup
}

secure_the_node() {
  in_machine sh -e <<'END' && serves --certs certs/admin && ! in_machine kahuna-cli get booted
kahuna-cli certs node n1=127.0.0.1
kahuna-cli certs user admin
cp -r certs/n1 /etc/kahuna/certs
chown -R kahuna: /etc/kahuna/certs
echo 'certs = /etc/kahuna/certs' >>/etc/kahuna/kahuna-node.conf
systemctl restart kahuna-node
END
}
# These are the manual's own commands.
give_backups_a_certificate() { grep -F /etc/kahuna/backup-certs docs/operate/backup.md | in_machine sh -e; }

# The manual's commands replace the packages by the archive.
archive_serves() {
  cp "$work"/packages/*.tar.gz "$root/root" && in_machine systemctl disable --now kahuna-node &&
    in_machine dpkg --remove kahuna-server kahuna-client && in_machine userdel kahuna &&
    sed -n '\|^mkdir -p /opt/kahuna|,/daemon-reload/p' docs/operate/installing.md | in_machine sh -e &&
    in_machine chown -R kahuna: /etc/kahuna/certs && in_machine systemctl enable --now kahuna-node && serves --certs certs/admin
}

check_services() {
  if ! boot >"$work/output" 2>&1; then
    halt
    skip "systemd can't boot here, so only its own tools have checked the units: $(tail -n 1 "$work/output")"
    return
  fi
  check "systemd starts the node" node_unit_serves
  check "systemd restarts a killed node" node_unit_restarts
  check "the timer backs up an open cluster" timer_backs_up open
  check "the node's unit serves with certificates" secure_the_node
  check "the backups get a certificate" give_backups_a_certificate
  check "the timer backs up a secured cluster" timer_backs_up secured --certs certs/admin
  check "the archive's unit takes over the node" archive_serves
  check "the archive's timer backs it up" timer_backs_up archived --certs certs/admin
  halt
}
