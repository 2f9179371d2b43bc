"""Runs inside the guest, with systemd and cgroup v2: the build's daemons on a node that Slurm has used, and then on one that it has not."""
import os
import pathlib
import subprocess
import sys

import exporters
from harness import USER, check, equal, local, wait_until
from systemd_site import CONF, read, run_stages, saved, sh, unit, wait_for_output, write

DIRECTORY = "/srv/lab"
ROOT = pathlib.Path("/sys/fs/cgroup")
SCOPE = ROOT / exporters.SCOPE
# What slurmd leaves when it is stopped: the scope, with one process in system and one in a step.
SLURM = """cd %s && mkdir -p system job_900/step_0/user/task_0 && echo $$ >system/cgroup.procs || exit
sleep infinity & echo $! >job_900/step_0/user/task_0/cgroup.procs
echo +cpuset +cpu +memory >cgroup.subtree_control && echo ready && exec sleep infinity""" % SCOPE


def as_user(command):
    return sh("cd / && setpriv --reuid %s --regid 65534 --clear-groups env PATH=$PATH sh -c \"%s\"" % (USER, command))


def start_agent():
    sh("systemd-run --quiet --collect --unit=muster-agent -p KillMode=process -p Delegate=yes %s/bin/muster-agent -D" % DIRECTORY)


def start_beside_slurm():
    os.makedirs("/etc/slurm")
    os.makedirs(DIRECTORY)
    local.link_programs(local.find_build(), DIRECTORY)
    os.environ["PATH"] = DIRECTORY + "/bin:" + os.environ["PATH"]
    lines, gres = exporters.configure(DIRECTORY)
    conf = CONF.replace("SlurmUser=slurm", "SlurmUser=root").replace("RealMemory=2000", "RealMemory=2000 Gres=gpu:2")
    write("/etc/slurm/slurm.conf", conf.replace("SelectTypeParameters=CR_CPU_Memory\n", "") + "\n".join(lines) + "\n")
    write("/etc/slurm/gres.conf", gres)
    slurm = subprocess.Popen(["systemd-run", "--scope", "--quiet", "--unit=slurmstepd.scope", "-pDelegate=yes", "sh", "-c", SLURM],
                             stdout=subprocess.PIPE)
    equal(slurm.stdout.readline(), b"ready\n", "the stand-in for Slurm")
    saved["slurm"] = sorted(exporters.processes(SCOPE))
    sh("mungekey -cf && chown munge: /etc/munge/munge.key && systemctl start munge && musterd")
    start_agent()
    wait_for_output("sinfo -h -o %T", "idle")


def slurm_keeps_its_scope():
    equal(sh("srun --mem=50 cat /proc/self/cgroup"), "0::/%s/job_1/step_0" % exporters.SCOPE, "the cgroup of a step")
    wait_for_output("squeue -h", "")
    sh("systemctl stop muster-agent")
    equal(sorted(exporters.processes(SCOPE)), saved["slurm"], "the processes in the scope")
    equal(sorted(path.name for path in SCOPE.iterdir() if path.is_dir()), ["job_900", "system"], "the cgroups in the scope")


def exporters_find_jobs():
    sh("systemctl stop slurmstepd.scope")
    start_agent()
    wait_until("the agent's scope, before any job", 20, lambda: read(SCOPE / "system/cgroup.procs"), 1)
    equal(unit("slurmstepd.scope", "Delegate"), "yes", "Delegate= of the scope")
    with exporters.two_jobs(as_user, DIRECTORY) as truth:
        exporters.check_readers(ROOT, DIRECTORY, truth)
        sh("systemctl daemon-reload && systemctl restart muster-agent")
        exporters.check_readers(ROOT, DIRECTORY, truth)
    equal(list(SCOPE.glob("job_*")), [], "the cgroups of ended jobs")


def stopped_scope_is_started_again():
    sh("systemctl stop slurmstepd.scope")
    check(sh("srun --mem=50 cat /proc/self/cgroup").startswith("0::/%s/job_" % exporters.SCOPE), "the step is outside the scope")
    equal(unit("slurmstepd.scope", "ActiveState"), "active", "the state of the scope")


if __name__ == "__main__":
    run_stages(start_beside_slurm, slurm_keeps_its_scope, exporters_find_jobs, stopped_scope_is_started_again)
    sys.exit("failed: " + ", ".join(saved["failed"]) if saved["failed"] else 0)
