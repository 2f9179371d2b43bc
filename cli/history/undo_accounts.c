/* cli/history/undo_accounts.c: making up for one sacctmgr command in as few events as fit: what it removed is made again,
 * without its usage; what it set is set back; what it added goes. */
#include <inttypes.h>
#include <string.h>

#include "cli/client/account_request.h"
#include "cli/history/undo.h"
#include "proto/schema/account.pb-c.h"
#include "proto/base/map.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"

/* ---- fields ---- */

static int64_t tres_was(const Mu__Limits *was, const ProtobufCFieldDescriptor *f, const char *name)
{
	size_t n = was ? mu_field_count(&was->base, f) : 0;
	Mu__TresCount **v = n ? mu_field_at(&was->base, f, 0) : NULL;

	for (size_t i = 0; i < n; i++)
		if (undo_same(v[i]->name, name))
			return v[i]->count;
	return -1;
}

/* Limits that were set, back to what they were; -1 takes one away. */
static Mu__Limits *limits_back(struct undo *u, const Mu__Limits *did, const Mu__Limits *was,
			       struct mu_buf *text)
{
	Mu__Limits *back = mu_arena_alloc(&u->c->arena, sizeof *back);

	mu__limits__init(back);
	MU_FIELD_EACH(f, &did->base) {
		if (!mu_field_count(&did->base, f))
			continue;
		if (f->label != PROTOBUF_C_LABEL_REPEATED) {
			int64_t value = was && mu_field_count(&was->base, f) ? *(int64_t *)mu_field_at(&was->base, f, 0) : -1;
			mu_field_set(&back->base, f, &value, 1);
			undo_list_change(u, text, &did->base, &back->base, f);
			continue;
		}
		size_t n = mu_field_count(&did->base, f);
		Mu__TresCount **set = mu_field_at(&did->base, f, 0),
			      **v = mu_arena_alloc(&u->c->arena, n * sizeof *v);
		for (size_t k = 0; k < n; k++) {
			v[k] = mu_arena_alloc(&u->c->arena, sizeof *v[k]);
			mu__tres_count__init(v[k]);
			v[k]->name = set[k]->name;
			v[k]->has_count = 1;
			v[k]->count = tres_was(was, f, set[k]->name);
		}
		mu_field_set(&back->base, f, v, n);
		undo_list_change(u, text, &did->base, &back->base, f);
	}
	return back;
}

