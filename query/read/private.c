/* query/read/private.c: what is hidden from a caller, and the deleted rows of one kind. filter.c decides who sees a row. */
#include "query/read/answer.h"
#include "query/read/private.h"
#include "query/store/deleted.h"
#include "query/store/store.h"

bool answer_hides(const struct answer *a, unsigned private_bit)
{
	return a->rights.hidden & private_bit;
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
