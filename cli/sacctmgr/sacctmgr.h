/* cli/sacctmgr/sacctmgr.h: what the parts of sacctmgr share. Private to cli/sacctmgr/.
 *
 * A command loads all records, works out its changes on that copy, and sends them; the controllers check them again.
 * Memory belongs to the command's arena. */
#ifndef CLI_SACCTMGR_H
#define CLI_SACCTMGR_H

#include "cli/client/cli.h"
#include "cli/args/option.h"
#include "proto/base/map.h"
#include "proto/schema/account.pb-c.h"

enum mgr_entity {
	MGR_ACCOUNT = 1,
	MGR_ASSOC,
	MGR_CLUSTER,
	MGR_COORDINATOR,
	MGR_CONFIGURATION,
	MGR_EVENT,
	MGR_FEDERATION,
	MGR_JOB,
	MGR_PROBLEM,
	MGR_QOS,
	MGR_RESERVATION,
	MGR_RESOURCE,
	MGR_RUNAWAY,
	MGR_STATS,
	MGR_TRANSACTION,
	MGR_TRES,
	MGR_USER,
	MGR_WCKEY
};
enum verb {
	V_ADD = 1,
	V_LIST,
	V_MODIFY,
	V_DELETE,
	V_CLEAR,
	V_DUMP,
	V_LOAD,
	V_PING,
	V_VERSION,
	V_HELP,
	V_RECONFIGURE,
	V_ROLLUP,
	V_ASSOCIATIONS,
	V_ARCHIVE,
	V_MODE,
	V_END
};
/* Keywords of the command line. At most 128: sets of them are bit masks. */
enum mgr_field {
	F_CLUSTER,
	F_ACCOUNT,
	F_USER,
	F_NAME,
	F_PARTITION,
	F_PARENT,
	F_ORGANIZATION,
#define MU_SETTING(owner, id, ...) F_##id,
#include "proto/value/account_settings.def"
	F_DEFAULT_ACCOUNT,
	F_ADMIN,
	F_RAW_USAGE,
	F_FORMAT,
	F_START,
	F_END,
	F_ACTION,
	F_ACTOR,
	F_NODE,
	F_STATE,
	F_REASON,
	F_EVENT,
	F_MIN_CPUS,
	F_MAX_CPUS,
	F_ID,
	F_WCKEY,
	F_DEFAULT_WCKEY,
	F_NEW_NAME,
	F_CLASSIFICATION,
	F_FEATURES,
	F_RPC,
	F_TYPE,
	F_SERVER,
	F_SERVER_TYPE,
	F_COUNT,
	F_ALLOWED,
	F_LAST_CONSUMED,
	F_ADMIN_COMMENT,
	F_SYSTEM_COMMENT,
	F_EXTRA,
	F_EXIT_CODE,
	F_LIMIT,
	F_WITH_ASSOC, /* from here on switches, which have no value */
	F_WITH_COORD,
	F_WITH_CLUSTERS,
	F_WITH_FED,
	F_TREE,
	F_SUB_ACCOUNTS,
	F_ONLY_DEFAULTS,
	F_OWN_LIMITS,
	F_NO_PARENT,
	F_NO_LIMITS,
	F_RAW_QOS,
	F_WITH_DELETED,
	F_IGNORED,
	F_UNKNOWN
};
enum mgr_limit {
#define MU_LIMIT_PLAIN(id, ...) LIMIT_##id,
#define MU_LIMIT_TRES(id, ...) LIMIT_##id,
#include "proto/value/limits.def"
	MGR_LIMITS
};
enum { MGR_WORDS_MAX = 256, MGR_DEPTH_MAX = 100 /* more than the controllers allow */ };
#define MGR_SHARES_PARENT 2147483647u

