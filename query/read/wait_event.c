/* query/read/wait_event.c: see wait_event.h. */
#include "query/read/wait_event.h"

#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/why.h"
#include "query/store/archive.h"
#include "query/store/moment_index.h"

/* ---- the log ---- */

int story_read_event(struct story *s, uint64_t pos, uint32_t part, struct logged_event *ret)
{
	MU_CLEANUP(view__archived_done) struct view_archived entry = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	int code = view__archived(s->a->source.v, pos, &entry, s->a->err);
	uint8_t kind;

	*ret = (struct logged_event){pos, part, .time_usec = entry.time_usec};
	if (code == 0 && part < entry.parts && entry.leaf[(size_t)part * VIEW_LEAF_BYTES] == VIEW_PART_EVENT)
		code = view__archived_part(s->a->source.v, &entry, part, &kind, &bytes, s->a->err);
	if (code == 0 && bytes.len) {
		ret->bytes = (struct mu_view){mu_arena_dup(s->a->arena, bytes.data, bytes.len), bytes.len};
		ret->event =
		    (Mu__Event *)mu_pb_unpack(&mu__event__descriptor, bytes.data, bytes.len, s->a->arena);
	}
	return code == MU_ENOENT ? 0 : code;
}

struct sch_wait_question story_question(const struct answer *a, const Mu__JobRow *job, bool in_array_record)
{
	struct sch_wait_question question = {.job = in_array_record ? job->array_job : job->id};

	if (a->query->has_task && job->n_array_run)
		question.task = &a->query->task;
	else if (job->array_job && !job->n_array_run)
		question.task = &job->array_task;
	return question;
}

size_t story_expand_nodes(const char *list, struct mu_arena *arena, char ***ret)
{
	size_t count = 0;

	return list && mu_hostlist_expand(list, ANSWER_HOSTS_MAX, arena, ret, &count, NULL) == 0 ? count : 0;
}

/* ---- events ---- */

static Mu__WaitEventKind kind_of_update(const Mu__JobUpdate *update)
{
	const Mu__JobSpec *spec = update->spec;

	if (update->has_limit_by_sec || update->has_end_usec || (spec && spec->has_time_limit_sec))
		return MU_WAIT_EVENT(JOB_TIME_LIMIT);
	if (spec && (spec->has_priority || spec->has_nice || spec->qos))
		return MU_WAIT_EVENT(JOB_PRIORITY);
	return MU_WAIT_EVENT(JOB_CHANGED);
}

static Mu__WaitEventKind kind_of(const Mu__Event *e)
{
	switch (e->kind_case) {
	case MU__EVENT__KIND_JOB_HOLD:
		return e->job_hold->release ? MU_WAIT_EVENT(JOB_RELEASED) : MU_WAIT_EVENT(JOB_HELD);
	case MU__EVENT__KIND_JOB_SUSPEND:
		return e->job_suspend->resume ? MU_WAIT_EVENT(JOB_RESUMED) : MU_WAIT_EVENT(JOB_SUSPENDED);
	case MU__EVENT__KIND_JOB_TOP:
		return MU_WAIT_EVENT(JOB_PRIORITY);
	case MU__EVENT__KIND_JOB_UPDATE:
		return kind_of_update(e->job_update);
	case MU__EVENT__KIND_NODE_UPDATE:
		return MU_WAIT_EVENT(NODES_OUT);
	case MU__EVENT__KIND_RESERVATION_CHANGED:
		if (e->reservation_changed->create)
			return MU_WAIT_EVENT(RESERVATION_CREATED);
		return e->reservation_changed->remove ? MU_WAIT_EVENT(RESERVATION_DELETED)
						      : MU_WAIT_EVENT(RESERVATION_CHANGED);
	case MU__EVENT__KIND_PARTITION_UPDATE:
		return MU_WAIT_EVENT(PARTITION_CHANGED);
	case MU__EVENT__KIND_ACCOUNTS_CHANGED:
		return MU_WAIT_EVENT(ACCOUNT_CHANGED);
	default:
		return MU_WAIT_EVENT(UNKNOWN);
	}
}

/* For the kinds that stand for any change of their subject. */
static void describe_action(bool creates, bool deletes, Mu__WaitEvent *row)
{
	if (creates || deletes)
		row->by->what = (char *)(creates ? "was created" : "was deleted");
}

void story_name_accounting_change(const Mu__AccountsChanged *request, const Mu__AccountsChange *change,
				  Mu__WaitEvent *row)
{
	if (change->kind_case == MU__ACCOUNTS_CHANGE__KIND_QOS) {
		row->kind = MU_WAIT_EVENT(QOS_CHANGED);
		row->name = change->qos->name;
		describe_action(change->qos->create, false, row);
		return;
	}
	row->name = change->assoc->account;
	for (size_t i = 0; i < request->n_change; i++) {
		const Mu__AccountsChange *other = request->change[i];

		if (other->kind_case == MU__ACCOUNTS_CHANGE__KIND_ACCOUNT && other->account->name &&
		    strcmp(other->account->name, row->name) == 0)
			describe_action(other->account->create, false, row);
	}
}

Mu__WaitEvent *story_describe_event(struct story *s, const struct logged_event *logged)
{
	const Mu__Event *event = logged->event;
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	Mu__WaitEvent *row = mu_arena_dup(s->a->arena, &(Mu__WaitEvent)MU__WAIT_EVENT__INIT, sizeof *row);
	struct face face;

	row->by = mu_arena_dup(s->a->arena, &(Mu__Moment)MU__MOMENT__INIT, sizeof *row->by);
	row->by->has_pos = row->by->has_time_usec = row->has_kind = true;
	row->by->pos = logged->pos;
	row->by->time_usec = logged->time_usec;
	row->kind = kind_of(event);
	view__moment_event_face(logged->bytes, &face);
	view__moment_author(row->by, &face, logged->part, s->a->arena);
	if (face.kind == MU__EVENT__KIND_NODE_UPDATE && event->node_update->n_node) {
		mu_hostlist_fold((const char *const *)event->node_update->node, event->node_update->n_node,
				 &nodes);
		row->name = mu_arena_strdup(s->a->arena, (char *)nodes.data);
		if (event->node_update->gpus)
			row->by->what = (char *)"had GPUs drained";
	} else if (face.kind == MU__EVENT__KIND_RESERVATION_CHANGED && event->reservation_changed->row) {
		row->name = event->reservation_changed->row->name;
	} else if (face.kind == MU__EVENT__KIND_PARTITION_UPDATE && event->partition_update->conf) {
		row->name = event->partition_update->conf->name;
		describe_action(event->partition_update->create, event->partition_update->remove, row);
	}
	return row;
}

/* ---- what the caller may see ---- */

Mu__WaitJob *story_describe_job(struct answer *a, const Mu__JobRow *job)
{
	Mu__WaitJob row = MU__WAIT_JOB__INIT;

	if (!job || !answer_may_see(a, job->uid, job->account))
		return NULL;
	row.has_job = true;
	row.job = job->id;
	row.user = job->user;
	if (job->has_array_task && job->array_job != job->id)
		row.id = mu_arena_printf(a->arena, "%u_%u", job->array_job, job->array_task);
	return mu_arena_dup(a->arena, &row, sizeof row);
}
