/* cli/history/diff.c: muster diff: what changed between two moments: jobs in and out, nodes, partitions,
 * configuration, accounts and limits. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/format/array.h"
#include "cli/format/dump.h"
#include "cli/format/model.h"
#include "cli/history/diff.h"
#include "cli/history/settings.h"
#include "log/client/conf_files.h"
#include "log/client/progress.h"
#include "proto/base/compare.h"
#include "proto/base/printable.h"
#include "proto/schema/account.pb-c.h"
#include "proto/value/states.h"
#include "proto/schema/wire.pb-c.h"

/* One thing at one moment: its name and what is said of it, sorted. */
struct thing {
	char *name;
	const void *row;
	char **line; /* only for JSON of version 1 */
	size_t lines;
	bool passed; /* a job that is there at neither moment */
};
struct side {
	bool with_lines;
	struct thing *v;
	size_t count;
	uint64_t pos;
	int64_t usec;
};

static const struct what {
	Mu__What what;
	const ProtobufCMessageDescriptor *type;
	const char *word;
	const char *const *noise; /* fields that change all the time */
} whats[] = {
#define NOISE(...)                \
	(const char *const[])     \
	{                         \
		__VA_ARGS__, NULL \
	}
    {MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, "job",
     NOISE("asked.time_limit_sec", "asked.account", "asked.qos", "asked.partition")},
    {MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, "node", NULL},
    {MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, "partition", NOISE("order")},
    {MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor, "reservation", NOISE("idle")},
    {MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, "configuration",
     NOISE("since_", "source_hash", "config.source_hash", "author", "origin", "former")},
    {MU__WHAT__WHAT_ACCOUNTS, &mu__account_row__descriptor, "account", NOISE("created_usec")},
    {MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, "user", NOISE("created_usec")},
    {MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, "association", NOISE("used", "fair", "created_usec")},
    {MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, "QOS", NOISE("used", "created_usec")},
};

/* ---- what is said of a thing ---- */

static void job_lines(const Mu__JobRow *j, struct mu_buf *out)
{
	mu_buf_printf(out, "state = %s\n", mu_job_state_long(j->state));
	if (j->state == JOB_PENDING)
		mu_buf_printf(out, "reason = %s\npriority = %u\n", mu_job_reason_word(j->reason),
			      j->priority);
	if (j->node_list)
		mu_buf_printf(out, "nodes = %s\n", j->node_list);
	mu_buf_printf(out, "partition = %s\ntime_limit_sec = %" PRId64 "\nrestarts = %u\n",
		      j->partition ? j->partition : "", j->time_limit_sec, j->restarts);
	mu_buf_printf(out, "account = %s\nqos = %s\n", j->account ? j->account : "", j->qos ? j->qos : "");
	if (j->spec)
		cli_dump_lines(&j->spec->base, "asked.", out);
}

static void node_lines(const Mu__NodeRow *n, struct mu_buf *out)
{
	char state[128];

	mu_node_state_scontrol(n->base_state, n->flags, n->alloc_cpus, n->cpus, state);
	mu_buf_printf(out, "state = %s\nallocated CPUs = %u\nCPUs = %u\nmemory_mib = %" PRIu64 "\n", state,
		      n->alloc_cpus, n->cpus, n->real_memory_mib);
	if (n->reason)
		mu_buf_printf(out, "reason = %s\n", n->reason);
}

static const char *name_of(struct cli *c, const struct what *w, const void *row)
{
	switch (w->what) {
	case MU__WHAT__WHAT_JOBS:
		return mu_arena_printf(&c->arena, "%u", ((const Mu__JobRow *)row)->id);
	case MU__WHAT__WHAT_NODES:
		return ((const Mu__NodeRow *)row)->name;
	case MU__WHAT__WHAT_PARTITIONS:
		return ((const Mu__PartitionRow *)row)->conf ? ((const Mu__PartitionRow *)row)->conf->name
							     : "";
	case MU__WHAT__WHAT_ACCOUNTS:
		return ((const Mu__AccountRow *)row)->name;
	case MU__WHAT__WHAT_RESERVATIONS:
		return ((const Mu__ReservationRow *)row)->name;
	case MU__WHAT__WHAT_USERS:
		return ((const Mu__UserRow *)row)->name;
	case MU__WHAT__WHAT_QOS:
		return ((const Mu__QosRow *)row)->name;
	case MU__WHAT__WHAT_ASSOCS: {
		const Mu__AssocRow *a = row;
		return mu_arena_printf(&c->arena, "%s%s%s%s%s", a->account ? a->account : "",
				       a->user ? "/" : "", a->user ? a->user : "", a->partition ? "/" : "",
				       a->partition ? a->partition : "");
	}
	default:
		return "";
	}
}

