/* cli/recurring/strigger.c: sets, lists and clears triggers. The messages and the table are Slurm's. */
#include "cli/recurring/strigger.h"

#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "cli/args/option.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "proto/schema/reply.h"
#include "proto/value/trigger.h"

struct strigger {
	struct cli *cli;
	struct cli_args args;
	Mu__TriggerRow asked; /* the trigger to set, or the filter */
};

static const struct {
	int option;
	uint32_t type;
} events[] = {
#define EVENT_OPTION(NAME, bit, name) {OPT_trigger_##name, MU_TRIGGER_##NAME},
    MU_TRIGGER_TYPES(EVENT_OPTION)
#undef EVENT_OPTION
};

static int read_id(const struct strigger *s, int option, protobuf_c_boolean *ret_has, uint32_t *ret,
		   struct mu_err *err)
{
	const char *text = cli_args_value(&s->args, option);
	int64_t number = 0;

	if (text && mu_number_parse("", text, 1, UINT32_MAX, &number, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid %s %s", mu_options[option].name, text);
	*ret_has = text != NULL;
	*ret = (uint32_t)number;
	return 0;
}

static int read_options(struct strigger *s, struct mu_err *err)
{
	const struct cli_args *args = &s->args;
	const char *user = cli_args_value(args, OPT_trigger_user),
		   *flags = cli_args_value(args, OPT_trigger_flags);
	const char *offset = cli_args_value(args, OPT_trigger_offset);
	Mu__TriggerRow *t = &s->asked;
	int64_t offset_sec = 0;

	if (read_id(s, OPT_trigger_id, &t->has_id, &t->id, err) ||
	    read_id(s, OPT_trigger_job, &t->has_job, &t->job, err))
		return MU_EINVAL;
	if (user && cli_user_id(user, &t->uid, NULL))
		return mu_fail(err, MU_EUSER, "Invalid user %s", user);
	if (flags && strcasecmp(flags, "perm") != 0 && strcasecmp(flags, "permanent") != 0)
		return mu_fail(err, MU_EINVAL, "Invalid flags %s", flags);
	if (offset && mu_number_parse("", offset + (*offset == '+'), -MU_TRIGGER_OFFSET_MAX_SEC,
				      MU_TRIGGER_OFFSET_MAX_SEC, &offset_sec, NULL))
		return mu_fail(err, MU_EINVAL, "The --offset parameter must be between +/-%d",
			       MU_TRIGGER_OFFSET_MAX_SEC);
	if (args->word_count)
		return mu_fail(err, MU_EINVAL, "unexpected argument \"%s\"; nodes are given as --node=NAMES",
			       args->words[0]);
	for (size_t i = 0; i < sizeof events / sizeof *events; i++)
		t->types |= cli_args_has(args, events[i].option) ? events[i].type : 0;
	t->has_types = t->has_offset_sec = 1;
	t->has_uid = user != NULL;
	t->offset_sec = (int32_t)offset_sec;
	t->has_permanent = t->permanent = flags != NULL;
	t->nodes = (char *)cli_args_value(args, OPT_trigger_node);
	t->program = (char *)cli_args_value(args, OPT_trigger_program);
	if (t->nodes && !*t->nodes)
		t->nodes = NULL;
	return 0;
}

/* Returns the exit code. CALL names the request in an error, as Slurm's library does. */
static int send_event(struct strigger *s, const char *call, Mu__Event *event)
{
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	if (cli_ask(s->cli, cli_event_request(s->cli, event), &reply, &err) == 0) {
		if (!reply->code || (reply->code == MU_ENOENT && s->cli->quiet))
			return 0;
		mu_reply_error(reply, &err);
	}
	(void)fprintf(stderr, "%s: %s\n", call, err.text);
	return 1;
}

static int check_program(struct strigger *s, struct mu_err *err)
{
	const char *program = s->asked.program;
	struct stat st;

	if (!program)
		return mu_fail(err, MU_EINVAL, "You must specify a --program value");
	if (*program != '/')
		return mu_fail(err, MU_EINVAL, "The --program value must start with \"/\"");
	if (stat(mu_arena_printf(&s->cli->arena, "%.*s", (int)strcspn(program, " "), program), &st))
		return mu_fail(err, MU_EINVAL, "Invalid --program value, file not found");
	if (!S_ISREG(st.st_mode))
		return mu_fail(err, MU_EINVAL, "Invalid --program value, not regular file");
	if (!(st.st_mode & (S_IXUSR | S_IXGRP | S_IXOTH)))
		return mu_fail(err, MU_EINVAL, "Invalid --program value, not executable");
	return 0;
}

static int set_trigger(struct strigger *s, struct mu_err *err)
{
	Mu__TriggerSet set = MU__TRIGGER_SET__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__TriggerRow *t = &s->asked;

	if (!t->types)
		return mu_fail(
		    err, MU_EINVAL,
		    "You must specify a trigger, such as --down, --up, --reconfig, --time or --fini");
	if (check_program(s, err))
		return MU_EINVAL;
	if (t->types & MU_TRIGGERS_OF_JOBS && !t->job)
		return mu_fail(err, MU_EINVAL, "You must specify a --jobid value");
	if (t->job && t->nodes)
		return mu_fail(err, MU_EINVAL, "--jobid and --node cannot be used together");
	t->has_id = t->has_uid = 0;
	set.trigger = t;
	event.kind_case = MU__EVENT__KIND_TRIGGER_SET;
	event.trigger_set = &set;
	int rc = send_event(s, "slurm_set_trigger", &event);

	if (!rc && s->cli->verbose)
		cli_say(s->cli, "trigger set");
	return rc;
}

static int clear_triggers(struct strigger *s, struct mu_err *err)
{
	Mu__TriggerClear clear = MU__TRIGGER_CLEAR__INIT;
	Mu__Event event = MU__EVENT__INIT;
	const Mu__TriggerRow *t = &s->asked;

	if (!t->has_id && !t->has_job && !t->has_uid)
		return mu_fail(err, MU_EINVAL, "You must specify a --id, --jobid, or --user to clear");
	clear.has_id = t->has_id;
	clear.id = t->id;
	clear.has_job = t->has_job;
	clear.job = t->job;
	clear.has_uid = t->has_uid;
	clear.uid = t->uid;
	event.kind_case = MU__EVENT__KIND_TRIGGER_CLEAR;
	event.trigger_clear = &clear;
	int rc = send_event(s, "slurm_clear_trigger", &event);

	if (rc || !s->cli->verbose)
		return rc;
	if (t->has_job)
		cli_say(s->cli, "triggers for job %u cleared", t->job);
	else if (t->has_uid)
		cli_say(s->cli, "triggers for user %u cleared", t->uid);
	else
		cli_say(s->cli, "trigger %u cleared", t->id);
	return 0;
}

static const char *resource_type(const Mu__TriggerRow *t)
{
	return t->job ? "job" : t->types & MU_TRIGGERS_OF_CONTROLLERS ? "slurmctld" : "node";
}

/* As in Slurm, --node selects all triggers of nodes, and --down and its like leave out those of jobs. */
static bool is_wanted(const struct strigger *s, const Mu__TriggerRow *t)
{
	const Mu__TriggerRow *f = &s->asked;
	bool of_nodes =
	    cli_args_has(&s->args, OPT_trigger_node) || (f->types & MU_TRIGGERS_OF_NODES && !f->job);

	return (!f->has_id || f->id == t->id) && (!f->has_job || f->job == t->job) &&
	       (!f->has_uid || f->uid == t->uid) && (!f->types || f->types == t->types) &&
	       (!of_nodes || strcmp(resource_type(t), "node") == 0);
}

static int list_triggers(struct strigger *s, struct mu_err *err)
{
	bool header = !cli_args_has(&s->args, OPT_trigger_noheader);
	void **rows = NULL;
	size_t count = 0;

	int rc =
	    cli_query_rows(s->cli, MU__WHAT__WHAT_TRIGGERS, &mu__trigger_row__descriptor, &rows, &count, err);

	if (!rc && s->cli->verbose)
		cli_say(s->cli, "Read %zu trigger records", count);
	for (size_t i = 0; !rc && i < count; i++) {
		const Mu__TriggerRow *t = rows[i];
		const char *resource = t->job ? mu_arena_printf(&s->cli->arena, "%u", t->job) : t->nodes;

		if (!is_wanted(s, t))
			continue;
		if (header)
			printf("%7s %-9s %7s %-35s %6s %-8s %-5s %s\n", "TRIG_ID", "RES_TYPE", "RES_ID",
			       "TYPE", "OFFSET", "USER", "FLAGS", "PROGRAM");
		header = false;
		printf("%7u %-9s %7s %-35s %6d %-8s %-5s %s\n", t->id, resource_type(t),
		       resource ? resource : "*", mu_trigger_name(t->types), t->offset_sec,
		       t->user ? t->user : "", t->permanent ? "PERM" : "", t->program ? t->program : "");
	}
	return rc;
}

/* Returns an exit code, or an error for the caller to print. */
static int run(struct strigger *s, struct mu_err *err)
{
	bool set = cli_args_has(&s->args, OPT_trigger_set), get = cli_args_has(&s->args, OPT_trigger_get);
	int rc = read_options(s, err);

	if (rc)
		return rc;
	if (set + get + cli_args_has(&s->args, OPT_trigger_clear) != 1)
		return mu_fail(err, MU_EINVAL,
			       "You must use exactly one of the following options: --set, --get or --clear");
	if (!get && cli_args_has(&s->args, OPT_at))
		return mu_fail(err, MU_EINVAL, "--at can be used only with --get");
	rc = cli_one_cluster(s->cli, &s->args, err);
	if (!rc)
		rc = cli_take_at(s->cli, &s->args, err);
	if (rc)
		return rc;
	return get ? list_triggers(s, err) : set ? set_trigger(s, err) : clear_triggers(s, err);
}

int cli_strigger(struct cli *c, int argc, char **argv)
{
	struct strigger s = {.cli = c, .asked = MU__TRIGGER_ROW__INIT};
	struct mu_err err = {0};
	int rc = 0;

	if (cli_begin(c, argc, argv, false, &s.args, &rc))
		return rc;
	rc = run(&s, &err);
	if (rc < 0)
		cli_error(c, "%s", err.text);
	return rc != 0;
}
