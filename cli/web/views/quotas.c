/* cli/web/views/quotas.c: see quotas.h. */
#include "cli/web/views/quotas.h"

#include "cli/client/ask.h"
#include "cli/web/views/common.h"
#include "proto/value/quota_use.h"

int view_quotas(struct web_request *r)
{
	Mu__Query query = view_query(MU__WHAT__WHAT_QUOTAS);
	Mu__QuotaUse **uses = NULL;
	size_t count = 0;

	if (cli_query_all(&r->cli, &query, &mu__quota_use__descriptor, (void ***)&uses, &count, &r->err))
		return r->err.code;
	struct mu_json j = view_reply(r);

	mu_quota_json(&j, "quotas", uses, count);
	return 0;
}
