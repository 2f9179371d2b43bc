/* exec/agent/launch/agent_prog.c: the site's own programs on a node: prolog, epilog, health check, what is called when
 * processes survive. Each runs as the agent's user in a process group of its own, beside the loop, for as
 * long as PrologEpilogTimeout lets it. Owns: their processes. Leaves to agent_attempt.c: what their ends
 * mean. An agent that ends takes them along; the next one runs a prolog or an epilog that had not ended
 * again. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <grp.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "exec/agent/runtime/agent.h"
#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/agent_prog.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/oom_score.h"
#include "exec/common/spool.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/os/fds.h"
#include "log/os/nss.h"
#include "proto/base/printable.h"
#include "proto/config/conf.h"
#include "proto/value/states.h"

static const struct {
	const char *word, *context;
	enum mu_conf_key key; /* of prologs and epilogs */
} kind_row[] = {[AGENT_PROLOG] = {"Prolog", "prolog_slurmd", MU_KEY_Prolog},
		[AGENT_EPILOG] = {"Epilog", "epilog_slurmd", MU_KEY_Epilog},
		[AGENT_HEALTH] = {"HealthCheckProgram", "health_check"},
		[AGENT_UNKILLABLE] = {"UnkillableStepProgram", "unkillable_step"},
		[AGENT_MAIL] = {"MailProg", "mail"},
		[AGENT_REMOVE] = {"directory cleanup", "remove"},
		[AGENT_CLEAR] = {"container", "clear"},
		[AGENT_FENCE] = {"FenceProgram", "fence"},
		[AGENT_PROLOG_CTLD] = {"PrologSlurmctld", "prolog_slurmctld", MU_KEY_PrologSlurmctld},
		[AGENT_EPILOG_CTLD] = {"EpilogSlurmctld", "epilog_slurmctld", MU_KEY_EpilogSlurmctld}};

enum {
	ABANDON_USEC = 3000000, /* after SIGKILL */
	STUCK_USEC = 60000000,
	HUNG_FILE_SEC = 5,
	LONG_RUN_SEC = 600,
	PLUGIN_GRACE_USEC = 5000000,  /* before job_prolog is killed because its job has ended */
	PLUGIN_REPORT_USEC = 3000000, /* to name the plugin that has exceeded the limit */
	STUCK_MAX = 32 /* of one kind */
};

/* What the patterns match. The first child fills this in, under its time limit, because the files may hang. */
struct agent_prog_files {
	struct exe_plugin_report plugins;
	bool in_plugins;
	struct mu_err err;
	size_t count;
	char path[FILES_MAX][PATH_MAX];
};

static bool is_prolog_or_epilog(enum agent_prog_kind kind)
{
	return kind == AGENT_PROLOG || kind == AGENT_EPILOG || kind == AGENT_PROLOG_CTLD || kind == AGENT_EPILOG_CTLD;
}

/* ---- what it is given ---- */

/* The step whose processes cannot be killed: the lowest that has not ended, else any. */
static void put_unkillable_step(struct program_env *env, const struct agent_attempt *t)
{
	const struct agent_step *found = t->step;
	for (const struct agent_step *s = t->step; s; s = s->next)
		if (!s->ended && (found->ended || s->order->step < found->order->step))
			found = s;
	program_env_number(env, "SLURM_STEP_ID", found ? found->order->step : MU_STEP_EXTERN);
}

static void make_env(const struct agent *a, const struct agent_attempt *t, struct agent_prog *p)
{
	p->env.arena = &p->arena;
	program_env_node(&p->env, a, kind_row[p->kind].context);
	if (!t)
		return;
	struct exe_env_words node;
	agent_env_words(a, &node);
	if (t->order->here || t->errand)
		program_env_job(&p->env, &node, t->order);
	if (is_prolog_or_epilog(p->kind) && t->order->spec && mu_conf_MusterSpank(a->live))
		program_env_plugins(&p->env, t->order->spec);
	if (p->kind == AGENT_EPILOG) {
		uint32_t state = program_end_state(t->order, t->record->end_cause, t->codes);
		program_env_end(&p->env, t->order, program_exit_codes(t->codes, state));
	} else if (p->kind == AGENT_EPILOG_CTLD) {
		agent_errand_env(t->errand, &p->env);
	} else if (p->kind == AGENT_UNKILLABLE) {
		put_unkillable_step(&p->env, t);
	}
}

