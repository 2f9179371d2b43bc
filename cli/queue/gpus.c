/* cli/queue/gpus.c: prints the free GPUs by type, the largest requests that would start now, and who holds the rest. */
#include "cli/queue/gpus.h"

#include <string.h>
#include <sys/param.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/gpu_use.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/history/why_json.h"
#include "proto/base/map.h"
#include "proto/schema/why.pb-c.h"
#include "proto/value/json.h"
#include "proto/value/states.h"
#include "proto/value/why_obstacle.h"

/* The text names so many holders of each type. */
enum { HOLDERS_MAX = 10 };

static const struct {
	const char *name, *text;
} offer_kinds[] = {
    [MU__OFFER_KIND__OFFER_ONE_NODE] = {"one_node", "on one node"},
    [MU__OFFER_KIND__OFFER_FREE] = {"several_nodes", "on several nodes"},
    [MU__OFFER_KIND__OFFER_BORROWING] = {"borrowing", "by borrowing, so the job can be preempted"},
    [MU__OFFER_KIND__OFFER_PREEMPTING] = {"preempting", "by preempting other jobs"},
};

/* A later controller may know more kinds. */
static bool is_known(const Mu__GpuOffer *offer)
{
	return (size_t)offer->kind < sizeof offer_kinds / sizeof *offer_kinds && offer->options;
}

static const char *name_of(const Mu__GpuType *type)
{
	return type->type ? type->type : "gpu";
}

/* NULL if TYPE has an offer. */
static const char *why_none(struct cli *c, const Mu__GpuType *type)
{
	if (type->n_offer)
		return NULL;
	if (type->refusal)
		return mu_arena_printf(&c->arena, "A request would be refused: %s", type->refusal);
	if (type->has_free && !type->free)
		return "None is free.";
	switch (type->reason) {
	case REASON_None:
		return "No request was found that would start.";
	case REASON_Priority:
		return "The free GPUs are kept for pending jobs or a reservation. A shorter --time may fit "
		       "before those.";
	case REASON_Resources:
		return "No GPU that you may use is free on a node that has CPUs and memory left.";
	default:
		return mu_arena_printf(&c->arena, "A job would wait with the reason %s. %s",
				       mu_job_reason_word(type->reason),
				       mu_why_meaning(type->reason) ? mu_why_meaning(type->reason) : "");
	}
}

/* ---- utilization ---- */

/* Puts the JobGpuUse of the holders' jobs into RET, by ID. After an error, the GPUs only appear as not measured. */
static void fetch_use(struct cli *c, const Mu__GpusRow *row, struct mu_map *ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf ids = {0};

	for (size_t i = 0; i < row->n_type; i++)
		for (size_t k = 0; k < row->type[i]->n_holder; k++)
			if (row->type[i]->holder[k]->n_job)
				mu_buf_add(&ids, row->type[i]->holder[k]->job,
					   row->type[i]->holder[k]->n_job * sizeof(uint32_t));
	Mu__JobGpuUse **use = NULL;
	size_t count = 0;

	(void)cli_gpu_use(c, (const uint32_t *)(void *)ids.data, ids.len / sizeof(uint32_t), &use, &count);
	for (size_t i = 0; i < count; i++)
		mu_map_put_u64(ret, use[i]->job, use[i]);
}

struct utilization {
	uint32_t measured, idle; /* GPUs */
	uint32_t percent;
};

static struct utilization utilization_of(const Mu__GpuHolder *holder, const struct mu_map *uses)
{
	struct utilization sum = {0};

	for (size_t i = 0; i < holder->n_job; i++) {
		const Mu__JobGpuUse *use = mu_map_get_u64(uses, holder->job[i]);

		if (!use)
			continue;
		sum.measured += use->measured;
		sum.idle += use->idle;
		sum.percent += use->percent * use->measured;
	}
	sum.percent /= MAX(sum.measured, 1);
	/* A job is measured as a whole, and may hold GPUs of other types too. */
	sum.measured = MIN(sum.measured, holder->gpus);
	sum.idle = MIN(sum.idle, holder->gpus);
	return sum;
}

/* ---- text ---- */

static int name_width(const Mu__GpusRow *row)
{
	size_t width = strlen("TYPE");

	for (size_t i = 0; i < row->n_type; i++)
		width = MAX(width, strlen(name_of(row->type[i])));
	return (int)width;
}

