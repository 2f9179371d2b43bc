/* cli/format/job_request.c: see job_request.h. */
#include "cli/format/job_request.h"
#include "proto/value/bare_gres.h"
#include "proto/value/spec_hints.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

static void put_gres_name(const Mu__GresAsk *gres, size_t from, struct mu_buf *out)
{
	mu_buf_printf(out, "%sgres/%s", out->len > from ? "," : "", gres->name ? gres->name : "");
	if (gres->type && *gres->type)
		mu_buf_printf(out, ":%s", gres->type);
}

static void put_gres(const Mu__GresAsk *gres, char separator, size_t from, struct mu_buf *out)
{
	put_gres_name(gres, from, out);
	mu_buf_printf(out, "%c%" PRIu64, separator, gres->count);
}

void cli_put_tres_per_job(const Mu__JobSpec *spec, struct mu_buf *out)
{
	size_t from = out->len;

	for (size_t i = 0; i < spec->n_gres_job; i++)
		put_gres(spec->gres_job[i], ':', from, out);
	for (size_t i = 0; i < spec->n_gres_total; i++)
		put_gres(spec->gres_total[i], ':', from, out);
}

void cli_put_tres_per_node(const Mu__JobSpec *spec, struct mu_buf *out)
{
	/* GPUs per socket are stored as the number per node that follows from them. */
	bool per_socket = mu_spec_hint(spec, "gpus-per-socket") != NULL;
	size_t from = out->len;

	for (size_t i = 0; i < spec->n_gres; i++) {
		const Mu__GresAsk *gres = spec->gres[i];

		if (per_socket && gres->name && strcmp(gres->name, "gpu") == 0)
			continue;
		if (mu_gres_is_bare(spec, gres))
			put_gres_name(gres, from, out);
		else
			put_gres(gres, ':', from, out);
	}
}

static void put_hint(const Mu__JobSpec *spec, const char *name, const char *prefix, struct mu_buf *out)
{
	const char *value = mu_spec_hint(spec, name);

	if (value)
		mu_buf_printf(out, "%s%s", prefix, value);
}

void cli_put_tres_per_socket(const Mu__JobSpec *spec, struct mu_buf *out)
{
	put_hint(spec, "gpus-per-socket", "gres/gpu:", out);
}

void cli_put_tres_per_task(const Mu__JobSpec *spec, struct mu_buf *out)
{
	size_t from = out->len;

	if (spec->cpus_per_task)
		mu_buf_printf(out, "cpu=%u", spec->cpus_per_task);
	for (size_t i = 0; i < spec->n_gres_task; i++)
		put_gres(spec->gres_task[i], '=', from, out);
}

void cli_put_tres_bind(const Mu__JobSpec *spec, struct mu_buf *out)
{
	if (mu_spec_hint(spec, "tres-bind"))
		put_hint(spec, "tres-bind", "", out);
	else if (mu_spec_hint(spec, "gpu-bind"))
		put_hint(spec, "gpu-bind", "gres/gpu:", out);
	else if (spec->n_gres_task)
		mu_buf_printf(out, "gres/%s:per_task:%" PRIu64, spec->gres_task[0]->name,
			      spec->gres_task[0]->count);
}

void cli_put_tres_freq(const Mu__JobSpec *spec, struct mu_buf *out)
{
	put_hint(spec, "gpu-freq", "gpu:", out);
}

/* Empties TEXT. Returns what it held, or NULL for nothing. */
static char *take(struct mu_buf *text, struct mu_arena *arena)
{
	enum { TEXT_MAX = 256 };
	int len = text->len < TEXT_MAX ? (int)text->len : TEXT_MAX;

	text->len = 0;
	return len ? mu_arena_printf(arena, "%.*s", len, (char *)text->data) : NULL;
}

