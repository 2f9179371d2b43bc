/* cli/client/account_request.h: one request that changes accounts: its size, its dry run, and sending it. */
#ifndef CLI_CLIENT_ACCOUNT_REQUEST_H
#define CLI_CLIENT_ACCOUNT_REQUEST_H

#include <stdbool.h>

#include "cli/client/cli.h"
#include "proto/schema/account.pb-c.h"

/* The controllers take one more, which a dry run needs. */
enum { MGR_CHANGES_PER_REQUEST = 999, MGR_REQUEST_BYTES_MAX = 48 * 1024 };

/* Whether C gives an account another parent. A request can do that only once. */
static inline bool mgr_moves_account(const Mu__AccountsChange *c)
{
	return c->kind_case == MU__ACCOUNTS_CHANGE__KIND_ASSOC && c->assoc->parent && !c->assoc->create;
}

/* Both block, and return 0 or the controller's error. The check changes nothing, and needs at least one change. */
int account_request_send(struct cli *c, Mu__AccountsChanged *changed, struct mu_err *err);
int account_request_check(struct cli *c, const Mu__AccountsChanged *changed, struct mu_err *err);

#endif
