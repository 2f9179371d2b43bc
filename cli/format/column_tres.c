/* cli/format/column_tres.c: what a job asks for and holds in all, as the columns of every command count it. */
#include <inttypes.h>
#include <string.h>

#include "cli/format/column.h"
#include "cli/format/imported.h"

uint32_t cli_job_node_count(const Mu__JobRow *j)
{
	uint32_t least = j->nodes_estimate ? j->nodes_estimate : j->nodes_min;

	return j->node_count ? j->node_count : least ? least : 1;
}

static uint64_t gpus_in(Mu__GresAsk *const *ask, size_t count)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < count; i++)
		sum += ask[i]->name && strcmp(ask[i]->name, "gpu") == 0 ? ask[i]->count : 0;
	return sum;
}

static uint64_t gpus_asked(const Mu__JobRow *j)
{
	const Mu__JobSpec *s = cli_job_spec(j);
	uint64_t gpus = gpus_in(s->gres, s->n_gres) * cli_job_node_count(j);

	if (!gpus)
		gpus = gpus_in(s->gres_task, s->n_gres_task) * (j->ntasks ? j->ntasks : 1);
	if (!gpus)
		gpus = gpus_in(s->gres_job, s->n_gres_job);
	return !gpus && s->ntasks_per_gpu ? j->ntasks / s->ntasks_per_gpu : gpus;
}

uint64_t cli_job_memory(const Mu__JobRow *j, bool held)
{
	uint64_t mib = 0;

	if (j->imported && !held)
		return cli_imported_request(j, "mem");
	/* Where the request has no amount of its own, as with --mem=0, it is what the nodes gave. */
	if ((held || (!j->mem_cpu_mib && !j->mem_node_mib)) && j->n_alloc) {
		for (size_t i = 0; i < j->n_alloc; i++)
			mib += j->alloc[i]->mem_mib;
		return mib;
	}
	if (j->whole_node_mib)
		return j->whole_node_mib * cli_job_node_count(j);
	if (cli_job_spec(j)->mem_gpu_mib)
		return cli_job_spec(j)->mem_gpu_mib * gpus_asked(j);
	return j->mem_cpu_mib ? j->mem_cpu_mib * j->cpus_total : j->mem_node_mib * cli_job_node_count(j);
}

/* What a job asks of one kind of device in all, as far as counts of nodes and tasks say. */
static void asked_gres(Mu__GresAsk *const *ask, size_t count, uint64_t times, struct mu_buf *out)
{
	for (size_t i = 0; i < count; i++) {
		const char *name = ask[i]->name ? ask[i]->name : "";

		mu_buf_printf(out, ",gres/%s=%" PRIu64, name, ask[i]->count * times);
		if (ask[i]->type && *ask[i]->type)
			mu_buf_printf(out, ",gres/%s:%s=%" PRIu64, name, ask[i]->type, ask[i]->count * times);
	}
}

static bool same_gres(const Mu__GresGot *a, const Mu__GresGot *b, bool type)
{
	return strcmp(a->name ? a->name : "", b->name ? b->name : "") == 0 &&
	       (!type || strcmp(a->type ? a->type : "", b->type ? b->type : "") == 0);
}

/* What it holds: each name in the order met, and each type of it. */
static void held_gres(const Mu__JobRow *j, struct mu_buf *out)
{
	const Mu__GresGot *seen[128];
	size_t n = 0;

	for (size_t i = 0; i < j->n_alloc; i++) {
		for (size_t g = 0; g < j->alloc[i]->n_gres; g++) {
			const Mu__GresGot *got = j->alloc[i]->gres[g];
			size_t k = 0;

			while (k < n && !same_gres(seen[k], got, true))
				k++;
			if (k == n && n < sizeof seen / sizeof *seen)
				seen[n++] = got;
		}
	}
	for (size_t k = 0; k < n; k++) {
		uint64_t all = 0, typed = 0;
		bool first = true;

		for (size_t m = 0; m < k; m++)
			first = first && !same_gres(seen[m], seen[k], false);
		for (size_t i = 0; i < j->n_alloc; i++) {
			for (size_t g = 0; g < j->alloc[i]->n_gres; g++) {
				const Mu__GresGot *got = j->alloc[i]->gres[g];

				all += same_gres(got, seen[k], false) ? got->count : 0;
				typed += same_gres(got, seen[k], true) ? got->count : 0;
			}
		}
		if (first)
			mu_buf_printf(out, ",gres/%s=%" PRIu64, seen[k]->name, all);
		if (seen[k]->type && *seen[k]->type)
			mu_buf_printf(out, ",gres/%s:%s=%" PRIu64, seen[k]->name, seen[k]->type, typed);
	}
}

static void job_gres(const Mu__JobRow *j, bool held, struct mu_buf *out)
{
	const Mu__JobSpec *s = cli_job_spec(j);
	bool task = gpus_in(s->gres_task, s->n_gres_task), node = gpus_in(s->gres, s->n_gres);

	if (held && j->n_alloc) {
		held_gres(j, out);
		return;
	}
	asked_gres(s->gres, s->n_gres, cli_job_node_count(j), out);
	if (!node)
		asked_gres(s->gres_task, s->n_gres_task, j->ntasks ? j->ntasks : 1, out);
	if (!node && !task)
		asked_gres(s->gres_job, s->n_gres_job, 1, out);
	if (!node && !task && !s->n_gres_job && s->ntasks_per_gpu)
		mu_buf_printf(out, ",gres/gpu=%" PRIu64, gpus_asked(j));
}

void cli_job_tres(const Mu__JobRow *j, bool held, const struct cli_cell *acct, struct mu_buf *out)
{
	struct mu_buf gres MU_CLEANUP(mu_buf_free) = {0};
	struct mu_buf mem MU_CLEANUP(mu_buf_free) = {0};
	uint64_t mib = cli_job_memory(j, held), billing = j->billing ? j->billing : j->cpus_total;

	if (j->imported) {
		cli_imported_tres(j, held, acct, out);
		return;
	}
	mu_buf_str(&gres, "");
	job_gres(j, held, &gres);
	mu_buf_str(&mem, mib ? ",mem=" : "");
	if (mib)
		cli_put_mem(acct ? acct : &(struct cli_cell){0}, &mem, mib);
	if (acct)
		mu_buf_printf(out, "billing=%" PRIu64 ",cpu=%u%s%s,node=%u", billing, j->cpus_total,
			      (char *)gres.data, (char *)mem.data, cli_job_node_count(j));
	else
		mu_buf_printf(out, "cpu=%u%s,node=%u,billing=%" PRIu64 "%s", j->cpus_total, (char *)mem.data,
			      cli_job_node_count(j), billing, (char *)gres.data);
}
