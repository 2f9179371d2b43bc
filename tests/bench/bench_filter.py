"""The cost of job_submit.lua: the same submissions to one cluster with and without the example script."""
import pathlib
import shutil
import statistics
import time

import benchlib
from harness import TOP


def bench_submit_filter(bench):
    cluster = bench.cluster(nodes=1)
    commands = benchlib.Commands.of(cluster)
    conf = pathlib.Path(cluster.dir, "muster.conf")
    plain = conf.read_text()
    shutil.copy(TOP + "/deploy/examples/job_submit.lua", cluster.dir)
    count = bench.sized(500, 1000, 4000)

    def measure(setting):
        conf.write_text(plain + setting)
        commands.run("scontrol", "reconfigure")
        one = commands.median_seconds(count // 20, "sbatch", "-Q", "-H", "--wrap", "true") * 1e3
        began = time.perf_counter()
        commands.run("muster", "bench", "submit", "-c", 16, "-n", count)
        return one, (time.perf_counter() - began) * 1e3 / count

    rounds = [(measure(""), measure("JobSubmitPlugins=lua\n")) for _ in range(5)]
    for index, what in enumerate(("sbatch -H", "a submission, of 16 open connections,")):
        without, filtered = (statistics.median(pair[side][index] for pair in rounds) for side in (0, 1))
        bench.row(what + " with job_submit.lua", filtered, "ms", without=without, ratio=filtered / without)
