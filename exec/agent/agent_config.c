/* exec/agent/agent_config.c: see agent_config.h. */
#include "exec/agent/agent_config.h"
#include "exec/agent/agent_dynamic.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "exec/agent/runtime/agent_wait.h"
#include "exec/hardware/override.h"
#include "log/auth/auth_discover.h"
#include "log/auth/auth_store.h"
#include "log/client/conf_fetch.h"
#include "log/client/conf_files.h"
#include "log/client/discover.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/conf_fold.h"
#include "proto/config/keys.h"

#ifndef MU_SYSCONFDIR
#define MU_SYSCONFDIR "/etc"
#endif

enum { FETCH_MSEC = 5000, NODES_MAX = 65536 };

/* What the node's line asked of the hardware when that was last checked. */
static struct hardware_request {
	uint64_t cpus, memory_mib, tmp_disk_mib, overrides;
} requested;

static void full_host_name(char ret_name[256])
{
	if (gethostname(ret_name, 256))
		diag_fatal("cannot get the host name: %s", strerror(errno));
	ret_name[255] = '\0';
}

void agent_config_host_name(char ret_name[256])
{
	full_host_name(ret_name);
	ret_name[strcspn(ret_name, ".")] = '\0';
}

static const Mu__NodeConf *node_on_host(const Mu__Config *config, const char *host)
{
	for (size_t i = 0; i < config->n_node; i++) {
		const Mu__NodeConf *node = config->node[i];

		if (strcasecmp(node->name, host) == 0 ||
		    (node->hostname && strcasecmp(node->hostname, host) == 0))
			return node;
	}
	return NULL;
}

/* CONFIG may be folded. The result is in ARENA or borrowed from CONFIG. */
static const Mu__NodeConf *find_node(const struct agent *a, const Mu__Config *config, struct mu_arena *arena)
{
	char short_name[256], full_name[256];
	const char *const hosts[] = {short_name, full_name, "localhost"};
	const Mu__NodeConf *node = NULL;
	Mu__Config *expanded;

	if (mu_conf_expand(config, NODES_MAX, arena, &expanded, NULL))
		return NULL;
	agent_config_host_name(short_name);
	full_host_name(full_name);
	for (size_t i = 0; i < expanded->n_node; i++) {
		if (a->emulate && strcmp(expanded->node[i]->name, short_name) == 0)
			diag_fatal("--emulate is not allowed: this host (%s) is a configured node; use "
				   "SlurmdParameters=config_overrides instead",
				   short_name);
		if (a->node[0] && strcmp(expanded->node[i]->name, a->node) == 0)
			node = expanded->node[i];
	}
	for (size_t i = 0;
	     i < sizeof hosts / sizeof *hosts - (a->dynamic != AGENT_STATIC) && !a->node[0] && !node; i++)
		node = node_on_host(expanded, hosts[i]);
	return node;
}

static int no_such_node(const struct agent *a, const char *where, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	char host[256];

	agent_config_host_name(host);
	const char *name = a->node[0] ? a->node : host;
	const char *nearest = mu_conf_nearest_nodes(a->config, name, &arena);

	return mu_fail(
	    err, MU_ENODENAME,
	    "%s has no NodeName=%s%s%s; add the line that slurmd -C prints and run scontrol reconfigure, "
	    "specify the node's name with -N, or start a dynamic node with -Z",
	    where, name, *nearest ? ", but it has NodeName=" : "", nearest);
}

static void log_note(void *arg, const char *sentence)
{
	(void)arg;
	diag(DIAG_VERBOSE, "%s", sentence);
}

static int read_config(struct agent *a, const char *path, struct mu_err *err)
{
	char cached[PATH_MAX];
	/* The cache is also written, which must not happen through a link. */
	const char *name =
	    a->configless ? realpath(path, cached) : conf_files_lasting_path(path, &a->conf_arena);

	if (!name)
		return mu_fail(err, MU_ENOENT, "configuration file %s: %s", path, strerror(errno));
	(void)snprintf(a->conf_path, sizeof a->conf_path, "%s", name);
	int rc = conf_files_parse(a->conf_path, log_note, NULL, &a->conf_arena, &a->config, err);

	if (rc)
		return rc;
	auth_munge_info(mu_conf_stored(a->config, MU_KEY_AuthInfo));
	a->conf = find_node(a, a->config, &a->conf_arena);
	return a->conf ? 0 : no_such_node(a, a->conf_path, err);
}

/* RC is the result of read_config. ERR keeps its message unless -F or -Z was given. */
static int define_dynamic(struct agent *a, int rc, struct mu_err *err)
{
	MU_CLEANUP(client_close) struct client client = {0};
	char host[256];

	if ((rc && rc != MU_ENODENAME) || (!rc && !a->dynamic) ||
	    (a->print_gres && a->dynamic != AGENT_DYNAMIC_NORMAL))
		return rc;
	agent_config_host_name(host);
	client_open_config(&client, a->config);
	(void)auth_discover_local(mu_conf_MusterKeyDir(a->config), &client.keys, NULL);
	struct mu_err cause = {0};
	int code = agent_dynamic_define(a, host, &client, &cause);

	if (code == MU_EINVAL)
		diag_fatal("%s", cause.text);
	if (code && a->dynamic)
		return mu_fail(err, MU_ENODENAME, "%s", cause.text);
	return code ? rc : 0;
}