static bool is_noise(const struct what *w, const char *line)
{
	for (size_t i = 0; w->noise && w->noise[i]; i++)
		if (strncmp(line, w->noise[i], strlen(w->noise[i])) == 0)
			return true;
	return false;
}

static int by_name(const void *a, const void *b)
{
	const char *x = ((const struct thing *)a)->name, *y = ((const struct thing *)b)->name;
	size_t n = strlen(x), m = strlen(y);
	bool numbers = strspn(x, "0123456789") == n && strspn(y, "0123456789") == m;

	return numbers && n != m ? (n < m ? -1 : 1) : strcmp(x, y);
}

static void make_thing(struct cli *c, const struct what *w, const void *row, bool with_lines, struct thing *ret)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	char *rest, *line;
	size_t cap = 1;

	ret->name = mu_arena_strdup(&c->arena, name_of(c, w, row) ? name_of(c, w, row) : "");
	ret->row = row;
	if (!with_lines)
		return;
	mu_buf_str(&text, "");
	if (w->what == MU__WHAT__WHAT_JOBS)
		job_lines(row, &text);
	else if (w->what == MU__WHAT__WHAT_NODES)
		node_lines(row, &text);
	else
		cli_dump_lines(row, "", &text);
	for (size_t i = 0; i < text.len; i++)
		cap += text.data[i] == '\n';
	ret->line = mu_arena_alloc(&c->arena, cap * sizeof *ret->line);
	rest = mu_arena_strdup(&c->arena, (char *)text.data);
	while ((line = strsep(&rest, "\n")))
		if (*line && !is_noise(w, line))
			ret->line[ret->lines++] = line;
	if (ret->lines)
		qsort(ret->line, ret->lines, sizeof *ret->line, mu_compare_texts);
}

static int load(struct cli *c, const struct what *w, const char *at, struct side *ret, struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	void **rows;
	size_t n;

	ask.has_what = ask.has_slim = ask.slim = 1;
	ask.what = w->what;
	c->at = at;
	int rc = cli_query_all(c, &ask, w->type, &rows, &n, err);
	if (rc)
		return rc;
	ret->pos = c->pos;
	ret->usec = c->now_usec;
	ret->v = mu_arena_alloc(&c->arena, (n + 1) * sizeof *ret->v);
	for (size_t i = 0; i < n; i++)
		make_thing(c, w, rows[i], ret->with_lines, &ret->v[ret->count++]);
	if (n)
		qsort(ret->v, n, sizeof *ret->v, by_name);
	return 0;
}

/* Adds to IS the jobs that came behind WAS and have left the queue again: only the accounts have them. */
static int load_passed(struct cli *c, const struct what *w, const struct side *was, struct side *is,
		       struct mu_err *err)
{
	Mu__Query ask = MU__QUERY__INIT;
	size_t n, queued = is->count;
	void **rows;

	ask.has_what = ask.has_slim = ask.slim = ask.has_from_usec = ask.has_to_usec = 1;
	ask.what = MU__WHAT__WHAT_ACCT;
	ask.from_usec = was->usec;
	ask.to_usec = is->usec;
	int rc = cli_query_all(c, &ask, &mu__hist_row__descriptor, &rows, &n, err);
	if (rc)
		return rc;
	is->v = memcpy(mu_arena_alloc(&c->arena, (queued + n + 1) * sizeof *is->v), is->v,
		       queued * sizeof *is->v);
	for (size_t i = 0; i < n; i++) {
		const Mu__JobRow *j = ((Mu__HistRow *)rows[i])->job;
		struct thing t = {.passed = true};
		if (!j || j->submit_pos <= was->pos || !j->end_pos || j->end_pos > is->pos)
			continue;
		make_thing(c, w, j, is->with_lines, &t);
		if (!bsearch(&t, is->v, queued, sizeof t, by_name))
			is->v[is->count++] = t;
	}
	qsort(is->v, is->count, sizeof *is->v, by_name);
	return 0;
}

/* ---- differences ---- */