static void print_counts(const struct cli *c, const Mu__GpusRow *row)
{
	if (!row->type[0]->has_total) /* PrivateData=nodes */
		return;
	fprintf(c->out, "%-*s %6s %6s %8s %6s %6s\n", name_width(row), "TYPE", "FREE", "USED", "RESERVED",
		"DOWN", "TOTAL");
	for (size_t i = 0; i < row->n_type; i++) {
		const Mu__GpuType *type = row->type[i];

		fprintf(c->out, "%-*s %6u %6u %8u %6u %6u\n", name_width(row), name_of(type), type->free,
			type->used, type->reserved, type->out_of_service, type->total);
	}
	fprintf(c->out, "\n");
}

static void print_offer(const struct cli *c, const Mu__GpuOffer *offer)
{
	char start[32];

	fprintf(c->out, "%s  # %s", offer->options, offer_kinds[offer->kind].text);
	mu_date_print(offer->start_usec, &cli_zone, start);
	if (offer->start_usec > c->now_usec)
		fprintf(c->out, ", which must leave by %s", start);
	fprintf(c->out, "\n");
}

static void print_offers(struct cli *c, const Mu__GpusRow *row)
{
	fprintf(c->out, "The largest requests that you can start now, with sbatch, srun or salloc:\n");
	for (size_t i = 0; i < row->n_type; i++) {
		const Mu__GpuType *type = row->type[i];

		if (!type->n_offer)
			fprintf(c->out, "%-*s  %s\n", name_width(row), name_of(type), why_none(c, type));
		for (size_t k = 0; k < type->n_offer && is_known(type->offer[k]); k++) {
			fprintf(c->out, "%-*s  ", name_width(row), name_of(type));
			print_offer(c, type->offer[k]);
		}
	}
	if (row->search_cut)
		fprintf(c->out, "Not all requests were tried, so larger ones may start. Narrow the search "
				"with --partition or --account.\n");
}

static void print_holder(struct cli *c, const Mu__GpuHolder *holder, struct utilization use)
{
	const char *busy = "-", *idle = "-", *jobs = "-";
	char end[32] = "-";

	if (use.measured) {
		busy = mu_arena_printf(&c->arena, "%u%%", use.percent);
		idle = mu_arena_printf(&c->arena, "%u", use.idle);
	}
	if (holder->n_job)
		jobs = mu_arena_printf(&c->arena, "%zu", holder->n_job);
	if (holder->first_end_usec)
		mu_date_print(holder->first_end_usec, &cli_zone, end);
	fprintf(c->out, " %-12s %-12s %5u %5s %5s %5s  %s\n", holder->user ? holder->user : "(others)",
		holder->account ? holder->account : "-", holder->gpus, jobs, busy, idle, end);
}

static void print_holders(struct cli *c, const Mu__GpusRow *row, const struct mu_map *uses, size_t most)
{
	bool has_heading = false;

	for (size_t i = 0; i < row->n_type; i++) {
		const Mu__GpuType *type = row->type[i];

		if (type->n_holder && !has_heading)
			fprintf(c->out, "\n%-*s %-12s %-12s %5s %5s %5s %5s  %s\n", name_width(row), "TYPE",
				"USER", "ACCOUNT", "GPUS", "JOBS", "BUSY", "IDLE", "FIRST_END");
		has_heading = has_heading || type->n_holder;
		for (size_t k = 0; k < type->n_holder && k < most; k++) {
			fprintf(c->out, "%-*s", name_width(row), name_of(type));
			print_holder(c, type->holder[k], utilization_of(type->holder[k], uses));
		}
		if (type->n_holder > most)
			fprintf(c->out, "%-*s and %zu more; --all lists them\n", name_width(row),
				name_of(type), type->n_holder - most);
	}
}

/* ---- JSON ---- */

static void put_offer(struct mu_json *j, const Mu__GpuOffer *offer)
{
	json_object(j, NULL);
	json_text(j, "kind", offer_kinds[offer->kind].name);
	json_number(j, "gpus", offer->gpus);
	json_text(j, "options", offer->options);
	why_put_text(j, "nodes", offer->nodes);
	json_number(j, "start_usec", offer->start_usec);
	json_object_end(j);
}

static void put_holder(struct mu_json *j, const Mu__GpuHolder *holder, struct utilization use)
{
	json_object(j, NULL);
	why_put_text(j, "user", holder->user);
	why_put_text(j, "account", holder->account);
	json_number(j, "gpus", holder->gpus);
	why_put_number(j, "jobs", holder->n_job, (int64_t)holder->n_job);
	why_put_number(j, "busy_percent", use.measured, use.percent);
	why_put_number(j, "idle_gpus", use.measured, use.idle);
	why_put_number(j, "first_end_usec", holder->first_end_usec, holder->first_end_usec);
	json_object_end(j);
}

