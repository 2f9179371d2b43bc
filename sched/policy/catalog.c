/* See catalog.h. */
#include "sched/policy/catalog.h"

#include <stdlib.h>
#include <strings.h>

#include "proto/base/hash.h"
#include "sched/policy/account_rows.h"
#include "sched/record/intern.h"
#include "sched/record/require_level.h"
#include "sched/state/account.h"
#include "sched/state/digest.h"
#include "sched/state/licence.h"
#include "sched/state/mentions.h"

enum { TEXT_BYTES_MAX = 65535, WCKEYS_MAX = 1000, SHARES_MAX = 64 };

/* ---- keys ---- */

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

/* Cluster names are kept in lower case, whatever this cluster's configuration has. */
static char *cluster_key(struct mu_arena *arena, const char *name)
{
	char *key = mu_arena_strdup(arena, or_empty(name));

	for (char *p = key; *p; p++)
		if (*p >= 'A' && *p <= 'Z')
			*p += 'a' - 'A';
	return key;
}

static char *member_key(struct mu_arena *arena, const char *cluster, const char *user)
{
	return mu_arena_printf(arena, "m/%s/%s", cluster_key(arena, cluster), or_empty(user));
}

static char *assoc_key(struct mu_arena *arena, const char *cluster, const char *account, const char *user,
		       const char *partition)
{
	return mu_arena_printf(arena, "a/%s/%s/%s/%s", cluster_key(arena, cluster), or_empty(account),
			       or_empty(user), or_empty(partition));
}

static char *change_key(struct mu_arena *arena, const Mu__CatalogChange *c)
{
	if (c->cluster)
		return mu_arena_printf(arena, "c/%s", cluster_key(arena, c->cluster->name));
	if (c->assoc)
		return assoc_key(arena, c->cluster_name, c->assoc->account, c->assoc->user,
				 c->assoc->partition);
	if (c->member)
		return member_key(arena, c->cluster_name, c->member->user);
	if (c->resource)
		return mu_arena_printf(arena, "r/%s@%s", or_empty(c->resource->name),
				       or_empty(c->resource->server));
	return mu_arena_printf(arena, "j/%u", c->job->job);
}

static struct sch_catalog *find(const struct sch_state *st, const char *key)
{
	return mu_map_get_str(&st->accounts.catalog, key);
}

static bool is_local(const struct sch_state *st, const char *cluster)
{
	return strcasecmp(cluster, or_empty(st->cluster->name)) == 0;
}

bool sch__catalog_has_cluster(const struct sch_state *st, const char *name, struct mu_arena *arena)
{
	return is_local(st, name) || find(st, mu_arena_printf(arena, "c/%s", cluster_key(arena, name)));
}

const Mu__AssocRow *sch__catalog_assoc(const struct sch_state *st, const char *cluster, const Mu__AssocPut *p,
				       struct mu_arena *arena)
{
	const struct sch_catalog *c = find(st, assoc_key(arena, cluster, p->account, p->user, p->partition));

	return c ? c->row->assoc : NULL;
}

const Mu__MemberRecord *sch__catalog_member(const struct sch_state *st, const char *cluster, const char *user,
					    struct mu_arena *arena)
{
	const struct sch_catalog *c = find(st, member_key(arena, cluster, user));

	return c ? c->row->member : NULL;
}

/* ---- checks ---- */

static bool is_word(const char *name, const char *banned)
{
	if (!name || !*name || strlen(name) > SCH_CATALOG_NAME_MAX)
		return false;
	for (const char *p = name; *p; p++)
		if ((unsigned char)*p < ' ' || strchr(banned, *p))
			return false;
	return true;
}

