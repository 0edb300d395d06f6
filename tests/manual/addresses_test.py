#!/usr/bin/env python3
"""Commands and programs whose addresses lead to one node only, to another installation, or to a standby."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Callable

from recipes import PATIENCE_SECONDS, SOURCE, bash, isolate, use_programs, wait_until
from sites import SHARED_ADDRESS, Background, Balancer, sites


def cli(host: str, words: str) -> str:
    return f"kahuna-cli --timeout 30s -c {host}:4870 {words}"


def status(host: str, options: str = "") -> dict:
    return json.loads(bash(cli(host, f"{options} --format json status || [ $? = 4 ]")))


def node(host: str, options: str = "--partitions 2", before: str = "", name: str = "") -> Background:
    name = name or host
    options += "" if "--certs" in options else " --insecure"
    return Background(name, f"{before} kahuna-node --listen {host}:4870 --http {host}:4871 --http-serves all "
                            f"--election-timeout 1s --data-dir data-{name} {options}")


def with_names(site: str, hosts: list[str]) -> str:
    """Returns the words that run a program for which the names p0, p1 and p2 have these addresses."""
    Path(site).write_text("".join(f"{host} p{number}\n" for number, host in enumerate(hosts)))
    return f"""unshare --mount sh -c 'mount --bind {site} /etc/hosts && exec "$@"' sh"""


def pod(site: str, hosts: list[str], number: int, options: str = "") -> Background:
    members = "--partitions 2 --initial-cluster p0=p0:4870,p1=p1:4870,p2=p2:4870"
    return node(hosts[number], f"--node-id p{number} {members} {options}", with_names(site, hosts), f"{site}-{number}")


def ready(*nodes: Background) -> list[Background]:
    return [one.says(" ready on ") for one in nodes]


def every_command_works_through_one_node() -> None:
    hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]
    bash("kahuna-cli certs node p0=p0 p1=p1 p2=p2; kahuna-cli certs user admin")
    nodes = ready(*(pod("inside", hosts, number, f"--certs certs/p{number} --audit-log audit-{number}") for number in range(3)))

    def ask(words: str) -> str:
        return bash(cli(hosts[0], f"--certs certs/admin {words}"))

    wait_until("the cluster is healthy", lambda: "healthy" in ask("status || true"))
    for leader in "p1", "p2":
        ask(f"cluster transfer-leader 0 {leader}")
    ask("cluster drain p0 wait 1m")
    for words in "set a 1", "user add ann", "backup all.zst", "cluster set history-max-age 1h", "cluster compact", "top":
        ask(words)
    assert "agree" in ask("cluster verify")
    assert status(hosts[0], "--certs certs/admin")["nodes_alive"] == 3
    wait_until("the change is audited", lambda: "user add" in Path("audit-0").read_text())
    assert "user add" not in bash("cat audit-1 audit-2")
    bash("kahuna-cli certs user ann")
    assert "permission_denied" in bash(cli(hosts[0], "--certs certs/ann user add ben || true"))
    nodes[1].kill()
    wait_until("the dead node is noticed", lambda: "down: p1" in ask("status || true"))
    for one in nodes:
        one.kill()


def a_client_stays_with_its_installation() -> None:
    own, other = ["10.0.1.1", "10.0.1.2", "10.0.1.3"], ["10.0.2.1", "10.0.2.2", "10.0.1.3"]
    nodes = ready(*(pod("production", own, number) for number in range(3)))
    nodes[2].kill()
    nodes += ready(*(pod("staging", other, number) for number in range(3)))
    nodes[0].says("a node of another installation answers there")
    assert "--rejoin" not in nodes[0].said
    assert status(own[0])["identity"] != status(other[0])["identity"]
    sets = " ".join(f"-e 'set orders{number}/k 1'" for number in range(20))
    assert "down: p2" in bash(f"{with_names('production', own)} {cli('p0', f'-e status {sets}')} || [ $? = 4 ]")
    assert bash(cli(other[0], "count")).startswith("0 ") and bash(cli(own[0], "count")).startswith("20 ")
    for one in nodes:
        one.kill()


def with_standby(net: str, options: str = "--partitions 2") -> tuple[Background, Background, Background]:
    first, second = ready(node(f"{net}.1"), node(f"{net}.2", options))
    bash(f"mkdir {net}; {cli(f'{net}.1', 'set a 1')}; {cli(f'{net}.1', f'backup {net}')}")
    return first, second, Background(f"follower-{net}", cli(f"{net}.2", f"restore {net} follow")).says("restored")


def a_command_follows_a_failover_or_ends(balancer: Balancer) -> None:
    for net, partitions in ("10.0.3", 2), ("10.0.4", 3):
        first, second, _ = with_standby(net, f"--partitions {partitions}")
        balancer.host = f"{net}.1"
        leader = Background("elect", cli(SHARED_ADDRESS, "elect orders ttl 5s grace 100ms -- sleep 600")).says("leads orders")
        first.kill()
        bash(cli(f"{net}.2", "cluster promote"))
        balancer.host = f"{net}.2"
        if partitions == 2:
            leader.says("leads orders", 2).kill()
        else:
            assert leader.process.wait(PATIENCE_SECONDS) != 0 and "another number of partitions" in leader.said
        second.kill()


def a_move_is_cancelled_and_repeated() -> None:
    first, second, follower = with_standby("10.0.5")
    old, new, move = "10.0.5.1", "10.0.5.2", cli("10.0.5.1", "cluster move to 10.0.5.2:4870 through 10.0.5")

    def refused(command: str) -> str:
        return bash(f"! {command}")

    assert "is not a standby" in refused(move.replace(f"to {new}", f"to {old}"))
    token = json.loads(bash(cli(old, "--format json lock long ex 1h")))["token"]
    assert "the lock long is held until" in refused(move)
    Background("move", f"{move} wait 2h").says("waits for the lock long").kill()
    assert "closed for a move" in refused(f"kahuna-cli --timeout 2s -c {old}:4870 set a 2")
    assert "cluster move cancel" in refused(cli(old, "cluster set mode open"))
    assert "is moving" in refused(cli(old, "user add late"))
    assert status(old)["moving_to"] == f"{new}:4870"
    bash(f"{cli(old, 'cluster move cancel')}; {cli(old, 'set a 3')}")
    bash(f"for i in {{1..600}}; do echo eset cache/$i x ex 1h; done | {cli(old, '')}")
    watcher = Background("watch", cli(old, "watch a"))
    Background("move", f"{move} wait 2h").says("waits for the lock long").kill()
    bash(f"{cli(old, f'unlock long {token}')}; {move}")
    assert follower.process.wait(PATIENCE_SECONDS) == 0
    assert watcher.process.wait(PATIENCE_SECONDS) != 0 and f"has moved to {new}:4870" in watcher.said, watcher.said
    assert bash(cli(new, "--raw get a")).strip() == "3" and bash(cli(new, "ecount")).startswith("600 ")
    bash(f"{cli(new, 'set a 4')}; {move}")
    assert bash(cli(new, "--raw get a")).strip() == "4"
    first.kill()
    first = node(old).says(" ready on ")
    assert f"has moved to {new}:4870" in refused(cli(old, "get a"))
    assert "anyway" in refused(cli(old, "cluster move cancel"))
    second.kill()
    second = node(new, name="unrelated").says(" ready on ")
    bash(f"mkdir unrelated-backups; {cli(new, 'backup unrelated-backups')}")
    assert "not by this move" in refused(move)
    second.kill()
    bash(f"{cli(old, 'cluster move cancel anyway')}; {cli(old, 'set a 5')}")
    first.kill()


def a_cancel_notices_a_promoted_standby() -> None:
    first, second, _ = with_standby("10.0.7")
    bash(cli("10.0.7.1", "lock long ex 1h"))
    move = cli("10.0.7.1", "cluster move to 10.0.7.2:4870 through 10.0.7 wait 2h")
    Background("move", move).says("waits for the lock long").kill()
    bash(cli("10.0.7.2", "cluster promote"))
    for command in move, cli("10.0.7.1", "cluster move cancel"):
        assert "may be serving" in bash(f"! {command}")
    first.kill()
    second.kill()


def a_cancel_asks_a_standby_with_its_own_certificates() -> None:
    first, second, follower = with_standby("10.0.8")
    bash(cli("10.0.8.1", "lock long ex 1h"))
    Background("move", cli("10.0.8.1", "cluster move to 10.0.8.2:4870 through 10.0.8 wait 2h")).says("waits for the lock").kill()
    follower.kill()
    second.kill()
    bash("mkdir own; cd own; kahuna-cli certs node n1=10.0.8.2; kahuna-cli certs user admin")
    second = node("10.0.8.2", "--partitions 2 --certs own/certs/n1").says(" ready on ")
    cancel = cli("10.0.8.1", "cluster move cancel")
    assert "cannot be asked" in bash(f"! {cancel}")
    bash(f"{cancel} certs own/certs/admin; {cli('10.0.8.1', 'set a 2')}")
    first.kill()
    second.kill()


def a_move_is_overtaken(balancer: Balancer, net: str, passes: Callable[[bytes], bool]) -> tuple[Background, ...]:
    """Returns the programs, after the move has failed. `passes` sees its traffic with the first cluster."""
    programs = with_standby(net)
    bash(cli(f"{net}.1", "eset cached only-in-memory"))
    balancer.host, balancer.passes = f"{net}.1", passes
    bash(f"! kahuna-cli --timeout 10s -c {SHARED_ADDRESS}:4870 cluster move to {net}.2:4870 through {net}")
    del balancer.passes
    return programs


def has_requests(frames: bytes) -> bool:
    """Whether one is of the kind client_requests (messages/connection/frame.hpp)."""
    return len(frames) > 4 and (frames[4] == 10 or has_requests(frames[4 + int.from_bytes(frames[:4], "little"):]))


def a_move_that_closes_after_its_cancel_opens_again(balancer: Balancer) -> None:
    said: list[str] = []
    has_begun = False

    def cancel_before_closing(data: bytes) -> bool:
        nonlocal has_begun
        has_begun |= b"10.0.11.2:4870" in data
        if said or not has_begun or not has_requests(data):
            return True
        said.append(bash(cli("10.0.11.1", "cluster move cancel")))
        return False  # the client sends the requests again

    programs = a_move_is_overtaken(balancer, "10.0.11", cancel_before_closing)
    assert "serves again" in said[0]
    bash(cli("10.0.11.1", "set a 2"))
    for one in programs:
        one.kill()


def a_repeated_move_notices_missing_ephemeral_keys(balancer: Balancer) -> None:
    programs = a_move_is_overtaken(balancer, "10.0.10", lambda data: b"only-in-memory" not in data)
    bash(cli("10.0.10.2", "cluster promote anyway"))
    assert "without the ephemeral keys" in bash("! " + cli("10.0.10.1", "cluster move to 10.0.10.2:4870 through 10.0.10"))
    for one in programs:
        one.kill()


def a_lost_answer_is_not_repeated_at_another_cluster(balancer: Balancer) -> None:
    ready(node("10.0.6.1"), node("10.0.6.2"))
    Path("add.py").write_text(f"""import kahuna
