/* query/read/rows.c: filters and pages. */
#include "query/read/answer.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/schema/pb.h"
#include "proto/value/errand.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "query/read/acct.h"
#include "query/read/dependency.h"
#include "query/read/filter.h"
#include "query/read/gpus.h"
#include "query/read/job_walk.h"
#include "query/read/members.h"
#include "query/read/moment.h"
#include "query/read/plan.h"
#include "query/read/private.h"
#include "query/read/quota_usage.h"
#include "query/read/quotas.h"
#include "query/read/recurring.h"
#include "query/read/shares.h"
#include "query/read/shown.h"
#include "query/read/starts.h"
#include "query/read/usage.h"
#include "query/read/trace.h"
#include "query/read/why.h"
#include "query/store/keep.h"

/* ---- the page ---- */

/* ---- filters ---- */

static bool filters_jobs(const struct answer *a)
{
	return answer_filters_jobs(a) || a->query->n_state || answer_hides(a, VIEW_PRIVATE_JOBS);
}

/* SPECIAL_EXIT and CONFIGURING are kinds of PENDING and RUNNING that late fields of a row tell apart. */
static bool filters_substate(const Mu__Query *q, uint32_t substate, uint32_t state)
{
	return answer_any_number(q->state, q->n_state, substate) && !answer_any_number(q->state, q->n_state, state);
}

/* How far into a row the filters look. */
static uint32_t filter_reach(const struct answer *a)
{
	const Mu__Query *q = a->query;

	if (q->n_node || q->n_job || filters_substate(q, JOB_SPECIAL_EXIT, JOB_PENDING) ||
	    filters_substate(q, JOB_EXPEDITING, JOB_PENDING) || filters_substate(q, JOB_CONFIGURING, JOB_RUNNING))
		return PICK_JOB_ALL;
	if (q->n_partition || q->n_account || q->n_qos || a->hidden.count || a->rights.coordinated.count)
		return PICK_JOB_QOS;
	return PICK_JOB_STATE;
}

/* ---- what was asked ---- */

struct job_listing {
	struct answer *a;
	uint32_t reach; /* see filter_reach; 0: there is no filter */
	bool some_fields, has_dependency_rows;
	struct pick_fields fields;
	struct mu_buf scratch, complete, shown;
	struct quotas quotas; /* opened for the first job that needs them */
	struct starts starts; /* likewise */
};

static bool wants_field(const struct job_listing *l, uint32_t field)
{
	return !l->some_fields || l->fields.job[field];
}

static int find_shown_fields(struct job_listing *l, uint32_t state, struct mu_view row)
{
	int code = 0;

	mu_buf_reset(&l->shown);
	if (wants_field(l, PB_JobRow_reason) && (state == JOB_RUNNING || state == JOB_SUSPENDED))
		code = shown_running_reason(l->a, row, &l->shown);
	if (!code && wants_field(l, PB_JobRow_depend_state))
		code = shown_depend_arrays(l->a, row, &l->shown);
	return code;
}

static int open_quotas_for(struct job_listing *l, struct mu_view row)
{
	if (!l->a->query->with_quotas || l->quotas.answer)
		return 0;
	uint64_t state = pick_number(row, PB_JobRow_state);
	bool is_needed = state == JOB_RUNNING || state == JOB_SUSPENDED || wants_field(l, PB_JobRow_quota);
	int code = is_needed ? quotas_open(l->a, &l->quotas) : 0;

	if (l->quotas.partial && !l->a->query->page_bytes) /* Each page has to load all running jobs. */
		l->a->limit = ANSWER_PAGE_MAX;
	return code;
}

