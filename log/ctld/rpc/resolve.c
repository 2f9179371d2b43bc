/* log/ctld/rpc/resolve.c: what the core needs of the past is put into the event before admission: how jobs ended that a
 * dependency names and that State has forgotten, or may forget before the event is folded.
 *
 * The core never reads history itself, whose disk may be slow: it notes which jobs it must know of, a reader fills them in, and the
 * request begins anew. */
#include "log/ctld/runtime/ctld.h"

#include <string.h>

#include "log/ctld/rpc/normalize.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/rpc/resolve.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/project.h"
#include "log/ctld/view/workers.h"
#include "proto/config/beside_slurm.h"
#include "proto/value/array.h"
#include "proto/value/depend.h"
#include "proto/schema/pb.h"
#include "proto/value/returned.h"
#include "proto/value/states.h"
#include "query/read/rows.h"

/* One round of ctl_resolve. */
struct resolver {
	struct ctl *c;
	struct ctl_req *req;
	Mu__Submitted *submitted;
	struct mu_map past; /* the request's struct ctl_past, by job ID */
	struct mu_map seen; /* the parents that have been looked at, by parent_key */
};

static Mu__ResolvedParent *add(struct resolver *r, uint32_t id, uint32_t state)
{
	Mu__ResolvedParent *parent = mu_arena_alloc(&r->req->arena, sizeof *parent);

	mu__resolved_parent__init(parent);
	parent->has_job = parent->has_state = 1;
	parent->job = id;
	parent->state = state;
	r->submitted->resolved[r->submitted->n_resolved++] = parent;
	return parent;
}

/* How a job ended. */
struct ending {
	uint32_t id, state;
	int32_t exit_code;
	uint64_t pos;
};

static struct ending ending_of(const Mu__JobRow *job)
{
	return (struct ending){job->id, job->state, job->exit_code, job->end_pos};
}

static void add_job(struct resolver *r, struct ending end)
{
	Mu__ResolvedParent *parent = add(r, end.id, end.state);

	parent->has_exit_code = parent->has_pos = 1;
	parent->exit_code = end.exit_code;
	parent->pos = end.pos;
}

static void add_task(struct resolver *r, const struct mu_depend *item, uint32_t state)
{
	Mu__ResolvedParent *parent = add(r, item->job, state);

	parent->has_task_index = 1;
	parent->task_index = item->task;
}

enum {
	PAST_WAIT_MSEC = 1000,	/* for the view to reach the State that asks */
	PAST_FRESH_MSEC = 1000, /* jobs stay in State for longer after their end, so that none is missed between the two */
	PAST_READS = 3		/* on a disk so slow that it is never fresh, the third answer must do */
};

/* Some tasks of an array. */
struct task_set {
	char *text;	   /* "1-4,7"; "" for none */
	struct mu_run *run; /* the same as ascending runs of indexes */
	size_t run_count;
};

/* What history says of job ID: noted by the core, filled in by a reader, in the request's arena. */
struct ctl_past {
	struct ctl_past *next;
	uint32_t id;
	bool asked; /* and not yet answered */
	bool here;  /* State has some of the array's tasks, and may let them go meanwhile */
	unsigned reads;
	int64_t asked_msec;
	int code;
	struct mu_err err;
	struct ending last;	      /* its ID is 0 if nothing is known */
	uint32_t slurm_id;	      /* if its last record is that of a return to Slurm */
	struct task_set done, failed; /* of an array: the tasks that ended so; otherwise without text */
};

/* A request on its way to a reader. */
struct look {
	struct ctl_req *req;
	uint64_t pos;
};

/* What history has of one job, or of an array's jobs. */
struct past {
	const Mu__JobRow **row;
	size_t count;
};

