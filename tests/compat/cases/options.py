"""Each job option of sbatch, salloc and srun, with values that are valid and values that are not."""
import re

HEADER = """
nodes 2 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:4 TmpDisk=1000 Features=fast,big
nodes 2 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:4 Features=slow
conf Licenses=matlab:4,ansys:2
conf PartitionName=short Nodes=n[3-4] MaxTime=30
conf PartitionName=shared Nodes=n[3-4] OverSubscribe=YES
file nodes
  n2
  n3
file show
  #!/bin/bash
  # show KEYS VARIABLES: prints these fields of the job and these variables, from one task.
  [ "${SLURM_PROCID:-0}" = 0 ] || exit 0
  [ -z "$1" ] || scontrol show job $SLURM_JOB_ID | grep -oE "(^| )($1)=[^ ]*" | tr -d ' ' | paste -sd' '
  [ -z "$2" ] || env | grep -E "^S[A-Z]+_($2)=" | sort
  exit 0
# These lines depend on timing, also in Slurm.
mask ^s\\w+: (Pending job allocation|job \\S+ (queued and waiting|has been allocated)|\
Waiting for resource conf|Job allocation \\S+ has been rev).*\\n =>
# Slurm binds no CPUs and sets no GPU clocks on these nodes.
mask ^(srun: cluster configuration lacks support for cpu binding|GpuFreq=control_disabled)\\n =>
ci 11
timeout 45

== setup
sacctmgr -i add qos high >/dev/null
sacctmgr -i add user root,alice account=other >/dev/null
sacctmgr -i modify user root,alice set qos+=high >/dev/null
wait_for as alice sbatch --test-only -A other -q high --wrap true
"""
COMMANDS = {"b": "sbatch", "a": "salloc", "r": "srun"}
# Commands (b: sbatch, a: salloc, r: srun) | options | fields of `scontrol show job` | variables, without their prefix
VALID = """
bar | -A other | Account | JOB_ACCOUNT
bar | --account=OTHER | Account
bar | --acctg-freq=task=10 | JobName | ACCTG_FREQ
bar | --acctg-freq=task=10,energy=30 | JobName | ACCTG_FREQ
b | --array=1-5:2%1 | ArrayTaskId ArrayTaskThrottle
b | -a 3 | ArrayTaskId
b | --batch=fast -C 'fast&big' | Features BatchFeatures
b | -b 2040-03-04T05:06:07 | EligibleTime
b | --begin=03/04/40 | EligibleTime
ar | --begin=now | JobState
br | -D /tmp | WorkDir
br | --chdir=.. | WorkDir
bar | -M testbed | JobName
bar | --cluster testbed | JobName
bar | --clusters=all | JobName
bar | --comment=hello | Comment
bar | -C slow | Features NodeList
bar | --constraint='fast&big' | Features NodeList
bar | --constraint='[fast*1&slow*1]' -N2 | Features NodeList
bar | --contiguous -N2 | Contiguous NodeList
bar | -S 1 | CoreSpec
bar | --cores-per-socket=2 | ReqB:S:C:T
bar | --cpu-freq=high | JobName | CPU_FREQ_REQ
bar | --cpus-per-gpu=2 -G1 | NumCPUs | CPUS_PER_GPU
bar | -c2 | CPUs/Task NumCPUs | CPUS_PER_TASK
bar | --deadline=2040-01-02T03:04:05 -t5 | Deadline
bar | --delay-boot=5 | DelayBoot
bar | -d singleton | JobName
bar | -m cyclic | JobName | DISTRIBUTION
bar | --distribution=block:block | JobName | DISTRIBUTION
bar | -m plane=2 -n2 | JobName | DISTRIBUTION DIST_PLANESIZE
b | -e err.%x.%u | StdErr
bar | -x n[1-2] | ExcNodeList NodeList
bar | --exclude=/tmp/cluster/nodes | ExcNodeList NodeList
bar | --exclusive -n1 | OverSubscribe NumCPUs
bar | --exclusive=user | OverSubscribe NumCPUs
bar | --exclusive=mcs | OverSubscribe
bar | -B 2:2:1 -n1 | ReqB:S:C:T
bar | --extra-node-info='*:2' -n1 | ReqB:S:C:T
bar | --gpu-bind=closest -G1 | JobName | GPU_BIND
bar | --gpu-freq=low -G1 | JobName | GPU_FREQ
bar | -G2 | NumNodes | GPUS
bar | --gpus-per-node=2 | NumNodes | GPUS_PER_NODE
bar | --gpus-per-socket=1 --sockets-per-node=1 | NumNodes | GPUS_PER_SOCKET
bar | --gpus-per-task=1 -n2 | NumTasks | GPUS_PER_TASK
bar | --gres=gpu:2 | NumNodes
bar | --gres=none | NumNodes
bar | --gres=gpu:1 --gres-flags=enforce-binding | GresEnforceBind
bar | --gres=gpu:1 --gres-flags=disable-binding | GresEnforceBind
bar | --hint=nomultithread -n1 | ReqB:S:C:T
bar | --hint=multithread | NumCPUs
b | --ignore-pbs | JobName
b | -i /etc/passwd | StdIn
bar | -J a.name | JobName | JOB_NAME
b | --kill-on-invalid-dep=yes | KillOInInvalidDependent
b | --kill-on-invalid-dep=no | KillOInInvalidDependent
bar | -L matlab:2,ansys | Licenses
bar | --mail-type=END,FAIL | MailUser MailType
bar | --mail-type=all --mail-user=a@example.org | MailUser MailType
bar | --mail-type=NONE | MailUser MailType
bar | --mail-type=TIME_LIMIT_90,begin | MailType
bar | --mem=1G | MinMemoryNode | MEM_PER_NODE MEM_PER_CPU
bar | --mem=2048K | MinMemoryNode | MEM_PER_NODE
bar | --mem=300MB | MinMemoryNode
bar | --mem-bind=local | JobName
bar | --mem-per-cpu=250 | MinMemoryCPU | MEM_PER_CPU MEM_PER_NODE
bar | --mem-per-gpu=300 -G1 | NumNodes | MEM_PER_GPU
bar | --mincpus=3 -n1 | MinCPUsNode NumCPUs
bar | --network=x | Network
bar | --nice | Nice
bar | --nice=7 | Nice
bar | --nice=-7 | Nice
bar | -k | JobName
bar | --no-kill=off | JobName
b | --no-requeue | Requeue
b | --requeue | Requeue
bar | -F /tmp/cluster/nodes | ReqNodeList NodeList
bar | -w n2,n4 | ReqNodeList NodeList
bar | --nodelist=/tmp/cluster/nodes | ReqNodeList NodeList
bar | -N2 | NodeList | JOB_NUM_NODES NNODES
bar | --nodes=2-3 | NodeList
bar | -N-3 | NodeList
bar | -N3 -n2 | NodeList NumTasks
bar | -n3 | NumTasks NumCPUs | NTASKS NPROCS
bar | --ntasks-per-core=1 -n2 | NtasksPerN:B:S:C | NTASKS_PER_CORE
bar | --ntasks-per-gpu=2 -G1 | NumCPUs | NTASKS_PER_GPU
bar | --ntasks-per-node=2 -N2 | NtasksPerN:B:S:C NumTasks | NTASKS_PER_NODE
bar | --ntasks-per-socket=1 -n2 | NtasksPerN:B:S:C | NTASKS_PER_SOCKET
b | -o out.%j | StdOut
b | --output=/dev/null --open-mode=append | StdOut
bar | -O -n8 -N1 | NumCPUs NumTasks | OVERCOMMIT
bar | -s -p shared | OverSubscribe
bar | -p short | Partition TimeLimit | JOB_PARTITION
b | --partition=short,main | Partition
bar | --power=level | JobName
bar | --prefer=slow | NodeList
ar | --priority=5 | Priority
bar | --profile=task | JobName | PROFILE
br | --propagate=STACK,NOFILE | JobName
bar | -q high | QOS | JOB_QOS
bar | --signal=USR1@30 -t5 | JobName
b | --signal=B:10 -t5 | JobName
bar | --signal=R:TERM -t5 | JobName
bar | --sockets-per-node=2 | ReqB:S:C:T
bar | --spread-job -n4 | NodeList SpreadJob
bar | --switches=1@2 | Switches
bar | --thread-spec=1 | CoreSpec ThreadSpec
bar | --threads-per-core=1 -n1 | ReqB:S:C:T | THREADS_PER_CORE
bar | -t5 | TimeLimit
bar | --time=1:30 | TimeLimit
b | -t 2:03:04 | TimeLimit
b | -t 1-2 | TimeLimit
b | -t 1-2:3 | TimeLimit
b | -t 1-2:3:4 | TimeLimit
bar | -t0 | TimeLimit
b | -t UNLIMITED | TimeLimit
b | -t infinite | TimeLimit
b | -t -1 | TimeLimit
bar | --time-min=5 -t10 | TimeMin
bar | --tmp=500 | MinTmpDiskNode
bar | --use-min-nodes -N2-4 | NodeList
ba | --wait-all-nodes=1 | JobName
bar | --wckey=key | JobName
bar | --job-n=short --part short | JobName Partition
a | --bell | JobName
a | --no-bell | JobName
a | -K | JobName
a | --kill-command=USR1 | JobName
ar | -I20 | JobName
r | --compress=lz4 | JobName
r | --bcast-exclude=NONE | JobName
r | --msg-timeout=20 | JobName
r | -T 4 | JobName
r | -X | JobName
r | --quit-on-interrupt | JobName
r | -u | JobName
r | -W 30 | JobName
r | -K1 | JobName
r | --accel-bind=g -G1 | JobName
r | --cpu-bind=none | JobName
r | --mpi=none | JobName
r | --exact | JobName
r | --overlap | JobName
r | --send-libs=no | JobName
"""
# Commands | options
INVALID = """
bar | --nosuch
bar | -y
bar | --no
bar | --contiguous=1
bar | -A nosuch
bar | --acctg-freq=x
bar | --acctg-freq=task=600 --mem=100
b | -a x
b | -a 5-1
b | -a 1-2000
b | --batch=nosuch
bar | --bb=capacity=1G
bar | --bbf=/nosuch
bar | --begin=x
bar | --cluster-constraint=x
bar | -M nosuch
bar | -C nosuch
bar | -C 'fast&slow'
bar | -C '[fast'
bar | -S x
bar | --cores-per-socket=x
bar | --cores-per-socket=3
bar | --cpu-freq=x
bar | --cpus-per-gpu=x -G1
bar | --cpus-per-gpu=1 -c1 -G1
bar | -c x
bar | -c0
bar | -c5
bar | --deadline=x
bar | --deadline=2001-01-01
bar | --deadline=now+30minutes --time-min=45
bar | --deadline=now+30minutes -t45
bar | --delay-boot=x
bar | -d x
bar | -d afterok:x
bar | -m blocky
bar | -m plane=x
bar | -x nosuch
bar | -x 'n[1'
bar | --exclusive=x
bar | -B x
bar | -B 3:3
bar | --gpu-bind=x -G1
bar | --gpu-freq=x -G1
bar | -G x
bar | -G17
bar | --gpus-per-node=5
bar | --gpus-per-socket=1
bar | --gpus-per-task=1
bar | --gres=nosuch:1
bar | --gres=gpu:x:1
bar | --gres=gpu:5
bar | --gres-flags=x
bar | --hint=x
b | --kill-on-invalid-dep=x
bar | -L nosuch
bar | -L matlab:5
bar | --mail-type=x
bar | --mcs-label=x
bar | --mem=x
bar | --mem=1T
bar | --mem=1 --mem-per-cpu=1
bar | --mem-bind=x
bar | --mem-per-cpu=x
bar | --mem-per-gpu=x -G1
bar | --mincpus=x
bar | --mincpus=5
bar | --nice=x
bar | --nice=3000000000
bar | --no-kill=x
bar | -F /nosuch
bar | -w nosuch
bar | -w n1 -x n1
bar | -w n1 -p short
bar | -N x
bar | -N3-2
bar | -N2-
bar | -N0
b | -H -N5
bar | --exclusive -s
b | -N5
b | -N1k
b | -N1m
bar | -n x
bar | -n0
bar | -n -1
b | -n17
bar | --ntasks-per-core=x
bar | --ntasks-per-gpu=x
bar | --ntasks-per-node=x
bar | --ntasks-per-node=5
bar | --ntasks-per-socket=x
br | --open-mode=x
bar | -p nosuch
bar | -p main,nosuch
bar | --prefer=nosuch
bar | --priority=x
bar | --profile=x
br | --propagate=x
bar | -q nosuch
bar | -Q -v
bar | --reservation=nosuch
bar | --signal=x
bar | --signal=USR1@x
ar | --signal=B:USR1
bar | --sockets-per-node=x
bar | --sockets-per-node=3
bar | --switches=x
bar | --thread-spec=x
bar | --threads-per-core=x
bar | --threads-per-core=2
bar | -t x
bar | -t 1:2:3:4
bar | --time-min=x
bar | --time-min=10 -t5
bar | --tmp=x
bar | --tmp=1T
ba | --wait-all-nodes=2
ar | --immediate=x
a | --kill-command=x
r | --accel-bind=x
r | --cpu-bind=x
r | --compress=x
r | --jobid=x
r | --jobid=99
r | -Kx
r | --mpi=x
r | --msg-timeout=x
r | -r x
r | -r 1 -w n1
r | -T x
r | -W x
"""
# Prefixes (b: SBATCH_, a: SALLOC_, r: SLURM_) | variable | fields
VARIABLES = """
bar | ACCOUNT=other | Account
b | ARRAY_INX=4 | ArrayTaskId
bar | CONSTRAINT=slow | Features
bar | DELAY_BOOT=5 | DelayBoot
b | ERROR=e | StdErr
bar | EXCLUSIVE= | OverSubscribe
bar | EXCLUSIVE=user | OverSubscribe
bar | GPUS=6 | NodeList
bar | GPUS_PER_NODE=9 | NodeList
bar | GRES=gpu:9 | NodeList
bar | HINT=x | NodeList
b | INPUT=/etc/passwd | StdIn
br | JOB_NAME=named | JobName
r | JOB_NUM_NODES=2 | NodeList
r | NTASKS=3 | NumTasks
r | NPROCS=3 | NumTasks
bar | MEM_PER_CPU=33 | MinMemoryCPU
bar | MEM_PER_NODE=44 | MinMemoryNode
bar | NETWORK=x | Network
b | NO_REQUEUE=1 | Requeue
b | NO_REQUEUE= | Requeue
b | OUTPUT=o | StdOut
bar | PARTITION=short | Partition
bar | QOS=high | QOS
r | REMOTE_CWD=/tmp | WorkDir
r | WORKING_DIR=/tmp | WorkDir
bar | REQ_SWITCH=2 WAIT4SWITCH=3 | Switches
bar | RESERVATION=nosuch | Reservation
bar | SIGNAL=x | JobName
bar | SPREAD_JOB=1 | SpreadJob
bar | THREADS_PER_CORE=1 | ReqB:S:C:T
bar | TIMELIMIT=7 | TimeLimit
bar | TIMELIMIT=x | TimeLimit
bar | CLUSTERS=nosuch | JobName
"""


