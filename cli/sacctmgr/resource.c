/* See resource.h. */
#include "cli/sacctmgr/resource.h"

#include <string.h>

#include "cli/sacctmgr/change.h"
#include "cli/sacctmgr/select.h"

static bool is_license(const char *type)
{
	return mgr_match("License", type, strlen(type)) < 2;
}

bool mgr_resource_wanted(const struct mgr *m, const Mu__ResourceRecord *r)
{
	const char *type = mgr_value(m, F_TYPE, false);
	bool shared = !mgr_has(m, F_CLUSTER) && !mgr_has(m, F_ALLOWED);

	for (size_t i = 0; i < r->n_share; i++)
		shared = shared || (mgr_listed(m, F_CLUSTER, r->share[i]->cluster) &&
				    mgr_id_wanted(m, F_ALLOWED, r->share[i]->allowed));
	return shared && mgr_listed(m, F_NAME, r->name) && mgr_listed(m, F_SERVER, r->server) &&
	       mgr_listed(m, F_SERVER_TYPE, r->server_type) && mgr_listed(m, F_DESCRIPTION, r->description) &&
	       mgr_listed(m, F_FLAGS, r->absolute ? "Absolute" : "") && mgr_id_wanted(m, F_ID, r->id) &&
	       mgr_id_wanted(m, F_COUNT, r->count) && (!type || is_license(type));
}

/* A change that starts as a copy of R. */
static Mu__CatalogChange *put_resource(struct mgr *m, const Mu__ResourceRecord *r)
{
	Mu__CatalogChange *c = mgr_put_catalog(m);

	c->resource = mu_arena_dup(&m->cli->arena, r, sizeof *r);
	c->resource->share = NULL;
	c->resource->n_share = 0;
	for (size_t i = 0; i < r->n_share; i++)
		MGR_PUSH(m, c->resource->share, c->resource->n_share,
			 mu_arena_dup(&m->cli->arena, r->share[i], sizeof **r->share));
	return c;
}

static int read_number(struct mgr *m, enum mgr_field field, bool set, const char *what,
		       protobuf_c_boolean *ret_has, uint32_t *ret, struct mu_err *err)
{
	const char *text = mgr_value(m, field, set);
	int64_t n = 0;
	int rc = text ? mu_number_parse(what, text, 0, INT32_MAX, &n, err) : 0;

	if (text && !rc) {
		*ret_has = 1;
		*ret = (uint32_t)n;
	}
	return rc;
}

static int read_settings(struct mgr *m, Mu__ResourceRecord *r, bool set, struct mu_err *err)
{
	const struct mgr_word *flags = mgr_find(m, F_FLAGS, set);
	const char *type = mgr_value(m, F_TYPE, set);

	if (type && !is_license(type))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Unknown resource type: '%s'  Valid resources is License.", type);
	if (flags && *flags->value && strcasecmp(flags->value, "Absolute") != 0)
		return mu_fail(err, MU_EINVAL, "Unknown resource flag '%s'; the only one is Absolute",
			       flags->value);
	if (flags)
		r->has_absolute = r->absolute = *flags->value && flags->sign != '-';
	if (mgr_find(m, F_DESCRIPTION, set))
		r->description = mgr_lower(m, mgr_value(m, F_DESCRIPTION, set));
	if (mgr_find(m, F_SERVER_TYPE, set))
		r->server_type = mgr_lower(m, mgr_value(m, F_SERVER_TYPE, set));
	int rc = read_number(m, F_COUNT, set, "Count", &r->has_count, &r->count, err);

	return rc ? rc
		  : read_number(m, F_LAST_CONSUMED, set, "LastConsumed", &r->has_last_consumed,
				&r->last_consumed, err);
}

static Mu__ResourceRecord *find_resource(const struct mgr *m, const char *name, const char *server)
{
	for (size_t i = 0; i < m->resources; i++)
		if (strcmp(m->resource[i]->name, name) == 0 && strcmp(m->resource[i]->server, server) == 0)
			return m->resource[i];
	return NULL;
}

static bool has_share(const Mu__ResourceRecord *r, const char *cluster)
{
	for (size_t i = 0; i < r->n_share; i++)
		if (strcmp(r->share[i]->cluster, cluster) == 0)
			return true;
	return false;
}

/* Gives each named cluster that has none a share of R. */
static int add_shares(struct mgr *m, Mu__ResourceRecord *r, struct mu_err *err)
{
	size_t count;
	char **cluster = mgr_names(m, F_CLUSTER, &count);
	int rc = 0;

	if (count && !mgr_has(m, F_ALLOWED))
		return mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
				     " Need to designate an amount to allow on this cluster: Allowed=N");
	for (size_t i = 0; i < count && !rc; i++) {
		if (has_share(r, cluster[i]))
			continue;
		Mu__ResourceShare *share = MGR_NEW(m, Mu__ResourceShare, MU__RESOURCE_SHARE__INIT);

		share->cluster = cluster[i];
		rc = read_number(m, F_ALLOWED, false, "Allowed", &share->has_allowed, &share->allowed, err);
		MGR_PUSH(m, r->share, r->n_share, share);
		mgr_say(m, "   Cluster - %s\t%u\n", share->cluster, share->allowed);
	}
	return rc;
}

