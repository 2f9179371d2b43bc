/* tests/sched/harness.c: see harness.h. */
#include "tests/sched/harness.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/bits.h"
#include "proto/base/map.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "sched/explain/copy.h"
#include "sched/forecast.h"
#include "sched/policy/quota_ledger.h"
#include "sched/select/timeline_update.h"
#include "sched/outcome.h"
#include "sched/state/plan.h"

bool h_fail(struct harness *h, const char *format, ...)
{
	va_list args;
	if (h->failure[0])
		return false;
	va_start(args, format);
	vsnprintf(h->failure, sizeof(h->failure), format, args);
	va_end(args);
	return false;
}

void h_open(struct harness *h, bool check)
{
	memset(h, 0, sizeof(*h));
	h->st = sch_state_new();
	h->now_usec = INT64_C(1790000000) * 1000000;
	h->check = check;
	h->changes.keep_rows = check;
	h->budget = 1000000;
}

void h_close(struct harness *h)
{
	for (size_t i = 0; i < h->count; i++)
		free(h->event[i].bytes);
	free(h->event);
	mu_map_clear(&h->most_sharing);
	sch_changes_free(&h->changes);
	h->st = sch_state_free(h->st);
}

/* ---- rows against each other ---- */

struct usage {
	struct harness *h;
	struct mu_map nodes; /* name -> struct on_node */
	bool partial;	     /* NODES has only some nodes */
};
enum { CPUS_SEEN = 64 };
enum { GPUS_SEEN = 16 };
struct on_node {
	struct mu_bits overlapped; /* the CPUs of jobs that were resumed beside others */
	struct mu_bits cpu;
	uint32_t times[CPUS_SEEN]; /* by CPU: how many jobs that share have it */
	char share[CPUS_SEEN][64]; /* and of which partition they are */
	struct mu_map gres;	   /* "name index" */
	char gpu_way[GPUS_SEEN][8];
	uint32_t gpu_used[GPUS_SEEN];
	uint64_t mem;
	uint32_t cpus;
	uint32_t test, test_cpus; /* the node test that holds it */
	bool test_runs, is_tested; /* IS_TESTED: it is not the partner */
};

/* A GPU is held whole, or as shards, or as MPS units, and then by no more than it has. */
static void use_gpu(struct usage *u, struct on_node *n, const char *node, const char *name, const Mu__GpuShare *share)
{
	if (share->gpu >= GPUS_SEEN)
		return;
	char *way = n->gpu_way[share->gpu];
	n->gpu_used[share->gpu] += share->count;
	if ((*way && strcmp(way, name) != 0) || n->gpu_used[share->gpu] > share->total)
		h_fail(u->h, "GPU %u of %s is double-booked: %s beside %s", share->gpu, node, name, way);
	snprintf(way, sizeof(n->gpu_way[0]), "%s", name);
}

static void use_gres(struct usage *u, struct on_node *n, const Mu__AllocNode *a, uint32_t job)
{
	char key[128];
	for (size_t g = 0; g < a->n_gres; g++) {
		const Mu__GresGot *got = a->gres[g];
		for (size_t i = 0; i < got->n_share; i++)
			use_gpu(u, n, a->node, got->name, got->share[i]);
		for (size_t i = 0; i < got->n_index && strcmp(got->name, "gpu") == 0; i++)
			use_gpu(u, n, a->node, "gpu", &(Mu__GpuShare){.gpu = got->index[i], .count = 1, .total = 1});
	}
	for (size_t g = 0; g < a->n_gres; g++)
		for (size_t i = 0; i < a->gres[g]->n_index; i++) {
			snprintf(key, sizeof(key), "%s %u", a->gres[g]->name, a->gres[g]->index[i]);
			if (mu_map_put_str(&n->gres, key, n))
				h_fail(u->h, "%s %s is given twice (job %u)", a->node, key, job);
		}
}

