"""muster import slurm of a generated export, in which each job has a batch step. The baseline is a tenth of the jobs."""
import contextlib
import os
import pathlib
import pty
import re
import subprocess
import time

from harness import TOP, check, local
from slurm_export import BEGIN, HEADER, record


def write_export(path, first, count):
    held = "billing=8,cpu=8,gres/gpu=1,mem=16000M,node=1"
    with open(path, "w") as out:
        out.write(HEADER)
        for job in range(first, first + count):
            fields = {"Submit": BEGIN + 25 * job, "Account": "lab%d" % (job % 20), "NodeList": "n%d" % (job % 200), "AllocTRES": held}
            out.write(record(job, User="user%d" % (job % 300), UID=5000 + job % 300, ReqTRES=held, **fields))
            out.write(record("%d.batch" % job, TRESUsageInMax="cpu=00:01:30,mem=%d" % (job * 4096), **fields))


def peak_mib(pid):
    with open("/proc/%d/status" % pid) as status:
        return next((int(line.split()[1]) for line in status if line.startswith("VmHWM")), 0) / 1024


def run_import(c, path, expected):
    """Seconds, and the command's peak resident memory in MiB."""
    began, peak = time.perf_counter(), 0
    words = ["muster", "import", "slurm", "--jobs", path]
    with subprocess.Popen(words, env=local.environment(c.c), stdout=subprocess.PIPE, text=True) as child:
        while child.poll() is None:
            peak = max(peak, peak_mib(child.pid))
            time.sleep(0.01)
        said = child.stdout.read()
    check(child.returncode == 0 and " %d records added" % expected in said, "the import said: %s", said)
    return time.perf_counter() - began, peak


