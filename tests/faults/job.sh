#!/bin/sh
# job.sh CLUSTER_DIR GATE: marks its run, locks its GPU, and runs until the file GATE is unlocked.
directory=$1
gate=$2
export SLURM_CONF="$directory/muster.conf"

mark() {
	read -r uptime _ </proc/uptime
	echo "$1 $SLURM_JOB_NAME ${SLURM_RESTART_COUNT:-0} $SLURMD_NODENAME $uptime" >>"$directory/jobs/marks"
}

[ ! -e "$directory/plugstack.conf" ] || [ -n "${MARKED_BY_PLUGIN-}" ] || mark unplugged
unset MARKED_BY_PLUGIN
if [ "${3-}" = task ]; then
	[ "$SLURM_PROCID" = 0 ] || mark ready
	exec flock -s "$gate" true
fi
mark start
if [ -n "${SLURM_JOB_GPUS-}" ]; then
	exec 9>"$directory/jobs/gpu.$SLURMD_NODENAME.$SLURM_JOB_GPUS"
	flock -n 9 || mark shared
fi
if [ "$SLURM_JOB_NUM_NODES" -gt 1 ]; then
	srun -K "$directory/home/job.sh" "$directory" "$gate" task || exit
else
	mark ready
	flock -s "$gate" true || exit
fi
mark end
