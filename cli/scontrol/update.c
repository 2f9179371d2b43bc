/* cli/scontrol/update.c: scontrol update, create, delete: KEY=VALUE words to events. Keys of a partition are the words
 * of its line in the configuration; those of a job are update_job.c's. */
#include <ctype.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/args/filter.h"
#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/people.h"
#include "cli/client/query.h"
#include "cli/scontrol/dynamic_nodes.h"
#include "cli/scontrol/node_list.h"
#include "cli/scontrol/power.h"
#include "cli/scontrol/reservation.h"
#include "cli/scontrol/scontrol.h"
#include "proto/config/conf.h"
#include "proto/config/cpu_bind.h"
#include "proto/value/gpu_drain.h"
#include "proto/value/handover.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

static int split(struct scontrol *s, char **words, size_t count, struct scontrol_pair *pairs,
		 struct mu_err *err)
{
	if (count > SCONTROL_KEYS_MAX)
		return mu_fail(err, MU_ELIMIT, "too many arguments: the maximum is %d", SCONTROL_KEYS_MAX);
	for (size_t i = 0; i < count; i++) {
		const char *equals = strchr(words[i], '=');
		size_t len = equals ? (size_t)(equals - words[i]) : strlen(words[i]);

		pairs[i] = (struct scontrol_pair){.value = equals ? equals + 1 : NULL};
		if (equals && len > 1 && (equals[-1] == '+' || equals[-1] == '-'))
			pairs[i].sign = words[i][--len];
		pairs[i].key = mu_arena_printf(&s->cli->arena, "%.*s", (int)len, words[i]);
	}
	return 0;
}

static int send(struct scontrol *s, Mu__Event *event, const char *what)
{
	struct mu_err err = {0};
	Mu__Reply *reply;

	if (cli_ask_done(s->cli, cli_event_request(s->cli, event), &reply, &err)) {
		cli_message(s->cli, "%s: %s\n", what, scontrol_refusal(&err));
		return 1;
	}
	if (reply->text && *reply->text)
		cli_warning(s->cli, "%s", reply->text);
	return 0;
}

/* ---- nodes ---- */

static int all_nodes(struct scontrol *s, char ***ret_names, size_t *ret_count, struct mu_err *err)
{
	void **rows;
	size_t count;
	int rc;

	rc = cli_query_rows(s->cli, MU__WHAT__WHAT_NODES, &mu__node_row__descriptor, &rows, &count, err);
	if (rc)
		return rc;
	*ret_names = mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof **ret_names);
	for (size_t i = 0; i < count; i++)
		(*ret_names)[i] = ((Mu__NodeRow *)rows[i])->name;
	*ret_count = count;
	return 0;
}

/* What can be said of a node. */
static const struct node_key {
	const char *key;
	enum { NODE_TEXT, NODE_REASON, NODE_STATE, NODE_FEATURES, NODE_ACTIVE, NODE_GRES, NODE_WEIGHT, NODE_AFTER, NODE_UID, NODE_ADDR, NODE_HOST, NODE_BIND, NODE_MANAGER } kind;
	size_t at;	  /* NODE_TEXT */
} node_keys[] = {
    {"ActiveFeatures", NODE_ACTIVE, 0},
    {"AvailableFeatures", NODE_FEATURES, 0},
    {"Comment", NODE_TEXT, offsetof(Mu__NodeUpdate, comment)},
    {"CpuBind", NODE_BIND, 0},
    {"Extra", NODE_TEXT, offsetof(Mu__NodeUpdate, extra)},
    {"Features", NODE_FEATURES, 0},
    {"Gres", NODE_GRES, 0},
    {"GPUs", NODE_TEXT, offsetof(Mu__NodeUpdate, gpus)},
    {"InstanceId", NODE_TEXT, offsetof(Mu__NodeUpdate, instance_id)},
    {"InstanceType", NODE_TEXT, offsetof(Mu__NodeUpdate, instance_type)},
    {"ManagedBy", NODE_MANAGER, 0},
    {"NodeAddr", NODE_ADDR, 0},
    {"NodeHostName", NODE_HOST, 0},
    {"Reason", NODE_REASON, 0},
    {"ReasonUid", NODE_UID, 0},
    {"ResumeAfter", NODE_AFTER, 0},
    {"State", NODE_STATE, 0},
    {"Topology", NODE_TEXT, offsetof(Mu__NodeUpdate, topology)},
    {"Weight", NODE_WEIGHT, 0},
};

