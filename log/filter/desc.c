/* log/filter/desc.c: see desc.h. Each field is a row of a table, with the functions that read and write it. */
#include "log/filter/desc.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "log/filter/channel.h"
#include "log/filter/constants.h"
#include "log/filter/desc_counts.h"
#include "log/filter/desc_gres.h"
#include "proto/base/text_file.h"
#include "proto/layout/request.h"
#include "proto/schema/field_numbers.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/schema/pieces.h"
#include "proto/value/depend_forms.h"
#include "proto/value/spec_hints.h"

#define ROWS(table) (sizeof(table) / sizeof *(table))

enum { RECORDED_BYTES_MAX = 200, CHANGES_MAX = 256, SCRIPT_BYTES_MAX = 4 << 20 };
#define DATE_SEC_MAX 2.5e11

struct field;
typedef struct value getter(struct desc *d, const struct field *f);
/* V is nil to unset the field, else of the field's type and within its range. */
typedef int setter(struct desc *d, const struct field *f, struct value v, struct mu_err *err);

struct field {
	const char *name;
	getter *get;	    /* nil if it is not set; NULL: never set */
	setter *set;	    /* NULL: read-only */
	const char *member; /* of JobSpec */
	const char *hint;
	enum { TEXT, U16, U32, U64, DATE, PLAIN } type;
	int detail; /* an enum gres_field, or the value of a constant */
};

static bool is_set(struct value v)
{
	return v.type != VALUE_NIL;
}

/* ---- members of JobSpec ---- */

static const ProtobufCFieldDescriptor *member_of(const char *name)
{
	return protobuf_c_message_descriptor_get_field_by_name(&mu__job_spec__descriptor, name);
}

static bool is_cleared(const struct desc *d, const char *member)
{
	for (size_t i = 0; d->update && i < d->update->n_clear; i++)
		if (d->update->clear[i] == member_of(member)->id)
			return true;
	return false;
}

/* An update names the members that it empties; it leaves the other absent ones alone. */
static void set_cleared(struct desc *d, const char *member, bool cleared)
{
	Mu__JobUpdate *u = d->update;
	uint32_t id = member_of(member)->id;
	size_t count = 0;

	if (!u)
		return;
	uint32_t *list = mu_arena_alloc(d->arena, (u->n_clear + 1) * sizeof *list);
	for (size_t i = 0; i < u->n_clear; i++)
		if (u->clear[i] != id)
			list[count++] = u->clear[i];
	if (cleared)
		list[count++] = id;
	u->clear = list;
	u->n_clear = count;
}

static const char *bytes_text(struct desc *d, ProtobufCBinaryData bytes)
{
	return mu_arena_printf(d->arena, "%.*s", (int)bytes.len, bytes.len ? (char *)bytes.data : "");
}

static struct value get_member(struct desc *d, const struct field *f)
{
	const ProtobufCFieldDescriptor *m = member_of(f->member);
	const void *at = mu_field_at(&d->spec->base, m, 0);

	if (m->type == PROTOBUF_C_TYPE_STRING)
		return value_text(*(char *const *)at);
	if (!mu_field_count(&d->spec->base, m))
		return (struct value){0};
	if (m->type == PROTOBUF_C_TYPE_BYTES)
		return value_text(bytes_text(d, *(const ProtobufCBinaryData *)at));
	if (m->type == PROTOBUF_C_TYPE_SINT32)
		return value_number(*(const int32_t *)at + NICE_OFFSET);
	if (mu_pb_value_size(m) == sizeof(uint32_t))
		return value_number(*(const uint32_t *)at);
	return f->type == DATE ? value_date(*(const int64_t *)at)
			       : value_number((double)*(const int64_t *)at);
}

static int set_member(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	const ProtobufCFieldDescriptor *m = member_of(f->member);
	char *text = v.len ? (char *)v.text : NULL;
	void *at = mu_field_at(&d->spec->base, m, 0);

	if (m->type == PROTOBUF_C_TYPE_STRING) {
		*(char **)at = text ? mu_text_to_utf8(text, v.len, d->arena) : NULL;
		return 0;
	}
	mu_field_set(&d->spec->base, m, at, v.type == VALUE_NUMBER || text);
	if (m->type == PROTOBUF_C_TYPE_BYTES)
		*(ProtobufCBinaryData *)at = (ProtobufCBinaryData){v.len, (uint8_t *)text};
	else if (m->type == PROTOBUF_C_TYPE_SINT32)
		*(int32_t *)at = is_set(v) ? (int32_t)(v.number - NICE_OFFSET) : 0;
	else if (m->type == PROTOBUF_C_TYPE_BOOL)
		*(protobuf_c_boolean *)at = v.number > 0;
	else if (m->type == PROTOBUF_C_TYPE_UINT32)
		*(uint32_t *)at = (uint32_t)v.number;
	else
		*(int64_t *)at = (int64_t)v.number * (f->type == DATE ? 1000000 : 1);
	return 0;
}

