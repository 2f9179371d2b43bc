"""The differences that are meant to stay. Each rule is named after its reason in tests/compat/differences/generated.txt.

A rule gets one differing fact, and returns whether it explains it."""
import re
from typing import NamedTuple

import space

ABSENT = "(absent)"
AFTER_THE_EVENT = r"event\..*|signal .*|terminal .*|exit|step\.exit|end\..*|sacct\..*"
# What follows from the CPUs that a job has on each node, and from where its tasks are.
RESOURCES = (r"(job|updated)\.(cpus|gpus|memory|Num(CPUs|Nodes)|NodeList|AllocTRES)|sacct\.[^.]*\.(AllocTRES|NodeList|NTasks)"
             r"|(script|task)\.(memory_limit|devices|CUDA\w+|SLURMD_NODENAME|SLURM_(\w*(NODES|NODELIST|(CPUS|TASKS)_PER_NODE|_ON_NODE"
             r"|_GPUS)|GTIDS|LOCALID|NODEID|TOPOLOGY_ADDR))|terminal \w+: error: (n\d: task .*|Node failure on n\d)")
RULES = []
CAUSES = []


class Difference(NamedTuple):
    case: space.Case
    slurm: dict
    muster: dict
    fact: str

    @property
    def change(self):
        return f"{self.slurm.get(self.fact, ABSENT)} -> {self.muster.get(self.fact, ABSENT)}"

    def about(self, facts, change=".*"):
        return bool(re.fullmatch(facts, self.fact) and re.fullmatch(change, self.change))

    def only_slurm(self, facts):
        return self.fact not in self.muster and self.about(facts)

    def only_muster(self, facts):
        return self.fact not in self.slurm and self.about(facts)

    def other(self, fact):
        return self._replace(fact=fact)

    def changes(self, fact, change):
        """Whether another fact of the case differs in this way."""
        return self.slurm.get(fact) != self.muster.get(fact) and bool(re.fullmatch(change, self.other(fact).change))

    def slurm_says(self, text):
        return any(text in fact for fact in self.slurm)

    def muster_says(self, text):
        return any(text in fact for fact in self.muster)

    def has(self, *patterns):
        return all(self.case.has(pattern) for pattern in patterns)


def rule(function):
    RULES.append(function)
    return function


def cause(function):
    """Says why the systems give a job different fates or sizes. That explains no fact: it only labels the case in expected.txt."""
    CAUSES.append(function)
    return function


def causes(case, slurm, muster, facts):
    return [applies.__name__ for applies in CAUSES if any(applies(Difference(case, slurm, muster, fact)) for fact in facts)]


def comparable(slurm, muster):
    """The names of the facts. If only one system reached a stage, `outcome` or `step.outcome` differs, and stands for the record of
    Slurm and for the variables. What Muster's job held there is still compared."""
    names = sorted(slurm.keys() | muster.keys())
    if all(slurm.get(fact) == muster.get(fact) for fact in ("outcome", "step.outcome")):
        return names
    for stage in ("held.", "updated.", "waiting.", "job.", "script.", "task.", "end.", "sacct."):
        if not any(fact.startswith(stage) for fact in muster):
            names = [fact for fact in names if not fact.startswith(stage)]
        elif not any(fact.startswith(stage) for fact in slurm):
            names = [fact for fact in names if not fact.startswith(stage + "SLURM")]
    return names


def differences(case, slurm, muster):
    """{fact: the name of the rule that explains it, or None}"""
    differing = [Difference(case, slurm, muster, fact) for fact in comparable(slurm, muster) if slurm.get(fact) != muster.get(fact)]
    return {d.fact: next((explains.__name__ for explains in RULES if explains(d)), None) for d in differing}


# Variables

@rule
def more_variables(d):
    return (d.only_muster(r"(script|task)\.SLURM_(JOB_(GROUP|COMMENT|SLUID|EXCLUSIVE|OVERSUBSCRIBE)|UMASK|GPUS_PER_TASK|CPUS_PER_GPU)")
            or d.only_muster(r"script\.SLURM_JOB_(UID|GID|USER|START_TIME|END_TIME)") and d.has("command:salloc")
            or d.only_muster(r"(script|task)\.SLURM_MEM_PER_NODE") and d.has("job:--mem=0")
            or d.only_slurm(r"task\.SLURMD_TRES_BIND"))


