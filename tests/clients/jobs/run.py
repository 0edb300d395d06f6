"""Runs the tests of kahuna.celery against real nodes.

Arguments: the folders of the source and of the programs, then those of unittest, such as `worker_test` or `-k chord`.
With KAHUNA_FULL=1 the workers run 10,000 tasks through kills of nodes, and the cost of a long backlog is measured.
"""

import importlib.util
import os
import sys
import unittest

here = os.path.dirname(os.path.abspath(__file__))
source, built, *arguments = sys.argv[1:]
source = os.path.abspath(source)
sys.path[1:1] = [os.path.join(source, "client/python"), os.path.dirname(here), os.path.join(here, "../python")]

if not importlib.util.find_spec("celery"):
    print("skipped: Celery is not installed; install python3-celery")
    sys.exit(77)

import support  # noqa: E402
from cluster import Cluster, programs_or  # noqa: E402

programs = programs_or(built)
support.source, support.programs, support.nodes = source, programs, Cluster(programs)
try:
    modules = ["broker_test", "worker_test"]
    is_named = any(argument.split(".")[0] in modules for argument in arguments)
    unittest.main(module=None, argv=[sys.argv[0], "-v", *arguments, *([] if is_named else modules)], warnings="ignore")
finally:
    support.nodes.end()
