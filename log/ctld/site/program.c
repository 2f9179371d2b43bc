/* log/ctld/site/program.c: see program.h. */
#include "log/ctld/site/program.h"

#include <dirent.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/os/spawn.h"
#include "log/program/program.h"
#include "proto/base/alloc.h"

#define FILE_ENDING ".file"

enum { POLL_MSEC_MAX = 50, QUEUED_MAX = 4096, NAME_BYTES = 96 };

struct run {
	struct run *next; /* in the order of key.first */
	struct ctl_program_key key;
	uint64_t log_id;
	struct program program;
	enum { RUN_QUEUED, RUN_STARTED, RUN_ENDED, RUN_FORGOTTEN } phase;
	bool recovered;
	int error; /* an errno value: why it could not be started */
	char name[NAME_BYTES], title[2 * PROGRAM_TEXT_BYTES];
	struct ctl_program_result result;
	ctl_program_fn done;
	void *arg;
};

static struct {
	struct run *runs;
	uint64_t log_id, last_serial;
	char path[PATH_MAX];
	int dir; /* negative: records are kept in memory */
	uv_timer_t timer;
	unsigned poll_msec;
} site = {.dir = -1};

bool ctl_program_can_run_as(uint32_t uid)
{
	return geteuid() == 0 || geteuid() == uid;
}

/* Whether the result is kept until the log has it. */
static bool is_logged(enum ctl_program_kind kind)
{
	return kind != CTL_PROGRAM_OTHER && kind != CTL_PROGRAM_QUEUED;
}

/* ---- records ---- */

static struct run *add_run(uint64_t log_id, struct ctl_program_key key, const Mu__ProgramOrder *order)
{
	struct run *r = mu_calloc(1, sizeof *r), **at = &site.runs;

	r->key = key;
	r->log_id = log_id;
	r->program.fd = -1;
	(void)snprintf(r->name, sizeof r->name, "%" PRIx64 "_%x_%" PRIx64 "_%" PRIx64, log_id, key.kind,
		       key.first, key.last);
	(void)snprintf(r->title, sizeof r->title, "%s %s", order->name, order->path[0]);
	if (!is_logged(key.kind))
		site.last_serial = MAX(site.last_serial, key.first);
	while (*at && (*at)->key.first <= key.first)
		at = &(*at)->next;
	r->next = *at;
	*at = r;
	return r;
}

static bool parse_name(const char *name, uint64_t *ret_log_id, struct ctl_program_key *ret_key)
{
	enum { LOG_ID, KIND, FIRST, LAST, PARTS };
	uint64_t part[PARTS];

	for (size_t i = 0; i < PARTS; i++) {
		char *end;

		part[i] = strtoull(name, &end, 16);
		if (end == name || *end != (i == LAST ? 0 : '_'))
			return false;
		name = end + 1;
	}
	*ret_log_id = part[LOG_ID];
	*ret_key = (struct ctl_program_key){(enum ctl_program_kind)part[KIND], part[FIRST], part[LAST]};
	return true;
}

static void remove_file(const char *record_name)
{
	char name[NAME_MAX + sizeof FILE_ENDING];

	(void)snprintf(name, sizeof name, "%s" FILE_ENDING, record_name);
	(void)unlinkat(site.dir, name, 0);
}

static void forget(struct run *r)
{
	(void)unlinkat(site.dir, r->name, 0);
	r->phase = RUN_FORGOTTEN;
}

/* ---- results ---- */

static void describe_result(struct run *r)
{
	const struct program_status *s = &r->program.status;
	struct ctl_program_result *result = &r->result;
	size_t len = s->output_bytes, size = sizeof result->text;

	result->started = !r->error && !s->fault;
	result->timed_out = s->timed_out_in != 0;
	result->wait_status = s->wait_status;
	if (r->error)
		(void)snprintf(result->text, size, "could not be run: " PROGRAM_SUPERVISOR ": %s",
			       strerror(r->error));
	else if (r->program.state != PROGRAM_ENDED)
		(void)snprintf(result->text, size,
			       "has no result, because its " PROGRAM_SUPERVISOR " was killed");
	else if (s->fault)
		(void)snprintf(result->text, size, "could not be run: %.128s", s->fault_text);
	else if (result->timed_out)
		(void)snprintf(result->text, size, "was killed after %u s", s->limit_sec);
	else if (WIFSIGNALED(s->wait_status))
		(void)snprintf(result->text, size, "was ended by signal %d", WTERMSIG(s->wait_status));
	else if (s->wait_status)
		(void)snprintf(result->text, size, "exited with code %d", WEXITSTATUS(s->wait_status));
	result->ok = !result->text[0];
	memcpy(result->output, s->output, len);
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)s->output[i] < ' ' || s->output[i] == 0x7f)
			result->output[i] = ' ';
	while (len > 0 && result->output[len - 1] == ' ')
		result->output[--len] = 0;
}

