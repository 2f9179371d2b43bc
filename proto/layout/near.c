/* proto/layout/near.c: memory nodes and GPUs for tasks. See near.h. */
#include "proto/layout/near.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/value/units.h"

/* Steps over the word WORD of LEN bytes, and the comma behind it, at *P. */
static bool skip(const char **p, const char *word)
{
	size_t len = strcspn(*p, ",");
	if (len != strlen(word) || strncasecmp(*p, word, len) != 0)
		return false;
	*p += len + ((*p)[len] == ',');
	return true;
}

static bool take_list(const char *p, const char *map, const char *mask, struct mu_arena *arena,
		      struct mu_near *out)
{
	size_t len = strcspn(p, ":=");
	bool is_map = len == strlen(map) && strncasecmp(p, map, len) == 0;
	if (!p[len] || (!is_map && (len != strlen(mask) || strncasecmp(p, mask, len) != 0)))
		return false;
	out->kind = is_map ? MU_NEAR_MAP : MU_NEAR_MASK;
	return mu_bind_list_parse(p + len + 1, !is_map, arena, &out->list);
}

static int finish(bool good, struct mu_near *out, struct mu_near *ret, const char *text, const char *forms,
		  struct mu_err *err)
{
	if (!good) {
		mu_bind_free(&out->list);
		return mu_fail(err, MU_EINVAL, "\"%.80s\" is not a valid %s", text, forms);
	}
	*ret = *out;
	return 0;
}

int mu_mem_bind_parse(const char *text, struct mu_arena *arena, struct mu_near *ret, struct mu_err *err)
{
	struct mu_near out = {0};
	const char *p = text;
	bool good = *p;
	for (bool more = good; more && *p;) {
		bool loud = skip(&p, "verbose") || skip(&p, "v"),
		     calm = !loud && (skip(&p, "quiet") || skip(&p, "q")),
		     prefer = !loud && !calm && (skip(&p, "prefer") || skip(&p, "p"));
		bool sort = skip(&p, "sort"), nosort = skip(&p, "nosort");
		more = loud || calm || prefer || sort || nosort;
		out.sort = (out.sort || sort) && !nosort;
		out.verbose = loud || (out.verbose && !calm);
		out.prefer = out.prefer || prefer;
	}
	if (!*p || skip(&p, "none") || skip(&p, "no"))
		out.kind = MU_NEAR_NONE;
	else if (skip(&p, "local"))
		out.kind = MU_NEAR_LOCAL;
	else if (skip(&p, "rank"))
		out.kind = MU_NEAR_RANK;
	else if (take_list(p, "map_mem", "mask_mem", arena, &out))
		p = "";
	return finish(good && !*p, &out, ret, text,
		      "memory binding; use [verbose,|prefer,] followed by none, local, rank, "
		      "map_mem:NODE,... or mask_mem:MASK,...",
		      err);
}

static bool take_number(const char *p, const char *word, uint32_t *ret)
{
	size_t len = strlen(word);
	int64_t n = 0;
	if (strncasecmp(p, word, len) != 0 || mu_number_parse("", p + len, 1, MU_NEAR_GPUS, &n, NULL))
		return false;
	*ret = (uint32_t)n;
	return true;
}

bool mu_gpu_bind_is_for_shares(const char *text)
{
	return strncasecmp(text, "gres/shard:", 11) == 0 || strncasecmp(text, "gres/mps:", 9) == 0;
}

int mu_gpu_bind_parse(const char *text, struct mu_arena *arena, struct mu_near *ret, struct mu_err *err)
{
	struct mu_near out = {0};
	const char *p = text;
	bool good = true;
	if (strncasecmp(p, "gres/gpu:", 9) == 0)
		p += 9;
	if (mu_gpu_bind_is_for_shares(text))
		p = strchr(text, ':') + 1;
	while (skip(&p, "verbose") || skip(&p, "v"))
		out.verbose = true;
	if (mu_gpu_bind_is_for_shares(text) && strcasecmp(p, "none") != 0 && strncasecmp(p, "per_task:", 9) != 0)
		return mu_fail(err, MU_EINVAL, "--tres-bind=%.80s: shard and mps take none or per_task:COUNT", text);
	if (strcasecmp(p, "none") == 0)
		out.kind = MU_NEAR_NONE;
	else if (strcasecmp(p, "closest") == 0)
		out.kind = MU_NEAR_CLOSEST;
	else if (take_number(p, "single:", &out.each))
		out.kind = MU_NEAR_SINGLE;
	else if (take_number(p, "per_task:", &out.each))
		out.kind = MU_NEAR_PER_TASK;
	else if (*p || !out.verbose)
		good = take_list(p, "map_gpu", "mask_gpu", arena, &out) ||
		       take_list(p, "map", "mask", arena, &out);
	return finish(good, &out, ret, text,
		      "GPU binding; use [verbose,] followed by none, closest, single:TASKS, per_task:GPUS, "
		      "map_gpu:GPU,... or mask_gpu:MASK,...",
		      err);
}

