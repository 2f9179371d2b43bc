/* log/tools/whatif/coordinator.c: see coordinator.h. */
#include "log/tools/whatif/coordinator.h"

#include <stdlib.h>

#include "log/shared/analysis_child.h"
#include "log/tools/common/limit_changes.h"

static int check_setting(const struct query_rights *rights, const char *word, struct mu_arena *arena,
			 struct mu_err *err)
{
	struct sch_whatif_limit limit;

	if (limit_change_is(word)) {
		int code = limit_change_parse(word, arena, &limit, err);

		if (code || query_coordinates_changes(rights, &limit.change))
			return code;
	}
	return mu_fail(
	    err, MU_EPERM,
	    "--set %s: a coordinator can change only an own account, as in account:NAME:QuotaTRES=gres/gpu=8",
	    word);
}

int coordinator_restrict(struct view *v, struct whatif_rules *rules, struct mu_arena *arena,
			 struct query_rights *rights, struct mu_err *err)
{
	const struct query_caller caller = {.user = getenv(ANALYSIS_COORDINATOR_VARIABLE)};

	if (!caller.user)
		return 0;
	if (rules->conf || rules->add_count || rules->drop_count)
		return mu_fail(err, MU_EPERM,
			       "only operators can use --conf, --add-nodes and --drop-reservation");
	int code = query_rights_load_coordinated(v, &caller, arena, rights, err);

	for (size_t i = 0; i < rules->set_count && !code; i++)
		code = check_setting(rights, rules->set[i], arena, err);
	rules->coordinator = rights;
	return code;
}
