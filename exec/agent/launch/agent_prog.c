/* exec/agent/launch/agent_prog.c: the site's programs on a node. Each runs under a muster-program of its own, which outlives
 * the agent (log/program/record.h). This file says what to run, follows the programs, and passes their results to
 * agent.prog_finished. */
#include "exec/agent/launch/agent_prog.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>

#include "exec/agent/launch/agent_errand.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/launch/plugin_host.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/common/spool.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "proto/base/printable.h"
#include "proto/config/conf.h"
#include "proto/config/program_timeout.h"
#include "proto/value/states.h"

static const struct {
	const char *word, *context;
	enum mu_conf_key key;	  /* of prologs and epilogs */
	uint32_t fixed_limit_sec; /* 0: the configuration decides */
} kind_row[] = {[AGENT_PROLOG] = {"Prolog", "prolog_slurmd", MU_KEY_Prolog},
		[AGENT_EPILOG] = {"Epilog", "epilog_slurmd", MU_KEY_Epilog},
		[AGENT_HEALTH] = {"HealthCheckProgram", "health_check"},
		[AGENT_UNKILLABLE] = {"UnkillableStepProgram", "unkillable_step"},
		[AGENT_MAIL] = {"MailProg", "mail"},
		[AGENT_REMOVE] = {"directory cleanup", "remove"},
		[AGENT_CLEAR] = {"container", "clear", .fixed_limit_sec = CLEAR_LIMIT_SEC},
		[AGENT_FENCE] = {"FenceProgram", "fence", .fixed_limit_sec = FENCE_LIMIT_SEC},
		[AGENT_PROLOG_CTLD] = {"PrologSlurmctld", "prolog_slurmctld", MU_KEY_PrologSlurmctld},
		[AGENT_EPILOG_CTLD] = {"EpilogSlurmctld", "epilog_slurmctld", MU_KEY_EpilogSlurmctld},
		[AGENT_REBOOT] = {"RebootProgram"}};

enum {
	CHECK_USEC = 250000, /* the supervisor of an earlier agent sends no SIGCHLD */
	STUCK_USEC = 60000000,
	HUNG_FILE_SEC = 5,
	LONG_RUN_SEC = 600,
	PLUGIN_GRACE_USEC = 5000000, /* before job_prolog is killed because its job has ended */
	WAIVED_USEC = 5000000, /* how long a program is awaited if its node has been resumed without the job */
	ARGUMENTS_MAX = 3,
	STUCK_MAX = 32 /* of one kind */
};

struct request {
	enum agent_prog_kind kind;
	const struct agent_attempt *t; /* NULL: it is for the node */
	const char *name;	       /* of its record; default: that of the errand or the kind */
	const char *pattern;
	const char *argument[ARGUMENTS_MAX];
	const struct mail *mail;
	struct agent_lost *lost;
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
		if (!step_has_ended(&s->record) && (step_has_ended(&found->record) || s->order->step < found->order->step))
			found = s;
	program_env_number(env, "SLURM_STEP_ID", found ? found->order->step : MU_STEP_EXTERN);
}

static void make_env(const struct agent *a, const struct agent_attempt *t, enum agent_prog_kind kind, struct program_env *env)
{
	program_env_node(env, a, kind_row[kind].context);
	if (!t)
		return;
	struct exe_env_words node;
	agent_env_words(a, t, &node);
	if (t->order->here || t->errand)
		program_env_job(env, &node, t->order);
	if (is_prolog_or_epilog(kind) && t->order->spec && mu_conf_MusterSpank(a->live))
		program_env_plugins(env, t->order->spec);
	if (kind == AGENT_EPILOG) {
		uint32_t state = program_end_state(t->order, t->record->end_cause, t->codes);
		program_env_end(env, t->order, program_exit_codes(t->codes, state));
	} else if (kind == AGENT_EPILOG_CTLD) {
		agent_errand_env(t->errand, env);
	} else if (kind == AGENT_UNKILLABLE) {
		put_unkillable_step(env, t);
	}
}

