/* exec/agent/agent.c: muster-agent, the program of a compute node: configuration, start, the loop.
 * Owns: one node's attempts and steps, in memory and in the spool. Leaves to others: processes (their
 * shepherds), decisions (the controllers). It may be killed at any instant: the next one goes on from the
 * spool. */
#include "exec/agent/runtime/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/agent_cluster.h"
#include "exec/agent/agent_config.h"
#include "exec/agent/agent_enroll.h"
#include "exec/agent/agent_extern.h"
#include "exec/agent/agent_dynamic.h"
#include "exec/agent/agent_gpu.h"
#include "exec/agent/conditions.h"
#include "exec/agent/link_watch.h"
#include "exec/agent/link_watcher.h"
#include "exec/agent/gpu_memory.h"
#include "exec/agent/handover.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/idle_watch.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/agent/runtime/agent_link.h"
#include "exec/agent/agent_look.h"
#include "exec/agent/launch/hang_watch.h"
#include "exec/agent/launch/agent_private.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/agent_recover.h"
#include "exec/agent/agent_reload.h"
#include "exec/agent/launch/agent_shm.h"
#include "exec/agent/launch/agent_spare.h"
#include "exec/agent/launch/burst.h"
#include "exec/agent/launch/cgroup_pool.h"
#include "exec/agent/launch/job_cgroup.h"
#include "exec/agent/launch/spool_pool.h"
#include "exec/agent/agent_step.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/herd.h"
#include "exec/agent/host_check.h"
#include "exec/agent/broadcast_requests.h"
#include "exec/agent/output_reader.h"
#include "exec/agent/output_requests.h"
#include "exec/agent/run_driver.h"
#include "exec/agent/run_programs.h"
#include "exec/agent/runtime/kernel_check.h"
#include "exec/agent/runtime/listener.h"
#include "exec/agent/device_check.h"
#include "exec/agent/end_reporter.h"
#include "exec/agent/timeouts.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/agent/watchdog/watchdog.h"
#include "exec/broadcast/receiver.h"
#include "exec/common/shepherd.h"
#include "exec/common/spool.h"
#include "exec/hardware/gpu_numa.h"
#include "exec/hardware/nvml_record.h"
#include "log/auth/auth_rotation.h"
#include "log/os/clock.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/pidfile.h"
#include "log/os/safe_open.h"
#include "proto/config/conf.h"
#include "proto/config/conf_cgroup.h"
#include "proto/schema/pb.h"
#include "proto/schema/version.h"

enum { FIXED_SLOTS = 6, RETRY_CONNECT_USEC = 100000 };

#ifndef MU_LIBEXECDIR
#define MU_LIBEXECDIR "/usr/libexec"
#endif

/* ---- options ---- */

static void usage(FILE *to)
{
	fprintf(to, "Usage: muster-agent [OPTIONS]\n"
		    "Run the Muster compute node daemon.\n"
		    "  -D               run in the foreground and log to standard error\n"
		    "  -v               log more detail; twice for debug messages\n"
		    "  -c               kill the jobs in the spool directory and discard their state\n"
		    "  -C               print this host's hardware as a NodeName line and exit\n"
		    "  -G               print the devices detected for gres.conf and exit\n"
		    "  --record-gpus SECONDS\n"
		    "                   print the NVIDIA driver's answers for a bug report and exit\n"
		    "  --list-jobs DIR  print the unfinished jobs in this spool directory and exit\n"
		    "  -f FILE          configuration file\n"
		    "  --conf-server HOST[:PORT][,...]\n"
		    "                   fetch the configuration from these controllers\n"
		    "  --authinfo TEXT  AuthInfo for that request, as in socket=PATH\n"
		    "  -L FILE          log file, instead of SlurmdLogFile\n"
		    "  -M               lock the agent's memory\n"
		    "  -n NUMBER        nice value\n"
		    "  -s               change to the log file's directory or SlurmdSpoolDir\n"
		    "  --reload PID     check the files, and make the running agent read them\n"
		    "  --systemd        as -D; readiness is reported if NOTIFY_SOCKET is set\n"
		    "  -N NODE          this node's name (default: the host name)\n"
		    "  -Z               add this host to the cluster as a dynamic node\n"
		    "  --conf TEXT      with -Z, its parameters, as in \"Gres=gpu:4 Feature=fast\";\n"
		    "                   for any node, \"Topology=TOPOLOGY:UNIT\"\n"
		    "  -F[FEATURE]      take a FUTURE node that matches this host\n"
		    "  --extra TEXT, --instance-id ID, --instance-type TYPE\n"
		    "                   set these fields of the node at start-up\n"
		    "  --emulate        report the configured hardware on a smaller host (testing)\n"
		    "  -d, --shepherd PATH\n"
		    "                   path of the step daemon\n"
		    "\n"
		    "Help options:\n"
		    "  -h, --help       print this help and exit\n"
		    "  -V, --version    print the version and exit\n");
}

