/* sched/state/partition.h: interface of partition.c. */
#ifndef SCHED_STATE_PARTITION_H
#define SCHED_STATE_PARTITION_H

#include "sched/record/state.h"

/* 0, or MU_EACCOUNT or MU_EQOS where the lists of P shut that one out. */
int sch__part_admits(const struct sch_state *st, const struct sch_part *p, const char *account,
		     const char *qos);
bool sch__part_admits_account(const struct sch_state *st, const struct sch_part *p, const char *account);
bool sch__part_admits_qos(const struct sch_part *p, const char *qos);
void sch__job_part_refs(struct sch_state *st, const struct sch_job *j, int sign);
void sch__job_split_refs(struct sch_state *st, const struct sch_job *j); /* J was counted with another */
bool sch__listed(char *const *list, size_t count, const char *word);
/* Whether AllowGroups of the partition CONF admits USER, whose groups must be named. */
bool sch__part_allows_groups(const Mu__PartitionConf *conf, const Mu__Author *user);
/* Only keeps the partitions that J names from being removed. */
void sch__named_part_refs(struct sch_state *st, const struct sch_job *j, int sign);
void sch__part_refs(struct sch_state *st, const struct sch_job *j, int sign);

#endif
