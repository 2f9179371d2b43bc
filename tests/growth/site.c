/* tests/growth/site.c: builds the site of site.h. */
#include <stdlib.h>
#include <string.h>

#include "proto/value/trigger.h"
#include "tests/growth/measure.h"
#include "tests/growth/requests.h"

enum {
	ENTRIES_MAX = 40000,
	CHANGES_PER_EVENT = 900,
	NODE_OF_HISTORY = 7,
	NODE_OF_RUNNING = 21, /* and the nineteen after it */
	RUNNING_NODES = 20,
	FULL_NODES = 4,
	CHILDREN = 4,
	CALLER_JOBS = 5,
};

static uint32_t busy_user(uint32_t index)
{
	return USER_BUSY + index % (USER_IDLE - USER_BUSY);
}

static void add_nodes(struct site *s)
{
	site_apply(s, request_found(s));
	for (uint32_t node = 1; node <= s->size[SIZE_NODES]; node++) {
		Mu__Event *events[] = {request_enroll(s, node), request_register(s, node)};

		site_log(s, events, 2);
	}
}

static void add_accounts(struct site *s)
{
	uint32_t accounts = s->size[SIZE_ASSOCIATIONS] / (USERS_PER_ACCOUNT + 1);
	Mu__Event *event = request_new(s, MU__EVENT__KIND_ACCOUNTS_CHANGED, by_root(s));

	for (uint32_t account = 0; account < accounts; account++) {
		Mu__AccountPut *put = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT);
		Mu__AssocPut *association = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_ASSOC);

		put->name = association->account = TEXT(s, "a%u", account);
		SET(put, create, true);
		SET(association, create, true);
		for (uint32_t i = 0; i < USERS_PER_ACCOUNT; i++)
			request_add_user(s, event, s->users++, account);
		if (event->accounts_changed->n_change >= CHANGES_PER_EVENT) {
			site_apply(s, event);
			event = request_new(s, MU__EVENT__KIND_ACCOUNTS_CHANGED, by_root(s));
		}
	}
	Mu__CatalogChange *catalog = request_add_change(s, event, MU__ACCOUNTS_CHANGE__KIND_CATALOG);

	catalog->cluster = NEW(s, Mu__ClusterRecord, mu__cluster_record__init);
	catalog->cluster->name = "other";
	site_apply(s, event);
}

static uint32_t submit(struct site *s, Mu__Event *event)
{
	site_log(s, &event, 1);
	return s->log.verdict.job;
}

static uint32_t run_job(struct site *s, uint32_t user, uint32_t node, uint32_t cpu)
{
	uint32_t job = submit(s, request_submit(s, user, "main"));
	Mu__Event *start = request_start(s, job, node, 1, cpu);

	site_log(s, &start, 1);
	return job;
}

static void add_history(struct site *s)
{
	for (uint32_t i = 0; i < s->size[SIZE_HISTORY]; i++) {
		uint32_t job = run_job(s, i ? busy_user(i) : USER_CALLER, NODE_OF_HISTORY, 0);
		Mu__Event *end = request_end(s, job, NODE_OF_HISTORY);

		s->now_usec += SECOND / 100;
		site_log(s, &end, 1);
		if (i == 0)
			s->first_ended = job;
	}
	s->now_usec += 2 * HOUR;
	site_apply(s, request_heard(s));
	if (sch_job(s->log.st, s->first_ended + s->size[SIZE_HISTORY] - 1))
		site_fail("the ended jobs were not purged");
}

static uint32_t run_wide_job(struct site *s, uint32_t first_node, uint32_t count, bool exclusive)
{
	Mu__Event *event = request_submit(s, USER_BUSY, "main");

	SET(event->submitted->spec, nodes_min, count);
	SET(event->submitted->spec, exclusive, exclusive);
	uint32_t job = submit(s, event);

	site_apply(s, request_start(s, job, first_node, count, 0));
	return job;
}

