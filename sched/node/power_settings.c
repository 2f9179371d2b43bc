/* sched/node/power_settings.c: see power_settings.h. */
#include "sched/node/power_settings.h"

#include <stdlib.h>
#include <strings.h>

#include "proto/config/conf.h"
#include "proto/config/line_keys.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "sched/node/node_set.h"
#include "sched/state/digest.h"
#include "sched/state/power_index.h"

#define UNSET INT64_C(-1)

struct sch_power_partition {
	const struct sch_part *part;
	int64_t sec[SCH_POWER_TIMES];
};

static const enum mu_conf_key times[] = {MU_KEY_SuspendTime, MU_KEY_SuspendTimeout, MU_KEY_ResumeTimeout};
static const enum mu_partition_extra partition_times[] = {
    MU_PARTITION_EXTRA_SuspendTime, MU_PARTITION_EXTRA_SuspendTimeout, MU_PARTITION_EXTRA_ResumeTimeout};

enum exclusion { EXC_NODES, EXC_PARTS, EXC_STATES, EXCLUSIONS };
static const enum mu_conf_key exclusion_keys[] = {MU_KEY_SuspendExcNodes, MU_KEY_SuspendExcParts,
						  MU_KEY_SuspendExcStates};

/* ---- times ---- */

static int64_t parse_seconds(const char *text)
{
	if (!text || !*text)
		return UNSET;
	int64_t sec = *text >= '0' && *text <= '9' ? strtoll(text, NULL, 10) : SCH_POWER_NEVER;
	return sec > UINT32_MAX ? SCH_POWER_NEVER : sec;
}

int64_t sch__power_time_sec(const struct sch_power_settings *s, const struct sch_node *n,
			    enum sch_power_time which)
{
	int64_t sec = UNSET;

	for (uint32_t i = 0; i < s->part_count; i++)
		if (s->part[i].sec[which] > sec && mu_bits_test(&s->part[i].part->nodes, n->rank))
			sec = s->part[i].sec[which];
	return sec == UNSET ? s->cluster_sec[which] : sec;
}

bool sch__power_down_on_idle(const struct sch_part *p)
{
	return mu_partition_PowerDownOnIdle(p->row->conf);
}

/* ---- exclusions: each function returns the first word that it does not know, or NULL ---- */

/* Cuts *REST at SEPARATOR and returns what was before it. Returns NULL once nothing is left. */
static char *next_field(char **rest, char separator)
{
	char *field = *rest, *end = field ? strchr(field, separator) : NULL;

	if (end)
		*end++ = 0;
	*rest = end;
	return field;
}

static void add_idle_nodes(const struct sch_state *st, const struct mu_bits *among, uint64_t count,
			   struct mu_bits *nodes)
{
	for (uint32_t r = mu_bits_next(among, 0); r != UINT32_MAX && count; r = mu_bits_next(among, r + 1)) {
		const struct sch_node *n = st->by_rank[r];

		if (n->usable && !n->hold_count && !(n->row->flags & MU_NODE_OFF)) {
			mu_bits_set(nodes, r);
			count--;
		}
	}
}

/* slurm.conf(5): in "a[1-4],b[1-4]:2,c1" the count applies to everything since the previous count. */
static const char *add_excluded_nodes(const struct sch_state *st, const char *text, struct mu_arena *arena,
				      struct mu_bits *nodes)
{
	const char *unknown = NULL;

	for (char *rest = mu_arena_strdup(arena, text); rest && *rest;) {
		struct mu_bits group = {0};
		const char *bad = sch__node_set_add_list(st, next_field(&rest, ':'), arena, &group);
		const char *count = next_field(&rest, ',');

		if (!count)
			mu_bits_or(nodes, &group);
		else if (!*count || count[strspn(count, "0123456789")])
			bad = mu_arena_printf(arena, ":%s", count);
		else
			add_idle_nodes(st, &group, strtoull(count, NULL, 10), nodes);
		unknown = unknown ? unknown : bad;
		mu_bits_free(&group);
	}
	return unknown;
}

