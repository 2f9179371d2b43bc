"""muster why names the phase of a run on each node, and since when it holds."""
import json
import time

from harness import USER, check, equal, local, test, wait_until
from test_progress import release, until


def phases(c, job, *words):
    return json.loads(c.run("muster", "why", job, "--json=2", *words, user=USER).ok().out)["phases"]


def wait_phases(c, job, **expected):
    def reached():
        seen = phases(c, job)
        if {group["phase"]: group["nodes"] for group in seen} != expected:
            raise ValueError(seen)
        return seen
    return wait_until("the phases %s" % expected, 60, reached)


@test(sizes="ci full", prolog=False)
def test_why_phases(t):
    c = t.cluster(nodes=3, settings={"PrivateData": "jobs", "KillWait": 600}, start=False)
    program = c.script("#!/bin/sh\ncd %s\ngate=${SLURM_SCRIPT_CONTEXT%%_*}.$SLURMD_NODENAME\ndate +%%s%%6N >$gate.began\n%s\n"
                       % (c.home, until("$gate")), "program")
    c.c["set"].update(Prolog=program, Epilog=program)
    local.up(c.c)
    submitted_usec = time.time() * 1e6
    job = c.sbatch("-N3", "--wait-all-nodes=1", "--wrap", "trap '' TERM; touch began; " + until("exit"), user=USER)
    (group,) = wait_phases(c, job, prolog="n[1-3]")
    began_usec = int(c.wait_text("prolog.%s.began" % group["first_node"], "\n"))
    check(group["node_count"] == 3 and submitted_usec <= group["since_usec"] <= began_usec + 1e6, "%s, begun at %d", group, began_usec)

    release(c, "prolog.n1")
    release(c, "prolog.n3")
    before = wait_phases(c, job, prolog="n2", waiting="n1", running="n3")
    text = c.run("muster", "why", job, user=USER).ok().out
    check("Phase on n2: prolog since 2" in text and "Phase on n1: waiting since 2" in text, "the text: %s", text)
    position = c.check_equal()[0]
    c.run("muster", "why", job, user="daemon").refused("Invalid job id")
    check("record the phase of" in c.run("muster", "events", "--job", job, user=USER).ok().out, "the owner sees no report")
    check("phase" not in c.run("muster", "events", user="daemon").out, "another user sees the reports")

    for name in ("n2", c.leader()):
        c.kill(name)
        c.start(name)
    c.wait_registered()
    equal(phases(c, job), before, "the phases after a restart and a failover")
    c.kill("n2")
    release(c, "prolog.n2")
    c.start("n2")
    wait_phases(c, job, running="n[1-3]")

    c.read("began", 60)
    c.run("scancel", job).ok()
    wait_phases(c, job, stopping="n1", epilog="n[2-3]")
    for gate in ("exit", "epilog.n1", "epilog.n2"):
        release(c, gate)
    wait_phases(c, job, epilog="n3")
    release(c, "epilog.n3")
    c.wait_idle()
    equal(phases(c, job), [], "the phases of a finished job")
    equal(phases(c, job, "--at", "@%d" % position), before, "the phases in the past")
