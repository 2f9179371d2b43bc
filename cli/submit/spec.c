/* cli/submit/spec.c: see spec.h. Options with a plain field are set by their row; those with a meaning of their own
 * are here, one case each. */
#include "cli/submit/host_file.h"
#include "cli/submit/spec.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/submit/node_counts.h"
#include "cli/submit/spec_gpus.h"
#include "proto/base/compare.h"
#include "proto/base/map.h"
#include "proto/base/min_max.h"
#include "proto/config/keys.h"
#include "proto/layout/request.h"
#include "proto/schema/bytes.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/depend_forms.h"
#include "proto/value/hostlist.h"
#include "proto/layout/layout.h"
#include "proto/value/service.h"
#include "proto/value/spec_hints.h"
#include "proto/value/bare_gres.h"

enum {
	NICE_MOST = 2147483645,
	NICE_DEFAULT = 100,
	SIGNAL_BEFORE_SEC = 60,
	NAME_MAX_BYTES = 1024,
	TEXT_MAX_BYTES = 65536
};

static int bad(const struct cli_given *g, const char *allowed, struct mu_err *err)
{
	return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_VALUE, "Invalid --%s specification: \"%s\" (%s)", g->option->name,
		       g->value ? g->value : "", allowed);
}

int cli_spec_signal(const char *text, Mu__JobSpec *spec, struct mu_err *err)
{
	const char *p = text, *at;
	char name[32];
	uint32_t signal;
	unsigned long before = SIGNAL_BEFORE_SEC;
	bool batch = false;

	while (strncasecmp(p, "B:", 2) == 0 || strncasecmp(p, "R:", 2) == 0 ||
	       strncasecmp(p, "BR:", 3) == 0 || strncasecmp(p, "RB:", 3) == 0) {
		size_t len = strcspn(p, ":");

		batch = batch || memchr(p, 'B', len) || memchr(p, 'b', len);
		p += len + 1;
	}
	at = strchrnul(p, '@');
	snprintf(name, sizeof name, "%.*s", (int)(at - p), p);
	if (cli_signal_parse(name, &signal, NULL))
		goto bad;
	if (*at) {
		char *end;

		before = strtoul(at + 1, &end, 10);
		if (!isdigit((unsigned char)at[1]) || *end || before > 65535)
			goto bad;
	}
	spec->has_signal_number = spec->has_signal_before_sec = spec->has_signal_batch = 1;
	spec->signal_number = signal;
	spec->signal_before_sec = (uint32_t)before;
	spec->signal_batch = batch;
	return 0;
bad:
	return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_VALUE,
		       "Invalid --signal specification: \"%s\" ([B:]SIGNAL[@SECONDS], up to 65535 seconds)",
		       text);
}

static int set_mail_type(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec,
			 struct mu_err *err)
{
	static const char *const known[] = {
	    "NONE",	      "BEGIN",	     "END",	   "FAIL",	    "REQUEUE",
	    "INVALID_DEPEND", "STAGE_OUT",   "TIME_LIMIT", "TIME_LIMIT_90", "TIME_LIMIT_80",
	    "TIME_LIMIT_50",  "ARRAY_TASKS", "ALL"};
	/* Repeated options add up. */
	const char *list = spec->mail_type && strcmp(spec->mail_type, "NONE") != 0 ? spec->mail_type : "";
	bool valid = false;
	size_t count;
	char **words = cli_split(arena, g->value, &count);

	/* Unknown words are skipped as long as one is known: scripts in use say START,END. */
	for (size_t i = 0; i < count; i++) {
		for (size_t k = 0; k < sizeof known / sizeof *known; k++) {
			if (strcasecmp(words[i], known[k]) != 0)
				continue;
			valid = true;
			if (!mu_list_has(list, known[k]))
				list = mu_arena_printf(arena, "%s%s%s", list, *list ? "," : "", known[k]);
		}
	}
	if (!valid)
		return bad(g,
			   "NONE, BEGIN, END, FAIL, REQUEUE, INVALID_DEPEND, TIME_LIMIT, TIME_LIMIT_90, "
			   "TIME_LIMIT_80, TIME_LIMIT_50, "
			   "ARRAY_TASKS or ALL",
			   err);
	spec->mail_type = mu_arena_strdup(arena, mu_list_has(list, "NONE") ? "NONE" : list);
	return 0;
}

static int set_wait_all_nodes(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	int64_t yes = 0;
	int rc = mu_number_parse("--wait-all-nodes", g->value, 0, 1, &yes, err);

	spec->has_wait_all_nodes = 1;
	spec->wait_all_nodes = yes == 1;
	return rc;
}

static int set_extra_node_info(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	uint32_t *field[] = {&spec->sockets_per_node, &spec->cores_per_socket, &spec->threads_per_core};
	protobuf_c_boolean *has[] = {&spec->has_sockets_per_node, &spec->has_cores_per_socket,
				     &spec->has_threads_per_core};
	const char *p = g->value;

	for (int i = 0; *p; i++) {
		size_t len = strcspn(p, ":");
		char *end = NULL;
		unsigned long n = strtoul(p, &end, 10);

		if (*end == '-' && isdigit((unsigned char)end[1])) /* Only the minimum of a range counts. */
			end += 1 + strspn(end + 1, "0123456789");
		if (i == 3 || len == 0 ||
		    (*p != '*' && (!isdigit((unsigned char)*p) || end != p + len || n < 1 || n > 65535)) ||
		    (*p == '*' && len != 1))
			return bad(g, "sockets[:cores[:threads]], numbers, ranges or *", err);
		if (*p != '*') {
			*field[i] = (uint32_t)n;
			*has[i] = 1;
		}
		p += len + (p[len] == ':');
	}
	return 0;
}

