"""What must hold of Muster's result in every case, whatever Slurm does. No rule or expected failure lifts it."""
import math
import re

NODE_CPUS, NODE_MIB, NODE_GPUS = 8, 1600, 4


def number(case, pattern, default=0):
    """The number behind PATTERN in the last setting that has it, so a partition's comes before the cluster's."""
    found = [match[1] for setting in case if (match := re.match(pattern + r"(\d+)", setting))]
    return int(found[-1]) if found else default


def amounts(facts, fact):
    return [int(amount.rstrip("*")) for amount in facts.get(fact, "").split() if amount != "-"]


def tres(text):
    return {name: float(count) * (1024 if unit == "G" else 1) for name, count, unit in re.findall(r"([^,=]+)=([\d.]+)([MG]?)", text)}


class Request:
    """The job's options and its partition's limits. With UPDATED, as the case's update leaves them."""

    def __init__(self, case, updated):
        case = case.without([] if updated else ["update:" + text for text in case.all("update")])
        if case.has("update:Partition"):
            case = case.without(["partition:" + text for text in case.all("partition")])
        self.case = case
        self.nodes = number(case, "(?:job:--nodes|update:NumNodes)=", 2 if case.has("job:--nodelist") else 0)
        self.tasks_per_node = number(case, "job:.*--ntasks-per-node=")
        self.tasks = number(case, "(?:job:.*--ntasks|update:NumTasks)=", max(self.nodes, 1) * max(self.tasks_per_node, 1))
        self.task_cpus = number(case, "(?:job:--cpus-per-task|update:CPUsPerTask)=", 1)
        self.gpu_cpus = 0 if self.task_cpus > 1 else number(case, "(?:partition:DefCpuPerGPU|job:--cpus-per-gpu)=")
        self.node_gpus = number(case, "(?:job:--gres=gpu|job:--gpus-per-node=a|update:Gres=gpu):")
        self.task_gpus, self.job_gpus = number(case, "job:--gpus-per-task="), number(case, "job:--gpus=")
        self.node_mib = number(case, "update:MinMemoryNode=") or (NODE_MIB if case.has("job:--mem=0") else number(case, "job:--mem="))
        self.cpu_mib = 0 if self.node_mib else number(case, "job:--mem-per-cpu=")
        self.gpu_mib = 0 if self.node_mib else number(case, "job:--mem-per-gpu=")
        self.is_exclusive = case.has("job:--exclusive|partition:OverSubscribe") or (case.has("filter:whole_nodes") and self.nodes > 1)
        self.max_cpus = number(case, "partition:MaxCPUsPerNode=", NODE_CPUS)
        self.max_node_mib = number(case, "partition:MaxMemPerNode=", NODE_MIB)
        self.max_cpu_mib = NODE_MIB if case.has("partition:MaxMemPerNode") else number(case, r"\w+:MaxMemPerCPU=", NODE_MIB)

    def fits_node(self, tasks, nodes):
        gpus = self.node_gpus or self.task_gpus * tasks or math.ceil(self.job_gpus / nodes)
        has_filter_cpus = self.case.has("filter:cpus_for_gpus") and not self.case.has("job:--(cpus-per|gpus-per-task)")
        cpus = NODE_CPUS if self.is_exclusive else max(tasks * self.task_cpus, gpus * (3 if has_filter_cpus else self.gpu_cpus))
        mib = self.node_mib or self.cpu_mib * cpus
        # The CPUs that memory needs are divided equally among the tasks.
        cpus = max(cpus, tasks * math.ceil(mib / self.max_cpu_mib / tasks), cpus * math.ceil(self.cpu_mib / self.max_cpu_mib))
        return cpus <= self.max_cpus and mib <= self.max_node_mib and gpus <= NODE_GPUS

    def fits(self):
        """On the two idle nodes of its case, where an even division needs the least of each."""
        counts = [nodes for nodes in ([self.nodes] if self.nodes else [1, 2]) if nodes <= self.tasks]
        return any(self.fits_node(math.ceil(self.tasks / nodes), nodes) for nodes in counts)


