/* See submission.h. */
#include "cli/move/submission.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/ask.h"
#include "cli/client/people.h"
#include "cli/move/environment.h"
#include "cli/move/options.h"
#include "cli/move/paths.h"
#include "cli/submit/spec.h"
#include "proto/base/min_max.h"
#include "proto/base/text_file.h"
#include "proto/config/keys.h"
#include "proto/schema/bytes.h"
#include "proto/schema/pb.h"
#include "proto/schema/reply.h"
#include "proto/value/array.h"
#include "proto/value/export_mask.h"
#include "proto/value/tres.h"

enum { SUBMIT_LINE_MAX = 16384, DEFAULT_UMASK = 022 };

static char *utf8(const char *text, struct mu_arena *arena)
{
	return text && *text ? mu_text_to_utf8(text, strnlen(text, SUBMIT_LINE_MAX), arena) : NULL;
}

/* The shell and sudo note the path of sbatch itself in the environment. */
static int check_paths(const struct move *m, const struct move_source *s, struct mu_arena *arena,
		       struct mu_err *err)
{
	const char *path = move_find_slurm_path(m, s->script, arena),
		   *variables = (char *)s->environment.data;

	if (path)
		return mu_fail(err, MU_EINVAL, "its script calls Slurm's %.200s by path", path);
	for (size_t at = 0; at < s->environment.len; at += strlen(variables + at) + 1) {
		const char *entry = variables + at;
		int name_len = (int)strcspn(entry, "=");
		const char *name = mu_arena_printf(arena, "%.*s", name_len, entry);

		if (strcmp(name, "_") == 0 || strcmp(name, "SUDO_COMMAND") == 0 || !strstr(s->script, name))
			continue;
		path = move_find_slurm_path(m, entry, arena);
		if (path)
			return mu_fail(err, MU_EINVAL,
				       "its script uses %.60s, which has the path of Slurm's %.200s", name,
				       path);
	}
	return 0;
}

static int read_source(const struct move *m, const struct queue_job *j, struct mu_arena *arena,
		       struct move_source *s, struct mu_err *err)
{
	const char *id = mu_arena_printf(arena, "%u", j->id);
	char *text;

	if (slurm_run(m, WORDS("sacct", "--jobs", id, "-Xnp", "--delimiter=\037", "--format=UID,SubmitLine"),
		      arena, &text, err))
		return err->code;
	char *end = strstr(text, "\037\n");
	if (end)
		*end = 0;
	if (!end || strcmp(strsep(&text, "\037"), j->field[FIELD_UID]) != 0 || !text)
		return mu_fail(err, MU_EINVAL, "Slurm's database does not have it yet");
	s->line = text;
	if (slurm_run(m, WORDS("sacct", "--jobs", id, "--env-vars"), arena, &text, err) ||
	    move_environment_parse(m, text, &s->environment, err) ||
	    slurm_run(m, WORDS("scontrol", "write", "batch_script", id, "-"), arena, &s->script, err))
		return err->code;
	return cli_script_check(s->script, strlen(s->script), err) ? err->code
								   : check_paths(m, s, arena, err);
}

/* Slurm shows its estimates of these counts where none was requested, so they can only be checked. */
static int check_counts(char *const *field, const Mu__JobSpec *s, struct mu_err *err)
{
	uint32_t nodes = queue_number(field[FIELD_NODES]), tasks = queue_number(field[FIELD_NTASKS]);
	uint32_t per_node = queue_number(field[FIELD_NTASKS_PER_NODE]),
		 cpus = queue_number(field[FIELD_CPUS_PER_TASK]);
	bool derived = s->ntasks_per_socket || s->n_gres_job || s->nodes_required;
	uint32_t most_nodes = s->nodes_max > s->nodes_min ? s->nodes_max : s->nodes_min;
	const char *changed = NULL;

	if (!most_nodes)
		most_nodes = derived ? nodes : s->ntasks + !s->ntasks;
	if (nodes < s->nodes_min || nodes > most_nodes)
		changed = "NumNodes";
	else if (s->has_ntasks ? tasks != s->ntasks : !derived && !per_node && tasks > most_nodes)
		changed = "NumTasks";
	else if (per_node != s->ntasks_per_node)
		changed = "NtasksPerNode";
	else if (cpus != s->cpus_per_task + !s->cpus_per_task && !s->cpus_per_gpu)
		changed = "CPUs/Task";
	return changed ? mu_fail(err, MU_EINVAL, "its %s is not the one that was submitted", changed) : 0;
}

static int set_gres(const char *shown, struct mu_arena *arena, Mu__GresAsk ***ret, size_t *ret_count,
		    struct mu_err *err)
{
	char *list = mu_arena_strdup(arena, *shown ? shown : "none");