/* Scripts write Reason=\"TEXT\" for a remote shell. Slurm drops each of the two quotes, also if the other is missing. */
static char *without_double_quotes(struct mu_arena *arena, const char *text)
{
	char *copy = mu_arena_strdup(arena, *text == '"' ? text + 1 : text);
	size_t len = strlen(copy);

	if (len && copy[len - 1] == '"')
		copy[len - 1] = 0;
	return copy;
}

static int set_node_state(struct scontrol *s, const struct scontrol_pair *p, Mu__NodeUpdate *u,
			  struct mu_err *err)
{
	/* As in Slurm, these may be cut to three letters. */
	static const char *const states[] = {"DOWN", "DRAIN", "FAIL", "FUTURE", "IDLE", "NORESP", "RESUME", "UNDRAIN"};
	char *word = mu_arena_strdup(&s->cli->arena, p->value);

	for (char *q = word; *q; q++)
		*q = (char)toupper((unsigned char)*q);
	for (size_t i = 0; i < sizeof states / sizeof *states; i++)
		if (scontrol_is_key(word, states[i], 3))
			word = (char *)states[i];
	if (strcmp(word, "NORESP") == 0)
		word = (char *)"NO_RESP";
	if (!*word)
		return mu_fail(err, MU_EINVAL, "Invalid input: State=");
	if (strcmp(word, "REBOOT") == 0)
		return mu_fail(err, MU_EINVAL, "Invalid input: State=%s (use scontrol reboot)", p->value);
	u->state = word;
	return 0;
}

static int set_node_uid(struct scontrol *s, const struct scontrol_pair *p, Mu__NodeUpdate *u,
			struct mu_err *err)
{
	uint32_t uid;

	if (cli_user_id(p->value, &uid, NULL))
		return mu_fail(err, MU_EUSER, "Invalid input: ReasonUid=%s (a user name or uid)", p->value);
	u->has_reason_uid = 1;
	u->reason_uid = uid;
	u->reason_user = (char *)cli_user_name(&s->cli->arena, uid);
	return 0;
}

static int set_node_manager(const struct scontrol_pair *p, Mu__NodeUpdate *u, struct mu_err *err)
{
	if (strcasecmp(p->value, mu_node_manager_name(MU_MANAGER(SLURM))) == 0)
		u->manager = MU_MANAGER(SLURM);
	else if (strcasecmp(p->value, mu_node_manager_name(MU_MANAGER(MUSTER))) == 0)
		u->manager = MU_MANAGER(MUSTER);
	else
		return mu_fail(err, MU_EINVAL, "Invalid input: ManagedBy=%s (Slurm or Muster)", p->value);
	u->has_manager = true;
	return 0;
}

static int set_node_key(struct scontrol *s, const struct scontrol_pair *p, Mu__NodeUpdate *u,
			struct mu_err *err)
{
	struct mu_arena *a = &s->cli->arena;
	size_t i = 0, count = sizeof node_keys / sizeof *node_keys;
	int64_t n;