/* The sum of a list of "[TYPE:]COUNT", which may be NULL. */
static unsigned long total_gpus(const char *list, struct mu_arena *arena)
{
	unsigned long total = 0;
	for (char *rest = list ? mu_arena_strdup(arena, list) : NULL; rest;) {
		const char *item = strsep(&rest, ","), *colon = strrchr(item, ':');
		total += strtoul(colon ? colon + 1 : item, NULL, 10);
	}
	return total;
}

const char *mu_tres_bind_of(const struct mu_gpu_options *o, struct mu_arena *arena)
{
	const char *bind = o->gpu_bind && *o->gpu_bind ? o->gpu_bind : NULL, *verbose = bind ? "verbose," : "";
	unsigned long each = total_gpus(o->gpus_per_task, arena);

	if (bind && strcasecmp(bind, "verbose") != 0 && strcasecmp(bind, "v") != 0)
		return strncasecmp(bind, "gres/", 5) == 0 ? bind : mu_arena_printf(arena, "gres/gpu:%s", bind);
	if (o->tres_bind && *o->tres_bind)
		return o->tres_bind;
	if (o->accel_bind)
		return strpbrk(o->accel_bind, "vV") ? "gres/gpu:verbose,closest" : "gres/gpu:closest";
	if (o->ntasks_per_gpu && *o->ntasks_per_gpu)
		return mu_arena_printf(arena, "gres/gpu:%ssingle:%s", verbose, o->ntasks_per_gpu);
	if (each)
		return mu_arena_printf(arena, "gres/gpu:%sper_task:%lu", verbose, each);
	return bind ? "gres/gpu:verbose" : NULL;
}

uint64_t mu_near_mems(const struct mu_near *near, uint32_t k)
{
	uint32_t node = k;
	switch (near->kind) {
	case MU_NEAR_MASK:
		return near->list.mask[k % near->list.count].words
			   ? near->list.mask[k % near->list.count].word[0]
			   : 0;
	case MU_NEAR_MAP:
		node = near->list.map[k % near->list.count];
		break;
	case MU_NEAR_RANK:
		break;
	default:
		return 0;
	}
	return node < MU_NEAR_NODES ? 1ULL << node : 0;
}

/* EACH GPUs that nobody has, near ones first; when all are given out it begins again. */
static void give(const struct mu_near *near, uint32_t count, const bool *close, uint32_t *given,
		 struct mu_bits *ret)
{
	uint32_t left = 0, want = near->each;
	for (uint32_t i = 0; i < count; i++)
		left += !given[i];
	if (left == 0)
		memset(given, 0, count * sizeof *given);
	for (int pass = 0; pass < 2; pass++)
		for (uint32_t i = 0; i < count && want; i++)
			if (!given[i] && (pass || close[i])) {
				given[i] = 1;
				mu_bits_set(ret, i);
				want--;
			}
}

static void take_close(uint32_t count, const bool *close, struct mu_bits *ret)
{
	bool some = memchr(close, true, count) != NULL;
	for (uint32_t i = 0; i < count; i++)
		if (!some || close[i])
			mu_bits_set(ret, i);
}

/* The first GPU that has fewer than EACH tasks, a near one if possible. When all are full, they take turns. */
static void take_single(uint32_t each, uint32_t count, const bool *close, uint32_t *given, struct mu_bits *ret)
{
	uint32_t best = 0;
	for (uint32_t i = 1; i < count; i++) {
		uint32_t load = given[i] < each ? 0 : given[i], best_load = given[best] < each ? 0 : given[best];
		if (load < best_load || (!load && close[i] && !close[best]))
			best = i;
	}
	given[best]++;
	mu_bits_set(ret, best);
}

void mu_near_gpus(const struct mu_near *near, uint32_t k, uint32_t count, const bool *close, uint32_t *given,
		  struct mu_bits *ret)
{
	if (count == 0 || count > MU_NEAR_GPUS)
		return;
	if (near->kind == MU_NEAR_PER_TASK) {
		give(near, count, close, given, ret);
	} else if (near->kind == MU_NEAR_CLOSEST) {
		take_close(count, close, ret);
	} else if (near->kind == MU_NEAR_SINGLE) {
		take_single(near->each, count, close, given, ret);
	} else if (near->kind == MU_NEAR_MAP) {
		uint32_t gpu = near->list.map[k % near->list.count];
		if (gpu < count)
			mu_bits_set(ret, gpu);
	} else {
		const struct mu_bits *mask =
		    near->kind == MU_NEAR_MASK ? &near->list.mask[k % near->list.count] : NULL;
		for (uint32_t i = 0; i < count; i++)
			if (!mask || mu_bits_test(mask, i))
				mu_bits_set(ret, i);
	}
}
