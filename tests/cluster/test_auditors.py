"""Decisions stay checkable after the planner changes: `muster audit replay` runs the muster-history of their version."""
import json
import os
import shutil
import subprocess

from harness import TOP, check, equal, local, test, wait_until
from test_upgrade import level_of, own_level, wait_upgraded
from upgrades import start_previous, upgrade

OTHER_PLANNER = 999


def run_job(c):
    """Returns the job and the log position after its end."""
    job = c.sbatch("--wrap", "true")
    c.wait_ended(job)
    return job, c.check_equal()[0]


def make_history(t, c, build):
    """One job each from a forging controller, the release, this build and another planner. Returns them by those names."""
    other = os.path.join(t.dir, "other")
    os.mkdir(other)
    os.symlink(build + "/tests/cluster/musterd-planner%d" % OTHER_PLANNER, other + "/musterd")
    c.c["controllers"]["c1"]["env"] = {"MUSTER_FORGE": "1"}
    upgrade(c, "c1", build + "/tests/cluster")
    jobs = {"forged": run_job(c)}
    upgrade(c, "c1", c.c["build"])
    jobs["release"] = run_job(c)
    for name in c.controllers() + ["n1"]:
        upgrade(c, name, build)
    wait_upgraded(c)
    jobs["current"] = run_job(c)
    upgrade(c, "c1", other)
    jobs["other"] = run_job(c)
    wait_until("c1's archive", 30, lambda: c.replay("c1")[0] >= jobs["other"][1])
    return jobs


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_auditors(t):
    c, build = start_previous(t, controllers=3, gpus=0)
    previous_level = level_of(c, "c1")
    local.link_programs(build, c.dir)
    c.audit = lambda name: None  # The harness would find the forged decision.
    jobs = make_history(t, c, build)
    state, installed = os.path.join(c.dir, "state/c1"), os.path.join(t.dir, "libexec")
    released, current = local.find_program(c.c["build"], "muster-history"), local.find_program(build, "muster-history")
    honest = "--from=@%d" % (jobs["forged"][1] + 1)

    def install(program):
        shutil.copy(program, installed + "/muster-history")

    def audit(*words):
        return c.run(installed + "/muster-history", "audit", "replay", *words)

    def verdicts(*words):
        """The jobs whose start was reproduced, and for each feature version whether its decisions were checked."""
        report = json.loads(audit(state, honest, "--json", *words).ok().out)
        equal(report["unchecked"], sum(r["unchecked"] for r in report["ranges"]), "the total of unchecked decisions")
        check(all(bool(r["equal"]) != bool(r["unchecked"]) for r in report["ranges"]), "a range was checked in part: %s", report)
        return report["starts"], {r["level"]: bool(r["equal"]) for r in report["ranges"]}

    os.mkdir(installed)
    install(build + "/tests/cluster/muster-history-planner%d" % OTHER_PLANNER)
    equal(verdicts(), (1, {previous_level: False, own_level(): False}), "without an auditor")
    text = audit(state, "--to=@%d" % jobs["current"][1]).ok().out
    check("not checked" in text and "--auditor" in text and "equal" not in text, "the report without an auditor: %s", text)
    equal(verdicts("--auditor", released), (2, {previous_level: True, own_level(): False}), "with the released auditor")
    equal(verdicts("--auditor", released, "--auditor", current), (3, {previous_level: True, own_level(): True}), "with both auditors")
    audit(state, "--auditor", current).refused("recorded: ", current)
    # The forged decision is of this build's planner, which the release cannot check.
    check("not checked" in audit(state, "--auditor", released).ok().out, "the released auditor passed the forged decision")
    for path in ("/no/such/program", "/bin/true", t.dir):
        audit(state, "--auditor", path).refused("cannot use --auditor " + path)
    failing = c.script('#!/bin/sh\ncase "$2" in replay) echo out of order; exit 1;; esac\nexec %s "$@"\n' % current, "failing")
    os.chmod(failing, 0o755)
    equal(verdicts("--auditor", failing), (1, {previous_level: False, own_level(): False}), "with an auditor that fails")
    equal(verdicts("--auditor", failing, "--auditor", current)[0], 2, "starts checked by the next auditor")

    # This build as the auditor's user, through the muster command.
    report = json.loads(c.run("muster", "audit", "replay", state, honest, "--json", "--auditor", installed + "/muster-history",
                              "--auditor", released).ok().out)
    equal((report["starts"], report["unchecked"]), (3, 0), "starts and unchecked decisions")

    capture = os.path.join(t.dir, "capture")
    c.run("muster", "capture", jobs["current"][0], capture, "--from", state).ok()
    equal(audit(capture, "--auditor", released).code, 2, "exit code for a capture that the release cannot read")

    # Install this build, then the other planner over it.
    for program in (current, build + "/tests/cluster/muster-history-planner%d" % OTHER_PLANNER):
        install(program)
        subprocess.run([os.path.join(TOP, "deploy/keep-auditor"), installed], check=True)
    equal(verdicts(), (2, {previous_level: False, own_level(): True}), "with the kept auditor")
    equal(verdicts("--auditor", released), (3, {previous_level: True, own_level(): True}), "with the kept and the released auditor")
    audit(state).refused("recorded: ")
    check("equal" in audit(capture).ok().out, "the kept auditor did not check the capture")
