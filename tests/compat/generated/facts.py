"""Turns what commands and tasks print into facts: short texts by name, which depend neither on timing nor on the case's place."""
import os
import re

RECORD = ("JobState ExitCode DerivedExitCode Requeue Restarts TimeLimit Partition QOS NodeList ExcNodeList NumNodes NumCPUs NumTasks "
          "CPUs/Task ReqTRES AllocTRES MinCPUsNode MinMemoryNode MinMemoryCPU OverSubscribe TresPerJob TresPerNode TresPerTask "
          "CpusPerTres MemPerTres Comment").split()
FINAL_RECORD = ("JobState", "Reason", "ExitCode", "DerivedExitCode", "Restarts")
ACCOUNTING = ("JobID", "State", "ExitCode", "NodeList", "NTasks", "AllocTRES", "ReqTRES", "Timelimit", "Partition", "QOS")
# Variables whose values are process IDs, ports and times. Only their presence is compared.
VOLATILE = re.compile(r"SLURM_(TASK_PID|\w+_PORT|JOB_(START|END)_TIME|CONF|LAUNCH_NODE_IPADDR|SRUN_COMM_HOST)")
# Lists of GPUs. Which of the free ones a job gets is open, so their length is compared.
GPU_LISTS = ("CUDA_VISIBLE_DEVICES", "SLURM_JOB_GPUS", "SLURM_STEP_GPUS")
# Whether these appear depends on how soon a job starts.
PROGRESS = re.compile(r"queued and waiting|has been allocated resources|Pending job allocation|Waiting for resource configuration"
                      r"|are ready for job")


def numbers(ranges):
    """[0, 1, 2, 5] for "0-2,5"."""
    return [n for first, last in re.findall(r"(\d+)(?:-(\d+))?", ranges) for n in range(int(first), int(last or first) + 1)]


def of_record(stage, text):
    fields = dict(re.findall(r"(?:^|\s)([\w/]+)=(\S*)", text))
    found = {f"{stage}.{name}": fields[name] for name in (FINAL_RECORD if stage == "end" else RECORD) if name in fields}
    if stage == "job":
        rows = [(len(numbers(cpus)), memory, len(numbers(",".join(re.findall(r"IDX:([^)]*)", gres)))))
                for names, cpus, memory, gres in re.findall(r" Nodes=(\S+) CPU_IDs=(\S+) Mem=(\d+) GRES=(\S*)", text)
                for _ in numbers(names)]
        found.update((f"job.{name}", " ".join(map(str, values))) for name, values in zip(("cpus", "memory", "gpus"), zip(*rows)))
    return found


def of_lines(source, text):
    """Each line is a fact. Their order, and which tasks are reported together, depend on timing."""
    found = {}
    for line in text.splitlines():
        # Slurm adds the node's name if several nodes share a host.
        line = re.sub(r"slurmstepd-n\d+:", "slurmstepd:", line).rstrip()
        if not line or PROGRESS.search(line):
            continue
        if tasks := re.fullmatch(r"(.*) tasks? ([\d,-]+)(: .*)", line):
            found.update((f"{source} {tasks[1]} task {task}{tasks[3]}", "yes") for task in numbers(tasks[2]))
        else:
            found[f"{source} {line}"] = "yes"
    return found


def of_notes(text):
    found = {"signal " + line: "yes" for line in text.splitlines() if " got " in line}
    found.update(("step.exit", code) for code in re.findall(r"srun exited with (\d+)", text))
    return found


def of_reports(source, texts):
    reports = [dict(line.split("=", 1) for line in text.splitlines()) for text in texts]
    found = {}
    for name in sorted({name for report in reports for name in report}):
        values = [report.get(name, "-") for report in reports]
        if VOLATILE.fullmatch(name):
            values = ["set"]
        elif name == "SLURM_PRIO_PROCESS":  # The test itself may run under nice.
            values = [value if value == "-" else str(int(value) - os.nice(0)) for value in values]
        elif name in GPU_LISTS:
            values = [f"{len(numbers(value))}*" for value in values]
        found[f"{source}.{name}"] = values[0] if len(set(values)) == 1 else " ".join(values)
    return found


def of_accounting(lines):
    """The rows of a job's second run have the suffix #2."""
    found, run = {}, 0
    for line in lines:
        job, *values = line.split("|")
        step = job.partition(".")[2]
        run += not step
        name = (step or "job") + (f"#{run}" if run > 1 else "")
        found.update((f"sacct.{name}.{field}", value) for field, value in zip(ACCOUNTING[1:], values) if value)
    return found


def in_first_place(found, cluster_name):
    """Gives the nodes the names n1 and n2, and removes the numbers of the case and the job, and times."""
    def renumber(names):
        return re.sub(r"\d+", lambda number: str((int(number[0]) - 1) % 2 + 1), names[0])

    def clean(text):
        text = re.sub(r"\bn(\d+\b|\[[\d,-]+\])", renumber, text.replace(cluster_name, "testbed"))
        text = re.sub(r"\b(case|spare|rack|limits)\d+", r"\1", text)
        text = re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", "TIME", text)
        text = re.sub(r"(?<=\bdd)\[\d+\]", "[PID]", text)
        return re.sub(r"(?<!\d)77\d{4}(?!\d)", "JOB", text)

    return {clean(name): clean(value) for name, value in found.items()}
