/* cli/submit/het.c: see het.h. */
#include "cli/submit/het.h"

#include "cli/client/caller.h"

#include <stdlib.h>
#include <string.h>

#include "cli/format/column.h"
#include "cli/submit/spec.h"
#include "proto/layout/released_request.h"
#include "proto/layout/job_env.h"
#include "proto/layout/layout.h"

static const char *from_environment(const char *name)
{
	return getenv(name);
}

int cli_parts_add(struct cli *c, struct cli_part *parts, size_t *count, struct mu_err *err)
{
	if (*count == MU_HET_MAX)
		return mu_fail(err, MU_ELIMIT, "A heterogeneous job can have at most %d components",
			       MU_HET_MAX);
	struct cli_part *p = &parts[(*count)++];

	*p = (struct cli_part){.args.plugins.options = c->plugin_options};
	mu__job_spec__init(&p->spec);
	cli_args_environment(&p->args, c->command, from_environment, &c->arena);
	return 0;
}

/* How many of the COUNT words are before the next colon. */
static size_t until_colon(char *const *words, size_t count, bool anywhere)
{
	for (size_t i = 0; i < count && (anywhere || i == 0); i++)
		if (strcmp(words[i], ":") == 0)
			return i;
	return count;
}

int cli_parts_split(struct cli *c, const struct cli_args *first, bool anywhere, struct cli_part **ret,
		    size_t *ret_count, struct mu_err *err)
{
	struct cli_part *parts = mu_arena_reserve(&c->arena, MU_HET_MAX * sizeof *parts), *last = parts;
	int rc = 0;

	parts[0] = (struct cli_part){.args = *first}; /* The others are initialized when they are added. */
	mu__job_spec__init(&parts[0].spec);
	*ret_count = 1;
	for (;;) {
		size_t n = until_colon(last->args.words, last->args.word_count, anywhere);
		char **rest = last->args.words + n + 1;
		size_t rests = last->args.word_count - n;

		if (!rests)
			break;
		last->args.word_count = n;
		rc = cli_parts_add(c, parts, ret_count, err);
		if (rc)
			break;
		last = &parts[*ret_count - 1];
		rc = cli_args_words(&last->args, c->command, CLI_LINE, rest, rests - 1, true, &c->arena, err);
		if (rc)
			break;
	}
	for (size_t i = 1; i < *ret_count; i++)
		cli_args_order(&parts[i].args);
	/* The command stands behind the last component's options. */
	if (!rc && !anywhere && last != parts) {
		parts[0].args.words = last->args.words;
		parts[0].args.word_count = last->args.word_count;
	}
	*ret = parts;
	return rc;
}

/* Does ARGS have OPTION, or one that takes its place? */
static bool overrides(const struct cli_args *args, int option)
{
	if (option == OPT_mem && (cli_args_has(args, OPT_mem_per_cpu) || cli_args_has(args, OPT_mem_per_gpu)))
		return true;
	if (option == OPT_requeue || option == OPT_no_requeue)
		return cli_args_written(args, OPT_requeue) || cli_args_written(args, OPT_no_requeue);
	return cli_args_written(args, option);
}

void cli_parts_inherit(struct cli *c, struct cli_part *parts, size_t count)
{
	for (size_t k = 1; k < count; k++) {
		int missing[OPT_COUNT];
		size_t n = 0;

		for (int id = 0; id < OPT_COUNT; id++)
			if (mu_options[id].het_shared && !overrides(&parts[k].args, id))
				missing[n++] = id;
		if (!n)
			continue;
		cli_args_append(&parts[k].args, &parts[k - 1].args, CLI_SCRIPT, missing, n, &c->arena);
		cli_args_append(&parts[k].args, &parts[k - 1].args, CLI_LINE, missing, n, &c->arena);
		cli_args_order(&parts[k].args);
	}
}

int cli_parts_specs(struct cli *c, struct cli_part *parts, size_t count, struct mu_err *err)
{
	/* The variables of a server are not those of its caller. */
	bool follows_host_file = count == 1 && (c->command & MU_SUBMITTERS) && !cli_caller();

	cli_parts_inherit(c, parts, count);
	for (size_t i = 0; i < count; i++) {
		int rc = cli_spec_make(&parts[i].args, &c->arena, &parts[i].spec, err);

		if (!rc)
			rc = cli_spec_hosts(&parts[i].args, follows_host_file, &c->arena, &parts[i].spec, err);
		if (!rc)
			rc = cli_spec_job(c, &parts[i].args, &parts[i].spec, err);
		if (rc && count > 1)
			return mu_wrap(err, "component %zu", i);
		if (rc)
			return rc;
	}
	return 0;
}

void cli_parts_carry(struct cli_part *parts, size_t count)
{
	for (size_t k = 1; k < count; k++)
		if (!parts[k].spec.name)
			parts[k].spec.name = parts[0].spec.name;
}

Mu__JobSpec **cli_parts_others(struct cli *c, struct cli_part *parts, size_t count)
{
	Mu__JobSpec **others = mu_arena_alloc(&c->arena, count * sizeof *others);

	for (size_t i = 1; i < count; i++)
		others[i - 1] = &parts[i].spec;
	return others;
}

/* ---- variables ---- */

static char *counts(const Mu__JobRow *row, bool tasks, struct mu_arena *arena)
{
	uint32_t *count = mu_arena_alloc(arena, (row->n_alloc + 1) * sizeof *count);
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};

	for (size_t i = 0; i < row->n_alloc; i++)
		count[i] = tasks ? row->alloc[i]->tasks : row->alloc[i]->cpus;
	mu_counts_print(count, row->n_alloc, &text);
	return mu_arena_strdup(arena, text.data ? (char *)text.data : "");
}

Mu__HetComponent *cli_het_component(const Mu__JobRow *row, struct mu_arena *arena)
{
	Mu__HetComponent *c = mu_arena_alloc(arena, sizeof *c);

	mu__het_component__init(c);
	c->job = row->id;
	c->node_list = row->node_list;
	c->partition = row->partition;
	c->name = cli_job_spec(row)->name;
	c->account = row->account;
	c->qos = row->qos;
	c->ntasks = mu_spec_counts_tasks(cli_job_spec(row)) ? row->ntasks : 0;
	c->cpus_per_task = cli_job_spec(row)->has_cpus_per_task ? row->cpus_per_task : 0;
	c->mem_cpu_mib = row->mem_cpu_mib;
	c->mem_node_mib = row->mem_node_mib;
	if (row->n_alloc)
		mu_released_drop_unused_default(cli_job_spec(row), row->alloc[0]->cpus, row->alloc[0]->mem_mib,
						&c->mem_cpu_mib, &c->mem_node_mib);
	c->nodes = row->node_count;
	c->n_variable = mu_component_variables(cli_job_spec(row), arena, &c->variable);
	c->cpus_per_node = counts(row, false, arena);
	c->tasks_per_node = counts(row, true, arena);
	return c;
}
