/* log/tools/whatif/whatif_run.c: an archive into two histories, and a configuration into another: see whatif.h. */
#include "log/tools/whatif/whatif.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "log/client/progress.h"
#include "log/os/clock.h"
#include "log/shared/analysis_child.h"
#include "log/shared/setup.h"
#include "log/tools/common/limit_changes.h"
#include "log/tools/whatif/whatif_imported.h"
#include "proto/base/seed.h"
#include "proto/config/conf_fold.h"
#include "proto/schema/fields.h"
#include "proto/value/hostlist.h"
#include "proto/value/moment.h"
#include "proto/value/units.h"
#include "query/audit/history.h"

enum { NODES_MAX = 100000 };

/* ---- moments ---- */

static int64_t local_seconds(void *arg, struct tm *tm)
{
	(void)arg;
	return (int64_t)mktime(tm);
}

static void broken_down(void *arg, int64_t sec, struct tm *ret)
{
	time_t t = (time_t)sec;

	(void)arg;
	(void)localtime_r(&t, ret);
}

const struct mu_zone whatif_zone = {.local = local_seconds, .breakdown = broken_down};

int whatif_moment(struct view *v, const char *text, int64_t *ret_usec, struct mu_err *err)
{
	struct mu_hash chain, digest;
	bool known;
	int64_t pos;
	int code;

	int64_t now_usec = clock_wall_usec();
	if (strcmp(text, "now") == 0) { /* With what happened in this second. */
		*ret_usec = now_usec;
		return 0;
	}
	if (*text == '=') /* from a command on another host */
		return mu_number_parse("the time", text + 1, 0, INT64_MAX, ret_usec, err);
	if (*text != '@')
		return mu_moment_parse(text, now_usec, &whatif_zone, ret_usec, err);
	code = mu_number_parse("the position", text + 1, 1, INT64_MAX, &pos, err);
	return code ? code : view_mark(v, (uint64_t)pos, &chain, &digest, &known, ret_usec, err);
}

int64_t whatif_present(const char *dir)
{
	return !dir || analysis_is_child() ? clock_wall_usec() : 0;
}

/* ---- another configuration ---- */

static const char *file_with(const char *line, struct mu_arena *arena)
{
	return mu_arena_printf(arena, "ClusterName=x\nSlurmctldHost=x\n%s\nNodeName=x\nPartitionName=x Nodes=x\n", line);
}

static void print_warning(void *arg, const char *sentence)
{
	(void)arg;
	progress_pause();
	fprintf(stderr, "muster: warning: %s\n", sentence);
	progress_resume();
}

static bool has_options(int key)
{
	for (int i = 0; i < MU_CONF_WORDS; i++)
		if ((int)mu_conf_words[i].key == key)
			return true;
	return false;
}

/* The parser's own notes may depend on keys that the cluster has and file_with() lacks. */
static void warn_if_ignored(const char *setting, struct mu_arena *arena)
{
	static const char warning[] = "--set: accepted, but without effect";
	int key = mu_conf_find_key(mu_arena_printf(arena, "%.*s", (int)strcspn(setting, "="), setting));
	Mu__Config *parsed;

	if (key < 0 || mu_conf_parse_argument("--set", file_with(setting, arena), NULL, NULL, arena, &parsed, &(struct mu_err){0}))
		return;
	const struct mu_conf_key_row *row = &mu_conf_keys[key];

	if (row->use == CONF_KEPT || row->use == CONF_GONE)
		print_warning(NULL, mu_arena_printf(arena, "%s: %s", warning, row->name));
	if (!has_options(key))
		return;
	for (char *rest = mu_arena_strdup(arena, mu_conf_text(parsed, key)), *word; (word = strsep(&rest, ","));)
		if (*word && strcmp(word, row->fallback) != 0 && mu_conf_find_word(key, word) < 0)
			print_warning(NULL, mu_arena_printf(arena, "%s: %s=%s", warning, row->name, word));
}

/* One key as the configuration file's reader understands it: parsed beside a file without it, whatever
 * differs is what the key means. */
static int parse_key(const char *line, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	struct mu_err why = {0};
	int code = mu_conf_parse_argument("--set", file_with(line, arena), NULL, NULL, arena, ret, &why);

	return code ? mu_fail(err, code, "--set: %s", why.text) : 0;
}

