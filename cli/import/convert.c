/* See convert.h. The formats are those of sacct(1), "Job Accounting Fields". */
#include "cli/import/convert.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/client/login_name.h"
#include "cli/client/people.h"
#include "proto/base/printable.h"
#include "proto/base/text_file.h"
#include "proto/schema/import_limits.h"
#include "proto/value/array.h"
#include "proto/value/hostlist.h"
#include "proto/value/states.h"
#include "proto/value/tres.h"
#include "proto/value/units.h"
#include "proto/value/usage.h"

enum { TEXT_BYTES_MAX = 16 << 10, SHOWN_BYTES = 60, ARRAY_SIZE_MAX = 4000001, DAY_SEC = 86400 };
enum { DAY_DIGITS_MAX = 6, NO_VALUE_DIGITS = 19 };
#define UNKNOWN_UID (UINT32_MAX - 1)
#define USEC INT64_C(1000000)
#define SET(message, name, value) ((message)->name = (value), (message)->has_##name = (message)->name != 0)

/* The first error is kept, and later fields give harmless values, so that callers check once. */
struct converter {
	const struct export_record *record;
	struct convert_context *context;
	struct mu_arena *arena;
	struct mu_err *err;
	int code;
};

static const char *field(const struct converter *c, enum export_column column)
{
	const char *const *all = c->record->field;

	/* The two IDs differ only for array tasks and components. */
	if (column == COLUMN_JobIDRaw && !*all[column] && !strpbrk(all[COLUMN_JobID], "_+"))
		return all[COLUMN_JobID];
	return all[column];
}

static void reject(struct converter *c, enum export_column column, const char *reason)
{
	const char *value = field(c, column);
	const char *character = mu_text_confusable(value, strlen(value));

	if (c->code)
		return;
	if (character)
		reason = mu_arena_printf(c->arena, "contains %s, and %s", character, reason);
	c->code = mu_fail(c->err, MU_ESYNTAX, "%s \"%s%s\" %s", export_column_name(column),
			  mu_mask_string(mu_text_to_utf8(value, strnlen(value, SHOWN_BYTES), c->arena)),
			  strlen(value) > SHOWN_BYTES ? "..." : "", reason);
}

/* ---- values ---- */

/* Takes the decimal number at *P, which must not exceed MAX. */
static bool take_number(const char **p, uint64_t max, uint64_t *ret)
{
	const char *start = *p;

	for (*ret = 0; isdigit((unsigned char)**p) && *ret <= max; ++*p)
		*ret = *ret * 10 + (uint64_t)(**p - '0');
	return *p > start && *ret <= max;
}

static uint32_t number(struct converter *c, enum export_column column)
{
	const char *p = field(c, column);
	uint64_t value = 0;

	if (*p && (!take_number(&p, UINT32_MAX, &value) || *p))
		reject(c, column, "is not a whole number below 2^32");
	return (uint32_t)value;
}

/* NULL if it is empty. Bytes that are not UTF-8 are read as Latin-1. */
static char *text(const struct converter *c, enum export_column column)
{
	const char *value = field(c, column);
	size_t len = strnlen(value, TEXT_BYTES_MAX);

	while (len && (value[len] & 0xc0) == 0x80)
		len--;
	return len ? mu_text_to_utf8(value, len, c->arena) : NULL;
}

/* 0 if TEXT is no date of the time zone. In the hour that occurs twice, the earlier time unless it is before LEAST_SEC. */
static time_t local_date(const char *text, time_t least_sec)
{
	struct tm given = {0};
	const char *end = strptime(text, "%Y-%m-%dT%H:%M:%S", &given);
	time_t found = 0;

	for (int summer = 1; end && !*end && summer >= 0; summer--) {
		struct tm date = given;

		date.tm_isdst = summer;
		time_t sec = mktime(&date);
		bool exists = sec > 0 && date.tm_mday == given.tm_mday && date.tm_hour == given.tm_hour &&
			      date.tm_min == given.tm_min;
		if (exists && (!found || found < least_sec || (sec < found && sec >= least_sec)))
			found = sec;
	}
	return found;
}

