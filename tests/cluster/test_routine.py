"""Runs the commands of deploy/docs/routine.md, and checks their effect."""
import os
import pathlib
import re
import threading

from harness import TOP, USER, check, equal, local, test, wait_until
from test_power_saving import boot
from test_user_names import LOGIN, LOWER, UID, add_to_directory, bind_passwd_file

PAGE = pathlib.Path(TOP, "deploy/docs/routine.md").read_text(encoding="utf-8")


def blocks(heading):
    section = PAGE.split("\n## %s\n" % heading)[1].split("\n## ")[0]
    return re.findall(r"^```sh\n(.*?)^```$", section, re.M | re.S)


def follow(c, text):
    return c.run("bash", "-e", "-c", text, timeout=120).ok().out


def state(c, job):
    return c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%T").ok().out.strip()


def rebooting_cluster(t, nodes):
    """Its RebootProgram leaves a file with the node's name, upon which serve_reboots boots the node."""
    c = t.cluster(controllers=1, nodes=nodes, settings={"RebootProgram": '"touch %s/reboot.$SLURMD_NODENAME"' % t.dir})
    for name in c.c["nodes"]:
        c.wait_logged(name, "registered " + name)
        c.kill(name)
        boot(c, name)
    for name in c.c["nodes"]:
        wait_until("the new boot", 60, lambda: c.read(os.path.join(c.dir, "log", name + ".log")).count("registered " + name) == 2)
    wait_until("idle nodes", 60, lambda: c.run("sinfo", "-h", "-o", "%t").ok().out == "idle\n")
    return c


def follow_with_reboots(t, c, text, on_request=lambda name: None, code=0):
    """Returns the nodes in the order of their reboots. The commands must exit with CODE."""
    results, booted = [], []
    reader = threading.Thread(target=lambda: results.append(c.run("bash", "-e", "-c", text, timeout=120)))
    reader.start()

    def serve():
        for name in c.c["nodes"]:
            if name not in booted and os.path.exists(os.path.join(t.dir, "reboot." + name)):
                on_request(name)
                booted.append(name)
                c.kill(name)
                boot(c, name)
        return not reader.is_alive()
    wait_until("the end of the commands", 120, serve)
    equal(results[0].code, code, "the exit code after " + results[0].out + results[0].err)
    return booted


@test(prolog=False)
def test_routine_maintenance(t):
    c = t.cluster(controllers=1, nodes=1)
    reserve, look, end = blocks("A maintenance window")
    early = c.sbatch("-t", "5-0", "--wrap", "sleep 300", user=USER)
    wait_until("a running job", 60, lambda: state(c, early) == "RUNNING")
    follow(c, reserve)
    long, short = (c.sbatch("-t", limit, "--wrap", "true", user=USER) for limit in ("4-0", "2-0"))
    equal(c.wait_ended(short)[short][0], "COMPLETED", "a job that ends before the window")
    equal(state(c, long), "PENDING", "a job that would reach into it")
    check("maint" in c.run("muster", "why", long, user=USER).ok().out, "why does not name the reservation")
    equal([line.split()[:2] for line in follow(c, look).splitlines()[1:]], [[str(early), USER]], "the running jobs")
    follow(c, end)
    equal(c.wait_ended(long)[long][0], "COMPLETED", "that job afterwards")
    c.run("scancel", early).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_routine_reboot(t):
    c = rebooting_cluster(t, 3)
    job = c.sbatch("-w", "n1", "--wrap", "until [ -e go ]; do sleep 0.1; done; echo finished")
    wait_until("a running job", 60, lambda: state(c, job) == "RUNNING")
    order = follow_with_reboots(t, c, blocks("A rolling reboot")[0], lambda name: local.write(os.path.join(c.home, "go"), ""))
    equal(order, ["n2", "n1", "n3"], "the reboots")
    equal(c.read("slurm-%d.out" % job), "finished\n", "the output of the job on n1")
    equal(sorted(c.run("srun", "-N3", "printenv", "SLURMD_NODENAME").ok().out.split()), ["n1", "n2", "n3"], "a job afterwards")