Mu__StepRequest *cli_step_request_make(const Mu__JobSpec *spec, const char *host, uint32_t pid,
				       struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	Mu__StepRequest *r = mu_arena_alloc(arena, sizeof *r);

	mu__step_request__init(r);
	r->srun_host = mu_arena_strdup(arena, host);
	r->has_srun_pid = 1;
	r->srun_pid = pid;
	if (spec->cpus_per_task || spec->n_gres || spec->n_gres_job || spec->n_gres_task)
		mu_buf_printf(&text, "cpu:%" PRIu64,
			      (uint64_t)(spec->cpus_per_task ? spec->cpus_per_task : 1) *
				  (spec->ntasks ? spec->ntasks : 1));
	for (size_t i = 0; i < spec->n_gres_job; i++)
		put_gres(spec->gres_job[i], ':', 0, &text);
	r->tres_per_step = take(&text, arena);
	cli_put_tres_per_node(spec, &text);
	r->tres_per_node = take(&text, arena);
	cli_put_tres_per_socket(spec, &text);
	r->tres_per_socket = take(&text, arena);
	cli_put_tres_per_task(spec, &text);
	r->tres_per_task = take(&text, arena);
	cli_put_tres_bind(spec, &text);
	r->tres_bind = take(&text, arena);
	cli_put_tres_freq(spec, &text);
	r->tres_freq = take(&text, arena);
	put_hint(spec, "network", "", &text);
	r->network = take(&text, arena);
	put_hint(spec, "cpu-freq", "", &text);
	r->cpu_freq = take(&text, arena);
	mu_buf_str(&text, spec->container_id ? spec->container_id : "");
	r->container_id = take(&text, arena);
	if (spec->cpus_per_gpu)
		r->cpus_per_tres = mu_arena_printf(arena, "gres/gpu:%u", spec->cpus_per_gpu);
	if (spec->mem_gpu_mib)
		r->mem_per_tres = mu_arena_printf(arena, "gres/gpu:%" PRIu64, spec->mem_gpu_mib);
	return r;
}

/* Copies the LEN bytes at WORD, or the name that they stand for. Returns whether that is a governor. */
static bool spell(const char *word, size_t len, char ret[32])
{
	enum { FIRST_GOVERNOR = 4 };
	static const char *const names[] = {"Low",	    "Medium",	"High",	       "Highm1",
					    "Conservative", "OnDemand", "Performance", "PowerSave",
					    "SchedUtil",    "UserSpace"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
		if (strlen(names[i]) == len && strncasecmp(names[i], word, len) == 0) {
			snprintf(ret, 32, "%s", names[i]);
			return i >= FIRST_GOVERNOR;
		}
	}
	snprintf(ret, 32, "%.*s", (int)len, word);
	return false;
}

struct cli_cpu_freq cli_cpu_freq_parse(const char *text)
{
	struct cli_cpu_freq freq = {0};

	if (!text)
		return freq;
	const char *colon = strchrnul(text, ':'), *dash = memchr(text, '-', (size_t)(colon - text));
	const char *max = dash ? dash + 1 : text;

	if (dash)
		spell(text, (size_t)(dash - text), freq.min);
	if (spell(max, (size_t)(colon - max), freq.max)) {
		memcpy(freq.governor, freq.max, sizeof freq.governor);
		freq.max[0] = 0;
	}
	if (*colon)
		spell(colon + 1, strlen(colon + 1), freq.governor);
	else if (!dash && *freq.max) /* Only this governor holds one frequency. */
		snprintf(freq.governor, sizeof freq.governor, "UserSpace");
	return freq;
}

int64_t cli_cpu_governor_number(const char *text)
{
	static const struct {
		const char *name;
		int64_t number;
	} governors[] = {{"Conservative", 0x88000000}, {"OnDemand", 0x84000000},  {"Performance", 0x82000000},
			 {"PowerSave", 0x81000000},    {"UserSpace", 0x80800000}, {"SchedUtil", 0x80400000}};
	struct cli_cpu_freq freq = cli_cpu_freq_parse(text);

	for (size_t i = 0; i < sizeof governors / sizeof *governors; i++)
		if (strcasecmp(freq.governor, governors[i].name) == 0)
			return governors[i].number;
	return 0;
}

void cli_put_cpu_freq(const char *text, struct mu_buf *out)
{
	struct cli_cpu_freq freq = cli_cpu_freq_parse(text);
	const char *const parts[][2] = {
	    {"CPU_min_freq", freq.min}, {"CPU_max_freq", freq.max}, {"Governor", freq.governor}};
	size_t from = out->len;

	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		if (*parts[i][1])
			mu_buf_printf(out, "%s%s=%s", out->len > from ? " " : "", parts[i][0], parts[i][1]);
}
