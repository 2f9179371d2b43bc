/* cli/history/diff.c: muster diff: what changed between two moments: jobs in and out, nodes, partitions,
 * configuration, accounts and limits. */
#include <stdlib.h>
#include <string.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/format/array.h"
#include "cli/format/model.h"
#include "cli/history/diff.h"
#include "cli/history/settings.h"
#include "log/client/conf_files.h"
#include "log/client/progress.h"
#include "proto/base/printable.h"
#include "proto/schema/account.pb-c.h"
#include "proto/value/states.h"
#include "proto/schema/wire.pb-c.h"

/* One thing at one moment. */
struct thing {
	const char *name;
	const void *row;
	bool passed; /* a job that is there at neither moment */
};
struct side {
	struct thing *v;
	size_t count;
	uint64_t pos;
	int64_t usec;
};

static const struct what {
	Mu__What what;
	const ProtobufCMessageDescriptor *type;
	const char *word;
} whats[] = {
    {MU__WHAT__WHAT_JOBS, &mu__job_row__descriptor, "job"},
    {MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, "node"},
    {MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, "partition"},
    {MU__WHAT__WHAT_RESERVATIONS, &mu__reservation_row__descriptor, "reservation"},
    {MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, "configuration"},
    {MU__WHAT__WHAT_ACCOUNTS, &mu__account_row__descriptor, "account"},
    {MU__WHAT__WHAT_USERS, &mu__user_row__descriptor, "user"},
    {MU__WHAT__WHAT_ASSOCS, &mu__assoc_row__descriptor, "association"},
    {MU__WHAT__WHAT_QOS, &mu__qos_row__descriptor, "QOS"},
};

/* ---- the things of one moment ---- */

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

static int by_name(const void *a, const void *b)
{
	const char *x = ((const struct thing *)a)->name, *y = ((const struct thing *)b)->name;
	size_t n = strlen(x), m = strlen(y);
	bool numbers = strspn(x, "0123456789") == n && strspn(y, "0123456789") == m;

	return numbers && n != m ? (n < m ? -1 : 1) : strcmp(x, y);
}

static struct thing make_thing(struct cli *c, const struct what *w, const void *row)
{
	const char *name = name_of(c, w, row);

	return (struct thing){.name = name ? name : "", .row = row};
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
		ret->v[ret->count++] = make_thing(c, w, rows[i]);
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
		if (!j || j->submit_pos <= was->pos || !j->end_pos || j->end_pos > is->pos)
			continue;
		struct thing t = make_thing(c, w, j);

		t.passed = true;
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
	settings_add_message(s, j->spec, "time_limit_sec account qos partition priority requested qos_granted brief_env kept_script_hash");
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
	for (size_t i = 0; i < n->n_condition; i++)
		settings_add(s, mu_arena_printf(s->arena, "Condition[%s]", n->condition[i]->device), n->condition[i]->name);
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

static size_t compare(struct mu_json *j, const struct what *w, const struct side *a, const struct side *b)
{
	size_t i = 0, k = 0, n = 0;

	while (i < a->count || k < b->count) {
		int d = i == a->count ? 1 : k == b->count ? -1 : by_name(&a->v[i], &b->v[k]);
		n += show_change(j, w, d <= 0 ? &a->v[i] : NULL, d >= 0 ? &b->v[k] : NULL);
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

	if (left < 0 || muster_check_json(c, json))
		return 1;
	if (left || !from) {
		cli_error(c, "usage: muster diff --from TIME|@POS [--to TIME|@POS] [--json]");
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
		struct side was = {0}, is = {0};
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
