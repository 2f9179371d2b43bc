/* log/filter/desc_gres.h: the fields of job_desc that ask for generic resources, as text such as "gres/gpu:a100:2". */
#ifndef LOG_FILTER_DESC_GRES_H
#define LOG_FILTER_DESC_GRES_H

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/schema/spec.pb-c.h"

enum gres_field { GRES_PER_NODE, GRES_PER_JOB, GRES_PER_TASK, GRES_PER_SOCKET, GRES_CPUS, GRES_MEMORY };

/* NULL if the field is not set. */
const char *gres_field_get(const Mu__JobSpec *spec, enum gres_field field, struct mu_arena *arena);
/* Takes "gres/gpu:2", "gres/gpu=2", "gres:gpu:2" and "gpu:2". NULL or "" unsets. 0 or MU_EINVAL. */
int gres_field_set(Mu__JobSpec *spec, enum gres_field field, const char *text, struct mu_arena *arena,
		   struct mu_err *err);

#endif
