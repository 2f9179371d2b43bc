"""The judges of the comparisons and of the large site, with their real pins, must reject planted regressions."""
import contextlib
import io
import json
import pathlib
import sys
import types
import unittest
from unittest import mock

TESTS = pathlib.Path(__file__).resolve().parent
sys.path[1:1] = [str(TESTS / folder) for folder in ("cluster", "bench", "compat/queues", "compat/outages")]
import bench_site  # noqa: E402
import costs  # noqa: E402
import judge  # noqa: E402
import pins  # noqa: E402
import workload  # noqa: E402


def bounds(suite):
    return {key: bound for key, (bound, _) in pins.Judgement(suite).pins.items()}


class Case(unittest.TestCase):
    def expect(self, judgement, failures=(), excused=()):
        """Compares the cases and figures that the report names, its counts and the exit code."""
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(judgement.report(), 1 if failures else 0, output.getvalue())
        self.assertEqual((set(judgement.failures), set(judgement.excused)), (set(failures), set(excused)))
        self.assertIn(" %d failed, %d excused" % (len(failures), len(excused)), output.getvalue())
        for key in (*failures, *excused):
            self.assertIn("%s | %s" % key, output.getvalue())


class Pins(Case):
    def with_rows(self, *rows):
        with mock.patch("pins.read_table", return_value=[row.split("|") for row in rows]):
            return pins.Judgement("planted")

    def test_lower_bound(self):
        key = "rate", "ratio"
        for value, failures, excused in (6, [], []), (4, [], [key]), (3.9, [key], []):
            judgement = self.with_rows("rate|ratio|4|slow")
            judgement.at_least(*key, value, 6)
            self.expect(judgement, failures, excused)

    def test_pin_without_a_case(self):
        judgement = self.with_rows("gone|ms|4|slow")
        judgement.at_most("other", "ms", 1, 2)
        judgement.reject_unknown_pins()
        self.expect(judgement, [("gone", "ms")])

    def test_bad_rows(self):
        for rows in ["a|ms|4"], ["a|ms|4|"], ["a|ms|four|slow"], ["a|ms|inf|slow"], ["a|ms|4|slow", "a|ms|5|slower"]:
            with self.subTest(rows), self.assertRaisesRegex(SystemExit, r"planted.txt: .*`a \| ms"):
                self.with_rows(*rows)


class Queues(Case):
    def judged(self, changed, seeds=judge.PINNED_SEEDS, lost_gpus=3, wait_minutes=900):
        """Muster is better in all queues but the CHANGED ones."""
        comparisons = dict.fromkeys(seeds, judge.Comparison("better", more_gpus=-1)) | changed
        slurm = types.SimpleNamespace(lost_gpus=4, wait_minutes=1000)
        muster = types.SimpleNamespace(lost_gpus=lost_gpus, wait_minutes=wait_minutes)
        return judge.judge_run(comparisons, [slurm] * len(seeds), [muster] * len(seeds))

    def test_each_queue_at_and_beyond_its_bound(self):
        pinned = bounds("compare-queues")
        for seed in judge.PINNED_SEEDS:
            for figure, field in ("more GPUs preempted", "more_gpus"), ("minutes later", "later_minutes"):
                key = str(seed), figure
                if key in pinned:
                    self.expect(self.judged({seed: judge.Comparison("worse", **{field: pinned[key]})}), excused=[key])
                self.expect(self.judged({seed: judge.Comparison("worse", **{field: pinned.get(key, 0) + 1})}), [key])

    def test_listings(self):
        running, waiting = workload.Job("r", 1, 2, 60, "low"), workload.Job("w", 5, 4, 15, "normal")
        queue = types.SimpleNamespace(running=[running], waiting=[waiting])
        slurm = judge.Outcome(queue, "r N/A n1\nw N/A n[2-6]")
        for listing, expected in ("w N/A n[1-5]", ("worse", 2, 0)), ("r N/A n1", ("worse", 0, 1)):
            comparison = judge.compare(queue, slurm, judge.Outcome(queue, listing))
            self.assertEqual((comparison.verdict, comparison.more_gpus, comparison.later_minutes), expected)

    def test_worse_totals(self):
        for seeds, case in (judge.PINNED_SEEDS, "total"), (range(30), "total of a sample"):
            self.expect(self.judged({}, seeds, lost_gpus=5), [(case, "more GPUs preempted")])
            self.expect(self.judged({}, seeds, wait_minutes=1100), [(case, "more minutes of waiting")])
            self.expect(self.judged(dict.fromkeys(seeds, judge.Comparison("worse")), seeds), [(case, "more worse queues than better ones")])

    def test_sample_may_lose_by_chance(self):
        self.expect(self.judged(dict.fromkeys(range(17), judge.Comparison("worse", later_minutes=60)), range(30)))


