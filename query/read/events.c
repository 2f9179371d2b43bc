/* query/read/events.c: see events.h. Pages end between entries; their key is the next position, as be64. */
#include "query/read/events.h"

#include "proto/schema/event_type.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "query/read/answer.h"
#include "query/read/filter.h"
#include "query/read/job_entries.h"
#include "query/read/members.h"
#include "query/store/archive.h"
#include "query/store/job_states.h"
#include "query/store/moment_index.h"

enum { PAGE_ENTRIES = 4096, PAGE_JOBS = 20000, PAGE_BYTES = 2 << 20, KEY_BYTES = 12, CHOSEN_MAX = 1000 };

struct reader {
	struct answer *a;
	struct mu_arena scratch; /* of one event */
	struct mu_map jobs;	 /* ID -> JobRow, or &missing */
	struct mu_map named;	 /* the jobs of the current event */
	struct mu_map refusals;	 /* position and part -> EventRow with code and text */
	struct mu_map chosen;	 /* the jobs that the query names, by their own IDs and by their families' */
	struct mu_map chosen_at; /* the same by the positions of their submissions */
	struct job_entries wanted;
	uint64_t next_id;  /* no job below it was created by the entries still to come */
	uint64_t pos;	   /* of the current entry */
	uint32_t next_row; /* its rows before this one have been matched with submissions */
	int code;	   /* the first failed look-up */
	char missing;
};

/* The changes of jobs' states in one entry. */
struct state_list {
	struct mu_arena arena;
	struct mu_buf changes; /* of Mu__JobStateChange pointers, in the order of their events */
	size_t next;
	uint32_t event; /* the index of the current one */
};

static void state_list_done(struct state_list *list)
{
	mu_arena_free(&list->arena);
	mu_buf_free(&list->changes);
}

static void reader_done(struct reader *r)
{
	mu_arena_free(&r->scratch);
	mu_map_clear(&r->jobs);
	mu_map_clear(&r->named);
	mu_map_clear(&r->refusals);
	mu_map_clear(&r->chosen);
	mu_map_clear(&r->chosen_at);
	job_entries_done(&r->wanted);
}

static void make_key(uint8_t key[KEY_BYTES], uint64_t pos, uint32_t part)
{
	mu_put_be64(key, pos);
	mu_put_be32(key + 8, part);
}

/* ---- jobs ---- */

static Mu__JobRow *find_latest_job(struct reader *r, uint32_t id)
{
	void *known = mu_map_get_u64(&r->jobs, id);
	Mu__JobRow *row = NULL;

	if (known)
		return known == &r->missing ? NULL : known;
	if (!r->code)
		r->code = answer_find_job(r->a, id, &row);
	mu_map_put_u64(&r->jobs, id, row ? (void *)row : &r->missing);
	return row;
}

/* The job that had ID at the current entry. */
static Mu__JobRow *find_job(struct reader *r, uint32_t id)
{
	Mu__JobRow *row = find_latest_job(r, id);

	if (row && row->id_pos > r->pos && !r->code)
		r->code = answer_find_job_at(r->a, id, r->pos, &row);
	return row;
}

static uint32_t family_of(const Mu__JobRow *j)
{
	return j->array_job ? j->array_job : j->het_job ? j->het_job : j->id;
}

static bool is_callers(const struct reader *r, const Mu__JobRow *j)
{
	return j->uid == r->a->caller->uid ||
	       (r->a->rights.has_coordinator_history && query_coordinates(&r->a->rights, j->account));
}

static int choose_jobs(struct reader *r)
{
	const Mu__Query *q = r->a->query;

	if (q->n_job > CHOSEN_MAX)
		return mu_fail(r->a->err, MU_ELIMIT,
			       "Cannot select the events of %zu jobs: name at most %d, or none", q->n_job,
			       CHOSEN_MAX);
	for (size_t i = 0; i < q->n_job; i++) {
		Mu__JobRow *j = find_latest_job(r, q->job[i]);

		if (r->code)
			return r->code;
		if (!j || !answer_may_see(r->a, j->uid, j->account))
			return mu_fail(r->a->err, MU_EJOBID, "%s", mu_strerror(MU_EJOBID));
		mu_map_put_u64(&r->chosen, j->id, j);
		mu_map_put_u64(&r->chosen, family_of(j), j);
		mu_map_put_u64(&r->chosen_at, j->submit_pos, j);
	}
	return 0;
}

static const Mu__JobRow *find_chosen(const struct reader *r, const Mu__JobRow *j)
{
	const Mu__JobRow *chosen = mu_map_get_u64(&r->chosen, j->id);

	return chosen ? chosen : mu_map_get_u64(&r->chosen, family_of(j));
}