static int check_resource(const Mu__ResourceRecord *r, struct mu_err *err)
{
	uint64_t allowed = 0;

	if (!is_word(r->name, " ,;:=|@") || !is_word(r->server, " ,;:=|"))
		return mu_fail(
		    err, MU_EINVAL,
		    "A resource and its server need names of up to %d bytes without spaces or , ; : = |",
		    SCH_CATALOG_NAME_MAX);
	if (r->n_share > SHARES_MAX || r->count > INT32_MAX)
		return mu_fail(err, MU_ELIMIT, "A resource has at most %d clusters and a count of %d",
			       SHARES_MAX, INT32_MAX);
	for (size_t i = 0; i < r->n_share; i++) {
		if (!r->share[i]->cluster)
			return mu_fail(err, MU_EINVAL, "A share of resource %s names no cluster", r->name);
		allowed += r->share[i]->allowed;
	}
	if (allowed > (r->absolute ? r->count : 100))
		return mu_fail(err, MU_EINVAL,
			       "The clusters' shares of %s@%s add up to %llu, which is more than %u%s",
			       r->name, r->server, (unsigned long long)allowed, r->absolute ? r->count : 100,
			       r->absolute ? "" : "%");
	return 0;
}

static int check_wckeys(const Mu__MemberPut *p, struct mu_err *err)
{
	if (p->n_wckey_add > WCKEYS_MAX)
		return mu_fail(err, MU_ELIMIT, "A user has at most %d WCKeys", WCKEYS_MAX);
	for (size_t i = 0; i < p->n_wckey_add; i++)
		if (!is_word(p->wckey_add[i], ",|*'\""))
			return mu_fail(
			    err, MU_EINVAL,
			    "\"%.64s\" is no name for a WCKey: use up to %d bytes without , | * or quotes",
			    p->wckey_add[i], SCH_CATALOG_NAME_MAX);
	return 0;
}

static bool is_allowed(const struct sch_state *st, const Mu__Author *author, bool coordinator,
		       const Mu__CatalogChange *c)
{
	unsigned level = sch__admin_level(st, author);
	const Mu__MemberPut *member = c->member;

	if (c->job) {
		const struct sch_job *j = sch__job(st, c->job->job);

		return level || (c->job->uid == author->uid && (!j || j->who->uid == author->uid) &&
				 !c->job->admin_comment && !c->job->system_comment && !c->job->wckey);
	}
	if (member && !c->remove && !member->n_wckey_add && !member->n_wckey_remove &&
	    sch__same(member->user, author->user))
		return true;
	return c->assoc || member ? level || coordinator : level == 2;
}

int sch__catalog_check(const struct sch_state *st, const Mu__Author *author, bool coordinator,
		       const Mu__CatalogChange *c, struct mu_arena *arena, struct mu_err *err)
{
	int records = !!c->cluster + !!c->assoc + !!c->member + !!c->resource + !!c->job;

	if (records != 1 || ((c->assoc || c->member) && !c->cluster_name) ||
	    (c->cluster && !c->cluster->name) || (c->assoc && !c->assoc->account) ||
	    (c->member && !c->member->user))
		return mu_fail(err, MU_EINVAL, "A change to the accounting catalog must name one record");
	if (!is_allowed(st, author, coordinator, c))
		return mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
	if (c->job && c->job->extra && sch__require_level(st, SCH_LEVEL_EDIT_EXTRA, "Extra", err))
		return err->code;
	/* Leaves room for renaming the user. */
	if (strlen(change_key(arena, c)) > SCH_KEY_MAX - SCH_CATALOG_NAME_MAX)
		return mu_fail(err, MU_ELIMIT, "The names in \"%.64s...\" are longer than %d bytes together",
			       change_key(arena, c), SCH_KEY_MAX - SCH_CATALOG_NAME_MAX);
	if (mu__catalog_change__get_packed_size(c) > TEXT_BYTES_MAX)
		return mu_fail(err, MU_ELIMIT, "An accounting record takes at most %d bytes", TEXT_BYTES_MAX);
	if (!c->remove && st->accounts.catalog.count >= SCH_CATALOG_ROWS_MAX)
		return mu_fail(err, MU_ELIMIT, "The accounting catalog has at most %d records",
			       SCH_CATALOG_ROWS_MAX);
	if (c->cluster && c->remove && is_local(st, c->cluster->name))
		return mu_fail(err, MU_EINVAL, "Cluster %s stores the accounts and cannot be deleted",
			       c->cluster->name);
	if (c->assoc && is_local(st, c->cluster_name))
		return mu_fail(err, MU_EINVAL, "The associations of this cluster are not in the catalog");
	if (c->remove)
		return 0;
	return c->resource ? check_resource(c->resource, err) : c->member ? check_wckeys(c->member, err) : 0;
}

