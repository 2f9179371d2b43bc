"""muster why during a rolling upgrade: the commands and controllers of this release and of the previous one."""
import json
import os
import re
import time

import upgrades
from harness import USER, Cluster, Test, check, equal, test, wait_until


def answers(c: Cluster, build: str, jobs: list[int], moment: str) -> list[object]:
    """The default text and the JSON about each job, without the members that depend on the command's release."""
    def why(job: int, *options: str) -> str:
        return c.run(os.path.join(build, "cli/muster"), "why", job, "--at", moment, *options).ok().out

    found: list[object] = []
    for job in jobs:
        reply = json.loads(why(job, "--json=2"))
        del reply["meta"]
        for name in ("steps", "step_count"):
            reply["story"].pop(name, None)
        for share in reply["story"].get("shares", []):  # The releases word these differently, but must name the same jobs.
            share["text"] = re.findall(r"job \d+", share["text"] or "")
        check("in total" in why(job, "--verbose"), "the verbose text of job %d lacks its wait", job)
        found += [why(job), reply]
    return found


def without_additions(new, old):
    """NEW without the members that OLD lacks: a release may add some."""
    if isinstance(new, dict) and isinstance(old, dict):
        return {name: without_additions(value, old[name]) for name, value in new.items() if name in old}
    if isinstance(new, list) and isinstance(old, list) and len(new) == len(old):
        return [without_additions(*pair) for pair in zip(new, old)]
    return new


@test(sizes="ci full", build="plain", prolog=False, seconds=600)
def test_why_between_releases(t: Test) -> None:
    c, new = upgrades.start_previous(t, nodes=3, settings={"KillWait": "1"})
    old = c.c["build"]

    def submit(*options: str) -> int:
        return c.sbatch("-t30", "--wrap", "sleep 900", *options, user=USER)

    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=fan").ok()
    running = submit("--exclusive")
    jobs = [running, submit("-N2", "--exclusive"), submit("-t60"), submit("-wn3"), submit("-H"),
            submit("-dafterok:%d" % running, "--begin=now+10minutes")]
    wait_until("the reasons", 60, lambda: {"Resources", "Priority"} <= set(c.run("squeue", "-ho%r").ok().out.split()))
    time.sleep(2)  # A wait of under a second has no shares.
    c.run("scontrol", "update", "nodename=n3", "comment=later").ok()
    moment = c.run("squeue", "--as-of").ok().out.split()[-1]
    expected = answers(c, old, jobs, moment)
    check("is expected to start at" in str(expected[2]), "the first pending job has no start: %s", expected[2])
    shares = [share for reply in expected[3::2] for share in reply["story"]["shares"]]
    check(any(share["text"] for share in shares), "no share of a wait names a job: %s", shares)
    equal(without_additions(answers(c, new, jobs, moment), expected), expected, "the new command with the previous controller")
    upgrades.upgrade(c, "c1", new)
    upgraded = answers(c, old, jobs, moment)
    equal(without_additions(answers(c, new, jobs, moment), upgraded), upgraded, "the new command with the new controller")
    equal(upgraded[:-2], expected[:-2], "the answers about the other jobs")
    # The previous release also names job 3, without which the last job would start no sooner.
    check("waits behind job 2, which" in str(upgraded[-2]), "the answer about the last job: %s", upgraded[-2])
    upgrades.install(c, new)
    c.run("scancel", "-u", USER).ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
