"""Every command and REST route that takes a job ID, with each form of ID, in each state of the job.

The jobs belong to alice. They run until the case releases a lock. In the output, the job's ID is JOB and any other is OTHER."""

HEAD = r'''nodes 2 Sockets=2 CoresPerSocket=16 ThreadsPerCore=1 RealMemory=8000 Gres=gpu:1
rest yes
conf AccountingStoreFlags=job_comment,job_script
conf KillWait=2
conf Epilog=/tmp/cluster/epilog
conf PartitionName=closed Nodes=ALL State=DOWN
slurm-conf SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,bf_interval=1,sched_interval=1
ci 13
timeout 60
file job
  #!/bin/sh
  [ "$SLURM_ARRAY_TASK_ID" = 0 ] || srun -Q ${SLURM_HET_SIZE:+--het-group=0,1} flock -s /tmp/work/lock true
file epilog
  #!/bin/sh
  [ ! -e /tmp/work/linger ] || flock -s /tmp/work/lock true
shell try() {
    local code text stream
    "$@" >stream1 2>stream2
    code=$?
    for stream in 1 2; do
      text=$(<stream$stream)
      text=${text//$J/JOB}
      [ -z "$text" ] || echo "${text//77[0-9][0-9][0-9][0-9]/OTHER}" >&$stream
    done
    return $code
  }
shell new() {
    local n
    JOBS=()
    for ((n = 0; n < $1; n++)); do JOBS+=($(as alice sbatch --parsable -o /dev/null -t 20 "${@:2}" /tmp/cluster/job)); done
  }
shell each() { for J in "${JOBS[@]}"; do eval "$1"; done; }
shell rows() { squeue -h -r -t all -j $J -o "$1" | sort; }
shell left() { try sorted squeue -h -r -j $J -o '%i %T'; }
shell steps() { wait_for prints "$1" sh -c "sacct -nP -j $J -o JobID,State | grep -c '[.].*|RUNNING'"; }
shell recorded() { wait_for prints "(($1)"$'\n?)+' sacct -nPX -j $J -o State; }
shell keys() {
    "${@:2}" >all
    local code=$?
    while read -r line; do fields "$1" <<<"$line" | grep . || echo "$line"; done <all | sort
    return $code
  }
shell sorted() { "$@" >all 2>errors; local code=$?; sort all; sort errors >&2; return $code; }
shell api() {
    rest "$1" "${2/+/%2B}" "(lambda r: ([(e['error_number'], e['error']) for e in r['errors']], $3))({'jobs': []} | r)" "${@:4}"
  }
shell step_in() { timeout -k 1 5 srun -Q -I2 --overlap --mem=0 --jobid "$1" printenv SLURM_JOB_ID; }
shell depend() { local new; new=$(sbatch --parsable -H -d "$1" --wrap true) && squeue -h -j $new -o %E; }
shell pids() { as root scontrol listpids "$1" n1 >all; local code=$?; awk '{ print $2, $3 }' all | sort -u; return $code; }
'''

ARRAY, HET = "-w n1 -a 1-3", "-w n1 : -w n2"
# name: (options of sbatch, the ID, number of steps while it runs)
FORMS = {
    "plain": ("-w n1", "$J", 2),
    "requeued": ("-w n1", "$J", 2),
    "array": (ARRAY, "$J", 6),
    "task": (ARRAY, "${J}_2", 6),
    "tasks": (ARRAY, "${J}_[1-2]", 6),
    "task-number": (ARRAY, "$(squeue -h -t all -j ${J}_1 -o %A)", 6),
    "het": (HET, "$J", 3),
    "leader": (HET, "$J+0", 3),
    "component": (HET, "$J+1", 3),
    "component-number": (HET, "$((J + 1))", 3),
}
# In a mixed array, task 0 has ended, task 1 runs, and the others wait.
STATES = ("pending", "held", "running", "suspended", "completing", "completed", "cancelled", "mixed")
WAITING, ENDED = ("pending", "held", "mixed"), ("completing", "completed", "cancelled")
# IDs that name nothing, beside a running job of the given form, if any.
WRONG = {
    "unknown": (None, "999"),
    "unknown-task": (None, "999_1"),
    "task-of-plain": ("plain", "${J}_1"),
    "absent-task": ("array", "${J}_9"),
    "absent-component": ("het", "$J+5"),
    "word": (None, "abc"),
}

