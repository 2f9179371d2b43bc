/* The limits of proto/value/limits.def as sacctmgr reads and prints them. */
#ifndef CLI_SACCTMGR_LIMITS_H
#define CLI_SACCTMGR_LIMITS_H

#include "cli/sacctmgr/sacctmgr.h"

/* Names from before TRES, each of which means one resource of a limit: X(id, names, heading, width, limit, resource). */
#define MGR_OLD_LIMITS(X)                                                                        \
	X(grp_cpus, "GrpCPUs", "GrpCPUs", 8, GRP_TRES, "cpu")                                    \
	X(grp_cpu_mins, "GrpCPUMins", "GrpCPUMins", 11, GRP_TRES_MINS, "cpu")                    \
	X(grp_cpu_run_mins, "GrpCPURunMins", "GrpCPURunMins", 13, GRP_TRES_RUN_MINS, "cpu")      \
	X(grp_memory, "GrpMemory", "GrpMem", 7, GRP_TRES, "mem")                                 \
	X(grp_nodes, "GrpNodes", "GrpNodes", 8, GRP_TRES, "node")                                \
	X(max_cpus, "MaxCPUsPerJob", "MaxCPUs", 8, MAX_TRES_JOB, "cpu")                          \
	X(max_cpu_mins, "MaxCPUMinsPerJob", "MaxCPUMins", 11, MAX_TRES_MINS_JOB, "cpu")          \
	X(max_nodes, "MaxNodesPerJob", "MaxNodes", 8, MAX_TRES_JOB, "node")                      \
	X(max_cpus_user, "MaxCPUsPerUser MaxCPUsPU", "MaxCPUsPU", 9, MAX_TRES_USER, "cpu")       \
	X(max_nodes_user, "MaxNodesPerUser MaxNodesPU", "MaxNodesPU", 10, MAX_TRES_USER, "node") \
	X(max_cpu_run_mins, "MaxCPURunMinsPerUser MaxCPURunMinsPU", "MaxCPURunMinsPU", 15,       \
	  MAX_TRES_RUN_MINS_USER, "cpu")                                                         \
	X(min_cpus, "MinCPUsPerJob", "MinCPUs", 8, MIN_TRES_JOB, "cpu")

/* Finds the limit of a QOS or an association that the first LEN bytes of KEY name or abbreviate. *RET_TRES is the
 * resource of an old name, else NULL. */
bool mgr_limit_find(const char *key, size_t len, bool qos, enum mgr_limit *ret, const char **ret_tres);
/* Adds the F_LIMIT word W to *LIMITS, which is created if it is NULL. += and -= refer to OLD, which may be NULL. */
int mgr_limit_set(struct mgr *m, Mu__Limits **limits, const Mu__Limits *old, const struct mgr_word *w,
		  struct mu_err *err);
/* Limits that clear all that OLD (may be NULL) has. */
Mu__Limits *mgr_limits_cleared(struct mgr *m, const Mu__Limits *old);

/* L may be NULL in all of these. A limit that is not set prints nothing. */
bool mgr_limit_is_set(const Mu__Limits *l, enum mgr_limit limit);
void mgr_limit_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out);
/* As in a dump, where times are minutes. */
void mgr_limit_file_text(const Mu__Limits *l, enum mgr_limit limit, struct mu_buf *out);
void mgr_limit_resource(const Mu__Limits *l, enum mgr_limit limit, const char *tres, struct mu_buf *out);
/* Whether associations below inherit the limit. */
bool mgr_limit_is_inherited(enum mgr_limit limit);
/* QuotaTRES, BorrowTRES and LendTRES, which Slurm does not have. */
bool mgr_limit_is_of_quota(enum mgr_limit limit);
/* "cpu=4,mem=10G", sorted by name. */
void mgr_tres(Mu__TresCount *const *v, size_t n, struct mu_buf *out);

#endif