class Faults(Case):
    def setUp(self):
        rows = map(json.loads, (TESTS / "compat/outages/slurm.jsonl").read_text().splitlines())
        self.slurm = {row["case"]: costs.ABSENT | row for row in rows}
        self.harmless = dict.fromkeys(self.slurm, dict.fromkeys([*costs.TOTALS, "innocent_wait_sec"], 0))

    def failures(self, name, **figures):
        return costs.judge(self.slurm, self.harmless | {name: self.harmless[name] | figures}, has_all_cases=True).failures

    def test_every_pin_has_a_case(self):
        self.expect(costs.judge(self.slurm, self.harmless, has_all_cases=True))

    def test_each_case_at_and_beyond_its_bound(self):
        pinned = bounds("compare-faults")
        for name, row in self.slurm.items():
            for figure, fate, theirs in ("failed", "failed", row["failed"]), ("not completed", "unfinished", costs.not_completed(row)):
                bound = pinned.get((name, figure), theirs)
                self.assertFalse(self.failures(name, **{fate: bound}))
                self.assertIn((name, figure), self.failures(name, **{fate: bound + 1}))

    def test_falling_back_to_slurm_worsens_the_totals(self):
        self.expect(costs.judge(self.slurm, self.slurm, has_all_cases=True),
                    [("total", key) for key in ("failed", "held", "unfinished", "node_sec")])

    def test_harm_to_other_users(self):
        name = "user-preemptor-output-missing/full"
        self.assertIn((name, "preempted"), self.failures(name, preempted=3))
        self.assertEqual(list(self.failures(name, innocent_wait_sec=180)), [(name, "innocent_wait_sec")])

    def test_nodes_out_of_service(self):
        self.assertEqual(list(self.failures("node-scripts-fail/idle", node_sec=6 * 3600)), [("total", "node_sec")])


class LargeSite(Case):
    def site(self, slowness, name="sbatch", stall_ms=1, total_ms=100, long_query_ms=1, failed=0, further_heartbeats=0, nodes=100):
        query_ms = {(command, label): ms * slowness for command in bench_site.QUERIES
                    for label, ms in (("short", 1), ("long", long_query_ms))}
        results = {name: (stall_ms * slowness, total_ms * slowness, failed), bench_site.HEARTBEATS: (1, 500 * slowness, 0)}
        return types.SimpleNamespace(results=results, query_ms=query_ms, failed=failed, slowness=dict.fromkeys(results, slowness),
                                     heartbeats={name: nodes + further_heartbeats, bench_site.HEARTBEATS: nodes}, nodes=nodes)

    def expect_at_any_speed(self, name, figures, **expected):
        for large, small in (1, 1), (0.25, 0.25), (4, 4), (4, 1):
            self.expect(bench_site.judge_sites(self.site(large, name, **figures), self.site(small, name, nodes=10)), **expected)

    def test_targets(self):
        self.expect_at_any_speed("sbatch", {"stall_ms": 50, "total_ms": 1505, "long_query_ms": 7})
        self.expect_at_any_speed("sbatch", {"stall_ms": 51}, failures=[("sbatch", "stall")])
        self.expect_at_any_speed("sbatch", {"total_ms": 1506}, failures=[("sbatch", "growth")])
        self.expect_at_any_speed("sbatch", {"long_query_ms": 8}, failures=[("sshare -U", "growth"), ("sprio -j", "growth")])
        self.expect_at_any_speed("sbatch", {"failed": 1}, failures=[("total", "failed requests")])

    def test_heartbeats_are_not_growth(self):
        self.expect_at_any_speed("sbatch", {"total_ms": 1605, "further_heartbeats": 20})
        self.expect_at_any_speed("sbatch", {"total_ms": 1606, "further_heartbeats": 20}, failures=[("sbatch", "growth")])

    def test_each_stall_at_and_beyond_its_bound(self):
        for (name, figure), bound in bounds("large_site").items():
            if figure == "stall":
                self.expect_at_any_speed(name, {"stall_ms": bound}, excused=[(name, figure)])
                self.expect_at_any_speed(name, {"stall_ms": bound + 1}, failures=[(name, figure)])


if __name__ == "__main__":
    unittest.main()