/* A copy of TEXT in which "gpu=2" is "gpu:2". */
static char *with_colons(const char *text, struct mu_arena *arena)
{
	char *copy = mu_arena_strdup(arena, text);

	for (char *sign = strchr(copy, '='); sign; sign = strchr(sign, '='))
		*sign = ':';
	return copy;
}

/* Turns "a100:2,v100:1" into "gpu:a100:2,gpu:v100:1". After an untyped count, other resources may follow. */
static const char *gpus_as_gres(const char *value, struct mu_arena *arena)
{
	size_t count;
	char **items = cli_split(arena, value, &count);
	const char *list = *value ? mu_arena_printf(arena, "gpu:%s", count ? items[0] : "") : "";

	for (size_t i = 1; i < count; i++) {
		bool is_type = strchr(items[0], ':') && strncmp(items[i], "gpu:", 4) != 0;

		list = mu_arena_printf(arena, "%s,%s%s", list, is_type ? "gpu:" : "", items[i]);
	}
	return list;
}

/* GRES, parsed from LIST, has the sum for a resource that is named twice. A job gets the last count instead. */
static void use_last_counts(const char *list, struct mu_arena *arena, Mu__GresAsk **gres, size_t n_gres)
{
	size_t count, parsed;
	char **items = cli_split(arena, list, &count);

	for (size_t i = 0; count > n_gres && i < count; i++) {
		Mu__GresAsk **item;

		if (mu_gres_parse(items[i], arena, &item, &parsed, NULL) || !parsed)
			continue;
		for (size_t k = 0; k < n_gres; k++)
			if (strcmp(gres[k]->name, item[0]->name) == 0 &&
			    strcmp(gres[k]->type ? gres[k]->type : "", item[0]->type ? item[0]->type : "") == 0)
				gres[k]->count = item[0]->count;
	}
}

static int set_gres(const char *what, const char *value, struct mu_arena *arena, Mu__JobSpec *spec,
		    struct mu_err *err)
{
	size_t n_gres = 0;
	Mu__GresAsk **gres = NULL;
	int rc = *value ? mu_gres_parse(with_colons(value, arena), arena, &gres, &n_gres, err) : 0;

	if (rc)
		return mu_fail_cause(
		    err, rc, MU_CAUSE_OPTION_VALUE, "Invalid --%s specification: \"%s\" (name[:type][:count], separated by commas)",
		    what, value);
	use_last_counts(with_colons(value, arena), arena, gres, n_gres);
	spec->gres = gres;
	spec->n_gres = n_gres;
	mu_bare_gres_note(spec, value, arena);
	return 0;
}

static int set_priority(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	int64_t n = UINT32_MAX - 2;

	if (strcasecmp(g->value, "TOP") != 0 && mu_number_parse(g->option->name, g->value, 0, UINT32_MAX - 2, &n, NULL))
		return bad(g, "a number up to 4294967293, or TOP", err);
	spec->has_priority = 1;
	spec->priority = (uint32_t)n;
	return 0;
}

static int set_nice(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	int64_t n = NICE_DEFAULT;

	if (g->value && mu_number_parse(g->option->name, g->value, -NICE_MOST, NICE_MOST, &n, NULL))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_VALUE, "Invalid --nice value \"%s\": a number between -%d and %d",
			       g->value, NICE_MOST, NICE_MOST);
	spec->has_nice = 1;
	spec->nice = (int32_t)n;
	return 0;
}

static int set_requeue(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	if (g->value && strcasecmp(g->value, "expedite") != 0)
		return bad(g, "no value, or expedite", err);
	spec->has_requeue = spec->requeue = 1;
	spec->has_expedite = spec->expedite = g->value != NULL;
	return 0;
}

/* *RET is NULL for a limit of 0. */
static int read_hang_limit(const struct cli_given *g, struct mu_arena *arena, Mu__HangLimit **ret, struct mu_err *err)
{
	enum { MINUTES_MAX = 525600 };
	static const char allowed[] = "MINUTES[:SECONDS][,requeue|,[B:]SIGNAL]";
	char *action = mu_arena_strdup(arena, g->value), *seconds_text = strsep(&action, ",");
	const char *minutes_text = strsep(&seconds_text, ":");
	Mu__JobSpec parsed = MU__JOB_SPEC__INIT;
	int64_t minutes = 0, seconds = 0;

	if (mu_number_parse("minutes", minutes_text, 0, MINUTES_MAX, &minutes, err) ||
	    (seconds_text && mu_number_parse("seconds", seconds_text, 0, 59, &seconds, err)))
		return bad(g, allowed, err);
	if (action && strcasecmp(action, "requeue") != 0 &&
	    (strchr(action, '@') || cli_spec_signal(action, &parsed, err) || !parsed.signal_number))
		return bad(g, allowed, err);
	Mu__HangLimit limit = MU__HANG_LIMIT__INIT;

	limit.has_sec = limit.has_signal = limit.has_batch = true;
	limit.sec = (uint32_t)(minutes * 60 + seconds);
	limit.signal = parsed.signal_number;
	limit.batch = parsed.signal_batch;
	*ret = limit.sec ? mu_arena_dup(arena, &limit, sizeof limit) : NULL;
	return 0;
}

