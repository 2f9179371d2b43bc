/* ctld/main.c: musterd: options, start, the loop, stop. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/user_cache.h"
#include "log/auth/auth_rotation.h"
#include "log/client/conf_files.h"
#include "log/ctld/check.h"
#include "log/ctld/commit/id_skip.h"
#include "log/ctld/commit/pass.h"
#include "log/ctld/core.h"
#include "log/ctld/jwks_file.h"
#include "log/ctld/rpc/edge.h"
#include "log/ctld/rpc/follow.h"
#include "log/ctld/metrics/endpoint.h"
#include "log/ctld/rpc/request.h"
#include "log/ctld/runtime/disk.h"
#include "log/ctld/runtime/first_start.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/key_use.h"
#include "log/ctld/runtime/nodekeys.h"
#include "log/ctld/runtime/own_config.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/reply.h"
#include "log/ctld/runtime/req.h"
#include "log/ctld/runtime/revocations.h"
#include "log/ctld/runtime/startup.h"
#include "log/ctld/runtime/tokens.h"
#include "log/ctld/site/filter_pool.h"
#include "log/ctld/storage/open.h"
#include "log/ctld/storage/reclaim.h"
#include "log/ctld/storage/scrub.h"
#include "log/ctld/view/damage.h"
#include "log/ctld/view/project.h"
#include "log/ctld/view/keep.h"
#include "log/ctld/view/read.h"
#include "log/os/safe_open.h"
#include "log/shared/address.h"
#include "log/shared/setup.h"
#include "log/ctld/runtime/trace.h"
#include "log/net/stream.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/previous/ctld/window.h"
#include "log/os/files.h"
#include "log/os/pidfile.h"
#include "proto/config/conf.h"
#include "proto/schema/version.h"

static const char USAGE[] =
    "Usage: musterd [OPTIONS...]\n"
    "Run a Muster controller.\n"
    "  -D             run in the foreground\n"
    "  -f FILE        configuration (default: $SLURM_CONF, /etc/muster/muster.conf)\n"
    "  -n NAME        this controller's name in SlurmctldHost (default: host name)\n"
    "  -n NUMBER      nice value\n"
    "  -L FILE        log file, instead of SlurmctldLogFile\n"
    "  -s             change to the log file's directory or StateSaveLocation\n"
    "  -d, -r, -R     defaults: run in the background and recover all state\n"
    "  --systemd      as -D; readiness is reported if NOTIFY_SOCKET is set\n"
    "  -t             validate the configuration, then exit\n"
    "  --reload       apply this controller's file to the running cluster, and exit\n"
    "  --fetch-jwks   save the identity provider's keys in the jwks file, and exit\n"
    "  --check-jwks   only compare them; the exit status is 2 if they differ\n"
    "  -v             log more detail; may be repeated\n"
    "  --new-cluster  let the next start bootstrap a cluster in an empty\n"
    "                 StateSaveLocation although the key has served one, and exit\n"
    "  -c             the same, but start at once; refused if there is any state\n"
    "  --void POS --chain HASH\n"
    "                 after two crashes at log position POS, skip that entry from\n"
    "                 the next start; the cluster resumes once a majority does so\n"
    "  --no-scheduling\n"
    "                 start no jobs; for recovery from a crash in the scheduler\n"
    "  --owner-only   serve only root and the user that it runs as; for a sandbox\n"
    "  --follower     run as a history server for the clusters in MusterFollow\n"
    "  --clock-skew SECONDS\n"
    "                 offset the clock (for testing)\n"
    "\n"
    "Help options:\n"
    "  -h, --help     print this help and exit\n"
    "  -V, --version  print the version and exit\n";

static bool only_request_cluster, only_reload, only_jwks, replace_jwks;

/* -c and --new-cluster. The second only records the request, so that a service manager can start the daemon. */
static void request_new_cluster(const struct ctl *c)
{
	struct mu_err err = {0};

	if (ctl_key_use_request_cluster(c, &err)) {
		fprintf(stderr, "musterd: error: %s\n", err.text);
		exit(1);
	}
	if (!only_request_cluster)
		return;
	printf("controller %s may bootstrap a new cluster when it next starts\n", c->opt.name);
	exit(0);
}

