/* log/ctld/commit/split.c: see split.h. */
#include "log/ctld/commit/split.h"

#include <string.h>
#include <sys/param.h>

#include "proto/base/map.h"
#include "proto/schema/event_type.h"
#include "proto/value/signals.h"
#include "sched/job_refusals.h"

enum {
	NONCE_BYTES = 16,
	NAME_BYTES = 12, /* of an ID in an event, without a list of tasks */
	EVENT_BYTES = 160 * 1024,
	TASK_LIST_BYTES = EVENT_BYTES / 4,
	REFUSALS_MAX = 100000 /* A reply must fit into a message between controllers. */
};

struct part {
	struct mu_event_jobs names;
	Mu__RequestId id;
	uint8_t nonce[NONCE_BYTES];
};

/* In the arena of its request. */
struct ctl_split {
	struct part *part;
	size_t count;
	size_t current;
	Mu__Event event;
};

static const struct ctl_req *under_way;

/* ---- dividing the names ---- */

/* Empty if REQUEST is not one for a list of jobs. */
static struct mu_event_jobs names_of(const Mu__Request *request)
{
	const Mu__Event *event = request->ask_case == MU__REQUEST__ASK_EVENT ? request->event->event : NULL;
	const Mu__JobSignal *kill = request->ask_case == MU__REQUEST__ASK_KILL ? request->kill->signal : NULL;

	if (kill)
		return (struct mu_event_jobs){kill->job, kill->some, kill->n_job, kill->n_some};
	if (event && sch_event_lists_jobs(event))
		return mu_event_jobs(event);
	return (struct mu_event_jobs){0};
}

static size_t name_bytes(const Mu__ArrayTasks *some)
{
	return NAME_BYTES + (some->tasks ? strlen(some->tasks) : 0);
}

/* Replaces each long list of tasks by several. */
static void divide_task_lists(struct mu_event_jobs *names, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};

	for (size_t i = 0; i < names->n_some; i++) {
		Mu__ArrayTasks *rest = names->some[i];
		size_t len = name_bytes(rest) - NAME_BYTES;
		const char *comma;

		while (len > TASK_LIST_BYTES && (comma = strchr(rest->tasks + TASK_LIST_BYTES, ','))) {
			Mu__ArrayTasks *head = mu_arena_dup(arena, rest, sizeof *rest);
			size_t head_len = (size_t)(comma - rest->tasks);

			head->tasks = mu_arena_printf(arena, "%.*s", (int)head_len, rest->tasks);
			mu_buf_add(&list, (const void *)&head, sizeof(void *));
			rest = mu_arena_dup(arena, rest, sizeof *rest);
			rest->tasks += head_len + 1;
			len -= head_len + 1;
		}
		mu_buf_add(&list, (const void *)&rest, sizeof(void *));
	}
	names->some = (Mu__ArrayTasks **)mu_arena_dup(arena, list.data, list.len);
	names->n_some = list.len / sizeof(void *);
}

/* Removes the names of one event from REST: at least one, and at most COUNT. */
static struct mu_event_jobs take_names(struct mu_event_jobs *rest, size_t count)
{
	struct mu_event_jobs taken = {rest->job, rest->some, MIN(rest->n_job, count), 0};
	size_t bytes = taken.n_job * NAME_BYTES;

	while (taken.n_some < rest->n_some && taken.n_job + taken.n_some < count && bytes < EVENT_BYTES)
		bytes += name_bytes(rest->some[taken.n_some++]);
	rest->n_job -= taken.n_job;
	rest->n_some -= taken.n_some;
	if (rest->n_job)
		rest->job += taken.n_job;
	if (rest->n_some)
		rest->some += taken.n_some;
	return taken;
}

static void derive_id(const Mu__RequestId *id, uint32_t events_after, struct part *part)
{
	memcpy(part->nonce, id->nonce.data, NONCE_BYTES);
	mu_put_be32(part->nonce, mu_get_be32(part->nonce) ^ events_after);
	part->id = *id;
	part->id.nonce.data = part->nonce;
}

/* The result depends only on the request, so every leader has the same. NULL: it fits into one event. */
static struct ctl_split *plan(struct ctl_req *req)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf parts = {0};
	const Mu__RequestId *id = req->request->id;
	struct mu_event_jobs rest = names_of(req->request);
	size_t total = rest.n_job + rest.n_some;
	bool fits = total <= MU_SIGNAL_IDS_MAX && req->raw.len <= EVENT_BYTES;

	if (!total || fits || !id || id->nonce.len != NONCE_BYTES)
		return NULL;
	divide_task_lists(&rest, &req->arena);
	total = rest.n_job + rest.n_some;
	/* Even shares: an event with a single name would be judged like a request for one job. */
	size_t share = howmany(total, howmany(total, MU_SIGNAL_IDS_MAX));
	while (rest.n_job + rest.n_some) {
		struct part part = {.names = take_names(&rest, share)};

		mu_buf_add(&parts, &part, sizeof part);
	}
	struct ctl_split split = {.part = mu_arena_dup(&req->arena, parts.data, parts.len),
				  .count = parts.len / sizeof(struct part)};
	for (size_t i = 0; i < split.count; i++)
		derive_id(id, (uint32_t)(split.count - 1 - i), &split.part[i]);
	return mu_arena_dup(&req->arena, &split, sizeof split);
}

