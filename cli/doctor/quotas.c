/* cli/doctor/quotas.c: see quotas.h. */
#include "cli/doctor/quotas.h"

#include <string.h>

#include "proto/base/map.h"
#include "proto/config/conf.h"
#include "proto/config/job_defaults.h"
#include "proto/value/quota_use.h"

enum { QUOTAS_NAMED = 5 };

/* Also of one type of TRES. */
static bool has_quota_of(const struct doctor *d, const char *tres)
{
	for (size_t i = 0; i < d->quotas; i++) {
		const char *name = d->quota[i]->tres;

		if (name && strcspn(name, ":") == strlen(tres) && strncmp(name, tres, strlen(tres)) == 0)
			return true;
	}
	return false;
}

static bool has_gpus(const Mu__NodeRow *node)
{
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresHave *gres = node->gres[i];

		if (gres->name && strcmp(gres->name, "gpu") == 0 && gres->count)
			return true;
	}
	return false;
}

/* A partition with GPUs in which a job takes all memory of its nodes unless it asks for less; NULL if there is none. */
static const char *partition_without_memory_default(const struct doctor *d)
{
	MU_CLEANUP(mu_map_clear) struct mu_map gpu_nodes = {0};
	const Mu__Config *config = d->active;

	if (!config || !config->select_type_parameters ||
	    !strcasestr(config->select_type_parameters, "MEMORY") || config->def_mem_cpu_mib ||
	    config->def_mem_node_mib)
		return NULL;
	uint64_t per_gpu = mu_cluster_job_default(config, MU_PARTITION_EXTRA_DefMemPerGPU);

	for (size_t i = 0; i < d->nodes; i++)
		if (has_gpus(d->node[i]))
			mu_map_put(&gpu_nodes, d->node[i]->name, strlen(d->node[i]->name), d->node[i]);
	for (size_t i = 0; i < config->n_partition; i++) {
		const Mu__PartitionConf *part = config->partition[i];

		if (part->def_mem_cpu_mib || part->def_mem_node_mib ||
		    mu_job_default(part, MU_PARTITION_EXTRA_DefMemPerGPU, per_gpu))
			continue;
		for (size_t k = 0; k < part->n_node; k++)
			if (mu_map_get(&gpu_nodes, part->node[k], strlen(part->node[k])))
				return part->name;
	}
	return NULL;
}

static void warn_of_memory_default(struct doctor *d)
{
	const char *partition = partition_without_memory_default(d);

	if (!partition)
		return;
	report_warning(&d->report, CHECK_QUOTAS,
		       "in partition %s, a job without --mem gets all memory of its nodes, so a job of one "
		       "GPU fills a whole home node",
		       partition);
	report_fix(&d->report, "set DefMemPerGPU or DefMemPerCPU");
}

void doctor_check_quotas(struct doctor *d)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	const Mu__QuotaUse *unmet = NULL;
	size_t cut = 0;

	for (size_t i = 0; i < d->quotas; i++) {
		const Mu__QuotaUse *use = d->quota[i];

		if (!unmet && use->excess && use->tres)
			unmet = use;
		if (use->effective >= use->quota || !use->account || !use->tres)
			continue;
		if (++cut > QUOTAS_NAMED)
			continue;
		mu_buf_printf(&list, "%s%s from ", list.len ? ", " : "", use->account);
		mu_quota_print_amount(use->tres, use->quota, &list);
		mu_buf_str(&list, " to ");
		mu_quota_print_amount(use->tres, use->effective, &list);
	}
	if (cut > QUOTAS_NAMED)
		mu_buf_printf(&list, " and %zu more", cut - QUOTAS_NAMED);
	if (cut) {
		report_warning(&d->report, CHECK_QUOTAS,
			       "quotas add up to more than their parent account has, and are cut: %s",
			       (char *)list.data);
		report_fix(&d->report, "lower QuotaTRES with sacctmgr; sshare --quota lists all");
	} else if (unmet) {
		mu_quota_print_amount(unmet->tres, unmet->excess, &list);
		report_warning(&d->report, CHECK_QUOTAS,
			       "quotas add up to %s more than the nodes in service have, so a job within its "
			       "quota may have to wait",
			       (char *)list.data);
		report_fix(&d->report, "return nodes to service, or lower QuotaTRES with sacctmgr");
	}
	if (d->quotas && d->active && d->active->has_job_requeue && !d->active->job_requeue) {
		report_warning(&d->report, CHECK_QUOTAS,
			       "with JobRequeue=0, a job borrows idle GPUs only if it has --requeue or "
			       "--borrow=yes, so the quotas act as hard limits");
		report_fix(&d->report, "set JobRequeue=1, or tell users about those options");
	}
	if (has_quota_of(d, "gres/gpu"))
		warn_of_memory_default(d);
	if (d->quotas)
		report_ok(&d->report, CHECK_QUOTAS, "the quotas of all accounts can be met at once");
}
