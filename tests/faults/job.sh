#!/bin/sh
# job.sh CLUSTER_DIR GATE: marks its run, locks its GPU, and runs until the file GATE is unlocked.
# Followed by "interactive CODE", it is a task of srun, prints a line, and exits with CODE.
directory=$1
gate=$2
export SLURM_CONF="$directory/muster.conf"

mark() {
	read -r uptime _ </proc/uptime
	echo "$1 $SLURM_JOB_NAME ${SLURM_RESTART_COUNT:-0} $SLURMD_NODENAME $uptime ${SLURM_JOB_ID:-0}" >>"$directory/jobs/marks"
}

# Waits for the gate, and meanwhile writes the number of its run to a file that all runs of the job share.
work() {
	until
		echo "${SLURM_RESTART_COUNT:-0}" >>"$directory/jobs/writes.$SLURM_JOB_NAME"
		flock -s -w 1 -E 75 "$gate" true
	do
		status=$?
		[ $status = 75 ] || return $status
	done
}

[ ! -e "$directory/plugstack.conf" ] || [ -n "${MARKED_BY_PLUGIN-}" ] || mark unplugged
unset MARKED_BY_PLUGIN
if [ "${3-}" = task ]; then
	[ "$SLURM_PROCID" = 0 ] || mark ready
	work
	exit
fi
if [ "${3-}" = interactive ] && [ "$SLURM_PROCID" != 0 ]; then
	flock -s "$gate" echo "done" || exit
	exit "$4"
fi
mark start
gpu=${SLURM_JOB_GPUS:-${SLURM_STEP_GPUS-}}
if [ -n "$gpu" ]; then
	exec 9>"$directory/jobs/gpu.$SLURMD_NODENAME.$gpu"
	flock -n 9 || mark shared
fi
if [ "$SLURM_JOB_NUM_NODES" -gt 1 ] && [ "${3-}" != interactive ]; then
	srun -K "$directory/home/job.sh" "$directory" "$gate" task || exit
else
	mark ready
	work || exit
fi
mark end
if [ "${3-}" = interactive ]; then
	echo "done"
	exit "$4"
fi
