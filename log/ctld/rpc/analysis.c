/* log/ctld/rpc/analysis.c: see analysis.h. Each analysis has a thread that starts the child and watches it. */
#include "log/ctld/rpc/analysis.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/client/progress.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/runtime/req.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "log/shared/analysis_child.h"
#include "proto/schema/pb.h"
#include "query/read/admin_level.h"
#include "query/read/rights.h"

enum {
	RUNS_MAX = 2,
	OPTIONS_MAX = 800,
	ABANDONED_MSEC = 30000,
	WATCH_USEC = 50000,
	PIECE_BYTES = 4 << 20,
	ERRORS_BYTES = 64 << 10,
};

struct run {
	uint64_t id; /* 0: the slot is free */
	uint32_t uid;
	const char *coordinator; /* the user's name; NULL for an operator */
	uint8_t nonce[16];	 /* of the request that started it */
	struct mu_arena arena;
	char **argv;
	int fd[ANALYSIS_FDS];
	int64_t asked_msec;
	bool released, ended;
	int exit_code;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct run runs[RUNS_MAX];

/* ---- the command line ---- */

static const struct {
	const char *verb, *second, *options; /* an option that ends in = takes a value */
} verbs[] = {
    {"whatif", NULL,
     " from= to= set= add-nodes= drop-reservation= conf= replays= checkpoint-interval= json jobs svg "},
    {"bisect", NULL, " metric= account= good= bad= window= replays= json "},
    {"replay", NULL, " from= to= json "},
    {"audit", "replay", " from= to= json "},
};

static int make_argv(const struct ctl *c, const Mu__AnalysisAsk *ask, struct run *r, struct mu_err *err)
{
	size_t v = 0, n = 0;

	while (v < sizeof verbs / sizeof *verbs && strcmp(verbs[v].verb, ask->verb) != 0)
		v++;
	if (v == sizeof verbs / sizeof *verbs || ask->n_option > OPTIONS_MAX)
		return mu_fail(err, MU_EINVAL, "The controller cannot run \"%.40s\" with %zu options",
			       ask->verb, ask->n_option);
	r->argv = mu_arena_alloc(&r->arena, (ask->n_option + 5) * sizeof *r->argv);
	r->argv[n++] = spawn_find("muster-history", SPAWN_LIBEXEC, &r->arena);
	if (!r->argv[0])
		return mu_fail(err, MU_ENOENT, "muster-history is not installed on controller %s",
			       c->opt.name);
	r->argv[n++] = (char *)verbs[v].verb;
	if (verbs[v].second)
		r->argv[n++] = (char *)verbs[v].second;
	r->argv[n++] = mu_arena_strdup(&r->arena, c->state_dir);
	for (size_t i = 0; i < ask->n_option; i++) {
		const char *option = ask->option[i];
		int len = (int)strcspn(option, "=");
		const char *word =
		    mu_arena_printf(&r->arena, option[len] ? " %.*s= " : " %.*s ", len, option);

		if (!strstr(verbs[v].options, word) || memchr(option, ' ', (size_t)len) ||
		    strpbrk(option, "\r\n"))
			return mu_fail(err, MU_EINVAL, "%s does not take --%.*s through a controller",
				       ask->verb, len < 40 ? len : 40, option);
		r->argv[n++] = strcmp(option, "svg") == 0
				   ? mu_arena_printf(&r->arena, "--svg=/proc/self/fd/%d", ANALYSIS_FD_PICTURE)
				   : mu_arena_printf(&r->arena, "--%s", option);
	}
	return 0;
}

/* ---- the child ---- */

static void release_slot(struct run *r)
{
	for (int i = 0; i < ANALYSIS_FDS; i++)
		if (r->fd[i] > 0)
			close(r->fd[i]);
	mu_arena_free(&r->arena);
	*r = (struct run){0};
}

static int open_files(struct run *r, const Mu__Config *config, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};

	for (int i = 0; i < ANALYSIS_FDS; i++) {
		r->fd[i] = memfd_create("analysis", MFD_CLOEXEC);
		if (r->fd[i] < 0)
			return mu_fail(err, MU_EIO, "Cannot create a file for the analysis: %m");
	}
	if (config)
		mu_pb_pack(&config->base, &packed);
	if (packed.len && pwrite(r->fd[STDIN_FILENO], packed.data, packed.len, 0) != (ssize_t)packed.len)
		return mu_fail(err, MU_EIO, "Cannot store the configuration for the analysis: %m");
	return 0;
}

