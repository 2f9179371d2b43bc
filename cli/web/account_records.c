/* cli/web/account_records.c: see account_records.h. */
#include "cli/web/account_records.h"

#include <string.h>

#include "cli/args/filter.h"
#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/sacctmgr_json.h"
#include "cli/sacctmgr/settings.h"
#include "cli/web/account_limits.h"

/* No request has room for more. */
enum { NEW_WCKEY_BYTES_MAX = 65535 };

/* What a request gives a user on a cluster. It is applied last, when the associations exist. */
struct membership {
	const struct mgr_cluster *cluster;
	const char *user;
	const char *default_account, *default_wckey; /* NULL: unchanged */
	char **new_wckey;
	size_t new_wckeys;
};

struct update {
	struct web_request *r;
	struct mgr *m;
	struct mu_map
	    current; /* by the address of a record in the body: its association as JSON text, before any change */
	struct mu_map membership_of; /* by the address of the Mu__MemberRecord */
	struct membership **membership;
	size_t memberships;
	struct mu_map
	    wckeys; /* a set of those that the body has named: CLUSTER/USER, a line break, and the key */
	size_t new_wckey_bytes;
	struct mgr_inventory inventory;
};

/* False once the request has failed, or has grown too large. */
static bool goes_on(struct update *u)
{
	return !u->r->err.code && !web_account_check_progress(u->r, u->m);
}

/* ---- names ---- */

static bool differs(const char *text, const char *old)
{
	return text && strcmp(text, old ? old : "") != 0;
}

/* In its stored spelling; NULL if it is absent or empty. */
static const char *name_at(struct update *u, const json_t *record, const char *path, enum mgr_entity e)
{
	const char *text = web_account_text(u->r, record, path);

	return text && *text ? mgr_spelling(u->m, e, text) : NULL;
}

static const char *required_name(struct update *u, const json_t *record, const char *path, enum mgr_entity e)
{
	const char *name = name_at(u, record, path, e);

	if (!name && !u->r->err.code)
		mu_fail(&u->r->err, MU_EINVAL, "%s is required", path);
	return name ? name : "";
}

/* A user keeps the old name until the last change of the request. */
static const char *user_name(struct update *u, const json_t *record)
{
	const char *old = name_at(u, record, "old_name", MGR_USER);

	if (old && !mgr_user(u->m, old))
		mu_fail(&u->r->err, MU_ENOENT, "old_name is %s, but there is no such user", old);
	return old ? old : required_name(u, record, "name", MGR_USER);
}

static struct mgr_cluster *cluster_of(struct update *u, const json_t *record)
{
	const char *name = name_at(u, record, "cluster", MGR_CLUSTER);
	struct mgr_cluster *c = name ? mgr_cluster(u->m, name) : NULL;

	if (name && !c)
		mu_fail(&u->r->err, MU_ENOENT, "Cluster %s does not exist; this one is %s", name,
			u->m->local->name);
	return c ? c : u->m->local;
}

static bool has_flag(struct update *u, const json_t *record, const char *flag)
{
	const char *flags = web_account_text(u->r, record, "flags");

	return flags && cli_in_list(flags, flag);
}

/* What a reply lists as deleted stays deleted. */
static bool is_deleted(struct update *u, const json_t *record)
{
	return has_flag(u, record, "DELETED") || json_is_true(json_object_get(record, "deleted"));
}

/* ---- memberships ---- */

static struct membership *membership(struct update *u, const struct mgr_cluster *c, const char *user)
{
	uintptr_t key = (uintptr_t)mgr_member(u->m, c, user);
	struct membership *found = mu_map_get_u64(&u->membership_of, key);

	if (!found) {
		found = MGR_NEW(u->m, struct membership, {.cluster = c});
		found->user = user;
		mu_map_put_u64(&u->membership_of, key, found);
		MGR_PUSH(u->m, u->membership, u->memberships, found);
	}
	return found;
}

static void add_wckey(struct update *u, const struct mgr_cluster *c, const char *user, const char *name)
{
	struct membership *own = membership(u, c, user);

	if (mu_map_put_str(&u->wckeys, mu_arena_printf(&u->r->arena, "%s/%s\n%s", c->name, user, name), u) ||
	    mgr_has_wckey(mgr_member(u->m, c, user), name))
		return;
	MGR_PUSH(u->m, own->new_wckey, own->new_wckeys, (char *)name);
	u->new_wckey_bytes += strlen(name) + 2;
	if (u->new_wckey_bytes > NEW_WCKEY_BYTES_MAX)
		web_account_too_many(u->r, "WCKeys");
}

