/* query/read/usage.c: what was used in a window of time, integrated exactly over the allocations of jobs and the
 * states of nodes.
 *
 * A job holds what it was allocated from its start to its end, but for the time in which it is suspended; a
 * second belongs to the window in which it begins. So windows that meet add up, and each job's seconds are
 * computed once: whatever they are grouped by, the sums are the same. A node reports for as long as it was
 * there; it is down while its state is DOWN or UNKNOWN, drained or failing, as far as no job holds it then.
 *
 * A GPU whose utilization was measured is unused while that is 0.
 * Any other device that a job holds is unused while no step of the job has it. A batch script may use devices itself:
 * where no step of a batch job was ever given one, they count as used by the script. GPUs of a step whose
 * sampled GPU utilization and memory stayed zero are unused as well.
 *
 * Energy is counted in joules. The cluster's total is what its jobs consumed. */
#include "proto/value/gpu_drain.h"
#include "query/read/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "proto/value/gpu_usage.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"
#include "proto/value/usage.h"
#include "query/read/acct.h"
#include "query/read/device_use.h"
#include "query/read/moment.h"
#include "query/read/private.h"
#include "query/read/reserved_idle.h"
#include "query/read/rollup_walk.h"
#include "query/read/usage.h"
#include "query/read/usage_reservations.h"
#include "query/read/usage_row.h"
#include "query/read/usage_sums.h"

enum { GROUPS_MAX = 1000000, NODE_LIFE_PAGE = 1000, JOB_LIFE_MAX = 20000 };
enum { SERIES_BORDERS_MAX = 128, SERIES_VALUES_PER_GROUP = 16 /* take about the memory of a group */ };

/* ---- sums ---- */

static void add_alloc(struct usage *u, Mu__UsageRow *r, const Mu__AllocNode *n, int64_t sec)
{
	add(u, r, "cpu", sec * (n->cpus - n->idle_cpus));
	add(u, r, "mem", sec * (int64_t)n->mem_mib);
	add(u, r, "node", sec);
	for (size_t i = 0; i < n->n_gres; i++)
		usage_add_gres(u->a->arena, &r->used, &r->n_used, n->gres[i]->name, n->gres[i]->type,
			 sec * (int64_t)n->gres[i]->count);
}

/* The number of CPUs under which the query counts a job of CPUS. */
static uint32_t size_of(const Mu__Query *q, uint32_t cpus)
{
	enum { BORDERS_MAX = 256 };
	uint32_t size = 0;

	if (q->slim)
		return 0;
	if (!q->n_size_border || q->n_size_border > BORDERS_MAX)
		return cpus;
	for (size_t i = 0; i < q->n_size_border; i++)
		size = q->size_border[i] <= cpus && q->size_border[i] > size ? q->size_border[i] : size;
	return size;
}

static void begin_series(struct usage *u, Mu__UsageRow *r)
{
	const Mu__Query *q = u->a->query;

	if (!q->slim || q->n_series_border_sec < 2)
		return;
	r->n_cpu_series = r->n_gpu_series = q->n_series_border_sec - 1;
	r->cpu_series = mu_arena_alloc(u->a->arena, r->n_cpu_series * sizeof *r->cpu_series);
	r->gpu_series = mu_arena_alloc(u->a->arena, r->n_gpu_series * sizeof *r->gpu_series);
	u->groups += r->n_cpu_series / SERIES_VALUES_PER_GROUP;
}

/* Only operators learn how other users' usage divides among WCKeys, whatever the query asks for. */
static const char *visible_wckey(const struct usage *u, const Mu__JobRow *j)
{
	bool hidden = u->a->rights.hides_wckeys && j->uid != u->a->caller->uid;

	return j->spec && !hidden ? j->spec->wckey : NULL;
}

/* The group that the job belongs to: of equal account, user, partition, QOS, wckey, reservation and number of
 * CPUs. A slim query does not tell partitions, QOS and sizes apart. */
static Mu__UsageRow *group_of(struct usage *u, const Mu__JobRow *j, uint32_t cpus)
{
	bool slim = u->a->query->slim || u->a->query->n_size_border;
	uint32_t size = size_of(u->a->query, cpus);
	const char *partition = slim ? NULL : j->partition, *qos = slim ? NULL : j->qos;
	const char *wckey = visible_wckey(u, j);
	const char *words[] = {j->account, j->user, partition, qos, wckey, j->reservation};
	char text[1024];
	struct mu_hash key;
	int n = snprintf(text, sizeof text, "%u", size);

	for (size_t i = 0; i < sizeof words / sizeof *words && n < (int)sizeof text; i++)
		n += snprintf(text + n, sizeof text - (size_t)n, "%c%s", 1, words[i] ? words[i] : "");
	mu_hash_bytes(text, n < (int)sizeof text ? (size_t)n : sizeof text - 1, &key);
	Mu__UsageRow *r = mu_map_get(&u->group, key.b, sizeof key.b);

	if (r)
		return r;
	r = row_new(u, 1);
	r->account = copy(u, j->account);
	r->user = copy(u, j->user);
	r->partition = copy(u, partition);
	r->qos = copy(u, qos);
	r->wckey = copy(u, wckey);
	r->reservation = copy(u, j->reservation);
	r->has_cpus = r->has_jobs = r->has_uid = 1;
	r->cpus = size;
	r->uid = j->uid;
	begin_series(u, r);
	mu_map_put(&u->group, key.b, sizeof key.b, r);
	u->groups++;
	return r;
}