/* Appends the job's quota and borrowing to OUT, which has its other fields. */
static void append_quota_fields(struct job_listing *l, struct mu_view row, struct mu_buf *out)
{
	struct mu_view account = pick_bytes(row, PB_JobRow_account);
	Mu__JobRow job = MU__JOB_ROW__INIT, added = MU__JOB_ROW__INIT;
	char name[SCH_KEY_MAX + 1] = "";

	job.id = (uint32_t)pick_number(row, PB_JobRow_id);
	job.uid = (uint32_t)pick_number(row, PB_JobRow_uid);
	job.assoc = (uint32_t)pick_number(row, PB_JobRow_assoc);
	if (account.len && account.len < sizeof name)
		job.account = memcpy(name, account.data, account.len);
	quotas_describe_job(&l->quotas, &job);
	added.has_borrowing = job.has_borrowing;
	added.borrowing = job.borrowing;
	if (wants_field(l, PB_JobRow_quota)) {
		added.quota = job.quota;
		added.n_quota = job.n_quota;
	}
	size_t len = protobuf_c_message_get_packed_size(&added.base);

	if (len)
		protobuf_c_message_pack(&added.base, mu_buf_grow(out, len));
}

static int add_job(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct job_listing *l = arg;
	struct answer *a = l->a;
	struct pick_job job;

	if (a->query->only_services && !pick_bytes(row, PB_JobRow_service).len && !pick_bytes(row, PB_JobRow_replica).len)
		return 0;
	pick_job_head(row, l->reach ? l->reach : PICK_JOB_STATE, &job);
	if (l->reach && !answer_wants_job(a, &job, true))
		return 0;
	if (a->query->without_services && pick_bytes(row, PB_JobRow_service).len)
		return 0;
	int code = l->has_dependency_rows ? dependency_complete(&a->source, key, &row, &l->complete, err) : 0;
	if (!code)
		code = open_quotas_for(l, row);
	if (!code)
		code = find_shown_fields(l, job.state, row);
	bool needs_start = a->query->with_starts && job.state == JOB_PENDING && pick_number(row, PB_JobRow_priority);

	if (!code && needs_start)
		code = starts_open(a, &l->starts);
	if (code)
		return code;
	if (l->some_fields || l->quotas.ledger || needs_start || l->shown.len) {
		mu_buf_reset(&l->scratch);
		uint8_t *copy = mu_buf_grow(&l->scratch, row.len);

		l->scratch.len = l->some_fields ? pick_job_fields(row, &l->fields, copy)
						: pick_job_public(row, a->query->slim, copy);
		if (l->quotas.ledger)
			append_quota_fields(l, row, &l->scratch);
		if (needs_start)
			starts_rewrite_row(&l->starts, mu_get_be32(key.data), wants_field(l, PB_JobRow_plan_detail), &l->scratch);
		if (l->shown.len)
			mu_buf_add(&l->scratch, l->shown.data, l->shown.len);
		return answer_plain(a, key, (struct mu_view){l->scratch.data, l->scratch.len});
	}
	uint8_t *room = answer_room(a, row.len);
	if (!room)
		return ANSWER_FULL;
	answer_add(a, room, pick_job_public(row, a->query->slim, room), key.data, key.len);
	return 0;
}

/* The ids asked for, ascending, without duplicates, behind the page key. */
static int jobs_asked(struct answer *a, uint32_t **ret, size_t *ret_count, uint32_t *ret_cut)
{
	const Mu__Query *q = a->query;
	uint32_t after = q->has_after_key && q->after_key.len >= 4 ? mu_get_be32(q->after_key.data) : 0;

	return answer_ids(a, after, false, ret, ret_count, ret_cut);
}

static void cut_at(struct answer *a, uint32_t id)
{
	uint8_t key[4];

	if (!id)
		return;
	mu_put_be32(key, id);
	answer_cut(a, key, sizeof key);
}

