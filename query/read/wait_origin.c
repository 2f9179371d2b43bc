/* query/read/wait_origin.c: see wait_origin.h. */
#include "query/read/wait_origin.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/min_max.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "query/read/moment.h"
#include "query/store/moment_index.h"
#include "query/store/past.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

enum { ORIGINS_MAX = 6, NODE_ORIGINS_MAX = 3, ACTS_SEEN_MAX = 5000, ACTS_READ_MAX = 300, MOMENTS_MAX = 2000 };
enum { ACCOUNT_DEPTH_MAX = 64, RESERVATION_CHANGES_MAX = 20000, SECOND_USEC = 1000000 };

/* What was set so long before the submission is the site's policy, and no news. */
static const int64_t LOOK_BACK_USEC = INT64_C(7) * 24 * 3600 * 1000000;

enum thing_kind { JOB, RESERVATION, PARTITION, QOS, ACCOUNT, CLUSTER };

/* An obstacle was seen at FROM_POS, and may have lasted up to TO_POS. */
struct period {
	uint64_t from_pos, to_pos;
};

struct search {
	struct story *s;
	struct mu_map things;	    /* key_of -> struct period */
	struct period period;	    /* of the obstacles that are being added */
	uint64_t pos;		    /* of the action that is being matched */
	struct mu_map nodes;	    /* of the partitions in which the job lacked nodes */
	struct mu_map reservations; /* position -> the name of the one that changed there */
	struct mu_map parents;	    /* of accounts, by name */
	size_t node_origins;
	int code; /* the first error */
};

static void search_done(struct search *o)
{
	mu_map_clear(&o->things);
	mu_map_clear(&o->parents);
	mu_map_clear(&o->nodes);
	mu_map_clear(&o->reservations);
}

static void note_error(struct search *o, int code)
{
	if (!o->code)
		o->code = code;
}

static bool is_told(const Mu__WaitStory *row, const Mu__Moment *by)
{
	for (size_t i = 0; i < row->n_step + row->n_origin; i++) {
		const Mu__WaitEvent *told =
		    i < row->n_step ? row->step[i]->cause : row->origin[i - row->n_step];

		if (told && told->by->pos == by->pos && told->by->part == by->part)
			return true;
	}
	return false;
}

static bool add_origin(struct search *o, Mu__WaitEvent *event)
{
	Mu__WaitStory *row = o->s->row;

	if (row->n_origin == ORIGINS_MAX || is_told(row, event->by) || story_redact_event(o->s, event))
		return false;
	row->origin[row->n_origin++] = event;
	return true;
}

/* ---- the things that the obstacles name ---- */

/* ASPECT ends at its first space. */
static const char *key_of(struct search *o, enum thing_kind kind, const char *name, const char *aspect)
{
	return mu_arena_printf(o->s->a->arena, "%d %.*s %s", kind, (int)strcspn(aspect, " "), aspect,
			       name ? name : "");
}

static const char *job_name(struct search *o, uint32_t id)
{
	return mu_arena_printf(o->s->a->arena, "%u", id);
}

static void want(struct search *o, enum thing_kind kind, const char *name, const char *aspect)
{
	const char *key = key_of(o, kind, name, aspect);
	struct period *known = mu_map_get_str(&o->things, key);

	if (known)
		*known = (struct period){MU_MIN(known->from_pos, o->period.from_pos),
					 MU_MAX(known->to_pos, o->period.to_pos)};
	else
		mu_map_put(&o->things, key, strlen(key),
			   mu_arena_dup(o->s->a->arena, &o->period, sizeof o->period));
}

static const char *association_name(struct search *o, const char *account, const char *user)
{
	return account && user && *user ? mu_arena_printf(o->s->a->arena, "%s/%s", account, user) : account;
}

static void want_association(struct search *o, const char *account, const char *user, const char *aspect)
{
	want(o, ACCOUNT, account, aspect);
	want(o, ACCOUNT, association_name(o, account, user), aspect);
}

static bool differs(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") != 0;
}