/* What an absent field of a row stands for. */
static int64_t default_of(const char *name)
{
#define MU_SETTING(owner, id, keyword, aliases, least, kind, member, unset, ...) \
	if (strcmp(name, #member) == 0)                                          \
		return unset;
#include "proto/value/account_settings.def"
	return 0;
}

/* BACK (a fresh message of DID's type, with its keys) gets WAS's value of each field that DID sets. */
static void fields_back(struct undo *u, const ProtobufCMessage *did, const ProtobufCMessage *was,
			ProtobufCMessage *back, const char *const *keys, struct mu_buf *text)
{
	MU_FIELD_EACH(f, did) {
		const ProtobufCFieldDescriptor *g = mu_field_named(was, f->name);
		bool key = false, word = !strncmp(f->name, "set_", 4);
		for (const char *const *k = keys; *k; k++)
			key = key || !strcmp(*k, f->name);
		if (!mu_field_count(did, f) || !strcmp(f->name, "create") || !strcmp(f->name, "usage_sec"))
			continue;
		if (key || word) {
			undo_take(did, f, back, f);
			if (word) { /* The list that it sets may have been empty, or become so. */
				const char *list = !strcmp(f->name, "set_flags") ? "flag" : f->name + 4;
				const ProtobufCFieldDescriptor *h = mu_field_named(was, list), *to = mu_field_named(back, list);
				if (h && to)
					undo_take(was, h, back, to);
				if (to)
					undo_list_change(u, text, did, back, to);
				else
					undo_list(text, list);
			}
		} else if (!strcmp(f->name, "reset_usage")) {
			UNDO_CANNOT(u, "usage that was reset cannot be restored");
		} else if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
			Mu__Limits *l = limits_back(u, mu_field_pointer(did, f, 0), g ? mu_field_pointer(was, g, 0) : NULL, text);
			mu_field_set(back, f, &l, 1);
		} else if (f->label == PROTOBUF_C_LABEL_REPEATED) {
			continue; /* With its set_ word. */
		} else if (g && mu_field_count(was, g)) {
			undo_take(was, g, back, f);
			undo_list_change(u, text, did, back, f);
		} else if (f->type == PROTOBUF_C_TYPE_STRING) {
			const char *empty = !strcmp(f->name, "parent")	       ? "root"
					    : !strcmp(f->name, "preempt_mode") ? "cluster"
									       : "";
			mu_field_set(back, f, &empty, 1);
			undo_list_change(u, text, did, back, f);
		} else {
			int64_t value = default_of(f->name);
			mu_field_set(back, f, &value, 1);
			undo_list_change(u, text, did, back, f);
		}
	}
}

/* ---- rows ---- */

enum kind { QOS, ACCOUNT, USER, ASSOC, KINDS }; /* each may name those before it */
static const struct {
	const char *word;
	Mu__What what;
	Mu__AccountsChange__KindCase change;
	const ProtobufCMessageDescriptor *row, *put;
	const char *keys[4];
} kinds[KINDS] = {
    {"QOS",
     MU__WHAT__WHAT_QOS,
     MU__ACCOUNTS_CHANGE__KIND_QOS,
     &mu__qos_row__descriptor,
     &mu__qos_put__descriptor,
     {"name"}},
    {"account",
     MU__WHAT__WHAT_ACCOUNTS,
     MU__ACCOUNTS_CHANGE__KIND_ACCOUNT,
     &mu__account_row__descriptor,
     &mu__account_put__descriptor,
     {"name"}},
    {"user",
     MU__WHAT__WHAT_USERS,
     MU__ACCOUNTS_CHANGE__KIND_USER,
     &mu__user_row__descriptor,
     &mu__user_put__descriptor,
     {"name"}},
    {"association",
     MU__WHAT__WHAT_ASSOCS,
     MU__ACCOUNTS_CHANGE__KIND_ASSOC,
     &mu__assoc_row__descriptor,
     &mu__assoc_put__descriptor,
     {"account", "user", "partition"}},
};

struct back {
	struct undo *u;
	struct mu_map rows[UNDO_NOW + 1]; /* by title */
	void **was[KINDS];
	size_t count[KINDS];
	struct mu_buf changes; /* pointers */
	struct mu_buf text;
	size_t bytes; /* of CHANGES, packed */
	bool moves; /* CHANGES move an account, which a request can do only once */
};

static void back_free(struct back *b)
{
	for (enum undo_when when = UNDO_BEFORE; when <= UNDO_NOW; when++)
		mu_map_clear(&b->rows[when]);
	mu_buf_free(&b->changes);
	mu_buf_free(&b->text);
}

/* "association bio alice", of a row or of a change. */
static char *title(struct back *b, enum kind k, const ProtobufCMessage *m)
{
	struct mu_buf text = {0};

	mu_buf_str(&text, kinds[k].word);
	for (const char *const *key = kinds[k].keys; *key; key++)
		if (!undo_same(undo_text_of(m, mu_field_named(m, *key)), ""))
			mu_buf_printf(&text, " %s", undo_text_of(m, mu_field_named(m, *key)));
	return undo_taken(b->u, &text);
}

static void *row_at(struct back *b, enum undo_when when, enum kind k, const ProtobufCMessage *like)
{
	return mu_map_get_str(&b->rows[when], title(b, k, like));
}

static int load(struct back *b, enum undo_when when, enum kind k, struct mu_err *err)
{
	void **rows = NULL;
	size_t count = 0;
	int rc = undo_rows_at(b->u, when, kinds[k].what, kinds[k].row, &rows, &count, err);

	for (size_t i = 0; !rc && i < count; i++)
		mu_map_put_str(&b->rows[when], title(b, k, rows[i]), rows[i]);
	if (when == UNDO_BEFORE) {
		b->was[k] = rows;
		b->count[k] = count;
	}
	return rc;
}

/* ---- changes ---- */

/* Makes a step of the changes so far. */
static void flush(struct back *b)
{
	struct undo *u = b->u;

	if (!b->changes.len)
		return;
	Mu__AccountsChanged *all = UNDO_NEW(u, Mu__AccountsChanged, MU__ACCOUNTS_CHANGED__INIT);
	all->change = mu_arena_dup(&u->c->arena, b->changes.data, b->changes.len);
	all->n_change = b->changes.len / sizeof(void *);
	all->line = mu_arena_printf(&u->c->arena, "muster undo @%" PRIu64, u->pos);
	undo_step_event(u, MU__EVENT__KIND_ACCOUNTS_CHANGED, undo_taken(u, &b->text))->accounts_changed = all;
	mu_buf_reset(&b->changes);
	b->moves = false;
	b->bytes = 0;
}

static void add(struct back *b, Mu__AccountsChange__KindCase kind, void *message, const char *whose,
		const char *what)
{
	Mu__AccountsChange *c = UNDO_NEW(b->u, Mu__AccountsChange, MU__ACCOUNTS_CHANGE__INIT);

	c->kind_case = kind;
	memcpy((char *)c + protobuf_c_message_descriptor_get_field(c->base.descriptor, kind)->offset,
	       &message, sizeof message);
	size_t bytes = mu__accounts_change__get_packed_size(c);
	bool full = b->changes.len / sizeof(void *) == MGR_CHANGES_PER_REQUEST || b->bytes + bytes > MGR_REQUEST_BYTES_MAX;

	if (full || (b->moves && mgr_moves_account(c)))
		flush(b);
	b->moves = b->moves || mgr_moves_account(c);
	b->bytes += bytes;
	mu_buf_add(&b->changes, &c, sizeof c);
	mu_buf_printf(&b->text, "%s%s: %s", b->text.len ? "; " : "", whose, what);
}

/* A change of what LIKE names that says nothing yet. */
static void *blank(struct back *b, enum kind k, const ProtobufCMessage *like)
{
	ProtobufCMessage *change = mu_arena_alloc(&b->u->c->arena, kinds[k].put->sizeof_message);

	protobuf_c_message_init(kinds[k].put, change);
	for (const char *const *key = kinds[k].keys; *key; key++)
		undo_take(like, mu_field_named(like, *key), change, mu_field_named(change, *key));
	return change;
}

static void switch_on(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
	mu_field_set(m, f, &(protobuf_c_boolean){true}, 1);
}

/* WAS as it was, behind the account above it. Whom a QOS preempts may not be there yet: mend_lists says it.
 */
static void make_again(struct back *b, enum kind k, ProtobufCMessage *was)
{
	if (!was || row_at(b, UNDO_AFTER, k, was) || row_at(b, UNDO_NOW, k, was))
		return;
	mu_map_put_str(&b->rows[UNDO_NOW], title(b, k, was), was);
	if (k == ASSOC) {
		const Mu__AssocRow *a = (Mu__AssocRow *)was;
		Mu__AssocRow above = MU__ASSOC_ROW__INIT;
		above.account = a->user ? a->account : a->parent;
		make_again(b, k, row_at(b, UNDO_BEFORE, k, &above.base));
	}
	ProtobufCMessage *change = blank(b, k, was);
	for (unsigned i = 0; i < change->descriptor->n_fields; i++) {
		const ProtobufCFieldDescriptor *f = &change->descriptor->fields[i], *g = mu_field_named(was, f->name);
		if (!strcmp(f->name, "set_qos_delta") && !((Mu__AssocRow *)was)->n_qos_delta)
			continue;
		if (!strcmp(f->name, "create") || !strncmp(f->name, "set_", 4))
			switch_on(change, f);
		else if (g && mu_field_count(was, g) && strcmp(f->name, "preempt") != 0)
			undo_take(was, g, change, f);
	}
	if (k == ASSOC && ((Mu__AssocRow *)was)->zero_priority) /* A row does not store a priority of 0. */
		((Mu__AssocPut *)change)->has_priority = true;
	add(b, kinds[k].change, change, title(b, k, was), "recreated");
}

/* How many values ROW, which may be NULL, has in its field NAME. */
static size_t extent(const ProtobufCMessage *row, const char *name)
{
	const ProtobufCFieldDescriptor *f = row ? mu_field_named(row, name) : NULL;

	return f ? mu_field_count(row, f) : 0;
}

/* What is removed also leaves the rows that name it. */
static void mend_lists(struct back *b)
{
	static const struct {
		enum kind kind;
		const char *of_row, *of_change, *word;
	} names[] = {{QOS, "preempt", "preempt", "set_preempt"},
		     {ACCOUNT, "coordinator", "coordinator_add", NULL},
		     {USER, "default_account", "default_account", NULL},
		     {ASSOC, "qos", "qos", "set_qos"},
		     {ASSOC, "default_qos", "default_qos", NULL}};

	for (size_t n = 0; n < sizeof names / sizeof *names; n++)
		for (size_t i = 0; i < b->count[names[n].kind]; i++) {
			enum kind k = names[n].kind;
			const char *name = names[n].of_row;
			const ProtobufCMessage *was = b->was[k][i], *now = row_at(b, UNDO_NOW, k, was);
			size_t left = extent(row_at(b, UNDO_AFTER, k, was), name);
			if (!now || left >= extent(was, name) ||
			    (now == was ? k >= USER : extent(now, name) != left))
				continue;
			ProtobufCMessage *change = blank(b, k, was);
			undo_take(was, mu_field_named(was, name), change, mu_field_named(change, names[n].of_change));
			if (names[n].word)
				switch_on(change, mu_field_named(change, names[n].word));
			add(b, kinds[k].change, change, title(b, k, was), name);
		}
}

/* Removing a user also removes the associations that they have been given since. */
static void warn_of_associations(struct back *b, const char *user)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const ProtobufCMessage *row; (row = mu_map_seek(&b->rows[UNDO_NOW], key, len, key != NULL, &key, &len));) {
		const Mu__AssocRow *a = (const Mu__AssocRow *)row;

		if (row->descriptor != kinds[ASSOC].row || !undo_same(a->user, user) || row_at(b, UNDO_AFTER, ASSOC, row))
			continue;
		undo_warn(b->u, mu_arena_printf(&b->u->c->arena, "this removes %s, which was added later", title(b, ASSOC, row)));
	}
}

