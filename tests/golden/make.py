#!/usr/bin/env python3
"""Makes the golden files of a format level with the programs of the release that spoke it.

  tests/golden/make.py --bin DIR --level 2      DIR has kahuna-node and kahuna-cli of a commit that spoke level 2

writes to tests/golden/level-2:

  data.tar.gz     the data directory of a lone node that was killed in the middle of its work
  answers.txt     what that node answered to the reads in it: a command, and on the next lines its answer
  frames.bin      frames of every kind as clients and three nodes sent them, one after the other

The nodes of the second part reach each other by way of 127.0.0.2, where this program records what passes."""
import argparse
import collections
import json
import os
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import tarfile
import tempfile
import threading
import time

# How many frames of each kind are kept. Those of level 1 have every form that existed; later levels only what has changed since.
KEPT_OF_A_KIND = {1: 30, 4: 12}
KEPT_OF_A_KIND_LATER = 6
# Commands added to the shell since level 1 that need frames of their own.
COMMANDS_OF_LEVEL = {2: ["cluster compact", "cluster address n2 127.0.0.2:{n2}"],
                     3: ["cluster set history-max-revisions 100", "add counter 5", "extend plain 1h cmprev 2", "delete plain cmp 'x'"],
                     4: ["lock job ex 1h note night", "observe job for 1s", "unlock job", "lock seats of 3", "set instance 1 session",
                         "session", "watch by bucket bucket state previous for 1s", "watch plain from 1 limit 1 for 1s", "eset instance 2",
                         "ewatch instance state for 1s", "end session", "user add ann with secret", "role add web",
                         "grant read, write on prefix services/ to web", "grant role web to ann", "user show ann",
                         "cluster transfer-leader 1 n1", "cluster transfer-leader 1 n2"]}
COMMANDS_OF_LEVEL[5] = COMMANDS_OF_LEVEL[4] + ["lock job ex 1h", "set instance 1 session", "add instance 1", "keys instance",
                                               "begin", "require job 1", "set plain required", "commit"]
COMMANDS_OF_LEVEL[6] = ['eval "LET n = GET @key SET copy n RETURN n" key=plain', 'atomic "add one 1" "add other -1"', "top once",
                        "buckets", "cluster verify", *COMMANDS_OF_LEVEL[5], "user limit ann 500/s 5MiB/s", "user show ann"]
COMMANDS_OF_LEVEL[7] = ["keys '' before plain reverse", 'eval "STRICT RETURN 7 % 2"', "cluster set leader-zone off", *COMMANDS_OF_LEVEL[6]]
COMMANDS_OF_LEVEL[8] = ["cluster set history cache/ 1m no backups", "user add bob with secret", "user add-secret bob", "keys bucket",
                        "cluster", *COMMANDS_OF_LEVEL[7]]
COMMANDS_OF_LEVEL[9] = ["set went 1", "delete went", "history went", "whoami", *COMMANDS_OF_LEVEL[8]]
# Data that a level has in addition to older ones, and the commands that show it.
WRITES_OF_LEVEL = {4: ["lock job ex 876000h note 'night run'"]}
READS_OF_LEVEL = {4: ["holders job", "watch by bucket bucket from 1 limit 4", "watch plain from 1 previous limit 3"]}
# A key of a session, which is deleted when the shell ends.
WRITES_OF_LEVEL[5] = WRITES_OF_LEVEL[4] + ["set instance here session", "add instances 1"]
READS_OF_LEVEL[5] = READS_OF_LEVEL[4] + ["get instance at 0", "get instances"]
# Kept answers of transactions in one request, a rate limit, and verifications in the mode records.
WRITES_OF_LEVEL[6] = WRITES_OF_LEVEL[5] + ['eval "SET scripted @text RETURN [1, @text]" text=yes', 'atomic "add one 1" "add other -1"',
                                           "user add ann with secret", "user limit ann 500/s 5MiB/s", "cluster verify"]
READS_OF_LEVEL[6] = READS_OF_LEVEL[5] + ["get scripted", "get other", "user show ann"]
# The same writes, in the log entries and receipts of this level.
WRITES_OF_LEVEL[7] = WRITES_OF_LEVEL[6]
READS_OF_LEVEL[7] = READS_OF_LEVEL[6] + ["get by bucket bucket reverse"]
# A rule of history, a second secret, and an index of the present keys that has lost a row.
WRITES_OF_LEVEL[8] = WRITES_OF_LEVEL[7] + ["cluster set history ruled/ forever no backups", "set ruled/kept 1", "set ruled/gone 2",
                                           "delete ruled/gone", "user add-secret ann"]