/* ---- jobs that stand still ---- */

/* When J was suspended, from what it became. */
static int job_stills(struct usage *u, const Mu__JobRow *j)
{
	Mu__Moment **life;
	size_t count;

	u->stills = 0;
	if (!j->suspend_usec)
		return 0;
	if (j->imported) { /* Slurm says only for how long. */
		u->still = mu_arena_dup(u->a->arena, &(struct still){j->end_usec - j->suspended_usec, j->end_usec}, sizeof *u->still);
		u->stills = 1;
		return 0;
	}
	int code = answer_life(u->a, j->id, NULL, 0, JOB_LIFE_MAX, &life, &count);
	if (code)
		return code;
	u->still = mu_arena_alloc(u->a->arena, (count + 1) * sizeof *u->still);
	for (size_t i = 0; i < count; i++) {
		bool open = u->stills && u->still[u->stills - 1].to == 0;
		bool still = life[i]->job && life[i]->job->state == JOB_SUSPENDED;
		if (still && !open)
			u->still[u->stills++] = (struct still){life[i]->time_usec, 0};
		else if (!still && open)
			u->still[u->stills - 1].to = life[i]->time_usec;
	}
	return 0;
}

/* Seconds of [FROM, TO) in which J held what it was allocated. */
static int64_t held_sec(const struct usage *u, const Mu__JobRow *j, int64_t from, int64_t to)
{
	int64_t sec = overlap(j->start_usec, j->end_usec, from, to);
	int64_t first = floor_sec(j->start_usec), last = j->end_usec ? floor_sec(j->end_usec) : to;

	first = first > from ? first : from;
	last = last < to ? last : to;
	for (size_t i = 0; i < u->stills && last > first; i++)
		sec -= overlap(u->still[i].from, u->still[i].to, first, last);
	return sec;
}

/* Divides the time in which J held CPUS and GPUS among the intervals of R's series, if it has any. */
static void add_to_series(const struct usage *u, Mu__UsageRow *r, const Mu__JobRow *j, int64_t cpus, int64_t gpus)
{
	const int64_t *border = u->a->query->series_border_sec;

	for (size_t i = 0; i < r->n_cpu_series; i++) {
		int64_t from = border[i] > u->from ? border[i] : u->from;
		int64_t to = border[i + 1] < u->to ? border[i + 1] : u->to;
		int64_t sec = to > from ? held_sec(u, j, from, to) : 0;

		r->cpu_series[i] += sec * cpus;
		r->gpu_series[i] += sec * gpus;
	}
}

/* ---- nodes ---- */

static bool is_down(const Mu__NodeRow *n)
{
	return n->base_state == NODE_DOWN || n->base_state == NODE_UNKNOWN ||
	       (n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL));
}

/* N was as FACE says for SEC seconds of the window. Faces that an older program kept have no size. */
static void node_was(struct usage *u, struct node *n, const Mu__NodeRow *face, bool down, int64_t sec)
{
	const Mu__NodeRow *size = face->cpus ? face : n->row;

	n->known += sec;
	add_whole(u, u->total, n, size, sec);
	add_whole(u, n->away, n, size, down ? sec : 0);
}

/* sreport(1): time in which a node is powered down counts as planned down. */
static void node_was_off(struct usage *u, struct node *n, const Mu__NodeRow *face, struct down span)
{
	span.from = span.from > u->from ? span.from : u->from;
	span.to = span.to < u->to ? span.to : u->to;
	if (span.from >= span.to)
		return;
	n->off = mu_arena_dup(u->a->arena, &(struct maint){n->off, span}, sizeof *n->off);
	add_whole(u, u->maint, n, face->cpus ? face : n->row, span.to - span.from);
}

static void gpus_were_drained(struct usage *u, struct node *n, const Mu__NodeRow *face, struct down span)
{
	span = (struct down){MAX(span.from, u->from), MIN(span.to, u->to)};
	for (size_t i = 0; i < face->n_gpu_drain && span.from < span.to; i++) {
		const Mu__GresHave *have = mu_gpu_entry_of(face, face->gpu_drain[i]->index);

		if (!have)
			continue;
		struct gpu_down down = {n->gpu_down, span, face->gpu_drain[i]->index, mu_arena_strdup(u->a->arena, have->type)};

		n->gpu_down = mu_arena_dup(u->a->arena, &down, sizeof down);
		usage_add_gres(u->a->arena, &n->away->used, &n->away->n_used, "gpu", down.type, span.to - span.from);
	}
}

