/* log/tools/sim/trace.c: see trace.h. */
#include "log/tools/sim/trace.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "log/tools/sim/csv.h"
#include "log/tools/sim/sim.h"
#include "log/tools/sim/trace_values.h"
#include "proto/base/printable.h"
#include "proto/base/text_file.h"

enum role { SUBMIT, DURATION, START, END, GPUS, WORKERS, TEAM, USER, LIMIT, IDLE_AFTER, IDLE_FOR, ROLES };
enum { FIRST_SERIAL_DAY = 35000, LAST_SERIAL_DAY = 60000 };
enum { NAMES_MAX = 12, TITLE_ROWS_MAX = 20, GPUS_MAX = 1000000, NAME_BYTES_MAX = 200 };

static const char TIME_FORMS[] = "write 2026-10-01 15:00:00, or a number of seconds";
static const char DURATION_FORMS[] = "write seconds without grouping the digits, or [DAYS-]HH:MM:SS";
static const char COUNT_FORMS[] = "write a number from 0 to 1000000 without grouping the digits";
static const char NAME_FORMS[] = "use up to 200 bytes without , = / | quotes or control characters";

/* The headings by which a column is recognized, the most definite first. Only their letters and digits count. */
static const struct {
	const char *name, *forms;
	const char *headings[NAMES_MAX];
} roles[ROLES] = {
    [SUBMIT] = {"submit",
		TIME_FORMS,
		{"submit", "submit_time", "submitted", "submitted_time", "submission_time", "arrival",
		 "arrival_time", "creation_time", "timestamp"}},
    [DURATION] = {"duration",
		  DURATION_FORMS,
		  {"duration", "duration_s", "duration_sec", "duration_seconds", "run_time", "elapsed_raw",
		   "elapsed"}},
    [START] = {"start", TIME_FORMS, {"start", "start_time"}},
    [END] = {"end", TIME_FORMS, {"end", "end_time"}},
    [GPUS] = {"gpus",
	      COUNT_FORMS,
	      {"gpus", "num_gpus", "num_gpu", "gpu_num", "n_gpus", "gpu_count", "gpu_request", "gpu"}},
    [WORKERS] = {"workers", COUNT_FORMS, {"worker_num"}},
    [TEAM] = {"team",
	      NAME_FORMS,
	      {"team", "account", "vc", "virtual_cluster", "tenant", "organization", "project", "group",
	       "cluster"}},
    [USER] = {"user", NAME_FORMS, {"user", "user_name", "user_id"}},
    [LIMIT] = {"limit", DURATION_FORMS, {"time_limit"}},
    [IDLE_AFTER] = {"idle_after", DURATION_FORMS, {"idle_after"}},
    [IDLE_FOR] = {"idle_for", DURATION_FORMS, {"idle_for"}},
};

struct reader {
	const struct trace_options *options;
	struct trace *trace;
	struct mu_arena row_arena;
	struct mu_map users;
	struct csv_reader csv;
	struct csv_row header, row;
	const char *named[ROLES]; /* by --columns; "" switches a role off */
	size_t column[ROLES];	  /* from 1; 0: there is none */
	struct trace_time from, to;
	size_t first_line; /* of a time, whose form the others must have */
	bool has_dates;
	/* A spreadsheet may write dates as days with a fraction. Such a trace has no submit time outside their range. */
	bool has_other_than_days;
	char *fraction;
	size_t fraction_line;
	struct mu_err *err;
};

static void reader_done(struct reader *r)
{
	mu_arena_free(&r->row_arena);
	mu_map_clear(&r->users);
}

void trace_done(struct trace *trace)
{
	mu_arena_free(&trace->arena);
	mu_buf_free(&trace->jobs);
	mu_buf_free(&trace->columns);
	mu_map_clear(&trace->teams);
}

/* ---- the options and the file ---- */

static int read_named_columns(struct reader *r)
{
	char *rest = mu_arena_strdup(&r->trace->arena, r->options->columns);

	for (char *heading; (heading = strsep(&rest, ","));) {
		const char *name = strsep(&heading, "=");
		enum role role = 0;

		while (role < ROLES && strcasecmp(name, roles[role].name) != 0)
			role++;
		if (role == ROLES || !heading)
			return mu_fail(
			    r->err, MU_EINVAL,
			    "--columns: \"%s\" is not ROLE=HEADING; the roles are submit, duration, "
			    "start, end, gpus, workers, team, user, limit, idle_after and idle_for",
			    name);
		r->named[role] = heading;
	}
	return 0;
}

