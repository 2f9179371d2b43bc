"""The log's growth in a simulated day of full 8-GPU nodes, with and without the series of GPU use. Heartbeats are in neither.

gpu_reports.c produces the reports. The bytes of a job without them, and of an entry around a report, come from a real log."""
import pathlib
import subprocess

from bench_scheduler import BUILD

GOAL_MB_PER_NODE = 0.05
SAMPLES = 20


def bytes_per_command(c, *words):
    def log_bytes():
        return sum(len(path.read_bytes().rstrip(b"\0")) for path in pathlib.Path(c.dir).glob("**/raft/open-*"))
    before = log_bytes()
    for _ in range(SAMPLES):
        c.run(*words).ok()
    return (log_bytes() - before) / SAMPLES


def bench_gpu_log(bench):
    c, nodes = bench.cluster(controllers=1, nodes=1), bench.sized(10, 100, 1000)
    entry = bytes_per_command(c, "scontrol", "update", "nodename=n1", "comment=x")
    job = bytes_per_command(c, "sbatch", "--wait", "-o", "/dev/null", "--wrap", "srun true")
    bench.row("log entry of a small event", entry, "bytes")
    for gpus, hours in (8, 24), (8, 1), (1, 1):
        output = subprocess.check_output([BUILD + "/tests/exec/bench_gpu_reports", str(nodes), str(gpus), str(hours * 3600)])
        jobs, reports, payload = map(int, output.split())
        more, without = (reports * entry + payload) / 1e6, jobs * job / 1e6
        bench.row("GPU series of %d nodes, %d-GPU jobs of %d h" % (nodes, gpus, hours), more, "MB/day", without_series=without,
                  with_series=without + more, reports_per_node=reports / nodes, target=GOAL_MB_PER_NODE * nodes)