/* ---- changes ---- */

/* The row under the key of BLANK, which is copied if there is none. It counts as changed. */
static Mu__CatalogRow *row_for(struct sch_state *st, const Mu__CatalogRow *blank)
{
	struct sch_catalog *c = find(st, blank->key);

	if (!c)
		c = sch__catalog_build(st, sch__copy_message(&blank->base));
	sch__touch(st, &c->rec);
	return c->row;
}

static void replace_row(struct sch_state *st, const Mu__CatalogRow *row)
{
	Mu__CatalogRow *copy = sch__copy_message(&row->base), *old = row_for(st, row);
	struct sch_catalog *c = find(st, row->key);

	sch__mentions_index(st, &c->rec, false);
	c->row = copy;
	sch__mentions_index(st, &c->rec, true);
	mu__catalog_row__free_unpacked(old, NULL);
}

static void drop(struct sch_state *st, struct sch_catalog *c)
{
	mu_map_del_str(&st->accounts.catalog, c->row->key);
	sch__mentions_index(st, &c->rec, false);
	sch__gone(st, &c->rec);
}

static Mu__ClusterRecord *cluster_record(struct sch_ev *ev, const char *name)
{
	Mu__ClusterRecord record = MU__CLUSTER_RECORD__INIT;
	Mu__CatalogRow blank = MU__CATALOG_ROW__INIT;

	record.name = cluster_key(ev->arena, name);
	blank.key = mu_arena_printf(ev->arena, "c/%s", record.name);
	blank.cluster = &record;
	return row_for(ev->st, &blank)->cluster;
}

static void put_cluster(struct sch_ev *ev, const Mu__ClusterRecord *p)
{
	Mu__ClusterRecord *r = cluster_record(ev, p->name);

	if (p->classification)
		sch__replace(&r->classification, p->classification);
	if (p->features)
		sch__replace(&r->features, p->features);
}

static void drop_cluster(struct sch_ev *ev, const char *name)
{
	struct sch_state *st = ev->st;

	for (struct sch_catalog *c = sch__catalog_next(st, "", NULL); c; c = sch__catalog_next(st, "", c)) {
		Mu__ResourceRecord *r = c->row->resource;

		if (sch__same(c->row->cluster_name, name))
			drop(st, c);
		for (size_t i = r ? r->n_share : 0; i-- > 0;) {
			if (!sch__same(r->share[i]->cluster, name))
				continue;
			mu__resource_share__free_unpacked(r->share[i], NULL);
			memmove(r->share + i, r->share + i + 1, (--r->n_share - i) * sizeof(*r->share));
			sch__touch(st, &c->rec);
		}
	}
}

static void put_assoc(struct sch_ev *ev, Mu__CatalogRow *blank, const Mu__AssocPut *p)
{
	Mu__AssocRow assoc = MU__ASSOC_ROW__INIT;

	assoc.account = p->account;
	assoc.user = p->user && *p->user ? p->user : NULL;
	assoc.partition = p->partition && *p->partition ? p->partition : NULL;
	if (!find(ev->st, blank->key)) {
		Mu__ClusterRecord *cluster = cluster_record(ev, blank->cluster_name);

		SCH_SET(cluster, last_assoc_id, cluster->last_assoc_id + 1);
		SCH_SET(&assoc, id, cluster->last_assoc_id);
		SCH_SET(&assoc, created_usec, ev->now);
	}
	blank->assoc = &assoc;
	Mu__AssocRow *row = row_for(ev->st, blank)->assoc;
	struct sch_rec *rec = &find(ev->st, blank->key)->rec;

	blank->assoc = NULL;
	sch__mentions_index(ev->st, rec, false);
	sch__assoc_row_put(ev->st, row, p);
	if (row->n_qos_delta)
		sch__names_set(&row->qos, &row->n_qos, NULL, 0);
	sch__mentions_index(ev->st, rec, true);
}