static int set_gpu_idle(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	Mu__HangLimit *limit = NULL;
	int rc = read_hang_limit(g, arena, &limit, err);

	if (rc)
		return rc;
	spec->gpu_idle_sec = limit ? limit->sec : 0;
	spec->gpu_idle_signal = limit ? limit->signal : 0;
	spec->gpu_idle_batch = limit && limit->batch;
	spec->has_gpu_idle_sec = spec->has_gpu_idle_signal = spec->has_gpu_idle_batch = spec->gpu_idle_sec != 0;
	return 0;
}

static int set_no_kill(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	bool off = g->value && (strcasecmp(g->value, "off") == 0 || strcasecmp(g->value, "no") == 0);

	if (g->value && *g->value && !off && g->level != CLI_ENVIRONMENT)
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_VALUE, "Invalid --no-kill specification: \"%s\" (no value, or off)",
			       g->value);
	spec->has_no_kill = 1;
	spec->no_kill = !off;
	return 0;
}

static int set_yes_no(const struct cli_given *g, protobuf_c_boolean *has, protobuf_c_boolean *field,
		      struct mu_err *err)
{
	if (strcasecmp(g->value, "yes") != 0 && strcasecmp(g->value, "no") != 0)
		return bad(g, "yes or no", err);
	*has = 1;
	*field = strcasecmp(g->value, "yes") == 0;
	return 0;
}

static int set_open_mode(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	size_t len = strlen(g->value);

	if (!len ||
	    (strncasecmp(g->value, "append", len) != 0 && strncasecmp(g->value, "truncate", len) != 0))
		return bad(g, "append or truncate", err);
	spec->has_open_append = 1;
	spec->open_append = tolower((unsigned char)*g->value) == 'a';
	return 0;
}

static int set_exclusive(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec,
			 struct mu_err *err)
{
	spec->has_exclusive = spec->exclusive = spec->has_exclusive_user = spec->exclusive_user = 0;
	if (!g->value || strcasecmp(g->value, "exclusive") == 0 || strcasecmp(g->value, "allocation") == 0) {
		spec->has_exclusive = spec->exclusive = 1;
	} else if (strcasecmp(g->value, "user") == 0) {
		spec->has_exclusive_user = spec->exclusive_user = 1;
	} else if (strcasecmp(g->value, "mcs") == 0 || strcasecmp(g->value, "topo") == 0) {
		mu_spec_hint_set(spec, g->option->name, g->value, arena);
	} else if (strcasecmp(g->value, "no") != 0) {
		return bad(g, "no value, user, mcs or topo", err);
	}
	return 0;
}

static int set_hint_kind(const struct cli_given *g, struct mu_err *err)
{
	static const char *const known[] = {"compute_bound", "memory_bound", "multithread", "nomultithread"};
	size_t count = sizeof known / sizeof *known;

	for (size_t i = 0; g->value && i < count; i++) {
		if (strcasecmp(g->value, known[i]) == 0)
			return 0;
	}
	return g->value ? bad(g, "compute_bound, memory_bound, multithread or nomultithread", err) : 0;
}

/* "2", "2@1:00:00" */
static int set_switches(const struct cli_given *g, Mu__JobSpec *spec, struct mu_err *err)
{
	const char *at = strchr(g->value, '@');
	char count[24];
	int64_t number;

	snprintf(count, sizeof count, "%.*s", (int)strcspn(g->value, "@"), g->value);
	if (mu_number_parse("--switches", count, 1, INT32_MAX, &number, err))
		return MU_EINVAL;
	spec->has_switches = 1;
	spec->switches = (uint32_t)number;
	spec->has_switches_wait_sec |= at != NULL;
	if (at && (mu_pause_parse(at + 1, &spec->switches_wait_sec, NULL) || spec->switches_wait_sec < 0))
		return bad(g, "count[@time]", err);
	return 0;
}

static int set_gres_flags(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec,
			  struct mu_err *err)
{
	size_t count;
	char **words = cli_split(arena, g->value, &count);

	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(words[i], "enforce-binding") == 0)
			spec->has_near_gpus = spec->near_gpus = 1;
		else if (strcasecmp(words[i], "disable-binding") == 0)
			spec->has_any_cpus = spec->any_cpus = 1;
		else if (strcasecmp(words[i], "allow-task-sharing") == 0)
			spec->has_task_sharing = spec->task_sharing = 1;
		else if (strcasecmp(words[i], "one-task-per-sharing") != 0 &&
			 strcasecmp(words[i], "multiple-tasks-per-sharing") != 0)
			return bad(g,
				   "enforce-binding, disable-binding, allow-task-sharing, one-task-per-sharing or "
				   "multiple-tasks-per-sharing",
				   err);
	}
	if (strcasestr(g->value, "one-task-per") && strcasestr(g->value, "multiple-tasks-per"))
		return bad(g, "either one-task-per-sharing or multiple-tasks-per-sharing", err);
	return spec->near_gpus && spec->any_cpus ? bad(g, "either enforce-binding or disable-binding", err)
						 : 0;
}

