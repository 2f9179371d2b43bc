"""The four stages of migrating-from-slurm.md, by the page's own commands, while two teams keep working.

The pilot gets n1 and n2. bob is of the pilot's team, and carol of the other."""
import re
import subprocess

import migration_teams as teams
from harness import check, equal
from migration_site import MUSTER, STEPS, MigrationSite

PILOT = ("n1", "n2")
BROKEN = "GPU 0 has ECC errors"


class ThreeNodeSite(MigrationSite):
    nodes = (*PILOT, "n3")
    hosts = ("login", *nodes)

    def configuration(self, lines=()):
        return super().configuration(["NodeName=n3 Sockets=1 CoresPerSocket=4 ThreadsPerCore=1 RealMemory=2000 Gres=gpu:a100:4",
                                      "PartitionName=batch Nodes=n[1-3] Default=YES", *lines])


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


def look(site):
    job = site.output("sbatch --parsable --exclusive -t 5 --wrap true", "alice")
    site.step("look", "alice", interrupt="^Accounts")
    out = site.step("ask", "alice", change=("4242", job))
    check(out.count("are estimates") == 2 and "job %s: " % job in out, "the answers about job %s: %s", job, out)
    site.step("end-look", "alice")
    site.output("scancel " + job)
    site.check_neighbors()


def pilot(site):
    commands = "".join(STEPS[name] for name in ("pilot", "node", "node", "hand-over", "first-job")).splitlines()
    check(len(commands) <= 10, "the pilot takes %d commands", len(commands))
    other = OpenSrun(site, "carol", "n3")
    site.step("pilot", interrupt="^Written")
    for node in PILOT:
        site.refused_step("node", "still has jobs", node)
    site.check_neighbors()
    site.stop_neighbors(PILOT)
    site.wait_for("squeue -h -w n1,n2", "")
    site.switch_nodes("node", PILOT, interrupt="^Unpacking")
    site.step("hand-over", interrupt="^(Accounts|Export)")
    check(set(PILOT) & set(site.step("first-job", "bob", login=True).split()), "the first job did not run on a node of the pilot")
    check("in-slurm" in site.run("bash -lic true", "bob", terminal=True, login=False).ok().out, "bob is not told of the hand-over")
    other.close()


def acceptance(site):
    """The site's GPUs have no driver, which is the one fault to find."""
    with teams.quiet(site):
        out = site.run("muster doctor --acceptance", "bob", timeout=900).out
        site.output("/opt/muster/bin/muster doctor --nodes")
    equal((set(re.findall(r"^FAULT +(\S+)", out, re.M)), "jobs run" in out), ({"detection"}, True), "the faults in " + out)


def check_pilot(site):
    equal(teams.wait_for_rounds(site), {"bob": {"slurm", "muster"}, "carol": {"slurm"}}, "the systems that old and new shells reach")
    # Slurm adds these words to the reason when its SlurmdTimeout has passed.
    site.wait_for("sinfo -hN -p batch -o %E | grep -c 'Not responding'", str(len(PILOT)))
    site.output("sacctmgr -i add user dave account=physics")
    site.step("hand-over")
    equal(sorted(site.run("srun -Q -N2 hostname", "dave").ok().out.split()), list(PILOT), "a new member's job after a late sync")
    equal(site.run("module use /etc/muster/modulefiles; module load muster; type -P srun; module unload muster; type -P srun", "carol").out,
          "/opt/muster/bin/srun\n/usr/bin/srun\n", "the commands with and without the module")
    site.check_neighbor("n3")
    equal(site.output("cat /tmp/cluster/carol.errors"), "", "the other team's errors")