struct mgr_word {
	enum mgr_field field;
	enum mgr_limit limit; /* of F_LIMIT */
	const char *tres;     /* of F_LIMIT under an old name such as GrpCPUs: the one resource that it means */
	char sign;	      /* '=', '+', '-' */
	const char *value;
	bool set; /* behind "set"; else it says which */
	char **sorted; /* the names of a long condition, after mgr_spell_names; otherwise NULL */
	size_t sorted_count;
};
struct mgr_inventory {
	Mu__TresCount **tres; /* in the order of their IDs */
	char **node;
	size_t tres_count, nodes;
};
struct mgr_cluster {
	const char *name; /* in lower case */
	bool local;
	Mu__ClusterRecord *record; /* never NULL */
	const struct cli_conf *conf;	/* NULL if its records are only stored here */
	struct mgr_inventory inventory; /* empty unless the command needs it */
};
struct mgr_assoc {
	Mu__AssocRow *row; /* user and partition are NULL or not empty */
	struct mgr_cluster *cluster;
	struct mgr_assoc *parent; /* NULL for the root, or if PrivateData hides the parent */
	uint32_t depth, lft, rgt;
	bool changed, removed; /* by this command */
};
struct mgr {
	struct cli *cli;
	const struct cli_args *args;
	Mu__AccountRow **account;
	Mu__UserRow **user;
	Mu__QosRow **qos; /* by ID */
	Mu__ResourceRecord **resource;
	struct mgr_cluster **cluster, *local; /* by name */
	struct mgr_assoc **assoc;	      /* by cluster in the order of the tree, then those that the command adds */
	size_t accounts, users, qoses, resources, clusters, assocs;
	struct mgr **peer; /* the same command on other clusters: see routing.h */
	size_t peers;
	struct mu_map index; /* of all the above and of members, by kind and name */
	struct mu_map deleted; /* a set of rows, by address */
	bool lists_wckeys;   /* mgr_load fails for a user who may not list them */
	struct mgr_word word[MGR_WORDS_MAX];
	size_t words;
	Mu__AccountsChange **change;
	size_t changes;
	const char *origin;	/* "FILE:LINE" of the changes that are being collected, or NULL */
	struct mu_map origins; /* the same of each change, by its address */
	bool changes_nothing; /* the command has failed only for that reason */
	bool collect_only;    /* mgr_commit leaves the changes and the report to the caller */
	/* If set, an addition asks before each association whether it may go on: 0, or a code with ERR set. */
	int (*check_progress)(struct mgr *m, struct mu_err *err);
	void *progress_arg;
	struct mu_buf report; /* what the changes do, for the user */
	const char *line;
	struct mu_json *model; /* while a listing is written as JSON or YAML; else NULL */
};

#define MGR_NEW(m, Type, init) ((Type *)mu_arena_dup(&(m)->cli->arena, &(Type)init, sizeof(Type)))
/* Appends to an array of pointers that only this macro has filled. */
#define MGR_PUSH(m, array, count, item) \
	((void)((array) = mgr_room((m), (array), (count)), (array)[(count)] = (item), (count)++))
void *mgr_room(struct mgr *m, void *array, size_t count);

/* ---- sacctmgr_fields.c: words ---- */
/* Is KEY one of NAMES, or (0) the beginning of one (1)? 2: neither. */
int mgr_match(const char *names, const char *key, size_t len);
int mgr_parse(struct mgr *m, char **words, size_t n, enum mgr_entity e, enum verb v, struct mu_err *err);
/* KEY, which may end in + or -, and VALUE (borrowed) as a word that adds E; its field may be F_UNKNOWN. */
struct mgr_word mgr_word_of(const char *key, size_t len, const char *value, enum mgr_entity e);
/* Gives the names in the words their stored spelling, and new names lower case. Needs the records. */
void mgr_spell_names(struct mgr *m, enum mgr_entity e);
char *mgr_spelling(struct mgr *m, enum mgr_entity e, const char *name);
char *mgr_lower(const struct mgr *m, const char *text); /* NULL stays NULL */
/* 0 to 2 for None, Operator and Administrator, or the beginning of one; -1 for any other TEXT. */
int mgr_admin_level(const char *text);
const char *mgr_admin_name(uint32_t level);
const struct mgr_word *mgr_find(const struct mgr *m, enum mgr_field field, bool set); /* the last one; NULL */
const char *mgr_value(const struct mgr *m, enum mgr_field field, bool set);
bool mgr_has(const struct mgr *m, enum mgr_field field); /* among the conditions */
bool mgr_listed(const struct mgr *m, enum mgr_field field, const char *name); /* no such word: yes */
char **mgr_names(struct mgr *m, enum mgr_field field, size_t *ret_count);     /* of all its conditions, each once */
bool mgr_contains(char *const *list, size_t count, const char *name);
/* Reads the condition FIELD as a time, if it is there. */
int mgr_time(const struct mgr *m, enum mgr_field field, int64_t *ret_usec, struct mu_err *err);

/* ---- sacctmgr_common.c: the records ---- */
int mgr_load(struct mgr *m, struct mu_err *err);
/* For a listing: adds the own cluster of PEER, and the accounts, users and QOS that M lacks. */
void mgr_merge(struct mgr *m, struct mgr *peer);
/* Whether ROW, of an account, user, association or QOS, was loaded only because of WithDeleted. */
bool mgr_is_deleted(const struct mgr *m, const void *row);
void mgr_done(struct mgr *m);
Mu__AccountRow *mgr_account(const struct mgr *m, const char *name);
Mu__UserRow *mgr_user(const struct mgr *m, const char *name);
Mu__QosRow *mgr_qos(const struct mgr *m, const char *name);
struct mgr_cluster *mgr_cluster(const struct mgr *m, const char *name);
/* NAME as stored for E: itself, else its lower case, else the only name that differs in case. NULL if none. */
const char *mgr_stored_name(const struct mgr *m, enum mgr_entity e, const char *name);
struct mgr_assoc *mgr_assoc(const struct mgr *m, const struct mgr_cluster *c, const char *account, const char *user,
			    const char *partition);