/* "3", "0-8" */
static int set_replicas(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	char *rest = mu_arena_strdup(arena, g->value);
	const char *first = strsep(&rest, "-");
	int64_t least = 0, most = 0;

	if (mu_number_parse("", first, 0, MU_REPLICAS_MAX, &least, NULL) ||
	    (rest && mu_number_parse("", rest, least, MU_REPLICAS_MAX, &most, NULL)))
		return bad(g, mu_arena_printf(arena, "a number from 0 to %d, or a range such as 1-8", MU_REPLICAS_MAX), err);
	spec->has_replicas = true;
	spec->replicas = (uint32_t)least;
	spec->has_replicas_max = most > least;
	spec->replicas_max = most > least ? (uint32_t)most : 0;
	return 0;
}

static int set_own(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	switch (g->option->id) {
	case OPT_nodes:
		return cli_node_counts_set(g->value, arena, spec, err);
	case OPT_exclusive:
		return set_exclusive(g, arena, spec, err);
	case OPT_extra_node_info:
		return set_extra_node_info(g, spec, err);
	case OPT_gres:
		return set_gres("gres", g->value, arena, spec, err);
	case OPT_gres_flags:
		return set_gres_flags(g, arena, spec, err);
	case OPT_gpus_per_node:
		return set_gres("gpus-per-node", gpus_as_gres(g->value, arena), arena, spec, err);
	case OPT_borrow:
		return set_yes_no(g, &spec->has_borrow, &spec->borrow, err);
	case OPT_kill_on_invalid_dep:
		return set_yes_no(g, &spec->has_kill_on_invalid_dep, &spec->kill_on_invalid_dep, err);
	case OPT_mail_type:
		return set_mail_type(g, arena, spec, err);
	case OPT_nice:
		return set_nice(g, spec, err);
	case OPT_no_kill:
		return set_no_kill(g, spec, err);
	case OPT_nodefile:
		return cli_host_file_set(g->value, arena, &spec->nodes_required, err);
	case OPT_oom_kill_step:
		return g->value && strcmp(g->value, "0") != 0 && strcmp(g->value, "1") != 0 ? bad(g, "0 or 1", err) : 0;
	case OPT_open_mode:
		return set_open_mode(g, spec, err);
	case OPT_priority:
		return set_priority(g, spec, err);
	case OPT_any_gpu_idle:
		return read_hang_limit(g, arena, &spec->any_gpu_idle, err);
	case OPT_output_idle:
		return read_hang_limit(g, arena, &spec->output_idle, err);
	case OPT_start_timeout:
		return read_hang_limit(g, arena, &spec->start_timeout, err);
	case OPT_progress_idle:
		return read_hang_limit(g, arena, &spec->progress_idle, err);
	case OPT_gpu_idle:
		return set_gpu_idle(g, arena, spec, err);
	case OPT_replicas:
		return set_replicas(g, arena, spec, err);
	case OPT_requeue:
		return set_requeue(g, spec, err);
	case OPT_segment:
		return mu_number_parse("--segment", g->value, 1, MU_SEGMENT_MAX, &(int64_t){0}, err);
	case OPT_signal:
		return cli_spec_signal(g->value, spec, err);
	case OPT_switches:
		return set_switches(g, spec, err);
	case OPT_wait_all_nodes:
		return set_wait_all_nodes(g, spec, err);
	default:
		return 0; /* the command's own: parsable, wrap, wait ... ; counts of GPUs follow when all is
			     known */
	}
}

/* ---- what options mean together ---- */

/* Of several options that exclude each other the one of the strongest level stands; two of one level are an
 * error. */
static int one_memory(const struct cli_args *args, Mu__JobSpec *spec, struct mu_err *err)
{
	static const int kinds[] = {OPT_mem, OPT_mem_per_cpu, OPT_mem_per_gpu};
	const struct cli_given *best = NULL;

	for (int i = 0; i < 3; i++) {
		const struct cli_given *g = cli_args_last(args, kinds[i]);

		if (g && best && g->level == best->level)
			return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT,
				       "--mem, --mem-per-cpu, and --mem-per-gpu are mutually exclusive.");
		if (g && (!best || cli_overrides_rival(g, best)))
			best = g;
	}
	if (best && best->option->id != OPT_mem)
		spec->mem_node_mib = spec->has_mem_node_mib = 0;
	if (best && best->option->id != OPT_mem_per_cpu)
		spec->mem_cpu_mib = spec->has_mem_cpu_mib = 0;
	if (best && best->option->id != OPT_mem_per_gpu)
		spec->mem_gpu_mib = spec->has_mem_gpu_mib = 0;
	return 0;
}

/* Both options ask for GRES on each node, and the last has replaced the other so far. As in Slurm, they add up, and
 * --gres decides the GPUs if it names any. The command line still replaces a variable, such as one that srun inherits. */
static int merge_gres(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	const struct cli_given *gres = cli_args_last(args, OPT_gres), *gpus = cli_args_last(args, OPT_gpus_per_node);

	if (!gres || !gpus)
		return 0;
	if (gres->level != gpus->level && gres->level != CLI_SCRIPT && gpus->level != CLI_SCRIPT)
		return 0;
	int rc = set_gres("gres", gres->value, arena, spec, err);

	if (rc || mu_gpu_count(spec->gres, spec->n_gres) || !*gpus->value)
		return rc;
	const char *list = gpus_as_gres(gpus->value, arena);

	if (spec->n_gres)
		list = mu_arena_printf(arena, "%s,%s", list, gres->value);
	return set_gres("gres", list, arena, spec, err);
}