/* A user whom PrivateData hides from the caller has no row at any time. */
static bool is_user_removed(struct back *b, const char *user)
{
	const char *key = mu_arena_printf(&b->u->c->arena, "%s %s", kinds[USER].word, user);

	return mu_map_get_str(&b->rows[UNDO_AFTER], key) && !mu_map_get_str(&b->rows[UNDO_NOW], key);
}

static void take_away(struct back *b, enum kind k, const ProtobufCMessage *did)
{
	Mu__AccountsRemove *r = UNDO_NEW(b->u, Mu__AccountsRemove, MU__ACCOUNTS_REMOVE__INIT);
	char **name[] = {[QOS] = &r->qos, [ACCOUNT] = &r->account, [USER] = &r->user};

	if (k == ASSOC && undo_same(((const Mu__AssocPut *)did)->user, ""))
		return; /* It goes with its account. */
	if (k == ASSOC && is_user_removed(b, ((const Mu__AssocPut *)did)->user))
		return; /* It went with its user. */
	if (k == USER && b->u->level == CALLER_USER)
		return; /* A coordinator can remove only the user's associations. */
	if (k == ASSOC)
		r->assoc = blank(b, k, did);
	else
		*name[k] = (char *)undo_text_of(did, mu_field_named(did, "name"));
	if (k == USER)
		warn_of_associations(b, r->user);
	mu_map_del_str(&b->rows[UNDO_NOW], title(b, k, did));
	add(b, MU__ACCOUNTS_CHANGE__KIND_REMOVE, r, title(b, k, did), "removed");
}