/* N was as moment M says until NEXT, which is NULL for its last. DOWNS is an array of struct down. */
static void node_moment(struct usage *u, struct node *n, const Mu__Moment *m, const Mu__Moment *next,
			struct mu_buf *downs)
{
	struct down *last = downs->len ? (struct down *)(downs->data + downs->len) - 1 : NULL;
	bool down = m->node && is_down(m->node), open = last && last->to == INT64_MAX;
	int64_t at = floor_sec(m->time_usec);
	struct down span = {at, next ? floor_sec(next->time_usec) : u->to};

	if (m->node && m->node->base_state != NODE_FUTURE)
		node_was(u, n, m->node, down, overlap(m->time_usec, next ? next->time_usec : 0, u->from, u->to));
	if (m->node && !down && m->node->flags & NODE_FLAG_POWERED_DOWN)
		node_was_off(u, n, m->node, span);
	else if (m->node && !down && m->node->base_state != NODE_FUTURE)
		gpus_were_drained(u, n, m->node, span);
	if (down && !open)
		mu_buf_add(downs, &(struct down){at, INT64_MAX}, sizeof(struct down));
	else if (!down && open)
		last->to = at;
}

/* Reads the moments after position *AFTER, and moves that on; to 0 after the last page. A page ends with the first
 * moment of the next. Power saving adds several moments a day, so they are not kept. */
static int node_life_page(struct usage *u, struct node *n, uint64_t *after, struct mu_buf *downs)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_arena *kept = u->a->arena;
	Mu__Moment **life;
	size_t count;

	u->a->arena = &arena;
	int code = answer_life(u->a, 0, n->name, *after, NODE_LIFE_PAGE, &life, &count);
	u->a->arena = kept;
	if (code)
		return code;
	if (!count && n->row && n->row->base_state != NODE_FUTURE)
		node_was(u, n, n->row, false, overlap(0, 0, u->from, u->to));
	if (count && life[0]->time_usec < u->total->start_usec)
		u->total->start_usec = life[0]->time_usec;
	if (count && !n->row && life[count - 1]->node) {
		MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};

		mu_pb_pack(&life[count - 1]->node->base, &packed);
		n->row = (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor,
						     mu_arena_dup(kept, packed.data, packed.len), packed.len, kept);
	}
	bool more = count == NODE_LIFE_PAGE;
	for (size_t i = 0; i + more < count; i++)
		node_moment(u, n, life[i], i + 1 < count ? life[i + 1] : NULL, downs);
	*after = more ? life[count - 2]->pos : 0;
	return 0;
}

static int node_life(struct usage *u, struct node *n)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf downs = {0};
	uint64_t after = 0;
	int code;

	do
		code = node_life_page(u, n, &after, &downs);
	while (!code && after);
	n->downs = downs.len / sizeof *n->down;
	n->down = n->downs ? mu_arena_dup(u->a->arena, downs.data, downs.len) : NULL;
	/* Every job on the node is compared with these, so only those of the window stay. */
	while (n->downs && n->down[n->downs - 1].from >= u->to)
		n->downs--;
	for (; n->downs && n->down->to <= u->from; n->downs--)
		n->down++;
	return code;
}

static int add_node(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct usage *u = arg;

	(void)err;
	if (mu_map_get(&u->node, key.data, key.len))
		return 0;
	struct node *n = mu_arena_alloc(u->a->arena, sizeof *n);
	n->name = mu_arena_alloc(u->a->arena, key.len + 1);
	memcpy(n->name, key.data, key.len);
	n->went = !row.len;
	if (!n->went)
		n->row =
		    (Mu__NodeRow *)mu_pb_unpack(&mu__node_row__descriptor, row.data, row.len, u->a->arena);
	n->use = row_new(u, 2);
	n->use->node = n->name;
	n->away = row_new(u, 0);
	mu_map_put(&u->node, key.data, key.len, n);
	return 0;
}

/* What a job holds in its reservation is not idle. */
static void reservation_held(struct usage *u, const struct node *n, const Mu__JobRow *j, const Mu__AllocNode *alloc)
{
	struct reserved_time run = {floor_sec(j->start_usec), j->end_usec ? floor_sec(j->end_usec) : u->to};

	reserved_idle_add_job(&u->idle, j->reservation, n->name, alloc, run, 1);
	for (const struct still *still = u->still; u->stills && still < u->still + u->stills; still++) {
		struct reserved_time suspended = {MAX(floor_sec(still->from), run.from),
						  still->to ? MIN(floor_sec(still->to), run.to) : run.to};

		reserved_idle_add_job(&u->idle, j->reservation, n->name, alloc, suspended, -1);
	}
}