/* Jobs by id are looked up, not searched for. */
static int jobs_by_id(struct job_listing *l)
{
	struct answer *a = l->a;
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	size_t count = 0;
	uint32_t *ids, cut;
	bool found = false;
	int code = jobs_asked(a, &ids, &count, &cut);

	for (size_t i = 0; i < count && code == 0; i++) {
		uint8_t key[4];
		mu_put_be32(key, ids[i]);
		mu_buf_reset(&row);
		code = source_get(&a->source, SCH_ROW_JOB, (struct mu_view){key, 4}, &row, a->err);
		found = found || code == 0;
		if (code == 0)
			code =
			    add_job(l, (struct mu_view){key, 4}, (struct mu_view){row.data, row.len}, a->err);
		else if (code == MU_ENOENT)
			code = 0;
	}
	if (code == 0 && a->count == 0 && a->query->n_job == 1 && !a->query->has_after_key && !found)
		return mu_fail(a->err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
	if (code == 0)
		cut_at(a, cut);
	return code;
}

static int answer_jobs(struct answer *a)
{
	const Mu__Query *q = a->query;
	struct job_listing l = {.a = a, .reach = filters_jobs(a) ? filter_reach(a) : 0};

	l.some_fields = q->n_job_field &&
			pick_fields_init(&l.fields, q->job_field, q->n_job_field, q->spec_field, q->n_spec_field);
	l.has_dependency_rows = dependency_rows_exist(&a->source);
	int code = q->n_job ? jobs_by_id(&l) : answer_each_job(a, q->state, q->n_state, answer_page_key(a), add_job, &l);
	quotas_close(&l.quotas);
	starts_close(&l.starts);
	mu_buf_free(&l.scratch);
	mu_buf_free(&l.complete);
	mu_buf_free(&l.shown);
	return code;
}

enum { NEXT_JOB = ANSWER_FULL + 1 }; /* from add_step: the job's other steps are not wanted either */

struct step_walk {
	struct answer *a;
	uint32_t job; /* the job last looked at, and whether its steps are wanted */
	bool wanted;
	struct mu_buf row;
};

static int add_step(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct step_walk *w = arg;
	struct answer *a = w->a;
	uint32_t id = key.len >= 4 ? mu_get_be32(key.data) : 0;

	if (id != w->job) {
		struct pick_job job;
		w->job = id;
		mu_buf_reset(&w->row);
		int code = source_get(&a->source, SCH_ROW_JOB, (struct mu_view){key.data, 4}, &w->row, err);
		if (code && code != MU_ENOENT)
			return code;
		pick_job((struct mu_view){w->row.data, w->row.len}, &job);
		/* Nodes and states are the step's own here. */
		job.node_list = (struct mu_view){0};
		struct mu_map nodes = a->nodes;
		a->nodes = (struct mu_map){0};
		w->wanted = code == 0 && answer_wants_job(a, &job, false);
		a->nodes = nodes;
	}
	if (!w->wanted)
		return a->source.past ? 0 : NEXT_JOB; /* A past state cannot begin a walk in the middle. */
	if (!answer_any_number(a->query->state, a->query->n_state, (uint32_t)pick_number(row, PB_StepRow_state)) ||
	    !answer_on_nodes(a, pick_bytes(row, PB_StepRow_node_list)))
		return 0;
	return answer_plain(a, key, row);
}

/* The steps whose key begins with PREFIX and lies behind AFTER. */
static int walk_steps(struct step_walk *w, struct mu_view prefix, struct mu_view after)
{
	uint8_t last_of_job[12];
	int code;

	memset(last_of_job, UINT8_MAX, sizeof last_of_job);
	while ((code = source_each(&w->a->source, SCH_ROW_STEP, prefix, after, add_step, w, w->a->err)) == NEXT_JOB) {
		mu_put_be32(last_of_job, w->job);
		after = (struct mu_view){last_of_job, sizeof last_of_job};
	}
	return code;
}

static int answer_steps(struct answer *a)
{
	struct step_walk w = {.a = a};
	int code = 0;

	if (a->query->n_job == 0) {
		code = walk_steps(&w, (struct mu_view){0}, answer_page_key(a));
	} else {
		size_t count = 0;
		struct mu_view after = answer_page_key(a);
		uint32_t *ids, cut;
		code = jobs_asked(a, &ids, &count, &cut);
		/* The page may have ended within a job. */
		if (code == 0 && after.len >= 4) {
			uint8_t key[4];
			memcpy(key, after.data, 4);
			code = walk_steps(&w, (struct mu_view){key, 4}, after);
		}
		for (size_t i = 0; i < count && code == 0; i++) {
			uint8_t key[4];
			mu_put_be32(key, ids[i]);
			code = walk_steps(&w, (struct mu_view){key, 4}, (struct mu_view){0});
		}
		if (code == 0)
			cut_at(a, cut);
	}
	mu_buf_free(&w.row);
	return code;
}

/* Keeps in a->nodes the nodes of the partitions asked for (and of the names asked for, where there are any).
 */
struct partition_walk {
	struct answer *a;
	struct mu_map members;
};

static int add_members(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct partition_walk *w = arg;
	struct mu_view rest = pick_bytes(row, PB_PartitionRow_conf);
	struct pick f;

	if (!answer_any_text(w->a->query->partition, w->a->query->n_partition, key))
		return 0;
	while (pick_next(&rest, &f))
		if (f.number == PB_PartitionConf_node && f.type == 2)
			mu_map_put(&w->members, f.bytes.data, f.bytes.len, w);
	return 0;
}

struct node_walk {
	struct answer *a;
	struct mu_map *members; /* NULL: no partition asked for */
	struct shown_nodes shown;
};

/* How to reach a node, without its state: srun needs this even where nodes are private. */
static int add_address(struct answer *a, struct mu_view key, struct mu_view row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf address = {0};
	struct pick f;

	while (pick_next(&row, &f))
		if (f.number == PB_NodeRow_name || f.number == PB_NodeRow_conf || f.number == PB_NodeRow_addr || f.number == PB_NodeRow_port)
			mu_buf_add(&address, f.begin, (size_t)(f.end - f.begin));
	return answer_plain(a, key, (struct mu_view){address.data, address.len});
}

static int add_node(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct node_walk *w = arg;

	if (w->members && !mu_map_get(w->members, key.data, key.len))
		return 0;
	if (answer_wants_address(w->a))
		return add_address(w->a, key, row);
	if (!w->shown.planned.count && !w->shown.completing.count)
		return answer_plain(w->a, key, row);
	MU_CLEANUP(mu_buf_free) struct mu_buf copy = {0};

	mu_buf_add(&copy, row.data, row.len);
	shown_node_fields(&w->shown, key, row, &copy);
	return answer_plain(w->a, key, (struct mu_view){copy.data, copy.len});
}

static int nodes_by_name(struct node_walk *w)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct answer *a = w->a;
	struct mu_view name = answer_page_key(a);
	int code = 0;

	while (code == 0 && mu_map_seek(&a->nodes, name.data, name.len, name.len > 0, &name.data, &name.len)) {
		mu_buf_reset(&row);
		code = source_get(&a->source, SCH_ROW_NODE, name, &row, a->err);
		if (code == 0)
			code = add_node(w, name, (struct mu_view){row.data, row.len}, a->err);
		else if (code == MU_ENOENT)
			code = 0;
	}
	return code;
}