@rule
def cpu_bind_variables(d):
    return d.only_slurm(r"task\.SLURM_CPU_BIND\w*")


@rule
def binding_of_own_gpus(d):
    return d.has("job:--gpus-per-task", "step:--(gres|gpus)") and (
        d.only_slurm(r"task\.SLURM_TRES_BIND") or d.about(r"task\.SLURM_TRES_PER_TASK", r"(cpu=\d+),gres/gpu=1 -> \1"))


@rule
def step_devices(d):
    return d.about(r"task\.devices") and d.has("cgroup:ConstrainDevices", "job:--gpus-per-task") and d.change.startswith("1 ->")


# Records

@rule
def exit_codes_above_128(d):
    codes = re.fullmatch(r"(\d+):0 -> (\d+):0", d.change)
    return d.about(r"sacct\..*\.ExitCode") and codes and int(codes[1]) + 128 == int(codes[2])


@rule
def exit_code_of_ended_job(d):
    state = d.slurm.get("sacct.job.State")
    return (state == "REQUEUED" and d.about(r"(sacct\.job|end)\.ExitCode", r"0:0 -> (1|143|137):0")
            or state == "PREEMPTED" and d.has("grace:") and d.about(r"end\.ExitCode", r"0:(0|15) -> (0:15|0:0|143:0)"))


@rule
def reason_of_finished_job(d):
    return d.about(r"end\.Reason", r"(JobHeld(User|Admin)|PartitionConfig) -> None") and d.slurm.get("end.JobState") == "COMPLETED"


@rule
def memory_beside_gpu_default(d):
    if d.has("job:--mem-per-gpu", "update:MinMemoryNode", "state:pending") and d.slurm.get("job.memory") == d.muster.get("job.memory"):
        return d.about(r"(job|waiting|updated)\.(MemPerTres|MinMemoryNode)") or d.only_slurm(r"script\.SLURM_MEM_PER_GPU")
    return d.has("partition:DefMemPerGPU") and d.only_muster(r"(job|waiting|updated)\.MinMemory(CPU|Node)") and (
        d.has("job:--mem(=|-per-cpu)|filter:default_memory|update:MinMemoryNode") and d.fact.partition(".")[0] + ".MemPerTres" in d.slurm)


@rule
def code_of_failed_task(d):
    return (d.about(r"sacct\.0\.ExitCode|end\.DerivedExitCode", r"0:(9|15) -> 3:0")
            or d.about(r"sacct\.0\.State", "CANCELLED.* -> FAILED") and d.changes("sacct.0.ExitCode", "0:(9|15) -> 3:0"))


@rule
def derived_code_of_last_run(d):
    return d.about(r"end\.DerivedExitCode", r"0:\d+ -> 0:0") and d.slurm.get("end.Restarts") == "1"


# Ends of steps

@rule
def explanations(d):
    return d.only_muster(r"terminal (srun: error: dd\[PID\] .*was killed by the OOM killer|.*ITS GRACE TIME HAS BEGUN.*)")


@rule
def late_notices(d):
    return d.about(r"terminal (srun: Force Terminated JobId=JOB|salloc: Job allocation JOB has been revoked\.)")


@rule
def forwarded_sigterm(d):
    return d.has("kill:TERM") and d.slurm_says("forcing job termination") and ended_by_sigterm_instead(d)


@rule
def suspended_job_gets_sigterm(d):
    return d.has("state:suspended", "scancel:(--signal=KILL )?JOB$|scontrol:requeue") and not d.has("actor:bob") and (
        ended_by_sigterm_instead(d) or d.only_muster("signal script got TERM|step.exit"))


