/* log/filter/desc.h: job_desc, a submission or a change to a job with Slurm's field names, units and marks for
 * "not set". Reading and writing go straight to the request's messages. */
#ifndef LOG_FILTER_DESC_H
#define LOG_FILTER_DESC_H

#include "log/filter/filter.pb-c.h"
#include "log/filter/value.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"

/* A script or an environment, which is fetched when it is first used. */
struct desc_blob {
	struct mu_buf bytes;
	bool fetched, changed;
};

/* Fill in the first group, zero the rest, and end with desc_done. */
struct desc {
	const Mu__FilterCall *call;
	struct mu_arena *arena;
	Mu__JobSpec *spec;
	Mu__JobUpdate *update; /* NULL for a submission */
	const Mu__JobRow *job; /* that UPDATE is about */
	uint32_t component;
	Mu__Filtered *changes; /* grows with each field that is written */

	struct desc_blob script, environment;
	uint32_t min_cpus; /* as written; 0: it was not */
};

/* Nil for an unknown NAME. A text is valid as long as the arena, but the script only until it is written. */
struct value desc_get(struct desc *d, const char *name);
/* Nil unsets a field. Returns 0, MU_ENOENT if NAME cannot be written, or MU_EINVAL for a bad value. */
int desc_set(struct desc *d, const char *name, struct value value, struct mu_err *err);

/* A variable of a batch job's environment, valid until one is written; NULL if it is not set. */
const char *desc_get_variable(struct desc *d, const char *name);
/* VALUE NULL removes it. Does nothing unless this is the submission of a batch job. 0 or MU_EINVAL. */
int desc_set_variable(struct desc *d, const char *name, const char *value, struct mu_err *err);

/* Applies what depends on several fields. Call it after the last write. */
void desc_finish(struct desc *d);
void desc_done(struct desc *d);

#endif
