"""A rolling upgrade from the previous release finishes by itself, under a running job, an open srun and a service."""
import concurrent.futures
import json
import os

import release_data
from harness import USER, check, equal, local, test, wait_until
from release_data import check_answers, check_exports, check_results, gate, open_gate, submit
from test_upgrade import level_of, wait_upgraded
from upgrade_load import Service, check_commands
from upgrades import start_previous, upgrade


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_release_upgrade(t):
    c, new_build = start_previous(t, controllers=3, nodes=2, cpus=8, gpus=0, settings=release_data.SETTINGS)
    # The cluster's own commands are the released ones until the exports are checked.
    local.link_programs(new_build, t.dir)
    new_commands = {"PATH": t.dir + "/bin:" + os.environ["PATH"]}

    finished = release_data.make_history(c)
    results = release_data.submit_pending(c)
    service = Service(t, c)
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
    c.run("muster", "budget", env=new_commands).refused("too old")
    c.check_equal()
    backup, level = release_data.write_exports(c), level_of(c, "c1")

    # The agent of n2 is still the released one when the feature version rises.
    for name in ("c1", "n1", "c2", "c3", "n2"):
        if name == "n1":  # One job ends between the old agent and the new one.
            c.stop(name)
            open_gate(c, "unattended")
            c.read("unattended.done", 60)
        if name == "c3":
            equal({level_of(c, other) for other in c.controllers()}, {level}, "the feature version beside a released voter")
        upgrade(c, name, new_build)
        if name == "c3":
            wait_upgraded(c)
        for which, env in (("released", None), ("new", new_commands)):
            check_commands(c, env)
            check_answers(c, answers, "by the %s commands after upgrading %s" % (which, name), env=env)
        c.check_equal()
    c.run("muster", "config", "diff", env=new_commands).ok()
    equal(c.run("sstat", "-nP", "-j", "%d.0" % spanning, "-o", "NTasks").ok().out, "2\n", "sstat of a step from before the upgrade")
    c.run("salloc", "--mem=200", "sbcast", "receipt", c.home + "/copy", user=USER).ok()
    equal(c.read("copy"), c.read("receipt"), "a file sent by the released salloc and sbcast")

    service.finish()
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
