/* sched/state/licence.h: interface of licence.c. */
#ifndef SCHED_STATE_LICENCE_H
#define SCHED_STATE_LICENCE_H

#include "sched/state/resv.h"
#include "sched/record/state.h"

void sch__lic_config(struct sch_state *st); /* totals, from the configuration and the catalog's resources */
/* How much of this cluster's share of R, the license NAME, its server reports as used by others. */
uint32_t sch__lic_deficit(const struct sch_state *st, const char *name, const Mu__ResourceRecord *r);
void sch__lic_free(struct sch_state *st);
int sch__lic_check(const struct sch_state *st, const char *text, struct mu_err *err);
uint32_t sch__lic_list(const char *text, struct sch_lic_ask ret[SCH_LICS_PER_JOB]); /* names borrowed */
uint32_t sch__lic_parse(const char *text, struct mu_arena *arena,
			struct sch_lic_ask **ret); /* the same, in ARENA */
uint32_t sch__lic_of(const struct sch_job *j, const struct sch_lic_ask *ask);

/* For asking many jobs about one license. Most of them have the same text, which is then parsed only once. */
struct sch_lic_reader {
	const struct sch_lic_ask *ask;
	const struct sch_str *text; /* of the last job */
	uint32_t count;
};
uint32_t sch__lic_read(struct sch_lic_reader *reader, const struct sch_job *j);

uint32_t sch__lic_asked(const char *text, const struct sch_lic_ask *ask); /* the same of a list, as written */
/* Its processes may have them until it has completed. */
bool sch__holds_licenses(const struct sch_state *st, const struct sch_job *j);
void sch__lic_count(struct sch_state *st, const struct sch_job *j, int sign); /* J's state changes */
/* How many of ASK are taken; NULL: as State has it. */
typedef uint64_t (*sch_lic_taken)(void *arg, const struct sch_lic_ask *ask);
/* Are the licences of TEXT there for a job in IN for the span? */
bool sch__lic_fits(const struct sch_state *st, const char *text, const struct sch_resv *in, int64_t from,
		   int64_t until, sch_lic_taken taken, void *arg);

#endif