enum { EMULATE = 256, WATCH_GPUS, CONF_SERVER, AUTHINFO, DYNAMIC_CONF, EXTRA, INSTANCE_ID, INSTANCE_TYPE, RELOAD, READ_OUTPUT, RECEIVE_BROADCAST, RECORD_GPUS, REPORT_END, WATCHDOG, LIST_JOBS, WATCH_LINKS };

static const char *reload_pid;

/* The other options of slurmd(8). */
static void slurmd_option(struct agent *a, int option)
{
	switch (option) {
	case CONF_SERVER:
		a->conf_servers = optarg;
		return;
	case AUTHINFO:
		auth_munge_info(optarg);
		return;
	case 'L':
		a->log_file = optarg;
		return;
	case 'M':
		a->lock_memory = true;
		return;
	case 'n':
		daemon_set_nice(optarg);
		return;
	case 's':
		a->change_dir = true;
		return;
	case 'b':
		a->reports_boot = true;
		return;
	case 'F':
	case 'Z':
		if (a->dynamic)
			diag_fatal("give only one of -F and -Z");
		a->dynamic = option == 'F' ? AGENT_DYNAMIC_FUTURE : AGENT_DYNAMIC_NORMAL;
		a->future_feature = option == 'F' ? optarg : NULL;
		return;
	case DYNAMIC_CONF:
		a->dynamic_conf = optarg;
		return;
	case EXTRA:
		a->extra = optarg;
		return;
	case INSTANCE_ID:
		a->instance_id = optarg;
		return;
	case INSTANCE_TYPE:
		a->instance_type = optarg;
		return;
	default:
		usage(stderr);
		exit(1);
	}
}

static int record_gpus(const char *seconds)
{
	enum { SECONDS_MAX = 7 * 86400 };
	struct mu_err err = {0};
	char *end;
	unsigned long count = strtoul(seconds, &end, 10);
	if (*seconds < '0' || *seconds > '9' || *end || count > SECONDS_MAX)
		diag_fatal("--record-gpus %s: give a number of seconds from 0 to %d", seconds, SECONDS_MAX);
	if (exe_nvml_record((unsigned)count, stdout, &err))
		diag_fatal("%s", err.text);
	if (fflush(stdout) || ferror(stdout))
		diag_fatal("cannot write the recording: %s", strerror(errno));
	return 0;
}