READS = """sorted squeue -h -j @ -o '%i %T'
sorted squeue -h -r -t all -j @ -o '%i %T'
sorted squeue -h -s -j @ -o %i
sorted squeue -h --steps=@.0 -o %i
sorted squeue -h --only-job-state -j @
keys 'ArrayTaskId|HetJobOffset|JobState|Restarts' scontrol -o show job @
keys 'StepId|State' scontrol -o show step @
keys 'StepId|State' scontrol -o show step @.0
scontrol write batch_script @
scontrol notify @ hello
timeout 5 scontrol wait_job @
pids @
sorted sacct -nP -j @ -o JobID,State
sorted sacct -nPXD -j @ -o JobID,State
sorted sacct -nP -j @.0 -o JobID
sorted sstat -nP -j @ -o JobID
sorted sstat -nP -a -j @ -o JobID
sorted sstat -nP -j @.batch -o JobID
sprio -h -j @ -o %u
timeout -k 1 5 sattach --layout @.0
timeout -k 1 5 sbcast -f -j @ /etc/hosts /tmp/work/copy
step_in @
depend afterok:@
api GET job/@ 'sorted((j["array_task_id"]["number"], j["array_task_string"], j["job_state"]) for j in r["jobs"])'
api GET jobs/state?job_id=@ 'sorted((j["job_id"][6:], j["state"]) for j in r.get("jobs", []))'
api GET db/job/@ 'sorted((j["array"]["task_id"]["number"], j["state"]["current"]) for j in r.get("jobs", []))'
""".splitlines()
# These follow each other on one job.
CHANGES = """timeout 2 scancel -s 28 @
timeout 2 scancel -s 28 @.0
scontrol update JobId=@ Comment=new TimeLimit=10
rows '%i %k %l'
api POST job/@ 'None' '{"comment": "rest"}'
scontrol top @
scontrol release @
scontrol hold @
rows '%i %Q'
scontrol release @
scontrol uhold @
scontrol top @
scontrol resume @
scontrol suspend @
rows '%i %T'
scontrol resume @
scontrol requeue @
""".splitlines()
# Each of these has a job of its own.
ENDS = """sorted scancel -v @
sorted scancel -v -u alice @
scontrol requeuehold @
api DELETE job/@ 'None'
api DELETE jobs 'sorted((s["step_id"], s["error"]["code"]) for s in r.get("status", []))' '{"jobs": ["'@'"]}'
""".splitlines()
# The commands to which Slurm gives a list of tasks.
TAKE_LISTS = ("depend", "scancel", "update", "hold", "release", "resume", "suspend", "requeue", "rows", "DELETE jobs")


def exists(form, state):
    if state == "mixed":
        return FORMS[form][0] == ARRAY
    if form == "task-number":
        return state in ("running", "completed")
    if form in ("tasks", "leader", "component-number"):
        return state in ("pending", "running")
    if form in ("het", "component", "requeued"):
        return state not in ("held", "completing") and (form, state) != ("requeued", "suspended")
    return True


def applies(command, form, state):
    if form == "tasks" and ("@.0" in command or not any(word in command for word in TAKE_LISTS)):
        return False
    if "wait_job" in command:
        return state not in WAITING
    if "-s 28" in command:  # Slurm repeats a signal for 95 seconds while the job does not run.
        return state not in (*WAITING, "suspended")
    if "%Q" in command:  # Slurm stores a suspension as priority 0.
        return state != "suspended"
    return not (command.startswith("depend") and state in ENDED)  # Slurm looks at the dependency only later.


