/* sched/policy/dynamic_nodes.c: see dynamic_nodes.h. */
#include "sched/policy/dynamic_nodes.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/config/partition_nodes.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "sched/boot_status.h"
#include "sched/state/digest.h"
#include "sched/needs/features.h"
#include "sched/record/require_level.h"
#include "sched/state/resv.h"

enum { NAME_BYTES_MAX = 64, HOST_BYTES_MAX = 255, KEY_BYTES = 32, EVENT_BYTES_MAX = 128 * 1024 };

static bool is_manual(const struct sch_state *st)
{
	return mu_list_has(mu_conf_MusterNodeEnrollment(sch__conf(st)), "manual");
}

/* ---- creating ---- */

/* A name becomes part of paths, host lists and command lines. */
static bool is_plain_name(const char *name, size_t max)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

	return name && *name && !strchr(".-", *name) && strlen(name) <= max && !name[strspn(name, plain)];
}

static int check_names(const struct sch_state *st, const Mu__Config *added, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};

	for (size_t i = 0; i < added->n_node; i++) {
		const char *name = added->node[i]->name;

		if (!is_plain_name(name, NAME_BYTES_MAX) || mu_list_has("ALL,DEFAULT", name))
			return mu_fail(
			    err, MU_ENODENAME,
			    "Invalid node name specified: use up to %d letters, digits, '_', '.' and '-', "
			    "and neither ALL nor DEFAULT",
			    NAME_BYTES_MAX);
		if (sch__node(st, name) || mu_map_put_str(&seen, name, added->node[i]))
			return mu_fail(err, MU_EEXIST, "Node %s already exists", name);
		if (mu_conf_node_set(sch__conf(st), name))
			return mu_fail(err, MU_EEXIST, "%s is the name of a NodeSet; choose another", name);
	}
	return 0;
}

static int check_count(const struct sch_state *st, size_t added, struct mu_err *err)
{
	uint64_t max = mu_conf_MaxNodeCount(sch__conf(st));

	if (st->node_count + added <= (max < SCH_NODES_MAX ? max : SCH_NODES_MAX))
		return 0;
	return mu_fail(
	    err, MU_ELIMIT,
	    "The cluster would have %zu nodes, but MaxNodeCount is %s; raise it in slurm.conf and run "
	    "scontrol reconfigure",
	    st->node_count + added, max ? mu_conf_text(sch__conf(st), MU_KEY_MaxNodeCount) : "not set");
}

/* An agent adds its own node under the rules for enrolling: it holds the enrolled key, or may enroll the first. */
static int check_agent(const struct sch_state *st, const Mu__Event *event, const Mu__Config *added,
		       struct mu_err *err)
{
	const ProtobufCBinaryData *key = &event->nodes_changed->public_key;
	const char *name = added->node[0]->name;
	const Mu__NodeKeyRow *enrolled = sch_node_key(st, name);

	if (added->n_node != 1 || key->len != KEY_BYTES ||
	    (event->author->node && !sch__same(event->author->node, name)))
		return sch__refuse(err, MU_EPERM);
	bool has_other_key = enrolled && (enrolled->public_key.len != KEY_BYTES ||
					  memcmp(enrolled->public_key.data, key->data, KEY_BYTES) != 0);

	/* A stateless node replaces that key with its next request. */
	if (has_other_key && !sch_nodes_are_stateless(st))
		return mu_fail(
		    err, MU_EPERM,
		    "Wrong node key: another is enrolled; run on a controller: muster node remove %s", name);
	if (!enrolled && (event->author->node || is_manual(st)))
		return mu_fail(err, MU_EPERM,
			       "Not enrolled: copy node.%s.pub to a controller and run there: muster node "
			       "enroll %s node.%s.pub",
			       name, name, name);
	return 0;
}

/* scontrol create requires one of these states. */
static bool is_defined_ahead(const Mu__NodeConf *conf)
{
	return sch__same(conf->state, "FUTURE") || sch__same(conf->state, "CLOUD");
}

static int check_create(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
			struct sch_node_change *ret, struct mu_err *err)
{
	const Mu__NodesChanged *change = event->nodes_changed;
	Mu__Config folded = MU__CONFIG__INIT, *added = NULL;

	folded.node = change->create;
	folded.n_node = change->n_create;
	int rc = mu_conf_expand(&folded, SCH_NODES_MAX, arena, &added, err);

	if (rc || !added->n_node)
		return rc ? rc : sch__refuse(err, MU_ENODENAME);
	for (size_t i = 0; i < added->n_node && !change->has_public_key; i++)
		if (!is_defined_ahead(added->node[i]))
			return mu_fail(err, MU_EINVAL, "Invalid node state specified");
	rc = check_names(st, added, err);
	if (!rc && change->has_public_key)
		rc = check_agent(st, event, added, err);
	ret->create = added->node;
	ret->create_count = added->n_node;
	return rc ? rc : check_count(st, added->n_node, err);
}

