/* tests/growth/service_rows.c: the rows of the events about services. */
#include "tests/growth/growth.h"

static uint32_t add_service(struct site *s)
{
	Mu__Event *allow = request_new(s, MU__EVENT__KIND_PARTITION_UPDATE, by_root(s));
	Mu__KeyValue *key = NEW(s, Mu__KeyValue, mu__key_value__init);

	key->key = "AllowServices";
	key->value = "YES";
	allow->partition_update->conf = NEW(s, Mu__PartitionConf, mu__partition_conf__init);
	allow->partition_update->conf->name = "main";
	APPEND(s, allow->partition_update->conf, extra, key);
	site_apply(s, allow);
	Mu__Event *submit = request_submit(s, USER_CALLER, "main");

	submit->submitted->spec->has_replicas = true;
	SET(submit->submitted->spec, replicas_max, 2);
	return site_apply(s, submit);
}

static void decide(struct site *s, Mu__ServiceAction__Kind kind, uint32_t service)
{
	Mu__Event *decision = request_decision(s);
	Mu__ServiceAction *action = NEW(s, Mu__ServiceAction, mu__service_action__init);

	SET(action, kind, kind);
	SET(action, job, service);
	APPEND(s, decision->decided, service, action);
	site_apply(s, decision);
}

static void wake(struct site *s)
{
	uint32_t service = add_service(s);

	decide(s, MU__SERVICE_ACTION__KIND__SCALE, service); /* to zero */
	Mu__Event *event = request_new(s, MU__EVENT__KIND_SERVICE_REQUEST, by_user(s, USER_CALLER));

	SET(event->service_request, job, service);
	SET(event->service_request, kind, MU__SERVICE_REQUEST__KIND__WAKE);
	site_measure(s, event);
}

const struct growth_row growth_service_request[] = {
    {"wake a service", wake, SCH_ROW_JOB, FLAT, FLAT},
    {0},
};

static void add_ready_replica(struct site *s, uint32_t service)
{
	uint32_t replica = sch_cluster(s->log.st)->next_job_id;

	decide(s, MU__SERVICE_ACTION__KIND__ADD, service);
	site_apply(s, request_start(s, replica, NODE_FREE, 1, 0));
	Mu__Event *ready = request_new(s, MU__EVENT__KIND_STEPS_REPORTED, by_node(s, NODE_FREE));

	SET(ready->steps_reported, job, replica);
	SET(ready->steps_reported, attempt, 1);
	SET(ready->steps_reported, ready_port, 8000);
	site_apply(s, ready);
}

static void fall_silent(struct site *s)
{
	add_ready_replica(s, add_service(s));
	Mu__Event *event = request_new(s, MU__EVENT__KIND_REPLICAS_SILENT, by_leader(s));

	APPEND(s, event->replicas_silent, node, TEXT(s, "n%d", NODE_FREE));
	site_measure(s, event);
}

const struct growth_row growth_replicas_silent[] = {
    {"a node with a replica", fall_silent, SCH_ROW_JOB, FLAT, FLAT},
    {0},
};
