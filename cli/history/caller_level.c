/* cli/history/caller_level.c: see caller_level.h. */
#include "cli/history/caller_level.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/people.h"
#include "proto/config/conf.h"

static int read_rows(struct cli *c, Mu__What what, const ProtobufCMessageDescriptor *type, void ***ret,
		     size_t *ret_count, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = 1;
	query.what = what;
	return cli_query_all(c, &query, type, ret, ret_count, err);
}

int caller_level_find(struct cli *c, enum caller_level *ret, struct mu_err *err)
{
	void **rows = NULL;
	size_t count = 0;

	if (cli_uid() == 0) {
		*ret = CALLER_ROOT;
		return 0;
	}
	const char *name = cli_user_name(&c->arena, cli_uid());
	int rc = read_rows(c, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &rows, &count, err);

	if (rc)
		return rc;
	if (count && strcmp(mu_conf_SlurmUser(((Mu__ConfigRow *)rows[0])->config), name) == 0) {
		*ret = CALLER_ROOT;
		return 0;
	}
	rc = read_rows(c, MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, &rows, &count, err);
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
