"""A cluster of the previous release gets the safe defaults with no change to its files. test_purge.py has its environments."""
import pathlib

import rest
import upgrades
from harness import USER, check, equal, local, test, wait_until
from test_explain import OTHER
from test_frozen_runs import TIMEOUT_SEC, WRITER, Writer, finish, killed
from test_upgrade import wait_upgraded

SETTINGS = {"AuthAltTypes": "auth/jwt", "SlurmdTimeout": str(TIMEOUT_SEC), "ReturnToService": "2", "KillWait": "2",
            "AuthInfo": "cred_expire=0"}
LACKING = {"MCSPlugin=mcs/group": "MCSPlugin", "JobSubmitPlugins=throttle": "throttle",
           "AuthAltParameters=jwks=/etc/muster/jwks.json": "jwks_audience"}


def mail_sender(c, name):
    c.run("sbatch", "--wait", "--mem=16", "-J", name, "--mail-type=BEGIN", "--wrap", "true", user=USER).ok()
    return c.wait_text(name + ".sender", "\n").strip()


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_upgraded_cluster_gets_defaults(t):
    """The jobs and the token are from before the upgrade, and nobody reconfigures."""
    c, new = upgrades.start_previous(t, nodes=2, gpus=0, settings={**SETTINGS, "MailProg": t.dir + "/c/home/mailer"})
    c.script("#!/bin/sh\nid -un >%s/$SLURM_JOB_NAME.sender\n" % c.home, "mailer")
    c.writer = c.script(WRITER)
    files = {path: path.read_text() for path in pathlib.Path(c.dir).glob("*.conf")}
    c.wait_idle()
    writer, token = Writer(c, "n1"), rest.token_of(c, USER)
    job = c.sbatch("-wn2", "--mem=16", "-o", "runs", "--export=ALL,HF_TOKEN=hunter2", "--wrap",
                   'echo "run ${SLURM_RESTART_COUNT:-0} $HF_TOKEN"; [ "$SLURM_RESTART_COUNT" ] || exec sleep 600', user=USER)
    c.wait_text("runs", "run 0")

    def shows_secret():
        return "hunter2" in c.run("scontrol", "show", "job", job, user=OTHER).ok().out
    equal((shows_secret(), mail_sender(c, "before")), (True, "root"), "the previous release's defaults")

    c.run(local.find_program(new, "musterd"), "-t").ok()
    upgrades.install(c, new)
    wait_upgraded(c)
    equal((shows_secret(), mail_sender(c, "after")), (False, "nobody"), "the secret in --export, and MailProg's user")
    c.run("squeue", env={"SLURM_JWT": token}).ok()
    c.run("scontrol", "token", "revoke", user=USER).ok()
    c.run("squeue", env={"SLURM_JWT": token}).refused("revoked")
    c.run("scontrol", "requeue", job).ok()
    check(c.wait_text("runs", "run 1 hunter2", 60).startswith("run 0 hunter2\n"), "the first run's output is lost")

    def summaries():
        return c.run("muster", "log", "dump").ok().out.count("nodes_heard")
    before = summaries()  # The nodes learn their witnesses with the heartbeats that follow the new feature version.
    wait_until("further heartbeats", 120, lambda: summaries() >= before + 5, pause=1)
    with killed(c, "n1"):
        writer.wait_for_lines(run=1)
    finish(c, {writer: [0, 1]})
    equal({path: path.read_text() for path in files}, files, "the configuration files")


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_refusal_beside_old_controller(t):
    """The new program names the setting while the old one serves. The upgrade works with it, and brings no other."""
    c, new = upgrades.start_previous(t, gpus=0, settings=SETTINGS)
    conf = pathlib.Path(c.dir, "muster.conf")
    base, old = conf.read_text(), local.child_of(c.c, "c1")
    for line, name in LACKING.items():
        conf.write_text(base + line + "\n")
        c.run("musterd", "-t").ok()
        c.run("scontrol", "reconfigure").ok()
        c.run(local.find_program(new, "musterd"), "-t").refused(name)
    kept = base + "MCSPlugin=mcs/group\nPriorityFlags=NO_FAIR_TREE\nPriorityType=priority/multifactor\nPriorityWeightFairshare=10\n"
    conf.write_text(kept)
    c.run("scontrol", "reconfigure").ok()
    c.run("srun", "true", user=USER).ok()
    equal(local.child_of(c.c, "c1"), old, "the controller's process")

    upgrades.install(c, new)
    wait_upgraded(c)
    conf.write_text(kept + "MaxArraySize=7\n")
    c.run("scontrol", "reconfigure").ok()
    conf.write_text(kept + "BurstBufferType=burst_buffer/lua\n")
    c.run("scontrol", "reconfigure").refused("BurstBufferType")
    conf.write_text(base)
    c.run("scontrol", "reconfigure").ok()
    wait_until("the corrected configuration", 30, lambda: "mcs/group" not in c.run("scontrol", "show", "config").ok().out)
    c.run("srun", "true", user=USER).ok()


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_upgrade_with_unstored_settings(t):
    """The active configuration does not show that the previous release has accepted these."""
    c, new = upgrades.start_previous(t, gpus=0, settings=SETTINGS)
    conf, plugins = pathlib.Path(c.dir, "muster.conf"), pathlib.Path(c.dir, "plugstack.conf")
    base = conf.read_text()
    kept = base + "PreemptType=preempt/qos\nPreemptMode=REQUEUE,PRIORITY\nPowerAction=off Program=/bin/true\n"
    conf.write_text(kept)
    plugins.write_text("required site.so\n")
    c.run("scontrol", "reconfigure").ok()
    upgrades.install(c, new)
    wait_upgraded(c)

    c.run("scontrol", "reconfigure").refused("plugstack.conf:1", "set MusterSpank=yes, or remove this line", "unchanged")
    plugins.unlink()
    c.run("scontrol", "reconfigure").ok()
    conf.write_text(kept + "MaxArraySize=7\n")
    lines = base.count("\n")
    c.run("scontrol", "reconfigure").refused("line %d: PreemptMode=PRIORITY" % (lines + 2), "remove this word",
                                             "line %d: PowerAction" % (lines + 3), "remove this line")
    conf.write_text(base + "PreemptType=preempt/qos\nPreemptMode=REQUEUE\nMaxArraySize=7\n")
    c.run("scontrol", "reconfigure").ok()
    c.run("sbatch", "-H", "--array=7", "--wrap", "true").refused("array")
