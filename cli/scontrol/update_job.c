/* cli/scontrol/update_job.c: scontrol update JobId=, with the keys of proto/value/job_fields.def. Most are read as the option of the same meaning
 * is read; what the job's own state decides (TimeLimit+=, EndTime, NumCPUs) goes to the controllers as it is.
 */
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "cli/args/list_value.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/format/array.h"
#include "cli/scontrol/job_outcome.h"
#include "cli/scontrol/scontrol.h"
#include "cli/scontrol/update_parts.h"
#include "cli/submit/spec.h"
#include "proto/schema/fields.h"
#include "proto/schema/reply.h"
#include "proto/value/states.h"

enum how {
	OPTION,	  /* as the option reads it; "" takes the field away */
	YES_NO,	  /* a switch of the spec */
	TEXT,	  /* a text of the spec; "" takes it away */
	COUNT,	  /* a number of the spec */
	LIMIT,	  /* TimeLimit, also relative */
	BEGIN,	  /* a date, or now */
	END,	  /* a date */
	CPUS,	  /* whole tasks of what the job has */
	THROTTLE, /* of its array */
	AGAIN,	  /* its age counts from now */
	PRIORITY,
	HANG_LIMIT, /* as the option reads it; 0 takes the limit away */
	ONLY_NO, /* "no" changes nothing; the note says why "yes" is refused */
	REFUSED, /* the note says why */
};
static const struct job_key {
	const char *keys; /* separated by blanks */
	enum how how;
	int option;
	const char *note; /* field of the spec, or why it is refused */
} job_keys[] = {
#define UPDATE(keys, how, argument) \
	{keys, how, _Generic(argument, int: argument, default: 0), _Generic(argument, int: NULL, default: argument)},
#define NONE
#define MU_JOB_FIELD(id, type, value, reads, show, update, column, json, ...) update
#include "proto/value/job_fields.def"
};

/* What is asked, before it is known of which jobs. */
struct asked {
	struct scontrol *s;
	struct cli_given given[SCONTROL_KEYS_MAX];
	struct cli_args args;
	Mu__JobSpec spec;
	Mu__JobUpdate update;
	uint32_t clear[SCONTROL_KEYS_MAX + 1];
	const char *name; /* whose jobs, where no id is given */
	const char *user;
};

static int invalid(const struct scontrol_pair *p, const char *why, struct mu_err *err)
{
	return mu_fail(err, MU_EINVAL, "Invalid input: %s%s%s%s%s%s", p->key, p->value ? "=" : "",
		       p->value ? p->value : "", why ? " (" : "", why ? why : "", why ? ")" : "");
}

static const ProtobufCFieldDescriptor *field_named(const char *name)
{
	return protobuf_c_message_descriptor_get_field_by_name(&mu__job_spec__descriptor, name);
}

static int clear_field(struct asked *a, const struct scontrol_pair *p, const char *name, struct mu_err *err)
{
	const ProtobufCFieldDescriptor *f = name && *name ? field_named(name) : NULL;

	if (!f)
		return invalid(p, "a value is needed", err);
	a->clear[a->update.n_clear++] = f->id;
	a->update.clear = a->clear;
	return 0;
}

static void give(struct asked *a, int option, const char *value)
{
	a->given[a->args.count++] = (struct cli_given){
	    &mu_options[option], value ? mu_arena_strdup(&a->s->cli->arena, value) : NULL, CLI_LINE};
}

/* Of MinMemoryNode and MinMemoryCPU, the last counts. */
static void forget_memory(struct asked *a)
{
	size_t kept = 0;

	for (size_t i = 0; i < a->args.count; i++)
		if (a->given[i].option->id != OPT_mem && a->given[i].option->id != OPT_mem_per_cpu)
			a->given[kept++] = a->given[i];
	a->args.count = kept;
}

