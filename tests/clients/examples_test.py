"""Runs the six examples through nginx against the cluster of scripts/run, while its leader is killed.

nginx gets the setting that docs/operate/proxy.md shows. Arguments: the folders of the source and of the programs, and node.
"""

import json
import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from cluster import end_with_parent, free_ports, free_ports_in_a_row, open_log, programs_or

SOURCE, PROGRAMS, NODE = Path(sys.argv[1]).resolve(), programs_or(sys.argv[2]), sys.argv[3]
NAMES = ("feature_flags", "fenced_job", "seat_booking")
SECONDS = 8


def wait_for(what, probe, seconds=60):
    deadline = time.monotonic() + seconds
    while True:
        try:
            if found := probe():
                return found
        except OSError:
            pass
        if time.monotonic() > deadline:
            sys.exit(f"{what} has not happened after {seconds} s")
        time.sleep(0.05)


def answer_of(url):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as answer:
        return json.load(answer)


def start(stack, command, **more):
    process = subprocess.Popen([str(word) for word in command], preexec_fn=end_with_parent, **more)
    stack.callback(lambda: (process.poll() is None and process.terminate(), process.wait()))
    return process


def start_cluster(stack, folder, port):
    """Returns the process id of each node, by its name. scripts/run stays for as long as its shell has a terminal."""
    ours, theirs = pty.openpty()
    command = [SOURCE / "scripts/run", "--bin", PROGRAMS, "--data-dir", folder / "data", "--port", port]
    (folder / "data").mkdir()
    for number in range(3):
        open_log(folder / f"data/n{number + 1}.log").close()
    # A busy machine may pause a leader, and only the test is to cause an election.
    environment = {**os.environ, "KAHUNA_ELECTION_TIMEOUT": "1000", "KAHUNA_TEST_DISK_GIB": "20", "HOME": folder}
    run = start(stack, command, stdin=theirs, stdout=subprocess.DEVNULL, env=environment)
    os.close(theirs)
    stack.callback(os.close, ours)
    stack.callback(lambda: run.poll() is None and (os.write(ours, b"\x04"), run.wait(60)))  # Ctrl-D ends the shell and the nodes

    def knows_all(number):
        assert run.poll() is None, f"scripts/run has ended with status {run.returncode}"
        return answer_of(f"http://127.0.0.1:{port + 2 * number + 1}/v1/nodes")["count"] == 3

    for number in range(3):
        wait_for("the start of the nodes", lambda: knows_all(number))
    nodes = {}
    for child in Path(f"/proc/{run.pid}/task/{run.pid}/children").read_text().split():
        try:
            words = Path(f"/proc/{child}/cmdline").read_text().split("\0")
        except (FileNotFoundError, ProcessLookupError):
            continue  # the script also runs short commands
        if "--node-id" in words:
            nodes[words[words.index("--node-id") + 1]] = int(child)
    return nodes


def start_nginx(stack, folder, port, first_port):
    setting = (SOURCE / "docs/operate/proxy.md").read_text().split("```nginx\n")[1].split("```")[0]
    for documented, used in ((8080, port), *((4871 + 2 * number, first_port + 1 + 2 * number) for number in range(3))):
        setting, count = re.subn(rf":{documented}\b", f":{used}", setting)
        assert count == 1
    paths = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}} http {{ {paths} access_log {folder}/access.log; {setting} }}"
    )
    nginx = shutil.which("nginx", path=f"/usr/sbin:{SOURCE}/build/nginx/usr/sbin") or sys.exit("nginx is missing; scripts/test fetches it")
    open_log(folder / "error.log").close()
    start(stack, [nginx, "-e", folder / "error.log", "-p", folder, "-c", folder / "nginx.conf"])


def start_examples(stack, url):
    environment = {**os.environ, "PYTHONPATH": SOURCE / "client/python", "PYTHONUNBUFFERED": "1"}
    commands = [(sys.executable, SOURCE / f"client/python/examples/{name}.py") for name in NAMES]
    commands += [(NODE, SOURCE / f"client/javascript/examples/{name}.mjs") for name in NAMES]
    return {
        str(path.relative_to(SOURCE)): start(stack, [program, path, url, SECONDS], env=environment, stdout=subprocess.PIPE, text=True)
        for program, path in commands
    }


def main():
    with tempfile.TemporaryDirectory(prefix="kahuna-examples-") as name, ExitStack() as stack:
        folder, first_port, (port,) = Path(name), free_ports_in_a_row(6), free_ports(1)
        nodes = start_cluster(stack, folder, first_port)
        start_nginx(stack, folder, port, first_port)
        url = f"http://127.0.0.1:{port}/kahuna/"

        def leader_of_all():
            leaders = {partition["leader"] for partition in answer_of(f"{url}v1/cluster")["partitions"]}
            return len(leaders) == 1 and leaders.pop()

        wait_for("the gathering of the leaders", leader_of_all)
        examples = start_examples(stack, url)
        first_lines = {name: example.stdout.readline() for name, example in examples.items()}
        ended_early = [name for name, example in examples.items() if example.poll() is not None]
        os.kill(nodes[wait_for("the gathering of the leaders", leader_of_all)], signal.SIGKILL)
        failed = 0
        for name, example in examples.items():
            lines = (first_lines[name] + example.communicate(timeout=120)[0]).splitlines()
            print(f"{name} ended with status {example.returncode}: {lines[-1:]}")
            failed += example.returncode != 0 or name in ended_early
        requests = (folder / "access.log").read_text()
        assert "/kahuna/v1/transaction" in requests and "/kahuna/v1/locks/" in requests, "the examples did not go through nginx"
        print(f"nginx answered {requests.count(' 502 ')} of {len(requests.splitlines())} requests with 502")
        print(f"{len(examples) - failed} passed, {failed} failed")
        return 1 if failed else 0


sys.exit(main())
