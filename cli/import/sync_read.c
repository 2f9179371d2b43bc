/* See sync_read.h. sacctmgr does not quote. So each free text is the last column of a listing of its own, which adds no
 * records, and a description cannot pass for a limit or a user. */
#include "cli/import/sync_read.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/client/people.h"
#include "cli/move/slurm_version.h"
#include "cli/sacctmgr/limits.h"
#include "proto/base/printable.h"
#include "proto/config/keys.h"
#include "proto/value/limit_fields.h"
#include "proto/value/tres.h"
#include "proto/value/units.h"

enum value_type { PLAIN, LIST, FLAGS, FACTOR, SECONDS, RESOURCES };
enum { COLUMNS_MAX = 64, KEYS_MAX = 5, FACTOR_SCALE = 1000 };

struct column {
	enum sync_kind kind; /* SYNC_ASSOCIATION stands for accounts too */
	const char *key;
	enum value_type type;
	const char *unset; /* how sacctmgr shows the default, unless it shows nothing */
	const char *clear; /* the value that sets the default */
	unsigned since;
};

/* The limits of limits.def come on top. */
static const struct column columns[] = {
    {SYNC_QOS, "Priority", PLAIN, "0", "0", 0},
    {SYNC_QOS, "GraceTime", SECONDS, "0", "0", 0},
    {SYNC_QOS, "Preempt", LIST, "", "", 0},
    {SYNC_QOS, "PreemptExemptTime", PLAIN, "", "-1", 0},
    {SYNC_QOS, "PreemptMode", PLAIN, "cluster", "cluster", 0},
    {SYNC_QOS, "Flags", FLAGS, "", "-1", 0},
    {SYNC_QOS, "UsageThreshold", FACTOR, "0.000", "-1", 0},
    {SYNC_QOS, "UsageFactor", FACTOR, "1.000", "1", 0},
    {SYNC_QOS, "LimitFactor", FACTOR, "0.000", "-1", 0},
    {SYNC_ASSOCIATION, "Fairshare", PLAIN, "1", "1", 0},
    {SYNC_ASSOCIATION, "Priority", PLAIN, "", "-1", 0},
    {SYNC_ASSOCIATION, "QOS", LIST, "", "", 0},
    {SYNC_ASSOCIATION, "DefaultQOS", PLAIN, "", "-1", 0},
    {SYNC_ACCOUNT, "Flags", PLAIN, "None", "NoUsersAreCoords", SLURM_HAS_ACCOUNT_FLAGS},
    {SYNC_USER, "AdminLevel", PLAIN, "None", "None", 0},
    {SYNC_USER, "DefaultAccount", PLAIN, "", "", 0},
    {SYNC_USER, "DefaultWCKey", PLAIN, "", "", 0},
    {SYNC_LICENSE, "ServerType", PLAIN, "", "", 0},
    {SYNC_LICENSE, "Count", PLAIN, "", "0", 0},
    {SYNC_LICENSE, "LastConsumed", PLAIN, "0", "0", SLURM_SHOWS_LAST_CONSUMED},
    {SYNC_LICENSE, "Flags", PLAIN, "", "", 0},
    {SYNC_LICENSE, "Allowed", PLAIN, "", "0", 0},
    {SYNC_LICENSE, "Description", PLAIN, "", "", 0},
};

struct reader {
	const struct move *move;
	enum sync_side side;
	struct mu_arena *arena;
	struct sync_set *set;
	struct mu_map active_users, elsewhere; /* by ID; the first have a record on this cluster */
};

/* One sacctmgr show. Its first columns name a record, and the others are settings. */
struct listing {
	const char *entity, *option[3];
	const char *name[KEYS_MAX + 1];
	struct column column[COLUMNS_MAX];
	size_t count;
	/* The record that a row's settings belong to, or NULL. */
	struct sync_record *(*record_of)(struct reader *r, char **cell);
	bool has_free_text; /* in its last column */
};

const char *sync_cluster(const struct move *m, enum sync_side side)
{
	return side == SYNC_SLURM ? m->slurm_cluster : m->cli->conf.cluster;
}

/* ---- values ---- */

static struct column limit_column(enum sync_kind kind, enum mgr_limit limit, struct mu_arena *arena)
{
	const struct mu_limit_field *field = &mu_limit_fields[limit];
	struct column column = {kind, NULL, PLAIN, "", "-1", 0};