static int read_bound(const char *option, const char *text, struct trace_time *ret, struct mu_err *err)
{
	if (!text || trace_time(text, ',', ret))
		return 0;
	return mu_fail(err, MU_EINVAL, "%s is \"%s\"; %s", option, text, TIME_FORMS);
}

static int read_bytes(const char *path, struct mu_buf *out, struct mu_err *err)
{
	struct sim_file file;
	char block[BUFSIZ];
	int code = sim_open(path, &file, err);

	if (code)
		return code;
	for (size_t count; (count = fread(block, 1, sizeof block, file.in));)
		mu_buf_add(out, block, count);
	if (ferror(file.in))
		code = mu_fail(err, MU_EIO, "%s: %s", path, strerror(errno));
	if (sim_close(&file, path, code ? NULL : err) && !code)
		code = MU_ECORRUPT;
	return code;
}

/* ---- the header ---- */

static bool counts_in_heading(char c)
{
	return isalnum((unsigned char)c) || (unsigned char)c >= 0x80;
}

static bool same_heading(const char *a, const char *b)
{
	for (;; a++, b++) {
		while (*a && !counts_in_heading(*a))
			a++;
		while (*b && !counts_in_heading(*b))
			b++;
		if (tolower((unsigned char)*a) != tolower((unsigned char)*b))
			return false;
		if (!*a)
			return true;
	}
}

/* The first column after AFTER with that HEADING, from 1; 0 if there is none. */
static size_t find_heading(const struct csv_row *header, const char *heading, size_t after)
{
	for (size_t i = after; *heading && i < header->count; i++)
		if (same_heading(header->field[i], heading))
			return i + 1;
	return 0;
}

static size_t find_column(const struct reader *r, const struct csv_row *header, enum role role)
{
	size_t column = 0;

	if (r->named[role])
		return find_heading(header, r->named[role], 0);
	for (const char *const *heading = roles[role].headings; *heading && !column; heading++)
		column = find_heading(header, *heading, 0);
	return column;
}

/* The header is the first row that names the most roles, with the delimiter that makes it do so. Titles may be above it. */
static void find_header(struct reader *r, const char *text)
{
	size_t best = 0;

	for (const char *delimiter = ",;\t|"; *delimiter; delimiter++) {
		struct csv_reader csv = {.at = text, .delimiter = *delimiter};
		struct csv_row row;

		for (int n = 0; n < TITLE_ROWS_MAX && csv_next(&csv, &r->trace->arena, &row); n++) {
			size_t found = 0;

			for (enum role role = 0; role < ROLES; role++)
				found += find_column(r, &row, role) != 0;
			if (found <= best && r->header.count)
				continue;
			best = found;
			r->header = row;
			r->csv = csv;
		}
	}
}

static int fail_for_column(const struct reader *r, enum role role)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};

	mu_buf_str(&all, "\"");
	for (size_t i = 0; i < r->header.count; i++)
		mu_buf_printf(&all, "%s%s", i ? ", " : "", r->header.field[i]);
	return mu_fail(r->err, MU_EINVAL,
		       "%s:%zu: there is no column \"%s\"; name the right one with --columns %s=HEADING. The "
		       "headings are %.200s\"",
		       r->options->path, r->header.line, r->named[role] ? r->named[role] : roles[role].name,
		       roles[role].name, mu_mask_string((char *)all.data));
}

static int choose_columns(struct reader *r)
{
	for (enum role role = 0; role < ROLES; role++)
		r->column[role] = find_column(r, &r->header, role);
	bool has_both_ends = r->column[START] && r->column[END];

	if (has_both_ends && !r->named[DURATION] && (r->named[START] || r->named[END]))
		r->column[DURATION] = 0;
	for (enum role role = 0; role < ROLES; role++) {
		bool is_needed = role == SUBMIT || role == GPUS || (role == DURATION && !has_both_ends);
		size_t column = r->column[role];

		if (!column && (is_needed || (r->named[role] && *r->named[role])))
			return fail_for_column(r, role);
		if (!column || ((role == START || role == END) && r->column[DURATION]))
			continue;
		char *heading = mu_mask_string(r->header.field[column - 1]);

		if (find_heading(&r->header, heading, column))
			return mu_fail(r->err, MU_EINVAL, "%s:%zu: two columns are called \"%s\"; rename one",
				       r->options->path, r->header.line, heading);
		mu_buf_printf(&r->trace->columns, "%s%s=%s", r->trace->columns.len ? "," : "",
			      roles[role].name, heading);
	}
	return 0;
}

/* ---- a row ---- */

static char *value_of(const struct reader *r, enum role role)
{
	return r->column[role] ? r->row.field[r->column[role] - 1] : (char *)"";
}