static void apply_membership(struct mgr *m, const struct membership *own)
{
	if (own->default_account)
		mgr_set_default_account(m, own->cluster, own->user, own->default_account);
	if (!own->new_wckeys && !own->default_wckey)
		return;
	Mu__MemberPut *p = mgr_put_member(m, own->cluster, own->user);

	p->wckey_add = own->new_wckey;
	p->n_wckey_add = own->new_wckeys;
	p->default_wckey = (char *)own->default_wckey;
	if (!p->default_wckey && !mgr_member(m, own->cluster, own->user)->default_wckey)
		p->default_wckey = own->new_wckey[0];
}

static void put_wckey(struct update *u, const json_t *record)
{
	const char *user = required_name(u, record, "user", MGR_USER);

	if (*user && !mgr_user(u->m, user))
		mu_fail(&u->r->err, MU_ENOENT, "User %s does not exist; add the user first", user);
	add_wckey(u, cluster_of(u, record), user, required_name(u, record, "name", MGR_WCKEY));
}

/* ---- associations ---- */

static Mu__AssocPut *assoc_named(struct update *u, const json_t *record, const char *account,
				 const char *user)
{
	const char *partition = web_account_text(u->r, record, "partition");

	return mgr_new_assoc_put(u->m, account ? account : required_name(u, record, "account", MGR_ACCOUNT),
				 user ? user : name_at(u, record, "user", MGR_USER),
				 partition && *partition ? partition : NULL);
}

static struct mgr_assoc *find_assoc(struct update *u, const struct mgr_cluster *c, const Mu__AssocPut *p)
{
	return mgr_assoc(u->m, c, p->account, p->user, p->partition);
}

static int check_place(struct update *u, const struct mgr_cluster *c, const Mu__AssocPut *p)
{
	const char *above = p->user ? p->account : p->parent;
	const struct mgr_assoc *parent = above ? mgr_assoc(u->m, c, above, NULL, NULL) : NULL;
	const struct mgr_assoc *old = find_assoc(u, c, p);
	struct mu_err *err = &u->r->err;

	if (!mgr_account(u->m, p->account))
		return mu_fail(err, MU_EACCOUNT, "Account %s does not exist; add it first", p->account);
	if (above && !parent)
		return mu_fail(err, MU_EACCOUNT,
			       "Account %s has no association on cluster %s; add that first", above, c->name);
	if (parent && old && mgr_below(parent, old))
		return mu_fail(err, MU_EINVAL, "Account %s cannot move below %s, which lies below it",
			       p->account, above);
	return 0;
}

/* A user's first account becomes the default. */
static void store_assoc(struct update *u, struct mgr_cluster *c, Mu__AssocPut *p)
{
	if (u->r->err.code || check_place(u, c, p))
		return;
	if (p->user && !mgr_user(u->m, p->user) && !find_assoc(u, c, p))
		mgr_put_user(u->m, p->user);
	mgr_put_assoc(u->m, c, p);
	if (p->create && p->user && !mgr_default_account(u->m, c, p->user) &&
	    !membership(u, c, p->user)->default_account)
		membership(u, c, p->user)->default_account = p->account;
}

/* A record with a lineage comes from a reply, where it has inherited values. Those must stay inherited. */
static void remember_assoc(struct update *u, const json_t *record)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const struct mgr_assoc *old =
	    find_assoc(u, cluster_of(u, record), assoc_named(u, record, NULL, NULL));

	if (!old)
		return;
	mgr_json_assoc(u->m, old, differs(web_account_text(u->r, record, "lineage"), NULL), &text);
	mu_map_put_u64(&u->current, (uintptr_t)record,
		       mu_arena_strdup(&u->r->arena, (const char *)text.data));
}