/* True if the caller gets what the event says of job ID, whose names then go with the event. */
static bool keep_job(struct reader *r, uint32_t id)
{
	Mu__JobRow *j = find_job(r, id);
	const Mu__JobRow *namesake = j ? find_chosen(r, j) : NULL;
	bool shown = r->a->caller->operator||(j && (is_callers(r, j) || namesake));

	if (namesake && j->id_cycle != namesake->id_cycle)
		return false; /* An earlier job with the same ID. */
	if (shown && j)
		mu_map_put_u64(&r->named, id, j);
	return shown;
}

static void note_scan_error(struct reader *r, const struct view_scan *scan)
{
	if (!r->code)
		r->code = view__scan_end(scan, "reading the index of jobs", r->a->err);
}

/* The first job from ID on that is in the index, and the position that created it. False if there is none. */
static bool first_indexed(struct reader *r, uint64_t id, uint64_t *ret_id, uint64_t *ret_pos)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[5] = {VIEW_JOB_MOMENT_INDEX}, to[1] = {VIEW_JOB_MOMENT_INDEX + 1};

	if (id > UINT32_MAX)
		return false;
	mu_put_be32(from + 1, (uint32_t)id);
	view__scan(r->a->source.v, r->a->source.snapshot, VIEW_INDEX, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, sizeof to}, &scan);
	note_scan_error(r, &scan);
	if (!view__scan_valid(&scan) || view__scan_key(&scan).len != JOB_KEY_BYTES)
		return false;
	*ret_id = mu_get_be32(view__scan_key(&scan).data + 1);
	*ret_pos = mu_get_be64(view__scan_key(&scan).data + 5);
	return true;
}

static bool is_from_slurm(struct reader *r, uint64_t id)
{
	const Mu__JobRow *j = find_job(r, (uint32_t)id);

	return j && j->spec && j->spec->from_slurm;
}

static bool is_submission(struct reader *r, uint32_t id, uint32_t uid)
{
	const Mu__JobRow *j = find_job(r, id);

	return j && j->uid == uid && j->submit_pos == r->pos && family_of(j) == id;
}

/* The next job that UID submitted in the current entry, of those that got their IDs after a wrap; or 0. */
static uint32_t submitted_after_wrap(struct reader *r, uint32_t uid)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[REUSE_KEY_BYTES], to[REUSE_KEY_BYTES];

	view__moment_reuse_key(from, r->pos, r->next_row);
	view__moment_reuse_key(to, r->pos, UINT32_MAX);
	view__scan(r->a->source.v, r->a->source.snapshot, VIEW_INDEX, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, sizeof to}, &scan);
	for (; view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan), id = view__scan_value(&scan);

		if (id.len == 4 && is_submission(r, mu_get_be32(id.data), uid)) {
			r->next_row = mu_get_be32(key.data + key.len - 4) + 1;
			return mu_get_be32(id.data);
		}
	}
	note_scan_error(r, &scan);
	return 0;
}

/* A submission does not contain its job's ID. Until they wrap, IDs grow with the position, so a galloping search of the index finds
 * the jobs of an entry, in the order of its events. It steps over jobs from Slurm, whose IDs are out of order.
 * 0 if there is none. */
static uint32_t submitted_job(struct reader *r, uint64_t pos, uint32_t uid)
{
	uint64_t id, created;

	for (uint64_t step = 1; step;) {
		bool earlier = first_indexed(r, r->next_id + step - 1, &id, &created) &&
			       (created < pos || (step == 1 && is_from_slurm(r, id)));

		r->next_id = earlier ? id + 1 : r->next_id;
		step = earlier ? 2 * step : step / 2;
	}
	for (uint64_t from = r->next_id; first_indexed(r, from, &id, &created) && created == pos;
	     from = id + 1) {
		if (is_submission(r, (uint32_t)id, uid) && !find_job(r, (uint32_t)id)->id_pos) {
			r->next_id = id + 1;
			return (uint32_t)id;
		}
	}
	return submitted_after_wrap(r, uid);
}

/* ---- the parts of an event that the caller gets ---- */

static size_t keep_ids(struct reader *r, uint32_t *ids, size_t *count)
{
	size_t kept = 0;

	for (size_t i = 0; i < *count; i++)
		if (keep_job(r, ids[i]))
			ids[kept++] = ids[i];
	return *count = kept;
}

