"""Reduces an observation to the facts that are compared: a flat dictionary of short texts."""
import re
from string import ascii_letters

# Variables that describe resources. A step has them once for each task.
VARIABLES = re.compile(r"SLURM_(NTASKS|NPROCS|NNODES|JOB_NUM_NODES|(JOB_|STEP_)?NODELIST|NODEID|LOCALID|GTIDS|(STEP_)?TASKS_PER_NODE"
                       r"|STEP_NUM_\w+|JOB_CPUS_PER_NODE|CPUS_(ON_NODE|PER_\w+)|MEM_PER_\w+|NTASKS_PER_(NODE|SOCKET|CORE|GPU)"
                       r"|THREADS_PER_CORE|OVERCOMMIT|DISTRIBUTION|DIST_PLANESIZE|HINT|GPUS(_\w+)?|(JOB|STEP)_GPUS|GPU_BIND"
                       r"|TRES_(BIND|PER_TASK)|NTASKS_PER_TRES|OOM_KILL_STEP)"
                       r"|SLURMD_NODENAME|CUDA_VISIBLE_DEVICES")
# The nodes, tasks, CPUs, memory and GPUs of the job, of the step and of each task, and which tasks share CPUs or GPUs.
RESOURCES = ("outcome", "exit", "job.nodes", "job.tasks", "job.cpus", "job.memory", "job.gpus", "sacct.job",
             "step.exit", "step.layout", "step.cpus", "step.gpus", "sacct.step")
# Progress reports, which depend on timing.
PROGRESS = re.compile(r"queued and waiting|has been allocated resources|(Pending|Granted|Relinquishing) job allocation|has been revoked"
                      r"|Waiting for resource configuration|are ready for job")


def numbers(ranges):
    """[0, 1, 2, 5] for "0-2,5"."""
    return [n for first, last in re.findall(r"(\d+)(?:-(\d+))?", ranges) for n in range(int(first), int(last or first) + 1)]


def messages(text):
    lines = [re.sub(r"^(sbatch|salloc|srun): ", "", line) for line in text.splitlines() if not PROGRESS.search(line)]
    lines = [re.sub(r"(job |StepId=)\d+", r"\1J", re.sub(r"^ *\d+: slurmstepd-\w+|(?<=for task )\d+", "task", line)) for line in lines]
    return " / ".join(dict.fromkeys(lines))


def per_item(values):
    return values[0] if len(set(values)) == 1 else " ".join(values)


def job_facts(show):
    nodes = {}
    for names, cpus, memory, gres in re.findall(r" Nodes=(\S+) CPU_IDs=(\S+) Mem=(\d+) GRES=(\S*)", show):
        gpus = numbers(",".join(re.findall(r"IDX:([^)]*)", gres)))
        nodes.update((node, (numbers(cpus), memory, gpus)) for node in numbers(names))
    rows = [nodes[node] for node in sorted(nodes)]
    return {"job.nodes": ",".join(map(str, sorted(nodes))), "job.tasks": re.search(r"NumTasks=(\S+)", show)[1],
            "job.cpus": " ".join(str(len(row[0])) for row in rows), "job.memory": " ".join(row[1] for row in rows),
            "job.gpus": " ".join(str(len(row[2])) for row in rows),
            "job.cpu_ids": " ".join(",".join(map(str, row[0])) for row in rows),
            "job.gpu_ids": " ".join(",".join(map(str, row[2])) or "-" for row in rows)}


def task_cpus(env):
    """The CPUs that a task is bound to; None if it may use all of its step's."""
    masks = env.get("SLURM_CPU_BIND_LIST", "").split(",")
    if env.get("SLURM_CPU_BIND_TYPE") != "mask_cpu:":
        return None
    mask = int(masks[int(env["SLURM_LOCALID"]) % len(masks)], 16)
    return [cpu for cpu in range(mask.bit_length()) if mask >> cpu & 1]


def pattern(nodes, sets):
    """How many items each task has, and which tasks share them: the items of each node become a, b, ... in order of appearance."""
    seen = {}
    return ["".join(sorted(ascii_letters[seen.setdefault(node, {}).setdefault(item, len(seen[node]))] for item in items)) or "-"
            for node, items in zip(nodes, sets)]


def step_facts(out, job_nodes):
    found = {}
    for task, name, value in re.findall(r"^ *(\d+): (\w+)=(.*)$", out, re.M):
        found.setdefault(int(task), {})[name] = value
    tasks = [found[task] for task in sorted(found)]
    if not tasks:
        return {}
    names = {name for env in tasks for name in env if VARIABLES.fullmatch(name)}
    facts = {"task." + name.removeprefix("SLURM_"): per_item([env.get(name, "-") for env in tasks]) for name in names}
    nodes = [job_nodes.index(numbers(env["SLURMD_NODENAME"])[0]) for env in tasks]
    cpus = [task_cpus(env) for env in tasks]
    facts["step.layout"] = "".join(map(str, nodes))
    facts["step.cpus"] = " ".join(pattern(nodes, [own or range(int(env["SLURM_CPUS_ON_NODE"])) for own, env in zip(cpus, tasks)]))
    facts["step.gpus"] = " ".join(pattern(nodes, [numbers(env.get("CUDA_VISIBLE_DEVICES", "")) for env in tasks]))
    facts["step.cpu_ids"] = per_item([",".join(map(str, own or ["all"])) for own in cpus])
    return facts


def accounting_facts(rows, has_other_step):
    facts = {}
    for row in rows:
        job, _, requested, tasks, tres = row.split("|")
        step = job.partition(".")[2]
        name = {"": "job", "batch": "batch", str(int(has_other_step)): "step"}.get(step, "beside")
        facts["sacct." + name] = f"{tasks} tasks {tres}" if step else tres
        if not step:
            facts["sacct.request"] = requested
    return facts


def facts_of(case, seen):
    if "waiting" in seen:
        _, _, nodes, cpus, *reason = seen["waiting"]
        return {"outcome": "waits", "waits.reason": " ".join(reason), "waits.nodes": nodes, "waits.cpus": cpus}
    if "show" not in seen:
        return {"outcome": "refused", "messages": messages(seen["submit"]["err"]), "exit": str(seen["submit"]["exit"])}
    facts = {"outcome": "runs", "messages": messages(seen["submit"]["err"]), "exit": str(seen["submit"]["exit"])}
    facts.update(job_facts(seen["show"]))
    if case.command == "srun":  # Slurm lists no GPUs for a job that has ended; the tasks and sacct report them.
        del facts["job.gpus"], facts["job.gpu_ids"]
    facts.update(("env." + name.removeprefix("SLURM_"), value) for name, value in seen.get("env", {}).items() if VARIABLES.fullmatch(name))
    step = seen.get("step", seen["submit"])
    if "step" in seen:
        facts.update({"step.exit": str(step["exit"]), "step.messages": messages(step["err"])})
    facts.update(step_facts(step["out"], numbers(facts["job.nodes"])))
    facts.update(accounting_facts(seen.get("sacct", []), seen.get("beside", False)))
    return {name: value for name, value in facts.items() if value}
