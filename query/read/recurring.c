/* query/read/recurring.c: see recurring.h. */
#include "query/read/recurring.h"

#include <string.h>

#include "proto/schema/pb.h"
#include "proto/value/export_mask.h"

/* Appends the table TEXT with the values of --export from ORIGINAL, as it was installed. Since then, Muster may have put
 * a prefix before some lines to disable them. */
static void restore_values(const char *text, const char *original, struct mu_buf *out)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf masked = {0};

	while (*text && *original) {
		size_t len = strcspn(text, "\n"), original_len = strcspn(original, "\n");

		len += text[len] == '\n';
		original_len += original[original_len] == '\n';
		mu_buf_reset(&masked);
		(void)mu_export_mask((struct mu_view){(const uint8_t *)original, original_len},
				     MU_EXPORT_TABLE, &masked);
		mu_buf_add(out, text, len > masked.len ? len - masked.len : 0);
		mu_buf_add(out, original, original_len);
		text += len;
		original += original_len;
	}
}

static int add_table(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf original = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	struct answer *a = arg;
	Mu__CronTableRow *table =
	    (Mu__CronTableRow *)mu_pb_unpack(&mu__cron_table_row__descriptor, row.data, row.len, a->arena);

	if (!table || !table->text || table->text_hash.len != MU_HASH_BYTES)
		return answer_plain(a, key, row);
	int code = view_blob_get(a->source.v, table->text_hash.data, &original, err);

	if (code == MU_ENOENT && a->source.past) /* The values were purged with the table. */
		return answer_plain(a, key, row);
	if (code)
		return mu_wrap(err, "Cannot read the table");
	restore_values(table->text, (char *)original.data, &text);
	table->text = (char *)text.data;
	return answer_add_message(a, &table->base, key.data, key.len);
}

int answer_crontab(struct answer *a)
{
	uint32_t uid = a->query->n_uid ? a->query->uid[0] : a->caller->uid;
	uint8_t key[4];

	if (uid != a->caller->uid && !a->caller->operator)
		return mu_fail(a->err, MU_EPERM, "%s: only operators can list another user's table",
			       mu_strerror(MU_EPERM));
	mu_put_be32(key, uid);
	return source_each(&a->source, SCH_ROW_CRONTAB, (struct mu_view){key, sizeof key}, answer_page_key(a),
			   add_table, a, a->err);
}

static int add_trigger(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	return pick_number(row, PB_TriggerRow_spent) ? 0 : answer_plain(arg, key, row);
}

int answer_triggers(struct answer *a)
{
	return source_each(&a->source, SCH_ROW_TRIGGER, (struct mu_view){0}, answer_page_key(a), add_trigger,
			   a, a->err);
}
