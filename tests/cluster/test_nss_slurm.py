"""enable_nss_slurm. getent loads the module from the build directory; nothing is installed."""
import grp
import os
import pathlib
import pwd
import re
import shutil
import subprocess

from harness import USER, equal, test, wait_until


def check_module(c):
    module = shutil.copy(os.environ["MUSTER_BUILD_PLAIN"] + "/exec/libnss_slurm.so.2", c.home)
    needed = re.findall(r"NEEDED.*\[(lib.*)\]", subprocess.check_output(["readelf", "-d", module], text=True))
    equal(needed, ["libc.so.6"], "the module's libraries")
    user = pwd.getpwnam(USER)
    group = grp.getgrgid(user.pw_gid)
    asked = ["passwd", "passwd " + USER, "passwd %d" % user.pw_uid, "group", "group " + group.gr_name, "group %d" % group.gr_gid,
             "passwd root", "passwd 0", "group 0"]
    script = "".join("env -i LD_LIBRARY_PATH=%s getent -s slurm %s; " % (c.home, words) for words in asked) + "echo end"
    expected = 3 * (":".join(map(str, user)) + "\n") + 3 * ("%s:x:%d:%s\n" % (group.gr_name, group.gr_gid, USER)) + "end\n"

    equal(c.run("srun", "sh", "-c", script, user=USER).ok().out, "end\n", "answers without the option")
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("LaunchParameters=enable_nss_slurm\n")
    c.run("scontrol", "reconfigure").ok()
    equal(c.run("srun", "sh", "-c", script, user=USER).ok().out, expected, "a step's answers")
    job = c.sbatch("-o", "out", "--wrap", "echo $0 >script; touch up; until [ -e go ]; do sleep 0.1; done; " + script, user=USER)
    wait_until("the start", 60, pathlib.Path(c.home, "up").exists)
    for name in (USER, "root"):
        equal(c.run("sh", "-c", script, user=name, env={"SLURM_JOB_ID": str(job)}).ok().out, "end\n", "answers outside the job")
    equal(USER in c.run("srun", "sh", "-c", script).ok().out, False, "whether another user's job sees the user")
    identity = pathlib.Path(c.read("script").strip()).with_name("identity")
    for uid, may_read in ((user.pw_uid, True), (user.pw_uid - 1, False)):
        ran = subprocess.run(["cat", identity], user=uid, group=user.pw_gid, extra_groups=[], capture_output=True)
        equal(ran.returncode == 0, may_read, "whether uid %d of the job's group can read the entries" % uid)
    c.stop("n1")
    pathlib.Path(c.home, "go").touch()
    wait_until("the answers", 60, lambda: "end" in c.read("out"))
    equal(c.read("out"), expected, "a script's answers without an agent")
    c.start("n1")
    c.wait_ended(job)


@test(sizes="ci full", prolog=False)
def test_nss_slurm(t):
    check_module(t.cluster(controllers=1, nodes=1, settings={"DefMemPerCPU": "100"}))


@test(sizes="ci full", prolog=False)
def test_nss_slurm_hosts(t):
    """A job can resolve those of its own nodes whose addresses were set at run time, on each of its nodes."""
    c = t.cluster(controllers=1, nodes=2, settings={"DefMemPerCPU": "100", "LaunchParameters": "enable_nss_slurm"})
    shutil.copy(os.environ["MUSTER_BUILD_PLAIN"] + "/exec/libnss_slurm.so.2", c.home)
    c.run("scontrol", "update", "nodename=n2", "nodeaddr=127.0.0.1", "nodehostname=vm-2").ok()

    def ask(nodes, *words):
        script = "LD_LIBRARY_PATH=%s getent -A -s slurm %s | head -n 1" % (c.home, " ".join(words))
        return [line.split() for line in c.run("srun", "-w", nodes, "sh", "-c", script, user=USER).ok().out.splitlines()]
    for key in "n2", "VM-2", "127.0.0.1":
        equal(ask("n1,n2", "hosts", key), 2 * [["127.0.0.1", "n2", "vm-2"]], "the host " + key)
    equal(ask("n1,n2", "ahosts", "n2"), 2 * [["127.0.0.1", "STREAM", "n2"]], "the answer of getaddrinfo")
    equal(ask("n1,n2", "hosts", "n1"), [], "a node with the address of the configuration")
    equal(ask("n1", "hosts", "n2"), [], "a node of no job")
    equal(ask("n2", "group", "| grep -c host"), [["0"]], "hosts among the groups")


@test(sizes="ci full", prolog=False)
def test_nss_slurm_without_cgroups(t):
    c = t.cluster(controllers=1, nodes=1, settings={"DefMemPerCPU": "100"})
    c.stop("n1")
    with open(os.path.join(c.dir, "cgroup.conf"), "a") as conf:
        conf.write("CgroupPlugin=disabled\n")
    c.start("n1")
    equal("step_" in c.run("srun", "cat", "/proc/self/cgroup").ok().out, False, "whether a step has a cgroup")
    check_module(c)
