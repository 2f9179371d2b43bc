/* tests/fuzz/script.c: a batch script, from its #SBATCH lines to the encoded job specification. */
#include <assert.h>
#include <string.h>

#include "cli/submit/spec.h"
#include "proto/schema/pb.h"
#include "tests/fuzz/fuzz.h"

int __wrap_cli_read_file(const char *path, size_t max, struct mu_arena *arena, char **ret,
			 size_t *ret_len, // NOLINT
			 struct mu_err *err);

/* Replaces cli_read_file at link time: a file that an option names holds its own name. */
int __wrap_cli_read_file(const char *path, size_t max, struct mu_arena *arena, char **ret,
			 size_t *ret_len, // NOLINT
			 struct mu_err *err)
{
	*ret = mu_arena_strdup(arena, path);
	*ret_len = strlen(path);
	return 0;
}

static int parse_component(const char *text, size_t size, size_t component, size_t *ret_components,
			   struct mu_arena *arena, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	struct cli_args args = {0};
	int code = cli_script_options(text, size, &args, component, ret_components, arena, err);

	if (code)
		return code;
	cli_args_order(&args);
	code = cli_spec_make(&args, arena, &spec, err);
	if (!code)
		code = cli_spec_check(&spec, err);
	if (code)
		return code;
	/* A controller must be able to decode whatever sbatch accepts. */
	mu_pb_pack(&spec.base, &bytes);
	assert(mu_pb_unpack(&mu__job_spec__descriptor, bytes.data, bytes.len, arena));
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	size_t components = 1;
	int code = cli_script_check(text, size, &err);

	for (size_t i = 0; !code && i < components && i < 3; i++)
		code = parse_component(text, size, i, &components, &arena, &err);
	assert(!code || *err.text);
	mu_arena_free(&arena);
	return 0;
}