/* Prologs and epilogs may be configured on several lines; a relative path starts at slurm.conf's directory. */
static void list_patterns(const struct agent *a, const struct request *r, Mu__ProgramOrder *o, struct mu_arena *arena)
{
	o->path = (char **)mu_arena_alloc(arena, PROGRAM_FILES_MAX * sizeof *o->path);
	if (!is_prolog_or_epilog(r->kind)) {
		o->path[o->n_path++] = (char *)r->pattern;
		return;
	}
	int dir_len = (int)(strrchr(a->conf_path, '/') - a->conf_path) + 1;
	const char *pattern;
	while (o->n_path < PROGRAM_FILES_MAX && (pattern = mu_conf_program(a->live, kind_row[r->kind].key, o->n_path)))
		o->path[o->n_path++] = mu_arena_printf(arena, "%.*s%s", *pattern == '/' ? 0 : dir_len, a->conf_path, pattern);
}

/* 0: none. */
static uint32_t limit_sec(const struct agent *a, enum agent_prog_kind kind)
{
	int64_t sec = kind_row[kind].fixed_limit_sec;
	if (kind == AGENT_PROLOG || kind == AGENT_PROLOG_CTLD)
		sec = mu_prolog_timeout_sec(a->live);
	else if (kind == AGENT_EPILOG || kind == AGENT_EPILOG_CTLD)
		sec = mu_epilog_timeout_sec(a->live);
	else if (kind == AGENT_HEALTH)
		sec = mu_health_check_timeout_sec(a->live);
	else if (kind == AGENT_MAIL || kind == AGENT_UNKILLABLE)
		sec = mu_program_timeout_sec(a->live);
	return (uint32_t)MAX(sec, 0);
}

static const char *limit_name(const struct agent *a, struct agent_prog *p)
{
	if (kind_row[p->kind].fixed_limit_sec || p->kind == AGENT_HEALTH)
		return mu_arena_printf(&p->arena, "%u s", p->program.status.limit_sec);
	if (p->kind == AGENT_PROLOG || p->kind == AGENT_PROLOG_CTLD)
		return mu_prolog_timeout_key(a->live);
	if (p->kind == AGENT_EPILOG || p->kind == AGENT_EPILOG_CTLD)
		return mu_epilog_timeout_key(a->live);
	return "PrologEpilogTimeout";
}

static bool has_plugins(const struct agent *a, enum agent_prog_kind kind)
{
	return (kind == AGENT_PROLOG || kind == AGENT_EPILOG) && mu_conf_MusterSpank(a->live);
}

static void add_mail(const struct mail *mail, struct program_env *env, Mu__ProgramOrder *o)
{
	o->argument[1] = mu_mask_string(mail_compose(mail, env));
	const char *body = mail_body(mail, env->arena);
	o->has_input = body != NULL;
	o->input = (ProtobufCBinaryData){body ? strlen(body) : 0, (uint8_t *)body};
	for (size_t i = 0; i < env->count; i++)
		mu_mask_string(env->entry[i]);
}

static Mu__ProgramOrder make_order(struct agent *a, const struct request *r, struct mu_arena *arena)
{
	Mu__ProgramOrder o = MU__PROGRAM_ORDER__INIT;
	struct program_env env = {.arena = arena};

	o.name = (char *)kind_row[r->kind].word;
	o.has_expand = o.expand = true;
	o.has_reset_oom_score = o.reset_oom_score = true;
	o.has_limit_sec = true;
	o.limit_sec = limit_sec(a, r->kind);
	/* A node does not count as fenced unless a program has run. */
	o.has_needs_match = o.needs_match = r->kind == AGENT_FENCE;
	/* These may do their work in the background. */
	o.has_keep_group = o.keep_group = r->kind == AGENT_MAIL || r->kind == AGENT_REBOOT;
	/* The programs that Slurm's controller runs are SlurmUser's, who may drain nodes and requeue jobs. */
	if (r->kind == AGENT_PROLOG_CTLD || r->kind == AGENT_EPILOG_CTLD || r->kind == AGENT_MAIL)
		o.user = (char *)mu_conf_SlurmUser(a->live);
	/* A mail program interprets the address and the text, which users choose. */
	o.has_avoids_root = o.avoids_root = r->kind == AGENT_MAIL;
	list_patterns(a, r, &o, arena);
	o.argument = (char **)mu_arena_dup(arena, (const void *)r->argument, sizeof r->argument);
	while (o.n_argument < ARGUMENTS_MAX && o.argument[o.n_argument])
		o.n_argument++;
	make_env(a, r->t, r->kind, &env);
	if (r->mail)
		add_mail(r->mail, &env, &o);
	o.env = env.entry;
	o.n_env = env.count;
	if (has_plugins(a, r->kind)) {
		Mu__StepOrder *step = agent_order_new(a, r->t, MU_STEP_EXTERN, arena);
		if (r->kind == AGENT_PROLOG)
			plugin_host_retry(a);
		plugin_host_order(a, r->t, step, arena);
		o.hook = plugin_host_hook(step, r->kind == AGENT_EPILOG, o.limit_sec, arena);
	}
	return o;
}

