/* cli/client/active_config.c: fetches the active configuration and writes it to files. */

#include <string.h>
#include <unistd.h>

#include "cli/client/active_config.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/host.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "proto/config/conf_print.h"
#include "proto/config/energy.h"
#include "proto/config/sandbox.h"

int muster_held_config(struct cli *c, const Mu__ConfigRow **ret, struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_CONFIG);
	Mu__ConfigRow *row = NULL;
	int rc;

	rc = cli_query_one(c, &ask, &mu__config_row__descriptor, (void **)&row, err);
	if (rc)
		return rc;
	if (!row || !row->config)
		return mu_fail(err, MU_ENOTREADY, "The controllers have no configuration yet");
	*ret = row;
	return 0;
}

bool cli_gathers_energy(struct cli *c)
{
	const Mu__ConfigRow *row;

	return muster_held_config(c, &row, &(struct mu_err){0}) == 0 && mu_conf_gathers_energy(row->config);
}

static int write_text(struct cli *c, const char *path, const struct mu_buf *text)
{
	int rc = cli_write_file(c, path, text);

	if (rc)
		cli_error(c, "failed to write file `%s`: %s", path, strerror(-rc));
	return rc != 0;
}

/* gres.conf and cgroup.conf are found beside the main file: none may be there that says something else. */
static int write_beside(struct cli *c, const char *path, const char *name, const struct mu_buf *text)
{
	const char *slash = strrchr(path, '/');
	const char *full =
	    mu_arena_printf(&c->arena, "%.*s%s", slash ? (int)(slash + 1 - path) : 0, path, name);

	if (access(full, F_OK) == 0) {
		cli_error(c,
			  "%s already exists and would be read together with %s; write to an empty directory",
			  full, path);
		return 1;
	}
	return text->len ? write_text(c, full, text) : 0;
}

int muster_config_write(struct cli *c, const char *path)
{
	struct mu_buf text MU_CLEANUP(mu_buf_free) = {0};
	struct mu_buf gres MU_CLEANUP(mu_buf_free) = {0};
	struct mu_buf cgroup MU_CLEANUP(mu_buf_free) = {0};
	const Mu__ConfigRow *held = NULL;
	struct mu_err err = {0};

	mu_buf_str(&text, "# Active cluster configuration, written by scontrol write config.\n");
	if (muster_held_config(c, &held, &err) || mu_conf_write(held->config, &text, &gres, &cgroup, &err))
		return cli_failed(c, &err);
	if (!path && (gres.len || cgroup.len))
		cli_message(c, "scontrol: gres.conf and cgroup.conf are not shown; write config FILE writes "
			       "them to the directory of FILE\n");
	if (!path) {
		fwrite(text.data, 1, text.len, c->out);
		return 0;
	}
	if (write_beside(c, path, "gres.conf", &gres) || write_beside(c, path, "cgroup.conf", &cgroup) ||
	    write_text(c, path, &text))
		return 1;
	fprintf(c->out, "configuration written to %s\n", path);
	return 0;
}

bool cli_is_sandbox(const struct cli *c)
{
	return c->conf.controllers == 1 && strcmp(c->conf.controller[0].name, FORK_CONTROLLER) == 0;
}

const Mu__ClusterRow *cli_cluster_row(struct cli *c, struct mu_err *err)
{
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_CLUSTER);
	void *row = NULL;

	if (!cli_query_one(c, &query, &mu__cluster_row__descriptor, &row, err) && !row)
		(void)mu_fail(err, MU_ENOTREADY, "The cluster has no state yet");
	return row;
}

int cli_config_in_force(struct cli *c, const Mu__Config **ret, struct mu_err *err)
{
	void **rows;
	size_t n;

	int rc = cli_query_rows(c, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &rows, &n, err);
	if (!rc && !n)
		rc = mu_fail(err, MU_ENOTREADY, "The cluster has no configuration yet");
	if (!rc)
		*ret = ((Mu__ConfigRow *)rows[0])->config;
	return rc;
}