static int spawn(struct run *r, pid_t *ret)
{
	size_t count = 0, n = 0;

	while (environ[count])
		count++;
	char **env = mu_arena_alloc(&r->arena, (count + 4) * sizeof *env);
	env[n++] = mu_arena_printf(&r->arena, PROGRESS_FD_VARIABLE "=%d", ANALYSIS_FD_PROGRESS);
	env[n++] = mu_arena_printf(&r->arena, ANALYSIS_PARENT_VARIABLE "=%d", (int)getpid());
	if (r->coordinator)
		env[n++] = mu_arena_printf(&r->arena, ANALYSIS_COORDINATOR_VARIABLE "=%s", r->coordinator);
	memcpy(env + n, environ, count * sizeof *env);
	/* A session would be a scheduling group of its own, in which the nice value has no effect. */
	struct spawn s = {.argv = r->argv, .env = env, .isolation = SPAWN_GROUP};

	for (int i = 0; i < ANALYSIS_FDS; i++)
		s.fd[i] = SPAWN_FD(r->fd[i]);
	return -spawn_start(&s, ret);
}

static bool uses_too_much_memory(pid_t pid)
{
	char path[32], text[128] = "";
	char *resident;

	snprintf(path, sizeof path, "/proc/%d/statm", (int)pid);
	resident = files_read_start(path, text, sizeof text) > 0 ? strchr(text, ' ') : NULL;
	return resident && strtol(resident, NULL, 10) > sysconf(_SC_PHYS_PAGES) / 4;
}

static bool is_wanted(struct run *r)
{
	pthread_mutex_lock(&lock);
	bool wanted = !r->released && ctl_mono_msec() - r->asked_msec < ABANDONED_MSEC;
	pthread_mutex_unlock(&lock);
	return wanted;
}