static uint64_t local_time_sec(const struct converter *c, enum export_column column)
{
	time_t least_sec = local_date(field(c, COLUMN_Submit), 0);
	time_t start_sec = column == COLUMN_End ? local_date(field(c, COLUMN_Start), least_sec) : 0;

	return (uint64_t)local_date(field(c, column), start_sec ? start_sec : least_sec);
}

/* 0 for a time that is not set. */
static int64_t time_usec(struct converter *c, enum export_column column)
{
	const char *p = field(c, column);
	uint64_t sec = 0;

	if (strcasecmp(p, "Unknown") == 0 || strcasecmp(p, "None") == 0)
		return 0;
	bool is_number = take_number(&p, UINT32_MAX, &sec) && !*p;
	if (!is_number)
		sec = c->context->local_times ? local_time_sec(c, column) : 0;
	if (!is_number && !sec)
		reject(c, column,
		       c->context->local_times ? "is not a time of that zone, such as 2025-03-01T10:00:00"
					       : "is not in seconds since 1970; export with "
						 "SLURM_TIME_FORMAT=%s, or add --time-zone");
	else if (column != COLUMN_Eligible && column != COLUMN_Start &&
		 (int64_t)sec > c->context->now_usec / USEC + DAY_SEC)
		reject(c, column, "is in the future; check this host's clock");
	return c->code ? 0 : (int64_t)sec * USEC;
}

/* Takes [DD-][HH:]MM:SS[.mmm] from *P. */
static bool take_duration(const char **p, int64_t *ret_usec)
{
	uint64_t days = 0, sec = 0, part = 0, usec = 0;
	unsigned parts = 1;

	if (!take_number(p, UINT32_MAX, &sec))
		return false;
	if (**p == '-') {
		days = sec;
		++*p;
		if (days > 10000000 || !take_number(p, 23, &sec))
			return false;
	}
	for (; **p == ':' && parts < 3 && sec < 100000000; parts++) {
		++*p;
		if (!take_number(p, 59, &part))
			return false;
		sec = sec * 60 + part;
	}
	if (**p == '.')
		for (uint64_t unit = USEC / 10; isdigit((unsigned char)*++*p); unit /= 10)
			usec += unit * (uint64_t)(**p - '0');
	*ret_usec = (int64_t)((days * DAY_SEC + sec) * USEC + usec);
	return parts > 1;
}

/* What sacct prints for a negative duration: INVALID, or an impossible number of days. */
static bool is_no_duration(const char *p)
{
	size_t digits = strspn(p, "0123456789");

	return strcasecmp(p, "INVALID") == 0 || (digits > DAY_DIGITS_MAX && p[digits] == '-');
}

static int64_t duration_usec(struct converter *c, enum export_column column)
{
	const char *p = field(c, column);
	int64_t usec = 0;

	if (*p && !is_no_duration(p) && (!take_duration(&p, &usec) || *p))
		reject(c, column, "is not a duration such as 1-02:03:04");
	return c->code ? 0 : usec;
}

static void exit_code(struct converter *c, enum export_column column, int32_t *ret_code, int32_t *ret_signal)
{
	const char *p = field(c, column);
	uint64_t code = 0, signal = 0;

	if (*p &&
	    (!take_number(&p, INT32_MAX, &code) || *p++ != ':' || !take_number(&p, INT32_MAX, &signal) || *p))
		reject(c, column, "is not CODE:SIGNAL");
	*ret_code = c->code ? 0 : (int32_t)code;
	*ret_signal = c->code ? 0 : (int32_t)signal;
}

struct outcome {
	uint32_t state, cancelled_by;
	bool has_canceller;
};