static void read_options(struct agent *a, int argc, char **argv)
{
	static const struct option longs[] = {{"emulate", no_argument, NULL, EMULATE},
					      {"shepherd", required_argument, NULL, 'd'},
					      {"conf-server", required_argument, NULL, CONF_SERVER},
					      {"authinfo", required_argument, NULL, AUTHINFO},
					      {"conf", required_argument, NULL, DYNAMIC_CONF},
					      {"extra", required_argument, NULL, EXTRA},
					      {"instance-id", required_argument, NULL, INSTANCE_ID},
					      {"instance-type", required_argument, NULL, INSTANCE_TYPE},
					      {"list-jobs", required_argument, NULL, LIST_JOBS},
					      {"record-gpus", required_argument, NULL, RECORD_GPUS},
					      {"reload", required_argument, NULL, RELOAD},
					      {"systemd", no_argument, NULL, 'D'},
					      {"watch-gpus", required_argument, NULL, WATCH_GPUS},
					      {LINK_WATCHER_OPTION, required_argument, NULL, WATCH_LINKS},
					      {OUTPUT_READER_OPTION, no_argument, NULL, READ_OUTPUT},
					      {BROADCAST_RECEIVER_OPTION, no_argument, NULL, RECEIVE_BROADCAST},
					      {EXE_END_REPORTER_OPTION, no_argument, NULL, REPORT_END},
					      {WATCHDOG_OPTION, no_argument, NULL, WATCHDOG},
					      {"help", no_argument, NULL, 'h'},
					      {"version", no_argument, NULL, 'V'},
					      {0}};
	for (int c; (c = getopt_long(argc, argv, "DvcCGf:N:hVbd:F::L:Mn:sZ", longs, NULL)) != -1;)
		switch (c) {
		case 'D':
			a->foreground = true;
			break;
		case 'v':
			a->verbose++;
			break;
		case 'c':
			a->clean = true;
			break;
		case 'C':
			a->print_node = true;
			break;
		case 'G':
			a->print_gres = true;
			break;
		case 'f':
			a->conf_option = optarg;
			break;
		case 'N':
			snprintf(a->node, sizeof a->node, "%s", optarg);
			break;
		case RELOAD:
			reload_pid = optarg;
			break;
		case EMULATE:
			a->emulate = true;
			break;
		case 'd':
			snprintf(a->shepherd, sizeof a->shepherd, "%s", optarg);
			break;
		case WATCH_LINKS:
			exit(link_watcher_main(optarg));
		case WATCH_GPUS: /* the agent started itself: exec/hardware/gpu.h */
			exit(exe_gpu_watch(optarg, EXE_GPU_FD));
		case LIST_JOBS:
			exit(handover_list_jobs(optarg));
		case RECORD_GPUS:
			exit(record_gpus(optarg));
		case REPORT_END:
			exit(end_reporter_run(argv + optind, argc - optind));
		case WATCHDOG:
			exit(watchdog_run(argv + optind, argc - optind));
		case READ_OUTPUT:
			output_reader_run();
		case RECEIVE_BROADCAST:
			broadcast_receiver_run();
		case 'h':
			usage(stdout);
			exit(0);
		case 'V':
			printf("slurm %s (muster %s)\n", MU_SLURM_VERSION, MU_VERSION);
			exit(0);
		default:
			slurmd_option(a, c);
		}
	agent_dynamic_read_topology(a);
	if (optind < argc) {
		fprintf(stderr, "muster-agent: error: unexpected argument %s\n", argv[optind]);
		exit(1);
	}
}

/* ---- configuration ---- */

/* How many processes and threads a job may have: MusterPidsMax, else what leaves the host half of its
 * numbers. */
static uint32_t pids_max(const struct agent *a)
{
	unsigned long most = 0;
	const char *asked = mu_conf_stored(a->config, MU_KEY_MusterPidsMax);
	if (asked)
		return (uint32_t)strtoul(asked, NULL, 10);
	FILE *f = fopen("/proc/sys/kernel/pid_max", "re");
	if (f && fscanf(f, "%lu", &most) != 1)
		most = 0;
	if (f)
		fclose(f);
	return (uint32_t)(most / 2);
}

static void read_conf(struct agent *a)
{
	agent_config_load(a);
	snprintf(a->cluster, sizeof a->cluster, "%s",
		 a->config->cluster_name ? a->config->cluster_name : "cluster");
	snprintf(a->spool, sizeof a->spool, "%s",
		 agent_config_path(mu_conf_SlurmdSpoolDir(a->config), a->node,
			      &a->conf_arena));
	snprintf(a->run_dir, sizeof a->run_dir, "%s", mu_conf_MusterRunDir(a->config));
	a->live = a->config;
	a->pids_max = pids_max(a);
	struct mu_err err2 = {0};
	if (agent_private_read(a, a->config, &a->private, &err2))
		diag_fatal("%s", err2.text);
	if (a->private.ignored[0])
		diag_error(JOB_CONTAINER_FILE ": these keys are not supported and are ignored:%s", a->private.ignored);
	agent_config_follow(a, a->config);
}

static void open_diag(struct agent *a)
{
	enum diag_level level = DIAG_INFO;
	const char *file = a->log_file ? a->log_file : mu_conf_stored(a->config, MU_KEY_SlurmdLogFile);
	if (diag_level_parse(mu_conf_SlurmdDebug(a->config), &level))
		level = DIAG_INFO;
	if (a->verbose)
		level = a->verbose > 1 ? DIAG_DEBUG : DIAG_VERBOSE;
	if (file) {
		file = a->log_file = agent_config_path(file, a->node, &a->conf_arena);
		(void)files_make_parents(file);
	}
	if (diag_open("muster-agent", file, level, a->foreground))
		diag_fatal("SlurmdLogFile=%s cannot be opened: %s%s", file ? file : "", safe_open_error(errno),
			   geteuid() ? "; run the agent as root" : "");
	diag_start_queues();
	diag_catch_crashes();
	if (a->config->local_error)
		diag_error(MU_CONF_LOCAL_WARNING, a->config->local_error);
}

/* ---- places ---- */

