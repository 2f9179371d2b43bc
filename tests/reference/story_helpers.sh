#!/bin/bash
# Functions that every story can use, on top of tests/compat/helpers.sh. Most act on the job $J.

# as USER COMMAND...
as() { HOME=/ USER=$1 LOGNAME=$1 /tmp/cluster/setpriv --reuid "$1" --regid "$1" --init-groups "${@:2}"; }
export -f as

# wait_for COMMAND...: repeats a command until it succeeds. The slower the site answers, the longer the pauses.
wait_for() {
	local end=$((SECONDS + WAIT_SECONDS)) began=$SECONDS
	until "$@" >/dev/null 2>&1; do
		if ((SECONDS > end)); then
			echo "gave up waiting for: $*" >&2
			return 1
		fi
		sleep $((3 + 3 * (SECONDS - began)))
		began=$SECONDS
	done
}

# wait_node NODE STATE
wait_node() { wait_for prints "$2" sinfo -h -p batch -n "$1" -o %T; }

# story_jobs [SQUEUE-OPTION...]: the IDs of the jobs that were submitted in this story's directory.
story_jobs() {
	local job directory
	squeue -h -a -S i -o '%F %Z' "$@" | while read -r job directory; do
		[[ $directory/ != */"${FLAGS##*/}"/* ]] || echo "$job"
	done
}

# find_job: sets J to this story's newest job, which is needed after srun and salloc.
find_job() {
	J=$(story_jobs -t all)
	J=${J##*$'\n'}
}

# queue FORMAT
queue() { squeue -h -a -t all -j "$J" -o "$1"; }

# has_ended FIELDS: accounting shows the end of the job and of its steps. Sets `rows`.
# Until a step's own record arrives, Slurm shows it with the state of its job. So a result other than success must be seen twice.
has_ended() {
	local before=$rows
	rows=$(sacct -n -P -j "$J" -o "End,JobID,$1")
	[[ $rows && $rows != *Unknown\|* && $rows != *\|REQUEUED* ]] || return
	[[ $rows = "$before" || ! $rows =~ CANCELLED|FAILED|TIMEOUT ]]
}

# record [FIELDS]: waits for the job's end, and prints its accounting records.
record() {
	local rows='' row
	[[ ${J-} ]] || find_job
	[[ ${ENDED-} = "$J" ]] || wait_end "$J"
	ENDED=$J
	wait_for has_ended "${1-State,ExitCode}"
	while read -r row; do echo "${row#*|}"; done <<<"$rows"
}

# finish: waits for the job's end, and prints its records and the file `out`.
finish() { record State,ExitCode && cat out; }

# batch SBATCH-ARGUMENTS...: runs a job to its end.
batch() { submit -o out "$@" && sleep 5 && finish; }

# start SBATCH-ARGUMENTS...: submits a job, and waits until it or a hook calls `stay`.
start() { submit -o out "$@" && await up; }

# restart_now: lifts the delay of a requeued job, and waits until it has run again.
restart_now() {
	wait_state "$J" 'PENDING|RUNNING|COMPLETED'
	as root scontrol update job="$J" starttime=now 2>/dev/null
	wait_end "$J"
}

# hook prolog|epilog|health CODE: makes that site program run CODE, the first two only for this story's jobs.
hook() { echo "$2" >"$FLAGS/$1"; }

end_story() {
	local jobs
	echo >"$FLAGS/go"
	mapfile -t jobs < <(story_jobs -t pending,running,suspended,stopped)
	((${#jobs[@]} == 0)) || scancel -Q "${jobs[@]}"
}
