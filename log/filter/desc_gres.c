/* log/filter/desc_gres.c: see desc_gres.h. */
#include "log/filter/desc_gres.h"

#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#include "proto/value/bare_gres.h"
#include "proto/value/loose_list.h"
#include "proto/value/spec_hints.h"
#include "proto/value/units.h"

/* The hint from which a job's environment repeats each field's option. */
static const char *const hints[] = {
    [GRES_PER_NODE] = "gpus-per-node",	   [GRES_PER_JOB] = "gpus",	 [GRES_PER_TASK] = "gpus-per-task",
    [GRES_PER_SOCKET] = "gpus-per-socket", [GRES_CPUS] = "cpus-per-gpu", [GRES_MEMORY] = "mem-per-gpu"};

struct gres_list {
	Mu__GresAsk **item;
	size_t count;
};

static bool is_gpu(const Mu__GresAsk *gres)
{
	return gres->name && strcmp(gres->name, "gpu") == 0;
}

/* "a100:2" or "2". */
static const char *amount_text(const Mu__GresAsk *gres, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "%s%s%" PRIu64, gres->type ? gres->type : "", gres->type ? ":" : "",
			       gres->count);
}

static const char *list_text(struct gres_list list, struct mu_arena *arena)
{
	const char *text = NULL;

	for (size_t i = 0; i < list.count; i++)
		text = mu_arena_printf(arena, "%s%sgres/%s:%s", text ? text : "", text ? "," : "",
				       list.item[i]->name ? list.item[i]->name : "",
				       amount_text(list.item[i], arena));
	return text;
}

static const char *per_job_text(const Mu__JobSpec *spec, struct mu_arena *arena)
{
	const char *gpus = list_text((struct gres_list){spec->gres_job, spec->n_gres_job}, arena);
	const char *others = list_text((struct gres_list){spec->gres_total, spec->n_gres_total}, arena);

	if (gpus && others)
		return mu_arena_printf(arena, "%s,%s", gpus, others);
	return gpus ? gpus : others;
}

/* "cpu=2,gres/gpu:a100=1" */
static const char *per_task_text(const Mu__JobSpec *spec, struct mu_arena *arena)
{
	char *text = spec->cpus_per_task ? mu_arena_printf(arena, "cpu=%u", spec->cpus_per_task) : NULL;

	for (size_t i = 0; i < spec->n_gres_task; i++) {
		text = mu_arena_printf(arena, "%s%s%s", text ? text : "", text ? "," : "",
				       list_text((struct gres_list){&spec->gres_task[i], 1}, arena));
		*strrchr(text, ':') = '=';
	}
	return text;
}

/* The list without its GPUs, with room for one more item. */
static struct gres_list without_gpus(struct gres_list list, struct mu_arena *arena)
{
	struct gres_list rest = {mu_arena_alloc(arena, (list.count + 1) * sizeof(void *)), 0};

	for (size_t i = 0; i < list.count; i++)
		if (!is_gpu(list.item[i]))
			rest.item[rest.count++] = list.item[i];
	return rest;
}

static const char *per_node_text(const Mu__JobSpec *spec, struct gres_list list, struct mu_arena *arena)
{
	char *text = NULL;

	for (size_t i = 0; i < list.count; i++) {
		const char *item = list_text((struct gres_list){&list.item[i], 1}, arena);

		text = text ? mu_arena_printf(arena, "%s,%s", text, item) : mu_arena_strdup(arena, item);
		if (mu_gres_is_bare(spec, list.item[i]))
			*strrchr(text, ':') = '\0';
	}
	return text;
}

static const char *per_gpu_text(uint64_t amount, struct mu_arena *arena)
{
	return amount ? mu_arena_printf(arena, "gres/gpu:%" PRIu64, amount) : NULL;
}

/* A job stores GPUs per socket as the number per node that follows from them. */
const char *gres_field_get(const Mu__JobSpec *spec, enum gres_field field, struct mu_arena *arena)
{
	const char *per_socket = mu_spec_hint(spec, hints[GRES_PER_SOCKET]);
	struct gres_list per_node = {spec->gres, spec->n_gres};

	switch (field) {
	case GRES_PER_NODE:
		return per_node_text(spec, per_socket ? without_gpus(per_node, arena) : per_node, arena);
	case GRES_PER_JOB:
		return per_job_text(spec, arena);
	case GRES_PER_TASK:
		return per_task_text(spec, arena);
	case GRES_PER_SOCKET:
		return per_socket ? mu_arena_printf(arena, "gres/gpu:%s", per_socket) : NULL;
	case GRES_CPUS:
		return per_gpu_text(spec->cpus_per_gpu, arena);
	case GRES_MEMORY:
		return per_gpu_text(spec->mem_gpu_mib, arena);
	}
	return NULL;
}