static struct outcome outcome(struct converter *c)
{
	char *by = mu_arena_strdup(c->arena, field(c, COLUMN_State));
	const char *word = strsep(&by, " ");
	const char *p = by && strncasecmp(by, "by ", 3) == 0 ? by + 3 : "";
	struct outcome o = {.has_canceller = by != NULL};
	uint64_t uid = 0;

	if (mu_job_state_parse(word, &o.state) || (by && (!take_number(&p, UINT32_MAX, &uid) || *p)))
		reject(c, COLUMN_State, "is not a job state");
	o.cancelled_by = (uint32_t)uid;
	return o;
}

/* The list without items that have Slurm's "no value", which is near 2^64. NULL if nothing is left. */
static char *tres_text(const struct converter *c, enum export_column column)
{
	char *rest = text(c, column), *list = rest, *end = rest;

	while (rest) {
		const char *item = strsep(&rest, ","), *value = strchr(item, '=');
		size_t len = strlen(item);

		if (value && strspn(value + 1, "0123456789") >= NO_VALUE_DIGITS)
			continue;
		if (end > list)
			*end++ = ',';
		memmove(end, item, len);
		end += len;
	}
	if (end == list)
		return NULL;
	*end = 0;
	return list;
}

static struct mu_tres tres(struct converter *c, enum export_column column)
{
	struct mu_tres list = {0};
	const char *value = tres_text(c, column);

	if (value && (mu_tres_parse(value, c->arena, &list, NULL) || mu_tres_get(&list, "cpu") > UINT32_MAX))
		reject(c, column,
		       "is not a list such as cpu=4,mem=2048M,gres/gpu=1; export with --noconvert");
	return list;
}

static uint32_t count_nodes(struct converter *c)
{
	const char *list = field(c, COLUMN_NodeList);
	char **names;
	size_t count = 0;

	if (!*list || strcasecmp(list, "None assigned") == 0)
		return 0;
	if (strlen(list) > TEXT_BYTES_MAX ||
	    mu_hostlist_expand(list, MU_IMPORT_EVENT_NODES, c->arena, &names, &count, NULL))
		reject(c, COLUMN_NodeList, "is not a list of nodes");
	return (uint32_t)count;
}

/* ---- jobs ---- */

/* One task, or "[1-5,8%2]" for tasks that were cancelled together before they started. */
static void read_tasks(struct converter *c, const char *p, Mu__JobRow *j)
{
	struct mu_tasks tasks;
	uint64_t task;

	if (*p != '[') {
		if (!take_number(&p, ARRAY_SIZE_MAX, &task) || *p)
			reject(c, COLUMN_JobID, "is not a job ID");
		j->has_array_task = 1;
		j->array_task = (uint32_t)task;
	} else if (mu_tasks_parse(p, ARRAY_SIZE_MAX, &tasks, NULL)) {
		reject(c, COLUMN_JobID,
		       "has an invalid or shortened list of tasks; export with SLURM_BITSTR_LEN=0");
	} else {
		uint32_t all[] = {0, tasks.total};

		j->spec->array = mu_arena_printf(c->arena, "%.*s", (int)strcspn(p + 1, "]"), p + 1);
		j->array_run = mu_arena_dup(c->arena, all, sizeof all);
		j->n_array_run = 2;
		SET(j, array_throttle, tasks.throttle);
		mu_tasks_free(&tasks);
	}
}

static void read_id(struct converter *c, Mu__JobRow *j)
{
	const char *p = field(c, COLUMN_JobID);
	uint64_t family, offset;

	if (!take_number(&p, UINT32_MAX, &family) || !family || (*p && *p != '_' && *p != '+'))
		reject(c, COLUMN_JobID, "is not a job ID");
	SET(j, id, number(c, COLUMN_JobIDRaw));
	if (!j->id || (!*p && j->id != family))
		reject(c, COLUMN_JobIDRaw,
		       j->id ? "does not belong to the JobID" : "is needed for array tasks and components");
	if (*p == '_') {
		SET(j, array_job, (uint32_t)family);
		read_tasks(c, p + 1, j);
	} else if (*p++ == '+') {
		if (!take_number(&p, UINT32_MAX, &offset) || *p)
			reject(c, COLUMN_JobID, "is not a job ID");
		SET(j, het_job, (uint32_t)family);
		j->has_het_offset = 1;
		j->het_offset = (uint32_t)offset;
	}
}

