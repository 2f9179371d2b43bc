/* cli/queue/squeue.c: lists jobs and steps. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/array.h"
#include "cli/format/clusters.h"
#include "cli/format/column.h"
#include "cli/args/filter.h"
#include "cli/history/forecast.h"
#include "cli/client/steps.h"
#include "cli/format/derived.h"
#include "cli/format/job_field.h"
#include "cli/format/job_value.h"
#include "cli/format/model.h"
#include "cli/format/sluid.h"
#include "cli/args/option.h"
#include "cli/client/query_fields.h"
#include "cli/client/safe_text.h"
#include "cli/queue/squeue.h"
#include "cli/queue/squeue_steps.h"
#include "cli/queue/unknown_fields.h"
#include "proto/base/compare.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/submit_time.h"

#define FORMAT_SHORT "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R"
#define FORMAT_LONG "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R"
#define FORMAT_STATE "%.18i %.2t"
#define FORMAT_STEPS "%.15i %.8j %.9P %.8u %.9M %N"
#define FORMAT_START "%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R"
#define FORMAT_SPREAD \
	"JobID:.18,Partition:.10,UserName:.9,StartEarliest:.20,StartLikely:.20,StartTime:.20,StartBasis:.12"

enum { SORT_LETTERS_MAX = 64, FIRST_MODEL_WITH_SUBMIT_LINE = 44 };
enum { JSON_BATCH_JOBS = 256, JSON_BATCH_BYTES = 4 << 20 }; /* A usual batch stays in the processor's cache. */

struct sort_key {
	char letter;
	bool down;
	const struct cli_column *column;
};
/* By what a job is sorted: numbers have no text. */
struct sort_value {
	const char *text;
	int64_t number;
};

struct squeue {
	struct cli *cli;
	const struct cli_args *args;
	struct cli_format format;
	Mu__Query query;
	struct cli_job_id *id; /* -j, -s */
	size_t ids;
	bool steps, start, by_partition, by_task, json;
	bool not_mine;
	bool by_run_time;
	int64_t over_sec, under_sec;
	bool hide_stopped, hide_unstopped; /* -t names only one kind of running jobs */
	unsigned cell_flags;
	const char *licenses, *reservation, *tracked_tres;
	struct sort_key sort[SORT_LETTERS_MAX];
	size_t sorts;
	struct mu_map smallest_nodes;  /* while jobs are listed with their TRES: see cli_smallest_nodes */
	struct cli_gpu_defaults gpu_defaults; /* likewise */
	struct mu_map partitions;      /* -P: name -> Mu__PartitionRow */
	struct mu_map priorities;      /* -P: "JOB PARTITION" -> Mu__PriorityRow */
};

/* ---- order ---- */

/* With -P, jobs are ordered as the scheduler takes them: by the tier of the partition first. */
static uint32_t priority_tier(const struct squeue *q, const struct cli_cell *cell)
{
	const char *name = cell->partition ? cell->partition : cell->job->partition;
	const Mu__PartitionRow *row = q->by_partition && name ? mu_map_get_str(&q->partitions, name) : NULL;

	return row && row->conf->has_priority_tier ? row->conf->priority_tier : 1;
}

static int64_t unset_last(int64_t value)
{
	return value ? value : INT64_MAX;
}

/* Letters whose order is not that of their text. */
static bool number_of(const struct squeue *q, char letter, const struct cli_cell *cell, int64_t *ret)
{
	const Mu__JobRow *j = cell->job;
	int64_t now_usec = cell->now_usec;

	switch (letter) {
	case 'i':
	case 'F':
		*ret = cli_job_family(j);
		return true;
	case 'A':
		*ret = j->id;
		return true;
	case 't': { /* by name, without comparing texts: this is the default order */
		const char *code = mu_job_state_compact(cli_job_state(j));

		*ret = code[0] << 16 | code[1] << 8 | (code[1] ? code[2] : 0);
		return true;
	}
	case 'H':
		*ret = unset_last(cli_job_spec(j)->sockets_per_node);
		return true;
	case 'I':
		*ret = unset_last(cli_job_spec(j)->cores_per_socket);
		return true;
	case 'J':
		*ret = unset_last(cli_job_spec(j)->threads_per_core);
		return true;
	case 'p':
	case 'Q':
		*ret = (int64_t)priority_tier(q, cell) << 32 | job_priority(cell);
		return true;
	case 'M':
		*ret = cli_job_elapsed_sec(j, now_usec);
		return true;
	case 'l':
		*ret = j->time_limit_sec < 0 ? INT64_MAX : j->time_limit_sec;
		return true;
	case 'L':
		*ret =
		    j->time_limit_sec < 0 ? INT64_MAX : j->time_limit_sec - cli_job_elapsed_sec(j, now_usec);
		return true;
	case 'S':
		*ret = unset_last(job_start_usec(cell));
		return true;
	case 'V':
		*ret = mu_job_submit_usec(j);
		return true;
	case 'e':
		*ret = job_end_usec(cell);
		return true;
	case 'D':
		*ret = cli_job_node_count(j);
		return true;
	case 'C':
		*ret = j->cpus_total;
		return true;
	case 'm':
		*ret = (int64_t)(j->mem_cpu_mib ? j->mem_cpu_mib : j->mem_node_mib);
		return true;
	case 'c':
		*ret = (int64_t)job_min_cpus(j);
		return true;
	case 'd':
		*ret = (int64_t)cli_job_spec(j)->tmp_mib;
		return true;
	case 'G':
		*ret = j->gid;
		return true;
	case 'U':
		*ret = j->uid;
		return true;
	case 'y':
		*ret = cli_job_spec(j)->nice;
		return true;
	default:
		return false;
	}
}

