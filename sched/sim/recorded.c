/* See recorded.h. */
#include "sched/sim/recorded.h"

#include "proto/base/credential.h"
#include "proto/schema/pb.h"
#include "sched/policy/qos_choice.h"
#include "sched/state/account.h"

struct merger {
	const struct sch_state *present;
	struct sch_state *merged;
	bool accounts; /* which rows are being copied */
	struct mu_err *err;
};

static int copy_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	static const ProtobufCMessageDescriptor *const edited[SCH_ROW_KINDS] = {
	    [SCH_ROW_CLUSTER] = &mu__cluster_row__descriptor,
	    [SCH_ROW_ASSOC] = &mu__assoc_row__descriptor,
	    [SCH_ROW_QOS] = &mu__qos_row__descriptor};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	const struct merger *m = arg;
	uint8_t kind = key->kind;

	bool of_accounts = (kind >= SCH_ROW_ACCOUNT && kind <= SCH_ROW_QOS) || kind == SCH_ROW_FAIR_SHARE;

	if (m->accounts != of_accounts)
		return 0;
	void *message = edited[kind] ? mu_pb_unpack(edited[kind], row, len, &arena) : NULL;
	if (!message)
		return sch_load_row(m->merged, kind, row, len, m->err);
	if (kind == SCH_ROW_CLUSTER) {
		SCH_SET((Mu__ClusterRow *)message, next_assoc_id, sch_cluster(m->present)->next_assoc_id);
		SCH_SET((Mu__ClusterRow *)message, next_qos_id, sch_cluster(m->present)->next_qos_id);
	} else if (kind == SCH_ROW_ASSOC) {
		((Mu__AssocRow *)message)->n_used = 0;
		SCH_SET((Mu__AssocRow *)message, used_usec, 0);
	} else {
		((Mu__QosRow *)message)->n_used = 0;
		SCH_SET((Mu__QosRow *)message, used_usec, 0);
	}
	mu_pb_pack(message, &bytes);
	return sch_load_row(m->merged, kind, bytes.data, bytes.len, m->err);
}

int sch_sim_copy_accounts(struct sch_sim *sim, const struct sch_state *present, struct mu_err *err)
{
	struct merger m = {present, sch_state_new(), false, err};
	int code = sch_rows(sch_sim_state(sim), 0, copy_row, &m);

	m.accounts = true;
	code = code ? code : sch_rows(present, 0, copy_row, &m);
	code = code ? code : sch_load_done(m.merged, err);
	if (code)
		sch_state_free(m.merged);
	else
		sch_sim_replace_state(sim, m.merged);
	return code;
}

int sch_sim_root_event(struct sch_sim *sim, Mu__Event *event, struct mu_err *err)
{
	Mu__Author root = MU__AUTHOR__INIT;

	SCH_SET(&root, operator_, true);
	root.user = (char *)"root";
	root.verifier = mu_credential_name(MU_CREDENTIAL_SOCKET);
	event->author = &root;
	int code = sch_sim_event(sim, event, err);
	event->author = NULL;
	return code;
}

int sch_sim_add_association(struct sch_sim *sim, char *account, char *user, struct mu_err *err)
{
	Mu__AccountsChange change[4], *list[4];
	Mu__AccountPut account_put = MU__ACCOUNT_PUT__INIT;
	Mu__UserPut user_put = MU__USER_PUT__INIT;
	Mu__AssocPut below_root = MU__ASSOC_PUT__INIT, member = MU__ASSOC_PUT__INIT;
	Mu__AccountsChanged changed = MU__ACCOUNTS_CHANGED__INIT;
	Mu__Event event = MU__EVENT__INIT;

	if (sch__assoc_at(sch_sim_state(sim), account, user, NULL))
		return 0;
	account_put.name = below_root.account = member.account = account;
	user_put.name = member.user = user;
	account_put.has_create = account_put.create = user_put.has_create = user_put.create = 1;
	below_root.has_create = below_root.create = member.has_create = member.create = 1;
	for (size_t i = 0; i < 4; i++) {
		mu__accounts_change__init(list[i] = &change[i]);
		change[i].kind_case = MU__ACCOUNTS_CHANGE__KIND_ASSOC;
	}
	if (!sch__account(sch_sim_state(sim), account)) {
		change[0].kind_case = MU__ACCOUNTS_CHANGE__KIND_ACCOUNT;
		change[changed.n_change++].account = &account_put;
		change[changed.n_change++].assoc = &below_root;
	}
	if (user && !sch__user(sch_sim_state(sim), user)) {
		change[changed.n_change].kind_case = MU__ACCOUNTS_CHANGE__KIND_USER;
		change[changed.n_change++].user = &user_put;
	}
	if (user)
		change[changed.n_change++].assoc = &member;
	changed.change = list;
	event.kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	event.accounts_changed = &changed;
	return sch_sim_root_event(sim, &event, err);
}

void sch_sim_set_limit(struct sch_sim *sim, struct sch_whatif_limit *limit)
{
	Mu__Event event = MU__EVENT__INIT;

	event.kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	event.accounts_changed = &limit->change;
	limit->applied = sch_sim_root_event(sim, &event, &limit->refusal) == 0;
	limit->enforced = sch_sim_state(sim)->accounts.policy.limits;
}

static bool has_partition(const Mu__Config *c, const char *name)
{
	for (size_t i = 0; i < c->n_partition; i++)
		if (strcmp(c->partition[i]->name, name) == 0)
			return true;
	return false;
}

bool sch_sim_adapt_job(struct sch_sim *sim, const struct sch_state *present, struct sch_sim_job *job)
{
	const struct sch_state *st = sch_sim_state(sim);
	Mu__JobSpec *spec = job->spec;
	char *user = job->author->user;
	bool lost_partition = spec->n_partition && !has_partition(sch_config(st), spec->partition[0]);
	const char *partition = spec->n_partition && !lost_partition ? spec->partition[0] : NULL;
	bool lost_association = spec->account && !sch__assoc_for(present, spec->account, user, partition);
	bool lost_qos = sch__qos_choice(st, spec).invalid;

	if (lost_partition)
		spec->n_partition = 0;
	if (lost_qos || lost_association)
		spec->qos = NULL;
	/* If this fails, the job is refused and counted as such. */
	if (lost_association && !sch__assoc_for(st, spec->account, user, partition))
		(void)sch_sim_add_association(sim, spec->account, user, &(struct mu_err){0});
	return lost_partition || lost_association || lost_qos;
}
