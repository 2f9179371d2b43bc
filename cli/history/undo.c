/* cli/history/undo.c: muster undo: events that make up for one that was a mistake. What an event set is set back to what held before
 * it, where it still is as the event left it; nothing is taken out of the log. What cannot be made up for is said by name. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/words.h"
#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/format/model.h"
#include "cli/history/event_stream.h"
#include "cli/history/event_text.h"
#include "cli/history/events.h"
#include "cli/history/undo.h"
#include "cli/history/undo_cancel.h"
#include "cli/history/undo_command.h"
#include "cli/history/undo_depend.h"
#include "cli/history/undo_jobs.h"
#include "cli/history/undo_reservation.h"
#include "log/client/progress.h"
#include "proto/base/bits.h"
#include "proto/config/cpu_bind.h"
#include "proto/config/node_features.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/states.h"
#include "proto/value/units.h"
#include "proto/schema/wire.pb-c.h"

static int say(struct cli *c, const struct mu_err *err)
{
	cli_error(c, "undo: %s", err->text);
	return 1;
}

/* ---- what held ---- */

/* The row whose text fields KEYS (NULL-terminated) are as in LIKE, which may be of another type. */
static void *row_like(void **rows, size_t count, const ProtobufCMessageDescriptor *type, const ProtobufCMessage *like, const char *const *keys)
{
	for (size_t i = 0; i < count; i++) {
		bool equal = true;
		for (const char *const *k = keys; *k && equal; k++)
			equal = undo_same(
			    undo_text_of(rows[i], protobuf_c_message_descriptor_get_field_by_name(type, *k)),
			    undo_text_of(
				like, mu_field_named(like, *k)));
		if (equal)
			return rows[i];
	}
	return NULL;
}

/* ---- nodes ---- */

static const char *flag_word(uint32_t flags)
{
	return flags & NODE_FLAG_DRAIN ? "DRAIN" : "FAIL";
}

static bool is_out(const Mu__NodeRow *n)
{
	return n->flags & (NODE_FLAG_DRAIN | NODE_FLAG_FAIL);
}

/* The state that takes FLAG away again, or NULL. DRAIN and FAIL replace each other, and UNDRAIN ends both. */
static const char *state_without_flag(struct undo *u, uint32_t flag, const Mu__NodeRow *was, const Mu__NodeRow *is)
{
	if (was->flags & flag)
		return NULL;
	if (is->flags & flag)
		return is_out(was) ? flag_word(was->flags) : "UNDRAIN";
	if (!is_out(is))
		UNDO_CANNOT(u, "node %s is in service again", is->name);
	return NULL;
}

static const char *state_before_down(struct undo *u, const Mu__NodeRow *was, const Mu__NodeRow *is)
{
	if (was->base_state == NODE_DOWN)
		return NULL;
	if (was->n_job)
		UNDO_CANNOT(u, "the %zu jobs that were running on node %s were terminated", was->n_job, is->name);
	if (is->base_state != NODE_DOWN)
		UNDO_CANNOT(u, "node %s is in service again", is->name);
	else if (is_out(is))
		UNDO_CANNOT(u, "node %s stays DOWN: resuming it would also end its %s and let jobs start on it",
			    is->name, flag_word(is->flags));
	else
		return "RESUME";
	return NULL;
}

static void take_reason(const Mu__NodeRow *was, Mu__NodeUpdate *back)
{
	back->reason = was->reason ? was->reason : (char *)"undone";
	back->has_reason_uid = was->reason && was->reason_user;
	back->reason_uid = was->reason_uid;
	back->reason_user = was->reason_user;
}

static void add_node_step(struct undo *u, const Mu__NodeRow *is, Mu__NodeUpdate *back, const char *text)
{
	back->node = mu_arena_dup(&u->c->arena, &is->name, sizeof is->name);
	back->n_node = 1;
	undo_step_event(u, MU__EVENT__KIND_NODE_UPDATE, mu_arena_printf(&u->c->arena, "node %s: %s", is->name, text))
	    ->node_update = back;
}

