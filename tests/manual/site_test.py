#!/usr/bin/env python3
"""Builds the manual's site, and checks its links, its tables, its text and its search."""

from __future__ import annotations

import hashlib
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from links import broken_site_links, pages_in, read_site
from markdown import Page, anchors_of, faults_of_tables, read_page

SOURCE = Path(__file__).resolve().parents[2]

# A reader's question, and the page that must be among the first three results.
QUESTIONS = {
    "a disk is full": "operate/failures.html",
    "replace a node": "operate/membership.html",
    "how do I restore a backup?": "operate/backup.html",
    "keys were deleted by mistake": "operate/backup.html",
    "renew a certificate": "operate/security.html",
    "upgrade without downtime": "operate/upgrades.html",
    "the quorum is lost": "operate/failures.html",
    "why are requests slow?": "operate/troubleshooting.html",
    "a node does not start": "operate/troubleshooting.html",
    "how much memory does a node need?": "operate/memory.html",
    "survive the loss of a zone": "operate/zones.html",
    "load balancer for Redis": "operate/proxy.html",
    "Prometheus alerts": "operate/monitoring.html",
    "the port is in use": "operate/troubleshooting.html",
    "corrupted data": "operate/failures.html",
    "which ports to open in the firewall": "operate/production_checklist.html",
    "I deleted keys by accident": "operate/backup.html",
    "node uses too much RAM": "operate/memory.html",
    "who is hammering the cluster": "operate/load.html",
    "two of three servers died": "operate/failures.html",
    "--election-timeout": "operate/running.html",
    "kahuna_disk_free_bytes": "reference/metrics.html",
    "compare and swap": "guides/keys.html",
    "how do I set a TTL on a key": "guides/keys.html",
    "how do I make a key expire": "guides/keys.html",
    "which redis commands are supported": "migrate/redis.html",
    "two of three nodes are dead": "operate/failures.html",
    "point-in-time recovery": "operate/backup.html",
    "split brain": "start/guarantees.html",
    "pub/sub": "guides/messages.html",
    "hardware requirements": "operate/production_checklist.html",
    "Go client": "start/interfaces.html",
    "Java": "start/interfaces.html",
    "disaster recovery": "operate/standby.html",
    "enable SSL": "operate/security.html",
    "stanby": "operate/standby.html",
    "troublesh": "operate/troubleshooting.html",
}
# Runs the scripts that the page of results loads, and prints the pages that they find for each argument.
SEARCH = """
const { readFileSync } = require('node:fs'), vm = require('node:vm');
const page = vm.createContext();
for (const [, script] of readFileSync('search.html', 'utf8').split('<main>')[1].matchAll(/<script defer src="(.*?)"/g)) {
  vm.runInContext(readFileSync(script, 'utf8'), page);
}
console.log(JSON.stringify(JSON.parse(readFileSync(0, 'utf8')).map(question => page.search(question).map(([best]) => best.page))));
"""


