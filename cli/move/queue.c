/* See queue.h. */
#include "cli/move/queue.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "proto/base/min_max.h"
#include "proto/schema/pb.h"
#include "proto/value/array.h"
#include "proto/value/returned.h"
#include "proto/value/states.h"

enum { MARK_BYTES = 32, ARRAY_SIZE_MAX = 4000001 };

static const enum field_kind {
	IDENTITY,
	STATUS,
	REQUEST
} kinds[] = {
#define QUEUE_FIELD(name, word, kind) kind,
#include "cli/move/fields.def"
};

uint32_t queue_number(const char *text)
{
	return (uint32_t)strtoul(text, NULL, 10);
}

/* ---- marks and holds ---- */

static const char OWN_ID[] = "muster_job=";

static size_t print_mark(enum move_stage stage, enum move_hold hold, char out[MARK_BYTES])
{
	static const char *const stages[] = {"", "moving", "moved", "returning"};
	static const char *const holds[] = {"none", "user", "admin"};

	return (size_t)snprintf(out, MARK_BYTES, "muster:%s:%s;", stages[stage], holds[hold]);
}

static bool read_mark(const char *comment, struct queue_job *j)
{
	char mark[MARK_BYTES];

	for (enum move_stage stage = STAGE_MOVING; *comment && stage < STAGES; stage++)
		for (enum move_hold hold = HOLD_NONE; hold < HOLDS; hold++) {
			size_t len = print_mark(stage, hold, mark);

			if (strncmp(comment, mark, len) != 0)
				continue;
			j->stage = stage;
			j->hold = hold;
			j->admin_comment = comment + len;
			const char *end = strchr(j->admin_comment, ';');

			if (end && strncmp(j->admin_comment, OWN_ID, strlen(OWN_ID)) == 0) {
				j->own_id = queue_number(j->admin_comment + strlen(OWN_ID));
				j->admin_comment = end + 1;
			}
			return true;
		}
	return false;
}

bool queue_has_mark(const char *admin_comment)
{
	return read_mark(admin_comment, &(struct queue_job){0});
}

static bool is_pending(char *const *field)
{
	const char *state = field[FIELD_STATE];

	return strcmp(state, "PENDING") == 0 || strcmp(state, "SPECIAL_EXIT") == 0 || strstr(state, "_HOLD");
}

static enum move_hold hold_of(char *const *field)
{
	if (queue_number(field[FIELD_PRIORITY]))
		return HOLD_NONE;
	return strcmp(field[FIELD_REASON], "JobHeldAdmin") == 0 ? HOLD_ADMIN : HOLD_USER;
}

bool queue_hold_is_hidden(const struct queue_job *j)
{
	for (const struct queue_record *r = j->record; r; r = r->next)
		if (hold_of(r->field) == HOLD_USER && strcmp(r->field[FIELD_REASON], "JobHeldUser") != 0)
			return true;
	return false;
}

bool queue_is_locked(const struct queue_job *j)
{
	for (const struct queue_record *r = j->record; r; r = r->next)
		if (!is_pending(r->field) || hold_of(r->field) != HOLD_ADMIN)
			return false;
	return j->record != NULL;
}

static const char *marked_comment(const struct queue_job *j, const char *text, struct mu_arena *arena)
{
	const char *own_id = j->own_id == j->id ? "" : mu_arena_printf(arena, "%s%u;", OWN_ID, j->own_id);
	char mark[MARK_BYTES];

	print_mark(j->stage, j->hold, mark);
	return mu_arena_printf(arena, "AdminComment=%s%s%s", mark, own_id, text);
}

int queue_mark(const struct move *m, struct queue_job *j, enum move_stage stage, const char *setting,
	       struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	j->stage = stage;
	return slurm_change(m,
			    WORDS("scontrol", "update", mu_arena_printf(&arena, "JobId=%s", j->name),
				  "Priority=0", marked_comment(j, j->admin_comment, &arena), setting),
			    err);
}

int queue_note_end(const struct move *m, const struct queue_job *j, const char *name, const Mu__JobRow *row,
		   struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *note = mu_arena_printf(&arena, "%s in Muster", mu_job_state_long(row->state));

	if (row->node_list && *row->node_list)
		note = mu_arena_printf(&arena, "%s on %s", note, row->node_list);
	if (name == j->name && j->own_count + j->ended_count > 1)
		note = mu_arena_printf(&arena, "Moved to Muster: see its sacct -j %u", j->own_id);
	note = strstr(j->admin_comment, note) ? j->admin_comment
					      : mu_arena_printf(&arena, "%s;%s", note, j->admin_comment);
	return slurm_change(m,
			    WORDS("scontrol", "update", mu_arena_printf(&arena, "JobId=%s", name),
				  "MailType=NONE", "Dependency=", marked_comment(j, note, &arena)),
			    err);
}