/* Options of slurmctld(8) that need no state of their own in options(). */
static void slurmctld_option(struct ctl *c, int option)
{
	switch (option) {
	case 'd':
		c->opt.foreground = false;
		return;
	case 'r':
	case 'R':
		return;
	case 'L':
		c->opt.log_file = optarg;
		return;
	case 's':
		c->opt.change_dir = true;
		return;
	case 'n':
		if (optarg[0] == '-' || optarg[0] == '+')
			daemon_set_nice(optarg);
		else
			(void)snprintf(c->opt.name, sizeof c->opt.name, "%s", optarg);
		return;
	case 'i':
		diag_fatal("-i is not supported, because ignoring damaged state would lose jobs; start without it, and the "
			   "controller repairs the damage or names the procedure");
	default:
		fprintf(stderr, "Try \"musterd --help\" for more information\n");
		exit(1);
	}
}

static void options(struct ctl *c, int argc, char **argv)
{
	static const struct option longs[] = {{"help", no_argument, NULL, 'h'},
					      {"version", no_argument, NULL, 'V'},
					      {"clock-skew", required_argument, NULL, 1},
					      {"follower", no_argument, NULL, 2},
					      {"void", required_argument, NULL, 3},
					      {"chain", required_argument, NULL, 4},
					      {"no-scheduling", no_argument, NULL, 'S'},
					      {"owner-only", no_argument, NULL, 'O'},
					      {"new-cluster", no_argument, NULL, 5},
					      {"reload", no_argument, NULL, 6},
					      {"fetch-jwks", no_argument, NULL, 7},
					      {"check-jwks", no_argument, NULL, 8},
					      {"systemd", no_argument, NULL, 'D'},
					      {NULL, 0, NULL, 0}};
	char *end;
	int o;

	while ((o = getopt_long(argc, argv, "DdrRisL:f:n:tvchV", longs, NULL)) != -1) {
		switch (o) {
		case 'D':
			c->opt.foreground = true;
			break;
		case 'f':
			c->opt.conf_path = optarg;
			break;
		case 't':
			c->opt.check = true;
			break;
		case 'v':
			c->opt.verbose++;
			break;
		case 'c':
			c->opt.clean = true;
			break;
		case 1:
			c->opt.clock_skew_usec = strtoll(optarg, NULL, 10) * 1000000;
			break;
		case 2:
			c->opt.follower = true;
			break;
		case 3:
			c->opt.void_pos = strtoull(optarg, &end, 10);
			if (*optarg < '0' || *optarg > '9' || *end || !c->opt.void_pos) {
				fprintf(stderr, "musterd: error: --void takes a position, not \"%s\"\n", optarg);
				exit(1);
			}
			break;
		case 4:
			c->opt.void_chain = optarg;
			break;
		case 5:
			only_request_cluster = true;
			break;
		case 6:
			only_reload = true;
			break;
		case 7:
		case 8:
			only_jwks = true;
			replace_jwks = o == 7;
			break;
		case 'O':
			c->opt.owner_only = true;
			break;
		case 'S':
			c->opt.no_scheduling = true;
			break;
		case 'V':
			printf("slurm %s (muster %s)\n", MU_SLURM_VERSION, MU_VERSION);
			exit(0);
		case 'h':
			fputs(USAGE, stdout);
			exit(0);
		default:
			slurmctld_option(c, o);
		}
	}
	if (!c->opt.void_pos != !c->opt.void_chain) {
		fprintf(stderr, "musterd: error: --void POS and --chain HASH must be used together\n");
		exit(1);
	}
	if ((only_request_cluster || only_reload) && c->opt.follower) {
		fprintf(stderr, "musterd: error: --%s does not apply to a history server\n",
			only_reload ? "reload" : "new-cluster");
		exit(1);
	}
	if (optind < argc) {
		fprintf(stderr, "musterd: error: unexpected argument \"%s\"\n", argv[optind]);
		exit(1);
	}
}

