"""`muster sim --csv`, and --checkpoint-interval of sim and whatif, against figures that follow by arithmetic.

Usage: teams.py MUSTER_HISTORY"""
import csv
import gzip
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

PROGRAM = pathlib.Path(sys.argv.pop(1)).absolute()
# The rows are not in order. One node of 8 GPUs takes the jobs one after another.
PLAIN = """timestamp,duration,num_gpus,gpu_time,cluster
2017-10-01 00:10:00,1200.0,8,9600.0,speech
2017-10-01 00:00:00,3600.0,6,21600.0,vision
"""
PLAIN_RUNS = [("vision", 6, 0, 3600), ("speech", 8, 3600, 4800)]
SPELLINGS = {
    "byte order mark and CRLF": "\ufeff" + PLAIN.replace("\n", "\r\n"),
    "CR, and none at the end": PLAIN.replace("\n", "\r").strip(),
    "letter case": PLAIN.upper(),
    "semicolons and decimal commas": PLAIN.replace(",", ";").replace(".", ","),
    "tabs, a title and empty rows": "Jobs of October\n\n" + PLAIN.replace(",", "\t") + "\t\t\t\t\n",
    "quotes and zones": 'Name,"Submit Time",Elapsed,GPUs,Account\n"a, ""b""\nc", 2017-10-01T08:10:00+08:00 ,00:20:00,8,"speech"\n'
                        "d,2017-10-01T00:00:00Z,0-01:00:00,6,vision\n",
    "quotes that are not doubled": 'name|submit|duration|gpus|team\n"big" run|600|1200|8|speech\n5" disk|0|3600|6|"vision"\n',
    "start and end": "user,vc,gpu_num,submit_time,start_time,end_time\nu,speech,8,600,9000,10200\nv,vision,6,0,5,3605\n",
    "workers and parts of a GPU": "organization,gpu_request,worker_num,submit_time,duration\nspeech,2,4,600,1.2e3\nvision,0.5,6,0,3600\n",
}
# The text, further options, and what the error must say.
MISTAKES = [
    (PLAIN.replace("num_gpus", "cards"), [], ['trace.csv:1: there is no column "gpus"', "--columns gpus=HEADING", "duration, cards"]),
    (PLAIN, ["--columns", "team=lab"], ['there is no column "lab"']),
    (PLAIN, ["--columns", "size=num_gpus"], ['"size" is not ROLE=HEADING']),
    (PLAIN.replace("gpu_time", "Duration"), [], ['two columns are called "duration"']),
    (PLAIN.replace("2017-10-01 00:00", "01/10/2017 00:00"), [], ['trace.csv:3: timestamp is "01/10/2017 00:00:00"; write 2026-10-01']),
    (PLAIN.replace("2017-10-01 00:00", "2017-02-30 00:00"), [], ['trace.csv:3: timestamp is "2017-02-30']),
    (PLAIN.replace("2017-10-01 00:00:00", "17"), [], ["trace.csv:3:", "like the first, in line 2"]),
    ("submit,duration,gpus\n43009,60,1\n43009.25,60,1\n", [], ["trace.csv:3: the submit time 43009.25 may be a spreadsheet's"]),
    (PLAIN.replace("1200.0", '"1,200"'), [], ['trace.csv:2: duration is "1,200"', "without grouping"]),
    (PLAIN.replace("1200.0", "1,200"), [], ["trace.csv:2: the row has 6 fields and the header 5"]),
    (PLAIN.replace(",8,", ",-8,"), [], ['trace.csv:2: num_gpus is "-8"']),
    (PLAIN.replace("speech", "a\033[2Jb"), [], ['cluster is "a?[2Jb"']),
    (PLAIN.replace("speech", '"speech'), [], ["trace.csv:2: a quote is not closed"]),
    (PLAIN.replace("\n", "\0\n"), [], ["UTF-16", "save it as UTF-8"]),
    ("submit,duration,gpus,idle_after,idle_for\n0,60,1,30,31\n", [], ['trace.csv:2: idle_for is "31"', "within the job's duration"]),
    ("", [], ["is empty"]),
    (PLAIN, ["--from", "2018-01-01"], ["no job with GPUs and a run time between --from and --to"]),
    (PLAIN, ["--checkpoint-interval", "0"], ['--checkpoint-interval is "0"']),
    (PLAIN, ["--stall", "long"], ['--stall is "long"']),
    (PLAIN, ["--stall-after", "5"], ["--stall-after requires --stall"]),
    (PLAIN, ["--set", "account:vision:Quota"], ["--set takes KEY=VALUE"]),
]
# Each borrower has half of the node, and the owner wants such a half for 10 minutes. By then, the older borrower has run for 65
# minutes and the younger for 50.
RECLAIM = "team,submit,duration,gpus\nolder,0,10000,4\nyounger,900,10000,4\nowner,3900,600,4\n"
QUOTA = ["--set", "account:Owner:QuotaTRES=gres/gpu=4"]
HOURLY = ["--checkpoint-interval", "1:00:00"]


