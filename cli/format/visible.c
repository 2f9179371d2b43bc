/* cli/format/visible.c: see visible.h. */
#include "cli/format/visible.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "log/os/nss.h"

static bool names_allowed_group(const Mu__Author *user, const Mu__PartitionConf *partition)
{
	for (size_t i = 0; i < partition->n_allow_groups; i++) {
		const char *allowed = partition->allow_groups[i];
		char *end = NULL;
		unsigned long gid = strtoul(allowed, &end, 10);

		if (strcasecmp(allowed, "ALL") == 0)
			return true;
		for (size_t k = 0; k < user->n_group_name; k++)
			if (strcmp(user->group_name[k], allowed) == 0 ||
			    (!*end && k < user->n_groups && gid == user->groups[k]))
				return true;
	}
	return false;
}

static bool in_allowed_group(const char *user, const Mu__PartitionConf *partition)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	size_t count = 0;

	if (cli_caller() && cli_caller()->groups)
		return names_allowed_group(cli_caller()->groups, partition);
	const uint32_t *groups = nss_group_list(user, cli_gid(), &arena, &count);

	for (size_t i = 0; i < partition->n_allow_groups; i++) {
		uint32_t gid;

		if (strcasecmp(partition->allow_groups[i], "ALL") == 0)
			return true;
		if (cli_group_id(partition->allow_groups[i], &gid, NULL))
			continue;
		for (size_t k = 0; k < count; k++)
			if (groups[k] == gid)
				return true;
	}
	return false;
}

bool cli_partition_visible(struct cli *c, const Mu__PartitionConf *partition)
{
	if (cli_uid() == 0 || (!partition->hidden && !partition->n_allow_groups))
		return true;
	const char *user = cli_user_name(&c->arena, cli_uid());

	if (c->conf.slurm_user && strcmp(c->conf.slurm_user, user) == 0)
		return true;
	return !partition->hidden && in_allowed_group(user, partition);
}