/* Returns the exit code. */
static int run_child(struct run *r)
{
	int errors = r->fd[STDERR_FILENO], status = 0;
	pid_t pid;
	int error = spawn(r, &pid);

	if (error) {
		errno = error;
		dprintf(errors, "muster: error: cannot run %s on the controller: %m\n", r->argv[0]);
		return 1;
	}
	while (waitpid(pid, &status, WNOHANG) == 0) {
		bool too_large = uses_too_much_memory(pid);

		if (too_large || !is_wanted(r)) {
			kill(-pid, SIGKILL); /* with the auditors that it has started */
			waitpid(pid, &status, 0);
			if (too_large)
				dprintf(errors, "muster: error: the analysis needs more than a quarter of "
						"the controller's "
						"memory: choose a shorter period, or run it on a backup\n");
			return 1;
		}
		usleep(WATCH_USEC);
	}
	if (WIFSIGNALED(status))
		dprintf(errors, "muster: error: the analysis was ended by signal %d on the controller\n",
			WTERMSIG(status));
	return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

static void *watch(void *arg)
{
	struct run *r = arg;
	int exit_code = run_child(r);

	pthread_mutex_lock(&lock);
	r->ended = true;
	r->exit_code = exit_code;
	pthread_mutex_unlock(&lock);
	while (is_wanted(r))
		usleep(WATCH_USEC);
	pthread_mutex_lock(&lock);
	release_slot(r);
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* ---- requests, under the lock ---- */

static int start(struct ctl *c, struct ctl_req *req, bool is_operator, struct run **ret, struct mu_err *err)
{
	const Mu__AnalysisAsk *ask = req->request->analysis;
	const Mu__RequestId *id = req->request->id;
	bool has_nonce = id && id->nonce.len == sizeof runs->nonce;
	bool has_coordinator = false;
	struct run *r = NULL;
	pthread_t thread;

	for (struct run *slot = runs; slot < runs + RUNS_MAX; slot++) {
		*ret = slot;
		if (slot->id && has_nonce && slot->uid == req->author->uid &&
		    !memcmp(slot->nonce, id->nonce.data, sizeof slot->nonce))
			return 0; /* a repeated request */
		r = slot->id ? r : slot;
		has_coordinator = has_coordinator || (slot->coordinator && !slot->released);
	}
	if (has_coordinator && !is_operator) /* Operators keep a slot. */
		return mu_fail(err, MU_ELIMIT,
			       "Controller %s already runs an analysis for a coordinator; try again when it "
			       "has finished",
			       c->opt.name);
	if (!r)
		return mu_fail(err, MU_ELIMIT,
			       "Controller %s already runs %d analyses; try again when one has finished",
			       c->opt.name, RUNS_MAX);
	*r = (struct run){.uid = req->author->uid, .asked_msec = ctl_mono_msec()};
	if (!is_operator)
		r->coordinator = mu_arena_strdup(&r->arena, req->author->user);
	if (has_nonce)
		memcpy(r->nonce, id->nonce.data, sizeof r->nonce);
	if (getrandom(&r->id, sizeof r->id, 0) != sizeof r->id)
		diag_fatal("Cannot get random bytes from the kernel.");
	r->id |= 1;
	int code = make_argv(c, ask, r, err);
	if (!code)
		code = open_files(r, ask->config, err);
	if (!code && pthread_create(&thread, NULL, watch, r))
		code = mu_fail(err, MU_ENOMEM, "Cannot start a thread for the analysis");
	if (code) {
		release_slot(r);
		return code;
	}
	pthread_detach(thread);
	diag_info("%s started the analysis %s", req->author->user, ask->verb);
	*ret = r;
	return 0;
}

static uint64_t size_of(int fd)
{
	struct stat st;

	return fstat(fd, &st) ? 0 : (uint64_t)st.st_size;
}

static ProtobufCBinaryData read_piece(int fd, uint64_t offset, size_t most, struct mu_arena *arena)
{
	uint64_t left = size_of(fd) > offset ? size_of(fd) - offset : 0;
	size_t len = left < most ? left : most;
	uint8_t *data = mu_arena_alloc(arena, len + 1);
	ssize_t got = len ? pread(fd, data, len, (off_t)offset) : 0;

	return (ProtobufCBinaryData){got > 0 ? (size_t)got : 0, data};
}

static void report(struct run *r, struct ctl_req *req, Mu__AnalysisReply *ret)
{
	uint64_t offset = req->request->analysis->offset, progress[2];

	r->asked_msec = ctl_mono_msec();
	r->released = r->released || req->request->analysis->cancel;
	ret->has_id = 1;
	ret->id = r->id;
	if (pread(r->fd[ANALYSIS_FD_PROGRESS], progress, sizeof progress, 0) == sizeof progress) {
		ret->has_done = ret->has_total = 1;
		ret->done = progress[0];
		ret->total = progress[1];
	}
	if (!r->ended || r->released)
		return;
	ret->has_exit_code = ret->has_output = ret->has_stdout_bytes = ret->has_picture_bytes =
	    ret->has_errors = 1;
	ret->exit_code = r->exit_code;
	ret->stdout_bytes = size_of(r->fd[STDOUT_FILENO]);
	ret->picture_bytes = size_of(r->fd[ANALYSIS_FD_PICTURE]);
	ret->errors = read_piece(r->fd[STDERR_FILENO], 0, ERRORS_BYTES, &req->arena);
	ret->output = offset < ret->stdout_bytes
			  ? read_piece(r->fd[STDOUT_FILENO], offset, PIECE_BYTES, &req->arena)
			  : read_piece(r->fd[ANALYSIS_FD_PICTURE], offset - ret->stdout_bytes, PIECE_BYTES,
				       &req->arena);
}

static int find(const struct ctl_req *req, struct run **ret, struct mu_err *err)
{
	for (*ret = runs; *ret < runs + RUNS_MAX; ++*ret)
		if ((*ret)->id && (*ret)->id == req->request->analysis->id && (*ret)->uid == req->author->uid)
			return 0;
	return mu_fail(err, MU_ENOENT, "The controller no longer has this analysis; run the command again");
}

static int check_coordinator(struct ctl *c, struct ctl_req *req, const struct query_caller *caller,
			     struct mu_err *err)
{
	MU_CLEANUP(query_rights_done) struct query_rights rights = {0};

	if (strcmp(req->request->analysis->verb, "whatif") != 0 ||
	    query_rights_load_coordinated(c->view, caller, &req->arena, &rights, err) ||
	    !rights.coordinated.count)
		return mu_fail(err, MU_EPERM,
			       "Access/permission denied: only operators and administrators can analyze the "
			       "cluster's history; coordinators can run whatif for their accounts");
	return 0;
}

void ctl_analysis(struct ctl *c, void *arg)
{
	struct ctl_req *req = arg;
	struct query_caller caller = query_caller_of(req->author);
	Mu__AnalysisReply answer = MU__ANALYSIS_REPLY__INIT;
	Mu__Reply reply = MU__REPLY__INIT;
	struct mu_err err = {0};
	struct run *r;
	const char *verb = req->request->analysis->verb;
	bool is_operator = query_admin_level(c->view, &caller) >= QUERY_OPERATOR;

	/* A request without a verb finds only the caller's own analysis. */
	if (verb && !is_operator && check_coordinator(c, req, &caller, &err)) {
		ctl_req_fail(c, req, MU_EPERM, err.text);
		return;
	}
	pthread_mutex_lock(&lock);
	int code = verb ? start(c, req, is_operator, &r, &err) : find(req, &r, &err);
	if (!code)
		report(r, req, &answer);
	pthread_mutex_unlock(&lock);
	reply.answer_case = MU__REPLY__ANSWER_ANALYSIS;
	reply.analysis = &answer;
	if (code)
		ctl_req_fail(c, req, code, err.text);
	else
		ctl_req_answer(c, req, &reply);
}