db = kahuna.connect("http://{SHARED_ADDRESS}:4871", timeout=30, discover=False)
db.set("n", "7654320")
try: db.add("n")
except kahuna.KahunaError as error: print(error.applied)""")
    Path("add.mjs").write_text(f"""import {{ connect }} from '{SOURCE}/client/javascript/kahuna.js';
const db = connect('http://{SHARED_ADDRESS}:4871', {{ timeout: 30000, discover: false }});
await db.set('n', '7654320');
await db.add('n').catch(error => console.log(error.applied));""")

    def passes(data: bytes) -> bool:
        if b"7654321" in data:
            balancer.host = "10.0.6.2"
        return b"7654321" not in data

    balancer.passes = passes
    for command in f"PYTHONPATH={SOURCE}/client/python {sys.executable} -B add.py", "node add.mjs":
        balancer.host = "10.0.6.1"
        assert bash(command) == "unknown\n" and bash(cli("10.0.6.2", "count")).startswith("0 ")


if __name__ == "__main__":
    use_programs()
    isolate()
    with sites():
        shared = Balancer("")
        every_command_works_through_one_node()
        a_client_stays_with_its_installation()
        a_command_follows_a_failover_or_ends(shared)
        a_move_is_cancelled_and_repeated()
        a_cancel_notices_a_promoted_standby()
        a_cancel_asks_a_standby_with_its_own_certificates()
        a_move_that_closes_after_its_cancel_opens_again(shared)
        a_repeated_move_notices_missing_ephemeral_keys(shared)
        a_lost_answer_is_not_repeated_at_another_cluster(shared)