READS_OF_LEVEL[8] = READS_OF_LEVEL[7] + ["keys ruled/", "get ruled/gone at 0"]
# Rows of the index with a value, without one, and of absent keys.
WRITES_OF_LEVEL[9] = WRITES_OF_LEVEL[8] + [f"set large {2000 * 'v'}", "set back 1", "delete back", "set back 2"]
READS_OF_LEVEL[9] = READS_OF_LEVEL[8] + ["get large", "get back", "exists ruled/gone"]

PEER_MESSAGES = 20
LARGEST_KEPT = 6000


class Recorder:
    """Forwards connections, and keeps one frame of each kind and length."""

    def __init__(self, kept_of_a_kind):
        self.frames = collections.defaultdict(dict)
        self.kept_of_a_kind = kept_of_a_kind
        self.peer_messages_kept = 2 * kept_of_a_kind
        self.lock = threading.Lock()

    def forward(self, port):
        door = socket.create_server(("127.0.0.2", port))
        threading.Thread(target=self._accept, args=(door, port), daemon=True).start()

    def _accept(self, door, port):
        while True:
            near, _ = door.accept()
            try:
                far = socket.create_connection(("127.0.0.1", port), timeout=5)
                far.settimeout(None)
            except OSError:
                near.close()
                continue
            for source, target in ((near, far), (far, near)):
                threading.Thread(target=self._pump, args=(source, target), daemon=True).start()

    def _pump(self, source, target):
        pending = b""
        try:
            while data := source.recv(1 << 16):
                target.sendall(data)
                pending += data
                while len(pending) >= 4:
                    is_part, length = divmod(struct.unpack("<I", pending[:4])[0], 1 << 31)
                    if len(pending) < 4 + length:
                        break
                    if not is_part:
                        self._take(pending[: 4 + length])
                    pending = pending[4 + length:]
        except OSError:
            pass
        for end in (source, target):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    def _take(self, frame):
        if len(frame) > LARGEST_KEPT:
            return
        with self.lock:
            kept = self.frames[frame[4]]
            if len(kept) < (self.peer_messages_kept if frame[4] == PEER_MESSAGES else self.kept_of_a_kind):
                kept.setdefault(len(frame), frame)


class Nodes:
    def __init__(self, programs, folder):
        self.programs, self.folder, self.running = programs, folder, {}

    def start(self, name, port, *options):
        log = open(f"{self.folder}/{name}.log", "ab")
        command = [f"{self.programs}/kahuna-node", "--node-id", name, "--listen", f"127.0.0.1:{port}", "--http", "off",
                   "--data-dir", f"{self.folder}/{name}", *options]
        self.running[name] = subprocess.Popen(command, stdout=log, stderr=log)

    def end(self, name, how=signal.SIGTERM):
        process = self.running.pop(name)
        process.send_signal(how)
        process.wait()

    def wait_for_level(self, port, level, host="127.0.0.1"):
        """What is stored and sent before the cluster writes at its programs' level is of an older one. Level 1 says no number."""
        while level > 1:
            status = self.ask(port, ["status"], "--format", "json", host=host)
            if status and json.loads(status[-1]).get("format_level") == level:
                return
            time.sleep(0.2)

    def ask(self, port, commands, *options, host="127.0.0.1", timeout=20000):
        done = subprocess.run([f"{self.programs}/kahuna-cli", "-c", f"{host}:{port}", "--timeout", str(timeout), *options],
                              input="\n".join(commands) + "\n", capture_output=True, text=True)
        return done.stdout.splitlines()


WRITES = """set plain "value"
set plain "second value"
set plain "third value"
set gone "was here"
delete gone
set bucket/one "1"
set bucket/two "2"
set bucket/three "3" ex 3155760000000
set expired "soon" ex 1
set empty ""
set swapped "a"
set swapped "b" cmp "a"
set swapped "c" cmprev 1
extend swapped 3155760000000
begin
set account-ann 93
set account-ben 107
set bucket/four "4"
commit
begin locking=optimistic
get account-ann
set account-ann 94
commit""".splitlines()

READS = """get plain
get plain at 0
get plain at 1
get gone
get gone at 0
exists bucket/one
get by bucket bucket
get expired
get expired at 0
get empty
get swapped
get account-ann
get account-ben
scan by prefix account""".splitlines()


