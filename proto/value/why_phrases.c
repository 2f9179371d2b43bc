/* proto/value/why_phrases.c: see why_phrases.h. */
#include "proto/value/why_phrases.h"

#include <inttypes.h>
#include <string.h>

#include "proto/value/states.h"
#include "proto/value/why_factor.h"

const char *why_plural(uint64_t n)
{
	return n == 1 ? "" : "s";
}

void why_print_date(int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	char text[32];
	mu_date_print(usec, zone, text);
	mu_buf_str(out, text);
}

void why_print_clock(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	enum { DATE_LEN = sizeof "2000-01-01T" - 1, TIME_LEN = sizeof "00:00" - 1 };
	char then[32], now[32];

	mu_date_print(usec, zone, then);
	mu_date_print(w->now_usec, zone, now);
	then[DATE_LEN + TIME_LEN] = 0;
	mu_buf_str(out, strncmp(then, now, DATE_LEN) == 0 ? then + DATE_LEN : then);
}

void why_print_until(const Mu__WaitRow *w, int64_t usec, const struct mu_zone *zone, struct mu_buf *out)
{
	if (usec <= w->now_usec)
		return;
	mu_buf_str(out, " until ");
	why_print_clock(w, usec, zone, out);
}

void why_print_id(const Mu__WaitJob *j, struct mu_buf *out)
{
	if (j->id)
		mu_buf_str(out, j->id);
	else
		mu_buf_printf(out, "%u", j->job);
}

void why_print_ids(const Mu__Obstacle *o, struct mu_buf *out)
{
	size_t named = o->n_job < 2 ? o->n_job : 2;

	if (!named) {
		mu_buf_printf(out, "%s%u other job%s",
			      o->may_have_more && !o->queued_count ? "at least " : "", o->job_count,
			      why_plural(o->job_count));
		return;
	}
	mu_buf_printf(out, "job%s ", why_plural(o->job_count));
	for (size_t i = 0; i < named; i++) {
		if (i)
			mu_buf_str(out, i + 1 == o->job_count ? " and " : ", ");
		why_print_id(o->job[i], out);
	}
	if (o->job_count > named)
		mu_buf_printf(out, " and %s%zu more", o->may_have_more && !o->queued_count ? "at least " : "",
			      o->job_count - named);
}

static void print_holding(const Mu__WaitJob *j, struct mu_buf *out)
{
	char mem[24];
	mu_buf_printf(out, "%u CPU%s", j->cpus, why_plural(j->cpus));
	if (j->mem_mib) {
		mu_mem_print(j->mem_mib, 0, mem);
		mu_buf_printf(out, ", %s", mem);
	}
	if (j->gpus)
		mu_buf_printf(out, ", %" PRIu64 " GPU%s", j->gpus, why_plural(j->gpus));
	if (j->devices > j->gpus)
		mu_buf_printf(out, ", %" PRIu64 " device%s", j->devices - j->gpus,
			      why_plural(j->devices - j->gpus));
	if (j->node_list)
		mu_buf_printf(out, " on %s%s", j->node_list,
			      j->own_blocks ? " and the rest of its block (--exclusive=topo)" : "");
}

static void print_release(const Mu__WaitJob *j, const struct mu_zone *zone, struct mu_buf *out)
{
	if (j->in_grace)
		mu_buf_str(out, ", preempted and in its grace time");
	if (j->reclaim_usec)
		mu_buf_str(out, ", reclaimed after its minimum run time");
	if (j->state == JOB_COMPLETING) {
		mu_buf_str(out, ", completing");
	} else if (j->state == JOB_SUSPENDED) {
		mu_buf_str(out, ", suspended");
	} else if (j->until_usec) {
		mu_buf_str(out, ", until ");
		why_print_date(j->until_usec, zone, out);
	} else {
		mu_buf_str(out, ", without a time limit");
	}
	if (j->gives_way)
		mu_buf_str(out, ", but it will be preempted for this job");
}