/* A node whose copy of slurm.conf is older than its own NodeName line takes that line from the controllers. */
static int load_local(struct agent *a, const char *path, struct mu_err *err)
{
	MU_CLEANUP(client_close) struct client client = {0};
	Mu__ConfigRow *row = NULL;
	int rc = read_config(a, path, err);

	if (rc != MU_ENODENAME || a->print_gres || a->dynamic)
		return rc;
	client_open_config(&client, a->config);
	if (!auth_discover_local(mu_conf_MusterKeyDir(a->config), &client.keys, NULL) &&
	    !conf_fetch_active(&client, FETCH_MSEC / 2, &a->conf_arena, &row, NULL))
		a->conf = find_node(a, row->config, &a->conf_arena);
	if (!a->conf)
		return rc;
	diag_info("%s does not list node %s; using its definition in the active configuration", a->conf_path,
		  a->conf->name);
	return 0;
}

/* The link is for the commands on this host. A directory there belongs to sackd and is left alone. */
static void link_cache(const char *cache_dir)
{
	char temporary[64];
	int rc = files_make_parents(CONF_FETCH_RUN_DIR);

	(void)snprintf(temporary, sizeof temporary, "%s.%d", CONF_FETCH_RUN_DIR, getpid());
	if (!rc && (symlink(cache_dir, temporary) || rename(temporary, CONF_FETCH_RUN_DIR)))
		rc = -errno;
	(void)unlink(temporary);
	if (rc && rc != -EISDIR)
		diag_error("cannot link %s to %s: %s", CONF_FETCH_RUN_DIR, cache_dir, strerror(-rc));
}

/* Without a configuration, the node's name is that of -N, or is taken to be the host's. */
static void report_rejection(const struct agent *a, const char *servers, enum mu_cause cause)
{
	MU_CLEANUP(client_close) struct client client = {0};
	char host[256];

	agent_config_host_name(host);
	if (!client_open_servers(&client, servers, NULL))
		client_discover_send_note(client.remote, a->node[0] ? a->node : host, cause, FETCH_MSEC);
}

static int fetch_config(struct agent *a, const char *servers, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__ConfigRow *row = NULL;
	uint8_t key[32];
	int rc = conf_fetch_configless(servers, FETCH_MSEC, &arena, &row, key, err);

	if (rc == MU_EAUTH)
		report_rejection(a, servers, err->cause);
	if (rc)
		return rc;
	const Mu__NodeConf *node = find_node(a, row->config, &arena);

	char host[256];

	agent_config_host_name(host);
	const char *spool = agent_config_path(mu_conf_SlurmdSpoolDir(row->config),
					      node	   ? node->name
					      : a->node[0] ? a->node
							   : host,
					      &arena);
	const char *cache_dir = mu_arena_printf(&arena, "%s/conf-cache", spool);
	const char *key_dir = mu_conf_MusterKeyDir(row->config);

	rc = auth_store_public(key_dir, "cluster", key, err);
	if (rc == MU_EEXIST)
		return mu_fail(err, MU_EAUTH,
			       "%s does not have the key in %s/cluster.pub; if the cluster was set up anew, "
			       "remove that file",
			       servers, key_dir);
	if (!rc)
		rc = conf_files_write(row, cache_dir, true, err);
	if (rc)
		return rc;
	link_cache(cache_dir);
	return read_config(a, mu_arena_printf(&arena, "%s/%s", cache_dir, CONF_FILES_MAIN), err);
}

/* The cached copy lets a restarted agent look after its jobs while the controllers are down. */
static int load_fetched(struct agent *a, const char *servers, struct mu_err *err)
{
	int rc = fetch_config(a, servers, err);

	if (!rc || rc == MU_EINVAL || rc == MU_ENODENAME || !conf_files_is_cached(CONF_FETCH_RUN_FILE))
		return rc;
	int cached = read_config(a, CONF_FETCH_RUN_FILE, NULL);

	if (cached && !(cached == MU_ENODENAME && a->dynamic == AGENT_DYNAMIC_NORMAL))
		return rc;
	diag_error("%s; using the cached %s", err->text, a->conf_path);
	return cached;
}

static const char *local_path(const struct agent *a)
{
	const char *const named[] = {a->conf_option, getenv("SLURM_CONF"), getenv("MUSTER_CONF")};
	static const char *const usual[] = {MU_SYSCONFDIR "/muster/muster.conf", "/etc/muster/muster.conf",
					    "/etc/slurm/slurm.conf"};

	for (size_t i = 0; i < sizeof named / sizeof *named; i++)
		if (named[i] && named[i][0])
			return named[i];
	for (size_t i = 0; i < sizeof usual / sizeof *usual; i++)
		if (access(usual[i], R_OK) == 0)
			return usual[i];
	return NULL;
}

