"""Each option, format letter and format field of squeue(1), on one queue."""
# Each command of a case is one line.
# flake8: noqa: E501
SEED = 0

HEAD = r"""
nodes 4 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:4 Features=a,b TmpDisk=100
conf PartitionName=short Nodes=n[1-2] MaxTime=60 PriorityTier=2
conf PartitionName=hidden Nodes=n4 Hidden=YES
conf Licenses=lic:5
# Slurm has no fixed order for jobs that compare equal.
shell export SQUEUE_SORT=P,t,j

== setup
sacctmgr -i add qos high >/dev/null; sacctmgr -i modify user alice,bob set qos=normal,high >/dev/null
scontrol create reservation reservationname=later starttime=now+10days duration=60 nodes=n4 users=bob
cd /tmp; printf '#!/bin/sh\nsrun -n1 -c1 -J step --gres=gpu:1 --mem=50 --gpu-bind=closest --network=net sleep 600\n' >/tmp/job.sh
J=$(as alice sbatch --parsable -J run -w n1 -n2 --gres=gpu:2 --mem=2G -t30 -L lic:2 -o /dev/null /tmp/job.sh); wait_step $J.0; wait_step $J.batch; echo $J >/tmp/running
as bob sbatch -H -J full -N2 -n4 -c2 -q high --comment='a remark' --wckey=key --prefer=a -C b --switches=1@2 --gpus=2 --mem-per-gpu=10
   --gpu-bind=closest --gpu-freq=high -t60 --time-min=10 --nice=5 --network=net --profile=task,energy --delay-boot=5 --container=/bundle --tmp=10
   --ntasks-per-core=1 --ntasks-per-socket=2 --sockets-per-node=2 --cores-per-socket=2 --threads-per-core=1 --contiguous -x n3 -w n1 -d afterany:$J
   -o out -e err -i in --no-requeue -b now+1hour --deadline=now+5days --mincpus=3 /tmp/job.sh
as carol sbatch -H -J array -a 0-9:2%3 --exclusive=user --mem=0 -t5 -o /dev/null --wrap true
as alice sbatch -H -J both -p main,short -n2 --gpus-per-task=1 -t20 --wrap true
as bob sbatch -H -J reserved --reservation=later --ntasks-per-node=2 --gpus-per-socket=1 --sockets-per-node=1 -t10 --wrap true
as bob sbatch -H -J secret -p hidden --gpus=1 --cpus-per-gpu=1 --wrap true
J=$(as alice sbatch --parsable -J ended -w n2 -o /dev/null --wrap 'exit 3'); wait_state $J FAILED
for job in $(squeue -h -t all -a -o %F); do scontrol update jobid=$job admincomment=note 2>/dev/null; done; true
""".replace("\n   ", " ")

FIELDS = """Account AccrueTime admin_comment AllocNodes ArrayJobID ArrayTaskID BatchFlag BatchHost BoardsPerNode BurstBuffer BurstBufferState
Cluster ClusterFeature Command Comment Container Contiguous Cores CoreSpec cpus-per-task cpus-per-tres Deadline DelayBoot Dependency DerivedEC
EligibleTime EndTime exit_code Feature GroupID GroupName HetJobID HetJobIDSet HetJobOffset JobArrayID JobID LastSchedEval Licenses MaxCPUs MaxNodes
MCSLabel mem-per-tres MinCpus MinMemory MinTime MinTmpDisk Name Network Nice NodeList NTPerBoard NTPerCore NTPerNode NTPerSocket NumCPUs NumNodes
NumTasks Origin OriginRaw OverSubscribe Partition PreemptTime Prefer Profile QOS Reason ReasonList Reboot ReqNodes ReqSwitch Requeue Reservation
ResizeTime RestartCnt SchedNodes SCT SiblingsActive SiblingsActiveRaw SiblingsViable SiblingsViableRaw Sockets SPerBoard StartTime State StateCompact
STDERR STDIN STDOUT SubmitTime system_comment Threads TimeLimit tres-alloc tres-bind tres-freq tres-per-job tres-per-node tres-per-socket
tres-per-task UserID UserName Wait4Switch WCKey WorkDir"""
# Their values change with time or differ between clusters, so only their form is compared.
VARYING_FIELDS = "AllocSID AssocID PendingTime Priority PriorityLong TimeLeft TimeUsed"
LETTERS = "aAbBcCdDeEfFgGhHiIjJkKlmnNoOPqrRStTuUvVwWxXyYzZ"
STEP_FIELDS = """ArrayJobID ArrayTaskID Cluster Container CPUFreq cpus-per-tres Gres JobID mem-per-tres Network Nodes NumCPUs NumTasks Partition
ResvPorts StartTime StepID StepName StepState TimeLimit tres-bind tres-freq tres-per-job tres-per-node tres-per-socket tres-per-step tres-per-task UserID
UserName"""
STEP_LETTERS = "AbijlNPSuU"