/* PATTERN names a file, or with *, ? or [ any number of them, which run in reverse order of their
 * names, as slurm.conf(5) says. */
static int find_files(struct agent_prog *p, const char *pattern, struct mu_err *err)
{
	struct agent_prog_files *f = p->files;
	glob_t found = {0};
	if (!strpbrk(pattern, "*?[\\")) {
		if (access(pattern, F_OK))
			return mu_fail(err, MU_ENOENT, "%s=%s: no such file", kind_row[p->kind].word, pattern);
		if (f->count < FILES_MAX)
			snprintf(f->path[f->count++], PATH_MAX, "%s", pattern);
		return 0;
	}
	int code = glob(pattern, 0, NULL, &found);
	if (code && code != GLOB_NOMATCH)
		return mu_fail(err, MU_EIO, "%s=%s: cannot expand the path", kind_row[p->kind].word, pattern);
	for (size_t i = 0; code == 0 && i < found.gl_pathc && f->count < FILES_MAX; i++)
		snprintf(f->path[f->count++], PATH_MAX, "%s", found.gl_pathv[found.gl_pathc - 1 - i]);
	globfree(&found);
	/* A node does not count as fenced unless a program has run. */
	if (code && (p->kind == AGENT_FENCE || !strpbrk(pattern, "*?[")))
		return mu_fail(err, MU_ENOENT, "%s=%s: no such file", kind_row[p->kind].word, pattern);
	return 0;
}

/* Prologs and epilogs may be configured on several lines; a relative path starts at slurm.conf's directory. */
static void list_patterns(const struct agent *a, struct agent_prog *p, const char *pattern)
{
	if (!is_prolog_or_epilog(p->kind)) {
		p->pattern[0] = mu_arena_strdup(&p->arena, pattern);
		return;
	}
	int dir_len = (int)(strrchr(a->conf_path, '/') - a->conf_path) + 1;
	for (size_t i = 0; i < FILES_MAX && (pattern = mu_conf_program(a->live, kind_row[p->kind].key, i)); i++)
		p->pattern[i] = mu_arena_printf(&p->arena, "%.*s%s", *pattern == '/' ? 0 : dir_len, a->conf_path, pattern);
}

static const char *current_file(const struct agent_prog *p)
{
	if (p->files->in_plugins || !p->pattern[0])
		return "(SPANK plugins)";
	return p->at < p->files->count ? p->files->path[p->at] : p->pattern[0];
}

/* In the child, so that a slow user directory does not hold up the agent. */
static bool become_user(const struct agent_prog *p)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct passwd *found = nss_user(p->user, &arena);
	if (!found) {
		mu_fail(&p->files->err, MU_ENOENT, "%s: SlurmUser %s does not exist on this node",
			kind_row[p->kind].word, p->user);
		return false;
	}
	return found->pw_uid == getuid() ||
	       !(initgroups(found->pw_name, found->pw_gid) || setgid(found->pw_gid) || setuid(found->pw_uid));
}

/* ---- running ---- */

static void set_input(const char *text)
{
	int fd[2];

	if (pipe2(fd, O_CLOEXEC) == 0 && write(fd[1], text, strlen(text)) >= 0)
		dup2(fd[0], STDIN_FILENO);
}

