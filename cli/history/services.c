/* cli/history/services.c: see services.h. */
#include "cli/history/services.h"

#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/model.h"
#include "proto/base/map.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

struct listing {
	struct cli_service *service;
	size_t count;
};

/* Counts the replicas of each service, or if their lists have been allocated, fills those. */
static void add_replicas(const struct mu_map *by_id, Mu__JobRow *const *jobs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct cli_service *s =
		    jobs[i]->replica ? mu_map_get_u64(by_id, jobs[i]->replica->service) : NULL;

		if (!s)
			continue;
		if (s->replica) {
			s->replica[s->replica_count] = jobs[i];
			if (mu_replica_is_ready(jobs[i]))
				s->ready_count++;
		}
		s->replica_count++;
	}
}

/* The services of user *UID, or of all users if that is NULL. */
static int fetch(struct cli *c, const uint32_t *uid, struct listing *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_id = {0};
	uint32_t states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query query = MU__QUERY__INIT;
	Mu__JobRow **jobs;
	size_t count;

	query.has_what = query.has_slim = query.slim = query.has_only_services = query.only_services = true;
	query.what = MU__WHAT__WHAT_JOBS;
	query.state = states;
	query.n_state = sizeof states / sizeof *states;
	query.uid = (uint32_t *)uid;
	query.n_uid = uid ? 1 : 0;
	int code = cli_query_all(c, &query, &mu__job_row__descriptor, (void ***)&jobs, &count, err);

	if (code)
		return code;
	*ret = (struct listing){.service = mu_arena_alloc(&c->arena, (count + 1) * sizeof *ret->service)};
	for (size_t i = 0; i < count; i++) {
		if (!jobs[i]->service || !jobs[i]->spec)
			continue;
		ret->service[ret->count].job = jobs[i];
		mu_map_put_u64(&by_id, jobs[i]->id, &ret->service[ret->count++]);
	}
	add_replicas(&by_id, jobs, count);
	for (struct cli_service *s = ret->service; s < ret->service + ret->count; s++) {
		s->replica =
		    (const Mu__JobRow **)mu_arena_alloc(&c->arena, (s->replica_count + 1) * sizeof(void *));
		s->replica_count = 0;
	}
	add_replicas(&by_id, jobs, count);
	return 0;
}

/* Keeps the service with this ID, or else that of user UID with this NAME. False if there is none. */
static bool narrow(struct listing *l, uint32_t id, uint32_t uid, const char *name)
{
	struct cli_service *found = NULL;

	for (struct cli_service *s = l->service; s < l->service + l->count; s++) {
		const char *own = s->job->spec->name;

		if (s->job->id == id ||
		    (!found && name && own && s->job->uid == uid && strcmp(own, name) == 0))
			found = s;
	}
	*l = (struct listing){found, found ? 1 : 0};
	return found != NULL;
}

int cli_service_fetch(struct cli *c, uint32_t uid, uint32_t id, struct cli_service *ret, struct mu_err *err)
{
	struct listing l = {0};
	int code = fetch(c, &uid, &l, err);

	if (code)
		return code;
	if (!narrow(&l, id, uid, NULL))
		return mu_fail(err, MU_EJOBID, "service %u has ended", id);
	*ret = *l.service;
	return 0;
}

/* NULL unless JOB is ready. */
static const char *address_of(struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_replica_address_print(job, &text);
	return text.len ? mu_arena_strdup(&c->arena, (char *)text.data) : NULL;
}

static void put_replica(struct cli *c, struct mu_json *json, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_replica_describe(job, &text);
	json_object(json, NULL);
	json_number(json, "job_id", job->id);
	json_text(json, "state", mu_job_state_long(job->state));
	json_text(json, "nodes", job->start_usec && job->node_list ? job->node_list : "");
	json_text(json, "address", mu_replica_is_ready(job) ? address_of(c, job) : "");
	json_text(json, "text", (char *)text.data);
	json_object_end(json);
}

