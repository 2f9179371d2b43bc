/* See copy.h.
 *
 * Slurm's sbatch runs as the job's owner, who cannot set an AdminComment. So the copy has a provisional Comment until
 * root has marked it, by which a repeated return finds it. */
#include "cli/move/copy.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/blob.h"
#include "cli/client/people.h"
#include "cli/args/option.h"
#include "cli/move/environment.h"
#include "proto/config/keys.h"
#include "proto/schema/fields.h"
#include "proto/value/spec_hints.h"

#define PROVISIONAL "muster:copy:"

struct command {
	struct mu_arena arena;
	struct mu_buf words; /* pointers */
};

#define ADD(c, ...)                                                                                 \
	mu_buf_add(&(c)->words, (const void *)&(char *){mu_arena_printf(&(c)->arena, __VA_ARGS__)}, \
		   sizeof(char *))

const char *move_copy_obstacle(const Mu__JobSpec *spec)
{
	if (!spec->batch)
		return "it is interactive";
	if (spec->cron)
		return "it belongs to a scrontab table";
	if (spec->replicas || spec->replaces)
		return "it is a service, which Slurm lacks; end it with scancel";
	if (spec->image || spec->n_spank_env)
		return "it has options of a container image or a SPANK plugin";
	if (spec->gpu_idle_sec || spec->any_gpu_idle || spec->output_idle || spec->start_timeout ||
	    spec->progress_idle)
		return "it has a limit on idleness, which Slurm lacks";
	return NULL;
}

/* Adds O if the table of options says where its value is. The options that are listed here are set in other ways. */
static void add_option(struct command *c, const struct mu_option *o, const Mu__JobSpec *s)
{
	const ProtobufCFieldDescriptor *f = mu_field_named(&s->base, o->field);
	const char *hint = mu_spec_hint(s, o->name);

	if (!(o->commands & MU_SBATCH) ||
	    mu_list_has("array,comment,dependency,gpus-per-node,share,tasks-per-node,wckey", o->name))
		return;
	if (hint && (!f || o->kind == MU_KIND_OWN))
		ADD(c, "--%s%s%s", o->name, *hint ? "=" : "", hint);
	if (!f || !mu_field_count(&s->base, f))
		return;
	const void *value = mu_field_at(&s->base, f, 0);
	const ProtobufCBinaryData *bytes = value;

	if (o->kind == MU_KIND_WORDS) {
		const char *list = mu_field_pointer(&s->base, f, 0);

		for (size_t i = 1; i < mu_field_count(&s->base, f); i++)
			list = mu_arena_printf(&c->arena, "%s,%s", list,
					       (char *)mu_field_pointer(&s->base, f, i));
		ADD(c, "--%s=%s", o->name, list);
	} else if (f->type == PROTOBUF_C_TYPE_STRING && (**(char *const *)value || o->arg == MU_ARG_MAYBE)) {
		ADD(c, "--%s%s%s", o->name, **(char *const *)value ? "=" : "", *(char *const *)value);
	} else if (o->kind == MU_KIND_PATH && bytes->len) {
		ADD(c, "--%s=%.*s", o->name, (int)bytes->len, bytes->data);
	} else if (o->kind == MU_KIND_NUMBER || o->kind == MU_KIND_COUNT) {
		ADD(c, "--%s=%u", o->name, *(const uint32_t *)value);
	} else if (o->kind == MU_KIND_MEMORY) {
		ADD(c, "--%s=%" PRIu64, o->name, *(const uint64_t *)value);
	} else if (o->kind == MU_KIND_SPAN) { /* Unlimited becomes 0, which means the same. */
		ADD(c, "--%s=%" PRId64, o->name, (*(const int64_t *)value + 59) / 60);
	} else if (o->kind == MU_KIND_ON && *(const protobuf_c_boolean *)value) {
		ADD(c, "--%s", o->name);
	}
}

