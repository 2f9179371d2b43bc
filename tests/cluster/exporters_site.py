"""Runs inside the guest, with systemd and cgroup v2: the build's daemons on a node that Slurm has used, and then on one that it has not."""
import contextlib
import os
import pathlib
import subprocess
import sys

import exporters
from harness import TOP, USER, check, equal, local, wait_until
from systemd_site import CONF, attempt, read, run_stages, saved, sh, unit, wait_for_output, wait_for_result, write

DIRECTORY = "/srv/lab"
ROOT = pathlib.Path("/sys/fs/cgroup")
SCOPE = ROOT / exporters.SCOPE
# What slurmd leaves when it is stopped: the scope, with one process in system and one in a step.
SLURM = """cd %s && mkdir -p system job_900/step_0/user/task_0 && echo $$ >system/cgroup.procs || exit
sleep infinity & echo $! >job_900/step_0/user/task_0/cgroup.procs
echo +cpuset +cpu +memory >cgroup.subtree_control && echo ready && exec sleep infinity""" % SCOPE


def as_user(command):
    return sh("cd / && setpriv --reuid %s --regid 65534 --clear-groups env PATH=$PATH sh -c \"%s\"" % (USER, command))


def install_unit():
    """Installs and enables the shipped unit, as a package does. That reloads systemd."""
    text = read(TOP + "/deploy/systemd/muster-agent.service.in").replace("@SBINDIR@", DIRECTORY + "/bin")
    write("/etc/systemd/system/muster-agent.service", text + "\n")
    sh("systemctl enable muster-agent")


def start_agent():
    sh("systemctl start muster-agent")


def start_foreign_scope(*options):
    scope = subprocess.Popen(["systemd-run", "--scope", "--quiet", "--unit=slurmstepd.scope", "-pDelegate=yes", *options,
                              "sh", "-c", SLURM], stdout=subprocess.PIPE)
    equal(scope.stdout.readline(), b"ready\n", "the output of the scope's process")


def start_beside_slurm():
    os.makedirs("/etc/slurm")
    os.makedirs(DIRECTORY)
    local.link_programs(local.find_build(), DIRECTORY)
    os.symlink("muster-agent", DIRECTORY + "/bin/slurmd")  # The unit starts the agent under this name.
    os.environ["PATH"] = DIRECTORY + "/bin:" + os.environ["PATH"]
    lines, gres = exporters.configure(DIRECTORY)
    conf = CONF.replace("SlurmUser=slurm", "SlurmUser=root").replace("RealMemory=2000", "RealMemory=2000 Gres=gpu:2")
    write("/etc/slurm/slurm.conf", conf.replace("SelectTypeParameters=CR_CPU_Memory\n", "") + "\n".join(lines) + "\n")
    write("/etc/slurm/gres.conf", gres)
    write("/etc/slurm/cgroup.conf", "SystemdTimeout=300000\n")  # A reload is slow under emulation.
    start_foreign_scope()
    install_unit()
    saved["slurm"] = sorted(exporters.processes(SCOPE))
    sh("mungekey -cf && chown munge: /etc/munge/munge.key && systemctl start munge && musterd")
    start_agent()
    wait_for_output("sinfo -h -o %T", "idle")


def slurm_keeps_its_scope():
    equal(sh("srun --mem=50 cat /proc/self/cgroup"), "0::/%s/job_1/step_0" % exporters.SCOPE, "the cgroup of a step")
    check("muster-agent.service" in unit("slurmstepd.scope", "Before"), "the scope would not outlast the agent at shutdown")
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


@contextlib.contextmanager
def bystander():
    """A job that must complete. Yields its cgroup."""
    sh("rm -f /tmp/gate /tmp/bystander && mkfifo /tmp/gate")
    job = sh("sbatch --parsable --mem=50 -o /tmp/bystander --wrap 'cat /proc/self/cgroup; read line </tmp/gate'")
    yield wait_until("the bystander's start", 20, lambda: read("/tmp/bystander"), 1)
    attempt("timeout 20 sh -c 'echo >/tmp/gate'")
    equal(attempt("muster wait " + job).stdout.strip(), "COMPLETED", "the bystander's state")


def exceed_memory():
    job = as_user("sbatch --parsable --mem=50 -o /dev/null --wrap 'exec dd if=/dev/zero of=/dev/null bs=200M count=1'")
    wait_for_result(job, "OUT_OF_MEMORY|0:125")


def stop_agent_and_scope():
    sh("systemctl stop muster-agent")
    attempt("systemctl stop slurmstepd.scope")


def oom_kill_after_installation():
    stop_agent_and_scope()
    install_unit()
    start_agent()
    with bystander() as cgroup:
        check(exporters.SCOPE in cgroup, "the bystander is in %s", cgroup)
        exceed_memory()


def wrong_policy_is_repaired():
    stop_agent_and_scope()
    start_foreign_scope("-pOOMPolicy=stop")
    running = set(exporters.processes(SCOPE))
    start_agent()
    with bystander() as cgroup:
        check(exporters.SCOPE in cgroup, "the bystander is in %s", cgroup)
        exceed_memory()
    check(running <= set(exporters.processes(SCOPE)), "a process that was in the scope before has ended")


def failed_scope_is_replaced():
    stop_agent_and_scope()
    start_foreign_scope("-pOOMPolicy=stop")
    attempt("cd %s/job_900 && echo 20M >memory.max && echo $$ >step_0/user/task_0/cgroup.procs && exec tail /dev/zero" % SCOPE)
    wait_for_output("systemctl is-failed slurmstepd.scope", "failed")
    start_agent()
    with bystander() as cgroup:
        check(exporters.SCOPE in cgroup, "the job is in %s", cgroup)


def enforced_wrong_policy_is_avoided():
    os.makedirs("/etc/systemd/system/slurmstepd.scope.d")
    write("/etc/systemd/system/slurmstepd.scope.d/site.conf", "[Scope]\nOOMPolicy=stop\n")
    sh("systemctl daemon-reload && systemctl restart muster-agent")
    with bystander() as cgroup:
        check("muster-jobs-" in cgroup, "the bystander is in %s", cgroup)
        exceed_memory()
    check("the scope has OOMPolicy=stop" in sh("journalctl -b -u muster-agent"), "the agent does not report the policy")
    sh("rm -r /etc/systemd/system/slurmstepd.scope.d && systemctl daemon-reload")
    wait_until("a job in the scope", 90, lambda: exporters.SCOPE in sh("srun --mem=50 cat /proc/self/cgroup"), 15)


if __name__ == "__main__":
    run_stages(start_beside_slurm, slurm_keeps_its_scope, exporters_find_jobs, stopped_scope_is_started_again,
               oom_kill_after_installation, wrong_policy_is_repaired, failed_scope_is_replaced, enforced_wrong_policy_is_avoided)
    sys.exit("failed: " + ", ".join(saved["failed"]) if saved["failed"] else 0)