int sch__dynamic_redefinition(const struct sch_state *st, const Mu__NodeEnrolled *e, struct mu_arena *arena,
			      Mu__NodeConf **ret, struct mu_err *err)
{
	const struct sch_node *n = sch__node(st, e->node);
	Mu__NodeConf *given = e->definition;
	Mu__Config folded = MU__CONFIG__INIT, *expanded = NULL;

	*ret = NULL;
	if (!given || e->remove || !sch__since(st, SCH_LEVEL_NEW_DEFINITION) || !sch_nodes_are_stateless(st))
		return 0;
	if (!n || !(n->row->flags & NODE_FLAG_DYNAMIC_NORM) || is_defined_ahead(n->row->conf))
		return 0;
	folded.node = &given;
	folded.n_node = 1;
	int rc = mu_conf_expand(&folded, SCH_NODES_MAX, arena, &expanded, err);

	if (rc)
		return rc;
	if (expanded->n_node != 1 || !sch__same(expanded->node[0]->name, e->node))
		return mu_fail(err, MU_ENODENAME, "The definition is not that of node %s", e->node);
	*ret = expanded->node[0];
	return 0;
}

/* ---- deleting ---- */

static int check_unused(const struct sch_state *st, const struct sch_node *n, struct mu_err *err)
{
	const char *name = n->row->name;

	if (!(n->row->flags & NODE_FLAG_DYNAMIC_NORM))
		return mu_fail(
		    err, MU_EINVAL,
		    "Node %s is not dynamic; remove it from slurm.conf and run scontrol reconfigure", name);
	if (n->hold_count || n->test.job)
		return mu_fail(err, MU_EBUSY,
			       "Requested nodes are busy: %s has jobs; drain it, or if it is off, set it "
			       "down and fenced",
			       name);
	for (const struct sch_resv *r = sch__resv_next(st, NULL); r; r = sch__resv_next(st, r))
		if (mu_bits_test(&r->nodes, n->rank) && !sch__resv_has_every_node(st, r))
			return mu_fail(err, MU_EBUSY, "Requested nodes are busy: %s is in reservation %s",
				       name, r->row->name);
	return 0;
}

static int check_remove(const struct sch_state *st, const char *list, struct mu_arena *arena,
			struct sch_node_change *ret, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	char **names = NULL;
	size_t count = 0;
	int rc = 0;

	if (mu_hostlist_expand(list, SCH_NODES_MAX, arena, &names, &count, NULL) || !count)
		return sch__refuse(err, MU_ENODENAME);
	ret->remove = mu_arena_alloc(arena, count * sizeof(struct sch_node *));
	for (size_t i = 0; i < count && !rc; i++) {
		struct sch_node *n = sch__node(st, names[i]);

		rc = n ? check_unused(st, n, err) : sch__refuse(err, MU_ENODENAME);
		if (!rc && !mu_map_put_str(&seen, names[i], n))
			ret->remove[ret->remove_count++] = n;
	}
	return rc;
}

void sch__dynamic_remove(struct sch_state *st, const struct sch_node_change *change)
{
	for (size_t i = 0; i < change->remove_count; i++) {
		struct sch_node *n = change->remove[i];

		sch__node_key_drop(st, n->row->name);
		mu_map_del_str(&st->node_by_name, n->row->name);
		sch__gone(st, &n->rec);
	}
}

/* ---- FUTURE nodes ---- */

static bool is_open_or_equal(uint32_t configured, uint32_t actual)
{
	return !configured || configured == actual;
}

static bool matches(const struct sch_node *n, const Mu__NodeConf *host)
{
	const Mu__NodeConf *c = n->row->conf;

	if (host->n_feature && !sch__node_has_feature(n, host->feature[0], strlen(host->feature[0])))
		return false;
	return is_open_or_equal(c->sockets * (c->boards ? c->boards : 1), host->sockets) &&
	       is_open_or_equal(c->cores_per_socket, host->cores_per_socket) &&
	       is_open_or_equal(c->threads_per_core, host->threads_per_core) && c->cpus <= host->cpus &&
	       c->real_memory_mib <= host->real_memory_mib;
}

/* A host gets the node that it has already. A node with a key is meant for the host that has that key. */
static int find_future(const struct sch_state *st, const Mu__NodeConf *host, struct sch_node **ret,
		       struct mu_err *err)
{
	if (!is_plain_name(host->hostname, HOST_BYTES_MAX))
		return mu_fail(err, MU_EINVAL, "The host's name is empty or has unusual characters");
	for (uint32_t i = 0; i < st->node_count; i++) {
		struct sch_node *n = st->node[i];

		if (sch__same(n->row->future_host, host->hostname)) {
			*ret = n;
			return 0;
		}
		if (!*ret && n->row->base_state == NODE_FUTURE && matches(n, host) &&
		    !sch_node_key(st, n->row->name))
			*ret = n;
	}
	if (*ret)
		return 0;
	return mu_fail(err, MU_ENODENAME,
		       "no free FUTURE node has Sockets=%u CoresPerSocket=%u ThreadsPerCore=%u, at most %llu "
		       "MiB%s%.64s; "
		       "define one in slurm.conf or with scontrol create",
		       host->sockets, host->cores_per_socket, host->threads_per_core,
		       (unsigned long long)host->real_memory_mib, host->n_feature ? " and the feature " : "",
		       host->n_feature ? host->feature[0] : "");
}