static struct value get_constant(struct desc *d, const struct field *f)
{
	return value_number(f->detail);
}

static struct value get_hint(struct desc *d, const struct field *f)
{
	return value_text(mu_spec_hint(d->spec, f->hint));
}

static int set_hint(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	mu_spec_hint_set(d->spec, f->hint, v.text ? mu_text_to_utf8(v.text, v.len, d->arena) : NULL,
			 d->arena);
	return 0;
}

/* --gpu-bind and --gpu-freq. */
static struct value get_gpu_hint(struct desc *d, const struct field *f)
{
	const char *general = f->detail ? mu_spec_hint(d->spec, "tres-bind") : NULL,
		   *value = mu_spec_hint(d->spec, f->hint);

	if (general || !value)
		return value_text(general);
	return value_text(mu_arena_printf(d->arena, "%sgpu:%s", f->detail ? "gres/" : "", value));
}

static int set_gpu_hint(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	const char *text = v.len && strncmp(v.text, "gres/", 5) == 0 ? v.text + 5 : v.text;

	if (v.len && strncmp(text, "gpu:", 4) != 0)
		return mu_fail(err, MU_EINVAL, "expected gpu:VALUE");
	if (f->detail)
		mu_spec_hint_set(d->spec, "tres-bind", NULL, d->arena);
	return set_hint(d, f, value_text(v.len ? text + 4 : NULL), err);
}

static struct value get_gres(struct desc *d, const struct field *f)
{
	const char *text = gres_field_get(d->spec, (enum gres_field)f->detail, d->arena);

	return value_text(!text && f->detail == GRES_PER_JOB && is_cleared(d, "gres_total") ? "" : text);
}

static int set_gres(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (f->detail == GRES_PER_JOB)
		set_cleared(d, "gres_total", false);
	return gres_field_set(d->spec, (enum gres_field)f->detail,
			      v.text ? mu_text_to_utf8(v.text, v.len, d->arena) : NULL, d->arena, err);
}

static struct value get_path(struct desc *d, const struct field *f)
{
	struct value path = get_member(d, f);

	if (!path.text)
		return value_text(d->spec->batch && f->detail ? "/dev/null" : NULL);
	/* Slurm's commands make a path absolute before they send it, and slurmrestd does not. */
	if (path.text[0] == '/' || !d->spec->work_dir.len || d->spec->from_rest)
		return path;
	return value_text(mu_arena_printf(d->arena, "%s/%s", bytes_text(d, d->spec->work_dir), path.text));
}

static struct value get_partition(struct desc *d, const struct field *f)
{
	const char *text = NULL;

	for (size_t i = 0; i < d->spec->n_partition; i++)
		text =
		    mu_arena_printf(d->arena, "%s%s%s", i ? text : "", i ? "," : "", d->spec->partition[i]);
	return value_text(text);
}

static int set_partition(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	char *rest = v.len ? mu_text_to_utf8(v.text, v.len, d->arena) : NULL;

	d->spec->partition = mu_arena_alloc(d->arena, (v.len / 2 + 1) * sizeof(char *));
	d->spec->n_partition = 0;
	for (char *word; (word = strsep(&rest, ","));)
		if (*word)
			d->spec->partition[d->spec->n_partition++] = word;
	return 0;
}

/* ---- times ---- */

static struct value get_time_limit(struct desc *d, const struct field *f)
{
	if (d->update && d->update->has_limit_by_sec && d->job->time_limit_sec >= 0) {
		int64_t sec;

		if (__builtin_add_overflow(d->job->time_limit_sec, d->update->limit_by_sec, &sec))
			sec = -1;
		return value_minutes(sec < 0 && d->update->limit_by_sec < 0 ? 0 : sec);
	}
	return d->spec->has_time_limit_sec ? value_minutes(d->spec->time_limit_sec) : (struct value){0};
}

static int64_t limit_sec(struct value minutes)
{
	return minutes.number >= INFINITE ? -1 : (int64_t)minutes.number * 60;
}

