"""scontrol show job for each submission option, and scontrol update with each key of scontrol(1)."""
# Each command of a case is one line.
# flake8: noqa: E501
SEED = 0

HEAD = r"""
nodes 4 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:4 Features=a,b TmpDisk=100
conf PartitionName=short Nodes=n[1-2] MaxTime=60
conf Licenses=lic:5
ci 3
mask (AllocNode:Sid=\S+:)\d+ => \1<sid>
shell pairs() { scontrol show job "$1" | grep -vE '^   (LicensesAlloc|Exclusive|SubmitLine)=' | tr -s ' \n' '\n' | grep -v '^\(LastSchedEval\|RunTime\|SubmitTime\|Power\|TRES\|ReqTRES\|AllocTRES\)='; }
shell changes() { pairs "$1" | diff before - | sed -n 's/^> //p; s/^< \([^=]*\)=.*/-\1/p'; }

== setup
sacctmgr -i add qos high >/dev/null
sacctmgr -i add account second >/dev/null
sacctmgr -i add user alice,root account=second >/dev/null
sacctmgr -i modify user alice,root set qos=normal,high >/dev/null
scontrol create reservation reservationname=later starttime=now+10days duration=60 nodes=n4 users=root,alice
"""

SHOW = """-N2
-N1-3
-n3
-c2
--ntasks-per-node=2
--ntasks-per-node=2 -c2
--ntasks-per-socket=2 --ntasks-per-core=1 -n2
--sockets-per-node=2 --cores-per-socket=2 --threads-per-core=1 -n4
--mincpus=3
--mem=0
--mem=2G
--mem=1536
--mem-per-cpu=200
--tmp=10
--gres=gpu:1
--gres=gpu:1 --ntasks-per-gpu=2
--gpus=2
--gpus-per-node=2
--gpus-per-task=1 -n2
--gpus-per-socket=1 --sockets-per-node=1
--gpus=1 --cpus-per-gpu=1
--gpus=1 --mem-per-gpu=50
--gpus=1 --gpu-bind=closest --gpu-freq=high
--gpus=1 --gres-flags=enforce-binding
--gpus=1 --gres-flags=disable-binding
--kill-on-invalid-dep=yes
--kill-on-invalid-dep=no
--spread-job
-a 0-9
-a 0-9%2
-a 0-9:2%3
-a 1,3,5-7
-a 0-10:2
-a 0-12:2
-a 0-40:10
-a 0-50:10
-t 90 --time-min=10
-t 1-2
-b now+1hour -t 10
--deadline=now+1day -t 10
-p main,short
-p short
-A second -q high
-J 'two words' --comment='a remark'
--wckey=key
--nice=5
--no-requeue
-w n1 -x n[2-3]
-C 'a&b' --batch=a
--prefer=b
--contiguous
--exclusive
--exclusive=user
-s
-L lic:2
--network=net
--switches=1@2
--delay-boot=5
--reservation=later -t 10
--mail-type=ALL
--mail-type=END,BEGIN,TIME_LIMIT_50,TIME_LIMIT,ARRAY_TASKS --mail-user=bob
--mail-type=NONE
-o out -e /tmp/err -i in
-o %x-%u-%j.out
-D /tmp
--cpu-freq=low-high:performance
--cpu-freq=2000000
--cpu-freq=performance
--container=/bundle
-d singleton"""