def ended_by_sigterm_instead(d):
    """What follows where Slurm sends SIGKILL, and Muster SIGTERM."""
    return (d.about(r"exit|step\.exit|end\.(Reason|\w*ExitCode)|sacct\..*\.ExitCode", r".*\b(9|137)\b.* -> (.*\b(15|143)\b.*|0:0)")
            or d.about(r"sacct\.(0|batch)\.State", r"CANCELLED.* -> (CANCELLED|FAILED)")
            or d.only_slurm(r"terminal .*(: Killed|forcing job termination)") or d.only_muster(r"terminal .*: Terminated")
            or d.about(r"terminal .*(CANCELLED AT|Job step aborted|Terminat(ing|ed) StepId).*"))


@rule
def signals_to_suspended_jobs(d):
    if not d.has("state:suspended"):
        return False
    if d.has("scontrol:notify"):
        return d.about(r"event\..*|terminal .*hello")
    return d.changes("event.exit", "no answer -> 0") and d.about(AFTER_THE_EVENT)


@rule
def signals_to_held_jobs(d):
    return d.has("state:pending") and d.changes("event.exit", "no answer -> 1") and d.about(r"event\..*")


@rule
def full_signal_without_script(d):
    return d.has("command:", "scancel:--signal=USR1 --full") and (d.only_slurm("never.signal arrives") or d.only_muster(r"signal task.*"))


@rule
def true_canceller(d):
    return d.has("actor:root") and d.about(r"sacct\.0\.State", "CANCELLED by 2001 -> CANCELLED by 0")


@rule
def exit_code_after_node_failure(d):
    return d.slurm.get("sacct.job.State") == "NODE_FAIL" and d.about(r"(sacct\.job|end)\.ExitCode", "(1:0|0:1) -> (0:0|1:0|143:0)")


@rule
def node_that_is_set_down(d):
    """Slurm stops listening to the node at once."""
    if not d.slurm_says("Node failure on"):
        return False
    return (d.about(r"terminal .*(: Terminated|: Killed|STEP JOB.0 ON|Job step aborted|Terminat(ing|ed) StepId).*")
            or d.about(r"end\.(DerivedExitCode|ExitCode|Reason)|sacct\.job#2\.ExitCode", r".*\b(9|126)\b.* -> .*")
            or d.only_muster(r"sacct\.(0|batch|extern)\.ExitCode")
            or d.about(r"sacct\.(batch|extern)\.State", "CANCELLED -> (FAILED|COMPLETED)"))


@rule
def steps_of_resized_job(d):
    return d.slurm.get("sacct.job.State") == d.muster.get("sacct.job.State") == "RESIZING" and d.about(
        r"sacct\.((0|batch|extern)(#2)?\..*|job#2\.ReqTRES)")


@rule
def result_lost_with_first_node(d):
    return d.has("job:--no-kill", "command:", "down:first") and d.about(r"end\.DerivedExitCode", "0:15 -> 0:0")


@rule
def job_without_its_script(d):
    hangs = d.slurm.get("end.JobState") == "RUNNING" and d.slurm.get("sacct.batch.State") == "CANCELLED"
    has_failed = d.changes("sacct.job.State", "RESIZING -> NODE_FAIL")
    return d.has("job:--no-kill", "down:first") and hangs and has_failed and (d.about(AFTER_THE_EVENT) or d.only_slurm(r"never\..*"))


@rule
def limit_of_requeued_run(d):
    return d.has("state:(completing|finished)", "scontrol:requeue") and d.about(r"sacct\.job\.Timelimit", "Partition_Limit -> .*")


@rule
def true_oom_victim(d):
    """Slurm has one line for all tasks of the node."""
    nodes = [found[1] for fact in d.slurm if (found := re.fullmatch(r"terminal srun: error: (n\d): task \d+: Out Of Memory", fact))]
    if not nodes or not d.muster_says(": Out Of Memory"):
        return False
    return d.about(r"terminal .*: Out Of Memory") or d.only_muster(
        rf"terminal srun: (error: {nodes[0]}: task \d+: (Terminated|Killed)|Force Terminated StepId.*)")


@rule
def restart_at_once(d):
    return d.has("down:|happens:preemption") and d.about(r"sacct\.\w+#2\.NodeList", "n1 -> n2")


# Requests