static int set_time_limit(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (d->update)
		d->update->has_limit_by_sec = d->update->has_end_usec = false;
	d->spec->has_time_limit_sec = is_set(v);
	d->spec->time_limit_sec = limit_sec(v);
	return 0;
}

static struct value get_time_min(struct desc *d, const struct field *f)
{
	return d->spec->has_time_min_sec ? value_minutes(d->spec->time_min_sec) : (struct value){0};
}

static int set_time_min(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	d->spec->has_time_min_sec = is_set(v);
	d->spec->time_min_sec = limit_sec(v);
	return 0;
}

static struct value get_begin_time(struct desc *d, const struct field *f)
{
	return d->update && d->update->begin_now ? value_number((double)time(NULL)) : get_member(d, f);
}

static int set_begin_time(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (d->update)
		d->update->has_begin_now = d->update->begin_now = false;
	return set_member(d, f, v, err);
}

static struct value get_end_time(struct desc *d, const struct field *f)
{
	return d->update && d->update->has_end_usec ? value_date(d->update->end_usec) : (struct value){0};
}

static int set_end_time(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (!d->update)
		return MU_ENOENT;
	d->update->has_end_usec = is_set(v);
	d->update->end_usec = (int64_t)v.number * 1000000;
	return 0;
}

/* ---- size ---- */

static uint64_t at_least_one(uint32_t count)
{
	return count ? count : 1;
}

static struct value get_min_nodes(struct desc *d, const struct field *f)
{
	return desc_counts(d).min_nodes;
}

/* A new range replaces the list of --nodes. */
static int set_nodes(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	d->spec->node_counts = NULL;
	return set_member(d, f, v, err);
}

static struct value get_max_nodes(struct desc *d, const struct field *f)
{
	return desc_counts(d).max_nodes;
}

static struct value get_num_tasks(struct desc *d, const struct field *f)
{
	return desc_counts(d).num_tasks;
}

static struct value get_cpus_per_task(struct desc *d, const struct field *f)
{
	return desc_counts(d).cpus_per_task;
}

static struct value get_min_cpus(struct desc *d, const struct field *f)
{
	if (d->update)
		return value_optional(d->update->has_cpus, d->update->cpus);
	return value_number((double)(d->min_cpus ? d->min_cpus : desc_counts(d).min_cpus));
}

static int set_min_cpus(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (!d->update) {
		d->min_cpus = (uint32_t)v.number;
		return 0;
	}
	d->update->has_cpus = is_set(v);
	d->update->cpus = (uint32_t)v.number;
	return 0;
}

/* A job has no total of CPUs apart from its tasks, so a larger total means more CPUs for each. */
static void apply_min_cpus(struct desc *d)
{
	Mu__JobSpec *s = d->spec;
	uint64_t tasks = mu_spec_tasks(s, s->nodes_min), each = tasks ? (d->min_cpus + tasks - 1) / tasks : 0;

	if (each > at_least_one(s->cpus_per_task) && !s->overcommit) {
		s->has_cpus_per_task = true;
		s->cpus_per_task = (uint32_t)each;
	}
}

static struct value get_pn_min_cpus(struct desc *d, const struct field *f)
{
	const Mu__JobSpec *s = d->spec;

	return s->has_mincpus ? value_number(s->mincpus)
			      : value_optional(s->has_cpus_per_task, s->cpus_per_task);
}

/* A job asks for memory in only one way. */
static int set_memory(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	Mu__JobSpec *s = d->spec;

	if (v.number >= MEM_PER_CPU)
		return mu_fail(err, MU_EINVAL, "the number is too large");
	if (is_set(v))
		s->has_mem_node_mib = s->has_mem_cpu_mib = false;
	return set_member(d, f, v, err);
}

static struct value get_pn_min_memory(struct desc *d, const struct field *f)
{
	const Mu__JobSpec *s = d->spec;

	return s->has_mem_cpu_mib ? value_number(MEM_PER_CPU + (double)s->mem_cpu_mib) : get_member(d, f);
}

static int set_pn_min_memory(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	static const struct field per_cpu = {.type = U64, .member = "mem_cpu_mib"};

	d->spec->has_mem_cpu_mib = false;
	return v.number >= MEM_PER_CPU ? set_memory(d, &per_cpu, value_number(v.number - MEM_PER_CPU), err)
				       : set_memory(d, f, v, err);
}

/* ---- flags ---- */

