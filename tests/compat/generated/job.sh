#!/bin/bash
# The script of sbatch and salloc. Its arguments are the options of its step.
# shellcheck source=/dev/null
. /tmp/cluster/report.sh
if [[ -e script.report ]]; then
	echo "run again with SLURM_RESTART_COUNT=$SLURM_RESTART_COUNT"
	exit
fi
trap 'note script got USR1' USR1
trap 'note script got TERM; terminated=yes' TERM
report script
# The script waits in a way that lets its traps run. Such a wait can lose the exit code, so a subshell notes that.
(
	trap : USR1 TERM
	sh -c 'echo "srun is $$" >>notes; exec srun "$@"' - "$@" /tmp/cluster/task.sh
	note "srun exited with $?"
) 3<&- &
while kill -0 $! 2>/dev/null; do
	wait
done
[[ $(<notes) =~ exited\ with\ ([0-9]+) ]]
code=${BASH_REMATCH[1]}
until [[ $terminated ]] || has_order script; do :; done
exit "$code"