static const char *add_excluded_partitions(const struct sch_state *st, const char *text,
					   struct mu_arena *arena, struct mu_bits *nodes)
{
	const char *unknown = NULL;

	for (char *rest = mu_arena_strdup(arena, text), *name; (name = next_field(&rest, ','));) {
		const struct sch_part *p = sch__part(st, name);

		if (p)
			mu_bits_or(nodes, &p->nodes);
		else if (*name && !unknown)
			unknown = name;
	}
	return unknown;
}

static const char *add_excluded_states(struct sch_power_settings *s, const char *text, struct mu_arena *arena)
{
	const char *unknown = NULL;

	for (char *rest = mu_arena_strdup(arena, text), *word; (word = next_field(&rest, ','));) {
#define MU_NODE_FLAG(name, bit, suffix, flag_word) \
	if (strcasecmp(word, flag_word) == 0)      \
		s->excluded_flags |= NODE_FLAG_##name;
#include "proto/value/states.def"
#undef MU_NODE_FLAG
		s->excludes_down |= strcasecmp(word, "DOWN") == 0;
		if (*word && !unknown && !mu_list_has(MU_SUSPEND_EXC_STATES, word))
			unknown = word;
	}
	return unknown;
}

/* PLANNED is not stored with the node. */
static void add_planned_nodes(struct sch_power_settings *s, struct mu_arena *arena)
{
	uint64_t id = 0;

	for (const struct sch_job *j; (j = mu_map_next_u64(&s->st->plans, id, &id)); id++)
		if (sch__rare(j)->plan_nodes)
			(void)sch__node_set_add_list(s->st, sch__rare(j)->plan_nodes->text, arena,
						     &s->excluded);
}

static const char *add_exclusion(struct sch_power_settings *s, enum exclusion which, const char *text,
				 struct mu_arena *arena)
{
	if (which == EXC_NODES)
		return add_excluded_nodes(s->st, text, arena, &s->excluded);
	if (which == EXC_PARTS)
		return add_excluded_partitions(s->st, text, arena, &s->excluded);
	return add_excluded_states(s, text, arena);
}

void sch__power_settings_init(struct sch_power_settings *s, const struct sch_state *st,
			      struct mu_arena *arena)
{
	const Mu__Config *config = sch__conf(st);

	*s = (struct sch_power_settings){.st = st};
	for (int t = 0; t < SCH_POWER_TIMES; t++) {
		const char *text = mu_conf_text(config, times[t]);

		s->cluster_sec[t] = parse_seconds(*text ? text : mu_conf_text(NULL, times[t]));
	}
	s->part = mu_arena_alloc(arena, (st->part_count + 1) * sizeof *s->part);
	for (uint32_t i = 0; i < st->part_count; i++) {
		struct sch_power_partition *p = &s->part[s->part_count];
		bool any = false;

		p->part = st->part[i];
		for (int t = 0; t < SCH_POWER_TIMES; t++) {
			p->sec[t] = parse_seconds(mu_partition_extra(p->part->row->conf, partition_times[t]));
			any |= p->sec[t] != UNSET;
		}
		s->part_count += any;
	}
	for (enum exclusion e = 0; e < EXCLUSIONS; e++)
		(void)add_exclusion(s, e, mu_conf_text(config, exclusion_keys[e]), arena);
	if (s->excluded_flags & NODE_FLAG_PLANNED)
		add_planned_nodes(s, arena);
}

void sch__power_settings_done(struct sch_power_settings *s)
{
	mu_bits_free(&s->excluded);
}

/* ---- changes ---- */

static Mu__KeyValue *find_key(const Mu__Config *config, const char *key)
{
	for (size_t i = 0; i < config->n_key; i++)
		if (sch__same(config->key[i]->key, key))
			return config->key[i];
	return NULL;
}