UPDATE = """Account=second
Account=other
Account=nosuch
Account=
AdminComment=note
ArrayTaskThrottle=2
Comment=text
Comment=
Contiguous=yes
CPUsPerTask=2
Deadline=now+1day
DelayBoot=5
Dependency=singleton
Dependency=
Dependency=afterwards
EligibleTime=now+1hour
StartTime=now+1hour
StartTime=never
EndTime=now+1hour
ExcNodeList=n[3-4]
ExcNodeList=nosuch
Features=a
Features=nosuch
Gres=gpu:2
Gres=nosuch:2
TresPerNode=gres:gpu:2
JobName=renamed
Name=renamed
Licenses=lic:2
Licenses=lic:9
MailType=END,FAIL
MailUser=bob
MinCPUsNode=2
MinMemoryCPU=200
MinMemoryNode=1G
MinMemoryNode=lots
MinTmpDiskNode=10
Nice
Nice=7
Nice=-7
NumCPUs=2
NumNodes=2 NumTasks=2
NumNodes=many
NumTasks=3
OverSubscribe=yes
Shared=no
Partition=short
Partition=main,short
Partition=nosuch
Prefer=b
Priority=0
QOS=high
QOS=nosuch
QOS=
Reboot=no
ReqCores=1
ReqSockets=1
ReqThreads=1
ReqNodeList=n2
ReqNodes=1
ReqProcs=2
Requeue=0
ReservationName=later
ReservationName=nosuch
ResetAccrueTime
SiteFactor=3
StdOut=/tmp/out
StdErr=/tmp/err
StdIn=/tmp/in
Switches=1@2
Switches=1 wait-for-switch=30
TasksPerNode=2
TimeLimit=3
TimeLimit=30
TimeLimit=UNLIMITED
TimeLimit+=5
TimeLimit-=2
TimeLimit=+5
TimeLimit=soon
timelimit 2
TimeL=3
TimeMin=2
TimeMin=20
WCKey=key
WorkDir=/tmp
Part=short
MinMem=200
Dep=singleton
Comm=text
Bogus=1
Bogus"""

RUNNING = """Comment=text
AdminComment=note
Name=renamed
MailType=END
Requeue=0
TimeLimit=3
TimeLimit=30
TimeLimit+=5
EndTime=now+1hour
Priority=7
Priority=0
Nice=5
QOS=high
Account=second
Partition=short
Features=a
StartTime=now+1hour
StdOut=/tmp/out
MinMemoryNode=10"""