/* Takes a resumed node out of service again. One that was both down and drained needs two steps. */
static void take_out_again(struct undo *u, const Mu__NodeRow *was, const Mu__NodeRow *is)
{
	const char *states[2];
	size_t count = 0;

	if (was->base_state == NODE_DOWN && is->base_state != NODE_DOWN) {
		if (is->n_job)
			UNDO_CANNOT(u, "node %s was DOWN, but setting it DOWN again would terminate running jobs",
				    is->name);
		else
			states[count++] = "DOWN";
	} else if (is_out(was) && is_out(is)) {
		UNDO_CANNOT(u, "node %s is %s again", is->name, flag_word(is->flags));
	}
	/* This comes last, because DOWN makes the caller the author of the reason. */
	if (is_out(was) && !is_out(is))
		states[count++] = flag_word(was->flags);
	for (size_t i = 0; i < count; i++) {
		Mu__NodeUpdate *back = UNDO_NEW(u, Mu__NodeUpdate, MU__NODE_UPDATE__INIT);

		back->state = (char *)states[i];
		take_reason(was, back);
		add_node_step(u, is, back, mu_arena_printf(&u->c->arena, "%s, Reason=%s", states[i], back->reason));
	}
}

static void node_state(struct undo *u, const Mu__NodeUpdate *did, const Mu__NodeRow *was, const Mu__NodeRow *is, Mu__NodeUpdate *back, struct mu_buf *text)
{
	if (!did->state || !*did->state)
		return;
	if (strstr(did->state, "POWER") || strstr(did->state, "REBOOT"))
		UNDO_CANNOT(u, "the power state of node %s is changed with scontrol power, reboot and cancel_reboot", is->name);
	else if (did->fenced)
		UNDO_CANNOT(u, "node %s was declared fenced: its resources were released", is->name);
	else if (!strcasecmp(did->state, "DRAIN"))
		back->state = (char *)state_without_flag(u, NODE_FLAG_DRAIN, was, is);
	else if (!strcasecmp(did->state, "FAIL"))
		back->state = (char *)state_without_flag(u, NODE_FLAG_FAIL, was, is);
	else if (!strcasecmp(did->state, "DOWN"))
		back->state = (char *)state_before_down(u, was, is);
	else if (!strcasecmp(did->state, "FUTURE") || !strcasecmp(did->state, "NO_RESP"))
		UNDO_CANNOT(u, "node %s was set to %s: change its state with scontrol update", is->name, did->state);
	else
		take_out_again(u, was, is);
	if (back->state)
		undo_list(text, back->state);
}

static void node_reason(struct undo *u, const Mu__NodeUpdate *did, const Mu__NodeRow *was, const Mu__NodeRow *is,
			Mu__NodeUpdate *back, struct mu_buf *text)
{
	if (!did->reason || !is->reason || undo_same(was->reason, is->reason))
		return;
	bool changed_since = !undo_same(did->reason, is->reason);

	if (changed_since && !back->state)
		return;
	if (changed_since)
		undo_warn(u, mu_arena_printf(&u->c->arena, "this overwrites a later change of node %s (Reason: \"%s\" -> \"%s\")",
					     is->name, did->reason, is->reason));
	if (was->reason) {
		take_reason(was, back);
		undo_list(text, mu_arena_printf(&u->c->arena, "Reason: %s -> %s", is->reason, was->reason));
	} else if (!back->state) {
		UNDO_CANNOT(u, "the reason of node %s is cleared only by scontrol update NodeName=%s State=RESUME", is->name, is->name);
	}
}

static const char *words_of(struct undo *u, char *const *word, size_t count)
{
	struct mu_buf text = {0};

	for (size_t i = 0; i < count; i++)
		mu_buf_printf(&text, "%s%s", i ? "," : "", word[i]);
	return undo_taken(u, &text);
}

