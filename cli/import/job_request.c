/* See job_request.h. */
#include "cli/import/job_request.h"

#include <inttypes.h>
#include <string.h>

#include "cli/submit/spec.h"
#include "proto/base/min_max.h"
#include "proto/value/tres.h"

enum { WORDS_MAX = 256 };

/* sacct joins the words with spaces. The first word that is no option ends the options. */
static int read_line(const char *line, struct mu_arena *arena, struct cli_args *args, unsigned *ret_command)
{
	static const struct {
		const char *name;
		unsigned command;
	} commands[] = {{"sbatch", MU_SBATCH}, {"srun", MU_SRUN}, {"salloc", MU_SALLOC}};
	char *rest = mu_arena_strdup(arena, line ? line : "");
	const char *name = basename(strsep(&rest, " "));
	char **words = (char **)mu_arena_alloc(arena, WORDS_MAX * sizeof *words);
	struct mu_err err = {0};
	size_t count = 0;

	while (rest && count < WORDS_MAX)
		words[count++] = strsep(&rest, " ");
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		if (strcmp(name, commands[i].name) != 0)
			continue;
		*ret_command = commands[i].command;
		return cli_args_words(args, commands[i].command, CLI_LINE, words, count, true, arena, &err);
	}
	return MU_ESYNTAX;
}

static void drop_files(struct cli_args *args)
{
	size_t kept = 0;

	for (size_t i = 0; i < args->count; i++) {
		const struct cli_given *given = &args->given[i];
		int id = given->option->id;
		bool lists_nodes = id == OPT_nodelist || id == OPT_exclude;

		if (id != OPT_nodefile && !(lists_nodes && strchr(given->value, '/')))
			args->given[kept++] = *given;
	}
	args->count = kept;
}

static void add_option(struct cli_args *args, int option, const char *value, struct mu_arena *arena)
{
	struct cli_given given = {&mu_options[option], value, CLI_LINE};

	if (value)
		cli_args_append(args, &(struct cli_args){.given = &given, .count = 1}, CLI_LINE, NULL, 0,
				arena);
}

static void add_count(struct cli_args *args, int option, const char *prefix, uint64_t count,
		      struct mu_arena *arena)
{
	if (count)
		add_option(args, option, mu_arena_printf(arena, "%s%" PRIu64, prefix, count), arena);
}

static void read_record(const Mu__JobRow *job, struct mu_arena *arena, struct cli_args *args)
{
	uint32_t nodes = MU_MAX(job->nodes_min, 1);
	struct mu_tres requested = {0};

	if (job->imported->req_tres)
		(void)mu_tres_parse(job->imported->req_tres, arena, &requested, NULL);
	add_option(args, OPT_account, job->account, arena);
	add_option(args, OPT_partition, job->partition, arena);
	add_option(args, OPT_qos, job->qos, arena);
	add_option(args, OPT_reservation, job->reservation, arena);
	add_option(args, OPT_constraint, job->spec->features, arena);
	add_option(args, OPT_comment, job->spec->comment, arena);
	add_count(args, OPT_nodes, "", nodes, arena);
	add_count(args, OPT_ntasks, "", mu_tres_get(&requested, "cpu"), arena);
	add_count(args, OPT_mem, "", job->mem_node_mib, arena);
	add_count(args, OPT_gres, "gpu:", mu_tres_get(&requested, "gres/gpu") / nodes, arena);
}

Mu__JobSpec *job_request_make(const Mu__JobRow *job, enum job_request_form form, struct mu_arena *arena)
{
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct cli_args args = {0};
	struct mu_err err = {0};
	unsigned command = MU_SBATCH;
	int code = read_line(job->spec->submit_line, arena, &args, &command);

	if (form == JOB_REQUEST_AS_RECORDED) {
		args = (struct cli_args){0};
		read_record(job, arena, &args);
		spec.has_time_limit_sec = job->spec->has_time_limit_sec;
		spec.time_limit_sec = job->spec->time_limit_sec;
	} else if (code) {
		return NULL;
	}
	drop_files(&args);
	if (cli_spec_make(&args, arena, &spec, &err))
		return NULL;
	spec.has_batch = spec.has_work_dir = true;
	spec.batch = command == MU_SBATCH;
	spec.name = job->spec->name ? job->spec->name : "job";
	spec.work_dir =
	    job->spec->has_work_dir ? job->spec->work_dir : (ProtobufCBinaryData){1, (uint8_t *)"/"};
	spec.submit_host = "localhost";
	spec.submit_line = job->spec->submit_line;
	return mu_arena_dup(arena, &spec, sizeof spec);
}
