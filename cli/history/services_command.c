/* cli/history/services_command.c: see services_command.h. */
#include "cli/history/services_command.h"

#include <string.h>
#include <time.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/event_request.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/history/service_listing.h"
#include "proto/value/service.h"
#include "proto/value/states.h"

enum { ASK_EVERY_NSEC = 500000000 };

struct options {
	const char *user, *at, *addresses, *revisions, *json, *wait, *rollback, *wake;
};

/* ---- finding ---- */

static bool keep_named(struct cli_services *all, const char *name)
{
	for (size_t i = 0; i < all->count; i++) {
		const char *own = all->service[i].job->spec->name;

		if (own && strcmp(own, name) == 0) {
			*all = (struct cli_services){&all->service[i], 1};
			return true;
		}
	}
	return false;
}

/* WORD and USER may be NULL. */
static int find(struct cli *c, const char *word, const char *user, struct cli_services *ret,
		struct mu_err *err)
{
	uint32_t uid = cli_uid();
	int64_t id = 0;

	if (user && cli_user_id(user, &uid, NULL))
		return mu_fail(err, MU_EUSER, "--user: this host has no user \"%.80s\"", user);
	if (!word)
		return cli_services_fetch(c, user ? &uid : NULL, ret, err);
	if (!mu_number_parse("", word, 1, UINT32_MAX, &id, NULL)) {
		*ret = (struct cli_services){mu_arena_alloc(&c->arena, sizeof *ret->service), 1};
		int code = cli_service_fetch(c, (uint32_t)id, ret->service, err);

		if (code != MU_EJOBID && (code || !user || ret->service->job->uid == uid))
			return code;
	}
	int code = cli_services_fetch(c, &uid, ret, err);

	if (code || keep_named(ret, word))
		return code;
	const char *owner =
	    id ? "" : mu_arena_printf(&c->arena, " of user %s", cli_user_name(&c->arena, uid));

	return mu_fail(
	    err, MU_EJOBID,
	    "there is no service \"%.80s\"%s that you can see; muster services lists them, and --user "
	    "chooses another owner",
	    word, owner);
}

/* ---- requests ---- */

static int send_request(struct cli *c, uint32_t id, const struct options *o, struct mu_err *err)
{
	Mu__ServiceRequest request = MU__SERVICE_REQUEST__INIT;
	Mu__Event event = MU__EVENT__INIT;
	int64_t version = 0;

	if (o->rollback && *o->rollback &&
	    mu_number_parse("--rollback", o->rollback, 1, UINT32_MAX, &version, err))
		return MU_EINVAL;
	request.has_job = request.has_kind = true;
	request.job = id;
	request.kind = o->wake ? MU__SERVICE_REQUEST__KIND__WAKE : MU__SERVICE_REQUEST__KIND__ROLL_BACK;
	request.has_version = version != 0;
	request.version = (uint32_t)version;
	event.kind_case = MU__EVENT__KIND_SERVICE_REQUEST;
	event.service_request = &request;
	return cli_ask_done(c, cli_event_request(c, &event), NULL, err);
}

/* ---- waiting ---- */

enum outcome { GOES_ON, SUCCEEDED, FAILED };

struct wait {
	uint32_t id;
	bool is_for_release; /* and not only for a ready replica */
	bool has_looked, has_seen_trial;
	uint32_t release; /* the number of the one that it follows; 0: none */
	struct mu_buf said;
};

/* The number of the release whose result is still open or has not been dealt with, or 0. */
static uint32_t release_to_follow(const struct cli_service *s)
{
	const Mu__ServiceState *state = s->job->service;
	bool has_new_count = state->scaled != s->wanted; /* which the scheduler has yet to see */

	if (!state->release || state->release->phase == MU_RELEASE_PHASE(DONE))
		return 0;
	if (state->release->phase == MU_RELEASE_PHASE(FAILED) && has_new_count)
		return 0;
	return state->release->number;
}

static enum outcome judge_release(const struct wait *w, const Mu__ServiceState *state, struct mu_buf *text)
{
	if (state->release->number != w->release) {
		mu_buf_str(text, "Another change has taken the place of this release.");
		return FAILED;
	}
	mu_release_describe(state, text);
	if (state->release->phase == MU_RELEASE_PHASE(FAILED))
		return FAILED;
	return state->release->phase == MU_RELEASE_PHASE(DONE) ? SUCCEEDED : GOES_ON;
}

/* Below feature version 9, only the replicas show a release. */
static enum outcome judge_scripts(struct wait *w, const struct cli_service *s, struct mu_buf *text)
{
	const Mu__ServiceState *state = s->job->service;

	for (size_t i = 0; i < s->replica_count; i++) {
		const Mu__Replica *replica = s->replica[i]->replica;

		if (replica->version == state->version || replica->exit)
			continue;
		if (!replica->version)
			w->has_seen_trial = true;
		mu_buf_str(text, "A new script is being released.");
		return GOES_ON;
	}
	if (!w->has_seen_trial || !state->rejected_job)
		return SUCCEEDED;
	mu_buf_printf(text, "The release has failed; see muster why %u.", state->rejected_job);
	return FAILED;
}