static void check(struct ctl *c, struct run *r)
{
	if (!r->error)
		program_check(&r->program);
	if (r->program.state == PROGRAM_ACTIVE)
		return;
	describe_result(r);
	program_close(&r->program);
	remove_file(r->name);
	r->phase = RUN_ENDED;
	if (!r->result.ok)
		diag_error("%s %s%s%s", r->title, r->result.text, *r->result.output ? ": " : ".",
			   r->result.output);
	if (!is_logged(r->key.kind))
		forget(r);
	if (r->done && !c->closing)
		r->done(c, &r->result, r->arg);
}

static void poll_programs(uv_timer_t *timer)
{
	site.poll_msec = MIN(site.poll_msec + 1, POLL_MSEC_MAX);
	for (struct run *r = site.runs; r; r = r->next)
		if (r->phase == RUN_STARTED)
			check(timer->data, r);
	for (struct run **at = &site.runs, *r; (r = *at);) {
		if (r->program.pid && waitpid(r->program.pid, NULL, WNOHANG) != 0)
			r->program.pid = 0;
		if (r->phase == RUN_FORGOTTEN && !r->program.pid) {
			*at = r->next;
			free(r);
		} else {
			at = &r->next;
		}
	}
	if (site.runs)
		uv_timer_start(timer, poll_programs, site.poll_msec, 0);
}

static void poll_soon(void)
{
	site.poll_msec = 1;
	uv_timer_start(&site.timer, poll_programs, site.poll_msec, 0);
}

void ctl_programs_list(struct mu_arena *arena, struct mu_buf *out)
{
	for (const struct run *r = site.runs; r; r = r->next) {
		Mu__ProgramNote note = MU__PROGRAM_NOTE__INIT;

		if (r->log_id != site.log_id || r->key.kind == CTL_PROGRAM_OTHER || r->phase == RUN_QUEUED ||
		    r->phase == RUN_FORGOTTEN)
			continue;
		note.has_kind = note.has_first = note.has_last = true;
		note.kind = r->key.kind;
		note.first = r->key.first;
		note.last = r->key.last;
		note.has_ended = note.ended = r->phase == RUN_ENDED;
		note.has_exit_code = r->result.started && WIFEXITED(r->result.wait_status);
		note.exit_code = WEXITSTATUS(r->result.wait_status);
		note.failure = r->result.text[0] ? mu_arena_strdup(arena, r->result.text) : NULL;
		mu_buf_add(out, &note, sizeof note);
	}
}

void ctl_programs_forget(struct ctl *c, bool (*is_in_log)(struct ctl *c, struct ctl_program_key key))
{
	for (struct run *r = site.runs; r; r = r->next)
		if (r->phase == RUN_ENDED && (r->log_id != site.log_id || is_in_log(c, r->key)))
			forget(r);
}

/* ---- starting ---- */

static void launch(struct run *r)
{
	char label[sizeof site.path + sizeof r->name];

	(void)snprintf(label, sizeof label, "%s/%s", site.path, r->name);
	if (!r->error)
		r->error = -program_launch(&r->program, label, -1, -1);
	r->phase = RUN_STARTED;
	poll_soon();
}

void ctl_programs_start_queued(void)
{
	struct run *r = site.runs;

	while (r && (r->key.kind != CTL_PROGRAM_QUEUED || r->phase == RUN_FORGOTTEN))
		r = r->next;
	if (r)
		(void)futimens(site.dir, NULL); /* See was_long_away. */
	if (r && r->phase == RUN_QUEUED)
		launch(r);
}