static int from_history(struct ctl *c, uint32_t id, struct past *ret, struct mu_arena *arena, struct mu_err *err)
{
	const struct query_caller caller = {.operator = true};
	Mu__Query query = MU__QUERY__INIT;
	struct mu_err why = {0};

	if (ctl_history_check(c, err))
		return MU_ENOTREADY;
	query.has_what = query.has_slim = query.slim = 1;
	query.what = MU__WHAT__WHAT_ACCT;
	query.job = &id;
	query.n_job = 1;
	ret->row = mu_arena_reserve(arena, CTL_RESOLVED_ROWS * sizeof ret->row[0]);
	for (;;) {
		Mu__Rows rows = MU__ROWS__INIT;

		int code = query_rows(c->view, &query, &caller, arena, &rows, &why);
		if (code == MU_EIO || code == MU_ECORRUPT)
			return mu_fail(err, code, "Cannot read the history of job %u: %s", id, why.text);
		if (code)
			return 0; /* Nothing is known: admission refuses it. */
		for (size_t i = 0; i < rows.n_row; i++) {
			const Mu__HistRow *row = (const Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, rows.row[i].data,
										    rows.row[i].len, arena);
			if (!row || !row->job || !mu_job_state_ended(row->job->state))
				continue;
			if (ret->count == CTL_RESOLVED_ROWS)
				return mu_fail(err, MU_EDEPENDENCY,
					       "Job %u has too many finished array tasks in the job history "
					       "to resolve the dependency",
					       id);
			ret->row[ret->count++] = row->job;
		}
		if (!rows.has_next_key)
			return 0;
		query.has_after_key = 1;
		query.after_key = rows.next_key;
	}
}

/* The tasks that ended so. */
static struct task_set tasks_that(const struct past *past, uint32_t id, bool well, struct mu_arena *arena)
{
	struct mu_bits bits = {0};
	struct mu_buf list = {0};
	struct mu_runs indexes = {0};

	mu_buf_str(&list, "");
	for (size_t i = 0; i < past->count; i++) {
		const Mu__JobRow *j = past->row[i];
		struct mu_tasks tasks;
		struct mu_runs runs = {0};

		if (j->array_job != id || (j->state == JOB_COMPLETED) != well)
			continue;
		if (j->has_array_task) {
			mu_bits_set(&bits, j->array_task);
		} else if (j->spec && j->spec->array && !mu_tasks_parse(j->spec->array, UINT32_MAX, &tasks, NULL)) {
			mu_runs_unpack(j->array_run, j->n_array_run, tasks.total, &runs);
			for (uint32_t n = mu_runs_next(&runs, 0); n != UINT32_MAX; n = mu_runs_next(&runs, n + 1))
				mu_bits_set(&bits, mu_tasks_index(&tasks, n));
			mu_runs_free(&runs);
			mu_tasks_free(&tasks);
		}
	}
	if (mu_bits_next(&bits, 0) != UINT32_MAX)
		mu_array_print(&bits, 0, &list);
	for (uint32_t n = mu_bits_next(&bits, 0); n != UINT32_MAX; n = mu_bits_next(&bits, n + 1))
		mu_runs_add(&indexes, n, n + 1);
	struct task_set set = {mu_arena_strdup(arena, (const char *)list.data),
			       mu_arena_dup(arena, indexes.v, indexes.count * sizeof indexes.v[0]), indexes.count};
	mu_runs_free(&indexes);
	mu_buf_free(&list);
	mu_bits_free(&bits);
	return set;
}

static bool lists(const struct task_set *set, uint32_t task)
{
	return mu_runs_has(&(struct mu_runs){.v = set->run, .count = (uint32_t)set->run_count}, task);
}

/* The rows are read into SCRATCH, and only their summary is kept in ARENA. */
static void read_past(struct ctl *c, struct ctl_past *p, struct mu_arena *scratch, struct mu_arena *arena)
{
	struct past past = {0};
	bool array = false;

	p->code = from_history(c, p->id, &past, scratch, &p->err);
	if (p->code || !past.count)
		return;
	p->last = ending_of(past.row[past.count - 1]);
	for (size_t i = 0; i < past.count; i++)
		if (past.row[i]->end_pos >= p->last.pos && mu_job_returned_as(past.row[i]))
			p->slurm_id = mu_job_returned_as(past.row[i]);
	for (size_t i = 0; i < past.count; i++)
		array = array || past.row[i]->array_job == p->id;
	if (array) {
		p->done = tasks_that(&past, p->id, true, arena);
		p->failed = tasks_that(&past, p->id, false, arena);
	}
}