static size_t wckey_index(const Mu__MemberRecord *r, const char *name)
{
	size_t i = 0;

	while (i < r->n_wckey && strcasecmp(r->wckey[i]->name, name) != 0)
		i++;
	return i;
}

static void add_wckey(struct sch_ev *ev, const char *cluster_name, Mu__MemberRecord *r, char *name)
{
	Mu__Wckey key = MU__WCKEY__INIT;

	if (wckey_index(r, name) < r->n_wckey || r->n_wckey >= WCKEYS_MAX)
		return;
	Mu__ClusterRecord *cluster = cluster_record(ev, cluster_name);

	SCH_SET(cluster, last_wckey_id, cluster->last_wckey_id + 1);
	SCH_SET(&key, id, cluster->last_wckey_id);
	key.name = name;
	Mu__Wckey **grown = realloc(r->wckey, (r->n_wckey + 1) * sizeof(*grown));
	if (!grown)
		abort();
	r->wckey = grown;
	r->wckey[r->n_wckey++] = sch__copy_message(&key.base);
}

static void put_member(struct sch_ev *ev, Mu__CatalogRow *blank, const Mu__MemberPut *p)
{
	Mu__MemberRecord member = MU__MEMBER_RECORD__INIT;

	member.user = p->user;
	blank->member = &member;
	Mu__MemberRecord *r = row_for(ev->st, blank)->member;

	blank->member = NULL;
	for (size_t i = 0; i < p->n_wckey_add; i++)
		add_wckey(ev, blank->cluster_name, r, p->wckey_add[i]);
	for (size_t i = 0; i < p->n_wckey_remove; i++) {
		size_t at = wckey_index(r, p->wckey_remove[i]);

		if (at == r->n_wckey)
			continue;
		mu__wckey__free_unpacked(r->wckey[at], NULL);
		memmove(r->wckey + at, r->wckey + at + 1, (--r->n_wckey - at) * sizeof(*r->wckey));
	}
	if (p->default_account)
		sch__replace(&r->default_account, p->default_account);
	if (p->default_wckey)
		sch__replace(&r->default_wckey, p->default_wckey);
	if (r->default_wckey && wckey_index(r, r->default_wckey) == r->n_wckey)
		sch__replace(&r->default_wckey, NULL);
}

static void put_resource(struct sch_ev *ev, Mu__CatalogRow *blank, const Mu__ResourceRecord *p)
{
	struct sch_state *st = ev->st;
	const struct sch_catalog *old = find(st, blank->key);
	Mu__ResourceRecord resource = *p;
	uint32_t last_id = 0;

	for (const struct sch_catalog *c = sch__catalog_next(st, "r/", NULL); c;
	     c = sch__catalog_next(st, "r/", c))
		if (c->row->resource->id > last_id)
			last_id = c->row->resource->id;
	SCH_SET(&resource, id, old ? old->row->resource->id : last_id + 1);
	SCH_SET(&resource, changed_usec, sch__since(st, SCH_LEVEL_ACCOUNTING) ? ev->now : 0);
	SCH_SET(&resource, deficit, sch__lic_deficit(st, blank->key + strlen("r/"), p));
	blank->resource = &resource;
	replace_row(st, blank);
	blank->resource = NULL;
}

static void set_extra(Mu__JobSpec *spec, char *text, struct mu_arena *arena)
{
	Mu__Hint **hints = mu_arena_alloc(arena, (spec->n_hint + 1) * sizeof(Mu__Hint *));
	Mu__Hint extra = MU__HINT__INIT;
	size_t count = 0;

	for (size_t i = 0; i < spec->n_hint; i++)
		if (!sch__same(spec->hint[i]->name, "extra"))
			hints[count++] = spec->hint[i];
	extra.name = (char *)"extra";
	extra.value = text;
	hints[count++] = mu_arena_dup(arena, &extra, sizeof extra);
	spec->hint = hints;
	spec->n_hint = count;
}

