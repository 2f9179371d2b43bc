/* query/read/partial_state.c: see partial_state.h. */
#include "query/read/partial_state.h"

#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "query/store/pick.h"
#include "sched/partial.h"

struct builder {
	struct source *source;
	struct sch_state *st;
	const struct assoc_subset *subset;
	uint8_t kind;		 /* of the rows that are being loaded */
	struct mu_map assocs;	 /* the set of the IDs of the jobs' associations */
	struct mu_map owners;	 /* the set of their UIDs */
	struct pick_fields used; /* what a job's usage follows from */
	struct mu_arena scratch;
};

static void builder_done(struct builder *b)
{
	mu_map_clear(&b->assocs);
	mu_map_clear(&b->owners);
	mu_arena_free(&b->scratch);
}

static int load_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct builder *b = arg;

	return sch_load_row(b->st, b->kind, row.data, row.len, err);
}

static int each_row(struct builder *b, uint8_t kind, const char *prefix, source_sink sink, struct mu_err *err)
{
	b->kind = kind;
	return source_each(b->source, kind, (struct mu_view){(const uint8_t *)prefix, strlen(prefix)},
			   (struct mu_view){0}, sink, b, err);
}

static int load_kinds(struct builder *b, const uint8_t *kinds, size_t count, struct mu_err *err)
{
	int code = 0;

	for (size_t i = 0; i < count && !code; i++)
		code = each_row(b, kinds[i], "", load_row, err);
	return code;
}

/* All but the jobs, with the associations of SUBSET, which is chosen here. */
static int load_cluster(struct builder *b, struct assoc_subset *subset, struct mu_err *err)
{
	static const uint8_t kinds[] = {SCH_ROW_CLUSTER, SCH_ROW_CONFIG, SCH_ROW_PARTITION,
					SCH_ROW_NODE,	 SCH_ROW_QOS,	 SCH_ROW_FAIR_SHARE};
	int code = load_kinds(b, kinds, sizeof kinds, err);

	if (!code)
		code = each_row(b, SCH_ROW_CATALOG, "r/", load_row, err); /* The totals of licenses. */
	if (!code)
		code = assoc_subset_choose(subset, b->source, err);
	if (!code)
		code = assoc_subset_load(subset, b->source, b->st, err);
	if (!code)
		code = sch_load_done(b->st, err);
	return code;
}

/* ---- shares ---- */

/* A row of shares names every resource that the cluster has. */
static int note_gres(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct builder *b = arg;
	struct pick f;

	while (pick_next(&row, &f) && f.number <= PB_NodeRow_gres) {
		char text[SCH_KEY_MAX + 1] = "";

		if (f.number != PB_NodeRow_gres)
			continue;
		struct mu_view name = pick_bytes(f.bytes, PB_GresHave_name);

		if (name.len && name.len < sizeof text)
			sch_partial_know_gres(b->st, memcpy(text, name.data, name.len));
	}
	return 0;
}

static int count_usage(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct builder *b = arg;

	mu_arena_reset(&b->scratch);
	uint8_t *bytes = mu_arena_reserve(&b->scratch, row.len);
	size_t len = pick_job_fields(row, &b->used, bytes);
	const Mu__JobRow *job =
	    (const Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, bytes, len, &b->scratch);

	if (!job)
		return mu_fail(err, MU_ECORRUPT, "a row of the query database cannot be decoded");
	struct mu_view account = {(const uint8_t *)job->account, job->account ? strlen(job->account) : 0};

	if (job->state == JOB_RUNNING)
		sch_partial_count_usage(b->st, assoc_subset_nearest(b->subset, job->assoc, account), job);
	return 0;
}

int partial_state_for_shares(struct source *source, struct assoc_subset *subset, bool with_budgets,
			     struct sch_state *st, struct mu_err *err)
{
	static const uint8_t before[] = {SCH_ROW_CLUSTER, SCH_ROW_CONFIG},
			     after[] = {SCH_ROW_QOS, SCH_ROW_FAIR_SHARE};
	static const uint32_t of_job[] = {PB_JobRow_spec,
					  PB_JobRow_state,
					  PB_JobRow_account,
					  PB_JobRow_assoc,
					  PB_JobRow_alloc,
					  PB_JobRow_start_usec,
					  PB_JobRow_time_limit_sec,
					  PB_JobRow_billing,
					  PB_JobRow_suspended_usec,
					  PB_JobRow_usage_factor_milli,
					  PB_JobRow_qos,
					  PB_JobRow_part_qos};
	static const uint32_t of_spec[] = {PB_JobSpec_licenses};
	MU_CLEANUP(builder_done) struct builder b = {.source = source, .st = st, .subset = subset};
	const struct live_term running = live_number(LIVE_STATE, JOB_RUNNING);
	int code = load_kinds(&b, before, sizeof before, err);

