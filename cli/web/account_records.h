/* cli/web/account_records.h: creates or updates the accounting records of a request.
 *
 * A member that is absent, or has its current value, is no change. So a reply can be sent back, whole or edited. */
#ifndef CLI_WEB_ACCOUNT_RECORDS_H
#define CLI_WEB_ACCOUNT_RECORDS_H

#include "cli/web/account_words.h"

/* Collects in M the changes for BODY's arrays, such as "users". 0, or a code in r->err. */
int web_account_records(struct web_request *r, struct mgr *m, const json_t *body);

#endif