void sch__future_assign(struct sch_ev *ev, struct sch_node *n, const char *host)
{
	if (n->row->future_host)
		return;
	sch__replace(&n->row->future_host, host);
	n->row->flags |= NODE_FLAG_DYNAMIC_FUTURE;
	n->row->base_state = NODE_UNKNOWN;
	sch__touch(ev->st, &n->rec);
}

void sch__future_release(struct sch_state *st, struct sch_node *n)
{
	n->row->base_state = NODE_FUTURE;
	n->row->flags &= ~(uint32_t)(NODE_FLAG_DYNAMIC_FUTURE | NODE_FLAG_NO_RESPOND);
	if (!n->row->future_host)
		return;
	sch__node_key_drop(st, n->row->name);
	sch__replace(&n->row->future_host, NULL);
	/* The next host to register has not rebooted. */
	free(n->row->boot_id.data);
	n->row->boot_id = (ProtobufCBinaryData){0};
	n->row->has_boot_id = false;
}

void sch__node_key_drop(struct sch_state *st, const char *name)
{
	struct sch_key_rec *key = mu_map_del_str(&st->node_key, name);

	if (key)
		sch__gone(st, &key->rec);
}

/* ---- events ---- */

int sch__dynamic_check(const struct sch_state *st, const Mu__Event *event, struct mu_arena *arena,
		       struct sch_node_change *ret, struct mu_err *err)
{
	const Mu__NodesChanged *change = event->nodes_changed;
	const Mu__Author *author = event->author;

	*ret = (struct sch_node_change){0};
	if (!author || (author->node ? !change->has_public_key || !change->n_create : !author->operator_))
		return sch__refuse(err, MU_EUSER);
	if (sch__require_level(st, SCH_LEVEL_DYNAMIC_NODES, "A dynamic node", err))
		return MU_EINVAL;
	if ((change->n_create > 0) + (change->remove != NULL) + (change->future != NULL) != 1)
		return mu_fail(err, MU_EINVAL, "A request must create, delete or assign nodes");
	if (change->n_create)
		return check_create(st, event, arena, ret, err);
	return change->remove ? check_remove(st, change->remove, arena, ret, err)
			      : find_future(st, change->future, &ret->future, err);
}

int sch__dynamic_admit(const struct sch_state *st, const Mu__Event *event, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct sch_node_change change;
	int rc = sch__dynamic_check(st, event, &arena, &change, err);

	if (!rc && mu__nodes_changed__get_packed_size(event->nodes_changed) > EVENT_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "The request exceeds %d KiB; name fewer nodes at a time",
			       EVENT_BYTES_MAX / 1024);
	return rc;
}

static bool has_dynamic_nodes(const struct sch_state *st)
{
	for (uint32_t i = 0; i < st->node_count; i++)
		if (st->node[i]->row->flags & NODE_FLAG_DYNAMIC_NORM)
			return true;
	return false;
}

size_t sch__dynamic_keep(struct sch_ev *ev, Mu__Config *config)
{
	MU_CLEANUP(mu_map_clear) struct mu_map defined = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	const struct sch_state *st = ev->st;
	Mu__NodeConf **kept = mu_arena_alloc(ev->arena, (st->node_count + 1) * sizeof(Mu__NodeConf *));
	size_t own = config->n_node, count = 0;

	if (!has_dynamic_nodes(st))
		return own;
	for (size_t i = 0; i < own; i++)
		if (config->node[i]->name)
			mu_map_put_str(&defined, config->node[i]->name, config);
	for (uint32_t i = 0; i < st->node_count; i++) {
		const Mu__NodeRow *row = st->node[i]->row;

		if (!(row->flags & NODE_FLAG_DYNAMIC_NORM) || mu_map_get_str(&defined, row->name))
			continue;
		/* A copy, because applying the configuration frees the row's. */
		mu_buf_reset(&packed);
		mu_pb_pack(&row->conf->base, &packed);
		kept[count] = (Mu__NodeConf *)mu_pb_unpack(&mu__node_conf__descriptor,
							   mu_arena_dup(ev->arena, packed.data, packed.len),
							   packed.len, ev->arena);
		count += kept[count] != NULL;
	}
	if (count)
		mu_conf_add_nodes(config, kept, count, ev->arena);
	return own;
}
