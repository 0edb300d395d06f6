"""Runs the tests of the Python client against real nodes.

Arguments: the folders of the source and of the programs, then those of unittest, such as `watch_test` or `-k fork`.
"""

import glob
import os
import signal
import sys
import unittest

TEST_MAX = 120  # seconds

here = os.path.dirname(os.path.abspath(__file__))
source, built, *arguments = sys.argv[1:]
sys.path[:0] = [os.path.join(source, "client/python"), os.path.dirname(here)]

import support  # noqa: E402
from cluster import Cluster, programs_or  # noqa: E402


def give_up(*_):
    raise AssertionError(f"the test has not ended within {TEST_MAX} s")


class Result(unittest.TextTestResult):
    def startTest(self, test):
        signal.alarm(TEST_MAX)
        super().startTest(test)


class Runner(unittest.TextTestRunner):
    resultclass = Result


signal.signal(signal.SIGALRM, give_up)
programs = programs_or(built)
support.source, support.programs, support.nodes = source, programs, Cluster(programs)
try:
    modules = sorted(os.path.basename(path)[:-3] for path in glob.glob(os.path.join(here, "*_test.py")))
    is_named = any(argument.split(".")[0] in modules for argument in arguments)
    unittest.main(module=None, argv=[sys.argv[0], "-v", *arguments, *([] if is_named else modules)], testRunner=Runner)
finally:
    support.nodes.end()