static int answer_nodes(struct answer *a)
{
	struct partition_walk partitions = {.a = a};
	struct node_walk nodes = {.a = a};
	int code = 0;

	if (a->query->n_partition) {
		code = source_each(&a->source, SCH_ROW_PARTITION, (struct mu_view){0}, (struct mu_view){0},
				   add_members, &partitions, a->err);
		nodes.members = &partitions.members;
	}
	if (code == 0 && a->query->with_job_effects)
		code = shown_nodes_open(a, &nodes.shown);
	if (code == 0 && a->nodes.count)
		code = nodes_by_name(&nodes);
	else if (code == 0)
		code = source_each(&a->source, SCH_ROW_NODE, (struct mu_view){0}, answer_page_key(a),
				   add_node, &nodes, a->err);
	mu_map_clear(&partitions.members);
	shown_nodes_close(&nodes.shown);
	return code;
}

static int add_hidden(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct answer *a = arg;

	if (pick_number(pick_bytes(row, PB_PartitionRow_conf), PB_PartitionConf_hidden))
		mu_map_put(&a->hidden, key.data, key.len, a);
	return 0;
}

static int add_partition(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct answer *a = arg;

	return answer_any_text(a->query->partition, a->query->n_partition, key) ? answer_plain(a, key, row) : 0;
}

