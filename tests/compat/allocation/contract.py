"""What the manuals promise of a job's allocation, checked without Slurm. No accepted difference may break it."""
import math
import re

from facts import numbers

HARDWARE = ("flat", "smt")
SOCKETS, CPUS, MEMORY, GPUS, DEFAULT_MEMORY_PER_CPU = 2, 8, 8000, 4, 100
# (CPUs, memory, GPUs) that are free on each node.
FREE = {"idle": {node: (CPUS, MEMORY, GPUS) for node in (1, 2, 3)}, "busy": {1: (2, 2000, 1), 2: (4, 4000, 2), 3: (CPUS, MEMORY, GPUS)}}


class Options:
    """o.ntasks is the number that --ntasks gives, or 0; "ntasks" in o tells whether it was given."""

    def __init__(self, words):
        self.values = {name[2:].replace("-", "_"): value for name, _, value in (word.partition("=") for word in words or ())}

    def __contains__(self, name):
        return name in self.values

    def __getattr__(self, name):
        count = re.search(r"(\d+)(G?)$", self.values.get(name, ""))
        return int(count[1]) * (1024 if count[2] else 1) if count else 0

    def any(self, *names):
        return any(name in self.values for name in names)

    @property
    def node_range(self):
        counts = numbers(self.values.get("nodes", "1-3"))
        return min(counts[0], self.ntasks or counts[0]), counts[-1]

    @property
    def node_gpus(self):
        return self.gres or self.gpus_per_node

    @property
    def has_gpus(self):
        return bool(self.node_gpus or self.gpus or self.gpus_per_task or self.gpus_per_socket)

    @property
    def one_thread(self):
        return "threads_per_core" in self or "hint" in self and not self.any("ntasks_per_core", "cpu_bind")


def integers(text):
    return [int(word) for word in text.split()]


def node_problems(o, nodes):
    named, (least, most) = set(numbers(o.values.get("nodelist", ""))), o.node_range
    if not least <= len(nodes) <= most:
        yield "the number of nodes is outside --nodes"
    if not (named <= set(nodes) or set(nodes) <= named and len(named) > min(most, o.ntasks or most)):
        yield "--nodelist is not met"
    if set(numbers(o.values.get("exclude", ""))) & set(nodes):
        yield "--exclude is not met"


