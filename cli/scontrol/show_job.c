/* cli/scontrol/show_job.c: see show_job.h. The record follows from proto/value/job_fields.def. */
#include "cli/scontrol/show_job.h"

#include <string.h>

#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/client/safe_text.h"
#include "cli/format/array.h"
#include "cli/format/column.h"
#include "cli/format/derived.h"
#include "cli/format/job_field.h"
#include "cli/format/model.h"
#include "cli/format/sorted_jobs.h"
#include "cli/history/life.h"
#include "cli/scontrol/show.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"

enum { DETAILS = 1, BATCH = 2, FOLLOWS = 4, EACH_NODE = 8, NEWER = 16 };

static const struct {
	const char *label, *unset;
	unsigned flags;
} layout[] = {
#define SHOW(label, unset, flags) label, unset, flags
#define NONE NULL, NULL, 0
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) {show},
#include "proto/value/job_fields.def"
};

static void put_label(struct record *r, const char *label)
{
	if (*label == '\n')
		line(r);
	mu_buf_str(&r->out, label + (*label == '\n'));
}

static const char *describe_share(const Mu__AllocNode *node, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	mu_buf_printf(&text, " CPU_IDs=%s Mem=%" PRIu64 " GRES=", or_empty(node->cpu_list), node->mem_mib);
	cli_node_gres_given(node, &text);
	return mu_arena_strdup(arena, (char *)text.data);
}

/* One line for each run of nodes on which the job holds the same. */
static void put_nodes(struct record *r, const char *label, Mu__AllocNode *const *nodes, size_t count)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char **names = (const char **)mu_arena_alloc(&arena, (count + 1) * sizeof(char *));

	for (size_t i = 0; i < count;) {
		const char *share = describe_share(nodes[i], &arena);
		size_t run = 0;

		do
			names[run++] = nodes[i++]->node;
		while (i < count && strcmp(describe_share(nodes[i], &arena), share) == 0);
		put_label(r, label);
		mu_hostlist_fold(names, run, &r->out);
		mu_buf_str(&r->out, share);
	}
}

static void show_job(const struct scontrol *s, const Mu__JobRow *job, const char *tracked_tres)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf value = {0};
	const struct cli_cell cell = {.job = job,
				      .cluster = s->cli->conf.cluster,
				      .now_usec = s->cli->now_usec,
				      .tracked_tres = tracked_tres};
	unsigned applies = (s->details ? DETAILS : 0) | (cli_job_spec(job)->batch ? BATCH : 0) | EACH_NODE;
	struct record r = {.oneline = s->oneline};

	/* Scripts split the one-line form at spaces, which SubmitLine contains. */
	if (!s->oneline)
		applies |= NEWER;
	for (enum cli_job_field field = 0; field < JOB_FIELD_COUNT; field++) {
		bool wanted = layout[field].label && !(layout[field].flags & ~applies);

		applies &= ~(unsigned)FOLLOWS;
		mu_buf_reset(&value);
		if (wanted && layout[field].flags & EACH_NODE) {
			put_nodes(&r, layout[field].label, job->alloc,
				  (size_t)cli_job_field_get(field, &cell, &value));
		} else if (wanted && (cli_job_field_print(field, &cell, &value) || layout[field].unset)) {
			put_label(&r, layout[field].label);
			if (value.len)
				mu_buf_add(&r.out, value.data, value.len);
			else if (layout[field].unset)
				mu_buf_str(&r.out, layout[field].unset);
			applies |= FOLLOWS;
		}
	}
	line(&r);
	end_record(&r);
	print_record(s->cli, &r);
}

static bool has_gres(const Mu__JobRow *job)
{
	const Mu__JobSpec *spec = cli_job_spec(job);
	bool found = spec->n_gres || spec->n_gres_job || spec->n_gres_total || spec->n_gres_task;

	for (size_t i = 0; i < job->n_alloc && !found; i++)
		found = job->alloc[i]->n_gres;
	return found;
}

/* The records of a listing, which may come in batches. */
struct job_printer {
	struct scontrol *scontrol;
	struct cli_job_listing *model; /* NULL without --json and --yaml */
	struct cli_job_sources sources;
	const char *tracked_tres;
	struct mu_arena arena; /* of one batch */
};

static struct job_printer printer_of(struct scontrol *s)
{
	return (struct job_printer){.scontrol = s,
				    .model = s->json ? cli_job_listing_new(s->cli, false) : NULL};
}

static void printer_done(struct job_printer *p)
{
	cli_job_listing_free(p->model);
	cli_job_sources_done(&p->sources);
	mu_arena_free(&p->arena);
}

static void print_jobs(struct job_printer *p, Mu__JobRow **rows, size_t count)
{
	struct scontrol *s = p->scontrol;

	if (p->model) {
		cli_job_listing_add(p->model, rows, count, &p->arena);
		return;
	}
	cli_jobs_derive_from(s->cli, &p->sources, rows, count, s->details, &p->arena);
	for (size_t i = 0; i < count; i++) {
		if (!p->tracked_tres && (has_gres(rows[i]) || cli_job_counted_licenses(rows[i])))
			p->tracked_tres = cli_tracked_tres(s->cli);
		cli_job_omit_released_nodes(rows[i], &p->arena);
		show_job(s, rows[i], p->tracked_tres);
	}
}