static const struct cli_column *column_of(char letter)
{
	for (size_t i = 0; i < cli_job_columns.count; i++)
		if (cli_job_columns.column[i].letter == letter)
			return &cli_job_columns.column[i];
	return NULL;
}

/* The text by which a job is sorted. Neighbours often have the same, so *LAST, the one of the job before, is
 * given again. */
static void text_of(const struct sort_key *key, const struct cli_cell *cell, struct mu_buf *hold,
		    struct mu_arena *arena, const char **last)
{
	mu_buf_reset(hold);
	key->column->get(cell, hold);
	if (key->letter == 'N' && !hold->len) /* Jobs without nodes come last. */
		mu_buf_str(hold, "\x7f");
	for (size_t i = 0; key->letter == 'z' && i < hold->len; i++) /* So do unspecified counts. */
		hold->data[i] = hold->data[i] == '*' ? 0x7f : hold->data[i];
	if (!*last || strlen(*last) != hold->len || (hold->len && memcmp(*last, hold->data, hold->len) != 0))
		*last = mu_arena_printf(arena, "%.*s", (int)hold->len, hold->len ? (char *)hold->data : "");
}

/* What is kept of a job: its place in the order and its line. */
struct line {
	const struct squeue_list *list;
	size_t at, len; /* in list->text */
	uint32_t family, task, job;
	size_t value; /* the first of its values in list->value */
};

/* The lines so far. */
struct squeue_list {
	struct squeue *q;
	struct mu_arena scratch; /* of one row */
	struct mu_buf text, hold;
	struct line *line;
	struct sort_value *value;
	const char *last[SORT_LETTERS_MAX];
	size_t count, cap;
	bool broken;
};

static int compare_lines(const void *va, const void *vb)
{
	const struct line *a = va, *b = vb;
	const struct squeue *q = a->list->q;
	const struct sort_value *x = a->list->value + a->value, *y = b->list->value + b->value;

	for (size_t i = 0; i < q->sorts; i++) {
		int d = x[i].text == y[i].text ? (x[i].number > y[i].number) - (x[i].number < y[i].number)
					       : q->sort[i].letter == 'N' ? strverscmp(x[i].text, y[i].text)
								  : strcmp(x[i].text, y[i].text);

		if (d)
			return q->sort[i].down ? -d : d;
	}
	if (a->family != b->family)
		return a->family < b->family ? -1 : 1;
	/* As in Slurm, one array is listed with the record of its own ID first, and then the newest. */
	bool lists_one_job = q->ids == 1 && !q->by_task && !q->id->has_task;

	if (lists_one_job && (a->job == q->id->job) != (b->job == q->id->job))
		return a->job == q->id->job ? -1 : 1;
	if (lists_one_job && a->task != b->task && a->job != b->job)
		return a->job > b->job ? -1 : 1;
	if (a->task != b->task)
		return a->task < b->task ? -1 : 1;
	if (a->job != b->job)
		return a->job < b->job ? -1 : 1;
	return (a->at > b->at) - (a->at < b->at);
}

/* Jobs come in the order of their ids, which is often the one that is wanted. */
static void sort_lines(struct squeue_list *l)
{
	for (size_t i = 1; i < l->count; i++)
		if (compare_lines(&l->line[i - 1], &l->line[i]) > 0) {
			qsort(l->line, l->count, sizeof *l->line, compare_lines);
			return;
		}
}