static int fail_for_value(const struct reader *r, enum role role, const char *remedy)
{
	char *value = value_of(r, role);
	const char *column = r->header.field[r->column[role] - 1];
	const char *character = mu_text_confusable(value, strlen(value));

	if (character)
		return mu_fail(r->err, MU_EINVAL, "%s:%zu: %s is \"%.80s\", with %s; %s", r->options->path,
			       r->row.line, column, mu_mask_string(value), character, remedy);
	return mu_fail(r->err, MU_EINVAL, "%s:%zu: %s is \"%.80s\"; %s", r->options->path, r->row.line,
		       column, mu_mask_string(value), remedy);
}

static int read_time(struct reader *r, enum role role, int64_t *ret_sec)
{
	struct trace_time time;

	if (!trace_time(value_of(r, role), r->csv.delimiter, &time))
		return fail_for_value(r, role, TIME_FORMS);
	if (!r->first_line) {
		r->first_line = r->row.line;
		r->has_dates = time.is_date;
	}
	if (time.is_date != r->has_dates)
		return fail_for_value(r, role,
				      mu_arena_printf(&r->row_arena,
						      "write all times like the first, in line %zu",
						      r->first_line));
	*ret_sec = time.sec;
	return 0;
}

/* These leave *RET as it is if the value is missing. */

static int read_count(const struct reader *r, enum role role, int64_t *ret)
{
	if (trace_is_missing(value_of(r, role)))
		return 0;
	if (!trace_number(value_of(r, role), r->csv.delimiter, ret) || *ret < 0 || *ret > GPUS_MAX)
		return fail_for_value(r, role, roles[role].forms);
	return 0;
}

static int read_duration(const struct reader *r, enum role role, int64_t *ret_sec)
{
	const char *text = value_of(r, role);

	if (trace_is_missing(text) || (role == LIMIT && strcasecmp(text, "UNLIMITED") == 0))
		return 0;
	return trace_duration(text, r->csv.delimiter, ret_sec) ? 0
							       : fail_for_value(r, role, roles[role].forms);
}

static int read_run_time(struct reader *r, int64_t *ret_sec)
{
	int64_t start_sec = 0, end_sec = 0;

	if (r->column[DURATION])
		return read_duration(r, DURATION, ret_sec);
	if (trace_is_missing(value_of(r, START)) || trace_is_missing(value_of(r, END)))
		return 0;
	if (read_time(r, START, &start_sec) || read_time(r, END, &end_sec))
		return MU_EINVAL;
	*ret_sec = end_sec - start_sec;
	return 0;
}

static int read_idle_period(const struct reader *r, struct trace_job *job)
{
	if (read_duration(r, IDLE_AFTER, &job->idle_after_sec) || read_duration(r, IDLE_FOR, &job->idle_sec))
		return MU_EINVAL;
	bool is_within_run = job->idle_after_sec >= 0 && job->idle_sec >= 0 &&
			     job->idle_after_sec + job->idle_sec <= job->run_sec;

	if (job->idle_sec && !is_within_run)
		return fail_for_value(r, IDLE_FOR, "give an idle period that lies within the job's duration");
	return 0;
}

void trace_fold_name(char *name)
{
	for (; *name; name++)
		*name = (char)tolower((unsigned char)*name);
}

/* KNOWN keeps one copy of each name. */
static int read_name(struct reader *r, enum role role, struct mu_map *known, char **ret)
{
	char *name = value_of(r, role);
	size_t len = strlen(name);

	if (!len)
		return 0;
	if (len > NAME_BYTES_MAX || name[strcspn(name, ",=/|\"'")])
		return fail_for_value(r, role, roles[role].forms);
	for (const char *c = name; *c; c++)
		if (iscntrl((unsigned char)*c))
			return fail_for_value(r, role, roles[role].forms);
	trace_fold_name(name);
	*ret = mu_map_get_str(known, name);
	if (!*ret) {
		*ret = mu_arena_strdup(&r->trace->arena, name);
		mu_map_put_str(known, name, *ret);
	}
	return 0;
}

/* Without teams, each user is one. Without users, each team has one. */
static int read_names(struct reader *r, struct trace_job *job)
{
	job->team = (char *)"none";
	if (read_name(r, r->column[TEAM] ? TEAM : USER, &r->trace->teams, &job->team))
		return MU_EINVAL;
	mu_map_put_str(&r->trace->teams, job->team, job->team);
	job->user = job->team;
	return read_name(r, USER, &r->users, &job->user);
}

