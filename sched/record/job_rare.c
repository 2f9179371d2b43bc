/* sched/record/job_rare.c: see job_rare.h. */
#include "sched/record/job_rare.h"

#include <stdlib.h>

#include "proto/base/alloc.h"
#include "proto/value/service.h"
#include "sched/record/intern.h"

struct sch_job_rare *sch__rare_own(struct sch_state *st, struct sch_job *j)
{
	if (!j->rare)
		j->rare = mu_pool_get(&st->rare_pool);
	return j->rare;
}

void sch__rare_free(struct sch_state *st, struct sch_job *j)
{
	if (!j->rare)
		return;
	sch__str_drop(st, &j->rare->errand_node);
	sch__str_drop(st, &j->rare->resv_want);
	sch__str_drop(st, &j->rare->resv);
	sch__str_drop(st, &j->rare->licenses);
	if (j->rare->service)
		mu__service_state__free_unpacked(j->rare->service, NULL);
	if (j->rare->replica)
		mu__replica__free_unpacked(j->rare->replica, NULL);
	free(j->rare->service_terms);
	mu_pool_put(&st->rare_pool, j->rare);
	j->rare = NULL;
}

static bool is_given(const char *text)
{
	return text && *text;
}

void sch__job_set_errand_node(struct sch_state *st, struct sch_job *j, const char *name)
{
	if (j->rare || is_given(name))
		sch__str_set(st, &sch__rare_own(st, j)->errand_node, name);
}

void sch__job_set_resv(struct sch_state *st, struct sch_job *j, const char *name)
{
	if (j->rare || is_given(name))
		sch__str_set(st, &sch__rare_own(st, j)->resv, name);
}

static void set_service_terms(struct sch_job_rare *rare, const Mu__JobSpec *spec)
{
	if (!rare->service_terms)
		rare->service_terms = mu_calloc(1, sizeof *rare->service_terms);
	*rare->service_terms = mu_service_terms(spec);
}

void sch__job_set_wishes(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec)
{
	if (!j->rare && !is_given(spec->reservation) && !is_given(spec->licenses))
		return;
	struct sch_job_rare *rare = sch__rare_own(st, j);

	sch__str_set(st, &rare->resv_want, spec->reservation);
	sch__str_set(st, &rare->licenses, spec->licenses);
	if (rare->service || rare->replica)
		set_service_terms(rare, spec);
}

void sch__job_set_time_bounds(struct sch_state *st, struct sch_job *j, const Mu__JobSpec *spec)
{
	if (!j->rare && !spec->deadline_usec && !spec->time_min_sec)
		return;
	struct sch_job_rare *rare = sch__rare_own(st, j);

	rare->deadline_usec = spec->deadline_usec;
	rare->time_min_sec = spec->time_min_sec;
}