/* What musterd --void ends with. */
static int pass_over(struct ctl *c)
{
	struct mu_err err = {0};

	if (ctl_pass_word(c, c->opt.void_pos, c->opt.void_chain, &err)) {
		fprintf(stderr, "musterd: error: %s\n", err.text);
		return 1;
	}
	printf("controller %s will skip position %llu when it next starts; the cluster resumes once a "
	       "majority of controllers has skipped it\n",
	       c->opt.name, (unsigned long long)c->opt.void_pos);
	return 0;
}

/* Before the PID file is written, so that it goes on naming the controller that runs. */
static void refuse_second_instance(struct ctl *c)
{
	int fd;

	if (c->socket_path && stream_connect(mu_arena_printf(&c->conf_arena, "ipc://%s", c->socket_path), 1000, &fd, NULL) == 0)
		diag_fatal("Controller %s is already running: its socket %s is in use. Stop it first, or use scontrol "
			   "reconfigure to apply a new configuration.",
			   c->opt.name, c->socket_path);
}

static void write_pid(const struct ctl *c)
{
	if (!c->pid_path || !*c->pid_path)
		return;
	(void)files_make_parents(c->pid_path);
	pidfile_write("SlurmctldPidFile", c->pid_path);
}

/* SlurmUser reopens the file on SIGHUP. A link or device that stands in for it keeps its owner. */
static void give_log_file(const struct ctl *c, const char *path)
{
	int fd = geteuid() || !c->slurm_uid ? -1 : safe_open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0);
	struct stat st;

	if (fd < 0)
		return;
	if (!fstat(fd, &st) && S_ISREG(st.st_mode) && st.st_nlink == 1 && fchown(fd, c->slurm_uid, (gid_t)-1))
		diag_error("Cannot change the owner of %s to SlurmUser: %m.", path);
	close(fd);
}

static void open_diag(struct ctl *c)
{
	const char *file = mu_conf_stored(c->conf, MU_KEY_SlurmctldLogFile), *word = mu_conf_SlurmctldDebug(c->conf);
	const char *at;
	struct mu_err err = {0};
	enum diag_level level = DIAG_INFO;
	char *path = NULL;

	if (diag_level_parse(word, &level))
		diag_fatal("Invalid SlurmctldDebug=%s; expected quiet, fatal, error, info, verbose, debug, "
			   "debug2 ... debug5 or 0-9.",
			   word);
	level += (enum diag_level)c->opt.verbose;
	if (c->opt.log_file)
		file = c->opt.log_file;
	if (file && !strcmp(file, "(null)"))
		file = NULL;
	if (file) {
		at = strstr(file, "%n");
		path = at ? mu_arena_printf(&c->conf_arena, "%.*s%s%s", (int)(at - file), file, c->opt.name, at + 2) : mu_arena_strdup(&c->conf_arena, file);
		(void)files_make_parents(path);
	}
	if (diag_open(c->opt.follower ? "muster-follower" : "musterd", path, level > DIAG_DEBUG5 ? DIAG_DEBUG5 : level, c->opt.foreground && c->opt.verbose))
		diag_fatal("Cannot write SlurmctldLogFile %s: %s.", path, safe_open_error(errno));
	if (path)
		give_log_file(c, path);
	if (c->opt.change_dir) {
		const char *absolute = conf_files_lasting_path(c->opt.conf_path, &c->conf_arena);

		if (absolute)
			c->opt.conf_path = absolute;
		daemon_change_dir(path, c->state_dir);
	}
	if (ctl_trace_flags(c->conf, &err))
		diag_fatal("%s", err.text);
}

