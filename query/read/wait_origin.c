/* query/read/wait_origin.c: see wait_origin.h. */
#include "query/read/wait_origin.h"

#include <stdlib.h>
#include <string.h>

#include "proto/schema/event_type.h"
#include "proto/schema/fields.h"
#include "proto/value/states.h"
#include "proto/value/why.h"
#include "proto/value/why_event.h"
#include "query/read/moment.h"
#include "query/read/private.h"
#include "query/store/moment_index.h"

#define KIND(name) MU__OBSTACLE_KIND__OBSTACLE_##name

enum { PARTS_MAX = 24, ACTS_SEEN_MAX = 5000, ACTS_READ_MAX = 300, RESERVATION_CHANGES_MAX = 20000 };

/* What was set so long before the submission is the site's policy, and no news. */
static const int64_t LOOK_BACK_USEC = INT64_C(7) * 24 * 3600 * 1000000;

struct search {
	struct story *s;
	Mu__WaitPart *part[PARTS_MAX];
	size_t count;
	struct mu_map reservations; /* position -> the name of the one that changed there */
};

static bool is_same(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

static bool sets_limit(const Mu__Limits *limits, const char *name)
{
	static const struct {
		const char *field, *names;
	} rows[] = {
#define MU_LIMIT_PLAIN(id, field, owners, names, ...) {#field, names},
#define MU_LIMIT_TRES(id, field, owners, names, ...) {#field, names},
#include "proto/value/limits.def"
	};

	for (size_t i = 0; limits && i < sizeof rows / sizeof *rows; i++)
		if (strcspn(rows[i].names, " ") == strlen(name) &&
		    strncmp(rows[i].names, name, strlen(name)) == 0)
			return mu_field_count(&limits->base, mu_field_named(&limits->base, rows[i].field)) >
			       0;
	return false;
}

static bool names_tres(Mu__TresCount *const *list, size_t count, const char *tres)
{
	for (size_t i = 0; i < count; i++)
		if (is_same(list[i]->name, tres))
			return true;
	return false;
}

/* Whether LIMITS has a setting that the quota obstacle O rests on. */
static bool sets_quota(const Mu__Limits *limits, const Mu__Obstacle *o)
{
	const char *tres = o->quota[0]->tres;

	if (o->reason == REASON_AccountBorrowLimit &&
	    names_tres(limits->borrow_tres, limits->n_borrow_tres, tres))
		return true;
	if (o->reason == REASON_AccountLendLimit && names_tres(limits->lend_tres, limits->n_lend_tres, tres))
		return true;
	return names_tres(limits->quota_tres, limits->n_quota_tres, tres);
}

static bool changes_accounting(const Mu__AccountsChange *change, const Mu__JobRow *job, const Mu__Obstacle *o)
{
	const Mu__WaitLimit *limit = o->limit ? o->limit : o->other_limit;
	bool of_qos = limit && is_same(limit->owner_kind, "QOS");

	if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS)
		return of_qos && is_same(change->qos->name, limit->owner) &&
		       sets_limit(change->qos->limits, limit->name);
	if (change->kind_case != MU__ACCOUNTS_CHANGE__KIND_ASSOC || !change->assoc->limits)
		return false;
	const Mu__AssocPut *assoc = change->assoc;

	if (assoc->user && *assoc->user && !is_same(assoc->user, job->user))
		return false;
	if (limit)
		return !of_qos && is_same(assoc->account, limit->owner) &&
		       sets_limit(assoc->limits, limit->name);
	return o->n_quota && is_same(assoc->account, o->quota[0]->account) && sets_quota(assoc->limits, o);
}

/* The first change of REQUEST that O rests on, or NULL. */
static const Mu__AccountsChange *find_accounting_change(const Mu__AccountsChanged *request,
							const Mu__JobRow *job, const Mu__Obstacle *o)
{
	for (size_t i = 0; i < request->n_change; i++)
		if (changes_accounting(request->change[i], job, o))
			return request->change[i];
	return NULL;
}

static bool changes_partition(const Mu__PartitionConf *conf, const Mu__Obstacle *o)
{
	if (!conf || !is_same(conf->name, o->partition))
		return false;
	if (o->kind == KIND(PARTITION_STATE))
		return conf->state && !is_same(conf->state, "UP");
	if (o->kind == KIND(PARTITION_TIME))
		return conf->has_max_time_sec && conf->max_time_sec == o->allowed;
	return o->kind == KIND(PARTITION_NODES) && (conf->has_max_nodes || conf->has_min_nodes);
}