static void looked(struct ctl *c, void *arg)
{
	struct look *l = arg;

	for (struct ctl_past *p = l->req->past; p; p = p->next)
		p->asked = false;
	ctl_req_dispatch(c, l->req);
}

/* On a reader thread; the core does not touch the request meanwhile. */
static void look(struct ctl *c, void *arg)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	struct look *l = arg;

	(void)ctl_project_wait(c, l->pos, PAST_WAIT_MSEC);
	int64_t began_usec = ctl_mono_usec();
	for (struct ctl_past *p = l->req->past; p; p = p->next) {
		if (p->asked)
			read_past(c, p, &scratch, &l->req->arena);
		mu_arena_reset(&scratch);
	}
	/* Nodes need these threads too. */
	ctl_pacing_add_time(l->req, ctl_mono_usec() - began_usec);
	ctl_post(c, looked, l);
}

/* What was read of job ID; asked, and empty, where it was not yet or too long ago. NULL: too many others were. */
static struct ctl_past *past_of(struct resolver *r, uint32_t id, bool here)
{
	struct ctl_past *p = mu_map_get_u64(&r->past, id);
	int64_t now = ctl_mono_msec();

	if (p && (p->asked || !p->here || p->reads == PAST_READS || now - p->asked_msec <= PAST_FRESH_MSEC))
		return p;
	if (!p && r->past.count == MU_DEPENDS_MAX)
		return NULL;
	unsigned reads = p ? p->reads : 0;
	struct ctl_past *next = p ? p->next : r->req->past;
	if (!p)
		r->req->past = p = mu_arena_alloc(&r->req->arena, sizeof *p);
	*p = (struct ctl_past){
		.next = next, .id = id, .asked = true, .here = here, .reads = reads + 1, .asked_msec = now};
	mu_map_put_u64(&r->past, id, p);
	return p;
}

/* One list cannot have more. */
static int too_many(struct mu_err *err)
{
	return mu_fail(err, MU_EDEPENDENCY,
		       "The components of a heterogeneous job may together depend on at most %d jobs that have ended",
		       MU_DEPENDS_MAX);
}

static int has_returned(uint32_t id, uint32_t slurm_id, struct mu_err *err)
{
	return mu_fail(err, MU_EDEPENDENCY, "%s: job %u has returned to Slurm as job %u; log in again, and wait for that",
		       mu_strerror(MU_EDEPENDENCY), id, slurm_id);
}

/* ITEM is about an array that State has in part or not at all, or about a job that it has not. */
static int ask_history(struct resolver *r, const struct mu_depend *item, bool here, struct mu_err *err)
{
	struct ctl_past *p = past_of(r, item->job, here);

	if (!p)
		return too_many(err);
	if (p->code)
		return mu_fail(err, p->code, "%s", p->err.text);
	if (p->asked || !p->last.id)
		return 0;
	if (p->slurm_id && !here && !r->submitted->moved)
		return has_returned(item->job, p->slurm_id, err);
	if (!p->done.text) {
		if (!item->has_task)
			add_job(r, p->last);
		return 0;
	}
	if (!item->has_task) {
		Mu__ResolvedParent *parent = add(r, item->job, p->failed.run_count ? JOB_FAILED : JOB_COMPLETED);
		if (here || p->failed.run_count) { /* Each task by itself, where they differ. */
			parent->done = p->done.text;
			parent->failed = p->failed.text;
		}
	} else if (lists(&p->done, item->task)) {
		add_task(r, item, JOB_COMPLETED);
	} else if (lists(&p->failed, item->task)) {
		add_task(r, item, JOB_FAILED);
	}
	return 0;
}

