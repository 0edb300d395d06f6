#!/usr/bin/env python3
"""Whether Prometheus understands config/monitoring/: the alert rules, their tests, and what the dashboard asks.

    check_monitoring.py PROMTOOL      promtool of Debian's package prometheus; if that file is missing, the one in PATH
"""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

folder = pathlib.Path(__file__).resolve().parents[2] / "config/monitoring"
promtool = shutil.which(sys.argv[1]) or shutil.which("promtool")
if promtool is None:
    print("  -> skipped: promtool is not installed")
    sys.exit(77)

panels = json.loads((folder / "grafana.json").read_text())["panels"]
queries = [target["expr"].replace("$__rate_interval", "1m") for panel in panels for target in panel.get("targets", [])]
assert queries, "the dashboard asks nothing"
with tempfile.NamedTemporaryFile("w", suffix=".yml") as rules:
    # JSON is YAML.
    records = [{"record": f"panel:{number}", "expr": query} for number, query in enumerate(queries)]
    json.dump({"groups": [{"name": "dashboard", "rules": records}]}, rules)
    rules.flush()
    tests = ["kahuna.test.yml", "../../tests/package/days.test.yml"]
    for arguments in (["check", "rules", "kahuna.rules.yml"], ["test", "rules", *tests], ["check", "rules", rules.name]):
        if subprocess.run([promtool, *arguments], cwd=folder).returncode != 0:
            sys.exit(f"promtool {' '.join(arguments)} failed")