def switch(site):
    own = OpenSrun(site, "bob", "n1", MUSTER)
    check("step_extern" in site.output("ssh n1 cat /proc/self/cgroup", "bob"), "PAM has not adopted a login")
    site.run("/opt/muster/bin/muster import slurm --queue", "root", login=False).refused()
    site.step("everybody")
    equal(teams.wait_for_rounds(site), dict.fromkeys(teams.USERS, {"slurm", "muster"}), "the systems that old and new shells reach")
    site.check_neighbor("n3")
    site.stop_neighbors(["n3"])
    # These cannot start in Slurm, which has one node.
    wide = site.output("sbatch --parsable -N3 --wrap 'exit 1'", "alice")
    handlers = site.output("for kind in afterok afternotok; do sbatch --parsable --kill-on-invalid-dep=yes -d $kind:%s --wrap true; done"
                           % wide, "alice").split()
    site.step("close", login=True)
    site.wait_for("squeue -h -t R,CG", "")
    site.step("node", host="n3")
    moved = re.findall(r"^Job (\d+): moved", site.step("finish", login=True), re.M)
    check({wide, *handlers} <= set(moved), "the jobs %s and %s are not among the moved ones", wide, handlers)
    site.wait_for(MUSTER + "sacct -nXP -o State -j %s | cut -d' ' -f1" % ",".join([wide, *handlers]), "FAILED\nCANCELLED\nCOMPLETED")
    site.run("scancel " + wide, "alice", login=False).refused("Unable to contact")
    own.close()
    site.save("moved", wide)
    teams.keep_from_cancelling(site, moved)
    site.output(MUSTER + "for job in %s; do scontrol release $job || true; done" % " ".join(moved))
    teams.wait_until_seen(site, set(moved) - {wide, *handlers})


def without_directory(site):
    site.output("echo LaunchParameters=enable_nss_slurm >>/etc/muster/muster.conf; systemctl reload musterd")
    site.output("sed -i 's/files sss/slurm files/' /etc/nsswitch.conf; ! id alice", host="n2")
    equal(site.output(MUSTER + "srun -Q -w n2 sh -c 'whoami; id -Gn alice; echo ~alice; id bob 2>/dev/null || true'", "alice").split(),
          ["alice", "alice", "physics", "chemistry", "/home/alice"], "what a job knows without the directory")
    site.output("sed -i 's/slurm files/files sss/' /etc/nsswitch.conf", host="n2")


def go_back(site):
    own = OpenSrun(site, "bob", "n1", MUSTER)
    site.output(MUSTER + "sacctmgr -i add account new; sacctmgr -i add user dave account=new; "
                "scontrol update NodeName=n2 State=DRAIN Reason='%s'" % BROKEN)
    site.remove_mirror()
    site.start_slurm()
    site.step("close-muster")
    site.step("hand-back")
    teams.finish_rounds(site)
    site.step("return", interrupt=": returned")
    site.refused_step("node-back", "still has jobs in Muster", "n1")
    site.refused_step("remove", "unfinished jobs")
    own.close()
    site.wait_for(MUSTER + "squeue -h -t R,CG", "")
    site.switch_nodes("node-back", site.nodes, interrupt="^Unpacking")
    check("; 0 unfinished in Muster" in site.step("return"), "jobs are left in Muster")
    equal(site.output("sacctmgr -nP show assoc user=dave account=new format=Account"), "new", "the new account in Slurm")
    equal(site.output("sinfo -hN -p batch -t drain -o '%N %E'"), "n2 " + BROKEN, "the drained nodes in Slurm")
    site.check_nodes_are_as_they_were()


def cpu_seconds(text):
    return sum(int(line.split("|")[-1]) for line in text.splitlines())


def settle(site):
    equal(teams.wait_for_rounds(site, 1), dict.fromkeys(teams.USERS, {"slurm"}), "the systems that shells reach")
    site.output("touch /tmp/cluster/stop")
    teams.finish_rounds(site)
    site.output("squeue -h -t PD -o %i | xargs -r scontrol release")
    site.wait_for("squeue -h", "")
    site.wait_for("sacct -anX -s R", "")
    for user in teams.USERS:
        site.output("/site/team-round results", user)
    jobs = teams.judge(site)
    check("FAILED in Muster" in site.output("sacct -nXP -o AdminComment -j " + site.load("moved")), "Slurm's record lacks the real result")
    usage = "sacct -anXDP -S now-1days -o CPUTimeRAW"
    in_slurm, in_muster = cpu_seconds(site.output(usage)), cpu_seconds(site.output("grep '|cpu|' /root/back/usage.txt"))
    site.output("/opt/muster/bin/muster import slurm --sync")
    equal(cpu_seconds(site.output(MUSTER + usage)), in_slurm + in_muster, "CPU seconds in the merged history")
    charged = site.output(MUSTER + "sacct -anXDP -S now-1days -E now -s CD,F -o JobName | grep -E '^(bob|carol)-'")
    equal(sorted(charged.split()), sorted(name for name, job in jobs.items() if job.runs), "the jobs that were charged")
    site.step("remove")


STAGES = (teams.start, look, pilot, acceptance, check_pilot, switch, without_directory, go_back, settle)