/* Adds EACH licenses for every task. The job holds a fixed number, so the options must fix that of its tasks. */
static int add_task_licenses(const struct cli_given *g, const char *name, uint64_t each,
			     bool has_job_gpus, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	uint64_t tasks = spec->ntasks;

	if (!spec->has_ntasks)
		tasks = (uint64_t)(spec->nodes_min ? spec->nodes_min : 1) *
			(spec->ntasks_per_node ? spec->ntasks_per_node : 1);
	if (!spec->has_ntasks && (spec->nodes_min != spec->nodes_max || spec->ntasks_per_gpu ||
				  has_job_gpus || spec->nodes_required))
		return bad(g, "licenses per task need --ntasks in this request", err);
	if (each)
		spec->licenses = mu_arena_printf(arena, "%s%s%s=%" PRIu64, spec->licenses ? spec->licenses : "",
						 spec->licenses ? "," : "", name, each * tasks);
	return 0;
}

/* Whether the user has written RIVAL in the same place as G, so that neither overrides the other. */
static bool contradicts(const struct cli_given *g, const struct cli_given *rival)
{
	return rival && rival->level == g->level && g->level != CLI_ENVIRONMENT;
}

/* A list of "cpu=4", "gres/gpu", "gres/gpu:a100=2", "gres/gpu:a100:2" or "license/ansys=1". */
static int per_task(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec,
		    struct mu_err *err)
{
	static const char forms[] = "cpu=count, gres/name[:type]=count or license/name=count";
	const struct cli_given *g = cli_args_last(args, OPT_tres_per_task),
			       *cpus = cli_args_last(args, OPT_cpus_per_task);
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};
	size_t count = 0, parsed;
	char **words = g ? cli_split(arena, with_colons(g->value, arena), &count) : NULL;

	for (size_t i = 0; i < count; i++) {
		char *word = words[i], *sign = strrchr(word, ':');
		Mu__GresAsk **gres;
		int64_t n = 1;

		if (strncasecmp(word, "gres/", 5) == 0 || strncasecmp(word, "gres:", 5) == 0) {
			if (mu_gres_parse(word, arena, &gres, &parsed, NULL) || gres[0]->count > 65535)
				return bad(g, forms, err);
			if (gres[0]->count)
				mu_buf_printf(&list, "%s%s", list.len ? "," : "", word);
			continue;
		}
		if (!sign || mu_number_parse("--tres-per-task", sign + 1, 0, 65535, &n, NULL))
			return bad(g, forms, err);
		*sign = 0;
		if (strncasecmp(word, "license/", 8) == 0 && word[8]) {
			int rc = add_task_licenses(g, word + 8, (uint64_t)n, cli_args_has(args, OPT_gpus), arena, spec, err);

			if (rc)
				return rc;
		} else if (strcasecmp(word, "cpu") != 0 || !n) {
			return bad(g, forms, err);
		} else if (contradicts(g, cpus) && spec->cpus_per_task != n) {
			return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT,
					     "--tres-per-task=%s contradicts --cpus-per-task=%s; give only one", g->value,
					     cpus->value);
		} else if (contradicts(g, cli_args_last(args, OPT_cpus_per_gpu))) {
			return mu_fail_cause(
			    err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT,
			    "--cpus-per-task, --tres-per-task=cpu:#, and --cpus-per-gpu are mutually exclusive");
		} else if (!cpus || cpus->level <= g->level) {
			spec->has_cpus_per_task = 1;
			spec->cpus_per_task = (uint32_t)n;
		}
	}
	if (list.len && mu_gres_parse((char *)list.data, arena, &spec->gres_task, &spec->n_gres_task, NULL))
		return bad(g, forms, err);
	if (list.len && mu_gpu_count(spec->gres_task, spec->n_gres_task) &&
	    contradicts(g, cli_args_last(args, OPT_gpus_per_task)))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT,
				     "--tres-per-task=%s and --gpus-per-task both count GPUs; give only one", g->value);
	return 0;
}

/* What kind of program it is says how many threads of a core and tasks of a socket it can use. An option
 * that says so itself overrides the hint. */
static const char *hint_in_effect(const struct cli_args *args)
{
	static const int rivals[] = {OPT_ntasks_per_core, OPT_threads_per_core, OPT_extra_node_info};
	const struct cli_given *g = cli_args_last(args, OPT_hint);

	if (!g || !g->value || strcasecmp(g->value, "multithread") == 0)
		return NULL;
	for (size_t i = 0; i < sizeof rivals / sizeof *rivals; i++) {
		const struct cli_given *r = cli_args_last(args, rivals[i]);

		if (r && r->level >= g->level)
			return NULL;
	}
	const char *bind = cli_args_value(args, OPT_cpu_bind);

	if (bind && cli_args_last(args, OPT_cpu_bind)->level >= g->level && strcasecmp(bind, "verbose") != 0)
		return NULL;
	return g->value;
}

static void apply_hint(const struct cli_args *args, Mu__JobSpec *spec)
{
	const char *hint = hint_in_effect(args);

	if (!hint)
		return;
	spec->has_threads_per_core = spec->threads_per_core = 1;
	if (strcasecmp(hint, "memory_bound") == 0 && !spec->has_ntasks_per_socket)
		spec->has_ntasks_per_socket = spec->ntasks_per_socket = 1;
}

static int together(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec,
		    struct mu_err *err)
{
	int rc;

