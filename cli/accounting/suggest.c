/* cli/accounting/suggest.c: see suggest.h. */
#include "cli/accounting/suggest.h"

#include <inttypes.h>
#include <string.h>

#include "cli/client/safe_text.h"
#include "cli/format/column.h"
#include "proto/value/states.h"
#include "proto/value/units.h"

enum { RUNS_MIN = 3, WINDOW_DAYS = 30, TIME_STEP_SEC = 300, MEM_STEP_MIB = 128 };

struct search {
	struct cli *cli;
	const Mu__JobRow *job;
	uint32_t runs;
	int64_t longest_sec, peak_mib;	    /* of completed runs */
	int64_t exceeded_sec, exceeded_mib; /* the largest limits that were too small */
};

static int64_t larger(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static uint64_t gpus_of(const Mu__JobRow *j)
{
	uint64_t count = 0;

	for (size_t i = 0; i < j->n_alloc; i++)
		for (size_t g = 0; g < j->alloc[i]->n_gres; g++)
			if (j->alloc[i]->gres[g]->name && strcmp(j->alloc[i]->gres[g]->name, "gpu") == 0)
				count += j->alloc[i]->gres[g]->count;
	return count;
}

/* The largest task of a step, times its tasks on one node. */
static int64_t node_peak_mib(const Mu__HistRow *row)
{
	int64_t peak = 0;

	for (size_t i = 0; i < row->n_step; i++) {
		const Mu__StepRow *s = row->step[i];
		uint64_t nodes = (uint64_t)larger(s->node_count, 1), tasks = (uint64_t)larger(s->tasks, 1);

		if (s->usage)
			peak = larger(
			    peak,
			    (int64_t)((s->usage->max_rss_kib * ((tasks + nodes - 1) / nodes) + 1023) / 1024));
	}
	return peak;
}

static void add_record(void *arg, struct mu_view bytes)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct search *s = arg;
	const Mu__HistRow *row = cli_unpack(s->cli, &mu__hist_row__descriptor, bytes, &arena);
	const Mu__JobRow *j = row ? row->job : NULL;

	if (!j || j->node_count != s->job->node_count || j->cpus_total != s->job->cpus_total ||
	    gpus_of(j) != gpus_of(s->job))
		return;
	/* Imported users whom the host does not know share a UID. */
	if (j->user && s->job->user && strcmp(j->user, s->job->user) != 0)
		return;
	int64_t elapsed_sec = cli_job_elapsed_sec(j, s->cli->now_usec);

	if (j->state == JOB_COMPLETED) {
		s->runs++;
		s->longest_sec = larger(s->longest_sec, elapsed_sec);
		s->peak_mib = larger(s->peak_mib, node_peak_mib(row));
	}
	if (j->state == JOB_TIMEOUT)
		s->exceeded_sec = larger(s->exceeded_sec, elapsed_sec);
	for (size_t i = 0; j->state == JOB_OUT_OF_MEMORY && i < j->n_alloc; i++)
		s->exceeded_mib = larger(s->exceeded_mib, (int64_t)j->alloc[i]->mem_mib);
}

/* A quarter more than was USED, or twice a limit that was EXCEEDED if no completed run needed more. */
static int64_t with_margin(int64_t used, int64_t exceeded, int64_t step)
{
	int64_t amount = exceeded >= used ? 2 * exceeded : used + used / 4;

	return (amount + step - 1) / step * step;
}

int suggestion_find(struct cli *c, const Mu__JobRow *job, struct suggestion *ret, struct mu_err *err)
{
	struct search s = {.cli = c, .job = job, .longest_sec = 1};
	Mu__Query query = MU__QUERY__INIT;
	char *name = job->spec ? job->spec->name : NULL, *partition = job->partition;
	uint32_t uid = job->uid;

	query.has_what = query.has_from_usec = query.has_to_usec = true;
	query.what = MU__WHAT__WHAT_ACCT;
	query.to_usec = mu_job_state_ended(job->state) ? job->end_usec + 1 : c->now_usec;
	query.from_usec = larger(query.to_usec - WINDOW_DAYS * INT64_C(86400000000), 1);
	query.n_uid = query.n_name = query.n_partition = 1;
	query.uid = &uid;
	query.name = &name;
	query.partition = &partition;
	int rc = name && partition && job->start_usec ? cli_query(c, &query, add_record, &s, err) : 0;

	if (rc)
		return rc;
	*ret = (struct suggestion){.runs = s.runs};
	if (s.runs >= RUNS_MIN) {
		ret->time_sec = with_margin(s.longest_sec, s.exceeded_sec, TIME_STEP_SEC);
		ret->mem_mib = with_margin(s.peak_mib, s.exceeded_mib, MEM_STEP_MIB);
	}
	return 0;
}

void suggestion_print(const struct suggestion *s)
{
	char time[32], mem[24];

	if (!s->time_sec)
		return;
	mu_span_print(s->time_sec, 0, time);
	mu_mem_print((uint64_t)s->mem_mib, 0, mem);
	printf("Suggested: --time=%s", time);
	if (s->mem_mib)
		printf(" --mem=%s", mem);
	printf(" (from %" PRIu32 " similar runs)\n", s->runs);
}

void suggestion_json(struct mu_json *j, const struct suggestion *s)
{
	json_object(j, "suggested");
	json_number(j, "similar_runs", s->runs);
	json_number(j, "time_sec", s->time_sec);
	json_number(j, "memory_mib", s->mem_mib);
	json_object_end(j);
}
