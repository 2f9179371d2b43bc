/* proto/value/het.c: see het.h. */
#include "proto/value/het.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/value/hostlist.h"

static const char *number(struct mu_arena *arena, uint64_t value)
{
	return value ? mu_arena_printf(arena, "%llu", (unsigned long long)value) : NULL;
}

static const struct row {
	const char *name;
	enum what {
		JOB, NAME, ACCOUNT, QOS, NODE_LIST, NODES, PARTITION, TASKS, CPUS_EACH, MEM_CPU, MEM_NODE, CPUS, TASKS_ON
	} what;
} rows[MU_HET_VARIABLES] = {{"SLURM_JOB_ID", JOB},
			    {"SLURM_JOBID", JOB},
			    {"SLURM_JOB_NAME", NAME},
			    {"SLURM_JOB_ACCOUNT", ACCOUNT},
			    {"SLURM_JOB_QOS", QOS},
			    {"SLURM_JOB_NODELIST", NODE_LIST},
			    {"SLURM_NODELIST", NODE_LIST},
			    {"SLURM_JOB_NUM_NODES", NODES},
			    {"SLURM_NNODES", NODES},
			    {"SLURM_JOB_PARTITION", PARTITION},
			    {"SLURM_NTASKS", TASKS},
			    {"SLURM_NPROCS", TASKS},
			    {"SLURM_CPUS_PER_TASK", CPUS_EACH},
			    {"SLURM_MEM_PER_CPU", MEM_CPU},
			    {"SLURM_MEM_PER_NODE", MEM_NODE},
			    {"SLURM_JOB_CPUS_PER_NODE", CPUS},
			    {"SLURM_TASKS_PER_NODE", TASKS_ON}};

static const char *value_of(const Mu__HetComponent *c, enum what what, struct mu_arena *arena)
{
	switch (what) {
	case JOB:
		return number(arena, c->job);
	case NAME:
		return c->name;
	case ACCOUNT:
		return c->account;
	case QOS:
		return c->qos;
	case NODE_LIST:
		return c->node_list;
	case NODES:
		return number(arena, c->nodes);
	case PARTITION:
		return c->partition;
	case TASKS:
		return number(arena, c->ntasks);
	case CPUS_EACH:
		return number(arena, c->cpus_per_task);
	case MEM_CPU:
		return number(arena, c->mem_cpu_mib);
	case MEM_NODE:
		return c->mem_cpu_mib ? NULL : number(arena, c->mem_node_mib);
	case CPUS:
		return c->cpus_per_node;
	default:
		return c->tasks_per_node;
	}
}

void mu_het_variables(const Mu__HetComponent *c, uint32_t group, struct mu_arena *arena,
		      void (*put)(void *arg, const char *name, const char *value), void *arg)
{
	size_t options = c->n_variable < MU_HET_OPTION_VARIABLES ? c->n_variable : MU_HET_OPTION_VARIABLES;

	for (size_t i = 0; i < MU_HET_VARIABLES + options; i++) {
		const Mu__Hint *option = i < MU_HET_VARIABLES ? NULL : c->variable[i - MU_HET_VARIABLES];
		const char *name = option ? option->name : rows[i].name;
		const char *value = option ? option->value : value_of(c, rows[i].what, arena);

		if (!name || !value || !*value)
			continue;
		put(arg, mu_arena_printf(arena, "%s_HET_GROUP_%u", name, group), value);
		put(arg, mu_arena_printf(arena, "%s_PACK_GROUP_%u", name, group), value);
	}
}

bool mu_het_option_variable(const char *name)
{
	static const char *const names[] = {
	    "SLURM_CPUS_PER_GPU",      "SLURM_DISTRIBUTION",	"SLURM_DIST_PLANESIZE",	  "SLURM_GPUS",
	    "SLURM_GPUS_PER_NODE",     "SLURM_GPUS_PER_SOCKET", "SLURM_GPUS_PER_TASK",	  "SLURM_GPU_BIND",
	    "SLURM_MEM_PER_GPU",       "SLURM_NTASKS_PER_CORE", "SLURM_NTASKS_PER_GPU",	  "SLURM_NTASKS_PER_NODE",
	    "SLURM_NTASKS_PER_SOCKET", "SLURM_OVERCOMMIT",	"SLURM_THREADS_PER_CORE", "SLURM_TRES_BIND",
	    "SLURM_TRES_PER_TASK"};

	static_assert(sizeof names / sizeof *names == MU_HET_OPTION_VARIABLES, "count the names");
	for (size_t i = 0; i < MU_HET_OPTION_VARIABLES; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

bool mu_het_variable(const char *name)
{
	bool found = false;

	for (size_t i = 0; i < MU_HET_VARIABLES; i++)
		found = found || strcmp(rows[i].name, name) == 0;
	return found;
}

char *mu_het_fold_nodes(const char *lists, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char **names;
	size_t count;

	if (mu_hostlist_expand(lists, 1 << 20, arena, &names, &count, NULL) || !count)
		return mu_arena_strdup(arena, lists);
	mu_hostlist_fold((const char *const *)names, count, &folded);
	return mu_arena_strdup(arena, (char *)folded.data);
}

char *mu_het_fold_counts(const char *lists, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf folded = {0};
	char *rest = mu_arena_strdup(arena, lists);
	unsigned long times = 0;

	mu_buf_str(&folded, "");
	for (char *item; (item = strsep(&rest, ","));) {
		unsigned long value = strtoul(item, &item, 10);

		times += strncmp(item, "(x", 2) == 0 ? strtoul(item + 2, NULL, 10) : 1;
		if (rest && strtoul(rest, NULL, 10) == value)
			continue;
		mu_buf_printf(&folded, "%s%lu", folded.len ? "," : "", value);
		if (times > 1)
			mu_buf_printf(&folded, "(x%lu)", times);
		times = 0;
	}
	return mu_arena_strdup(arena, (char *)folded.data);
}

static const char *read_group(const char *p, uint32_t *ret)
{
	uint32_t value = 0;

	if (*p < '0' || *p > '9')
		return NULL;
	for (; *p >= '0' && *p <= '9'; p++)
		value = value < MU_HET_MAX ? 10 * value + (uint32_t)(*p - '0') : value;
	*ret = value;
	return p;
}

int mu_het_groups_parse(const char *text, uint32_t size, uint32_t *ret, uint32_t *ret_count,
			struct mu_err *err)
{
	uint32_t count = 0, first, last;
	bool seen[MU_HET_MAX] = {false};

	for (const char *p = text;;) {
		p = read_group(p, &first);
		last = first;
		if (p && *p == '-')
			p = read_group(p + 1, &last);
		if (!p || last < first || (*p && *p != ','))
			return mu_fail(err, MU_EINVAL,
				       "Invalid --het-group specification: \"%s\" (a list such as 0,2-4)",
				       text);
		if (last >= size || last >= MU_HET_MAX)
			return mu_fail(err, MU_EINVAL,
				       "Requested het-group offset exceeds highest hetjob index (%u > %u)",
				       last, size - 1);
		for (uint32_t g = first; g <= last; g++) {
			if (seen[g])
				return mu_fail(err, MU_EINVAL,
					       "Duplicate het groups in single srun not supported");
			seen[g] = true;
			ret[count++] = g;
		}
		if (!*p)
			break;
		p++;
	}
	*ret_count = count;
	return 0;
}