static void set_back(struct back *b, enum kind k, const ProtobufCMessage *did, const ProtobufCMessage *was)
{
	ProtobufCMessage *change = blank(b, k, did);
	struct mu_buf text = {0};

	fields_back(b->u, did, was, change, kinds[k].keys, &text);
	if (k == ASSOC && extent(did, "set_qos") && extent(was, "qos_delta")) {
		switch_on(change, mu_field_named(change, "set_qos_delta"));
		undo_take(was, mu_field_named(was, "qos_delta"), change, mu_field_named(change, "qos_delta"));
	} else if (k == ASSOC && extent(did, "set_qos_delta") && !extent(was, "qos_delta")) {
		((Mu__AssocPut *)change)->has_set_qos_delta = ((Mu__AssocPut *)change)->set_qos_delta = 0;
		switch_on(change, mu_field_named(change, "set_qos"));
		undo_take(was, mu_field_named(was, "qos"), change, mu_field_named(change, "qos"));
	}
	if (extent(did, "coordinator_add") || extent(did, "coordinator_remove")) {
		undo_take(did, mu_field_named(did, "coordinator_add"), change, mu_field_named(change, "coordinator_remove"));
		undo_take(did, mu_field_named(did, "coordinator_remove"), change, mu_field_named(change, "coordinator_add"));
		undo_list(&text, "coordinators");
	}
	if (text.len)
		add(b, kinds[k].change, change, title(b, k, did), undo_taken(b->u, &text));
}

