/* log/client/node_line.c: see node_line.h. */
#include "log/client/node_line.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/os/files.h"
#include "proto/base/buf.h"
#include "proto/base/text_file.h"
#include "proto/config/keys.h"

#define NAME "the node's definition"

enum { FILE_BYTES_MAX = 64 << 20 };

/* Only gres.conf and the files that it includes concern a node's line. */
static int read_file(void *arg, const char *name, struct mu_arena *arena, const char **ret_text,
		     struct mu_err *err)
{
	const char *conf_path = arg;
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (!conf_path || strcmp(name, "cgroup.conf") == 0)
		return mu_fail(err, MU_ENOENT, "%s is not read", name);
	const char *slash = name[0] == '/' ? NULL : strrchr(conf_path, '/');
	const char *path =
	    slash ? mu_arena_printf(arena, "%.*s/%s", (int)(slash - conf_path), conf_path, name) : name;
	int rc = files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, &text);

	if (rc)
		return mu_fail(err, rc == -ENOENT ? MU_ENOENT : MU_EIO, "Unable to open file %s: %s", path,
			       strerror(-rc));
	rc = mu_text_verbatim(path, (struct mu_view){text.data, text.len}, NULL, err);
	if (!rc)
		*ret_text = mu_arena_strdup(arena, (char *)text.data);
	return rc;
}

int node_line_parse(const char *line, const Mu__Config *config, const char *conf_path, struct mu_arena *arena,
		    Mu__Config **ret, struct mu_err *err)
{
	struct mu_err cause = {0};
	const char *types = mu_conf_stored(config, MU_KEY_GresTypes);

	if (strpbrk(line, "\r\n"))
		return mu_fail(err, MU_EINVAL, NAME " must be one line");
	const char *text = mu_arena_printf(arena, "ClusterName=c\nSlurmctldHost=c\nSlurmdPort=%s\n%s%s\n%s\n",
					   mu_conf_text(config, MU_KEY_SlurmdPort), types ? "GresTypes=" : "",
					   types ? types : "", line);

	if (mu_conf_parse_argument(NAME, text, read_file, (void *)conf_path, arena, ret, &cause))
		return mu_fail(err, MU_EINVAL, "%s", cause.text);
	return (*ret)->n_node ? 0 : mu_fail(err, MU_EINVAL, NAME " names no node");
}
