"""muster suspects on real job records. tests/cli/history/suspects.c tests its statistics on generated months."""
import json
import os
import random

from harness import USER, check, equal, test, wait_until
from slurm_export import BEGIN, HEADER, record

USERS = (USER, "daemon", "bin", "sys")
# The tasks of an array wait for each other, so that each GPU gets one.
SCRIPT = """#!/bin/sh
touch task.$SLURM_ARRAY_JOB_ID.$SLURM_ARRAY_TASK_ID
until [ $(ls task.$SLURM_ARRAY_JOB_ID.* | wc -l) = 8 ]; do sleep 0.05; done
[ "$SLURMD_NODENAME:$SLURM_JOB_GPUS" != n2:1 ]
"""


@test()
def test_suspects(t):
    c = t.cluster(controllers=1, nodes=2, cpus=4, gpus=4, settings={"PrivateData": "jobs"})
    check("No node or GPU" in c.run("muster", "suspects").ok().out, "a cluster without jobs has suspects")
    script = c.script(SCRIPT)
    for user in USERS * 3:
        c.sbatch("-a", "1-8", "--gres=gpu:1", "--mem=10", "-o", os.devnull, script, user=user)
        wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    failed = list(map(int, c.run("sacct", "-XnPa", "-sF", "-Snow-1hour", "-Enow+1hour", "-oJobIDRaw").ok().out.split()))
    equal(len(failed), 12, "jobs on the bad GPU")

    report = json.loads(c.run("muster", "suspects", "--burst", "0", "--json").ok().out)
    equal([report[key] for key in ("runs", "failures", "nodes_tested", "gpus_tested")], [96, len(failed), 2, 8], "the totals")
    equal([(s["node"], s["gpus"], s["runs"], s["failures"], s["users"]) for s in report["suspects"]],
          [("n2", [1], len(failed), len(failed), 4)], "the suspects")
    equal(report["suspects"][0]["example_jobs"], sorted(failed, reverse=True)[:5], "the examples")
    command = report["suspects"][0]["drain_command"]
    check(command in c.run("muster", "suspects", "--burst=0").ok().out, "the text lacks %s", command)
    c.run("sh", "-c", command).ok()
    check("suspect GPU 1" in c.run("sinfo", "-R", "-o", "%E").ok().out, "n2 is not drained")

    mine = c.run("muster", "suspects", "--burst=0", "--json", user=USER).ok()
    equal((json.loads(mine.out)["runs"], json.loads(mine.out)["suspects"]), (24, []), "what a user sees")
    check("PrivateData" in mine.err, "no note about hidden jobs: %s", mine.err)
    equal(json.loads(c.run("muster", "suspects", "--to", "now-1hour", "--json").ok().out)["runs"], 0, "runs before the test")
    for option, value in (("--alpha", "2"), ("--alpha", "x"), ("--burst", "soon"), ("--from", "never"), ("--from", "now+1hour")):
        c.run("muster", "suspects", option, value).refused(option)


def month(first_job, begin, bad_node):
    """A job every half hour on 1 or 2 of 8 nodes. 5 % fail, and half of those that use the bad node."""
    draw, lines = random.Random(first_job), []
    for k in range(1440):
        user, nodes = draw.randrange(12), sorted(draw.sample(range(1, 9), draw.choice((1, 1, 2))))
        failed = draw.random() < (0.5 if bad_node in nodes else 0.05)
        lines.append(record(first_job + k, User="u%d" % user, UID=5000 + user, Submit=begin + 1800 * k,
                            State="FAILED" if failed else "COMPLETED", NodeList=",".join("g%d" % node for node in nodes),
                            AllocTRES="cpu={0},gres/gpu={0},mem=100M,node={0}".format(len(nodes))))
    return "".join(lines)


@test(sizes="ci full")
def test_suspects_imported(t):
    completions = os.path.join(t.dir, "completions")
    c = t.cluster(controllers=1, nodes=1, settings={"JobCompType": "jobcomp/filetxt", "JobCompLoc": completions})
    export = HEADER + month(1000, BEGIN, None) + month(5000, BEGIN + 40 * 86400, 3)
    c.run("muster", "import", "slurm", "--jobs", "-", stdin=export).ok()
    for start, end, expected in (("2024-12-30", "2025-02-05", []), ("2025-02-06", "2025-03-20", [("g3", [])])):
        report = json.loads(c.run("muster", "suspects", "--from", start, "--to", end, "--json").ok().out)
        equal((report["runs"], [(s["node"], s["gpus"]) for s in report["suspects"]]), (1440, expected), "the month from " + start)

    # Imported jobs get no completion records.
    job = c.sbatch("-H", "--wrap", "true")
    c.run("scancel", job).ok()
    wait_until("a completion record", 30, lambda: "JobId=%d " % job in c.read(completions))
    equal(c.read(completions).count("\n"), 1, "the number of completion records")