/* The jobs of a user whom this host does not know get a UID that nobody has. */
static uint32_t uid_by_name(const struct converter *c)
{
	const char *name = field(c, COLUMN_User);
	uintptr_t cached = (uintptr_t)mu_map_get_str(&c->context->uids, name);
	uint32_t uid;

	if (!cached) {
		cached = 1 + (uintptr_t)(cli_user_id(name, &uid, NULL) ? UNKNOWN_UID : uid);
		mu_map_put_str(&c->context->uids, name, (void *)cached);
	}
	return (uint32_t)(cached - 1);
}

/* slurmdbd keeps names in lower case, but the imported associations have login names. */
static char *login_name(const struct converter *c, const char *name)
{
	const char *login = mu_map_get_str(&c->context->logins, name);

	if (!login) {
		login = cli_login_name(c->arena, name);
		login = mu_arena_strdup(&c->context->names, login ? login : name);
		mu_map_put_str(&c->context->logins, name, (void *)login);
	}
	return mu_arena_strdup(c->arena, login);
}

static void read_owner(struct converter *c, Mu__JobRow *j)
{
	if (!*field(c, COLUMN_UID) && !*field(c, COLUMN_User))
		reject(c, COLUMN_UID, "is empty");
	j->has_uid = j->has_gid = 1;
	j->uid = *field(c, COLUMN_UID) || c->code ? number(c, COLUMN_UID) : uid_by_name(c);
	j->gid = number(c, COLUMN_GID);
	j->user = text(c, COLUMN_User);
	if (j->user)
		j->user = login_name(c, j->user);
	else
		j->user = mu_arena_printf(c->arena, "%u", j->uid);
	j->group = text(c, COLUMN_Group);
	j->account = text(c, COLUMN_Account);
	j->partition = text(c, COLUMN_Partition);
	j->qos = text(c, COLUMN_QOS);
	j->reservation = text(c, COLUMN_Reservation);
}

static void read_texts(const struct converter *c, Mu__JobSpec *spec)
{
	char *directory = text(c, COLUMN_WorkDir), *wckey = text(c, COLUMN_WCKey);

	spec->name = text(c, COLUMN_JobName);
	spec->comment = text(c, COLUMN_Comment);
	spec->admin_comment = text(c, COLUMN_AdminComment);
	spec->features = text(c, COLUMN_Constraints);
	spec->submit_line = text(c, COLUMN_SubmitLine);
	spec->wckey = wckey;
	spec->has_work_dir = directory != NULL;
	spec->work_dir = (ProtobufCBinaryData){directory ? strlen(directory) : 0, (uint8_t *)directory};
	/* Without steps nothing is known of how its GPUs were used. For a batch job, reports then count them as used. */
	SET(spec, batch, true);
}

static void read_time_limit(struct converter *c, Mu__JobRow *j)
{
	const char *limit = field(c, COLUMN_Timelimit);

	if (!*limit || strcasecmp(limit, "Partition_Limit") == 0)
		return;
	int64_t sec = strcasecmp(limit, "UNLIMITED") == 0 ? MU_UNLIMITED_SEC
							  : duration_usec(c, COLUMN_Timelimit) / USEC;
	SET(j, time_limit_sec, sec);
	SET(j->spec, time_limit_sec, sec);
}

/* A reason that Muster does not have becomes None. */
static uint32_t reason(const struct converter *c)
{
	static const struct {
		const char *word;
		uint32_t number;
	} reasons[] = {
#define MU_JOB_REASON(name, number, word) {word, number},
#include "proto/value/states.def"
#undef MU_JOB_REASON
	};

	for (size_t i = 0; i < sizeof reasons / sizeof *reasons; i++)
		if (strcasecmp(field(c, COLUMN_Reason), reasons[i].word) == 0)
			return reasons[i].number;
	return 0;
}

