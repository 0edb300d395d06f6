"""The clusters that are recorded. Each scenario leaves its nodes stopped, and returns what the test needs to know."""
import re
import shutil
import signal
import subprocess
import threading
import time

from . import states
from .contents import CENTURY_MS, Contents, bucket_in, stored_part
from .nodes import NEWER_LEVEL, NotReached, wait_for
from .relay import MAP_NEWS, PEER_MESSAGES
from .stored import log_start_of

FIVE = ["n1", "n2", "n3", "n4", "n5"]
# With this delay on each link, most transactions are between their promise and its outcome.
DELAY_SECONDS = 0.05
SNAPSHOT_PIECE_BYTES = 256 << 10


def kill_under_transfers(nodes, contents, partitions, last_step, is_busy=True):
    """A busy cluster is killed with open promises. In a quiet one, a guest finds a moment to move."""
    transfers = contents.plan_transfers(partitions, *((8, 0) if is_busy else (2, 0.5)))
    nodes.relay.delay = DELAY_SECONDS if is_busy else 0
    for thread in transfers:
        thread.start()
    try:
        contents.wait_for_transfers()
        last_step()
        nodes.end(nodes.running)
    finally:
        for thread in transfers:
            thread.end()
    contents.note_end()


def promises_of(level):
    return {states.PREPARED, states.RESERVED} if level >= 7 else {states.PREPARED}


def missing_lists(level):
    return {states.NO_LIST, states.NO_INDEX} if level < 4 else {states.NO_INDEX} if level < 8 else set()


def grow_from_snapshots(nodes, level, partitions):
    """Makes a small cluster in which a new replica of partition 0 needs a snapshot.

    A log drops entries only after many megabytes. The founders take these, and are then replaced by the five members."""
    founders = ["n11", "n12", "n13"]
    nodes.form(founders, "--partitions", str(partitions), "--history-max-revisions", "1")
    nodes.wait_until_serving(level)
    key = bucket_in(0, partitions, "filler") + "/key"
    with nodes.shell() as shell:
        def has_dropped_entries():
            for _ in range(20):
                last = shell.ask(f"set {key} {500_000 * 'v'!r}")["revision"]
            return all(log_start_of(nodes.folder / name, 0) for name in founders) and last
        last = wait_for("the founders to drop entries", has_dropped_entries)
        shell.ask(f"set {key} 'small'")
        wait_for("the history to be removed", lambda: shell.attempt(f"get {key} at {last}")["status"] != "found", pause=1)
    for name in FIVE:
        wait_for(f"{name} to be added", lambda: nodes.attempt(f"cluster add {name}={nodes.address(name)}")["status"] != "error")
    for name in FIVE:
        nodes.create(name, "--join", nodes.address(founders[0]), *(["--advertise", nodes.address(name)] if level > 1 else []))
    for name in FIVE:
        wait_for(f"{name} to start", (nodes.folder / name / "identity").exists)
    for name in founders:
        wait_for(f"{name} to be removed", lambda: nodes.attempt(f"cluster remove {name}")["status"] == "removed", seconds=240)
        nodes.end([name])
    nodes.wait_until_serving(level)