/* Ready means that commands work. Controllers start one after another, so one that needs others waits only briefly. */
static void check_ready(struct ctl *c)
{
	enum { WITH_PEERS_MSEC = 3000, ALONE_MSEC = 60000 };
	static int64_t since_msec;
	bool founded = sch_founded(c->st) || atomic_load(&c->rebuilding);
	struct log_member members[LOG_MEMBERS_MAX];
	bool alone = c->role == LOG_LEADER || log_replica_members(c->replica, members, LOG_MEMBERS_MAX) == 1;

	if (!since_msec)
		since_msec = ctl_mono_msec();
	/* `muster controller join` adds a controller only after it has started, and reports on that itself. */
	if (founded ? (c->role == LOG_LEADER ? c->leader_ready : c->leader != 0) : getenv("MUSTER_JOINING") != NULL) {
		daemon_ready(0);
	} else if (log_replica_waits_to_be_added(c->replica)) {
		if (!c->opt.foreground)
			diag_info("Controller %s is waiting for muster controller join or add to finish.", c->opt.name);
		daemon_ready(0);
	} else if (ctl_mono_msec() - since_msec > (alone ? ALONE_MSEC : WITH_PEERS_MSEC)) {
		diag(c->opt.foreground ? DIAG_INFO : DIAG_ERROR, "Controller %s is running, but %s", c->opt.name,
		     founded ? "has no leader yet; start the other controllers and check with scontrol ping."
			     : "belongs to no cluster yet. It waits until all SlurmctldHost hosts run with the same "
			       "cluster.secret, or until a running cluster adds it with muster controller add.");
		daemon_ready(0);
	}
}

static void on_tick(uv_timer_t *t)
{
	static bool bootstrapped;
	struct ctl *c = t->data;

	ctl_key_use_housekeeping(c);
	ctl_core_housekeeping(c);
	if (!bootstrapped && sch_founded(c->st)) {
		bootstrapped = true;
		ctl_first_start_finish(c);
	}
	if (daemon_is_starting() && !c->closing && !ctl_own_config_is_pending())
		check_ready(c);
}

static void on_check(uv_check_t *h)
{
	ctl_core_round(h->data);
}

static void on_closed(void *arg)
{
	struct ctl *c = arg;

	uv_stop(&c->loop);
}

static void on_term(uv_signal_t *s, int signum)
{
	struct ctl *c = s->data;

	if (c->closing)
		return;
	diag_info("Controller %s is stopping (signal %d).", c->opt.name, signum);
	c->closing = true;
	ctl_filter_pool_stop();
	log_replica_close(c->replica, on_closed, c);
}

static void on_hup(uv_signal_t *s, int signum)
{
	(void)s;
	(void)signum;
	if (diag_reopen())
		diag_error("Cannot reopen SlurmctldLogFile.");
}

static void watch(struct ctl *c, uv_signal_t *s, uv_signal_cb cb, int signum)
{
	uv_signal_init(&c->loop, s);
	s->data = c;
	uv_signal_start(s, cb, signum);
}

static void locate_member(void *arg, const char *name, char address[64])
{
	const struct ctl *c = arg;

	if (!ctl_replace_loopback(c->conf, name, address) && sch_founded(c->st))
		(void)ctl_replace_loopback(sch_config(c->st), name, address);
}

