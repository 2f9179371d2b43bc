/* query/read/phase_nodes.c: see phase_nodes.h. */
#include "query/read/phase_nodes.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/min_max.h"
#include "proto/config/conf_fields.h"
#include "proto/config/line_keys.h"
#include "proto/config/program_timeout.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/states.h"
#include "query/read/private.h"
#include "query/read/wait_event.h"

#define STALL(name) MU__STALL_KIND__STALL_##name

enum { GROUPS_MAX = 16, SECOND_USEC = 1000000, MISSED_HEARTBEATS = 2 };

struct reader {
	struct answer *a;
	const struct sch_state *st; /* NULL: rows come from the answer's own moment */
	const Mu__ClusterRow *cluster;
	const Mu__JobRow *other_job; /* whose run is being read, unless it is the one asked about */
	Mu__PhaseNodes *group[GROUPS_MAX];
	struct mu_buf names[GROUPS_MAX];
	struct mu_map seen_nodes;
	size_t count;
	size_t first_open; /* the groups before it belong to other runs */
	int code;	   /* the first error */
};

/* NULL if there is no such row. */
static const void *read_row(struct reader *r, uint8_t kind, const void *name, size_t len,
			    const ProtobufCMessageDescriptor *type)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct sch_key key = {.kind = kind, .len = (uint8_t)len};

	if (r->code)
		return NULL;
	memcpy(key.bytes, name, key.len);
	int code = r->st ? sch_row_pack(r->st, &key, &bytes)
			 : source_get(&r->a->source, kind, (struct mu_view){name, len}, &bytes, r->a->err);

	if (code != MU_ENOENT)
		r->code = code;
	return code ? NULL : mu_pb_unpack(type, bytes.data, bytes.len, r->a->arena);
}

static const Mu__NodeRow *read_node(struct reader *r, const char *name)
{
	return name ? read_row(r, SCH_ROW_NODE, name, strlen(name), &mu__node_row__descriptor) : NULL;
}

/* ---- groups ---- */

static void add_node(struct reader *r, char *node, uint32_t phase, Mu__StallKind stall, int64_t since_usec)
{
	size_t i = r->first_open;

	while (i < r->count && (r->group[i]->phase != phase || r->group[i]->stall != stall))
		i++;
	if (i == GROUPS_MAX || !node)
		return;
	if (i == r->count) {
		Mu__PhaseNodes group = MU__PHASE_NODES__INIT;

		group.has_phase = group.has_stall = group.has_node_count = group.has_since_usec = true;
		group.phase = phase;
		group.stall = stall;
		group.since_usec = INT64_MAX;
		group.has_of_other_job = group.of_other_job = r->other_job && stall != STALL(SILENT);
		group.job = group.of_other_job ? story_describe_job(r->a, r->other_job) : NULL;
		r->group[r->count++] = mu_arena_dup(r->a->arena, &group, sizeof group);
	}
	if (since_usec <= r->group[i]->since_usec) {
		r->group[i]->since_usec = since_usec;
		r->group[i]->longest_node = node;
	}
	r->group[i]->node_count++;
	mu_buf_add(&r->names[i], (const void *)&node, sizeof node);
}

static void add_node_stall(struct reader *r, const Mu__NodeRow *node)
{
	if (mu_map_get_str(&r->seen_nodes, node->name))
		return;
	mu_map_put(&r->seen_nodes, node->name, strlen(node->name), r);
	if (node->flags & (NODE_FLAG_POWERING_UP | NODE_FLAG_REBOOT_ISSUED))
		add_node(r, node->name, 0, STALL(BOOT), node->power_usec);
	else if (node->flags & NODE_FLAG_POWERING_DOWN)
		add_node(r, node->name, 0, STALL(POWER_DOWN), node->power_usec);
	else if (node->base_state != NODE_IDLE || node->flags & MU_NODE_OFF)
		return;
	else if (node->heard_usec)
		add_node(r, node->name, 0, STALL(SILENT), node->heard_usec);
	else if (node->health_checking)
		add_node(r, node->name, 0, STALL(FIRST_HEALTH_CHECK), node->agent_start_usec);
}

static void add_run(struct reader *r, const Mu__JobRow *job)
{
	int64_t allocated_usec = job->start_usec; /* or when its last node had booted */

	for (size_t i = 0; i < job->n_alloc; i++) {
		const Mu__AllocNode *alloc = job->alloc[i];
		const Mu__NodeRow *node = alloc->released || alloc->lost ? NULL : read_node(r, alloc->node);

		if (!node)
			continue;
		allocated_usec = MU_MAX(allocated_usec, node->power_usec);
		add_node_stall(r, node);
		for (size_t k = 0; k < node->n_run_phase; k++) {
			const Mu__NodeRunPhase *run = node->run_phase[k];

			if (run->job == job->id && run->attempt == job->attempt && run->phase &&
			    run->phase < MU__RUN_PHASE__RUN_ENDED)
				add_node(r, node->name, run->phase, STALL(NONE), run->since_usec);
		}
	}
	if (job->errands & 1u << MU__ERRAND__ERRAND_PROLOG)
		add_node(r, job->errand_node, 0, STALL(PROLOG_SLURMCTLD), allocated_usec);
	else if (job->errands & 1u << MU__ERRAND__ERRAND_EPILOG)
		add_node(r, job->errand_node, 0, STALL(EPILOG_SLURMCTLD), job->end_usec);
}