@rule
def running_job_qos(d):
    has_started = d.has("update:QOS", "actor:root") and not d.has("state:pending")
    return has_started and d.changes("event.exit", "1 -> 0") and d.about(r"event\..*|.*\.QOS")


@rule
def qos_after_account_is_barred(d):
    was_refused = d.slurm_says("event.output Invalid account") and d.changes("event.exit", "1 -> 0")
    return d.has("update:QOS", "meanwhile:AllowAccounts") and was_refused and d.about(r"event\..*|.*[._]QOS")


@rule
def limit_of_new_qos(d):
    return d.has("update:QOS", "state:pending") and d.about(
        r"(updated|waiting|job)\.TimeLimit|sacct\.job\.Timelimit", "(UNLIMITED|Partition_Limit|01:00:00|00:40:00) -> 00:25:00")


@rule
def pending_size(d):
    needs_two = d.about(r"(held|updated)\.NumNodes", "1 -> 2") and d.has("job:--hint") and d.slurm.get("job.NumNodes") == "2"
    return needs_two or d.about(r"(held|waiting|updated)\.NumNodes", r"(\d) -> \1-\1")


def asks_for_no_memory(d):
    """Slurm's record then has the memory of the whole node, which it checks against the limits."""
    has_default = d.has("(cluster|partition):DefMemPer(CPU|Node)|filter:default_memory") and not d.has("job:--mem-per-gpu")
    has_gpu_default = d.has("partition:DefMemPerGPU", "cluster:DefMemPerNode") and not d.has("filter:default_memory")
    return not d.has("job:--mem(=|-per-cpu)") and (has_gpu_default or not has_default)


def most(facts, field):
    return max((int(facts.get(f"{stage}.{field}", 0)) for stage in ("held", "updated", "waiting", "job")))


@cause
def default_memory_does_not_fit(d):
    if not d.has("(cluster|partition):MaxMemPer") or not asks_for_no_memory(d):
        return False
    if d.has("update:MinMemoryNode") and d.changes("held.MinMemoryNode", "0 -> 1000M") and d.about(r"held\.(MinMemoryNode|ReqTRES)"):
        return True
    stopped = d.slurm["outcome"] == "refused" or d.slurm.get("waiting.reason") in ("MaxMemPerLimit", "BadConstraints")
    return stopped and d.muster["outcome"] != "refused"


@cause
def never_fits(d):
    if d.muster["outcome"] != "refused" or not d.has("partition:MaxMemPerNode"):
        return False
    return d.slurm.get("waiting.reason") == "MaxMemPerLimit" or (d.has("state:pending") and "held.JobState" in d.slurm)


def amounts(facts, fact):
    return [int(amount) for amount in facts.get(fact, "").split()]


@cause
def memory_limits_bind_every_node(d):
    if d.has("partition:MaxMemPerNode=1000", "job:--mem-per-cpu") and d.changes("job.memory", ".*"):
        return max(amounts(d.slurm, "job.memory"), default=0) > 1000 >= max(amounts(d.muster, "job.memory"), default=0)
    if not d.has("(cluster|partition):MaxMemPerCPU", "job:--mem=0") or d.slurm.get("job.cpus") == d.muster.get("job.cpus"):
        return False
    limit = 150 if d.has("partition:MaxMemPerCPU") else 250
    return any(memory > cpus * limit for memory, cpus in zip(amounts(d.slurm, "job.memory"), amounts(d.slurm, "job.cpus")))


@cause
def too_few_cpus_for_memory(d):
    can_never_run = d.slurm.get("waiting.reason") == "Resources" and int(d.slurm["waiting.MinCPUsNode"]) > 6
    return d.has("partition:MaxCPUsPerNode=6", "(cluster|partition):MaxMemPerCPU") and can_never_run and d.muster["outcome"] == "refused"


@cause
def memory_of_usable_threads(d):
    has_idle_threads = d.has("nodes:smt", "job:--hint", "job:--mem-per-cpu=200", "partition:MaxMemPerNode")
    return has_idle_threads and d.slurm.get("waiting.reason") == "MaxMemPerLimit" and set(d.muster.get("job.memory", "").split()) == {"800"}


