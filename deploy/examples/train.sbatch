#!/bin/bash
#SBATCH --nodes=2 --ntasks-per-node=1 --gpus-per-node=1 --mem=1500M --time=4:00:00
#SBATCH --requeue=expedite --time-left --retries=3
#SBATCH --any-gpu-idle=5 --idle-progress=8 --idle-start=12
#SBATCH --signal=B:USR1@120

[ $# -gt 0 ] || set -- train.py model.pt 1000

# A signal would kill torchrun, so the program is asked to stop through a file.
export STOP_FILE=$PWD/stop.$SLURM_JOB_ID
rm -f "$STOP_FILE"
trap 'touch "$STOP_FILE"' USR1

first=$(scontrol show hostnames "$SLURM_JOB_NODELIST" | head -n 1)
MASTER_ADDR=$(scontrol show node "$first" | sed -n 's/.*NodeAddr=\([^ ]*\).*/\1/p')
export MASTER_ADDR MASTER_PORT=$((20000 + SLURM_JOB_ID % 10000))
export PYTHONUNBUFFERED=1 # Otherwise torchrun holds back the output that it copies.
export PET_REDIRECTS=1 PET_TEE=1 # Debian 12's torchrun fails with the defaults of these two.
srun --kill-on-bad-exit bash -c "exec torchrun --nnodes=$SLURM_NNODES --node_rank=\$SLURM_NODEID \
    --nproc_per_node=$SLURM_GPUS_ON_NODE --master_addr=$MASTER_ADDR --master_port=$MASTER_PORT \"\$@\"" - "$@" &
step=$!
while kill -0 $step 2>/dev/null; do wait $step; done # the signal interrupts wait
wait $step || exit

if [ -e "$STOP_FILE" ]; then
    scontrol requeue "$SLURM_JOB_ID"
elif [ -x upload.sh ]; then
    echo pause 60 >>"$MUSTER_PROGRESS"
    ./upload.sh
fi