/* ---- time-outs ---- */

struct timeout {
	int64_t sec; /* not positive: none */
	const char *key;
	int64_t from_usec; /* it counts from then at the earliest */
};

/* The longest time of the node's partitions replaces that of the cluster. */
static int64_t power_timeout_sec(const Mu__Config *config, const char *node, bool boots)
{
	struct mu_view name = {(const uint8_t *)node, strlen(node)};
	int64_t sec = 0;

	for (size_t i = 0; i < config->n_partition; i++) {
		const Mu__PartitionConf *part = config->partition[i];
		const char *own =
		    boots ? mu_partition_ResumeTimeout(part) : mu_partition_SuspendTimeout(part);

		if (!own || !*own || !part->n_node || !answer_any_text(part->node, part->n_node, name))
			continue;
		if (!isdigit((unsigned char)*own))
			return 0;
		sec = MU_MAX(sec, strtoll(own, NULL, 10));
	}
	if (sec)
		return sec > UINT32_MAX ? 0 : sec;
	return (int64_t)(boots ? mu_conf_ResumeTimeout(config) : mu_conf_SuspendTimeout(config));
}

static struct timeout phase_timeout(const Mu__Config *config, uint32_t phase)
{
	switch (phase) {
	case MU__RUN_PHASE__RUN_PROLOG:
		return (struct timeout){mu_prolog_timeout_sec(config), .key = mu_prolog_timeout_key(config)};
	case MU__RUN_PHASE__RUN_EPILOG:
		return (struct timeout){mu_epilog_timeout_sec(config), .key = mu_epilog_timeout_key(config)};
	case MU__RUN_PHASE__RUN_STOPPING:
		return (struct timeout){
		    (int64_t)(mu_conf_KillWait(config) + mu_conf_UnkillableStepTimeout(config)),
		    .key = "KillWait and UnkillableStepTimeout"};
	case MU__RUN_PHASE__RUN_CHECKING:
		return (struct timeout){.sec = mu_health_check_timeout_sec(config)};
	default:
		return (struct timeout){0};
	}
}

static struct timeout timeout_of(const Mu__ClusterRow *cluster, const Mu__Config *config,
				 const Mu__PhaseNodes *group)
{
	switch (group->stall) {
	case STALL(PROLOG_SLURMCTLD):
		return phase_timeout(config, MU__RUN_PHASE__RUN_PROLOG);
	case STALL(EPILOG_SLURMCTLD):
		return phase_timeout(config, MU__RUN_PHASE__RUN_EPILOG);
	case STALL(BOOT):
		return (struct timeout){power_timeout_sec(config, group->longest_node, true), "ResumeTimeout",
					cluster->leader_since_usec};
	case STALL(POWER_DOWN):
		return (struct timeout){power_timeout_sec(config, group->longest_node, false),
					.key = "SuspendTimeout"};
	case STALL(SILENT):
		return (struct timeout){mu_config_slurmd_timeout_sec(config), "SlurmdTimeout",
					cluster->timeouts_from_usec ? cluster->timeouts_from_usec
								    : cluster->leader_since_usec};
	case STALL(FIRST_HEALTH_CHECK):
		return (struct timeout){.sec = mu_health_check_timeout_sec(config)};
	default:
		return phase_timeout(config, group->phase);
	}
}

/* ---- the result ---- */

static int by_phase(const void *a, const void *b)
{
	const Mu__PhaseNodes *x = *(Mu__PhaseNodes *const *)a, *y = *(Mu__PhaseNodes *const *)b;

	if (x->phase != y->phase)
		return x->phase < y->phase ? -1 : 1;
	return x->stall != y->stall ? (int)x->stall - (int)y->stall : strcmp(x->node_list, y->node_list);
}

/* False if the group is only a heartbeat that is a little late. */
static bool complete_group(struct reader *r, const Mu__Config *config, size_t index)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__PhaseNodes *group = r->group[index];
	struct timeout timeout = timeout_of(r->cluster, config, group);
	int64_t from_usec = MU_MAX(group->since_usec, timeout.from_usec);
	int64_t late_sec = (int64_t)mu_config_heartbeat_sec(config) * MISSED_HEARTBEATS;

	if (timeout.sec > 0)
		late_sec = MU_MIN(late_sec, timeout.sec / 3);
	mu_hostlist_fold_sorted((const char *const *)(void *)r->names[index].data, group->node_count, &list);
	group->node_list = mu_arena_strdup(r->a->arena, (char *)list.data);
	group->timeout_key = (char *)timeout.key;
	group->has_until_usec = timeout.sec > 0 && from_usec;
	if (group->has_until_usec)
		group->until_usec = from_usec + timeout.sec * SECOND_USEC;
	/* Without a time-out, as in a generated history, only a summary of heartbeats that lacks the node shows silence. */
	int64_t known_usec = timeout.sec > 0 ? r->cluster->now_usec : r->cluster->heard_usec;

	return group->stall != STALL(SILENT) || known_usec - from_usec >= late_sec * SECOND_USEC;
}

