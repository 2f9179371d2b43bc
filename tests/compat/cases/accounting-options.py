"""The long options, fields, variables and keywords of the accounting commands that the other files leave out."""
SEED = 0
HEAD = """conf AccountingStoreFlags=job_comment,job_script,job_env
conf JobAcctGatherFrequency=1
conf PriorityWeightAssoc=1000
conf PriorityWeightPartition=2000
conf PriorityWeightQOS=4000
conf PartitionName=short Nodes=n1 MaxTime=60 PriorityJobFactor=2
conf KillWait=2
conf TrackWCKey=yes
# A node that is slow to register at the start has an event for that time.
mask (?s)^testbed[|]n[0-9][|][-:A-Za-z|]+[|]UNKNOWN[|][|]$. =>
shell names() { sacct -XnP -o jobname "$@" | sort | paste -sd' '; }
shell shape() { sed -E 's/[0-9]+(\\.[0-9]+)?[KMG]?/N/g'; }
shell start() { as "$1" sbatch --parsable -o /dev/null -J "${@:2}"; }
shell m() { sacctmgr -i "$@"; }
shell s() { sacctmgr -inP show "$@"; }
== setup
D=$(start alice done -N2 -n4 -t10 --wckey=key --export=SHOWN=1 --wrap true); F=$(start bob failed -p short --wrap 'exit 3')
  wait_acct $D; wait_acct $F
R=$(start alice running -w n1 -c4 -t20 --wrap 'srun sleep 900'); wait_step $R.0
W=$(start alice Waits -p short -t30 --wrap true); wait_for prints '.+' sacct -nX -j $W; sleep 6
"""
SACCT_FILTERS = """--accounts=lab --accounts=other --allclusters --clusters=testbed --associations=999 --constraints=none -Cnone
--duplicates -D --endtime=now --starttime=now-1hour --flags=SchedSubmit,SchedMain,SchedBackfill --gid=bob --uid=bob --user=bob
--jobs=770002 --nnodes=2 --ncpus=1 --nodelist=n2 --partition=short --qos=normal --state=R --timelimit-min=10 --truncate
--use-local-uid --wckeys=key --whole-hetjob=yes --whole-hetjob=no --reason=Licenses --name=DONE,waits""".split()
STATES = "BF DL NF OOM PR RQ RS RV S TO".split()
SACCT_FIELDS = """TresUsageInMaxTask TresUsageInMin TresUsageInMinNode TresUsageOutMax TresUsageOutMaxNode TresUsageOutMaxTask
TresUsageOutMin TresUsageOutMinTask Reserved ResvCPU ResvCPURAW""".split()
SSTAT_FIELDS = """AveCPUFreq AveDiskRead AveDiskWrite AvePages AveVMSize ConsumedEnergy MaxDiskRead MaxDiskReadNode MaxDiskReadTask
MaxDiskWrite MaxDiskWriteNode MaxDiskWriteTask MaxPages MaxPagesNode MaxPagesTask MaxRSSTask MaxVMSizeNode MaxVMSizeTask MinCPU
MinCPUNode MinCPUTask ReqCPUFreq TresUsageInAve TresUsageInMax TresUsageInMaxNode TresUsageInMaxTask TresUsageOutAve TresUsageOutMax
TresUsageOutMaxNode TresUsageOutMaxTask""".split()
QOS_FLAGS = "EnforceUsageThreshold PartitionMaxNodes PartitionMinNodes PartitionTimeLimit RequiresReservation UsageFactorSafe".split()
PERIOD = "start=2010-01-01 end=2010-01-02"
# Each of these runs as root and as alice.
COMMANDS = {
    "sacct-layout": ["sacct --allocations --brief --jobs=770001", "sacct --noheader --parsable --format=jobname -j 770001",
                     "sacct --parsable2 --long -j 1 | tr '|' '\\n' | head -5", "sacct --helpformat | grep -ow JobIDRaw",
                     "sacct -e | grep -ow JobIDRaw", "sacct --verbose -XnP -j 770001 -o jobname 2>/dev/null"],
    "sacct-stored": ["sacct --batch-script -j 770001 | grep -v '^$'", "sacct --env-vars -j 770001 | grep -E '^(Env|---|SHOWN)'"],
    "sacct-variables": ["SACCT_FEDERATION=1 names", "SACCT_LOCAL=1 names", "SLURM_TIME_FORMAT=%C sacct -XnP -j 770001 -o start,end"],
    "sstat-options": ["sstat --allsteps --noheader --parsable --format=jobid --jobs=770003",
                      "sstat --parsable2 --pidformat -j 770003.0 | shape",
                      "sstat --helpformat | grep -ow MaxRSS", "sstat -h | grep -c -m1 allsteps",
                      "sstat -v --verbose -nP -j 770003.0 -o jobid 2>/dev/null"],
    "sshare-options": ["sshare --accounts=lab --all --parsable --format=account,user,rawshares",
                       "sshare --noheader --parsable2 --users=bob --Users --partition --format=account,user,partition",
                       "sshare --long | head -2", "sshare --verbose -nP -A other -o account 2>/dev/null | tail -1",
                       "sshare --clusters=testbed -nP -A other -o account"],
    "sprio-options": ["sprio --noheader --jobs=770004 --format='%i %r'", "sprio --long | head -1 | grep -ow NICE", "sprio --norm | head -1",
                      "sprio --partition=short --user=alice --sort=i -o %i", "sprio --weights", "sprio --clusters=testbed -o %i",
                      "sprio --verbose -o %u | tail -1"],
    "sprio-fields": ["sprio -o '%%%s'" % letter for letter in "aAbcfFjJpqYy"],
    "sprio-variables": ["SPRIO_FORMAT='%i %u' sprio"] + ["SPRIO_%s=1 sprio -o %%i" % name for name in ("FEDERATION", "LOCAL", "SIBLING")],
    "sreport-options": ["sreport %s user top %s" % (option, PERIOD)
                        for option in ("--noheader", "--parsable", "--parsable2", "--quiet", "--tres=mem")],
    "sreport-variables": ["SREPORT_%s sreport user top %s" % (setting, PERIOD)
                          for setting in ("CLUSTER=testbed", "FEDERATION=1", "LOCAL=1", "TRES=mem")],
    "sreport-conditions": ["sreport -P %s %s" % (words, PERIOD) for words in (
        "user top All_Clusters", "reservation utilization names=none", "reservation utilization nodes=n1", "job sizes gid=0",
        "job sizes jobs=1", "job sizes nodes=n1", "job sizes grouping=individual", "reservation utilization format=name,associations",
        "reservation utilization format=name,reservationid")],
    "sreport-commands": ["sreport exit", "sreport quit",
                         "printf '%%s\\n' parsable2 'time hours' 'user top %s' exit | sreport | grep -E 'Usage rep|Login'" % PERIOD],
    "sacctmgr-options": ["sacctmgr --noheader --parsable2 --associations show user bob format=user,account",
                         "sacctmgr --quiet --verbose -nP show qos format=name 2>/dev/null", "sacctmgr --readonly --immediate add qos never",
                         "printf '%s\\n' quiet quit | sacctmgr >/dev/null",
                         "sacctmgr show configuration | grep -c -m1 '^Configuration data'",
                         "s transaction actor=nobody", "s event All_Clusters All_Time event=node", "s event event=cluster format=event",
                         "sacctmgr show federation format=federation,index"],
    "names-and-case": ["squeue -h -n WAITS,Running -o %j | sort", "squeue -h -n wait -o %j", "squeue -h -s -n SLEEP -o %j",
                       "scancel -n waits; scancel --jobname=WAITS; squeue -h -n Waits -o '%j %T'",
                       "scontrol hold name=waits 2>/dev/null; squeue -h -n Waits -o %r | grep -c Held"],
}