static int read_sort(struct squeue *q, const char *letters, struct mu_err *err)
{
	bool down = false;

	for (const char *p = letters; *p; p++) {
		if (strchr("-+,#", *p)) {
			down = *p == '-' || (down && *p != ',');
			continue;
		}
		if (!column_of(*p))
			return mu_fail(err, MU_EINVAL,
				       "Invalid sort specification: \"%c\" is not a field letter", *p);
		if (q->sorts == SORT_LETTERS_MAX)
			return mu_fail(err, MU_ELIMIT, "A sort specification can have at most %d fields",
				       SORT_LETTERS_MAX);
		q->sort[q->sorts++] = (struct sort_key){*p, down, column_of(*p)};
		down = false;
	}
	return 0;
}

/* ---- filters that the query does not have ---- */

static bool run_time_wanted(const struct squeue *q, const Mu__JobRow *j)
{
	int64_t sec = cli_job_elapsed_sec(j, q->cli->now_usec);

	return j->state != JOB_PENDING && j->start_usec && sec > q->over_sec && sec < q->under_sec;
}

/* The controller has filtered by all nodes that a completing job had. */
static bool holds_wanted_node(const struct squeue *q, const Mu__JobRow *j)
{
	if (!q->query.n_node || !j->n_alloc)
		return true;
	for (size_t i = 0; i < j->n_alloc; i++)
		if (!j->alloc[i]->released && mu_is_among(q->query.node, q->query.n_node, j->alloc[i]->node))
			return true;
	return false;
}

static bool wanted(const struct squeue *q, const Mu__JobRow *j)
{
	const Mu__JobSpec *s = cli_job_spec(j);

	if (q->licenses) {
		bool some = false;
		size_t count;
		char **words = cli_split(&q->cli->arena, s->licenses ? s->licenses : "", &count);

		for (size_t i = 0; i < count; i++) {
			words[i][strcspn(words[i], ":=")] = 0;
			some = some || cli_in_list(q->licenses, words[i]);
		}
		if (!some)
			return false;
	}
	if (q->reservation && !cli_in_list(q->reservation, s->reservation) && !cli_in_list(q->reservation, j->reservation))
		return false;
	if (j->state == JOB_RUNNING && (j->stopped ? q->hide_stopped : q->hide_unstopped && cli_job_state(j) == JOB_RUNNING))
		return false;
	if (j->state == JOB_COMPLETING && !holds_wanted_node(q, j))
		return false;
	if (q->not_mine && j->uid == cli_uid())
		return false;
	return !q->by_run_time || run_time_wanted(q, j);
}

static bool partition_wanted(const struct squeue *q, const char *name)
{
	return !q->query.n_partition || mu_is_among(q->query.partition, q->query.n_partition, name);
}

static bool name_wanted(const struct squeue *q, const char *name)
{
	for (size_t i = 0; name && i < q->query.n_name; i++)
		if (strcasecmp(q->query.name[i], name) == 0)
			return true;
	return !q->query.n_name;
}

static bool step_wanted(const struct squeue *q, const Mu__JobRow *job, const Mu__StepRow *s)
{
	if (!name_wanted(q, s->name) && !name_wanted(q, cli_job_spec(job)->name))
		return false;
	if (!q->ids)
		return true;
	for (size_t i = 0; i < q->ids; i++) {
		if (cli_id_names(&q->id[i], job) && (!q->id[i].has_step || q->id[i].step == s->step))
			return true;
	}
	return false;
}

/* ---- printing ---- */

static void flush(const struct cli *c, struct mu_buf *out)
{
	fwrite(out->data ? (char *)out->data : "", 1, out->len, c->out);
	mu_buf_reset(out);
}

static struct cli_cell cell_of(const struct squeue *q, const Mu__JobRow *j)
{
	return (struct cli_cell){.job = j,
				 .now_usec = q->cli->now_usec,
				 .cluster = q->cli->conf.cluster,
				 .arena = &q->cli->arena,
				 .tracked_tres = q->tracked_tres,
				 .flags = q->cell_flags};
}

static struct line *line_new(struct squeue_list *l)
{
	size_t sorts = l->q->sorts;

	if (l->count == l->cap) {
		l->cap = l->cap ? 2 * l->cap : 256;
		l->line = realloc(l->line, l->cap * sizeof *l->line);
		l->value = realloc(l->value, l->cap * (sorts + 1) * sizeof *l->value);
		if (!l->line || !l->value)
			abort();
	}
	l->line[l->count] = (struct line){.list = l, .at = l->text.len, .value = l->count * sorts};
	return &l->line[l->count++];
}

