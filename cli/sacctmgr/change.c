/* See change.h. */
#include "cli/sacctmgr/change.h"

#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "cli/sacctmgr/quotas.h"
#include "cli/sacctmgr/remaining.h"
#include "proto/value/states.h"

enum { ANSWER_MSEC = 30000 };

/* ---- collecting ---- */

Mu__AccountsChange *mgr_put(struct mgr *m, Mu__AccountsChange__KindCase kind)
{
	Mu__AccountsChange *c = MGR_NEW(m, Mu__AccountsChange, MU__ACCOUNTS_CHANGE__INIT);

	c->kind_case = kind;
	if (m->origin)
		mu_map_put_u64(&m->origins, (uintptr_t)c, (void *)m->origin);
	MGR_PUSH(m, m->change, m->changes, c);
	return c;
}

Mu__AccountPut *mgr_put_account(struct mgr *m, const char *name)
{
	Mu__AccountPut *p = MGR_NEW(m, Mu__AccountPut, MU__ACCOUNT_PUT__INIT);

	p->name = (char *)name;
	p->has_create = p->create = !mgr_account(m, name);
	if (p->create) {
		Mu__AccountRow *row = MGR_NEW(m, Mu__AccountRow, MU__ACCOUNT_ROW__INIT);

		row->name = p->name;
		mgr_note_account(m, row);
	}
	return mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_ACCOUNT)->account = p;
}

Mu__UserPut *mgr_put_user(struct mgr *m, const char *name)
{
	Mu__UserPut *p = MGR_NEW(m, Mu__UserPut, MU__USER_PUT__INIT);

	p->name = (char *)name;
	p->has_create = p->create = !mgr_user(m, name);
	if (p->create) {
		Mu__UserRow *row = MGR_NEW(m, Mu__UserRow, MU__USER_ROW__INIT);

		row->name = p->name;
		mgr_note_user(m, row);
	}
	return mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_USER)->user = p;
}

Mu__QosPut *mgr_put_qos(struct mgr *m, const char *name)
{
	Mu__QosPut *p = MGR_NEW(m, Mu__QosPut, MU__QOS_PUT__INIT);

	p->name = (char *)name;
	p->has_create = p->create = !mgr_qos(m, name);
	if (p->create) {
		Mu__QosRow *row = MGR_NEW(m, Mu__QosRow, MU__QOS_ROW__INIT);

		row->name = p->name;
		mgr_note_qos(m, row);
	}
	return mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_QOS)->qos = p;
}

Mu__CatalogChange *mgr_put_catalog(struct mgr *m)
{
	return mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_CATALOG)->catalog =
		   MGR_NEW(m, Mu__CatalogChange, MU__CATALOG_CHANGE__INIT);
}

Mu__MemberPut *mgr_put_member(struct mgr *m, const struct mgr_cluster *c, const char *user)
{
	Mu__CatalogChange *change = mgr_put_catalog(m);

	change->cluster_name = (char *)c->name;
	change->member = MGR_NEW(m, Mu__MemberPut, MU__MEMBER_PUT__INIT);
	change->member->user = (char *)user;
	return change->member;
}

Mu__AccountsRemove *mgr_put_removal(struct mgr *m)
{
	return mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_REMOVE)->remove =
		   MGR_NEW(m, Mu__AccountsRemove, MU__ACCOUNTS_REMOVE__INIT);
}

Mu__AssocPut *mgr_new_assoc_put(struct mgr *m, const char *account, const char *user, const char *partition)
{
	Mu__AssocPut *p = MGR_NEW(m, Mu__AssocPut, MU__ASSOC_PUT__INIT);

	p->account = (char *)account;
	p->user = (char *)user;
	p->partition = (char *)partition;
	return p;
}

/* Follows P as far as later changes and checks depend on it: the tree and the QOS. */
static void follow(struct mgr *m, struct mgr_assoc *a, Mu__AssocPut *p)
{
	Mu__AssocRow *row = a->row;

	if (p->parent) {
		row->parent = p->parent;
		a->parent = mgr_assoc(m, a->cluster, p->parent, NULL, NULL);
	}
	if (p->default_qos)
		row->default_qos = *p->default_qos ? p->default_qos : NULL;
	if (p->set_qos) {
		row->qos = p->qos;
		row->n_qos = p->n_qos;
		row->qos_delta = p->qos_delta;
		row->n_qos_delta = p->n_qos_delta;
	}
	if (p->n_qos_delta) /* The controller checks the resulting list too. */
		p->qos = mgr_qos_list(m, a, &p->n_qos);
	a->changed = a->changed || p->create || p->parent || p->default_qos || p->set_qos;
}

