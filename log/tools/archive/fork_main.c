/* log/tools/archive/fork_main.c: `muster fork`: see fork.h. The history comes out of a backup that the controller of this
 * host makes for it, or out of a directory; the daemons of the fork live as long as they hold the locks
 * DIR/run/NAME.pid. */
#include "log/tools/archive/fork.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/auth/auth.h"
#include "log/client/client.h"
#include "log/client/progress.h"
#include "log/os/spawn.h"
#include "log/shared/setup.h"
#include "log/tools/archive/fork_web.h"
#include "log/tools/common/here.h"
#include "log/tools/whatif/whatif.h"
#include "log/tools/common/words.h"
#include "log/os/rmtree.h"
#include "proto/value/units.h"
#include "sched/sim/sim.h"

static const char USAGE[] =
    "Usage: muster fork DIR [--at TIME] [--from ARCHIVE | --empty FILE]\n"
    "       muster fork start|stop DIR\n"
    "Create and start a sandbox copy of the cluster in DIR, or restart or stop one.\n"
    "Stopping keeps DIR. Run `. DIR/env.sh` to point commands at the sandbox.\n"
    "It has its own identity and keys, and admits only you and root. Its nodes are\n"
    "simulated and run no jobs, prologs, mail or fence programs. A job lasts for its\n"
    "recorded run time if known, otherwise for its time limit.\n"
    "  --at TIME       date or @POSITION to copy (default: now); with this option,\n"
    "                  DIR defaults to muster-fork\n"
    "  --from ARCHIVE  a backup or StateSaveLocation (default: the local controller,\n"
    "                  which requires an administrator)\n"
    "  --empty FILE    copy no cluster: start an idle one, with a web page, that was\n"
    "                  created at TIME with this slurm.conf\n"
    "  -f FILE         configuration file\n";

enum {
	ASK_MSEC = 1000,
	BACKUP_MSEC = 3600 * 1000,
	START_TRIES = 150,
	START_PAUSE_USEC = 200000,
	STOP_SEC = 20,
	PATH_ROOM = 4096
};

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: fork: %s\n", err->text);
	return 1;
}

/* ---- where the history comes from ---- */
/* A backup below DIR, by the controller that lives here; it writes as SlurmUser. */
static int ask_backup(const char *dir, const char *file, struct mu_arena *arena, const char **ret,
		      struct mu_err *err)
{
	const char *place = mu_arena_printf(arena, "%s/source", dir);
	Mu__Config *conf = NULL;
	uint32_t slurm_uid = 0;
	int code = ctl_load_conf(ctl_conf_path(file), arena, &conf, err);

	if (!code)
		code = ctl_slurm_user(conf, &slurm_uid, err);
	if (!code && (mkdir(place, 0700) || (!geteuid() && chown(place, slurm_uid, (gid_t)-1))))
		code = mu_fail(err, MU_EIO, "cannot create %s: %s", place, strerror(errno));
	*ret = mu_arena_printf(arena, "%s/all", place);
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;

	ask.verb = "backup";
	ask.arg = (char *)*ret;
	ask.has_is_scratch = ask.is_scratch = true;
	return code ? code : ctl_here_control(conf, &ask, BACKUP_MSEC, arena, err);
}

/* ---- daemons ---- */
/* PROGRAM beside this one, or where it is installed or built; else as the path has it. */
static const char *find_program(const char *program, struct mu_arena *arena)
{
	const char *path = spawn_find(program, ":../../sbin/:../sbin/:../../exec/:../../cli/web/", arena);

	return path ? path : program;
}

static int lock_of(const char *dir, const char *name, struct mu_err *err)
{
	char path[PATH_ROOM];

	(void)snprintf(path, sizeof path, "%s/run/%s.pid", dir, name);
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		(void)mu_fail(err, MU_ENOENT, "%s is not a fork directory: cannot use %s: %s", dir, path,
			      strerror(errno));
	return fd;
}