REST = r"""
== whole as root,alice
printf '#!/bin/sh\n' >job.sh; submit -H job.sh
scontrol show job $J
scontrol -o show job $J
scontrol -d show job=$J

== arguments
printf '#!/bin/sh\n' >job.sh; submit -H job.sh one two
scontrol show job $J | grep Command

== running as alice
submit -N2 -n4 --ntasks-per-node=2 --gres=gpu:2 -t10 -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol -d show job $J | grep -v 'Priority=' | sed 's/CPU_IDs=[^ ]*/CPU_IDs/'

== ended as alice
submit -o /dev/null --wrap 'exit 3'; wait_state $J FAILED
job_fields $J JobState Reason ExitCode DerivedExitCode NodeList NumNodes EndTime
scontrol update jobid=$J timelimit=5
scontrol hold $J
scontrol release $J
scontrol suspend $J
scontrol top $J

== dependent
submit -H --wrap true; A=$J; submit -d afterok:$A --wrap true; wait_reason $J Dependency
job_fields $J Reason Dependency EligibleTime AccrueTime StartTime

== begin
submit -b now+1hour --wrap true; wait_reason $J BeginTime
job_fields $J Reason EligibleTime AccrueTime StartTime EndTime

== unknown as root,alice
scontrol show job 999
scontrol show job abc
scontrol update jobid=999 comment=x
scontrol update jobid=abc comment=x
scontrol update jobname=nosuch comment=x
scontrol update comment=x
scontrol update
scontrol hold 999
scontrol uhold 999
scontrol release 999
scontrol requeue 999
scontrol requeuehold 999
scontrol suspend 999
scontrol resume 999
scontrol top 999
scontrol notify 999 hello
scontrol hold abc
scontrol hold
scontrol write batch_script 999
scontrol show step 999
scontrol show step 999.0
scontrol show step
scontrol update stepid=999.0 timelimit=1
scontrol wait_job 999

== priority-of-held as root,alice
submit -H -b now+1hour --wrap true
scontrol update jobid=$J priority=5; job_fields $J Priority

== no-changes
submit -H --wrap true
scontrol update jobid=$J

== another-user as alice
submit -H --wrap true
as bob scontrol update jobid=$J comment=x
as bob scontrol release $J
as bob scontrol hold $J
as bob scontrol requeue $J
as bob scontrol top $J
as bob scontrol notify $J hello
as bob scontrol write batch_script $J -

== by-name as alice
submit -H -J twin --wrap true; A=$J; submit -H -J twin --wrap true
scontrol update jobname=twin comment=both
as root scontrol update jobname=twin userid=alice timelimit=7
scontrol update jobid=$A,$J nice=3
squeue -h -S i -o '%k %l %y'

== partition-limit as alice
submit -H -t5 -p short --wrap true
scontrol update jobid=$J timelimit=60; job_fields $J TimeLimit
scontrol update jobid=$J timelimit=61; job_fields $J TimeLimit
scontrol update jobid=$J timelimit=UNLIMITED; job_fields $J TimeLimit

== hold as alice
submit -b now+1hour -J name --wrap true
scontrol hold $J; job_fields $J Priority Reason
scontrol release $J; wait_reason $J BeginTime
as root scontrol hold $J; job_fields $J Reason
scontrol release $J
as root scontrol uhold $J; job_fields $J Reason
scontrol release jobname=name; wait_reason $J BeginTime
scontrol hold name=name; job_fields $J Reason
scontrol suspend $J
as root scontrol suspend $J
as root scontrol resume $J
scontrol requeue $J
scontrol notify $J hello

== top as alice
submit -b now+1hour -J first --wrap true; submit -b now+1hour -J second --wrap true; submit -b now+1hour -J third --wrap true
scontrol top $J
as root scontrol top $J

== suspend as alice
submit -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol suspend $J
as root scontrol resume $J
as root scontrol suspend $J; job_fields $J JobState SuspendTime
as root scontrol suspend $J
as root scontrol resume $J; job_fields $J JobState
scontrol wait_job $J

== requeue as alice
submit -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol requeuehold $J; wait_state $J PENDING; job_fields $J JobState Reason Restarts Priority NodeList
submit -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol requeuehold State=SpecialExit $J; wait_state $J SPECIAL_EXIT; job_fields $J JobState Reason Restarts
submit --no-requeue -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol requeue $J
submit -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol requeue $J; wait_for prints 'Restarts=1' job_fields $J Restarts; wait_state $J 'PENDING|RUNNING'; job_fields $J Reason | grep -c BeginTime

== array as alice
submit -H -a 1-5 --wrap true
scontrol update jobid=$J arraytaskthrottle=2; job_fields $J ArrayTaskId ArrayTaskThrottle
scontrol update jobid=${J}_2 comment=two; squeue -h -r -S i -o '%K %k' | sort
scontrol show job ${J}_2 | fields ArrayTaskId Comment
scontrol show job ${J}_9
scontrol update jobid=${J}_9 comment=x
scancel ${J}_3; scontrol show job ${J}_3 | fields JobState

== component as alice
submit -t10 -o /dev/null --wrap 'sleep 600' : -t10; wait_state $J RUNNING
scontrol update jobid=$J+0 timelimit=5; squeue -h -S i -o %l
scontrol update jobid=$J+1 timelimit=4; squeue -h -S i -o %l
scontrol update jobid=$J timelimit=3; squeue -h -S i -o %l
scontrol show job $J | fields HetJobId HetJobOffset HetJobIdSet

== batch-script as alice
submit -H --wrap 'echo hello'
scontrol write batch_script $J; tail -1 slurm-$J.sh
scontrol write batch_script $J copy; tail -1 copy
scontrol write batch_script $J - | tail -1
scontrol write batch_script $J /nosuch/file

== step as alice
submit -n2 --gres=gpu:2 -o /dev/null --wrap 'srun -n1 -c1 --gres=gpu:1 --mem=50 -m block --cpu-freq=high --gpu-bind=closest -t5 sleep 600'; wait_step $J.0
scontrol show step $J.0 | sed 's/Pid=.*/Pid/'
wait_step $J.batch; scontrol show step $J | fields StepId
scontrol show step $J.7
scontrol update stepid=$J.0 timelimit=3; wait_for prints 'TimeLimit=00:03:00' eval 'scontrol show step $J.0 | fields TimeLimit'
scontrol update stepid=$J.7 timelimit=3
as bob scontrol show step $J.0 | fields StepId State

== step-requests as alice
srun -n2 --gpus-per-task=1 --mem-per-gpu=20 --gpu-freq=high -m cyclic bash -c '[ $SLURM_PROCID = 1 ] || scontrol show step $SLURM_JOB_ID.0' | fields StepId Tasks Dist 'Tres.*' MemPerTres
srun --gpus=1 --network=net bash -c 'scontrol show step $SLURM_JOB_ID.$SLURM_STEP_ID' | fields StepId Network 'TresPer[A-Za-z]*'
srun bash -c 'squeue -h -s -j $SLURM_JOB_ID -o %i'
salloc -Q bash -c 'srun true; scontrol show step $SLURM_JOB_ID.0'

== notify as alice
submit -o out --wrap 'echo started; sleep 600'; wait_file out
scontrol notify $J two words; as root scontrol notify $J again; wait_for grep -q again out; sed 's/^slurmstepd[^:]*/slurmstepd/' out
scontrol notify $J
srun bash -c 'scontrol notify $SLURM_JOB_ID hello; sleep 1'
salloc bash -c 'scontrol notify $SLURM_JOB_ID hello; sleep 1' 2>&1 | grep hello

== pids as alice
submit -w n1 -n2 -t10 -o /dev/null --wrap 'srun bash -c "echo \$\$ >pid\$SLURM_PROCID; exec sleep 600"'; wait_file pid0; wait_file pid1
scontrol listpids $J.0 n1 | awk '{$1 = ""; print}' | sort
SLURMD_NODENAME=n1 scontrol pidinfo $(cat pid0) | sed 's/ends at .*/ends at/; s/is [0-9]* /is N /'
SLURMD_NODENAME=n1 scontrol pidinfo 1
scontrol listpids $J.5 n1
scontrol listpids 999 n1
"""