static void read_result(struct converter *c, Mu__JobRow *j, struct outcome o)
{
	SET(j, state, o.state);
	SET(j, has_canceller, o.has_canceller);
	SET(j, cancelled_by, o.cancelled_by);
	SET(j, reason, reason(c));
	SET(j, priority, number(c, COLUMN_Priority));
	SET(j, backfilled, strcasestr(field(c, COLUMN_Flags), "SchedBackfill") != NULL);
	exit_code(c, COLUMN_ExitCode, &j->exit_code, &j->exit_signal);
	exit_code(c, COLUMN_DerivedExitCode, &j->derived_code, &j->derived_signal);
	j->has_exit_code = j->has_exit_signal = j->has_derived_code = j->has_derived_signal = 1;
}

/* A job that was cancelled while it was pending can have a start time, but it has no nodes. */
static void read_run(struct converter *c, Mu__JobRow *j)
{
	struct mu_tres asked = tres(c, COLUMN_ReqTRES), held = tres(c, COLUMN_AllocTRES);
	uint32_t nodes = count_nodes(c);
	int64_t start_usec = time_usec(c, COLUMN_Start), suspended_usec = duration_usec(c, COLUMN_Suspended);
	uint64_t asked_nodes = mu_tres_get(&asked, "node");

	j->imported->req_tres = tres_text(c, COLUMN_ReqTRES);
	SET(j, nodes_min, asked_nodes && asked_nodes <= UINT32_MAX ? (uint32_t)asked_nodes : nodes);
	SET(j, mem_node_mib, j->nodes_min ? mu_tres_get(&asked, "mem") / j->nodes_min : 0);
	SET(j, cpus_total, (uint32_t)mu_tres_get(&asked, "cpu"));
	if (!nodes || !start_usec)
		return;
	if (start_usec > j->end_usec)
		reject(c, COLUMN_End, "is before Start");
	start_usec =
	    mu_import_run_start_usec(j->submit_usec < j->end_usec ? j->submit_usec : j->end_usec, start_usec);
	j->imported->alloc_tres = tres_text(c, COLUMN_AllocTRES);
	j->node_list = text(c, COLUMN_NodeList);
	SET(j, node_count, nodes);
	SET(j, start_usec, start_usec);
	SET(j, cpus_total, (uint32_t)mu_tres_get(&held, "cpu"));
	SET(j, billing, mu_tres_get(&held, "billing"));
	if (!j->billing)
		SET(j, billing, j->cpus_total);
	SET(j, suspended_usec,
	    suspended_usec < j->end_usec - start_usec ? suspended_usec : j->end_usec - start_usec);
	SET(j, suspend_usec, j->suspended_usec ? j->end_usec : 0);
}

bool convert_is_step(const struct export_record *record)
{
	return strchr(field(&(struct converter){.record = record}, COLUMN_JobIDRaw), '.') != NULL;
}

int convert_job(const struct export_record *record, struct convert_context *context, struct mu_arena *arena,
		Mu__JobRow **ret, struct mu_err *err)
{
	struct converter c = {record, context, arena, err, 0};
	Mu__JobRow *j = mu_arena_dup(arena, &(Mu__JobRow)MU__JOB_ROW__INIT, sizeof *j);

	j->spec = mu_arena_dup(arena, &(Mu__JobSpec)MU__JOB_SPEC__INIT, sizeof *j->spec);
	j->imported = mu_arena_dup(arena, &(Mu__ImportedJob)MU__IMPORTED_JOB__INIT, sizeof *j->imported);
	read_id(&c, j);
	SET(j, submit_usec, time_usec(&c, COLUMN_Submit));
	if (!j->submit_usec)
		reject(&c, COLUMN_Submit, "is not a time");
	struct outcome o = outcome(&c);
	if (mu_job_state_ended(o.state) || o.state == JOB_RESIZING)
		SET(j, end_usec, time_usec(&c, COLUMN_End));
	if (j->end_usec) {
		/* sacct selects a job that never started by the time for which it was eligible. */
		SET(j, eligible_usec,
		    *field(&c, COLUMN_Eligible) ? time_usec(&c, COLUMN_Eligible) : j->submit_usec);
		read_owner(&c, j);
		read_texts(&c, j->spec);
		read_time_limit(&c, j);
		read_result(&c, j, o);
		read_run(&c, j);
	}
	if (!c.code)
		*ret = j;
	return c.code;
}