/* The daemon keeps LOCK open. Returns 0 or a negated errno value. */
static int start_daemon(const char *dir, const char *name, char *const *argv, int lock, pid_t *ret)
{
	char path[PATH_ROOM];

	(void)snprintf(path, sizeof path, "%s/log/%s.err", dir, name);
	int out = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);

	if (out < 0)
		return -errno;
	struct spawn s = {.argv = argv, .fd = {SPAWN_NULL, SPAWN_FD(out), SPAWN_FD(out), SPAWN_FD(lock)}, .isolation = SPAWN_SESSION};
	int rc = spawn_start(&s, ret);

	close(out);
	return rc;
}

static int launch(const char *dir, const char *name, char *const *argv, pid_t *ret, struct mu_err *err)
{
	int fd = lock_of(dir, name, err);

	if (fd < 0)
		return MU_ENOENT;
	if (flock(fd, LOCK_EX | LOCK_NB)) {
		close(fd);
		return mu_fail(err, MU_EBUSY, "the fork in %s is already running", dir);
	}
	int rc = start_daemon(dir, name, argv, fd, ret);

	if (!rc && (ftruncate(fd, 0) || dprintf(fd, "%d\n", (int)*ret) < 0))
		rc = -errno;
	close(fd);
	return rc ? mu_fail(err, MU_EIO, "%s cannot be started: %s", argv[0], strerror(-rc)) : 0;
}

static void ring(int signum)
{
	(void)signum; /* It only has to end the wait for a lock. */
}

static int end_one(const char *dir, const char *name, struct mu_err *err)
{
	struct sigaction bell = {.sa_handler = ring};
	char text[32] = "";
	int fd = lock_of(dir, name, err);

	if (fd < 0)
		return MU_ENOENT;
	if (flock(fd, LOCK_EX | LOCK_NB) && read(fd, text, sizeof text - 1) > 0) {
		pid_t pid = (pid_t)strtol(text, NULL, 10);

		(void)sigaction(SIGALRM, &bell, NULL);
		(void)kill(pid, SIGTERM);
		(void)alarm(STOP_SEC);
		if (flock(fd, LOCK_EX)) {
			(void)kill(pid, SIGKILL);
			(void)flock(fd, LOCK_EX);
		}
		(void)alarm(0);
	}
	close(fd);
	return 0;
}

static int stop(const char *dir)
{
	struct mu_err err = {0};

	if (end_one(dir, "web", &err) || end_one(dir, "nodes", &err) || end_one(dir, "controller", &err))
		return die(&err);
	progress_pause();
	printf("the fork in %s has stopped; remove the directory, or start it again: muster fork start %s\n",
	       dir, dir);
	return 0;
}

/* Waits until a leader answers. */
static int wait_leader(const char *dir, const char *socket_path, pid_t pid, struct mu_err *err)
{
	for (unsigned tries = 0; tries < START_TRIES; tries++) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
		Mu__Request r = MU__REQUEST__INIT;
		Mu__PingAsk ping = MU__PING_ASK__INIT;
		Mu__Reply *reply;

		r.ask_case = MU__REQUEST__ASK_PING;
		r.ping = &ping;
		if (waitpid(pid, NULL, WNOHANG) == pid)
			return mu_fail(err, MU_EIO, "the fork's controller exited at startup: see %s/log",
				       dir);
		if (!access(socket_path, F_OK) &&
		    !client_request_socket(socket_path, &r, ASK_MSEC, &arena, &reply, err) &&
		    reply->answer_case == MU__REPLY__ANSWER_PING && reply->ping->leader)
			return 0;
		(void)usleep(START_PAUSE_USEC);
	}
	return mu_fail(err, MU_ETIMEOUT, "the fork's controller did not become leader: see %s/log", dir);
}

static int start(const char *dir, struct mu_arena *arena, struct mu_err *err)
{
	const char *file = mu_arena_printf(arena, "%s/muster.conf", dir);
	Mu__Config *conf = NULL;
	pid_t pid = 0;
	int code = ctl_load_conf(file, arena, &conf, err);

	if (code)
		return code;
	char *const controller[] = {(char *)find_program("musterd", arena),
				    (char *)"-D",
				    (char *)"--owner-only",
				    (char *)"-f",
				    (char *)file,
				    (char *)"-n",
				    (char *)FORK_CONTROLLER,
				    NULL};
	char *const nodes[] = {(char *)find_program("muster-stand-in", arena), (char *)dir,
			       mu_arena_printf(arena, "%u", conf->controller[0]->port), NULL};
	code = launch(dir, "controller", controller, &pid, err);
	if (code)
		return code;
	code = wait_leader(dir, ctl_here_socket(conf, FORK_CONTROLLER, arena), pid, err);
	if (!code)
		code = launch(dir, "nodes", nodes, &pid, err);
	char *web[FORK_WEB_WORDS];
	if (!code && fork_web_command(dir, find_program("muster-web", arena), arena, web))
		code = launch(dir, "web", web, &pid, err);
	if (code)
		(void)end_one(dir, "controller", &(struct mu_err){0});
	return code;
}

