/* cli/client/clusters.c: see clusters.h. */
#include "cli/client/clusters.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/client/ask.h"
#include "cli/client/caller.h"
#include "cli/client/conf.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "log/auth/auth.h"

/* For these commands, "all" includes the clusters of the history server. */
enum { REPORTING_COMMANDS = MU_LISTERS | MU_SREPORT };
enum { READING_COMMANDS = REPORTING_COMMANDS | MU_SCONTROL | MU_SEFF | MU_SPRIO | MU_SSHARE | MU_STRIGGER };

const struct cli_conf *cli_home_conf(const struct cli *c)
{
	return c->conf.home ? c->conf.home : &c->conf;
}

/* The history server takes no tokens, and its socket would see the user of muster-web. */
static bool can_use_history(const struct cli *c)
{
	return cli_home_conf(c)->follower && c->command & READING_COMMANDS && !cli_caller();
}

/* The paths in MusterClusters. A relative one starts at the directory of this host's file. */
static char **listed_files(struct cli *c, size_t *ret_count)
{
	const struct cli_conf *home = cli_home_conf(c);
	const char *slash = strrchr(home->path, '/');
	char **paths = cli_split(&c->arena, home->clusters && !cli_caller() ? home->clusters : "", ret_count);

	for (size_t i = 0; i < *ret_count; i++) {
		paths[i] += strspn(paths[i], " ");
		if (slash && paths[i][0] != '/')
			paths[i] = mu_arena_printf(&c->arena, "%.*s/%s", (int)(slash - home->path),
						   home->path, paths[i]);
	}
	return paths;
}

static int read_listed_file(struct cli *c, const char *path, struct cli_conf *ret, struct mu_err *err)
{
	if (cli_conf_file(path, &c->arena, ret, err))
		return mu_wrap(err, "MusterClusters");
	if (!*ret->cluster || !ret->controllers)
		return mu_fail(err, MU_EINVAL,
			       "MusterClusters: %s needs a ClusterName and a SlurmctldHost line", path);
	return 0;
}

/* Most clusters keep the default directories, where this host has the sockets and the key of its own cluster. */
static const char *separate_directory(struct cli *c, const char *dir, const char *home_dir,
				      const char *cluster)
{
	struct stat theirs, ours;

	if (strcmp(dir, home_dir) == 0 || (stat(dir, &theirs) == 0 && stat(home_dir, &ours) == 0 &&
					   theirs.st_dev == ours.st_dev && theirs.st_ino == ours.st_ino))
		return mu_arena_printf(&c->arena, "%s/%s", dir, cluster);
	return dir;
}

/* A bad file does not hide the others. FILE_ERROR gets its error. */
static bool find_listed(struct cli *c, const char *name, struct cli_conf *ret, struct mu_err *file_error)
{
	const struct cli_conf *home = cli_home_conf(c);
	size_t count;
	char **paths = listed_files(c, &count);

	for (size_t i = 0; i < count; i++) {
		if (read_listed_file(c, paths[i], ret, file_error) || strcasecmp(ret->cluster, name) != 0)
			continue;
		ret->run_dir = separate_directory(c, ret->run_dir, home->run_dir, ret->cluster);
		ret->key_dir = separate_directory(c, ret->key_dir, home->key_dir, ret->cluster);
		ret->home = mu_arena_dup(&c->arena, home, sizeof *home);
		return true;
	}
	return false;
}

/* Forgets all that C has learned from the previous cluster. */
static void use_conf(struct cli *c, struct cli_conf conf)
{
	cli_disconnect(c);
	c->conf = conf;
	c->age_told = c->kept_told = c->has_cluster_key = false;
	c->followed = c->pinned = NULL;
	c->tres_names = NULL;
	c->generation = 0;
	c->own_job = (struct cli_own_job){0};
	if (!cli_caller()) {
		auth_munge_socket(NULL);
		auth_munge_info(conf.auth_info);
	}
}

static int turn_to_history(struct cli *c, const char *name, struct mu_err *err)
{
	struct cli_conf conf = *cli_home_conf(c);

	conf.home = mu_arena_dup(&c->arena, &conf, sizeof conf);
	conf.cluster = mu_arena_strdup(&c->arena, name);
	use_conf(c, conf);
	c->followed = conf.cluster;
	return cli_open(c, err);
}

int cli_turn_to(struct cli *c, const char *name, struct mu_err *err)
{
	struct mu_err file_error = {0};
	struct cli_conf conf;

	if (cli_conf_load(c, err))
		return err->code;
	const struct cli_conf *home = cli_home_conf(c);

	if (!name || strcasecmp(name, home->cluster) == 0) {
		use_conf(c, *home);
		return 0;
	}
	if (find_listed(c, name, &conf, &file_error)) {
		use_conf(c, conf);
		return 0;
	}
	if (*name && can_use_history(c))
		return turn_to_history(c, name, err);
	if (file_error.code)
		return mu_fail(err, MU_EINVAL, "'%.100s' can't be reached now: %s", name, file_error.text);
	return mu_fail(
	    err, MU_EINVAL,
	    "'%.100s' can't be reached now, or it is an invalid entry for --cluster; this cluster is %s, and "
	    "others must be listed in MusterClusters",
	    name, home->cluster);
}

