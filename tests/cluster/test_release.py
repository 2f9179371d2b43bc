"""Compatibility with the releases: a rolling upgrade from their programs, and the data that they stored."""
import concurrent.futures
import fcntl
import json
import os
import subprocess

import release_build
import release_data
import wire
from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from release_data import UTC, check_answers, check_results, gate, open_gate, submit
from test_clusters import Follower
from test_upgrade import adopt, level_of


def check_archive_import(t, c, answers):
    """A history server answers from the imported archive as the cluster did."""
    store, socket = os.path.join(t.dir, "imported"), os.path.join(t.dir, "history.sock")
    c.run("muster", "archive", "import", "archive", store).ok()
    conf = c.script("\n".join(["ClusterName=reader", "SlurmctldHost=localhost", "MusterKeyDir=%s/keys" % c.dir, "MusterFollower=" + socket,
                               "MusterFollow=%s/muster.conf" % c.dir, "MusterFollowerDir=" + store, ""]), "reader.conf")
    server, env = Follower(t, conf, c), {"SLURM_CONF": conf}
    wait_until("the history server", 30, lambda: c.run("sacct", "-n", "-M", c.c["name"], "-j1", env=env).out)
    check_answers(c, {q: a for q, a in answers.items() if q.startswith("sacct -P")}, "from the archive", "-M", c.c["name"], env=env)
    server.stop()


def check_exports(t, c, answers, backup):
    """Stops the cluster, opens what the release exported, and leaves c1 running on the restored backup."""
    c.check_history()
    for name in reversed(local.daemons(c.c)):
        c.stop(name)
    state, key = os.path.join(c.dir, "state/c1"), os.path.join(c.dir, "keys/cluster.pub")
    for directory in (state, "backup"):
        equal(release_data.replay(c, directory, "--to", backup["pos"]), backup, "replay of " + directory)
    check(USER in c.run("muster", "receipt", "verify", "receipt", "--key", key).ok().out, "the receipt does not name the user")
    c.run("muster", "log", "verify", "log-export", "--key", key).ok()
    check_archive_import(t, c, answers)
    os.rename(state, state + ".replaced")
    c.run("muster", "restore", "backup", state, "--name=c1").ok()
    c.start("c1")
    c.leader(60)
    check_answers(c, answers, "from the restored backup")


def upgrade(c, name, build):
    """Restarts one daemon from BUILD. An upgraded controller takes the lead, so that the others apply what it writes."""
    c.stop(name)
    local.describe(c.c, name)["build"] = build
    c.start(name)
    program = local.find_program(build, "musterd" if name in c.controllers() else "muster-agent")
    check(os.path.samefile("/proc/%d/exe" % local.child_of(c.c, name), program), "%s does not run %s", name, program)

    def leads():
        asked = c.run("muster", "controller", "transfer", name)
        if c.leader(60) != name:
            raise local.Trouble(asked.err + c.run("muster", "controller", "list").out)
        return True
    if name in c.controllers():
        wait_until(name + " after its upgrade", 60, lambda: wire.digest(c.socket(name))[0])
        c.check_equal()
        wait_until(name + " as the leader", 60, leads, 0.5)


def check_commands(c, env):
    """Commands that change the cluster or talk to the agents."""
    done = c.run("srun", "-N2", "--mem=200", "sh", "-c", "echo $SLURMD_NODENAME; exit 4", user=USER, env=env)
    equal((done.code, sorted(done.out.split())), (4, ["n1", "n2"]), "srun on both nodes (%s)" % done.err)
    job = submit(c, "before", "true", "--hold", env=env)
    c.run("scontrol", "update", "JobId=%d" % job, "JobName=after", user=USER, env=env).ok()
    c.run("scancel", job, user=USER, env=env).ok()
    equal(c.states(job)[job], ("CANCELLED", "0:0", "after"), "a renamed and cancelled job")