	(void)pick_fields_init(&b.used, of_job, sizeof of_job / sizeof *of_job, of_spec, 1);
	if (!code)
		code = assoc_subset_load(subset, source, st, err);
	if (!code)
		code = load_kinds(&b, after, sizeof after, err);
	if (!code && with_budgets)
		code = each_row(&b, SCH_ROW_PARTITION, "", load_row, err);
	if (!code)
		code = each_row(&b, SCH_ROW_NODE, "", note_gres, err);
	if (!code)
		code = sch_load_done(st, err);
	if (!code)
		code = live_each_job(&source->live, &(struct live_filter){&running, 1}, 1, 0, count_usage, &b,
				     err);
	return code;
}

/* ---- priorities ---- */

static bool get_row(const struct builder *b, uint8_t kind, uint32_t number, struct mu_view *ret)
{
	uint8_t key[4];

	mu_put_be32(key, number);
	return live_get(&b->source->live, kind, (struct mu_view){key, sizeof key}, ret);
}

static int add_job(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct builder *b = arg;

	return sch_partial_add_job(b->st, (uint32_t)pick_number(row, PB_JobRow_id), row.data, row.len, err);
}

static int add_jobs_of_owners(struct builder *b, struct mu_err *err)
{
	const struct live_term states[] = {live_number(LIVE_STATE, JOB_PENDING),
					   live_number(LIVE_STATE, JOB_RUNNING)};
	int code = 0;

	for (uint64_t uid = 0; !code && mu_map_next_u64(&b->owners, uid, &uid); uid++) {
		const struct live_term owner = live_number(LIVE_UID, (uint32_t)uid);
		const struct live_filter filters[] = {{&owner, 1}, {states, 2}};
		struct mu_view history;

		code = live_each_job(&b->source->live, filters, 2, 0, add_job, b, err);
		if (!code && get_row(b, SCH_ROW_RUN_HISTORY, (uint32_t)uid, &history))
			code = sch_load_row(b->st, SCH_ROW_RUN_HISTORY, history.data, history.len, err);
	}
	return code;
}

static bool has_job(void *arg, const struct assoc_names *assoc)
{
	const struct builder *b = arg;

	return mu_map_get_u64(&b->assocs, assoc->id) != NULL;
}

int partial_state_for_priorities(struct source *source, const uint32_t *ids, size_t count,
				 struct sch_state *st, struct mu_err *err)
{
	MU_CLEANUP(builder_done) struct builder b = {.source = source, .st = st};
	MU_CLEANUP(assoc_subset_done) struct assoc_subset subset = {.wants = has_job, .arg = &b};
	struct mu_view row;

	for (size_t i = 0; i < count; i++) {
		if (!get_row(&b, SCH_ROW_JOB, ids[i], &row))
			continue;
		mu_map_put_u64(&b.assocs, pick_number(row, PB_JobRow_assoc), &b);
		mu_map_put_u64(&b.owners, pick_number(row, PB_JobRow_uid), &b);
	}
	int code = load_cluster(&b, &subset, err);

	for (size_t i = 0; i < count && !code; i++)
		if (get_row(&b, SCH_ROW_JOB, ids[i], &row))
			code = add_job(&b, (struct mu_view){0}, row, err);
	return !code && sch_partial_needs_owner_jobs(st) ? add_jobs_of_owners(&b, err) : code;
}

/* ---- quotas ---- */

static bool is_account(void *arg, const struct assoc_names *assoc)
{
	return !assoc->user.len;
}

static int load_if_started(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	uint64_t state = pick_number(row, PB_JobRow_state);

	return state == JOB_RUNNING || state == JOB_SUSPENDED ? load_row(arg, key, row, err) : 0;
}

int partial_state_for_quotas(struct source *source, struct sch_state *st, struct mu_err *err)
{
	const struct live_term states[] = {live_number(LIVE_STATE, JOB_RUNNING),
					   live_number(LIVE_STATE, JOB_SUSPENDED)};
	MU_CLEANUP(builder_done) struct builder b = {.source = source, .st = st};
	MU_CLEANUP(assoc_subset_done) struct assoc_subset subset = {.wants = is_account};
	int code = load_cluster(&b, &subset, err);

	b.kind = SCH_ROW_JOB;
	if (!code && source->has_past_rows) /* They have no index by state. */
		code = each_row(&b, SCH_ROW_JOB, "", load_if_started, err);
	else if (!code)
		code =
		    live_each_job(&source->live, &(struct live_filter){states, 2}, 1, 0, load_row, &b, err);
	if (!code)
		sch_partial_count_quotas(st);
	return code;
}
