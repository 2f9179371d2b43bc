/* See read_text.h. */
#include "cli/client/read_text.h"

#include <string.h>

#include "cli/client/conf.h"
#include "proto/base/text_file.h"

enum { CONF_BYTES_MAX = 64 << 20 };

int cli_read_text(const char *path, size_t max, struct mu_arena *arena, char **ret_text, struct mu_err *err)
{
	char *data;
	size_t len;
	int rc = cli_read_file(path, max, arena, &data, &len, err);

	return rc ? rc : mu_text_clean(path, data, len, arena, ret_text, err);
}

int cli_read_conf(const char *path, struct mu_arena *arena, const char **ret_text, struct mu_err *err)
{
	char *data;
	size_t len;
	int rc = cli_read_file(path, CONF_BYTES_MAX, arena, &data, &len, err);

	if (!rc)
		rc = mu_text_verbatim(path, (struct mu_view){(uint8_t *)data, len}, NULL, err);
	if (!rc)
		*ret_text = data;
	return rc;
}

int cli_read_conf_beside(void *main_path, const char *name, struct mu_arena *arena, const char **ret_text,
			 struct mu_err *err)
{
	const char *path = main_path;
	const char *slash = strrchr(path, '/');

	if (name[0] != '/' && slash)
		name = mu_arena_printf(arena, "%.*s/%s", (int)(slash - path), path, name);
	return cli_read_conf(name, arena, ret_text, err);
}