static void add_resources(struct command *c, const Mu__JobSpec *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};

	for (size_t i = 0; i < s->n_gres; i++) {
		if (s->gpus_per_socket && strcmp(s->gres[i]->name, "gpu") == 0)
			continue;
		mu_buf_printf(&gres, ",%s", s->gres[i]->name);
		if (s->gres[i]->type)
			mu_buf_printf(&gres, ":%s", s->gres[i]->type);
		mu_buf_printf(&gres, ":%" PRIu64, s->gres[i]->count);
	}
	if (gres.len)
		ADD(c, "--gres=%s", gres.data + 1);
	if (s->nodes_min)
		ADD(c, "--nodes=%u-%u", s->nodes_min, s->nodes_max ? s->nodes_max : s->nodes_min);
	if (s->exclusive || s->exclusive_user)
		ADD(c, "--exclusive%s", s->exclusive ? "" : "=user");
	if (s->switches && s->switches_wait_sec > 0)
		ADD(c, "--switches=%u@0:%" PRId64, s->switches, s->switches_wait_sec);
	else if (s->switches)
		ADD(c, "--switches=%u", s->switches);
}

static void add_component(struct command *c, const Mu__JobRow *row)
{
	Mu__JobSpec spec = *row->spec, *s = &spec;

	s->account = row->account;
	s->has_hold = s->hold = true;
	if (s->export && strncasecmp(s->export, "ALL,", 4) == 0) /* The environment has the values. */
		s->export = (char *)"ALL";
	add_resources(c, s);
	for (size_t i = 0; i < OPT_COUNT; i++)
		add_option(c, &mu_options[i], s);
	if (s->array)
		ADD(c, "--array=%.*s%%%u", (int)strcspn(s->array, "%"), s->array, row->array_throttle);
	if (s->wckey && *s->wckey != '*')
		ADD(c, "--wckey=%s", s->wckey);
	if (s->deadline_usec)
		ADD(c, "--deadline=now+%" PRId64, (s->deadline_usec - cli_now_usec()) / MOVE_USEC);
	else /* The owner may release a provisional copy. With a deadline, Slurm would refuse this time. */
		ADD(c, "--begin=now+3650days");
	if (s->signal_number)
		ADD(c, "--signal=%s%u@%u", s->signal_batch ? "B:" : "", s->signal_number,
		    s->signal_before_sec);
	if (s->nice > 0)
		ADD(c, "--nice=%d", s->nice);
	if (s->no_kill)
		ADD(c, "--no-kill");
	if (s->wait_all_nodes)
		ADD(c, "--wait-all-nodes=1");
	if (s->has_requeue)
		ADD(c, "--%srequeue", s->requeue ? "" : "no-");
	if (s->has_open_append)
		ADD(c, "--open-mode=%s", s->open_append ? "append" : "truncate");
	if (s->has_kill_on_invalid_dep)
		ADD(c, "--kill-on-invalid-dep=%s", s->kill_on_invalid_dep ? "yes" : "no");
	ADD(c, "--comment=" PROVISIONAL "%u", row->array_job ? row->array_job : row->id - row->het_offset);
}

/* The command line has all options as they are now, so the directives before the first command must not count again. */
static void disable_directives(char *line)
{
	for (; *(line += strspn(line, " \t\n")) == '#'; line += strcspn(line, "\n"))
		if (strncmp(line, "#SBATCH", strlen("#SBATCH")) == 0 ||
		    strncmp(line, "#SLURM", strlen("#SLURM")) == 0)
			line[1] = '#';
}

static int submit(const struct move *m, const struct queue_job *j, struct command *c, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf script = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf stored = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf environment = {0};
	const Mu__JobRow *row = j->own[0];

	if (cli_blob_fetch(m->cli, row->id, row->spec->script_hash, &script, err) ||
	    (row->spec->env_hash.len && cli_blob_fetch(m->cli, row->id, row->spec->env_hash, &stored, err)))
		return err->code;
	disable_directives((char *)script.data);
	move_environment_for_slurm(&stored, &environment);
	const char *dir = move_environment_get(&stored, "SLURM_SUBMIT_DIR");
	/* Root may be unable to enter the directory of the submission, so the owner's shell does that. */
	const char *first[] = {
	    "sbatch",
	    "-c",
	    "cd -- \"$1\" 2>/dev/null; umask \"$2\"; shift 2; exec \"$@\"",
	    "sh",
	    dir ? dir : "/",
	    mu_arena_printf(&c->arena, "%o", row->spec->has_umask ? row->spec->umask : 022),
	    mu_arena_printf(&c->arena, "%s/sbatch", m->slurm_bin),
	    "--ignore-pbs",
	    "--export-file=/dev/fd/3"};

	mu_buf_add(&c->words, (const void *)first, sizeof first);
	add_component(c, row);
	for (size_t i = 1; row->het_job && i < j->own_count; i++) {
		ADD(c, ":");
		add_component(c, j->own[i]);
	}
	ADD(c, "/dev/stdin");
	for (size_t i = 0; i < row->spec->n_argv; i++)
		ADD(c, "%.*s", (int)row->spec->argv[i].len,
		    row->spec->argv[i].len ? (char *)row->spec->argv[i].data : "");
	mu_buf_add(&c->words, (const void *)&(char *){NULL}, sizeof(char *));
	int fd[] = {move_memory_file(script.data, script.len),
		    move_memory_file(environment.data, environment.len), move_memory_file("", 0)};
	struct spawn command = {.argv = (char **)c->words.data,
				.program = "/bin/sh",
				.dir = "/",
				.fd = {SPAWN_FD(fd[0]), [3] = SPAWN_FD(fd[1])},
				.isolation = SPAWN_SESSION,
				.as_user = true,
				.uid = row->uid,
				.gid = row->gid};
	int code = slurm_spawn(m, command, fd[0] < 0 || fd[1] < 0 ? -1 : fd[2], err);

	for (size_t i = 0; i < sizeof fd / sizeof *fd; i++)
		close(fd[i]);
	return code;
}

