"""Tests the parts of `scripts/scale out` that need no cluster."""

import argparse
import sys
import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "measurements"))

import quotas  # noqa: E402
import scale_out  # noqa: E402
from capacities import OTHER_BUILD, Capacities, Round, ratio_cell  # noqa: E402
from chart import draw_capacities  # noqa: E402

FAILED, IDLE, SILENT = Round(900, 0.05, 0.05, 1), Round(900, 0.04, 0.05, 0), Round(0, 0.05, 0.05, 0)


def rounds(*rates: float) -> list[Round]:
    return [Round(rate, 0.05, 0.05, 0) for rate in rates]


def figures(nine: list[Round]) -> Capacities:
    of = {"3 nodes": rounds(100, 200), "9 nodes": nine, OTHER_BUILD: rounds(50, 100)}
    return Capacities([*of], {"sets": of}, {"seconds": 5})


class Figures(unittest.TestCase):
    def test_the_busiest_node_is_that_of_the_measured_time(self) -> None:
        self.assertEqual(scale_out.Sample(14, [91, 3]).busiest_cores_since(scale_out.Sample(10, [90, 1])), 0.5)

    def test_ratios_are_taken_within_a_round(self) -> None:
        self.assertEqual(ratio_cell(rounds(300, 200, 800), rounds(100, 200, 400)), "2.00 (1.00 … 3.00)")

    def test_a_flaw_of_either_cluster_discards_the_round(self) -> None:
        for flawed in FAILED, IDLE, SILENT:
            self.assertEqual(ratio_cell([flawed, *rounds(7, 4)], [*rounds(9), flawed, *rounds(2)]), "2.00 (2.00 … 2.00) [1 of 3 rounds]")

    def test_a_contended_load_counts_below_the_quota_and_is_charged_all_of_it(self) -> None:
        waiting = Round(100, 0.01, 0.05, 0, is_contended=True)
        self.assertEqual(ratio_cell([waiting, waiting._replace(errors=1)], rounds(200, 200)), "0.50 (0.50 … 0.50) [1 of 2 rounds]")

    def test_the_table_has_the_ratios_to_both_builds(self) -> None:
        self.assertIn("| sets | 3,000 | 7,000 | 1,500 | 2.50 (2.00 … 3.00) | 2.00 (2.00 … 2.00) | 5.00 (4.00 … 6.00) |",
                      figures(rounds(300, 400)).report())

    def test_a_figure_without_rounds_is_reported_and_not_drawn(self) -> None:
        found = figures([FAILED, IDLE])
        self.assertFalse(found.is_complete())
        self.assertIn("| 3,000 | none [0 of 2 rounds] |", found.report())
        self.assertIn("sets, 9 nodes, round 2 (below quota)", found.report())
        self.assertRaisesRegex(ValueError, "no round counts", draw_capacities, found, "3 nodes")

    def test_saved_figures_are_drawn(self) -> None:
        saved = Capacities.from_json(figures([*rounds(300), FAILED]).to_json())
        self.assertTrue(saved.is_complete())
        for base, label in ("3 nodes", "3.00 with 9 nodes"), (OTHER_BUILD, "6.00 with 9 nodes"):
            self.assertIn(label, [*ElementTree.fromstring("".join(draw_capacities(saved, base))).itertext()])


class Options(unittest.TestCase):
    def test_clusters(self) -> None:
        self.assertEqual([shape.title for shape in scale_out.shapes("1,5x5,12")], ["1 node", "5 nodes with 5 replicas", "12 nodes"])
        for text in "", "0", "3,3", "3x", "3x5", "3,":
            self.assertRaises(argparse.ArgumentTypeError, scale_out.shapes, text)

    def test_an_unknown_load_is_named(self) -> None:
        self.assertRaisesRegex(argparse.ArgumentTypeError, "no load 'put'", scale_out.loads, "set,put")


class Quotas(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.mount = Path(folder.name)

    def test_the_controller_must_be_enabled(self) -> None:
        (self.mount / "cgroup.subtree_control").write_text("cpuset memory\n")
        self.assertRaisesRegex(SystemExit, "not enabled", quotas.cpu_controller, self.mount)
        (self.mount / "cgroup.subtree_control").write_text("cpuset cpu\n")
        self.assertEqual(quotas.cpu_controller(self.mount), self.mount)

    def test_a_refused_cgroup_is_explained(self) -> None:
        with self.assertRaisesRegex(SystemExit, "as root"), quotas.cgroup(self.mount / "absent"):
            pass

    def test_both_versions_get_the_same_period(self) -> None:
        quotas.set_quota(self.mount, 5)
        self.assertEqual((self.mount / "cpu.cfs_period_us").read_text(), "20000")
        (self.mount / "cpu.max").touch()
        quotas.set_quota(self.mount, 5)
        self.assertEqual((self.mount / "cpu.max").read_text(), "1000 20000")


if __name__ == "__main__":
    unittest.main()