/* The part of a job's billing and CPUs that is not yet assigned to a node. */
struct unassigned {
	int64_t billing, cpus;
};

/* A node's part of the billing follows its part of the CPUs. The parts add up to the whole. */
static int64_t assign_billing(struct unassigned *rest, int64_t cpus)
{
	int64_t part = cpus < rest->cpus ? (int64_t)((__int128)rest->billing * cpus / rest->cpus) : rest->billing;

	rest->billing -= part;
	rest->cpus -= cpus;
	return part;
}

static void add_billed_alloc(struct usage *u, Mu__UsageRow *r, const Mu__AllocNode *alloc, int64_t billing, int64_t sec)
{
	add_alloc(u, r, alloc, sec);
	add(u, r, "billing", sec * billing);
}

static bool holds_gpu(const Mu__AllocNode *alloc, uint32_t index)
{
	for (size_t i = 0; i < alloc->n_gres; i++)
		for (size_t k = 0; k < alloc->gres[i]->n_index; k++)
			if (alloc->gres[i]->index[k] == index && strcmp(alloc->gres[i]->name, "gpu") == 0)
				return true;
	return false;
}

static void node_held(struct usage *u, struct node *n, const Mu__JobRow *j, const Mu__AllocNode *alloc,
		      struct unassigned *rest, int64_t sec)
{
	int64_t billing = assign_billing(rest, alloc->cpus - alloc->idle_cpus);

	if (!n)
		return;
	add_billed_alloc(u, n->use, alloc, billing, sec);
	if (u->idle.spans && j->reservation && *j->reservation)
		reservation_held(u, n, j, alloc);
	for (const struct maint *m = n->maint; m; m = m->next)
		add_billed_alloc(u, u->maint, alloc, billing, -held_sec(u, j, m->span.from, m->span.to));
	for (size_t i = 0; i < n->downs; i++) {
		int64_t from = n->down[i].from > u->from ? n->down[i].from : u->from;
		int64_t to = n->down[i].to < u->to ? n->down[i].to : u->to;
		int64_t hidden = to > from ? held_sec(u, j, from, to) : 0;
		if (hidden)
			add_billed_alloc(u, n->away, alloc, billing, -hidden);
	}
	for (const struct gpu_down *d = n->gpu_down; d; d = d->next)
		if (holds_gpu(alloc, d->index))
			usage_add_gres(u->a->arena, &n->away->used, &n->away->n_used, "gpu", d->type,
				       -held_sec(u, j, d->span.from, d->span.to));
}

/* ---- devices that nobody uses ---- */

/* Seconds of the window in which some step had D. Steps are in the order of their starts. */
static int64_t used_sec(const struct usage *u, const Mu__HistRow *row, const struct device *d)
{
	int64_t sum = 0, at = u->from;

	for (size_t i = 0; i < row->n_step; i++) {
		const Mu__StepRow *s = row->step[i];
		int64_t from = floor_sec(s->start_usec),
			to = s->end_usec && floor_sec(s->end_usec) < u->to ? floor_sec(s->end_usec) : u->to;
		if (to <= at || !device_held_by_step(s, d) || device_idle_in_step(s, d))
			continue;
		sum += held_sec(u, row->job, from > at ? from : at, to);
		at = to;
	}
	return sum;
}

static void count_device(struct usage *u, const struct device *d, int64_t held, int64_t unused)
{
	char name[300];

	snprintf(name, sizeof name, "%s/%u", d->node ? d->node : "?", d->index);
	Mu__UsageRow *r = mu_map_get_str(&u->device, name);
	if (!r) {
		r = row_new(u, 8);
		r->node = copy(u, name);
		mu_map_put_str(&u->device, name, r);
	}
	usage_add_gres(u->a->arena, &r->used, &r->n_used, d->kind->name, d->kind->type, held);
	usage_add_gres(u->a->arena, &r->unused, &r->n_unused, d->kind->name, d->kind->type, unused);
}