def moving(nodes, level, programs_of):
    """One of five members is dead, and another is being removed. Its successor has stored a part of a snapshot."""
    partitions = 10
    grow_from_snapshots(nodes, level, partitions)
    contents = Contents(nodes, level)
    contents.write_round("first")
    contents.write_expiring()
    nodes.restart()
    nodes.wait_until_serving(level)
    contents.write_round("second")
    contents.write_ballast(bucket_in(0, partitions, "ballast"), 6, SNAPSHOT_PIECE_BYTES)

    def settled_map():
        maps = [nodes.map_of(name) for name in FIVE]
        time.sleep(2)
        return all(one == nodes.map_of("n1") for one in maps) and not any(held.target for held in maps[0].placements) and maps[0]
    before = wait_for("the replicas to rest", settled_map)
    voters = [before.names[number] for number in before.placements[0].voters]
    leaving, (receiver, dead) = voters[0], (name for name in FIVE if name not in voters)
    probe = nodes.probe(leaving, dead) if level < NEWER_LEVEL else None
    nodes.end([dead])
    has_piece = threading.Event()

    def passes_one_piece(sender, to, frame):
        if to != receiver or len(frame) < SNAPSHOT_PIECE_BYTES:
            return True
        is_first = not has_piece.is_set()
        has_piece.set()
        return is_first
    nodes.relay.passes = passes_one_piece
    wait_for("a snapshot", lambda: nodes.attempt(f"cluster remove {leaving}", 2000) and has_piece.is_set())

    def flush_receiver():
        # A kill would lose the stored piece, which is only in memory.
        nodes.relay.cut()
        nodes.end([receiver], signal.SIGTERM)
    kill_under_transfers(nodes, contents, partitions, flush_receiver)
    wanted = {states.UNAPPLIED, states.VOTERS, states.SNAPSHOT, states.MAPS, *promises_of(level), *missing_lists(level)}
    return {"members": FIVE, "dead": dead, "leaving": leaving, "probe": probe, "states": wanted, **contents.expected}


def upgrading(nodes, level, programs_of):
    """Five founders of the level before run this release. Four have noted its level, and the fifth has not heard of it."""
    partitions, dead = 6, "n5"
    nodes.programs = programs_of(level - 1)
    nodes.form(FIVE, "--partitions", str(partitions))
    nodes.wait_until_serving(level - 1)
    contents = Contents(nodes, level - 1)
    contents.write_round("first")
    contents.write_expiring()
    # The last node holds no replica of partition 0, so it can learn of a new map only from these frames.
    nodes.relay.passes = lambda sender, to, frame: frame[4] != MAP_NEWS or dead not in (sender, to)
    for names in (FIVE[:4], [dead]):
        nodes.end(names, signal.SIGTERM)
        nodes.programs = programs_of(level)
        for name in names:
            nodes.start(name)
        nodes.wait_until_serving(level - 1)
    wait_for("the level to be noted", lambda: all(nodes.map_of(name).noted_level == level for name in FIVE[:4]))
    probe = nodes.probe("n1", dead) if level < NEWER_LEVEL else None
    nodes.end([dead])
    contents.write_round("second")
    kill_under_transfers(nodes, contents, partitions, nodes.relay.cut)
    if nodes.map_of(dead).noted_level == level:
        raise NotReached(f"{dead} has noted the level")
    # The programs of level 8 make no reservations while their cluster has level 7.
    promises = {states.PREPARED} if level == 8 else promises_of(level - 1)
    wanted = {states.UNAPPLIED, states.NOTED, states.MAPS, *promises, *missing_lists(level - 1)}
    return {"members": FIVE, "dead": dead, "probe": probe, "states": wanted, **contents.expected}


def kill_while_guest_moves(nodes, level, is_joining):
    """Three nodes hold all partitions. The entry by which a guest leaves a log reaches one follower, and is never confirmed."""
    partitions, members = 3, FIVE[:3]
    nodes.form(members, "--partitions", str(partitions))
    nodes.wait_until_serving(level)

    def place_leaders(choice, logs):
        nodes.attempt(f"cluster set leaders {choice}")
        wait_for(f"the logs to be {logs}", lambda: {one.get("log") for one in nodes.attempt("cluster")["partitions"][1:]} == {logs})
    place_leaders("gather", "shared")
    contents = Contents(nodes, level)
    contents.write_round("first")
    contents.write_expiring()
    nodes.restart()
    nodes.wait_until_serving(level)
    if is_joining:
        place_leaders("spread", None)
    contents.write_round("second")
    # These are a command of one byte, and a part that names three voters (core/replica/logs/joint_entry.hpp).
    leave = re.compile(rb"\x01\x01>" if is_joining else rb"\x00\x00\x00\x19[>}]\x02\x03")
    informed = []

    def passes_one_leave(sender, to, frame):
        if frame[4] == PEER_MESSAGES and leave.search(frame):
            informed.extend([sender, to])
            nodes.relay.cut()
        return True

    def move_guest():
        nodes.relay.passes = passes_one_leave
        nodes.attempt(f"cluster set leaders {'gather' if is_joining else 'spread'}", 5000)
        wait_for("a guest to move", lambda: informed)
        time.sleep(1)
    kill_under_transfers(nodes, contents, partitions, move_guest, is_busy=False)
    dead = informed[0] if is_joining else next(name for name in members if name not in informed)
    wanted = {states.UNAPPLIED, states.JOINING if is_joining else states.RETURNING, *missing_lists(level)}
    return {"members": members, "dead": dead, "states": wanted, **contents.expected}