static void open_spool(struct agent *a)
{
	int code = files_make_dirs(a->spool, 0755);
	a->spool_dir = code ? -1 : safe_open(a->spool, O_RDONLY | O_DIRECTORY, 0);
	if (a->spool_dir < 0)
		diag_fatal("SlurmdSpoolDir=%s: %s%s", a->spool, safe_open_error(code ? -code : errno),
			   geteuid() ? "; run the agent as root" : "");
	a->lock_fd = openat(a->spool_dir, EXE_SPOOL_AGENT_LOCK, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (a->lock_fd < 0)
		diag_fatal("%s/agent.lock: %s", a->spool, strerror(errno));
	/* One that is being killed may still hold it for a moment. */
	for (int tries = 0; flock(a->lock_fd, LOCK_EX | LOCK_NB); tries++) {
		if (tries == 50)
			diag_fatal(
			    "another muster-agent is already running for node %s: %s/agent.lock is locked",
			    a->node, a->spool);
		clock_sleep_msec(20);
	}
	code = files_make_dirs(a->run_dir, 0755);
	if (code)
		diag_fatal("MusterRunDir=%s: %s", a->run_dir, safe_open_error(-code));
}

static void find_shepherd(struct agent *a)
{
	char self[4096];
	ssize_t n = readlink("/proc/self/exe", self, sizeof self - 1);
	self[n > 0 ? n : 0] = 0;
	snprintf(a->program, sizeof a->program, "%s", self);
	char *slash = strrchr(self, '/');
	if (a->shepherd[0]) {
		char *real = realpath(a->shepherd, NULL);
		if (!real)
			diag_fatal("--shepherd %s: %s", a->shepherd, strerror(errno));
		snprintf(a->shepherd, sizeof a->shepherd, "%s", real);
		free(real);
		return;
	}
	if (slash)
		*slash = 0;
	snprintf(a->shepherd, sizeof a->shepherd, "%.4000s/muster-shepherd", self);
	if (access(a->shepherd, X_OK) == 0)
		return;
	snprintf(a->shepherd, sizeof a->shepherd, "%.4000s/../libexec/muster/muster-shepherd", self);
	if (access(a->shepherd, X_OK) == 0)
		return;
	snprintf(a->shepherd, sizeof a->shepherd, "%s", MU_LIBEXECDIR "/muster/muster-shepherd");
	if (access(a->shepherd, X_OK))
		diag_fatal("muster-shepherd not found in the directory of muster-agent or at %s; specify its "
			   "path with --shepherd",
			   a->shepherd);
}

static void write_pid(const struct agent *a, struct mu_arena *arena, bool there)
{
	const char *file = mu_conf_stored(a->config, MU_KEY_SlurmdPidFile);
	if (!file)
		return;
	file = agent_config_path(file, a->node, arena);
	if (there)
		(void)files_make_parents(file);
	if (there)
		pidfile_write("SlurmdPidFile", file);
	else
		pidfile_remove(file);
}

static void open_links(struct agent *a)
{
	const char *address[64];
	size_t n = 0, controllers = a->config->n_controller < 64 ? a->config->n_controller : 64, first = 0;
	/* Nodes begin at different controllers, so that the load spreads. */
	for (const char *p = a->node; *p; p++)
		first += (unsigned char)*p;
	for (size_t i = 0; i < controllers; i++) {
		const Mu__ControllerConf *c = a->config->controller[(first + i) % controllers];
		address[n++] = mu_arena_printf(&a->conf_arena, "tcp://%s:%u",
					       c->addr && c->addr[0] ? c->addr : c->name, c->port);
		const char *host = c->addr && c->addr[0] ? c->addr : c->name;
		char *server = mu_arena_printf(&a->conf_arena, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, c->port);
		a->controllers = i ? mu_arena_printf(&a->conf_arena, "%s,%s", a->controllers, server) : server;
	}
	if (n == 0)
		diag_fatal("%s defines no controller: SlurmctldHost is missing", a->conf_path);
	a->poll_link = agent_link_new(address, n, &a->keys, a->node, a->wake_fd);
	a->report_link = agent_link_new(address, n, &a->keys, a->node, a->wake_fd);
	a->blob_link = agent_link_new(address, n, &a->keys, a->node, a->wake_fd);
}

static void own_signals(struct agent *a)
{
	sigset_t set;
	struct sigaction ignore = {.sa_handler = SIG_IGN};
	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGUSR2);
	sigprocmask(SIG_BLOCK, &set, NULL);
	sigaction(SIGPIPE, &ignore, NULL);
	a->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	a->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (a->signal_fd < 0 || a->wake_fd < 0)
		diag_fatal("cannot set up signal handling: %s", strerror(errno));
	/* What a killed shepherd leaves comes to us and is waited for. */
	prctl(PR_SET_CHILD_SUBREAPER, 1);
}