static uint64_t parent_key(const struct mu_depend *item)
{
	return (uint64_t)item->job << 32 | (item->has_task ? item->task : UINT32_MAX);
}

static int resolve_item(struct resolver *r, const struct mu_depend *item, struct mu_err *err)
{
	const struct sch_state *st = r->c->st;
	struct sch_array_counts array;
	bool here = item->job && sch_array_counts(st, item->job, &array);
	const Mu__JobRow *record = item->job ? sch_job_summary(st, item->job) : NULL;

	if (record && mu_job_returned_as(record))
		return has_returned(item->job, mu_job_returned_as(record), err);
	if (!item->job || (here && !item->has_task && item->kind != MU_DEPEND_AFTERCORR))
		return 0; /* State itself knows of the whole array. */
	if (mu_map_put_u64(&r->seen, parent_key(item), r))
		return 0;
	const Mu__JobRow *job = item->has_task ? sch_task(st, item->job, item->task) : sch_job_summary(st, item->job);
	bool in_state = job && (item->has_task || !here);

	if (in_state && !mu_job_state_ended(job->state))
		return 0;
	/* An imported record may be that of an earlier run, or of some tasks, so it is no answer either. */
	if (!in_state && !here && !r->submitted->moved && mu_conf_is_slurm_job_id(sch_config(st), item->job))
		return mu_fail(err, MU_EDEPENDENCY, "%s: %u is the ID of a job in Slurm, for which a job in Muster cannot wait",
			       mu_strerror(MU_EDEPENDENCY), item->job);
	if (r->submitted->n_resolved == MU_DEPENDS_MAX)
		return too_many(err);
	if (!in_state)
		return ask_history(r, item, here, err);
	if (item->has_task)
		add_task(r, item, job->state);
	else
		add_job(r, ending_of(job));
	return 0;
}

static int resolve_list(struct resolver *r, const char *text, struct mu_err *err)
{
	struct mu_arena *arena = &r->req->arena;
	struct mu_depends d = {0};

	if (!text || !*text)
		return 0;
	int code = mu_depends_parse(text, arena, &d, err);

	if (!r->submitted->n_resolved)
		r->submitted->resolved = mu_arena_reserve(arena, MU_DEPENDS_MAX * sizeof r->submitted->resolved[0]);
	for (size_t i = 0; i < d.count && !code; i++)
		code = resolve_item(r, &d.item[i], err);
	return code;
}

/* The components of a heterogeneous job may depend on the same jobs, and on others. */
int ctl_resolve(struct ctl *c, struct ctl_req *req, Mu__Submitted *submitted, struct mu_err *err)
{
	struct resolver r = {.c = c, .req = req, .submitted = submitted};
	int code = 0;
	bool asked = false;

	for (size_t i = 0; i <= submitted->n_component; i++) /* An update has no key. */
		ctl_normalize(i ? submitted->component[i - 1] : submitted->spec, !submitted->has_job_key, &req->arena);
	submitted->n_resolved = 0;
	for (struct ctl_past *p = req->past; p; p = p->next)
		mu_map_put_u64(&r.past, p->id, p);
	for (size_t i = 0; i <= submitted->n_component && !code; i++)
		code = resolve_list(&r, (i ? submitted->component[i - 1] : submitted->spec)->dependency, err);
	mu_map_clear(&r.past);
	mu_map_clear(&r.seen);
	for (const struct ctl_past *p = req->past; p && !asked; p = p->next)
		asked = p->asked;
	if (code || !asked)
		return code;
	if (ctl_read_full(c))
		return mu_fail(err, MU_EBUSY, "The controller has too many queries waiting; try again");
	struct look *l = mu_arena_alloc(&req->arena, sizeof *l);
	*l = (struct look){req, sch_pos(c->st)};
	ctl_read_task(c, look, l);
	return CTL_LATER;
}