/* Whatever may have put job ID ahead. What both jobs share has not. */
static void want_rival(struct search *o, uint32_t id)
{
	Mu__JobRow *pair[] = {o->s->why->job, NULL};

	note_error(o, answer_find_job_at(o->s->a, id, o->s->end_pos, &pair[1]));
	if (!story_describe_job(o->s->a, pair[1]))
		return;
	want(o, CLUSTER, NULL, "Priority");
	for (size_t i = 0; i < 2; i++) {
		const Mu__JobRow *job = pair[i], *other = pair[1 - i];

		want(o, JOB, job_name(o, job->id), "Priority");
		if (differs(job->qos, other->qos))
			want(o, QOS, job->qos, "Priority");
		if (differs(job->partition, other->partition))
			want(o, PARTITION, job->partition, "");
		if (differs(job->account, other->account))
			want_association(o, job->account, job->user, "Priority");
		else if (job->uid != other->uid)
			want(o, ACCOUNT, association_name(o, job->account, job->user), "Priority");
	}
}

static int note_parent(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct search *o = arg;
	struct mu_view account = pick_bytes(row, PB_AssocRow_account),
		       parent = pick_bytes(row, PB_AssocRow_parent);

	if (account.len && parent.len)
		mu_map_put(
		    &o->parents, account.data, account.len,
		    mu_arena_printf(o->s->a->arena, "%.*s", (int)parent.len, (const char *)parent.data));
	return 0;
}

/* In the present tree; NULL for the root. */
static const char *parent_of(struct search *o, const char *account)
{
	struct answer *a = o->s->a;

	if (!o->parents.count)
		note_error(o, source_each(&a->source, SCH_ROW_ASSOC, (struct mu_view){0}, (struct mu_view){0},
					  note_parent, o, a->err));
	const char *parent = mu_map_get_str(&o->parents, account);

	return parent || !differs(account, "root") ? parent : "root";
}

static void want_limit(struct search *o, const Mu__WaitLimit *limit)
{
	if (!limit)
		return;
	if (!differs(limit->owner_kind, "QOS")) {
		want(o, QOS, limit->owner, limit->name);
		return;
	}
	const char *account = limit->owner;

	want_association(o, account, o->s->why->job->user, limit->name);
	/* The limit of a user's association may be inherited. */
	for (int depth = 0; limit->whose && account && depth < ACCOUNT_DEPTH_MAX; depth++) {
		account = parent_of(o, account);
		want(o, ACCOUNT, account, limit->name);
	}
}

/* The event number PART of the entry at POS, and its description; NULL if it is purged. */
static const Mu__Event *read_event(struct search *o, uint64_t pos, uint32_t part, Mu__WaitEvent **ret_row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf entry = {0};

	note_error(o, story_read_entry(o->s, pos, &part, &entry));
	const struct sch_logged_event *logged = (const void *)entry.data;
	const Mu__Event *event = entry.len ? story_decode(o->s, logged) : NULL;

	if (event)
		*ret_row = story_describe_event(o->s, logged, event);
	return event;
}

/* Nodes also leave service without an action, but their rows say when. */
static void add_outage(struct search *o, const Mu__WaitNode *node)
{
	struct answer *a = o->s->a;
	uint64_t pos = 0;

	if (!node->reason_usec || o->node_origins == NODE_ORIGINS_MAX ||
	    view_pos_at(a->source.v, node->reason_usec - 1, &pos, &(struct mu_err){0}))
		return;
	Mu__Moment **life;
	size_t count = 0;

	note_error(o, answer_life(a, 0, node->name, pos, 1, &life, &count));
	if (!count || life[0]->time_usec != node->reason_usec)
		return;
	Mu__WaitEvent *event =
	    story_new_event(o->s, MU_WAIT_EVENT(NODES_OUT), life[0]->pos, life[0]->time_usec);

	note_error(o, answer_cause(a, event->by, 0, node->name, false));
	Mu__WaitEvent *request = NULL;

	if (event->by->event == MU__EVENT__KIND_NODE_UPDATE)
		(void)read_event(o, event->by->pos, event->by->part, &request);
	event->name = request ? request->name : node->name;
	event->node_reason = node->reason;
	if (add_origin(o, event))
		o->node_origins++;
}

/* A hold by the job's owner is no administrative action. */
static void add_last_hold(struct search *o, uint32_t id)
{
	Mu__Moment **life, *held = NULL;
	size_t count = 0;

	note_error(o, answer_life(o->s->a, id, NULL, 0, MOMENTS_MAX, &life, &count));
	for (size_t i = 0, last_reason = REASON_None;
	     i < count && life[i]->job && life[i]->pos <= o->period.to_pos; i++) {
		uint32_t reason = life[i]->job->reason;

		if (reason != last_reason && (reason == REASON_JobHeldUser || reason == REASON_JobHeldAdmin))
			held = life[i];
		last_reason = reason;
	}
	if (!held)
		return;
	Mu__WaitEvent *event = story_new_event(o->s, MU_WAIT_EVENT(JOB_HELD), held->pos, held->time_usec);

	note_error(o, answer_cause(o->s->a, held, id, NULL, held == life[0]));
	note_error(o, story_find_job(o->s, id, &event->job));
	held->job = NULL;
	event->by = held;
	(void)add_origin(o, event);
}