/* Counts into R what the job held of devices in SEC seconds while no step had them. Sorts ROW's steps. */
static void unused_devices(struct usage *u, Mu__UsageRow *r, const Mu__HistRow *row, int64_t sec)
{
	const Mu__JobRow *j = row->job;
	bool asked = false, batch = j->spec && j->spec->batch;

	for (size_t i = 0; i < row->n_step; i++) {
		asked = asked || device_step_has_any(row->step[i]);
		batch = batch || row->step[i]->step == MU_STEP_BATCH;
	}
	if (asked)
		device_sort_steps(row);
	for (size_t i = 0; i < j->n_alloc; i++)
		for (size_t g = 0; g < j->alloc[i]->n_gres; g++) {
			const Mu__GresGot *got = j->alloc[i]->gres[g];
			int64_t each = got->n_index ? 1 : (int64_t)got->count;
			for (size_t k = 0; k == 0 || k < got->n_index; k++) {
				struct device d = {j->alloc[i]->node, got, got->n_index ? got->index[k] : 0};
				int64_t unused = got->name && strcmp(got->name, "gpu") == 0 ? mu_gpu_idle_between(j, d.node, d.index, u->from, u->to) : -1;
				if (unused > sec)
					unused = sec;
				if (unused < 0)
					unused = batch && !asked && !device_idle_in_script(row, &d) ? 0 : each * (sec - used_sec(u, row, &d));
				if (unused)
					usage_add_gres(u->a->arena, &r->unused, &r->n_unused, got->name, got->type, unused);
				if (u->by_device && !j->imported) /* Slurm does not say which devices. */
					count_device(u, &d, each * sec, unused);
			}
		}
}

/* ---- jobs ---- */

/* The row in which J's usage is shown to the caller. */
static Mu__UsageRow *row_of(struct usage *u, const Mu__JobRow *j, uint32_t cpus)
{
	bool hidden = answer_hides(u->a, VIEW_PRIVATE_USAGE) && j->uid != u->a->caller->uid;

	return hidden ? u->others : group_of(u, j, cpus);
}

static int check_groups(const struct usage *u)
{
	return u->groups > GROUPS_MAX
		   ? mu_fail(u->a->err, MU_ELIMIT, "more than %d groups; specify a shorter period", GROUPS_MAX)
		   : 0;
}

static void add_energy(struct usage *u, Mu__UsageRow *r, struct node *n, int64_t joules)
{
	add(u, r, "energy", joules);
	add(u, u->total, "energy", joules);
	if (n)
		add(u, n->use, "energy", joules);
}

static void add_job_energy(struct usage *u, Mu__UsageRow *r, const Mu__JobRow *j)
{
	for (size_t i = 0; i < j->n_gpu_usage; i++) {
		const char *name = j->gpu_usage[i]->node;
		int64_t joules = mu_job_joules_between(j, name, u->from, u->to);

		if (joules)
			add_energy(u, r, mu_map_get_str(&u->node, name), joules);
	}
}

/* The job has run within the window. */
static void count_job(const struct usage *u, Mu__UsageRow *r, int64_t start_sec, bool began)
{
	r->jobs += began;
	r->earlier_jobs += start_sec < u->from;
	r->has_earlier_jobs = r->earlier_jobs != 0;
}

static int take_job(struct answer *a, struct mu_view hist_row)
{
	struct usage *u = a->each_arg;
	struct mu_arena arena = {0};
	const Mu__HistRow *row =
	    (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, hist_row.data, hist_row.len, &arena);
	const Mu__JobRow *j = row ? row->job : NULL;
	int64_t sec = 0;
	int code = 0;

	if (j && j->eligible_usec && j->eligible_usec <= a->source.now_usec) {
		int64_t until = j->start_usec ? j->start_usec : j->end_usec;
		add(u, u->waited, "cpu", overlap(j->eligible_usec, until, u->from, u->to) * j->cpus_total);
	}
	if (j && j->start_usec && overlap(j->start_usec, j->end_usec, u->from, u->to)) {
		code = job_stills(u, j);
		sec = held_sec(u, j, u->from, u->to);
	}
	/* A job that began within the window counts as one of it, however short it was. */
	bool began =
	    j && j->start_usec && floor_sec(j->start_usec) >= u->from && floor_sec(j->start_usec) < u->to;
	/* A suspended job keeps its GPUs. */
	bool consumed = j && mu_job_joules(j) && overlap(j->start_usec, j->end_usec, u->from, u->to);
	if (sec || began || consumed) {
		uint32_t cpus = 0;
		int64_t gpus = 0;
		for (size_t i = 0; i < j->n_alloc; i++) {
			cpus += j->alloc[i]->cpus - j->alloc[i]->idle_cpus;
			gpus += device_gpu_count(j->alloc[i]);
		}
		Mu__UsageRow *r = row_of(u, j, cpus ? cpus : j->cpus_total);
		int64_t billing = j->billing ? (int64_t)j->billing : cpus;
		struct unassigned rest = {billing, cpus ? cpus : j->cpus_total};
		count_job(u, r, floor_sec(j->start_usec), began);
		for (size_t i = 0; i < j->n_alloc && sec; i++) {
			const char *name = j->alloc[i]->node;
			add_alloc(u, r, j->alloc[i], sec);
			node_held(u, name ? mu_map_get_str(&u->node, name) : NULL, j, j->alloc[i], &rest, sec);
		}
		if (sec) {
			add(u, r, "billing", sec * billing);
			add_to_series(u, r, j, cpus, gpus);
			unused_devices(u, r, row, sec);
		}
		add_job_energy(u, r, j);
	}
	mu_arena_free(&arena);
	return code ? code : check_groups(u);
}