/* USER's settings on C; empty ones are created. */
Mu__MemberRecord *mgr_member(struct mgr *m, const struct mgr_cluster *c, const char *user);
const char *mgr_default_account(struct mgr *m, const struct mgr_cluster *c, const char *user);
/* Each adds a record to the loaded ones, and takes it. */
void mgr_note_account(struct mgr *m, Mu__AccountRow *row);
void mgr_note_user(struct mgr *m, Mu__UserRow *row);
void mgr_note_qos(struct mgr *m, Mu__QosRow *row);
struct mgr_cluster *mgr_note_cluster(struct mgr *m, Mu__ClusterRecord *record);
struct mgr_assoc *mgr_note_assoc(struct mgr *m, struct mgr_cluster *c, Mu__AssocRow *row);
/* The active configuration, or NULL if no controller answers. */
const Mu__Config *mgr_config(struct mgr *m);
/* Whether the caller is root or SlurmUser, or has an AdminLevel. The records must be loaded. */
bool mgr_caller_is_operator(struct mgr *m);
void mgr_join(char *const *list, size_t n, struct mu_buf *out); /* sorted, with commas */

/* ---- sacctmgr_tree.c: inheritance ---- */
/* The QOS that A's jobs may use. */
char **mgr_qos_list(const struct mgr *m, const struct mgr_assoc *a, size_t *ret_count);
/* A's row with the limits, priority, QOS list and default QOS that it has from above. */
const Mu__AssocRow *mgr_inherited(const struct mgr *m, const struct mgr_assoc *a);
bool mgr_below(const struct mgr_assoc *a, const struct mgr_assoc *top); /* or TOP itself */
bool mgr_coordinates(const struct mgr *m, const char *user, const char *account, bool inherited);
/* For listings, with what is inherited. These test only the pairs that can match. */
char **mgr_coordinated_accounts(struct mgr *m, const char *user, size_t *ret_count);
char **mgr_coordinators(struct mgr *m, const char *account, size_t *ret_count);
/* Fails if a changed association, or one below it, is left without access to its default QOS. */
int mgr_check_qos(struct mgr *m, struct mu_err *err);

/* ---- inventory.c ---- */
/* Adds the local cluster's TRES and nodes to V, which starts as zeros. */
int mgr_inventory(struct mgr *m, struct mgr_inventory *v, struct mu_err *err);

/* ---- sacctmgr_list.c ---- */
int mgr_list(struct mgr *m, enum mgr_entity e);
/* The same with --json or --yaml (sacctmgr_json.c). */
int mgr_list_json(struct mgr *m, enum mgr_entity e);

/* ---- sacctmgr_past.c ---- */
struct cli_mgr_cell;
typedef void (*mgr_line_fn)(void *arg, const struct cli_mgr_cell *cell);
/* Calls PUT for each MGR_TRANSACTION, MGR_EVENT or MGR_RESERVATION that the line asks for; the cell is borrowed for
 * the call. 0, MU_EINVAL for a time that is none, or why nobody answered. */
int mgr_past(struct mgr *m, enum mgr_entity e, mgr_line_fn put, void *arg, struct mu_err *err);

/* The controller's counts of requests; NULL after reporting a failure. */
const Mu__DiagReply *mgr_ask_stats(struct mgr *m);

/* ---- exit codes ---- */
int mgr_show_config(struct mgr *m);
int mgr_show_stats(struct mgr *m);
int mgr_clear_stats(struct mgr *m);
/* archive dump|load: becomes muster-history, which writes and reads archives of this host. */
int mgr_archive(struct mgr *m, char **words, size_t n);
int mgr_dump(struct mgr *m, char **words, size_t n);
int mgr_read(struct mgr *m, char **words, size_t n);
/* Collects the changes of import_accounts.h. QOS_LINES were made from QOS_FILE. Appends the QOS that nothing defines to
 * UNDEFINED. */
int mgr_read_import(struct mgr *m, const char *dump, const char *qos_file, const char *qos_lines,
		    struct mu_buf *undefined, struct mu_err *err);

int cli_sacctmgr(struct cli *c, int argc, char **argv);
/* For shell completion: appends a line for each verb, and for each entity that it takes. */
void mgr_syntax(struct mu_buf *out);
/* Whether Event= asks for events of TYPE, which is "Node" or "Cluster". */
bool mgr_lists_events(const struct mgr *m, const char *type);

#endif