static void want_by_kind(struct search *o, const Mu__Obstacle *obstacle)
{
	const Mu__JobRow *job = o->s->why->job;

	switch (obstacle->kind) {
	case KIND(RESERVATION):
	case KIND(OWN_RESERVATION):
		want(o, RESERVATION, obstacle->name, "");
		break;
	case KIND(LICENSES):
		want(o, CLUSTER, NULL, "Licenses");
		break;
	case KIND(CONSTRAINTS):
		want(o, CLUSTER, NULL, "Nodes");
		break;
	case KIND(ACCESS):
		want_association(o, job->account, job->user, "QOS");
		want(o, PARTITION, obstacle->partition, "");
		break;
	case KIND(PARTITION_STATE):
	case KIND(PARTITION_TIME):
	case KIND(PARTITION_NODES):
		want(o, PARTITION, obstacle->partition, "");
		break;
	default:
		break;
	}
}

static void want_obstacle(struct search *o, const Mu__Obstacle *obstacle)
{
	if (obstacle->item &&
	    o->s->why->failed_dependency) /* What it was like before it failed would mislead. */
		return;
	want_by_kind(o, obstacle);
	want_limit(o, obstacle->limit);
	want_limit(o, obstacle->other_limit);
	if (obstacle->limit && obstacle->limit->partition)
		want(o, PARTITION, obstacle->limit->partition, "");
	if (obstacle->kind == KIND(RESOURCES) || obstacle->kind == KIND(CONSTRAINTS))
		want(o, PARTITION, obstacle->partition, "Nodes");
	for (size_t i = 0; i < obstacle->n_quota; i++)
		want(o, ACCOUNT, obstacle->quota[i]->account, "Quota");
	for (size_t i = 0; i < obstacle->n_job; i++) {
		want(o, JOB, job_name(o, obstacle->job[i]->job), "");
		if (obstacle->kind == KIND(PRIORITY))
			want_rival(o, obstacle->job[i]->job);
	}
	for (size_t i = 0; i < obstacle->n_queued; i++)
		want_rival(o, obstacle->queued[i]->job);
	for (size_t i = 0; i < obstacle->n_node; i++)
		add_outage(o, obstacle->node[i]);
	if (obstacle->item)
		want(o, JOB, job_name(o, obstacle->item->job), "");
	if (obstacle->root) {
		want(o, JOB, job_name(o, obstacle->root->job), "");
		add_last_hold(o, obstacle->root->job);
	}
}

static void add_partition_nodes(struct search *o, const char *name)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct answer *a = o->s->a;
	int code = source_get(&a->source, SCH_ROW_PARTITION,
			      (struct mu_view){(const uint8_t *)name, strlen(name)}, &row, a->err);
	struct mu_view conf = pick_bytes((struct mu_view){row.data, row.len}, PB_PartitionRow_conf);

	if (code != MU_ENOENT)
		note_error(o, code);
	for (struct pick field; pick_next(&conf, &field);)
		if (field.number == PB_PartitionConf_node)
			mu_map_put(&o->nodes, field.bytes.data, field.bytes.len, o);
}

/* Whether ROW keeps nodes of the job's partition at a time when the job could have run there. */
static bool takes_nodes(const struct search *o, struct mu_view row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__JobRow *job = o->s->why->job;
	int64_t start_usec = MU_MAX(o->s->row->step[0]->start_usec, o->s->end_usec);
	int64_t ahead_sec =
	    ((int64_t)pick_number(row, PB_ReservationRow_start_usec) - start_usec) / SECOND_USEC;
	struct mu_view list = pick_bytes(row, PB_ReservationRow_nodes);
	char **names;
	size_t count;

	if ((int64_t)pick_number(row, PB_ReservationRow_end_usec) <= job->submit_usec ||
	    (job->time_limit_sec >= 0 && ahead_sec >= job->time_limit_sec))
		return false;
	if (!list.len ||
	    mu_hostlist_expand(mu_arena_printf(&arena, "%.*s", (int)list.len, (const char *)list.data),
			       ANSWER_HOSTS_MAX, &arena, &names, &count, NULL))
		return false;
	while (count && !mu_map_get_str(&o->nodes, names[count - 1]))
		count--;
	return count > 0;
}

