"""A user's other groups: they open partitions, and the one that he works in is his job's."""
import ctypes
import os
import subprocess

from harness import USER, Skip, check, equal, test, wait_until

CLONE_NEWNS, LAB = 0x20000, 54321


def bind_group_file(t, lines):
    """Adds LINES to /etc/group for this test and what it starts, and for nobody else on the host."""
    path = os.path.join(t.dir, "group")
    with open("/etc/group") as old, open(path, "w") as new:
        new.write(old.read() + lines)
    os.chmod(path, 0o644)
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) or subprocess.run(["mount", "--make-rprivate", "/"]).returncode:
        raise Skip("this host gives no mounts of one's own")
    subprocess.run(["mount", "--bind", path, "/etc/group"], check=True)


def join_lab(t):
    bind_group_file(t, "musterlab:x:%d:%s\n" % (LAB, USER))


@test(build="plain")
def test_other_groups(t):
    join_lab(t)
    c = t.cluster(nodes=1)
    c.run("scontrol", "update", "partitionname=debug", "allowgroups=musterlab").ok()
    c.run("sbatch", "--wrap", "true", user="daemon").refused("group not permitted")
    equal(c.run("srun", "id", "-gn", user=USER).ok().out, "nogroup\n", "the group of a member's job")
    for gid, name in ((LAB, "musterlab"), (0, "nogroup")):
        ran = c.run("setpriv", "--reuid", USER, "--regid", gid, "--clear-groups", "srun", "id", "-gn").ok()
        equal(ran.out.strip(), name, "the group of a job submitted in group %d" % gid)


@test(build="plain", sizes="ci full", prolog=False)
def test_scrontab_of_a_former_member(t):
    join_lab(t)
    c = t.cluster(controllers=1, nodes=1, settings={"ScronParameters": "enable", "GroupUpdateTime": "1"})
    c.run("scontrol", "create", "PartitionName=lab", "Nodes=n1", "AllowGroups=musterlab", "AllowServices=YES").ok()
    c.run("scontrol", "create", "reservation", "ReservationName=lab", "StartTime=now+2days", "Duration=10", "Nodes=n1", "Groups=musterlab").ok()
    table = "".join("#SCRON -J %s %s\n0 0 29 2 * true\n" % entry for entry in (("a", "-p lab"), ("b", "--reservation=lab"), ("c", "")))
    c.run("scrontab", "-", stdin=table, user=USER).ok()
    service = c.sbatch("-Js", "-plab", "--replicas=1", "--begin=now+2days", "--wrap", "true", user=USER)

    def held():
        return [line[0] for line in c.run("squeue", "-hna,b,c,s", "-Sj", "-o%j %Q").ok().out.splitlines() if line.endswith(" 0")]

    def set_member(old, new):
        with open("/etc/group", "r+") as f:
            text = f.read().replace("%d:%s\n" % (LAB, old), "%d:%s\n" % (LAB, new))
            f.seek(0)
            f.write(text)
            f.truncate()

    equal(held(), [], "held jobs of a member")
    set_member(USER, "daemon")
    wait_until("the hold", 30, lambda: held() == ["a", "b", "s"])
    job = c.run("squeue", "-hn", "a", "-o", "%i").ok().out.strip()
    check("no_longer_in_a_group" in c.run("scontrol", "show", "job", job).ok().out.replace(" ", "_"), "the hold has no explanation")
    c.run("scontrol", "release", job, user=USER).refused("permission denied")
    set_member("daemon", USER)
    wait_until("the release", 30, lambda: not held())
    c.run("scancel", service, user=USER).ok()
    c.run("scrontab", "-r", user=USER).ok()