/* ---- the loop ---- */

static struct agent_step *step_of_pid(struct agent *a, pid_t pid, struct agent_attempt **ret)
{
	for (*ret = a->attempt; *ret; *ret = (*ret)->next)
		for (struct agent_step *s = (*ret)->step; s; s = s->next)
			if (s->pid == pid)
				return s;
	return NULL;
}

static void reap(struct agent *a)
{
	int status;
	for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
		struct agent_attempt *t;
		if (agent_gpu_reaped(a, pid) || link_watch_reaped(pid) || host_check_reaped(pid) ||
		    broadcast_requests_reaped(pid) || output_requests_reaped(pid) ||
		    agent_prog_reaped(a, pid))
			continue;
		struct agent_step *s = step_of_pid(a, pid, &t);
		if (!s)
			continue;
		s->pid = 0;
		if (!step_has_ended(&s->record))
			agent_step_read_end(a, t, s);
	}
}

static void take_signals(struct agent *a)
{
	struct signalfd_siginfo info;
	while (read(a->signal_fd, &info, sizeof info) == (ssize_t)sizeof info) {
		if (info.ssi_signo == SIGTERM || info.ssi_signo == SIGINT) {
			a->stop = true;
			agent_reload_cancel();
		}
		if (info.ssi_signo == SIGHUP) {
			agent_gpu_rescan(a);
			agent_reload_take_signal(a, &info);
		}
		if ((info.ssi_signo == SIGHUP || info.ssi_signo == SIGUSR2) && diag_reopen())
			diag_error("cannot reopen SlurmdLogFile");
	}
	reap(a);
}

/* The row of STEP is reported again if it has gone out without this fact. A part's row is that of its lead. */
static void note_tasks_started(struct agent *a, struct agent_attempt *t, uint32_t step)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->order->step == step && !s->order->is_part && s->record.phase == STEP_PHASE(STARTING)) {
			/* Failed launches on other nodes wait only briefly for this evidence. */
			if (step == MU_STEP_BATCH && (s->logged || s->sent))
				a->steps_told_usec = 0;
			s->record.phase = STEP_PHASE(RUNNING);
			t->steps_changed = true;
			s->logged = s->sent = STEP_ROW_NONE;
		}
}

/* Frames of a shepherd; true when it says that its step is over. */
static bool hear(struct agent *a, struct agent_attempt *t, struct agent_step *s)
{
	uint8_t chunk[4096];
	struct stream_frame f;
	bool over = false;
	ssize_t n = recv(s->control, chunk, sizeof chunk, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return false;
	if (n <= 0) {
		close(s->control);
		s->control = -1;
		return false;
	}
	stream_feed(&s->reader, chunk, (size_t)n);
	while (stream_next(&s->reader, &f) > 0) {
		if (f.kind == EXE_SHEPHERD_UNSAVED_END)
			s->end = (Mu__StepEnd *)mu_pb_unpack(&mu__step_end__descriptor, f.payload.data, f.payload.len,
							     &s->arena);
		over = over || f.kind == EXE_SHEPHERD_ENDED || s->end;
		if (f.kind == EXE_SHEPHERD_STAY && f.channel == agent_spare_next(s) && s->daemon == DAEMON_STAYS)
			s->daemon = DAEMON_WAITS;
		if (f.kind == EXE_SHEPHERD_STATE)
			agent_look_hear(s, &f);
		if (f.kind == EXE_SHEPHERD_OUTPUT)
			hang_watch_hear(t, f.payload);
		if (f.kind == EXE_SHEPHERD_STARTED)
			note_tasks_started(a, t, s->order->step);
	}
	return over;
}

/* A shepherd said something, or its connection ended. An adopted one is no child: its lock tells whether it
 * lives. */
static void serve_control(struct agent *a, struct agent_attempt *t, struct agent_step *s)
{
	bool over = s->control >= 0 && hear(a, t, s);
	if (!over && s->control < 0 && s->pid < 0)
		over = !exe_herd_find(t->dir, s->order->step, &s->control);
	if (over && !step_has_ended(&s->record))
		agent_step_read_end(a, t, s);
}

static void retry_controls(struct agent *a)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		for (struct agent_step *s = t->step; s; s = s->next)
			if (!step_has_ended(&s->record) && s->pid < 0 && s->control < 0)
				serve_control(a, t, s);
}