static int finish(struct reader *r, Mu__PhaseNodes ***ret, size_t *ret_count)
{
	size_t kept = 0;

	mu_map_clear(&r->seen_nodes);
	if (!r->count)
		return r->code;
	const Mu__ConfigRow *row = read_row(r, SCH_ROW_CONFIG, "", 0, &mu__config_row__descriptor);

	r->cluster = read_row(r, SCH_ROW_CLUSTER, "", 0, &mu__cluster_row__descriptor);
	for (size_t i = 0; i < r->count; i++) {
		if (r->cluster && row && row->config && complete_group(r, row->config, i))
			r->group[kept++] = r->group[i];
		mu_buf_free(&r->names[i]);
	}
	qsort((void *)r->group, kept, sizeof(void *), by_phase);
	*ret = (Mu__PhaseNodes **)mu_arena_dup(r->a->arena, (const void *)r->group, sizeof r->group);
	*ret_count = kept;
	return r->code;
}

int answer_phase_nodes(struct answer *a, Mu__WhyRow *why)
{
	struct reader r = {.a = a};
	size_t count = 0;

	add_run(&r, why->job);
	int code = finish(&r, &why->run_phase, &count);
	bool hides_nodes = answer_hides(a, VIEW_PRIVATE_NODES) && why->job->uid != a->caller->uid;

	for (size_t i = 0; i < count; i++)
		if (!why->run_phase[i]->stall || !hides_nodes)
			why->run_phase[why->n_run_phase++] = why->run_phase[i];
	return code;
}

static void add_stalls_on(struct reader *r, const char *node_list)
{
	char **names;
	size_t count = story_expand_nodes(node_list, r->a->arena, &names);

	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = read_node(r, names[i]);

		if (node)
			add_node_stall(r, node);
	}
}

/* For a job that has ended or waits again, but whose run on a node of NODE_LIST is not over. */
static void add_abandoned_run(struct reader *r, const Mu__JobRow *job, const char *node_list)
{
	char **names;
	size_t count = story_expand_nodes(node_list, r->a->arena, &names);

	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *node = read_node(r, names[i]);

		for (size_t k = 0; node && k < node->n_run_phase; k++) {
			const Mu__NodeRunPhase *run = node->run_phase[k];

			if (run->job == job->id && run->phase && run->phase < MU__RUN_PHASE__RUN_ENDED)
				add_node(r, node->name, run->phase, STALL(NONE), run->since_usec);
		}
	}
}

/* SEEN has the IDs of the jobs that were read before. */
static void add_obstacle(struct reader *r, const Mu__Obstacle *o, struct mu_map *seen)
{
	for (size_t i = 0; i < o->n_node && !answer_hides(r->a, VIEW_PRIVATE_NODES); i++) {
		const Mu__NodeRow *node = read_node(r, o->node[i]->name);

		if (node)
			add_node_stall(r, node);
	}
	for (size_t i = 0; i < o->n_job; i++) {
		uint8_t key[4];
		uint32_t state = o->job[i]->state;
		bool is_abandoned = o->held_nodes && (state == JOB_PENDING || mu_job_state_ended(state));

		if ((state != JOB_COMPLETING && !is_abandoned) || mu_map_get_u64(seen, o->job[i]->job))
			continue;
		mu_map_put_u64(seen, o->job[i]->job, r);
		mu_put_be32(key, o->job[i]->job);
		r->other_job = read_row(r, SCH_ROW_JOB, key, sizeof key, &mu__job_row__descriptor);
		r->first_open = r->count;
		bool is_shown = r->other_job && (!o->item || story_describe_job(r->a, r->other_job));

		if (is_shown && is_abandoned)
			add_abandoned_run(r, r->other_job, o->held_nodes);
		else if (is_shown)
			add_run(r, r->other_job);
		r->other_job = NULL;
	}
	if (o->held_nodes && !answer_hides(r->a, VIEW_PRIVATE_NODES | VIEW_PRIVATE_JOBS))
		add_stalls_on(r, o->held_nodes);
}

int answer_wait_stalls(struct answer *a, const struct sch_state *st, Mu__WaitRow *wait)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	struct reader r = {.a = a, .st = st};

	for (size_t i = 0; i < wait->n_obstacle; i++)
		add_obstacle(&r, wait->obstacle[i], &seen);
	int code = finish(&r, &wait->stall, &wait->n_stall);

	for (size_t i = 0; i < wait->n_stall; i++) {
		Mu__PhaseNodes *stall = wait->stall[i];

		if (answer_hides(a, VIEW_PRIVATE_NODES) || (stall->of_other_job && !stall->job)) {
			stall->node_list = stall->longest_node = NULL;
			stall->has_node_count = false;
		}
	}
	return code;
}
