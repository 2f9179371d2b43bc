/* cli/format/column_tres.c: what a job asks for and holds in all, as the columns of every command count it. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/format/column.h"
#include "cli/client/active_config.h"
#include "cli/format/imported.h"
#include "proto/config/conf.h"
#include "proto/layout/released_request.h"
#include "proto/layout/request.h"
#include "proto/value/gpu_usage.h"
#include "proto/value/states.h"

uint32_t cli_job_node_count(const Mu__JobRow *j)
{
	return mu_job_nodes(j);
}

/* J's row with the size that was requested, which a start overwrites. */
static Mu__JobRow as_requested(const Mu__JobRow *j)
{
	Mu__JobRow row = *j;

	row.spec = (Mu__JobSpec *)cli_job_spec(j);
	row.node_count = row.nodes_estimate = 0;
	const Mu__AdmittedRequest *size = row.spec->requested;

	if (!size) {
		mu_released_restore_request(&row);
		return row;
	}
	row.ntasks = size->tasks;
	row.cpus_total = size->cpus < UINT32_MAX ? (uint32_t)size->cpus : UINT32_MAX;
	row.billing = size->billing;
	return row;
}

uint64_t cli_job_requested_cpus(const Mu__JobRow *j)
{
	return j->imported ? cli_imported_request(j, "cpu") : as_requested(j).cpus_total;
}

uint64_t cli_job_memory(const Mu__JobRow *j, bool held)
{
	if (held)
		return mu_job_mem_mib(j, true);
	if (j->imported)
		return cli_imported_request(j, "mem");
	Mu__JobRow requested = as_requested(j);

	return mu_job_mem_mib(&requested, false);
}

const char *cli_tracked_tres(struct cli *c)
{
	const Mu__ConfigRow *row;
	struct mu_err err = {0};

	return muster_held_config(c, &row, &err) ? NULL : mu_conf_AccountingStorageTRES(row->config);
}

/* Appends ",NAME=COUNT" for each. A type is listed only where the site tracks it, since gres/gpu includes it. */
static void put_gres(struct mu_tres *gres, const char *tracked, enum mu_tres_order order, struct mu_buf *out)
{
	size_t kept = 0;

	for (size_t i = 0; i < gres->count; i++)
		if (!tracked || !strchr(gres->item[i].name, ':') || mu_list_has(tracked, gres->item[i].name))
			gres->item[kept++] = gres->item[i];
	gres->count = kept;
	mu_buf_str(out, kept ? "," : "");
	mu_tres_print(gres, order, false, out);
}

/* Adds those licenses of a job's "NAME[:COUNT],..." that the site tracks. */
static void add_licenses(const char *list, const char *tracked, struct mu_arena *arena, struct mu_tres *tres)
{
	for (char *rest = mu_arena_strdup(arena, list); rest;) {
		const char *item = strsep(&rest, ",;");
		int len = (int)strcspn(item, ":=");
		const char *name = mu_arena_printf(arena, "license/%.*s", len, item);
		uint64_t count = item[len] ? strtoull(item + len + 1, NULL, 10) : 1;

		if (count && mu_list_has(tracked, name))
			mu_tres_add(tres, arena, name, count);
	}
}

static void put_job_tres(const Mu__JobRow *job, bool held, const char *tracked, const struct cli_cell *acct,
			 struct mu_buf *out)
{
	struct mu_arena arena MU_CLEANUP(mu_arena_free) = {0};
	struct mu_tres devices = {0};
	struct mu_buf gres MU_CLEANUP(mu_buf_free) = {0};
	struct mu_buf mem MU_CLEANUP(mu_buf_free) = {0};

	if (job->imported) {
		cli_imported_tres(job, held, acct, out);
		return;
	}
	Mu__JobRow j = held ? *job : as_requested(job);
	uint64_t mib = mu_job_mem_mib(&j, held), billing = mu_job_billing(&j, held);

	mu_job_gres(&j, held, &arena, &devices);
	if (tracked && cli_job_counted_licenses(job))
		add_licenses(cli_job_counted_licenses(job), tracked, &arena, &devices);
	if (acct && held && mu_job_joules(job))
		mu_buf_printf(&gres, ",energy=%" PRIu64, mu_job_joules(job));
	put_gres(&devices, tracked, acct ? MU_TRES_BY_NAME : MU_TRES_BY_ID, &gres);
	mu_buf_str(&mem, mib ? ",mem=" : "");
	if (mib)
		cli_put_mem(acct ? acct : &(struct cli_cell){0}, &mem, mib);
	const char *billed = billing ? mu_arena_printf(&arena, "billing=%" PRIu64, billing) : "";
	const char *comma = billing ? "," : "";

	if (acct)
		mu_buf_printf(out, "%s%scpu=%u%s%s,node=%u", billed, comma, j.cpus_total, (char *)gres.data,
			      (char *)mem.data, mu_job_nodes(&j));
	else
		mu_buf_printf(out, "cpu=%u%s,node=%u%s%s%s", j.cpus_total, (char *)mem.data, mu_job_nodes(&j), comma,
			      billed, (char *)gres.data);
}

void cli_job_tres(const Mu__JobRow *j, bool held, const struct cli_cell *acct, struct mu_buf *out)
{
	put_job_tres(j, held, acct ? acct->tracked_tres : NULL, acct, out);
}

void cli_job_tracked_tres(const Mu__JobRow *j, bool held, const char *tracked, struct mu_buf *out)
{
	put_job_tres(j, held, tracked, NULL, out);
}

void cli_step_tres(const struct cli_cell *acct, struct mu_buf *out)
{
	struct mu_arena arena MU_CLEANUP(mu_arena_free) = {0};
	const Mu__StepRow *step = acct->step;
	struct mu_tres devices = {0};

	if (step->step == MU_STEP_EXTERN && acct->job && acct->job->n_alloc && cli_job_spec(acct->job)->requested) {
		cli_job_tres(acct->job, true, acct, out);
		return;
	}
	for (size_t i = 0; i < step->n_gres; i++) {
		const Mu__GresGot *g = step->gres[i];

		mu_tres_add(&devices, &arena, mu_arena_printf(&arena, "gres/%s", g->name), g->count);
		if (g->type && *g->type)
			mu_tres_add(&devices, &arena, mu_arena_printf(&arena, "gres/%s:%s", g->name, g->type), g->count);
	}
	mu_buf_printf(out, "cpu=%u", step->cpus);
	put_gres(&devices, acct->tracked_tres ? acct->tracked_tres : "", MU_TRES_BY_NAME, out);
	if (step->mem_mib) {
		mu_buf_str(out, ",mem=");
		cli_put_mem(acct, out, step->mem_mib);
	}
	mu_buf_printf(out, ",node=%u", step->node_count ? step->node_count : 1);
}
