/* cli/history/service_listing.c: see service_listing.h. */
#include "cli/history/service_listing.h"

#include "cli/client/people.h"
#include "cli/format/model.h"
#include "proto/base/printable.h"
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "proto/value/why_phrases.h"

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
	json_number(json, "revision", job->replica->version);
	json_text(json, "text", (char *)text.data);
	json_object_end(json);
}

static void put_release(struct mu_json *json, const Mu__ServiceState *state)
{
	static const char *const phases[] = {[MU_RELEASE_PHASE(TRIAL)] = "Trial",
					     [MU_RELEASE_PHASE(ROLLING)] = "Rolling",
					     [MU_RELEASE_PHASE(DONE)] = "Done",
					     [MU_RELEASE_PHASE(FAILED)] = "Failed"};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	size_t phase = state->release ? state->release->phase : 0;

	if (!phase || phase >= sizeof phases / sizeof *phases)
		return;
	mu_release_describe(state, &text);
	json_object(json, "release");
	json_text(json, "phase", phases[phase]);
	json_text(json, "text", (char *)text.data);
	json_object_end(json);
}

static void put_service(struct cli *c, struct mu_json *json, const struct cli_service *s)
{
	struct mu_service_terms terms = mu_service_terms(s->job->spec);

	json_object(json, NULL);
	json_number(json, "job_id", s->job->id);
	json_text(json, "name", s->job->spec->name);
	json_text(json, "user", s->job->user);
	json_text(json, "reason", mu_job_reason_word(s->job->reason));
	json_number(json, "wanted", s->wanted);
	json_number(json, "minimum", terms.min_replicas);
	json_number(json, "maximum", terms.max_replicas);
	json_text(json, "condition", mu_service_condition_word(s->condition));
	json_number(json, "revision", s->job->service->version);
	put_release(json, s->job->service);
	json_array(json, "addresses");
	for (size_t i = 0; i < s->replica_count; i++)
		if (mu_replica_is_ready(s->replica[i]))
			json_text(json, NULL, address_of(c, s->replica[i]));
	json_array_end(json);
	json_array(json, "replicas");
	for (size_t i = 0; i < s->replica_count; i++)
		put_replica(c, json, s->replica[i]);
	json_array_end(json);
	json_object_end(json);
}

int cli_services_print_json(struct cli *c, const struct cli_services *all)
{
	struct cli_model m = {0};

	cli_model_begin(c, &m);
	json_array(&m.json, "services");
	for (size_t i = 0; i < all->count; i++)
		put_service(c, &m.json, &all->service[i]);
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

void cli_service_print_addresses(struct cli *c, const struct cli_service *service)
{
	print_addresses(c, service, "", "\n");
}

static const char *revision_cell(struct cli *c, const Mu__ServiceState *state)
{
	Mu__Release__Phase phase = state->release ? state->release->phase : MU_RELEASE_PHASE(DONE);
	const char *note = "";

	if (phase == MU_RELEASE_PHASE(TRIAL))
		note = "+trial";
	else if (phase == MU_RELEASE_PHASE(ROLLING))
		note = ":rolling";
	else if (phase == MU_RELEASE_PHASE(FAILED))
		note = ":kept";
	return mu_arena_printf(&c->arena, "%u%s", state->version, note);
}

void cli_services_print(struct cli *c, const struct cli_services *all)
{
	fprintf(c->out, "%-10s %-16s %-12s %-7s %-12s %-9s %-10s %s\n", "JOBID", "NAME", "USER", "READY",
		"REASON", "CONDITION", "REVISION", "ADDRESSES");
	for (const struct cli_service *s = all->service; s < all->service + all->count; s++) {
		const char *name = s->job->spec->name ? s->job->spec->name : "-";

		fprintf(c->out, "%-10u %-16s %-12s %-7s %-12s %-9s %-10s", s->job->id, name,
			s->job->user ? s->job->user : "-",
			mu_arena_printf(&c->arena, "%u/%u", s->ready_count, s->wanted),
			s->job->reason == REASON_Service ? "None" : mu_job_reason_word(s->job->reason),
			mu_service_condition_word(s->condition), revision_cell(c, s->job->service));
		print_addresses(c, s, " ", "");
		fprintf(c->out, "\n");
	}
}

static void print_revision(struct cli *c, uint32_t version, const char *user, const char *until,
			   const Mu__JobSpec *spec)
{
	ProtobufCBinaryData command = spec ? spec->command : (ProtobufCBinaryData){0};
	char *script = mu_arena_printf(&c->arena, "%.*s", (int)command.len,
				       command.len ? (const char *)command.data : "");

	fprintf(c->out, "%-8u %-12s %-20s %s\n", version, user ? user : "-", until,
		*script ? mu_mask_string(script) : "-");
}

void cli_service_print_revisions(struct cli *c, const struct cli_service *service)
{
	const Mu__ServiceState *state = service->job->service;

	fprintf(c->out, "%-8s %-12s %-20s %s\n", "REVISION", "USER", "UNTIL", "SCRIPT");
	for (size_t i = 0; i < state->n_revision; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf until = {0};
		const Mu__Revision *revision = state->revision[i];

		why_print_date(revision->replaced_usec, &cli_zone, &until);
		print_revision(c, revision->version, revision->user, (char *)until.data, revision->spec);
	}
	print_revision(c, state->version, service->job->user, "now", service->job->spec);
}