const Mu__UsageRow *usage_of_one_second(const Mu__JobRow *j, struct mu_arena *arena)
{
	struct usage u = {.a = &(struct answer){.arena = arena}};
	Mu__UsageRow *r = row_new(&u, 0);
	int64_t cpus = 0;

	for (size_t i = 0; i < j->n_alloc; i++) {
		add_alloc(&u, r, j->alloc[i], 1);
		cpus += j->alloc[i]->cpus - j->alloc[i]->idle_cpus;
	}
	add(&u, r, "billing", j->billing ? (int64_t)j->billing : cpus);
	return r;
}

int usage_held_sec(struct answer *a, const Mu__JobRow *j, int64_t from_sec, int64_t to_sec, int64_t *ret_sec)
{
	struct usage u = {.a = a};
	int code = job_stills(&u, j);

	if (!code)
		*ret_sec = held_sec(&u, j, from_sec, to_sec);
	return code;
}

/* ---- jobs in roll-ups: take_run must add what take_job would, in the same order ---- */

/* What a group text of a roll-up means for this query. */
struct owner {
	bool visible;
	char *reservation;
	Mu__UsageRow *row; /* NULL until a job counts in it */
};

static struct owner *owner_of(struct usage *u, struct rollup_text *group)
{
	if (group->resolved)
		return group->resolved;
	const Mu__Query *q = u->a->query;
	struct mu_view key = group->bytes, rest = rollup_group_owner(key);
	uint8_t coarse[256];

	if ((q->slim || q->n_size_border) && 5 + rest.len <= sizeof coarse) {
		mu_put_be32(coarse, size_of(q, mu_get_be32(key.data)));
		coarse[4] = 0xff; /* No partition of a whole group text begins so. */
		memcpy(coarse + 5, rest.data, rest.len);
		key = (struct mu_view){coarse, 5 + rest.len};
	}
	group->resolved = mu_map_get(&u->owner, key.data, key.len);
	if (!group->resolved) {
		struct owner *owner = group->resolved = mu_arena_alloc(u->a->arena, sizeof *owner);
		Mu__JobRow job = MU__JOB_ROW__INIT;
		Mu__JobSpec spec = MU__JOB_SPEC__INIT;

		rollup_group_job(group->bytes, &job, &spec);
		owner->visible = answer_may_see(u->a, job.uid, job.account);
		owner->reservation = copy(u, job.reservation);
		mu_map_put(&u->owner, key.data, key.len, owner);
	}
	return group->resolved;
}

static Mu__UsageRow *owner_row(struct usage *u, struct rollup_text *group)
{
	struct owner *owner = owner_of(u, group);

	if (!owner->row) {
		Mu__JobRow job = MU__JOB_ROW__INIT;
		Mu__JobSpec spec = MU__JOB_SPEC__INIT;

		rollup_group_job(group->bytes, &job, &spec);
		owner->row = row_of(u, &job, job.cpus_total);
	}
	return owner->row;
}

/* The message that TEXT holds; NULL if it is empty. */
static const void *message_of(struct rollup_text *text, const ProtobufCMessageDescriptor *type, struct mu_arena *arena)
{
	if (text && text->bytes.len && !text->resolved)
		text->resolved = mu_pb_unpack(type, text->bytes.data, text->bytes.len, arena);
	return text ? text->resolved : NULL;
}

static void run_held(struct usage *u, Mu__UsageRow *r, struct rollup_reader *reader, struct rollup_run *run,
		     int64_t sec, struct mu_arena *arena)
{
	const Mu__UsageRow *idle = message_of(run->unused, &mu__usage_row__descriptor, arena);
	Mu__AllocNode alloc = MU__ALLOC_NODE__INIT;
	struct rollup_node node;
	Mu__JobRow job; /* node_held and add_to_series read only its times and its reservation */
	int64_t cpus = 0, gpus = 0;
	struct unassigned rest = {run->billing, mu_get_be32(run->group->bytes.data)}; /* A group text begins with the CPUs. */

	job.reservation = owner_of(u, run->group)->reservation;
	job.start_usec = run->start_sec * SEC;
	job.end_usec = run->end_sec * SEC;
	u->stills = 0;
	while (rollup_next_node(reader, run, &node)) {
		const Mu__AllocNode *gres = message_of(node.gres, &mu__alloc_node__descriptor, arena);

		alloc.cpus = node.cpus;
		alloc.mem_mib = node.mem_mib;
		alloc.gres = gres ? gres->gres : NULL;
		alloc.n_gres = gres ? gres->n_gres : 0;
		if (!node.name->resolved && node.name->bytes.len)
			node.name->resolved = mu_map_get(&u->node, node.name->bytes.data, node.name->bytes.len);
		add_alloc(u, r, &alloc, sec);
		node_held(u, node.name->resolved, &job, &alloc, &rest, sec);
		cpus += alloc.cpus;
		gpus += r->n_gpu_series ? device_gpu_count(&alloc) : 0;
	}
	add_to_series(u, r, &job, cpus, gpus);
	add(u, r, "billing", sec * run->billing);
	for (size_t i = 0; idle && i < idle->n_unused; i++)
		usage_add(u->a->arena, &r->unused, &r->n_unused, idle->unused[i]->name, idle->unused[i]->count);
}