@cause
def update_that_never_fits(d):
    can_never_run = d.slurm.get("waiting.reason") in ("MaxMemPerLimit", "BadConstraints")
    return d.has("update:", "state:pending") and can_never_run and d.changes("event.exit", ".* -> 1") and not d.about(r"held\..*")


@rule
def applied_update_succeeds(d):
    return d.slurm_says("event.output Requested partition configuration") and d.changes("event.exit", "1 -> 0") and d.about(r"event\..*")


@rule
def request_follows_update(d):
    follows_cpus = d.has("update:CPUsPerTask") and d.about(
        r"updated\.CPUs/Task|(updated|waiting|job)\.(MinCPUsNode|TresPerTask)")
    follows_gpus = d.has("update:Gres", "job:--gpus-per-task") and d.about(r"updated\.Num(CPUs|Tasks)|(script|task)\.SLURM_NTASKS_PER_NODE")
    return d.has("update:") and d.muster.get("event.exit") == "0" and (
        follows_cpus or follows_gpus or d.about(r"(updated|job|waiting|sacct\.job)\.ReqTRES"))


@rule
def pending_cpus(d):
    """Slurm's NumCPUs contradicts the rest of its record."""
    stage = d.fact.partition(".")[0]
    if not d.about(r"(held|updated|waiting)\.NumCPUs", r"\d+ -> \d+") or d.slurm[stage + ".AllocTRES"] != "(null)":
        return False
    if not d.slurm[stage + ".NumTasks"].isdigit():
        return False
    gpus = re.search(r"gres/gpu=(\d+)", d.muster[stage + ".ReqTRES"])
    each = re.fullmatch(r"gres/gpu:(\d+)", d.slurm.get(stage + ".CpusPerTres", ""))
    for_tasks = int(d.slurm[stage + ".NumTasks"]) * int(d.slurm[stage + ".CPUs/Task"])
    return int(d.muster[d.fact]) == max(for_tasks, int(gpus[1]) * int(each[1]) if gpus and each else 0)


@rule
def counts_of_cancelled_job(d):
    was_cancelled = d.has("state:finished") and d.slurm["outcome"] == "waits" and d.slurm.get("updated.NumTasks") == "N/A"
    return was_cancelled and d.about(r"updated\.Num(CPUs|Tasks)") and d.muster[d.fact] == d.muster.get(d.fact.replace("updated", "waiting"))


def lacks_cpus_for_tasks(facts, stage):
    cpus, tasks, each = (int(facts.get(f"{stage}.{field}", "0").replace("N/A", "0")) for field in ("NumCPUs", "NumTasks", "CPUs/Task"))
    return cpus < tasks * each


@cause
def cpus_for_every_task(d):
    if d.changes("job.CPUs/Task", "1 -> 2") and d.has("job:--cpus-per-task=2|update:CPUsPerTask", "(cluster|partition):MaxMemPerCPU"):
        return True
    has_other_result = d.slurm["outcome"] != d.muster["outcome"] or d.slurm.get("job.cpus") != d.muster.get("job.cpus")
    return d.has("update:(CPUsPerTask|NumTasks)") and lacks_cpus_for_tasks(d.slurm, "updated") and has_other_result


@cause
def added_cpus_beside_gpus(d):
    """Slurm waits on idle nodes, or refuses without saying that a node has too few CPUs."""
    if not d.has("(cluster|partition):MaxMemPerCPU", "job:--(gres|gpus)") or d.has("partition:MaxCPUsPerNode"):
        return False
    asked = 2 if d.has("job:--cpus-per-task") else 1
    has_added_cpus = most(d.muster, "CPUs/Task") > asked or (most(d.muster, "MinCPUsNode") > asked and not d.has("job:.*-per-node=2"))
    was_refused = d.slurm_says("Requested node configuration") and not d.slurm_says("CPU count per node")
    waits = d.slurm.get("waiting.reason") in ("Resources", "BadConstraints")
    can_run = d.muster["outcome"] != "refused" and d.muster.get("waiting.reason") not in ("Resources", "BadConstraints")
    return has_added_cpus and (was_refused or waits) and can_run