	if (cli_args_has(args, OPT_core_spec) && cli_args_has(args, OPT_thread_spec))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_OPTION_CONFLICT, "--core-spec and --thread-spec are mutually exclusive.");
	if (spec->has_begin_usec && spec->has_deadline_usec && spec->begin_usec >= spec->deadline_usec)
		return mu_fail(err, MU_EINVAL, "Incompatible begin and deadline time specification");
	if (spec->has_time_min_sec && spec->has_time_limit_sec && spec->time_limit_sec > 0 &&
	    spec->time_min_sec > spec->time_limit_sec)
		return mu_fail(err, MU_EINVAL, "Invalid --time-min specification: it is longer than --time");
	if (cli_args_written(args, OPT_ntasks_per_core) && cli_args_written(args, OPT_threads_per_core) &&
	    spec->threads_per_core && spec->ntasks_per_core > spec->threads_per_core)
		return mu_fail(err, MU_EINVAL, "--ntasks-per-core (%u) can not be bigger than --threads-per-core (%u)",
			       spec->ntasks_per_core, spec->threads_per_core);
	rc = one_memory(args, spec, err);
	apply_hint(args, spec);
	if (!rc)
		rc = merge_gres(args, arena, spec, err);
	if (!rc)
		rc = per_task(args, arena, spec, err);
	uint64_t task_gpus = mu_gpu_count(spec->gres_task, spec->n_gres_task);

	if (task_gpus) /* --tres-per-task binds tasks too. */
		mu_spec_hint_set(spec, "gpus-per-task", mu_arena_printf(arena, "%" PRIu64, task_gpus), arena);
	return rc ? rc : cli_spec_gpus(args, arena, spec, err);
}

/* Options that are stored as text and parsed where they act. */
static int check_syntax(const struct cli_given *g, struct mu_err *err)
{
	struct mu_distribution distribution;
	struct mu_login login;

	switch (g->option->id) {
	case OPT_distribution:
		return mu_distribution_parse(g->value, &distribution, err);
	case OPT_get_user_env:
		return mu_login_parse(g->value ? g->value : "", &login, err);
	case OPT_propagate:
		return g->value ? cli_environment_check_limits(g->value, err) : 0;
	case OPT_hint:
		return set_hint_kind(g, err);
	default:
		return 0;
	}
}

const char *cli_propagate(const struct cli_args *args)
{
	const struct cli_given *g = cli_args_last(args, OPT_propagate);

	return g ? g->value ? g->value : "" : NULL;
}

enum { CLI_PATH_MAX = 4095 }; /* what the kernel takes as one path */

/* What no path or name list may be, whatever the option. */
static int check_text(const struct cli_given *g, struct mu_err *err)
{
	if (g->option->kind == MU_KIND_PATH && g->value && strlen(g->value) > CLI_PATH_MAX)
		return mu_fail(err, MU_EPATH, "--%s: %s (%zu bytes, at most %d)", g->option->name,
			       mu_strerror(MU_EPATH), strlen(g->value), CLI_PATH_MAX);
	if (g->option->kind == MU_KIND_HOSTS && g->value && strchr(g->value, '{') && !strchr(g->value, '/'))
		return mu_fail(err, MU_EINVAL,
			       "--%s=%s: host list functions are not supported; name the nodes, or use --constraint",
			       g->option->name, g->value);
	if (g->option->kind == MU_KIND_WORDS && g->value && !*g->value)
		return mu_fail(err, MU_EINVAL, "--%s has an empty value; give a value or omit it",
			       g->option->name);
	return 0;
}

/* A list of nodes with a slash in it is a file that has the list. */
static int hosts_of_file(const struct cli_given *g, struct mu_arena *arena, Mu__JobSpec *spec,
			 struct mu_err *err)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};
	char **names;
	size_t count;
	int rc = cli_host_file(g->value, arena, &names, &count, err);

	if (rc || !count)
		return rc;
	mu_hostlist_fold((const char *const *)names, count, &list);
	return cli_field_set(&spec->base, g->option, mu_arena_strdup(arena, (char *)list.data), arena, err);
}

int cli_spec_make(const struct cli_args *args, struct mu_arena *arena, Mu__JobSpec *spec, struct mu_err *err)
{
	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *g = &args->given[i];
		const char *value = g->value ? g->value : "";
		int rc = check_text(g, err);

		if (rc)
			return rc;
		if (check_syntax(g, err))
			return cli_bad_value(g, err);
		if (g->option->kind == MU_KIND_OWN)
			rc = set_own(g, arena, spec, err);
		else if (g->option->kind == MU_KIND_HOSTS && strchr(value, '/'))
			rc = hosts_of_file(g, arena, spec, err);
		else if (g->option->kind != MU_KIND_HINT)
			rc = cli_field_set(&spec->base, g->option, value, arena, err);
		if (rc)
			return cli_bad_value(g, err);
		if (g->option->kind == MU_KIND_HINT || g->option->also_hint)
			mu_spec_hint_set(spec, g->option->name, mu_arena_strdup(arena, value), arena);
	}
	spec->spank_env = args->plugins.env;
	for (spec->n_spank_env = 0; spec->spank_env && spec->spank_env[spec->n_spank_env];)
		spec->n_spank_env++;
	return mu_depends_rewrite(&spec->dependency, arena, err) ? err->code : together(args, arena, spec, err);
}

static bool is_arbitrary(const struct cli_args *args)
{
	const char *how = cli_args_value(args, OPT_distribution);

	return how && strncasecmp(how, "arbitrary", 9) == 0;
}