static int parse_list(const char *text, struct mu_arena *arena, struct gres_list *ret)
{
	char *rest = mu_arena_strdup(arena, text);
	const char *plain = "";

	for (char *word; (word = strsep(&rest, ","));) {
		char *equals = strchr(word, '=');

		if (equals)
			*equals = ':';
		if (strncmp(word, "gres/", 5) == 0 || strncmp(word, "gres:", 5) == 0)
			word += 5;
		if (*word)
			plain = mu_arena_printf(arena, "%s%s%s", plain, *plain ? "," : "", word);
	}
	return *plain ? mu_gres_parse(mu_numbers_trim(plain, arena), arena, &ret->item, &ret->count, NULL)
		      : 0;
}

static void set_per_node(Mu__JobSpec *spec, struct gres_list list)
{
	spec->gres = list.item;
	spec->n_gres = list.count;
}

static void set_per_task(Mu__JobSpec *spec, struct gres_list list)
{
	spec->gres_task = list.item;
	spec->n_gres_task = 0;
	for (size_t i = 0; i < list.count; i++) {
		if (strcmp(list.item[i]->name, "cpu") != 0) {
			spec->gres_task[spec->n_gres_task++] = list.item[i];
			continue;
		}
		spec->has_cpus_per_task = true;
		spec->cpus_per_task =
		    list.item[i]->count < UINT32_MAX ? (uint32_t)list.item[i]->count : UINT32_MAX;
	}
}

static void set_per_socket(Mu__JobSpec *spec, const Mu__GresAsk *gpus, struct mu_arena *arena)
{
	struct gres_list list = without_gpus((struct gres_list){spec->gres, spec->n_gres}, arena);

	if (gpus) {
		list.item[list.count] = mu_arena_dup(arena, gpus, sizeof *gpus);
		list.item[list.count++]->count *= spec->sockets_per_node ? spec->sockets_per_node : 1;
	}
	set_per_node(spec, list);
}

int gres_field_set(Mu__JobSpec *spec, enum gres_field field, const char *text, struct mu_arena *arena,
		   struct mu_err *err)
{
	struct gres_list list = {0}, per_socket = {0};
	const Mu__GresAsk *gpus = NULL;

	if (parse_list(text, arena, &list))
		return mu_fail(err, MU_EINVAL, "expected a list such as gres/gpu:a100:2");
	for (size_t i = 0; i < list.count && !gpus; i++)
		gpus = is_gpu(list.item[i]) ? list.item[i] : NULL;
	if (field >= GRES_PER_SOCKET && list.count != (gpus != NULL))
		return mu_fail(err, MU_EINVAL, "expected gres/gpu:COUNT");
	switch (field) {
	case GRES_PER_NODE:
		set_per_node(spec, list);
		mu_bare_gres_note(spec, NULL, arena);
		if (gpus)
			mu_spec_hint_set(spec, hints[GRES_PER_SOCKET], NULL, arena);
		else if (!parse_list(gres_field_get(spec, GRES_PER_SOCKET, arena), arena, &per_socket) &&
			 per_socket.count)
			set_per_socket(spec, per_socket.item[0], arena);
		break;
	case GRES_PER_JOB:
		spec->gres_job = list.item;
		spec->n_gres_job = list.count;
		spec->n_gres_total = 0;
		break;
	case GRES_PER_TASK:
		set_per_task(spec, list);
		mu_spec_hint_set(spec, "tres-per-task", NULL, arena);
		break;
	case GRES_PER_SOCKET:
		set_per_socket(spec, gpus, arena);
		break;
	case GRES_CPUS:
		spec->has_cpus_per_gpu_added = spec->cpus_per_gpu_added = gpus && !spec->cpus_per_gpu;
		spec->has_cpus_per_gpu = gpus != NULL;
		spec->cpus_per_gpu = !gpus			? 0
				     : gpus->count < UINT32_MAX ? (uint32_t)gpus->count
								: UINT32_MAX;
		break;
	case GRES_MEMORY:
		spec->has_mem_gpu_mib = gpus != NULL;
		spec->mem_gpu_mib = gpus ? gpus->count : 0;
		break;
	}
	bool repeated = gpus && (field != GRES_PER_NODE || mu_spec_hint(spec, hints[field]));
	mu_spec_hint_set(spec, hints[field], repeated ? amount_text(gpus, arena) : NULL, arena);
	return 0;
}