	while (i < count && !scontrol_is_key(p->key, node_keys[i].key, 1))
		i++;
	if (i == count || !p->value || p->sign)
		return mu_fail(err, MU_EINVAL, "Update of this parameter is not supported: %s%s%s", p->key,
			       p->value ? "=" : "", p->value ? p->value : "");
	switch (node_keys[i].kind) {
	case NODE_TEXT:
		*(char **)((char *)u + node_keys[i].at) = (char *)p->value;
		return 0;
	case NODE_REASON:
		u->reason = without_double_quotes(a, p->value);
		return 0;
	case NODE_STATE:
		return set_node_state(s, p, u, err);
	case NODE_FEATURES:
		u->feature = cli_split(a, p->value, &u->n_feature);
		u->has_set_feature = u->set_feature = 1;
		return 0;
	case NODE_ACTIVE:
		u->active_feature = cli_split(a, p->value, &u->n_active_feature);
		u->has_set_active = u->set_active = 1;
		return 0;
	case NODE_GRES:
		u->has_set_gres = u->set_gres = 1;
		return *p->value ? mu_gres_parse(p->value, a, &u->gres, &u->n_gres, err) : 0;
	case NODE_WEIGHT:
		u->has_weight = 1;
		if (mu_number_parse("Weight", p->value, 0, UINT32_MAX - 2, &n, NULL))
			break;
		u->weight = (uint32_t)n;
		return 0;
	case NODE_AFTER:
		u->has_resume_after_sec = 1;
		if (strcasecmp(p->value, "-1") == 0 || strcasecmp(p->value, "INFINITE") == 0)
			return 0;
		if (mu_number_parse("ResumeAfter", p->value, 0, INT32_MAX, &n, NULL))
			break;
		u->resume_after_sec = (uint32_t)n;
		return 0;
	case NODE_UID:
		return set_node_uid(s, p, u, err);
	case NODE_MANAGER:
		return set_node_manager(p, u, err);
	case NODE_ADDR:
		return mu_hostlist_expand(p->value, 65536, a, &u->addr, &u->n_addr, err);
	case NODE_HOST:
		return mu_hostlist_expand(p->value, 65536, a, &u->hostname, &u->n_hostname, err);
	case NODE_BIND:
		u->cpu_bind = (char *)mu_cpu_bind_parse(p->value).word;
		if (u->cpu_bind)
			return 0;
		return mu_fail(err, MU_EINVAL, "Invalid input: %s=%s (" MU_CPU_BIND_VALUES ")", p->key, p->value);
	}
	return mu_fail(err, MU_EINVAL, "Invalid input: %s=%s (a number)", p->key, p->value);
}

/* If *VALUE is a list, moves it to *RET, with an item for each of several NODES. */
static int split_per_node(struct cli *c, const char *key, size_t nodes, char **value, char ***ret, size_t *ret_count,
			  struct mu_err *err)
{
	if (nodes < 2 || !*value || !strpbrk(*value, ",["))
		return 0;
	if (mu_hostlist_expand(*value, 65536, &c->arena, ret, ret_count, NULL) || *ret_count != nodes)
		return mu_fail(err, MU_EINVAL, "%s=%.80s must be one value, or list one for each of the %zu nodes", key,
			       *value, nodes);
	*value = NULL;
	return 0;
}

static int prepare_assignments(struct cli *c, Mu__NodeUpdate *u, struct mu_err *err)
{
	if (split_per_node(c, "InstanceId", u->n_node, &u->instance_id, &u->instance_ids, &u->n_instance_ids, err))
		return err->code;
	return split_per_node(c, "InstanceType", u->n_node, &u->instance_type, &u->instance_types,
			      &u->n_instance_types, err);
}

/* With GPUs=, the state is theirs. SETTINGS counts what the command sets. */
static int prepare_gpus(Mu__NodeUpdate *u, size_t settings, struct mu_err *err)
{
	bool drains = u->state && strcmp(u->state, "DRAIN") == 0;
	bool resumes = u->state && mu_list_has("RESUME,UNDRAIN", u->state);

	if ((!drains && !resumes) || settings > 2 + (size_t)(u->reason != NULL))
		return mu_fail(err, MU_EINVAL, "GPUs= takes State=DRAIN with a Reason, or State=RESUME, and no other setting");
	u->state = (char *)(drains ? MU_DRAIN_GPUS : MU_RESUME_GPUS);
	return 0;
}

static int update_nodes(struct scontrol *s, const struct scontrol_pair *pairs, size_t count)
{
	struct mu_arena *a = &s->cli->arena;
	Mu__NodeUpdate u = MU__NODE_UPDATE__INIT;
	struct mu_err err = {0};
	size_t names, said = 0;

	for (size_t i = 0; i < count; i++) {
		const struct scontrol_pair *p = &pairs[i];

		if (p->value && scontrol_is_key(p->key, "NodeName", 3)) {
			if (strcasecmp(p->value, "ALL") == 0
				? all_nodes(s, &u.node, &names, &err)
				: mu_hostlist_expand(p->value, 65536, a, &u.node, &names, &err))
				goto bad_name;
			u.n_node = names;
			continue;
		}
		said++;
		if (strcasecmp(p->key, "fenced") == 0) {
			u.has_fenced = u.fenced = 1;
		} else if (set_node_key(s, p, &u, &err)) {
			cli_message(s->cli, "%s\nRequest aborted\n", err.text);
			return 1;
		}
	}
	if (!said) {
		cli_message(s->cli, "No changes specified\n");
		return 1;
	}
	if (u.state && !u.gpus &&
	    (strcmp(u.state, "DOWN") == 0 || strcmp(u.state, "DRAIN") == 0 || strcmp(u.state, "FAIL") == 0) &&
	    (!u.reason || !*u.reason)) {
		cli_message(s->cli, "%s\n", mu_strerror(MU_EREASON));
		return 1;
	}
	if ((u.gpus && prepare_gpus(&u, said, &err)) || prepare_assignments(s->cli, &u, &err)) {
		cli_message(s->cli, "slurm_update error: %s\n", err.text);
		return 1;
	}
	/* Every site program has this variable. */
	u.has_by_hand = u.by_hand = (u.reason || u.state) && !getenv("SLURM_SCRIPT_CONTEXT");
	return scontrol_send_to_nodes(s, &u, "slurm_update error");
bad_name:
	cli_message(s->cli, "slurm_update error: %s\n", mu_strerror(MU_ENODENAME));
	return 1;
}