/* ---- making one ---- */
static uint32_t free_port(int *ret_fd)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof a;

	*ret_fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (*ret_fd < 0 || bind(*ret_fd, (struct sockaddr *)&a, sizeof a) ||
	    getsockname(*ret_fd, (struct sockaddr *)&a, &len))
		return 0;
	return ntohs(a.sin_port);
}

static int draw_keys(struct fork_plan *f, struct mu_err *err)
{
	const char *secret = mu_arena_printf(&f->arena, "%s/keys/cluster.secret", f->dir);
	const char *seed = mu_arena_printf(&f->arena, "%s/keys/nodes.secret", f->dir);
	int one, other,
	    code = auth_keygen(secret, mu_arena_printf(&f->arena, "%s/keys/cluster.pub", f->dir), err);

	if (!code)
		code = auth_load_secret(secret, f->secret, f->public_key, err);
	if (code)
		return code;
	if (getrandom(f->seed, sizeof f->seed, 0) != sizeof f->seed)
		return mu_fail(err, MU_EIO, "cannot get random bytes");
	int fd = open(seed, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	bool bad = fd < 0 || write(fd, f->seed, sizeof f->seed) != sizeof f->seed;
	if (fd >= 0)
		close(fd);
	f->port = free_port(&one);
	f->peer_port = free_port(&other);
	close(one);
	close(other);
	return bad || !f->port || !f->peer_port
		   ? mu_fail(err, MU_EIO, "cannot create %s or find a free port: %s", seed, strerror(errno))
		   : 0;
}

static int make_dirs(const char *dir, struct mu_err *err)
{
	static const char *const below[] = {"",	      "/keys",	     "/log",	   "/run",
					    "/state", "/state/raft", "/state/view"};
	char path[PATH_ROOM];

	if (strlen(dir) > FORK_DIR_MAX)
		return mu_fail(err, MU_ELIMIT,
			       "%s: the absolute path must be at most %d bytes, because the directory "
			       "contains Unix sockets",
			       dir, FORK_DIR_MAX);
	(void)rmdir(dir); /* An empty one is as good as none. */
	for (size_t i = 0; i < sizeof below / sizeof *below; i++) {
		(void)snprintf(path, sizeof path, "%s%s", dir, below[i]);
		if (mkdir(path, 0700))
			return mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	}
	return 0;
}

static int position(struct view *v, const char *at, uint64_t *ret, struct mu_err *err)
{
	int64_t usec = 0, pos = 0;
	int code = 0;

	*ret = view_pos(v);
	if (!at)
		return 0;
	if (*at == '@') {
		code = mu_number_parse("the position", at + 1, 1, INT64_MAX, &pos, err);
		*ret = (uint64_t)pos;
		return code;
	}
	code = whatif_moment(v, at, &usec, err);
	if (!code)
		code = view_pos_at(v, usec, ret, err);
	return code || *ret ? code : mu_fail(err, MU_ENOENT, "the cluster's history begins after %s", at);
}

static int write_env(struct fork_plan *f, struct mu_err *err)
{
	const char *path = mu_arena_printf(&f->arena, "%s/env.sh", f->dir);
	FILE *out = fopen(path, "wxe");

	if (!out)
		return mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	fprintf(out,
		"# Points the commands at the fork: . %s\nexport SLURM_CONF=\"%s/muster.conf\"\nunset "
		"SLURM_CLUSTERS\n",
		path, f->dir);
	return fclose(out) ? mu_fail(err, MU_EIO, "%s cannot be written", path) : 0;
}

static int set_mode(const char *dir, mode_t mode, struct mu_err *err)
{
	if (chmod(dir, mode))
		return mu_fail(err, MU_EIO, "cannot set the permissions of %s: %s", dir, strerror(errno));
	return 0;
}

static int copy_cluster(struct fork_plan *f, const char *at, const char *from, const char *file, struct mu_err *err)
{
	int code = from ? 0 : set_mode(f->dir, 0711, err); /* SlurmUser writes the backup below it. */

	if (!code && !from)
		code = ask_backup(f->dir, file, &f->arena, &from, err);
	if (!code)
		code = set_mode(f->dir, 0700, err);
	if (!code)
		code = view_open(mu_arena_printf(&f->arena, "%s/view", from), true, &f->from, err);
	if (!code)
		code = position(f->from, at, &f->pos, err);
	if (!code)
		code = draw_keys(f, err);
	return code ? code : fork_make(f, err);
}

static int make_empty(struct fork_plan *f, const char *at, const char *file, struct mu_err *err)
{
	struct sch_sim *sim = NULL;
	Mu__Config *conf = NULL;
	int64_t usec = 0;
	int fd;
	uint32_t web_port = free_port(&fd);
	int code = at && *at == '@' ? mu_fail(err, MU_EINVAL, "with --empty, --at takes a date")
				    : whatif_moment(NULL, at ? at : "now", &usec, err);

	code = code ? code : ctl_load_conf(file, &f->arena, &conf, err);
	code = code ? code : sch_sim_new(conf, usec, &sim, err);
	code = code ? code : draw_keys(f, err);
	close(fd);
	if (!code) {
		f->empty = sch_sim_state(sim);
		f->pos = sch_pos(f->empty);
		code = fork_make(f, err);
	}
	sch_sim_free(sim);
	return code ? code : fork_web_prepare(f, web_port, err);
}

static int make(const char *dir, const char *at, const char *from, const char *empty, const char *file,
		struct mu_err *err)
{
	struct fork_plan f = {.dir = dir};
	int code = make_dirs(dir, err);
	bool made = !code;

	if (!code)
		code = empty ? make_empty(&f, at, empty, err) : copy_cluster(&f, at, from, file, err);
	if (!code)
		code = write_env(&f, err);
	view_close(f.from);
	if (made)
		(void)rmtree(mu_arena_printf(&f.arena, "%s/source", dir));
	if (!code)
		code = start(dir, &f.arena, err);
	else if (made)
		(void)rmtree(dir);
	progress_pause();
	if (!code)
		printf("cluster %s is running in %s, forked at position %llu: %llu jobs, %llu recorded runs "
		       "to replay, %llu simulated nodes\n"
		       "to use it: . %s/env.sh; to stop it: muster fork stop %s\n",
		       f.name, dir, (unsigned long long)f.pos, (unsigned long long)f.jobs,
		       (unsigned long long)f.runs, (unsigned long long)f.nodes, dir, dir);
	explicit_bzero(f.secret, sizeof f.secret);
	mu_arena_free(&f.arena);
	return code;
}

int fork_main(int argc, char **argv)
{
	const char *at = NULL, *from = NULL, *empty = NULL, *file = NULL, *dir = NULL;
	const struct ctl_word words[] = {{"at", .text = &at}, {"from", .text = &from}, {"empty", .text = &empty}};
	bool again = argc > 1 && !strcmp(argv[1], "start"), ends = argc > 1 && !strcmp(argv[1], "stop");
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	char whole[PATH_MAX], here[PATH_MAX] = "";

	ctl_words("fork", USAGE, words, again || ends ? 0 : 3, &file, &dir, argc - (again || ends),
		  argv + (again || ends));
	if (!dir && at)
		dir = "muster-fork";
	if (!dir || (from && empty)) {
		fputs(USAGE, stderr);
		return 1;
	}
	if (*dir != '/' && !getcwd(here, sizeof here))
		return die(&(struct mu_err){.text = "cannot get the current directory"});
	(void)snprintf(whole, sizeof whole, "%s%s%s", here, *dir == '/' ? "" : "/", dir);
	for (size_t len = strlen(whole); len > 1 && whole[len - 1] == '/'; len--)
		whole[len - 1] = 0;
	if (ends)
		return stop(whole);
	int code = again ? start(whole, &arena, &err) : make(whole, at, from, empty, file, &err);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}
