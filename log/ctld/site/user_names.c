/* log/ctld/site/user_names.c: see user_names.h. */
#include "log/ctld/site/user_names.h"

#include <string.h>
#include <strings.h>

#include "log/ctld/commit/own_event.h"
#include "log/ctld/runtime/post.h"
#include "log/os/diag.h"
#include "log/os/nss.h"
#include "log/os/offload.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"

enum { LOOKUPS_AT_A_TIME = 100, RENAMES_AT_A_TIME = 32, PAUSE_MSEC = 3600 * 1000 };

/* In both lists a NUL follows each name. */
static struct {
	struct mu_buf names;   /* that are being looked up */
	struct mu_buf renames; /* pairs of a stored name and its login name */
	size_t looked_up_bytes, renamed_bytes;
	int64_t due_msec;
} check;

static void add_name(struct mu_buf *list, const char *name)
{
	if (name && *name)
		mu_buf_add(list, name, strlen(name) + 1);
}

static char *take_name(const struct mu_buf *list, size_t *offset)
{
	char *name = (char *)list->data + *offset;

	*offset += strlen(name) + 1;
	return name;
}

static int add_user(void *list, const struct sch_key *key, const uint8_t *bytes, size_t len)
{
	mu_buf_add(list, key->bytes, key->len);
	mu_buf_add(list, "", 1);
	return 0;
}

static int add_reservation_users(void *list, const struct sch_key *key, const uint8_t *bytes, size_t len)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__ReservationRow *row =
	    (void *)mu_pb_unpack(&mu__reservation_row__descriptor, bytes, len, &arena);

	for (size_t i = 0; row && i < row->n_user; i++)
		add_name(list, row->user[i]);
	return 0;
}

/* Without the domain of NAME@DOMAIN or DOMAIN\NAME. */
static char *bare_name(const char *name, struct mu_arena *arena)
{
	const char *backslash = strrchr(name, '\\');

	if (backslash)
		name = backslash + 1;
	return mu_arena_printf(arena, "%.*s", (int)strcspn(name, "@"), name);
}

/* A login name that differs in more than case and domain may be a local account of this controller that
 * shares the UID by accident. No other leader could undo that change. */
static bool is_respelling(const char *name, const char *login, struct mu_arena *arena)
{
	return strcmp(login, name) != 0 && strcasecmp(bare_name(login, arena), bare_name(name, arena)) == 0;
}

/* Runs on a thread of its own. */
static int find_renames(const char *what, const void *names, struct mu_buf *out, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};

	for (const char *name = names; *name; name += strlen(name) + 1) {
		MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

		if (mu_map_put_str(&seen, name, (void *)name))
			continue;
		const char *login = nss_login_name(name, &arena);

		if (login && is_respelling(name, login, &arena)) {
			add_name(out, name);
			add_name(out, login);
		}
	}
	return 0;
}

static int propose_if_admitted(struct ctl *c, Mu__Event event, struct mu_err *err)
{
	Mu__Author author = ctl_own_author();

	event.author = &author;
	int code = sch_admit(c->st, &event, err);

	if (!code)
		ctl_propose_own(c, &event);
	return code;
}

static void rename_next_user(struct ctl *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__UserRename names = MU__USER_RENAME__INIT;
	Mu__AccountsChange change = MU__ACCOUNTS_CHANGE__INIT, *list = &change;
	Mu__AccountsChanged changed = MU__ACCOUNTS_CHANGED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	struct mu_err err = {0};

	names.name = take_name(&check.renames, &check.renamed_bytes);
	names.new_name = take_name(&check.renames, &check.renamed_bytes);
	change.kind_case = MU__ACCOUNTS_CHANGE__KIND_RENAME;
	change.rename = &names;
	changed.change = &list;
	changed.n_change = 1;
	changed.line = mu_arena_printf(&arena, "modify user %s set NewName=%s", names.name, names.new_name);
	event.kind_case = MU__EVENT__KIND_ACCOUNTS_CHANGED;
	event.accounts_changed = &changed;
	int code = propose_if_admitted(c, event, &err);

	if (!code)
		diag_info("Renaming user %s to %s, the login name of that UID.", names.name, names.new_name);
	else if (code != MU_EUSER) /* Only a reservation names such a user. */
		diag_info("Cannot rename user %s to the login name %s: %s.", names.name, names.new_name,
			  err.text);
}