static void add_line(struct squeue_list *l, const struct cli_cell *cell)
{
	struct squeue *q = l->q;
	const Mu__JobRow *j = cell->job;
	struct line *line = line_new(l);

	line->job = j->id;
	line->family = cli_job_family(j);
	line->task = j->array_job ? cli_job_first_task(j) : 0;
	cli_table_row(&q->format, cell, &l->text);
	line->len = l->text.len - line->at;
	for (size_t i = 0; i < q->sorts; i++) {
		struct sort_value *v = &l->value[line->value + i];

		*v = (struct sort_value){0};
		if (!number_of(q, q->sort[i].letter, cell, &v->number)) {
			text_of(&q->sort[i], cell, &l->hold, &q->cli->arena, &l->last[i]);
			v->text = l->last[i];
		}
	}
}

static void list_job(void *arg, const Mu__JobRow *j)
{
	struct squeue_list *l = arg;
	struct squeue *q = l->q;
	struct cli_cell cell = cell_of(q, j);
	const Mu__JobSpec *s = cli_job_spec(j);

	if (!q->by_partition || j->state != JOB_PENDING || s->n_partition < 2) {
		add_line(l, &cell);
		return;
	}
	for (size_t i = 0; i < s->n_partition; i++) {
		const Mu__PriorityRow *row =
		    mu_map_get_str(&q->priorities, mu_arena_printf(&l->scratch, "%u %s", j->id, s->partition[i]));

		cell.partition = s->partition[i];
		cell.partition_priority = row && j->priority ? row->priority : 0;
		if (partition_wanted(q, cell.partition))
			add_line(l, &cell);
	}
}

/* One row becomes its lines at once: of thousands of jobs their lines are kept, not the unpacked rows. */
static void list_row(void *arg, struct mu_view row)
{
	struct squeue_list *l = arg;
	struct squeue *q = l->q;

	mu_arena_reset(&l->scratch);
	Mu__JobRow *j = (Mu__JobRow *)mu_pb_unpack(&mu__job_row__descriptor, row.data, row.len, &l->scratch);
	if (!j) {
		l->broken = true;
		return;
	}
	cli_job_derive_next_run(j, &l->scratch);
	if (j->array_throttle && cli_args_has(q->args, OPT_only_job_state))
		j->array_throttle = 0;
	j = cli_job_named(&l->scratch, j, q->id, q->ids);
	if (!j || !wanted(q, j))
		return;
	if (cli_shows_node_memory(q->cli))
		cli_job_derive_node_memory(j);
	cli_job_omit_released_nodes(j, &l->scratch);
	if (q->smallest_nodes.count)
		cli_job_derive_memory(j, &q->smallest_nodes);
	cli_job_derive_gpu_defaults(j, &q->gpu_defaults);
	if (q->by_task)
		cli_job_each(j, list_job, l);
	else
		list_job(l, j);
}

static void list_free(struct squeue_list *l)
{
	mu_arena_free(&l->scratch);
	mu_buf_free(&l->text);
	mu_buf_free(&l->hold);
	mu_map_clear(&l->q->smallest_nodes);
	mu_map_clear(&l->q->partitions);
	mu_map_clear(&l->q->priorities);
	free(l->line);
	free(l->value);
}

static void print_list(const struct cli *c, const struct squeue_list *l)
{
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};

	if (!cli_args_has(l->q->args, OPT_noheader))
		cli_table_heading(&l->q->format, &out);
	for (size_t i = 0; i < l->count; i++) {
		mu_buf_add(&out, l->text.data + l->line[i].at, l->line[i].len);
		if (out.len > 60000)
			flush(c, &out);
	}
	flush(c, &out);
}

/* An unknown id alone is an error; among several, also where one is written twice, it is none. */
static bool nobody_knows(const struct squeue *q, int rc)
{
	bool names_steps = q->ids && (q->id->has_step || (q->steps && !q->id->has_task));
	bool lenient = q->ids > 1 || cli_args_has(q->args, OPT_only_job_state) || names_steps;

	return rc == MU_EJOBID && lenient;
}

static bool shows_forecast(const struct squeue *q)
{
	for (size_t i = 0; i < q->format.count; i++)
		if (q->format.item[i].column->flags & COL_FORECAST)
			return true;
	return false;
}

