"""Runs the commands of deploy/docs/demo.md on the demo, and compares their output with the page."""
import json
import pathlib
import re

from harness import TOP, check, equal, local, size, test, wait_until
from test_tutorial import examples, matches
from why_claims import check_division, check_same_start, seconds


def commands(text):
    return [example for _, session in examples(text) for example in session]


def check_waits(c):
    """Under quotas, jobs start out of turn. What they are said to wait for must fit that start."""
    checked = 0
    for job in c.run("squeue", "-h", "-tPD", "-o", "%A").ok().out.split()[:12]:
        why = json.loads(c.run("muster", "why", job, "--json=2", "--quick").ok().out)
        found = re.search(r"expected to start at \S+ on (\S+)\. It waits for \d+ GPUs on (\S+), .* and is behind", why["summary"])
        if not found:
            continue
        expected, held = (set(c.run("scontrol", "show", "hostnames", nodes).ok().out.split()) for nodes in found.groups())
        check(held <= expected, "it waits for other nodes: %s", why["summary"])
        starts = [other["expected_start_usec"] or 0 for obstacle in why["obstacles"] for other in obstacle["jobs"]]
        check(0 < max(starts) <= why["expected_start_usec"] + 5e6, "it is behind a job that starts later: %s", why["summary"])
        checked += 1
    check(checked > 0, "no job waits behind another")


def check_nothing_invented(c):
    """No agent of the generated week was silent, and each job that failed has an exit code."""
    def records(fields):
        return [line.split("|") for line in c.run("sacct", "-anXP", "-S", "now-30days", "-o", "jobidraw," + fields).ok().out.splitlines()]

    failed = [(job, code, start) for job, state, code, start in records("state,exitcode,start") if state == "FAILED"]
    check(failed, "no job has failed")
    equal([job for job, code, _ in failed if code == "0:0"], [], "the failed jobs without an exit code")
    for job, _, start in failed[:10]:
        answers = c.run("muster", "why", job).ok().out + c.run("muster", "why", job, "--at", start).ok().out
        check("exit code 0" not in answers and "not respond" not in answers, "job %s: %s", job, answers)
    for job, _, submitted in [wait for wait in records("planned,submit") if seconds(wait[1]) > 60][::8]:
        answer = c.run("muster", "why", job, "--at", submitted[:-2] + "59").ok().out
        check("not respond" not in answer, "job %s: %s", job, answer)


def check_own_users(c):
    """No host knows them."""
    job, user = c.run("squeue", "-h", "-tPD", "-o", "%A %u").ok().out.split()[:2]
    for command in (("squeue", "-h", "-o", "%u"), ("sacct", "-nXP", "-o", "user"), ("sprio", "-h", "-o", "%u")):
        listed = c.run(*command, "-u", user).ok()
        equal((set(listed.out.split()), listed.err), ({user}, ""), "the users and the errors of " + command[0])
    others = [line for line in c.run("squeue", "-h", "-o", "%u %A").ok().out.splitlines() if line.split()[0] != user]
    c.run("scancel", "-u", user, "-t", "PD").ok()
    left = c.run("squeue", "-h", "-o", "%u %A").ok().out.splitlines()
    check(f"{user} {job}" not in left and set(others) <= set(left), "scancel -u %s left %s", user, left)


def check_time_to_resume(c):
    """Some of the preempted jobs are still waiting."""
    period = ("--from", "now-30days", "--json")
    replayed = json.loads(c.run("muster", "whatif", "--replays", "0", *period, timeout=120).ok().out)["all"]["real"]
    recorded, = (row for row in json.loads(c.run("muster", "interruptions", *period).ok().out)["nodes"] if row["cause"] == "preemption")
    check(recorded["resumed"] < recorded["runs"], "all have resumed: %s", recorded)
    equal((replayed["preemptions"], replayed["resumed"]), (recorded["runs"], recorded["resumed"]), "the preemptions and the resumed")
    check(abs(replayed["resume_wait_total"] / replayed["resumed"] - recorded["mean_resume_usec"] / 1e6) < 1, "%s, %s", replayed, recorded)


@test(sizes="ci full", build="plain", seconds=400, prolog=False)
def test_demo_tour(t):
    c = t.cluster(controllers=1, nodes=0, web=True, name="demo", start=False)
    local.up_demo(c.c)
    incident, rest = pathlib.Path(TOP, "deploy/docs/demo.md").read_text(encoding="utf-8").split("## More to find")
    check(len(commands(incident)) <= 5, "the cause takes %d commands", len(commands(incident)))
    wait_until("the nodes' first GPU samples", 60, lambda: "%" in c.run("muster", "gpus").ok().out)
    for command, shown in commands(incident) + commands(rest):
        output = c.run("bash", "-c", command).ok().out
        check(matches(shown, output), "%s printed\n%s\nbut the page shows\n%s", command, output, shown)
    check_waits(c)
    check_nothing_invented(c)
    for job in c.run("squeue", "-h", "-tPD", "-o", "%A").ok().out.split():
        check_same_start(c, job)
    waits = [line.split("|") for line in c.run("sacct", "-anXP", "-S", "now-30days", "-o", "jobidraw,planned").ok().out.split()]
    waited = [job for job, planned in waits if seconds(planned)]
    for job in waited[::max(len(waited) // size("demo_waits"), 1)]:
        check_division(c, job)
    local.stop(c.c, "sim")  # No job ends while the figures are compared.
    check_time_to_resume(c)
    check_own_users(c)
