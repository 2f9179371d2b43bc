#!/bin/sh
# Every prolog and epilog. It notes its beginning and its end in the journal, where a second run is a violation.
# The job's comment is "PROLOG,EPILOG": the seconds that each takes on a node, or "gate" to wait for the checker.
cd "${0%/*}" || exit 1
job=$SLURM_JOB_NAME${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}
place=$SLURMD_NODENAME
case $SLURM_SCRIPT_CONTEXT in
prolog_slurmd) length=${SLURM_JOB_COMMENT%,*} ;;
epilog_slurmd) length=${SLURM_JOB_COMMENT#*,} ;;
*) length=0.3 place=controller ;;
esac
echo "$job ${SLURM_SCRIPT_CONTEXT%_*} $place" >>journal
[ "$SLURM_SCRIPT_CONTEXT" != epilog_slurmd ] || echo "$job epilog $(date +%s)" >>clocks
case $length in
0) ;;
gate) read -r _ <"pipes/$job.gate" ;;
*) sleep "$length" ;;
esac
echo "$job ${SLURM_SCRIPT_CONTEXT%_*}-end $place" >>journal
