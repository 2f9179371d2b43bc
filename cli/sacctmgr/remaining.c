/* See remaining.h. */
#include "cli/sacctmgr/remaining.h"

#include "cli/client/message.h"

static void put_assoc(const Mu__AssocPut *p, struct mu_buf *out)
{
	mu_buf_printf(out, "association A = %s", p->account);
	if (p->user)
		mu_buf_printf(out, " U = %s", p->user);
	if (p->partition)
		mu_buf_printf(out, " P = %s", p->partition);
}

static void put_removal(const Mu__AccountsRemove *r, struct mu_buf *out)
{
	mu_buf_str(out, "delete ");
	if (r->assoc)
		put_assoc(r->assoc, out);
	else if (r->user)
		mu_buf_printf(out, "user %s", r->user);
	else if (r->qos)
		mu_buf_printf(out, "QOS %s", r->qos);
	else
		mu_buf_printf(out, "account %s", r->account);
}

static void put_catalog(const Mu__CatalogChange *c, struct mu_buf *out)
{
	mu_buf_str(out, c->remove ? "delete " : "set ");
	if (c->assoc)
		put_assoc(c->assoc, out);
	else if (c->member)
		mu_buf_printf(out, "the defaults or WCKeys of user %s", c->member->user);
	else if (c->cluster)
		mu_buf_printf(out, "cluster %s", c->cluster->name);
	else if (c->resource)
		mu_buf_printf(out, "resource %s@%s", c->resource->name, c->resource->server);
	else
		mu_buf_printf(out, "the record of job %u", c->job->job);
	if (c->assoc || c->member)
		mu_buf_printf(out, " on cluster %s", c->cluster_name);
}

static const char *verb_of(bool creates)
{
	return creates ? "add" : "modify";
}

static void put_change(const Mu__AccountsChange *c, struct mu_buf *out)
{
	switch (c->kind_case) {
	case MU__ACCOUNTS_CHANGE__KIND_ACCOUNT:
		mu_buf_printf(out, "%s account %s", verb_of(c->account->create), c->account->name);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_USER:
		mu_buf_printf(out, "%s user %s", verb_of(c->user->create), c->user->name);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_QOS:
		mu_buf_printf(out, "%s QOS %s", verb_of(c->qos->create), c->qos->name);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_ASSOC:
		mu_buf_printf(out, "%s ", verb_of(c->assoc->create));
		put_assoc(c->assoc, out);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_REMOVE:
		put_removal(c->remove, out);
		break;
	case MU__ACCOUNTS_CHANGE__KIND_CATALOG:
		put_catalog(c->catalog, out);
		break;
	default:
		mu_buf_printf(out, "rename user %s", c->rename->name);
		break;
	}
}

static void print_changes(struct mgr *m, const char *heading, size_t from, size_t until)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};

	if (from < until)
		cli_message(m->cli, " %s:\n", heading);
	for (size_t i = from; i < until; i++) {
		mu_buf_reset(&line);
		put_change(m->change[i], &line);
		cli_message(m->cli, "  %s\n", (const char *)line.data);
	}
}

void mgr_print_remaining(struct mgr *m, size_t done, size_t count, int code)
{
	bool unanswered =
	    code == MU_ETIMEOUT || code == MU_ECONNECT || code == MU_EUNKNOWN || code == MU_ESTALE;
	size_t unknown = unanswered ? count : 0;

	cli_error(m->cli,
		  "The first %zu of %zu changes were made; correct the following and repeat the command",
		  done, m->changes);
	print_changes(m, "Outcome unknown; either all of these were made, or none", done, done + unknown);
	print_changes(m, "Not made", done + unknown, m->changes);
}
