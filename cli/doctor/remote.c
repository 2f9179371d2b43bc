/* cli/doctor/remote.c: see remote.h. */
#include "cli/doctor/remote.h"

#include <string.h>

#include "cli/client/ask.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/node_findings.h"
#include "log/os/clock.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/value/hostlist.h"
#include "proto/value/power.h"
#include "proto/value/states.h"

enum { LIMIT_USEC = 60000000, PAUSE_MSEC = 500, REQUEST_MSEC = 5000 };

struct survey {
	struct doctor *d;
	uint64_t id;
	const char **waiting;
	size_t waiting_count, answered_count;
	struct mu_map answered;
	struct node_findings findings;
	bool has_refused[CLI_CONTROLLERS_MAX];
};

static void take_checks(struct survey *s, const Mu__Reply *reply)
{
	size_t kept = 0;

	for (size_t i = 0; i < reply->n_node_check; i++) {
		const Mu__NodeCheck *check = reply->node_check[i];
		const char *node = mu_arena_strdup(s->d->arena, check->node ? check->node : "");

		if (mu_map_put_str(&s->answered, node, s))
			continue;
		s->answered_count++;
		for (size_t k = 0; k < check->n_finding; k++)
			node_findings_add(&s->findings, node, check->finding[k]);
	}
	for (size_t i = 0; i < s->waiting_count; i++)
		if (!mu_map_get_str(&s->answered, s->waiting[i]))
			s->waiting[kept++] = s->waiting[i];
	s->waiting_count = kept;
}

/* Returns whether the controller is still worth asking. */
static bool ask_controller(struct survey *s, unsigned index)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};
	struct cli one;

	if (s->has_refused[index] || !s->d->controller[index].ping ||
	    cli_open_one(s->d->cli, index, &one, &err))
		return false;
	mu_hostlist_fold(s->waiting, s->waiting_count, &list);
	ask.verb = "check-nodes";
	ask.arg = (char *)list.data;
	ask.has_check_id = true;
	ask.check_id = s->id;
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	bool is_answered = cli_ask_within(&one, &request, REQUEST_MSEC, &reply, &err) == 0;

	if (is_answered && reply->code && !reply->retry_msec) {
		s->has_refused[index] = true;
		report_fault(&s->d->report, CHECK_NODE_HOSTS, "controller %s does not check its nodes: %s",
			     s->d->controller[index].name,
			     reply->text ? reply->text : mu_strerror(reply->code));
		report_fix(&s->d->report, "run this as root or SlurmUser");
	} else if (is_answered) {
		take_checks(s, reply);
	}
	cli_done(&one);
	return !s->has_refused[index];
}

/* Returns false if no controller takes the request. */
static bool collect(struct survey *s)
{
	int64_t deadline_usec = clock_mono_usec() + LIMIT_USEC;

	while (s->waiting_count && clock_mono_usec() < deadline_usec) {
		bool is_asked = false;

		for (unsigned i = 0; i < s->d->controllers && s->waiting_count; i++)
			is_asked |= ask_controller(s, i);
		if (!is_asked)
			return false;
		if (s->waiting_count)
			clock_sleep_msec(PAUSE_MSEC);
	}
	return true;
}

static bool has_agent(const Mu__NodeRow *node)
{
	return node->boot_id.len && !node->refusal && node->base_state != NODE_FUTURE &&
	       node->base_state != NODE_UNKNOWN && !(node->flags & (NODE_FLAG_NO_RESPOND | MU_NODE_OFF));
}

/* Returns false if LIST is invalid. */
static bool choose_nodes(struct survey *s, const char *list)
{
	MU_CLEANUP(mu_map_clear) struct mu_map wanted = {0};
	struct doctor *d = s->d;
	const char **absent = (const char **)mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *absent);
	size_t count = 0, absent_count = 0;
	char **names = NULL;
	bool is_valid =
	    !list || mu_hostlist_expand(list, DOCTOR_NODES_MAX, d->arena, &names, &count, NULL) == 0;

	for (size_t i = 0; is_valid && i < count; i++)
		mu_map_put_str(&wanted, names[i], s);
	s->waiting = (const char **)mu_arena_alloc(d->arena, (d->nodes + 1) * sizeof *s->waiting);
	for (size_t i = 0; i < d->nodes; i++) {
		if (list && !mu_map_del_str(&wanted, d->node[i]->name))
			continue;
		if (has_agent(d->node[i]))
			s->waiting[s->waiting_count++] = d->node[i]->name;
		else
			absent[absent_count++] = d->node[i]->name;
	}
	if (absent_count)
		report_skip(&d->report, CHECK_NODES, "%s: no agent is there to check the host",
			    doctor_fold_names(d, absent, absent_count));
	return is_valid && !wanted.count;
}

void doctor_check_remote_nodes(struct doctor *d, const char *list)
{
	struct survey s = {.d = d, .id = (uint64_t)clock_wall_usec(), .findings = {.arena = d->arena}};

	if (!d->has_nodes) {
		report_skip(&d->report, CHECK_NODES, "the nodes' hosts: no controller listed them");
		return;
	}
	if (!choose_nodes(&s, list)) {
		report_fault(&d->report, CHECK_NODES,
			     "--nodes=%.100s names a node that the cluster does not have", list);
		report_fix(&d->report, "see sinfo -N");
		return;
	}
	if (collect(&s) && s.waiting_count) {
		report_fault(&d->report, CHECK_NODE_HOSTS, "%s: not checked: no answer within a minute",
			     doctor_fold_names(d, s.waiting, s.waiting_count));
		report_fix(&d->report, "run muster doctor there");
	}
	node_findings_report(&s.findings, &d->report);
	if (s.answered_count)
		report_ok(&d->report, CHECK_NODE_HOSTS, "the hosts of %zu node%s were checked",
			  s.answered_count, s.answered_count == 1 ? "" : "s");
	mu_map_clear(&s.answered);
}