const char *cli_spec_by_file(const struct cli_args *args, bool alone)
{
	const char *path = getenv("SLURM_HOSTFILE");
	bool asked = is_arbitrary(args);

	if (!path || !*path || (!asked && (!alone || cli_args_has(args, OPT_nodelist))))
		return NULL;
	return path;
}

int cli_spec_hosts(const struct cli_args *args, bool alone, struct mu_arena *arena, Mu__JobSpec *spec,
		   struct mu_err *err)
{
	struct mu_buf folded MU_CLEANUP(mu_buf_free) = {0};
	const char *path = cli_spec_by_file(args, alone);
	char **names;
	size_t count;
	uint32_t nodes = 0;
	int rc;

	/* An arbitrary distribution has a task for each name in --nodelist. The controller reports a bad list. */
	if (spec->nodes_required && is_arbitrary(args) && !spec->has_ntasks && !spec->ntasks_per_node &&
	    !mu_hostlist_expand(spec->nodes_required, 65536, arena, &names, &count, NULL) &&
	    count > spec->nodes_min) {
		spec->has_ntasks = 1;
		spec->ntasks = (uint32_t)count;
	}
	if (!path || spec->nodes_required)
		return 0;
	rc = cli_host_file(path, arena, &names, &count, err);
	if (rc)
		return rc;
	if (!count)
		return mu_fail(err, MU_EINVAL, "%s contains no host names", path);
	if (!spec->has_ntasks) {
		spec->has_ntasks = 1;
		spec->ntasks = (uint32_t)count;
	}
	if (count < spec->ntasks)
		return mu_fail(err, MU_EINVAL, "Too few NodeNames in Slurm Hostfile: %s has %zu for %u tasks", path,
			       count, spec->ntasks);
	count = spec->ntasks;
	/* The repeats tell the scheduler how many tasks each node has. */
	mu_hostlist_fold((const char *const *)names, count, &folded);
	if (!cli_spec_by_file(args, false)) {
		spec->distribution = (char *)"arbitrary";
		mu_spec_hint_set(spec, "distribution", spec->distribution, arena);
	}
	qsort(names, count, sizeof *names, mu_compare_texts);
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || strcmp(names[nodes - 1], names[i]) != 0)
			names[nodes++] = names[i];
	}
	if (count > (uint64_t)nodes * spec->ntasks_per_node) /* The file overrides a lower --ntasks-per-node. */
		cli_spec_drop_ntasks_per_node(NULL, spec);
	if (folded.len > TEXT_MAX_BYTES) { /* Without the repeats, the tasks are divided as usual. */
		folded.len = 0;
		mu_hostlist_fold((const char *const *)names, nodes, &folded);
	}
	spec->nodes_required = mu_arena_strdup(arena, (char *)folded.data);
	if (!spec->has_nodes_min) {
		spec->has_nodes_min = spec->has_nodes_max = 1;
		spec->nodes_min = spec->nodes_max = nodes;
	}
	return 0;
}

void cli_spec_fit_nodes(const struct cli *c, Mu__JobSpec *spec)
{
	if (!spec->has_ntasks || !spec->has_nodes_min || !spec->ntasks || spec->ntasks >= spec->nodes_min)
		return;
	if (!c->quiet || c->command != MU_SBATCH)
		cli_warning(c, "can't run %u processes on %u nodes, setting nnodes to %u", spec->ntasks,
		spec->nodes_min, spec->ntasks);
	spec->nodes_min = spec->nodes_max = spec->ntasks;
	spec->node_counts = NULL;
}

void cli_spec_drop_ntasks_per_node(const struct cli *c, Mu__JobSpec *spec)
{
	if (c)
		cli_warning(c,
			"can't honor --ntasks-per-node set to %u which doesn't match the requested tasks %u "
			"with the maximum number of requested nodes %u. Ignoring --ntasks-per-node.",
			spec->ntasks_per_node, spec->ntasks, spec->nodes_min);
	spec->has_ntasks_per_node = spec->ntasks_per_node = 0;
}

/* The nodes for which cli_spec_count_threads counts; 0 if their number is open. */
static uint32_t fixed_nodes(const struct cli_args *args, const Mu__JobSpec *spec)
{
	if (spec->has_nodes_min)
		return spec->nodes_min == spec->nodes_max ? spec->nodes_min : 0;
	if (spec->nodes_required)
		return mu_spec_named_nodes(spec);
	return cli_args_has(args, OPT_extra_node_info) ? 1 : 0;
}

void cli_spec_count_threads(unsigned command, const struct cli_args *args, Mu__JobSpec *spec)
{
	bool has_any = spec->sockets_per_node || spec->cores_per_socket || spec->threads_per_core;
	bool has_all = spec->sockets_per_node && spec->cores_per_socket && spec->threads_per_core;
	bool is_hinted = hint_in_effect(args) != NULL;
	uint64_t tasks = fixed_nodes(args, spec);

	if (!tasks || !has_any || mu_spec_counts_tasks(spec) || (command == MU_SRUN && (!has_all || is_hinted)))
		return;
	if (spec->n_gres_task && spec->n_gres) /* The GPUs of a node and of a task give the count. */
		return;
	if (!is_hinted)
		tasks *= (uint64_t)MU_MAX(spec->sockets_per_node, 1) * MU_MAX(spec->cores_per_socket, 1) *
			 MU_MAX(spec->threads_per_core, 1);
	spec->has_ntasks = 1;
	spec->ntasks = (uint32_t)MU_MIN(tasks, INT_MAX);
}