/* A job that is still in the state would write its record again, so it takes the new values too. */
static void edit_live_job(struct sch_ev *ev, const Mu__JobEdit *p)
{
	struct sch_job *j = sch__job(ev->st, p->job);

	if (!j || j->who->uid != p->uid)
		return;
	Mu__JobSpec *spec = sch__spec_open(j->spec, ev->arena);

	spec->comment = p->comment ? p->comment : spec->comment;
	spec->admin_comment = p->admin_comment ? p->admin_comment : spec->admin_comment;
	spec->wckey = p->wckey ? p->wckey : spec->wckey;
	if (p->extra)
		set_extra(spec, p->extra, ev->arena);
	struct sch_spec *packed = sch__spec(ev->st, spec);

	sch__spec_drop(ev->st, &j->spec);
	j->spec = packed;
	if (p->system_comment && j->run)
		sch__str_set(ev->st, &j->run->note, p->system_comment);
	if (p->has_derived_status && j->run) {
		j->run->derived_code = (int32_t)(p->derived_status >> 8 & 0xff);
		j->run->derived_signal = (int32_t)(p->derived_status & 0xff);
	}
	sch__touch(ev->st, &j->rec);
}

static void put_job(struct sch_ev *ev, Mu__CatalogRow *blank, const Mu__JobEdit *p)
{
	const struct sch_catalog *old = find(ev->st, blank->key);
	const Mu__JobEdit *before =
	    old && old->row->job->pos == ev->at->pos && old->row->job->uid == p->uid ? old->row->job : p;
	Mu__JobEdit edit = *p;

	/* The query database sees only the last row of a log entry, which can hold several edits of the job. */
	edit.comment = p->comment ? p->comment : before->comment;
	edit.admin_comment = p->admin_comment ? p->admin_comment : before->admin_comment;
	edit.system_comment = p->system_comment ? p->system_comment : before->system_comment;
	edit.wckey = p->wckey ? p->wckey : before->wckey;
	edit.extra = p->extra ? p->extra : before->extra;
	edit.has_derived_status = p->has_derived_status || before->has_derived_status;
	edit.derived_status = (p->has_derived_status ? p : before)->derived_status & 0xffff;
	SCH_SET(&edit, pos, ev->at->pos);
	edit_live_job(ev, p);
	blank->job = &edit;
	replace_row(ev->st, blank);
	blank->job = NULL;
}

static void drop_record(struct sch_ev *ev, struct sch_catalog *c)
{
	struct sch_state *st = ev->st;
	const Mu__AssocRow *a = c->row->assoc;

	drop(st, c);
	if (c->row->cluster)
		drop_cluster(ev, c->row->cluster->name);
	struct sch_catalog *member =
	    a && a->user ? find(st, member_key(ev->arena, c->row->cluster_name, a->user)) : NULL;

	if (!member || !sch__same(member->row->member->default_account, a->account) ||
	    sch__catalog_next(st, assoc_key(ev->arena, c->row->cluster_name, a->account, a->user, NULL),
			      NULL))
		return;
	sch__replace(&member->row->member->default_account, NULL);
	sch__touch(st, &member->rec);
}

void sch__catalog_apply(struct sch_ev *ev, const Mu__CatalogChange *c)
{
	Mu__CatalogRow blank = MU__CATALOG_ROW__INIT;

	blank.key = change_key(ev->arena, c);
	if (c->assoc || c->member)
		blank.cluster_name = cluster_key(ev->arena, c->cluster_name);
	if (c->remove) {
		if (!c->job && find(ev->st, blank.key))
			drop_record(ev, find(ev->st, blank.key));
	} else if (c->cluster) {
		put_cluster(ev, c->cluster);
	} else if (c->assoc) {
		put_assoc(ev, &blank, c->assoc);
	} else if (c->member) {
		put_member(ev, &blank, c->member);
	} else if (c->resource) {
		put_resource(ev, &blank, c->resource);
	} else {
		put_job(ev, &blank, c->job);
	}
}