static bool same_words(char *const *a, size_t n_a, char *const *b, size_t n_b)
{
	bool equal = n_a == n_b;

	for (size_t i = 0; equal && i < n_a; i++)
		equal = undo_same(a[i], b[i]);
	return equal;
}

/* A node whose GPUs are not ready is shown as drained, but no operator has drained it. */
static const Mu__NodeRow *without_gpu_hold(struct undo *u, const Mu__NodeRow *n)
{
	if (!n->gpu_hold_bytes || !n->reason)
		return n;
	Mu__NodeRow *copy = mu_arena_dup(&u->c->arena, n, sizeof *n);

	copy->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	copy->reason = n->gpu_hold_bytes < strlen(n->reason) ? n->reason + n->gpu_hold_bytes : NULL;
	return copy;
}

static void one_node(struct undo *u, const Mu__NodeUpdate *did, const Mu__NodeRow *was, const Mu__NodeRow *is)
{
	Mu__NodeUpdate *back = mu_arena_alloc(&u->c->arena, sizeof *back);
	struct mu_buf text = {0};

	mu__node_update__init(back);
	node_state(u, did, was, is, back, &text);
	node_reason(u, did, was, is, back, &text);
	if (did->n_addr || did->n_hostname || did->set_gres)
		UNDO_CANNOT(u, "NodeAddr, NodeHostname and Gres of node %s are not restored: scontrol --at @%" PRIu64
			       " show node %s has the old values", is->name, u->pos - 1, is->name);
	if (did->has_manager)
		UNDO_CANNOT(u, "ManagedBy of node %s is not restored: it must agree with the daemon that runs there", is->name);
	if (did->n_instance_ids || did->n_instance_types)
		UNDO_CANNOT(u, "InstanceId and InstanceType of node %s are not restored from a list: scontrol --at @%" PRIu64
			       " show node %s has the old values", is->name, u->pos - 1, is->name);
	if (did->has_weight && is->conf && was->conf && is->conf->weight == did->weight && was->conf->weight != did->weight) {
		back->has_weight = 1;
		back->weight = was->conf->weight;
		undo_list(&text, mu_arena_printf(&u->c->arena, "Weight=%u", back->weight));
	}
	if (did->set_feature && is->conf && was->conf &&
	    same_words(is->conf->feature, is->conf->n_feature, did->feature, did->n_feature) &&
	    !same_words(was->conf->feature, was->conf->n_feature, did->feature, did->n_feature)) {
		back->has_set_feature = back->set_feature = 1;
		back->feature = was->conf->feature;
		back->n_feature = was->conf->n_feature;
		undo_list(&text, mu_arena_printf(&u->c->arena, "Features=%s",
						 words_of(u, back->feature, back->n_feature)));
	}
	struct mu_cpu_bind old_bind = mu_node_cpu_bind(was->conf), bind = mu_node_cpu_bind(is->conf);

	if (did->cpu_bind && mu_cpu_bind_parse(did->cpu_bind).number == bind.number && bind.number != old_bind.number) {
		back->cpu_bind = (char *)(old_bind.word ? old_bind.word : "off");
		undo_list(&text, mu_arena_printf(&u->c->arena, "CpuBind=%s", back->cpu_bind));
	}
	char **active;
	size_t n_active = mu_active_features(is->conf, &u->c->arena, &active);
	bool still_active = did->set_active && n_active == did->n_active_feature;

	for (size_t i = 0; still_active && i < n_active; i++)
		still_active = mu_features_have(did->active_feature, n_active, active[i], strlen(active[i]));
	if (still_active || (back->set_feature && was->conf && was->conf->n_inactive_feature)) {
		back->has_set_active = back->set_active = 1;
		back->n_active_feature = mu_active_features(was->conf, &u->c->arena, &back->active_feature);
		undo_list(&text, mu_arena_printf(&u->c->arena, "ActiveFeatures=%s",
						 words_of(u, back->active_feature, back->n_active_feature)));
	}
	const struct {
		const char *word, *did, *was, *is;
		char **back;
	} texts[] = {{"Comment", did->comment, was->comment, is->comment, &back->comment},
		     {"Extra", did->extra, was->extra, is->extra, &back->extra},
		     {"Topology", did->topology, was->topology, is->topology, &back->topology},
		     {"InstanceId", did->instance_id, was->instance_id, is->instance_id, &back->instance_id},
		     {"InstanceType", did->instance_type, was->instance_type, is->instance_type, &back->instance_type}};
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		if (texts[i].did && undo_same(texts[i].did, texts[i].is) &&
		    !undo_same(texts[i].did, texts[i].was)) {
			*texts[i].back = (char *)(texts[i].was ? texts[i].was : "");
			undo_list(&text,
				  mu_arena_printf(&u->c->arena, "%s=%s", texts[i].word, *texts[i].back));
		}
	if (text.len)
		add_node_step(u, is, back, undo_taken(u, &text));
}

