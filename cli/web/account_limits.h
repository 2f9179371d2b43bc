/* cli/web/account_limits.h: refuses an accounting request before the work, if it is certain to be refused after it.
 * Each function returns 0, or a code with r->err set. M has the records loaded. */
#ifndef CLI_WEB_ACCOUNT_LIMITS_H
#define CLI_WEB_ACCOUNT_LIMITS_H

#include "cli/sacctmgr/sacctmgr.h"
#include "cli/web/core/request.h"

/* MU_EPERM unless the caller is an operator or coordinates some account. The controllers check the details. */
int web_account_check_role(struct web_request *r, const struct mgr *m);

/* A list of COUNT records named WHAT, of which at most EXISTING can exist already, must fit into one request. */
int web_account_check_count(struct web_request *r, const char *what, size_t count, size_t existing);

/* The settings among M's words, which are applied to each record, must have lists of a useful length. */
int web_account_check_settings(struct web_request *r, const struct mgr *m);

/* M has the words of an addition, whose lists are multiplied with each other. Checks the settings too. */
int web_account_check_addition(struct web_request *r, struct mgr *m);

/* Whether the collection of changes may go on: they fit into one request, and R has the memory. */
int web_account_check_progress(struct web_request *r, const struct mgr *m);

int web_account_too_many(struct web_request *r, const char *what);

#endif
