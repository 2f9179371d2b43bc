/* proto/value/hang_limit.h: the ways in which a job can ask to be watched for a hang, and what its nodes report. */
#ifndef PROTO_VALUE_HANG_LIMIT_H
#define PROTO_VALUE_HANG_LIMIT_H

#include "proto/schema/spec.pb-c.h"

/* Names the file to which a job writes its reports. */
#define MU_PROGRESS_VARIABLE "MUSTER_PROGRESS"

enum mu_hang_kind {
	MU_HANG_ALL_GPUS,
	MU_HANG_ANY_GPU,
	MU_HANG_OUTPUT,
	MU_HANG_START,
	MU_HANG_PROGRESS,
	MU_HANG_KINDS
};

/* The bits of NodeGpuUsage.signs. The first five say that something has lasted for the limit of its kind. */
enum mu_hang_sign {
	MU_SIGN_GPU_IDLE = 1,	 /* MU_HANG_ANY_GPU: one of the node's GPUs is idle */
	MU_SIGN_WORK_BEGAN = 2,	 /* MU_HANG_ANY_GPU: time since the first of them was busy */
	MU_SIGN_OUTPUT_IDLE = 4, /* MU_HANG_OUTPUT: the script's output does not grow */
	MU_SIGN_NO_GPU_WORK = 8, /* MU_HANG_START: none of the node's GPUs has been busy yet */
	MU_SIGN_NO_OUTPUT = 16,	 /* MU_HANG_START: the script has written nothing yet */
	MU_SIGN_REPORTED = 32,	 /* MU_HANG_PROGRESS: the job has made a report on this node */
	/* Shifted by a kind: its limit has not yet passed since a report, a pause or a change of the limits. */
	MU_SIGN_ALIVE = 256,
	MU_SIGNS_ALIVE = (MU_SIGN_ALIVE << MU_HANG_KINDS) - MU_SIGN_ALIVE
};

static inline const char *mu_hang_option(enum mu_hang_kind kind)
{
	static const char *const option[] = {[MU_HANG_ALL_GPUS] = "--gpu-idle",
					     [MU_HANG_ANY_GPU] = "--any-gpu-idle",
					     [MU_HANG_OUTPUT] = "--idle-output",
					     [MU_HANG_START] = "--idle-start",
					     [MU_HANG_PROGRESS] = "--idle-progress"};

	return option[kind];
}

/* Its sec is 0 if SPEC does not ask for KIND. */
static inline Mu__HangLimit mu_hang_limit(const Mu__JobSpec *spec, enum mu_hang_kind kind)
{
	const Mu__HangLimit *given[] = {[MU_HANG_ANY_GPU] = spec->any_gpu_idle,
					[MU_HANG_OUTPUT] = spec->output_idle,
					[MU_HANG_START] = spec->start_timeout,
					[MU_HANG_PROGRESS] = spec->progress_idle};
	Mu__HangLimit limit = MU__HANG_LIMIT__INIT;

	if (kind == MU_HANG_ALL_GPUS) {
		limit.sec = spec->gpu_idle_sec;
		limit.signal = spec->gpu_idle_signal;
		limit.batch = spec->gpu_idle_batch;
	}
	return given[kind] ? *given[kind] : limit;
}

#endif