def prepare(form, state, count):
    """One command that brings COUNT jobs into STATE."""
    if not form:
        return "exec 9>lock; J=none"
    options, _, step_count = FORMS[form]
    waits = state in ("pending", "held", "cancelled")
    started = "steps %d" % step_count
    steps = []
    if form == "requeued":
        steps = [started + "; as root scontrol requeuehold $J", "wait_state $J PENDING; recorded 'REQUEUED|PENDING'",
                 "as root scontrol update JobId=$J StartTime=now+2" + (" Partition=closed" if waits else "")]
        steps += [] if state == "held" else ["as root scontrol release $J"]
    elif waits:
        options = ("-H " if state == "held" else "") + options.replace("-w", "-p closed -w")
    elif state == "mixed":
        options = options.replace("1-3", "0-3%1")
    steps += {
        "pending": ["wait_for prints '(PartitionDown.?)+' squeue -h -j $J -o %r" if form == "requeued" else "true", "recorded PENDING"],
        "held": ["recorded PENDING"],
        "cancelled": ["as alice scancel $J", "recorded 'CANCELLED.*'"],
        "running": [started, "recorded RUNNING"],
        "mixed": ["wait_acct ${J}_0; steps 2", "recorded 'COMPLETED|RUNNING|PENDING'"],
        "suspended": [started + "; as root scontrol suspend $J", "recorded SUSPENDED"],
        "completing": [started + "; touch linger; as alice scancel $J", "recorded 'CANCELLED.*'; steps 0"],
        "completed": [started, "flock -u 9", "wait_acct $J"],
    }[state]
    words = ["exec 9>lock; flock 9; new %d %s" % (count, options)] + ['each "%s"' % step.replace("$", "\\$") for step in steps]
    return "; ".join(words + (["sleep 3"] if state == "suspended" else []))  # Slurm takes 2 s to stop the processes.


def cases(name, form, state, job_id, reader="alice", changer="root"):
    def lines(commands):
        return ["try " + command.replace("@", job_id) for command in commands if applies(command, form, state)]

    # Without cgroups, Slurm cannot end a suspended job in time, and drains its node.
    last = "as root scontrol resume $J &>/dev/null; flock -u 9" if state == "suspended" else "flock -u 9"
    ends = [] if state == "suspended" else lines(ENDS)
    yield from ["== read-%s as %s" % (name, reader), prepare(form, state, 1), *lines(READS), last]
    if not form:
        yield from ["== change-%s as %s" % (name, changer), "J=none", *(line for line in lines(CHANGES) if "rows" not in line), *ends]
        return
    yield from ["== change-%s as %s" % (name, changer), prepare(form, state, 1 + len(ends)), "J=${JOBS[0]}", *lines(CHANGES)]
    for number, command in enumerate(ends, 1):
        yield "J=${JOBS[%d]}; %s" % (number, command)
    if ends and state not in ("completing", "mixed"):
        yield "wait_for prints '' squeue -h -t CG"
        yield from ("J=${JOBS[%d]}; left" % number for number in range(1, len(ends) + 1))
    yield last


def generate(_seed):
    lines = []
    for form, (_, job_id, _) in FORMS.items():
        for state in STATES:
            if exists(form, state):
                lines += cases("%s-%s" % (form, state), form, state, job_id)
    for name, (form, job_id) in WRONG.items():
        lines += cases(name, form, "running", job_id)
    for name, reader, changer in (("swapped", "root", "alice"), ("bob", "bob", "bob")):
        for form in ("plain", "task"):
            for state in ("pending", "running"):
                lines += cases("%s-%s-%s" % (form, state, name), form, state, FORMS[form][1], reader, changer)
    return HEAD + "\n".join(lines) + "\n"