/* ---- partitions ---- */

static void note(void *arg, const char *sentence)
{
	cli_say(arg, "%s", sentence);
}

/* "Nodes=...", "Nodes+=...", "Nodes-=...": which nodes ALL are, the controllers know. */
static int set_partition_nodes(struct scontrol *s, const struct scontrol_pair *p, Mu__PartitionUpdate *u,
			       struct mu_err *err)
{
	char **names;
	size_t count;

	if (!p->sign && (*p->value == '+' || *p->value == '-'))
		return scontrol_split_signed_nodes(&s->cli->arena, p->value, &u->nodes_more, &u->nodes_less, err);
	if (p->sign == '+')
		u->nodes_more = (char *)p->value;
	else if (p->sign == '-')
		u->nodes_less = (char *)p->value;
	else
		u->conf->nodes = (char *)p->value;
	if (strcasecmp(p->value, "ALL") == 0 && !p->sign)
		return 0;
	if (!p->sign)
		return mu_hostlist_expand(p->value, 65536, &s->cli->arena, &u->conf->node, &u->conf->n_node,
					  err);
	return mu_hostlist_expand(p->value, 65536, &s->cli->arena, &names, &count, err);
}

/* The only key that begins with WORD; else WORD, which may be a rarer key of slurm.conf. */
static const char *partition_key(const char *word)
{
	static const char *const keys[] = {
	    "AllocNodes", "AllowAccounts", "AllowGroups", "AllowQos", "Alternate", "Default", "DefaultTime",
	    "DefMemPerCPU", "DefMemPerNode", "DenyAccounts", "DenyQos", "DisableRootJobs", "ExclusiveUser",
	    "ExclusiveTopo",
	    "ExpeditedRequeue",
	    "GraceTime", "Hidden", "JobDefaults", "MaxCPUsPerNode", "MaxMemPerCPU", "MaxMemPerNode", "MaxNodes",
	    "MaxTime", "MinNodes", "Nodes", "OverSubscribe", "OverTimeLimit", "PreemptMode", "Priority",
	    "PriorityJobFactor", "PriorityTier", "ReqResv", "RootOnly", "State", "TRESBillingWeights"};
	const char *found = NULL;
	size_t matches = 0;

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		if (scontrol_is_key(word, keys[i], 1) && !matches++)
			found = keys[i];
	}
	return matches == 1 ? found : word;
}

/* "CPU=1.0,Mem=0.25G,GRES/gpu=2" */
static bool are_billing_weights(struct mu_arena *arena, const char *text)
{
	size_t count;
	char **items = cli_split(arena, text, &count);

	for (size_t i = 0; i < count; i++) {
		char *name = items[i], *weight = strchr(name, '=');

		if (!weight)
			return false;
		*weight++ = 0;
		for (char *c = name; *c; c++)
			*c = (char)tolower((unsigned char)*c);
		weight += *weight == '-';
		const char *unit = weight + strspn(weight, "0123456789.");
		if (unit == weight || (*unit && (unit[1] || !strchr("KMGTPkmgtp", *unit))) ||
		    (!strchr(name, '/') && !cli_in_list("cpu,mem,energy,node,billing,vmem,pages", name)))
			return false;
	}
	return true;
}

static int set_partition_key(struct scontrol *s, const struct scontrol_pair *given, Mu__PartitionUpdate *u,
			     struct mu_err *err)
{
	struct scontrol_pair pair = *given, *p = &pair;