static int open_replica(struct ctl *c, struct mu_err *err)
{
	struct log_config config = {
		.loop = &c->loop,
		.dir = c->raft_dir,
		.name = c->opt.name,
		.cluster_secret = c->keys.cluster_secret,
		.election_msec = 500,
		.heartbeat_msec = 50,
		.snapshot_bytes = 64ull << 20,
		.snapshot_entries = 8192,
		.trailing_entries = 2048,
		.found = true,
		.join_only = !ctl_key_use_may_bootstrap(),
		.paused = c->repair.snapshot.pos != 0,
		.lost_log = c->repair.lost_log,
		.floor_term = c->repair.floor_term,
		.floor_index = c->repair.floor_index,
		.second_is_spare = true,
		.family = ctl_address_family(c->conf),
		.arg = c,
	};
	static char listen[64];
	bool alone = ctl_first_start_pending(c);
	int code = ctl_listen_address(c->conf, c->self, c->self->peer_port, listen, err);
	const char *p;

	if (code)
		return code;
	config.listen = listen;
	for (size_t i = 0; i < c->conf->n_controller && i < LOG_MEMBERS_MAX; i++) {
		if (alone && c->conf->controller[i] != c->self)
			continue;
		struct log_member *m = &config.founder[config.founders++];

		(void)snprintf(m->name, sizeof m->name, "%s", c->conf->controller[i]->name);
		code = ctl_peer_address(c->conf, c->conf->controller[i], m->address, err);
		if (code)
			return code;
		m->voter = true;
	}
	p = getenv("MUSTER_SNAPSHOT_ENTRIES"); /* tests: snapshots early */
	if (p && *p) {
		config.snapshot_entries = strtoull(p, NULL, 10);
		config.trailing_entries = config.snapshot_entries / 4 + 16;
	}
	c->on.elected = ctl_elected;
	c->on.req_landed = ctl_req_landed;
	c->on.retry_waiting = ctl_req_retry_waiting;
	ctl_core_hooks(&config.hooks);
	config.hooks.locate = locate_member;
	config.hooks.diverged = ctl_damage_diverged;
	code = log_replica_open(&config, &c->replica, err);
	if (code == MU_ECORRUPT && !c->repair.lost_log)
		ctl_damage_restart(c, CTL_DAMAGED_LOG, err->text);
	if (!code)
		c->replica_id = log_replica_id(c->replica);
	return code;
}

static void give_directory(const char *path, uid_t uid, gid_t gid)
{
	int fd = safe_open(path, O_RDONLY | O_DIRECTORY, 0);

	if (fd < 0 || fchown(fd, uid, gid))
		diag_fatal("Cannot change the owner of directory %s to SlurmUser: %s.", path, safe_open_error(errno));
	close(fd);
}

/* A controller needs no privilege: it goes on as SlurmUser once its socket directory is made. */
static void drop_privilege(const struct ctl *c)
{
	/* Its socket is made as SlurmUser; an agent beside it is root and needs no leave. */
	const char *const dirs[] = {c->state_dir, c->raft_dir, c->view_dir, c->run_dir};
	struct auth_user user;
	struct mu_err err = {0};

	if (geteuid() || !c->slurm_uid)
		return;
	if (auth_user_lookup(c->slurm_uid, &user, &err))
		diag_fatal("SlurmUser cannot be looked up: %s", err.text);
	for (size_t i = 0; i < sizeof dirs / sizeof dirs[0]; i++)
		if (dirs[i]) /* a follower has fewer */
			give_directory(dirs[i], c->slurm_uid, user.gid);
	if (initgroups(user.user, user.gid) || setgid(user.gid) || setuid(c->slurm_uid))
		diag_fatal("Cannot switch to SlurmUser (uid %u): %m.", c->slurm_uid);
}

static void run(struct ctl *c)
{
	uv_timer_init(&c->loop, &c->tick);
	c->tick.data = c;
	uv_timer_start(&c->tick, on_tick, 20, 20);
	uv_check_init(&c->loop, &c->check);
	c->check.data = c;
	uv_check_start(&c->check, on_check);
	watch(c, &c->sig_term, on_term, SIGTERM);
	watch(c, &c->sig_int, on_term, SIGINT);
	watch(c, &c->sig_hup, on_hup, SIGHUP);
	watch(c, &c->sig_usr2, on_hup, SIGUSR2);
	uv_run(&c->loop, UV_RUN_DEFAULT);
}