/* Gives each GPU that the request named its earlier drain, unless a later request has changed it. */
static void gpus_of_node(struct undo *u, const Mu__NodeUpdate *did, const Mu__NodeRow *was, const Mu__NodeRow *is)
{
	MU_CLEANUP(mu_bits_free) struct mu_bits gpus = {0};
	bool drained = undo_same(did->state, MU_DRAIN_GPUS);

	(void)mu_bits_parse(&gpus, did->gpus, UINT16_MAX);
	for (uint32_t gpu = mu_bits_next(&gpus, 0); gpu != UINT32_MAX; gpu = mu_bits_next(&gpus, gpu + 1)) {
		const Mu__GpuDrain *before = mu_gpu_drain_of(was, gpu), *now = mu_gpu_drain_of(is, gpu);
		Mu__NodeUpdate *back = UNDO_NEW(u, Mu__NodeUpdate, MU__NODE_UPDATE__INIT);

		back->gpus = mu_arena_printf(&u->c->arena, "%u", gpu);
		back->state = (char *)(before ? MU_DRAIN_GPUS : MU_RESUME_GPUS);
		if (before)
			take_reason(&(Mu__NodeRow){.reason = before->reason, .reason_user = before->user, .reason_uid = before->uid}, back);
		if (drained ? !now || !undo_same(now->reason, did->reason) : now != NULL)
			UNDO_CANNOT(u, "GPU %u of node %s was drained or resumed since", gpu, is->name);
		else if (drained || before)
			add_node_step(u, is, back, mu_arena_printf(&u->c->arena, "GPU %u: %s", gpu, before ? "DRAIN" : "RESUME"));
	}
}

static int nodes(struct undo *u, struct mu_err *err)
{
	static const char *const name[] = {"name", NULL};
	const Mu__NodeUpdate *did = u->event->node_update;
	void **was, **is;
	size_t was_count, is_count;
	int rc = undo_rows_at(u, UNDO_BEFORE, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &was,
			      &was_count, err);

	if (!rc)
		rc = undo_rows_at(u, UNDO_NOW, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &is,
				  &is_count, err);
	for (size_t i = 0; i < did->n_node && !rc; i++) {
		Mu__NodeRow like = MU__NODE_ROW__INIT;
		like.name = did->node[i];
		const Mu__NodeRow *a = row_like(was, was_count, &mu__node_row__descriptor, &like.base, name),
				  *b = row_like(is, is_count, &mu__node_row__descriptor, &like.base, name);
		if (a && b && did->gpus)
			gpus_of_node(u, did, a, b);
		else if (a && b)
			one_node(u, did, without_gpu_hold(u, a), without_gpu_hold(u, b));
		else
			UNDO_CANNOT(u, "node %s no longer exists", did->node[i]);
	}
	return rc;
}

/* ---- partitions ---- */