static size_t count_words(const char *const *words)
{
	size_t count = 0;

	while (words && words[count])
		count++;
	return count;
}

/* Leaves room for one more variable. */
static void set_env(const struct ctl *c, const char *const *given, Mu__ProgramOrder *o,
		    struct mu_arena *arena)
{
	char dir[PATH_MAX];
	const char *conf = c->opt.conf_path;
	bool has_path = false, has_conf = false;

	o->n_env = count_words(given);
	o->env = (char **)mu_arena_alloc(arena, (o->n_env + 3) * sizeof *o->env);
	for (size_t i = 0; i < o->n_env; i++) {
		o->env[i] = (char *)given[i];
		has_path |= strncmp(given[i], "PATH=", 5) == 0;
		has_conf |= strncmp(given[i], "SLURM_CONF=", 11) == 0;
	}
	/* Beside Slurm, the usual directories have its commands. Only the tar file has muster-setup. */
	char *setup = spawn_find("muster-setup", ":", arena);
	const char *own = setup ? mu_arena_printf(arena, "%s/../bin:", dirname(setup)) : "";

	if (!has_path)
		o->env[o->n_env++] = mu_arena_printf(
		    arena, "PATH=%s/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", own);
	if (conf && *conf != '/' && getcwd(dir, sizeof dir))
		conf = mu_arena_printf(arena, "%s/%s", dir, conf);
	if (conf && !has_conf)
		o->env[o->n_env++] = mu_arena_printf(arena, "SLURM_CONF=%s", conf);
}

static Mu__ProgramOrder make_order(const struct ctl *c, const struct ctl_program *program,
				   struct mu_arena *arena)
{
	Mu__ProgramOrder o = MU__PROGRAM_ORDER__INIT;

	o.name = (char *)program->name;
	o.path = (char **)program->argv;
	o.n_path = 1;
	o.argument = o.path + 1;
	o.n_argument = count_words(program->argv + 1);
	set_env(c, program->env, &o, arena);
	o.has_input = program->input.len > 0;
	o.input = (ProtobufCBinaryData){program->input.len, (uint8_t *)program->input.data};
	o.has_keep_group = o.keep_group = true;
	o.has_keep_output = o.keep_output = true;
	o.has_limit_sec = true;
	o.limit_sec = program->limit_sec;
	if (program->as_user && program->uid != geteuid()) {
		o.user = mu_arena_printf(arena, "%u", program->uid);
		o.has_gid = true;
		o.gid = program->gid;
	}
	return o;
}

/* 0 or a negated errno value. */
static int store(struct run *r, const struct ctl_program *program, Mu__ProgramOrder *o,
		 struct mu_arena *arena)
{
	if (site.dir < 0)
		site.dir = program_open_dir(site.path);
	if (program->file_variable) {
		const char *name = mu_arena_printf(arena, "%s" FILE_ENDING, r->name);
		int rc = site.dir < 0 ? site.dir
				      : files_write(site.dir, name, O_CREAT | O_TRUNC, 0600,
						    program->file.data, program->file.len);

		if (rc)
			return rc;
		o->env[o->n_env++] =
		    mu_arena_printf(arena, "%s=%s/%s", program->file_variable, site.path, name);
	}
	int rc = site.dir < 0 ? site.dir : program_create(site.dir, r->name, o, &r->program);

	if (rc == 0)
		return 0;
	diag_error("Cannot write to %s: %s. A restart may repeat %s.", site.path, strerror(-rc), r->title);
	return program_create(-1, NULL, o, &r->program);
}

static int make_room(const struct ctl_program *program, struct ctl_program_key key, struct mu_err *err)
{
	unsigned started = 0, queued = 0;

	for (struct run *r = site.runs; r; r = r->next) {
		bool same = r->log_id == site.log_id && r->key.kind == key.kind &&
			    r->key.first == key.first && r->key.last == key.last;

		if (same && r->phase == RUN_STARTED)
			return mu_fail(err, MU_ELIMIT, "%s must wait: the same call is still running",
				       program->name);
		if (same && r->phase == RUN_ENDED)
			forget(r);
		if (r->phase == RUN_STARTED && !r->recovered)
			started++;
		if (r->phase == RUN_QUEUED)
			queued++;
	}
	if (key.kind == CTL_PROGRAM_QUEUED && queued >= QUEUED_MAX)
		return mu_fail(err, MU_ELIMIT, "%d earlier calls are waiting", QUEUED_MAX);
	if (key.kind != CTL_PROGRAM_QUEUED && started >= CTL_PROGRAMS_MAX)
		return mu_fail(err, MU_ELIMIT, "%s must wait: %d site programs are running", program->name,
			       CTL_PROGRAMS_MAX);
	return 0;
}

