/* cli/web/account_changes.h: the handlers that change accounting records, with the code of sacctmgr.
 *
 * Each request becomes at most one event, which the controllers apply completely or not at all. */
#ifndef CLI_WEB_ACCOUNT_CHANGES_H
#define CLI_WEB_ACCOUNT_CHANGES_H

#include "cli/web/core/request.h"

int web_post_records(struct web_request *r);
/* The same for records in which any user may change something, such as their default account. */
int web_post_own_records(struct web_request *r);
int web_add_accounts(struct web_request *r);
int web_add_users(struct web_request *r);

/* The command of these routes is the conditions of sacctmgr delete. Their list names what was deleted. */
int web_delete_account(struct web_request *r);
int web_delete_association(struct web_request *r);
int web_delete_associations(struct web_request *r);
int web_delete_cluster(struct web_request *r);
int web_delete_qos(struct web_request *r);
int web_delete_user(struct web_request *r);
int web_delete_wckey(struct web_request *r);

#endif