static void add_running_jobs(struct site *s)
{
	uint32_t half = s->size[SIZE_NODES] / 2;

	run_wide_job(s, 1, FULL_NODES, true);
	s->wide_job = run_wide_job(s, half + 1, half, false);
	s->small_job = run_job(s, USER_CALLER, NODE_OF_SMALL_JOB, 0);
	s->job_with_steps = run_job(s, USER_BUSY, NODE_OF_STEPS, 0);
	s->first_running = s->job_with_steps + 1;
	for (uint32_t i = 0; i < s->size[SIZE_JOBS] / 10; i++)
		run_job(s, busy_user(i), NODE_OF_RUNNING + i % RUNNING_NODES, i / RUNNING_NODES);
	Mu__Event *report = request_step(s, s->job_with_steps, NODE_OF_STEPS, 0);

	for (uint32_t step = 1; step < s->size[SIZE_STEPS]; step++)
		APPEND(s, report->steps_reported, step,
		       request_step(s, s->job_with_steps, NODE_OF_STEPS, step)->steps_reported->step[0]);
	site_apply(s, report);
	site_apply(s, request_step(s, s->small_job, NODE_OF_SMALL_JOB, 0));
}

static void add_waiting_jobs(struct site *s)
{
	s->first_waiting = submit(s, request_submit(s, USER_BUSY, "full"));
	for (uint32_t i = 1; i < s->size[SIZE_JOBS]; i++)
		submit(s, request_submit(s, busy_user(i), "full"));
	for (uint32_t i = 0; i < CALLER_JOBS; i++)
		s->waiting_job = submit(s, request_submit(s, USER_CALLER, "full"));
	site_apply(s, request_crontab(s, USER_CALLER));
}

static uint32_t submit_held(struct site *s, const char *array)
{
	Mu__Event *event = request_submit(s, USER_BUSY, "main");

	event->submitted->spec->array = (char *)array;
	SET(event->submitted->spec, hold, true);
	return submit(s, event);
}

static void submit_after(struct site *s, char *dependency)
{
	Mu__Event *event = request_submit(s, USER_BUSY, "main");

	event->submitted->spec->dependency = dependency;
	submit(s, event);
}

static void add_dependencies(struct site *s)
{
	s->first_parent = submit_held(s, NULL);
	for (uint32_t i = 1; i < s->size[SIZE_DEPENDENCIES]; i++)
		submit_held(s, NULL);
	for (uint32_t i = 0; i < CHILDREN; i++)
		submit_after(s, request_after_parents(s));
	s->array = submit_held(s, "0-99");
	for (uint32_t i = 0; i < s->size[SIZE_DEPENDENCIES]; i++)
		submit_after(s, TEXT(s, "afterok:%u", s->array));
}

/* Reservation I is named "rI". The even ones name their nodes, and the odd ones leave the choice to the cluster. */
static void add_reservations(struct site *s)
{
	for (uint32_t i = 0; i < s->size[SIZE_RESERVATIONS]; i++) {
		Mu__Event *event =
		    request_reserve(s, TEXT(s, "r%u", i), s->now_usec + (24 + 2 * (int64_t)i) * HOUR);

		if (i % 2)
			SET(event->reservation_changed->row, node_cnt, 4);
		else
			event->reservation_changed->row->nodes =
			    TEXT(s, "n[%d-%d]", NODE_RESERVED, NODE_RESERVED + 7);
		site_log(s, &event, 1);
	}
}

static void add_triggers(struct site *s)
{
	for (uint32_t i = 0; i < s->size[SIZE_TRIGGERS]; i++) {
		Mu__Event *event =
		    request_trigger(s, MU_TRIGGER_FINI, s->first_waiting + i % s->size[SIZE_JOBS]);

		SET(event->trigger_set->trigger, offset_sec, (int32_t)i);
		site_log(s, &event, 1);
	}
}

void site_open(struct site *s, const uint32_t size[SIZES])
{
	struct mu_err err = {0};

	*s = (struct site){.now_usec = 1790000000 * SECOND, .view_dir = "/tmp/muster-growth-XXXXXX"};
	memcpy(s->size, size, sizeof s->size);
	fake_log_init(&s->log, 1);
	/* The log must not be enlarged during a measurement. */
	s->log.cap = ENTRIES_MAX;
	s->log.v = calloc(ENTRIES_MAX, sizeof *s->log.v);
	if (!s->log.v || !mkdtemp(s->view_dir) || view_open(s->view_dir, false, &s->view, &err))
		site_fail("cannot open a query database in %s: %s", s->view_dir, err.text);
	add_nodes(s);
	add_accounts(s);
	add_history(s);
	add_running_jobs(s);
	add_waiting_jobs(s);
	add_dependencies(s);
	add_reservations(s);
	add_triggers(s);
	site_apply(s, request_heard(s));
	site_store(s);
	mu_arena_free(&s->arena);
}

void site_close(struct site *s)
{
	view_close(s->view);
	fake_remove_dir(s->view_dir);
	fake_log_done(&s->log);
	mu_arena_free(&s->arena);
}
