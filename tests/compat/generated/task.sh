#!/bin/bash
# A task. It reports, and then does what the scenario orders.
# shellcheck source=/dev/null
. /tmp/cluster/report.sh
trap 'note "task $SLURM_PROCID got USR1"' USR1
ulimit -c 0
report "task$SLURM_PROCID"
echo "task $SLURM_PROCID runs"
note "task $SLURM_PROCID of $SLURM_STEP_NUM_TASKS is ready"
until has_order "task$SLURM_PROCID"; do :; done
read -r order argument <"task$SLURM_PROCID.order"
case $order in
exit) exit "$argument" ;;
signal) kill -s "$argument" $$ ;;
exceed) exec dd if=/dev/zero of=/dev/null bs=3G count=1 iflag=fullblock status=none ;;
esac