/* Every host reads the configuration, and none needs the reasons of removed nodes. */
static int add_config(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	struct answer *a = arg;
	Mu__ConfigRow *config =
	    (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, row.data, row.len, a->arena);

	if (!config || !config->n_removed)
		return answer_plain(a, key, row);
	config->n_removed = 0;
	mu_pb_pack(&config->base, &bytes);
	return answer_plain(a, key, (struct mu_view){mu_arena_dup(a->arena, bytes.data, bytes.len), bytes.len});
}

static int add_any(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return answer_plain(arg, key, row);
}

/* Lists the rows of KIND, or the deleted ones if the query asks for those. */
static int answer_all(struct answer *a, uint8_t kind, source_sink sink)
{
	bool keeps_deleted = kind == SCH_ROW_ACCOUNT || kind == SCH_ROW_USER || kind == SCH_ROW_ASSOC ||
			     kind == SCH_ROW_CATALOG || kind == SCH_ROW_QOS;

	if (a->query->deleted && keeps_deleted)
		return answer_each_deleted(a, kind, sink, a);
	return source_each(&a->source, kind, (struct mu_view){0}, answer_page_key(a), sink, a, a->err);
}

static int answer_what(struct answer *a)
{
	if (a->query->lists_wckeys && a->rights.hides_wckeys)
		return mu_fail(a->err, MU_EPERM, "%s: only operators can list WCKeys", mu_strerror(MU_EPERM));
	switch (a->query->what) {
	case MU__WHAT__WHAT_JOBS:
		return answer_jobs(a);
	case MU__WHAT__WHAT_STEPS:
		return answer_steps(a);
	case MU__WHAT__WHAT_NODES:
		return answer_nodes(a);
	case MU__WHAT__WHAT_PARTITIONS:
		return answer_all(a, SCH_ROW_PARTITION, add_partition);
	case MU__WHAT__WHAT_CONFIG:
		return answer_all(a, SCH_ROW_CONFIG, add_config);
	case MU__WHAT__WHAT_CLUSTER:
		return answer_all(a, SCH_ROW_CLUSTER, add_any);
	case MU__WHAT__WHAT_ACCT:
		return answer_acct(a);
	case MU__WHAT__WHAT_KEYS:
		if (!a->caller->operator)
			return mu_fail(a->err, MU_EPERM, "only operators can list node keys");
		return answer_all(a, SCH_ROW_NODE_KEY, add_any);
	case MU__WHAT__WHAT_ACCOUNTS:
		return answer_all(a, SCH_ROW_ACCOUNT, add_any);
	case MU__WHAT__WHAT_USERS:
		return answer_all(a, SCH_ROW_USER, add_any);
	case MU__WHAT__WHAT_ASSOCS:
		return answer_all(a, SCH_ROW_ASSOC, add_any);
	case MU__WHAT__WHAT_CATALOG:
		return answer_all(a, SCH_ROW_CATALOG, add_any);
	case MU__WHAT__WHAT_QOS:
		return answer_all(a, SCH_ROW_QOS, add_any);
	case MU__WHAT__WHAT_MOMENTS:
		return answer_moments(a);
	case MU__WHAT__WHAT_ACTS:
		return answer_acts(a);
	case MU__WHAT__WHAT_PLAN:
		return answer_plan(a);
	case MU__WHAT__WHAT_USAGE: {
		int code = answer_usage(a);

		return code || !a->query->with_quotas || a->query->after_key.len ? code : answer_quota_usage(a);
	}
	case MU__WHAT__WHAT_WHY:
		return answer_why(a);
	case MU__WHAT__WHAT_TRACE:
		return answer_trace(a);
	case MU__WHAT__WHAT_GPUS:
		return answer_gpus(a);
	case MU__WHAT__WHAT_QUOTAS:
		return answer_quotas(a);
	case MU__WHAT__WHAT_CRONTAB:
		return answer_crontab(a);
	case MU__WHAT__WHAT_TRIGGERS:
		return answer_triggers(a);
	case MU__WHAT__WHAT_RESERVATIONS:
		return answer_all(a, SCH_ROW_RESERVATION, add_any);
	case MU__WHAT__WHAT_SHARES:
	case MU__WHAT__WHAT_PRIORITY:
		return answer_computed(a);
	default:
		return mu_fail(a->err, MU_EINVAL, "this controller does not support query type %d",
			       (int)a->query->what);
	}
}