static struct value get_priority(struct desc *d, const struct field *f)
{
	if (d->spec->hold)
		return value_number(0);
	return d->update && d->spec->has_hold ? value_number(INFINITE) : get_member(d, f);
}

static int set_priority(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	bool hold = is_set(v) && v.number < 1, release = v.number >= INFINITE;

	d->spec->has_hold = hold || (release && d->update);
	d->spec->hold = hold;
	return set_member(d, f, hold || release ? (struct value){0} : v, err);
}

static struct value get_contiguous(struct desc *d, const struct field *f)
{
	return d->update ? get_member(d, f) : value_number(d->spec->contiguous);
}

static struct value get_shared(struct desc *d, const struct field *f)
{
	const Mu__JobSpec *s = d->spec;
	const char *kind = mu_spec_hint(s, "exclusive");

	if (s->exclusive || s->exclusive_user)
		return value_number(s->exclusive ? JOB_SHARED_NONE : JOB_SHARED_USER);
	if (kind && strcasecmp(kind, "mcs") == 0)
		return value_number(JOB_SHARED_MCS);
	return value_optional(s->has_oversubscribe, s->oversubscribe ? JOB_SHARED_OK : JOB_SHARED_NONE);
}

static int set_shared(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	Mu__JobSpec *s = d->spec;
	int kind = is_set(v) ? (int)v.number : -1;
	bool replace = d->update && is_set(v);

	s->exclusive = kind == JOB_SHARED_NONE;
	s->oversubscribe = kind == JOB_SHARED_OK;
	s->exclusive_user = kind == JOB_SHARED_USER;
	s->has_exclusive = s->exclusive || replace;
	s->has_oversubscribe = s->oversubscribe || replace;
	s->has_exclusive_user = s->exclusive_user || replace;
	mu_spec_hint_set(s, "exclusive", kind == JOB_SHARED_MCS ? "mcs" : NULL, d->arena);
	return 0;
}

static struct value get_bitflags(struct desc *d, const struct field *f)
{
	const Mu__JobSpec *s = d->spec;
	const struct {
		bool on;
		unsigned flag;
	} flags[] = {
	    {s->has_kill_on_invalid_dep, s->kill_on_invalid_dep ? FLAG_KILL_INV_DEP : FLAG_NO_KILL_INV_DEP},
	    {s->near_gpus, FLAG_GRES_ENFORCE_BIND},
	    {s->any_cpus, FLAG_GRES_DISABLE_BIND},
	    {s->spread_job, FLAG_SPREAD_JOB},
	    {s->use_min_nodes, FLAG_USE_MIN_NODES},
	    {is_set(get_num_tasks(d, f)), FLAG_NTASKS_SET},
	    {s->has_cpus_per_task, FLAG_CPUS_SET},
	    {!s->account, FLAG_DEFAULT_ACCOUNT},
	    {!s->n_partition, FLAG_DEFAULT_PARTITION},
	    {!s->qos, FLAG_DEFAULT_QOS},
	    {!s->wckey, FLAG_DEFAULT_WCKEY},
	};
	unsigned bits = 0;

	for (size_t i = 0; i < ROWS(flags); i++)
		bits |= flags[i].on ? flags[i].flag : 0;
	return value_number(bits);
}

static int set_bitflags(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	Mu__JobSpec *s = d->spec;
	uint64_t bits = (uint64_t)v.number;

	s->has_kill_on_invalid_dep = (bits & (FLAG_KILL_INV_DEP | FLAG_NO_KILL_INV_DEP)) != 0;
	s->kill_on_invalid_dep = (bits & FLAG_KILL_INV_DEP) != 0;
	s->has_near_gpus = s->near_gpus = (bits & FLAG_GRES_ENFORCE_BIND) != 0;
	s->has_any_cpus = s->any_cpus = (bits & FLAG_GRES_DISABLE_BIND) != 0;
	s->has_spread_job = s->spread_job = (bits & FLAG_SPREAD_JOB) != 0;
	s->has_use_min_nodes = s->use_min_nodes = (bits & FLAG_USE_MIN_NODES) != 0;
	return 0;
}

/* By bit of mail_type. */
static const char *const mail_words[] = {"BEGIN",      "END",		"FAIL",		 "REQUEUE",
					 "TIME_LIMIT", "TIME_LIMIT_90", "TIME_LIMIT_80", "TIME_LIMIT_50",
					 "STAGE_OUT",  "ARRAY_TASKS",	"INVALID_DEPEND"};