/* ---- starting ---- */

/* Other programs are bounded by the jobs that wait for them. */
static size_t count_stuck(const struct agent *a, enum agent_prog_kind kind)
{
	bool unawaited = kind == AGENT_MAIL || kind == AGENT_UNKILLABLE;
	int64_t old_usec = exe_boot_usec() - STUCK_USEC;
	size_t count = 0;
	for (const struct agent_prog *p = a->prog; p; p = p->next)
		count += p->kind == kind && (p->finished || (unawaited && p->start_boot_usec < old_usec));
	return count;
}

static enum program_turn turn_of(const struct agent *a, enum agent_prog_kind kind)
{
	if ((kind == AGENT_PROLOG || kind == AGENT_EPILOG) && mu_conf_PrologFlags_Serial(a->live))
		return PROGRAM_TURN_SERIAL;
	return kind == AGENT_HEALTH ? PROGRAM_TURN_HEALTH : PROGRAM_TURN_NONE;
}

static int launch(struct agent *a, const struct request *r, struct agent_prog *p, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *word = kind_row[r->kind].word;

	if (count_stuck(a, r->kind) >= STUCK_MAX)
		return mu_fail(err, MU_ELIMIT, "%s is not run, because %d earlier runs hang", word, STUCK_MAX);
	if (a->prog_count >= PROGS_MAX)
		return mu_fail(err, MU_ELIMIT, "%s: too many programs are running (%zu)", word, a->prog_count);
	Mu__ProgramOrder order = make_order(a, r, &arena);
	int hook_fd = order.hook ? plugin_host_report_fd() : -1;
	int rc = program_store_start(a, &p->place, &order, turn_of(a, r->kind), hook_fd, &p->program);
	if (rc)
		return mu_fail(err, MU_EIO, "%s cannot be started: " PROGRAM_SUPERVISOR ": %s", word, strerror(-rc));
	p->check_boot_usec = exe_boot_usec() + CHECK_USEC;
	return 0;
}

/* The agent's own clean-ups and the periodic health check are meant to run again, but never beside an earlier call. */
static bool is_repeatable(const struct agent_prog *p)
{
	return p->kind == AGENT_REMOVE || p->kind == AGENT_CLEAR || (p->kind == AGENT_HEALTH && !p->job);
}

static bool is_followed(const struct agent *a, const struct agent_prog *wanted)
{
	for (const struct agent_prog *p = a->prog; p; p = p->next)
		if (p->job == wanted->job && !p->finished && strcmp(p->place.in_run_dir, wanted->place.in_run_dir) == 0)
			return true;
	return false;
}

/* One check serves all runs that have ended before it starts, so that the queue of checks stays short. */
static bool share_health_check(const struct agent *a, struct agent_prog *p)
{
	if (p->kind != AGENT_HEALTH || !p->job)
		return false;
	for (struct agent_prog *other = a->prog; other; other = other->next) {
		if (other->kind != AGENT_HEALTH || !other->job)
			continue;
		program_check(&other->program);
		if (other->program.state == PROGRAM_ACTIVE && other->program.status.stage == PROGRAM_STAGE_NEW)
			return program_store_share(a, &other->place, &p->place, &p->program) == 0;
	}
	return false;
}

