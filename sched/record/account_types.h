/* sched/record/account_types.h: accounts, users, associations, QOS, their limits and usage. */
#ifndef SCHED_RECORD_ACCOUNT_TYPES_H
#define SCHED_RECORD_ACCOUNT_TYPES_H

#include "proto/config/billing.h"
#include "proto/base/fixed.h"
#include "proto/base/map.h"
#include "proto/schema/account.pb-c.h"
#include "proto/schema/rows.pb-c.h"
#include "sched/record/job_types.h"
#include "sched/record/record_types.h"

/* Kinds of trackable resources that are told apart, each a number within one State: the first are fixed,
 * others come with the names of devices. 32 are twice what any site lists. */
enum { SCH_TRES_CPU, SCH_TRES_MEM, SCH_TRES_NODE, SCH_TRES_BILLING, SCH_TRES_WALL, SCH_TRES_FIXED };
enum { SCH_TRES_MAX = 32 };
#define SCH_TRES_LICENCE "license/"
/* Depth of the tree of accounts, changes in one event (some 100 bytes each), associations of a cluster. */
enum { SCH_TREE_DEPTH_MAX = 64, SCH_CHANGES_MAX = 1000, SCH_ASSOCS_MAX = 100000 };
#define SCH_SHARES_PARENT 2147483647u

/* What a job holds or would hold, by TRES number; node: the most of it on one node. */
struct sch_demand {
	int64_t v[SCH_TRES_MAX], node[SCH_TRES_MAX];
	/* Its v[SCH_TRES_NODE] nodes, where they are known, in one of two forms; borrowed. */
	Mu__AllocNode *const *rows;
	const struct sch_alloc *allocs;
};

enum sch_limit {
#define MU_LIMIT_PLAIN(id, field, owners, names, heading, width, kind, assoc_reason, qos_reason, ...) \
	SCH_LIMIT_##id,
#define MU_LIMIT_TRES(id, field, owners, names, heading, width, assoc_reason, qos_reason, ...) SCH_LIMIT_##id,
#include "proto/value/limits.def"
	SCH_LIMITS
};
struct sch_cap {
	uint8_t limit, tres;
	int64_t count;
};
/* Limits of one row, compiled. */
struct sch_caps {
	int64_t plain[SCH_LIMITS]; /* -1: none */
	struct sch_cap *v;
	uint32_t count;
	bool any;
};

struct sch_tally_item {
	int64_t used;  /* held by running jobs */
	uint64_t rate; /* by which usage grows per second, as amounts count */
	/* Of the jobs that are not suspended: the sum of used * UsageFactor in thousandths, and the sum of that * the
	 * expected end in seconds. */
	__int128 weight, end;
};
struct sch_tally {
	uint32_t jobs, submits; /* running; all that have not ended */
	uint32_t leaving;	/* those submits that are completing, which no limit counts */
	uint32_t count;
	struct sch_tally_item *item; /* by TRES number */
	uint32_t accruing;	     /* waiting jobs that have a place among those whose age counts */
	struct mu_map nodes;	     /* name: how many jobs run there, in place of a pointer */
	uint32_t serial, new_nodes;  /* of a pass's tally, instead: its number; nodes that State's has not */
};
/* Amounts as TresUsed counts them, up to a moment. */
struct sch_usage {
	uint32_t count;
	uint64_t *amount;
	int64_t usec;
};

struct sch_account {
	struct sch_rec rec;
	Mu__AccountRow *row;
};
struct sch_user {
	struct sch_rec rec;
	Mu__UserRow *row;
};
struct sch_catalog {
	struct sch_rec rec;
	Mu__CatalogRow *row;
};
struct sch_assoc {
	struct sch_rec rec;
	Mu__AssocRow *row; /* used and used_usec are filled in when it is packed */
	struct sch_assoc *parent, **child;
	uint32_t child_count, order; /* order: its index in sch_accounts.tree */
	uint32_t priority;	     /* its own, or the nearest above */
	struct sch_caps caps;
	struct sch_tally tally;
	struct sch_usage usage;
};
enum sch_qos_flag {
#define MU_QOS_FLAG(name) QOS_##name,
#include "proto/value/qosflags.def"
};
struct sch_qos {
	struct sch_rec rec;
	Mu__QosRow *row;
	struct sch_caps caps;
	struct sch_tally tally;
	struct sch_usage usage;
	uint32_t rank;
	struct mu_map by_user, by_account; /* struct sch_tally */
};

enum { SCH_WEIGHTS = 7 };
enum sch_weight { SCH_W_AGE, SCH_W_ASSOC, SCH_W_FAIR, SCH_W_SIZE, SCH_W_PART, SCH_W_QOS, SCH_W_TRES };
/* What the configuration says of accounts and priorities. */
struct sch_policy {
	bool associations, limits, safe, qos, multifactor, responsive;
	bool favor_small, accrue_always, small_relative, no_normal_part, no_normal_qos, no_normal_assoc;
	bool no_normal_tres;
	bool wckeys, track_wckeys; /* jobs must use one of their user's WCKeys; they get the default one */
	bool flags;		   /* some QOS has any */
	enum mu_billing_mode bill; /* PriorityFlags=MAX_TRES, MAX_TRES_GRES */
	uint32_t licences; /* a bit for each resource that is a licence and named in AccountingStorageTRES */
	uint64_t weight[SCH_WEIGHTS];
	uint64_t tres_weight[SCH_TRES_MAX];
	int64_t max_age_usec, half_life_usec, calc_usec;
	enum {
		SCH_RESET_NONE,
		SCH_RESET_DAILY,
		SCH_RESET_WEEKLY,
		SCH_RESET_MONTHLY,
		SCH_RESET_QUARTERLY,
		SCH_RESET_YEARLY
	} reset;
	uint32_t part_max, qos_max, assoc_max; /* largest of each, for normalising; 0: none */
	uint64_t total[SCH_TRES_MAX];	       /* of the cluster */
};

struct sch_accounts {
	struct mu_map account, user, qos; /* by name */
	struct mu_map catalog;		  /* by the row's key */
	struct mu_map assoc;		  /* by number */
	struct mu_map place;		  /* account NUL user NUL partition: association */
	struct sch_assoc **tree;	  /* all of them: the root first, the others in no particular order */
	uint32_t tree_count;
	struct mu_map mentions;	    /* see sched/state/mentions.h */
	struct mu_map priorities;   /* UINT32_MAX - priority: how many associations have it as their own */
	struct mu_map timed_assocs; /* by ID: those with a limit that depends on the time */
	struct mu_map tres;	    /* name: its number and one */
	char *tres_name[SCH_TRES_MAX];
	uint32_t tres_count;
	struct sch_policy policy;
	bool ranked; /* some QOS has a rank */
	bool timed;  /* some limit depends on the time */

	struct sch_quota_tree *quotas; /* NULL: no account has a quota */
};
/* What a pass has given on top of State. Zeroed; memory is the arena's, the map is cleared by its owner. */
struct sch_extra {
	struct mu_map tally;
	uint32_t tallies;
	struct mu_arena *arena;
};

#endif