	p->key = (char *)partition_key(p->key);
	if (!p->value)
		return mu_fail(err, MU_EINVAL, "Invalid input: %s", p->key);
	if (strcasecmp(p->key, "Nodes") == 0)
		return set_partition_nodes(s, p, u, err);
	if (p->sign)
		return mu_fail(err, MU_EINVAL, "Invalid input: %s%c=%s", p->key, p->sign, p->value);
	if (strcasecmp(p->key, "TRESBillingWeights") == 0 && !are_billing_weights(&s->cli->arena, p->value))
		return mu_fail(err, MU_EINVAL, "Invalid TRESBillingWeights specification");
	if (strcasecmp(p->key, "Alternate") == 0 && strcasecmp(p->value, "NONE") == 0)
		p->value = "";
	if (mu_conf_partition_word(p->key, p->value, note, s->cli, &s->cli->arena, u, err) == 0)
		return 0;
	if (strcasecmp(p->key, "State") == 0)
		return mu_fail(err, MU_EINVAL,
			       "Invalid input: State=%s\nAcceptable State values are UP, DOWN, DRAIN and "
			       "INACTIVE",
			       p->value);
	return mu_fail(err, MU_EINVAL, "Invalid input: %s=%s (%s)", p->key, p->value,
		       mu_arena_strdup(&s->cli->arena, err->text));
}

static int change_partition(struct scontrol *s, const struct scontrol_pair *pairs, size_t count, bool create)
{
	Mu__Event e = MU__EVENT__INIT;
	Mu__PartitionUpdate u = MU__PARTITION_UPDATE__INIT;
	Mu__PartitionConf conf = MU__PARTITION_CONF__INIT;
	struct mu_err err = {0};

	u.conf = &conf;
	for (size_t i = 0; i < count; i++) {
		if (scontrol_is_key(pairs[i].key, "PartitionName", 3)) {
			conf.name = (char *)pairs[i].value;
		} else if (set_partition_key(s, &pairs[i], &u, &err)) {
			char *rest = err.text, *text;

			while ((text = strsep(&rest, "\n")))
				cli_error(s->cli, "%s", text);
			return 1;
		}
	}
	if (!create && count < 2) {
		cli_error(s->cli, "No changes specified");
		return 1;
	}
	bool allows_nodes = !conf.has_max_nodes || conf.max_nodes;

	if (create && !conf.has_min_nodes && allows_nodes) { /* As in Slurm; a partition of the file has 0. */
		conf.has_min_nodes = true;
		conf.min_nodes = 1;
	}
	u.has_create = 1;
	u.create = create;
	e.kind_case = MU__EVENT__KIND_PARTITION_UPDATE;
	e.partition_update = &u;
	return send(s, &e, create ? "Error creating the partition" : "slurm_update error");
}

static int too_few(const struct cli *c, const char *verb)
{
	cli_message(c, "too few arguments for %s keyword\n", verb);
	return 1;
}

/* "create reservation StartTime=..." need not name it; "update ReservationName=X ..." does. A job's update
 * may have that key as well. */
static bool names_reservation(char **words, size_t count, bool create)
{
	bool named = false;

	if (count && !strchr(words[0], '='))
		return strncasecmp(words[0], "reservation", strlen(words[0])) == 0 && strlen(words[0]) >= 3;
	for (size_t i = 0; i < count; i++) {
		if (strncasecmp(words[i], "job", 3) == 0 && !create)
			return false;
		named = named || scontrol_names_reservation(words[i]);
	}
	return named;
}

