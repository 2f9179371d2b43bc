/* proto/value/quota_use.c: see quota_use.h. */
#include "proto/value/quota_use.h"

#include <inttypes.h>
#include <string.h>

#include "proto/value/units.h"

int64_t mu_quota_figure(const Mu__QuotaUse *use, enum mu_quota_figure figure)
{
	switch (figure) {
	case MU_QUOTA_SET:
		return use->has_quota ? use->quota : -1;
	case MU_QUOTA_EFFECTIVE:
		return use->has_effective ? use->effective : -1;
	case MU_QUOTA_USED:
		return use->has_used ? use->used : -1;
	case MU_QUOTA_BORROWED:
		return use->has_borrowed ? use->borrowed : -1;
	default:
		return use->has_lent ? use->lent : -1;
	}
}

void mu_quota_print_amount(const char *tres, int64_t amount, struct mu_buf *out)
{
	char memory[32];

	if (amount > 0 && strcmp(tres, "mem") == 0) {
		mu_mem_print((uint64_t)amount, 0, memory);
		mu_buf_printf(out, "%s=%s", tres, memory);
	} else {
		mu_buf_printf(out, "%s=%" PRId64, tres, amount);
	}
}

void mu_quota_print(Mu__QuotaUse *const *uses, size_t count, enum mu_quota_figure figure, struct mu_buf *out)
{
	const char *separator = "";

	for (size_t i = 0; i < count; i++) {
		int64_t amount = mu_quota_figure(uses[i], figure);

		if (amount < 0 || !uses[i]->tres)
			continue;
		mu_buf_str(out, separator);
		mu_quota_print_amount(uses[i]->tres, amount, out);
		separator = ",";
	}
}

void mu_quota_json(struct mu_json *j, const char *name, Mu__QuotaUse *const *uses, size_t count)
{
	static const char *const members[MU_QUOTA_FIGURES] = {"quota", "effective", "used", "borrowed",
							      "lent"};

	json_array(j, name);
	for (size_t i = 0; i < count; i++) {
		json_object(j, NULL);
		json_text(j, "account", uses[i]->account);
		json_text(j, "tres", uses[i]->tres);
		for (enum mu_quota_figure figure = 0; figure < MU_QUOTA_FIGURES; figure++) {
			int64_t amount = mu_quota_figure(uses[i], figure);

			if (amount < 0)
				json_null(j, members[figure]);
			else
				json_number(j, members[figure], amount);
		}
		json_text(j, "homes", uses[i]->homes);
		json_object_end(j);
	}
	json_array_end(j);
}