def check_adoption(c, env, level):
    """The release stays in force until the command, which needs no change of the configuration."""
    equal({level_of(c, name) for name in c.controllers()}, {level}, "the feature version before the adoption")
    c.run("muster", "config", "diff", env=env).ok()
    processes = [local.child_of(c.c, name) for name in c.controllers()]
    adopt(c, env)
    c.run("scontrol", "update", "NodeName=n1", "CpuBind=core", env=env).ok()
    check("CpuBind=cores" in c.run("scontrol", "show", "node", "n1", env=env).ok().out, "the accepted CpuBind is not shown")
    c.run("scontrol", "update", "NodeName=n1", "CpuBind=off", env=env).ok()
    for commands in (None, env):
        check_commands(c, commands)
    c.check_equal()
    equal([local.child_of(c.c, name) for name in c.controllers()], processes, "the controllers' processes")


def check_upgrade(t, version):
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    c = t.cluster(cpus=8, gpus=0, settings=release_data.SETTINGS, start=False)
    new_build, c.c["build"] = c.c["build"], release_build.build(version)
    local.up(c.c)
    # The cluster's own commands are the released ones until the exports are checked.
    local.link_programs(new_build, t.dir)
    new_commands = {"PATH": t.dir + "/bin:" + os.environ["PATH"]}

    finished = release_data.make_history(c)
    results = release_data.submit_pending(c)
    # The second step starts after the upgrade, in an allocation made before it.
    spanning = submit(c, "spanning", "srun sh -c '%s' && srun sh -c 'exit 5'" % gate(c, "step"), "-N2")
    doomed = submit(c, "doomed", gate(c, "doomed"), "-wn2")
    unattended = submit(c, "unattended", gate(c, "unattended") + "; echo >%s/unattended.done; exit 6" % c.home, "-wn1")
    results.update({spanning: "FAILED|5:0", unattended: "FAILED|6:0"})
    interactive = concurrent.futures.ThreadPoolExecutor().submit(
        c.run, "srun", "--mem=200", "sh", "-c", gate(c, "srun") + "; echo survived; exit 8", user=USER, timeout=600)
    starts = {"step": 2, "doomed": 1, "unattended": 1, "srun": 1}

    def count_starts():
        return {name: len(c.read(name + ".started", 60)) for name in starts}
    wait_until("the start of all tasks", 60, lambda: count_starts() == starts)
    answers = release_data.record_answers(c, finished)
    c.check_equal()
    backup, level = release_data.write_exports(c), level_of(c, "c1")

    for name in ("c1", "n1", "c2", "c3", "n2"):
        if name == "n1":  # One job ends between the old agent and the new one.
            c.stop(name)
            open_gate(c, "unattended")
            c.read("unattended.done", 60)
        upgrade(c, name, new_build)
        for which, env in (("released", None), ("new", new_commands)):
            check_commands(c, env)
            check_answers(c, answers, "by the %s commands after upgrading %s" % (which, name), env=env)
        c.check_equal()
    check_adoption(c, new_commands, level)
    equal(c.run("sstat", "-nP", "-j", "%d.0" % spanning, "-o", "NTasks").ok().out, "2\n", "sstat of a step from before the upgrade")
    c.run("salloc", "--mem=200", "sbcast", "receipt", c.home + "/copy", user=USER).ok()
    equal(c.read("copy"), c.read("receipt"), "a file sent by the released salloc and sbcast")

    release_data.release_pending(c)
    c.run("scancel", doomed).ok()
    open_gate(c, "step")
    open_gate(c, "srun")
    check_results(c, results)
    equal(c.wait_ended(doomed)[doomed][0], "CANCELLED", "a running job cancelled after the upgrade")
    equal((interactive.result().code, interactive.result().out), (8, "survived\n"), "an srun that was attached throughout")
    equal(count_starts(), starts, "how often the tasks started")
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    local.link_programs(new_build, c.dir)
    auditor = local.find_program(c.c["build"], "muster-history")
    report = json.loads(c.run("muster", "audit", "replay", c.dir + "/state/c1", "--json", "--auditor", auditor).ok().out)
    check(report["starts"] and not report["unchecked"], "the release's auditor left decisions unchecked: %s", report)
    check_exports(t, c, answers, backup)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_release_upgrade(t):
    check_upgrade(t, "0.1.0")