/* Never more of one partition than it lets, and never beside a job that has its CPUs alone. */
static void use_shared(struct usage *u, struct on_node *n, const Mu__AllocNode *a, uint32_t job,
		       const struct mu_bits *cpu)
{
	uintptr_t most = (uintptr_t)mu_map_get_str(&u->h->most_sharing, a->share);
	for (uint32_t b = mu_bits_next(cpu, 0); b != UINT32_MAX; b = mu_bits_next(cpu, b + 1)) {
		bool mine = b < CPUS_SEEN && n->times[b] && strcmp(n->share[b], a->share) == 0;
		if (b >= CPUS_SEEN || (mu_bits_test(&n->cpu, b) && (!mine || n->times[b] >= most))) {
			h_fail(u->h, "CPU %u of %s is shared by too many, or with a stranger (job %u, %s)", b,
			       a->node, job, a->cpu_list);
			return;
		}
		n->cpus += !n->times[b]++;
		snprintf(n->share[b], sizeof(n->share[b]), "%s", a->share);
	}
	mu_bits_or(&n->cpu, cpu);
}

static void use_alloc(struct usage *u, const Mu__AllocNode *a, uint32_t job)
{
	struct mu_bits cpu = {0};
	if (a->released)
		return;
	struct on_node *n = mu_map_get_str(&u->nodes, a->node);
	if (!n) {
		if (!u->partial)
			h_fail(u->h, "job %u holds something on %s, which is no node", job, a->node);
		return;
	}
	if (mu_bits_parse(&cpu, a->cpu_list ? a->cpu_list : "", 65535))
		h_fail(u->h, "job %u: CPU list %s", job, a->cpu_list);
	if (!a->parked && a->share && *a->share) {
		use_shared(u, n, a, job, &cpu);
	} else if (!a->parked) { /* A suspended job leaves its CPUs to others. */
		if (mu_bits_intersects(&cpu, &n->cpu))
			h_fail(u->h, "a CPU of %s is given twice (job %u, %s)", a->node, job, a->cpu_list);
		mu_bits_or(&n->cpu, &cpu);
		n->cpus += mu_bits_count(&cpu);
	}
	if (a->overlaps)
		mu_bits_or(&n->overlapped, &cpu);
	n->mem += a->mem_mib;
	use_gres(u, n, a, job);
	mu_bits_free(&cpu);
}

/* A test holds its nodes apart from the jobs, which may take them at any time. */
static void use_for_test(struct usage *u, const Mu__JobRow *test, size_t i)
{
	const Mu__AllocNode *a = test->alloc[i];
	struct on_node *n = mu_map_get_str(&u->nodes, a->node);
	MU_CLEANUP(mu_bits_free) struct mu_bits cpu = {0};
	if (!a->released && !n && !u->partial)
		h_fail(u->h, "test %u holds %s, which is no node", test->id, a->node);
	if (a->released || !n)
		return;
	if (n->test)
		h_fail(u->h, "tests %u and %u both hold %s", n->test, test->id, a->node);
	if (mu_bits_parse(&cpu, a->cpu_list ? a->cpu_list : "", 65535) || !mu_bits_count(&cpu))
		h_fail(u->h, "test %u: CPU list %s", test->id, a->cpu_list);
	n->test = test->id;
	n->test_cpus = mu_bits_count(&cpu);
	n->test_runs = test->state == JOB_RUNNING;
	n->is_tested = i == 0;
}

static void check_test(struct usage *u, const struct on_node *n, const Mu__NodeRow *r)
{
	const struct sch_job *known = sch__node(u->h->st, r->name)->test.job;
	if (n->test != (known ? known->id : 0))
		h_fail(u->h, "%s says that test %u holds it, the jobs say %u", r->name, known ? known->id : 0, n->test);
	if (!n->test_runs)
		return;
	if (n->cpus || n->mem)
		h_fail(u->h, "test %u goes on although a job has %s", n->test, r->name);
	if (n->test_cpus > r->cpus)
		h_fail(u->h, "test %u has %u CPUs of the %u of %s", n->test, n->test_cpus, r->cpus, r->name);
	if (n->is_tested && (!r->repair || r->repair->job != n->test))
		h_fail(u->h, "test %u runs, but %s does not wait for its result", n->test, r->name);
}

static int add_node(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct usage *u = arg;
	char name[256];
	snprintf(name, sizeof(name), "%.*s", key->len, key->bytes);
	mu_map_put_str(&u->nodes, name, calloc(1, sizeof(struct on_node)));
	return 0;
}

