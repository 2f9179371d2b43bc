/* cli/client/host.c: see host.h. */
#include "cli/client/host.h"

#include "cli/client/message.h"

int cli_write_file(const struct cli *c, const char *path, const struct mu_buf *content)
{
	if (!c->host)
		return -EPERM;
	return c->host->files_write(AT_FDCWD, path, O_CREAT | O_TRUNC, 0666, content->data, content->len);
}

int muster_history(struct cli *c, const char *verb, size_t count, char **words)
{
	if (c->host)
		return c->host->exec_history(c, verb, count, words);
	cli_error(c, "%s is available only on the command line", verb);
	return 1;
}
