/* proto/config/conf_shares.c: see conf_shares.h. */
#include "proto/config/conf_shares.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/config/conf_impl.h"

enum { SHARES_MAX = 65536 }; /* of one name on one node */

struct gpu {
	const char *type, *file; /* either may be NULL */
	const char *share_type;
	uint32_t shares;
	bool assigned;
};

struct division {
	struct conf *c;
	const Mu__NodeConf *node;
	const char *name;
	uint64_t total; /* in Gres= */
	uint32_t gpu_count;
	struct gpu gpu[MU_SHARED_GPUS_MAX];
};

bool mu_gres_is_share(const char *name)
{
	return name && (!strcasecmp(name, "shard") || !strcasecmp(name, "mps"));
}

static bool same(const char *a, const char *b)
{
	return !strcmp(a ? a : "", b ? b : "");
}

/* Returns how many GPUs NODE has, or 0 if they are too many. */
static uint32_t list_gpus(const Mu__NodeConf *node, struct gpu *ret)
{
	uint32_t count = 0;
	for (size_t i = 0; i < node->n_gres; i++) {
		const Mu__GresConf *g = node->gres[i];
		if (!same(g->name, "gpu"))
			continue;
		if (g->count > MU_SHARED_GPUS_MAX - count)
			return 0;
		for (size_t k = 0; k < g->count; k++)
			ret[count++] =
			    (struct gpu){.type = g->type, .file = k < g->n_file ? g->file[k] : NULL};
	}
	return count;
}

/* ---- by Gres= ---- */

/* Spreads COUNT over the unassigned GPUs, of TYPE unless that is NULL. False if there is none. */
static bool spread(struct division *d, const char *type, uint32_t count, const char *share_type)
{
	uint32_t gpus = 0;
	for (uint32_t i = 0; i < d->gpu_count; i++)
		gpus += !d->gpu[i].assigned && (!type || same(type, d->gpu[i].type));
	for (uint32_t i = 0, left = gpus; i < d->gpu_count && left; i++) {
		struct gpu *g = &d->gpu[i];
		if (g->assigned || (type && !same(type, g->type)))
			continue;
		g->assigned = true;
		g->shares = mu_shares_take_even(&count, left--);
		g->share_type = share_type ? share_type : g->type;
	}
	return gpus > 0;
}

/* The count in Gres= of the type of entry AT; 0 if an earlier entry has that type. */
static uint32_t count_of_type(const struct division *d, size_t at)
{
	uint32_t sum = 0;
	for (size_t i = 0; i < d->node->n_gres; i++) {
		const Mu__GresConf *g = d->node->gres[i];
		if (!same(g->name, d->name) || !same(g->type, d->node->gres[at]->type))
			continue;
		if (i < at)
			return 0;
		sum += (uint32_t)g->count;
	}
	return sum;
}

/* Shares of a GPU type go to the GPUs of that type, and the others to the remaining GPUs. */
static uint32_t divide_evenly(struct division *d)
{
	uint32_t rest = 0;
	const char *rest_type = NULL;
	for (size_t i = 0; i < d->node->n_gres; i++) {
		const Mu__GresConf *g = d->node->gres[i];
		uint32_t count = same(g->name, d->name) ? count_of_type(d, i) : 0;
		if (!count || (g->type && spread(d, g->type, count, NULL)))
			continue;
		rest_type = rest ? NULL : g->type;
		rest += count;
	}
	return spread(d, NULL, rest, rest_type) ? 0 : rest;
}

/* ---- by File= ---- */

/* The number that ends a device's name: 3 for /dev/nvidia3, 0 for /dev/dri/renderD128. */
static uint64_t device_number(const char *file)
{
	enum { FIRST_RENDER_NODE = 128 };
	const char *digits = file + strlen(file);
	while (digits > file && digits[-1] >= '0' && digits[-1] <= '9')
		digits--;
	return *digits ? strtoull(digits, NULL, 10) - (strstr(file, "/renderD") ? FIRST_RENDER_NODE : 0)
		       : UINT64_MAX;
}