static int add_part(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct usage *u = arg;
	struct mu_arena arena = {0};
	Mu__PartitionRow *p =
	    (Mu__PartitionRow *)mu_pb_unpack(&mu__partition_row__descriptor, row, len, &arena);
	const char *over = p && p->conf ? p->conf->oversubscribe : NULL, *n = over ? strchr(over, ':') : NULL;
	uintptr_t most = n ? strtoul(n + 1, NULL, 10) : 0;
	if (n && most > (uintptr_t)mu_map_get_str(&u->h->most_sharing, p->conf->name))
		mu_map_put_str(&u->h->most_sharing, p->conf->name, (void *)most);
	mu_arena_free(&arena);
	return 0;
}

static int add_job(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct usage *u = arg;
	struct mu_arena arena = {0};
	Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row, len, &arena);
	if (!j) {
		h_fail(u->h, "a job row does not decode");
		return 1;
	}
	for (size_t i = 0; i < j->n_alloc; i++)
		if (j->alloc[i]->parked && !j->alloc[i]->overlaps && !j->alloc[i]->released && j->state == JOB_RUNNING)
			h_fail(u->h, "job %u runs without its CPUs", j->id);
	if ((j->state == JOB_RUNNING || j->state == JOB_SUSPENDED) && !j->n_alloc)
		h_fail(u->h, "job %u runs nowhere", j->id);
	for (size_t i = 0; i < j->n_alloc; i++)
		if (j->is_node_test)
			use_for_test(u, j, i);
		else
			use_alloc(u, j->alloc[i], j->id);
	for (size_t i = 0; i < j->n_left; i++)
		use_alloc(u, j->left[i], j->id);
	if (mu_job_state_ended(j->state) && j->state != JOB_REQUEUED && !j->end_usec)
		h_fail(u->h, "job %u ended at no time", j->id);
	mu_arena_free(&arena);
	return 0;
}

static int check_node(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct usage *u = arg;
	struct mu_arena arena = {0};
	Mu__NodeRow *r = (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row, len, &arena);
	struct on_node *n = r ? mu_map_get_str(&u->nodes, r->name) : NULL;
	if (n) {
		mu_bits_andnot(&n->overlapped, &n->cpu);
		n->cpus += mu_bits_count(&n->overlapped);
		mu_bits_free(&n->overlapped);
		check_test(u, n, r);
	}
	if (!n)
		h_fail(u->h, "a node row does not decode");
	else if (n->cpus != r->alloc_cpus || n->mem != r->alloc_mem_mib || n->cpus > r->cpus)
		h_fail(u->h, "%s says %u CPUs and %llu MiB are held, its jobs say %u and %llu", r->name,
		       r->alloc_cpus, (unsigned long long)r->alloc_mem_mib, n->cpus,
		       (unsigned long long)n->mem);
	mu_arena_free(&arena);
	return 0;
}

static void free_usage(struct usage *u)
{
	const uint8_t *key = NULL;
	size_t len = 0;
	for (struct on_node *n = mu_map_seek(&u->nodes, NULL, 0, 0, &key, &len); n;
	     n = mu_map_seek(&u->nodes, key, len, 1, &key, &len)) {
		mu_bits_free(&n->cpu);
		mu_bits_free(&n->overlapped);
		mu_map_clear(&n->gres);
		free(n);
	}
	mu_map_clear(&u->nodes);
}

static void check_usage(struct harness *h)
{
	struct usage u = {.h = h};
	sch_rows(h->st, SCH_ROW_NODE, add_node, &u);
	sch_rows(h->st, SCH_ROW_PARTITION, add_part, &u);
	sch_rows(h->st, SCH_ROW_JOB, add_job, &u);
	sch_rows(h->st, SCH_ROW_NODE, check_node, &u);
	free_usage(&u);
}

static void visit_row(struct usage *u, const struct sch_key *key, sch_row_sink sink)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf row = {0};
	if (sch_row_pack(u->h->st, key, &row) == 0)
		sink(u, key, row.data, row.len);
}

