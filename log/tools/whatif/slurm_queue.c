/* See slurm_queue.h. */
#include "log/tools/whatif/slurm_queue.h"

#include "log/tools/whatif/readable.h"
#include "proto/config/sandbox.h"
#include "proto/schema/pb.h"
#include "proto/value/json.h"
#include "proto/value/states.h"

enum { LISTED_MAX = 20 };

struct listing {
	const struct sch_whatif *replay;
	struct mu_json *json;
	FILE *out;
	unsigned waiting, changed;
};

static int list_job(void *arg, const struct sch_key *key, const uint8_t *bytes, size_t len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__JobRow *job = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, bytes, len, &arena);
	struct listing *l = arg;
	const Mu__JobRow *other =
	    job && job->state == JOB_PENDING ? sch_job(sch_whatif_other(l->replay), job->id) : NULL;

	if (!other)
		return 0;
	int64_t without = job->plan_start_usec,
		with = other->state == JOB_PENDING ? other->plan_start_usec : other->start_usec;

	/* The first task of an array gets a row of its own when it starts. */
	if (job->n_array_run && (!other->n_array_run || other->array_run[0] != job->array_run[0]))
		with = sch_cluster(sch_whatif_other(l->replay))->now_usec;
	l->waiting++;
	if (l->json) {
		json_object(l->json, NULL);
		json_unsigned(l->json, "job", job->id);
		json_number(l->json, "start_usec", without);
		json_number(l->json, "what_if_start_usec", with);
		json_object_end(l->json);
	} else if (with != without && l->changed++ < LISTED_MAX) {
		fprintf(l->out, "  job %u: %s", job->id,
			without ? readable_date(without).text : "not planned");
		fprintf(l->out, "; with the change: %s\n", with ? readable_date(with).text : "not planned");
	}
	return 0;
}

void whatif_slurm_queue(const struct whatif_run *r, struct mu_json *json, FILE *out)
{
	if (!r->slurm_queue)
		return;
	struct listing listing = {.replay = r->slurm_queue, .json = json, .out = out};

	if (json)
		json_array(json, "waiting_estimates");
	else
		fputs("\nwaiting jobs: " SANDBOX_ESTIMATE_NOTE "\n", out);
	(void)sch_rows(sch_whatif_real(r->slurm_queue), SCH_ROW_JOB, list_job, &listing);
	if (json)
		json_array_end(json);
	else
		fprintf(
		    out,
		    "  if made now, the change moves the planned start of %u of %u jobs; --json lists all\n",
		    listing.changed, listing.waiting);
}