/* A reservation is no obstacle of a job that has settled for other nodes, but may be why it has. */
static int note_reservation(void *arg, const char *name, uint64_t pos, int64_t usec, struct mu_view row)
{
	struct search *o = arg;

	if (usec < o->s->why->job->submit_usec - LOOK_BACK_USEC || pos > o->s->end_pos)
		return 0;
	const char *key = key_of(o, RESERVATION, name, "Nodes");

	mu_map_put_u64(&o->reservations, pos, mu_arena_strdup(o->s->a->arena, name));
	if (pos > o->period.from_pos && o->s->row->step[0]->start_usec) /* It would have moved the plan. */
		return 0;
	if (takes_nodes(o, row))
		want(o, RESERVATION, name, "Nodes");
	else if (pos < o->period.from_pos)
		mu_map_del(&o->things, key, strlen(key));
	return 0;
}

static void want_wait(struct search *o, const Mu__WaitRow *wait)
{
	bool lacks_nodes = false;

	if (!wait)
		return;
	for (size_t i = 0; i < wait->n_obstacle; i++) {
		want_obstacle(o, wait->obstacle[i]);
		want_wait(o, wait->obstacle[i]->root_wait);
		if (mu_why_same_wait(wait->obstacle[i]->reason, REASON_Resources))
			lacks_nodes = true;
	}
	if (wait->later_obstacle)
		want_obstacle(o, wait->later_obstacle);
	for (size_t i = 0; i < wait->n_idle; i++)
		for (size_t k = 0; k < wait->idle[i]->n_reservation; k++)
			want_obstacle(o, wait->idle[i]->reservation[k]);
	for (size_t i = 0; i < wait->n_away && lacks_nodes; i++)
		add_outage(o, wait->away[i]);
	if (lacks_nodes && wait->partition)
		add_partition_nodes(o, wait->partition);
}

static void want_all(struct search *o)
{
	const Mu__WhyRow *why = o->s->why;
	const Mu__WaitStory *row = o->s->row;

	for (size_t i = why->n_span; i--;) {
		const Mu__WaitSpan *span = why->span[i];

		o->period = (struct period){span->by->pos,
					    i + 1 < why->n_span ? why->span[i + 1]->by->pos : o->s->end_pos};
		want_wait(o, span->has_to_usec ? span->wait : why->wait);
	}
	for (size_t i = 0; i < row->n_step; i++) {
		const Mu__WaitEvent *cause = row->step[i]->cause;

		o->period = (struct period){row->step[i]->pos, row->step[i]->pos};
		if (cause && cause->overtaker)
			want_rival(o, cause->overtaker->job);
	}
	o->period = (struct period){row->step[0]->pos, o->s->end_pos};
	want(o, JOB, job_name(o, why->job->id), "");
	want(o, JOB, job_name(o, why->job->id), "Priority");
	for (size_t i = 0; i < row->n_later_job && i < row->later_count - row->later_backfilled; i++)
		want_rival(o, row->later_job[i]->job);
	int code = answer_resv_lives(o->s->a, RESERVATION_CHANGES_MAX, note_reservation, o);

	if (code != MU_ELIMIT)
		note_error(o, code);
}

/* ---- the things that an action sets ---- */

/* A setting replaces the earlier ones. Changes of a job, reservation or partition add up. */
static bool sets(struct search *o, enum thing_kind kind, const char *name, const char *aspect)
{
	struct period *period = mu_map_get_str(&o->things, key_of(o, kind, name, aspect));

	if (!period || o->pos > period->to_pos)
		return false;
	if (o->pos <= period->from_pos && *aspect)
		period->to_pos = 0;
	return true;
}

static bool sets_limit(struct search *o, enum thing_kind kind, const char *owner, const Mu__Limits *limits)
{
	static const struct {
		const char *field, *names;
	} rows[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, ...) {#field, names},
#define MU_LIMIT_TRES(id, field, owners, names, ...) {#field, names},
#include "proto/value/limits.def"
	};

	if (!limits)
		return false;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		if (mu_field_count(&limits->base, mu_field_named(&limits->base, rows[i].field)) &&
		    sets(o, kind, owner, rows[i].names))
			return true;
	return (limits->n_quota_tres || limits->n_borrow_tres || limits->n_lend_tres) &&
	       sets(o, kind, owner, "Quota");
}