/* The same for the nodes that the last entry changed, and the jobs that they list. */
static void check_changed_usage(struct harness *h)
{
	struct usage u = {.h = h, .partial = true};
	MU_CLEANUP(mu_map_clear) struct mu_map jobs = {0};
	for (size_t i = 0; i < h->changes.count; i++) {
		const struct sch_key *key = &h->changes.v[i].key;
		char name[SCH_KEY_MAX + 1];
		if (key->kind != SCH_ROW_NODE || h->changes.v[i].gone)
			continue;
		add_node(&u, key, NULL, 0);
		snprintf(name, sizeof(name), "%.*s", key->len, key->bytes);
		const Mu__NodeRow *node = sch_node(h->st, name);
		for (size_t k = 0; k < node->n_job; k++)
			mu_map_put_u64(&jobs, node->job[k], &jobs);
		const struct sch_job *test = sch__node(h->st, name)->test.job;
		if (test)
			mu_map_put_u64(&jobs, test->id, &jobs);
	}
	if (jobs.count)
		sch_rows(h->st, SCH_ROW_PARTITION, add_part, &u);
	for (uint64_t id = 0; mu_map_next_u64(&jobs, id, &id); id++) {
		struct sch_key key = {.kind = SCH_ROW_JOB, .len = 4};
		mu_put_be32(key.bytes, (uint32_t)id);
		visit_row(&u, &key, add_job);
	}
	for (size_t i = 0; i < h->changes.count; i++)
		if (h->changes.v[i].key.kind == SCH_ROW_NODE)
			visit_row(&u, &h->changes.v[i].key, check_node);
	free_usage(&u);
}

/* ---- State against its copy ---- */

static int load_one(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct mu_err err = {0};
	int rc = sch_load_row(arg, key->kind, row, len, &err);
	if (rc)
		fprintf(stderr, "load: %s\n", err.text);
	return rc;
}

struct sch_state *h_copy(const struct sch_state *st, struct mu_err *err)
{
	struct sch_state *copy = sch_state_new();
	if (sch_rows(st, 0, load_one, copy) || sch_load_done(copy, err))
		return sch_state_free(copy);
	return copy;
}

static bool decide_bytes(const struct sch_state *st, uint32_t budget, struct mu_buf *out)
{
	struct mu_arena arena = {0};
	Mu__Event *e = NULL;
	sch_decide(st, budget, &arena, &e);
	if (e)
		mu_pb_pack(&e->base, out);
	mu_arena_free(&arena);
	return e != NULL;
}

/* A slice of a pass that comes to nothing has only its place to hand on; plans move with the clock and are
 * renewed when a pass has another cause. */
static int count_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	++*(size_t *)arg;
	return 0;
}

/* Whether a job has to leave room in a quota to one ahead depends on the clock, which is no cause for a cycle. */
static bool changes_reason(const struct sch_state *st, const Mu__Decided *d)
{
	for (size_t i = 0; i < d->n_reason; i++)
		if (!sch__is_quota_reason(sch__job(st, d->reason[i]->job)->reason))
			return true;
	return false;
}

static bool says_something(const struct sch_state *st, const struct mu_buf *b)
{
	size_t reservations = 0;
	sch_rows(st, SCH_ROW_RESERVATION, count_row, &reservations);
	struct mu_arena arena = {0};
	const Mu__Event *e =
	    b->len ? (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, b->data, b->len, &arena) : NULL;
	const Mu__Decided *d = e ? e->decided : NULL;
	/* As a reservation comes nearer, other words fit the same waiting: no cause for a pass. */
	bool yes = d && (d->n_start || d->n_preempt || d->n_resume || (changes_reason(st, d) && !reservations) ||
			 d->n_stop || d->n_lost);
	mu_arena_free(&arena);
	return yes;
}

static bool same_end(const struct sch_node *n, const struct sch_line_end *a, const struct sch_line_end *b)
{
	const struct sch_use *x = &a->use, *y = &b->use;
	if (!x->gres != !y->gres || !x->load != !y->load || !a->part != !b->part)
		return false;
	return a->at_usec == b->at_usec && a->job->id == b->job->id && a->out == b->out &&
	       (!a->part || a->part->order == b->part->order) && x->cpus == y->cpus && x->cores == y->cores &&
	       x->mem_mib == y->mem_mib && x->exclusive == y->exclusive && sch__same(x->share, y->share) &&
	       (!x->gres || memcmp(x->gres, y->gres, n->row->n_gres * sizeof(*x->gres)) == 0) &&
	       (!x->load || memcmp(x->load, y->load, n->sharing->gpu_count * sizeof(*x->load)) == 0);
}