/* ---- steps ---- */

/* A duration in microseconds, or a number with an optional binary unit. */
static bool parse_amount(const char *p, uint32_t kind, uint64_t *ret)
{
	static const char units[] = "KMGTP";
	int64_t usec = 0;
	char *end;

	if (kind == MU_MEASURE_CPU) {
		bool valid = is_no_duration(p) || (take_duration(&p, &usec) && !*p);

		*ret = (uint64_t)usec;
		return valid;
	}
	double value = strtod(p, &end);
	const char *unit = *end ? strchr(units, *end) : NULL;
	if (unit)
		value *= (double)(UINT64_C(1) << (10 * (unit - units + 1)));
	if (!isdigit((unsigned char)*p) || end[unit != NULL])
		return false;
	*ret = value < 0x1p63 ? (uint64_t)value : 0; /* Slurm's "no value" is near 2^64. */
	return true;
}

static uint32_t measure_kind(const char *name, bool written)
{
	static const char *const names[MU_MEASURES + 1] = {[MU_MEASURE_CPU] = "cpu",
							   [MU_MEASURE_MEM] = "mem",
							   [MU_MEASURE_VMEM] = "vmem",
							   [MU_MEASURE_PAGES] = "pages",
							   [MU_MEASURE_READ] = "fs/disk",
							   [MU_MEASURE_GPU_UTIL] = "gres/gpuutil",
							   [MU_MEASURE_GPU_MEM] = "gres/gpumem"};

	for (uint32_t kind = 1; kind <= MU_MEASURES; kind++)
		if (names[kind] && strcasecmp(name, names[kind]) == 0)
			return !written ? kind : kind == MU_MEASURE_READ ? MU_MEASURE_WRITE : 0;
	return 0;
}

static void read_measures(struct converter *c, enum export_column column,
			  Mu__UsageMeasure measure[MU_MEASURES + 1])
{
	bool written = column == COLUMN_TRESUsageOutTot || column == COLUMN_TRESUsageOutMax;
	bool peak = column == COLUMN_TRESUsageInMax || column == COLUMN_TRESUsageOutMax;

	for (char *rest = text(c, column); rest;) {
		char *value = strsep(&rest, ",");
		Mu__UsageMeasure *m = &measure[measure_kind(strsep(&value, "="), written)];
		uint64_t amount = 0;

		if (!value || (m != measure && !parse_amount(value, (uint32_t)(m - measure), &amount)))
			reject(c, column, "is not a list such as cpu=00:01:02,mem=4096");
		SET(m, kind, (uint32_t)(m - measure));
		if (peak)
			SET(m, max, amount);
		else
			SET(m, total, amount);
	}
}

