/* See pbs_resources.h. */
#include "cli/wrappers/pbs_resources.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

static int refuse(const char *resource, struct mu_err *err)
{
	return mu_fail(
	    err, MU_EINVAL,
	    "the resource \"%.80s\" is not supported; remove it, or use an #SBATCH line (see muster-pbs(1))",
	    resource);
}

/* [[HOURS:]MINUTES:]SECONDS, or with days before them. */
static int read_duration(const char *name, char *text, int64_t *ret_sec, struct mu_err *err)
{
	static const int64_t unit_sec[] = {1, 60, 3600, 86400};
	int64_t total_sec = 0, count;

	for (size_t i = 0; i < sizeof unit_sec / sizeof *unit_sec; i++) {
		char *colon = strrchr(text, ':');

		if (wrapper_count(name, colon ? colon + 1 : text, 0, &count, err))
			break;
		total_sec += count * unit_sec[i];
		if (!colon) {
			*ret_sec = total_sec;
			return 0;
		}
		*colon = 0;
	}
	return mu_fail(err, MU_EINVAL, "%s must have the form [[HOURS:]MINUTES:]SECONDS", name);
}

/* 2:ppn=4:gpus=1:fast, or the same with a host name first. */
static int read_node_group(struct mu_arena *arena, char *text, struct pbs_nodes *group, struct mu_err *err)
{
	const char *first = strsep(&text, ":"), *value;
	struct wrapper_list features = {0};
	int rc = 0;

	group->count = group->tasks = 1;
	if (isalpha((unsigned char)*first))
		group->hosts = first;
	else
		rc = wrapper_count("nodes", first, 1, &group->count, err);
	for (char *part; !rc && (part = strsep(&text, ":"));) {
		if ((value = wrapper_value_of(part, "ppn")))
			rc = wrapper_count("ppn", value, 1, &group->tasks, err);
		else if ((value = wrapper_value_of(part, "gpus")))
			rc = wrapper_count("gpus", value, 0, &group->gpus, err);
		else if (!*part || strchr(part, '='))
			rc = refuse(part, err);
		else
			wrapper_append(arena, &features, "&", part);
	}
	group->features = features.text;
	return rc;
}

/* 2:ncpus=4:mpiprocs=2. Each chunk gets a node of its own. */
static int read_chunk_group(struct mu_arena *arena, char *text, struct pbs_nodes *group, struct mu_err *err)
{
	const char *value;
	int rc = 0;

	group->count = group->tasks = 1;
	if (isdigit((unsigned char)*text))
		rc = wrapper_count("select", strsep(&text, ":"), 1, &group->count, err);
	for (char *part; !rc && (part = strsep(&text, ":"));) {
		if ((value = wrapper_value_of(part, "ncpus")))
			rc = wrapper_count("ncpus", value, 1, &group->cpus, err);
		else if ((value = wrapper_value_of(part, "mpiprocs")))
			rc = wrapper_count("mpiprocs", value, 1, &group->tasks, err);
		else if ((value = wrapper_value_of(part, "ompthreads")))
			rc = wrapper_count("ompthreads", value, 1, &group->threads, err);
		else if ((value = wrapper_value_of(part, "ngpus")))
			rc = wrapper_count("ngpus", value, 0, &group->gpus, err);
		else if ((value = wrapper_value_of(part, "mem")))
			rc = wrapper_size_mib(value, 'b', &group->mem_mib, err);
		else if ((value = wrapper_value_of(part, "host")))
			group->hosts = value;
		else
			rc = refuse(part, err);
	}
	return rc;
}

static bool are_alike(const struct pbs_nodes *a, const struct pbs_nodes *b)
{
	bool same_counts = a->tasks == b->tasks && a->cpus == b->cpus && a->gpus == b->gpus &&
			   a->threads == b->threads && a->mem_mib == b->mem_mib;
	const char *a_features = a->features ? a->features : "";
	const char *b_features = b->features ? b->features : "";

	return same_counts && strcmp(a_features, b_features) == 0;
}

/* Groups are joined by plus signs. */
static int read_groups(struct mu_arena *arena, char *text,
		       int (*read_group)(struct mu_arena *, char *, struct pbs_nodes *, struct mu_err *),
		       struct pbs_nodes *ret, struct mu_err *err)
{
	struct pbs_nodes all = {0};
	struct wrapper_list hosts = {0};

	if (read_group(arena, strsep(&text, "+"), &all, err))
		return err->code;
	if (all.hosts)
		wrapper_append(arena, &hosts, ",", all.hosts);
	while (text) {
		struct pbs_nodes group = {0};

		if (read_group(arena, strsep(&text, "+"), &group, err))
			return err->code;
		if (!are_alike(&all, &group))
			return mu_fail(err, MU_EINVAL,
				       "the parts joined by + differ; make them equal, or submit a "
				       "heterogeneous job with sbatch");
		all.count += group.count;
		if (group.hosts)
			wrapper_append(arena, &hosts, ",", group.hosts);
	}
	all.hosts = hosts.text;
	*ret = all;
	return 0;
}

