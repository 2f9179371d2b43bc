/* See foreign_env.h. */
#include "exec/agent/launch/foreign_env.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/arena.h"
#include "proto/layout/layout.h"
#include "proto/value/foreign_variables.h"
#include "proto/value/hostlist.h"
#include "proto/value/original_array.h"

/* LSF leaves out a longer LSB_HOSTS. Linux starts no program with a variable of 128 KiB. */
enum { LSB_HOSTS_MAX = 4096, VARIABLE_MAX = 100000, NODES_MAX = 1 << 20 };
/* With --overcommit, a job may ask for any number of tasks on a node. This is the default of MaxTasksPerNode. */
enum { OVERCOMMITTED_SLOTS_MAX = 512 };

struct variable {
	const char *name, *value; /* without a value, an inherited variable is removed */
};

struct slots {
	struct mu_buf *lines;	     /* a host name for each slot */
	struct mu_buf words, counts; /* "n1 n1 n2" and "n1 2 n2 1" */
	unsigned long nodes, total, on_first_node;
};

static void add_host(struct slots *slots, const char *host, unsigned long count)
{
	if (!slots->nodes++)
		slots->on_first_node = count;
	slots->total += count;
	mu_buf_printf(&slots->counts, "%s%s %lu", slots->counts.len ? " " : "", host, count);
	for (unsigned long i = 0; i < count; i++) {
		mu_buf_printf(slots->lines, "%s\n", host);
		if (slots->words.len <= LSB_HOSTS_MAX)
			mu_buf_printf(&slots->words, "%s%s", slots->words.len ? " " : "", host);
	}
}

/* A slot is a task. A job that does not count its tasks has one on each node. */
static void list_slots(const Mu__AttemptOrder *job, bool pack, struct mu_arena *arena, struct slots *slots)
{
	const Mu__JobSpec *spec = job->spec;
	char *tasks = NULL, **hosts; /* such as 4(x2),1 */
	unsigned long count = 1, repeats = 0;
	size_t nodes;

	if (spec->ntasks || spec->ntasks_per_node)
		tasks = mu_arena_strdup(arena, mu_alloc_tasks(job->alloc, job->n_alloc, spec, pack, arena));
	if (!job->node_list || mu_hostlist_expand(job->node_list, NODES_MAX, arena, &hosts, &nodes, NULL))
		return;
	for (size_t i = 0; i < nodes; i++) {
		char *group = repeats ? NULL : strsep(&tasks, ",");

		if (group) {
			count = strtoul(group, &group, 10);
			repeats = *group == '(' ? strtoul(group + 2, NULL, 10) : 1;
		}
		if (repeats)
			repeats--;
		if (spec->overcommit && count > OVERCOMMITTED_SLOTS_MAX)
			count = OVERCOMMITTED_SLOTS_MAX;
		add_host(slots, hosts[i], count);
	}
}

static const char *number(struct mu_arena *arena, unsigned long value)
{
	return mu_arena_printf(arena, "%lu", value);
}

/* VARIABLES end with a row without a name. */
static void merge(struct mu_view sent, const struct variable *variables, struct mu_buf *out)
{
	for (size_t at = 0, len; at < sent.len; at += len + 1) {
		const char *entry = (const char *)sent.data + at;
		const struct variable *v = variables;

		len = strnlen(entry, sent.len - at);
		const char *equals = memchr(entry, '=', len);
		size_t name_len = equals ? (size_t)(equals - entry) : len;

		while (v->name && (strlen(v->name) != name_len || memcmp(v->name, entry, name_len) != 0))
			v++;
		if (!v->name)
			mu_buf_printf(out, "%.*s%c", (int)len, entry, 0);
	}
	for (const struct variable *v = variables; v->name; v++)
		if (v->value && strlen(v->value) <= VARIABLE_MAX)
			mu_buf_printf(out, "%s=%s%c", v->name, v->value, 0);
}

