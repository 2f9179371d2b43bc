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
WHOLE_CASE_RULES = set()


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


def rule_for_whole_case(function):
    """The systems give the job different fates or sizes, so the rest of the case is not compared. The summary counts those apart."""
    WHOLE_CASE_RULES.add(function.__name__)
    return rule(function)


def differences(case, slurm, muster):
    """{fact: the name of the rule that explains it, or None}"""
    names = sorted(slurm.keys() | muster.keys())
    differing = [Difference(case, slurm, muster, fact) for fact in names if slurm.get(fact) != muster.get(fact)]
    return {d.fact: next((explains.__name__ for explains in RULES if explains(d)), None) for d in differing}


# Variables

@rule
def more_variables(d):
    return (d.only_muster(r"(script|task)\.SLURM_(JOB_(GROUP|COMMENT|GPUS)|UMASK|GPUS_PER_TASK|CPUS_PER_GPU)")
            or d.only_muster(r"script\.SLURM_JOB_(UID|GID|USER|START_TIME|END_TIME)") and d.has("command:salloc")
            or d.only_muster(r"(script|task)\.SLURM_MEM_PER_NODE") and d.has("job:--mem=0")
            or d.only_slurm(r"task\.SLURMD_TRES_BIND"))


@rule
def cpu_bind_variables(d):
    return d.only_slurm(r"task\.SLURM_CPU_BIND\w*")


@rule
def distribution_variable(d):
    return (d.about(r"task\.SLURM_DISTRIBUTION", "block -> cyclic") or d.only_muster(r"task\.SLURM_DISTRIBUTION") and d.has("command:srun")
            or d.about(r"task\.SLURM_JOB_GPUS", r"(\d\*) -> \1 .*") and len(set(d.muster["job.gpus"].split())) > 1)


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
    return d.has("partition:DefMemPerGPU") and d.only_muster(r"(job|waiting|updated)\.MinMemory(CPU|Node)") and (
        d.has("job:--mem(=|-per-cpu)|filter:default_memory") and d.fact.partition(".")[0] + ".MemPerTres" in d.slurm)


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
def first_node_is_vital(d):
    has_ended = d.changes("sacct.job.State", "RESIZING -> NODE_FAIL")
    return d.has("job:--no-kill", "command:", "down:") and has_ended and d.about(AFTER_THE_EVENT)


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
    return d.has("down:") and d.about(r"sacct\.\w+#2\.NodeList", "n1 -> n2")


# Requests

@rule
def running_job_qos(d):
    return d.has("update:QOS", "actor:root") and d.changes("event.exit", "1 -> 0") and d.about(r"event\..*|.*\.QOS")


@rule
def limit_of_new_qos(d):
    return d.has("update:QOS", "state:pending") and d.about(
        r"(updated|job)\.TimeLimit|sacct\.job\.Timelimit", "(UNLIMITED|01:00:00) -> 00:25:00")


@rule
def pending_size(d):
    return d.about(r"(held|waiting|updated)\.NumNodes", r"(\d) -> \1-\1")


def asks_for_no_memory(d):
    """Slurm's record then has the memory of the whole node, which it checks against the limits."""
    has_default = d.has("(cluster|partition):DefMemPer(CPU|Node)|filter:default_memory") and not d.has("job:--mem-per-gpu")
    return not d.has("job:--mem(=|-per-cpu)") and not has_default


@rule_for_whole_case
def memory_limit_as_default(d):
    if not d.has("(cluster|partition):MaxMemPer") or not asks_for_no_memory(d):
        return False
    stopped = d.slurm["outcome"] == "refused" or d.slurm.get("waiting.reason") in ("MaxMemPerLimit", "BadConstraints")
    counts = [stage + ".MinCPUsNode" for stage in ("job", "held", "waiting")]
    inflated = any(int(d.slurm[name]) > int(d.muster[name]) for name in counts if name in d.slurm and name in d.muster)
    return (stopped and d.muster["outcome"] != "refused") or inflated