/* Fields that the event set, back to what they were; those that were not there are cleared. */
static void part_fields(struct undo *u, const Mu__PartitionUpdate *did, const Mu__PartitionConf *was, Mu__PartitionUpdate *back, struct mu_buf *text)
{
	back->clear = mu_arena_alloc(&u->c->arena, (mu__partition_conf__descriptor.n_fields + 1) * sizeof back->clear[0]);
	for (unsigned i = 0; i < mu__partition_conf__descriptor.n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &mu__partition_conf__descriptor.fields[i];
		bool touched = mu_field_count(&did->conf->base, f);
		for (size_t k = 0; k < did->n_clear && !touched; k++)
			touched = did->clear[k] == f->id;
		touched = touched || ((did->nodes_more || did->nodes_less) && (!strcmp(f->name, "nodes") || !strcmp(f->name, "node")));
		if (!touched || !strcmp(f->name, "name"))
			continue;
		if (mu_field_count(&was->base, f))
			undo_take(&was->base, f, &back->conf->base, f);
		else
			back->clear[back->n_clear++] = f->id;
		if (strcmp(f->name, "node") != 0)
			undo_list_change(u, text, &did->conf->base, &back->conf->base, f);
	}
}

static int partition_at(struct undo *u, enum undo_when when, const char *name, const Mu__PartitionRow **ret, struct mu_err *err)
{
	void **rows;
	size_t count;
	int rc = undo_rows_at(u, when, MU__WHAT__WHAT_PARTITIONS, &mu__partition_row__descriptor, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++)
		*ret = undo_same(((Mu__PartitionRow *)rows[i])->conf->name, name) ? rows[i] : *ret;
	return rc;
}

static int partition(struct undo *u, struct mu_err *err)
{
	const Mu__PartitionUpdate *did = u->event->partition_update;
	const char *name = did->conf && did->conf->name ? did->conf->name : "";
	const Mu__PartitionRow *row[UNDO_NOW + 1] = {0};
	struct mu_buf text = {0};
	int rc = 0;

	for (enum undo_when when = UNDO_BEFORE; when <= UNDO_NOW && !rc; when++)
		rc = partition_at(u, when, name, &row[when], err);
	if (rc)
		return rc;
	const Mu__PartitionRow *was = row[UNDO_BEFORE], *is = row[UNDO_NOW];
	undo_warn_of_changes(u, mu_arena_printf(&u->c->arena, "partition %s", name), was, row[UNDO_AFTER], is,
			     "node order total_cpus total_nodes");
	Mu__PartitionUpdate *back = mu_arena_alloc(&u->c->arena, sizeof *back);
	mu__partition_update__init(back);
	back->conf = mu_arena_alloc(&u->c->arena, sizeof *back->conf);
	mu__partition_conf__init(back->conf);
	back->conf->name = (char *)name;
	if (did->remove && was && !is) {
		back->has_create = back->create = 1;
		back->conf = was->conf;
		undo_list(&text, "recreated");
	} else if (!did->remove && !was && is) {
		back->has_remove = back->remove = 1;
		undo_list(&text, "removed");
	} else if (!did->remove && was && is) {
		part_fields(u, did, was->conf, back, &text);
	}
	if (!text.len)
		UNDO_CANNOT(u, "partition %s has changed since this event", name);
	else
		undo_step_event(u, MU__EVENT__KIND_PARTITION_UPDATE,
				mu_arena_printf(&u->c->arena, "partition %s: %s", name, undo_taken(u, &text)))
		    ->partition_update = back;
	return 0;
}

/* ---- the configuration ---- */

