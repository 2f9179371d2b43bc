/* sched/apply/node_labels.c: see node_labels.h. */
#include "sched/apply/node_labels.h"

#include "proto/config/conf_fold.h"
#include "proto/schema/pb.h"
#include "sched/state/cluster.h"
#include "sched/state/digest.h"
#include "sched/state/work.h"

static bool same_words(char *const *a, size_t a_count, char *const *b, size_t b_count)
{
	if (a_count != b_count)
		return false;
	for (size_t i = 0; i < a_count; i++)
		if (strcmp(a[i], b[i]) != 0)
			return false;
	return true;
}

bool sch__same_labels(const Mu__NodeConf *a, const Mu__NodeConf *b)
{
	bool same_weight = a->has_weight == b->has_weight && (!a->has_weight || a->weight == b->weight);

	return same_weight && same_words(a->feature, a->n_feature, b->feature, b->n_feature) &&
	       same_words(a->inactive_feature, a->n_inactive_feature, b->inactive_feature,
			  b->n_inactive_feature);
}

/* The result borrows from both. */
static Mu__NodeConf with_labels_of(const Mu__NodeConf *conf, const Mu__NodeConf *labels)
{
	Mu__NodeConf result = *conf;

	result.has_weight = labels->has_weight;
	result.weight = labels->weight;
	result.feature = labels->feature;
	result.n_feature = labels->n_feature;
	result.inactive_feature = labels->inactive_feature;
	result.n_inactive_feature = labels->n_inactive_feature;
	return result;
}

bool sch__same_but_labels(const Mu__NodeConf *a, const Mu__NodeConf *b, struct mu_buf *scratch)
{
	static const Mu__NodeConf none = MU__NODE_CONF__INIT;
	Mu__NodeConf bare_a = with_labels_of(a, &none), bare_b = with_labels_of(b, &none);

	mu_buf_reset(scratch);
	mu_pb_pack(&bare_a.base, scratch);
	size_t len = scratch->len;

	mu_pb_pack(&bare_b.base, scratch);
	return scratch->len == 2 * len && memcmp(scratch->data, scratch->data + len, len) == 0;
}

void sch__labels_defer(struct sch_ev *ev)
{
	Mu__WorkRow row = sch__work_of_cluster(MU__WORK_KIND__WORK_NODE_UPDATE);
	Mu__ConfigSet empty = MU__CONFIG_SET__INIT;
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_CONFIG_SET;
	event.config_set = &empty;
	SCH_SET(&row, left, ev->st->node_count);
	sch__work_keep_event(ev, &event, &row);
	sch__work_add(ev->st, &row);
}

static void set_labels(struct sch_state *st, struct sch_node *n, const Mu__NodeConf *labels)
{
	Mu__NodeConf *old = n->row->conf, conf = with_labels_of(old, labels);

	sch__node_unclass(st, n);
	n->row->conf = sch__copy_message(&conf.base);
	mu__node_conf__free_unpacked(old, NULL);
	sch__touch(st, &n->rec);
	sch__work_spend(st, SCH_COST_CHANGE);
}

bool sch__labels_slice(struct sch_ev *ev, Mu__WorkRow *row)
{
	struct sch_state *st = ev->st;
	Mu__Config *config = NULL;

	if (!sch__work_left(st))
		return false;
	if (mu_conf_expand(sch__conf(st), SCH_NODES_MAX, ev->arena, &config, NULL))
		return true;
	while (row->after < config->n_node && sch__work_left(st)) {
		const Mu__NodeConf *labels = config->node[row->after];
		struct sch_node *n = sch__node_near(st, labels->name, row->after);

		if (n && n->row->conf && !sch__same_labels(n->row->conf, labels))
			set_labels(st, n, labels);
		sch__work_spend(st, SCH_COST_VISIT);
		SCH_SET(row, after, row->after + 1);
	}
	sch__rank_all(st);
	sch__pass_restart(st);
	if (row->after >= config->n_node)
		return true;
	SCH_SET(row, left, (uint32_t)config->n_node - row->after);
	return false;
}