@test(sizes="ci full", build="plain", prolog=False)
def test_routine_reboot_stops_at_a_broken_node(t):
    """n1 was drained before, and n2 comes back without its GPUs."""
    c = rebooting_cluster(t, 4)
    c.run("scontrol", "update", "NodeName=n1", "State=DRAIN", "Reason=repair").ok()

    def remove_gpus(name):
        if name == "n2":
            for device in pathlib.Path(c.dir, "dev").glob("n2-gpu*"):
                device.unlink()
    loop = blocks("A rolling reboot")[0].replace("+ 600", "+ 3")
    equal(sorted(follow_with_reboots(t, c, loop, remove_gpus, code=1)), ["n2", "n3"], "the reboots")
    equal(sorted(c.run("sinfo", "-h", "-R", "-N", "-o", "%N").ok().out.split()), ["n1", "n2"], "the nodes that are out of service")


@test(sizes="ci full", build="plain", prolog=False)
def test_routine_driver_upgrade(t):
    c = rebooting_cluster(t, 2)
    job = c.sbatch("-w", "n1", "--wrap", "until sinfo -R | grep -q driver; do sleep 0.1; done; sleep 1; echo finished")
    wait_until("a running job", 60, lambda: state(c, job) == "RUNNING")
    drain, reboot = blocks("A driver upgrade")
    booted = follow_with_reboots(t, c, drain + "grep -q finished slurm-%d.out\n" % job + reboot)
    equal(sorted(booted), ["n1", "n2"], "the reboots")
    equal(sorted(c.run("srun", "-N2", "printenv", "SLURMD_NODENAME").ok().out.split()), ["n1", "n2"], "a job afterwards")


@test(sizes="ci full", build="plain", prolog=False)
def test_routine_users(t):
    bind_passwd_file(t)
    add_to_directory(t, UID, LOGIN, LOWER)
    add_to_directory(t, UID + 1, "o'brien")
    c = t.cluster(controllers=1, nodes=1, settings={"AccountingStorageEnforce": "associations"})
    c.run("sacctmgr", "-i", "add", "account", "vision").ok()
    original = pathlib.Path("/etc/group").read_text()

    def synchronize(members):
        pathlib.Path("/etc/group").write_text(original + ("vision:x:54322:%s\n" % members if members is not None else ""))
        follow(c, blocks("Users from LDAP")[0])
        return c.run("sacctmgr", "-nP", "show", "assoc", "account=vision", "format=user").ok().out.split()

    equal(synchronize("daemon," + USER), ["daemon", USER], "the users")
    c.run("srun", "true", user=USER).ok()
    equal(synchronize(None), ["daemon", USER], "the users while the group is unknown")
    equal(synchronize(""), ["daemon", USER], "the users while the group shows no members")
    for run in ("first", "second"):
        equal(sorted(synchronize(LOWER + ",o'brien")), [LOGIN, "o'brien"], "unusual names after the %s run" % run)
    equal(synchronize("daemon,bin"), ["bin", "daemon"], "the users after a change")
    c.run("sbatch", "--wrap", "true", user=USER).refused("Invalid account")

    # The primary group of the user sys has the same name, and lists only others.
    c.run("sacctmgr", "-i", "add", "account", "sys").ok()
    c.run("sacctmgr", "-i", "add", "user", "sys,daemon", "account=sys").ok()
    pathlib.Path("/etc/group").write_text(re.sub(r"(?m)^(sys:x:3:).*$", r"\1bin", original))
    follow(c, blocks("Users from LDAP")[0].replace("account=vision", "account=sys"))
    equal(c.run("sacctmgr", "-nP", "show", "assoc", "account=sys", "format=user").ok().out.split(), ["bin", "sys"], "with a primary group")