def joining(nodes, level, programs_of):
    """A guest has ended its own log on two of three members. The leader that wrote the final entry is dead."""
    return kill_while_guest_moves(nodes, level, is_joining=True)


def returning(nodes, level, programs_of):
    """A guest has left the shared log on two of three members. The third is dead."""
    return kill_while_guest_moves(nodes, level, is_joining=False)


def building(nodes, level, programs_of):
    """A lone node has reached this level, and is stopped while it builds its list of expiries, or from level 8 its index."""
    earlier, wanted = (3, states.HALF_LIST) if level < 8 else (level - 1, states.HALF_INDEX)
    nodes.programs = programs_of(earlier)
    nodes.form(["n1"], "--partitions", "1")
    nodes.wait_until_serving(earlier)
    contents = Contents(nodes, earlier)
    contents.write_round("first")
    contents.write_expiring()
    contents.write_ballast("ballast", 6, 1_000_000)
    nodes.end(["n1"], signal.SIGTERM)
    directory, saved = nodes.folder / "n1", nodes.folder / "saved"
    directory.rename(saved)
    nodes.programs = programs_of(level)
    for delay in (0.4, 0.2, 0.6, 0.1, 1, 0.05, 0):
        shutil.rmtree(directory, ignore_errors=True)
        shutil.copytree(saved, directory)
        nodes.start("n1")
        wait_for(f"level {level}", lambda: nodes.map_of("n1").level == level, pause=0.01)
        time.sleep(delay)
        nodes.end(["n1"], signal.SIGTERM)
        if wanted in states.states_of([directory]):
            break
    contents.note_end()
    return {"members": ["n1"], "states": {wanted}, **contents.expected}


def backups(nodes, level, programs_of):
    """A full backup and a file of changes. They have users only if the cluster is secured."""
    nodes.form_secured("n1", "--partitions", "4")
    nodes.wait_until_serving(level)
    contents = Contents(nodes, level)
    (nodes.folder / "backups").mkdir()
    with nodes.shell() as shell:
        for name, edits in (("first", ["set edited/replaced old", "set edited/deleted old", "set edited/extended old ex 1h"]),
                            ("second", ["set edited/replaced new", "delete edited/deleted", f"extend edited/extended {CENTURY_MS}"])):
            contents.write_round(name)
            for command in edits:
                shell.ask(command)
            subprocess.run([*nodes.shell_command(), "backup", nodes.folder / "backups"], check=True, capture_output=True)
        answers = {**contents.expected["answers"], "scan by prefix edited": stored_part(shell.ask("scan by prefix edited"))}
    if level == 5:
        del answers["user show second-ann"]  # Only a full backup of this level has users.
    # A backup has no history and no locks.
    return {"answers": {command: answer for command, answer in answers.items() if command.startswith(("scan", "user"))}}


# The first level that has each scenario's states. The place of a scenario here is part of its nodes' addresses.
FIRST_LEVELS = {moving: 1, upgrading: 2, joining: 5, returning: 5, building: 4, backups: 5}
