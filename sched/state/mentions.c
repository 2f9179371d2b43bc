/* sched/state/mentions.c: see mentions.h. A key is
 *
 *     mention | name | NUL | row kind | the record's key */
#include "sched/state/mentions.h"

#include "sched/state/account.h"

enum { KEY_BYTES_MAX = 2 * SCH_KEY_MAX + 3 };

/* Returns the length, or 0 for a name that no record can have. */
static size_t put_prefix(uint8_t key[KEY_BYTES_MAX], enum sch_mention mention, const char *name,
			 uint8_t row_kind)
{
	size_t len = name ? strlen(name) : 0;

	if (!len || len > SCH_KEY_MAX)
		return 0;
	key[0] = (uint8_t)mention;
	memcpy(key + 1, name, len + 1);
	for (size_t i = 1; i <= len && mention == SCH_MENTION_OWN_NAME; i++)
		if (key[i] >= 'A' && key[i] <= 'Z')
			key[i] += 'a' - 'A';
	key[len + 2] = row_kind;
	return len + 3;
}

static size_t put_record(uint8_t *out, const struct sch_rec *rec)
{
	struct sch_key key;

	sch__accounts_rec_key(rec, &key);
	memcpy(out, key.bytes, key.len);
	return key.len;
}

struct indexer {
	struct mu_map *index;
	struct sch_rec *rec;
	bool present;
};

static void index_name(const struct indexer *x, enum sch_mention mention, const char *name)
{
	uint8_t key[KEY_BYTES_MAX];
	size_t len = put_prefix(key, mention, name, x->rec->kind);

	if (!len)
		return;
	len += put_record(key + len, x->rec);
	if (x->present)
		mu_map_put(x->index, key, len, x->rec);
	else
		mu_map_del(x->index, key, len);
}

static void index_names(const struct indexer *x, enum sch_mention mention, char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		index_name(x, mention, names[i]);
}

static void index_assoc(const struct indexer *x, const Mu__AssocRow *row)
{
	index_name(x, SCH_MENTION_USER, row->user);
	index_name(x, SCH_MENTION_QOS, row->default_qos);
	index_names(x, SCH_MENTION_QOS, row->qos, row->n_qos);
	for (size_t i = 0; i < row->n_qos_delta; i++)
		if (row->qos_delta[i][0]) /* + or - */
			index_name(x, SCH_MENTION_QOS, row->qos_delta[i] + 1);
}

static void index_catalog(const struct indexer *x, const Mu__CatalogRow *row)
{
	if (row->assoc) {
		index_assoc(x, row->assoc);
		index_name(x, SCH_MENTION_ACCOUNT, row->assoc->account);
	} else if (row->member) {
		index_name(x, SCH_MENTION_USER, row->member->user);
	}
}

void sch__mentions_index(struct sch_state *st, struct sch_rec *rec, bool present)
{
	const struct indexer x = {&st->accounts.mentions, rec, present};

	if (rec->kind == SCH_ROW_ASSOC) {
		index_assoc(&x, ((struct sch_assoc *)rec)->row);
	} else if (rec->kind == SCH_ROW_CATALOG) {
		index_catalog(&x, ((struct sch_catalog *)rec)->row);
	} else if (rec->kind == SCH_ROW_ACCOUNT) {
		const Mu__AccountRow *row = ((struct sch_account *)rec)->row;

		index_name(&x, SCH_MENTION_OWN_NAME, row->name);
		index_names(&x, SCH_MENTION_COORDINATOR, row->coordinator, row->n_coordinator);
	} else {
		const Mu__QosRow *row = ((struct sch_qos *)rec)->row;

		index_name(&x, SCH_MENTION_OWN_NAME, row->name);
		index_names(&x, SCH_MENTION_QOS, row->preempt, row->n_preempt);
	}
}

void *sch__mention_next(const struct sch_state *st, enum sch_mention mention, const char *name,
			uint8_t row_kind, const void *after)
{
	uint8_t key[KEY_BYTES_MAX];
	const uint8_t *found = NULL;
	size_t found_len = 0, prefix_len = put_prefix(key, mention, name, row_kind);

	if (!prefix_len)
		return NULL;
	size_t len = prefix_len + (after ? put_record(key + prefix_len, after) : 0);
	void *rec = mu_map_seek(&st->accounts.mentions, key, len, 1, &found, &found_len);

	return rec && found_len > prefix_len && memcmp(found, key, prefix_len) == 0 ? rec : NULL;
}