	column.key = mu_arena_printf(arena, "%.*s", (int)strcspn(field->names, " "), field->names);
	if (limit == LIMIT_MIN_PRIORITY)
		column.key = "MinPrioThresh"; /* Slurm does not take the whole name for an association. */
	if (field->kind == MU_LIMIT_IS_TRES)
		column.type = RESOURCES;
	return column;
}

static void add_columns(const struct reader *r, struct listing *l, enum sync_kind kind)
{
	unsigned owner = kind == SYNC_QOS ? MU_LIMIT_OF_Q : MU_LIMIT_OF_A;

	for (size_t i = 0; i < sizeof columns / sizeof *columns; i++)
		if (columns[i].kind == kind && r->move->slurm_version >= columns[i].since)
			l->column[l->count++] = columns[i];
	for (enum mgr_limit i = 0; i < MGR_LIMITS && (kind == SYNC_QOS || kind == SYNC_ASSOCIATION); i++)
		if (mu_limit_fields[i].owners & owner && !mgr_limit_is_of_quota(i))
			l->column[l->count++] = limit_column(kind, i, r->arena);
}

const char *sync_word(enum sync_kind kind, const char *key, const char *value, struct mu_arena *arena)
{
	const char *slash = strchr(key, '/');
	bool is_association = kind == SYNC_ACCOUNT || kind == SYNC_ASSOCIATION;
	const char *clear = slash || mu_limit_field_find(key, MU_LIMIT_OF_AQ) ? "-1" : "";

	for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
		bool applies =
		    columns[i].kind == kind || (columns[i].kind == SYNC_ASSOCIATION && is_association);

		if (applies && strcmp(columns[i].key, key) == 0)
			clear = columns[i].clear;
	}
	if (!*value && kind == SYNC_LICENSE && strcmp(key, "Flags") == 0)
		return "Flags-=Absolute";
	if (!*value)
		value = clear;
	if (slash)
		return mu_arena_printf(arena, "%.*s=%s=%s", (int)(slash - key), key, slash + 1, value);
	return mu_arena_printf(arena, "%s=%s", key, value);
}

/* TEXT's items in order, without OMITTED. */
static const char *sorted_list(const char *text, const char *omitted, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf list = {0};
	size_t count, kept = 0;
	char **item = cli_split(arena, text, &count);

	for (size_t i = 0; i < count; i++)
		if (strcasecmp(item[i], omitted) != 0)
			item[kept++] = item[i];
	mgr_join(item, kept, &list);
	return list.len ? mu_arena_strdup(arena, (char *)list.data) : "";
}

static const char *plain_value(const struct column *column, const char *text, struct mu_arena *arena)
{
	int64_t sec = 0;

	switch (column->type) {
	case LIST:
		return sorted_list(text, "", arena);
	case FLAGS:
		return sorted_list(text, "AllowServices", arena);
	case FACTOR:
		return mu_arena_printf(arena, "%.3f", strtod(text, NULL) + 0.01 / FACTOR_SCALE);
	case SECONDS:
		return mu_pause_parse(text, &sec, NULL) ? text : mu_arena_printf(arena, "%" PRId64, sec);
	default:
		return text;
	}
}

static void set_resources(const struct reader *r, struct sync_record *record, const char *key,
			  const char *text)
{
	size_t count;
	char **item = cli_split(r->arena, text, &count);

	for (size_t i = 0; i < count; i++) {
		char *value = item[i], *name = strsep(&value, "=");
		uint64_t mib;

		if (!value || (r->side == SYNC_MUSTER && !mu_list_has(r->move->slurm_tres, name)))
			continue;
		if (strcmp(name, "mem") == 0 &&
		    !mu_tres_memory_parse(mu_arena_strdup(r->arena, value), &mib, NULL))
			value = mu_arena_printf(r->arena, "%" PRIu64, mib);
		record->settings = sync_with(record->settings, mu_arena_printf(r->arena, "%s/%s", key, name),
					     value, r->arena);
	}
}

static void set_value(const struct reader *r, struct sync_record *record, const struct column *column,
		      const char *text)
{
	if (!*text)
		return;
	if (column->type == RESOURCES) {
		set_resources(r, record, column->key, text);
		return;
	}
	text = plain_value(column, mu_mask_string(mu_arena_strdup(r->arena, text)), r->arena);
	if (strcasecmp(text, column->unset) != 0)
		record->settings = sync_with(record->settings, column->key, text, r->arena);
}