static bool matches_accounting(struct search *o, const Mu__AccountsChange *change)
{
	if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS) {
		const Mu__QosPut *qos = change->qos;

		return sets_limit(o, QOS, qos->name, qos->limits) ||
		       ((qos->has_priority || qos->set_preempt) && sets(o, QOS, qos->name, "Priority"));
	}
	if (change->kind_case != MU__ACCOUNTS_CHANGE__KIND_ASSOC)
		return false;
	const Mu__AssocPut *assoc = change->assoc;
	const char *name = association_name(o, assoc->account, assoc->user);
	bool sets_priority =
	    !assoc->create && (assoc->has_priority || assoc->has_shares || assoc->reset_usage);

	return sets_limit(o, ACCOUNT, name, assoc->limits) ||
	       (sets_priority && sets(o, ACCOUNT, name, "Priority")) ||
	       ((assoc->set_qos || assoc->set_qos_delta) && sets(o, ACCOUNT, name, "QOS"));
}

static bool packs_to(const ProtobufCMessage *message, struct mu_view packed)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	if (protobuf_c_message_get_packed_size(message) != packed.len)
		return false;
	mu_pb_pack(message, &bytes);
	return !packed.len || memcmp(packed.data, bytes.data, packed.len) == 0;
}

/* Whether the packed configuration OLD has MESSAGE in its field NUMBER. */
static bool has_line(struct mu_view old, uint32_t number, const ProtobufCMessage *message)
{
	for (struct pick field; pick_next(&old, &field);)
		if (field.number == number && packs_to(message, field.bytes))
			return true;
	return false;
}

static bool has_same_nodes(struct mu_view old, const Mu__PartitionConf *part)
{
	for (struct pick field; pick_next(&old, &field);)
		if (field.number == PB_Config_partition &&
		    pick_equals(pick_bytes(field.bytes, PB_PartitionConf_name), part->name))
			return pick_equals(pick_bytes(field.bytes, PB_PartitionConf_nodes),
					   part->nodes ? part->nodes : "");
	return false;
}

static bool matches_difference(struct search *o, struct mu_view old, const Mu__Config *config)
{
	for (size_t i = 0; i < config->n_partition; i++) {
		const Mu__PartitionConf *part = config->partition[i];

		if (!part->name || has_line(old, PB_Config_partition, &part->base))
			continue;
		if (sets(o, PARTITION, part->name, "") ||
		    (!has_same_nodes(old, part) && sets(o, PARTITION, part->name, "Nodes")))
			return true;
	}
	for (size_t i = 0; i < config->n_key; i++) {
		const char *key = config->key[i]->key;

		if (key && !has_line(old, PB_Config_key, &config->key[i]->base) &&
		    sets(o, CLUSTER, NULL, strstr(key, "Priority") == key ? "Priority" : key))
			return true;
	}
	size_t count = 0;

	for (struct pick field; pick_next(&old, &field);)
		if (field.number == PB_Config_node &&
		    (count == config->n_node || !packs_to(&config->node[count++]->base, field.bytes)))
			return sets(o, CLUSTER, NULL, "Nodes");
	return false;
}

static bool matches_configuration(struct search *o, const Mu__Config *config)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	struct view_past *past;

	note_error(o, story_past(o->s, o->pos - 1, &past));
	if (!past)
		return false;
	(void)sch_row_pack(past->state, &(struct sch_key){.kind = SCH_ROW_CONFIG}, &row);
	view__past_put(o->s->a->source.v, past);
	return config && matches_difference(
			     o, pick_bytes((struct mu_view){row.data, row.len}, PB_ConfigRow_config), config);
}

static bool matches_partition(struct search *o, const Mu__PartitionUpdate *update)
{
	const Mu__PartitionConf *conf = update->conf;

	if (!conf || (!update->create && !differs(conf->state, "UP")))
		return false;
	bool may_lose_nodes = !update->create && (conf->nodes || update->nodes_less);

	return sets(o, PARTITION, conf->name, "") ||
	       (may_lose_nodes && sets(o, PARTITION, conf->name, "Nodes"));
}

static bool matches_reservation(struct search *o, Mu__WaitEvent *row)
{
	if (!row->name || !*row->name) /* It got its name when it was applied. */
		row->name = mu_map_get_u64(&o->reservations, o->pos);
	const char *key = key_of(o, RESERVATION, row->name, "");
	bool is_wanted = sets(o, RESERVATION, row->name, "");

	if (is_wanted &&
	    row->kind == MU_WAIT_EVENT(RESERVATION_CREATED)) /* An older one of that name is another. */
		mu_map_del(&o->things, key, strlen(key));
	return sets(o, RESERVATION, row->name, "Nodes") || is_wanted;
}