static int read_placement(struct wrapper_job *job, char *text, struct mu_err *err)
{
	for (const char *word; (word = strsep(&text, ":"));) {
		if (strcmp(word, "excl") == 0 || strcmp(word, "exclhost") == 0)
			wrapper_add(job, "--exclusive");
		else if (strcmp(word, "scatter") != 0 && strcmp(word, "free") != 0 &&
			 strcmp(word, "shared") != 0)
			return refuse(mu_arena_printf(job->arena, "place=%s", word), err);
	}
	return 0;
}

static int read_resource(struct wrapper_job *job, struct pbs_resources *r, char *item, struct mu_err *err)
{
	static const char *const direct[][2] = {
	    {"nice", "nice"}, {"proc", "constraint"}, {"feature", "constraint"}, {"qos", "qos"}};
	const struct {
		const char *name;
		int64_t *count, *size_mib, *span_sec;
	} numbers[] = {
	    {"procs", .count = &r->tasks},	   {"ncpus", .count = &r->cpus},
	    {"ngpus", .count = &r->gpus},	   {"naccelerators", .count = &r->gpus},
	    {"mem", .size_mib = &r->mem_mib},	   {"vmem", .size_mib = &r->virtual_mib},
	    {"pmem", .size_mib = &r->process_mib}, {"walltime", .span_sec = &r->wall_sec},
	    {"cput", .span_sec = &r->cpu_sec},
	};
	char *value;
	int64_t mib;

	for (size_t i = 0; i < sizeof direct / sizeof *direct; i++) {
		if ((value = wrapper_value_of(item, direct[i][0]))) {
			wrapper_add(job, "--%s=%s", direct[i][1], value);
			return 0;
		}
	}
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
		if (!(value = wrapper_value_of(item, numbers[i].name)))
			continue;
		if (numbers[i].count)
			return wrapper_count(numbers[i].name, value, 0, numbers[i].count, err);
		if (numbers[i].size_mib)
			return wrapper_size_mib(value, 'b', numbers[i].size_mib, err);
		return read_duration(numbers[i].name, value, numbers[i].span_sec, err);
	}
	if ((value = wrapper_value_of(item, "nodes")))
		return read_groups(job->arena, value, read_node_group, &r->nodes, err);
	if ((value = wrapper_value_of(item, "select")))
		return read_groups(job->arena, value, read_chunk_group, &r->nodes, err);
	if ((value = wrapper_value_of(item, "place")))
		return read_placement(job, value, err);
	if (!(value = wrapper_value_of(item, "file")))
		return refuse(item, err);
	if (wrapper_size_mib(value, 'b', &mib, err))
		return err->code;
	wrapper_add(job, "--tmp=%" PRId64 "M", mib);
	return 0;
}

int pbs_resources_read(struct wrapper_job *job, struct pbs_resources *r, char *list, struct mu_err *err)
{
	for (char *item; (item = strsep(&list, ","));)
		if (*item && read_resource(job, r, mu_arena_strdup(job->arena, item), err))
			return mu_wrap(err, "%.80s", item);
	return 0;
}

static int64_t first_set(int64_t a, int64_t b)
{
	return a ? a : b;
}

void pbs_resources_finish(struct wrapper_job *job, const struct pbs_resources *r)
{
	const struct pbs_nodes *nodes = &r->nodes;
	int64_t cpus = first_set(nodes->cpus, r->cpus), gpus = first_set(nodes->gpus, r->gpus);
	int64_t tasks_per_node = first_set(nodes->tasks, 1), limit_sec = first_set(r->wall_sec, r->cpu_sec);
	int64_t mem_mib = first_set(nodes->mem_mib, r->mem_mib);

	if (nodes->count) {
		wrapper_add(job, "--nodes=%" PRId64, nodes->count);
		if (cpus <= tasks_per_node || cpus % tasks_per_node == 0) /* Else it would limit --mincpus. */
			wrapper_add(job, "--ntasks=%" PRId64, nodes->count * tasks_per_node);
		wrapper_add(job, "--ntasks-per-node=%" PRId64, tasks_per_node);
	} else if (r->tasks) {
		wrapper_add(job, "--ntasks=%" PRId64, r->tasks);
	}
	if (cpus > tasks_per_node && cpus % tasks_per_node == 0 && !r->tasks)
		wrapper_add(job, "--cpus-per-task=%" PRId64, cpus / tasks_per_node);
	else if (cpus > tasks_per_node)
		wrapper_add(job, "--mincpus=%" PRId64, cpus);
	if (gpus)
		wrapper_add(job, "--gres=gpu:%" PRId64, gpus);
	if (nodes->hosts)
		wrapper_add(job, "--nodelist=%s", nodes->hosts);
	if (nodes->features)
		wrapper_add(job, "--constraint=%s", nodes->features);
	if (limit_sec)
		wrapper_add(job, "--time=%" PRId64, (limit_sec + 59) / 60);
	if (!mem_mib && r->process_mib)
		wrapper_add(job, "--mem-per-cpu=%" PRId64 "M", r->process_mib);
	else if (mem_mib || r->virtual_mib)
		wrapper_add(job, "--mem=%" PRId64 "M", first_set(mem_mib, r->virtual_mib));

	const char *threads = mu_arena_printf(job->arena, "%" PRId64,
					      first_set(nodes->threads, first_set(cpus, tasks_per_node)));

	wrapper_set_variable(job, "NCPUS", threads);
	if (nodes->threads)
		wrapper_set_variable(job, "OMP_NUM_THREADS", threads);
}