enum { MAIL_ALL = 1295 };

static struct value get_mail_type(struct desc *d, const struct field *f)
{
	char *rest = mu_arena_strdup(d->arena, d->spec->mail_type);
	unsigned bits = 0;

	if (!rest && d->update)
		return (struct value){0};
	for (const char *word; (word = strsep(&rest, ","));) {
		bits |= strcasecmp(word, "ALL") == 0 ? MAIL_ALL : 0;
		for (size_t i = 0; i < ROWS(mail_words); i++)
			bits |= strcasecmp(word, mail_words[i]) == 0 ? 1u << i : 0;
	}
	return value_number(bits);
}

static int set_mail_type(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	char *text = NULL;

	for (size_t i = 0; i < ROWS(mail_words); i++)
		if ((unsigned)v.number & 1u << i)
			text = mu_arena_printf(d->arena, "%s%s%s", text ? text : "", text ? "," : "",
					       mail_words[i]);
	d->spec->mail_type = !text && d->update && is_set(v) ? (char *)"NONE" : text;
	return 0;
}

/* ---- the script and the submitter ---- */

static struct mu_buf *fetch(struct desc_blob *blob, ProtobufCBinaryData hash)
{
	if (!blob->fetched)
		(void)channel_fetch_blob(hash, &blob->bytes);
	blob->fetched = true;
	return &blob->bytes;
}

static struct value get_script(struct desc *d, const struct field *f)
{
	if (!d->spec->script_hash.len)
		return (struct value){0};
	const struct mu_buf *script = fetch(&d->script, d->spec->script_hash);
	return (struct value){.type = VALUE_TEXT, .text = (char *)script->data, .len = script->len};
}

static int set_script(struct desc *d, const struct field *f, struct value v, struct mu_err *err)
{
	if (d->update || !d->spec->script_hash.len)
		return MU_ENOENT;
	if (v.len < 2 || v.len > SCRIPT_BYTES_MAX || strncmp(v.text, "#!", 2) != 0)
		return mu_fail(err, MU_EINVAL, "a script starts with #! and has at most 4 MiB");
	mu_buf_reset(&d->script.bytes);
	mu_buf_add(&d->script.bytes, v.text, v.len);
	d->script.changed = true;
	return 0;
}

/* The association is that of the request as it is now, with the script's changes. */
static struct value assoc_qos(struct desc *d, bool only_default)
{
	Mu__FilterQuestion question = MU__FILTER_QUESTION__INIT;

	question.has_default_qos = question.default_qos = only_default;
	question.user = d->job ? d->job->user : d->call->author->user;
	question.account = d->call->default_account;
	if (d->spec->account) { /* Accounts are stored in lower case. */
		question.account = mu_arena_strdup(d->arena, d->spec->account);
		for (char *c = question.account; *c; c++)
			*c = (char)tolower((unsigned char)*c);
	}
	question.partition = d->spec->n_partition == 1 ? d->spec->partition[0] : NULL;
	ProtobufCBinaryData list = channel_ask(&question, d->arena)->blob;

	return value_text(list.len ? bytes_text(d, list) : NULL);
}

enum {
	USER_ID,
	USER_NAME,
	GROUP_ID,
	DEFAULT_ACCOUNT,
	DEFAULT_QOS,
	ASSOC_QOS,
	HET_OFFSET,
	ARGC,
	SPANK_ENV_SIZE,
	CRON_JOB
};

static struct value get_context(struct desc *d, const struct field *f)
{
	const Mu__FilterCall *call = d->call;

	switch (f->detail) {
	case USER_ID:
		return value_number(d->job ? d->job->uid : call->author->uid);
	case USER_NAME:
		return value_text(d->job ? d->job->user : call->author->user);
	case GROUP_ID:
		return value_optional(!d->update, call->author->gid);
	case DEFAULT_ACCOUNT:
		return value_text(call->default_account);
	case DEFAULT_QOS:
		return assoc_qos(d, true);
	case ASSOC_QOS:
		return assoc_qos(d, false);
	case HET_OFFSET:
		return value_optional(d->update || (call->n_spec > 1 && !call->n_label), d->component);
	case SPANK_ENV_SIZE:
		return value_number((double)d->spec->n_spank_env);
	case ARGC:
		return value_number((double)d->spec->n_argv + (d->spec->command.len > 0));
	default:
		return value_boolean(d->spec->cron != NULL);
	}
}