def build(out: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([SOURCE / "scripts/manual", out], capture_output=True, text=True)


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = tempfile.TemporaryDirectory(prefix="kahuna-site-")
        cls.addClassCleanup(folder.cleanup)
        cls.root = Path(folder.name).resolve()
        built = build(cls.root)
        assert built.returncode == 0, built.stderr
        cls.pages = read_site(cls.root)

    def test_no_link_is_broken_and_nothing_is_loaded_from_a_network(self) -> None:
        self.assertEqual(list(broken_site_links(self.root, self.pages)), [])

    def test_each_page_has_the_anchors_and_the_code_of_its_markdown(self) -> None:
        for source in (SOURCE / "docs").rglob("*.md"):
            path = source.relative_to(SOURCE / "docs").as_posix().replace("README", "index").replace(".md", ".html")
            with self.subTest(path):
                page, written = self.pages[self.root / path], read_page(source)
                anchors = anchors_of(written)
                if path == "index.html":
                    anchors = anchors - {"the-kahuna-manual"} | {"kahuna"}
                self.assertEqual({anchor for anchor in page.anchors if not anchor.startswith("_")}, anchors)
                self.assertEqual([block.line for block in written.blocks if block.text not in page.text], [])
                self.assertNotIn("| --- |", page.text, "a table is shown as text")

    def test_the_home_page_opens_as_the_readme_does(self) -> None:
        home = self.pages[self.root / "index.html"]
        parts = "Kahuna is a distributed key/value store", "scripts/test", "kahuna-cli undo", "Valkey", "If you are new to Kahuna"
        places = [home.text.index(part) for part in parts]
        self.assertEqual(places, sorted(places))
        self.assertIn("images/overview.png", [link for _, link in home.links])

    def test_no_table_is_broken(self) -> None:
        self.assertEqual([f"{page}:{line}: {fault}" for page in pages_in(SOURCE) for line, fault in faults_of_tables(read_page(page))], [])

    def test_broken_tables_are_found(self) -> None:
        table = "| a | b |\n| --- | --- |\n| `x \\| y` | |\n"
        for rest, lines in {"": [], "\n| c | d |": [5], "| `x | y` | d |": [4], "| c |": [4], "text": [4], table: [4]}.items():
            with self.subTest(rest):
                self.assertEqual([line for line, _ in faults_of_tables(Page([], table + rest))], lines)

    def test_each_topic_of_help_names_a_page(self) -> None:
        links = re.findall(r"([\w/]+\.html)#?([\w-]*)", (SOURCE / "client/shell/language/help_topics.cpp").read_text(encoding="utf-8"))
        self.assertGreater(len(links), 30)
        for path, anchor in links:
            self.assertIn(anchor, {"", *self.pages[self.root / path].anchors}, path)

    def test_the_search_answers_a_reader(self) -> None:
        unanswerable = ["", "the", "*:^~", "qqqqzzzz"]
        asked = [*QUESTIONS, *unanswerable, "constructor"]
        printed = subprocess.check_output(["node", "-e", SEARCH], input=json.dumps(asked), cwd=self.root, text=True)
        found = dict(zip(asked, json.loads(printed)))
        for question, page in QUESTIONS.items():
            with self.subTest(question):
                self.assertIn(page, found[question][:3])
        self.assertEqual([question for question in unanswerable if found[question]], [])

    def test_a_pasted_token_costs_the_search_little(self) -> None:
        token = hashlib.shake_256().hexdigest(100_000)
        command = ["node", "-e", SEARCH + "console.log(page.lunr.TokenSet._nextId);"]
        without, *with_token = (int(subprocess.check_output(command, input=json.dumps([question]), cwd=self.root, text=True).split()[-1])
                                for question in ("login", f"login {token[:250]}", f"login {token}"))
        self.assertLess(max(with_token) - without, 1000, "the states of lunr's automata")

    def test_scripts_run_puts_the_site_where_a_node_looks_for_it(self) -> None:
        (place,) = re.findall(r'parent_path\(\).parent_path\(\) / "(.*)"', (SOURCE / "ports/manual_door.cpp").read_text(encoding="utf-8"))
        with tempfile.TemporaryDirectory(prefix="kahuna-site-") as folder:
            scripts = Path(folder, "scripts")
            scripts.mkdir()
            shutil.copy(SOURCE / "scripts/run", scripts)
            (scripts / "local-cluster").touch()
            without_building = "install_packages() { :; }; configure() { :; }; build() { :; }"
            (scripts / "common.sh").write_text((SOURCE / "scripts/common.sh").read_text(encoding="utf-8") + without_building)
            for _ in range(2):
                subprocess.run([scripts / "run"], check=True)
                self.assertEqual(Path(folder, "build/release", place).resolve(), Path(folder, "build/manual").resolve())
                Path(folder, "build/manual").mkdir(exist_ok=True)

    def test_a_folder_with_other_files_is_left_alone(self) -> None:
        with tempfile.TemporaryDirectory(prefix="kahuna-site-") as folder:
            Path(folder, "notes").touch()
            self.assertIn("holds something other than the manual", build(Path(folder)).stderr)
            self.assertEqual([path.name for path in Path(folder).iterdir()], ["notes"])


if __name__ == "__main__":
    unittest.main()
