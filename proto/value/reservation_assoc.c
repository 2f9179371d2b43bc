/* proto/value/reservation_assoc.c: see reservation_assoc.h. */
#include "proto/value/reservation_assoc.h"

#include "proto/base/compare.h"

bool mu_reservation_admits_account(const Mu__ReservationRow *r, const Mu__AssocRow *assoc)
{
	return !r->n_account || mu_is_among(r->account, r->n_account, assoc->account) != !!r->deny_accounts;
}

bool mu_reservation_names_assoc(const Mu__ReservationRow *r, const Mu__AssocRow *assoc)
{
	bool of_user = assoc->user && *assoc->user;

	if (r->n_gid || !mu_reservation_admits_account(r, assoc))
		return false;
	if (r->n_user && !r->deny_users)
		return mu_is_among(r->user, r->n_user, assoc->user);
	return !of_user && r->n_account && !r->deny_accounts;
}