	for (char *p = list; (p = strchr(p, '='));)
		*p = ':';
	return mu_gres_parse(list, arena, ret, ret_count, err);
}

static int set_resources(char *const *field, Mu__JobSpec *s, struct mu_arena *arena, struct mu_err *err)
{
	uint32_t cpus = queue_number(field[FIELD_MIN_CPUS]);
	const char *exclusive = field[FIELD_EXCLUSIVE];

	if (*field[FIELD_BURST_BUFFER] || strcmp(exclusive, "MCS") == 0)
		return mu_fail(err, MU_EINVAL, "it uses a burst buffer or MCS, which Muster lacks");
	if (!mu_list_has("NO,NODE,USER,TOPO", exclusive))
		return mu_fail(err, MU_EINVAL, "Slurm shows the unknown kind of exclusive access '%.40s'",
			       exclusive);
	if (s->ntasks_per_gpu) /* seen in 24.11 */
		return mu_fail(
		    err, MU_EINVAL,
		    "it has --ntasks-per-gpu, and Slurm changes the tasks of such a job when it is held");
	if (check_counts(field, s, err))
		return err->code;
	if (s->mincpus ||
	    cpus > queue_number(field[FIELD_CPUS_PER_TASK]) * (s->ntasks_per_node + !s->ntasks_per_node))
		SET(s, mincpus, cpus);
	SET(s, contiguous, queue_number(field[FIELD_CONTIGUOUS]) != 0);
	SET(s, exclusive, strcmp(exclusive, "NODE") == 0 || (s->exclusive && s->exclusive_topo));
	SET(s, exclusive_user, strcmp(exclusive, "USER") == 0);
	SET(s, oversubscribe, strcmp(field[FIELD_SHARING], "YES") == 0);
	if (s->gpus_per_socket || s->n_gres_task) /* The other counts follow from these. */
		return 0;
	int code = set_gres(field[FIELD_TRES_PER_NODE], arena, &s->gres, &s->n_gres, err);
	return code ? code : set_gres(field[FIELD_TRES_PER_JOB], arena, &s->gres_job, &s->n_gres_job, err);
}

/* Only scontrol shows the mail settings, the limit of an array, and whether memory is for each CPU or node. */
static int read_details(const struct move *m, const char *id, struct mu_arena *arena, char **ret,
			struct mu_err *err)
{
	const char *start = mu_arena_printf(arena, "\n\nJobId=%s ", id);
	char *text;

	if (slurm_run(m, WORDS("scontrol", "show", "job", id), arena, &text, err))
		return err->code;
	text = strstr(mu_arena_printf(arena, "\n\n%s", text), start);
	char *end = text ? strstr(text + 1, "\n\nJobId=") : NULL;
	if (end)
		*end = 0;
	*ret = text ? text : "";
	return 0;
}

static int set_memory_and_mail(char *const *field, const char *details, Mu__JobSpec *s,
			       struct mu_arena *arena, struct mu_err *err)
{
	const char *text = strstr(details, "\n   MinCPUsNode=");
	uint64_t mib = 0;

	if (!text || mu_mem_parse(field[FIELD_MEMORY], &mib, NULL))
		return mu_fail(err, MU_EINVAL, "Slurm does not show its memory");
	const char *unit = slurm_value(text, " MinMemory", arena), *mail = strstr(text, "\n   MailUser=");
	bool per_cpu = strncmp(unit, "CPU=", 4) == 0;

	if ((per_cpu || strncmp(unit, "Node=", 5) == 0) && !s->mem_gpu_mib) {
		bool requested = s->has_mem_node_mib || s->has_mem_cpu_mib;

		SET(s, mem_cpu_mib, per_cpu ? mib : 0);
		SET(s, mem_node_mib, per_cpu ? 0 : mib);
		s->has_mem_node_mib |= requested && !mib; /* all of it */
	}
	s->mail_user = mail ? utf8(slurm_value(mail, " MailUser=", arena), arena) : NULL;
	s->mail_type = mail ? utf8(slurm_value(mail, " MailType=", arena), arena) : NULL;
	return 0;
}