@cause
def tasks_follow_node_count(d):
    return d.has("job:--nodes=2$", "job:--cpus-per-task", "job:--gpus-per-task") and d.slurm_says("used without either") and (
        d.muster["outcome"] != "refused")


@rule
def defaults_of_waiting_job(d):
    return d.slurm.get("waiting.reason") == "BadConstraints" and d.only_muster(r"(waiting|updated)\.(Mem|Cpus)PerTres")


@rule
def unlimited_stays_unlimited(d):
    return d.about(r"(job|updated)\.TimeLimit|sacct\.job(#2)?\.Timelimit", "365-00:00:00 -> UNLIMITED")


@rule
def single_threads(d):
    if not d.has("nodes:smt", "cluster:SelectTypeParameters=CR_CPU") or d.has("job:--hint") or "job.cpus" not in d.muster:
        return False
    has_odd_count = any(int(count) % 2 for count in d.muster["job.cpus"].split() + d.muster.get("task.SLURM_CPUS_ON_NODE", "").split())
    has_fewer_tasks = d.changes("task.SLURM_NTASKS", ".*") and not d.has("job:.*--ntasks|step:.*--ntasks")
    return has_odd_count and (d.about(RESOURCES) or has_fewer_tasks and d.about(r"task\.SLURM_(\w*TASKS|NPROCS|PROCID)|.*task \d.*"))


@rule
def division(d):
    """The tasks, or the surplus of CPUs for their GPUs, are spread differently."""
    if d.about(r"script\.SLURM_TASKS_PER_NODE", r"2\(x2\) -> 3,1") and has_cpus_per_gpu(d) and d.slurm.get("job.cpus") == "6 6":
        return True
    is_open = d.has("job:--ntasks=3|job:--nodes=2 --ntasks=4") and d.slurm.get("job.NumTasks") == d.muster.get("job.NumTasks")
    return is_open and has_cpus_per_gpu(d) and d.changes("task.SLURMD_NODENAME", "n1.* -> n1.*") and d.about(RESOURCES)


def has_cpus_per_gpu(d):
    return d.has("job:--cpus-per-gpu|partition:DefCpuPerGPU|filter:cpus_for_gpus")


@cause
def tasks_beyond_cpus_of_gpus(d):
    """Slurm gives a node only the tasks for which its GPU has CPUs, unless --nodes is given."""
    if not has_cpus_per_gpu(d) or not d.has("job:--ntasks=3", "job:--gres=gpu:1") or d.muster["outcome"] == "refused":
        return False
    needs_more = d.slurm_says("Requested node configuration") or d.slurm.get("waiting.reason", "").startswith("QOS")
    return (needs_more and d.slurm["outcome"] != d.muster["outcome"]) or d.changes("job.NumNodes", "2 -> 1")


@rule
def surplus_cpus(d):
    has_surplus = d.changes("job.cpus", "6 6 -> (6 2|4 4)") and d.slurm["job.gpus"] == "3 1"
    return d.has("partition:DefCpuPerGPU=2|job:--cpus-per-gpu=2", "job:--gpus-per-task=1") and has_surplus and d.about(RESOURCES)


@cause
def refused_update_changes_nothing(d):
    was_refused = d.slurm.get("event.exit") == d.muster.get("event.exit") == "1"
    return was_refused and d.changes("updated.TresPerNode", r".*gpu:2 -> .*") and not d.about(r"held\..*|event\..*")


@rule
def other_obstacle(d):
    """A held job escapes the check at its submission. What it would have been given does not matter, because it never starts."""
    is_exclusive = d.has("partition:MaxCPUsPerNode", "job:--exclusive|partition:OverSubscribe=EXCLUSIVE|filter:whole_nodes")
    if not is_exclusive or not d.changes("waiting.reason", "(QOSMaxMemoryPerNode|PartitionConfig) -> BadConstraints"):
        return False
    warns_at_release = d.fact.startswith("event.failed scontrol release") and d.fact not in d.muster
    return warns_at_release or d.about(r"waiting\.reason|end\.Reason|(updated|waiting)\.(CPUs/Task|MinCPUsNode|NumCPUs)")