def of_allocation(request, facts):
    cpus, memory, gpus = (amounts(facts, "job." + name) for name in ("cpus", "memory", "gpus"))
    total = tres(facts["job.AllocTRES"])
    yield "the job has its nodes", len(cpus) == (request.nodes or len(cpus))
    yield "the job has the CPUs of its tasks", sum(cpus) >= request.tasks * request.task_cpus
    yield "the job has its GPUs", min(gpus) >= request.node_gpus and sum(gpus) >= max(request.job_gpus, request.tasks * request.task_gpus)
    yield "the job has its memory", min(memory) >= max(request.node_mib, 1) and sum(memory) >= max(
        request.cpu_mib * request.tasks * request.task_cpus, request.gpu_mib * sum(gpus))
    yield "the job stays within its nodes", max(cpus) <= NODE_CPUS and max(memory) <= NODE_MIB and max(gpus) <= NODE_GPUS
    yield "MaxCPUsPerNode holds", total["cpu"] <= request.max_cpus * len(cpus)
    if "job.MemPerTres" not in facts:
        yield "MaxMemPerNode holds", max(memory) <= request.max_node_mib
        yield "MaxMemPerCPU holds", request.is_exclusive or all(mib <= count * request.max_cpu_mib for mib, count in zip(memory, cpus))
    if not request.case.has("update:(QOS|Partition)"):
        for name, amount in (("cpu", total["cpu"]), ("gres/gpu", sum(gpus)), ("mem", max(memory)), ("billing", total.get("billing", 0))):
            yield f"the QOS limit of {name} holds", amount <= number(request.case, rf"qos:\w+={name}=", math.inf)
    yield "AllocTRES is the sum of the nodes", (total["node"], total["mem"], total.get("gres/gpu", 0)) == (
        len(cpus), sum(memory), sum(gpus))
    yield "sacct has the job's AllocTRES", tres(facts["sacct.job.AllocTRES"]) == total
    step = tres(facts.get("sacct.0.AllocTRES", ""))
    yield "the step stays within the job", all(step.get(name, 0) <= total.get(name, 0) for name in ("node", "mem", "gres/gpu"))


def of_processes(case, facts):
    memory, gpus = amounts(facts, "job.memory"), amounts(facts, "job.gpus")
    allowed = number(case, "cgroup:AllowedRAMSpace=", 100)
    if not case.has("command:"):
        limit = min(memory[0] * allowed // 100, NODE_MIB)
        yield "the script has the memory of its node", amounts(facts, "script.memory_limit") == [limit]
        yield "the script has the GPUs of its node", sum(amounts(facts, "script.CUDA_VISIBLE_DEVICES")) == gpus[0]
    if facts["step.outcome"] == "runs":
        yield "each task runs", amounts(facts, "task.SLURM_PROCID") == list(range(int(facts["task.SLURM_NTASKS"])))
        yield "the tasks know the job's nodes", facts["task.SLURM_JOB_NODELIST"] == facts["job.NodeList"]
        yield "no task has more memory than the job", max(amounts(facts, "task.memory_limit")) <= max(memory) * allowed // 100
        yield "no task has more GPUs than the job", max(amounts(facts, "task.CUDA_VISIBLE_DEVICES"), default=0) <= max(gpus)


def statements(case, slurm, facts):
    request = Request(case, updated=case.has("state:pending") and facts.get("event.exit") == "0")
    yield "nothing hangs that ends on Slurm", all(fact in slurm for fact in facts if fact.startswith("never."))
    if facts["outcome"] == "refused":
        yield "a refusal has a message and an exit code", facts["exit"] != "0" and any("error: " in fact for fact in facts)
        yield "a job that only Muster refuses does not fit", slurm["outcome"] == "refused" or not request.fits()
    if facts["outcome"] == "waits":
        yield "no job waits for idle nodes", facts["waiting.reason"] not in ("Resources", "Priority")
    if "job.cpus" in facts:
        yield from of_allocation(request, facts)
        yield from of_processes(case, facts)


def broken(case, slurm, muster):
    return [statement for statement, holds in statements(case, slurm, muster) if not holds]
