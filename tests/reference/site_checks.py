"""Checks that need the reference site. Each is a function of a Site that fails by raising."""
import contextlib
import time

from harness import Failed, check, equal
from reference_site import NODES

DIRECTORY_USER = "First.Last@ad.example.org"
# Four processes share 100 MiB, and wait for a file.
FORKING_PROGRAM = """import os, time
data = b"a" * (100 << 20)
os.fork()
os.fork()
open("/tmp/cluster/forked-%s" % os.environ["SLURM_JOB_ID"], "a").write("x")
while not os.path.exists("/tmp/cluster/measured-%s" % os.environ["SLURM_JOB_ID"]):
    time.sleep(1)
"""


@contextlib.contextmanager
def lasting_cache(site, host):
    """Mounts the scratch directory at /mnt too. However slow the emulation is, cached names stay there, and attributes of files expire.

    With the default options, that holds from about 3 to 30 s after the last use."""
    site.output("mount -t nfs4 -o vers=4.2,nosharecache,actimeo=0,acdirmin=3600,acdirmax=3600 storage:/scratch /mnt", host=host)
    try:
        yield
    finally:
        site.output("umount -l /mnt", host=host)


def properties(site):
    """The site is what the other checks take it for."""
    probe = ("echo $(uname -n) $(stat -f -c %T . /sys/fs/cgroup) $(stat -c %a .) $CUDA_HOME $(nvidia-smi -L | wc -l) "
             "$(id -Gn | xargs -n1 | sort)")
    ran = site.run("module load cuda && srun -N2 --gres=gpu:2 sh -c '%s'" % probe).ok()
    expected = [node + " nfs cgroup2fs 700 /opt/apps/cuda/12.4 2 alice chemistry physics" for node in NODES]
    equal(sorted(ran.out.splitlines()), expected, "what the tasks see")
    site.run("ls /home/alice", "root", "n1", login=False).refused("Permission denied")
    site.run("getent -s files passwd alice", login=False).refused()
    devices = {site.output("stat -c %d .", "alice", host) for host in ("login", *NODES)}
    equal(len(devices), 3, "the number of separate NFS mounts")
    equal(site.output("findmnt -no FSTYPE /home; ip route show default"), "autofs", "the type of /home, and the routes out")


def memory_limit(site):
    """A job that exceeds its memory ends alone."""
    job = site.output("sbatch --parsable -w n1 --mem=50 --wrap 'srun dd if=/dev/zero of=/dev/null bs=200M count=1'", "bob")
    site.wait_for("squeue -h -u bob 2>&1", "")
    site.check_neighbors()
    site.wait_for("sacct -nP -o State -j %s.0" % job, "OUT_OF_MEMORY")
    cgroup = site.output("srun -w n1 cat /proc/self/cgroup", "bob")
    if "/slurmstepd.scope/job_" not in cgroup:
        logged = site.run("grep -h scope /var/log/slurm/*.log", "root", "n1", login=False).out
        raise Failed("the next job has the cgroup %s; the agent has logged:\n%s" % (cgroup, logged))


def recreated_output_directory(site):
    """The node still has the old directories and files in its cache when the jobs start."""
    changes = {"deleted": "rm -r deleted/out", "renamed": "mv renamed/out renamed/old", "all": "rm -r all"}
    top = site.output("cd /home/scratch; mktemp -d XXXXXX", "alice")
    each = "for case in %s; do %%s; done" % " ".join(changes)
    enter = "cd /home/scratch/%s; " % top
    site.output(enter + each % "mkdir -p $case/out; echo old >$case/out/log", "alice")
    with lasting_cache(site, "n1"):
        site.output("cat /mnt/%s/*/out/log" % top, "alice", "n1")
        submit = "mkdir -p $case/out; sbatch -w n1 -D /mnt/%s/$case -o out/log --wrap 'echo new'" % top
        site.output(enter + "; ".join([*changes.values(), each % submit]), "alice")
        site.wait_for("squeue -h -u alice 2>&1", "")
    found = site.output("cd /export/scratch/%s; grep -r . | sort" % top, host="storage").split()
    equal(found, ["all/out/log:new", "deleted/out/log:new", "renamed/old/log:old", "renamed/out/log:new"], "the output files")


def follow_new_output(site):
    """The login host has looked for the output before the node creates it, and has cached that it is missing."""
    with lasting_cache(site, "login"), lasting_cache(site, "n2"):
        ran = site.run("cd /mnt; job=$(sbatch --parsable -H -w n2 --wrap 'echo Traceback; exit 1'); "
                       "[ ! -e slurm-$job.out ] && scontrol release $job && muster logs -f $job", login=False)
    check(ran.out == "Traceback\n", "muster logs -f printed %r and %r", ran.out, ran.err)