/* Opens P's record if the program was started before. Otherwise starts it, if there is anything to run. */
static int attach_or_launch(struct agent *a, const struct request *r, struct agent_prog *p, struct mu_err *err)
{
	int rc = program_store_find(a, &p->place, &p->program);

	if (rc && rc != -ENOENT)
		return mu_fail(err, MU_EIO, "%s: cannot open %s/%s: %s", kind_row[r->kind].word, a->spool, p->place.in_spool,
			       strerror(-rc));
	/* What a node does for the cluster is repeated if the node fails, however soon it returns. */
	bool runs_again = is_repeatable(p) || (p->program.state == PROGRAM_REBOOTED && (p->errand || p->lost));
	if (rc == 0 && (p->program.state == PROGRAM_ACTIVE || !runs_again))
		return 0;
	if (rc == 0) {
		program_close(&p->program);
		program_store_remove(a, &p->place);
	}
	bool has_work = (r->pattern && *r->pattern) || has_plugins(a, r->kind);
	if (!has_work || share_health_check(a, p))
		return 0;
	return launch(a, r, p, err);
}

static int start(struct agent *a, const struct request *r, bool *ret_running, struct mu_err *err)
{
	struct agent_prog p = {.kind = r->kind, .lost = r->lost, .program.fd = -1, .start_boot_usec = exe_boot_usec()};

	if (r->t) {
		p.job = r->t->order->job;
		p.attempt = r->t->order->attempt;
		p.errand = r->t->errand;
	}
	if (p.errand)
		p.place = program_store_place(NULL, agent_errand_name(p.errand));
	else
		p.place = program_store_place(r->t, r->name ? r->name : kind_row[r->kind].context);
	*ret_running = !is_repeatable(&p) && is_followed(a, &p);
	int code = *ret_running ? 0 : attach_or_launch(a, r, &p, err);
	if (p.program.fd < 0)
		return code;
	p.next = a->prog;
	a->prog = malloc(sizeof p);
	if (!a->prog)
		abort();
	*a->prog = p;
	a->prog_count++;
	*ret_running = true;
	return 0;
}

int agent_prog_start(struct agent *a, enum agent_prog_kind kind, const struct agent_attempt *t,
		     const char *pattern, bool *ret_running, struct mu_err *err)
{
	return start(a, &(struct request){.kind = kind, .t = t, .pattern = pattern}, ret_running, err);
}

int agent_prog_mail(struct agent *a, const struct agent_attempt *t, const struct mail *mail, const char *to,
		    bool *ret_running, struct mu_err *err)
{
	char name[32];
	struct request r = {AGENT_MAIL, t, name, mu_conf_MailProg(a->live), {"-s", "", to}, .mail = mail};
	snprintf(name, sizeof name, "mail_%u", (unsigned)mail->kind);
	return start(a, &r, ret_running, err);
}

int agent_prog_remove(struct agent *a, const struct agent_attempt *t, const char *path, struct mu_err *err)
{
	char name[2 * MU_HASH_BYTES + 1];
	struct request r = {AGENT_REMOVE, t, name, a->shepherd, .argument = {"--remove", path}};
	struct mu_hash hash;
	bool running;
	mu_hash_bytes(path, strlen(path), &hash);
	mu_hash_print(&hash, name);
	return start(a, &r, &running, err);
}

int agent_prog_clear(struct agent *a, const struct agent_attempt *t, const char *program, const char *dir,
		     const char *step, struct mu_err *err)
{
	char name[32];
	struct request r = {AGENT_CLEAR, t, name, program, .argument = {dir, step, "clear"}};
	bool running;
	snprintf(name, sizeof name, "clear_%s", step);
	return start(a, &r, &running, err);
}

int agent_prog_fence(struct agent *a, struct agent_lost *l, const char *name, const char *node, bool *ret_running,
		     struct mu_err *err)
{
	struct request r = {AGENT_FENCE, NULL, name, mu_conf_FenceProgram(a->live), {node}, .lost = l};
	return start(a, &r, ret_running, err);
}

int agent_prog_reboot(struct agent *a, const char *name, const char *command, struct mu_err *err)
{
	struct request r = {AGENT_REBOOT, NULL, name, "/bin/sh", .argument = {"-c", command}};
	bool running;
	return start(a, &r, &running, err);
}

