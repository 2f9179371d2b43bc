/* proto/value/pattern.h: file name patterns of --output, --error and --input. Pure. */
#ifndef PROTO_VALUE_PATTERN_H
#define PROTO_VALUE_PATTERN_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/buf.h"

struct mu_pattern_words {
	uint32_t job, step; /* step: MU_STEP_BATCH gives "batch" */
	uint32_t task, node_index;
	uint32_t restart_count;
	uint32_t sluid_run; /* see sluid.h */
	const char *user, *job_name;
	const char *node; /* NULL: not known yet, so %N stays */
	bool has_array;
	uint32_t array_job, array_task;
	bool several_tasks; /* of an array, so the letters that differ between them stay */
};

/* Appends PATTERN with %A %a %J %j %N %n %r %S %s %t %u %x %% replaced to OUT; a number between % and a numeric
 * letter pads with zeros (at most 10 digits). A backslash anywhere turns patterns off and is itself dropped.
 * An unknown letter stays as it is. A relative result is put behind WORK_DIR. */
void mu_pattern_expand(const char *pattern, const char *work_dir, const struct mu_pattern_words *w,
		       struct mu_buf *out);

/* The pattern of a batch job without --output. */
const char *mu_pattern_default(bool is_array);

/* Is it one name for all tasks on all nodes? */
bool mu_pattern_shared(const char *pattern);

#endif
