/* log/client/agent_check.c: see agent_check.h. */
#include "log/client/agent_check.h"

#include <string.h>

#include "log/client/conf_files.h"
#include "log/client/job_container.h"
#include "proto/base/buf.h"
#include "proto/base/text_file.h"

enum { NODE_DEVICES_MAX = 256 /* the agent's EXE_GRES_UNITS_MAX */ };

static int check_devices(const Mu__NodeConf *node, struct mu_err *err)
{
	size_t devices = 0;

	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *gres = node->gres[i];
		bool is_detected = !gres->n_file && node->gpu_detect && mu_list_has(gres->name, "gpu");

		devices += is_detected ? gres->count : gres->n_file;
	}
	if (devices > NODE_DEVICES_MAX)
		return mu_fail(err, MU_ELIMIT,
			       "gres.conf lists %zu devices for node %s, but the maximum is %d", devices,
			       node->name, NODE_DEVICES_MAX);
	return 0;
}

int agent_check_config(const Mu__ReconfigureAsk *ask, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char *clean;

	for (size_t i = 0; i < ask->config->n_node; i++)
		if (check_devices(ask->config->node[i], err))
			return err->code;
	if (!conf_files_are_served(ask->config) || !job_container_is_used(ask->config))
		return 0;
	for (size_t i = 0; i < ask->n_file; i++)
		if (ask->file[i]->name && strcmp(ask->file[i]->name, JOB_CONTAINER_FILE) == 0)
			mu_buf_add(&text, ask->file[i]->content.data, ask->file[i]->content.len);
	if (!text.len)
		return mu_fail(err, MU_EINVAL,
			       JOB_CONTAINER_FILE
			       " is missing or empty, so configless agents could not start with "
			       "JobContainerType=job_container/tmpfs; put it beside slurm.conf");
	if (mu_text_clean_bytes(JOB_CONTAINER_FILE, (char *)text.data, text.len, &arena, &clean, err))
		return err->code;
	return job_container_check(clean, ask->config, err) ? mu_wrap(err, JOB_CONTAINER_FILE) : 0;
}
