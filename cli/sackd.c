/* cli/sackd.c: see sackd.h. Slurm's sackd also issues credentials for auth/slurm; here MUNGE does that. */
#include "cli/sackd.h"

#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/args/help.h"
#include "cli/client/conf.h"
#include "log/auth/auth_store.h"
#include "log/client/conf_fetch.h"
#include "log/client/conf_files.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "proto/config/keys.h"

enum { FETCH_MSEC = 5000, REFRESH_SEC = 3, CONTINUE = -1 };

static const char USAGE[] = "Usage: sackd [OPTIONS...]\n"
			    "Keep a copy of the cluster's configuration in " CONF_FETCH_RUN_DIR ".\n"
			    "  --conf-server HOST[:PORT][,...]\n"
			    "                   controllers to fetch it from, in this order\n"
			    "  --authinfo TEXT  AuthInfo for the first request, as in socket=PATH\n"
			    "  --disable-reconfig\n"
			    "                   fetch it once, and do not follow changes\n"
			    "  --port PORT      ignored: sackd listens on no port\n"
			    "  -D, --systemd    run in the foreground\n"
			    "  -f FILE          this host has its own configuration; fetch nothing\n"
			    "  -v               log more detail\n"
			    "\n"
			    "Help options:\n"
			    "  -h, --help       print this help and exit\n"
			    "  -V, --version    print the version and exit\n";

struct sackd {
	const char *servers, *file;
	bool foreground, verbose, fetches_once;
	uint64_t written_pos; /* log position of the cached configuration; 0: write the next one */
	int last_error;
};

/* Returns CONTINUE or an exit code. */
static int read_options(struct sackd *s, int argc, char **argv)
{
	enum { CONF_SERVER = 256, AUTHINFO, DISABLE_RECONFIG, PORT };
	static const struct option longs[] = {{"conf-server", required_argument, NULL, CONF_SERVER},
					      {"authinfo", required_argument, NULL, AUTHINFO},
					      {"disable-reconfig", no_argument, NULL, DISABLE_RECONFIG},
					      {"port", required_argument, NULL, PORT},
					      {"systemd", no_argument, NULL, 'D'},
					      {"help", no_argument, NULL, 'h'},
					      {"version", no_argument, NULL, 'V'},
					      {0}};

	for (int option; (option = getopt_long(argc, argv, "Df:vhV", longs, NULL)) != -1;) {
		if (option == CONF_SERVER) {
			s->servers = optarg;
		} else if (option == AUTHINFO) {
			auth_munge_info(optarg);
		} else if (option == DISABLE_RECONFIG) {
			s->fetches_once = true;
		} else if (option == PORT) {
			continue; /* The controllers do not call sackd. */
		} else if (option == 'f') {
			s->file = optarg;
		} else if (option == 'D' || option == 'v') {
			*(option == 'D' ? &s->foreground : &s->verbose) = true;
		} else if (option == 'V') {
			cli_version(stdout);
			return 0;
		} else {
			(void)fputs(USAGE, option == 'h' ? stdout : stderr);
			return option != 'h';
		}
	}
	if (optind < argc)
		diag_fatal("unexpected argument \"%s\"; see sackd --help", argv[optind]);
	return CONTINUE;
}

/* Leaves S->servers NULL if a local file takes precedence. */
static void choose_source(struct sackd *s, struct mu_arena *arena)
{
	const char *path = s->file;
	Mu__Config *config = NULL;
	struct mu_err err = {0};

	if (!path && !cli_conf_find(arena, &path, NULL) && conf_files_is_cached(path))
		path = NULL;
	if (s->servers) {
		if (path && !s->file)
			diag_error("commands read %s before the fetched configuration; remove that file",
				   path);
	} else if (path) {
		if (conf_files_parse(path, NULL, NULL, arena, &config, &err))
			diag_fatal("%s", err.text);
		diag_info("this host has its own configuration, %s, so there is nothing to fetch", path);
	} else {
		s->servers = conf_fetch_default_servers(arena);
		if (!s->servers)
			diag_fatal("no configuration server is known; use --conf-server HOST[:PORT]");
	}
}

static int refresh(struct sackd *s, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__ConfigRow *row = NULL;
	uint8_t key[32];
	int rc = conf_fetch_configless(s->servers, FETCH_MSEC, &arena, &row, key, err);

	/* A controller that is cut off from the others may answer with an older configuration. */
	if (rc || (row->since_pos <= s->written_pos && conf_files_is_cached(CONF_FETCH_RUN_FILE)))
		return rc;
	rc = auth_store_public(mu_conf_MusterKeyDir(row->config), "cluster", key, err);
	if (!rc)
		rc = conf_files_write(row, CONF_FETCH_RUN_DIR, true, err);
	if (rc)
		return rc;
	s->written_pos = row->since_pos;
	diag_info("stored the configuration of cluster %s in %s", row->config->cluster_name,
		  CONF_FETCH_RUN_DIR);
	return 0;
}

static void refresh_and_report(struct sackd *s)
{
	struct mu_err err = {0};
	bool is_done = s->fetches_once && s->written_pos;
	int rc = s->servers && !is_done ? refresh(s, &err) : 0;
	bool unreachable = client_is_unreachable(rc);

	if (rc && !unreachable && daemon_is_starting() && !s->foreground)
		diag_fatal("%s", err.text);
	if (rc == MU_EINVAL)
		diag_fatal("%s", err.text);
	if (rc && rc != s->last_error)
		diag_error("%s; sackd (process %d) keeps trying", err.text, getpid());
	s->last_error = rc;
	daemon_ready(rc && !conf_files_is_cached(CONF_FETCH_RUN_FILE));
}

int cli_sackd(int argc, char **argv)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sackd s = {0};
	sigset_t signals;

	(void)diag_open("sackd", NULL, DIAG_INFO, 1);
	int rc = read_options(&s, argc, argv);

	if (rc != CONTINUE)
		return rc;
	diag_set_level(s.verbose ? DIAG_DEBUG : DIAG_INFO);
	choose_source(&s, &arena);
	daemon_start(!s.foreground);
	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGTERM);
	(void)sigaddset(&signals, SIGINT);
	(void)sigaddset(&signals, SIGHUP);
	(void)sigaddset(&signals, SIGUSR2);
	(void)sigprocmask(SIG_BLOCK, &signals, NULL);
	for (int received = 0; received != SIGTERM && received != SIGINT;) {
		if (received == SIGHUP)
			s.written_pos = 0;
		refresh_and_report(&s);
		received = sigtimedwait(&signals, NULL, &(struct timespec){.tv_sec = REFRESH_SEC});
	}
	return 0;
}