static Mu__Usage *read_usage(struct converter *c, uint32_t tasks)
{
	Mu__Usage *u = mu_arena_dup(c->arena, &(Mu__Usage)MU__USAGE__INIT, sizeof *u);
	Mu__UsageMeasure *measure = mu_arena_alloc(c->arena, (MU_MEASURES + 1) * sizeof *measure);

	for (uint32_t kind = 0; kind <= MU_MEASURES; kind++)
		mu__usage_measure__init(&measure[kind]);
	for (enum export_column column = COLUMN_TRESUsageInTot; column <= COLUMN_TRESUsageOutMax; column++)
		read_measures(c, column, measure);
	u->measure = mu_arena_alloc(c->arena, MU_MEASURES * sizeof *u->measure);
	for (Mu__UsageMeasure *m = measure + 1; m <= measure + MU_MEASURES; m++) {
		SET(m, min, tasks == 1 ? m->max : 0);
		if (m->kind)
			u->measure[u->n_measure++] = m;
	}
	mu_usage_sum_up(u, tasks);
	SET(u, user_cpu_usec, duration_usec(c, COLUMN_UserCPU));
	SET(u, sys_cpu_usec, duration_usec(c, COLUMN_SystemCPU));
	return u->n_measure || u->user_cpu_usec || u->sys_cpu_usec ? u : NULL;
}

/* Devices are counted by name, whatever their types. */
static void read_step_resources(struct converter *c, Mu__StepRow *s)
{
	struct mu_tres held = tres(c, COLUMN_AllocTRES);

	SET(s, cpus, (uint32_t)mu_tres_get(&held, "cpu"));
	SET(s, mem_mib, mu_tres_get(&held, "mem"));
	SET(s, node_count, count_nodes(c));
	s->node_list = text(c, COLUMN_NodeList);
	s->gres = mu_arena_alloc(c->arena, (held.count + 1) * sizeof *s->gres);
	for (size_t i = 0; i < held.count; i++) {
		Mu__GresGot got = MU__GRES_GOT__INIT;

		if (strncmp(held.item[i].name, "gres/", strlen("gres/")) != 0)
			continue;
		got.name = (char *)held.item[i].name + strlen("gres/");
		SET(&got, count, held.item[i].count);
		s->gres[s->n_gres++] = mu_arena_dup(c->arena, &got, sizeof got);
	}
}

/* False for a later component of a heterogeneous step. */
static bool read_step_id(struct converter *c, Mu__StepRow *s)
{
	const char *p = field(c, COLUMN_JobIDRaw);
	uint64_t job = 0, step = 0, component = 0;
	bool valid = take_number(&p, UINT32_MAX, &job) && *p++ == '.';

	SET(s, job, (uint32_t)job);
	s->has_step = 1;
	for (uint32_t named = MU_STEP_INTERACTIVE; valid && mu_step_name(named); named++)
		if (strcasecmp(p, mu_step_name(named)) == 0) {
			s->step = named;
			return true;
		}
	valid = valid && take_number(&p, UINT32_MAX, &step);
	if (valid && *p == '+') {
		p++;
		valid = take_number(&p, UINT32_MAX, &component);
	}
	if (!valid || *p)
		reject(c, COLUMN_JobIDRaw, "is not a step ID");
	s->step = (uint32_t)step;
	return !component;
}

int convert_step(const struct export_record *record, struct convert_context *context, struct mu_arena *arena,
		 Mu__StepRow **ret, struct mu_err *err)
{
	struct converter c = {record, context, arena, err, 0};
	Mu__StepRow *s = mu_arena_dup(arena, &(Mu__StepRow)MU__STEP_ROW__INIT, sizeof *s);
	bool wanted = read_step_id(&c, s);
	struct outcome o = outcome(&c);

	SET(s, state, o.state);
	SET(s, has_canceller, o.has_canceller);
	SET(s, cancelled_by, o.cancelled_by);
	SET(s, start_usec, time_usec(&c, COLUMN_Start));
	SET(s, end_usec, time_usec(&c, COLUMN_End));
	SET(s, tasks, number(&c, COLUMN_NTasks));
	exit_code(&c, COLUMN_ExitCode, &s->exit_code, &s->exit_signal);
	s->has_exit_code = s->has_exit_signal = 1;
	s->name = text(&c, COLUMN_JobName);
	s->submit_line = text(&c, COLUMN_SubmitLine);
	read_step_resources(&c, s);
	s->usage = read_usage(&c, s->tasks ? s->tasks : 1);
	if (!c.code)
		*ret = wanted ? s : NULL;
	return c.code;
}
