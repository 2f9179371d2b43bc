/* query/read/rights.h: what PrivateData lets the caller of a query see.
 *
 * Rights always come from the present: a query about the past is judged by today's AdminLevel, coordinators and
 * account tree. The rules are those of slurm.conf(5) and slurmdbd.conf(5), PrivateData. */
#ifndef QUERY_READ_RIGHTS_H
#define QUERY_READ_RIGHTS_H

#include "proto/base/map.h"
#include "proto/schema/reservation.pb-c.h"
#include "query/read/rows.h"
#include "query/read/source.h"

struct query_rights {
	struct query_caller caller; /* .operator includes AdminLevel */
	unsigned hidden;	    /* enum view_private: what is private for this caller */
	bool hides_wckeys;	    /* as in Slurm, only operators list WCKeys, whatever PrivateData says */
	/* For events and actions: the caller coordinates an account. */
	bool has_coordinator_history;
	/* Sets of account names. They are filled only as far as the query needs them. */
	struct mu_map coordinated; /* with their sub-accounts */
	struct mu_map member;	   /* in which the caller has an association */
	struct mu_map parent;	   /* any account -> the name of its parent */
};

/* Reads CALLER's rights for QUERY. Memory is ARENA's, but RET needs query_rights_done, also after a failure.
 * PREVIEW is as for source_open_preview. 0 or a database error. */
int query_rights_load(struct view *v, const struct live *preview, const Mu__Query *query,
		      const struct query_caller *caller, struct mu_arena *arena, struct query_rights *ret,
		      struct mu_err *err);
/* The same with the accounts that CALLER coordinates, unless CALLER is an operator. */
int query_rights_load_coordinated(struct view *v, const struct query_caller *caller, struct mu_arena *arena,
				  struct query_rights *ret, struct mu_err *err);
void query_rights_done(struct query_rights *r);

/* What is private for this caller of a past moment. With PrivateData=events, that includes the nodes. */
unsigned query_hidden_in_past(const struct query_rights *r);

/* USER and ACCOUNT may be NULL in the following. An association without a user is its account's own. */
bool query_is_caller(const struct query_rights *r, const char *user);
bool query_coordinates(const struct query_rights *r, const char *account);
/* Is ACCOUNT the same as ANCESTOR, or below it? */
bool query_account_within(const struct query_rights *r, const char *account, const char *ancestor);
/* Whether each of the changes concerns an account that the caller coordinates, or a user's place in one. */
bool query_coordinates_changes(const struct query_rights *r, const Mu__AccountsChanged *changed);
bool query_sees_job(const struct query_rights *r, uint32_t uid, struct mu_view account);
bool query_sees_account(const struct query_rights *r, const char *account);
bool query_sees_association(const struct query_rights *r, const char *account, const char *user);
bool query_sees_usage(const struct query_rights *r, const char *account, const char *user);
bool query_sees_reservation(const struct query_rights *r, const Mu__ReservationRow *v);

#endif