/* The job in the way of O whose time limit, priority or state EVENT has changed; else 0. */
static uint32_t changed_job(const Mu__Event *event, Mu__WaitEventKind kind, const Mu__Obstacle *o)
{
	bool delays = kind == MU_WAIT_EVENT(JOB_TIME_LIMIT) || kind == MU_WAIT_EVENT(JOB_PRIORITY) ||
		      kind == MU_WAIT_EVENT(JOB_SUSPENDED) || (kind == MU_WAIT_EVENT(JOB_HELD) && o->item);
	struct mu_event_jobs jobs = delays ? mu_event_jobs(event) : (struct mu_event_jobs){0};

	for (size_t i = 0; i < jobs.n_job + jobs.n_some; i++) {
		uint32_t id = i < jobs.n_job ? jobs.job[i] : jobs.some[i - jobs.n_job]->job;

		if ((o->n_job && id == o->job[0]->job) || (o->item && id == o->item->job) ||
		    (o->root && id == o->root->job))
			return id;
	}
	return 0;
}

static bool changes_setting(const struct search *search, const struct logged_event *logged,
			    const Mu__Obstacle *o)
{
	const Mu__Event *event = logged->event;

	switch (event->kind_case) {
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		return find_accounting_change(event->accounts_changed, search->s->why->job, o) != NULL;
	case MU__EVENT__KIND_PARTITION_UPDATE:
		return changes_partition(event->partition_update->conf, o);
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		return o->from_usec && is_same(mu_map_get_u64(&search->reservations, logged->pos), o->name);
	case MU__EVENT__KIND_NODE_UPDATE:
		return o->n_node && o->node[0]->reason_usec == logged->time_usec;
	default:
		return false;
	}
}

/* What EVENT has to do with the obstacle O. JOB is the one that it has changed, or NULL. */
static void describe_effect(const Mu__Obstacle *o, const Mu__JobRow *job, Mu__WaitEvent *event)
{
	bool is_priority = event->kind == MU_WAIT_EVENT(JOB_PRIORITY);
	bool was_pending =
	    job && (job->state == JOB_PENDING || !job->start_pos || job->start_pos > event->by->pos);

	if (is_priority && was_pending && !o->item)
		event->overtaker = event->job;
	/* That job might have been in the way without the change too. */
	event->has_presumed = event->presumed = is_priority || event->kind == MU_WAIT_EVENT(JOB_TIME_LIMIT);
	if (event->kind == MU_WAIT_EVENT(NODES_OUT))
		event->node_reason = o->node[0]->reason;
}

/* Makes EVENT, which is about job ID unless that is 0, the origin of PART, if the caller may see it. */
static int set_origin(struct story *s, Mu__WaitEvent *event, uint32_t id, Mu__WaitPart *part)
{
	/* As for the history of nodes and for sacctmgr's transactions. */
	static const unsigned private_with[MU_TOPIC_COUNT] = {
	    [MU_TOPIC_NODES] = VIEW_PRIVATE_NODES | VIEW_PRIVATE_EVENTS,
	    [MU_TOPIC_RESERVATION] = VIEW_PRIVATE_RESERVATIONS,
	    [MU_TOPIC_PARTITION] = VIEW_PRIVATE_PARTITIONS,
	    [MU_TOPIC_ACCOUNTING] =
		VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS | VIEW_PRIVATE_JOBS | VIEW_PRIVATE_USAGE,
	};
	Mu__JobRow *job = NULL;
	int code = id ? answer_find_job_at(s->a, id, s->end_pos, &job) : 0;

	event->job = story_describe_job(s->a, job);
	if (code || (id && !event->job) ||
	    answer_hides(s->a, private_with[mu_wait_event_type(event->kind)->topic]))
		return code;
	if (!mu_why_is_request(event->by) ||
	    (!mu_why_is_same_job(s->why->job, id) && answer_hides(s->a, VIEW_PRIVATE_USERS))) {
		event->by->user = event->by->verifier = NULL;
		event->by->has_uid = false;
	}
	event->by->host = NULL;
	describe_effect(part->obstacle, job, event);
	part->origin = event;
	for (size_t i = 0; i < s->row->n_origin; i++)
		if (s->row->origin[i]->by->pos == event->by->pos &&
		    (!event->name || is_same(s->row->origin[i]->name, event->name)))
			return 0;
	s->row->origin[s->row->n_origin++] = event;
	return 0;
}