/* The GPU with that device file, or NULL. A GPU whose file only the agent knows is found by the file's number. */
static struct gpu *find_gpu(struct division *d, const char *file)
{
	uint64_t number = device_number(file);
	struct gpu *again = NULL;
	for (struct gpu *g = d->gpu; g < d->gpu + d->gpu_count; g++) {
		/* One of its files is enough to name a MIG instance. */
		if (!g->file || !(strchr(file, ',') ? same(g->file, file) : conf__list_has(g->file, file)))
			continue;
		if (!g->assigned)
			return g;
		again = g;
	}
	if (again)
		return again;
	return number < d->gpu_count && !d->gpu[number].file ? &d->gpu[number] : NULL;
}

static int take_line(struct division *d, const struct conf__share_line *line, uint64_t *sum)
{
	uint32_t left = (uint32_t)line->count;
	if (line->count > SHARES_MAX)
		return conf__fail(d->c, MU_EINVAL, "Count is %llu, but a node can have at most %d of %s",
				  (unsigned long long)line->count, SHARES_MAX, d->name);
	for (size_t i = 0; i < line->file_count; i++) {
		struct gpu *g = find_gpu(d, line->file[i]);
		uint32_t count = mu_shares_take_even(&left, (uint32_t)(line->file_count - i));
		if (!g) {
			conf__note(d->c, d->name,
				   mu_arena_printf(d->c->arena,
						   "%.200s is no GPU of node %s, so it has no %s there",
						   line->file[i], d->node->name, d->name));
			continue;
		}
		if (g->assigned)
			return conf__fail(d->c, MU_EINVAL,
					  "%.200s of node %s is on two Name=%s lines; remove one",
					  line->file[i], d->node->name, d->name);
		g->assigned = true;
		g->shares = *sum >= d->total	      ? 0
			    : count < d->total - *sum ? count
						      : (uint32_t)(d->total - *sum);
		*sum += count;
	}
	return 0;
}

static void note_guessed_files(const struct division *d)
{
	bool guessed = false, uneven = false;
	for (uint32_t i = 0; i < d->gpu_count; i++) {
		guessed = guessed || (d->gpu[i].assigned && !d->gpu[i].file);
		uneven = uneven || d->gpu[i].shares != d->gpu[0].shares;
	}
	if (guessed && uneven)
		conf__note(
		    d->c, d->name,
		    mu_arena_printf(d->c->arena,
				    "the number in File is taken as the GPU's index on node %s; to be exact, "
				    "list its GPUs with Name=gpu File=",
				    d->node->name));
}

static int divide_by_files(struct division *d, const struct conf__share_line *lines, size_t count)
{
	uint64_t sum = 0;
	int rc = 0;
	for (uint32_t i = 0; i < d->gpu_count; i++)
		d->gpu[i] =
		    (struct gpu){d->gpu[i].type, d->gpu[i].file,
				 d->gpu[i].assigned ? d->gpu[i].share_type : d->gpu[i].type, 0, false};
	for (size_t i = 0; i < count && !rc; i++) {
		d->c->file = lines[i].source;
		d->c->line = lines[i].line;
		if (lines[i].file_count)
			rc = take_line(d, &lines[i], &sum);
		else
			conf__note(d->c, d->name,
				   "the line is ignored, because other lines give the count of each File");
	}
	if (!rc && sum != d->total)
		conf__note(
		    d->c, d->name,
		    mu_arena_printf(d->c->arena,
				    "node %s is configured with %llu, but gres.conf gives its GPUs %llu; the "
				    "lower number is used",
				    d->node->name, (unsigned long long)d->total, (unsigned long long)sum));
	if (!rc)
		note_guessed_files(d);
	return rc;
}

/* ---- the entries ---- */