/* Node filters are host lists; the names are kept as a set. */
static int expand_nodes(struct answer *a)
{
	size_t left = ANSWER_HOSTS_MAX;

	for (size_t i = 0; i < a->query->n_node; i++) {
		char **names;
		size_t count;
		int code = mu_hostlist_expand(a->query->node[i], left, a->arena, &names, &count, a->err);
		if (code)
			return code;
		left -= count;
		for (size_t k = 0; k < count; k++)
			mu_map_put_str(&a->nodes, names[k], names);
	}
	return 0;
}

/* Says of an answer that reaches into what was let go from when on it is whole. */
static void tell_kept(const struct answer *a, Mu__Rows *ret)
{
	static const struct {
		Mu__What what;
		enum mu_keep_tier tier;
		bool of_jobs; /* asked for by number: told where nothing was found */
	} rules[] = {
	    {MU__WHAT__WHAT_ACCT, MU_KEEP_JOBS, true},	  {MU__WHAT__WHAT_USAGE, MU_KEEP_JOBS, false},
	    {MU__WHAT__WHAT_USAGE, MU_KEEP_NODES, false}, {MU__WHAT__WHAT_USAGE, MU_KEEP_RESERVATIONS, false},
	    {MU__WHAT__WHAT_MOMENTS, MU_KEEP_JOBS, true}, {MU__WHAT__WHAT_MOMENTS, MU_KEEP_NODES, false},
	    {MU__WHAT__WHAT_ACTS, MU_KEEP_ACTS, false},	  {MU__WHAT__WHAT_ACCT, MU_KEEP_JOB_DETAILS, true}};
	const Mu__Query *q = a->query;

	for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
		int64_t usec = view__kept_usec(a->source.v, rules[i].tier);
		if (q->what != rules[i].what || usec <= ret->kept_from_usec)
			continue;
		if (q->n_job ? !rules[i].of_jobs || a->count || q->after_key.len : q->from_usec >= usec)
			continue;
		ret->has_kept_from_usec = 1;
		ret->kept_from_usec = usec;
		ret->kept_rule = (char *)mu_keep_key(rules[i].tier);
	}
}

struct query_caller query_caller_of(const Mu__Author *author)
{
	return (struct query_caller){.uid = author->uid,
				     .gid = author->gid,
				     .operator = author->operator_,
				     .user = author->user,
				     .groups = author->groups,
				     .group_count = author->n_groups};
}

static bool reads_history(const Mu__Query *q, bool is_past)
{
	switch (q->what) {
	case MU__WHAT__WHAT_JOBS:
	case MU__WHAT__WHAT_STEPS:
	case MU__WHAT__WHAT_NODES:
	case MU__WHAT__WHAT_PARTITIONS:
	case MU__WHAT__WHAT_CONFIG:
	case MU__WHAT__WHAT_CLUSTER:
	case MU__WHAT__WHAT_RESERVATIONS:
	case MU__WHAT__WHAT_GPUS:
		return false;
	case MU__WHAT__WHAT_SHARES:
	case MU__WHAT__WHAT_PRIORITY:
	case MU__WHAT__WHAT_QUOTAS:
		return is_past; /* They need the past as a state, not as rows. */
	default:
		return true;
	}
}