static void merge_pbs(const Mu__AttemptOrder *job, struct mu_view sent, const struct slots *slots,
		      const char *hosts_path, struct mu_arena *arena, struct mu_buf *out)
{
	uint32_t array = mu_original_array(job->spec, job->array_job);
	const char *index = job->has_array_task ? number(arena, job->array_task) : NULL;
	const struct variable variables[] = {
	    {"PBS_JOBID", number(arena, job->job)},
	    {"PBS_JOBNAME", job->spec->name},
	    {"PBS_QUEUE", job->partition},
	    {"PBS_O_QUEUE", job->partition},
	    {"PBS_ARRAYID", index},
	    {"PBS_ARRAY_INDEX", index},
	    {"PBS_ARRAY_ID", index ? mu_arena_printf(arena, "%u[]", array) : NULL},
	    {"PBS_NODEFILE", hosts_path},
	    {"PBS_NUM_NODES", number(arena, slots->nodes)},
	    {"PBS_NUM_PPN", number(arena, slots->on_first_node)},
	    {"PBS_NP", number(arena, slots->total)},
	    {"PBS_WALLTIME",
	     job->time_limit_sec > 0 ? number(arena, (unsigned long)job->time_limit_sec) : NULL},
	    {0},
	};

	merge(sent, variables, out);
}

static void merge_lsf(const Mu__AttemptOrder *job, struct mu_view sent, const struct slots *slots,
		      const char *hosts_path, struct mu_arena *arena, struct mu_buf *out)
{
	bool is_task = job->has_array_task;
	uint32_t array = mu_original_array(job->spec, job->array_job);
	const char *id = number(arena, is_task ? array : job->job), *name = job->spec->name;
	const char *index = number(arena, is_task ? job->array_task : 0);
	const struct variable variables[] = {
	    {"LSB_JOBID", id},
	    {"LSB_JOBINDEX", index},
	    {"LSB_BATCH_JID", is_task ? mu_arena_printf(arena, "%s[%s]", id, index) : id},
	    {"LSB_JOBNAME", is_task && name ? mu_arena_printf(arena, "%s[%s]", name, index) : name},
	    {"LSB_QUEUE", job->partition},
	    {"LSB_PROJECT_NAME", job->account},
	    {"LSB_SUB_HOST", job->spec->submit_host},
	    {"LSB_HOSTS", slots->words.len <= LSB_HOSTS_MAX ? (const char *)slots->words.data : NULL},
	    {"LSB_MCPU_HOSTS", (const char *)slots->counts.data},
	    {"LSB_DJOB_HOSTFILE", hosts_path},
	    {"LSB_DJOB_NUMPROC", number(arena, slots->total)},
	    {"LSB_MAX_NUM_PROCESSORS", number(arena, slots->total)},
	    {"LSB_RESTART", job->restarts ? "Y" : NULL},
	    {0},
	};

	merge(sent, variables, out);
}

static bool has_entry(struct mu_view env, const char *entry)
{
	size_t size = strlen(entry) + 1;

	for (size_t at = 0; at + size <= env.len;
	     at += strnlen((const char *)env.data + at, env.len - at) + 1)
		if (memcmp(env.data + at, entry, size) == 0)
			return true;
	return false;
}

bool foreign_env_build(const Mu__AttemptOrder *job, struct mu_view sent, bool pack, const char *hosts_path,
		       struct mu_buf *out_env, struct mu_buf *out_hosts)
{
	bool is_pbs = has_entry(sent, MU_FOREIGN_VARIABLES "=" MU_FOREIGN_PBS);
	struct slots slots = {.lines = out_hosts};
	struct mu_arena arena = {0};

	if (!is_pbs && !has_entry(sent, MU_FOREIGN_VARIABLES "=" MU_FOREIGN_LSF))
		return false;
	list_slots(job, pack, &arena, &slots);
	if (is_pbs)
		merge_pbs(job, sent, &slots, hosts_path, &arena, out_env);
	else
		merge_lsf(job, sent, &slots, hosts_path, &arena, out_env);
	mu_buf_free(&slots.words);
	mu_buf_free(&slots.counts);
	mu_arena_free(&arena);
	return true;
}