int sch__sync_mark_check(const struct sch_state *st, const Mu__Author *author, const Mu__SyncMark *mark,
			 struct mu_err *err)
{
	if (sch__admin_level(st, author) < 2)
		return mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
	if (!mark->name || mu__sync_mark__get_packed_size(mark) > TEXT_BYTES_MAX)
		return mu_fail(err, MU_EINVAL,
			       "The mark of a shared record needs a name, and takes at most %d bytes",
			       TEXT_BYTES_MAX);
	if (!mark->remove && st->accounts.catalog.count >= SCH_CATALOG_ROWS_MAX)
		return mu_fail(err, MU_ELIMIT, "The accounting catalog has at most %d records",
			       SCH_CATALOG_ROWS_MAX);
	return 0;
}

void sch__sync_mark_apply(struct sch_ev *ev, const Mu__SyncMark *mark)
{
	Mu__CatalogRow row = MU__CATALOG_ROW__INIT;
	char digits[2 * MU_HASH_BYTES + 1];
	struct mu_hash hash;

	mu_hash_bytes(mark->name, strlen(mark->name), &hash);
	mu_hash_print(&hash, digits);
	row.key = mu_arena_printf(ev->arena, "s/%s", digits);
	row.sync_mark = (Mu__SyncMark *)mark;
	if (!mark->remove)
		replace_row(ev->st, &row);
	else if (find(ev->st, row.key))
		drop(ev->st, find(ev->st, row.key));
}

void sch__catalog_rename_user(struct sch_ev *ev, const Mu__UserRename *r)
{
	struct sch_state *st = ev->st;
	struct sch_catalog *c = NULL;

	while ((c = sch__mention_next(st, SCH_MENTION_USER, r->name, SCH_ROW_CATALOG, c))) {
		Mu__CatalogRow *row = sch__copy_message(&c->row->base);
		const Mu__AssocRow *a = row->assoc;

		sch__replace(a ? &row->assoc->user : &row->member->user, r->new_name);
		sch__replace(&row->key,
			     a ? assoc_key(ev->arena, row->cluster_name, a->account, a->user, a->partition)
			       : member_key(ev->arena, row->cluster_name, r->new_name));
		replace_row(st, row);
		mu__catalog_row__free_unpacked(row, NULL);
		drop(st, c);
	}
}

void sch__catalog_forget(struct sch_state *st, const Mu__AccountsRemove *r)
{
	if (r->assoc)
		return;
	struct sch_catalog *c = NULL;

	if (r->user) {
		while ((c = sch__mention_next(st, SCH_MENTION_USER, r->user, SCH_ROW_CATALOG, c)))
			drop(st, c);
	} else if (r->qos) {
		while ((c = sch__mention_next(st, SCH_MENTION_QOS, r->qos, SCH_ROW_CATALOG, c))) {
			sch__mentions_index(st, &c->rec, false);
			sch__assoc_row_drop_qos(c->row->assoc, r->qos);
			sch__mentions_index(st, &c->rec, true);
			sch__touch(st, &c->rec);
		}
	} else {
		while ((c = sch__mention_next(st, SCH_MENTION_ACCOUNT, r->account, SCH_ROW_CATALOG, c)))
			drop(st, c);
	}
}

void sch__catalog_drop_old_edits(struct sch_ev *ev)
{
	struct sch_state *st = ev->st;

	for (struct sch_catalog *c = sch__catalog_next(st, "j/", NULL); c; c = sch__catalog_next(st, "j/", c))
		if (c->row->job->pos != ev->at->pos)
			drop(st, c);
}

int sch__wckey_resolve(const struct sch_state *st, const char *user, const char *asked,
		       struct mu_arena *arena, const char **ret, struct mu_err *err)
{
	const struct sch_policy *p = &st->accounts.policy;

	*ret = asked;
	if (!p->track_wckeys || !sch__since(st, SCH_LEVEL_CATALOG))
		return 0;
	const Mu__MemberRecord *member = sch__catalog_member(st, st->cluster->name, user, arena);
	bool given = asked && *asked && *asked != '*';
	const char *name = given ? asked : member ? member->default_wckey : NULL;

	if (p->wckeys && !(name && member && wckey_index(member, name) < member->n_wckey))
		return mu_fail(err, MU_EINVAL, "Invalid wckey specification");
	if (!given)
		*ret = mu_arena_printf(arena, "*%s", or_empty(name));
	return 0;
}