static void set_state(const struct queue_job *j, char *const *field, const struct move_source *source,
		      Mu__JobSpec *s, struct mu_arena *arena)
{
	const char *mask = move_environment_get(&source->environment, "SLURM_UMASK");
	const char *host = move_environment_get(&source->environment, "SLURM_SUBMIT_HOST");
	int64_t eligible_usec = queue_number(field[FIELD_ELIGIBLE]) * MOVE_USEC;

	s->has_batch = s->has_requeue = s->has_umask = 1;
	s->requeue = queue_number(field[FIELD_REQUEUE]) != 0;
	s->umask = mask ? (uint32_t)strtoul(mask, NULL, 8) & 0777 : DEFAULT_UMASK;
	SET(s, hold, j->hold != HOLD_NONE);
	SET(s, priority, s->priority); /* 0 was a hold */
	SET(s, begin_usec, eligible_usec > cli_now_usec() ? eligible_usec : 0);
	SET(s, deadline_usec, queue_number(field[FIELD_DEADLINE]) * MOVE_USEC);
	SET(s, slurm_restarts, queue_number(field[FIELD_RESTARTS]));
	s->name = utf8(s->name, arena);
	s->comment = utf8(s->comment, arena);
	s->admin_comment = utf8(j->admin_comment, arena);
	s->submit_host = utf8(host ? host : field[FIELD_HOST], arena);
	s->submit_line = mu_export_mask_text(utf8(source->line, arena), MU_EXPORT_LINE, arena);
}

static int set_array(const struct queue_job *j, const char *details, Mu__JobSpec *s, struct mu_arena *arena,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_tasks_free) struct mu_tasks whole = {0};
	MU_CLEANUP(mu_tasks_free) struct mu_tasks pending = {0};

	if (!j->tasks != !s->array)
		return mu_fail(err, MU_EINVAL, "its --array option is unknown");
	if (!j->tasks)
		return 0;
	if (mu_tasks_parse(s->array, UINT32_MAX, &whole, err) ||
	    mu_tasks_parse(j->tasks, UINT32_MAX, &pending, err))
		return err->code;
	uint32_t throttle = queue_number(slurm_value(details, " ArrayTaskThrottle=", arena));

	if (throttle && j->other)
		return mu_fail(err, MU_EINVAL,
			       "at most %u of its tasks may run at once, and some are running", throttle);
	s->whole_array = pending.total < whole.total ? s->array : NULL;
	s->array = throttle ? mu_arena_printf(arena, "%s%%%u", j->tasks, throttle) : (char *)j->tasks;
	return 0;
}

static void set_command(const struct queue_job *j, struct cli_part *first, struct mu_arena *arena)
{
	Mu__JobSpec *s = &first->spec;

	s->batch = s->has_command = s->has_script_hash = s->has_env_hash = 1;
	s->command = mu_bytes_of(j->field[FIELD_COMMAND]);
	s->argv = mu_arena_alloc(arena, (first->args.word_count + 1) * sizeof *s->argv);
	for (size_t i = 1; i < first->args.word_count; i++)
		s->argv[s->n_argv++] = mu_bytes_of(first->args.words[i]);
}

Mu__MovedJob move_owner(const struct queue_job *j)
{
	Mu__MovedJob moved = MU__MOVED_JOB__INIT;

	SET(&moved, job, j->id);
	SET(&moved, uid, queue_number(j->field[FIELD_UID]));
	SET(&moved, gid, queue_number(j->field[FIELD_GID]));
	SET(&moved, submit_usec, queue_number(j->field[FIELD_SUBMIT]) * MOVE_USEC);
	SET(&moved, eligible_usec, queue_number(j->field[FIELD_ELIGIBLE]) * MOVE_USEC);
	SET(&moved, held_by_admin, j->hold == HOLD_ADMIN);
	SET(&moved, run_base, j->run_base);
	return moved;
}

int move_spec_estimate(const struct queue_job *j, char *const *field, struct mu_arena *arena, Mu__JobSpec *s,
		       struct mu_err *err)
{
	struct cli_args args = {0};
	struct mu_tres total = {0};
	const char *per_task = strstr(field[FIELD_TRES_PER_TASK], "gres/");
	uint64_t least_mib = 0;

	mu__job_spec__init(s);
	if (move_options_apply_shown(field, &args, arena, err) || cli_spec_make(&args, arena, s, err) ||
	    mu_tres_parse(field[FIELD_TRES], arena, &total, err) ||
	    set_gres(field[FIELD_TRES_PER_NODE], arena, &s->gres, &s->n_gres, err) ||
	    set_gres(per_task ? per_task : field[FIELD_TRES_PER_JOB], arena, &s->gres_job, &s->n_gres_job,
		     err))
		return err->code;
	for (size_t i = 0; per_task && i < s->n_gres_job; i++)
		s->gres_job[i]->count *= queue_number(field[FIELD_NTASKS]);
	set_state(j, field, &(struct move_source){0}, s, arena);
	uint32_t nodes = queue_number(field[FIELD_NODES]),
		 task_cpus = queue_number(field[FIELD_CPUS_PER_TASK]);
	uint64_t cpus = mu_tres_get(&total, "cpu"), mib = mu_tres_get(&total, "mem");