static bool same_field(const ProtobufCFieldDescriptor *f, const Mu__Config *a, const Mu__Config *b)
{
	const char *x = mu_field_at(&a->base, f, 0), *y = mu_field_at(&b->base, f, 0);

	if (f->type == PROTOBUF_C_TYPE_STRING) {
		const char *s = *(char *const *)x, *t = *(char *const *)y;
		return strcmp(s ? s : "", t ? t : "") == 0;
	}
	return memcmp(x, y, mu_pb_value_size(f)) == 0;
}

static void take_field(const ProtobufCFieldDescriptor *f, const Mu__Config *from, Mu__Config *to)
{
	mu_field_set(&to->base, f, mu_field_at(&from->base, f, 0), 1);
}

static void set_key(Mu__Config *c, struct mu_arena *arena, const Mu__KeyValue *k)
{
	Mu__KeyValue **list = mu_arena_alloc(arena, (c->n_key + 1) * sizeof list[0]);
	size_t at = 0;

	if (c->n_key)
		memcpy(list, c->key, c->n_key * sizeof list[0]);
	while (at < c->n_key && strcasecmp(list[at]->key, k->key))
		at++;
	list[at] = mu_arena_dup(arena, k, sizeof *k);
	c->n_key += at == c->n_key;
	c->key = list;
}

/* The parser copies the cluster's PreemptMode into the partitions that name none: those that have what
 * the cluster had follow it. */
static void inherit_preempt_mode(Mu__Config *c, struct mu_arena *arena, const char *was)
{
	if (!was || !c->n_partition)
		return;
	c->partition = mu_arena_dup(arena, c->partition, c->n_partition * sizeof c->partition[0]);
	for (size_t i = 0; i < c->n_partition; i++) {
		const Mu__PartitionConf *p = c->partition[i];
		if (!p->preempt_mode || strcasecmp(p->preempt_mode, was))
			continue;
		c->partition[i] = mu_arena_dup(arena, p, sizeof *p);
		c->partition[i]->preempt_mode = NULL;
	}
}

static int set_one(Mu__Config *c, struct mu_arena *arena, const char *line, struct mu_err *err)
{
	static const char *const rows[] = {"NodeName",	  "PartitionName", "SlurmctldHost",
					   "ClusterName", "Include",	   "NodeSet"};
	Mu__Config *base = NULL, *old = NULL, *with = NULL;
	size_t len = strcspn(line, "=");

	if (!len || !line[len])
		return mu_fail(err, MU_EINVAL, "--set takes KEY=VALUE, not \"%s\"", line);
	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		if (strlen(rows[i]) == len && !strncasecmp(rows[i], line, len))
			return mu_fail(err, MU_EINVAL,
				       "--set cannot change %s lines; pass a modified file with --conf",
				       rows[i]);
	int code = parse_key("", arena, &base, err);
	if (!code)
		code = parse_key(line, arena, &with, err);
	if (code)
		return code;
	/* A key that is set back to its default differs only from what it was. */
	const char *key = mu_arena_printf(arena, "%.*s", (int)len, line), *was = mu_conf_stored_by_name(c, key);
	if (!was || parse_key(mu_arena_printf(arena, "%s=%s", key, was), arena, &old, &(struct mu_err){0}))
		old = base;
	for (unsigned i = 0; i < mu__config__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &mu__config__descriptor.fields[i];
		if (f->id >= 20 && f->label == PROTOBUF_C_LABEL_OPTIONAL &&
		    !(same_field(f, base, with) && same_field(f, old, with)))
			take_field(f, with, c);
	}
	for (size_t i = 0; i < with->n_key; i++)
		if (strlen(with->key[i]->key) == len && !strncasecmp(with->key[i]->key, line, len))
			set_key(c, arena, with->key[i]);
	if (strcasecmp(key, "PreemptMode") == 0)
		inherit_preempt_mode(c, arena, was);
	return 0;
}

static Mu__NodeConf *node_named(const Mu__Config *c, const char *name)
{
	for (size_t i = 0; i < c->n_node; i++)
		if (!strcmp(c->node[i]->name, name))
			return c->node[i];
	return NULL;
}

static bool has_node(const Mu__PartitionConf *p, const char *name)
{
	for (size_t i = 0; i < p->n_node; i++)
		if (!strcmp(p->node[i], name))
			return true;
	return false;
}