bool move_copy_is_provisional(const struct queue_job *j)
{
	return !j->stage && strncmp(j->field[FIELD_COMMENT], PROVISIONAL, strlen(PROVISIONAL)) == 0;
}

/* Leaves J in this cluster, for the administrator's attention. */
static void refuse(struct move *m, struct queue *q, struct queue_job *j, const char *why)
{
	if (!mu_map_put_u64(&m->refusals, j->own_id, mu_arena_strdup(&m->cli->arena, why)))
		m->problems++;
	queue_block(q, j, why);
}

/* Marks the provisional copies of the jobs of Q. Cancels those that an interrupted return has left in excess. */
static int mark_copies(struct move *m, struct queue *q, struct mu_err *err)
{
	MU_CLEANUP(queue_done) struct queue now = {0};
	int code = queue_read(m, 0, &now, err);

	for (struct queue_job *copy = now.first; copy && !code; copy = copy->next) {
		const char *comment = copy->field[FIELD_COMMENT];

		if (!move_copy_is_provisional(copy))
			continue;
		struct queue_job *j = queue_find(q, queue_number(comment + strlen(PROVISIONAL)));
		bool has_original =
		    j && j->own_count && j->own[0]->uid == queue_number(copy->field[FIELD_UID]);

		if (copy->other && has_original)
			refuse(m, q, j,
			       mu_arena_printf(&q->arena,
					       "CONFLICT: its copy %u was released and has started in Slurm; "
					       "cancel one of them",
					       copy->id));
		else if (copy->hold == HOLD_ADMIN && has_original) /* Its owner may have set the comment. */
			refuse(m, q, j,
			       mu_arena_printf(
				   &q->arena,
				   "an administrator holds job %u in Slurm, which is marked as its copy",
				   copy->id));
		if (copy->other || copy->hold == HOLD_ADMIN)
			continue;
		if (!has_original || j->id) {
			code = slurm_change(m, WORDS("scancel", copy->name), err);
			continue;
		}
		const Mu__JobSpec *spec = j->own[0]->spec;

		j->id = copy->id;
		copy->own_id = j->own_id;
		copy->admin_comment = spec->admin_comment ? spec->admin_comment : "";
		code = queue_mark(
		    m, copy, STAGE_MOVED,
		    mu_arena_printf(&q->arena, "Comment=%s", spec->comment ? spec->comment : ""), err);
	}
	return code;
}

int move_copies_make(struct move *m, struct queue *q, struct mu_err *err)
{
	if (mark_copies(m, q, err))
		return err->code;
	for (struct queue_job *j = q->first; j; j = j->next) {
		struct command c = {0};
		struct mu_err why = {0};

		if (!j->id && !queue_obstacle(q, j) && submit(m, j, &c, &why))
			refuse(m, q, j, why.text);
		mu_buf_free(&c.words);
		mu_arena_free(&c.arena);
	}
	if (mark_copies(m, q, err))
		return err->code;
	for (struct queue_job *j = q->first; j; j = j->next)
		if (!j->id && !queue_obstacle(q, j))
			refuse(m, q, j,
			       "its new copy in Slurm has ended, or a submit filter has changed its comment; "
			       "check that, and cancel the copy before you repeat the command");
	return 0;
}
