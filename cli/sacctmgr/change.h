/* Collects the changes of one command, keeps the loaded records in step with them, and sends them. */
#ifndef CLI_SACCTMGR_CHANGE_H
#define CLI_SACCTMGR_CHANGE_H

#include "cli/client/account_request.h"
#include "cli/sacctmgr/sacctmgr.h"

/* Each appends a change for the caller to fill in. A record that is missing is created. */
Mu__AccountPut *mgr_put_account(struct mgr *m, const char *name);
Mu__UserPut *mgr_put_user(struct mgr *m, const char *name);
Mu__QosPut *mgr_put_qos(struct mgr *m, const char *name);
Mu__MemberPut *mgr_put_member(struct mgr *m, const struct mgr_cluster *c, const char *user);
Mu__CatalogChange *mgr_put_catalog(struct mgr *m);
Mu__AccountsRemove *mgr_put_removal(struct mgr *m);
Mu__AccountsChange *mgr_put(struct mgr *m, Mu__AccountsChange__KindCase kind);

/* Appends P, which names the association and is complete. Returns the association, created if need be. */
struct mgr_assoc *mgr_put_assoc(struct mgr *m, struct mgr_cluster *c, Mu__AssocPut *p);
Mu__AssocPut *mgr_new_assoc_put(struct mgr *m, const char *account, const char *user, const char *partition);
void mgr_remove_assoc(struct mgr *m, struct mgr_assoc *a);
/* A new cluster with its root account and root user. */
struct mgr_cluster *mgr_put_cluster(struct mgr *m, const char *name);
void mgr_set_default_account(struct mgr *m, const struct mgr_cluster *c, const char *user,
			     const char *account);
bool mgr_has_wckey(const Mu__MemberRecord *member, const char *name);

/* Appends to the report. */
void mgr_say(struct mgr *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The report's line for an association, with the account padded to WIDTH. */
void mgr_say_assoc(struct mgr *m, const struct mgr_assoc *a, int width);
void mgr_print_report(struct mgr *m);
/* Asks QUESTION, unless -i is given. */
bool mgr_confirm(struct mgr *m, const char *question);
/* For a command that would change every record: asks whether that is meant. */
bool mgr_confirm_all(struct mgr *m);

/* Sends the changes, or with CHECK_ONLY has the controllers check them. Prints no report. */
int mgr_send(struct mgr *m, bool check_only, struct mu_err *err);

/* These return exit codes. */
/* Has the controllers check the changes, prints the report, asks, and sends. A report of changes that the controllers
 * refuse is not printed. ADDING names what an add command adds, for its error line; else NULL. */
int mgr_commit(struct mgr *m, const char *adding);
/* Prints the message: as it is if it begins with a space, else as an error of the command. */
int mgr_fail(struct mgr *m, const struct mu_err *err);
int mgr_refuse(const struct cli *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints TEXT instead of the report. */
int mgr_nothing(struct mgr *m, const char *text);

/* How many changes from FIRST on fit into one request. It can move only one account. */
size_t mgr_request_size(const struct mgr *m, size_t first);
/* Whether the changes are made all together or not at all. */
bool mgr_fits_one_request(const struct mgr *m);

#endif
