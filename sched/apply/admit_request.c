/* sched/apply/admit_request.c: see admit_request.h. */
#include "sched/apply/admit_request.h"

#include "proto/layout/request.h"
#include "sched/job/resolve.h"
#include "sched/needs/features.h"
#include "sched/needs/shape.h"
#include "sched/policy/limit.h"
#include "sched/record/require_level.h"

int sch__admit_node_counts(const struct sch_state *st, const Mu__JobSpec *spec, struct mu_err *err)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits counts = {0};

	if (!spec->node_counts)
		return 0;
	if (strlen(spec->node_counts) >= MU_NODE_COUNTS_BYTES_MAX ||
	    mu_bits_parse(&counts, spec->node_counts, MU_LISTED_NODES_MAX))
		return sch__refuse(err, MU_ENODECOUNT);
	return sch__require_level(st, SCH_LEVEL_NODE_COUNTS, "A list of counts in --nodes", err);
}

static bool allows_time(const struct sch_state *st, const struct sch_want *want, const struct sch_part *part,
			int64_t limit_sec)
{
	const Mu__PartitionConf *conf = part->row->conf;

	return !conf->has_max_time_sec || conf->max_time_sec < 0 || limit_sec <= conf->max_time_sec ||
	       sch__want_flag(st, want, QOS_PartitionTimeLimit);
}

/* Unlike a job whose --time is too long, this one does not wait for MaxTime to rise. */
static int check_time_min(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
			  struct mu_err *err)
{
	if (!spec->time_min_sec)
		return 0;
	for (uint32_t i = 0; i < want->part_count && spec->time_min_sec > 0; i++)
		if (allows_time(st, want, want->part[i], spec->time_min_sec))
			return 0;
	return sch__refuse(err, MU_ETIMELIMIT);
}

/* Whether MaxNodes allows the nodes that the job names, but not those that its tasks or GPUs need. */
static bool outgrows_partition(const struct sch_state *st, const struct sch_shape *shape,
			       const struct sch_want *want, const struct sch_part *part,
			       struct mu_arena *arena)
{
	const Mu__PartitionConf *conf = part->row->conf;

	if (!conf->has_max_nodes || want->nodes_min > conf->max_nodes ||
	    want->nodes_min > mu_bits_count(&part->nodes))
		return false;
	return sch__part_size(st, part, shape, want, arena, NULL) == MU_ENODECOUNT;
}

static int check_max_nodes(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
			   struct mu_arena *arena, struct mu_err *err)
{
	struct sch_shape shape;

	if (spec->hold)
		return 0;
	sch__shape_in(arena, spec, want, &shape);
	for (uint32_t i = 0; i < want->part_count; i++)
		if (!outgrows_partition(st, &shape, want, want->part[i], arena))
			return 0;
	return sch__refuse(err, MU_ENODECONFIG);
}

int sch__admit_request(const struct sch_state *st, const Mu__JobSpec *spec, const struct sch_want *want,
		       struct mu_arena *arena, struct mu_err *err)
{
	int rc = check_time_min(st, spec, want, err);

	if (!rc && spec->batch_features && !sch__features_are_named(spec->batch_features, spec->features))
		rc = sch__refuse(err, MU_EFEATURE);
	return rc ? rc : check_max_nodes(st, spec, want, arena, err);
}