/* LIST is an array of pointers to messages that have a field "job". */
static size_t keep_items(struct reader *r, void *list, size_t *count)
{
	ProtobufCMessage **items = list;
	size_t kept = 0;

	if (!*count)
		return 0;
	const ProtobufCFieldDescriptor *job = mu_field_named(items[0], "job");
	for (size_t i = 0; i < *count; i++)
		if (keep_job(r, *(uint32_t *)mu_field_at(items[i], job, 0)))
			items[kept++] = items[i];
	return *count = kept;
}

static bool keep_for_operators(struct reader *r, Mu__EventRow *row)
{
	return r->a->caller->operator;
}

static bool keep_own(struct reader *r, Mu__EventRow *row)
{
	return keep_for_operators(r, row) || row->event->author->uid == r->a->caller->uid;
}

static bool keep_revocation(struct reader *r, Mu__EventRow *row)
{
	const Mu__TokensRevoked *revoked = row->event->tokens_revoked;

	return keep_own(r, row) || (revoked->has_uid && revoked->uid == r->a->caller->uid);
}

static bool keep_accounts(struct reader *r, Mu__EventRow *row)
{
	return keep_own(r, row) || (r->a->rights.has_coordinator_history &&
				    query_coordinates_changes(&r->a->rights, row->event->accounts_changed));
}

/* Looking jobs up is most of the work. It is needless if the caller gets the whole event, and wants no names. */
static bool needs_no_jobs(struct reader *r, Mu__EventRow *row)
{
	return r->a->query->without_names && keep_own(r, row);
}

static bool keep_jobs(struct reader *r, Mu__EventRow *row)
{
	if (needs_no_jobs(r, row))
		return true;
	struct mu_event_jobs jobs = mu_event_jobs(row->event);
	size_t kept = keep_ids(r, jobs.job, &jobs.n_job) + keep_items(r, jobs.some, &jobs.n_some);

	mu_event_set_jobs(row->event, &jobs);
	return kept || r->a->caller->operator;
}

static bool keep_decisions(struct reader *r, Mu__EventRow *row)
{
	Mu__Decided *d = row->event->decided;
	size_t kept = keep_items(r, d->start, &d->n_start) + keep_items(r, d->reason, &d->n_reason) +
		      keep_items(r, d->plan, &d->n_plan) + keep_items(r, d->stop, &d->n_stop) +
		      keep_items(r, d->preempt, &d->n_preempt) + keep_ids(r, d->resume, &d->n_resume) +
		      keep_items(r, d->idle_gpus, &d->n_idle_gpus) +
		      keep_items(r, d->service, &d->n_service) + keep_ids(r, d->borrowers, &d->n_borrowers);

	for (size_t i = 0; i < d->n_start; i++)
		keep_items(r, d->start[i]->with, &d->start[i]->n_with);
	if (r->a->caller->operator)
		return true;
	d->n_lost = d->n_blocked = d->n_taken = d->n_seen = 0;
	d->has_cursor_in = d->has_cursor_out = d->has_cursor_priority = 0;
	return kept > 0;
}

static bool keep_submission(struct reader *r, Mu__EventRow *row)
{
	Mu__Submitted *s = row->event->submitted;
	uint32_t uid = row->event->author->uid;
	bool own = r->a->caller->operator|| uid == r->a->caller->uid;

	s->has_job_key = 0;
	if (!r->a->caller->operator) {
		s->n_resolved = 0;
		s->token = own ? s->token : NULL;
	}
	if (needs_no_jobs(r, row))
		return true;
	if (!own && !r->a->rights.has_coordinator_history && !mu_map_get_u64(&r->chosen_at, row->pos))
		return false;
	if (!row->code)
		row->submitted = s->moved ? s->moved->job : submitted_job(r, row->pos, uid);
	row->has_submitted = row->submitted != 0;
	return (row->submitted && keep_job(r, row->submitted)) || own;
}

static bool keep_cron_table(struct reader *r, Mu__EventRow *row)
{
	Mu__CronTableSet *set = row->event->cron_table_set;

	if (!set->owner || !(r->a->caller->operator|| set->owner->uid == r->a->caller->uid))
		return false;
	set->owner->n_groups = set->owner->n_group_name = 0;
	for (size_t i = 0; i < set->n_entry; i++) {
		uint32_t id = row->code ? 0 : submitted_job(r, row->pos, set->owner->uid);

		if (set->entry[i]->job)
			set->entry[i]->job->has_job_key = 0;
		if (id)
			(void)keep_job(r, id);
		row->submitted = i ? row->submitted : id;
	}
	row->has_submitted = row->submitted != 0;
	return true;
}