@rule_for_whole_case
def all_memory_within_limit(d):
    return d.has("job:--mem=0", "partition:MaxMemPerNode") and d.muster["outcome"] != "refused" and (
        d.slurm.get("waiting.reason") == "MaxMemPerLimit" or d.slurm_says("Memory required by task") or d.slurm_says("QOSMaxMemoryPerNode"))


@rule_for_whole_case
def never_fits(d):
    return d.muster["outcome"] == "refused" and d.slurm.get("waiting.reason") in ("MaxMemPerLimit", "BadConstraints")


@rule_for_whole_case
def update_that_never_fits(d):
    can_never_run = d.slurm.get("waiting.reason") in ("MaxMemPerLimit", "BadConstraints")
    return d.has("update:", "state:pending") and can_never_run and d.changes("event.exit", ".* -> 1") and not d.about(r"held\..*")


@rule
def applied_update_succeeds(d):
    return d.slurm_says("event.output Requested partition configuration") and d.changes("event.exit", "1 -> 0") and d.about(r"event\..*")


@rule
def request_follows_update(d):
    follows_cpus = d.has("update:CPUsPerTask") and d.about(
        r"updated\.NumCPUs|(updated|job)\.(MinCPUsNode|TresPerTask)|(script|task)\.SLURM_(CPUS|TRES)_PER_TASK")
    return d.has("update:") and d.muster.get("event.exit") == "0" and (
        follows_cpus or d.about(r"(updated|job|waiting|sacct\.job)\.ReqTRES"))


@rule_for_whole_case
def all_memory_under_cpu_limit(d):
    if not d.has("job:--mem=0", "(cluster|partition):MaxMemPerCPU") or d.muster["outcome"] == "refused":
        return False
    return d.slurm_says("Requested node configuration") or d.slurm.get("waiting.reason") == "BadConstraints"


@rule_for_whole_case
def exclusive_with_cpus_per_gpu(d):
    """Slurm multiplies the CPUs of each GPU by all GPUs of the node."""
    is_exclusive = d.has("job:--exclusive|partition:OverSubscribe=EXCLUSIVE") and not d.has("partition:MaxCPUsPerNode")
    was_stopped = d.slurm_says("Requested node configuration") or d.slurm.get("waiting.reason") == "BadConstraints"
    return is_exclusive and d.has("filter:cpus_for_gpus") and was_stopped and d.muster["outcome"] != "refused"


@rule
def single_threads(d):
    if not d.has("nodes:smt", "cluster:SelectTypeParameters=CR_CPU") or d.has("job:--hint") or "job.cpus" not in d.muster:
        return False
    has_odd_count = any(int(count) % 2 for count in d.muster["job.cpus"].split() + d.muster.get("task.SLURM_CPUS_ON_NODE", "").split())
    return has_odd_count and d.about(RESOURCES)


@rule
def division(d):
    """The tasks, or the surplus of CPUs for their GPUs, are spread differently."""
    is_open = d.has("job:--ntasks=3|job:--nodes=2 --ntasks=4") and d.slurm.get("job.NumTasks") == d.muster.get("job.NumTasks")
    has_cpus_per_gpu = d.has("job:--cpus-per-gpu|partition:DefCpuPerGPU|filter:cpus_for_gpus")
    return is_open and has_cpus_per_gpu and d.changes("task.SLURMD_NODENAME", "n1.* -> n1.*") and d.about(RESOURCES)


@rule
def other_refusal(d):
    return d.slurm["outcome"] == d.muster["outcome"] == "refused" and d.about(r"terminal \w+: error: (?!filter).*")


@rule
def step_runs_if_it_fits(d):
    refusals = ("Invalid generic resource", "More processors requested", "are mutually exclusive", "also requires specifying the same gres",
                "Insufficient GRES")
    was_refused = d.slurm["outcome"] != "refused" and any(map(d.slurm_says, refusals))
    return was_refused and d.changes("step.outcome", ".* -> runs") and not d.about(r"(held|job|script)\..*")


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