/* ---- listings ---- */

static const char *side_name(const struct reader *r)
{
	return r->side == SYNC_SLURM ? "Slurm" : "Muster";
}

static int run_listing(const struct reader *r, const struct listing *l, char **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	for (size_t i = 0; l->name[i]; i++)
		mu_buf_printf(&text, "%s%s", i ? "," : "format=", l->name[i]);
	for (size_t i = 0; i < l->count; i++)
		mu_buf_printf(&text, ",%s", l->column[i].key);
	const char *const *words =
	    WORDS("sacctmgr", "show", l->entity, "-nP", mu_arena_strdup(r->arena, (char *)text.data),
		  l->option[0], l->option[1], l->option[2]);

	if (r->side == SYNC_SLURM)
		return slurm_run(r->move, words, r->arena, ret, err);
	mu_buf_reset(&text);
	if (own_sacctmgr(r->move, words + 1, &text, err))
		return err->code;
	*ret = mu_arena_printf(r->arena, "%.*s", (int)text.len, text.len ? (char *)text.data : "");
	return 0;
}

/* The last cell takes the rest of LINE. */
static bool split_row(char *line, size_t count, char **ret)
{
	for (size_t i = 0; i + 1 < count; i++)
		ret[i] = strsep(&line, "|");
	ret[count - 1] = line;
	return line != NULL;
}

static int read_listing(struct reader *r, const struct listing *l, struct mu_err *err)
{
	char *rest = NULL, *cell[KEYS_MAX + COLUMNS_MAX];
	size_t names = 0;

	while (l->name[names])
		names++;
	if (run_listing(r, l, &rest, err))
		return err->code;
	while (rest && *rest) {
		char *line = strsep(&rest, "\n");
		bool is_row = split_row(line, names + l->count, cell);

		if (!rest || (!is_row && !l->has_free_text))
			return mu_fail(err, MU_EIO,
				       "%s's answer to sacctmgr show %s is cut off; repeat the command",
				       side_name(r), l->entity);
		/* Of a text with several lines, only the first counts. */
		struct sync_record *record = is_row ? l->record_of(r, cell) : NULL;

		for (size_t i = 0; record && i < l->count; i++)
			set_value(r, record, &l->column[i], cell[names + i]);
	}
	return 0;
}

/* ---- the record of a row ---- */

static struct sync_record *find(const struct reader *r, struct sync_name name)
{
	return sync_find(r->set, sync_id(name, r->arena));
}

static const char *user_id(const struct reader *r, const char *user)
{
	return sync_id((struct sync_name){.kind = SYNC_USER, .user = user}, r->arena);
}

static struct sync_record *add(struct reader *r, struct sync_name name)
{
	if (name.kind != SYNC_USER && name.user && *name.user)
		mu_map_put_str(&r->active_users, user_id(r, name.user), r);
	return sync_add(r->set, name, r->arena);
}

static bool is_this_cluster(const struct reader *r, const char *name)
{
	return strcasecmp(name, sync_cluster(r->move, r->side)) == 0;
}

static struct sync_record *new_qos(struct reader *r, char **cell)
{
	return add(r, (struct sync_name){.kind = SYNC_QOS, .name = cell[0]});
}

static struct sync_record *known_qos(struct reader *r, char **cell)
{
	return find(r, (struct sync_name){.kind = SYNC_QOS, .name = cell[0]});
}

enum { CLUSTER, ACCOUNT, USER, PARTITION, PARENT }; /* the first cells of an association */

static struct sync_name association_name(char **cell)
{
	return (struct sync_name){.kind = *cell[USER] ? SYNC_ASSOCIATION : SYNC_ACCOUNT,
				  .name = cell[ACCOUNT],
				  .user = cell[USER],
				  .partition = cell[PARTITION]};
}

static struct sync_record *new_association(struct reader *r, char **cell)
{
	if (!is_this_cluster(r, cell[CLUSTER])) {
		struct sync_name account = {.kind = SYNC_ACCOUNT, .name = cell[ACCOUNT]};

		mu_map_put_str(&r->elsewhere, user_id(r, cell[USER]), r);
		mu_map_put_str(&r->elsewhere, sync_id(account, r->arena), r);
		return NULL;
	}
	struct sync_record *record = add(r, association_name(cell));

