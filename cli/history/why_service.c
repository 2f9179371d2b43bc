/* cli/history/why_service.c: see why_service.h. */
#include "cli/history/why_service.h"

#include "cli/client/people.h"
#include "cli/history/services.h"
#include "proto/value/service.h"
#include "proto/value/states.h"
#include "proto/value/why_phrases.h"

enum { REPLICAS_SHOWN = 6, USEC = 1000000 };

static void add_hold(const Mu__JobRow *job, struct mu_buf *out)
{
	mu_buf_str(out, "It is held");
	if (job->reason_detail)
		mu_buf_printf(out, ", because %s", job->reason_detail);
	mu_buf_printf(out, ". It adds no replicas until %sscontrol release %u.\n",
		      job->held_by_admin ? "an operator runs " : "", job->id);
}

static void add_failure(const struct cli *c, const Mu__ServiceState *state, struct mu_buf *out)
{
	int64_t next_usec = state->failed_usec + mu_service_delay_sec(state) * USEC;

	if (state->start_sec && c->now_usec - state->failed_usec > (int64_t)MU_SERVICE_SERIES_SEC * USEC)
		return;
	mu_buf_printf(out, "Replica %u ended as %s at ", state->failed_job,
		      mu_job_state_long(state->failed_state));
	why_print_date(state->failed_usec, &cli_zone, out);
	mu_buf_printf(out, "; see muster why %u.", state->failed_job);
	if (next_usec > c->now_usec) {
		mu_buf_str(out, " The next one is added at ");
		why_print_date(next_usec, &cli_zone, out);
		mu_buf_str(out, ".");
	}
	mu_buf_str(out, "\n");
}

static void add_problems(const struct cli *c, const Mu__JobRow *job, struct mu_buf *out)
{
	const Mu__ServiceState *state = job->service;

	if (!job->priority)
		add_hold(job, out);
	if (state->failed_job)
		add_failure(c, state, out);
	if (mu_service_is_refused(state, c->now_usec))
		mu_buf_printf(out, "It cannot add a replica: %s.\n", state->refusal);
	if (state->rejected_job)
		mu_buf_printf(
		    out,
		    "Its new script ended before it was ready, so the old one stays; see muster why %u.\n",
		    state->rejected_job);
	if (state->release && state->release->phase != MU_RELEASE_PHASE(DONE)) {
		mu_release_describe(state, out);
		mu_buf_str(out, "\n");
	}
	if (state->in_place_job)
		mu_buf_printf(
		    out,
		    "There was no room for a successor beside replica %u, so it was replaced in place.\n",
		    state->in_place_job);
}

static void add_condition(const struct cli_service *service, struct mu_buf *out)
{
	const Mu__ServiceState *state = service->job->service;

	if (service->condition != MU_CONDITION(DOWN) || !state->condition_usec)
		return;
	mu_buf_str(out, "It has been down since ");
	why_print_date(state->condition_usec, &cli_zone, out);
	mu_buf_str(out, ".\n");
}

static void add_scaling(const struct cli_service *service, struct mu_buf *out)
{
	const Mu__ServiceState *state = service->job->service;
	struct mu_service_terms terms = mu_service_terms(service->job->spec);
	uint64_t load_milli = 0;
	uint32_t reports = 0;

	if (terms.min_replicas == terms.max_replicas)
		return;
	for (size_t i = 0; i < service->replica_count; i++) {
		if (mu_replica_is_ready(service->replica[i]) && service->replica[i]->replica->reports_load) {
			load_milli += service->replica[i]->replica->load_milli;
			reports++;
		}
	}
	mu_buf_printf(out, "It scales from %u to %u replicas. ", terms.min_replicas, terms.max_replicas);
	if (!service->wanted)
		mu_buf_printf(out, "It has had no load; muster services %u --wake starts a replica.",
			      service->job->id);
	else if (reports < service->ready_count || !reports)
		mu_buf_str(out,
			   "It does not shrink until all have written \"load NUMBER\" to $MUSTER_PROGRESS.");
	else
		mu_buf_printf(out, "Their load is %g, and the target is %u for each.",
			      (double)load_milli / 1000, terms.target_load);
	if (state->lower_usec) {
		mu_buf_printf(out, " It shrinks to %u at ", state->lower_count);
		why_print_date(state->lower_usec + (int64_t)terms.scale_down_sec * USEC, &cli_zone, out);
		mu_buf_str(out, ".");
	}
	mu_buf_str(out, "\n");
}

static void add_trial_advice(const struct cli_service *service, const Mu__JobRow *job, struct mu_buf *out)
{
	if (job->replica->version || job->replica->exit)
		return;
	if (job->replica->got_room)
		mu_buf_printf(out,
			      "A replica has left to make room for the new script; scancel %u returns to the "
			      "old one.\n",
			      job->id);
	else if (job->state == JOB_PENDING && service->ready_count == 1 && job->spec &&
		 !job->spec->allows_gap)
		mu_buf_str(out, "The last ready replica makes room for a new script only if that is "
				"submitted with --allow-gap.\n");
}

/* Those that are not simply ready come first. */
static void add_replicas(const struct cli_service *service, struct mu_buf *out)
{
	size_t shown = 0;

	for (int ready = 0; ready <= 1; ready++)
		for (size_t i = 0; i < service->replica_count && shown < REPLICAS_SHOWN; i++) {
			if (mu_replica_is_ready(service->replica[i]) != ready)
				continue;
			mu_buf_printf(out, "  Replica %u ", service->replica[i]->id);
			mu_replica_describe(service->replica[i], out);
			mu_buf_str(out, ".\n");
			shown++;
		}
	if (shown < service->replica_count)
		mu_buf_printf(out, "  muster services %u --json has all %zu.\n", service->job->id,
			      service->replica_count);
}

const char *why_service_text(struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct cli_service service;

	if (job->service && mu_job_state_ended(job->state))
		return mu_arena_printf(
		    &c->arena, "Job %u was a service, and is %s. sacct --service=%u lists its replicas.",
		    job->id, mu_job_state_long(job->state), job->id);
	if (!job->service || job->state != JOB_PENDING || (job->priority && job->reason != REASON_Service) ||
	    cli_service_fetch(c, job->id, &service, &(struct mu_err){0}))
		return NULL;
	mu_buf_printf(&text, "Job %u is a service, and %u of its %u replicas are ready.\n", job->id,
		      service.ready_count, service.wanted);
	add_condition(&service, &text);
	add_scaling(&service, &text);
	add_problems(c, service.job, &text);
	for (size_t i = 0; i < service.replica_count; i++)
		add_trial_advice(&service, service.replica[i], &text);
	add_replicas(&service, &text);
	text.data[text.len - 1] = 0;
	return mu_arena_strdup(&c->arena, (char *)text.data);
}

void why_print_replica(const struct cli *c, const Mu__JobRow *job)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (!job->replica)
		return;
	mu_replica_describe(job, &text);
	fprintf(c->out, "As a replica of service %u, it %s.\n", job->replica->service, (char *)text.data);
}
