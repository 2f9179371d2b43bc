"""The arguments, user and whole environment of each site program."""

PROGRAMS = """Prolog Epilog PrologSlurmctld EpilogSlurmctld TaskProlog TaskEpilog SrunProlog SrunEpilog ResvProlog ResvEpilog
HealthCheckProgram RebootProgram ResumeProgram SuspendProgram ResumeFailProgram JobCompLoc MailProg""".split()
# Each call leaves /tmp/work/PROGRAM.JOB.NODE.STEP., without the parts that the program is not told.
RECORDER = r"""file %s
  #!/bin/bash
  PATH=/usr/bin:/bin
  name=$(printf %%s. ${0##*/} $SLURM_JOB_ID $JOBID $SLURMD_NODENAME ${SLURM_STEP_ID:+step} $SLURM_JOB_MAIL_TYPE)
  { echo "$(id -un) with $# arguments: $*"; tr '\0' '\n' </proc/$$/environ | sort; } >/tmp/work/.$$
  [ -z "$SLURM_RESUME_FILE" ] || cp $SLURM_RESUME_FILE /tmp/work/resume.json
  mv /tmp/work/.$$ /tmp/work/$name
"""
# Muster sets more variables than Slurm. `show` cuts Muster's output down to these, and leaves Slurm's whole.
OF_JOB = """SLURM_CLUSTER_NAME SLURM_JOBID SLURM_(HET|PACK)_JOB_ID
SLURM_JOB_(ACCOUNT|COMMENT|CONSTRAINTS|CPUS_PER_NODE|DERIVED_EC|END_TIME|EXIT_CODE2?|EXTRA|GID|ID|LICENSES|NODELIST|NUM_NODES)
SLURM_JOB_(OVERSUBSCRIBE|PARTITION|RESERVATION|RESTART_COUNT|START_TIME|STDERR|STDIN|STDOUT|UID|USER|WORK_DIR) """
ON_NODE = OF_JOB + """SLURMD_NODENAME SLURM_(CONF|NODELIST|UID) SLURM_JOB_(CORE_SPEC_COUNT|CORE_SPEC_TYPE|GPUS|NTASKS)
(CUDA|ROCR)_VISIBLE_DEVICES GPU_DEVICE_ORDINAL ZE_AFFINITY_MASK """
ON_CONTROLLER = OF_JOB + "SLURM_ARRAY_[A-Z_]+ SLURM_(HET|PACK)_JOB_(NODELIST|OFFSET) SLURM_JOB_(GROUP|NAME) SLURM_WCKEY "
SHARED = {
    "Prolog": ON_NODE + "SLURM_SCRIPT_CONTEXT",
    "Epilog": ON_NODE + "SLURM_SCRIPT_CONTEXT",
    "PrologSlurmctld": ON_CONTROLLER + "SLURM_SCRIPT_CONTEXT",
    "EpilogSlurmctld": ON_CONTROLLER + "SLURM_SCRIPT_CONTEXT",
    "MailProg": ON_CONTROLLER + "SLURM_JOB_(EXIT_CODE_MAX|EXIT_CODE_MIN|MAIL_TYPE|QUEUED_TIME|RUN_TIME|STATE)",
}
CASES = r"""
nodes 2
timeout 200
conf Licenses=lic:4
conf JobCompType=jobcomp/script
conf HealthCheckInterval=2
conf PreemptType=preempt/partition_prio
conf PreemptMode=REQUEUE
conf AuthInfo=cred_expire=5
conf SuspendTime=3600
conf SuspendTimeout=2
conf ResumeTimeout=3
slurm-conf SlurmctldParameters=power_save_interval=1
conf NodeName=c1 NodeAddr=127.0.0.1 Port=7101 CPUs=2 RealMemory=1000 State=CLOUD
conf PartitionName=main Nodes=n[1-2] Default=YES
conf PartitionName=high Nodes=n[1-2] PriorityTier=9
conf PartitionName=cloud Nodes=c1
mask (RESUME_FILE=)\S+ => \1<path>
shell has() { compgen -G "$1*"; }
shell whole() { wait_for has "$1" && cat $(has "$1" | sort | head -1); }
shell shared() { if [ -e /tmp/cluster/muster.conf -a -e $1 ]; then grep -E "arguments:|^($(<$1))="; else cat; fi; }
shell show() { whole "$1" | shared /tmp/cluster/${1%%.*}.shared | paste -sd' '; }
shell four() { for p in PrologSlurmctld Prolog Epilog EpilogSlurmctld; do show $p.$1; done; }
# What the second program has that the first has not. Limits and process IDs depend on the host.
shell changes() { diff <(whole $1) <(whole $2) | sed -n 's/^> //p' | grep -vE '^(SLURM_RLIMIT_|SLURM_TASK_PID|_=|SHLVL)' | paste -sd' '; }

== plain as alice
submit -w n1 --wrap 'exit 3'; wait_end $J
four $J

== options as alice
as root scontrol update nodename=n[1-2] availablefeatures=f activefeatures=f
as root scontrol create reservation reservationname=r start=now duration=60 users=alice nodes=n[1-2]
submit -N2 -n3 -C f -L lic:2 --extra=e --comment=c -o o%j -e /tmp/work/e%x -i /dev/null \
  --gres=gpu:2 --exclusive -t5 -J name --wckey=k --reservation=r --wrap 'srun sh -c "exit 5"; kill $$'; wait_end $J
four $J
show Prolog.$J.n2
show Epilog.$J.n2
as root scontrol delete reservationname=r

== array as alice
submit -w n1 -a 2-6:2 --wrap true; wait_end $J
four $((J+1))

== heterogeneous as alice
submit -w n1 --wrap 'srun --het-group=1 true; exit 1' : -n2 -w n2; wait_end $J
four $J
four $((J+1))

== interactive as alice
J=$(srun -w n1 sh -c 'echo $SLURM_JOB_ID; exit 2')
four $J

== requeued as alice
submit -w n1 --wrap 'echo >ran; exec sleep 100'; wait_file ran; scontrol requeuehold $J; wait_state $J PENDING
four $J
rm ran *log*; scontrol release $J; scontrol update job=$J starttime=now 2>/dev/null; wait_file ran; scancel $J; wait_end $J
four $J

== preempted as alice
submit -w n1 --no-requeue -c4 --wrap 'echo >ran; exec sleep 100'; wait_file ran; srun -Q -p high -w n1 true
four $J
whole JobCompLoc.$J | grep -E '^(JOBSTATE|EXITCODE|DERIVED_EC)='

== mail as alice
submit -w n1 --mail-type=BEGIN,END --wrap true; show "MailProg.$J.*Began"; show "MailProg.$J.*Ended"
submit -w n1 -a 1-2%1 --mail-type=END --wrap true; show MailProg.$J

== additional as alice
submit -w n1 --mail-type=END --wrap true; for p in Prolog PrologSlurmctld EpilogSlurmctld MailProg; do whole $p.$J | paste -sd' '; done

== end-time as alice
submit -w n1 -t 100 --wrap true
for p in Prolog Epilog EpilogSlurmctld; do eval $(whole $p.$J | grep _TIME=)
  echo $(((SLURM_JOB_END_TIME - SLURM_JOB_START_TIME + 300) / 600)); done

== tasks as alice
submit -w n1 --wrap /tmp/cluster/Other; wait_end $J; changes Other. TaskProlog.; changes Other. TaskEpilog.
rm Other* Task*; srun -w n1 /tmp/cluster/Other a 'b c'; changes Other. TaskProlog.; changes Other. TaskEpilog.
whole TaskProlog. | grep CONTEXT

== srun as alice
/tmp/cluster/Other; srun -w n1 true a 'b c'; changes Other. SrunProlog.
changes SrunProlog. SrunEpilog.

== ancestor as alice
srun sh -c 'grep -acw slurmstepd /proc/$PPID/cmdline'

== health-check
show HealthCheckProgram.n1

== reservation
scontrol create reservation reservationname=s start=now end=now+8 users=alice nodes=n1
show ResvProlog
show ResvEpilog

== trigger
submit -H --wrap true; strigger --set -j $J --fini -p /tmp/cluster/Other; scancel $J; show Other.

== power
submit -p cloud --no-requeue --wrap true; show ResumeProgram
tr -d ' \n' <resume.json | tr -s ',{}[]' '\n' | sort | paste -sd' '
show ResumeFailProgram
scontrol update nodename=n2 state=power_down; show SuspendProgram

== reboot
scontrol reboot n1; show RebootProgram
"""


def generate(_seed):
    shared = "".join("file %s.shared\n  %s\n" % (name, "|".join(names.split())) for name, names in SHARED.items())
    return shared + "".join("conf %s=/tmp/cluster/%s\n" % (name, name) + RECORDER % name for name in PROGRAMS) + RECORDER % "Other" + CASES
