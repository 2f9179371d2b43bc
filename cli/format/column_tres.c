/* cli/format/column_tres.c: what a job asks for and holds in all, as the columns of every command count it. */
#include <inttypes.h>

#include "cli/format/column.h"
#include "cli/format/imported.h"
#include "proto/layout/request.h"

uint32_t cli_job_node_count(const Mu__JobRow *j)
{
	return mu_job_nodes(j);
}

uint64_t cli_job_memory(const Mu__JobRow *j, bool held)
{
	return j->imported && !held ? cli_imported_request(j, "mem") : mu_job_mem_mib(j, held);
}

void cli_job_tres(const Mu__JobRow *j, bool held, const struct cli_cell *acct, struct mu_buf *out)
{
	struct mu_arena arena MU_CLEANUP(mu_arena_free) = {0};
	struct mu_tres devices = {0};
	struct mu_buf gres MU_CLEANUP(mu_buf_free) = {0};
	struct mu_buf mem MU_CLEANUP(mu_buf_free) = {0};
	uint64_t mib = cli_job_memory(j, held), billing = j->billing ? j->billing : j->cpus_total;

	if (j->imported) {
		cli_imported_tres(j, held, acct, out);
		return;
	}
	mu_job_gres(j, held, &arena, &devices);
	mu_buf_str(&gres, devices.count ? "," : "");
	mu_tres_print(&devices, MU_TRES_BY_ID, false, &gres);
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