static void add_job_settings(struct settings *s, const Mu__JobRow *j, bool with_request)
{
	char limit[32];

	mu_span_print(j->time_limit_sec, 0, limit);
	settings_add(s, "JobState", mu_job_state_long(j->state));
	if (j->state == JOB_PENDING) {
		settings_add(s, "Reason", mu_job_reason_word(j->reason));
		settings_add(s, "Priority", mu_arena_printf(s->arena, "%u", j->priority));
	}
	settings_add(s, "NodeList", j->node_list);
	settings_add(s, "Partition", j->partition);
	settings_add(s, "TimeLimit", limit);
	settings_add(s, "Account", j->account);
	settings_add(s, "QOS", j->qos);
	settings_add(s, "Restarts", j->restarts ? mu_arena_printf(s->arena, "%u", j->restarts) : NULL);
	if (!with_request)
		return;
	MU_CLEANUP(mu_buf_free) struct mu_buf tasks = {0};
	cli_job_tasks(j, &tasks);
	settings_add(s, "ArrayTaskId", tasks.len ? (char *)tasks.data : NULL);
	settings_add_message(s, j->spec, "time_limit_sec account qos partition priority requested qos_granted brief_env");
}

static void add_config_settings(struct settings *s, const Mu__ConfigRow *row, bool compared)
{
	if (!compared)
		return;
	settings_add_config(s, row->config);
	for (size_t i = 0; i < row->n_file; i++)
		settings_add(s, row->file[i]->name, conf_files_summary(row->config, row->file[i], s->arena));
}

static void add_node_settings(struct settings *s, const Mu__NodeRow *n)
{
	char state[128], memory[24];

	mu_node_state_scontrol(n->base_state, n->flags, n->alloc_cpus, n->cpus, state);
	mu_mem_print(n->real_memory_mib, 0, memory);
	settings_add(s, "State", state);
	settings_add(s, "CPUAlloc", mu_arena_printf(s->arena, "%u", n->alloc_cpus));
	settings_add(s, "CPUTot", mu_arena_printf(s->arena, "%u", n->cpus));
	settings_add(s, "RealMemory", memory);
	settings_add(s, "Reason", n->reason);
	for (size_t i = 0; i < n->n_gpu_drain; i++)
		settings_add(s, mu_arena_printf(s->arena, "GPU%u", n->gpu_drain[i]->index), n->gpu_drain[i]->reason);
	settings_add(s, "Comment", n->comment);
	settings_add_message(s, n->conf, "name cpus real_memory_mib state reason");
}

/* T may be NULL. Of a job that came or went, only the main settings are listed. */
static struct settings settings_of(const struct what *w, const struct thing *t, bool compared, struct mu_arena *arena)
{
	struct settings s = {.arena = arena};

	if (t && w->what == MU__WHAT__WHAT_JOBS)
		add_job_settings(&s, t->row, compared);
	else if (t && w->what == MU__WHAT__WHAT_NODES)
		add_node_settings(&s, t->row);
	else if (t && w->what == MU__WHAT__WHAT_CONFIG)
		add_config_settings(&s, t->row, compared);
	else if (t)
		settings_add_message(&s, t->row,
				     w->what == MU__WHAT__WHAT_ASSOCS ? "id account user partition created_usec used used_usec fair"
								      : "id name node gid order idle_usec created_usec used used_usec");
	return s;
}

/* Prints how a thing has changed from A to B, of which one may be NULL, as text or into J. Returns 1 if it has. */
static size_t show_change(struct mu_json *j, const struct what *w, const struct thing *a, const struct thing *b)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf name = {0}, text MU_CLEANUP(mu_buf_free) = {0};
	struct settings was = settings_of(w, a, a && b, &arena), is = settings_of(w, b, a && b, &arena);
	struct settings shown = a && b ? settings_changes(&was, &is) : b ? is : was;
	const struct thing *t = b ? b : a;
	const Mu__JobRow *job = w->what == MU__WHAT__WHAT_JOBS ? t->row : NULL;
	const char *job_name = job && job->spec && job->spec->name ? job->spec->name : "";

	if (a && b && !shown.count)
		return 0;
	if (job)
		cli_job_name(job, &name);
	else
		mu_buf_str(&name, t->name);
	if (j) {
		json_object(j, NULL);
		json_number(j, "v", 2);
		json_text(j, "action", !a ? (b->passed ? "create and delete" : "create") : !b ? "delete" : "update");
		json_text(j, "object", w->word);
		json_text(j, "name", (char *)name.data);
		if (job) {
			json_number(j, "job_id", job->id);
			json_text(j, "job_user", job->user);
			json_text(j, "job_name", job_name);
		}
		settings_json(j, "settings", &shown);
		json_object_end(j);
		return 1;
	}
	printf("%c %s%s%s", !a ? '+' : !b ? '-' : ' ', w->word, name.len ? " " : "", (char *)name.data);
	if (job)
		printf(" (%s, %s)", job->user ? job->user : "?", job_name);
	for (size_t i = 0; i < shown.count; i++) {
		mu_buf_reset(&text);
		setting_print(&shown, &shown.item[i], &text);
		printf("%s%s", shown.changes ? "\n    " : i ? " " : ": ", mu_mask_string((char *)text.data));
	}
	printf("%s\n", t->passed ? " (added and removed in this interval)" : "");
	return 1;
}