static int set_option(struct asked *a, const struct scontrol_pair *p, int option, struct mu_err *err)
{
	const struct mu_option *o = &mu_options[option];

	if (!p->value && o->arg != MU_ARG_MAYBE)
		return invalid(p, "a value is needed", err);
	if (p->value && !*p->value && o->kind != MU_KIND_HINT)
		return clear_field(a, p, o->field, err);
	if (option == OPT_switches && strcmp(p->value, "0") == 0)
		return clear_field(a, p, "switches", err);
	if (option == OPT_mem || option == OPT_mem_per_cpu)
		forget_memory(a);
	give(a, option, cli_list_value(o, p->value, &a->s->cli->arena));
	return 0;
}

/* The option sets nothing for a limit of 0, so the old limit is always cleared first. */
static int set_hang_limit(struct asked *a, const struct scontrol_pair *p, int option, struct mu_err *err)
{
	static const char *const field[] = {[OPT_gpu_idle] = "gpu_idle_sec",
					    [OPT_any_gpu_idle] = "any_gpu_idle",
					    [OPT_output_idle] = "output_idle",
					    [OPT_start_timeout] = "start_timeout",
					    [OPT_progress_idle] = "progress_idle"};

	if (*p->value)
		give(a, option, p->value);
	return clear_field(a, p, field[option], err);
}

static int set_yes_no(struct asked *a, const struct scontrol_pair *p, const char *name, struct mu_err *err)
{
	const ProtobufCFieldDescriptor *f = field_named(name);
	bool yes = strcasecmp(p->value, "1") == 0 || strcasecmp(p->value, "yes") == 0;

	if (!yes && strcasecmp(p->value, "0") != 0 && strcasecmp(p->value, "no") != 0)
		return mu_fail(err, MU_EINVAL, "Invalid %s value: %s (yes or no)", p->key, p->value);
	cli_field_set_number(&a->spec.base, f, yes);
	return 0;
}