/* The mark goes last, so that an interruption never leaves a job held without a trace. */
int queue_unmark(const struct move *m, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *verb = j->hold == HOLD_USER ? "uhold" : "release";

	if (j->hold != HOLD_ADMIN && slurm_change(m, WORDS("scontrol", verb, j->name), err))
		return err->code;
	j->stage = STAGE_NONE;
	return slurm_change(m,
			    WORDS("scontrol", "update", mu_arena_printf(&arena, "JobId=%s", j->name),
				  mu_arena_printf(&arena, "AdminComment=%s", j->admin_comment)),
			    err);
}

/* ---- reading ---- */

struct queue_job *queue_find(const struct queue *q, uint32_t id)
{
	return mu_map_get_u64(&q->by_id, id);
}

static void add_record(struct queue *q, char **field)
{
	uint32_t id = queue_number(*field[FIELD_HET] ? field[FIELD_HET] : field[FIELD_ARRAY]);
	struct queue_job *j = queue_find(q, id);

	if (!j) {
		j = mu_arena_dup(&q->arena, &(struct queue_job){.id = id, .own_id = id}, sizeof *j);
		mu_map_put_u64(&q->by_id, id, j);
	}
	mu_map_put_u64(&q->by_id, queue_number(field[FIELD_ID]), j);
	j->other = mu_arena_dup(&q->arena, &(struct queue_record){field, j->other}, sizeof *j->other);
	if (read_mark(field[FIELD_ADMIN_COMMENT], j))
		mu_map_put_u64(&q->by_id, j->own_id, j);
}

/* squeue prints "1-9:2", which scontrol and scancel do not accept. */
static const char *plain_ranges(const char *list, struct mu_arena *arena)
{
	MU_CLEANUP(mu_array_free) struct mu_array array = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};

	if (mu_array_parse(list, ARRAY_SIZE_MAX, &array, NULL))
		return mu_arena_strdup(arena, list);
	for (uint32_t first, end = 0; (first = mu_bits_next(&array.tasks, end)) != UINT32_MAX;) {
		end = mu_bits_next_clear(&array.tasks, first);
		mu_buf_printf(&out, "%s%u", out.len ? "," : "", first);
		if (end > first + 1)
			mu_buf_printf(&out, "-%u", end - 1);
	}
	return mu_arena_strdup(arena, (char *)out.data);
}

const char *queue_tasks_name(uint32_t array, const char *tasks, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%u_[%s]", array, plain_ranges(tasks, arena));
}

/* Divides the records, which are all in J->other so far. */
static void complete_job(struct queue *q, struct queue_job *j)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	struct queue_record *rest = j->other;

	j->field = rest->field;
	for (j->other = NULL; rest;) {
		struct queue_record *r = rest;
		bool chosen = j->stage ? queue_has_mark(r->field[FIELD_ADMIN_COMMENT]) : is_pending(r->field);
		struct queue_record **list = chosen ? &j->record : &j->other;

		rest = r->next;
		r->next = *list;
		*list = r;
		j->field = chosen ? r->field : j->field;
	}
	for (const struct queue_record *r = j->record; r; r = r->next) {
		const char *list = r->field[FIELD_TASKS];
		size_t len = strcspn(list, "%");

		mu_buf_printf(&tasks, "%s%.*s", tasks.len ? "," : "", (int)len, list);
		j->started = j->started || !is_pending(r->field);
		if (!j->stage && hold_of(r->field) > j->hold)
			j->hold = hold_of(r->field);
	}
	if (!j->stage)
		j->admin_comment = j->field[FIELD_ADMIN_COMMENT];
	j->tasks = tasks.len ? plain_ranges((char *)tasks.data, &q->arena) : NULL;
	j->name =
	    j->tasks ? queue_tasks_name(j->id, j->tasks, &q->arena) : mu_arena_printf(&q->arena, "%u", j->id);
}

struct own_rows {
	struct mu_arena *arena;
	struct mu_buf list; /* of Mu__JobRow pointers */
	bool damaged;
};

static void add_own_row(void *arg, struct mu_view bytes)
{
	struct own_rows *rows = arg;
	const Mu__HistRow *row =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, bytes.data, bytes.len, rows->arena);

	if (!row || !row->job || !row->job->spec)
		rows->damaged = true;
	else if (!row->job->imported)
		mu_buf_add(&rows->list, (const void *)&row->job, sizeof(void *));
}

/* Drops the records of earlier stays in this cluster, from which J has returned. */
static void drop_earlier_stays(struct queue_job *j)
{
	uint64_t from_pos = 0;
	size_t kept = 0;

	for (size_t i = 0; i < j->own_count; i++) {
		const Mu__JobRow *row = j->own[i];
		bool is_over = j->stage <= STAGE_MOVING && mu_job_returned_as(row);

		from_pos = MU_MAX(from_pos, is_over ? row->submit_pos + 1 : row->submit_pos);
		if (row->id == j->id)
			j->run_base = MU_MAX(row->attempt, row->run_base + row->restarts) + 1;
	}
	for (size_t i = 0; i < j->own_count; i++)
		if (j->own[i]->submit_pos >= from_pos)
			j->own[kept++] = j->own[i];
	j->own_count = kept;
}