size_t ctl_split_count(struct ctl_req *req)
{
	if (!req->split)
		req->split = plan(req);
	return req->split ? req->split->count : 1;
}

Mu__RequestId *ctl_split_id(struct ctl_req *req, size_t index)
{
	return req->split ? &req->split->part[index].id : req->request->id;
}

/* ---- logging the events ---- */

static bool is_logged(const struct ctl *c, const struct part *part)
{
	return sch_request_unfinished(c->st, &part->id, &(struct sch_progress){0}) ||
	       sch_request_answer(c->st, &part->id, &(struct sch_verdict){0});
}

static int admit_part(const struct ctl *c, struct ctl_split *split, size_t index, struct mu_err *err)
{
	split->event.request = &split->part[index].id;
	mu_event_set_jobs(&split->event, &split->part[index].names);
	return sch_admit(c->st, &split->event, err);
}

/* Whether CODE is about the jobs of one event. Applying the event finds the same, so it may be logged. */
static bool concerns_jobs(int code)
{
	return code == MU_EJOBID || code == MU_EPERM || code == MU_EHETPART;
}

/* Finds the first event that some job accepts. The user's share of unfinished work is judged only before the first. */
static int admit_all(const struct ctl *c, struct ctl_split *split, size_t *ret_first, struct mu_err *err)
{
	size_t first = split->count;
	bool begun = false;

	for (size_t i = 0; i < split->count; i++) {
		int code = admit_part(c, split, i, err);

		begun = begun || is_logged(c, &split->part[i]);
		if (code && !concerns_jobs(code) && !(begun && code == MU_EBUSY))
			return code;
		if (!code)
			first = MIN(first, i);
	}
	if (first == split->count)
		return admit_part(c, split, 0, err);
	*ret_first = first;
	return 0;
}

/* Makes the event number INDEX, and notes the jobs that will refuse it. */
static void select_part(const struct ctl *c, struct ctl_req *req, size_t index)
{
	struct ctl_split *split = req->split;
	Mu__JobVerdict **refusals = NULL;

	split->current = index;
	split->event.request = &split->part[index].id;
	mu_event_set_jobs(&split->event, &split->part[index].names);
	if (req->refusal_count >= REFUSALS_MAX)
		return;
	size_t count = sch_job_refusals(c->st, &split->event, &req->arena, &refusals);
	if (!count)
		return;
	Mu__JobVerdict **all =
	    (Mu__JobVerdict **)mu_arena_alloc(&req->arena, (req->refusal_count + count) * sizeof(void *));
	for (size_t i = 0; i < req->refusal_count; i++)
		all[i] = req->refusals[i];
	for (size_t i = 0; i < count; i++)
		all[req->refusal_count++] = refusals[i];
	req->refusals = all;
}

int ctl_split_begin(struct ctl *c, struct ctl_req *req, Mu__Event *event, struct mu_err *err)
{
	struct ctl_split *split = req->split;
	size_t first = 0;

	split->event = *event;
	int code = admit_all(c, split, &first, err);

	req->refusal_count = 0;
	for (size_t i = 0; !code && i <= first; i++)
		select_part(c, req, i);
	*event = split->event;
	if (!code)
		under_way = req;
	return code;
}

const Mu__Event *ctl_split_next(struct ctl *c, struct ctl_req *req)
{
	struct ctl_split *split = req->split;

	if (req != under_way)
		return NULL;
	if (req->code || !is_logged(c, &split->part[split->current]) || split->current + 1 == split->count) {
		under_way = NULL;
		return NULL;
	}
	Mu__JobSignal *signal =
	    split->event.kind_case == MU__EVENT__KIND_JOB_SIGNAL ? split->event.job_signal : NULL;
	if (signal && signal->flags & MU_SIGNAL_FIRST_PART)
		signal->flags ^= MU_SIGNAL_FIRST_PART | MU_SIGNAL_LATER_PART;
	select_part(c, req, split->current + 1);
	return &split->event;
}

bool ctl_split_is_under_way(void)
{
	return under_way != NULL;
}
