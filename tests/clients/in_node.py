"""Runs a test in node against real nodes, and kills, starts or replaces these when it asks for it.

Arguments: the folders of the source and of the programs, node, the test, and what else it takes after the nodes' addresses.
"""

from __future__ import annotations

import os
import subprocess
import sys

from cluster import Cluster, example_in, programs_or

source, built, node, test, *more = sys.argv[1:]
programs = programs_or(built)
more = [programs if word == built else word for word in more]
nodes = Cluster(programs)
try:
    example = example_in(os.path.join(source, "client/javascript/README.md"), "js", nodes.addresses[0])
    with subprocess.Popen(
        [node, test, ",".join(nodes.addresses), *more],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "EXAMPLE": example},
    ) as running:
        assert running.stdin and running.stdout
        for line in running.stdout:
            print(line, end="", flush=True)
            word, _, number = line.partition(" ")
            if word == "kill":
                nodes.kill(int(number))
            elif word == "start":
                nodes.start(int(number))
                nodes.wait_until_ready(int(number))
            elif word == "replace":
                nodes.replace(int(number))
            else:
                continue
            running.stdin.write("done\n")
            running.stdin.flush()
    sys.exit(running.returncode)
finally:
    nodes.end()