static int ask_followed(struct cli *c, Mu__FollowedRow ***ret, size_t *ret_count, struct mu_err *err)
{
	if (turn_to_history(c, "", err))
		return err->code;
	return cli_query_rows(c, MU__WHAT__WHAT_FOLLOWED, &mu__followed_row__descriptor, (void ***)ret,
			      ret_count, err);
}

static bool history_has(struct cli *c, const char *name)
{
	Mu__FollowedRow **rows = NULL;
	size_t count = 0;

	if (!can_use_history(c) || ask_followed(c, &rows, &count, &(struct mu_err){0}))
		return false;
	for (size_t i = 0; i < count; i++)
		if (strcasecmp(rows[i]->name, name) == 0)
			return true;
	return false;
}

/* With a wrong address in the file, scancel would end another cluster's job of the same ID. */
static int check_identity(struct cli *c, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ask = MU__PING_ASK__INIT;
	Mu__Reply *reply = NULL;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ask;
	int rc = cli_ask_done(c, &request, &reply, err);

	cli_disconnect(c); /* --uid may still change the user, and a socket would keep the present one. */
	if (rc)
		return rc;
	if (reply->answer_case != MU__REPLY__ANSWER_PING || !reply->ping->cluster)
		return mu_fail(err, MU_EPROTO, "the controller's reply has no cluster name");
	if (strcasecmp(reply->ping->cluster, c->conf.cluster) != 0)
		return mu_fail(
		    err, MU_EINVAL,
		    "%s leads to a controller of cluster %s; correct its SlurmctldHost and SlurmctldPort",
		    c->conf.path, reply->ping->cluster);
	return 0;
}

int cli_reach(struct cli *c, const char *name, struct mu_err *err)
{
	struct mu_err cause = {0};

	if (cli_turn_to(c, name, err))
		return err->code;
	if (!c->conf.home || c->followed)
		return 0;
	const char *token = getenv("SLURM_JWT");

	/* Whoever receives a token can use it. Falling back on MUNGE could change the user. */
	if (token && *token && c->cluster_count > 1)
		return mu_fail(err, MU_EINVAL,
			       "SLURM_JWT is not sent to several clusters; name only %s, or unset it", name);
	int rc = check_identity(c, &cause);

	if (!rc)
		return 0;
	if (rc == MU_ETIMEOUT)
		rc = MU_ECONNECT;
	if (rc == MU_ECONNECT && history_has(c, name))
		return turn_to_history(c, name, err);
	return mu_fail(err, rc, "'%s' can't be reached now: %s", name, cause.text);
}

/* c->clusters must have room. */
static void add_name(struct cli *c, const char *name)
{
	for (size_t i = 0; i < c->cluster_count; i++)
		if (strcasecmp(c->clusters[i], name) == 0)
			return;
	c->clusters[c->cluster_count++] = (char *)name;
}

static int select_all(struct cli *c, struct mu_err *err)
{
	Mu__FollowedRow **rows = NULL;
	size_t files, followed = 0;
	char **paths = listed_files(c, &files);
	int rc = 0;

	if (cli_caller() && (c->conf.follower || c->conf.clusters))
		return mu_fail(
		    err, MU_EINVAL,
		    "--clusters=all is not supported here: this cluster is %s; ask each cluster's own server",
		    c->conf.cluster);
	if (c->command & REPORTING_COMMANDS && can_use_history(c))
		rc = ask_followed(c, &rows, &followed, err);
	c->clusters = (char **)mu_arena_alloc(&c->arena, (1 + files + followed) * sizeof *c->clusters);
	add_name(c, cli_home_conf(c)->cluster);
	for (size_t i = 0; i < files; i++) {
		struct cli_conf conf;

		if (read_listed_file(c, paths[i], &conf, err))
			rc = err->code;
		else
			add_name(c, conf.cluster);
	}
	for (size_t i = 0; i < followed; i++)
		add_name(c, rows[i]->name);
	return rc;
}

int cli_select_clusters(struct cli *c, const char *list, struct mu_err *err)
{
	size_t count;

	c->cluster_count = 0;
	if (cli_conf_load(c, err))
		return err->code;
	if (strcasecmp(list, "all") == 0)
		return select_all(c, err);
	c->clusters = cli_split(&c->arena, list, &count);
	if (!count)
		return mu_fail(err, MU_EINVAL, "--clusters is empty; name a cluster, such as %s",
			       cli_home_conf(c)->cluster);
	for (size_t i = 0; i < count; i++)
		add_name(c, c->clusters[i]);
	return 0;
}

int cli_reach_one(struct cli *c, const char *list, struct mu_err *err)
{
	if (cli_select_clusters(c, list, err))
		return err->code;
	if (c->cluster_count > 1)
		return mu_fail(err, MU_EINVAL, "--clusters=%.100s: %s works on only one cluster at a time",
			       list, c->name);
	return cli_reach(c, c->clusters[0], err);
}
