/* muster-bundle handles a container's JSON for the shepherd, which runs it as the job's user.
 *
 *   muster-bundle config   reads a BundleRequest, writes the task's config.json and prints the root directory
 *   muster-bundle state    reads the output of RunTimeQuery and prints "PID STATUS"
 *
 * On failure it prints the reason instead, also on standard output, and exits with 1. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "exec/common/spool.h"
#include "exec/oci/config.h"
#include "exec/oci/document.h"
#include "log/os/files.h"
#include "proto/base/text_file.h"

enum { INPUT_MAX_BYTES = 64 << 20 };

/* Without this, jansson would drop a member that it has no memory for. */
static void *allocate_or_abort(size_t size)
{
	void *memory = malloc(size);
	if (!memory)
		abort();
	return memory;
}

static json_t *load_json(const char *path, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct mu_view json;
	if (exe_spool_read(AT_FDCWD, path, &text, err) ||
	    mu_text_verbatim(path, (struct mu_view){text.data, text.len}, &json, err))
		return NULL;
	json_t *config = oci_document_parse(json.data, json.len, err);
	if (!config)
		mu_wrap(err, "%s", path);
	return config;
}

static int write_config(const Mu__BundleRequest *r, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	if (!r || !r->bundle || !r->work_dir || !r->node || !r->task_dir || (r->image && !r->image_root))
		return mu_fail(
		    err, MU_EPROTO,
		    "invalid request: muster-bundle and muster-shepherd must be of the same version");
	json_auto_t *config = r->image ? oci_config_for_image(r, &arena)
				       : load_json(mu_arena_printf(&arena, "%s/config.json", r->bundle), err);
	if (!config)
		return MU_EINVAL;
	if (r->image && r->image_hooks && *r->image_hooks) {
		json_t *hooks = load_json(r->image_hooks, err);
		if (!hooks)
			return mu_wrap(err, "ImageHooks in oci.conf");
		json_object_set_new(config, "hooks", hooks);
	}
	if (oci_config_misses_libcuda(r, &arena))
		dprintf(STDERR_FILENO,
			"slurmstepd: warning: no file on %s matches the libcuda.so of ImageMounts in "
			"oci.conf, so the "
			"container cannot use its GPUs\n",
			r->node);
	const char *root = oci_config_fill(config, r, &arena);
	if (!root)
		return mu_fail(err, MU_EINVAL, "%s/config.json must set root.path", r->bundle);
	oci_document_print(config, &text);
	int dir = open(r->task_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s", r->task_dir, strerror(errno));
	int code = exe_spool_write(dir, "config.json", text.data, text.len, 0600, false, err);
	close(dir);
	if (code == 0)
		printf("%s", root);
	return code;
}

static int run_config(const struct mu_buf *input, struct mu_err *err)
{
	/* Not mu_pb_unpack, which rejects strings that are not UTF-8. */
	Mu__BundleRequest *request = mu__bundle_request__unpack(NULL, input->len, input->data);
	int code = write_config(request, err);
	mu__bundle_request__free_unpacked(request, NULL);
	return code;
}

static int run_state(const struct mu_buf *input, struct mu_err *err)
{
	json_auto_t *state = oci_document_parse(input->data, input->len, err);
	if (!state)
		return MU_EINVAL;
	printf("%" JSON_INTEGER_FORMAT " %s", json_integer_value(json_object_get(state, "pid")),
	       oci_text(json_object_get(state, "status")));
	return 0;
}

static int read_input(struct mu_buf *out, struct mu_err *err)
{
	int rc = files_read_fd(fileno(stdin), INPUT_MAX_BYTES, out);

	if (rc == -EFBIG)
		return mu_fail(err, MU_ELIMIT, "the input of muster-bundle exceeds %d bytes",
			       INPUT_MAX_BYTES);
	return rc ? mu_fail(err, MU_EIO, "muster-bundle cannot read its input: %s", strerror(-rc)) : 0;
}

int main(int argc, char **argv)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf input = {0};
	struct mu_err err = {0};
	if (argc != 2 || (strcmp(argv[1], "config") != 0 && strcmp(argv[1], "state") != 0)) {
		dprintf(STDERR_FILENO, "usage: muster-bundle config|state (started by muster-shepherd)\n");
		return 2;
	}
	json_set_alloc_funcs(allocate_or_abort, free);
	int code = read_input(&input, &err);
	if (code == 0)
		code = strcmp(argv[1], "config") == 0 ? run_config(&input, &err) : run_state(&input, &err);
	if (code)
		printf("%s", err.text);
	return fflush(stdout) || code;
}