int scontrol_update(struct scontrol *s, char **words, size_t count)
{
	struct scontrol_pair pairs[SCONTROL_KEYS_MAX];
	struct mu_err err = {0};

	if (!count)
		return too_few(s->cli, "update");
	if (names_reservation(words, count, false)) {
		size_t skip = strchr(words[0], '=') || strcasecmp(words[0], "skip") == 0 ? 0 : 1;

		return scontrol_change_reservation(s, words + skip, count - skip, false);
	}
	/* "update job 5 ..." is what people write for "update JobId=5 ...". */
	if (count >= 2 && !strchr(words[0], '=') &&
	    (strncasecmp(words[0], "job", 3) == 0 || strncasecmp(words[0], "node", 4) == 0 ||
	     strncasecmp(words[0], "part", 4) == 0)) {
		const char *key = tolower((unsigned char)words[0][0]) == 'j'   ? "JobId"
				  : tolower((unsigned char)words[0][0]) == 'n' ? "NodeName"
									       : "PartitionName";

		words[1] = strchr(words[1], '=') ? words[1]
						 : mu_arena_printf(&s->cli->arena, "%s=%s", key, words[1]);
		words++;
		count--;
	}
	if (split(s, words, count, pairs, &err))
		return cli_failed(s->cli, &err);
	for (size_t i = 0; i < count; i++) {
		if (pairs[i].value && scontrol_is_key(pairs[i].key, "JobId", 3))
			return scontrol_update_jobs(s, pairs, count);
	}
	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(pairs[i].key, "JobName") == 0 && pairs[i].value)
			return scontrol_update_jobs(s, pairs, count);
		if (scontrol_exclusion_key(pairs[i].key))
			return scontrol_update_exclusions(s, pairs, count);
		if (strcasecmp(pairs[i].key, "StepId") == 0)
			return scontrol_update_step(s, pairs, count);
		if (scontrol_is_key(pairs[i].key, "NodeName", 3) && pairs[i].value)
			return update_nodes(s, pairs, count);
		if (scontrol_is_key(pairs[i].key, "PartitionName", 3) && pairs[i].value)
			return change_partition(s, pairs, count, false);
	}
	cli_message(s->cli, "No valid entity in update command\n"
			"Input line must include \"NodeName\", \"PartitionName\", \"Reservation\", \"JobId\", or \"StepId\"\n");
	return 1;
}

int scontrol_create(struct scontrol *s, char **words, size_t count)
{
	struct scontrol_pair pairs[SCONTROL_KEYS_MAX];
	struct mu_err err = {0};

	if (!count)
		return too_few(s->cli, "create");
	if (names_reservation(words, count, true)) {
		size_t skip = strchr(words[0], '=') ? 0 : 1;

		return scontrol_change_reservation(s, words + skip, count - skip, true);
	}
	if (count && !strchr(words[0], '=') && strncasecmp(words[0], "partition", strlen(words[0])) == 0) {
		words++;
		count--;
	}
	if (split(s, words, count, pairs, &err))
		return cli_failed(s->cli, &err);
	for (size_t i = 0; i < count; i++) {
		if (scontrol_is_key(pairs[i].key, "PartitionName", 3) && pairs[i].value)
			return change_partition(s, pairs, count, true);
	}
	for (size_t i = 0; i < count; i++) {
		if (scontrol_is_key(pairs[i].key, "NodeName", 5) && pairs[i].value)
			return scontrol_create_nodes(s->cli, words, count, i);
	}
	cli_error(s->cli, "create requires NodeName=, PartitionName= or ReservationName=");
	return 1;
}

int scontrol_delete(struct scontrol *s, char **words, size_t count)
{
	Mu__Event e = MU__EVENT__INIT;
	Mu__PartitionUpdate u = MU__PARTITION_UPDATE__INIT;
	Mu__PartitionConf conf = MU__PARTITION_CONF__INIT;

	if (!count)
		return too_few(s->cli, "delete");
	if (count == 1 && scontrol_names_reservation(words[0]))
		return scontrol_delete_reservation(s, strchr(words[0], '=') + 1);
	if (count == 2 && !strchr(words[0], '=') &&
	    strncasecmp(words[0], "reservation", strlen(words[0])) == 0)
		return scontrol_delete_reservation(s, strchr(words[1], '=') ? strchr(words[1], '=') + 1
									    : words[1]);
	if (count && strncasecmp(words[0], "node", 4) == 0)
		return scontrol_delete_nodes(s->cli, words, count);
	if (count && strncasecmp(words[0], "partition", 9) == 0)
		conf.name = strchr(words[0], '=') ? strchr(words[0], '=') + 1
			    : count == 2 ? (strchr(words[1], '=') ? strchr(words[1], '=') + 1 : words[1])
					 : NULL;
	if (!conf.name || count > 2) {
		cli_error(s->cli, "delete requires NodeName=LIST, PartitionName=NAME or ReservationName=NAME");
		return 1;
	}
	u.conf = &conf;
	u.has_remove = u.remove = 1;
	e.kind_case = MU__EVENT__KIND_PARTITION_UPDATE;
	e.partition_update = &u;
	return send(s, &e, mu_arena_printf(&s->cli->arena, "delete_partition %s", words[0]));
}
