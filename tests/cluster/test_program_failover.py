"""Site programs on controllers run once and have their status stored, although the controller restarts and another one leads."""
import glob
import os
import signal

from gated_program import GatedProgram, is_alive, parent_of
from harness import check, equal, test, wait_until
from test_hangs import wait_logged
from test_power_saving import Site


def restart_leader(c, end):
    """Returns its name. If there are other controllers, one of them leads afterwards."""
    old = c.leader(60)
    others = [name for name in c.controllers() if name != old]
    end(old)
    if others:
        c.leader(60, others)
    c.start(old)
    c.leader(60)
    return old


def survives_restarts(c, gated):
    pid = gated.wait_started()
    host = restart_leader(c, c.stop)
    restart_leader(c, c.kill)
    check(is_alive(pid), "%s has not survived the restarts", gated)
    gated.release()
    return host


def wait_no_records(c):
    pattern = c.c["run"] + "/musterd.*.programs"
    wait_until("the removal of the records", 30, lambda: glob.glob(pattern) and not glob.glob(pattern + "/*"))


@test(sizes="ci full", prolog=False)
def test_program_power_failover(t):
    resume = GatedProgram(t, "resume", code=3)
    c = Site(t, {"ResumeProgram": str(resume), "SuspendTime": "600"}, controllers=3).c
    c.run("scontrol", "update", "nodename=n1", "state=power_up").ok()
    survives_restarts(c, resume)
    wait_until("the status in the log", 60, lambda: "exited with code 3" in c.run("muster", "events").out)
    resume.check_once()
    wait_no_records(c)


@test(sizes="ci full", prolog=False)
def test_program_power_host_lost(t):
    """A program whose controller stays silent runs again, in time for the node to boot."""
    resume = GatedProgram(t, "resume")
    c = Site(t, {"ResumeProgram": str(resume), "SuspendTime": "600", "ResumeTimeout": "20"}, controllers=3).c
    c.run("scontrol", "update", "nodename=n1", "state=power_up").ok()
    pid = resume.wait_started()
    supervisor = parent_of(pid)
    os.kill(supervisor, signal.SIGSTOP)
    c.kill(c.leader())
    check(parent_of(pid) == supervisor, "the program had no supervisor")
    os.kill(supervisor, signal.SIGKILL)
    os.killpg(pid, signal.SIGKILL)
    resume.wait_started(2)
    resume.release()
    wait_until("the end in the log", 60, lambda: "ResumeProgram" in c.run("muster", "events").out)
    equal(resume.events(), ["start", "start", "end"], "the calls")


@test(sizes="ci full", prolog=False)
def test_program_completion_failover(t):
    script = GatedProgram(t, "record")
    c = t.cluster(controllers=3, nodes=1, settings={"JobCompType": "jobcomp/script", "JobCompLoc": str(script)})
    c.run("scancel", *[c.sbatch("-H", "--wrap", "true") for _ in range(3)]).ok()
    survives_restarts(c, script)
    wait_until("all records", 60, lambda: script.events().count("end") >= 3)
    equal(script.events(), ["start", "end"] * 3, "the calls")
    wait_no_records(c)
    equal(len(script.events()), 6, "the starts and ends, once all are in the log")


@test(prolog=False)
def test_program_reservation_and_trigger_restart(t):
    """A ResvProlog that waits for its turn is not lost, and the restarted controller logs the failures."""
    prolog, trigger = GatedProgram(t, "prolog", code=4), GatedProgram(t, "trigger", code=5)
    c = t.cluster(controllers=1, nodes=2, settings={"ResvProlog": str(prolog)})
    for name in ("n1", "n2"):
        c.run("scontrol", "create", "reservationname=on_" + name, "start=now", "duration=60", "users=root", "nodes=" + name).ok()
    c.run("strigger", "--set", "--drained", "--program=%s" % trigger).ok()
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    trigger.wait_started()
    survives_restarts(c, prolog)
    trigger.release()
    wait_until("both prologs", 20, lambda: prolog.events() == ["start", "end"] * 2)
    wait_logged(c, "c1", "prolog exited with code 4")
    wait_logged(c, "c1", "trigger exited with code 5")
    trigger.check_once()
    wait_no_records(c)
