/* See lsf_resources.h. */
#include "cli/wrappers/lsf_resources.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/client/message.h"
#include "cli/client/read_text.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

enum { CONF_MAX = 1 << 20, SUSPICIOUS_LIMIT_MIB = 256 };

/* The first letter of LSF_UNIT_FOR_LIMITS in lsf.conf, or 0. Workflow tools read the same file.
 * ERR may be NULL, or tells why the file was not read. */
static char configured_unit(struct mu_arena *arena, struct mu_err *err)
{
	const char *directory = getenv("LSF_ENVDIR"), *value;
	char *text, unit = 0;

	if (cli_read_text(mu_arena_printf(arena, "%s/lsf.conf", directory ? directory : "/etc"), CONF_MAX,
			  arena, &text, err))
		return 0;
	for (char *line; (line = strsep(&text, "\n"));)
		if ((value = wrapper_value_of(line + strspn(line, " \t"), "LSF_UNIT_FOR_LIMITS")))
			unit = (char)tolower((unsigned char)value[strspn(value, " \"")]);
	return unit;
}

static int read_size(struct wrapper_job *job, const char *text, char default_unit, int64_t *ret_mib,
		     struct mu_err *err)
{
	struct mu_err unread = {0};
	char unit = configured_unit(job->arena, &unread);

	if (unread.code == MU_ESYNTAX)
		cli_warning(job->cli, "%s", unread.text);
	if (unit && !strchr("kmgtp", unit))
		return mu_fail(err, MU_EINVAL,
			       "LSF_UNIT_FOR_LIMITS in lsf.conf must be KB, MB, GB, TB or PB");
	if (!unit)
		unit = default_unit;
	return wrapper_size_mib(text, unit, ret_mib, err);
}

int lsf_read_memory_limit(struct wrapper_job *job, struct lsf_resources *r, const char *text,
			  struct mu_err *err)
{
	r->limit_in_default_unit = !text[strspn(text, "0123456789.")] && !configured_unit(job->arena, NULL);
	return read_size(job, text, 'k', &r->limit_mib, err);
}

static int refuse(const char *section, const char *term, struct mu_err *err)
{
	return mu_fail(err, MU_EINVAL,
		       "%.40s[%.80s] is not supported; remove it, or use an #SBATCH line (see muster-lsf(1))",
		       section, term);
}

/* A lower bound for memory, disk or GPUs holds on any node that can give the job what it reserves. */
static int read_selection(struct wrapper_job *job, struct lsf_resources *r, char *term, struct mu_err *err)
{
	size_t len = strspn(term, NAME_CHARACTERS);
	bool is_bound =
	    strncmp(term, "mem>", 4) == 0 || strncmp(term, "tmp>", 4) == 0 || strncmp(term, "ngpus>", 6) == 0;

	if (is_bound && !term[len + strspn(term + len, ">=0123456789.KMGTB")])
		return 0;
	if (strcmp(term, "type==any") == 0)
		return 0;
	if (term[len])
		return refuse("select", term, err);
	wrapper_append(job->arena, &r->features, "&", term);
	return 0;
}

/* Takes /task, /host or /job off the end of TEXT. Returns whether it was /task. */
static bool cut_scope(char *text)
{
	char *slash = strchr(text, '/');

	if (!slash ||
	    (strcmp(slash, "/task") != 0 && strcmp(slash, "/host") != 0 && strcmp(slash, "/job") != 0))
		return false;
	*slash = 0;
	return slash[1] == 't';
}

static int read_usage(struct wrapper_job *job, struct lsf_resources *r, char *term, struct mu_err *err)
{
	char *value;

	if ((value = wrapper_value_of(term, "mem"))) {
		r->slot_mib = r->host_mib = 0;
		int64_t *mib = cut_scope(value) ? &r->slot_mib : &r->host_mib;

		return read_size(job, value, 'm', mib, err);
	}
	if ((value = wrapper_value_of(term, "tmp")))
		return read_size(job, value, 'm', &r->tmp_mib, err);
	if (!(value = wrapper_value_of(term, "ngpus_physical")))
		return refuse("rusage", term, err);
	r->gpus_per_slot = cut_scope(value);
	return wrapper_count("ngpus_physical", value, 0, &r->gpus, err);
}

static int read_span(struct wrapper_job *job, struct lsf_resources *r, char *term, struct mu_err *err)
{
	const char *value = wrapper_value_of(term, "ptile");

	r->slots_per_host = 0;
	r->one_host = strcmp(term, "hosts=1") == 0;
	if (value)
		return wrapper_count("ptile", value, 1, &r->slots_per_host, err);
	return r->one_host || strcmp(term, "hosts=-1") == 0 ? 0 : refuse("span", term, err);
}

static int read_affinity(struct wrapper_job *job, struct lsf_resources *r, char *term, struct mu_err *err)
{
	char *close = strchr(term, ')');

	if (strncmp(term, "core(", 5) != 0 || !close || close[1])
		return refuse("affinity", term, err);
	*close = 0;
	return wrapper_count("the number of cores", term + 5, 1, &r->cores_per_slot, err);
}

