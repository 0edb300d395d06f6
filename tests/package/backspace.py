"""Checks that Backspace erases a whole letter in the shell. The argument is kahuna-cli, whose variables name a cluster."""

from __future__ import annotations

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "manual"))

from terminal import Terminal  # noqa: E402

terminal = Terminal(Path.cwd(), {**os.environ, "NO_COLOR": "1"})
for line in sys.argv[1], 'set edited "aé\x7fb"', "get edited":
    terminal.type(line)
    said = terminal.read_to_prompt()
terminal.close()
assert said[0].startswith("r0 ab "), said