int queue_read_own(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	struct own_rows rows = {.arena = &q->arena};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_ACCT);

	query.job = &j->own_id;
	query.n_job = 1;
	int code = cli_query(m->cli, &query, add_own_row, &rows, err);
	j->own_count = rows.list.len / sizeof(void *);
	j->own = j->own_count ? (Mu__JobRow **)mu_arena_dup(&q->arena, rows.list.data, rows.list.len) : NULL;
	mu_buf_free(&rows.list);
	drop_earlier_stays(j);
	if (rows.damaged)
		return mu_fail(err, MU_EPROTO, "cannot read this cluster's record of job %u", j->id);
	return code == MU_EJOBID ? 0 : code;
}

int queue_read(const struct move *m, uint32_t only, struct queue *q, struct mu_err *err)
{
	struct queue_job **tail = &q->first;
	struct slurm_table table = {0};
	uint64_t id = 0;

	queue_done(q);
	const char *selection = only ? mu_arena_printf(&q->arena, "--jobs=%u", only) : NULL;
	int code = queue_table_read(m, selection, &q->arena, &table, err);

	if (code && only) /* squeue also fails for an ID that Slurm has forgotten. */
		code = queue_table_read(m, NULL, &q->arena, &table, err);
	if (code)
		return code;
	for (size_t i = 0; i < table.rows; i++)
		add_record(q, table.cell + i * QUEUE_FIELDS);
	for (struct queue_job *j; !code && (j = mu_map_next_u64(&q->by_id, id + 1, &id));) {
		if (j->id != id || (only && id != only))
			continue;
		complete_job(q, j);
		*tail = j;
		tail = &j->next;
		code = j->record && !m->is_snapshot && !m->without_muster ? queue_read_own(m, q, j, err) : 0;
	}
	return code;
}

void queue_done(struct queue *q)
{
	mu_map_clear(&q->by_id);
	mu_arena_free(&q->arena);
	q->first = NULL;
}

/* ---- comparing ---- */

bool queue_is_copy(const struct queue_job *j)
{
	return j->stage && j->own_count && (j->own[0]->spec->from_slurm || j->own_id != j->id);
}

static bool same_fields(char *const *a, char *const *b, enum field_kind kind)
{
	for (size_t i = 0; i < QUEUE_FIELDS; i++)
		if (kinds[i] == kind && strcmp(a[i], b[i]) != 0)
			return false;
	return true;
}

/* An eligible time in the future is a begin time. */
static bool same_begin(char *const *a, char *const *b)
{
	uint32_t x = queue_number(a[FIELD_ELIGIBLE]), y = queue_number(b[FIELD_ELIGIBLE]);

	return x == y || (x > y ? x : y) * MOVE_USEC <= cli_now_usec();
}

bool queue_same_request(const struct queue_job *a, const struct queue_job *b)
{
	const struct queue_record *x = a->record, *y = b->record;

	for (; x && y; x = x->next, y = y->next)
		if (!same_fields(x->field, y->field, IDENTITY) || !same_fields(x->field, y->field, REQUEST) ||
		    !same_begin(x->field, y->field))
			return false;
	return !x && !y;
}

bool queue_tasks_agree(const struct queue_job *j)
{
	for (const struct queue_record *r = j->record; r; r = r->next)
		if (!same_fields(r->field, j->field, REQUEST) || !same_begin(r->field, j->field) ||
		    hold_of(r->field) != hold_of(j->field))
			return false;
	return true;
}

/* ---- groups: a disjoint-set forest with path halving ---- */

static struct queue_job *representative(struct queue_job *j)
{
	for (; j->group; j = j->group)
		if (j->group->group)
			j->group = j->group->group;
	return j;
}

void queue_link(struct queue_job *a, struct queue_job *b)
{
	a = representative(a);
	b = representative(b);
	if (a == b)
		return;
	a->group = b;
	if (!b->blocker)
		b->blocker = a->blocker;
}

void queue_block(struct queue *q, struct queue_job *j, const char *obstacle)
{
	if (!j->obstacle)
		j->obstacle = mu_arena_strdup(&q->arena, obstacle);
	if (!representative(j)->blocker)
		representative(j)->blocker = j;
}

const char *queue_obstacle(struct queue *q, struct queue_job *j)
{
	const struct queue_job *blocker = representative(j)->blocker;

	if (j->obstacle || !blocker)
		return j->obstacle;
	return mu_arena_printf(&q->arena, "dependencies link it to job %u (%s)", blocker->own_id,
			       blocker->obstacle);
}
