/* slurm/slurm.h: the constants that SPANK plugins take from Slurm's header of this name. Muster has no libslurm. */
#ifndef MUSTER_SLURM_H
#define MUSTER_SLURM_H

/* Plugins rely on getting these from here. */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>
#include <time.h>
#include <unistd.h>

#include <slurm/slurm_errno.h>
#include <slurm/slurm_version.h>

#define INFINITE 0xffffffff
#define NO_VAL 0xfffffffe
#define NO_VAL16 0xfffe
#define NO_VAL64 0xfffffffffffffffe

/* Values of S_JOB_STEPID. */
#define SLURM_MAX_NORMAL_STEP_ID 0xfffffff0
#define SLURM_INTERACTIVE_STEP 0xfffffffa
#define SLURM_BATCH_SCRIPT 0xfffffffb
#define SLURM_EXTERN_CONT 0xfffffffc
#define SLURM_PENDING_STEP 0xfffffffd

#endif
