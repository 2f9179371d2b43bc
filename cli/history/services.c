/* cli/history/services.c: see services.h. */
#include "cli/history/services.h"

#include "cli/client/ask.h"
#include "proto/base/map.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

struct rows {
	Mu__JobRow **job;
	size_t count;
};

/* Counts the replicas of each service, or if their lists have been allocated, fills those. */
static void add_replicas(const struct mu_map *by_id, struct rows rows)
{
	for (size_t i = 0; i < rows.count; i++) {
		struct cli_service *s =
		    rows.job[i]->replica ? mu_map_get_u64(by_id, rows.job[i]->replica->service) : NULL;

		if (!s)
			continue;
		if (s->replica) {
			s->replica[s->replica_count] = rows.job[i];
			if (mu_replica_is_ready(rows.job[i]))
				s->ready_count++;
		}
		s->replica_count++;
	}
}

/* QUERY has the filters. */
static int fetch_rows(struct cli *c, Mu__Query query, struct rows *ret, struct mu_err *err)
{
	uint32_t states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};

	query.has_what = query.has_slim = query.slim = query.has_only_services = query.only_services = true;
	query.what = MU__WHAT__WHAT_JOBS;
	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	return cli_query_all(c, &query, &mu__job_row__descriptor, (void ***)&ret->job, &ret->count, err);
}

static int fetch_rows_of_users(struct cli *c, const struct mu_buf *uids, struct rows *ret, struct mu_err *err)
{
	Mu__Query query = MU__QUERY__INIT;

	query.uid = (uint32_t *)(void *)uids->data;
	query.n_uid = uids->len / sizeof(uint32_t);
	return fetch_rows(c, query, ret, err);
}

static void add_user(struct mu_buf *uids, uint32_t uid)
{
	for (size_t i = 0; i < uids->len / sizeof uid; i++)
		if (((const uint32_t *)(const void *)uids->data)[i] == uid)
			return;
	mu_buf_add(uids, &uid, sizeof uid);
}

/* A replica runs as the user who has submitted its script. */
static void add_users_of_replicas(struct rows rows, struct mu_buf *uids)
{
	for (size_t i = 0; i < rows.count; i++) {
		const Mu__ServiceState *state = rows.job[i]->service;

		if (!state)
			continue;
		add_user(uids, rows.job[i]->uid);
		if (state->release)
			add_user(uids, state->release->uid);
		for (size_t k = 0; k < state->n_revision; k++)
			add_user(uids, state->revision[k]->uid);
	}
}

/* Those of user *UID, or all if that is NULL. */
static struct cli_services services_of(struct cli *c, struct rows rows, const uint32_t *uid)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_id = {0};
	struct cli_services all = {.service =
				       mu_arena_alloc(&c->arena, (rows.count + 1) * sizeof *all.service)};

	for (size_t i = 0; i < rows.count; i++) {
		const Mu__JobRow *job = rows.job[i];

		if (!job->service || !job->spec || (uid && job->uid != *uid))
			continue;
		all.service[all.count].job = job;
		mu_map_put_u64(&by_id, job->id, &all.service[all.count++]);
	}
	add_replicas(&by_id, rows);
	for (struct cli_service *s = all.service; s < all.service + all.count; s++) {
		s->replica =
		    (const Mu__JobRow **)mu_arena_alloc(&c->arena, (s->replica_count + 1) * sizeof(void *));
		s->replica_count = 0;
	}
	add_replicas(&by_id, rows);
	for (struct cli_service *s = all.service; s < all.service + all.count; s++) {
		struct mu_service_terms terms = mu_service_terms(s->job->spec);

		s->wanted = mu_service_wanted(&terms, s->job->service);
		s->condition = mu_service_condition(s->job->service, s->wanted, s->ready_count);
	}
	return all;
}

int cli_services_fetch(struct cli *c, const uint32_t *uid, struct cli_services *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf uids = {0};
	struct rows rows = {0};

	if (uid)
		add_user(&uids, *uid);
	int code = fetch_rows_of_users(c, &uids, &rows, err);

	if (!code && uid)
		add_users_of_replicas(rows, &uids);
	if (!code && uids.len > sizeof *uid)
		code = fetch_rows_of_users(c, &uids, &rows, err);
	if (!code)
		*ret = services_of(c, rows, uid);
	return code;
}

int cli_service_fetch(struct cli *c, uint32_t id, struct cli_service *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf uids = {0};
	Mu__Query query = MU__QUERY__INIT;
	struct rows rows = {0};

	query.job = &id;
	query.n_job = 1;
	int code = fetch_rows(c, query, &rows, err);

	if (!code)
		add_users_of_replicas(rows, &uids);
	if (uids.len)
		code = fetch_rows_of_users(c, &uids, &rows, err);
	if (code && code != MU_EJOBID)
		return code;
	struct cli_services all = services_of(c, code ? (struct rows){0} : rows, NULL);

	for (size_t i = 0; i < all.count; i++) {
		if (all.service[i].job->id == id) {
			*ret = all.service[i];
			return 0;
		}
	}
	return mu_fail(err, MU_EJOBID, "service %u has ended", id);
}

/* Replicas are missing for a while in every turn, and whenever a service grows. */
bool cli_service_is_in_trouble(const Mu__JobRow *job, Mu__ServiceCondition condition, int64_t now_usec)
{
	const int64_t short_usec = 900 * INT64_C(1000000);
	int64_t since_usec = job->service->condition_usec;

	if (condition == MU_CONDITION(DEGRADED))
		return since_usec && now_usec - since_usec >= short_usec;
	return condition == MU_CONDITION(DOWN);
}