def expected_tasks(o, nodes):
    if o.ntasks:
        return o.ntasks
    if o.gpus and (o.ntasks_per_gpu or o.gpus_per_task):
        return o.gpus * o.ntasks_per_gpu or o.gpus // o.gpus_per_task
    return nodes * (o.ntasks_per_node or (o.node_gpus // o.gpus_per_task if o.node_gpus and o.gpus_per_task else 1))


def gpu_problems(o, nodes, tasks, total):
    if "exclusive" in o:
        allowed = [GPUS * nodes]
    elif o.gpus_per_socket:
        allowed = range(o.gpus_per_socket * o.sockets_per_node * nodes, o.gpus_per_socket * SOCKETS * nodes + 1)
    else:
        allowed = [o.node_gpus * nodes or o.gpus or o.gpus_per_task * tasks]
    if total not in allowed:
        yield "the number of GPUs is wrong"


def cpu_problems(o, threads, cpus, tasks, gpus):
    usable = [count // threads if o.one_thread else count for count in cpus]
    each, places = o.cpus_per_task or 1, len(cpus) if "overcommit" in o else tasks
    if sum(count // each for count in usable) < places or ("ntasks" not in o and min(usable) < o.mincpus):
        yield "there are too few CPUs for the tasks"
    if "exclusive" in o:
        if cpus != [CPUS] * len(cpus):
            yield "an exclusive job lacks CPUs"
        return
    if sum(usable) < gpus * o.cpus_per_gpu:
        yield "there are too few CPUs for the GPUs"
    needs = [places * (max(each, threads) if o.any("ntasks_per_core", "ntasks_per_socket") else each), o.mincpus * len(cpus),
             gpus * o.cpus_per_gpu]
    # One node has the largest of the needs. Several may each be ruled by another one. Each is rounded up to cores.
    most = (max(needs) if len(cpus) == 1 else sum(needs)) + (0 if o.one_thread else threads - 1) * len(cpus)
    if sum(usable) > most:
        yield "there are more CPUs than the request needs"


def memory_problems(o, threads, cpus, memory, gpus):
    if "mem" in o:
        expected = (o.mem or MEMORY) * len(cpus)
    elif o.mem_per_gpu:
        expected = o.mem_per_gpu * gpus
    else:
        expected = (o.mem_per_cpu or DEFAULT_MEMORY_PER_CPU) * sum(cpus) // (threads if o.one_thread else 1)
    if sum(memory) != expected:
        yield "the memory is wrong"


def step_gpu_problems(o, facts):
    layout, own = facts["step.layout"], [gpus.strip("-") for gpus in facts["step.gpus"].split()]
    total = int((re.findall(r"gres/gpu=(\d+)", facts.get("sacct.step", "")) or [0])[0])
    binding = o.values.get("gpu_bind", "per_task" if o.gpus_per_task else "")
    wanted = o.node_gpus * len(set(layout)) or o.gpus_per_task * len(layout) or o.gpus
    if (wanted or o.any("gres", "gpus", "gpus_per_task")) and total != wanted and not o.gpus_per_socket:
        yield "the step has another number of GPUs"
    if wanted >= len(set(layout)) and not all(own):
        yield "a task sees no GPU"
    each = o.gpus_per_task if binding == "per_task" else 1 if binding not in ("", "none") else GPUS
    if max(map(len, own)) > each:
        yield "a task is not bound to its GPUs"


def step_problems(case, facts):
    """A step that ran has the tasks, nodes, CPUs and GPUs that its own options ask for."""
    o = Options(case.job if case.step is None else case.step)
    if "step.layout" not in facts:
        if case.step is None:
            yield "srun did not start in its own allocation"
        return
    layout, job = facts["step.layout"], Options(case.job)
    fills_job = case.step is None and ("cpus_per_task" not in o or o.any("ntasks_per_node", "gpus_per_task", "ntasks_per_gpu"))
    if len(layout) != (o.ntasks or (int(facts["job.tasks"]) if fills_job else len(layout))):
        yield "the step has another number of tasks"
    if "nodes" in o and not min(o.node_range[0], len(layout)) <= len(set(layout)) <= o.node_range[1]:
        yield "the step has another number of nodes"
    if "overcommit" not in o and "overcommit" not in job:
        if min(map(len, facts["step.cpus"].split())) < o.cpus_per_task and "cpu_bind" not in o:
            yield "a task has too few CPUs"
        if int((re.findall(r"cpu=(\d+)", facts.get("sacct.step", "")) or [0])[0]) < len(layout) * (o.cpus_per_task or 1):
            yield "the step has too few CPUs"
    yield from step_gpu_problems(o, facts)


def problems(case, facts):
    """Sentences about what is wrong with the FACTS of a job that ran."""
    o, threads = Options(case.job), 2 if case.hardware == "smt" else 1
    nodes, cpus, memory = numbers(facts["job.nodes"]), integers(facts["job.cpus"]), integers(facts["job.memory"])
    tasks, gpus = int(facts["job.tasks"]), int((re.findall(r"gres/gpu=(\d+)", facts["sacct.job"]) or [0])[0])
    found = [*node_problems(o, nodes), *gpu_problems(o, len(nodes), tasks, gpus), *cpu_problems(o, threads, cpus, tasks, gpus),
             *memory_problems(o, threads, cpus, memory, gpus), *step_problems(case, facts)]
    if tasks != max(expected_tasks(o, len(nodes)), 0 if o.ntasks else len(nodes)):
        found.append("the number of tasks is wrong")
    if o.ntasks_per_node and case.command != "srun" and len(nodes) < math.ceil(tasks / o.ntasks_per_node):
        found.append("--ntasks-per-node is exceeded")
    sockets = sum(len({cpu * SOCKETS // CPUS for cpu in numbers(ids)}) for ids in facts["job.cpu_ids"].split())
    if o.ntasks_per_socket and tasks > o.ntasks_per_socket * sockets and not o.any("overcommit", "gpus_per_socket"):
        found.append("--ntasks-per-socket is exceeded")
    for node, *taken in zip(nodes, cpus, memory, integers(facts.get("job.gpus", "0 0 0"))):
        if any(have > free for have, free in zip(taken, FREE[case.load][node])):
            found.append("a node gives more than it has free")
    return found