static void child(struct agent_prog *p)
{
	sigset_t none;
	struct sigaction normal = {.sa_handler = SIG_DFL};
	for (int n = 1; n < NSIG; n++)
		sigaction(n, &normal, NULL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	setsid();
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	exe_oom_score_reset();
	int null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	for (int fd = 0; fd < 3 && null_fd >= 0; fd++)
		dup2(null_fd, fd);
	if (p->input)
		set_input(p->input);
	fds_close_range(3, ~0U, 0); /* A child that hangs must not hold the agent's lock and sockets. */
	if (p->at == 0 && p->spank) {
		p->files->in_plugins = true;
		plugin_host_job_script(p->spank, p->kind == AGENT_EPILOG, p->env.entry, &p->files->plugins);
		p->files->in_plugins = false;
	}
	for (size_t i = 0; p->at == 0 && p->pattern[i]; i++)
		if (find_files(p, p->pattern[i], &p->files->err))
			_exit(1);
	if (p->files->count == 0)
		_exit(0);
	if ((p->user && !become_user(p)) || chdir("/"))
		_exit(126);
	p->argv[0] = p->files->path[p->at];
	execve(p->argv[0], p->argv, p->env.entry);
	_exit(127);
}

static int64_t limit_usec(const struct agent *a, enum agent_prog_kind kind)
{
	int64_t sec = mu_conf_PrologEpilogTimeout(a->live);
	if (kind == AGENT_HEALTH)
		sec = HEALTH_LIMIT_SEC;
	if (kind == AGENT_FENCE)
		sec = FENCE_LIMIT_SEC;
	if (kind == AGENT_CLEAR)
		sec = CLEAR_LIMIT_SEC;
	if (kind == AGENT_REMOVE || kind == AGENT_PROLOG_CTLD || kind == AGENT_EPILOG_CTLD)
		return 0;
	return sec <= 0 || sec >= 65534 ? 0 : sec * 1000000;
}

static int start_file(const struct agent *a, struct agent_prog *p, struct mu_err *err)
{
	int64_t limit = limit_usec(a, p->kind);
	if (limit && p->spank && p->at == 0) {
		if (p->spank->spank->timeout_sec > limit / 1000000)
			p->spank->spank->timeout_sec = (uint32_t)(limit / 1000000);
		limit += PLUGIN_REPORT_USEC;
	}
	p->deadline_boot_usec = limit ? exe_boot_usec() + limit : 0;
	p->start_boot_usec = exe_boot_usec();
	p->late = false;
	p->pid = fork();
	if (p->pid == 0)
		child(p);
	if (p->pid < 0)
		return mu_fail(err, MU_EIO, "%s cannot be started: %s", current_file(p), strerror(errno));
	return 0;
}

static void prog_free(struct agent_prog *p)
{
	if (p->files != MAP_FAILED)
		munmap(p->files, sizeof *p->files);
	mu_arena_free(&p->arena);
	free(p);
}

/* Other programs are bounded by the jobs that wait for them. */
static size_t count_stuck(const struct agent *a, enum agent_prog_kind kind)
{
	bool unawaited = kind == AGENT_MAIL || kind == AGENT_UNKILLABLE;
	int64_t old_usec = exe_boot_usec() - STUCK_USEC;
	size_t count = 0;
	for (const struct agent_prog *p = a->prog; p; p = p->next)
		count += p->kind == kind && (p->abandoned || (unawaited && p->start_boot_usec < old_usec));
	return count;
}

static struct agent_prog *prog_new(struct agent *a, enum agent_prog_kind kind, const struct agent_attempt *t,
				   const char *pattern, struct mu_err *err)
{
	if (count_stuck(a, kind) >= STUCK_MAX) {
		mu_fail(err, MU_ELIMIT, "%s is not run, because %d earlier runs hang", kind_row[kind].word, STUCK_MAX);
		return NULL;
	}
	struct agent_prog *p = a->prog_count < PROGS_MAX ? calloc(1, sizeof *p) : NULL;
	if (!p) {
		mu_fail(err, MU_ELIMIT, "%s: too many programs are running (%zu)", kind_row[kind].word,
			a->prog_count);
		return NULL;
	}
	p->kind = kind;
	p->job = t ? t->order->job : 0;
	p->attempt = t ? t->order->attempt : 0;
	p->errand = t ? t->errand : NULL;
	list_patterns(a, p, pattern);
	p->files = mmap(NULL, sizeof *p->files, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (p->files == MAP_FAILED) {
		mu_fail(err, MU_EIO, "%s cannot be started: %s", kind_row[kind].word, strerror(errno));
		prog_free(p);
		return NULL;
	}
	make_env(a, t, p);
	if (t && (kind == AGENT_PROLOG || kind == AGENT_EPILOG) && mu_conf_MusterSpank(a->live)) {
		if (kind == AGENT_PROLOG)
			plugin_host_retry(a);
		p->spank = agent_order_new(a, t, MU_STEP_EXTERN, &p->arena);
		plugin_host_order(a, t, p->spank, &p->arena);
	}
	return p;
}

/* With PrologFlags=Serial, one Prolog or Epilog runs at a time. */
static bool must_wait(const struct agent *a, const struct agent_prog *p)
{
	if ((p->kind != AGENT_PROLOG && p->kind != AGENT_EPILOG) || !mu_conf_PrologFlags_Serial(a->live))
		return false;
	for (const struct agent_prog *other = a->prog; other; other = other->next)
		if ((other->kind == AGENT_PROLOG || other->kind == AGENT_EPILOG) && other->pid && !other->abandoned)
			return true;
	return false;
}

/* Takes P over. */
static int prog_run(struct agent *a, struct agent_prog *p, bool *ret_running, struct mu_err *err)
{
	bool has_work = p->pattern[0] || p->spank;
	int code = has_work && !must_wait(a, p) ? start_file(a, p, err) : 0;
	if (code || !has_work) {
		prog_free(p);
		return code;
	}
	p->next = a->prog;
	a->prog = p;
	a->prog_count++;
	*ret_running = true;
	return 0;
}

int agent_prog_start(struct agent *a, enum agent_prog_kind kind, const struct agent_attempt *t,
		     const char *pattern, bool *ret_running, struct mu_err *err)
{
	struct agent_prog *p = prog_new(a, kind, t, pattern, err);
	*ret_running = false;
	/* The programs that Slurm's controller runs are SlurmUser's, who may drain nodes and requeue jobs. */
	if (p && (kind == AGENT_PROLOG_CTLD || kind == AGENT_EPILOG_CTLD))
		p->user = mu_arena_strdup(&p->arena, mu_conf_SlurmUser(a->live));
	return p ? prog_run(a, p, ret_running, err) : err->code;
}

int agent_prog_mail(struct agent *a, const struct agent_attempt *t, const struct mail *mail, const char *to,
		    bool *ret_running, struct mu_err *err)
{
	struct agent_prog *p = prog_new(a, AGENT_MAIL, t, mu_conf_MailProg(a->live), err);
	*ret_running = false;
	if (!p)
		return err->code;
	p->argv[1] = "-s";
	p->argv[2] = mu_mask_string(mail_compose(mail, &p->env));
	p->argv[3] = mu_arena_strdup(&p->arena, to);
	p->input = mail_body(mail, &p->arena);
	for (size_t i = 0; i < p->env.count; i++)
		mu_mask_string(p->env.entry[i]);
	return prog_run(a, p, ret_running, err);
}

int agent_prog_remove(struct agent *a, const struct agent_attempt *t, const char *path, struct mu_err *err)
{
	struct agent_prog *p = prog_new(a, AGENT_REMOVE, t, a->shepherd, err);
	bool running;
	if (!p)
		return err->code;
	p->argv[1] = "--remove";
	p->argv[2] = mu_arena_strdup(&p->arena, path);
	return prog_run(a, p, &running, err);
}

int agent_prog_clear(struct agent *a, const struct agent_attempt *t, const char *program, const char *dir,
		     const char *step, struct mu_err *err)
{
	struct agent_prog *p = prog_new(a, AGENT_CLEAR, t, program, err);
	bool running;
	if (!p)
		return err->code;
	p->argv[1] = mu_arena_strdup(&p->arena, dir);
	p->argv[2] = mu_arena_strdup(&p->arena, step);
	p->argv[3] = "clear";
	return prog_run(a, p, &running, err);
}

int agent_prog_fence(struct agent *a, struct agent_lost *l, const char *node, bool *ret_running,
		     struct mu_err *err)
{
	struct agent_prog *p = prog_new(a, AGENT_FENCE, NULL, mu_conf_FenceProgram(a->live), err);
	*ret_running = false;
	if (!p)
		return err->code;
	p->lost = l;
	p->argv[1] = mu_arena_strdup(&p->arena, node);
	return prog_run(a, p, ret_running, err);
}

/* ---- ending ---- */

static void finish(struct agent *a, struct agent_prog *p, int status)
{
	char detail[MU_ERR_TEXT];
	const char *word = kind_row[p->kind].word, *file = current_file(p);
	bool fixed_limit = p->kind == AGENT_HEALTH || p->kind == AGENT_FENCE || p->kind == AGENT_CLEAR;
	if (p->files->err.code)
		snprintf(detail, sizeof detail, "%s", p->files->err.text);
	else if (p->late && p->files->in_plugins)
		snprintf(detail, sizeof detail, "the SPANK plugins of the %s were interrupted", word);
	else if (p->late && fixed_limit)
		snprintf(detail, sizeof detail, "%s=%.300s took longer than %d s", word, file,
			 (int)(limit_usec(a, p->kind) / 1000000));
	else if (p->late)
		snprintf(detail, sizeof detail, "%s=%.300s took longer than PrologEpilogTimeout", word, file);
	else if (WIFEXITED(status))
		snprintf(detail, sizeof detail, "%s=%.300s failed with exit code %d", word, file, WEXITSTATUS(status));
	else
		snprintf(detail, sizeof detail, "%s=%.300s was killed by signal %d", word, file, WTERMSIG(status));
	a->gpu.suspect = a->gpu.suspect || p->late; /* It may have hung in the driver. */
	bool good = status == 0 && !p->files->err.code;
	enum mu_failure of_plugins = good ? p->files->plugins.failure : MU_FAILURE_NONE;
	p->job_at_fault = of_plugins == MU_FAILURE_PLUGIN || (p->late && p->files->in_plugins);
	a->prog_finished(a, p, good && !of_plugins, status, of_plugins ? p->files->plugins.text : detail);
}

/* Starts the programs whose turn has come, the oldest first. */
static void start_waiting(struct agent *a)
{
	for (size_t left = a->prog_count; left > 0; left--) {
		struct agent_prog **oldest = NULL;
		for (struct agent_prog **at = &a->prog; *at; at = &(*at)->next)
			if (!(*at)->pid)
				oldest = at;
		if (!oldest || must_wait(a, *oldest))
			return;
		struct agent_prog *p = *oldest;
		if (start_file(a, p, &p->files->err) == 0)
			continue;
		*oldest = p->next;
		a->prog_count--;
		finish(a, p, 0);
		prog_free(p);
	}
}

bool agent_prog_reaped(struct agent *a, pid_t pid, int status)
{
	struct agent_prog **at = &a->prog, *p;
	while (*at && (*at)->pid != pid)
		at = &(*at)->next;
	p = *at;
	if (!p)
		return false;
	if (p->kind != AGENT_MAIL)  /* A mailer may deliver in the background. */
		kill(-pid, SIGKILL); /* what it left in its group */
	if (status == 0 && !p->abandoned && ++p->at < p->files->count && start_file(a, p, &p->files->err) == 0)
		return true;
	*at = p->next;
	a->prog_count--;
	start_waiting(a);
	if (!p->abandoned)
		finish(a, p, status);
	prog_free(p);
	return true;
}

static void time_out(struct agent *a, struct agent_prog *p)
{
	p->abandoned = p->late;
	p->late = true;
	p->deadline_boot_usec = p->abandoned ? 0 : exe_boot_usec() + ABANDON_USEC;
	kill(-p->pid, SIGKILL);
	kill(p->pid, SIGKILL);
	if (p->abandoned)
		finish(a, p, W_EXITCODE(0, SIGKILL));
}

void agent_prog_report_stall(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat)
{
	for (const struct agent_prog *p = a->prog; p && !beat->stall_blocks_jobs; p = p->next) {
		long long sec = (exe_boot_usec() - p->start_boot_usec) / 1000000;
		bool awaited = is_prolog_or_epilog(p->kind);
		bool unopened = p->files->count == 0 && !p->files->in_plugins;
		if (!p->pid || (unopened ? sec < HUNG_FILE_SEC : !awaited || sec < LONG_RUN_SEC))
			continue;
		beat->stall = mu_arena_printf(arena, "%s=%s has %s for %lld s", kind_row[p->kind].word, current_file(p),
					      unopened ? "waited for its file server" : "run", sec);
		beat->has_stall_blocks_jobs = beat->stall_blocks_jobs = awaited && !p->abandoned && !p->files->in_plugins;
	}
}

/* ---- health ---- */

static bool state_matches(const struct agent *a)
{
	const char *states = mu_conf_HealthCheckNodeState(a->live);
	uint32_t used = 0;
	for (const struct agent_attempt *t = a->attempt; t; t = t->next)
		used += t->order->here && !run_has_ended(t->record) ? t->order->here->cpus : 0;
	const char *now = used == 0 ? "IDLE" : used < a->inventory.cpus ? "MIXED" : "ALLOC";
	return strstr(states, "ANY") || strstr(states, now) || (strcmp(states, "CYCLE") == 0) ||
	       (strstr(states, "START_ONLY") && !a->health_done);
}

/* Not before a controller has answered, since the program needs one to drain the node. */
static void check_health(struct agent *a, int64_t now)
{
	const char *program = mu_conf_stored(a->live, MU_KEY_HealthCheckProgram);
	int64_t every = mu_conf_HealthCheckInterval(a->live);
	struct mu_err err = {0};
	if (!program || !program[0] || (every == 0 && a->health_done) || !a->looked ||
	    a->health_running || now < a->health_boot_usec)
		return;
	if (a->health_done && a->first_check == FIRST_CHECK_PENDING) /* It took longer than the interval. */
		return;
	a->health_boot_usec = now + (every ? every : 3600) * 1000000;
	bool wanted = state_matches(a);
	a->health_done = true;
	daemon_ready(0); /* Whoever started the agent does not wait for the check. */
	if (wanted && agent_prog_start(a, AGENT_HEALTH, NULL, program, &a->health_running, &err))
		diag_error("%s", err.text);
}

static bool plugin_holds_ended_job(struct agent *a, const struct agent_prog *p, int64_t now)
{
	if (p->kind != AGENT_PROLOG || !p->files->in_plugins || p->late || now - p->start_boot_usec < PLUGIN_GRACE_USEC)
		return false;
	const struct agent_attempt *t = agent_attempt_find(a, p->job, p->attempt);
	return t && run_is_ending(t->record);
}

void agent_prog_timer(struct agent *a)
{
	int64_t now = exe_boot_usec();
	for (struct agent_prog *p = a->prog; p; p = p->next)
		if ((p->deadline_boot_usec && now >= p->deadline_boot_usec) || plugin_holds_ended_job(a, p, now))
			time_out(a, p);
	start_waiting(a);
	check_health(a, now);
	if (a->first_check == FIRST_CHECK_PENDING && a->looked && !a->health_running) {
		a->first_check = FIRST_CHECK_ENDED;
		a->register_wanted = a->register_ordered = true;
		a->looked = false; /* The registration must rest on orders from after the early one. */
		a->poll_again_usec = 0;
	}
}

int64_t agent_prog_due(struct agent *a)
{
	int64_t due = INT64_MAX;
	const char *program = mu_conf_stored(a->live, MU_KEY_HealthCheckProgram);
	for (const struct agent_prog *p = a->prog; p; p = p->next)
		if (p->deadline_boot_usec && p->deadline_boot_usec < due)
			due = p->deadline_boot_usec;
	if (program && program[0] && a->looked && !a->health_running && a->health_boot_usec < due &&
	    (!a->health_done || mu_conf_HealthCheckInterval(a->live)))
		due = a->health_boot_usec;
	return due;
}
