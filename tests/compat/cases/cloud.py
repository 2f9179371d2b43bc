"""Each command on a node in each power state, and on a job that waits for its node to boot."""

HEADER = r"""nodes 1
timeout 200
conf SuspendProgram=/bin/true
conf ResumeProgram=/bin/true
conf SuspendTime=3600
conf SuspendTimeout=3000
conf ResumeTimeout=3000
conf SuspendRate=0
conf ResumeRate=0
conf RebootProgram=/bin/true
conf ReturnToService=1
conf MaxNodeCount=300
muster-conf SlurmctldParameters=cloud_dns
slurm-conf SlurmctldParameters=cloud_dns,power_save_interval=1
conf NodeName=c[1-200] NodeAddr=127.0.0.1 Port=[7101-7300] CPUs=2 RealMemory=1000 State=CLOUD
shell state() { echo $(scontrol show node $1 | fields State) $(sinfo -h -n $1 -o '%t [%E]') $(squeue -h -t all -n $1 -o %T); }
shell all_are() { wait_for prints "$2" sinfo -h -n $1 -o %t; }
# Powers a spare node up and down. By then the requests before it have been acted on.
shell settle() { scontrol update nodename=$1 state=power_up; all_are $1 'idle#'
  scontrol update nodename=$1 state=power_down_force; all_are $1 'idle%'; }
"""
NODE_COMMANDS = ["scontrol update nodename=$N state=" + words for words in (
    "power_up", "power_down", "power_down_asap", "power_down_force", "power_down reason=why", "drain reason=why", "down reason=why",
    "fail reason=why", "resume", "undrain", "idle", "noresp")] + ["scontrol reboot $N", "scontrol cancel_reboot $N"]
JOB_COMMANDS = ["scancel $J", "scancel -s USR1 $J", "scancel -s KILL $J", "scontrol hold $J", "scontrol suspend $J", "scontrol resume $J",
                "scontrol requeue $J", "scontrol requeuehold $J", "scontrol update job=$J timelimit=5", "scontrol notify $J text",
                "sacct -nPX -j $J -o state,nodelist", "sstat -nP -j $J -o jobid"]
POWER_UP = "scontrol update nodename=$ALL state=power_up; all_are $ALL 'idle#'"
WITH_JOB = "for N in $(scontrol show hostnames $ALL); do submit -J $N -w $N --exclusive --wrap true; done; all_are $ALL 'alloc#'"
STATES = {
    "off": "true",
    "off-drained": "scontrol update nodename=$ALL state=drain reason=before",
    "off-failing": "scontrol update nodename=$ALL state=fail reason=before",
    "off-down": "scontrol update nodename=$ALL state=down reason=before",
    "powering-up": POWER_UP,
    "powering-down": POWER_UP + "; scontrol update nodename=$ALL state=power_down_force; all_are $ALL 'idle%'",
    "allocated": WITH_JOB,
}


def generate(_seed):
    lines, first = [HEADER], 1
    for name, prepare, commands in [(*state, NODE_COMMANDS) for state in STATES.items()] + [("job", WITH_JOB, JOB_COMMANDS)]:
        lines += ["== " + name, "ALL=c[%d-%d]; %s" % (first, first + len(commands) - 1, prepare)]
        lines += ["N=c%d; J=$(squeue -h -n $N -o %%i); %s" % row for row in enumerate(commands, first)]
        lines += ["settle c%d" % (first + len(commands))] + ["state c%d # %s" % row for row in enumerate(commands, first)]
        first += len(commands) + 1
    return "\n".join(lines) + "\n"