/* Only then does the listing wait for a simulation of the queue. */
static bool shows_starts(const struct squeue *q)
{
	for (size_t i = 0; i < q->format.count + q->sorts; i++) {
		const char *names = cli_job_column_reads(i < q->sorts ? q->sort[i].column : q->format.item[i - q->sorts].column);

		if (names && strstr(names, "plan_detail"))
			return true;
	}
	return false;
}

static bool shows_quotas(const struct squeue *q)
{
	for (size_t i = 0; i < q->format.count + q->sorts; i++) {
		const char *names =
		    cli_job_column_reads(i < q->sorts ? q->sort[i].column : q->format.item[i - q->sorts].column);

		if (names && (strcmp(names, "quota") == 0 || strcmp(names, "borrowing") == 0))
			return true;
	}
	return false;
}

/* Limits ASK to the fields that the format, the order and our own filters read, if those are known. */
static void choose_fields(const struct squeue *q, Mu__Query *ask, struct mu_arena *arena)
{
	Mu__Query limited = *ask;

	cli_job_fields_add(&limited, "spec.partition spec.licenses spec.reservation reservation", arena);
	if (q->ids)
		cli_job_fields_add(&limited, JOB_READS_RUN, arena);
	if (cli_shows_node_memory(q->cli))
		cli_job_fields_add(&limited, "alloc", arena);
	if (q->by_run_time)
		cli_job_fields_add(&limited, JOB_READS_ELAPSED, arena);
	if (q->hide_stopped || q->hide_unstopped)
		cli_job_fields_add(&limited, "stopped errands", arena);
	if (q->by_partition)
		cli_job_fields_add(&limited, "partition priority", arena);
	for (size_t i = 0; i < q->format.count + q->sorts; i++) {
		const struct cli_column *column =
		    i < q->sorts ? q->sort[i].column : q->format.item[i - q->sorts].column;
		const char *names = cli_job_column_reads(column);

		if (!names)
			return;
		cli_job_fields_add(&limited, names, arena);
	}
	*ask = limited;
}

/* Without these rows, which PrivateData may hide, -P shows each job's own priority. */
static void load_priorities(struct squeue *q)
{
	Mu__Query ask = MU__QUERY__INIT;
	struct mu_err err = {0};
	void **rows;
	size_t count;

	ask.has_what = 1;
	ask.what = MU__WHAT__WHAT_PARTITIONS;
	if (cli_query_all(q->cli, &ask, &mu__partition_row__descriptor, &rows, &count, &err))
		count = 0;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&q->partitions, ((Mu__PartitionRow *)rows[i])->conf->name, rows[i]);
	ask.what = MU__WHAT__WHAT_PRIORITY;
	ask.job = q->query.job;
	ask.n_job = q->query.n_job;
	if (cli_query_all(q->cli, &ask, &mu__priority_row__descriptor, &rows, &count, &err))
		count = 0;
	for (size_t i = 0; i < count; i++) {
		const Mu__PriorityRow *row = rows[i];

		mu_map_put_str(&q->priorities, mu_arena_printf(&q->cli->arena, "%u %s", row->job, row->partition), rows[i]);
	}
}

static int list_jobs(struct squeue *q, struct mu_err *err)
{
	MU_CLEANUP(list_free) struct squeue_list l = {.q = q};
	MU_CLEANUP(mu_arena_free) struct mu_arena fields = {0};
	Mu__Query ask = q->query;
	int rc;

	if (cli_conf_load(q->cli, err))
		return err->code;
	ask.has_with_starts = ask.with_starts = shows_starts(q);
	if (shows_forecast(q))
		cli_ask_for_forecast(&ask, CLI_FORECAST_DAYS);
	ask.has_with_quotas = ask.with_quotas = shows_quotas(q);
	choose_fields(q, &ask, &fields);
	if (ask.n_job_field == 0) { /* Only the TRES need the whole row. */
		cli_smallest_nodes(q->cli, &q->smallest_nodes);
		q->gpu_defaults = cli_gpu_defaults(q->cli);
		q->tracked_tres = cli_tracked_tres(q->cli);
	}
	if (q->by_partition)
		load_priorities(q);
	rc = cli_query(q->cli, &ask, list_row, &l, err);

	if (rc && !nobody_knows(q, rc))
		return rc;
	if (l.broken)
		return mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	sort_lines(&l);
	print_list(q->cli, &l);
	return 0;
}