	if (!*cell[USER])
		record->settings = sync_with(record->settings, "Parent", cell[PARENT], r->arena);
	return record;
}

static struct sync_record *known_association(struct reader *r, char **cell)
{
	return is_this_cluster(r, cell[CLUSTER]) ? find(r, association_name(cell)) : NULL;
}

static struct sync_record *known_account(struct reader *r, char **cell)
{
	return find(r, (struct sync_name){.kind = SYNC_ACCOUNT, .name = cell[0]});
}

static struct sync_record *account_with_coordinators(struct reader *r, char **cell)
{
	struct sync_record *account = known_account(r, cell);
	size_t count;
	char **user = cli_split(r->arena, cell[1], &count);

	for (size_t i = 0; account && i < count; i++)
		add(r, (struct sync_name){.kind = SYNC_COORDINATOR, .name = cell[0], .user = user[i]});
	return account;
}

/* Slurm makes WCKeys with a star for jobs that name none. */
static struct sync_record *new_wckey(struct reader *r, char **cell)
{
	if (!is_this_cluster(r, cell[0]) || !*cell[2] || *cell[2] == '*')
		return NULL;
	return add(r, (struct sync_name){.kind = SYNC_WCKEY, .user = cell[1], .name = cell[2]});
}

/* A user belongs to this cluster by a record on it, or by an AdminLevel, which holds for all clusters. */
static struct sync_record *new_user(struct reader *r, char **cell)
{
	const char *id = user_id(r, cell[0]), *admin_level = cell[1];

	if (!mu_map_get_str(&r->active_users, id) && strcmp(admin_level, "None") == 0)
		return NULL;
	return add(r, (struct sync_name){.kind = SYNC_USER, .user = cell[0]});
}

static struct sync_record *new_license(struct reader *r, char **cell)
{
	if (!is_this_cluster(r, cell[0]))
		return NULL;
	return add(r, (struct sync_name){.kind = SYNC_LICENSE, .name = cell[1], .server = cell[2]});
}

/* ---- all listings ---- */

static int read_records(struct reader *r, enum sync_kind kind, struct listing l, struct mu_err *err)
{
	add_columns(r, &l, kind);
	return read_listing(r, &l, err);
}

static int read_text(struct reader *r, const char *key, struct listing l, struct mu_err *err)
{
	l.column[l.count++] = (struct column){.key = key, .unset = ""};
	l.has_free_text = true;
	return read_listing(r, &l, err);
}

/* The flag UsersAreCoords also holds for the accounts below. */
static bool users_coordinate(const struct reader *r, const struct sync_record *account)
{
	enum { DEPTH_MAX = 256 }; /* A listing that changed while it was read may have a cycle. */

	for (int depth = 0; account && depth < DEPTH_MAX; depth++) {
		const char *parent = sync_get(account->settings, "Parent");

		if (*sync_get(account->settings, "Flags"))
			return true;
		account = find(r, (struct sync_name){.kind = SYNC_ACCOUNT, .name = parent});
	}
	return false;
}

/* Listings show who may act as a coordinator, and not who was named. */
static bool is_implied(const struct reader *r, const struct sync_record *coordinator)
{
	struct sync_name is = coordinator->is, member = is, above = is;
	const struct sync_record *account =
	    find(r, (struct sync_name){.kind = SYNC_ACCOUNT, .name = is.name});

	member.kind = SYNC_ASSOCIATION;
	above.name = sync_get(account->settings, "Parent");
	return find(r, above) || (users_coordinate(r, account) && find(r, member));
}

/* A default that names nothing on this cluster is that of another. */
static void check_default(const struct reader *r, struct sync_record *user, const char *key,
			  enum sync_kind kind)
{
	struct sync_name name = {.kind = kind, .name = sync_get(user->settings, key), .user = user->is.user};

	if (!find(r, name))
		user->settings = sync_with(user->settings, key, "", r->arena);
}

