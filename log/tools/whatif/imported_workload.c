/* See imported_workload.h. */
#include "log/tools/whatif/imported_workload.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/credential.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"
#include "query/read/rows.h"

#define NEW(arena, Type, ...) ((Type *)mu_arena_dup((arena), &(Type)__VA_ARGS__, sizeof(Type)))

static int each_row(const Mu__Rows *rows, record_fn fn, void *arg, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	int code = 0;

	for (size_t i = 0; i < rows->n_row && !code; i++) {
		struct mu_view record = {rows->row[i].data, rows->row[i].len};
		struct mu_pb_field first; /* the job; its steps are not decoded */
		const Mu__JobRow *j = NULL;

		mu_arena_reset(&arena);
		if (mu_pb_next(&record, &first))
			j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, first.bytes.data,
						       first.bytes.len, &arena);
		if (j && j->spec && j->end_usec && (mu_job_state_ended(j->state) || j->state == JOB_RESIZING))
			code = fn(arg, j, err);
	}
	return code;
}

int imported_each_record(struct view *v, int64_t from_usec, int64_t to_usec, record_fn fn, void *arg,
			 struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena page = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf key = {0};
	const struct query_caller caller = {.operator= true };
	Mu__Query query = MU__QUERY__INIT;

	SCH_SET(&query, what, MU__WHAT__WHAT_ACCT);
	SCH_SET(&query, slim, true);
	SCH_SET(&query, duplicates, true);
	SCH_SET(&query, from_usec, from_usec);
	SCH_SET(&query, to_usec, to_usec);
	for (;;) {
		Mu__Rows rows = MU__ROWS__INIT;

		mu_arena_reset(&page);
		int code = query_rows(v, &query, &caller, &page, &rows, err);
		code = code ? code : each_row(&rows, fn, arg, err);
		if (code || !rows.has_next_key)
			return code;
		mu_buf_reset(&key);
		mu_buf_add(&key, rows.next_key.data, rows.next_key.len);
		query.has_after_key = 1;
		query.after_key = (ProtobufCBinaryData){key.len, key.data};
	}
}

struct item {
	struct sch_sim_job job;
	struct sch_whatif_job recorded;
};

struct reader {
	struct imported_workload *w;
	int64_t from_usec;
	struct mu_buf items;
	struct mu_map authors, uids; /* the same authors, by name and by UID */
};

/* The scheduler tells users apart by UID, but imported users whom the host does not know all have the same one. */
static uint32_t distinct_uid(const struct reader *r, uint32_t uid)
{
	for (uint32_t spare = INT32_MAX - (uint32_t)r->uids.count; mu_map_get_u64(&r->uids, uid); spare--)
		uid = spare;
	return uid;
}

static Mu__Author *author_of(struct reader *r, const Mu__JobRow *j)
{
	const char *name = j->user ? j->user : "";
	Mu__Author *a = mu_map_get_str(&r->authors, name);

	if (a)
		return a;
	a = NEW(&r->w->arena, Mu__Author, MU__AUTHOR__INIT);
	SCH_SET(a, uid, distinct_uid(r, j->uid));
	mu_map_put_u64(&r->uids, a->uid, a);
	SCH_SET(a, gid, j->gid);
	a->user = mu_arena_strdup(&r->w->arena, name);
	a->group = mu_arena_strdup(&r->w->arena, j->group);
	a->verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	mu_map_put_str(&r->authors, name, a);
	return a;
}

/* The type of the device NAME, if the job asked for one. */
static char *asked_type(const Mu__JobRow *j, const char *name, struct mu_arena *arena)
{
	const char *list = j->imported && j->imported->req_tres ? j->imported->req_tres : "";
	const char *at = strstr(list, mu_arena_printf(arena, "gres/%s:", name));

	if (!at)
		return NULL;
	at = strchr(at, ':') + 1;
	return mu_arena_printf(arena, "%.*s", (int)strcspn(at, "="), at);
}

static uint32_t ask_devices(Mu__JobSpec *spec, const Mu__JobRow *j, struct mu_arena *arena)
{
	struct mu_tres held = {0};

	for (size_t i = 0; i < j->n_alloc; i++)
		for (size_t g = 0; g < j->alloc[i]->n_gres; g++)
			mu_tres_add(&held, arena, j->alloc[i]->gres[g]->name, j->alloc[i]->gres[g]->count);
	spec->gres = mu_arena_alloc(arena, (held.count + 1) * sizeof *spec->gres);
	spec->gres_job = mu_arena_alloc(arena, (held.count + 1) * sizeof *spec->gres_job);
	for (const struct mu_tres_item *t = held.item; t < held.item + held.count; t++) {
		Mu__GresAsk *ask = NEW(arena, Mu__GresAsk, MU__GRES_ASK__INIT);
		bool even = t->count % j->n_alloc == 0;

		ask->name = (char *)t->name;
		ask->type = asked_type(j, t->name, arena);
		SCH_SET(ask, count, even ? t->count / j->n_alloc : t->count);
		if (even)
			spec->gres[spec->n_gres++] = ask;
		else
			spec->gres_job[spec->n_gres_job++] = ask;
	}
	return (uint32_t)mu_tres_get(&held, "gpu");
}