static int load_error(const struct cli *c, const struct mu_err *err)
{
	/* What a controller says about jobs has Slurm's words before it; what is wrong on the command line
	 * has the command's name. */
	if (err->code == MU_EJOBID || err->code == MU_ECONNECT || err->code == MU_ETIMEOUT ||
	    err->code == MU_EAUTH || err->code == MU_EBUSY || err->code == MU_ENOTREADY)
		cli_message(c, "slurm_load_jobs error: %s\n", mu_strerror(err->code));
	if (!(err->code == MU_EJOBID) && mu_error_detail(err->code, err->text))
		cli_error(c, "%s", err->text);
	return 1;
}

static int list_steps(struct squeue *q)
{
	const char *sort = cli_args_value(q->args, OPT_sort);
	struct mu_err err = {0};
	struct cli_step *steps;
	Mu__Query ask = q->query;
	size_t count, kept = 0;

	ask.n_account = ask.n_qos = 0; /* squeue(1): these have no effect on steps */
	ask.n_name = 0;		       /* a name may be that of the step */
	int rc = cli_steps_load(q->cli, &ask, q->id, q->ids, &steps, &count, &err);
	if (rc && !nobody_knows(q, rc))
		return load_error(q->cli, &err);
	for (size_t i = 0; !rc && i < count; i++)
		if (step_wanted(q, steps[i].job, steps[i].step) && wanted(q, steps[i].job))
			steps[kept++] = steps[i];
	if (q->json)
		return cli_model_running_steps(q->cli, steps, kept);
	squeue_print_steps(q->cli, &q->format, !cli_args_has(q->args, OPT_noheader), sort ? sort : "P,i", steps, kept);
	return 0;
}

/* The jobs of --json and --yaml that have arrived, and are not printed yet. */
struct json_batch {
	struct squeue *q;
	struct cli_job_listing *listing;
	struct mu_arena arena;
	Mu__JobRow *jobs[JSON_BATCH_JOBS];
	size_t count;
	bool broken;
};

static void batch_done(struct json_batch *b)
{
	cli_job_listing_free(b->listing);
	mu_arena_free(&b->arena);
}

static void print_batch(struct json_batch *b)
{
	cli_job_listing_add(b->listing, b->jobs, b->count, &b->arena);
	b->count = 0;
	mu_arena_reset(&b->arena);
}

static void add_to_batch(void *arg, struct mu_view row)
{
	struct json_batch *b = arg;
	const struct squeue *q = b->q;
	Mu__JobRow *job = cli_unpack(q->cli, &mu__job_row__descriptor, row, &b->arena);

	if (!job) {
		b->broken = true;
		return;
	}
	job = cli_job_named(&b->arena, job, q->id, q->ids);
	if (job && wanted(q, job))
		b->jobs[b->count++] = job;
	if (b->count == JSON_BATCH_JOBS || b->arena.used_bytes >= JSON_BATCH_BYTES)
		print_batch(b);
}

/* The model of a job needs the whole row; it comes in the order of ids. */
static int list_json(struct squeue *q, struct mu_err *err)
{
	bool only_states = cli_args_has(q->args, OPT_only_job_state);
	MU_CLEANUP(batch_done) struct json_batch b = {.q = q, .listing = cli_job_listing_new(q->cli, only_states)};
	Mu__Query ask = q->query;

	ask.has_with_starts = ask.with_starts = !only_states;
	int rc = cli_query(q->cli, &ask, add_to_batch, &b, err);

	if (!rc && b.broken)
		rc = mu_fail(err, MU_EPROTO, "Malformed row in the controller's reply");
	if (rc && !nobody_knows(q, rc)) {
		cli_job_listing_fail(b.listing, err);
		return load_error(q->cli, err);
	}
	print_batch(&b);
	cli_job_listing_end(b.listing);
	return 0;
}

static int list_once(struct squeue *q)
{
	struct mu_err err = {0};

	if (q->steps)
		return list_steps(q);
	if (q->json)
		return list_json(q, &err);
	return list_jobs(q, &err) ? load_error(q->cli, &err) : 0;
}

/* ---- options ---- */

static int read_ids(struct squeue *q, const char *list, struct mu_err *err)
{
	size_t count;
	char **words = cli_split_ids(&q->cli->arena, list, &count);
	struct cli_job_id *more = mu_arena_alloc(&q->cli->arena, (q->ids + count + 1) * sizeof *more);

	if (q->ids)
		memcpy(more, q->id, q->ids * sizeof *more);
	q->id = more;
	for (size_t i = 0; i < count; i++) {
		int rc = cli_job_id_or_sluid(&q->cli->arena, words[i], &q->id[q->ids], NULL);

		if (rc)
			return mu_fail(err, MU_EINVAL, "Invalid job id: %s", words[i]);
		cli_filter_id(q->cli, &q->query, &q->id[q->ids++]);
	}
	return 0;
}

