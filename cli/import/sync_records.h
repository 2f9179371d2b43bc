/* Accounting records in a form that is the same for Slurm and Muster, so that they can be compared. */
#ifndef CLI_IMPORT_SYNC_RECORDS_H
#define CLI_IMPORT_SYNC_RECORDS_H

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"

enum sync_kind {
	SYNC_QOS,
	SYNC_ACCOUNT, /* with its association */
	SYNC_USER,
	SYNC_ASSOCIATION, /* of a user */
	SYNC_WCKEY,
	SYNC_COORDINATOR,
	SYNC_LICENSE,
	SYNC_KINDS
};

/* Parts that a kind does not have are NULL or "". */
struct sync_name {
	enum sync_kind kind;
	const char *name; /* of the QOS, account, WCKey or license */
	const char *user, *partition, *server;
};

/* KEY=VALUE for each setting that differs from its default, sorted. KEY is sacctmgr's, and each resource of a limit is a
 * setting of its own, as in GrpTRES/cpu=4. Memory is in MiB, and lists are sorted. */
struct sync_settings {
	char **item;
	size_t count;
};

struct sync_record {
	struct sync_name is;
	const char *id; /* in lower case, as in "association of bob in lab" */
	struct sync_settings settings;
	bool is_implied;   /* a coordinator who is one because of a parent account, or of UsersAreCoords */
	bool is_elsewhere; /* a user or account that also has associations on other clusters */
	struct sync_record *next, *previous;
};

/* In the order of their addition, in which an account follows its parent. Starts as zeros. */
struct sync_set {
	struct sync_record *first, *last;
	struct mu_map by_id;
};

const char *sync_id(struct sync_name name, struct mu_arena *arena);
/* NULL if SET has no such record. */
struct sync_record *sync_find(const struct sync_set *set, const char *id);
/* Adds a record with NAME and no settings, or returns the one that is there. Borrows the texts. */
struct sync_record *sync_add(struct sync_set *set, struct sync_name name, struct mu_arena *arena);
void sync_drop(struct sync_set *set, struct sync_record *record);
/* The account above an account or association, or NULL. */
struct sync_record *sync_parent(const struct sync_set *set, const struct sync_record *record,
				struct mu_arena *arena);
void sync_set_done(struct sync_set *set);

/* "" if KEY has its default. */
const char *sync_get(struct sync_settings settings, const char *key);
/* A copy of SETTINGS in which KEY has VALUE; "" is its default. */
struct sync_settings sync_with(struct sync_settings settings, const char *key, const char *value,
			       struct mu_arena *arena);
/* Slurm stores texts in lower case, and both kinds of quotes as a grave accent. Such differences do not count. */
bool sync_same_value(const char *a, const char *b);
/* The keys whose values differ, up to a NULL. */
const char **sync_differences(struct sync_settings a, struct sync_settings b, struct mu_arena *arena);

/* One record's part of a difference. BEFORE is NULL for an addition, and AFTER for a removal. */
struct sync_step {
	const struct sync_record *before, *after;
	const char *error; /* why it has failed, or NULL */
};

#endif