class Teams(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name)

    def history(self, *words, code=0):
        done = subprocess.run([PROGRAM, *words], cwd=self.dir, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done

    def sim(self, text, *options, nodes=("--nodes", "1"), code=0):
        (self.dir / "trace.csv").write_bytes(text if isinstance(text, bytes) else text.encode())
        return self.history("sim", "--csv", "trace.csv", *nodes, "--out", "runs.csv", "--report", "report.json", *options, code=code)

    def rows(self):
        return list(csv.DictReader((self.dir / "runs.csv").read_text().splitlines()))

    def runs(self):
        """With times from the first submission on."""
        begin = min(int(row["submit"]) for row in self.rows())
        return [(row["team"], int(row["gpus"]), int(row["start"]) - begin, int(row["end"]) - begin) for row in self.rows()]

    def test_spellings(self):
        for name, text in {"plain": PLAIN, "gzip": gzip.compress(PLAIN.encode()), **SPELLINGS}.items():
            with self.subTest(name):
                self.sim(text)
                self.assertEqual(self.runs(), PLAIN_RUNS)

    def test_mistakes(self):
        for text, options, parts in MISTAKES:
            with self.subTest(parts[0]):
                error = self.sim(text, *options, code=1).stderr
                self.assertEqual([part for part in parts if part not in error], [], error)

    def test_columns_and_period(self):
        text = PLAIN.replace("num_gpus", "cards").replace("gpu_time", "lab")
        done = self.sim(text, "--columns", "gpus=Cards,team=lab", "--from", "2017-10-01", "--to", "2017-10-01 00:10")
        self.assertIn("columns: submit=timestamp,duration=duration,gpus=cards,team=lab\n", done.stdout)
        self.assertEqual(self.runs(), [("21600.0", 6, 0, 3600)])

    def test_shapes_and_dropped_rows(self):
        (self.dir / "site.conf").write_text("ClusterName=x\nSlurmctldHost=x\nGresTypes=gpu\nSelectTypeParameters=CR_Core_Memory\n"
                                            "NodeName=n[1-2] CPUs=16 RealMemory=1000 Gres=gpu:4\nPartitionName=p Nodes=ALL Default=YES\n")
        text = "submit,duration,gpus,time_limit\n0,100,7,\n0,100,1,60\n0,100,0,\n0,NaN,1,\n0,100,9,\n"
        done = self.sim(text, nodes=("--conf", "site.conf"))
        self.assertEqual(self.runs(), [("none", 1, 0, 60), ("none", 7, 0, 100)])
        self.assertIn("2 jobs, 3 dropped", done.stdout)
        self.assertEqual(len(done.stderr.splitlines()), 4, done.stderr)

    def test_hard_limit(self):
        self.sim(RECLAIM.replace("younger", "older"), "--set", "account:older:GrpTRES=gres/gpu=4")
        self.assertEqual(self.runs(), [("owner", 4, 3900, 4500), ("older", 4, 0, 10000), ("older", 4, 10000, 20000)])

    def test_checkpoints_in_sim(self):
        """Without checkpoints the younger job loses less, and with them the older one."""
        for options, victim, lost_sec, end in (([], "younger", 3000, 14500), (HOURLY, "older", 300, 10900)):
            with self.subTest(victim):
                self.sim(RECLAIM, *QUOTA, *options)
                self.assertIn((victim, 4, 4500, end), self.runs())
                teams = {team["name"]: team for team in json.loads((self.dir / "report.json").read_text())["teams"]}
                self.assertEqual((teams[victim]["preemptions"], teams[victim]["mean_wait"]), (1, lost_sec + 600))
                self.assertAlmostEqual(teams[victim]["lost_gpu_hours"], 4 * lost_sec / 3600, 4)
                self.assertAlmostEqual(teams[victim]["useful_gpu_hours"], 4 * 10000 / 3600, 4)

    def test_idle_periods(self):
        """A job goes after 10 idle minutes and 5 of warning. Its owner returns at the end of the period."""
        (self.dir / "site.conf").write_text("ClusterName=x\nSlurmctldHost=x\nGresTypes=gpu\nNodeName=n[1-2] CPUs=4 Gres=gpu:4\n"
                                            "PartitionName=p Nodes=ALL Default=YES IdleGpuTime=10\n")
        taken = [("a", 8, 0, 4900), ("b", 1, 4900, 5000)]
        for idle_sec, expected in ((899, [("a", 8, 0, 10000), ("b", 1, 10000, 10100)]), (5000, [*taken, ("a", 8, 9000, 10400)]),
                                   (6000, taken)):
            with self.subTest(idle_sec):
                text = f"team,submit,duration,gpus,idle_after,idle_for\na,0,10000,8,4000,{idle_sec}\nb,1,100,1,,\n"
                self.sim(text, *HOURLY, nodes=("--conf", "site.conf"))
                self.assertEqual(self.runs(), expected)
                teams = {team["name"]: team for team in json.loads((self.dir / "report.json").read_text())["teams"]}
                self.assertAlmostEqual(teams["a"]["useful_gpu_hours"], 8 * (10000 - idle_sec) / 3600, 4)

    def idle_site(self):
        (self.dir / "site.conf").write_text("ClusterName=c\nSlurmctldHost=c\nGresTypes=gpu\nNodeName=n[1-4] CPUs=8 Gres=gpu:8\n"
                                            "PartitionName=p Nodes=ALL Default=YES IdleGpuTime=30\n")
        return "--conf", "site.conf"

    def test_stall_ends_no_job(self):
        """Sixteen jobs of eight users run in four rounds, and the first round stalls for five hours."""
        text = "team,submit,duration,gpus\n" + "".join(f"t{number % 8},0,3600,8\n" for number in range(16))
        self.sim(text, "--stall", "5:00:00", "--stall-after", "10", nodes=self.idle_site())
        self.assertEqual([row["state"] for row in self.rows()], ["COMPLETED"] * 16)
        self.assertEqual(sorted({run[3] for run in self.runs()}), [18000 + 3600 * rounds for rounds in range(1, 5)])

    def test_data_loading(self):
        """The tasks of one user load for longer than IdleGpuTime, and a lone job of another does so beside busy ones."""
        self.sim("team,submit,duration,gpus\n" + "a,0,600,8\n" * 8, "--data-loading", "45", nodes=self.idle_site())
        self.assertEqual(sorted(self.runs()), [("a", 8, 0, 3300)] * 4 + [("a", 8, 3300, 6600)] * 4)
        self.assertAlmostEqual(json.loads((self.dir / "report.json").read_text())["teams"][0]["useful_gpu_hours"], 64 * 600 / 3600, 4)
        text = "team,submit,duration,gpus\n" + "a,0,90000,8\n" * 3 + "b,4000,600,8\nc,4001,600,8\n"
        self.sim(text, "--data-loading", "45", nodes=self.idle_site())
        self.assertEqual([(row["team"], row["state"]) for row in self.rows() if row["team"] != "a"][0], ("b", "IDLE"))

    def test_checkpoints_in_whatif(self):
        """The history has no quotas. Its last job only makes it long enough."""
        self.sim(RECLAIM + "late,20000,1,1\n", "--into", "archive")
        for options, victim, lost_sec, end in (([], "younger", 3000, 14500), (HOURLY, "older", 300, 10900)):
            with self.subTest(victim):
                report = json.loads(self.history("whatif", "archive", "--from", "@1", "--jobs", "--replays", "0",
                                                 "--set", "account:owner:QuotaTRES=gres/gpu=4", *options).stdout)
                jobs = {job["account"]: job for job in report["jobs"]}
                self.assertEqual(jobs[victim]["what_if"]["end_usec"] - jobs["older"]["submit_usec"], end * 1000000)
                self.assertAlmostEqual(report["all"]["what_if"]["lost_gpu_hours"], 4 * lost_sec / 3600, 4)
                self.assertAlmostEqual(report["all"]["what_if"]["useful_gpu_hours"], report["all"]["real"]["useful_gpu_hours"], 4)

    def test_checkpoints_alone(self):
        """They change no start without preemption, and save work in a history that has one."""
        self.sim(RECLAIM, "--into", "calm")
        self.assertIn("no effect: all 3 jobs", self.history("whatif", "calm", "--from", "@1", *HOURLY).stdout)
        self.sim("team,submit,duration,gpus\nolder,0,10000,8\nowner,3900,600,4\n", *QUOTA, "--into", "busy")
        report = json.loads(self.history("whatif", "busy", "--from", "@1", "--json", *HOURLY).stdout)["all"]
        self.assertEqual([round(report[side]["lost_gpu_hours"] * 3600 / 8) for side in ("real", "what_if")], [3900, 300])
        self.assertEqual([round(report[side]["useful_gpu_hours"] * 3600) for side in ("real", "what_if")], [82400, 82400])

    def test_recorded_checkpoints(self):
        """The record reclaims a job of 10,000 s after its checkpoint at 3,600 s. In a replay it has the same work and checkpoints."""
        self.sim("team,submit,duration,gpus\nolder,0,10000,8\nowner,3900,600,4\nother,7500,600,4\nlate,30000,1,1\n",
                 *QUOTA, *HOURLY, "--into", "archive")
        without_quota = ("--set", "account:owner:QuotaTRES=gres/gpu=0")
        for change, runs, lost_sec in (((), [(0, 3900), (4500, 10900)], 300), (without_quota, [(0, 10000)], 0),
                                       ((*without_quota, "account:other:QuotaTRES=gres/gpu=4"), [(0, 7500), (8100, 10900)], 300)):
            with self.subTest(change):
                report = json.loads(self.history("whatif", "archive", "--from", "@1", "--jobs", "--replays", "0", *change).stdout)
                job = report["jobs"][0]
                phases = [((phase["from_usec"] - job["submit_usec"]) // 10**6, phase["gpus"]) for phase in job["what_if"]["phases"]]
                self.assertEqual([(start, end) for (start, gpus), (end, _) in zip(phases, phases[1:]) if gpus], runs)
                self.assertAlmostEqual(report["all"]["what_if"]["lost_gpu_hours"], 8 * lost_sec / 3600, 4)
                self.assertAlmostEqual(report["all"]["real"]["lost_gpu_hours"], 8 * 300 / 3600, 4)


if __name__ == "__main__":
    unittest.main()