def bench_import(bench):
    jobs, path = bench.sized(20000, 100000, 1000000), os.path.join(bench.dir, "jobs.txt")
    c = bench.cluster(controllers=1, nodes=1)
    write_export(path, 1, jobs // 10)
    base_sec, base_mib = run_import(c, path, jobs // 10)
    write_export(path, jobs // 10 + 1, jobs)
    sec, mib = run_import(c, path, jobs)
    bench.row("import of %d jobs" % jobs, sec, "s", per_job_against_a_tenth=sec / base_sec / 10)
    bench.row("the command's peak memory", mib, "MiB", against_a_tenth=mib / base_mib)
    bench.row("the controller's peak memory", peak_mib(local.child_of(c.c, "c1")), "MiB")
    again_sec, again_mib = run_import(c, path, 0)
    bench.row("the same import again", again_sec, "s", ratio=again_sec / sec, peak_MiB=again_mib)


LOOK_CONF = """ClusterName=old
SlurmctldHost=localhost
GresTypes=gpu
PriorityType=priority/multifactor
NodeName=n[0-199] CPUs=64 RealMemory=256000 Gres=gpu:8
PartitionName=main Nodes=ALL Default=YES
"""
# Stands in for all of Slurm's commands.
LOOK_COMMAND = r"""#!/bin/bash
cd "${0%/*}"
echo "${0##*/}" >>calls
[[ $* =~ \<[0-9a-f]+\> ]] && end=$BASH_REMATCH
case "${0##*/} $*" in
*--version) echo slurm 26.05.3 ;;
"sacctmgr show config") printf 'SlurmDBD configuration:\nPrivateData = none\n' ;;
*config) printf '\nClusterName = old\nMaxJobId = 9999999\nNEXT_JOB_ID = 3000000\n' ;;
*"show qos"*) printf 'Name|Descr\nnormal|normal\n' ;;
*association*) echo 'root||'; printf 'lab%s||root\n' {0..19}; printf 'lab%s|root|\n' {0..19} ;;
"sacct "*) cat jobs.txt ;;
squeue*) sed "s/|/$end/g" queue.txt ;;
*Available*) echo "main${end}up$end" ;;
esac
"""
RUNNING, FIRST_QUEUED = 1600, 2000000


def write_queue(path, pending):
    """The running jobs have all GPUs."""
    names = re.findall(r"^QUEUE_FIELD\((\w+)", pathlib.Path(TOP, "cli/move/fields.def").read_text(), re.M)
    now = int(time.time())
    with open(path, "w") as out:
        for index in range(RUNNING + pending):
            gpus = 1 if index < RUNNING else 1 << index % 4
            row = {"ID": FIRST_QUEUED + index, "ARRAY": FIRST_QUEUED + index, "STATE": "PENDING", "PRIORITY": 1, "SUBMIT": now - 7200,
                   "ELIGIBLE": now - 7200, "NAME": "job", "ACCOUNT": "lab%d" % (index % 20), "TIME_LIMIT": 120 + index % 600, "NODES": 1,
                   "WORK_DIR": "/", "TRES": "cpu=%d,mem=16000M" % (8 * gpus), "TRES_PER_NODE": "gres/gpu:%d" % gpus}
            if index < RUNNING:
                row.update(STATE="RUNNING", START=now - 3600, NODE_LIST="n%d" % (index % 200))
            print("".join("%s|" % row.get(name, "") for name in names), file=out)


def run_on_terminal(words, environment):
    """The output, the longest time without any, and the peak memory in MiB."""
    terminal_output, silence_sec, last, peak = b"", 0, time.perf_counter(), 0
    master, slave = pty.openpty()
    with subprocess.Popen(["setsid", "--ctty", *words], env=dict(environment, TERM="xterm"),
                          stdin=slave, stdout=slave, stderr=slave) as child:
        os.close(slave)
        with contextlib.suppress(OSError):
            while chunk := os.read(master, 4096):
                terminal_output += chunk
                silence_sec, last = max(silence_sec, time.perf_counter() - last), time.perf_counter()
                peak = max(peak, peak_mib(child.pid))
    os.close(master)
    return terminal_output.decode(), silence_sec, peak


def bench_look(bench):
    """--look, without the time that a real Slurm needs for its answers."""
    jobs, slurm, look = bench.sized(20000, 100000, 1000000), pathlib.Path(bench.dir, "slurm"), pathlib.Path(bench.dir, "look")
    c = bench.cluster(controllers=1, nodes=1)
    slurm.mkdir()
    (slurm / "slurm.conf").write_text(LOOK_CONF)
    for name in ("sacct", "sacctmgr", "scontrol", "sinfo", "squeue"):
        local.write(str(slurm / name), LOOK_COMMAND, 0o755)
    write_export(slurm / "jobs.txt", 1, jobs)
    write_queue(slurm / "queue.txt", jobs // 100)
    began = time.perf_counter()
    said, silence_sec, mib = run_on_terminal(["muster", "import", "slurm", "--look", look, "--slurm-bin", slurm, "--slurm-conf",
                                              slurm / "slurm.conf"], local.environment(c.c))
    try:
        check(" %d records added" % jobs in said and "%d running and %d pending" % (RUNNING, jobs // 100) in said and
              "not started" not in said, "the look said: %s", said[-3000:])
        bench.row("look at %d records and %d pending jobs" % (jobs, jobs // 100), time.perf_counter() - began, "s",
                  calls=len((slurm / "calls").read_text().split()), longest_silence_s=silence_sec)
        bench.row("the look's peak memory", mib, "MiB", of_the_sandbox=peak_mib(int((look / "sandbox/run/controller.pid").read_text())))
        for verb in ("why %d" % (FIRST_QUEUED + RUNNING + 50), "whatif --from -1hours --replays 0 --add-nodes x1"):
            began = time.perf_counter()
            c.run("sh", "-c", ". %s/env.sh; muster %s" % (look, verb), timeout=600).ok()
            bench.row(verb.split()[0] + " in that sandbox", time.perf_counter() - began, "s")
    finally:
        c.run("muster", "fork", "stop", look / "sandbox")