static bool has_starting_replica(const struct cli_service *s)
{
	for (size_t i = 0; i < s->replica_count; i++) {
		const Mu__JobRow *job = s->replica[i];
		bool is_unseen = job->state == JOB_PENDING && job->reason == REASON_None;

		if (is_unseen || (job->state == JOB_RUNNING && !job->replica->ready_usec))
			return true;
	}
	return false;
}

static enum outcome judge_replicas(const struct wait *w, const struct cli_service *s, struct mu_buf *text)
{
	bool needs_all = w->is_for_release && !w->release;

	mu_buf_printf(text, "%u of %u replicas are ready.", s->ready_count, s->wanted);
	if (s->ready_count >= s->wanted || (s->ready_count && !needs_all))
		return SUCCEEDED;
	if (!s->job->priority) {
		mu_buf_printf(text, " The service is held; see muster why %u.", w->id);
		return FAILED;
	}
	if (s->condition != MU_CONDITION(DOWN) || has_starting_replica(s))
		return GOES_ON;
	mu_buf_printf(text, " The service is down; see muster why %u.", w->id);
	return FAILED;
}

static enum outcome judge(struct wait *w, const struct cli_service *s, struct mu_buf *text)
{
	enum outcome outcome = SUCCEEDED;

	if (w->is_for_release && !s->job->service->release)
		outcome = judge_scripts(w, s, text);
	else if (w->release && s->job->service->release)
		outcome = judge_release(w, s->job->service, text);
	if (outcome != SUCCEEDED)
		return outcome;
	if (text->len)
		mu_buf_str(text, " ");
	return judge_replicas(w, s, text);
}

/* An outage of the controllers is waited out. */
static enum outcome look(struct cli *c, struct wait *w)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_err err = {0};
	struct cli_service s;
	int code = cli_service_fetch(c, w->id, &s, &err);

	if (code == MU_ECONNECT || code == MU_ETIMEOUT || code == MU_ENOQUORUM)
		return GOES_ON;
	if (code) {
		cli_error(c, "%s", err.text);
		return FAILED;
	}
	if (!w->has_looked && w->is_for_release)
		w->release = release_to_follow(&s);
	w->has_looked = true;
	enum outcome outcome = judge(w, &s, &text);

	if (outcome == FAILED) {
		cli_error(c, "%s", (char *)text.data);
	} else if (!w->said.len || strcmp((char *)w->said.data, (char *)text.data) != 0) {
		fprintf(c->out, "%s\n", (char *)text.data);
		(void)fflush(c->out);
		mu_buf_reset(&w->said);
		mu_buf_str(&w->said, (char *)text.data);
	}
	return outcome;
}

/* Replies get an arena of their own, since a rollout can take hours. */
static int wait_for(struct cli *c, struct wait w)
{
	struct mu_arena lasting = c->arena;
	enum outcome outcome = GOES_ON;

	while (outcome == GOES_ON) {
		c->arena = (struct mu_arena){0};
		outcome = look(c, &w);
		mu_arena_free(&c->arena);
		if (outcome == GOES_ON)
			(void)nanosleep(&(struct timespec){.tv_nsec = ASK_EVERY_NSEC}, NULL);
	}
	c->arena = lasting;
	mu_buf_free(&w.said);
	return outcome == SUCCEEDED ? 0 : 1;
}

/* ---- the command ---- */

static bool is_valid(const struct options *o, int words)
{
	int outputs = (o->addresses != NULL) + (o->revisions != NULL) + (o->json != NULL);
	bool acts = o->wait || o->rollback || o->wake;

	if (words > 1 || outputs > 1 || (!words && (acts || o->addresses || o->revisions)))
		return false;
	return !acts || !(outputs || o->at || (o->rollback && o->wake));
}

int muster_services(struct cli *c, size_t count, char **words)
{
	struct options o = {0};
	const struct muster_word options[] = {
	    {"user", MUSTER_VALUE, &o.user},	      {"at", MUSTER_VALUE, &o.at},
	    {"addresses", MUSTER_FLAG, &o.addresses}, {"revisions", MUSTER_FLAG, &o.revisions},
	    {"json", MUSTER_MAYBE, &o.json},	      {"wait", MUSTER_FLAG, &o.wait},
	    {"rollback", MUSTER_MAYBE, &o.rollback},  {"wake", MUSTER_FLAG, &o.wake}};
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options);
	struct cli_services found = {0};
	struct mu_err err = {0};

	if (left < 0 || muster_check_json(c, o.json))
		return 1;
	if (!is_valid(&o, left)) {
		cli_error(c, "usage: muster services [SERVICE [--addresses | --revisions]] [--user NAME] "
			     "[--at TIME] [--json], "
			     "or muster services SERVICE [--rollback[=REVISION] | --wake] [--wait]");
		return 1;
	}
	if ((o.at && cli_set_at(c, o.at, &err)) || find(c, left ? words[0] : NULL, o.user, &found, &err))
		return cli_failed(c, &err);
	if ((o.rollback || o.wake) && send_request(c, found.service->job->id, &o, &err))
		return cli_failed(c, &err);
	if (o.wait)
		return wait_for(c, (struct wait){found.service->job->id, .is_for_release = !o.wake});
	if (o.json)
		return cli_services_print_json(c, &found);
	if (o.addresses)
		cli_service_print_addresses(c, found.service);
	else if (o.revisions)
		cli_service_print_revisions(c, found.service);
	else if (!o.rollback && !o.wake)
		cli_services_print(c, &found);
	return 0;
}