/* Only an arbitrary distribution gives a meaning to the order and the repeats in --nodelist. */
static void remove_repeated_nodes(struct mu_arena *arena, Mu__JobSpec *spec)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	char **names;
	size_t count, kept = 0;

	if (!spec->nodes_required || (spec->distribution && strncasecmp(spec->distribution, "arbitrary", 9) == 0) ||
	    mu_hostlist_expand(spec->nodes_required, 65536, arena, &names, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++) {
		if (mu_map_get_str(&seen, names[i]))
			continue;
		mu_map_put_str(&seen, names[i], spec);
		names[kept++] = names[i];
	}
	if (kept == count)
		return;
	mu_hostlist_fold((const char *const *)names, kept, &folded);
	spec->nodes_required = mu_arena_strdup(arena, (char *)folded.data);
}

/* As in Slurm, "none" is no file of that name. */
static void replace_none(ProtobufCBinaryData *name)
{
	if (name->len == strlen("none") && strncasecmp((char *)name->data, "none", name->len) == 0)
		*name = mu_bytes_of("/dev/null");
}

int cli_spec_job(struct cli *c, const struct cli_args *args, Mu__JobSpec *spec, struct mu_err *err)
{
	char **names;
	size_t count = 0;

	if (is_arbitrary(args) && !spec->nodes_required)
		return mu_fail(err, MU_EINVAL,
			       "--distribution=arbitrary needs SLURM_HOSTFILE or --nodelist with a host for each task");
	remove_repeated_nodes(&c->arena, spec);
	if (c->command == MU_SBATCH) {
		replace_none(&spec->std_in);
		replace_none(&spec->std_out);
		replace_none(&spec->std_err);
	}
	if (cli_args_written(args, OPT_ntasks) && (!spec->has_nodes_min || spec->nodes_max > spec->ntasks) &&
	    spec->nodes_required && !mu_hostlist_expand(spec->nodes_required, 65536, &c->arena, &names, &count, NULL) &&
	    count > spec->ntasks) {
		spec->has_nodes_min = spec->has_nodes_max = 1;
		spec->nodes_min = spec->nodes_max = (uint32_t)count;
	}
	/* The environment describes the job around, not the one that is wanted now. */
	if (cli_args_written(args, OPT_ntasks) && (cli_args_written(args, OPT_nodes) || count))
		cli_spec_fit_nodes(c, spec);
	if (c->command == MU_SRUN && spec->ntasks_per_node && spec->nodes_max &&
	    spec->ntasks > (uint64_t)spec->nodes_max * spec->ntasks_per_node)
		cli_spec_drop_ntasks_per_node(c, spec);
	cli_spec_count_threads(c->command, args, spec);
	return cli_spec_job_gpus(c, spec, err);
}

int cli_spec_check(const Mu__JobSpec *spec, struct mu_err *err)
{
	MU_FIELD_EACH(f, &spec->base) {
		size_t most = strcmp(f->name, "name") == 0 ? NAME_MAX_BYTES : TEXT_MAX_BYTES;

		if (f->type != PROTOBUF_C_TYPE_STRING || f->label == PROTOBUF_C_LABEL_REPEATED)
			continue;
		if (mu_field_count(&spec->base, f) && strlen(mu_field_pointer(&spec->base, f, 0)) > most)
			return mu_fail(err, MU_EPATH, "%s", mu_strerror(MU_EPATH));
	}
	for (size_t i = 0; i < spec->n_partition; i++) {
		if (!mu_pb_is_text(spec->partition[i]))
			return mu_fail(err, MU_EPARTITION, "%s", mu_strerror(MU_EPARTITION));
	}
	const char *invalid = mu_pb_invalid_text(&spec->base);
	return invalid ? mu_fail(err, MU_EINVAL, "The job's %s is not valid UTF-8", invalid) : 0;
}

static int compare_names(const void *a, const void *b)
{
	const struct cli_given *const *x = a, *const *y = b;

	return strcmp((*x)->option->name, (*y)->option->name);
}

void cli_spec_dump(const struct cli *c, const struct cli_args *args)
{
	const struct cli_given **list = c->quiet ? NULL : calloc(args->count + 1, sizeof *list);
	size_t count = 0;

	for (size_t i = 0; list && i < args->count; i++) {
		if (cli_args_last(args, args->given[i].option->id) == &args->given[i])
			list[count++] = &args->given[i];
	}
	if (!list)
		return;
	qsort(list, count, sizeof *list, compare_names);
	cli_say(c, "defined options");
	cli_say(c, "-------------------- --------------------");
	for (size_t i = 0; i < count; i++) {
		const struct mu_option *o = list[i]->option;
		char text[32];
		int64_t sec;

		if (o->id == OPT_verbose)
			cli_say(c, "%-20s: %u", o->name, c->verbose);
		else if (o->kind == MU_KIND_SPAN && !mu_span_parse(list[i]->value, &sec, NULL)) {
			mu_span_print(sec, 0, text);
			cli_say(c, "%-20s: %s", o->name, text);
		} else
			cli_say(c, "%-20s: %s", o->name, list[i]->value ? list[i]->value : "set");
	}
	cli_say(c, "-------------------- --------------------");
	cli_say(c, "end of defined options");
	free(list);
}