struct renaming {
	struct mu_map logins; /* by stored name */
	struct mu_buf rows;   /* Mu__ReservationRow with a name and its new users */
	struct mu_arena arena;
};

static int respell_reservation(void *arg, const struct sch_key *key, const uint8_t *bytes, size_t len)
{
	MU_CLEANUP(mu_map_clear) struct mu_map seen = {0};
	struct renaming *r = arg;
	const Mu__ReservationRow *old =
	    (void *)mu_pb_unpack(&mu__reservation_row__descriptor, bytes, len, &r->arena);
	Mu__ReservationRow row = MU__RESERVATION_ROW__INIT;
	bool differs = false;

	if (!old)
		return 0;
	row.name = old->name;
	row.has_deny_users = row.deny_users = old->deny_users;
	row.user = old->user;
	for (size_t i = 0; i < old->n_user; i++) {
		char *login = mu_map_get_str(&r->logins, old->user[i]), *name = login ? login : old->user[i];

		differs = differs || login;
		if (!mu_map_put_str(&seen, name, name))
			row.user[row.n_user++] = name;
	}
	if (differs)
		mu_buf_add(&r->rows, &row, sizeof row);
	return 0;
}

static void rename_in_reservations(struct ctl *c)
{
	struct renaming r = {0};

	for (size_t offset = 0; offset < check.renames.len;) {
		const char *stored = take_name(&check.renames, &offset);

		mu_map_put_str(&r.logins, stored, take_name(&check.renames, &offset));
	}
	(void)sch_rows(c->st, SCH_ROW_RESERVATION, respell_reservation, &r);
	for (size_t offset = 0; offset < r.rows.len; offset += sizeof(Mu__ReservationRow)) {
		Mu__ReservationChanged change = MU__RESERVATION_CHANGED__INIT;
		Mu__Event event = MU__EVENT__INIT;
		struct mu_err err = {0};

		change.row = (void *)(r.rows.data + offset);
		change.has_set_users = change.set_users = true;
		event.kind_case = MU__EVENT__KIND_RESERVATION_CHANGED;
		event.reservation_changed = &change;
		if (propose_if_admitted(c, event, &err))
			diag_info("Cannot give the users of reservation %s their login names: %s.",
				  change.row->name, err.text);
	}
	mu_map_clear(&r.logins);
	mu_buf_free(&r.rows);
	mu_arena_free(&r.arena);
}

static void list_names(const struct ctl *c)
{
	(void)sch_rows(c->st, SCH_ROW_USER, add_user, &check.names);
	(void)sch_rows(c->st, SCH_ROW_RESERVATION, add_reservation_users, &check.names);
	check.looked_up_bytes = check.renamed_bytes = 0;
	check.due_msec = ctl_mono_msec() + PAUSE_MSEC;
}

/* One call for all the names of a large site would take long enough to be reported as a hang. */
static void look_up_names(void)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf batch = {0}, found = {0};
	size_t end = check.looked_up_bytes;

	for (unsigned i = 0; i < LOOKUPS_AT_A_TIME && end < check.names.len; i++)
		add_name(&batch, take_name(&check.names, &end));
	mu_buf_add(&batch, "", 1);
	const struct offload request = {.work = find_renames,
					.name = "the user directory",
					.data = batch.data,
					.data_bytes = batch.len,
					.wait_msec = 1,
					.shares_descriptors = true};

	if (offload_call(&request, &found, NULL) == MU_EBUSY)
		return;
	if (found.len)
		mu_buf_add(&check.renames, found.data, found.len);
	check.looked_up_bytes = end;
	if (end == check.names.len)
		mu_buf_free(&check.names);
}

void ctl_user_names_housekeeping(struct ctl *c)
{
	if (!c->leader_ready || c->suspect) {
		mu_buf_free(&check.names);
		mu_buf_free(&check.renames);
		ctl_user_names_check_soon();
	} else if (check.names.len) {
		look_up_names();
	} else if (check.renamed_bytes < check.renames.len) {
		for (unsigned i = 0; i < RENAMES_AT_A_TIME && check.renamed_bytes < check.renames.len; i++)
			rename_next_user(c);
	} else if (check.renames.len) {
		rename_in_reservations(c);
		mu_buf_free(&check.renames);
	} else if (ctl_mono_msec() >= check.due_msec) {
		list_names(c);
	}
}

void ctl_user_names_check_soon(void)
{
	check.due_msec = 0;
}