static int configuration(struct undo *u, struct mu_err *err)
{
	void **was, **is;
	size_t a, b;
	int rc =
	    undo_rows_at(u, UNDO_BEFORE, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &was, &a, err);

	if (!rc)
		rc = undo_rows_at(u, UNDO_NOW, MU__WHAT__WHAT_CONFIG, &mu__config_row__descriptor, &is, &b,
				  err);
	if (rc)
		return rc;
	const Mu__ConfigRow *before = a ? was[0] : NULL, *now = b ? is[0] : NULL;
	if (!before || !now) {
		UNDO_CANNOT(u, "there is no earlier configuration");
	} else if (now->since_pos != u->pos) {
		UNDO_CANNOT(u, "a later configuration was set at @%" PRIu64 "; undo that one",
			    now->since_pos);
	} else {
		Mu__Request *r = mu_arena_alloc(&u->c->arena, sizeof *r);
		mu__request__init(r);
		r->ask_case = MU__REQUEST__ASK_RECONFIGURE;
		r->reconfigure = mu_arena_alloc(&u->c->arena, sizeof *r->reconfigure);
		mu__reconfigure_ask__init(r->reconfigure);
		r->reconfigure->config = before->config;
		r->reconfigure->file = before->file;
		r->reconfigure->n_file = before->n_file;
		r->reconfigure->has_undoes = true;
		r->reconfigure->undoes = u->pos;
		r->reconfigure->source = mu_arena_printf(&u->c->arena, "undo of @%" PRIu64, u->pos);
		undo_put(u, r,
			 mu_arena_printf(&u->c->arena, "restore the whole configuration of @%" PRIu64,
					 before->since_pos));
	}
	return 0;
}

/* ---- the event ---- */

static int plan(struct undo *u, struct mu_err *err)
{
	switch (u->event->kind_case) {
	case MU__EVENT__KIND_NODE_UPDATE:
		return nodes(u, err);
	case MU__EVENT__KIND_PARTITION_UPDATE:
		return partition(u, err);
	case MU__EVENT__KIND_CONFIG_SET:
		return configuration(u, err);
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		return undo_accounts(u, err);
	case MU__EVENT__KIND_JOB_UPDATE:
		return undo_job_updates(u, err);
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		return undo_reservation(u, err);
	case MU__EVENT__KIND_JOB_SIGNAL:
		return undo_cancel(u, err);
	case MU__EVENT__KIND_JOB_HOLD:
		return undo_job_hold(u, err);
	case MU__EVENT__KIND_JOB_TOP:
		UNDO_CANNOT(u, "the order of jobs before scontrol top is not restored: set Nice with scontrol update");
		return 0;
	case MU__EVENT__KIND_JOB_REQUEUE:
		UNDO_CANNOT(u, "a run that was ended by a requeue cannot be continued");
		return 0;
	case MU__EVENT__KIND_JOB_SUSPEND:
		UNDO_CANNOT(u, "use scontrol %s for these jobs", u->event->job_suspend->resume ? "suspend" : "resume");
		return 0;
	default:
		return mu_fail(err, MU_EINVAL,
			       "@%" PRIu64
			       ".%u cannot be undone: undo supports administrative changes to nodes, "
			       "partitions, configuration, accounts, reservations and jobs",
			       u->pos, u->n);
	}
}

/* The rank that the controller demands for STEP, whatever jobs it names. */
static enum caller_level level_needed(const struct undo_step *step)
{
	if (step->request->ask_case == MU__REQUEST__ASK_RECONFIGURE)
		return CALLER_ROOT;
	if (step->request->ask_case != MU__REQUEST__ASK_EVENT)
		return CALLER_USER;
	const Mu__Event *e = step->request->event->event;

	if (e->kind_case == MU__EVENT__KIND_NODE_UPDATE || e->kind_case == MU__EVENT__KIND_PARTITION_UPDATE)
		return CALLER_ADMINISTRATOR;
	return CALLER_USER;
}

static void withdraw_forbidden_steps(struct undo *u)
{
	for (struct undo_step *step = u->step; step && step < u->step + u->steps; step++) {
		if (!step->request || u->level >= level_needed(step))
			continue;
		step->text = mu_arena_printf(&u->c->arena, "%s: only %s can do this", step->text,
					     level_needed(step) == CALLER_ROOT ? "root or SlurmUser" : "an administrator");
		step->request = NULL;
		u->cannot++;
	}
}