int ctl_program_start(struct ctl *c, const struct ctl_program *program, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct ctl_program_key key = program->key;

	if (program->argv[0][0] != '/')
		return mu_fail(err, MU_EINVAL, "%s=%s must be an absolute path", program->name,
			       program->argv[0]);
	if (program->as_user && !ctl_program_can_run_as(program->uid))
		return mu_fail(err, MU_EINVAL, "%s cannot run as uid %u, because SlurmUser is not root",
			       program->name, program->uid);
	if (!is_logged(key.kind))
		key.first = site.last_serial + 1;
	int code = make_room(program, key, err);

	if (code)
		return code;
	Mu__ProgramOrder order = make_order(c, program, &arena);
	struct run *r = add_run(site.log_id, key, &order);

	r->done = program->done;
	r->arg = program->arg;
	r->error = -store(r, program, &order, &arena);
	if (key.kind != CTL_PROGRAM_QUEUED)
		launch(r);
	return 0;
}

/* ---- after a restart ---- */

/* Another leader may have run later programs meanwhile, such as the ResvEpilog of a ResvProlog that is queued here. */
static bool was_long_away(void)
{
	struct stat st;

	return fstat(site.dir, &st) == 0 &&
	       clock_wall_usec() / 1000000 - st.st_mtime > CTL_PROGRAM_PATIENCE_SEC;
}

static void recover(const char *name, bool is_late)
{
	struct ctl_program_key key;
	struct program found;
	uint64_t log_id;

	if (!parse_name(name, &log_id, &key) || program_open(site.dir, name, &found))
		return;
	Mu__ProgramOrder *order = program_read_order(found.fd);
	/* What the cluster state asks for is started by whoever leads now. */
	bool is_void =
	    found.state == PROGRAM_UNSTARTED && (is_logged(key.kind) || log_id != site.log_id || is_late);

	if (is_void && !is_logged(key.kind) && order && order->name && order->n_argument)
		diag_error("%s is not run for %s, because it was due long before this controller started.",
			   order->name, order->argument[order->n_argument - 1]);
	if (!order || !order->name || !order->n_path || is_void || found.state == PROGRAM_REBOOTED) {
		program_close(&found);
		remove_file(name);
		(void)unlinkat(site.dir, name, 0);
	} else {
		struct run *r = add_run(log_id, key, order);

		r->program = found;
		r->recovered = true;
		if (found.state != PROGRAM_UNSTARTED)
			r->phase = RUN_STARTED;
		else if (key.kind != CTL_PROGRAM_QUEUED)
			launch(r);
	}
	mu__program_order__free_unpacked(order, NULL);
}

void ctl_programs_open(struct ctl *c, uint64_t log_id)
{
	char boot_id[PROGRAM_BOOT_ID_BYTES + 1] = ""; /* The start of its text is enough. */

	site.log_id = log_id;
	if (site.timer.data)
		return;
	uv_timer_init(&c->loop, &site.timer);
	site.timer.data = c;
	(void)files_read_start("/proc/sys/kernel/random/boot_id", boot_id, sizeof boot_id);
	if (program_init(NULL, (const uint8_t *)boot_id))
		diag_error(PROGRAM_SUPERVISOR " was not found. No site program can run until it is installed "
					      "and musterd is restarted.");
	(void)snprintf(site.path, sizeof site.path, "%s/musterd.%s.programs", c->run_dir, c->opt.name);
	DIR *dir = opendir(site.path);

	if (!dir)
		return;
	site.dir = program_open_dir(site.path);
	bool is_late = was_long_away();

	for (const struct dirent *entry; site.dir >= 0 && (entry = readdir(dir));)
		recover(entry->d_name, is_late);
	closedir(dir);
	poll_soon();
}