/* A missed update shows here even if no decision depends on it yet. */
static void check_timeline_cache(struct harness *h, const struct sch_state *copy)
{
	const struct sch_timeline_cache *kept = sch__timeline_update(h->st), *fresh = sch__timeline_update(copy);
	for (uint32_t r = 0; r < copy->node_count; r++) {
		const struct sch_line_end *a = kept->first[r], *b = fresh->first[r];
		for (; a && b && same_end(copy->by_rank[r], a, b); a = a->next)
			b = b->next;
		if (a || b || memcmp(&kept->gpus[r], &fresh->gpus[r], sizeof(kept->gpus[r])) != 0)
			h_fail(h, "the cached ends of %s are out of date", copy->by_rank[r]->row->name);
	}
}

static void check_copy(struct harness *h)
{
	struct mu_err err = {0};
	struct mu_hash a, b;
	struct mu_buf x = {0}, y = {0}, z = {0};
	struct sch_state *copy = h_copy(h->st, &err);
	if (!copy) {
		h_fail(h, "the State does not load from its rows: %s", err.text);
		return;
	}
	sch_digest(h->st, &a);
	sch_digest(copy, &b);
	if (memcmp(&a, &b, sizeof(a)) != 0)
		h_fail(h, "the copy made from rows has another digest");
	decide_bytes(h->st, h->budget, &x);
	decide_bytes(h->st, h->budget, &y);
	decide_bytes(copy, h->budget, &z);
	check_timeline_cache(h, copy);
	if (x.len != y.len || (x.len && memcmp(x.data, y.data, x.len) != 0))
		h_fail(h, "decide gives other bytes the second time");
	if (x.len != z.len || (x.len && memcmp(x.data, z.data, x.len) != 0))
		h_fail(h, "decide gives other bytes over the copy (%zu, %zu)", x.len, z.len);
	if (sch_due_usec(h->st) != sch_due_usec(copy))
		h_fail(h, "the copy is due at %lld, the State at %lld", (long long)sch_due_usec(copy),
		       (long long)sch_due_usec(h->st));
	if (says_something(h->st, &x) && !sch_wants_decide(h->st))
		h_fail(h, "decide has something to say that sch_wants_decide does not know of");
	mu_buf_free(&x);
	mu_buf_free(&y);
	mu_buf_free(&z);
	sch_state_free(copy);
}

/* ---- a start within a reservation's time is of that reservation ---- */

struct guard {
	struct harness *h;
	const Mu__JobRow *job;
	struct mu_arena *arena;
};

static bool shares_node(struct guard *g, const Mu__ReservationRow *r)
{
	char **names;
	size_t count;
	if (r->n_cores) { /* Only the CPUs that are kept. */
		for (size_t i = 0; i < r->n_cores; i++)
			for (size_t k = 0; k < g->job->n_alloc; k++) {
				struct mu_bits a = {0}, b = {0};
				bool same = strcmp(g->job->alloc[k]->node, r->cores[i]->node) == 0 &&
					    mu_bits_parse(&a, g->job->alloc[k]->cpu_list, 65535) == 0 &&
					    mu_bits_parse(&b, r->cores[i]->cpu_list, 65535) == 0 &&
					    mu_bits_intersects(&a, &b);
				mu_bits_free(&a);
				mu_bits_free(&b);
				if (same)
					return true;
			}
		return false;
	}
	if (!r->nodes || mu_hostlist_expand(r->nodes, 10000, g->arena, &names, &count, NULL))
		return false;
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < g->job->n_alloc; k++)
			if (strcmp(names[i], g->job->alloc[k]->node) == 0)
				return true;
	return false;
}

static int one_reservation(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct guard *g = arg;
	const Mu__JobRow *j = g->job;
	Mu__ReservationRow *r =
	    (Mu__ReservationRow *)mu_pb_unpack(&mu__reservation_row__descriptor, row, len, g->arena);
	bool own = j->reservation && strcmp(j->reservation, r->name) == 0;
	int64_t end = j->start_usec + (j->time_limit_sec < 0 ? sch__length(-1) : j->time_limit_sec * 1000000);
	int64_t from = r->start_usec;
	if (j->resv_end_usec && j->resv_end_usec < end)
		end = j->resv_end_usec;
	if (r->flags & RESV_FLAG_TIME_FLOAT)
		from = j->start_usec + r->float_usec;
	if (!own && !j->reservation && end > from && j->start_usec < r->end_usec && shares_node(g, r))
		h_fail(g->h, "job %u started on nodes of reservation %s without being of it", j->id, r->name);
	if (own && !(r->flags & RESV_FLAG_FLEX) && !r->active)
		h_fail(g->h, "job %u started in reservation %s before its time", j->id, r->name);
	return 0;
}