static int parse_index(struct undo *u, const char *text, struct mu_err *err)
{
	const char *digits = *text == '@' ? text + 1 : text;
	char *end = NULL;

	u->pos = strtoull(digits, &end, 10);
	if (end && *end == '.')
		u->n = (uint32_t)strtoul(end + 1, &end, 10);
	return digits[0] >= '0' && digits[0] <= '9' && !*end && u->pos
		   ? 0
		   : mu_fail(err, MU_EINVAL,
			     "Invalid log position \"%s\": expected @POSITION or @POSITION.NUMBER, as shown "
			     "by muster audit acts",
			     text);
}

struct fetching {
	struct undo *u;
	struct mu_buf event, summary; /* the stream's memory does not last */
};

static int take_event(void *arg, const Mu__EventRow *row, struct mu_err *err)
{
	struct fetching *f = arg;
	struct undo *u = f->u;

	if (row->part != u->n && row->event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED)
		u->mixed_accounts = true;
	if (row->part != u->n)
		return 0;
	if (row->code)
		return mu_fail(err, MU_EINVAL, "@%" PRIu64 ".%u was rejected and changed nothing: %s", u->pos, u->n, row->text);
	struct event_changes changes = event_changes(u->c, row);
	event_changes_print(&changes, &f->summary);
	mu_pb_pack(&row->event->base, &f->event);
	u->time_usec = row->time_usec;
	return 0;
}

/* Fills in the event, and says what it did in *RET_SUMMARY, unless that is NULL. */
static int fetch(struct undo *u, const char **ret_summary, struct mu_err *err)
{
	struct fetching f = {.u = u};
	struct event_stream s = {.cli = u->c, .from = u->pos, .to = u->pos, .event = take_event, .arg = &f,
				 .without_names = !ret_summary};

	u->c->exact_text = true;
	int rc = event_stream_page(&s, err);
	u->event = f.event.len ? (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, f.event.data, f.event.len, &u->c->arena) : NULL;
	const char *summary = undo_taken(u, &f.summary);

	if (ret_summary)
		*ret_summary = summary;
	mu_buf_free(&f.event);
	if (rc || u->event)
		return rc;
	if (s.from <= u->pos)
		return mu_fail(err, MU_ENOENT, "no log entry at @%" PRIu64, u->pos);
	return mu_fail(err, MU_ENOENT, "@%" PRIu64 ".%u is not an event, or only operators may see it", u->pos, u->n);
}

static void tell(struct undo *u, const char *outcome, const char *text)
{
	if (!u->json) {
		printf("%s: %s\n", outcome, text);
		return;
	}
	json_object(u->json, NULL);
	json_text(u->json, "outcome", outcome);
	json_text(u->json, "text", text);
	json_object_end(u->json);
}

static const char *planned_outcome(const struct undo_step *step)
{
	if (step->request)
		return "would";
	return step->warning ? "warning" : "cannot";
}

static int apply_step(struct undo *u, struct undo_step *step)
{
	struct mu_err err = {0};
	Mu__Reply *reply = NULL;
	int rc = undo_depend_redirect(u, step) ? cli_ask_done(u->c, step->request, &reply, &err)
					      : mu_fail(&err, MU_EDEPENDENCY, "it depends on a job that could not be restored");

	if (step->restores)
		undo_note_restored(u, step->restores, rc ? 0 : reply->job, step->tasks);
	progress_pause();
	if (rc && step->restores)
		cli_error(u->c, "undo: cannot restore job %u: %s", step->restores, err.text);
	else if (rc)
		cli_error(u->c, "undo: %s: %s", step->text, err.text);
	else
		tell(u, "done", step->restores ? mu_arena_printf(&u->c->arena, "%s %u", step->text, reply->job) : step->text);
	progress_resume();
	return rc;
}

/* One job or node that cannot be restored does not stop the others. */
static int apply(struct undo *u)
{
	bool failed = false, steps_build_on_each_other = u->event->kind_case == MU__EVENT__KIND_ACCOUNTS_CHANGED;

	progress_begin("Undoing");
	for (size_t i = 0; i < u->steps; i++) {
		int rc = u->step[i].request ? apply_step(u, &u->step[i]) : 0;

		progress_set(i + 1, u->steps);
		failed = failed || rc;
		if (rc == MU_ECONNECT || rc == MU_ETIMEOUT || (rc && steps_build_on_each_other))
			break;
	}
	progress_end();
	return failed;
}