	nodes = MU_MAX(nodes, 1);
	s->batch = true;
	SET(s, nodes_min, nodes);
	SET(s, nodes_max, nodes);
	SET(s, cpus_per_task, MU_MAX(task_cpus, 1));
	SET(s, ntasks, MU_MAX((uint32_t)cpus / s->cpus_per_task, nodes));
	if (queue_number(field[FIELD_NTASKS_PER_NODE]) && s->ntasks % nodes == 0)
		SET(s, ntasks_per_node, s->ntasks / nodes);
	SET(s, exclusive, mu_list_has("NODE,TOPO", field[FIELD_EXCLUSIVE]));
	SET(s, exclusive_user, strcmp(field[FIELD_EXCLUSIVE], "USER") == 0);
	if (!mu_mem_parse(field[FIELD_MEMORY], &least_mib, NULL) && least_mib * cpus == mib)
		SET(s, mem_cpu_mib, least_mib);
	else
		SET(s, mem_node_mib, mib / nodes);
	return cli_spec_check(s, err);
}

int move_submit(const struct move *m, Mu__SubmitAsk *ask, struct mu_err *ret_refusal, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Reply *reply;

	request.ask_case = MU__REQUEST__ASK_SUBMIT;
	request.submit = ask;
	if (cli_ask(m->cli, &request, &reply, err))
		return err->code;
	int code = reply->code ? mu_reply_error(reply, ret_refusal) : 0;

	return code == MU_EUNKNOWN || code == MU_ETIMEOUT ? mu_reply_error(reply, err) : 0;
}

static void pack(struct cli *c, const struct queue_job *j, const struct move_source *source,
		 struct cli_part *parts, size_t count, struct mu_buf *out)
{
	Mu__SubmitAsk ask = MU__SUBMIT_ASK__INIT;
	Mu__MovedJob moved = move_owner(j);
	Mu__Blob *blobs[] = {
	    cli_blob_make(&c->arena, source->script, strlen(source->script), &parts[0].spec.script_hash),
	    cli_blob_make(&c->arena, source->environment.data, source->environment.len,
			  &parts[0].spec.env_hash)};

	ask.moved = &moved;
	ask.spec = &parts[0].spec;
	ask.component = cli_parts_others(c, parts, count);
	ask.n_component = count - 1;
	ask.blob = blobs;
	ask.n_blob = 2;
	mu_pb_pack(&ask.base, out);
}

static int make(const struct move *m, struct cli *c, const struct queue_job *j, struct move_source *source,
		struct mu_buf *out, struct mu_err *err)
{
	const struct queue_record *r = j->record;
	struct cli_part *parts;
	size_t count;

	if (read_source(m, j, &c->arena, source, err) ||
	    move_options_read(m, c, j, source, &parts, &count, err) || cli_parts_specs(c, parts, count, err))
		return err->code;
	set_command(j, &parts[0], &c->arena);
	for (size_t i = 0; i < count; i++, r = r->next) {
		Mu__JobSpec *s = &parts[i].spec;
		char *details = "";

		if (queue_number(r->field[FIELD_ID]) != j->id + i)
			return mu_fail(err, MU_EINVAL, "its ID belongs to a part of it that has started");
		set_state(j, r->field, source, s, &c->arena);
		if (set_resources(r->field, s, &c->arena, err) ||
		    read_details(m, r->field[FIELD_ID], &c->arena, &details, err) ||
		    set_array(j, details, s, &c->arena, err) ||
		    set_memory_and_mail(r->field, details, s, &c->arena, err) || cli_spec_check(s, err))
			return err->code;
	}
	pack(c, j, source, parts, count, out);
	return 0;
}

/* Parsing takes far more memory than its result, so it has a context of its own. That also swallows sbatch's warnings. */
int move_submission_make(const struct move *m, struct queue *q, struct queue_job *j, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	struct cli c = cli_child(m->cli, "sbatch", MU_SBATCH);
	struct cli_result result = {0};
	struct move_source source = {.line = "", .script = ""};

	c.result = &result;
	int code = make(m, &c, j, &source, &packed, err);
	cli_done(&c);
	mu_buf_free(&result.messages);
	mu_buf_free(&source.environment);
	if (code)
		return code;
	j->submission =
	    (Mu__SubmitAsk *)mu_pb_unpack(&mu__submit_ask__descriptor, packed.data, packed.len, &q->arena);
	return j->submission ? 0 : mu_fail(err, MU_EINVAL, "its options are too large, or not valid text");
}