static void join(Mu__PartitionConf **p, struct mu_arena *arena, char **names, size_t count, const char *list)
{
	Mu__PartitionConf *own = mu_arena_dup(arena, *p, sizeof **p);

	own->node = mu_arena_alloc(arena, (own->n_node + count) * sizeof own->node[0]);
	memcpy(own->node, (*p)->node, own->n_node * sizeof own->node[0]);
	memcpy(own->node + own->n_node, names, count * sizeof names[0]);
	own->n_node += count;
	if (!own->nodes || strcasecmp(own->nodes, "ALL"))
		own->nodes = mu_arena_printf(arena, "%s,%s", own->nodes ? own->nodes : "", list);
	*p = own;
}

/* C is spelt out. */
static int add_nodes(Mu__Config *c, struct mu_arena *arena, const char *word, struct mu_err *err)
{
	const char *equals = strchr(word, '=');
	char *list = mu_arena_strdup(arena, word), **names;
	size_t count;

	if (!*word || isdigit((unsigned char)*word) || equals == word || (equals && !equals[1]) || !c->n_node)
		return mu_fail(
		    err, MU_EINVAL,
		    "--add-nodes takes LIST[=LIKE] (new node names and an existing node to copy), not \"%s\"",
		    word);
	list[strcspn(list, "=")] = 0;
	const Mu__NodeConf *like = equals ? node_named(c, equals + 1) : c->node[c->n_node - 1];
	if (!like)
		return mu_fail(err, MU_ENODENAME, "--add-nodes: there is no node %s to copy", equals + 1);
	int code = mu_hostlist_expand(list, NODES_MAX, arena, &names, &count, err);
	if (code)
		return code;
	Mu__NodeConf **nodes = mu_arena_alloc(arena, (c->n_node + count) * sizeof nodes[0]);
	memcpy(nodes, c->node, c->n_node * sizeof nodes[0]);
	for (size_t i = 0; i < count; i++) {
		if (node_named(c, names[i]))
			return mu_fail(err, MU_EINVAL, "--add-nodes: node %s already exists", names[i]);
		Mu__NodeConf *n = nodes[c->n_node + i] = mu_arena_dup(arena, like, sizeof *like);
		n->name = n->addr = n->hostname = names[i];
	}
	Mu__PartitionConf **parts = mu_arena_dup(arena, c->partition, c->n_partition * sizeof parts[0]);
	for (size_t i = 0; i < c->n_partition; i++)
		if (has_node(parts[i], like->name))
			join(&parts[i], arena, names, count, list);
	c->partition = parts;
	c->node = nodes;
	c->n_node += count;
	return 0;
}

/* Run times do not break a near tie in priority, which the smallest change can decide the other way in every replay. */
static void perturb_weights(Mu__Config *c, struct mu_arena *arena, uint64_t seed)
{
	static const char *const weights[] = {"PriorityWeightAge",     "PriorityWeightAssoc",	  "PriorityWeightFairshare",
					      "PriorityWeightJobSize", "PriorityWeightPartition", "PriorityWeightQOS"};
	enum { PARTS = 100000, SPREAD = PARTS / 100 * SCH_WHATIF_PERTURB_PERCENT };
	const uint64_t weight_max = UINT32_MAX - 2;
	struct mu_seed random;

	mu_seed_init(&random, seed);
	for (size_t i = 0; i < sizeof weights / sizeof *weights; i++) {
		uint64_t parts = PARTS - SPREAD + mu_seed_below(&random, 2 * SPREAD + 1);
		const char *stored = mu_conf_stored_by_name(c, weights[i]);
		Mu__KeyValue key = MU__KEY_VALUE__INIT;

		if (!stored)
			continue;
		uint64_t weight = (strtoull(stored, NULL, 10) * parts + PARTS / 2) / PARTS;

		key.key = (char *)weights[i];
		key.value = mu_arena_printf(arena, "%llu", (unsigned long long)(weight < weight_max ? weight : weight_max));
		set_key(c, arena, &key);
	}
}

static int alter(void *arg, const Mu__Config *was, struct mu_arena *arena, Mu__Config **ret,
		 struct mu_err *err)
{
	struct whatif_run *r = arg;
	Mu__Config *c = NULL;

