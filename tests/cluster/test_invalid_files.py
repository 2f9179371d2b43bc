"""Daemons that start with invalid files or unsafe links."""
import os
import pwd
import re

from harness import USER, check, equal, local, test, wait_until

BROKEN_YAML = "- topology: a\n  tree: [\n"
YAML = "- topology: a\n  cluster_default: true\n  tree:\n    switches:\n      - switch: from_yaml\n        nodes: n1\n"


def switches(c):
    return [word.partition("=")[2] for word in c.run("scontrol", "show", "topology").out.split() if word.startswith("SwitchName=")]


@test(sizes="ci full", prolog=False)
def test_start_with_invalid_files(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    c.script(YAML, "../topology.yaml")
    c.run("scontrol", "reconfigure").ok()
    job = c.sbatch("--wrap", "echo >>started; until [ -e go ]; do sleep 0.2; done", user=USER)
    c.read("started", 60)
    for file, text in (("topology.yaml", BROKEN_YAML), ("topology.yaml", YAML.replace("nodes:", "hosts:")),
                       ("cgroup.conf", "AllowedRAMSpace=lots\n")):
        valid = c.read("../" + file)
        c.script(text, "../" + file)
        for name in ("c1", "n1"):
            c.stop(name)
            os.unlink("%s/log/%s.log" % (c.dir, name))
            c.start(name)
            wait_until("the warning of " + name, 60, lambda: re.search(file + " line .* goes on", c.read("../log/%s.log" % name, 60)))
        equal((c.run("srun", "--mem=100", "--overlap", "--jobid", job, "echo", "ran").ok().out, switches(c)), ("ran\n", ["from_yaml"]),
              "a step and the topology")
        for command in ("scontrol reconfigure", "musterd -t", "muster doctor"):
            c.run(*command.split()).refused(file + " line")
        c.run("muster", "replay").ok()
        c.script(valid, "../" + file)
    c.script("", "go")
    equal((c.wait_ended(job)[job][0], c.read("started")), ("COMPLETED", "\n"), "the job that ran meanwhile")

    fresh = t.cluster("fresh", controllers=1, nodes=1, gpus=0, start=False)
    local.prepare(fresh.c)
    fresh.script(BROKEN_YAML, "../topology.yaml")
    check(fresh.run("musterd", "-D", "-n", "c1").code == 1, "a cluster was founded without its topology")
    check("topology.yaml line 3" in fresh.read("../log/c1.log"), "the refusal does not name the file")
    fresh.script(YAML, "../topology.yaml")
    fresh.start("c1")
    wait_until("the new cluster", 60, lambda: switches(fresh) == ["from_yaml"])


@test(build="plain", prolog=False)
def test_log_behind_a_foreign_link(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    for name in ("n1", "c1"):
        c.stop(name)
        log = "%s/log/%s.log" % (c.dir, name)
        os.rename(log, log + ".real")
        os.symlink(log + ".real", log)
        os.lchown(log, pwd.getpwnam("daemon").pw_uid, -1)
    c.run("musterd", "-D", "-n", "c1", timeout=20).refused("a link that another account controls")
    c.run("muster-agent", "-D", "-N", "n1", "--emulate", timeout=20).refused("a link that another account controls")