static void put_assoc(struct update *u, const json_t *record)
{
	const char *text = mu_map_get_u64(&u->current, (uintptr_t)record);
	MU_CLEANUP(web_json_release) json_t *current = text ? json_loads(text, 0, NULL) : NULL;
	struct mgr_cluster *c = cluster_of(u, record);
	Mu__AssocPut *p = assoc_named(u, record, NULL, NULL);
	const struct mgr_assoc *old = find_assoc(u, c, p);

	if (web_account_settings(u->r, u->m, MGR_ASSOC, record, current) ||
	    mgr_assoc_settings(u->m, p, old, false, &u->r->err))
		return;
	if (!old || u->m->words)
		store_assoc(u, c, p);
	if (p->user && json_is_true(json_object_get(record, "is_default")) &&
	    differs(p->account, mgr_default_account(u->m, c, p->user)))
		membership(u, c, p->user)->default_account = p->account;
}

/* Creates those that the record of an account or a user names. */
static void put_listed_assocs(struct update *u, const json_t *record, const char *account, const char *user)
{
	const json_t *list = json_object_get(record, "associations");

	for (size_t i = 0; i < json_array_size(list) && goes_on(u); i++) {
		struct mgr_cluster *c = cluster_of(u, json_array_get(list, i));
		Mu__AssocPut *p = assoc_named(u, json_array_get(list, i), account, user);

		if (!find_assoc(u, c, p) && !is_deleted(u, json_array_get(list, i)))
			store_assoc(u, c, p);
	}
}

/* ---- accounts and users ---- */

static void put_account(struct update *u, const json_t *record)
{
	const char *name = required_name(u, record, "name", MGR_ACCOUNT);
	const char *description = web_account_text(u->r, record, "description");
	const char *organization = web_account_text(u->r, record, "organization");
	const Mu__AccountRow *old = mgr_account(u->m, name);
	bool coords = old && old->users_are_coords;
	bool toggled = has_flag(u, record, coords ? "NoUsersAreCoords" : "UsersAreCoords");

	if (old && !toggled && !differs(description, old->description) &&
	    !differs(organization, old->organization))
		return;
	Mu__AccountPut *p = mgr_put_account(u->m, name);

	p->description = (char *)description;
	p->organization = (char *)organization;
	p->has_users_are_coords = toggled;
	p->users_are_coords = toggled && !coords;
}

/* The names in "coordinators", without those that come from an account above. */
static char **coordinator_names(struct update *u, const json_t *record, enum mgr_entity e, size_t *ret_count)
{
	const json_t *list = json_object_get(record, "coordinators");
	char **names = NULL;
	size_t count = 0;

	*ret_count = 0;
	if (web_account_check_count(u->r, "coordinators", json_array_size(list),
				    u->m->users + u->m->accounts))
		return NULL;
	for (size_t i = 0; i < json_array_size(list) && goes_on(u); i++)
		if (!json_is_false(json_object_get(json_array_get(list, i), "direct")))
			MGR_PUSH(u->m, names, count,
				 (char *)required_name(u, json_array_get(list, i), "name", e));
	*ret_count = count;
	return names;
}

static void add_coordinator(struct update *u, const char *account, const char *user)
{
	const Mu__AccountRow *a = mgr_account(u->m, account);

	if (!a) {
		mu_fail(&u->r->err, MU_EACCOUNT, "Account %s does not exist; add it first", account);
	} else if (!mgr_contains(a->coordinator, a->n_coordinator, user)) {
		Mu__AccountPut *p = mgr_put_account(u->m, account);

		MGR_PUSH(u->m, p->coordinator_add, p->n_coordinator_add, (char *)user);
	}
}

static void link_account(struct update *u, const json_t *record)
{
	const Mu__AccountRow *a = mgr_account(u->m, required_name(u, record, "name", MGR_ACCOUNT));
	size_t count = 0;
	char **users = coordinator_names(u, record, MGR_USER, &count);

	put_listed_assocs(u, record, a->name, NULL);
	for (size_t i = 0; i < count && goes_on(u); i++)
		add_coordinator(u, a->name, users[i]);
	for (size_t i = 0; json_is_array(json_object_get(record, "coordinators")) && i < a->n_coordinator;
	     i++) {
		if (mgr_contains(users, count, a->coordinator[i]))
			continue;
		Mu__AccountPut *p = mgr_put_account(u->m, a->name);

		MGR_PUSH(u->m, p->coordinator_remove, p->n_coordinator_remove, a->coordinator[i]);
	}
}