static int set_count(struct asked *a, const struct scontrol_pair *p, const char *name, struct mu_err *err)
{
	const ProtobufCFieldDescriptor *f = field_named(name);
	bool sign = f->type == PROTOBUF_C_TYPE_SINT32;
	int64_t n;

	if (mu_number_parse(p->key, p->value, sign ? -2147483645 : 0, INT32_MAX - 2, &n, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid %s value: %s (a number)", p->key, p->value);
	cli_field_set_number(&a->spec.base, f, n);
	return 0;
}

/* "TimeLimit=60", "TimeLimit+=30", "TimeLimit=-30" */
static int set_limit(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	const char *value = p->value;
	char sign = p->sign;
	int64_t by;

	if (!sign && (*value == '+' || (*value == '-' && strcmp(value, "-1") != 0)))
		sign = *value++;
	if (!sign)
		return set_option(a, p, OPT_time, err);
	if (mu_span_parse(value, &by, err) || by < 0)
		return mu_fail(err, MU_ETIMELIMIT, "Invalid TimeLimit value: %s", p->value);
	a->update.has_limit_by_sec = 1;
	a->update.limit_by_sec = sign == '+' ? by : -by;
	return 0;
}

static int set_begin(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	if (strcasecmp(p->value, "now") != 0)
		return set_option(a, p, OPT_begin, err);
	a->update.has_begin_now = a->update.begin_now = 1;
	return 0;
}

static int set_end(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	a->update.has_end_usec = 1;
	if (mu_date_parse(p->value, cli_now_usec(), 1, &cli_zone, &a->update.end_usec, err))
		return mu_fail(err, MU_EINVAL, "Invalid EndTime value: %s", p->value);
	return 0;
}

/* "8", or of "8-16" the least. */
static int set_cpus(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	uint32_t most;

	a->update.has_cpus = 1;
	if (cli_spec_range(p->key, p->value, &a->update.cpus, &most, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid %s value: %s (a count)", p->key, p->value);
	return 0;
}

static int set_throttle(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	int64_t n;

	if (mu_number_parse(p->key, p->value, 0, UINT32_MAX / 2, &n, NULL))
		return mu_fail(err, MU_EINVAL, "Invalid ArrayTaskThrottle value: %s (a number)", p->value);
	a->update.has_array_throttle = 1;
	a->update.array_throttle = (uint32_t)n;
	return 0;
}

static int set_text(struct asked *a, const struct scontrol_pair *p, const char *name, struct mu_err *err)
{
	if (!*p->value)
		return clear_field(a, p, name, err);
	mu_field_set(&a->spec.base, field_named(name), &p->value, 1);
	return 0;
}

/* The key that WORD names in full, else the only row with a key that WORD begins. */
static const struct job_key *find_key(const char *word)
{
	const struct job_key *found = NULL;
	size_t len = strlen(word), rows = 0;

	for (const struct job_key *k = job_keys; k < job_keys + sizeof job_keys / sizeof *job_keys; k++) {
		for (const char *key = k->keys; key; key = strchr(key, ' ') ? strchr(key, ' ') + 1 : NULL) {
			if (!len || strncasecmp(key, word, len) != 0)
				continue;
			if (!key[len] || key[len] == ' ')
				return k;
			rows += found != k;
			found = k;
		}
	}
	return rows == 1 ? found : NULL;
}

static int set_key(struct asked *a, const struct scontrol_pair *p, struct mu_err *err)
{
	const struct job_key *k = find_key(p->key);

	if (!k && p->value)
		return mu_fail(err, MU_EINVAL, "Update of this parameter is not supported: %s=%s\nRequest aborted",
			       p->key, p->value);
	if (!k || (p->sign && k->how != LIMIT))
		return invalid(p, NULL, err);
	if (!p->value && k->how != AGAIN && k->how != OPTION)
		return invalid(p, "a value is needed", err);
	switch (k->how) {
	case OPTION:
		return set_option(a, p, k->option, err);
	case HANG_LIMIT:
		return set_hang_limit(a, p, k->option, err);
	case YES_NO:
		return set_yes_no(a, p, k->note, err);
	case TEXT:
		return set_text(a, p, k->note, err);
	case COUNT:
		return set_count(a, p, k->note, err);
	case LIMIT:
		return set_limit(a, p, err);
	case BEGIN:
		return set_begin(a, p, err);
	case END:
		return set_end(a, p, err);
	case CPUS:
		return set_cpus(a, p, err);
	case THROTTLE:
		return set_throttle(a, p, err);
	case AGAIN:
		a->update.has_accrue_again = a->update.accrue_again = 1;
		return 0;
	case PRIORITY:
		if (strcasecmp(p->value, "TOP") == 0)
			return mu_fail(err, MU_EPRIORITY,
				       "Invalid Priority value: %s (a number up to 4294967293)", p->value);
		return set_option(a, p, OPT_priority, err);
	case ONLY_NO:
		if (strcasecmp(p->value, "no") == 0 || strcmp(p->value, "0") == 0)
			return 0;
		break;
	case REFUSED:
		break;
	}
	return invalid(p, k->note, err);
}

static int update_one(const struct job_outcome *outcome, Mu__JobUpdate *u, const struct cli_job_id *id)
{
	struct scontrol *s = outcome->scontrol;
	Mu__Event e = MU__EVENT__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	u->has_job = 1;
	u->job = id->job;
	u->has_component = u->component = id->has_component;
	u->tasks = id->has_task ? (char *)id->tasks : NULL;
	e.kind_case = MU__EVENT__KIND_JOB_UPDATE;
	e.job_update = u;
	if (cli_component(s->cli, id, &u->job, &err) || update_parts_ask(outcome, id, cli_event_request(s->cli, &e), &reply, &err))
		return job_outcome_report(outcome, id, err.code, err.text);
	if (reply->n_verdict)
		return job_outcome_report_tasks(outcome, id, reply);
	if (reply->code && mu_reply_error(reply, &err))
		return job_outcome_report(outcome, id, err.code, err.text);
	bool changes_count = u->spec->has_nodes_min && u->spec->nodes_min != job_outcome_nodes_before(outcome, id);
	int rc = changes_count || u->spec->nodes_required ? scontrol_resized(s, id) : 0;

	/* The throttle belongs to the array, whatever the states of its tasks. */
	return u->has_array_throttle ? rc : rc | job_outcome_report(outcome, id, 0, NULL);
}

/* The jobs of a name, of one user or of all. */
static int named_jobs(struct scontrol *s, const struct asked *a, struct cli_job_id **ret, size_t *ret_count,
		      struct mu_err *err)
{
	Mu__Query ask = cli_query_for(MU__WHAT__WHAT_JOBS);
	uint32_t uid, states[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	char *name = (char *)a->name;
	void **rows;
	size_t n;
	int rc = a->user ? cli_user_id(a->user, &uid, err) : 0;

	ask.name = &name;
	ask.n_name = 1;
	ask.uid = &uid;
	ask.n_uid = a->user != NULL;
	ask.state = states;
	ask.n_state = sizeof states / sizeof *states;
	if (!rc)
		rc = cli_query_all(s->cli, &ask, &mu__job_row__descriptor, &rows, &n, err);
	if (rc)
		return rc;
	*ret = mu_arena_alloc(&s->cli->arena, (n + 1) * sizeof **ret);
	*ret_count = 0;
	for (size_t i = 0; i < n; i++) {
		const Mu__JobRow *j = rows[i];
		uint32_t id = cli_job_family(j);
		bool again = false;

		if (cli_job_is_finished(j))
			continue;
		for (size_t k = 0; k < *ret_count; k++)
			again = again || (*ret)[k].job == id;
		if (!again && !j->replica) /* The name means its service. */
			(*ret)[(*ret_count)++] = (struct cli_job_id){.job = id};
	}
	return *ret_count ? 0 : mu_fail(err, MU_EJOBID, "scontrol: error: No jobs with name '%s'", a->name);
}

static bool wants_name(const struct scontrol_pair *pairs, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (scontrol_is_key(pairs[i].key, "JobId", 3) && pairs[i].value)
			return false;
	}
	return true;
}

static int read_words(struct asked *a, const struct scontrol_pair *pairs, size_t count,
		      struct cli_job_id **ret, size_t *ret_count, struct mu_err *err)
{
	bool by_name = wants_name(pairs, count);
	int rc = 0;

	for (size_t i = 0; i < count && !rc; i++) {
		struct scontrol_pair pair = pairs[i], *p = &pair;

		/* "TimeLimit 2" is read as "TimeLimit=2". */
		if (!p->value && i + 1 < count && !pairs[i + 1].value && find_key(p->key) &&
		    !find_key(pairs[i + 1].key))
			p->value = pairs[++i].key;
		char *word = (char *)p->value;

		if (by_name && word && strcasecmp(p->key, "JobName") == 0)
			a->name = word;
		else if (by_name && word && strcasecmp(p->key, "UserID") == 0)
			a->user = word;
		else if (word && scontrol_is_key(p->key, "JobId", 3))
			rc = scontrol_ids(a->s, &word, 1, ret, ret_count, err);
		else
			rc = set_key(a, p, err);
	}
	if (!rc && a->name)
		rc = named_jobs(a->s, a, ret, ret_count, err);
	return rc;
}

int scontrol_update_jobs(struct scontrol *s, const struct scontrol_pair *pairs, size_t count)
{
	struct asked a = {.s = s,
			  .spec = MU__JOB_SPEC__INIT,
			  .update = MU__JOB_UPDATE__INIT,
			  .args = {.cap = SCONTROL_KEYS_MAX}};
	struct cli_job_id *id = NULL;
	struct mu_err err = {0};
	size_t ids = 0;
	int rc;

	a.args.given = a.given;
	a.update.spec = &a.spec;
	if (read_words(&a, pairs, count, &id, &ids, &err) ||
	    cli_spec_make(&a.args, &s->cli->arena, &a.spec, &err) || cli_spec_check(&a.spec, &err)) {
		cli_message(s->cli, "%s\n", err.text);
		return 1;
	}
	if (count < 2) {
		cli_message(s->cli, "No changes specified\n");
		return 1;
	}
	if (a.spec.has_mincpus) /* It replaces the nodes' share of a total from the REST API. */
		(void)clear_field(&a, pairs, "total_cpus", &err);
	struct job_outcome outcome = job_outcome_prepare(s, JOB_ACTION_UPDATE, id, ids);

	rc = 0;
	for (size_t i = 0; i < ids; i++)
		rc |= update_one(&outcome, &a.update, &id[i]);
	return rc;
}
