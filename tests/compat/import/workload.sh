#!/bin/bash
# Runs as root on the Slurm cluster of tests/compat/import/record, with the functions of ../helpers.sh.
# Writes the inputs of an import, and Slurm's own answers, into $OUT. $EXPORT is the documented command.
# shellcheck disable=SC2016 # The jobs expand their own variables.
set -eu
hour=$(date +%H)
finished() { wait_for prints '' squeue -h -t running,completing,suspended,configuring -o %i; }
job() {
	local user=$1
	shift
	J=$(as "$user" sbatch --parsable -o /dev/null "$@")
}

sacctmgr -i add qos high,old Priority=10 >/dev/null
sacctmgr -i modify qos high set UsageFactor=2 MaxWall=1-00:00:00 MaxTRESPerUser=gres/gpu=6 Flags=DenyOnLimit >/dev/null
sacctmgr -i add account science,closed Fairshare=3 >/dev/null
sacctmgr -i add account physics,biology Parent=science Description='a lab' >/dev/null
sacctmgr -i add user alice,bob Account=physics QOS=normal,high >/dev/null
sacctmgr -i add user carol,bob Account=biology >/dev/null
sacctmgr -i add user dave Account=closed QOS=normal,old >/dev/null
scontrol create PartitionName=retired Nodes=n4
wait_for as dave sbatch --test-only -q old --wrap true

job alice -J steps -N2 -n4 -t 10 --wrap 'srun sleep 2; srun -n1 -N1 -J short false; srun -n2 sleep 1'
job alice -J typed -q high --gres=gpu:a100:2 -c2 --mem=1500 --wrap 'srun sleep 4'
job bob -J mixed -N3 --gpus-per-node=1 -t 1-00:00:00 --wrap 'sleep 3'
job bob -A biology -J 'a|b, "c"' --comment=$'two\nlines | here' -C 'fast|slow' --wrap 'sleep 1; exit 3'
job carol -J $'new\nline' --wrap 'kill -9 $$'
job carol -J $'caf\xc3\xa9 \xe6\x97\xa5\xe6\x9c\xac' --wrap 'sleep 1'
job dave -J gone -p retired -q old --gres=gpu:1 --wrap 'sleep 2'
job carol -J array -a 0-5%3 --gres=gpu:1 --wrap 'sleep 2; exit $((SLURM_ARRAY_TASK_ID == 4))'
wait_end "$J"
job alice -J het -n1 --gres=gpu:1 : -n2 --wrap 'srun --het-group=0,1 sleep 2'
wait_end "$J"
as bob srun -J interactive -n2 sleep 1
as bob salloc -J allocation --exclusive sleep 1 2>/dev/null
job bob -J timeout -t 1 --wrap 'sleep 300'
timeout=$J

job alice -J requeued --gres=gpu:1 --wrap '[ "${SLURM_RESTART_COUNT-}" ] || sleep 300; sleep 2'
wait_state "$J" RUNNING
sleep 2
scontrol requeue "$J"
wait_state "$J" PENDING
scontrol update JobId="$J" StartTime=now
wait_end "$J"

job carol -J suspended -n2 --wrap 'sleep 6'
wait_state "$J" RUNNING
sleep 1
scontrol suspend "$J"
sleep 3
scontrol resume "$J"

job bob -J resized -N2 --wrap 'sleep 2; scontrol update JobId=$SLURM_JOB_ID NumNodes=1; sleep 2'
wait_end "$J"
job alice -J cancelled --wrap 'sleep 300'
wait_state "$J" RUNNING
sleep 1
as alice scancel "$J"
wait_end "$timeout"
finished

job carol -J blocker -N4 --exclusive --no-requeue --wrap 'sleep 300'
wait_state "$J" RUNNING
job bob -J never --gpus=2 --wrap true
sleep 1
scancel "$J"
job bob -J never-array -a "$(seq -s, 1 3 100),101-110" --wrap true
sleep 6 # until slurmdbd has its record
as bob scancel "$J"
scontrol update NodeName=n4 State=DOWN Reason=test
wait_for prints '' squeue -h -t running -o %i
scontrol update NodeName=n4 State=RESUME || true # It may have returned by itself.
finished

job alice -J running -w n1 --wrap 'sleep 300'
wait_state "$J" RUNNING
job alice -J pending -w n1 --exclusive --wrap true
sacctmgr -i delete user dave >/dev/null
sacctmgr -i delete account closed >/dev/null
wait_for prints PENDING sacct -X -n -P -j "$J" -o State

cd "$OUT"
eval "$EXPORT" >jobs-earlier.txt
scancel "$J"
scancel -n running
wait_acct "$J"
wait_acct $((J - 1))
eval "$EXPORT" >jobs.txt
cp /tmp/cluster/slurm.conf /tmp/cluster/gres.conf .
sacctmgr dump testbed file=accounts.cfg >/dev/null
sacctmgr -P show qos >qos.txt

# What Slurm itself reports. Usage is added up when the hour is over.
TZ=UTC sacct -a -D -p -S 2000-01-01 --delimiter=$'\037' -o "$COMPARED" >sacct.txt
[ "$(date +%H)" = "$hour" ] # The workload lies within one hour.
wait_for prints 00 date +%M
sleep 5
sacctmgr -i rollup
report() {
	sreport -n -P -t seconds -T cpu,gres/gpu cluster AccountUtilizationByUser start=now-1day end=now format=Account,Login,TresName,Used
}
wait_for prints '.+' report
report >sreport.txt