def generate(_seed):
    cases = dict(COMMANDS)
    cases["sacct-filters"] = ["names -a " + option for option in SACCT_FILTERS]
    cases["sacct-states"] = ["names -S now-1hour -E now -s " + state for state in STATES]
    cases["sacct-fields"] = ["sacct -P -j 1 -o " + field for field in SACCT_FIELDS]
    cases["sstat-fields"] = ["sstat -P -j 770003.0 -o jobid,%s | cut -d'|' -f2 | sed 1q" % field for field in SSTAT_FIELDS]
    lines = [HEAD]
    for name, commands in cases.items():
        lines += ["== %s as root,alice" % name, *commands]
    lines += ["== qos-flags", "m add qos q >/dev/null", *("m modify qos q set flags=%s; s qos q format=flags" % flag for flag in QOS_FLAGS)]
    lines += ["== qos-preempt-modes",
              *("m modify qos q set preemptmode=%s; s qos q format=preemptmode" % mode for mode in ("gang", "within"))]
    lines += ["== resource-descriptions", "s resource descriptions=none"]
    lines += ["== new-wckey", "m add user alice wckey=other >/dev/null 2>&1",
              "m modify job where user=alice wckey=key start=now-1hour set newwckey=other >/dev/null; sacct -XnP -j 770001 -o wckey"]
    return "\n".join(lines) + "\n"