static void add_run_energy(struct usage *u, Mu__UsageRow *r, struct rollup_reader *reader, struct rollup_run run)
{
	struct rollup_node node;

	while (rollup_next_node(reader, &run, &node))
		add_energy(u, r, mu_map_get(&u->node, node.name->bytes.data, node.name->bytes.len), (int64_t)node.joules);
}

static int take_run(struct answer *a, struct rollup_reader *reader, struct rollup_run *run, struct mu_arena *arena)
{
	struct usage *u = a->each_arg;
	int64_t start = run->start_sec * SEC, sec = overlap(start, run->end_sec * SEC, u->from, u->to);
	bool began = (run->flags & ROLLUP_STARTED) && run->start_sec >= u->from && run->start_sec < u->to;

	/* Unused device time and energy are known only for the run as a whole. */
	if (sec && (run->flags & ROLLUP_DEVICES) && (u->by_device || sec < run->end_sec - run->start_sec))
		return ROLLUP_NEED_RECORD;
	if (answer_hides(a, VIEW_PRIVATE_JOBS) && !owner_of(u, run->group)->visible)
		return 0;
	add(u, u->waited, "cpu", overlap(start - run->wait_sec * SEC, start, u->from, u->to) * run->cpus_total);
	if (!sec && !began)
		return 0;
	Mu__UsageRow *r = owner_row(u, run->group);
	count_job(u, r, run->start_sec, began);
	struct rollup_run unread = *run;
	if (sec)
		run_held(u, r, reader, run, sec, arena);
	if (run->flags & ROLLUP_ENERGY)
		add_run_energy(u, r, reader, unread);
	return check_groups(u);
}

static const Mu__UsageRow *unused_in_run(const Mu__HistRow *row, struct mu_arena *arena)
{
	struct answer a = {.arena = arena};
	struct usage u = {.a = &a, .from = floor_sec(row->job->start_usec), .to = floor_sec(row->job->end_usec)};
	Mu__UsageRow *r = row_new(&u, 0);

	unused_devices(&u, r, row, u.to - u.from);
	return r;
}

static const struct rollup_ops rollup_ops = {.unused = unused_in_run, .run = take_run};

int usage_roll_up_next(struct view *v, uint32_t *day, struct mu_err *err)
{
	return rollup_build_next(v, &rollup_ops, day, err);
}

static int take_jobs(struct answer *a)
{
	if (!rollup_serves(a))
		return answer_acct(a);
	a->first_pos = a->source.pos;
	int code = rollup_each(a, &rollup_ops);
	return code ? code : answer_acct_living(a);
}

/* ---- the answer ---- */

static int send_all(struct usage *u)
{
	Mu__UsageRow *away = row_new(u, 4);
	const uint8_t *key = NULL;
	size_t len = 0;
	int code = 0;

	for (Mu__UsageRow *r = mu_map_seek(&u->group, NULL, 0, 0, &key, &len); r && !code;
	     r = mu_map_seek(&u->group, key, len, 1, &key, &len))
		code = usage_send(u->a, r);
	key = NULL;
	for (struct node *n = mu_map_seek(&u->node, NULL, 0, 0, &key, &len); n && !code;
	     n = mu_map_seek(&u->node, key, len, 1, &key, &len)) {
		for (size_t i = 0; i < n->away->n_used;
		     i++) /* Jobs that share may hold more than there is. */
			if (n->away->used[i]->count > 0)
				add(u, away, n->away->used[i]->name, n->away->used[i]->count);
		if (!n->went || n->known)
			code = usage_send(u->a, n->use);
	}
	key = NULL;
	for (Mu__UsageRow *r = mu_map_seek(&u->resv, NULL, 0, 0, &key, &len); r && !code;
	     r = mu_map_seek(&u->resv, key, len, 1, &key, &len))
		code = usage_send(u->a, r);
	for (Mu__UsageRow *r = mu_map_seek(&u->device, NULL, 0, 0, &key, &len); r && !code;
	     r = mu_map_seek(&u->device, key, len, 1, &key, &len))
		code = usage_send(u->a, r);
	code = code ? code : usage_send(u->a, u->total);
	code = code ? code : usage_send(u->a, away);
	code = code ? code : usage_send(u->a, u->maint);
	return code ? code : usage_send(u->a, u->waited);
}