/* ---- ending ---- */

/* Such as "Prolog=/etc/prolog". */
static const char *title(const struct agent_prog *p, struct mu_arena *arena)
{
	const struct program_status *s = &p->program.status;
	bool in_plugins = s->stage == PROGRAM_STAGE_HOOK || !s->file[0];
	if (p->kind == AGENT_REBOOT)
		return kind_row[p->kind].word;
	return mu_arena_printf(arena, "%s=%s", kind_row[p->kind].word, in_plugins ? "(SPANK plugins)" : s->file);
}

static const char *describe_end(const struct agent *a, struct agent_prog *p)
{
	const struct program_status *s = &p->program.status;
	struct mu_arena *arena = &p->arena;
	const char *word = kind_row[p->kind].word, *what = title(p, arena);

	if (p->program.state == PROGRAM_REBOOTED)
		return mu_arena_printf(arena, "%s was cut off by a reboot", what);
	if (p->program.state == PROGRAM_LOST)
		return mu_arena_printf(arena, "%s has no result, because its " PROGRAM_SUPERVISOR " was killed", what);
	if (s->fault == PROGRAM_FAULT_USER)
		return mu_arena_printf(arena, "%s: SlurmUser %s does not exist on this node", word, mu_conf_SlurmUser(a->live));
	if (s->fault == PROGRAM_FAULT_MISSING)
		return mu_arena_printf(arena, "%s: %s", what, s->fault_text);
	if (s->timed_out_in == PROGRAM_STAGE_HOOK)
		return mu_arena_printf(arena, "the SPANK plugins of the %s were interrupted", word);
	if (s->timed_out_in)
		return mu_arena_printf(arena, "%s took longer than %s", what, limit_name(a, p));
	if (WIFSIGNALED(s->wait_status))
		return mu_arena_printf(arena, "%s was killed by signal %d", what, WTERMSIG(s->wait_status));
	return mu_arena_printf(arena, "%s failed with exit code %d%s%s", what, WEXITSTATUS(s->wait_status),
			       s->fault ? ": " : "", s->fault_text);
}

static void finish(struct agent *a, struct agent_prog *p)
{
	const struct program_status *s = &p->program.status;
	struct exe_plugin_report plugins = {0};
	const char *detail = describe_end(a, p);
	bool good = program_succeeded(&p->program);

	if (is_repeatable(p))
		program_store_remove(a, &p->place);
	if (p->kind == AGENT_REBOOT) {
		if (!good && WIFEXITED(s->wait_status))
			diag_error("%s", detail);
		return;
	}
	/* That is no verdict on the node. */
	if (p->program.state == PROGRAM_REBOOTED && p->job) {
		diag_info("job %u: %s, and is not run again", p->job, detail);
		a->prog_finished(a, p, true, 0, detail);
		return;
	}
	if (good)
		plugin_host_result(s, &plugins);
	a->gpu.suspect = a->gpu.suspect || s->timed_out_in; /* It may have hung in the driver. */
	p->job_at_fault = plugins.failure == MU_FAILURE_PLUGIN || s->timed_out_in == PROGRAM_STAGE_HOOK;
	p->lacks_plugin = plugins.failure == MU_FAILURE_PLUGIN_LOAD;
	a->prog_finished(a, p, good && !plugins.failure, s->wait_status, plugins.failure ? plugins.text : detail);
}

/* May free P, and add programs at the start of the list. */
static void check(struct agent *a, struct agent_prog *p)
{
	program_check(&p->program);
	if (p->program.status.start_boot_usec)
		p->start_boot_usec = p->program.status.start_boot_usec;
	if (p->program.state == PROGRAM_ACTIVE) {
		p->check_boot_usec = (exe_boot_usec() / CHECK_USEC + 1) * CHECK_USEC; /* all in the same turn */
		return;
	}
	bool was_finished = p->finished;
	p->finished = true;
	p->check_boot_usec = INT64_MAX;
	program_close(&p->program);
	if (!was_finished)
		finish(a, p);
	if (p->program.status.has_survivors && p->program.pid)
		return;
	struct agent_prog **at = &a->prog;
	while (*at != p)
		at = &(*at)->next;
	*at = p->next;
	a->prog_count--;
	mu_arena_free(&p->arena);
	free(p);
}