/* To a controller, a stopped job is running. */
static void tell_stopped_apart(struct squeue *q)
{
	bool running = false, stopped = false;

	for (size_t i = 0; i < q->query.n_state; i++) {
		running = running || q->query.state[i] == JOB_RUNNING;
		stopped = stopped || q->query.state[i] == JOB_STOPPED;
		if (q->query.state[i] == JOB_STOPPED)
			q->query.state[i] = JOB_RUNNING;
	}
	q->hide_stopped = running && !stopped;
	q->hide_unstopped = stopped && !running;
}

static int read_states(struct squeue *q, struct mu_err *err)
{
	static const uint32_t shown[] = {JOB_PENDING,	  JOB_RUNNING,	    JOB_SUSPENDED,   JOB_COMPLETING,
					 JOB_CONFIGURING, JOB_REQUEUE_HOLD, JOB_STOPPED,     JOB_SIGNALING,
					 JOB_STAGE_OUT,	  JOB_RESIZING,	    JOB_SPECIAL_EXIT};
	const char *states = cli_args_value(q->args, OPT_list_states);
	bool is_named = q->ids || (q->query.n_name && !states);

	/* A service is not a job that waits. Listed as one, it would be cancelled with those. */
	q->query.has_without_services = q->query.without_services = !is_named;
	if (q->start && !states) {
		q->query.n_state = 1;
		q->query.state = mu_arena_dup(&q->cli->arena, shown, sizeof shown[0]);
		return 0;
	}
	if (states) {
		int rc = cli_filter_states(q->cli, states, &q->query, err);

		tell_stopped_apart(q);
		return rc;
	}
	q->query.n_state = sizeof shown / sizeof *shown;
	q->query.state = mu_arena_dup(&q->cli->arena, shown, sizeof shown);
	return 0;
}

static int read_format(struct squeue *q, struct mu_err *err)
{
	const struct cli_given *letters = cli_args_last(q->args, OPT_format_letters),
			       *names = cli_args_last(q->args, OPT_format_names);
	const struct cli_columns *set = q->steps ? &cli_step_columns : &cli_job_columns;
	const char *text = FORMAT_SHORT;
	bool chooses_format = q->start || cli_args_has(q->args, OPT_long);

	/* The variables only replace the default format, and SQUEUE_FORMAT comes first. */
	if (names && names->level == CLI_ENVIRONMENT && (letters || chooses_format))
		names = NULL;
	if (letters && letters->level == CLI_ENVIRONMENT && chooses_format)
		letters = NULL;
	if (letters && names && letters->level == names->level)
		return mu_fail(err, MU_EINVAL,
			       "-o/--format and -O/--Format are incompatible: give one of them");
	if (names && (!letters || names->level > letters->level))
		return cli_format_names(set, names->value, &q->cli->arena, &q->format, err);
	if (!letters && cli_args_has(q->args, OPT_spread))
		return cli_format_names(set, FORMAT_SPREAD, &q->cli->arena, &q->format, err);
	if (letters)
		text = letters->value;
	else if (q->steps)
		text = FORMAT_STEPS;
	else if (q->start)
		text = FORMAT_START;
	else if (cli_args_has(q->args, OPT_only_job_state))
		text = FORMAT_STATE;
	else if (cli_args_has(q->args, OPT_long))
		text = FORMAT_LONG;
	return cli_format_letters(set, text, &q->cli->arena, &q->format, err);
}

static int read_run_time(struct squeue *q, int option, int64_t *ret_sec, struct mu_err *err)
{
	const char *text = cli_args_value(q->args, option);

	if (!text)
		return 0;
	if (mu_pause_parse(text, ret_sec, NULL) || *ret_sec < 0)
		return mu_fail(err, MU_EINVAL, "Invalid --%s specification: \"%s\" (such as 30, 1:30:00 or 2-12)",
			       mu_options[option].name, text);
	q->by_run_time = true;
	return 0;
}