@rule
def other_refusal(d):
    if d.slurm.get("step.outcome") == d.muster.get("step.outcome") == "fails" and d.has("step:--mem-per-cpu"):
        return d.only_slurm("terminal .*More processors requested.*") or d.only_muster("terminal .*Memory required by task.*")
    return d.slurm["outcome"] == d.muster["outcome"] == "refused" and d.about(r"terminal \w+: error: (?!filter).*")


@cause
def step_that_never_fits(d):
    return "never.step starts" in d.slurm and d.muster_says("Memory required by task") and not d.about(r"(held|job|script)\..*")


@rule
def cpus_of_step_as_recorded(d):
    return d.has("job:--cpus-per-gpu", "job:--gpus(-per-task|=)", "step:--gpus-per-node") and d.about(r"task\.SLURM_CPUS_ON_NODE") and (
        d.slurm.get("sacct.0.AllocTRES") == d.muster.get("sacct.0.AllocTRES"))


@rule
def tasks_follow_their_cpus(d):
    is_crowded = d.slurm.get("task.SLURM_JOB_CPUS_PER_NODE") == "3,1" and d.changes("task.SLURM_STEP_TASKS_PER_NODE", "1,3 -> 3,1")
    return is_crowded and d.about(r"task\..*|terminal .*") and d.about(RESOURCES)


@rule
def memory_for_every_thread(d):
    has_whole_cores = d.has("nodes:smt", "cluster:SelectTypeParameters=CR_CPU", "job:--hint")
    if not has_whole_cores or not d.about(r"task\.memory_limit|sacct\.0\.AllocTRES"):
        return False
    amounts = re.fullmatch(r"(.*mem=)(\d+)(M.*) -> \1(\d+)\3", d.other("sacct.0.AllocTRES").change)
    return bool(amounts) and int(amounts[2]) < int(amounts[4])


@cause
def step_runs_if_it_fits(d):
    refusals = ("Invalid generic resource", "More processors requested", "are mutually exclusive", "also requires specifying the same gres",
                "Insufficient GRES", "Unable to create step for job JOB: Unspecified error")
    lacks_own_memory = d.slurm_says("Memory required by task") and not d.has("step:--mem")
    was_refused = d.slurm["outcome"] != "refused" and (any(map(d.slurm_says, refusals)) or lacks_own_memory)
    # The job of an srun ends with its step, and so before its record is read.
    compared = r"(held|job|script)\..*" if "job.JobState" in d.slurm else r"(held|script)\..*"
    return was_refused and d.changes("step.outcome", ".* -> runs") and not d.about(compared)


@rule
def step_keeps_requested_memory(d):
    has_added_cpus = d.has("command:srun", "job:--cpus-per-task=2", "job:--mem-per-cpu=200", "partition:MaxMemPerCPU")
    return has_added_cpus and d.changes("task.SLURM_CPUS_PER_TASK", "2 -> 4") and d.about(
        r"task\.(SLURM_CPUS_(ON_NODE|PER_TASK)|memory_limit)|sacct\.0\.AllocTRES")


@rule
def step_memory_within_job(d):
    if not d.has("step:--mem-per-cpu") or not d.about(r"sacct\.0\.AllocTRES", r"(.*mem=)\d+(M.*) -> \1\d+\2"):
        return False
    in_slurm, in_muster = map(int, re.findall(r"mem=(\d+)", d.change))
    return in_slurm > in_muster == sum(map(int, d.muster["job.memory"].split()))


@rule
def step_without_gpus(d):
    keeps_gpus = d.has("step:--gres=none") and d.changes("task.CUDA_VISIBLE_DEVICES", r".* -> \(absent\)")
    return keeps_gpus and d.about(r"task\.(CUDA\w+|SLURM_(\w*GPUS\w*|CPUS_ON_NODE)|devices|memory_limit)|sacct\.0\.AllocTRES")


@rule
def binding_warnings(d):
    return d.only_slurm(r"terminal .*(Bind request gres/gpu:per_task:1 does not specify|Not enough gres to bind).*")
