#!/bin/bash
# Functions that every case can use.

# as USER COMMAND...: runs a program as another user, also as root.
as() {
	local user=$1
	shift
	/tmp/cluster/setpriv --reuid "$user" --regid "$user" --init-groups env USER="$user" LOGNAME="$user" "$@"
}

# wait_for COMMAND...: repeats a command until it succeeds.
wait_for() {
	local end=$((SECONDS + WAIT_SECONDS)) pause=0.02
	until "$@" >/dev/null 2>&1; do
		if ((SECONDS > end)); then
			echo "gave up waiting for: $*" >&2
			return 1
		fi
		sleep $pause
		pause=0.1
	done
}

# prints PATTERN COMMAND...: the command's whole output matches an extended regular expression.
prints() {
	local pattern="^($1)\$"
	shift
	[[ $("$@") =~ $pattern ]]
}

# wait_state JOB STATE: until squeue shows all tasks of the job in that state, such as RUNNING or 'FAILED|TIMEOUT'.
wait_state() { wait_for prints "(($2)"$'\n?)+' squeue -h -a -t all -j "$1" -o %T; }

# wait_reason JOB REASON
wait_reason() { wait_for prints "$2" squeue -h -a -j "$1" -o %r; }

# wait_step JOB.STEP: until the step runs.
wait_step() { wait_for prints "(.*"$'\n'")?$1("$'\n'".*)?" squeue -h -s -j "${1%.*}" -o %i; }

# wait_file FILE: until it exists and is not empty.
wait_file() { wait_for test -s "$1"; }

# wait_end JOB: until the job has left the queue.
wait_end() { wait_for prints '' squeue -h -a -j "$1" -o %i; }

# allocations_are_released: unless some srun or salloc still runs, all running jobs are batch jobs.
allocations_are_released() {
	grep -qsxE 'srun|salloc' /proc/[0-9]*/comm || ! squeue -h -a -t RUNNING -O BatchFlag | grep -q '^0'
}

# wait_acct JOB: until the job has left the queue, and sacct shows it and its steps as ended.
wait_acct() {
	wait_end "$1" && wait_for prints $'([0-9][^\n]*\n?)+' sacct -n -P -j "$1" -o End
}

# submit SBATCH-ARGUMENTS...: sets J to the ID of a new job.
submit() {
	# shellcheck disable=SC2034
	J=$(sbatch --parsable "$@")
}

# fields KEY...: prints the KEY=VALUE words of its input that have these keys, on one line. Keys are regular expressions.
fields() {
	local IFS='|'
	grep -oE "(^| )($*)=[^ ]*" | tr -d ' ' | paste -sd' '
}

# job_fields JOB KEY...
job_fields() { scontrol -d show job "$1" | fields "${@:2}"; }

# rest METHOD PATH EXPRESSION [BODY]: needs the directive `rest yes`. PATH is below /slurm/v0.0.41/, or with db/ below /slurmdb/v0.0.41/.
# Prints the status and a Python expression of the reply `r`.
rest() {
	: "${SLURM_JWT_LINE:=$(scontrol token)}"
	python3 -S -c '
import json, os, socket, sys
token, method, path, expression, body = (sys.argv + [""])[1:6]
path = "/slurmdb/v0.0.41/" + path[3:] if path.startswith("db/") else "/slurm/v0.0.41/" + path
server = socket.create_connection(("127.0.0.1", int(os.environ["SLURMRESTD_URL"].rpartition(":")[2])))
headers = ["%s %s HTTP/1.1" % (method, path), "Host: localhost", "Connection: close", "X-SLURM-USER-TOKEN: " + token]
headers += ["Content-Type: application/json", "Content-Length: %d" % len(body.encode())] if body else []
server.sendall("\r\n".join(headers + ["", body]).encode())
head, _, text = server.makefile("rb").read().partition(b"\r\n\r\n")
if b"chunked" in head:
    text = b"".join(text.split(b"\r\n")[1::2])
print(head.split()[1].decode(), eval(expression, {"r": json.JSONDecoder().raw_decode(text.decode())[0]}) if text.startswith(b"{") else text.decode())
' "${SLURM_JWT_LINE#*=}" "$@"
}