static int prepare(struct squeue *q, struct mu_err *err)
{
	const struct cli_args *args = q->args;
	int rc;

	q->steps = cli_args_has(args, OPT_steps);
	q->start = cli_args_has(args, OPT_start) || cli_args_has(args, OPT_spread);
	q->by_task = cli_args_has(args, OPT_list_array);
	q->by_partition = cli_args_has(args, OPT_list_priority);
	q->json = cli_model_wanted(args);
	q->query = (Mu__Query)MU__QUERY__INIT;
	q->query.has_what = q->query.has_slim = 1;
	q->query.what = MU__WHAT__WHAT_JOBS;
	q->query.slim = !q->json || q->cli->model < FIRST_MODEL_WITH_SUBMIT_LINE || q->steps ||
			cli_args_has(args, OPT_only_job_state);
	if (args->word_count && cli_args_has(args, OPT_jobs) && !cli_args_value(args, OPT_jobs))
		return mu_fail(err, MU_EINVAL, "Invalid job id: %s", args->words[0]);
	if (args->word_count)
		return mu_fail(err, MU_EINVAL, "Unrecognized option: %s", args->words[0]);
	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];

		if (g->option->arg == MU_ARG_IDS && g->value && (rc = read_ids(q, g->value, err)))
			return rc;
	}
	q->over_sec = -1;
	q->under_sec = INT64_MAX;
	if (read_run_time(q, OPT_running_over, &q->over_sec, err) ||
	    read_run_time(q, OPT_running_under, &q->under_sec, err))
		return err->code;
	q->not_mine = cli_args_has(args, OPT_notme);
	q->licenses = cli_args_value(args, OPT_list_licenses);
	q->reservation = cli_args_value(args, OPT_list_reservation);
	q->cell_flags = cli_args_has(args, OPT_noconvert) ? CELL_NOCONVERT : 0;
	const char *sort = cli_args_value(args, OPT_sort);
	rc = read_sort(q, sort ? sort : q->start ? "S,i" : "P,t,-p", err);
	if (!rc)
		rc = read_format(q, err);
	if (!rc)
		rc = cli_filter_query(q->cli, args, &q->query, err);
	q->query.has_name_any_case = q->query.name_any_case = q->query.n_name > 0;
	q->query.has_skip_hidden = 1;
	q->query.skip_hidden = !cli_args_has(args, OPT_all) && !q->query.n_partition && !q->query.n_job;
	if (!rc)
		rc = read_states(q, err);
	if (!rc && cli_args_has(args, OPT_list_nodelist))
		rc = cli_filter_nodes(q->cli, cli_args_value(args, OPT_list_nodelist), true, &q->query, err);
	return rc;
}

static int run(struct cli *c, const struct cli_args *args, bool first)
{
	struct squeue q = {.cli = c, .args = args};
	struct mu_err err = {0};
	const char *iterate;
	int64_t seconds = 0;
	int rc;

	if (prepare(&q, &err))
		return load_error(c, &err);
	cli_report_unknown_fields(c, &q.format, q.steps ? "job step" : "job");
	cli_cluster_prefix(c, args, 11, &q.format);
	iterate = cli_args_value(args, OPT_iterate);
	if (iterate && mu_number_parse("--iterate", iterate, 1, 86400 * 365, &seconds, &err)) {
		cli_error(c, "Invalid --iterate specification: \"%s\" (seconds, at least 1)", iterate);
		return 1;
	}
	for (;;) {
		char date[64];

		if ((iterate || (cli_args_has(args, OPT_long) && !cli_args_has(args, OPT_noheader))) &&
		    !q.json && first) {
			cli_date_line(date, sizeof date);
			fprintf(c->out, "%s\n", date);
		}
		cli_cluster_heading(c, args, first);
		rc = list_once(&q);
		if (!iterate || c->cluster_count > 1)
			return rc;
		cli_as_of(c);
		fprintf(c->out, "\n");
		fflush(c->out);
		nanosleep(&(struct timespec){.tv_sec = seconds}, NULL);
	}
}

static void print_states(FILE *out)
{
	static const char words[] =
#define MU_JOB_STATE(name, number, compact, word, ...) word "\n"
#include "proto/value/states.def"
#undef MU_JOB_STATE
	    ;

	for (const char *p = words; *p; p++)
		fputc(tolower((unsigned char)*p), out);
}

int cli_squeue(struct cli *c, int argc, char **argv)
{
	struct cli_args args = {0};
	int rc;

	if (cli_begin(c, argc, argv, false, &args, &rc))
		return rc;
	if (cli_args_has(&args, OPT_list_helpformat) || cli_args_has(&args, OPT_list_helpFormat)) {
		cli_table_names(cli_args_has(&args, OPT_steps) ? &cli_step_columns : &cli_job_columns,
				c->out);
		return 0;
	}
	if (cli_args_has(&args, OPT_helpstate)) {
		print_states(c->out);
		return 0;
	}
	return cli_each_cluster(c, &args, run);
}