static int make_plan(struct undo *u, const char *position, const char *to, const char **ret_summary, struct mu_err *err)
{
	int rc = position ? parse_index(u, position, err) : 0;

	if (!rc)
		rc = caller_level_find(u->c, &u->level, err);
	if (!rc && !position)
		rc = undo_find_last(u, err);
	if (!rc && to)
		rc = muster_place(u->c, "--to", *to == '@' ? mu_arena_printf(&u->c->arena, "%.*s", (int)strcspn(to, "."), to) : to,
				  false, &u->to_pos, err);
	if (!rc && to && u->to_pos < u->pos)
		rc = mu_fail(err, MU_EINVAL, "--to is earlier than @%" PRIu64, u->pos);
	if (!rc)
		rc = fetch(u, NULL, err);
	if (!rc)
		rc = undo_find_command(u, err);
	if (!rc) /* the command's first event */
		rc = fetch(u, ret_summary, err);
	if (!rc && (to || u->running) && u->event->kind_case != MU__EVENT__KIND_JOB_SIGNAL)
		rc = mu_fail(err, MU_EINVAL, "--to and --running apply only to a cancellation");
	if (rc)
		return rc;
	progress_begin("Planning");
	rc = plan(u, err);
	withdraw_forbidden_steps(u);
	progress_end();
	return rc;
}

int muster_undo(struct cli *c, size_t count, char **words)
{
	const char *planned = NULL, *applied = NULL, *json = NULL, *force = NULL, *running = NULL, *to = NULL, *summary = "";
	const char *last = NULL;
	const struct muster_word options[] = {{"plan", MUSTER_FLAG, &planned}, {"apply", MUSTER_FLAG, &applied},
					      {"json", MUSTER_FLAG, &json},    {"force", MUSTER_FLAG, &force},
					      {"to", MUSTER_VALUE, &to},       {"running", MUSTER_FLAG, &running},
					      {"last", MUSTER_FLAG, &last}};
	struct undo *u = mu_arena_alloc(&c->arena, sizeof *u);
	struct mu_err err = {0};
	char when[32];
	int left = muster_words(c, count, words, options, sizeof options / sizeof *options), code = 1;

	if (left < 0)
		return 1;
	if (left != (last ? 0 : 1) || !planned == !applied) {
		cli_error(c, "usage: muster undo @POSITION[.NUMBER]|--last --plan|--apply [--force] [--to @POSITION] [--running] [--json]");
		return 1;
	}
	u->c = c;
	u->running = running != NULL;
	if (make_plan(u, last ? NULL : words[0], to, &summary, &err))
		return say(c, &err);
	mu_date_print(u->time_usec, &cli_zone, when);
	u->json = json ? cli_model_list(c, "steps") : NULL;
	if ((planned || last) && !json)
		printf("@%" PRIu64 ".%u by %s at %s: %s\n", u->pos, u->n,
		       u->event->author && u->event->author->user ? u->event->author->user : "slurm", when, summary);
	for (size_t i = 0; i < u->steps; i++)
		if (planned || !u->step[i].request)
			tell(u, planned_outcome(&u->step[i]), u->step[i].text);
	if (!u->steps && !json)
		printf("undo: no change made by @%" PRIu64 ".%u is still in effect\n", u->pos, u->n);
	if (u->steps && u->steps == u->cannot)
		cli_error(c, "undo: no change made by @%" PRIu64 ".%u can be undone", u->pos, u->n);
	else if (applied && u->warnings && !force)
		cli_error(c, "undo: nothing was changed; add --force to overwrite the later changes");
	else
		code = planned ? 0 : apply(u);
	mu_map_clear(&u->restored);
	undo_depend_done(u);
	return cli_model_list_end(c, code);
}
