/* query/read/private.c: accounts, users, associations and reservations, as far as the caller may see them. */
#include <string.h>

#include "proto/schema/pb.h"
#include "proto/schema/reservation.pb-c.h"
#include "query/read/answer.h"
#include "query/read/private.h"
#include "query/store/deleted.h"
#include "query/store/store.h"

bool answer_hides(const struct answer *a, unsigned private_bit)
{
	return a->rights.hidden & private_bit;
}

static const char *name_of(struct answer *a, struct mu_view key)
{
	return mu_arena_printf(a->arena, "%.*s", (int)key.len, (const char *)key.data);
}

static int add_account(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct answer *a = arg;

	return query_sees_account(&a->rights, name_of(a, key)) ? answer_plain(a, key, row) : 0;
}

static int add_user(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	struct answer *a = arg;

	if (answer_hides(a, VIEW_PRIVATE_USERS) && !query_is_caller(&a->rights, name_of(a, key)))
		return 0;
	return answer_plain(a, key, row);
}

static int add_assoc(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct answer *a = arg;

	if (answer_hides(a, VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS)) {
		const Mu__AssocRow *assoc =
		    (Mu__AssocRow *)mu_pb_unpack(&mu__assoc_row__descriptor, row.data, row.len, &arena);

		if (!assoc || !query_sees_association(&a->rights, assoc->account, assoc->user))
			return 0;
	}
	return answer_plain(a, key, row);
}

/* The default WCKey stays, as in Slurm. */
static int add_without_wckeys(struct answer *a, struct mu_view key, Mu__CatalogRow *row)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	row->member->n_wckey = 0;
	mu_pb_pack(&row->base, &bytes);
	return answer_plain(a, key, (struct mu_view){mu_arena_dup(a->arena, bytes.data, bytes.len), bytes.len});
}

static int add_catalog_row(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct answer *a = arg;
	Mu__CatalogRow *r = (Mu__CatalogRow *)mu_pb_unpack(&mu__catalog_row__descriptor, row.data, row.len, &arena);

	if (!r || r->job)
		return 0;
	if (r->assoc && answer_hides(a, VIEW_PRIVATE_ACCOUNTS | VIEW_PRIVATE_USERS) &&
	    !query_sees_association(&a->rights, r->assoc->account, r->assoc->user))
		return 0;
	if (r->member && answer_hides(a, VIEW_PRIVATE_USERS) && !query_is_caller(&a->rights, r->member->user))
		return 0;
	if (r->member && r->member->n_wckey && a->rights.hides_wckeys && !query_is_caller(&a->rights, r->member->user))
		return add_without_wckeys(a, key, r);
	return answer_plain(a, key, row);
}

int answer_add_any(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return answer_plain(arg, key, row);
}

int answer_each_deleted(struct answer *a, uint8_t kind, source_sink sink, void *arg)
{
	MU_CLEANUP(view__scan_done) struct view_scan scan = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf from = {0};
	const uint8_t head[] = {VIEW_DELETED_INDEX, kind}, to[] = {VIEW_DELETED_INDEX, kind + 1};
	struct mu_view after = answer_page_key(a);
	int code = 0;

	mu_buf_add(&from, head, sizeof head);
	if (after.len) {
		mu_buf_add(&from, after.data, after.len);
		mu_buf_add(&from, "", 1);
	}
	view__scan(a->source.v, a->source.snapshot, VIEW_INDEX, (struct mu_view){from.data, from.len},
		   (struct mu_view){to, sizeof to}, &scan);
	for (; !code && view__scan_valid(&scan); view__scan_next(&scan)) {
		struct mu_view key = view__scan_key(&scan);

		if (key.len > sizeof head + VIEW_DELETED_TAIL && mu_get_be64(key.data + key.len - 8) <= a->source.pos)
			code = sink(arg, (struct mu_view){key.data + sizeof head, key.len - sizeof head},
				    view__scan_value(&scan), a->err);
	}
	return code ? code : view__scan_end(&scan, "reading deleted records", a->err);
}

static int each_row(struct answer *a, uint8_t kind, source_sink sink)
{
	if (a->query->deleted)
		return answer_each_deleted(a, kind, sink, a);
	return source_each(&a->source, kind, (struct mu_view){0}, answer_page_key(a), sink, a, a->err);
}

int answer_people(struct answer *a)
{
	switch (a->query->what) {
	case MU__WHAT__WHAT_ACCOUNTS:
		return each_row(a, SCH_ROW_ACCOUNT, add_account);
	case MU__WHAT__WHAT_USERS:
		return each_row(a, SCH_ROW_USER, add_user);
	case MU__WHAT__WHAT_CATALOG:
		return each_row(a, SCH_ROW_CATALOG, add_catalog_row);
	case MU__WHAT__WHAT_QOS:
		return each_row(a, SCH_ROW_QOS, answer_add_any);
	default:
		return each_row(a, SCH_ROW_ASSOC, add_assoc);
	}
}

static bool admits_user(const struct query_rights *r, const Mu__ReservationRow *v)
{
	bool listed = false;

	for (size_t i = 0; i < v->n_user && !listed; i++)
		listed = query_is_caller(r, v->user[i]);
	return !v->n_user || listed != v->deny_users;
}

static bool admits_account(const struct query_rights *r, const Mu__ReservationRow *v)
{
	const uint8_t *key = NULL;
	size_t len = 0;

	for (const char *own; (own = mu_map_seek(&r->member, key, len, key != NULL, &key, &len));) {
		bool listed = false;

		for (size_t i = 0; i < v->n_account && !listed; i++)
			listed = query_account_within(r, own, v->account[i]);
		if (listed != v->deny_accounts)
			return true;
	}
	return !v->n_account || (v->deny_accounts && !r->member.count);
}

static bool admits_group(const struct query_caller *caller, const Mu__ReservationRow *v)
{
	for (size_t i = 0; v->n_gid && i < caller->group_count; i++)
		if (answer_any_number(v->gid, v->n_gid, caller->groups[i]))
			return true;
	return !v->n_gid;
}

/* A private reservation is shown to those who can use it: they must match each of its lists. */
static int add_reservation(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct answer *a = arg;

	if (answer_hides(a, VIEW_PRIVATE_RESERVATIONS)) {
		const Mu__ReservationRow *v =
		    (Mu__ReservationRow *)mu_pb_unpack(&mu__reservation_row__descriptor, row.data, row.len, &arena);

		if (!v || !admits_user(&a->rights, v) || !admits_account(&a->rights, v) || !admits_group(a->caller, v))
			return 0;
	}
	return answer_plain(a, key, row);
}

int answer_reservations(struct answer *a)
{
	return source_each(&a->source, SCH_ROW_RESERVATION, (struct mu_view){0}, answer_page_key(a), add_reservation, a,
			   a->err);
}
