/* cli/web/account_words.h: the members of an accounting request as the words of sacctmgr, whose code checks them. */
#ifndef CLI_WEB_ACCOUNT_WORDS_H
#define CLI_WEB_ACCOUNT_WORDS_H

#include "cli/sacctmgr/sacctmgr.h"
#include "cli/web/body.h"

/* The member at PATH, such as "default.qos", as sacctmgr would take it. NULL if it is absent or not set. A member
 * that cannot be read also gives NULL, and sets r->err, so that a caller may check once for several members. */
const char *web_account_text(struct web_request *r, const json_t *record, const char *path);

/* Replaces m->word by the settings of a QOS or an association (E) in which RECORD differs from CURRENT. CURRENT is
 * NULL for a new record. 0, or a code in r->err. */
int web_account_settings(struct web_request *r, struct mgr *m, enum mgr_entity e, const json_t *record,
			 const json_t *current);

/* Appends the arguments of sacctmgr add for the BODY of accounts_association or users_association (E). */
int web_account_arguments(struct web_request *r, enum mgr_entity e, const json_t *body,
			  struct web_words *words);

#endif