static int read_section(struct wrapper_job *job, struct lsf_resources *r, const char *name, char *terms,
			struct mu_err *err)
{
	static const struct {
		const char *name, *separators;
		int (*read)(struct wrapper_job *job, struct lsf_resources *r, char *term, struct mu_err *err);
	} sections[] = {{"select", "&", read_selection},
			{"rusage", ":,", read_usage},
			{"span", "", read_span},
			{"affinity", "", read_affinity}};

	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
		if (strcmp(name, sections[i].name) != 0)
			continue;
		for (char *term; (term = strsep(&terms, sections[i].separators));)
			if (*term && sections[i].read(job, r, term, err))
				return err->code;
		return 0;
	}
	return refuse(name, terms, err);
}

int lsf_read_requirement(struct wrapper_job *job, struct lsf_resources *r, char *text, struct mu_err *err)
{
	while (*(text += strspn(text, " \t"))) {
		char *open = strchr(text, '['), *close = open ? strchr(open, ']') : NULL;

		if (open && !close)
			return mu_fail(err, MU_EINVAL, "\"%.80s\" lacks a closing bracket", text);
		char *rest = close ? close + 1 : text + strlen(text), *kept = text;

		for (const char *p = text; p < rest; p++)
			if (!isblank((unsigned char)*p))
				*kept++ = *p;
		if (!open) { /* The keyword select may be left out. */
			*kept = 0;
			return read_section(job, r, "select", text, err);
		}
		kept[-1] = 0;
		const char *name = strsep(&text, "[");

		if (read_section(job, r, name, text, err))
			return err->code;
		text = rest;
	}
	return 0;
}

int lsf_read_gpus(struct lsf_resources *r, char *text, struct mu_err *err)
{
	/* A job always has its GPUs to itself, and their compute mode is not changed. */
	static const char *const without_effect[] = {"-",      "mode=shared",	 "mode=exclusive_process",
						     "mps=no", "j_exclusive=no", "j_exclusive=yes",
						     "aff=no"};
	char *value;

	r->gpus = 1;
	r->gpus_per_slot = false;
	r->gpu_model = NULL;
	for (char *term; (term = strsep(&text, ":"));) {
		bool known = false;

		for (size_t i = 0; i < sizeof without_effect / sizeof *without_effect; i++)
			known = known || strcmp(term, without_effect[i]) == 0;
		if ((value = wrapper_value_of(term, "num"))) {
			r->gpus_per_slot = cut_scope(value);
			if (wrapper_count("num", value, 0, &r->gpus, err))
				return err->code;
		} else if ((value = wrapper_value_of(term, "gmodel"))) {
			r->gpu_model = value;
		} else if (!known) {
			return mu_fail(
			    err, MU_EINVAL,
			    "\"%.80s\" is not supported; choose GPUs with num=COUNT and gmodel=TYPE", term);
		}
	}
	return 0;
}

static void add_nodes(struct wrapper_job *job, const struct lsf_resources *r)
{
	int64_t slots = MAX(r->slots, 1);

	if (r->slots)
		wrapper_add(job, "--ntasks=%" PRId64, r->slots);
	if (r->slots_per_host) {
		wrapper_add(job, "--nodes=%" PRId64, (slots + r->slots_per_host - 1) / r->slots_per_host);
		wrapper_add(job, "--ntasks-per-node=%" PRId64, MIN(r->slots_per_host, slots));
	} else if (r->one_host) {
		wrapper_add(job, "--nodes=1");
	} else if (r->hosts) {
		wrapper_add(job, "--nodes=1-%" PRId64, MIN(r->host_count, slots));
	}
	if (r->hosts)
		wrapper_add(job, "--nodelist=%s", r->hosts);
	if (r->cores_per_slot)
		wrapper_add(job, "--cpus-per-task=%" PRId64, r->cores_per_slot);
	if (r->features.text)
		wrapper_add(job, "--constraint=%s", r->features.text);
}

/* LSF reserves one amount and enforces another. Here they are the same, so the job gets the larger. */
static void add_memory(struct wrapper_job *job, const struct lsf_resources *r)
{
	int64_t cores = MAX(r->cores_per_slot, 1);

	if (r->slot_mib)
		wrapper_add(job, "--mem-per-cpu=%" PRId64 "M", (r->slot_mib + cores - 1) / cores);
	else if (r->host_mib || r->limit_mib)
		wrapper_add(job, "--mem=%" PRId64 "M", MAX(r->host_mib, r->limit_mib));
	if (r->limit_in_default_unit && !r->slot_mib && !r->host_mib && r->limit_mib < SUSPICIOUS_LIMIT_MIB)
		cli_warning(job->cli,
			    "-M counts in KB, so the job gets %" PRId64 " MB; add a unit, as in -M 4GB",
			    r->limit_mib);
}

void lsf_resources_finish(struct wrapper_job *job, const struct lsf_resources *r)
{
	const char *gpus =
	    wrapper_join(job->arena, r->gpu_model, ":", mu_arena_printf(job->arena, "%" PRId64, r->gpus));

	add_nodes(job, r);
	add_memory(job, r);
	if (r->tmp_mib)
		wrapper_add(job, "--tmp=%" PRId64 "M", r->tmp_mib);
	if (r->gpus && r->gpus_per_slot) {
		wrapper_add(job, "--ntasks=%" PRId64, MAX(r->slots, 1));
		wrapper_add(job, "--gpus-per-task=%s", gpus);
	} else if (r->gpus) {
		wrapper_add(job, "--gres=gpu:%s", gpus);
	}
}
