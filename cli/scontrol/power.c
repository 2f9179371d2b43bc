/* cli/scontrol/power.c: see power.h. The controller resolves ALL and the names of node sets. */
#include "cli/scontrol/power.h"

#include <string.h>
#include <strings.h>

#include "cli/client/ask.h"
#include "cli/client/event_request.h"
#include "cli/client/message.h"
#include "cli/scontrol/node_list.h"
#include "proto/value/hostlist.h"

enum { NODES_MAX = 65536 };

/* Returns NULL after printing the refusal, with WHAT before it. */
static Mu__Reply *send_event(struct scontrol *s, Mu__Event *event, const char *what)
{
	struct mu_err err = {0};
	Mu__Reply *reply;

	if (cli_ask_done(s->cli, cli_event_request(s->cli, event), &reply, &err) == 0)
		return reply;
	bool reboot_denied = err.code == MU_EUSER && strcmp(s->verb, "reboot") == 0;
	cli_message(s->cli, "%s: %s\n", what, reboot_denied ? "Permission denied" : scontrol_refusal(&err));
	return NULL;
}

/* Returns false after printing why LIST gives U no nodes. */
static bool set_nodes(struct scontrol *s, Mu__NodeUpdate *u, const char *list, const char *what)
{
	if (!list) {
		cli_message(s->cli, "Missing node list. Specify ALL|<NodeList>\n");
		return false;
	}
	if (mu_hostlist_expand(list, NODES_MAX, &s->cli->arena, &u->node, &u->n_node, NULL)) {
		cli_message(s->cli, "%s: %s\n", what, mu_strerror(MU_ENODENAME));
		return false;
	}
	return true;
}

static int send_to_list(struct scontrol *s, Mu__NodeUpdate *u, const char *list, const char *what)
{
	return set_nodes(s, u, list, what) ? scontrol_send_to_nodes(s, u, what) : 1;
}

/* The value of WORD if it is KEY=VALUE, else NULL. */
static char *value_of(char *word, const char *key)
{
	size_t len = strlen(key);

	return strncasecmp(word, key, len) == 0 && word[len] == '=' ? word + len + 1 : NULL;
}

static int too_many(const struct scontrol *s)
{
	cli_message(s->cli, "too many arguments for keyword:%s\n", s->verb);
	return 1;
}

static int refuse_action(const struct scontrol *s, const char *word)
{
	cli_error(
	    s->cli,
	    "%s is not supported, because Muster has no PowerAction; omit it to run the configured program",
	    word);
	return 1;
}

int scontrol_reboot(struct scontrol *s, char **words, size_t count)
{
	Mu__NodeUpdate u = MU__NODE_UPDATE__INIT;
	Mu__Event event = MU__EVENT__INIT;
	const char *list = NULL, *what = "scontrol_reboot_nodes error";

	u.state = "REBOOT";
	for (size_t i = 0; i < count; i++) {
		const char *next = value_of(words[i], "nextstate");

		if (value_of(words[i], "action"))
			return refuse_action(s, words[i]);
		if (strcasecmp(words[i], "FORCE") == 0 && count > 1) {
			cli_error(
			    s->cli,
			    "reboot FORCE is not supported; use reboot ASAP, and requeue the nodes' jobs");
			return 1;
		}
		if (next && strcasecmp(next, "DOWN") != 0 && strcasecmp(next, "RESUME") != 0) {
			cli_message(s->cli, "Invalid state: %s\nValid states: DOWN, RESUME\n", next);
			return 1;
		}
		if (next)
			u.next_state = strcasecmp(next, "DOWN") == 0 ? "DOWN" : "RESUME";
		else if (value_of(words[i], "reason"))
			u.reason = value_of(words[i], "reason");
		else if (strcasecmp(words[i], "ASAP") == 0)
			u.has_asap = u.asap = true;
		else if (list)
			return too_many(s);
		else
			list = words[i];
	}
	/* As in Slurm, no node reboots if a name is unknown. */
	if (!set_nodes(s, &u, list, what))
		return 1;
	event.kind_case = MU__EVENT__KIND_NODE_UPDATE;
	event.node_update = &u;
	const Mu__Reply *reply = send_event(s, &event, what);
	if (reply && reply->text && *reply->text)
		cli_error(s->cli, "Skipping reboot of nodes %s due to current node state.", reply->text);
	return !reply;
}

int scontrol_cancel_reboot(struct scontrol *s, char **words, size_t count)
{
	Mu__NodeUpdate u = MU__NODE_UPDATE__INIT;

	if (!count) {
		cli_message(s->cli, "missing argument for keyword:%s\n", s->verb);
		return 1;
	}
	u.state = "CANCEL_REBOOT";
	return send_to_list(s, &u, words[0], "slurm_update error");
}

int scontrol_power(struct scontrol *s, char **words, size_t count)
{
	Mu__NodeUpdate u = MU__NODE_UPDATE__INIT;
	bool up = strcasecmp(words[0], "up") == 0;
	const char *list = NULL;

	if (!up && strcasecmp(words[0], "down") != 0) {
		cli_error(s->cli, "power takes up or down, not %s", words[0]);
		return 1;
	}
	u.state = up ? "POWER_UP" : "POWER_DOWN";
	for (size_t i = 1; i < count; i++) {
		bool asap = strcasecmp(words[i], "asap") == 0, force = strcasecmp(words[i], "force") == 0;

		if (value_of(words[i], "action"))
			return refuse_action(s, words[i]);
		if ((asap || force) && (up || i > 1)) {
			cli_error(s->cli, "%s is valid only directly after power down", words[i]);
			return 1;
		}
		if (asap || force)
			u.state = asap ? "POWER_DOWN_ASAP" : "POWER_DOWN_FORCE";
		else if (value_of(words[i], "reason"))
			u.reason = value_of(words[i], "reason");
		else if (list)
			return too_many(s);
		else
			list = words[i];
	}
	return send_to_list(s, &u, list, "scontrol_power_nodes error");
}

const char *scontrol_exclusion_key(const char *key)
{
	static const char *const keys[] = {"SuspendExcNodes", "SuspendExcParts", "SuspendExcStates"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcasecmp(key, keys[i]) == 0)
			return keys[i];
	return NULL;
}

int scontrol_update_exclusions(struct scontrol *s, const struct scontrol_pair *pairs, size_t count)
{
	Mu__PowerExclusions u = MU__POWER_EXCLUSIONS__INIT;
	Mu__Event event = MU__EVENT__INIT;

	if (count != 1 || !pairs->value) {
		cli_error(s->cli, "update one list at a time, as in SuspendExcNodes=LIST, +=LIST or -=LIST");
		return 1;
	}
	u.key = (char *)scontrol_exclusion_key(pairs->key);
	u.value = (char *)pairs->value;
	u.has_add = u.add = pairs->sign == '+';
	u.has_remove = u.remove = pairs->sign == '-';
	event.kind_case = MU__EVENT__KIND_POWER_EXCLUSIONS;
	event.power_exclusions = &u;
	return !send_event(s, &event, "slurm_update error");
}