static bool keep_repairs(struct reader *r, Mu__EventRow *row)
{
	const Mu__RepairsDecided *decided = row->event->repairs_decided;

	for (size_t i = 0; i < decided->n_step; i++)
		if (decided->step[i]->test)
			decided->step[i]->test->has_job_key = 0;
	return keep_for_operators(r, row);
}

static bool keep_update(struct reader *r, Mu__EventRow *row)
{
	if (!r->a->caller->operator)
		row->event->job_update->n_resolved = 0;
	return keep_jobs(r, row);
}

static bool keep_end(struct reader *r, Mu__EventRow *row)
{
	if (!r->a->caller->operator)
		row->event->attempt_ended->drain = NULL;
	return keep_jobs(r, row);
}

static bool keep_event(struct reader *r, Mu__EventRow *row)
{
	if (row->code && !keep_own(r, row))
		return false;
#define MU_EVENT(NAME, field, admit, visible, ...)           \
	if (row->event->kind_case == MU__EVENT__KIND_##NAME) \
		return visible(r, row);
#include "proto/schema/events.def"
#undef MU_EVENT
	return keep_for_operators(r, row);
}

/* Gives ROW the changes that the current event of LIST made to jobs whose events the caller gets. */
static void keep_states(struct reader *r, struct state_list *list, Mu__EventRow *row)
{
	Mu__JobStateChange **all = (Mu__JobStateChange **)list->changes.data;
	size_t count = list->changes.len / sizeof(void *);

	row->job_state = all; /* The slots before NEXT are no longer needed. */
	for (; list->next < count && all[list->next]->event <= list->event; list->next++)
		if (all[list->next]->event == list->event && keep_job(r, all[list->next]->job))
			row->job_state[row->n_job_state++] = all[list->next];
}

static void hide_event(Mu__EventRow *row)
{
	mu__event__init(row->event);
	row->has_code = row->has_submitted = false;
	row->text = NULL;
}

/* ---- rows ---- */

static Mu__JobRow *names_of(const Mu__JobRow *j, struct mu_arena *arena)
{
	Mu__JobRow names = MU__JOB_ROW__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;

	spec.name = j->spec ? j->spec->name : NULL;
	names.spec = mu_arena_dup(arena, &spec, sizeof spec);
	names.user = j->user;
	names.has_id = 1;
	names.id = j->id;
	names.has_array_job = j->has_array_job;
	names.array_job = j->array_job;
	names.has_array_task = j->has_array_task;
	names.array_task = j->array_task;
	names.has_het_job = names.has_het_offset = j->het_job != 0;
	names.het_job = j->het_job;
	names.het_offset = j->het_offset;
	return mu_arena_dup(arena, &names, sizeof names);
}

static int add_event(struct reader *r, const struct view_archived *entry, uint32_t part,
		     const struct mu_buf *bytes, struct state_list *states)
{
	Mu__EventRow row = MU__EVENT_ROW__INIT;
	Mu__Author nobody = MU__AUTHOR__INIT;
	uint8_t key[KEY_BYTES];
	uint64_t id = 0;

	make_key(key, entry->pos, part);
	const Mu__EventRow *refusal = mu_map_get(&r->refusals, key, sizeof key);
	row = refusal ? *refusal : row;
	mu_arena_reset(&r->scratch);
	mu_map_clear(&r->named);
	row.has_pos = row.has_part = row.has_time_usec = 1;
	row.pos = entry->pos;
	row.part = part;
	row.time_usec = entry->time_usec;
	row.event = (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes->data, bytes->len, &r->scratch);
	if (!row.event)
		return mu_fail(r->a->err, MU_ECORRUPT, "the event at @%llu.%u cannot be decoded",
			       (unsigned long long)row.pos, part);
	row.event->request = NULL;
	row.event->author = row.event->author ? row.event->author : &nobody;
	row.event->author->n_groups = row.event->author->n_group_name = 0;
	bool is_shown = keep_event(r, &row);

	keep_states(r, states, &row);
	if (r->code || (!is_shown && !row.n_job_state))
		return r->code;
	if (!is_shown)
		hide_event(&row);
	row.job = mu_arena_alloc(&r->scratch, (r->named.count + 1) * sizeof(void *));
	for (Mu__JobRow *j = mu_map_next_u64(&r->named, 0, &id); j;
	     j = mu_map_next_u64(&r->named, id + 1, &id))
		row.job[row.n_job++] = names_of(j, &r->scratch);
	size_t len = mu__event_row__get_packed_size(&row);
	uint8_t *room = mu_arena_alloc(r->a->arena, len);
	mu__event_row__pack(&row, room);
	answer_add(r->a, room, len, key, sizeof key);
	return 0;
}

static bool is_wanted_kind(const Mu__Query *query, const struct mu_buf *event)
{
	struct face face;

	if (!query->n_event_kind)
		return true;
	view__moment_event_face((struct mu_view){event->data, event->len}, &face);
	return answer_any_number(query->event_kind, query->n_event_kind, face.kind);
}

static int add_entry(struct reader *r, uint64_t pos)
{
	MU_CLEANUP(view__archived_done) struct view_archived entry = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	MU_CLEANUP(state_list_done) struct state_list states = {0};
	bool is_wanted = true;
	int code = view__archived(r->a->source.v, pos, &entry, r->a->err);

	if (code == 0)
		code = job_entries_has(&r->wanted, &entry, &is_wanted);
	if (!is_wanted)
		return 0;
	if (code == 0 && r->a->query->with_job_states)
		code = view_job_states_read(r->a->source.v, pos, &states.arena, &states.changes, r->a->err);
	r->pos = pos;
	r->next_row = 0;
	for (uint32_t n = 0; code == 0 && n < entry.parts; n++) {
		uint8_t kind;

		if (entry.leaf[(size_t)n * VIEW_LEAF_BYTES] != VIEW_PART_EVENT)
			continue;
		mu_buf_reset(&bytes);
		code = view__archived_part(r->a->source.v, &entry, n, &kind, &bytes, r->a->err);
		if (code == 0 && is_wanted_kind(r->a->query, &bytes))
			code = add_event(r, &entry, n, &bytes, &states);
		else if (code == MU_ENOENT) /* purged */
			code = 0;
		states.event++;
	}
	return code == MU_ENOENT ? 0 : code;
}

static void note_refusal(void *arg, uint64_t pos, uint32_t part, int32_t code, struct mu_view text)
{
	struct reader *r = arg;
	Mu__EventRow row = MU__EVENT_ROW__INIT;
	uint8_t key[KEY_BYTES];

	row.has_code = 1;
	row.code = code;
	row.text =
	    mu_arena_printf(r->a->arena, "%.*s", (int)text.len, text.len ? (const char *)text.data : "");
	make_key(key, pos, part);
	mu_map_put(&r->refusals, key, sizeof key, mu_arena_dup(r->a->arena, &row, sizeof row));
}

static int answer_events(struct answer *a)
{
	MU_CLEANUP(reader_done) struct reader r = {.a = a};
	const Mu__Query *q = a->query;
	uint64_t first = view_archive_first(a->source.v);
	uint64_t pos = q->after_key.len == 8 ? mu_get_be64(q->after_key.data) : q->from_pos;
	uint64_t last = q->to_pos && q->to_pos < a->source.pos ? q->to_pos : a->source.pos;
	uint8_t key[8];

	pos = pos > first ? pos : first;
	if (!first || pos > last)
		return 0;
	uint64_t page_last = last - pos < PAGE_ENTRIES ? last : pos + PAGE_ENTRIES - 1;
	int code = choose_jobs(&r);

	if (code == 0 && q->slim && q->n_job)
		code = job_entries_init(a, &r.chosen, pos, page_last, &r.wanted);
	if (code)
		return code;
	code = view_refusals(a->source.v, pos, page_last, note_refusal, &r, a->err);
	while (code == 0 && pos <= page_last && !answer_is_full(a, 0) && r.jobs.count < PAGE_JOBS)
		code = add_entry(&r, pos++);
	mu_put_be64(key, pos);
	if (code == 0 && pos <= last)
		answer_cut(a, key, sizeof key);
	return code;
}

int query_events(struct view *v, const Mu__Query *query, const struct query_caller *caller,
		 struct mu_arena *arena, Mu__Rows *ret, struct mu_err *err)
{
	struct answer a = {.query = query, .caller = &a.rights.caller, .arena = arena, .err = err};
	int code = source_open(v, NULL, &a.source, err);

	if (code)
		return code;
	a.limit = PAGE_BYTES;
	code = query_rights_load(v, NULL, query, caller, arena, &a.rights, err);
	if (code == 0)
		code = answer_filter_open(&a);
	if (code == 0)
		code = answer_events(&a);
	if (code == 0)
		code = a.filter_code;
	ret->row = a.row;
	ret->n_row = a.count;
	ret->has_pos = ret->has_now_usec = 1;
	ret->pos = a.source.pos;
	ret->now_usec = a.source.now_usec;
	ret->has_next_key = a.more;
	ret->next_key = (ProtobufCBinaryData){a.more ? a.last_key.len : 0, (uint8_t *)a.last_key.data};
	query_rights_done(&a.rights);
	source_close(&a.source);
	return code;
}
