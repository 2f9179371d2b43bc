"""Interactive jobs keep their results when the daemons change their release under them."""
import os

from harness import USER, equal, local, test
from interactive import GPU, Command, check_gpus_are_free, check_records, make_cluster, over_tcp, wait_steps_recorded
from test_upgrade import wait_upgraded
from upgrades import previous_build

SHELL = ("sh", "-c", "TASK")


def released_cluster(t, **settings):
    """Returns the cluster, whose commands stay those of the previous release, and the new build."""
    c = make_cluster(t, {"InactiveLimit": "8", "MusterHeartbeat": "1", **settings}, start=False)
    new, c.c["build"] = c.c["build"], previous_build()
    local.up(c.c)
    return c, new


def install(c, build, *names):
    for name in names:
        c.stop(name)
        local.describe(c.c, name)["build"] = build
        c.start(name)
    c.leader(60)
    c.wait_registered()


def start_sruns(c, label, env=None):
    ways = (("tcp", {**over_tcp(c), **(env or {})}, 3), ("unix", env, 0))
    commands = [Command(c, "%s-%s-%d" % (label, way, nodes), "srun", *options, *SHELL, code=code, tasks=nodes, env=env)
                for way, env, code in ways for nodes, options in ((1, ["-wn1", GPU]), (2, ["-N2"]))]
    for command in commands:
        command.wait_started()
    wait_steps_recorded(c, commands)
    return commands


def start_sallocs(c, env=None):
    """They are idle until finish(), and then run a step."""
    script = "(TASK) >/dev/null; srun sh -c 'echo done; exit %d'"
    commands = [Command(c, "salloc-" + way, "salloc", "-wn1", GPU, "sh", "-c", script % code, code=code, env=env)
                for way, env, code in (("tcp", {**over_tcp(c), **(env or {})}, 0), ("unix", env, 4))]
    for command in commands:
        command.wait_started()
    return commands


def start_batch_job(c, env=None):
    script = "sbatch -W -N2 -o log --wrap \"srun sh -c '$0'\" >/dev/null; s=$?; grep -x done log; exit $s"
    command = Command(c, "batch", "sh", "-c", script, "TASK", code=6, tasks=2, env=env)
    command.wait_started()
    return command


def finish(c, commands):
    for command in commands:
        command.finish()
    check_records(c, commands)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_interactive_upgrade(t):
    c, new = released_cluster(t)
    c.run("salloc", "-wn1", "-J", "kept", user=USER, env={"SALLOC_NO_SHELL": "1"}).ok()
    in_gap, later = start_sruns(c, "gap"), start_sruns(c, "later") + start_sallocs(c) + [start_batch_job(c)]
    dead = Command(c, "dead", "salloc", "-wn1", GPU, "-J", "interactive", *SHELL)
    dead.wait_started()
    install(c, new, "c1", "n2")
    wait_upgraded(c)
    c.stop("n1")
    dead.kill()
    for command in in_gap:
        command.finish()
    for command in in_gap:
        command.check_exit()
    install(c, new, "n1")
    check_records(c, in_gap)
    equal(c.wait_ended(dead.job)[dead.job][0], "CANCELLED", "the job whose salloc has died")
    equal({state for state, _, _ in c.states(1, *(command.job for command in later)).values()}, {"RUNNING"}, "the other jobs")
    install(c, new, "n1")
    finish(c, later)
    c.run("scancel", 1).ok()
    check_gpus_are_free(c)
    local.link_programs(new, c.dir)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_interactive_going_back(t):
    """The jobs have the new commands, and the old agent reads the new spool."""
    c, new = released_cluster(t, SlurmctldParameters="hold_feature_version")
    old = c.c["build"]
    install(c, new, "c1", "n1", "n2")
    local.link_programs(new, t.dir)
    env = {"PATH": t.dir + "/bin:" + os.environ["PATH"]}
    in_gap = start_sruns(c, "gap", env)
    later = start_sruns(c, "later", env) + start_sallocs(c, env) + [start_batch_job(c, env)]
    c.stop("n1")
    for command in in_gap:
        command.finish()
    for command in in_gap:
        command.check_exit()
    install(c, old, "n1", "n2")
    check_records(c, in_gap)
    install(c, old, "c1", "n1")
    finish(c, later)
    check_gpus_are_free(c)