static int timeout_msec(struct agent *a)
{
	int64_t now = exe_boot_usec(), due = run_driver_due(a), other = agent_cluster_due(a);
	due = other < due ? other : due;
	other = agent_enroll_due(a);
	due = other < due ? other : due;
	other = agent_shm_due(a);
	due = other < due ? other : due;
	other = agent_prog_due(a);
	due = other < due ? other : due;
	other = agent_listener_due(a);
	due = other < due ? other : due;
	other = hang_watch_due(a);
	due = other < due ? other : due;
	other = link_watch_due(a);
	due = other < due ? other : due;
	other = agent_gpu_due(a);
	due = other < due ? other : due;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		for (struct agent_step *s = t->step; s; s = s->next)
			if (!step_has_ended(&s->record) && s->pid < 0 && s->control < 0 && now + RETRY_CONNECT_USEC < due)
				due = now + RETRY_CONNECT_USEC;
	if (a->client_count && now + AGENT_CLIENT_USEC / 4 < due)
		due = now + AGENT_CLIENT_USEC / 4; /* idle connections are looked at */
	if (due <= now)
		return 0;
	int64_t msec = (due - now + 999) / 1000;
	return msec < AGENT_TURN_MSEC ? (int)msec : AGENT_TURN_MSEC;
}

struct slots {
	struct pollfd *fd;
	size_t cap;
};

static size_t watch_controls(struct agent *a, struct slots *p, size_t n)
{
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		for (struct agent_step *s = t->step; s; s = s->next) {
			if (step_has_ended(&s->record) || s->control < 0)
				continue;
			if (n == p->cap) {
				p->cap = 2 * p->cap;
				p->fd = realloc(p->fd, p->cap * sizeof *p->fd);
				if (!p->fd)
					abort();
			}
			p->fd[n++] = (struct pollfd){s->control, POLLIN | (s->out.len ? POLLOUT : 0), 0};
		}
	return n;
}

static void serve_controls(struct agent *a, const struct slots *p, size_t from, size_t count)
{
	/* Attempts and steps neither come nor go while the list is walked in the order of the slots. */
	size_t i = from;
	for (struct agent_attempt *t = a->attempt; t; t = t->next)
		for (struct agent_step *s = t->step; s; s = s->next) {
			if (i >= from + count || step_has_ended(&s->record) || s->control < 0 || s->control != p->fd[i].fd)
				continue;
			short events = p->fd[i++].revents;
			if (events & POLLOUT)
				agent_step_flush(s);
			if (events & ~POLLOUT)
				serve_control(a, t, s);
		}
}

static void turn(struct agent *a, struct slots *p)
{
	p->fd[0] = (struct pollfd){a->signal_fd, POLLIN, 0};
	p->fd[1] = (struct pollfd){a->wake_fd, POLLIN, 0};
	p->fd[2] = (struct pollfd){a->listener, POLLIN, 0};
	p->fd[3] = (struct pollfd){a->tcp_listener, POLLIN, 0};
	p->fd[4] = (struct pollfd){a->gpu.fd, POLLIN, 0};
	p->fd[5] = (struct pollfd){link_watch_fd(), POLLIN, 0};
	size_t clients = agent_step_watch(a, p->fd + FIXED_SLOTS, AGENT_CLIENTS_MAX + AGENT_HOLDERS_MAX);
	size_t end = watch_controls(a, p, FIXED_SLOTS + clients);
	if (poll(p->fd, end, timeout_msec(a)) < 0 && errno != EINTR)
		diag_fatal("poll: %s", strerror(errno));
	agent_timeouts_extend(a);
	uint64_t count;
	if (p->fd[1].revents && read(a->wake_fd, &count, sizeof count) < 0 && errno != EAGAIN)
		diag_fatal("eventfd: %s", strerror(errno));
	serve_controls(a, p, FIXED_SLOTS + clients, end - FIXED_SLOTS - clients);
	agent_step_serve(a, p->fd + FIXED_SLOTS, clients);
	if (p->fd[2].revents)
		agent_step_accept(a);
	if (p->fd[3].revents)
		agent_step_accept_tcp(a);
	if (p->fd[0].revents)
		take_signals(a);
	if (p->fd[4].revents)
		agent_gpu_serve(a);
	retry_controls(a);
	agent_timeouts_extend(a);
	link_watch_turn(a, p->fd[5].revents != 0);
	conditions_review(a); /* before a run's end can be reported */
	agent_timeouts_check_opening(a);
	agent_look_turn(a);
	run_driver_turn(a);
	agent_prog_timer(a);
	agent_shm_timer(a);
	agent_gpu_timer(a);
	conditions_review(a);
	hang_watch_timer(a);
	idle_watch_timer(a);
	agent_listener_turn(a);
	agent_enroll_turn(a);
	if (!burst_next_turn(a)) /* The last orders are carried out first, and the ends meanwhile make one report. */
		agent_cluster_turn(a);
	keeper_turn(a);
}