static void print_job(const Mu__Obstacle *o, const Mu__WaitJob *j, bool with_priority,
		      const struct mu_zone *zone, struct mu_buf *out)
{
	mu_buf_str(out, "      job ");
	why_print_id(j, out);
	mu_buf_printf(out, " (%s, ", j->user ? j->user : "?");
	if (j->state == JOB_PENDING) {
		if (with_priority)
			mu_buf_printf(out, "priority %u", j->priority);
		else
			mu_buf_str(out, "pending");
		if (j->higher_tier && j->partition)
			mu_buf_printf(out, ", in partition %s", j->partition);
		if (j->has_factor && o->order && j->factor != o->order->factor)
			mu_buf_printf(out, ", ahead by %s", why_factor_name(j->factor));
		if (j->plan_usec) {
			mu_buf_str(out, ", expected at ");
			why_print_date(j->plan_usec, zone, out);
		}
	} else {
		print_holding(j, out);
		print_release(j, zone, out);
	}
	mu_buf_str(out, ")\n");
}

void why_print_jobs(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	size_t named = o->n_job < most ? o->n_job : most;

	for (size_t i = 0; i < named; i++)
		print_job(o, o->job[i], most == SIZE_MAX, zone, out);
	if (o->job_count <= named || (named && most != SIZE_MAX))
		return;
	if (named)
		mu_buf_printf(out, "      and %zu more\n", o->job_count - named);
	else if (o->job_count == 1) /* PrivateData hides it. */
		mu_buf_str(out, "      another user's job\n");
	else
		mu_buf_printf(out, "      %u jobs that you cannot view\n", o->job_count);
}

void why_print_lacking(const Mu__WaitRow *w, const Mu__Obstacle *o, struct mu_buf *out)
{
	uint64_t amount = (uint64_t)o->requested;
	char mem[24];

	mu_mem_print(amount, 0, mem);
	if (o->resource && strcmp(o->resource, "block") == 0) {
		mu_buf_str(out, "whole blocks for itself");
		return;
	}
	if (!o->resource)
		mu_buf_str(out, "resources");
	else if (strcmp(o->resource, "mem") == 0)
		mu_buf_printf(out, w->all_memory ? "all memory (%s)" : "%s of memory", mem);
	else if (strcmp(o->resource, "node") == 0)
		mu_buf_str(out, "exclusive access");
	else if (strcmp(o->resource, "cpu") == 0)
		mu_buf_printf(out, "%" PRIu64 " CPU%s", amount, why_plural(amount));
	else if (strcmp(o->resource, "gpu") == 0)
		mu_buf_printf(out, "%" PRIu64 " GPU%s", amount, why_plural(amount));
	else
		mu_buf_printf(out, "%" PRIu64 " of gres/%s", amount, o->resource);
	if (o->held_nodes)
		mu_buf_printf(out, " on %s", o->held_nodes);
}

/* True if the jobs of O are known to hold less than the job needs on their nodes. */
static bool hold_only_a_part(const Mu__Obstacle *o)
{
	uint64_t held = 0;

	if (!o->resource || !o->n_job || o->n_job < o->job_count)
		return false;
	for (size_t i = 0; i < o->n_job; i++) {
		const Mu__WaitJob *j = o->job[i];

		if (j->own_blocks)
			return false;
		if (strcmp(o->resource, "cpu") == 0)
			held += j->cpus;
		else if (strcmp(o->resource, "mem") == 0)
			held += j->mem_mib;
		else if (strcmp(o->resource, "gpu") == 0)
			held += j->gpus;
	}
	return held && held < (uint64_t)o->requested;
}

void why_print_holders(const Mu__Obstacle *o, struct mu_buf *out)
{
	mu_buf_str(out, hold_only_a_part(o) ? ", partly held by " : ", held by ");
	why_print_ids(o, out);
}

void why_print_nodes(const Mu__Obstacle *o, size_t most, const struct mu_zone *zone, struct mu_buf *out)
{
	char state[128];
	for (size_t i = 0; i < o->n_node && i < most; i++) {
		const Mu__WaitNode *n = o->node[i];
		mu_node_state_scontrol(n->base_state, n->flags, n->alloc_cpus, n->cpus ? n->cpus : 1, state);
		mu_buf_printf(out, "      node %s (%s", n->name, state);
		if (n->reason)
			mu_buf_printf(out, ", \"%s\"", n->reason);
		if (n->reason_user)
			mu_buf_printf(out, " by %s", n->reason_user);
		if (n->reason_usec) {
			mu_buf_str(out, " since ");
			why_print_date(n->reason_usec, zone, out);
		}
		mu_buf_str(out, ")\n");
	}
}