SHORT = "-o '%j %P %t'"
OPTIONS = f"""{SHORT}
-a {SHORT}
--hide {SHORT}
-A other {SHORT}
-A lab,nosuch {SHORT}
-r -n array -o %K
-j $(cat /tmp/running) {SHORT}
-j 999
-j 999,998
-j abc
-L lic {SHORT}
--local {SHORT}
--federation {SHORT}
--sibling {SHORT}
--me {SHORT}
-M testbed {SHORT}
-n run,full {SHORT}
--noconvert -o '%j %m %d'
-w n1 {SHORT}
-w n[2-4] {SHORT}
-w nosuch
-h {SHORT}
-p short {SHORT}
-p hidden {SHORT}
-p nosuch {SHORT}
-P {SHORT}
-P -n both -S p {SHORT}
-P -n both -S -p {SHORT}
-P -S P,j {SHORT}
-q high {SHORT}
-q nosuch {SHORT}
-R later {SHORT}
-t all {SHORT}
-t pd {SHORT}
-t Running,F {SHORT}
-t nosuch
-u bob {SHORT}
-u alice,carol {SHORT}
-u nosuch
--start
-t PD
-l -t PD | tail -n +2
-s -S i -o '%i %j'
-s -S -i -o '%i %j'
-s -S i -u bob -o %i
-s -S i -j $(cat /tmp/running) -o %i
--steps=$(cat /tmp/running).0 -o %i
-s -S i -w n2 -o %i
-s -S i -n step -o %i
-s -S i -p short -o %i
-s -S i -A other -o %i
-s -S i | cut -c1-45
-s -S i -o %all | head -1
-o %all | head -1
-i 0
word
-n run -O State:.,JobID:.
-n run -O State:.0,Name:0,QOS:
-n run -O 'Name:.10|,State:3;,QOS:-'
-n run -O name,STATE
-n run -O Nosuch
-n run -o '%.10j|%3T|%.T|%-5j|%%|'
-n run -o 'text'
-n run -o '%j %1'
-n run -o %j -O Name"""
SORTS = "a B C -C d D -e G H -i I j -j J l -l P -P t -t T u -u U v z u,-j +j"
# These are tried on two jobs that differ in them.
PAIR_SORTS = "c -c f g m -m N -N S -S"
ENVIRONMENT = """SQUEUE_ACCOUNT=other SQUEUE_ALL=1 SQUEUE_ARRAY=1 SQUEUE_NAMES=run SQUEUE_LICENSES=lic SQUEUE_PARTITION=short SQUEUE_PRIORITY=1
SQUEUE_QOS=high SQUEUE_SORT=-j SQUEUE_STATES=F SQUEUE_USERS=bob SQUEUE_LOCAL=1 SLURM_BITSTR_LEN=6"""


def label(text):
    text = text.replace(SHORT, "").replace("$(cat /tmp/running)", "job").replace(" -", " minus-" if "-S" in text else " ")
    return "-".join("".join(c if c.isalnum() else " " for c in text).split()) or "default"


def generate(seed):
    cases = [(f"field-{name}", "", f"squeue -t all -S j -O Name:10,{name}:0") for name in FIELDS.split()]
    cases += [(f"field-{name}", "", f"squeue -t all -S j -O {name}:0 | sed -E '2,$s/[0-9]+/N/g'") for name in VARYING_FIELDS.split()]
    cases += [(f"letter-{letter}", "", f"squeue -t all -S j -o '%j %{letter}'") for letter in LETTERS]
    cases += [(f"step-field-{name}", "", f"squeue -s -S i -O {name}:0") for name in STEP_FIELDS.split()]
    cases += [(f"step-letter-{letter}", "", f"squeue -s -S i -o %{letter}") for letter in STEP_LETTERS]
    cases += [(f"sort-{keys.replace('-', 'down-').replace(',', '-').replace('+', 'up-')}", "", f"squeue -h -t all -S {keys},j -o %j") for keys in SORTS.split()]
    cases += [(f"sort-{key.replace('-', 'down-')}", "", f"squeue -h -n run,full -S {key},j -o %j") for key in PAIR_SORTS.split()]
    cases += [("sort-default", "", "env -u SQUEUE_SORT squeue -h -t all -n run,full,ended,secret -o %j")]
    cases += [(f"env-{word.split('=')[0]}", " as alice", f"{word} squeue -o '%j %K %P'") for word in ENVIRONMENT.split()]
    cases += [("env-SQUEUE_FORMAT", "", "SQUEUE_FORMAT=%j squeue"), ("env-SQUEUE_FORMAT2", "", "SQUEUE_FORMAT2=Name squeue"),
              ("env-SLURM_TIME_FORMAT", "", "SLURM_TIME_FORMAT=%C squeue -o %V")]
    cases += [(f"option-{label(words)}", " as root,alice", f"squeue {words}") for words in OPTIONS.splitlines()]
    return HEAD + "".join(f"\n== {name}{users}\n{command}\n" for name, users, command in cases)