static void take_stock(struct agent *a)
{
	struct mu_err err = {0};
	if (exe_inventory_take(a->conf, a->emulate, mu_conf_TmpFS(a->config),
			       NULL, &a->inventory, &err))
		diag_fatal("%s", err.text);
	agent_gpu_start(a);
}

/* -C needs no configuration; what a file says of this host is not asked. */
static void print_node(void)
{
	static struct exe_inventory inv;
	Mu__NodeConf conf = MU__NODE_CONF__INIT;
	MU_CLEANUP(mu_buf_free) struct mu_buf gpus = {0};
	struct mu_err err = {0};
	char host[256];
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__GpuReport cards = MU__GPU_REPORT__INIT;
	const struct exe_gpu_source *source = exe_gpu_detect(exe_gpu_root(), &arena, &cards, &err);
	agent_config_host_name(host);
	if (exe_inventory_take(&conf, false, "/tmp", NULL, &inv, &err))
		diag_fatal("%s", err.text);
	printf("NodeName=%s CPUs=%u Boards=1 SocketsPerBoard=%u CoresPerSocket=%u ThreadsPerCore=%u "
	       "RealMemory=%llu",
	       host, inv.cpus, inv.sockets, inv.cores_per_socket, inv.threads_per_core,
	       (unsigned long long)(inv.real_memory_mib - exe_gpu_numa_mib(&cards)));
	agent_gpu_counts(&cards, &gpus);
	if (gpus.len)
		printf(" Gres=%s\nFound %s with AutoDetect=%s (a part of a GPU's name may be used instead)",
		       (char *)gpus.data, (char *)gpus.data, source->word);
	int64_t up = exe_boot_usec() / 1000000;
	printf("\nUpTime=%lld-%02d:%02d:%02d\n", (long long)(up / 86400), (int)(up / 3600 % 24),
	       (int)(up / 60 % 60), (int)(up % 60));
	exe_inventory_free(&inv);
}

/* Raises RESOURCE to WANTED or, where that is not permitted, to its hard limit. */
static void raise_limit(__rlimit_resource_t resource, rlim_t wanted)
{
	struct rlimit now;
	if (getrlimit(resource, &now) || now.rlim_cur >= wanted)
		return;
	if (setrlimit(resource, &(struct rlimit){wanted, now.rlim_max > wanted ? now.rlim_max : wanted}))
		(void)setrlimit(resource, &(struct rlimit){now.rlim_max, now.rlim_max});
}

/* A node that needs cgroups and cannot write them registers with that fault, so that sinfo -R shows it. */
static void open_groups(struct agent *a)
{
	struct mu_err err = {0};
	bool are_mounted = exe_cgroup_probe(&a->host, &err) == 0;
	if (mu_cgroup_conf_is_disabled(a->config)) {
		job_scope_open_marked(&a->scope, a->cluster, a->node);
		return;
	}
	if (!are_mounted)
		diag_fatal("%s; or set CgroupPlugin=disabled in cgroup.conf", err.text);
	if (exe_cgroup_check_writable(&a->host, &err)) {
		a->cgroup_fault = mu_arena_printf(
		    &a->conf_arena, "No cgroups: %s; correct that or set CgroupPlugin=disabled, and restart slurmd",
		    err.text);
		diag_error("%s", a->cgroup_fault);
	}
	kernel_check(&a->host);
	if (job_scope_open(&a->scope, a->config, a->cluster, a->node, &err))
		diag_fatal("%s", err.text);
	job_scope_name_slurm(&a->scope, &a->host, a->cluster, a->node, a->emulate);
	job_cgroup_prepare(a);
}

static const char *describe_groups(const struct agent *a)
{
	if (exe_group_is_marked(a->scope.node_path))
		return "no cgroups";
	return a->host.kind == EXE_CGROUP_V1 ? "cgroup v1" : "cgroup v2";
}