void sch__power_keep_exclusions(const struct sch_state *st, Mu__Config *config)
{
	if (!sch__since(st, SCH_LEVEL_POWER) || !mu_conf_ReconfigFlags_KeepPowerSaveSettings(config))
		return;
	for (enum exclusion e = 0; e < EXCLUSIONS; e++) {
		Mu__KeyValue *old = find_key(sch__conf(st), mu_conf_keys[exclusion_keys[e]].name);
		Mu__KeyValue *next = find_key(config, mu_conf_keys[exclusion_keys[e]].name);

		if (old && next)
			next->value = old->value;
	}
}

/* The list NOW with the names of U added or removed. */
static int edit_list(struct sch_ev *ev, const Mu__PowerExclusions *u, const char *now, bool fold,
		     const char **ret)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	char **had = NULL, **given = NULL;
	size_t had_count = 0, given_count = 0, count = 0;

	if (strchr(now, ':') || strchr(u->value, ':'))
		return mu_fail(&ev->err, MU_EINVAL,
			       "%s has a node count, so set it as a whole with %s=", u->key, u->key);
	if (mu_hostlist_expand(now, SCH_NODES_MAX, ev->arena, &had, &had_count, &ev->err) ||
	    mu_hostlist_expand(u->value, SCH_NODES_MAX, ev->arena, &given, &given_count, &ev->err))
		return MU_EINVAL;
	const char **list = mu_arena_alloc(ev->arena, (had_count + given_count + 1) * sizeof *list);
	for (size_t i = 0; u->remove && i < given_count; i++)
		mu_map_put_str(&seen, given[i], ev);
	for (size_t i = 0; i < had_count + given_count; i++) {
		const char *name = i < had_count ? had[i] : given[i - had_count];

		if (!mu_map_put_str(&seen, name, ev))
			list[count++] = name;
	}
	if (fold)
		mu_hostlist_fold_sorted(list, count, &text);
	for (size_t i = 0; !fold && i < count; i++)
		mu_buf_printf(&text, "%s%s", i ? "," : "", list[i]);
	*ret = mu_arena_strdup(ev->arena, text.len ? (const char *)text.data : "");
	return 0;
}

static int check_exclusion(struct sch_ev *ev, enum exclusion which, const char *text)
{
	static const int codes[] = {MU_ENODENAME, MU_EPARTITION, MU_EINVAL};
	struct sch_power_settings trial = {.st = ev->st};
	const char *unknown = add_exclusion(&trial, which, text, ev->arena);

	sch__power_settings_done(&trial);
	if (unknown && which == EXC_STATES)
		return mu_fail(&ev->err, MU_EINVAL, "Invalid node state %.40s; use " MU_SUSPEND_EXC_STATES,
			       unknown);
	return unknown ? mu_fail(&ev->err, codes[which], "%s: %.80s", mu_strerror(codes[which]), unknown) : 0;
}

int sch__power_update_exclusions(struct sch_ev *ev)
{
	const Mu__PowerExclusions *u = ev->event->power_exclusions;
	struct sch_state *st = ev->st;
	enum exclusion which = 0;
	const char *value = u->value;

	if (!ev->author->operator_)
		return sch__refuse(&ev->err, MU_EPERM);
	while (which < EXCLUSIONS && !sch__same(u->key, mu_conf_keys[exclusion_keys[which]].name))
		which++;
	Mu__KeyValue *pair = which < EXCLUSIONS && value ? find_key(sch__conf(st), u->key) : NULL;
	if (!pair)
		return mu_fail(&ev->err, MU_EINVAL,
			       "The configuration has no such list; run scontrol reconfigure");
	int rc = u->remove ? 0 : check_exclusion(ev, which, value);
	if (!rc && (u->add || u->remove))
		rc = edit_list(ev, u, mu_conf_text(sch__conf(st), exclusion_keys[which]), which == EXC_NODES,
			       &value);
	if (rc)
		return rc;
	sch__replace(&pair->value, *value ? value : "(null)");
	sch__touch(st, &st->config.rec);
	sch__power_review_soon(st);
	return 0;
}
