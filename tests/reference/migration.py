"""The four stages of migrating-from-slurm.md at the reference site, by the page's own commands, while two teams keep submitting.

The site has two nodes, so the pilot gets n1. bob is of the pilot's team, and carol of the other."""
import collections
import pathlib
import re
import shlex
import shutil
import subprocess
import textwrap
import time

import debs
import reference_site
import site_files
from harness import TOP, check, equal
from portable import cached, run
from release_build import cache_directory

PAGE = pathlib.Path(TOP, "deploy/docs/migrating-from-slurm.md")
STEPS = {name: textwrap.dedent(text) for name, text in re.findall(r"<!-- step (\S+) -->\n\n((?:    .*\n)+)", PAGE.read_text())}
MUSTER = ". /etc/muster/env.sh; "
FILES = {
    "etc/slurm/epilog.d/clean": """#!/bin/sh
files=$(/usr/bin/find /dev/shm -type f -user "$SLURM_JOB_UID")
/usr/bin/squeue -h -u "$SLURM_JOB_UID" -w "$SLURMD_NODENAME" -t R -o %A | /bin/grep -qvx "$SLURM_JOB_ID" || /bin/rm -f $files
""",
    "site/job": """#!/bin/bash -l
#SBATCH --time=20
touch /dev/shm/$SLURM_JOB_NAME
[ -e /usr/sbin/muster-agent ] && system=muster || system=slurm
srun sleep 1 && rm /dev/shm/$SLURM_JOB_NAME
echo "$SLURM_JOB_NAME $system $?" >>/tmp/cluster/$USER.runs
""",
    "site/submit": """#!/bin/sh
name=$USER-$(date +%s%N)
echo $name >>/tmp/cluster/$USER.submitted
sbatch --parsable -J $name "$@" /site/job 2>>/tmp/cluster/$USER.errors
""",
    "site/team": """#!/bin/sh
until [ -e /tmp/cluster/stop ]; do
    (if [ -e /tmp/cluster/$USER.pilot ] || [ -e /etc/profile.d/muster.sh ]; then . /etc/muster/env.sh; fi; /site/submit)
    sleep 60
done
""",
    # Kills a command and its children at the first line of output that matches.
    "site/interrupt": """#!/bin/bash
exec 3< <(exec setsid bash -c "$2" 2>&1)
grep -qE "$1" <&3 && kill -KILL -- -$!
""",
    "etc/apt/sources.list": "deb [trusted=yes] file:/site/slurm ./\n"}


def release_files():
    with cached("release-files", debs.source_digest("")) as (path, stale):
        if stale:
            run("env", "DEB_BUILD_OPTIONS=noopt", TOP + "/deploy/build-release", "--arch", "x86_64", "--work-dir",
                cache_directory() / "release-work", path)
    run("sha256sum", "--check", "SHA256SUMS", cwd=path)
    return path


def slurm_repository():
    """The packages of the site's Slurm, from the mirror that its root was made from."""
    root = cache_directory() / "reference-slurm"
    listed = run("dpkg-query", "--root", root, "-Wf", "${Package}=${Version} ", "*slurm*").split()
    names = [name for name in listed if not name.endswith("=")]
    with cached("reference-slurm-packages", " ".join(names)) as (path, stale):
        if stale:
            (path / "lists/partial").mkdir(parents=True)
            apt = ["apt-get", "-oDir::Etc::SourceList=%s/etc/apt/sources.list" % root, "-oDir::Etc::SourceParts=/nonexistent",
                   "-oDir::State::Lists=%s/lists" % path, "-oDir::Cache=%s/lists" % path]
            run(*apt, "update")
            run(*apt, "download", *names, cwd=path)
            shutil.rmtree(path / "lists")
            (path / "Packages").write_text(run("dpkg-scanpackages", ".", cwd=path))
    return path


