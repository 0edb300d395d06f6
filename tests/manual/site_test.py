#!/usr/bin/env python3
"""Builds the manual's site, and checks its links, its text and its search."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from links import broken_site_links, read_site
from markdown import anchors_of, read_page

SOURCE = Path(__file__).resolve().parents[2]

# An operator's question, and the page that must be among the first three results.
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
                self.assertEqual({anchor for anchor in page.anchors if not anchor.startswith("_")}, anchors_of(written))
                self.assertEqual([block.line for block in written.blocks if block.text not in page.text], [])
                self.assertNotIn("| --- |", page.text, "a table is shown as text")

    def test_each_topic_of_help_names_a_page(self) -> None:
        links = re.findall(r"([\w/]+\.html)#?([\w-]*)", (SOURCE / "client/shell/language/help_topics.cpp").read_text(encoding="utf-8"))
        self.assertGreater(len(links), 30)
        for path, anchor in links:
            self.assertIn(anchor, {"", *self.pages[self.root / path].anchors}, path)

    def test_the_search_answers_an_operator(self) -> None:
        unanswerable = ["", "the", "*:^~", "qqqqzzzz"]
        asked = [*QUESTIONS, *unanswerable, "constructor"]
        printed = subprocess.check_output(["node", "-e", SEARCH], input=json.dumps(asked), cwd=self.root, text=True)
        found = dict(zip(asked, json.loads(printed)))
        for question, page in QUESTIONS.items():
            with self.subTest(question):
                self.assertIn(page, found[question][:3])
        self.assertEqual([question for question in unanswerable if found[question]], [])

    def test_a_folder_with_other_files_is_left_alone(self) -> None:
        with tempfile.TemporaryDirectory(prefix="kahuna-site-") as folder:
            Path(folder, "notes").touch()
            self.assertIn("holds something other than the manual", build(Path(folder)).stderr)
            self.assertEqual([path.name for path in Path(folder).iterdir()], ["notes"])


if __name__ == "__main__":
    unittest.main()
