/* sched/job/replica_report.c: see replica_report.h. */
#include "sched/job/replica_report.h"

#include "proto/base/min_max.h"
#include "proto/value/service.h"
#include "sched/job/replica_end.h"
#include "sched/record/handlers.h"
#include "sched/state/digest.h"
#include "sched/state/queue.h"
#include "sched/state/service.h"

static void set_lapse(struct sch_ev *ev, struct sch_job *j, Mu__ReplicaLapse lapse)
{
	SCH_SET(j->rare->replica, lapse, lapse);
	SCH_SET(j->rare->replica, lapse_usec, lapse ? ev->now : 0);
	sch__touch(ev->st, &j->rec);
	sch__wake(ev->st);
}

/* One quick start says little about the next, which may be on a cold node. So the longest one fades slowly. */
static void note_start(struct sch_ev *ev, struct sch_job *service, const struct sch_job *j)
{
	enum { FADE = 8 };
	Mu__ServiceState *state = service->rare->service;
	uint32_t start_sec = (uint32_t)(1 + (ev->now - sch__run_since(j)) / SCH_USEC);

	if (sch__since(ev->st, SCH_LEVEL_SERVICE_OBJECTS)) {
		start_sec = MU_MAX(start_sec, state->start_sec - state->start_sec / FADE);
		SCH_SET(state, has_served, state->has_served || j->rare->replica->version);
	}
	SCH_SET(state, start_sec, start_sec);
	sch__service_forget_failed_node(state, j->rare->replica->node);
	sch__touch(ev->st, &service->rec);
}

static void set_ready(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n, uint32_t port)
{
	Mu__Replica *replica = j->rare->replica;
	struct sch_job *service = sch__service(ev->st, replica->service);
	const char *host = n->row->addr;

	if (!host)
		host = n->row->conf && n->row->conf->addr ? n->row->conf->addr : n->row->name;
	sch__replace(&replica->node, n->row->name);
	sch__replace(&replica->host, host);
	SCH_SET(replica, port, port);
	sch__touch(ev->st, &j->rec);
	if (replica->lapse && !replica->version) /* Its trial time begins anew. */
		SCH_SET(replica, ready_usec, ev->now);
	if (replica->lapse)
		set_lapse(ev, j, MU_LAPSE(NONE));
	/* A node withdraws an old load by announcing the port again. */
	if (replica->reports_load) {
		SCH_SET(replica, reports_load, false);
		SCH_SET(replica, load_milli, 0);
		sch__wake(ev->st);
	}
	if (replica->ready_usec)
		return;
	SCH_SET(replica, ready_usec, ev->now);
	sch__wake(ev->st);
	if (service)
		note_start(ev, service, j);
}

static void set_load(struct sch_ev *ev, struct sch_job *j, uint64_t load_milli)
{
	const struct sch_job *service = sch__service(ev->st, j->rare->replica->service);

	SCH_SET(j->rare->replica, reports_load, true);
	SCH_SET(j->rare->replica, load_milli, MU_MIN(load_milli, MU_REPLICA_LOAD_MAX * UINT64_C(1000)));
	sch__touch(ev->st, &j->rec);
	if (service &&
	    service->rare->service_terms->max_replicas > service->rare->service_terms->min_replicas)
		sch__wake(ev->st);
}

void sch__replica_reported(struct sch_ev *ev, struct sch_job *j, const struct sch_node *n,
			   const Mu__StepsReported *report)
{
	Mu__Replica *replica = sch__rare(j)->replica;

	if (!replica || !sch__lives(j))
		return;
	if (report->ready_port >= MU_REPLICA_PORT_MIN && report->ready_port <= MU_REPLICA_PORT_MAX)
		set_ready(ev, j, n, report->ready_port);
	if (!replica->ready_usec || !sch__same(replica->node, n->row->name))
		return;
	if (report->lapse && (!replica->lapse || replica->lapse == MU_LAPSE(SILENT)) &&
	    !replica->withdrawn_usec)
		set_lapse(ev, j, report->lapse);
	if (report->has_load_milli)
		set_load(ev, j, report->load_milli);
	if (report->is_drained && replica->withdrawn_usec) {
		SCH_SET(replica, is_drained, true);
		sch__touch(ev->st, &j->rec);
		sch__wake(ev->st);
	}
}

int sch__evolve_replicas_silent(struct sch_ev *ev)
{
	const Mu__ReplicasSilent *silent = ev->event->replicas_silent;

	for (size_t i = 0; i < silent->n_node; i++) {
		const struct sch_node *n = sch__node(ev->st, silent->node[i]);

		for (uint32_t k = 0; n && k < n->hold_count; k++)
			if (sch__replica_relies_on(n->hold[k].job, n))
				set_lapse(ev, n->hold[k].job, MU_LAPSE(SILENT));
	}
	return 0;
}