static int check_fields(const struct reader *r)
{
	bool fits = true;

	if (r->row.has_open_quote)
		return mu_fail(r->err, MU_EINVAL, "%s:%zu: a quote is not closed; add the second one",
			       r->options->path, r->row.line);
	for (enum role role = 0; role < ROLES; role++)
		fits = fits && r->column[role] <= r->row.count;
	for (size_t i = r->header.count; i < r->row.count; i++)
		fits = fits && !*r->row.field[i];
	if (fits)
		return 0;
	return mu_fail(
	    r->err, MU_EINVAL,
	    "%s:%zu: the row has %zu fields and the header %zu; complete or remove the row, and quote "
	    "values that contain the delimiter",
	    r->options->path, r->row.line, r->row.count, r->header.count);
}

static void note_serial_day(struct reader *r, int64_t submit_sec)
{
	const char *text = value_of(r, SUBMIT), *mark = strpbrk(text, ".,");

	if (submit_sec < FIRST_SERIAL_DAY || submit_sec > LAST_SERIAL_DAY)
		r->has_other_than_days = true;
	if (!r->fraction && mark && mark[1 + strspn(mark + 1, "0")]) {
		r->fraction = mu_arena_strdup(&r->trace->arena, text);
		r->fraction_line = r->row.line;
	}
}

static int read_job(struct reader *r)
{
	struct trace_job job = {.line = r->row.line};
	int64_t gpus = 0, workers = 1;

	if (check_fields(r) || read_time(r, SUBMIT, &job.submit_sec) || read_run_time(r, &job.run_sec) ||
	    read_count(r, GPUS, &gpus) || read_count(r, WORKERS, &workers) ||
	    read_duration(r, LIMIT, &job.limit_sec) || read_idle_period(r, &job) || read_names(r, &job))
		return MU_EINVAL;
	note_serial_day(r, job.submit_sec);
	if (gpus * workers > GPUS_MAX)
		return fail_for_value(r, WORKERS, "a job has at most 1000000 GPUs in all");
	if (job.submit_sec < r->from.sec || job.submit_sec >= r->to.sec)
		return 0;
	job.gpus = (uint32_t)(gpus * workers);
	if (!job.gpus)
		r->trace->without_gpus++;
	else if (job.run_sec <= 0)
		r->trace->without_run_time++;
	else
		mu_buf_add(&r->trace->jobs, &job, sizeof job);
	return 0;
}

static int compare_jobs(const void *a, const void *b)
{
	const struct trace_job *x = a, *y = b;

	if (x->submit_sec != y->submit_sec)
		return x->submit_sec < y->submit_sec ? -1 : 1;
	return x->line < y->line ? -1 : 1;
}

static int read_jobs(struct reader *r)
{
	struct mu_buf *jobs = &r->trace->jobs;

	for (; csv_next(&r->csv, &r->row_arena, &r->row); mu_arena_reset(&r->row_arena))
		if (read_job(r))
			return MU_EINVAL;
	if (r->fraction && !r->has_other_than_days)
		return mu_fail(r->err, MU_EINVAL,
			       "%s:%zu: the submit time %s may be a spreadsheet's count of days; write "
			       "2026-10-01 15:00:00, or whole seconds",
			       r->options->path, r->fraction_line, r->fraction);
	if (!jobs->len)
		return mu_fail(r->err, MU_EINVAL, "%s has no job with GPUs and a run time%s (columns: %s)",
			       r->options->path,
			       r->options->from || r->options->to ? " between --from and --to" : "",
			       (char *)r->trace->columns.data);
	qsort(jobs->data, jobs->len / sizeof(struct trace_job), sizeof(struct trace_job), compare_jobs);
	return 0;
}

int trace_read(const struct trace_options *options, struct trace *trace, struct mu_err *err)
{
	MU_CLEANUP(reader_done) struct reader r = {.options = options, .trace = trace, .err = err};
	MU_CLEANUP(mu_buf_free) struct mu_buf file = {0};
	struct mu_view text;

	r.to.sec = INT64_MAX;
	if (read_named_columns(&r) || read_bound("--from", options->from, &r.from, err) ||
	    read_bound("--to", options->to, &r.to, err) || read_bytes(options->path, &file, err) ||
	    mu_text_verbatim(options->path, (struct mu_view){file.data, file.len}, &text, err))
		return err->code;
	find_header(&r, (const char *)text.data);
	if (!r.header.count)
		return mu_fail(err, MU_EINVAL, "%s is empty; it needs a header and a row for each job",
			       options->path);
	int code = choose_columns(&r);

	return code ? code : read_jobs(&r);
}