/* Whether EVENT only gives a job another name or comment. */
static bool only_labels(const Mu__Event *event)
{
	if (event->kind_case != MU__EVENT__KIND_JOB_UPDATE || !event->job_update->spec)
		return false;
	Mu__JobSpec rest = *event->job_update->spec;
	bool has_label = rest.name || rest.comment;

	rest.name = rest.comment = NULL;
	rest.n_hint = 0;
	return has_label && !protobuf_c_message_get_packed_size(&rest.base);
}

static bool matches_job(struct search *o, const Mu__Event *event, Mu__WaitEvent *row)
{
	uint32_t id;

	if (row->kind == MU_WAIT_EVENT(JOB_RELEASED) || row->kind == MU_WAIT_EVENT(JOB_RESUMED) ||
	    only_labels(event))
		return false;
	for (size_t i = 0; (id = story_job_of(event, i)); i++)
		if (sets(o, JOB, job_name(o, id),
			 row->kind == MU_WAIT_EVENT(JOB_PRIORITY) ? "Priority" : "")) {
			note_error(o, story_find_job(o->s, id, &row->job));
			return true;
		}
	return false;
}

static bool matches(struct search *o, const Mu__Event *event, Mu__WaitEvent *row)
{
	switch (event->kind_case) {
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		for (size_t i = 0; i < event->accounts_changed->n_change; i++)
			if (matches_accounting(o, event->accounts_changed->change[i]))
				return true;
		return false;
	case MU__EVENT__KIND_CONFIG_SET:
		return matches_configuration(o, event->config_set->config);
	case MU__EVENT__KIND_PARTITION_UPDATE:
		return matches_partition(o, event->partition_update);
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		return matches_reservation(o, row);
	case MU__EVENT__KIND_NODE_UPDATE:
		return (event->node_update->set_feature || event->node_update->set_active ||
			event->node_update->set_gres) &&
		       sets(o, CLUSTER, NULL, "Nodes");
	default:
		return matches_job(o, event, row);
	}
}

/* ---- the search ---- */

static void try_action(struct search *o, uint32_t part)
{
	Mu__WaitEvent *row = NULL;
	const Mu__Event *event = read_event(o, o->pos, part, &row);

	if (event && matches(o, event, row))
		(void)add_origin(o, row);
}

static void search_actions(struct search *o)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct story *s = o->s;
	uint8_t last[9] = {VIEW_ACT_INDEX};
	size_t read = 0;

	mu_put_be64(last + 1, (uint64_t)s->end_usec + 1);
	view__scan_back(s->a->source.v, VIEW_INDEX, (struct mu_view){last, sizeof last}, &scan);
	for (size_t seen = 0; seen < ACTS_SEEN_MAX && view__scan_valid(&scan);
	     seen++, view__scan_prev(&scan)) {
		struct mu_view key = view__scan_key(&scan), act = view__scan_value(&scan);

		if (o->code || read == ACTS_READ_MAX || s->row->n_origin == ORIGINS_MAX)
			break;
		if (key.len != ACT_KEY_BYTES || key.data[0] != VIEW_ACT_INDEX ||
		    (int64_t)mu_get_be64(key.data + 1) < s->why->job->submit_usec - LOOK_BACK_USEC)
			break;
		if (pick_number(act, PB_Moment_code) ||
		    pick_number(act, PB_Moment_event) == MU__EVENT__KIND_JOB_SIGNAL)
			continue;
		o->pos = mu_get_be64(key.data + 9);
		try_action(o, mu_get_be32(key.data + 17));
		read++;
	}
	note_error(o, view__scan_end(&scan, "reading administrative actions", s->a->err));
}

static int oldest_first(const void *a, const void *b)
{
	const Mu__Moment *x = (*(Mu__WaitEvent *const *)a)->by, *y = (*(Mu__WaitEvent *const *)b)->by;

	if (x->pos != y->pos)
		return x->pos < y->pos ? -1 : 1;
	return (int)x->part - (int)y->part;
}

int story_find_origins(struct story *s)
{
	MU_CLEANUP(search_done) struct search o = {.s = s};

	s->row->origin = (Mu__WaitEvent **)mu_arena_alloc(s->a->arena, ORIGINS_MAX * sizeof(void *));
	want_all(&o);
	search_actions(&o);
	qsort((void *)s->row->origin, s->row->n_origin, sizeof(void *), oldest_first);
	return o.code;
}