static int print_json(struct cli *c, const struct listing *l)
{
	struct cli_model m = {0};

	cli_model_begin(c, &m);
	json_array(&m.json, "services");
	for (const struct cli_service *s = l->service; s < l->service + l->count; s++) {
		json_object(&m.json, NULL);
		json_number(&m.json, "job_id", s->job->id);
		json_text(&m.json, "name", s->job->spec->name);
		json_text(&m.json, "user", s->job->user);
		json_text(&m.json, "reason", mu_job_reason_word(s->job->reason));
		json_number(&m.json, "wanted", s->job->spec->replicas);
		json_array(&m.json, "addresses");
		for (size_t i = 0; i < s->replica_count; i++)
			if (mu_replica_is_ready(s->replica[i]))
				json_text(&m.json, NULL, address_of(c, s->replica[i]));
		json_array_end(&m.json);
		json_array(&m.json, "replicas");
		for (size_t i = 0; i < s->replica_count; i++)
			put_replica(c, &m.json, s->replica[i]);
		json_array_end(&m.json);
		json_object_end(&m.json);
	}
	json_array_end(&m.json);
	json_bool(&m.json, "stale", c->age_told);
	return cli_model_end(&m);
}

static void print_addresses(struct cli *c, const struct cli_service *s, const char *before, const char *after)
{
	for (size_t i = 0; i < s->replica_count; i++)
		if (mu_replica_is_ready(s->replica[i]))
			fprintf(c->out, "%s%s%s", before, address_of(c, s->replica[i]), after);
}

static void print_table(struct cli *c, const struct listing *l)
{
	fprintf(c->out, "%-10s %-16s %-12s %-7s %-12s %s\n", "JOBID", "NAME", "USER", "READY", "REASON",
		"ADDRESSES");
	for (const struct cli_service *s = l->service; s < l->service + l->count; s++) {
		const char *name = s->job->spec->name ? s->job->spec->name : "-";

		fprintf(c->out, "%-10u %-16s %-12s %-7s %-12s", s->job->id, name,
			s->job->user ? s->job->user : "-",
			mu_arena_printf(&c->arena, "%zu/%u", s->ready_count, s->job->spec->replicas),
			s->job->reason == REASON_Service ? "None" : mu_job_reason_word(s->job->reason));
		print_addresses(c, s, " ", "");
		fprintf(c->out, "\n");
	}
}

/* WORD and USER may be NULL. */
static int find(struct cli *c, const char *word, const char *user, struct listing *ret, struct mu_err *err)
{
	uint32_t uid = cli_uid();
	int64_t id = 0;

	if (user && cli_user_id(user, &uid, NULL))
		return mu_fail(err, MU_EUSER, "--user: this host has no user \"%.80s\"", user);
	bool is_name = word && mu_number_parse("", word, 1, UINT32_MAX, &id, NULL);
	int code = fetch(c, user || is_name ? &uid : NULL, ret, err);

	if (code || !word || narrow(ret, (uint32_t)id, uid, word))
		return code;
	const char *owner =
	    is_name ? mu_arena_printf(&c->arena, " of user %s", cli_user_name(&c->arena, uid)) : "";

	return mu_fail(
	    err, MU_EJOBID,
	    "there is no service \"%.80s\"%s that you can see; muster services lists them, and --user "
	    "chooses another owner",
	    word, owner);
}

int muster_services(struct cli *c, size_t count, char **words)
{
	const char *user = NULL, *at = NULL, *addresses = NULL, *json = NULL;
	const struct muster_word options[] = {{"user", MUSTER_VALUE, &user},
					      {"at", MUSTER_VALUE, &at},
					      {"addresses", MUSTER_FLAG, &addresses},
					      {"json", MUSTER_MAYBE, &json}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	struct listing l = {0};
	struct mu_err err = {0};

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (left > 1 || (addresses && (json || !left))) {
		cli_error(
		    c, "usage: muster services [SERVICE [--addresses]] [--user NAME] [--at TIME] [--json]");
		return 1;
	}
	if ((at && cli_set_at(c, at, &err)) || find(c, left ? words[0] : NULL, user, &l, &err))
		return cli_failed(c, &err);
	if (json)
		return print_json(c, &l);
	if (addresses)
		print_addresses(c, l.service, "", "\n");
	else
		print_table(c, &l);
	return 0;
}
