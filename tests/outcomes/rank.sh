#!/bin/sh
# A task that runs until its neighbor in a ring of named pipes dies, and then fails at once, as an MPI rank does.
own=pipes/$SLURM_JOB_NAME.$SLURM_PROCID
next=pipes/$SLURM_JOB_NAME.$(((SLURM_PROCID + 1) % SLURM_NTASKS))
if [ "$SLURM_PROCID" = 0 ]; then
	exec 3>"$own" 4<"$next"
	echo "$SLURM_JOB_NAME ready job" >>journal
else
	exec 4<"$next" 3>"$own"
fi
read -r _ <&4
exit 1
