/* proto/value/quota_use.h: the figures of an account's quota as text. */
#ifndef PROTO_VALUE_QUOTA_USE_H
#define PROTO_VALUE_QUOTA_USE_H

#include "proto/base/buf.h"
#include "proto/schema/account.pb-c.h"
#include "proto/value/json.h"

enum mu_quota_figure {
	MU_QUOTA_SET,
	MU_QUOTA_EFFECTIVE,
	MU_QUOTA_USED,
	MU_QUOTA_BORROWED,
	MU_QUOTA_LENT,
	MU_QUOTA_FIGURES
};

/* -1 if PrivateData hides it. */
int64_t mu_quota_figure(const Mu__QuotaUse *use, enum mu_quota_figure figure);

/* Appends "gres/gpu=8", or "mem=4G". */
void mu_quota_print_amount(const char *tres, int64_t amount, struct mu_buf *out);
/* Appends one figure of each element, as "cpu=64,gres/gpu=8". Hidden figures are left out. */
void mu_quota_print(Mu__QuotaUse *const *uses, size_t count, enum mu_quota_figure figure, struct mu_buf *out);
/* Writes the array NAME, with an object for each element. Hidden figures are null. */
void mu_quota_json(struct mu_json *j, const char *name, Mu__QuotaUse *const *uses, size_t count);

#endif