class MigrationSite(reference_site.Site):
    def make_files(self, packages):
        super().make_files(packages)
        top = self.directory / "files"
        site_files.write(top, FILES)
        shutil.copytree(release_files(), top / "shared/muster", ignore=shutil.ignore_patterns("*.rpm", "source-*", "muster-controller*"))
        shutil.copytree(slurm_repository(), top / "site/slurm")

    def step(self, name, user="root", host="login", interrupt=None, change=("", "")):
        """With INTERRUPT, the step is first killed at a line of its output that matches."""
        script, began = STEPS[name].replace(*change), time.monotonic()
        if interrupt:
            self.output(shlex.join(["/site/interrupt", interrupt, "set -e; " + script]), user, host, timeout=900)
        ran = self.run("set -e; " + script, user, host, login=False, timeout=900).ok()
        print("%s on %s, %d s:\n%s" % (name, host, time.monotonic() - began, (ran.out + ran.err)[-1500:]), flush=True)
        return ran.out + ran.err

    def check_neighbor(self, node):
        job, answer = self.load("neighbor-" + node)
        equal(self.ask_neighbor(node, job), answer, "the process and files of the neighbor on " + node)


class OpenSrun:
    """An srun that stays connected, with a file that the Epilog of the user's other jobs must spare."""

    def __init__(self, site, user, node, shell=""):
        task = "touch /dev/shm/open; while read line; do ls /dev/shm/open 2>&1; done"
        self.child = site.popen(shell + "timeout 3600 srun -Q -w %s sh -c '%s'" % (node, task), user, login=False,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.check()

    def check(self):
        print(file=self.child.stdin, flush=True)
        equal(self.child.stdout.readline(), "/dev/shm/open\n", "the answer of an open srun")

    def close(self):
        self.check()
        self.child.communicate()
        equal(self.child.returncode, 0, "the exit code of an open srun")


def start_teams(site):
    reference_site.on_each(reference_site.NODES, lambda node: site.output("apt-get update", host=node))
    for user in ("bob", "carol"):
        site.output("setsid --fork /site/team >/dev/null 2>&1 </dev/null", user)


def look(site):
    job = site.output("sbatch --parsable --exclusive -t 5 --wrap true", "alice")
    site.step("look", "alice", interrupt="^Accounts")
    out = site.step("ask", "alice", change=("4242", job))
    check(out.count("are estimates") == 2 and "job %s: " % job in out, "the answers about job %s: %s", job, out)
    site.step("end-look", "alice")
    site.output("scancel " + job)
    site.check_neighbors()


def pilot(site):
    other = OpenSrun(site, "carol", "n2")
    site.step("pilot", interrupt="^Written", change=("n[1-2]", "n1"))
    site.run(STEPS["node"], "root", "n1").refused("still has jobs in Slurm")
    out = " ".join(site.run("/opt/muster/bin/muster doctor --name n1", "root").out.split())
    check("site programs would run Slurm's" in out and "login shells would" in out, "a host with both systems passes as a node: %s", out)
    site.check_neighbors()
    site.stop_neighbors(["n1"])
    site.wait_for("squeue -h -w n1", "")
    site.step("node", host="n1", interrupt="^Unpacking")
    site.step("sync", interrupt="^(Accounts|Export)")
    check("n1" in site.step("first-job", "bob").split(), "the first job did not run on n1")
    other.close()


def acceptance(site):
    """The site's GPUs have no driver, which is the one fault to find."""
    out = site.run(MUSTER + "muster doctor --acceptance", "bob", timeout=900).out
    equal((re.findall(r"^FAULT +(\S+)", out, re.M), "on n1: jobs run" in out), (["detection"], True), "the faults in " + out)


def check_pilot(site):
    site.output("touch /tmp/cluster/bob.pilot; /opt/muster/bin/muster doctor --nodes")
    equal(site.run("module use /etc/muster/modulefiles; module load muster; type -P srun; module unload muster; type -P srun", "bob").out,
          "/opt/muster/bin/srun\n/usr/bin/srun\n", "the commands with and without the module")
    site.check_neighbor("n2")
    equal(site.output("cut -d' ' -f2- /tmp/cluster/carol.runs | sort -u; cat /tmp/cluster/carol.errors"), "slurm 0", "carol's jobs")


def switch(site):
    own, other = OpenSrun(site, "bob", "n1", MUSTER), OpenSrun(site, "carol", "n2")
    check("step_extern" in site.output("ssh n1 cat /proc/self/cgroup", "bob"), "PAM has not adopted a login")
    for host in reference_site.HOSTS:
        site.output("cat >>/etc/slurm/slurm.conf", host=host, input=STEPS["slurm-settings"])
    site.output("scontrol reconfigure")
    site.wait_for("squeue -h -t PD 2>&1", "")
    site.step("widen")
    small, wide, _ = site.output("/site/submit; /site/submit -N2; /site/submit -H", "bob").split()
    site.save("moved", small)
    site.wait_for("sacct -nXP -o JobID -j " + wide, wide)
    check("Job %s: stays in Slurm: the nodes" % wide in site.step("move", interrupt=": moved "), "a job has moved before its nodes")
    site.check_neighbor("n2")
    other.close()
    site.stop_neighbors(["n2"])
    site.wait_for("squeue -h -w n2", "")
    site.step("node", host="n2")
    check("Job %s: moved" % wide in site.step("finish"), "a job has not followed its nodes")
    site.wait_for(MUSTER + "sacct -nXP -o State -j " + wide, "COMPLETED")
    own.close()


def without_directory(site):
    site.output("echo LaunchParameters=enable_nss_slurm >>/etc/muster/muster.conf; systemctl reload musterd")
    site.output("sed -i 's/files sss/slurm files/' /etc/nsswitch.conf; ! id alice", host="n2")
    equal(site.output(MUSTER + "srun -Q -w n2 sh -c 'whoami; id -Gn alice; echo ~alice; id bob 2>/dev/null || true'", "alice").split(),
          ["alice", "alice", "physics", "chemistry", "/home/alice"], "what a job knows without the directory")
    site.output("sed -i 's/slurm files/files sss/' /etc/nsswitch.conf", host="n2")


def go_back(site):
    own = OpenSrun(site, "bob", "n1", MUSTER)
    site.output(MUSTER + "sacctmgr -i add account new; sacctmgr -i add user dave account=new; rm -f /tmp/cluster/bob.pilot")
    site.output(MUSTER + "/site/submit -d afterok:$(/site/submit -H)", "bob")
    site.step("return", interrupt=": returned")
    site.step("accounts")
    equal(site.output("sacctmgr -nP show assoc user=dave format=Account"), "new", "the new account in Slurm")
    site.run("set -e; " + STEPS["node-back"], "root", "n1").refused("still has jobs in Muster")
    own.close()
    site.wait_for(MUSTER + "squeue -h -t R,CG", "")
    site.step("node-back", host="n1", interrupt="^Unpacking")
    site.step("node-back", host="n2")


def cpu_seconds(text):
    return sum(int(line.split("|")[-1]) for line in text.splitlines())


def settle(site):
    check("; 0 unfinished in Muster" in site.step("return"), "jobs are left in Muster")
    site.output("touch /tmp/cluster/stop; squeue -h -u bob -t PD -o %i | xargs -r scontrol release")
    site.wait_for("squeue -h", "")
    site.wait_for("sacct -anX -s R", "")
    runs = [line.split() for line in site.output("cat /tmp/cluster/*.runs").splitlines()]
    equal(sorted((name, code) for name, _, code in runs),
          sorted((name, "0") for name in site.output("cat /tmp/cluster/*.submitted").split()), "the runs and their results")
    check("COMPLETED in Muster on n1" in site.output("sacct -nXP -o AdminComment -j " + site.load("moved")), "Slurm's copy has no note")
    usage = "sacct -anXDP -S now-1days -o CPUTimeRAW"
    in_slurm, in_muster = cpu_seconds(site.output(usage)), cpu_seconds(site.output("grep '|cpu|' /root/back/usage.txt"))
    site.step("sync")
    equal(cpu_seconds(site.output(MUSTER + usage)), in_slurm + in_muster, "CPU seconds in the merged history")
    charged = site.output(MUSTER + "sacct -anXDP -S now-1days -E now -s CD -o JobName | grep -E '^(bob|carol)-'")
    equal(sorted(charged.split()), sorted(name for name, *_ in runs), "the jobs that were charged")
    site.step("remove")
    print("runs: %s; CPU seconds: %d in Slurm, %d in Muster" % (dict(collections.Counter(row[1] for row in runs)), in_slurm, in_muster))


STAGES = (start_teams, look, pilot, acceptance, check_pilot, switch, without_directory, go_back, settle)