	if (r->conf && r->conf_given) {
		*ret = NULL; /* The file stands for all that were set. */
		return 0;
	}
	r->conf_given = true;
	int code = mu_conf_expand(r->conf ? r->conf : was, NODES_MAX, arena, &c, err);
	if (code)
		return code;
	c = mu_arena_dup(arena, c, sizeof *c);
	for (size_t i = 0; i < r->rules.set_count && !code; i++)
		if (!limit_change_is(r->rules.set[i]))
			code = set_one(c, arena, r->rules.set[i], err);
	for (size_t i = 0; i < r->rules.add_count && !code; i++)
		code = add_nodes(c, arena, r->rules.add[i], err);
	if (!code && r->rules.seed)
		perturb_weights(c, arena, r->rules.seed);
	if (!code)
		*ret = mu_conf_fold(c, arena);
	return code;
}

/* ---- entries ---- */

static int show(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	struct whatif_run *r = arg;
	struct sch_at at = {.pos = pos, .time_usec = time_usec};
	int code = 0;

	for (; at.n < count && !code; at.n++) {
		struct mu_view e = event[at.n];
		struct sch_verdict verdict = {0};
		code = sch_whatif_learn(r->w, r->ahead, &at, e.data, e.len, NULL);
		if (!code)
			code = sch_evolve(r->ahead, &at, e.data, e.len, &verdict, &r->changes, &r->why);
		if (!code)
			code = sch_whatif_learn(r->w, r->ahead, &at, e.data, e.len, &verdict);
	}
	if (!code)
		sch_entry_done(r->ahead, pos, time_usec, &r->changes);
	sch_changes_reset(&r->changes);
	return code;
}

static int show_next(void *arg, uint64_t *ret_pos, int64_t *ret_usec, struct mu_err *err)
{
	struct whatif_run *r = arg;
	uint64_t pos = sch_pos(r->ahead) + 1;

	*ret_pos = 0;
	if (pos > view_pos(r->view))
		return 0;
	int code = entry_cache_read(&r->entries, r->view, pos, true, show, r, err);
	if (code && r->why.code)
		*err = r->why;
	if (!code) {
		*ret_pos = pos;
		*ret_usec = sch_now_usec(r->ahead);
	}
	return code;
}

enum { ENOUGH = 1 };

static int tell(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	struct whatif_run *r = arg;
	int code = sch_whatif_entry(r->w, pos, time_usec, event, count, &r->why);

	if (time_usec <= r->to_usec) {
		r->to = pos;
		whatif_progress(r, pos - r->from, r->last_of_period - r->from);
	}
	return code ? code : sch_whatif_over(r->w) ? ENOUGH : 0;
}

static int state_before(struct view *v, uint64_t pos, struct sch_state **ret, struct mu_err *err)
{
	if (pos > 1)
		return view_state_at(v, pos - 1, ret, err);
	*ret = sch_state_new();
	return 0;
}

static int bounds(struct view *v, struct whatif_run *r, struct mu_err *err)
{
	uint64_t first = view_archive_first(v), before = 0;
	int code = view_pos_at(v, r->from_usec - 1, &before, err);

	if (!code)
		code = view_pos_at(v, r->to_usec, &r->last_of_period, err);
	if (code)
		return code;
	r->from = before + 1 > first ? before + 1 : first;
	if (!first || r->from > view_pos(v))
		return mu_fail(err, MU_ENOENT, "nothing is recorded after the start of the period");
	return 0;
}

/* What was folded is what was recorded. */
static int check(const struct whatif_run *r, struct mu_err *err)
{
	const struct sch_state *st = sch_whatif_real(r->w);
	struct mu_hash chain, digest, mine;
	bool known = false;
	int64_t usec;
	int code = view_mark(r->view, sch_pos(st), &chain, &digest, &known, &usec, err);

	sch_digest(st, &mine);
	if (!code && known && memcmp(&digest, &mine, sizeof mine) != 0)
		code = mu_fail(err, MU_ECORRUPT,
			       "Replaying the log up to position %llu does not produce the recorded cluster "
			       "state: run muster log verify",
			       (unsigned long long)sch_pos(st));
	return code;
}

