/* sched/explain/job_options.c: see job_options.h. */
#include "sched/explain/job_options.h"

#include <string.h>

#include "proto/schema/field_numbers.h"

/* A key of scontrol update sets the field of an option, or one that it names. An argument of 0 stands for neither. */
static const struct update_key {
	const char *keys; /* separated by blanks */
	bool has_argument;
	int option;
	const char *field;
} update_keys[] = {
#define UPDATE(keys, how, argument)           \
	{keys, sizeof #argument > sizeof "0", \
	 _Generic(argument, int               \
		  : (argument), default : 0), \
	 _Generic(argument, int               \
		  : NULL, default             \
		  : (argument))},
#define NONE
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) update
#include "proto/value/job_fields.def"
};

/* The fields of options that have code of their own, and whose rows name none. */
static const struct {
	uint32_t field;
	int option;
} own_fields[] = {
    {PB_JobSpec_nodes_min, OPT_nodes},		{PB_JobSpec_gres_job, OPT_gpus},
    {PB_JobSpec_gres_task, OPT_gpus_per_task},	{PB_JobSpec_exclusive, OPT_exclusive},
    {PB_JobSpec_exclusive_user, OPT_exclusive}, {PB_JobSpec_exclusive_topo, OPT_exclusive},
    {PB_JobSpec_switches, OPT_switches},	{PB_JobSpec_near_gpus, OPT_gres_flags},
};

static const struct mu_option *option_of(const ProtobufCFieldDescriptor *field)
{
	for (size_t i = 0; i < sizeof own_fields / sizeof *own_fields; i++)
		if (own_fields[i].field == field->id)
			return &mu_options[own_fields[i].option];
	for (const struct mu_option *option = mu_options; option < mu_options + OPT_COUNT; option++)
		if (option->commands & MU_SUBMITTERS && strcmp(option->field, field->name) == 0)
			return option;
	return NULL;
}

static const struct update_key *key_of(const struct sch_job_option *o)
{
	for (size_t i = 0; i < sizeof update_keys / sizeof *update_keys; i++) {
		const struct update_key *key = &update_keys[i];

		if (key->field && strcmp(key->field, o->field->name) == 0)
			return key;
		if (!key->field && key->has_argument && o->option && o->option->id == key->option)
			return key;
	}
	return NULL;
}

bool sch__job_option(const ProtobufCFieldDescriptor *field, struct mu_arena *arena,
		     struct sch_job_option *ret)
{
	*ret = (struct sch_job_option){.field = field, .option = option_of(field)};
	const struct update_key *key = key_of(ret);

	if (!key)
		return ret->option != NULL;
	ret->key = mu_arena_printf(arena, "%.*s", (int)strcspn(key->keys, " "), key->keys);
	ret->key_can_clear = !key->field && *mu_options[key->option].field;
	return true;
}
