"""muster import slurm of a generated export, in which each job has a batch step. The baseline is a tenth of the jobs."""
import os
import subprocess
import time

from harness import check, local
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