bool agent_prog_reaped(struct agent *a, pid_t pid)
{
	for (struct agent_prog *p = a->prog; p; p = p->next)
		if (p->program.pid == pid) {
			p->program.pid = 0;
			check(a, p);
			return true;
		}
	return false;
}

void agent_prog_report_stall(const struct agent *a, struct mu_arena *arena, Mu__NodeBeat *beat)
{
	for (const struct agent_prog *p = a->prog; p && !beat->stall_blocks_jobs; p = p->next) {
		long long sec = (exe_boot_usec() - p->start_boot_usec) / 1000000;
		enum program_stage stage = p->finished ? p->program.status.timed_out_in : p->program.status.stage;
		bool awaited = is_prolog_or_epilog(p->kind);
		bool unopened = stage == PROGRAM_STAGE_OPENING;
		bool stalled = unopened ? sec >= HUNG_FILE_SEC : awaited && sec >= LONG_RUN_SEC;
		if (!stalled || stage == PROGRAM_STAGE_NEW || stage == PROGRAM_STAGE_ENDED)
			continue;
		beat->stall = mu_arena_printf(arena, "%s has %s for %lld s", title(p, arena),
					      unopened ? "waited for its file server" : "run", sec);
		beat->has_stall_blocks_jobs = beat->stall_blocks_jobs = awaited && !p->finished && stage != PROGRAM_STAGE_HOOK;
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

/* Whatever HealthCheckInterval and HealthCheckNodeState say. */
static void check_suspect_node(struct agent *a)
{
	const char *program = mu_conf_HealthCheckProgram(a->live);
	struct mu_err err = {0};

	if (!a->health_wanted || a->health_running)
		return;
	a->health_wanted = false;
	if (*program && agent_prog_start(a, AGENT_HEALTH, NULL, program, &a->health_running, &err))
		diag_error("%s", err.text);
}

static bool plugin_holds_ended_job(struct agent *a, const struct agent_prog *p, int64_t now)
{
	if (p->kind != AGENT_PROLOG || p->program.status.stage != PROGRAM_STAGE_HOOK || now - p->start_boot_usec < PLUGIN_GRACE_USEC)
		return false;
	const struct agent_attempt *t = agent_attempt_find(a, p->job, p->attempt);
	return t && run_is_ending(t->record);
}

/* As in Slurm, the program runs on, and the node takes jobs meanwhile. */
static void give_up_if_waived(struct agent *a, struct agent_prog *p, int64_t now)
{
	bool holds_run = p->kind == AGENT_PROLOG || p->kind == AGENT_EPILOG || p->kind == AGENT_HEALTH;
	if (!holds_run || p->finished || now - p->start_boot_usec < WAIVED_USEC)
		return;
	const struct agent_attempt *t = agent_attempt_find(a, p->job, p->attempt);
	if (!t || !t->order->waived)
		return;
	diag_error("job %u: %s still runs, and is no longer awaited", p->job, title(p, &p->arena));
	p->finished = true;
	a->prog_finished(a, p, true, 0, "");
}

void agent_prog_timer(struct agent *a)
{
	int64_t now = exe_boot_usec();
	for (struct agent_prog *p = a->prog, *next; p; p = next) {
		next = p->next;
		if (now < p->check_boot_usec)
			continue;
		if (plugin_holds_ended_job(a, p, now))
			program_interrupt_hook(&p->program);
		give_up_if_waived(a, p, now);
		check(a, p);
	}
	program_store_sweep(a);
	check_health(a, now);
	check_suspect_node(a);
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
		due = MIN(due, p->check_boot_usec);
	if (a->health_wanted && !a->health_running)
		return exe_boot_usec();
	if (program && program[0] && a->looked && !a->health_running && a->health_boot_usec < due &&
	    (!a->health_done || mu_conf_HealthCheckInterval(a->live)))
		due = a->health_boot_usec;
	return due;
}
