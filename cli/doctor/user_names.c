/* cli/doctor/user_names.c: see user_names.h. */
#include "cli/doctor/user_names.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "cli/doctor/child.h"
#include "log/os/nss.h"

enum { LOOKUP_MSEC = 3000, USERS_NAMED = 5 };

struct misnamed_users {
	size_t count;
	struct {
		size_t index;
		char login[LOGIN_NAME_MAX];
	} user[USERS_NAMED];
};

static void find_misnamed_task(void *arg, size_t task, void *result)
{
	const struct doctor *d = arg;
	struct misnamed_users *found = result;

	for (size_t i = 0; i < d->users && found->count < USERS_NAMED; i++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		const char *login = nss_login_name(d->user[i]->name, &arena);

		if (!login || strcmp(login, d->user[i]->name) == 0)
			continue;
		found->user[found->count].index = i;
		(void)snprintf(found->user[found->count].login, LOGIN_NAME_MAX, "%s", login);
		found->count++;
	}
}

static bool is_stored(const struct doctor *d, const char *name)
{
	for (size_t i = 0; i < d->users; i++)
		if (strcmp(d->user[i]->name, name) == 0)
			return true;
	return false;
}

void doctor_check_user_names(struct doctor *d)
{
	if (!d->users || d->agent_node)
		return;
	const struct misnamed_users *found =
	    child_run_tasks(find_misnamed_task, d, 1, sizeof *found, LOOKUP_MSEC, d->arena);

	for (size_t i = 0; i < found->count; i++) {
		const char *name = d->user[found->user[i].index]->name, *login = found->user[i].login;

		report_warning(
		    &d->report, CHECK_USERS,
		    "the associations of user %s apply to no job, because that user's login name is %s", name,
		    login);
		if (is_stored(d, login))
			report_fix(&d->report, "give them to %s, and run: sacctmgr delete user \"%s\"", login,
				   name);
		else
			report_fix(&d->report, "sacctmgr modify user \"%s\" set NewName=\"%s\"", name, login);
	}
}