static void put_user(struct update *u, const json_t *record)
{
	const char *name = user_name(u, record);
	const char *text = web_account_text(u->r, record, "administrator_level");
	const Mu__UserRow *old = mgr_user(u->m, name);
	int old_level = old ? (int)old->admin : 0;
	bool given = differs(text, "Not Set") && *text;
	int level = given ? mgr_admin_level(text) : old_level;

	if (level < 0) {
		mu_fail(&u->r->err, MU_EINVAL,
			"Invalid administrator_level \"%.64s\"; use None, Operator or Administrator", text);
	} else if (!old || level != old_level) {
		Mu__UserPut *p = mgr_put_user(u->m, name);
		const Mu__UserRow *caller = mgr_user(u->m, u->r->user);
		bool sees_all = u->r->is_superuser || (caller && caller->admin);

		/* If PrivateData hides the user, None may be a change too. */
		p->has_admin = level != old_level || (given && !sees_all);
		p->admin = (uint32_t)level;
	}
}

static bool is_member(const struct mgr *m, const char *account, const char *user)
{
	if (mgr_assoc(m, m->local, account, user, NULL))
		return true;
	for (size_t i = 0; i < m->assocs; i++) {
		const Mu__AssocRow *row = m->assoc[i]->row;

		if (m->assoc[i]->cluster->local && !differs(account, row->account) &&
		    !differs(user, row->user))
			return true;
	}
	return false;
}

static void put_defaults(struct update *u, const json_t *record, const char *user)
{
	struct mgr *m = u->m;
	struct membership *own = membership(u, m->local, user);
	const char *account = name_at(u, record, "default.account", MGR_ACCOUNT);
	const char *wckey = name_at(u, record, "default.wckey", MGR_WCKEY);
	const char *old = mgr_default_account(m, m->local, user);

	if (json_integer_value(json_object_get(json_object_get(record, "default"), "qos")))
		mu_fail(
		    &u->r->err, MU_EINVAL,
		    "The field default.qos of a user is not supported; set it on the user's associations");
	if (account && !old && !own->default_account) /* as sacctmgr add user DefaultAccount= does */
		store_assoc(u, m->local, mgr_new_assoc_put(m, account, user, NULL));
	if (differs(account, old) && !u->r->err.code && !is_member(m, account, user))
		mu_fail(&u->r->err, MU_EACCOUNT,
			"User %s has no association with the default account %s; add that first", user,
			account);
	if (differs(account, old))
		own->default_account = account;
	if (differs(wckey, mgr_member(m, m->local, user)->default_wckey)) {
		add_wckey(u, m->local, user, wckey);
		own->default_wckey = wckey;
	}
}

static void link_user(struct update *u, const json_t *record)
{
	const char *user = user_name(u, record);
	const json_t *wckeys = json_object_get(record, "wckeys");
	size_t count = 0;
	char **accounts = coordinator_names(u, record, MGR_ACCOUNT, &count);

	put_listed_assocs(u, record, NULL, user);
	for (size_t i = 0; i < count && goes_on(u); i++)
		add_coordinator(u, accounts[i], user);
	for (size_t i = 0; i < json_array_size(wckeys) && goes_on(u); i++)
		add_wckey(u, cluster_of(u, json_array_get(wckeys, i)), user,
			  required_name(u, json_array_get(wckeys, i), "name", MGR_WCKEY));
	put_defaults(u, record, user);
}

static void rename_user(struct update *u, const json_t *record)
{
	Mu__UserRename *change = MGR_NEW(u->m, Mu__UserRename, MU__USER_RENAME__INIT);

	change->name = (char *)user_name(u, record);
	change->new_name = (char *)required_name(u, record, "name", MGR_USER);
	if (differs(change->new_name, change->name))
		mgr_put(u->m, MU__ACCOUNTS_CHANGE__KIND_RENAME)->rename = change;
}

/* ---- the others ---- */

static const char *qos_name(struct update *u, const json_t *record)
{
	json_int_t id =
	    name_at(u, record, "name", MGR_QOS) ? 0 : json_integer_value(json_object_get(record, "id"));

	for (size_t i = 0; id && i < u->m->qoses; i++)
		if (u->m->qos[i]->id == id)
			return u->m->qos[i]->name;
	return required_name(u, record, "name", MGR_QOS);
}

static void create_qos(struct update *u, const json_t *record)
{
	const char *name = qos_name(u, record);

	if (!mgr_qos(u->m, name))
		mgr_put_qos(u->m, name);
}