def name(text):
    return "-".join("".join(c if c.isalnum() or c in "+%" else " " for c in text).split()).replace("+", "plus").replace("%", "x") + ("-empty" if text.endswith("=") else "")


def unique(prefix, lines):
    seen = {}
    for line in lines.splitlines():
        label = f"{prefix}-{name(line)}"
        seen[label] = seen.get(label, 0) + 1
        yield label + (f"-{seen[label]}" if seen[label] > 1 else ""), line


def generate(seed):
    text = HEAD
    for label, options in unique("show", SHOW):
        text += f"\n== {label} as alice\nsubmit -H --wrap true; pairs $J | sed s/$J/ID/ >before; submit -H {options} --wrap true\n"
        text += "pairs $J | sed s/$J/ID/ | diff before - | sed -n 's/^> //p'\nscontrol show job $J | sed -n 's/^ *\\(Req\\)\\?TRES=//p'\n"
    for label, words in unique("update", UPDATE):
        text += f"\n== {label} as root,alice\nsubmit -H -t10 --wrap true; pairs $J >before\nscontrol update jobid=$J {words}\nchanges $J\n"
    text += "\n== running-updates as root,alice\nsubmit -t10 -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING\n"
    for words in RUNNING.splitlines():
        # Muster keeps the seconds of a limit that EndTime sets, and they depend on how long the job has run.
        minutes = " | sed '/^TimeLimit=/s/:..$//'" if words.startswith("EndTime") else ""
        text += f"pairs $J >before; scontrol update jobid=$J {words} && changes $J{minutes}\n"
    return text + REST