static int try_action(struct search *search, uint64_t pos, uint32_t index)
{
	const Mu__JobRow *job = search->s->why->job;
	struct logged_event logged;
	int code = story_read_event(search->s, pos, index, &logged);

	for (size_t i = 0; i < search->count && code == 0 && logged.event; i++) {
		Mu__WaitPart *part = search->part[i];
		Mu__WaitEvent *event = story_describe_event(search->s, &logged);
		uint32_t id = changed_job(logged.event, event->kind, part->obstacle);

		/* A later change of a time limit counts only if the job then stayed beyond its former end. */
		if (id && event->kind == MU_WAIT_EVENT(JOB_TIME_LIMIT) && pos > part->pos &&
		    part->obstacle->n_job &&
		    (!part->obstacle->job[0]->until_usec ||
		     part->from_usec + part->usec <= part->obstacle->job[0]->until_usec))
			continue;
		/* Before a job from Slurm, the import has only copied Slurm's state, and paused the partitions. */
		if (job->spec && job->spec->from_slurm && pos < job->submit_pos)
			continue;
		/* A later change of a setting has more likely ended the obstacle. */
		if (part->origin ||
		    !(id || (pos <= part->pos && changes_setting(search, &logged, part->obstacle))))
			continue;
		if (logged.event->kind_case ==
		    MU__EVENT__KIND_RESERVATION_CHANGED) /* It may have got its name later. */
			event->name = part->obstacle->name;
		if (logged.event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED) {
			const Mu__AccountsChanged *request = logged.event->accounts_changed;

			story_name_accounting_change(
			    request, find_accounting_change(request, job, part->obstacle), event);
		}
		code = set_origin(search->s, event, id, part);
	}
	return code;
}

static int search_actions(struct search *search)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	struct story *s = search->s;
	uint8_t last[9] = {VIEW_ACT_INDEX};
	int code = 0;

	mu_put_be64(last + 1, (uint64_t)s->end_usec + 1);
	view__scan_back(s->a->source.v, VIEW_INDEX, (struct mu_view){last, sizeof last}, &scan);
	for (size_t seen = 0, read = 0;
	     code == 0 && seen < ACTS_SEEN_MAX && read < ACTS_READ_MAX && view__scan_valid(&scan);
	     seen++, view__scan_prev(&scan)) {
		struct mu_view key = view__scan_key(&scan), act = view__scan_value(&scan);

		if (key.len != ACT_KEY_BYTES || key.data[0] != VIEW_ACT_INDEX ||
		    (int64_t)mu_get_be64(key.data + 1) < s->why->job->submit_usec - LOOK_BACK_USEC)
			break;
		if (pick_number(act, PB_Moment_code) ||
		    pick_number(act, PB_Moment_event) == MU__EVENT__KIND_JOB_SIGNAL)
			continue;
		code = try_action(search, mu_get_be64(key.data + 9), mu_get_be32(key.data + 17));
		read++;
	}
	return code ? code : view__scan_end(&scan, "reading administrative actions", s->a->err);
}

static int note_reservation(void *arg, const char *name, uint64_t pos, int64_t usec, struct mu_view row)
{
	struct search *search = arg;

	if (usec >= search->s->why->job->submit_usec - LOOK_BACK_USEC)
		mu_map_put_u64(&search->reservations, pos, mu_arena_strdup(search->s->a->arena, name));
	return 0;
}

/* A hold by the job's owner is no administrative action, but begins a period of the wait. */
static int find_hold(struct story *s, Mu__WaitPart *part)
{
	size_t index = s->why->n_span - 1;
	struct logged_event logged;

	while (index && s->why->span[index]->by->pos > part->pos)
		index--;
	int code = story_read_event(s, s->why->span[index]->by->pos, s->why->span[index]->by->part, &logged);

	if (code || !logged.event || logged.event->kind_case != MU__EVENT__KIND_JOB_HOLD)
		return code;
	return set_origin(s, story_describe_event(s, &logged), s->why->job->id, part);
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
	struct search search = {.s = s};
	const Mu__WaitRow *wait = s->why->wait;
	bool has_reservation = false;
	int code = 0;

	s->row->origin = (Mu__WaitEvent **)mu_arena_alloc(s->a->arena, PARTS_MAX * sizeof(void *));
	for (size_t i = 0; i < s->row->n_share; i++)
		for (size_t k = 0; k < s->row->share[i]->n_detail; k++)
			search.part[search.count++] = s->row->share[i]->detail[k];
	for (size_t i = 0; wait && i < wait->n_obstacle && search.count < PARTS_MAX; i++) {
		Mu__WaitPart present = {.pos = s->end_pos, .obstacle = wait->obstacle[i]};

		search.part[search.count++] = mu_arena_dup(s->a->arena, &present, sizeof present);
	}
	for (size_t i = 0; i < search.count && code == 0; i++) {
		has_reservation = has_reservation || search.part[i]->obstacle->from_usec;
		if (search.part[i]->obstacle->kind == KIND(HOLD))
			code = find_hold(s, search.part[i]);
	}
	if (code == 0 && has_reservation)
		code = answer_resv_lives(s->a, RESERVATION_CHANGES_MAX, note_reservation, &search);
	if ((code == 0 || code == MU_ELIMIT) && search.count)
		code = search_actions(&search);
	mu_map_clear(&search.reservations);
	qsort((void *)s->row->origin, s->row->n_origin, sizeof(void *), oldest_first);
	return code;
}