// Versions 14 and 19 lay out these macros differently.
// clang-format off
#define MEMBER(name, kind, spec) {name, get_member, set_member, .type = (kind), .member = (spec)}
#define OWN(name, kind, function, spec) \
	{name, get_##function, set_##function, .type = (kind), .member = (spec)}
#define GRES(name, which, spec) {name, get_gres, set_gres, .member = (spec), .detail = (which)}
#define CONTEXT(name, kind, which) {name, get_context, .type = (kind), .detail = (which)}
#define UNSET(name, kind) {name, .type = (kind)}
#define ZERO(name) {name, get_constant, .type = PLAIN}
// clang-format on

#define MU_JOB_LUA(id, name, kind, member) _Static_assert(PB_JobSpec_##member, name " is a field of JobSpec");
#include "proto/value/job_outputs.def"

static const struct field plain_fields[] = {
#define MU_JOB_LUA(id, name, kind, member) MEMBER(name, kind, #member),
#include "proto/value/job_outputs.def"
};

/* The other fields, sorted by name. */
static const struct field fields[] = {
    {"acctg_freq", get_hint, set_hint, .hint = "acctg-freq"},
    {"alloc_node", get_member, .member = "submit_host"},
    CONTEXT("argc", PLAIN, ARGC),
    MEMBER("array_inx", TEXT, "array"),
    CONTEXT("assoc_qos", TEXT, ASSOC_QOS),
    OWN("begin_time", DATE, begin_time, "begin_usec"),
    OWN("bitflags", U64, bitflags, NULL),
    ZERO("boards_per_node"),
    {"contiguous", get_contiguous, set_member, .type = U16, .member = "contiguous"},
    UNSET("cpu_freq_gov", U32),
    UNSET("cpu_freq_max", U32),
    UNSET("cpu_freq_min", U32),
    {"cpus_per_task", get_cpus_per_task, set_member, .type = U16, .member = "cpus_per_task"},
    GRES("cpus_per_tres", GRES_CPUS, "cpus_per_gpu"),
    CONTEXT("cron_job", PLAIN, CRON_JOB),
    CONTEXT("default_account", TEXT, DEFAULT_ACCOUNT),
    CONTEXT("default_qos", TEXT, DEFAULT_QOS),
    UNSET("delay_boot", U32),
    OWN("end_time", DATE, end_time, NULL),
    {"extra", get_hint, set_hint, .hint = "extra"},
    GRES("gres", GRES_PER_NODE, "gres"),
    CONTEXT("group_id", U32, GROUP_ID),
    CONTEXT("het_job_offset", U32, HET_OFFSET),
    ZERO("immediate"),
    OWN("mail_type", U16, mail_type, "mail_type"),
    UNSET("max_cpus", U32),
    {"max_nodes", get_max_nodes, set_nodes, .type = U32, .member = "nodes_max"},
    GRES("mem_per_tres", GRES_MEMORY, "mem_gpu_mib"),
    OWN("min_cpus", U32, min_cpus, NULL),
    {"min_mem_per_cpu", get_member, set_memory, .type = PLAIN, .member = "mem_cpu_mib"},
    {"min_mem_per_node", get_member, set_memory, .type = PLAIN, .member = "mem_node_mib"},
    {"min_nodes", get_min_nodes, set_nodes, .type = U32, .member = "nodes_min"},
    {"network", get_hint, set_hint, .hint = "network"},
    ZERO("ntasks_per_board"),
    MEMBER("ntasks_per_gpu", U16, "ntasks_per_gpu"),
    {"num_tasks", get_num_tasks, set_member, .type = U32, .member = "ntasks"},
    OWN("oversubscribe", U16, shared, NULL),
    CONTEXT("pack_job_offset", U32, HET_OFFSET),
    OWN("partition", TEXT, partition, "partition"),
    {"pn_min_cpus", get_pn_min_cpus, set_member, .type = U16, .member = "mincpus"},
    OWN("pn_min_memory", U64, pn_min_memory, "mem_node_mib"),
    ZERO("power_flags"),
    OWN("priority", U32, priority, "priority"),
    OWN("script", TEXT, script, NULL),
    OWN("shared", U16, shared, NULL),
    ZERO("sockets_per_board"),
    CONTEXT("spank_job_env_size", PLAIN, SPANK_ENV_SIZE),
    {"std_err", get_path, set_member, .member = "std_err"},
    {"std_in", get_path, set_member, .member = "std_in", .detail = true},
    {"std_out", get_path, set_member, .member = "std_out"},
    {"submit_line", get_member, .member = "submit_line"},
    OWN("time_limit", U32, time_limit, "time_limit_sec"),
    OWN("time_min", U32, time_min, "time_min_sec"),
    {"tres_bind", get_gpu_hint, set_gpu_hint, .hint = "gpu-bind", .detail = true},
    {"tres_freq", get_gpu_hint, set_gpu_hint, .hint = "gpu-freq"},
    GRES("tres_per_job", GRES_PER_JOB, "gres_job"),
    GRES("tres_per_node", GRES_PER_NODE, "gres"),
    GRES("tres_per_socket", GRES_PER_SOCKET, NULL),
    GRES("tres_per_task", GRES_PER_TASK, "gres_task"),
    CONTEXT("user_id", U32, USER_ID),
    CONTEXT("user_name", TEXT, USER_NAME),
};

/* ---- reading and writing ---- */

static int compare_name(const void *name, const void *field)
{
	return strcmp(name, ((const struct field *)field)->name);
}

static const struct field *find_field(const char *name)
{
	const struct field *found = bsearch(name, fields, ROWS(fields), sizeof *fields, compare_name);

	for (size_t i = 0; !found && i < ROWS(plain_fields); i++)
		if (strcmp(name, plain_fields[i].name) == 0)
			found = &plain_fields[i];
	return found;
}

/* Nil if it is not set. */
static struct value current_value(struct desc *d, const struct field *f)
{
	struct value v = f->get ? f->get(d, f) : (struct value){0};

	return !is_set(v) && f->type == TEXT && f->member && is_cleared(d, f->member) ? value_text("") : v;
}

static struct value unset_value(const struct field *f)
{
	static const double marks[] = {[U16] = NO_VAL16, [U32] = NO_VAL, [U64] = NO_VAL64, [DATE] = 0};

	return f->type == TEXT || f->type == PLAIN ? (struct value){0} : value_number(marks[f->type]);
}

struct value desc_get(struct desc *d, const char *name)
{
	const struct field *f = find_field(name);

	if (!f)
		return (struct value){0};
	struct value v = current_value(d, f);
	return is_set(v) ? v : unset_value(f);
}

/* Converts V to the field's type as Lua would, and Slurm's marks for "not set" to nil. */
static int convert(struct desc *d, const struct field *f, struct value *v, struct mu_err *err)
{
	char *end = NULL;

	if (!is_set(*v))
		return 0;
	if (f->type == TEXT && v->type == VALUE_NUMBER)
		*v = value_text(mu_arena_printf(d->arena, "%.14g", v->number));
	if (f->type == TEXT) {
		if (v->type != VALUE_TEXT || strlen(v->text) != v->len)
			return mu_fail(err, MU_EINVAL, "expected a string without NUL bytes");
		v->text = mu_arena_strdup(d->arena, v->text);
		return 0;
	}
	double n = v->type == VALUE_TEXT ? strtod(v->text, &end) : v->number;
	if (v->type == VALUE_BOOLEAN || (end && (end == v->text || end[strspn(end, " \t\r\n")])))
		return mu_fail(err, MU_EINVAL, "expected a number");
	/* slurm.time_str2mins returns INFINITE and NO_VAL as -1 and -2. */
	if (f->type == U32 && n >= -2 && n <= -1)
		n += INFINITE + 1;
	if (n == NO_VAL || n >= NO_VAL64 || (f->type == U16 && n == NO_VAL16) ||
	    (f->type == DATE && n == 0)) {
		*v = (struct value){0};
		return 0;
	}
	double most = f->type == U16	? NO_VAL16
		      : f->type == U32	? INFINITE
		      : f->type == DATE ? DATE_SEC_MAX
					: NO_VAL64;
	if (!(n >= 0 && n <= most))
		return mu_fail(err, MU_EINVAL, "%.14g is not between 0 and %.0f", n, most);
	*v = value_number((double)(uint64_t)n);
	return 0;
}

static bool are_equal(struct value a, struct value b)
{
	return a.type == b.type && a.number == b.number && a.len == b.len &&
	       (!a.len || memcmp(a.text, b.text, a.len) == 0);
}

/* For the job's history. Nice values and site factors are shown without their offset. */
static char *recorded_text(struct desc *d, const struct field *f, struct value v)
{
	if (!is_set(v))
		return NULL;
	if (v.type == VALUE_TEXT)
		return mu_arena_printf(
		    d->arena, "%s%s",
		    mu_text_to_utf8(v.text, v.len < RECORDED_BYTES_MAX ? v.len : RECORDED_BYTES_MAX,
				    d->arena),
		    v.len > RECORDED_BYTES_MAX ? "..." : "");
	if (f->type == U32 && v.number == INFINITE)
		return (char *)"UNLIMITED";
	bool offset = f->member && member_of(f->member)->type == PROTOBUF_C_TYPE_SINT32;
	return mu_arena_printf(d->arena, "%.0f", v.number - (offset ? NICE_OFFSET : 0));
}

/* Keeps one change for each field, from its first value to its last. */
static void record(struct desc *d, const char *name, char *before, char *after)
{
	Mu__FilterChange change = MU__FILTER_CHANGE__INIT;
	Mu__Filtered *all = d->changes;

	for (size_t i = 0; i < all->n_change; i++) {
		if (all->change[i]->component == d->component && strcmp(all->change[i]->field, name) == 0) {
			all->change[i]->after = after;
			return;
		}
	}
	change.has_component = d->component > 0;
	change.component = d->component;
	change.field = (char *)name;
	change.before = before;
	change.after = after;
	Mu__FilterChange **list = mu_arena_alloc(d->arena, (all->n_change + 1) * sizeof(void *));
	for (size_t i = 0; i < all->n_change; i++)
		list[i] = all->change[i];
	list[all->n_change++] = mu_arena_dup(d->arena, &change, sizeof change);
	all->change = list;
}

int desc_set(struct desc *d, const char *name, struct value value, struct mu_err *err)
{
	const struct field *f = find_field(name);
	int code = f && f->set ? convert(d, f, &value, err) : MU_ENOENT;

	if (code)
		return code;
	struct value before = current_value(d, f);
	if (are_equal(before, value))
		return 0;
	char *was = f->set == set_script ? NULL : recorded_text(d, f, before);
	code = f->set(d, f, value, err);
	if (code)
		return code;
	if (f->member)
		set_cleared(d, f->member, value.type == VALUE_TEXT && !value.len);
	record(d, f->name, was, f->set == set_script ? NULL : recorded_text(d, f, current_value(d, f)));
	return 0;
}

/* ---- the environment: NAME=VALUE, each ended by a NUL byte ---- */

static bool defines(const char *entry, const char *name)
{
	size_t len = strlen(name);

	return strncmp(entry, name, len) == 0 && entry[len] == '=';
}

const char *desc_get_variable(struct desc *d, const char *name)
{
	const struct mu_buf *all = fetch(&d->environment, d->spec->env_hash);
	const char *value = NULL;

	for (const char *p = (char *)all->data; p < (char *)all->data + all->len; p += strlen(p) + 1)
		if (defines(p, name))
			value = p + strlen(name) + 1;
	return value;
}

int desc_set_variable(struct desc *d, const char *name, const char *value, struct mu_err *err)
{
	const char *before = desc_get_variable(d, name);
	struct mu_buf *all = &d->environment.bytes, changed = {0};

	if (!*name || strchr(name, '=') || !mu_pb_is_text(name) || *name == MU_PIECES_HEAD[0])
		return mu_fail(err, MU_EINVAL, "not the name of a variable");
	if (d->update || !d->spec->env_hash.len || before == value ||
	    (before && value && strcmp(before, value) == 0))
		return 0;
	mu_buf_str(&changed, "");
	for (const char *p = (char *)all->data; p < (char *)all->data + all->len; p += strlen(p) + 1)
		if (!defines(p, name) && *p != MU_PIECES_HEAD[0])
			mu_buf_add(&changed, p, strlen(p) + 1);
	if (value)
		mu_buf_printf(&changed, "%s=%s%c", name, value, 0);
	mu_buf_free(all);
	*all = changed;
	d->environment.changed = true;
	if (d->changes->n_change < CHANGES_MAX)
		record(d, mu_arena_printf(d->arena, "environment.%s", name), NULL, NULL);
	return 0;
}

void desc_finish(struct desc *d)
{
	apply_min_cpus(d);
	/* A list of tasks can cost much to read, so this is not left to the leader. Admission refuses what fails here. */
	(void)mu_depends_rewrite(&d->spec->dependency, d->arena, NULL);
}

void desc_done(struct desc *d)
{
	mu_buf_free(&d->script.bytes);
	mu_buf_free(&d->environment.bytes);
}