static Mu__JobSpec *spec_of(const Mu__JobRow *j, struct mu_arena *arena)
{
	Mu__JobSpec *spec = NEW(arena, Mu__JobSpec, MU__JOB_SPEC__INIT);
	uint32_t nodes = (uint32_t)j->n_alloc, cpus = j->cpus_total > nodes ? j->cpus_total : nodes;
	uint64_t mem_mib = 0;

	for (size_t i = 0; i < nodes; i++)
		mem_mib += j->alloc[i]->mem_mib;
	spec->account = mu_arena_strdup(arena, j->account);
	spec->qos = mu_arena_strdup(arena, j->qos);
	spec->features = mu_arena_strdup(arena, j->spec->features);
	spec->partition =
	    mu_arena_dup(arena, &(char *){mu_arena_strdup(arena, j->partition)}, sizeof(char *));
	spec->n_partition = j->partition != NULL;
	SCH_SET(spec, batch, true);
	SCH_SET(spec, nodes_min, nodes);
	SCH_SET(spec, nodes_max, nodes);
	SCH_SET(spec, ntasks, cpus);
	SCH_SET(spec, mem_node_mib, mem_mib / nodes);
	if (cpus % nodes == 0)
		SCH_SET(spec, ntasks_per_node, cpus / nodes);
	SCH_SET(spec, time_limit_sec, j->time_limit_sec);
	return spec;
}

static void describe(struct sch_whatif_job *d, const Mu__JobRow *j)
{
	d->id = j->id;
	d->array = j->array_job;
	d->task = j->array_task;
	d->submit_usec = j->submit_usec;
	d->limit_sec = j->time_limit_sec;
	d->cpus = j->cpus_total;
	d->nodes = (uint32_t)j->n_alloc;
	d->real = (struct sch_whatif_life){.start_usec = j->start_usec,
					   .last_usec = j->start_usec,
					   .end_usec = j->end_usec,
					   .ready_usec = j->eligible_usec > j->submit_usec ? j->eligible_usec
											   : j->submit_usec,
					   .starts = 1,
					   .state = j->state};
	if (d->real.ready_usec > j->start_usec)
		d->real.ready_usec = j->start_usec;
}

static int add_job(void *arg, const Mu__JobRow *j, struct mu_err *err)
{
	struct reader *r = arg;
	struct imported_workload *w = r->w;
	bool in_period = j->submit_usec >= r->from_usec;
	struct item item = {0};

	w->imported += in_period && j->imported;
	if (!j->start_usec || !j->n_alloc) {
		w->never_started += in_period;
		return 0;
	}
	int64_t done_usec = j->start_usec < r->from_usec ? r->from_usec - j->start_usec : 0;
	int64_t left_usec = j->end_usec - j->start_usec - j->suspended_usec - done_usec;
	Mu__JobSpec *spec = item.job.spec = spec_of(j, &w->arena);

	describe(&item.recorded, j);
	if (spec->time_limit_sec > done_usec / SCH_USEC)
		spec->time_limit_sec -= done_usec / SCH_USEC;
	item.job.author = author_of(r, j);
	item.job.submit_usec =
	    item.recorded.real.ready_usec > r->from_usec ? item.recorded.real.ready_usec : r->from_usec;
	item.job.run_usec = left_usec > 0 ? left_usec : 1;
	item.job.exit_code = j->state != JOB_COMPLETED;
	item.recorded.gpus = ask_devices(spec, j, &w->arena);
	item.recorded.user = item.job.author->user;
	item.recorded.account = spec->account ? spec->account : "";
	mu_buf_add(&r->items, &item, sizeof item);
	return 0;
}

static int compare_items(const void *a, const void *b, void *arg)
{
	const struct item *x = a, *y = b;
	int64_t from_usec = *(const int64_t *)arg;
	const int64_t keys[][2] = {
	    {x->job.submit_usec, y->job.submit_usec},
	    {x->recorded.real.start_usec >= from_usec, y->recorded.real.start_usec >= from_usec},
	    {x->recorded.id, y->recorded.id},
	    {x->recorded.real.start_usec, y->recorded.real.start_usec}};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (keys[i][0] != keys[i][1])
			return keys[i][0] < keys[i][1] ? -1 : 1;
	return 0;
}

int imported_workload_read(struct view *v, int64_t from_usec, int64_t to_usec, struct imported_workload *w,
			   struct mu_err *err)
{
	struct reader r = {.w = w, .from_usec = from_usec};
	int code = imported_each_record(v, from_usec, to_usec, add_job, &r, err);
	struct item *items = (struct item *)r.items.data;

	w->count = code ? 0 : (uint32_t)(r.items.len / sizeof *items);
	if (w->count)
		qsort_r(items, w->count, sizeof *items, compare_items, &from_usec);
	w->job = mu_arena_alloc(&w->arena, (w->count + 1) * sizeof *w->job);
	w->recorded = mu_arena_alloc(&w->arena, (w->count + 1) * sizeof *w->recorded);
	for (uint32_t i = 0; items && i < w->count; i++) {
		w->job[i] = items[i].job;
		w->recorded[i] = items[i].recorded;
	}
	mu_buf_free(&r.items);
	mu_map_clear(&r.authors);
	mu_map_clear(&r.uids);
	return code;
}

void imported_workload_done(struct imported_workload *w)
{
	mu_arena_free(&w->arena);
}
