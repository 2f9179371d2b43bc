#!/bin/bash
# Functions of job.sh and task.sh. They use few programs, because thousands of tasks run them.

# note TEXT: tells the scenario what has happened.
note() { echo "$*" >>notes; }

# The lowest limit of this process's memory cgroup and those above it, in MiB, up to that of the job.
memory_limit() {
	local controllers path file bytes lowest=none
	while IFS=: read -r _ controllers path; do
		[[ $controllers == memory || -z $controllers ]] && break
	done </proc/self/cgroup
	path=${path#"$CGROUP_SUBTREE"}
	while [[ $path == *job_* ]]; do
		for file in "memory$path/memory.limit_in_bytes" "$path/memory.max"; do
			read -r bytes 2>/dev/null <"/sys/fs/cgroup/$file" || continue
			[[ $bytes != max ]] || continue
			if [[ $lowest == none ]] || ((bytes >> 20 < lowest)); then
				lowest=$((bytes >> 20))
			fi
		done
		path=${path%/*}
	done
	echo "memory_limit=$lowest"
}

# report NAME: writes what this process was given, and opens descriptor 3, on which the scenario announces an order.
report() {
	local name device count=0
	for device in /tmp/cluster/dev/all-gpu?; do
		true 2>/dev/null <"$device" && count=$((count + 1))
	done
	{
		for name in "${!SLURM@}" "${!CUDA@}"; do
			echo "$name=${!name}"
		done
		echo "devices=$count"
		memory_limit
	} >"$1.report"
	mkfifo "$1.orders"
	exec 3<>"$1.orders"
}

# has_order NAME: whether the scenario has written an order to NAME.order. Otherwise it waits a moment, so that traps can run. The order
# itself does not come through the pipe, because a read that times out can lose the part of a line that it has read.
has_order() {
	[[ -s $1.order ]] && return
	read -r -t 0.5 -u 3
	return 1
}