def make_data(programs, out, level):
    folder = tempfile.mkdtemp()
    nodes = Nodes(programs, folder)
    port = random.randrange(20000, 30000)
    nodes.start("n1", port, "--partitions", "4")
    nodes.wait_for_level(port, level)
    nodes.ask(port, WRITES + WRITES_OF_LEVEL.get(level, []))
    nodes.end("n1")
    nodes.start("n1", port)
    nodes.ask(port, ['set later "after a restart"'])
    with open(f"{out}/answers.txt", "w") as answers:
        for command in READS + READS_OF_LEVEL.get(level, []) + ["get later"]:
            # The last word of an answer is the time that it took.
            lines = [line.rsplit(" ", 1)[0] if i == len(found) - 1 else line
                     for found in [nodes.ask(port, [command])] for i, line in enumerate(found)]
            answers.write("\n".join([command] + ["  " + line for line in lines]) + "\n")
    nodes.end("n1", signal.SIGKILL)
    with tarfile.open(f"{out}/data.tar.gz", "w:gz", compresslevel=9) as archive:
        # Without files that have no data: the spare file, and RocksDB's logs.
        archive.add(f"{folder}/n1", "data", filter=lambda entry: None if re.search(r"/(reserve|LOG(\.old.*)?)$", entry.name) else entry)
    shutil.rmtree(folder)


def make_frames(programs, out, level):
    folder = tempfile.mkdtemp()
    nodes = Nodes(programs, folder)
    kept = KEPT_OF_A_KIND.get(level, KEPT_OF_A_KIND_LATER)
    recorder = Recorder(kept)
    port = random.randrange(20000, 30000)
    ports = {f"n{i + 1}": port + i for i in range(4)}
    for each in ports.values():
        recorder.forward(each)
    members = ",".join(f"{name}=127.0.0.2:{ports[name]}" for name in ("n1", "n2", "n3"))
    options = ["--initial-cluster", members, "--partitions", "64", "--history-max-revisions", "1"]
    for name in ("n1", "n2", "n3"):
        nodes.start(name, ports[name], *options)
    through = ports["n1"]
    nodes.wait_for_level(through, level, host="127.0.0.2")
    # The log entries so far were written at a lower level.
    with recorder.lock:
        recorder.frames[PEER_MESSAGES].clear()

    def ask(commands, **given):
        nodes.ask(through, commands, host="127.0.0.2", **given)

    # First, because the number of frames kept of a kind is limited.
    if level > 3:
        ask(COMMANDS_OF_LEVEL[level])
    for command in WRITES[:14] + READS:
        ask([command])
        ask(["e" + command] if not command.startswith("begin") else [command])
    recorder.peer_messages_kept += kept + 10
    ask(WRITES[14:])
    ask(["begin as of now", "get plain", "get by bucket bucket", "commit", "begin", "get plain", "rollback"])
    ask(["cluster", "status", "describe partition 1", "cluster transfer-leader 1 n2", "cluster transfer-leader 2 n3"])
    for later in range(2, min(level, 3) + 1):
        ask([command.format(**ports) for command in COMMANDS_OF_LEVEL[later]])
    # A member that is away for longer than the logs reach back gets a snapshot, a small one if history is collected.
    nodes.end("n3")
    for _ in range(16):
        ask(['set large "' + 200_000 * "v" + '"'] * 40)
    ask(['set large "small"'])
    time.sleep(40)
    recorder.peer_messages_kept += kept + 10
    nodes.start("n3", ports["n3"], *options)
    time.sleep(10)
    recorder.peer_messages_kept += kept + 10
    ask([f"cluster add n4=127.0.0.2:{ports['n4']}"], timeout=2000)
    nodes.start("n4", ports["n4"], "--join", f"127.0.0.2:{through}")
    ask([f"cluster add n4=127.0.0.2:{ports['n4']}", "cluster remove n2"])
    for name in list(nodes.running):
        nodes.end(name)
    with open(f"{out}/frames.bin", "wb") as file:
        for kind in sorted(recorder.frames):
            for length in sorted(recorder.frames[kind]):
                file.write(recorder.frames[kind][length])
            print(f"kind {kind}: {len(recorder.frames[kind])} frames")
    print("snapshot installed" in open(f"{folder}/n3.log").read() and "a snapshot passed" or "no snapshot passed")
    shutil.rmtree(folder)


def main():
    arguments = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    arguments.add_argument("--bin", required=True, help="the folder of kahuna-node and kahuna-cli")
    arguments.add_argument("--level", type=int, required=True, help="that these programs speak")
    given = arguments.parse_args()
    out = f"{os.path.dirname(os.path.abspath(__file__))}/level-{given.level}"
    os.makedirs(out, exist_ok=True)
    make_data(given.bin, out, given.level)
    make_frames(given.bin, out, given.level)


if __name__ == "__main__":
    main()