static void say_settings(struct mgr *m, const Mu__ResourceRecord *r, bool created)
{
	mgr_say(m, " Settings\n");
	mgr_say(m, "  Name           = %s\n", r->name);
	mgr_say(m, "  Server         = %s\n", r->server);
	if (created)
		mgr_say(m, "  Description    = %s\n", r->description);
	if (mgr_has(m, F_SERVER_TYPE))
		mgr_say(m, "  ServerType     = %s\n", r->server_type);
	mgr_say(m, "  Count          = %u\n", r->count);
	if (!created || mgr_has(m, F_LAST_CONSUMED))
		mgr_say(m, "  LastConsumed   = %u\n", r->last_consumed);
	if (!created || mgr_has(m, F_FLAGS))
		mgr_say(m, "  Flags          = %s\n", r->absolute ? "Absolute" : "(null)");
	mgr_say(m, "  Type           = License\n");
}

static int add_resources(struct mgr *m, struct mu_err *err)
{
	size_t count;
	char **name = mgr_names(m, F_NAME, &count);
	Mu__ResourceRecord blank = MU__RESOURCE_RECORD__INIT, *last = NULL;
	bool created = false;
	int rc =
	    count ? mgr_check_clusters(m, err)
		  : mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE, " Need name of resource to add.");

	blank.server = mgr_lower(m, mgr_has(m, F_SERVER) ? mgr_value(m, F_SERVER, false) : "slurmdb");
	mgr_say(m, " Adding Resource(s)\n");
	for (size_t i = 0; i < count && !rc; i++) {
		blank.name = blank.description = mgr_lower(m, name[i]);
		const Mu__ResourceRecord *old = find_resource(m, blank.name, blank.server);
		Mu__ResourceRecord *r = put_resource(m, old ? old : &blank)->resource;

		mgr_say(m, "  %s@%s\n", r->name, r->server);
		rc = old ? 0 : read_settings(m, r, false, err);
		if (!rc && !r->has_count)
			rc = mu_fail_cause(err, MU_EINVAL, MU_CAUSE_SACCTMGR_USAGE,
					   " Need to designate a resource count to initially add '%s'.",
					   r->name);
		rc = rc ? rc : add_shares(m, r, err);
		if (old && r->n_share == old->n_share) {
			m->changes--;
		} else {
			last = r;
			created = !old;
		}
	}
	if (!rc && last)
		say_settings(m, last, created);
	return rc;
}

static int modify_resource(struct mgr *m, const Mu__ResourceRecord *old, struct mu_err *err)
{
	mgr_say(m, "%s", m->changes ? "" : " Modified server resource ...\n");
	Mu__ResourceRecord *r = put_resource(m, old)->resource;
	int rc = read_settings(m, r, true, err);

	if (!mgr_has(m, F_CLUSTER))
		mgr_say(m, "  %s@%s\n", r->name, r->server);
	for (size_t i = 0; i < r->n_share && !rc; i++) {
		if (!mgr_listed(m, F_CLUSTER, r->share[i]->cluster))
			continue;
		rc = read_number(m, F_ALLOWED, true, "Allowed", &r->share[i]->has_allowed,
				 &r->share[i]->allowed, err);
		mgr_say(m, "  Cluster - %s\t- %s@%s\n", r->share[i]->cluster, r->name, r->server);
	}
	return rc;
}

/* With Cluster=, only those clusters lose their shares. */
static void delete_resource(struct mgr *m, const Mu__ResourceRecord *old)
{
	mgr_say(m, "%s", m->changes ? "" : " Deleting resource(s)...\n");
	Mu__CatalogChange *c = put_resource(m, old);

	c->has_remove = c->remove = !mgr_has(m, F_CLUSTER);
	if (c->remove)
		mgr_say(m, "  %s@%s\n", old->name, old->server);
	c->resource->n_share = 0;
	for (size_t i = 0; i < old->n_share; i++) {
		if (mgr_listed(m, F_CLUSTER, old->share[i]->cluster))
			mgr_say(m, "  Cluster - %s\t- %s@%s\n", old->share[i]->cluster, old->name,
				old->server);
		else
			c->resource->share[c->resource->n_share++] = old->share[i];
	}
}

int mgr_change_resource(struct mgr *m, enum verb v)
{
	struct mu_err err = {0};
	int rc = v == V_ADD ? add_resources(m, &err) : 0;

	for (size_t i = 0; i < m->resources && v != V_ADD && !rc; i++) {
		if (!mgr_resource_wanted(m, m->resource[i]))
			continue;
		if (v == V_MODIFY)
			rc = modify_resource(m, m->resource[i], &err);
		else
			delete_resource(m, m->resource[i]);
	}
	if (rc)
		return mgr_fail(m, &err);
	if (!m->changes)
		return mgr_nothing(m, v == V_ADD      ? "Nothing new added."
				      : v == V_MODIFY ? "Nothing modified"
						      : "Nothing deleted");
	return mgr_commit(m, v == V_ADD ? "system resource" : NULL);
}