static void exit_at_once(int signal_number)
{
	(void)signal_number;
	_exit(0);
}

/* The first process of a container gets only the signals that it handles, and a start may wait for long. */
static void stay_stoppable(void)
{
	struct sigaction stop = {.sa_handler = exit_at_once};
	if (getpid() != 1)
		return;
	sigaction(SIGTERM, &stop, NULL);
	sigaction(SIGINT, &stop, NULL);
}

static void find_host_name(struct agent *a)
{
	static char host[256];

	agent_config_host_name(host);
	a->host_name = a->emulate || strcmp(host, a->node) == 0 ? NULL : host;
}

static void start(struct agent *a)
{
	struct mu_err err = {0};
	raise_limit(RLIMIT_MEMLOCK, RLIM_INFINITY); /* for RDMA in jobs */
	raise_limit(RLIMIT_NOFILE, 131072); /* a step needs several for each task */
	stay_stoppable();
	auth_rotation_enable_saving();
	daemon_start(!a->foreground);
	read_conf(a);
	find_host_name(a);
	agent_reload_prepare(a);
	open_diag(a);
	find_shepherd(a);
	open_spool(a);
	keeper_open(a);
	write_pid(a, &a->conf_arena, true);
	if (a->change_dir)
		daemon_change_dir(a->log_file, a->spool);
	if (a->lock_memory && mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT))
		diag_error("cannot lock the agent's memory (-M): %s", strerror(errno));
	agent_enroll_load_keys(a);
	open_groups(a);
	take_stock(a);
	device_check(a);
	gpu_memory_subtract(a);
	agent_config_check_hardware(a);
	if (agent_private_share(&a->private, &err))
		diag_fatal("%s", err.text);
	own_signals(a);
	a->start_usec = exe_wall_usec();
	a->register_wanted = true;
	a->first_check = *mu_conf_HealthCheckProgram(a->config) ? FIRST_CHECK_PENDING : FIRST_CHECK_OVER;
	diag_info("muster-agent %s started on node %s in cluster %s: %u CPUs%s, %s, spool %s",
		  MU_VERSION, a->node, a->cluster, a->inventory.cpus, a->emulate ? " (emulated)" : "",
		  describe_groups(a), a->spool);
	agent_fence_node(a);
	program_store_init(a);
	plugin_host_restart(a);
	agent_recover(a);
	link_watch_start(a);
	agent_extern_publish(a);
	if (agent_step_listen(a, &err))
		diag_fatal("%s", err.text);
	open_links(a);
}

/* An idle node leaves no group behind; the cluster's goes with its last node on this host. */
static void remove_groups(struct agent *a)
{
	agent_fence_node(a);
	job_cgroup_close(a);
	job_scope_close(&a->scope, &a->host);
}

int main(int argc, char **argv)
{
	static struct agent a = {
	    .listener = -1, .tcp_listener = -1, .spool_dir = -1, .lock_fd = -1, .gpu = {.fd = -1}};
	a.prog_finished = agent_prog_finished;
	umask(022);
	diag_open("muster-agent", NULL, DIAG_INFO, 1);
	read_options(&a, argc, argv);
	diag_open("muster-agent", NULL, a.verbose > 1 ? DIAG_DEBUG : a.verbose ? DIAG_VERBOSE : DIAG_INFO, 1);
	if (reload_pid)
		return agent_reload_request(&a, reload_pid);
	if (a.print_node) {
		print_node();
		return 0;
	}
	if (a.print_gres) {
		read_conf(&a);
		take_stock(&a);
		return !agent_gpu_print(&a);
	}
	start(&a);
	struct slots p = {.cap = FIXED_SLOTS + AGENT_CLIENTS_MAX + AGENT_HOLDERS_MAX + 64};
	p.fd = calloc(p.cap, sizeof *p.fd);
	if (!p.fd)
		abort();
	while (!a.stop)
		turn(&a, &p);
	diag_info("muster-agent on node %s is stopping; %zu jobs are left running", a.node, a.attempt_count);
	keeper_close(&a);
	plugin_host_stop();
	agent_gpu_stop(&a);
	link_watch_stop();
	agent_step_close(&a);
	agent_spare_jobs_timer(INT64_MAX);
	cgroup_pool_timer(INT64_MAX);
	spool_pool_timer(&a, INT64_MAX);
	if (a.attempt_count == 0)
		remove_groups(&a);
	write_pid(&a, &a.conf_arena, false);
	free(p.fd);
	agent_reload_finish(argv);
	return 0;
}
