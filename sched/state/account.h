/* sched/state/account.h: accounts, users, associations and QOS in State; what their jobs hold; what they used.
 * Room-internal.
 *
 * Rows say what was set and what was used. Derived from them and from the job rows: the tree, the compiled
 * limits, and the tallies: for each association, QOS, and user or account within a QOS, how many jobs wait
 * and run and what the running ones hold. A tally is kept up by two calls, one when a job comes or leaves
 * State's living jobs, one when it starts or stops running, so that a check costs the depth of the tree. */
#ifndef SCHED_ACCOUNT_H
#define SCHED_ACCOUNT_H

#include "sched/record/state.h"

void sch__accounts_free(struct sch_state *st);
void sch__accounts_found(struct sch_ev *ev); /* root, its user, QOS normal */
int sch__accounts_load(struct sch_state *st, uint8_t kind, const void *row,
		       struct mu_err *err); /* takes ROW */
int sch__accounts_load_done(struct sch_state *st, struct mu_err *err);
void sch__accounts_rec_key(const struct sch_rec *rec, struct sch_key *ret);
void sch__accounts_rec_pack(const struct sch_state *st, const struct sch_rec *rec, struct mu_buf *out);
void sch__accounts_rec_free(struct sch_state *st, struct sch_rec *rec);
struct sch_rec *sch__accounts_rec_find(const struct sch_state *st, const struct sch_key *key);
const struct mu_map *sch__accounts_map(const struct sch_state *st, uint8_t kind);
struct sch_account *sch__account(const struct sch_state *st, const char *name);
struct sch_user *sch__user(const struct sch_state *st, const char *name);
struct sch_qos *sch__qos(const struct sch_state *st, const char *name);
/* The stored spelling of NAME (may be NULL), which is found in any case; NAME itself if none or several match. */
const char *sch__account_name(const struct sch_state *st, const char *name);
const char *sch__qos_name(const struct sch_state *st, const char *name);
/* The catalog record after AFTER (NULL: the first) whose key starts with PREFIX, or NULL. AFTER may have been removed. */
struct sch_catalog *sch__catalog_next(const struct sch_state *st, const char *prefix, const struct sch_catalog *after);
struct sch_catalog *sch__catalog_build(struct sch_state *st, Mu__CatalogRow *row); /* takes ROW */
struct sch_assoc *sch__assoc(const struct sch_state *st, uint32_t id);
struct sch_assoc *sch__assoc_at(const struct sch_state *st, const char *account, const char *user,
				const char *partition);
/* The highest priority that an association has as its own. */
uint32_t sch__assoc_priority_max(const struct sch_state *st);
/* Adds A to the indexes of its row, or removes it: around each change of its names, QOS or priority. */
void sch__assoc_index(struct sch_state *st, struct sch_assoc *a, bool present);
/* The association that a job of USER in ACCOUNT and PARTITION counts under, or NULL. */
struct sch_assoc *sch__assoc_for(const struct sch_state *st, const char *account, const char *user,
				 const char *partition);
/* Number of the resource NAME; SCH_TRES_MAX when there are too many. */
uint32_t sch__tres(struct sch_state *st, const char *name);
uint32_t sch__tres_known(const struct sch_state *st, const char *name); /* SCH_TRES_MAX: unknown */
enum { SCH_TRES_NAME = 260 };
/* "gres/gpu" or, with TYPE, "gres/gpu:a100". */
void sch__tres_gres(char out[SCH_TRES_NAME], const char *name, const char *type);
/* 0 None, 1 Operator, 2 Administrator. */
unsigned sch__admin_level(const struct sch_state *st, const Mu__Author *a);
struct sch_account *sch__account_build(struct sch_state *st, Mu__AccountRow *row);
struct sch_user *sch__user_build(struct sch_state *st, Mu__UserRow *row);
struct sch_assoc *sch__assoc_build(struct sch_state *st, Mu__AssocRow *row);
struct sch_qos *sch__qos_build(struct sch_state *st, Mu__QosRow *row);
void sch__caps_compile(struct sch_state *st, struct sch_caps *c, const Mu__Limits *l);

#endif