static void one_change(struct back *b, const Mu__AccountsChange *c)
{
	const ProtobufCMessage *did[] = {[QOS] = (void *)c->qos,
					 [ACCOUNT] = (void *)c->account,
					 [USER] = (void *)c->user,
					 [ASSOC] = (void *)c->assoc};

	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_CATALOG)
		UNDO_CANNOT(b->u, "changes to other clusters, WCKeys, resources and job records are not undone");
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_SYNC_MARK)
		UNDO_CANNOT(b->u, "the marks of records that are shared with Slurm are not undone");
	if (c->kind_case == MU__ACCOUNTS_CHANGE__KIND_RENAME)
		UNDO_CANNOT(b->u, "a user's new name is not undone: use sacctmgr modify user set NewName=");
	for (enum kind k = QOS; k < KINDS; k++) {
		if (c->kind_case != kinds[k].change || !row_at(b, UNDO_NOW, k, did[k]))
			continue;
		const ProtobufCMessage *was = row_at(b, UNDO_BEFORE, k, did[k]);
		const void *after = row_at(b, UNDO_AFTER, k, did[k]);
		undo_warn_of_changes(b->u, title(b, k, did[k]), was, after, row_at(b, UNDO_NOW, k, did[k]),
				     "id created_usec used used_usec fair");
		if (was)
			set_back(b, k, did[k], was);
		else
			take_away(b, k, did[k]);
	}
}

static void bring_back(struct back *b)
{
	if (b->u->mixed_accounts) { /* Rows are known only behind a whole entry. */
		UNDO_CANNOT(b->u, "its deletions cannot be separated from other changes made at the same "
				  "time: see muster diff");
		return;
	}
	for (enum kind k = QOS; k < KINDS; k++)
		for (size_t i = 0; i < b->count[k]; i++)
			make_again(b, k, b->was[k][i]);
	if (!b->changes.len)
		return;
	mend_lists(b);
	UNDO_CANNOT(b->u, "the usage of deleted entities cannot be restored");
}

/* Asks the controller whether it would take the first request. The others build on it, so they are refused with it. */
static int withdraw_if_refused(struct undo *u, struct mu_err *err)
{
	struct mu_err refusal = {0};
	size_t first = 0;

	while (first < u->steps && !u->step[first].request)
		first++;
	if (first == u->steps || !account_request_check(u->c, u->step[first].request->event->event->accounts_changed, &refusal))
		return 0;
	if (refusal.code == MU_ECONNECT || refusal.code == MU_ETIMEOUT)
		return mu_fail(err, refusal.code, "%s", refusal.text);
	for (struct undo_step *step = u->step + first; step < u->step + u->steps; step++) {
		if (!step->request)
			continue;
		step->text = mu_arena_printf(&u->c->arena, "%s: %s", step->text, refusal.text);
		step->request = NULL;
		u->cannot++;
	}
	return 0;
}

int undo_accounts(struct undo *u, struct mu_err *err)
{
	MU_CLEANUP(back_free) struct back b = {.u = u};
	bool removed = false;
	int rc = 0;

	for (enum undo_when when = UNDO_BEFORE; when <= UNDO_NOW; when++)
		for (enum kind k = QOS; k < KINDS && !rc; k++)
			rc = load(&b, when, k, err);
	if (rc)
		return rc;
	for (size_t e = 0; e < u->event_count; e++) {
		const Mu__AccountsChanged *did = u->events[e]->accounts_changed;

		for (size_t i = 0; i < did->n_change; i++)
			removed = removed || did->change[i]->kind_case == MU__ACCOUNTS_CHANGE__KIND_REMOVE;
	}
	if (removed)
		bring_back(&b);
	for (size_t e = u->event_count; e-- > 0;) {
		const Mu__AccountsChanged *did = u->events[e]->accounts_changed;

		for (size_t i = did->n_change; i-- > 0;)
			one_change(&b, did->change[i]);
	}
	flush(&b);
	return withdraw_if_refused(u, err);
}