void agent_config_load(struct agent *a)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = a->conf_servers ? NULL : local_path(a);
	const char *servers = a->conf_servers;

	if (!path && !servers && a->print_gres && access(CONF_FETCH_RUN_FILE, R_OK) == 0)
		path = CONF_FETCH_RUN_FILE;
	if (!path && !servers)
		servers = conf_fetch_default_servers(&arena);
	if (!path && !servers)
		diag_fatal(
		    "no readable configuration file found (tried SLURM_CONF, MUSTER_CONF, "
		    "/etc/muster/muster.conf, "
		    "/etc/slurm/slurm.conf); create one, specify one with -f, or use --conf-server HOST");
	a->configless = !path;
	for (bool first = true;; first = false) {
		struct mu_err err = {0};
		int rc = define_dynamic(a, path ? load_local(a, path, &err) : load_fetched(a, servers, &err),
					&err);

		if (!rc)
			break;
		/* Later errors may come from a file that is being edited. */
		if (a->print_gres || (first && (path ? rc != MU_ENODENAME : rc == MU_EINVAL || rc == MU_EIO)))
			diag_fatal("%s", err.text);
		err.code = rc;
		agent_wait_report(&err);
		mu_arena_free(&a->conf_arena);
		clock_sleep_msec(agent_wait_pause_msec());
	}
	agent_wait_end();
	(void)snprintf(a->node, sizeof a->node, "%s", a->conf->name);
}

int agent_config_check(struct agent *a, struct mu_err *err)
{
	const char *path = a->conf_servers ? NULL : local_path(a);
	int rc = read_config(a, path ? path : CONF_FETCH_RUN_FILE, err);
	char host[256];

	/* The controllers may know the node, or it may be dynamic. */
	if (rc && rc != MU_ENODENAME)
		return rc;
	if (a->config->local_error)
		return mu_fail(err, MU_EINVAL, "%s", a->config->local_error);
	agent_config_host_name(host);
	if (!a->node[0])
		(void)snprintf(a->node, sizeof a->node, "%s", a->conf ? a->conf->name : host);
	return 0;
}

static struct hardware_request request_of(const Mu__Config *config, const Mu__NodeConf *node)
{
	return (struct hardware_request){node->cpus, node->real_memory_mib, node->tmp_disk_mib,
					 mu_conf_SlurmdParameters_config_overrides(config)};
}

static bool has_enough(const struct exe_inventory *have)
{
	return have->cpus >= requested.cpus && have->real_memory_mib >= requested.memory_mib &&
	       have->tmp_disk_mib >= requested.tmp_disk_mib;
}

static void check_hardware(struct agent *a, const Mu__Config *config, const Mu__NodeConf *node)
{
	struct exe_inventory *have = &a->inventory;

	requested = request_of(config, node);
	if (has_enough(have))
		return;
	diag(requested.overrides ? DIAG_INFO : DIAG_ERROR,
	     "node %s is configured with more than this host has (CPUs=%u RealMemory=%llu TmpDisk=%llu); %s",
	     a->node, have->cpus, (unsigned long long)have->real_memory_mib,
	     (unsigned long long)have->tmp_disk_mib,
	     requested.overrides ? "config_overrides is set, so jobs share the hardware"
				 : "it runs no jobs until you correct its NodeName line or, for a trial, set "
				   "SlurmdParameters=config_overrides, and run scontrol reconfigure");
	if (requested.overrides)
		exe_inventory_override(have, node);
}

void agent_config_check_hardware(struct agent *a)
{
	check_hardware(a, a->config, a->conf);
	a->config_wanted |=
	    !has_enough(&a->inventory); /* The active configuration may have config_overrides. */
}

void agent_config_changed(struct agent *a, const Mu__ConfigRow *row)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__NodeConf *node = find_node(a, row->config, &arena);
	struct mu_err err = {0};

	if (a->configless && conf_files_are_served(row->config) &&
	    conf_files_write(row, dirname(mu_arena_strdup(&arena, a->conf_path)), true, &err))
		diag_error("the cached configuration is out of date: %s", err.text);
	if (a->topology) /* The switch or block may have been added or removed. */
		a->gpu.changed = true;
	if (!node || a->emulate)
		return;
	struct hardware_request now = request_of(row->config, node);

	if (memcmp(&now, &requested, sizeof now) != 0)
		check_hardware(a, row->config, node);
	else if (has_enough(&a->inventory))
		return;
	a->gpu.changed = true; /* Sends the whole inventory, once the previous registration has been seen. */
}

char *agent_config_path(const char *pattern, const char *node, struct mu_arena *arena)
{
	char *path = mu_conf_path(pattern, node, arena), *at = strstr(path, "%h");
	char host[256] = "";

	/* Version 0.1.0 left %h as it is, and its spool may still hold running jobs. */
	if (!at || access(path, F_OK) == 0 || gethostname(host, sizeof host - 1))
		return path;
	return mu_arena_printf(arena, "%.*s%.*s%s", (int)(at - path), path, (int)strcspn(host, "."), host,
			       at + 2);
}