static void put_type(struct cli *c, struct mu_json *j, const Mu__GpuType *type, const struct mu_map *uses)
{
	json_object(j, NULL);
	why_put_text(j, "type", type->type);
	why_put_number(j, "total", type->has_total, type->total);
	why_put_number(j, "free", type->has_free, type->free);
	why_put_number(j, "used", type->has_used, type->used);
	why_put_number(j, "reserved", type->has_reserved, type->reserved);
	why_put_number(j, "down", type->has_out_of_service, type->out_of_service);
	json_array(j, "requests");
	for (size_t i = 0; i < type->n_offer && is_known(type->offer[i]); i++)
		put_offer(j, type->offer[i]);
	json_array_end(j);
	why_put_text(j, "why_none", why_none(c, type));
	json_array(j, "holders");
	for (size_t i = 0; i < type->n_holder; i++)
		put_holder(j, type->holder[i], utilization_of(type->holder[i], uses));
	json_array_end(j);
	json_object_end(j);
}

static void print_json(struct cli *c, const Mu__GpusRow *row, const struct mu_map *uses)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_json j = {.out = &text};

	json_object(&j, NULL);
	json_number(&j, "time_usec", c->now_usec);
	json_bool(&j, "complete", !row->search_cut);
	json_array(&j, "types");
	for (size_t i = 0; i < row->n_type; i++)
		put_type(c, &j, row->type[i], uses);
	json_array_end(&j);
	json_object_end(&j);
	fprintf(c->out, "%s\n", (const char *)text.data);
}

/* ---- the command ---- */

struct options {
	const char *partition, *account, *qos, *time, *all, *json;
};

static int fetch(struct cli *c, struct options *o, const Mu__GpusRow **ret, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_GPUS);
	void **rows;
	size_t count;

	query.partition = (char **)&o->partition;
	query.n_partition = o->partition != NULL;
	query.account = (char **)&o->account;
	query.n_account = o->account != NULL;
	query.qos = (char **)&o->qos;
	query.n_qos = o->qos != NULL;
	query.has_time_limit_sec = o->time != NULL;
	if (o->time && (mu_span_parse(o->time, &query.time_limit_sec, NULL) || query.time_limit_sec <= 0))
		return mu_fail(err, MU_ETIMELIMIT,
			       "--time is \"%s\", but must be a time limit such as 30 or 4:00:00", o->time);
	int rc = cli_query_all(c, &query, &mu__gpus_row__descriptor, &rows, &count, err);

	if (!rc && count != 1)
		return mu_fail(err, MU_EPROTO, "The controller's reply does not list the GPUs");
	if (!rc)
		*ret = rows[0];
	return rc;
}

int muster_gpus(struct cli *c, size_t count, char **words)
{
	struct options o = {0};
	const struct muster_word list[] = {{"partition", MUSTER_VALUE, &o.partition},
					   {"account", MUSTER_VALUE, &o.account},
					   {"qos", MUSTER_VALUE, &o.qos},
					   {"time", MUSTER_VALUE, &o.time},
					   {"all", MUSTER_FLAG, &o.all},
					   {"json", MUSTER_FLAG, &o.json}};
	MU_CLEANUP(mu_map_clear) struct mu_map uses = {0};
	const Mu__GpusRow *row = NULL;
	struct mu_err err = {0};

	int left = muster_words(c, count, words, list, sizeof list / sizeof *list);

	if (left > 0)
		cli_error(c, "usage: muster gpus [--partition NAME] [--account NAME] [--qos NAME] [--time "
			     "LIMIT] [--all] [--json]");
	if (left)
		return 1;
	c->exact_text = o.json != NULL;
	if (fetch(c, &o, &row, &err))
		return cli_failed(c, &err);
	fetch_use(c, row, &uses);
	if (o.json) {
		print_json(c, row, &uses);
	} else if (!row->n_type) {
		fprintf(c->out, "No node%s%s has GPUs.\n", o.partition ? " of partition " : "",
			o.partition ? o.partition : "");
	} else {
		print_counts(c, row);
		print_offers(c, row);
		print_holders(c, row, &uses, o.all ? SIZE_MAX : HOLDERS_MAX);
	}
	return 0;
}