bool query_accepts_preview(const Mu__Query *query)
{
	switch (query->what) {
	case MU__WHAT__WHAT_JOBS:
	case MU__WHAT__WHAT_STEPS:
	case MU__WHAT__WHAT_NODES:
	case MU__WHAT__WHAT_PARTITIONS:
	case MU__WHAT__WHAT_CONFIG:
	case MU__WHAT__WHAT_RESERVATIONS:
		return !query->at || !*query->at;
	default: /* With WHAT_CLUSTER, commands wait until their changes are stored. */
		return false;
	}
}

static int open_source(struct view *v, const struct live *preview, const Mu__Query *query, struct source *ret,
		       struct mu_err *err)
{
	bool has_at = query->at && *query->at;
	bool continues_listing = has_at && !query->needs_past;
	bool accepts_recent = query->what == MU__WHAT__WHAT_ACCT || !reads_history(query, false);

	assert(!preview || query_accepts_preview(query));
	if (preview)
		return source_open_preview(v, preview, ret, err);
	if (continues_listing && accepts_recent && source_open_recent(v, query->at, ret))
		return 0;
	if (reads_history(query, has_at))
		return source_open(v, query->at, ret, err);
	return source_open_rows(v, query->at, ret, err);
}

/* The nodes of a past moment are their history. A listing that does not need the past gets the present ones instead. */
static int settle_moment(struct answer *a)
{
	struct view *v = a->source.v;

	if (!a->source.past && !a->source.has_past_rows && !a->source.is_recent)
		return 0;
	unsigned hidden = query_hidden_in_past(&a->rights);
	/* A listing is kept together by a position, never by a time. */
	bool needs_past = a->query->needs_past || (a->query->at && *a->query->at == '=');

	if (a->query->what == MU__WHAT__WHAT_NODES && hidden != a->rights.hidden && !needs_past) {
		source_close(&a->source);
		return source_open_rows(v, NULL, &a->source, a->err);
	}
	a->rights.hidden = hidden;
	return 0;
}

int query_rows(struct view *v, const Mu__Query *query, const struct query_caller *caller,
	       struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err)
{
	return query_preview_rows(v, NULL, query, caller, arena, ret, err);
}

int query_preview_rows(struct view *v, const struct live *preview, const Mu__Query *query,
		       const struct query_caller *caller, struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err)
{
	struct answer a = {.query = query, .caller = &a.rights.caller, .arena = arena, .err = err};
	int code = open_source(v, preview, query, &a.source, err);

	if (code)
		return code;
	/* Tables, which name their fields, are the most frequent listings, and do not stay at one position. */
	if (a.source.has_live && !query->n_job_field && !query->needs_past)
		recent_rows_keep(&v->recent, &a.source.live);
	a.limit = query->page_bytes ? query->page_bytes : ANSWER_PAGE_DEFAULT;
	if (a.limit > ANSWER_PAGE_MAX)
		a.limit = ANSWER_PAGE_MAX;
	code = query_rights_load(v, preview, query, caller, arena, &a.rights, err);
	if (code == 0)
		code = settle_moment(&a);
	if (code == 0)
		code = answer_filter_open(&a);
	if (code == 0)
		code = expand_nodes(&a);
	if (code == 0 && query->skip_hidden && !a.caller->operator)
		code = source_each(&a.source, SCH_ROW_PARTITION, (struct mu_view){0}, (struct mu_view){0},
				   add_hidden, &a, err);
	if (code == 0)
		code = answer_what(&a);
	if (code == 0 || code == ANSWER_FULL)
		code = a.filter_code;
	if (code == 0) {
		mu__rows__init(ret);
		ret->row = a.row;
		ret->n_row = a.count;
		ret->has_pos = ret->has_now_usec = true;
		ret->pos = a.source.pos;
		ret->now_usec = a.source.now_usec;
		tell_kept(&a, ret);
		if (a.more) {
			ret->has_next_key = true;
			ret->next_key =
			    (ProtobufCBinaryData){.len = a.last_key.len, .data = (uint8_t *)a.last_key.data};
		}
	}
	query_rights_done(&a.rights);
	mu_map_clear(&a.nodes);
	mu_map_clear(&a.hidden);
	source_close(&a.source);
	return code;
}