/* Appends to LIST one entry for each type that has shares, and returns the new length. */
static size_t add_entries(const struct division *d, char *name, int all_sharing, Mu__GresConf **list,
			  size_t count)
{
	size_t first = count;
	for (uint32_t i = 0; i < d->gpu_count; i++) {
		size_t at = first;
		if (!d->gpu[i].shares)
			continue;
		while (at < count && !same(list[at]->type, d->gpu[i].share_type))
			at++;
		if (at == count) {
			Mu__GresConf *g = list[count++] = mu_arena_alloc(d->c->arena, sizeof(*g));
			mu__gres_conf__init(g);
			g->name = name;
			g->type = (char *)d->gpu[i].share_type;
			g->has_count = 1;
			g->has_all_sharing = all_sharing >= 0;
			g->all_sharing = all_sharing > 0;
			g->n_gpu_shares = d->gpu_count;
			g->gpu_shares = mu_arena_alloc(d->c->arena, d->gpu_count * sizeof(g->gpu_shares[0]));
		}
		list[at]->gpu_shares[i] = d->gpu[i].shares;
		list[at]->count += d->gpu[i].shares;
	}
	return count;
}

static void replace_entries(const struct division *d, Mu__NodeConf *node, int all_sharing)
{
	Mu__GresConf **list = mu_arena_alloc(d->c->arena, (node->n_gres + d->gpu_count) * sizeof(void *));
	size_t count = 0;
	bool added = false;
	for (size_t i = 0; i < node->n_gres; i++) {
		if (!same(node->gres[i]->name, d->name)) {
			list[count++] = node->gres[i];
		} else if (!added) {
			count = add_entries(d, node->gres[i]->name, all_sharing, list, count);
			added = true;
		}
	}
	node->gres = list;
	node->n_gres = count;
}

int conf__divide_shares(struct conf *c, Mu__NodeConf *node, const char *name,
			const struct conf__share_line *lines, size_t line_count, int all_sharing)
{
	struct division d;
	bool by_files = false;
	d.total = 0;
	for (size_t i = 0; i < node->n_gres; i++)
		d.total += same(node->gres[i]->name, name) ? node->gres[i]->count : 0;
	if (!d.total)
		return 0;
	d.c = c;
	d.node = node;
	d.name = name;
	d.gpu_count = list_gpus(node, d.gpu);
	c->file = c->main;
	c->line = 0;
	if (!d.gpu_count || d.total > SHARES_MAX) {
		conf__differs(c, "Gres",
			      "shard and mps are only counted on a node without Gres=gpu, or with more than "
			      "65536 of them");
		return 0;
	}
	for (size_t i = 0; i < line_count; i++)
		by_files = by_files || lines[i].file_count;
	if (divide_evenly(&d) && !by_files)
		return conf__fail(
		    c, MU_EINVAL,
		    "Gres= of node %s has %s of a type that none of its GPUs has; use their types",
		    node->name, name);
	int rc = by_files ? divide_by_files(&d, lines, line_count) : 0;
	if (!rc)
		replace_entries(&d, node, all_sharing);
	return rc;
}

void conf__print_shares(const Mu__NodeConf *node, const Mu__GresConf *shares, struct mu_buf *out)
{
	struct gpu gpu[MU_SHARED_GPUS_MAX];
	uint32_t count = list_gpus(node, gpu);
	for (uint32_t i = 0; i < count && i < shares->n_gpu_shares; i++) {
		if (!shares->gpu_shares[i])
			continue;
		mu_buf_printf(out, "NodeName=%s Name=%s Count=%u", node->name, shares->name,
			      shares->gpu_shares[i]);
		if (gpu[i].file)
			conf__print_pair(out, strchr(gpu[i].file, ',') ? "MultipleFiles" : "File",
					 gpu[i].file);
		else
			mu_buf_printf(out, " File=/dev/nvidia%u", i);
		if (shares->has_all_sharing)
			mu_buf_printf(out, " Flags=%s_sharing", shares->all_sharing ? "all" : "one");
		mu_buf_str(out, "\n");
	}
}