def rows(table):
    for line in table.strip().split("\n"):
        letters, options, keys, variables = (line.split(" | ") + ["", ""])[:4]
        for letter in letters:
            yield COMMANDS[letter], options, "|".join(keys.split()), "|".join(variables.split())


def case(kind, command, options, users, lines):
    name = re.sub(r"[^\w.+=:-]+", "_", options)
    return "== %s%s%s as %s\n%s\n" % (command, kind, name, users, "\n".join(lines))


def show(command, options, keys, variables, prefix=""):
    program = "/tmp/cluster/show '%s' '%s'" % (keys, variables)
    if command != "sbatch":
        return ["%s%s %s %s" % (prefix, command, options, program)]
    if variables or "NodeList" in keys or "NumCPUs" in keys:
        return ['%ssubmit -o out %s --wrap "%s" && wait_end $J && cat out' % (prefix, options, program)]
    return ["%ssubmit -H %s --wrap true && job_fields ${J%%;*} '%s'" % (prefix, options, keys)]


def generate(_seed):
    cases = [case("", command, options, "root,alice", show(command, options, keys, variables))
             for command, options, keys, variables in rows(VALID)]
    for command, options, _, _ in rows(INVALID):
        line = "sbatch -o /dev/null %s --wrap true" % options if command == "sbatch" else "timeout 10 %s %s true" % (command, options)
        cases.append(case("-bad", command, options, "alice", [line]))
    for command, settings, keys, _ in rows(VARIABLES):
        prefix = "".join("%s_%s " % ("SLURM" if command == "srun" else command.upper(), setting) for setting in settings.split())
        cases.append(case("-", command, settings, "alice", show(command, "", keys, "", prefix)))
    return HEADER + "".join(cases)