/* All components of a job start in one entry, and have their planned start in common. */
static void check_components(struct harness *h, const Mu__JobRow *j)
{
	if (!j || !j->het_job)
		return;
	uint64_t start = j->start_pos;
	int64_t plan = j->plan_start_usec;
	uint32_t state = j->state;
	for (uint32_t k = 0; k < j->het_count; k++) {
		const Mu__JobRow *m = sch_job(h->st, j->het_job + k);
		if (!m && !mu_job_state_ended(state))
			h_fail(h, "component %u of job %u has left State before it ended", k, j->het_job);
		if (!m)
			continue;
		if (state == JOB_RUNNING && (m->state == JOB_PENDING || m->start_pos != start))
			h_fail(h, "component %u of job %u did not start with the others", k, j->het_job);
		if (state == JOB_PENDING && m->state == JOB_PENDING && m->plan_start_usec != plan)
			h_fail(h, "component %u of job %u is planned for another moment", k, j->het_job);
		if (state == JOB_PENDING && m->state == JOB_RUNNING)
			h_fail(h, "component %u of job %u runs and another waits", k, j->het_job);
	}
}

/* What evolve kept of each changed row is the row. */
static void check_kept(struct harness *h)
{
	struct mu_buf kept = {0}, row = {0};
	for (size_t i = 0; i < h->changes.count; i++) {
		if (h->changes.v[i].gone)
			continue;
		mu_buf_reset(&kept);
		mu_buf_reset(&row);
		sch_row_pack(h->st, &h->changes.v[i].key, &row);
		if (sch_changes_row(h->st, &h->changes, i, &kept) || kept.len != row.len ||
		    memcmp(kept.data, row.data, row.len) != 0)
			h_fail(h, "a changed row of kind %u is not what evolve kept of it",
			       h->changes.v[i].key.kind);
	}
	mu_buf_free(&kept);
	mu_buf_free(&row);
}

static void check_starts(struct harness *h)
{
	struct mu_arena arena = {0};
	struct mu_buf buf = {0};
	for (size_t i = 0; i < h->changes.count; i++) {
		const struct sch_key *key = &h->changes.v[i].key;
		if (key->kind != SCH_ROW_JOB || h->changes.v[i].gone)
			continue;
		mu_buf_reset(&buf);
		sch_row_pack(h->st, key, &buf);
		Mu__JobRow *j =
		    (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, buf.data, buf.len, &arena);
		check_components(h, j);
		struct guard g = {h, j, &arena};
		if (j && j->state == JOB_RUNNING && j->start_pos == sch_pos(h->st))
			sch_rows(h->st, SCH_ROW_RESERVATION, one_reservation, &g);
	}
	mu_buf_free(&buf);
	mu_arena_free(&arena);
}

bool h_invariants(struct harness *h)
{
	struct mu_hash kept, walked;
	sch_digest(h->st, &kept);
	sch_digest_walk(h->st, &walked);
	if (memcmp(&kept, &walked, sizeof(kept)) != 0)
		h_fail(h, "the digest kept is not the digest walked");
	check_kept(h);
	check_starts(h);
	if (h->every > 1 && h->count % h->every)
		return !h->failure[0];
	check_usage(h);
	check_copy(h);
	return !h->failure[0];
}

/* A void event changes nothing but counters and answers. */
static void check_void(struct harness *h)
{
	for (size_t i = 0; i < h->changes.count; i++)
		if (h->changes.v[i].key.kind != SCH_ROW_CLUSTER && h->changes.v[i].key.kind != SCH_ROW_ANSWER)
			h_fail(h, "a void event (%s) changed a row of kind %u", h->verdict.text,
			       h->changes.v[i].key.kind);
}

bool h_check_changes(struct harness *h)
{
	if (h->verdict.code && !h->verdict.repeated)
		check_void(h);
	check_kept(h);
	check_starts(h);
	check_changed_usage(h);
	return !h->failure[0];
}

