/* query/read/recurring.c: see recurring.h. */
#include "query/read/recurring.h"

#include "proto/schema/pb.h"
#include "query/read/private.h"

int answer_crontab(struct answer *a)
{
	uint32_t uid = a->query->n_uid ? a->query->uid[0] : a->caller->uid;
	uint8_t key[4];

	if (uid != a->caller->uid && !a->caller->operator)
		return mu_fail(a->err, MU_EPERM, "%s: only operators can list another user's table",
			       mu_strerror(MU_EPERM));
	mu_put_be32(key, uid);
	return source_each(&a->source, SCH_ROW_CRONTAB, (struct mu_view){key, sizeof key}, answer_page_key(a),
			   answer_add_any, a, a->err);
}

static int add_trigger(void *arg, struct mu_view key, struct mu_view row, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct answer *a = arg;
	const Mu__TriggerRow *t =
	    (Mu__TriggerRow *)mu_pb_unpack(&mu__trigger_row__descriptor, row.data, row.len, &arena);

	if (!t || t->spent ||
	    (t->uid != a->caller->uid && answer_hides(a, VIEW_PRIVATE_JOBS | VIEW_PRIVATE_NODES)))
		return 0;
	return answer_plain(a, key, row);
}

int answer_triggers(struct answer *a)
{
	return source_each(&a->source, SCH_ROW_TRIGGER, (struct mu_view){0}, answer_page_key(a), add_trigger,
			   a, a->err);
}
