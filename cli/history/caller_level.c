/* cli/history/caller_level.c: see caller_level.h. */
#include "cli/history/caller_level.h"

#include <string.h>

#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "proto/config/conf.h"

int caller_level_find(struct cli *c, enum caller_level *ret, struct mu_err *err)
{
	void **rows = NULL;
	size_t count = 0;

	if (cli_uid() == 0) {
		*ret = CALLER_ROOT;
		return 0;
	}
	const char *name = cli_user_name(&c->arena, cli_uid());
	int rc = cli_query_rows(c, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	if (count && strcmp(mu_conf_SlurmUser(((Mu__ConfigRow *)rows[0])->config), name) == 0) {
		*ret = CALLER_ROOT;
		return 0;
	}
	rc = cli_query_rows(c, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, &rows, &count, err);
	if (rc)
		return rc;
	*ret = CALLER_USER;
	for (size_t i = 0; i < count; i++) {
		const Mu__UserRow *user = rows[i];

		if (user->name && strcmp(user->name, name) == 0)
			*ret = (enum caller_level)user->admin;
	}
	return 0;
}