static bool says(const struct thing *t, char *line)
{
	return t && bsearch(&line, t->line, t->lines, sizeof *t->line, mu_compare_texts);
}

/* What is said of T and not of OTHER; either may be NULL. Counts it, and writes it where there is J. */
static size_t only(struct mu_json *j, const struct thing *t, const struct thing *other)
{
	size_t n = 0;

	for (size_t i = 0; t && i < t->lines; i++) {
		if (says(other, t->line[i]))
			continue;
		if (j)
			json_text(j, NULL, t->line[i]);
		n++;
	}
	return n;
}

static size_t put_change(struct mu_json *j, const struct what *w, const struct thing *a,
			 const struct thing *b)
{
	if (a && b && !only(NULL, a, b) && !only(NULL, b, a))
		return 0;
	json_object(j, NULL);
	json_text(j, "kind", w->word);
	json_text(j, "name", a ? a->name : b->name);
	json_text(j, "change", !a ? (b->passed ? "came and went" : "came") : !b ? "went" : "changed");
	json_array(j, "was");
	only(j, a, b);
	json_array_end(j);
	json_array(j, "is");
	only(j, b, a);
	json_array_end(j);
	json_object_end(j);
	return 1;
}

static size_t compare(struct mu_json *j, const struct what *w, const struct side *a, const struct side *b)
{
	size_t i = 0, k = 0, n = 0;

	while (i < a->count || k < b->count) {
		int d = i == a->count ? 1 : k == b->count ? -1 : by_name(&a->v[i], &b->v[k]);
		n += (a->with_lines ? put_change : show_change)(j, w, d <= 0 ? &a->v[i] : NULL, d >= 0 ? &b->v[k] : NULL);
		i += d <= 0;
		k += d >= 0;
	}
	return n;
}

int muster_diff(struct cli *c, size_t count, char **words)
{
	const char *from = NULL, *to = NULL, *json = NULL, *a, *b = NULL;
	const struct muster_word list[] = {
	    {"from", MUSTER_VALUE, &from}, {"to", MUSTER_VALUE, &to}, {"json", MUSTER_MAYBE, &json}};
	struct mu_err err = {0};
	size_t differ = 0;
	int left = muster_words(c, count, words, list, sizeof list / sizeof *list), rc;
	int version = left < 0 ? -1 : muster_json_version(c, json);

	if (version < 0)
		return 1;
	if (left || !from) {
		cli_error(c, "usage: muster diff --from TIME|@POS [--to TIME|@POS] [--json[=2]]");
		return 1;
	}
	rc = cli_set_at(c, from, &err);
	a = c->at;
	c->at = NULL;
	if (!rc && to)
		rc = cli_set_at(c, to, &err);
	b = c->at;
	progress_begin("Comparing");
	/* Text has what administrators change first, and then the many nodes and jobs. JSON keeps the table's order. */
	const size_t kinds = sizeof whats / sizeof *whats;

	for (size_t step = 0; step < kinds && !rc; step++) {
		size_t i = json ? step : kinds - 1 - step;
		struct side was = {.with_lines = version == 1}, is = was;
		progress_set(step, kinds);
		rc = load(c, &whats[i], a, &was, &err);
		if (!rc)
			rc = load(c, &whats[i], b, &is, &err);
		if (!rc && whats[i].what == MU__WHAT__WHAT_JOBS && was.pos < is.pos)
			rc = load_passed(c, &whats[i], &was, &is, &err);
		progress_pause();
		if (!rc)
			differ += compare(json ? cli_model_list(c, "changes") : NULL, &whats[i], &was, &is);
		progress_resume();
	}
	progress_end();
	if (rc) {
		cli_error(c, "%s", err.text);
		return cli_model_list_end(c, 2);
	}
	cli_model_list_end(c, 0);
	return differ != 0;
}
