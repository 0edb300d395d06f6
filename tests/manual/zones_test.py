#!/usr/bin/env python3
"""Follows "Zones and regions" and "Two ways to grow"."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parent.parent / "clients"))

from cluster import open_log  # noqa: E402
from recipes import SOURCE, bash, blocks_under, isolate, use_programs, wait_until  # noqa: E402
from sites import Background, set_up, sites, start_again  # noqa: E402

CURL = "curl -s --cacert certs/admin/ca.crt --cert certs/admin/tls.crt --key certs/admin/tls.key"


def ask(words: str) -> str:
    # The shell fails while a node is down.
    return bash(f"kahuna-cli --timeout 30s {words} || true")


def ask_json(words: str) -> Any:
    return json.loads(ask(f"--format json {words}"))


def start(command: str) -> Background:
    """Runs a command that is meant for a machine of its own."""
    words = command.split()
    name, host = words[words.index("--node-id") + 1], words[words.index("--listen") + 1].split(":")[0]
    return Background(name, f"{command} --insecure --data-dir data-{host} --http {host}:4871")


def zones_become(ending: str) -> None:
    wait_until(f"the line of zones ends with '{ending}'", lambda: f"{ending}\n" in ask("status"))


def five_nodes_survive_a_zone() -> None:
    commands, status = blocks_under("zones.md", "Five nodes in three zones")
    timeout, leader_zone = blocks_under("zones.md", "Between regions")
    create, *setups = commands.text.splitlines()
    bash(create)
    nodes = [set_up(line, "--" + timeout.text.replace(" = ", " ").strip()) for line in setups]
    for node in nodes:
        node.says(" ready on ")
    typed, shown = status.text.removeprefix("$ ").split("\n", 1)
    wait_until("status is as in the manual", lambda: bash(f"{typed} || true") == shown)
    assert " zone=c" in nodes[4].said
    assert 'kahuna_peer_zone{node="n3",zone="b"} 1' in bash(f"{CURL} https://10.0.3.1:4871/metrics")
    assert [member["zone"] for member in json.loads(bash(f"{CURL} https://10.0.3.1:4871/v1/cluster"))["members"]] == [*"aabbc"]
    assert [replica["zone"] for replica in ask_json("describe partition 3")["replicas"]] == [*"aabbc"]
    assert "\nn5: " in ask("describe partition 3 verbose") and "\nn5: " not in ask("describe partition 3")

    bash(leader_zone.text)
    wait_until("zone a leads", lambda: {one["leader"] for one in ask_json("cluster")["partitions"]} <= {"n1", "n2"})
    bash("kahuna-cli set colour red")
    for node in nodes[:2]:
        node.kill()
    wait_until("the key is read without zone a", lambda: "red" in ask("get colour"))
    zones_become("; b, c must not fail")
    assert "\ndown zones    a\n" in ask("status")

    bash("sed -i /^zone/d node-n2/kahuna-node.conf")
    nodes[1] = start_again("n2", "--former-zone a").says(" ready on ")
    zones_become("n2 has no zone, so start each node with --zone")
    nodes[1].kill()
    nodes[1] = start_again("n2", "--zone a").says(" ready on ")
    zones_become("; b must not fail")
    nodes[0] = set_up(ask_json("cluster replace n1 n6=10.0.1.3")["start"]).says(" ready on ")
    zones_become("a (n2, n6), b (n3, n4), c (n5); any one zone may fail")
    for node in nodes:
        node.kill()
    Path(".config/kahuna/profile.json").unlink()


def growing_never_spreads_the_data() -> None:
    options = "--partitions 4 --election-timeout 3s"
    founders = ",".join(f"n{i}=10.0.0.{i}:4870" for i in (1, 2, 3))
    # Leaders that belong elsewhere then move between the steps of the change, as they would if copying took long.
    os.environ.update(KAHUNA_CONNECT="10.0.0.1:4870", KAHUNA_PLACING_PAUSE_MS="0")
    nodes = [start(f"kahuna-node --node-id n{i} --listen 10.0.0.{i}:4870 --initial-cluster {founders} {options}") for i in (1, 2, 3)]
    for node in nodes:
        node.says(" ready on ")
    wait_until("there is one log", lambda: "one for all partitions" in ask("status"))
    assert "run: cluster set replication-factor 5" in ask_json("cluster add n4=10.0.0.4:4870")["note"]
    said = bash(blocks_under("growing.md", "Two ways to grow")[0].text)
    assert "spread" not in said, said
    leader = ask_json("cluster")["partitions"][0]["leader"]

    def is_held_by(count: int) -> bool:
        partitions = ask_json("cluster")["partitions"]
        assert all(one["replicas"][:3] == ["n1", "n2", "n3"] and one["leader"] in (leader, None) for one in partitions), partitions
        return all(len(one["replicas"]) == count for one in partitions) and "one for all partitions" in ask("status")

    for count in 4, 5:
        nodes.append(start(f"kahuna-node --node-id n{count} --listen 10.0.0.{count}:4870 --join 10.0.0.1:4870 --election-timeout 3s"))
        wait_until(f"{count} nodes hold everything in one log", lambda: is_held_by(count))
    wait_until("two nodes may fail", lambda: ask_json("status")["nodes_that_may_fail"] == 2)
    for node in nodes:
        node.kill()


def the_run_script_says_its_way() -> None:
    del os.environ["KAHUNA_CONNECT"]
    for folder in Path("spread").absolute(), Path("whole").absolute():
        folder.mkdir()
        for number in range(1, 6):
            open_log(folder / f"n{number}.log").close()
    run = f"{SOURCE}/scripts/run --bin {os.environ['KAHUNA_BIN']} --data-dir {Path.cwd()}/"
    assert "the data is spread, with each key on 3 of the nodes" in bash(f"{run}spread --nodes 5")
    for options in "--nodes 5 --replicas 5", "":
        said = bash(f"{run}whole {options}")
        assert "every node holds everything" in said and "5 of each partition" in said, said
    for options, reason in ("spread --replicas 5", "holds a cluster already"), ("few --replicas 5", "give --nodes 5"):
        refused = subprocess.run(f"{run}{options}".split(), capture_output=True, text=True)
        assert refused.returncode == 2 and reason in refused.stderr, refused.stderr


if __name__ == "__main__":
    use_programs()
    isolate()
    with sites():
        five_nodes_survive_a_zone()
        growing_never_spreads_the_data()
        the_run_script_says_its_way()
