"""Each option, format letter and format field of sinfo(1), on nodes in several states."""
# Each command of a case is one line.
# flake8: noqa: E501
SEED = 0

HEAD = r"""
nodes 3 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:4 Features=a,b TmpDisk=100
nodes 3 Sockets=2 CoresPerSocket=2 ThreadsPerCore=1 Features=c RealMemory=8000 Weight=5 TmpDisk=200
conf PartitionName=short Nodes=n[1-2,4] MaxTime=60 DefaultTime=10 PriorityTier=2 PriorityJobFactor=3 MinNodes=1 MaxNodes=2 MaxCPUsPerNode=3 OverSubscribe=FORCE:2
conf PartitionName=hidden Nodes=n4 Hidden=YES RootOnly=YES OverSubscribe=EXCLUSIVE
conf PartitionName=closed Nodes=n[5-6] AllowGroups=bob State=DOWN AllocNodes=n1
conf PartitionName=empty State=INACTIVE
mask (emulated|none) * => none

== setup
submit -w n1 --gres=gpu:3 --mem=100 -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
submit -w n2 --exclusive --mem=200 -o /dev/null --wrap 'sleep 600'; wait_state $J RUNNING
scontrol update nodename=n3 state=drain reason='a rather long reason for a drain' comment='a remark' extra=more
sleep 1  # Nodes share a row only if their reasons were set in the same second.
scontrol update nodename=n5 state=down reason=broken
scontrol create reservation reservationname=now starttime=now duration=60 nodes=n6 users=bob
wait_for prints resv sinfo -h -n n6 -p main -o %t
"""

FIELDS = """AllocMem AllocNodes Available Cluster Comment Cores CPUs CPUsState DefaultTime Disk Extra Features features_act Gres GresUsed Groups
MaxCPUsPerNode Memory NodeAI NodeAIOT NodeList Nodes OverSubscribe Partition PartitionName PreemptMode Priority PriorityJobFactor PriorityTier Reason
Root Size SocketCoreThread Sockets StateCompact StateComplete StateLong Threads Time TimeStamp User UserLong Weight"""
# Their values are those of the machine, so only the heading and the number of lines are compared.
HOST_FIELDS = "CPUsLoad FreeMem NodeAddr NodeHost Port Version"
LETTERS = "aAbBcCdDEfFgGhHIlLmMNpPrRsStTuUVwXYZz"
OPTIONS = """-a
--hide
-d
-e -o '%P %m %N'
-o '%P %m %w %d %N'
-l | tail -n +2
-N | sort
-N -p main
-N -l -p main | tail -n +2
-N -o '%N %t'
-n n[1-2]
-n n4 -a
-n nosuch
-h
-p short
-p short,hidden
-p nosuch
-a -p short
-r
-R
-R -l | tail -n +2
-R -t down
-R -N | sort
-s
-s -p main
-T
--local
--federation
-M testbed
--noconvert -o %m
-i 0
word
-o %all -n n1 -p main | head -1
-O all -n n1 -p main | head -1
-O StateLong:.,Nodes:. -p short
-O 'Partition:.10|,Nodes:3;'
-O Nosuch
-o '%.10P|%3T|%%|'
-t nosuch"""
STATES = """alloc allocated cloud comp down drain drained draining fail future idle maint mix no_respond planned resv unknown idle,mix
'idle&drain' IDLE"""
SORTS = "P,N -P,N '#P,N' -N t,N -t,N D,N -D,N m,N -m,N -w,N l,P,N -l,P,N c,N f,N R,N -p,P,N s,P,N"
ENVIRONMENT = "SINFO_ALL=1 SINFO_FORMAT=%P SINFO_PARTITION=short SINFO_SORT=-P SINFO_LOCAL=1"


def label(text):
    return "-".join("".join(c if c.isalnum() else " " for c in text).split())


def generate(seed):
    cases = [(f"field-{name}", "", f"sinfo -p main -O {name}:0 | sort; sinfo -h -O Partition:10,{name}:40,NodeList:0") for name in FIELDS.split()]
    cases += [(f"field-{name}", "", f"sinfo -N -p main -O {name}:0 | sed '2,$s/.*/value/'") for name in HOST_FIELDS.split()]
    cases += [(f"letter-{letter}", "", f"sinfo -p main -o %{letter} | sort; sinfo -h -o '%P %{letter} %N'") for letter in LETTERS]
    cases += [(f"state-{label(state)}", "", f"sinfo -p main -t {state}") for state in STATES.split()]
    cases += [(f"sort-{label(keys.replace('-', 'down-').replace('#', 'order-'))}", "", f"sinfo -h -p {'main,short' if 'P' in keys else 'main'} -S {keys} -o '%P %t %D %m %w %N'")
              for keys in SORTS.split()]
    cases += [(f"env-{word.split('=')[0]}", " as alice", f"{word} sinfo") for word in ENVIRONMENT.split()]
    cases += [("default", " as root,alice,bob", "sinfo")]
    cases += [(f"option-{label(words)}", " as root,alice", f"sinfo {words}") for words in OPTIONS.splitlines()]
    return HEAD + "".join(f"\n== {name}{users}\n{command}\n" for name, users, command in cases)