static void start_or_die(struct ctl *c)
{
	struct mu_err err = {0};

	ctl_storage_open(c);
	if (sch_level(c->st) > MU_LEVEL)
		diag_fatal("The cluster state in %s has feature version %u, but this musterd (muster %s) "
			   "supports only up to %u. Downgrades are not supported; start a newer musterd.",
			   c->state_dir, sch_level(c->st), MU_VERSION, MU_LEVEL);
	view_tip(c->view, &c->chain, NULL, NULL);
	ctl_node_keys_follow(c->st, NULL);
	ctl_revocations_follow(c->st, NULL);
	ctl_member_refresh(c);
	atomic_store(&c->feature_version, sch_level(c->st));
	previous_window_follow(0, c->st);
	if (ctl_pass_open(c, &err))
		diag_fatal("%s", err.text);
	if (ctl_project_start(c, &err) || ctl_reply_start(c, &err) || ctl_readers_start(c, &err) || open_replica(c, &err) || ctl_edge_open(c, &err))
		diag_fatal("%s", err.text);
	ctl_metrics_open(c);
	if (c->opt.no_scheduling)
		ctl_health_raise(MU_HEALTH_SCHEDULING_SUSPENDED, "scheduling is suspended by --no-scheduling: no job starts while it leads");
	ctl_disk_reserve(c);
	ctl_scrub_start(c);
	diag_info("Controller %s of cluster %s (muster %s) is starting at position %llu.", c->opt.name,
		  c->conf->cluster_name, MU_VERSION, (unsigned long long)sch_pos(c->st));
}

static void stop(struct ctl *c)
{
	ctl_metrics_close();
	user_cache_stop();
	wire_server_close(c->server);
	ctl_readers_stop(c);
	ctl_reply_stop(c);
	ctl_scrub_stop();
	ctl_reclaim_stop();
	ctl_project_stop(c);
	view_close(c->view);
	if (c->pid_path && *c->pid_path)
		pidfile_remove(c->pid_path);
	diag_info("Controller %s has stopped.", c->opt.name);
}

int main(int argc, char **argv)
{
	static struct ctl ctl;
	struct ctl *c = &ctl;
	struct mu_err err = {0};
	struct rlimit files = {65536, 65536};
	struct sigaction ignore = {.sa_handler = SIG_IGN};

	(void)sigaction(SIGPIPE, &ignore, NULL);
	/* Answers of megabytes come and go: their memory stays ours instead of being asked for anew each time. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	/* malloc_trim leaves the top of a thread's heap alone. Only this threshold shrinks it, and only if it is well
	 * below the 64 MiB that such a heap can have. Otherwise each thread keeps the most that it has ever used. */
	(void)mallopt(M_TRIM_THRESHOLD, 8 << 20);
	/* Without fast bins, free() merges small blocks as it goes, instead of one malloc() merging them all. */
	(void)mallopt(M_MXFAST, 0);
	(void)setrlimit(RLIMIT_NOFILE, &files);
	umask(022);
	(void)diag_open("musterd", NULL, DIAG_INFO, 1);
	ctl_damage_init(argv);
	options(c, argc, argv);
	if (c->opt.check)
		return ctl_check_config(ctl_conf_path(c->opt.conf_path));
	if (only_jwks)
		return (int)ctl_jwks_file_sync(ctl_conf_path(c->opt.conf_path), replace_jwks);
	if (only_reload)
		return ctl_own_config_reload(c);
	if (c->opt.follower ? ctl_follow_setup(c, &err) : ctl_setup(c, &err)) {
		fprintf(stderr, "musterd: fatal: %s\n", err.text);
		return 1;
	}
	if ((c->opt.clean || only_request_cluster) && !c->opt.follower)
		request_new_cluster(c);
	if (c->opt.void_pos)
		return pass_over(c);
	auth_rotation_enable_saving();
	daemon_start(!c->opt.foreground);
	open_diag(c);
	diag_catch_crashes();
	refuse_second_instance(c);
	if (!c->opt.follower && ctl_key_use_check(c, &err))
		diag_fatal("%s", err.text);
	write_pid(c);
	if (!c->opt.follower) {
		ctl_tokens_load(c);
		ctl_own_config_read(c);
		ctl_id_skip_open(c);
	}
	drop_privilege(c);
	diag_start_queues();
	if (c->opt.follower)
		return ctl_follow_run(c);
	uv_loop_init(&c->loop);
	c->waiting_tail = &c->waiting;
	c->sending_tail = &c->sending;
	c->changes.keep_rows = true;
	ctl_post_init(c);
	start_or_die(c);
	ctl_tokens_watch(c);
	struct rollup_builder *rollups = ctl_rollups_start(c->view);
	run(c);
	rollup_builder_stop(rollups);
	stop(c);
	return 0;
}