/* The cluster's row tells from when to when there is history, so that a client need not ask about other times. Job
 * records can be kept for longer than node states. */
static int note_first_record(struct usage *u)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	uint8_t from[1] = {VIEW_END_INDEX}, to[9] = {VIEW_END_INDEX};

	u->total->has_capacity_from_usec = 1;
	u->total->capacity_from_usec = u->total->start_usec;
	mu_put_be64(to + 1, (uint64_t)u->total->start_usec);
	view__scan(u->a->source.v, u->a->source.snapshot, VIEW_INDEX, (struct mu_view){from, sizeof from},
		   (struct mu_view){to, sizeof to}, &scan);
	if (view__scan_valid(&scan) && view__scan_key(&scan).len >= sizeof to)
		u->total->start_usec = (int64_t)mu_get_be64(view__scan_key(&scan).data + 1);
	return view__scan_end(&scan, "reading history", u->a->err);
}

static void usage_done(struct usage *u)
{
	mu_map_clear(&u->group);
	mu_map_clear(&u->owner);
	mu_map_clear(&u->device);
	mu_map_clear(&u->node);
	mu_map_clear(&u->resv);
	reserved_idle_done(&u->idle);
	node_billing_done(&u->billing);
}

/* Begins the sums of A's window, which ends at UNTIL_USEC at the latest, with the nodes and reservations. */
static int take_capacity(struct usage *u, struct answer *a, int64_t until_usec, bool counts_idle)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	*u = (struct usage){.a = a, .by_device = a->query->devices, .counts_idle = counts_idle, .idle = {.answer = a}};
	u->from = floor_sec(a->query->from_usec);
	u->to = floor_sec(MIN(a->query->to_usec, until_usec));
	u->total = row_new(u, 3);
	u->total->has_start_usec = u->total->has_end_usec = 1;
	u->total->start_usec = u->total->end_usec = until_usec;
	u->waited = row_new(u, 5);
	u->maint = row_new(u, 7);
	u->others = row_new(u, 0);
	a->each = take_job;
	a->each_arg = u;
	int code = source_each(&a->source, SCH_ROW_NODE, (struct mu_view){0}, (struct mu_view){0}, add_node, u, a->err);

	if (!code)
		code = node_billing_load(&u->billing, a);
	if (!code)
		code = answer_node_names(a, add_node, u);
	for (struct node *n = mu_map_seek(&u->node, NULL, 0, 0, &key, &len); n && !code;
	     n = mu_map_seek(&u->node, key, len, 1, &key, &len))
		code = node_life(u, n);
	return code ? code : usage_take_reservations(u);
}

/* The caller's charges depend on jobs and reservations that are hidden from them, so these are read once more. */
static int send_idle_of_hidden(struct answer *a, int64_t until_usec)
{
	struct answer all = usage_unrestricted(a, a->query, a->arena);
	MU_CLEANUP(usage_done) struct usage u = {0};
	int code = take_capacity(&u, &all, until_usec, true);

	if (!code && u.idle.spans)
		code = take_jobs(&all);
	return code ? code : reserved_idle_send(&u.idle, a);
}

int answer_usage(struct answer *a)
{
	MU_CLEANUP(usage_done) struct usage u = {0};
	Mu__Query query = *a->query;

	if (!a->query->from_usec || !a->query->to_usec || a->query->to_usec <= a->query->from_usec)
		return mu_fail(a->err, MU_EINVAL,
			       "a time range is required, and its end must be after its start");
	if (a->query->n_series_border_sec > SERIES_BORDERS_MAX)
		return mu_fail(a->err, MU_EINVAL, "a series has %zu borders, but may have at most %d",
			       a->query->n_series_border_sec, SERIES_BORDERS_MAX);
	if (a->query->after_key.len)
		return 0; /* one page */
	int64_t until_usec = usage_known_until_usec(a);
	bool charges_idle = !answer_filters_jobs(a);
	bool sees_all = !answer_hides(a, VIEW_PRIVATE_JOBS | VIEW_PRIVATE_RESERVATIONS);

	query.has_duplicates = query.duplicates = 1;
	query.n_state = 0;
	const Mu__Query *asked = a->query;
	a->query = &query;
	int code = take_capacity(&u, a, until_usec, charges_idle && sees_all);
	if (!code)
		code = take_jobs(a);
	if (!code)
		code = note_first_record(&u);
	if (!code)
		code = send_all(&u);
	if (!code && charges_idle)
		code = sees_all ? reserved_idle_send(&u.idle, a) : send_idle_of_hidden(a, until_usec);
	a->query = asked;
	return code;
}
