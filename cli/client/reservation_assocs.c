/* cli/client/reservation_assocs.c: see reservation_assocs.h. */
#include "cli/client/reservation_assocs.h"

#include <string.h>

#include "log/os/nss.h"
#include "proto/base/buf.h"

static bool contains(char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; name && i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

static bool in_groups(const Mu__ReservationRow *r, const char *user)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *entry = nss_user_by_name(user, &arena);
	size_t count = 0;
	const uint32_t *gids = entry ? nss_group_list(user, entry->pw_gid, &arena, &count) : NULL;

	for (size_t i = 0; gids && i < count; i++)
		for (size_t k = 0; k < r->n_gid; k++)
			if (gids[i] == r->gid[k])
				return true;
	return false;
}

static bool is_listed(const Mu__ReservationRow *r, const Mu__AssocRow *assoc)
{
	bool of_user = assoc->user && *assoc->user;

	if (r->n_account && contains(r->account, r->n_account, assoc->account) == !!r->deny_accounts)
		return false;
	if (r->n_gid)
		return of_user && in_groups(r, assoc->user);
	if (r->n_user && !r->deny_users)
		return contains(r->user, r->n_user, assoc->user);
	return !of_user && r->n_account && !r->deny_accounts;
}

const char *cli_reservation_assocs(const Mu__ReservationRow *r, Mu__AssocRow *const *assocs, size_t count,
				   struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf ids = {0};

	for (size_t i = 0; r && i < count; i++)
		if (is_listed(r, assocs[i]))
			mu_buf_printf(&ids, "%s%u", ids.len ? "," : "", assocs[i]->id);
	return ids.len ? mu_arena_strdup(arena, (char *)ids.data) : "";
}