struct mgr_assoc *mgr_put_assoc(struct mgr *m, struct mgr_cluster *c, Mu__AssocPut *p)
{
	struct mgr_assoc *a = mgr_assoc(m, c, p->account, p->user, p->partition);

	if (!a) {
		Mu__AssocRow *row = MGR_NEW(m, Mu__AssocRow, MU__ASSOC_ROW__INIT);
		struct mgr_assoc *parent = mgr_assoc(m, c, p->user ? p->account : "root", NULL, NULL);

		row->account = p->account;
		row->user = p->user;
		row->partition = p->partition;
		a = mgr_note_assoc(m, c, row);
		a->parent = parent;
		p->has_create = p->create = 1;
	}
	follow(m, a, p);
	if (c->local) {
		mgr_put(m, MU__ACCOUNTS_CHANGE__KIND_ASSOC)->assoc = p;
	} else {
		Mu__CatalogChange *change = mgr_put_catalog(m);

		change->cluster_name = (char *)c->name;
		change->assoc = p;
	}
	return a;
}

void mgr_remove_assoc(struct mgr *m, struct mgr_assoc *a)
{
	Mu__AssocPut *p = mgr_new_assoc_put(m, a->row->account, a->row->user, a->row->partition);

	a->removed = true;
	if (a->cluster->local) {
		mgr_put_removal(m)->assoc = p;
		return;
	}
	Mu__CatalogChange *change = mgr_put_catalog(m);

	change->has_remove = change->remove = 1;
	change->cluster_name = (char *)a->cluster->name;
	change->assoc = p;
}

struct mgr_cluster *mgr_put_cluster(struct mgr *m, const char *name)
{
	static const char *const normal[] = {"normal"};
	Mu__ClusterRecord *record = MGR_NEW(m, Mu__ClusterRecord, MU__CLUSTER_RECORD__INIT);
	Mu__AssocPut *root = mgr_new_assoc_put(m, "root", NULL, NULL);

	record->name = (char *)name;
	mgr_put_catalog(m)->cluster = record;
	struct mgr_cluster *c = mgr_note_cluster(m, record);

	root->has_set_qos = root->set_qos = 1;
	root->qos = (char **)normal;
	root->n_qos = 1;
	mgr_put_assoc(m, c, root);
	mgr_put_assoc(m, c, mgr_new_assoc_put(m, "root", "root", NULL));
	mgr_set_default_account(m, c, "root", "root");
	return c;
}

void mgr_set_default_account(struct mgr *m, const struct mgr_cluster *c, const char *user,
			     const char *account)
{
	if (c->local) {
		mgr_put_user(m, user)->default_account = (char *)account;
		mgr_user(m, user)->default_account = (char *)account;
	} else {
		mgr_put_member(m, c, user)->default_account = (char *)account;
		mgr_member(m, c, user)->default_account = (char *)account;
	}
}

bool mgr_has_wckey(const Mu__MemberRecord *member, const char *name)
{
	for (size_t i = 0; i < member->n_wckey; i++)
		if (strcasecmp(member->wckey[i]->name, name) == 0)
			return true;
	return false;
}

/* ---- messages ---- */

void mgr_say(struct mgr *m, const char *format, ...)
{
	char line[1024];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof line, format, args);
	va_end(args);
	mu_buf_str(&m->report, line);
}

void mgr_say_assoc(struct mgr *m, const struct mgr_assoc *a, int width)
{
	const Mu__AssocRow *row = a->row;

	mgr_say(m, "  C = %-10s A = ", a->cluster->name);
	if (row->user)
		mgr_say(m, "%-*s U = %-9s%s%s\n", width, row->account, row->user,
			row->partition ? " P = " : "", row->partition ? row->partition : "");
	else if (strcmp(row->account, "root") == 0)
		mgr_say(m, "root\n");
	else
		mgr_say(m, "%s of %s\n", row->account, row->parent ? row->parent : "root");
}

/* As in Slurm, --quiet does not hide the report. ColdFront passes it, and reads why nothing changed. */
void mgr_print_report(struct mgr *m)
{
	if (m->report.len)
		fputs((char *)m->report.data, m->cli->out);
	mu_buf_reset(&m->report);
	fflush(m->cli->out);
}

int mgr_fail(struct mgr *m, const struct mu_err *err)
{
	fflush(m->cli->out);
	if (err->cause == MU_CAUSE_SACCTMGR_USAGE)
		cli_message(m->cli, "%s\n", err->text);
	else
		cli_error(m->cli, "%s", err->text);
	return 1;
}

