/* query/read/assoc_subset.h: chooses the associations that a query needs, and loads them into a partial state.
 *
 * It reads a few fields of every association, twice, and decodes only those that it loads. */
#ifndef QUERY_READ_ASSOC_SUBSET_H
#define QUERY_READ_ASSOC_SUBSET_H

#include "query/read/source.h"

/* Borrowed from a row. USER is empty for an account's own association. */
struct assoc_names {
	uint32_t id;
	struct mu_view account, user;
};

/* Set the first three members, and zero the rest. */
struct assoc_subset {
	bool (*wants)(void *arg, const struct assoc_names *assoc);
	void *arg;
	bool with_siblings; /* also those with which a wanted association, or one above it, shares */

	struct mu_map accounts; /* by name */
	struct mu_map loaded;	/* a set of IDs */
	uint32_t top_id; /* of the one with the highest priority, by which all priorities are normalized */
	uint64_t top_priority;
	struct mu_arena arena;
};

/* Finds the accounts that lie above a wanted association. 0 or a database error. */
int assoc_subset_choose(struct assoc_subset *s, struct source *source, struct mu_err *err);
/* Then loads the wanted associations and those accounts into ST. */
int assoc_subset_load(struct assoc_subset *s, struct source *source, struct sch_state *st,
		      struct mu_err *err);
void assoc_subset_done(struct assoc_subset *s);

/* Whether the association of ACCOUNT is wanted, or lies above one that is. */
bool assoc_subset_leads_to(const struct assoc_subset *s, const char *account);
/* ID if it was loaded, otherwise the nearest loaded association above it; ACCOUNT is its account. 0: there is none. */
uint32_t assoc_subset_nearest(const struct assoc_subset *s, uint32_t id, struct mu_view account);

#endif