int h_apply_logged(struct sch_state *st, const struct h_event *logged, struct sch_changes *changes,
		   struct sch_verdict *ret_verdict)
{
	struct sch_at at = {.pos = sch_pos(st) + 1, .time_usec = logged->time_usec};
	struct mu_err err = {0};
	sch_changes_reset(changes);
	int rc = sch_evolve(st, &at, logged->bytes, logged->len, ret_verdict, changes, &err);
	if (!rc)
		sch_entry_done(st, at.pos, at.time_usec, changes);
	return rc;
}

int h_apply_bytes(struct harness *h, const uint8_t *bytes, size_t len)
{
	struct mu_err err = {0};
	struct sch_at at = {.pos = sch_pos(h->st) + 1, .time_usec = h->now_usec};
	sch_changes_reset(&h->changes);
	if (h->before)
		h->before(h, (struct mu_view){bytes, len});
	int rc = sch_evolve(h->st, &at, bytes, len, &h->verdict, &h->changes, &err);
	if (rc)
		return rc;
	sch_entry_done(h->st, at.pos, h->now_usec, &h->changes);
	if (h->count == h->cap) {
		h->cap = h->cap ? 2 * h->cap : 64;
		h->event = realloc(h->event, h->cap * sizeof(h->event[0]));
	}
	struct h_event *e = &h->event[h->count++];
	*e = (struct h_event){.bytes = malloc(len ? len : 1), .len = len, .time_usec = h->now_usec};
	memcpy(e->bytes, bytes, len);
	sch_digest(h->st, &e->digest);
	if (h->after)
		h->after(h);
	if (h->check) {
		if (h->verdict.code && !h->verdict.repeated)
			check_void(h);
		h_invariants(h);
	}
	return h->verdict.code;
}

int h_apply(struct harness *h, const Mu__Event *event)
{
	struct mu_buf buf = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Event logged = *event;
	if (logged.kind_case == MU__EVENT__KIND_ATTEMPT_ENDED)
		logged.attempt_ended = mu_arena_dup(&arena, event->attempt_ended, sizeof *event->attempt_ended);
	sch_add_outcome(h->st, &logged, &arena);
	mu_pb_pack(&logged.base, &buf);
	int rc = h_apply_bytes(h, buf.data, buf.len);
	mu_buf_free(&buf);
	return rc;
}

int h_decide(struct harness *h)
{
	struct mu_arena arena = {0};
	Mu__Event *e = NULL;
	Mu__Author leader = MU__AUTHOR__INIT;
	if (!sch_wants_decide(h->st))
		return 0;
	uint64_t starts_void = sch_cluster(h->st)->starts_void;
	sch_decide(h->st, h->budget, &arena, &e);
	if (e) {
		leader.verifier = (char *)"controller";
		e->author = &leader;
		if (h_apply(h, e))
			h_fail(h, "a fresh decision was void: %s", h->verdict.text);
		if (sch_cluster(h->st)->starts_void > starts_void)
			h_fail(h, "a fresh start was void, of job %u or another",
			       e->decided->n_start ? e->decided->start[0]->job : 0);
	}
	mu_arena_free(&arena);
	return e != NULL;
}

bool h_replay(struct harness *h)
{
	struct sch_state *st = sch_state_new();
	struct sch_changes changes = {0};
	for (size_t i = 0; i < h->count && !h->failure[0]; i++) {
		struct sch_verdict v;
		struct mu_hash digest;
		if (h_apply_logged(st, &h->event[i], &changes, &v)) {
			h_fail(h, "replay stops at %zu: %s", i + 1, v.text);
			break;
		}
		sch_digest(st, &digest);
		if (memcmp(&digest, &h->event[i].digest, sizeof(digest)) != 0)
			h_fail(h, "replay has another digest at %zu", i + 1);
	}
	sch_changes_free(&changes);
	sch_state_free(st);
	return !h->failure[0];
}

int h_test_only(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena, Mu__Reply *ret, struct mu_err *err)
{
	int rc = sch_test_only(st, event, arena, err);

	if (rc)
		return rc;
	struct sch_state *copy = sch__copy(st);

	rc = sch_forecast_submission(copy, event, false, arena, ret, err);
	sch_state_free(copy);
	return rc;
}