int mgr_refuse(const struct cli *c, const char *format, ...)
{
	va_list args;

	fflush(c->out);
	va_start(args, format);
	cli_vmessage(c, format, args);
	va_end(args);
	cli_message(c, "\n");
	return 1;
}

int mgr_nothing(struct mgr *m, const char *text)
{
	m->changes_nothing = true;
	mu_buf_reset(&m->report);
	mgr_say(m, " %s\n", text);
	mgr_print_report(m);
	return 1;
}

bool mgr_confirm(struct mgr *m, const char *question)
{
	struct pollfd in = {.fd = STDIN_FILENO, .events = POLLIN};
	char answer = 'n';

	if (cli_args_has(m->args, OPT_mgr_immediate))
		return true;
	/* On a terminal one key answers. Ctrl-C is such a key, so that the settings are always restored. */
	struct termios before, keys;
	bool terminal = tcgetattr(STDIN_FILENO, &before) == 0;

	if (terminal) {
		keys = before;
		keys.c_lflag &= ~(tcflag_t)(ICANON | ISIG);
		keys.c_cc[VMIN] = 1;
		keys.c_cc[VTIME] = 0;
		tcsetattr(STDIN_FILENO, TCSANOW, &keys);
	}
	fprintf(m->cli->out, "%s (You have 30 seconds to decide)\n(N/y): ", question);
	fflush(m->cli->out);
	if (poll(&in, 1, ANSWER_MSEC) <= 0 || read(STDIN_FILENO, &answer, 1) != 1)
		answer = 'n';
	/* The rest of the line must not answer the next question. */
	for (char rest = answer; rest != '\n' && poll(&in, 1, 0) > 0 && read(STDIN_FILENO, &rest, 1) == 1;)
		continue;
	if (terminal)
		tcsetattr(STDIN_FILENO, TCSANOW, &before);
	fputc('\n', m->cli->out);
	if (terminal && answer == (char)before.c_cc[VINTR])
		raise(SIGINT);
	return answer == 'y' || answer == 'Y';
}

bool mgr_confirm_all(struct mgr *m)
{
	for (size_t i = 0; i < m->words; i++)
		if (!m->word[i].set)
			return true;
	if (mgr_confirm(m, "You didn't set any conditions with 'WHERE'.\nAre you sure you want to continue?"))
		return true;
	fprintf(m->cli->out, "Aborted\n");
	return false;
}

/* ---- sending ---- */

static Mu__AccountsChanged request_of(const struct mgr *m, size_t first, size_t count)
{
	Mu__AccountsChanged changed = MU__ACCOUNTS_CHANGED__INIT;

	changed.change = m->change + first;
	changed.n_change = count;
	changed.line = (char *)m->line;
	return changed;
}

/* The user whose association C adds, changes or removes, or NULL. */
static const char *user_of_assoc(const Mu__AccountsChange *c)
{
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC)
		return c->assoc->user;
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE && c->remove->assoc)
		return c->remove->assoc->user;
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG && c->catalog->assoc)
		return c->catalog->assoc->user;
	return NULL;
}

/* The user whom C changes or removes, or NULL. */
static const char *changed_user(const Mu__AccountsChange *c)
{
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_USER)
		return c->user->name;
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE)
		return c->remove->user;
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG && c->catalog->member)
		return c->catalog->member->user;
	return NULL;
}

/* A repeated command finds a user to delete only by an association, and a coordinator may set a default account only
 * together with one. */
static bool belong_together(const Mu__AccountsChange *first, const Mu__AccountsChange *second)
{
	return user_of_assoc(first) && changed_user(second) &&
	       strcmp(user_of_assoc(first), changed_user(second)) == 0;
}

size_t mgr_request_size(const struct mgr *m, size_t first)
{
	size_t count = 0, bytes = 0, moves = 0;

	for (; first + count < m->changes && count < MGR_CHANGES_PER_REQUEST; count++) {
		bytes += mu__accounts_change__get_packed_size(m->change[first + count]);
		moves += mgr_moves_account(m->change[first + count]);
		if (count && (bytes > MGR_REQUEST_BYTES_MAX || moves > 1))
			break;
	}
	size_t next = first + count;

	if (count > 1 && next < m->changes && belong_together(m->change[next - 1], m->change[next]))
		count--;
	return count;
}

bool mgr_fits_one_request(const struct mgr *m)
{
	return mgr_request_size(m, 0) == m->changes;
}

static int check_changes(struct mgr *m, size_t first, size_t count, struct mu_err *err)
{
	Mu__AccountsChanged changed = request_of(m, first, count);

	return account_request_check(m->cli, &changed, err);
}

