"""One bad node among eight costs an array no failed task, and only the launches that were under way on that node."""
import os
from unittest import mock

import test_spank
from harness import USER, check, equal, local, size, test, wait_until
from test_agent_network import inside, netns_cluster
from test_blame import lines, runs

BAD = "n2"
SHAPE = {"nodes": 8, "cpus": 4}
SETTINGS = {"KillWait": "1", "MusterHeartbeat": "1", "SlurmdTimeout": "300", "MaxArraySize": "1001"}
PLUGIN = test_spank.PLUGIN + """#include <stdlib.h>
#include <string.h>
int slurm_spank_%s(spank_t sp, int argc, char **argv)
{
    char node[16] = "";
    if (spank_getenv(sp, "SLURMD_NODENAME", node, sizeof node) == ESPANK_SUCCESS && strcmp(node, "%s") == 0)
        abort();
    return 0;
}
"""


def cluster(t, start=True, **settings):
    return t.cluster(controllers=1, gpus=0, start=start, settings={**SETTINGS, **settings}, **SHAPE)


def check_array(c, *options, script="true"):
    tasks = size("bad_node_tasks")
    job = c.sbatch("--array=1-%d" % tasks, "--mem=20", "-o", "out.%a", *options, "--wrap", script, user=USER)
    wait_until("the end of the array", 900, lambda: set(lines(c, "squeue", "-h", "-j", job, "-o", "%Q")) <= {"0"}, 1)
    records = runs(c, job)
    repeated = [record for record in records if record != "COMPLETED|"]
    print("%d tasks: %d completed, %d other runs" % (tasks, records.count("COMPLETED|"), len(repeated)))
    equal((records.count("COMPLETED|"), set(repeated)), (tasks, {"NODE_FAIL|" + BAD}), "completed tasks and the other runs")
    check(len(repeated) <= 5, "%d launches were repeated", len(repeated))
    equal(set(lines(c, "sinfo", "-hN", "-t", "drain,down", "-o", "%N")) - {BAD}, set(), "healthy nodes that are out")


def check_warning(c):
    wait_until("a warning that names the node", 30, lambda: "such as " + BAD in c.run("muster", "doctor").out, 0.5)


def cluster_with_plugin(t, hook):
    test_spank.build(t, "small", PLUGIN % (hook, BAD))
    c = cluster(t, start=False, MusterSpank="yes", PluginDir=t.dir)
    test_spank.plug(c, "required small.so")
    local.up(c.c)
    return c


def cluster_with_program(t, key):
    path = os.path.join(t.dir, "program")
    local.write(path, '#!/bin/sh\n[ "$SLURMD_NODENAME" != %s ]\n' % BAD, 0o755)
    return cluster(t, **{key: path})


@test(sizes="ci full", prolog=False)
def test_bad_node_plugin(t):
    c = cluster_with_plugin(t, "user_init")
    check_array(c, "--no-requeue")
    check_warning(c)


@test(sizes="full", prolog=False)
def test_bad_node_plugin_in_task(t):
    check_array(cluster_with_plugin(t, "task_init"))


@test(sizes="full", prolog=False)
def test_bad_node_prolog(t):
    check_array(cluster_with_program(t, "Prolog"))


@test(sizes="ci full", prolog=False)
def test_bad_node_task_prolog(t):
    check_array(cluster_with_program(t, "TaskProlog"))


@test(sizes="full", build="plain", prolog=False)
def test_bad_node_file_system(t):
    c = cluster(t, start=False)
    hide = ["unshare", "-m", "sh", "-c", 'mount -t tmpfs -o mode=755 none "$0" && exec "$@"', c.home]
    plain = local.command_of
    with mock.patch.object(local, "command_of", lambda conf, name: (hide if name == BAD else []) + plain(conf, name)):
        local.up(c.c)
    check_array(c)
    check_warning(c)


@test(sizes="full", seconds=240, prolog=False)
def test_bad_node_port(t):
    """The node's answers from its port are dropped, while its agent still reaches the controller."""
    c = netns_cluster(t, SETTINGS, **SHAPE)
    os.unlink(os.path.join(c.c["run"], "agent.%s.sock" % BAD))
    c.run(*inside(c, BAD), "ip", "rule", "add", "ipproto", "tcp", "sport", "6818", "blackhole").ok()
    check_array(c, "-N2", script="srun true")
    check_warning(c)


@test(sizes="full", seconds=240, prolog=False)
def test_bad_node_network(t):
    c = netns_cluster(t, {**SETTINGS, "SlurmdTimeout": "30"}, **SHAPE)
    c.run(*inside(c, BAD), "ip", "rule", "add", "priority", "1", "blackhole").ok()
    check_array(c)


@test(sizes="ci full", prolog=False)
def test_srun_ends_with_its_job(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings=SETTINGS)
    c.kill("n1")
    script = ("srun true 2>err & until grep -qs waiting.for.it err; do sleep 0.2; done; "
              "scontrol update nodename=n1 state=down reason=off; wait $!")
    equal(c.run("sh", "-c", script, cwd=c.home).code, 1, "the exit code of srun")
    check("first node n1 cannot be used: the job ended" in c.read("err"), "srun says: %s", c.read("err"))
    c.start("n1")