static int begin(struct whatif_run *r, struct mu_err *err)
{
	struct sch_state *real = NULL, *other = NULL;
	int code = state_before(r->view, r->from, &r->ahead, err);

	if (!code)
		code = state_before(r->view, r->from, &real, err);
	if (!code)
		code = state_before(r->view, r->from, &other, err);
	if (code) {
		sch_state_free(real);
		sch_state_free(other);
		return code;
	}
	sch_digest_on_demand(r->ahead);
	sch_digest_on_demand(real);
	sch_digest_on_demand(other);
	r->look = (struct sch_whatif_ahead){.arg = r, .next = show_next};
	sch_whatif_look_ahead(r->w, &r->look);
	return sch_whatif_begin(r->w, real, other, r->from > 1 ? sch_now_usec(real) : r->from_usec, err);
}

static int read_settings(struct whatif_run *r, struct mu_err *err)
{
	static const char policy[] = "MusterSchedulerPolicy=";
	struct sch_whatif_change *change = &r->change;
	int code = 0;

	change->limit = mu_arena_alloc(&r->arena, (r->rules.set_count + 1) * sizeof *change->limit);
	change->sets_policy = r->rules.conf != NULL;
	for (size_t i = 0; i < r->rules.set_count && !code; i++) {
		const char *word = r->rules.set[i];

		change->sets_policy = change->sets_policy || strncasecmp(word, policy, strlen(policy)) == 0;
		if (limit_change_is(word)) {
			code = limit_change_parse(word, &r->arena, &change->limit[change->limit_count++], err);
		} else {
			change->alter = alter;
			if (!r->rules.seed)
				warn_if_ignored(word, &r->arena);
		}
	}
	return code;
}

static int read_conf(struct whatif_run *r, struct mu_err *err)
{
	Mu__Config *conf = NULL;

	r->conf = r->rules.parsed_conf;
	if (r->conf || !r->rules.conf)
		return 0;
	int code = analysis_is_child() ? analysis_child_config(&r->arena, &conf, err)
				       : ctl_load_conf_with_notes(r->rules.conf, print_warning, &r->arena, &conf, err);

	r->conf = conf;
	return code;
}

int whatif_tell(struct view *v, const struct whatif_rules *rules, int64_t from_usec, int64_t to_usec,
		struct whatif_run *ret, struct mu_err *err)
{
	*ret = (struct whatif_run){.rules = *rules, .view = v, .from_usec = from_usec, .to_usec = to_usec,
				   .asked_from_usec = from_usec, .asked_to_usec = to_usec};
	ret->change = (struct sch_whatif_change){
	    .alter = rules->add_count || rules->conf || rules->seed ? alter : NULL,
	    .arg = ret,
	    .drop = rules->drop,
	    .drop_count = rules->drop_count,
	    .skip_pos = rules->skip_pos,
	    .skip_n = rules->skip_n,
	    .alive = rules->alive,
	    .checkpoint_sec = rules->checkpoint_sec,
	    .seed = rules->seed};
	if (read_settings(ret, err))
		return err->code;
	ret->w = sch_whatif_new(&ret->change, from_usec, to_usec);
	int code = read_conf(ret, err);
	if (!code && rules->with_imported)
		code = whatif_imported(ret, err);
	if (ret->imported.is_set)
		return code ? code : limit_changes_check(&ret->change, err);
	if (ret->slurm_queue_usec) /* The copying of the queue is no history. */
		ret->from_usec = ret->slurm_queue_usec;
	if (!code)
		code = bounds(v, ret, err);
	if (!code)
		code = begin(ret, err);
	if (code)
		return code;
	for (uint64_t pos = ret->from, last = view_pos(v); pos <= last && !code; pos++)
		code = entry_cache_read(&ret->entries, v, pos, false, tell, ret, err);
	if (code && code != ENOUGH && ret->why.code)
		*err = ret->why;
	if (!code || code == ENOUGH) {
		int bad = check(ret, err);
		code = bad ? bad : code;
	}
	if (!code)
		code = sch_whatif_idle(ret->w, rules->present_usec, err);
	if (code && code != ENOUGH)
		return code;
	sch_whatif_stop(ret->w);
	return limit_changes_check(&ret->change, err);
}

void whatif_done(struct whatif_run *r)
{
	r->w = sch_whatif_free(r->w);
	r->ahead = sch_state_free(r->ahead);
	sch_changes_free(&r->changes);
	entry_cache_done(&r->entries);
	mu_arena_free(&r->arena);
}