/* The controller has refused COUNT changes from FIRST on. If they come from a file, finds the line by bisection. */
static void name_origin(struct mgr *m, size_t first, size_t count, struct mu_err *err)
{
	size_t accepted = 0, refused = count + 1;

	if (!m->origins.count || err->code == MU_ECONNECT || err->code == MU_ETIMEOUT)
		return;
	while (accepted + 1 < refused) {
		struct mu_err why = {0};
		size_t middle = (accepted + refused) / 2;
		int rc = check_changes(m, first, middle, &why);

		if (rc && rc != err->code)
			return;
		if (rc)
			refused = middle;
		else
			accepted = middle;
	}
	const char *origin =
	    accepted < count ? mu_map_get_u64(&m->origins, (uintptr_t)m->change[first + accepted]) : NULL;

	if (origin)
		mu_wrap(err, "%s", origin);
}

static int dry_run(struct mgr *m, struct mu_err *err)
{
	size_t count = mgr_request_size(m, 0);
	int rc = check_changes(m, 0, count, err);

	if (rc)
		name_origin(m, 0, count, err);
	return rc;
}

static int send_all(struct mgr *m, struct mu_err *err)
{
	for (size_t done = 0, count; done < m->changes; done += count) {
		count = mgr_request_size(m, done);
		Mu__AccountsChanged changed = request_of(m, done, count);
		int rc = account_request_send(m->cli, &changed, err);

		if (rc && done)
			mgr_print_remaining(m, done, count, rc);
		if (rc) {
			name_origin(m, done, count, err);
			return rc;
		}
	}
	mgr_warn_of_quotas(m);
	return 0;
}

int mgr_send(struct mgr *m, bool check_only, struct mu_err *err)
{
	return check_only && m->changes ? dry_run(m, err) : send_all(m, err);
}

static bool blocks_removal(const struct mgr *m, const Mu__JobRow *j)
{
	for (size_t i = 0; i < m->assocs; i++)
		if (m->assoc[i]->removed && m->assoc[i]->cluster->local && m->assoc[i]->row->id == j->assoc)
			return true;
	for (size_t i = 0; i < m->changes; i++) {
		const Mu__AccountsChange *c = m->change[i];

		if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE && c->remove->qos && j->qos &&
		    strcmp(c->remove->qos, j->qos) == 0)
			return true;
	}
	return false;
}

static void print_active_jobs(struct mgr *m)
{
	uint32_t active[] = {JOB_PENDING, JOB_RUNNING, JOB_SUSPENDED, JOB_COMPLETING};
	Mu__Query ask = MU__QUERY__INIT;
	void **rows;
	size_t n;

	ask.has_what = ask.has_slim = ask.slim = 1;
	ask.what = MU__WHAT__WHAT_JOBS;
	ask.state = active;
	ask.n_state = sizeof active / sizeof *active;
	if (cli_query_all(m->cli, &ask, &mu__job_row__descriptor, &rows, &n, NULL))
		return;
	for (size_t i = 0; i < n; i++) {
		const Mu__JobRow *j = rows[i];

		if (blocks_removal(m, j))
			cli_message(m->cli, "  JobID = %-10u C = %-10s A = %-10s U = %-9s\n", j->id,
				    m->local->name, j->account ? j->account : "", j->user ? j->user : "");
	}
}

static int print_refusal(struct mgr *m, const char *adding, const struct mu_err *err)
{
	if (adding)
		return mgr_refuse(m->cli, " Problem adding %s: %s", adding, err->text);
	if (err->code == MU_EPERM)
		cli_error(m->cli, "Your user doesn't have privilege to perform this action");
	mgr_refuse(m->cli, " Error with request: %s", err->text);
	if (err->cause == MU_CAUSE_ACTIVE_JOBS)
		print_active_jobs(m);
	return 1;
}

int mgr_commit(struct mgr *m, const char *adding)
{
	struct mu_err err = {0};
	bool immediate = cli_args_has(m->args, OPT_mgr_immediate);

	if (m->collect_only)
		return 0;
	if (immediate ? send_all(m, &err) : dry_run(m, &err))
		return print_refusal(m, adding, &err);
	mgr_print_report(m);
	if (immediate)
		return 0;
	if (!mgr_confirm(m, "Would you like to commit changes?")) {
		fprintf(m->cli->out, " Changes Discarded\n");
		return 0;
	}
	err = (struct mu_err){0};
	return send_all(m, &err) ? print_refusal(m, adding, &err) : 0;
}