static int show_all_jobs(struct scontrol *s)
{
	enum { BATCH_JOBS = 256 };
	MU_CLEANUP(cli_sorted_jobs_done) struct cli_sorted_jobs jobs = {0};
	MU_CLEANUP(printer_done) struct job_printer printer = printer_of(s);
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_JOBS);
	struct mu_err err = {0};

	query.has_with_starts = query.with_starts = true;
	query.has_skip_hidden = query.skip_hidden = !s->all;
	if (cli_sorted_jobs_load(s->cli, &query, &jobs, &err))
		return show_load_error(s, "jobs", &err);
	scontrol_say_loaded(s, jobs.count);
	for (size_t next = 0; next < jobs.count;) {
		Mu__JobRow *batch[BATCH_JOBS];
		size_t count = 0;

		mu_arena_reset(&printer.arena);
		while (count < BATCH_JOBS && next < jobs.count)
			batch[count++] = cli_unpack(s->cli, &mu__job_row__descriptor, jobs.job[next++].row,
						    &printer.arena);
		print_jobs(&printer, batch, count);
	}
	if (printer.model)
		cli_job_listing_end(printer.model);
	else if (!jobs.count && !s->cli->quiet)
		fprintf(s->cli->out, "No jobs in the system\n");
	return 0;
}

static bool all_found(const struct cli_job_id *id, size_t ids, Mu__JobRow *const *rows, size_t count)
{
	for (size_t i = 0; i < ids; i++) {
		bool found = false;

		for (size_t k = 0; k < count && !found; k++)
			found = cli_id_names(&id[i], rows[k]);
		if (!found)
			return false;
	}
	return true;
}

/* In Slurm, a task that is cancelled while pending only leaves its array's record. sacct still lists it. */
static bool is_removed_task(const struct cli_job_id *id, const Mu__JobRow *job)
{
	return id->has_task && job->state == JOB_CANCELLED && !job->start_usec && job->id != job->array_job;
}

static int show_history(struct scontrol *s, const struct cli_job_id *id, size_t ids)
{
	int rc = 0;

	if (!ids) {
		cli_error(s->cli, "--%s requires a job id", s->trail ? "trail" : "history");
		return 1;
	}
	for (size_t i = 0; i < ids; i++) {
		uint32_t job;

		if (life_task(s->cli, &id[i], false, &job))
			rc |= 1;
		else
			rc |= (s->trail ? life_trail : life_job)(s->cli, job, s->json, s->cli->out);
	}
	return cli_model_list_end(s->cli, rc);
}

static int unknown_job(const struct scontrol *s)
{
	scontrol_complain(s, "slurm_load_jobs error: %s\n", mu_strerror(MU_EJOBID));
	return 1;
}

/* Slurm's order of the tasks of one array. ROWS are in the order of their IDs. */
static void put_newest_first(Mu__JobRow **rows, size_t count)
{
	for (size_t i = 0; i < count / 2; i++) {
		Mu__JobRow *older = rows[i];

		rows[i] = rows[count - 1 - i];
		rows[count - 1 - i] = older;
	}
}

/* One task of an array has the array's ID. Its script reads the first record, which must be its own. */
static void put_own_record_first(const struct cli_job_id *id, Mu__JobRow **rows, size_t count)
{
	for (size_t i = 1; i < count && !id->has_task; i++) {
		Mu__JobRow *own = rows[i];

		if (own->id != id->job)
			continue;
		memmove((void *)(rows + 1), (void *)rows, i * sizeof(void *));
		rows[0] = own;
		return;
	}
}

int scontrol_show_jobs(struct scontrol *s, char **words, size_t count)
{
	struct mu_err err = {0};
	struct cli_job_id *id;
	Mu__JobRow **rows;
	size_t ids, n;

	if (scontrol_ids(s, words, count, &id, &ids, &err)) {
		scontrol_complain(s, "scontrol_print_job error: %s\n", mu_strerror(MU_EJOBID));
		return 1;
	}
	if (s->history || s->trail)
		return show_history(s, id, ids);
	if (!ids)
		return show_all_jobs(s);
	if (scontrol_load_jobs(s, id, ids, true, &rows, &n, &err)) {
		if (err.code == MU_EJOBID && s->json)
			return cli_model_jobs(s->cli, NULL, 0);
		if (err.code == MU_EJOBID && s->cli->quiet)
			return 1;
		if (err.code != MU_EJOBID || ids != 1 || !id->has_task ||
		    scontrol_load_jobs(s, &(struct cli_job_id){.job = id->job}, 1, true, &rows, &n, &err))
			return show_load_error(s, "jobs", &err);
		fprintf(s->cli->out, "Job %s not found\n",
			words[0]); /* the array exists, but not that task */
		return 1;
	}
	scontrol_say_loaded(s, n);
	if (ids == 1 && n && rows[0]->array_job)
		put_newest_first(rows, n);
	if (ids == 1)
		put_own_record_first(id, rows, n);
	if (s->json)
		return cli_model_jobs(s->cli, rows, n);
	if (ids == 1 && n == 1 && !s->cli->at && is_removed_task(id, rows[0])) {
		fprintf(s->cli->out, "Job %s not found\n", words[0]);
		return 1;
	}
	MU_CLEANUP(printer_done) struct job_printer printer = printer_of(s);

	print_jobs(&printer, rows, n);
	return all_found(id, ids, rows, n) ? 0 : unknown_job(s);
}
