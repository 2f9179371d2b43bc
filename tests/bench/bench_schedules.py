"""The quality of schedules, in virtual time. MUSTER_TRACES names a directory with the public traces."""
import os
import pathlib
import random
import statistics

import harness
import swf_waits
from bench_scheduler import BUILD, HISTORY, run

# File, processors and load; None is the trace's own.
TRACES = [("KTH-SP2-1996-2", 100, load) for load in (None, 0.8, 0.85, 0.92)]
TRACES += [("lublin_256", 256, 0.85), ("NASA-iPSC-1993-3.1-cln", 128, 0.85)]
NODES, GPUS, CPUS, MIB, MONTH, LONGEST = 32, 8, 96, 768000, 30 * 86400, 12 * 3600


def simulate(bench, *words):
    out = os.path.join(bench.dir, "out.swf")
    run(os.path.join(BUILD, HISTORY), "sim", *words, "--out", out)
    return out


def bench_schedules_responsive(bench):
    for name, procs, load in TRACES[:bench.sized(1, 3, None)]:
        trace = pathlib.Path(os.environ.get("MUSTER_TRACES", ""), name + ".swf.gz")
        if not trace.exists():
            bench.say("responsive: skipped, MUSTER_TRACES has no " + trace.name)
            continue
        if load:
            swf_waits.compress(trace, bench.dir + "/compressed.swf", procs, load)
            trace = bench.dir + "/compressed.swf"
        easy, ours = (swf_waits.figures(simulate(bench, "--swf", trace, "--procs", procs, "--policy", policy), procs)
                      for policy in ("easy", "responsive"))
        bench.row(f"slowdown, {name}, load {load or 'as recorded'}", ours["slowdown"], "",
                  **{key + "_to_easy": ours[key] / easy[key] for key in ours})


def gpu_month(seed, load=0.8):
    """(GPUs, CPUs, MiB, submission, run time) of jobs that take half to one and a half of their GPUs' share of a node."""
    draw, jobs, work = random.Random(seed), [], 0
    while work < load * NODES * GPUS * MONTH:
        gpus, seconds = draw.choices((1, 2, 4, 8), (55, 20, 12, 13))[0], int(600 * (LONGEST / 600) ** draw.random())
        cpus, mib = (min(total, int(total * gpus / GPUS * draw.choice((0.5, 0.5, 1, 1, 1.5)))) for total in (CPUS, MIB))
        jobs.append((gpus, cpus, mib, draw.randrange(MONTH), seconds))
        work += gpus * seconds
    return sorted(jobs, key=lambda job: job[3])


def bench_schedules_packing(bench):
    nodes, tasks, conf = (pathlib.Path(bench.dir, name) for name in ("nodes.csv", "tasks.csv", "sim.conf"))
    nodes.write_text("header\n" + "".join(f"n{i},{CPUS}000,{MIB},{GPUS},a\n" for i in range(NODES)))
    waits, used = {"": [], "first_fit": []}, {"": [], "first_fit": []}
    for seed in range(bench.sized(1, 1, 3)):
        jobs = gpu_month(seed)[:bench.sized(1000, None, None)]
        tasks.write_text("header\n" + "".join(f"j,{cpus}000,{mib},{gpus},1000,,u,,{at},{at + seconds},\n"
                                              for gpus, cpus, mib, at, seconds in jobs))
        for option in waits:
            conf.write_text("ClusterName=sim\nSlurmctldHost=sim\nGresTypes=gpu\nPriorityType=priority/basic\n"
                            f"NodeName=n[1-{NODES}] CPUs={CPUS} RealMemory={MIB} Gres=gpu:{GPUS}\n"
                            f"PartitionName=all Nodes=ALL Default=YES MaxTime={LONGEST // 60}\n"
                            + (option and f"SchedulerParameters={option}\n"))
            waited = [row[swf_waits.WAIT] for row in swf_waits.read(simulate(bench, "--openb", nodes, "--tasks", tasks, "--conf", conf))]
            harness.check(len(waited) == len(jobs) and min(waited) >= 0, "not all jobs ran")
            waits[option] += [wait for job, wait in zip(jobs, waited) if job[0] == GPUS]
            used[option].append(sum(gpus * max(0, min(seconds, MONTH - at - wait))
                                    for (gpus, _, _, at, seconds), wait in zip(jobs, waited)))
    packed, first = (statistics.fmean(each) for each in waits.values())
    packed_use, first_use = (100 * statistics.fmean(each) / (NODES * GPUS * MONTH) for each in used.values())
    bench.row("GPU month, mean wait of whole-node jobs", packed, "s", first_fit=first, ratio=packed / max(first, 1))
    bench.row("GPU month, GPUs in use", packed_use, "%", first_fit="%.2f" % first_use)