def user_spelling(site):
    """The directory ignores case, so the administrator's spelling names the same user."""
    spelling = DIRECTORY_USER.lower()
    equal(site.output("id -un " + spelling), DIRECTORY_USER, "the name in the directory")
    submit = "sbatch --parsable -H --wrap true"
    site.run(submit, DIRECTORY_USER, login=False).refused("Invalid account")
    site.output("sacctmgr -i add user %s account=physics" % spelling)
    try:
        job = site.output(submit, DIRECTORY_USER)
        equal(site.output("squeue -h -o '%i %a' -u " + spelling), job + " physics", "the user's jobs")
        site.wait_for("sacct -nPX -o Account -j %s -u %s" % (job, spelling), "physics")
        site.output("scancel " + job)
    finally:
        site.run("sacctmgr -i delete user " + spelling, "root", login=False)
    site.run(submit, DIRECTORY_USER, login=False).refused("Invalid account")


def backup_to_nfs(site):
    """The shipped unit saves the keys and rotates backups in a directory that root cannot enter. Root can restore from there."""
    site.output("install -d -m 700 -o %s /export/backups" % site.output("id -u slurm"), host="storage")
    site.run("ls /home/backups/", "root", login=False).refused("Permission denied")
    site.write("/etc/default/muster-backup", "MUSTER_BACKUP_DIR=/home/backups\nMUSTER_BACKUP_KEEP=1\n", hosts=["login"])
    kept = []
    for _ in range(2):  # A backup is named after the second in which it begins.
        site.output("sleep 1; systemctl start muster-backup || { journalctl -o cat -u muster-backup; exit 1; }")
        kept += site.output("cd /export/backups; test -s */files.tar.gz; ls", host="storage").split()
    check(len(kept) == 2 and kept[0] != kept[1], "after two runs, the backups were in turn %s", kept)
    site.output("muster restore /home/backups/{0} /var/tmp/{0} --name login".format(kept[1]))
    site.output("mv /etc/muster/keys/cluster.secret /root; muster restore /home/backups/%s --keys --trust-owner; "
                "cmp /etc/muster/keys/cluster.secret /root/cluster.secret" % kept[1])


def shared_memory_counts_once(site):
    site.write("/tmp/cluster/forking.py", FORKING_PROGRAM, hosts=["login"])
    job = site.output("sbatch --parsable --mem=300 --acctg-freq=task=1 --wrap 'python3 /tmp/cluster/forking.py'", "carol")
    site.wait_for("cat /tmp/cluster/forked-" + job, "xxxx")
    figures = {"sstat": site.output("sstat -nP --noconvert -o MaxRSS -j {0}.batch; touch /tmp/cluster/measured-{0}".format(job), "carol")}
    site.wait_for("sacct -nP -o State -j %s.batch" % job, "COMPLETED")
    figures["sacct"] = site.output("sacct -nP --noconvert -o MaxRSS -j %s.batch" % job)
    for command, figure in figures.items():
        check(figure.isdigit() and 100 << 20 <= int(figure) < 200 << 20, "%s gives a MaxRSS of %s for 100 MiB", command, figure)


def reboot(site):
    """The units start everything again, and a job that was waiting runs."""
    job = site.output("sbatch --parsable -H -N2 --wrap 'srun true'", "alice")
    read_boot_id = "cat /proc/sys/kernel/random/boot_id"
    before = site.output(read_boot_id, host="n1")
    site.reboot()
    check(site.output(read_boot_id, host="n1") != before, "n1 has not rebooted")
    site.output("scontrol release " + job, "alice")
    site.wait_for("sacct -nPX -o State -j " + job, "COMPLETED")


CHECKS = {function.__name__: function for function in (
    properties, memory_limit, recreated_output_directory, follow_new_output, user_spelling, backup_to_nfs, shared_memory_counts_once,
    reboot)}


def run(site, names, checks=CHECKS):
    """Returns a text for each check that failed. The others still run, because a boot is expensive."""
    failed = []
    for name in names:
        began = time.monotonic()
        try:
            checks[name](site)
            site.check_neighbors()
            print("    %s: passed in %.0f s" % (name, time.monotonic() - began), flush=True)
        except Failed as failure:
            print("    %s: failed: %s" % (name, failure), flush=True)
            failed.append("%s: %s" % (name, failure))
            site.stop_neighbors(NODES)
            site.reset()
            site.start_neighbors(NODES)
    return failed
