"""muster why names the phase of a run on each node, and since when it holds."""
import json
import os
import time

from harness import USER, check, equal, local, test, wait_until
from test_progress import release, until


def phases(c, job, *words, user=USER):
    return json.loads(c.run("muster", "why", job, "--json=2", *words, user=user).ok().out)["phases"]


def wait_phases(c, job, user=USER, **expected):
    def reached():
        seen = phases(c, job, user=user)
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


def wait_said(c, job, *pieces, user="root"):
    def said():
        text = c.run("muster", "why", job, user=user).ok().out
        if not all(piece in text for piece in pieces):
            raise ValueError(text)
        return text
    return wait_until("%r" % (pieces,), 60, said)


def allowed_sec(group):
    return (group["until_usec"] - group["since_usec"]) / 1e6


@test(sizes="ci full", prolog=False, seconds=240)
def test_why_site_programs(t):
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": "jobs", "PrologTimeout": 500, "EpilogTimeout": 700}, start=False)
    for key in ("PrologSlurmctld", "Epilog", "HealthCheckProgram"):
        c.c["set"][key] = c.script("#!/bin/sh\ncd %s\n%s\n" % (c.home, until(key)), key + ".sh")
    c.c["set"]["HealthCheckInterval"] = 3600
    release(c, "HealthCheckProgram")
    local.up(c.c)
    c.stop("n1")
    os.remove(os.path.join(c.home, "HealthCheckProgram"))
    c.start("n1")
    wait_until("the registration", 60, lambda: "HealthChecking" in c.run("muster", "events", "--kind", "node_registered").ok().out)
    first = c.sbatch("--exclusive", "-t10", "--wrap", "true")
    wait_said(c, first, "It waits for the first health check on n1, since 2", "That times out at 2")
    release(c, "HealthCheckProgram")
    (group,) = wait_phases(c, first, "root", prolog_slurmctld="n1")
    equal(allowed_sec(group), 500, "the limit of PrologSlurmctld")
    job = c.sbatch("--exclusive", "-t10", "--wrap", "true", user=USER)
    wait_until("a delay worth telling", 60, lambda: time.time() > group["since_usec"] / 1e6 + 4)
    release(c, "PrologSlurmctld")
    wait_said(c, job, "nodes are ready. It waits for the Epilog of job %d on n1, since 2" % first, "(EpilogTimeout)")
    wait_said(c, job, "It waits for the Epilog of another job on a node", user=USER)
    (stall,) = json.loads(c.run("muster", "why", job, "--json=2").ok().out)["stalls"]
    equal(allowed_sec(stall), 700, "the limit of the Epilog")
    seen = time.time()
    wait_until("a delay worth telling", 60, lambda: time.time() > seen + 4)
    release(c, "Epilog")
    c.wait_ended(job)
    wait_said(c, job, "the cleanup and Epilog of job %d (root) on n1" % first)
    wait_said(c, first, "for a boot, PrologSlurmctld or --wait-all-nodes")


@test(sizes="ci full", prolog=False, seconds=240)
def test_why_silence_and_boot(t):
    c = t.cluster(controllers=1, nodes=2, settings={"SlurmdTimeout": 60, "RebootProgram": "/bin/true", "ResumeTimeout": 400, "KillWait": 1})
    running = c.sbatch("--exclusive", "-wn1", "-t10", "--wrap", "touch began; sleep 300", user=USER)
    c.read("began", 60)
    job = c.sbatch("-wn1", "-t10", "--wrap", "true", user=USER)
    booting = c.sbatch("--reboot", "-wn2", "--wrap", "true")
    (group,) = wait_phases(c, booting, booting="n2")
    equal(allowed_sec(group), 400, "the limit of the boot")
    c.kill("n1")
    wait_said(c, running, "Phase on n1: silent since 2", "(SlurmdTimeout)")
    wait_said(c, job, "It waits for an agent that does not respond on n1", "nodes out of service: n1")
    c.start("n1")
    c.run("scancel", job, running, booting).ok()
    c.wait_ended(job, running)


@test(sizes="ci full", prolog=False, seconds=300)
def test_why_holder_on_silent_node(t):
    """The silence is told before the node is marked as not responding."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": 1})
    holder = c.sbatch("--exclusive", "-t10", "--wrap", "touch began; sleep 300")
    c.read("began", 60)
    job = c.sbatch("-t10", "--wrap", "true")
    c.kill("n1")
    wait_said(c, job, "is expected to start", "held by job %d" % holder, "It waits for an agent that does not respond on n1")
    c.start("n1")
    c.run("scancel", job, holder).ok()
    c.wait_ended(job, holder)


@test(sizes="ci full", prolog=False)
def test_why_past_prolog(t):
    c = t.cluster(controllers=1, nodes=1, start=False)
    c.c["set"]["Prolog"] = c.script("#!/bin/sh\nsleep 4\n", "prolog")
    local.up(c.c)
    job = c.sbatch("--wrap", "true")
    c.wait_ended(job)
    wait_said(c, job, "for the Prolog and the launch of its script")