static int check_whole(const struct reader *r, struct mu_err *err)
{
	const char *missing = NULL;

	if (!find(r, (struct sync_name){.kind = SYNC_ACCOUNT, .name = "root"}))
		missing = "account root";
	for (struct sync_record *record = r->set->first; record && !missing; record = record->next) {
		bool needs_parent =
		    record->is.kind == SYNC_ASSOCIATION || *sync_get(record->settings, "Parent");
		size_t count;
		char **qos = cli_split(r->arena, sync_get(record->settings, "QOS"), &count);

		if (needs_parent && !sync_parent(r->set, record, r->arena))
			missing = mu_arena_printf(r->arena, "the account above %s", record->id);
		if (record->is.kind == SYNC_ASSOCIATION && !sync_find(r->set, user_id(r, record->is.user)))
			missing = user_id(r, record->is.user);
		for (size_t i = 0; i < count; i++)
			if (!find(r, (struct sync_name){.kind = SYNC_QOS,
							.name = qos[i] + strspn(qos[i], "+-")}))
				missing = mu_arena_printf(r->arena, "qos %s", qos[i]);
	}
	if (!missing)
		return 0;
	return mu_fail(
	    err, MU_EIO,
	    "%s's records of cluster %s are incomplete: they lack %s; check its sacctmgr, and repeat "
	    "the command",
	    side_name(r), sync_cluster(r->move, r->side), missing);
}

static int read_accounts(struct reader *r, struct mu_err *err)
{
	/* Muster would ask the controllers of other clusters. */
	const char *only_own = NULL;

	if (r->side == SYNC_MUSTER)
		only_own = mu_arena_printf(r->arena, "cluster=%s", sync_cluster(r->move, r->side));
	const struct listing qos = {"qos", {0}, {"Name"}, .record_of = new_qos};
	const struct listing qos_texts = {"qos", {0}, {"Name"}, .record_of = known_qos};
	const struct listing associations = {"association",
					     {"woplimits", "withrawqos", only_own},
					     {"Cluster", "Account", "User", "Partition", "ParentName"},
					     .record_of = new_association};
	const struct listing comments = {"association",
					 {"woplimits", only_own},
					 {"Cluster", "Account", "User", "Partition"},
					 .record_of = known_association};
	const struct listing accounts = {
	    "account", {"withcoord"}, {"Account", "Coordinators"}, .record_of = account_with_coordinators};
	const struct listing account_texts = {"account", {0}, {"Account"}, .record_of = known_account};
	const struct listing wckeys = {
	    "wckey", {only_own}, {"Cluster", "User", "WCKey"}, .record_of = new_wckey};
	const struct listing users = {"user", {0}, {"User"}, .record_of = new_user};
	bool has_comments = r->move->slurm_version >= SLURM_HAS_ASSOCIATION_COMMENTS;

	if (read_records(r, SYNC_QOS, qos, err) || read_text(r, "Description", qos_texts, err) ||
	    read_records(r, SYNC_ASSOCIATION, associations, err) ||
	    (has_comments && read_text(r, "Comment", comments, err)) ||
	    read_records(r, SYNC_ACCOUNT, accounts, err) || read_text(r, "Description", account_texts, err) ||
	    read_text(r, "Organization", account_texts, err) || read_records(r, SYNC_WCKEY, wckeys, err) ||
	    read_records(r, SYNC_USER, users, err))
		return err->code;
	for (struct sync_record *record = r->set->first; record; record = record->next) {
		record->is_elsewhere = mu_map_get_str(&r->elsewhere, record->id) != NULL;
		if (record->is.kind == SYNC_COORDINATOR)
			record->is_implied = is_implied(r, record);
		if (record->is.kind == SYNC_USER) {
			check_default(r, record, "DefaultAccount", SYNC_ACCOUNT);
			check_default(r, record, "DefaultWCKey", SYNC_WCKEY);
		}
	}
	return check_whole(r, err);
}

int sync_read(const struct move *m, enum sync_side side, struct mu_arena *arena, struct sync_set *ret,
	      struct mu_err *err)
{
	struct reader r = {.move = m, .side = side, .arena = arena, .set = ret};
	const struct listing licenses = {"resource",
					 {"withclusters"},
					 {"Cluster", "Name", "Server"},
					 .record_of = new_license,
					 .has_free_text = true};
	int code = read_accounts(&r, err);

	mu_map_clear(&r.active_users);
	mu_map_clear(&r.elsewhere);
	return code ? code : read_records(&r, SYNC_LICENSE, licenses, err);
}
