/* cli/client/reservation_assocs.c: see reservation_assocs.h. */
#include "cli/client/reservation_assocs.h"

#include "log/os/nss.h"
#include "proto/base/buf.h"
#include "proto/value/reservation_assoc.h"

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

	if (r->n_gid)
		return of_user && mu_reservation_admits_account(r, assoc) && in_groups(r, assoc->user);
	return mu_reservation_names_assoc(r, assoc);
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