static void put_qos(struct update *u, const json_t *record)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const Mu__QosRow *old = mgr_qos(u->m, qos_name(u, record));

	mgr_json_qos(u->m, old, &text);
	MU_CLEANUP(web_json_release) json_t *current = json_loads((const char *)text.data, 0, NULL);

	if (web_account_settings(u->r, u->m, MGR_QOS, record, current) || !u->m->words)
		return;
	Mu__QosPut *p = mgr_put_qos(u->m, old->name);

	if (!mgr_qos_settings(u->m, p, false, &u->r->err))
		p->description = (char *)mgr_value(u->m, F_DESCRIPTION, false); /* with its capitals */
}

static void put_cluster(struct update *u, const json_t *record)
{
	const char *name = required_name(u, record, "name", MGR_CLUSTER);

	if (!mgr_cluster(u->m, name))
		mgr_put_cluster(u->m, name);
}

/* The name of RECORD if the cluster does not have that TRES. */
static const char *new_tres(struct update *u, const json_t *record)
{
	const char *type = required_name(u, record, "type", MGR_TRES);
	const char *name = name_at(u, record, "name", MGR_TRES);

	name = name ? mu_arena_printf(&u->r->arena, "%s/%s", type, name) : type;
	if (u->r->err.code || (!u->inventory.tres_count && mgr_inventory(u->m, &u->inventory, &u->r->err)))
		return NULL;
	for (size_t i = 0; i < u->inventory.tres_count; i++)
		if (strcasecmp(u->inventory.tres[i]->name, name) == 0)
			return NULL;
	return name;
}

static void require_tres(struct update *u, const json_t *record)
{
	const char *name = new_tres(u, record);

	if (name)
		mu_fail(&u->r->err, MU_EINVAL,
			"%s cannot be added here; add it to AccountingStorageTRES and reconfigure", name);
}

static void check_tres(struct update *u, const json_t *record)
{
	const char *name = new_tres(u, record);

	if (name)
		web_warn(u->r, "Ignoring the TRES %s; add it to AccountingStorageTRES to track it", name);
}

/* A failure of PUT is in r->err. */
static void for_each(struct update *u, const json_t *body, const char *list,
		     void (*put)(struct update *u, const json_t *record))
{
	const json_t *records = json_object_get(body, list);

	for (size_t i = 0; i < json_array_size(records) && goes_on(u); i++) {
		const json_t *record = json_array_get(records, i);

		if (!is_deleted(u, record))
			put(u, record);
		if (u->r->err.code)
			mu_wrap(&u->r->err, "%s[%zu]", list, i);
	}
}

static void check_count(struct update *u, const json_t *body, const char *list, size_t existing)
{
	const json_t *records = json_object_get(body, list);
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(records) && goes_on(u); i++)
		if (!is_deleted(u, json_array_get(records, i)))
			count++;
	if (goes_on(u))
		(void)web_account_check_count(u->r, list, count, existing);
}

int web_account_records(struct web_request *r, struct mgr *m, const json_t *body)
{
	struct update u = {.r = r, .m = m};

	check_count(&u, body, "clusters", m->clusters);
	check_count(&u, body, "qos", m->qoses);
	check_count(&u, body, "accounts", m->accounts);
	check_count(&u, body, "users", m->users);
	check_count(&u, body, "associations", m->assocs);
	for_each(&u, body, "TRES", require_tres);
	for_each(&u, body, "tres", check_tres);
	for_each(&u, body, "clusters", put_cluster);
	for_each(&u, body, "qos", create_qos);
	for_each(&u, body, "qos", put_qos);
	for_each(&u, body, "accounts", put_account);
	for_each(&u, body, "users", put_user);
	for_each(&u, body, "associations", remember_assoc);
	for_each(&u, body, "associations", put_assoc);
	for_each(&u, body, "accounts", link_account);
	for_each(&u, body, "users", link_user);
	for_each(&u, body, "wckeys", put_wckey);
	for (size_t i = 0; i < u.memberships && goes_on(&u); i++)
		apply_membership(m, u.membership[i]);
	for_each(&u, body, "users", rename_user);
	mu_map_clear(&u.current);
	mu_map_clear(&u.wckeys);
	mu_map_clear(&u.membership_of);
	return r->err.code ? r->err.code : mgr_check_qos(m, &r->err);
}
