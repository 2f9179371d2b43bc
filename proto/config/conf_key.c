/* proto/config/conf_key.c: the keys that stand on lines of their own, by the table confkeys.def. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/bits.h"
#include "proto/config/conf_fields.h"
#include "proto/config/extra_keys.h"
#include "proto/config/rate_limit.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/conf_effect.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_net.h"
#include "proto/config/keep.h"
#include "proto/value/units.h"

const char *conf__value(const struct conf *c, enum mu_conf_key row)
{
	return c->value[row] ? c->value[row] : mu_conf_keys[row].fallback;
}

bool conf__allows_dynamic_nodes(const struct conf *c)
{
	return strtoul(conf__value(c, MU_KEY_MaxNodeCount), NULL, 10) > 0;
}

bool mu_conf_is_cgroup_key(const char *key)
{
	int row = mu_conf_find_key(key);
	return row >= 0 && mu_conf_keys[row].use == CONF_CGROUP;
}

/* ---- one value ---- */

/* The next word of a blank-separated list: its start and length; 0 at the end. */
static size_t next_word(const char **list)
{
	while (**list == ' ')
		++*list;
	return strcspn(*list, " ");
}

/* Looks VALUE up in the row's words; RET is the spelling to keep, or NULL for unset. */
static int match_word(struct conf *c, const struct mu_conf_key_row *key, const char *value, size_t len, const char **ret)
{
	const char *words = key->words;
	size_t n;
	for (int i = 0; i < MU_CONF_WORDS; i++)
		if (&mu_conf_keys[mu_conf_words[i].key] == key)
			words = mu_arena_printf(c->arena, "%s %s", words, mu_conf_words[i].name);
	for (const char *w = words; (n = next_word(&w)); w += n) {
		size_t skip = *w == '-';
		const char *to = memchr(w, '>', n);
		size_t from_len = (to ? (size_t)(to - w) : n) - skip;
		if (from_len != len || strncasecmp(w + skip, value, len))
			continue;
		if (skip) {
			*ret = NULL;
			return 0;
		}
		if (to)
			conf__note(c, key->name, key->note);
		const char *kept = to ? to + 1 : w;
		size_t kept_len = to ? n - from_len - 1 : n;
		char *copy = mu_arena_alloc(c->arena, kept_len + 1);
		memcpy(copy, kept, kept_len);
		*ret = copy;
		return 0;
	}
	const char *given = mu_arena_printf(c->arena, "%.*s", (int)(len > 80 ? 80 : len), value);
	if (strstr(key->words, "-*")) {
		if (!conf__report_difference(c, key->name, given))
			conf__note(c, key->name, mu_arena_printf(c->arena, "unknown value %s is ignored", given));
		*ret = NULL;
		return 0;
	}
	if (key == &mu_conf_keys[MU_KEY_AuthType])
		return conf__fail(c, MU_EINVAL,
				  "AuthType is \"%s\", but must be auth/munge; run munged with the same "
				  "/etc/munge/munge.key on every host, and remove this line",
				  given);
	struct mu_buf all = {0};
	for (const char *w = words; (n = next_word(&w)); w += n) {
		size_t skip = *w == '-';
		if (memchr(w, '>', n))
			continue;
		mu_buf_str(&all, all.len ? ", " : "");
		mu_buf_add(&all, w + skip, n - skip);
	}
	int rc = conf__fail(c, MU_EINVAL, "%s is \"%.*s\", but must be %s%s", key->name,
			    (int)(len > 80 ? 80 : len), value, key->kind == CONF_WORDS ? "among " : "one of ",
			    (const char *)all.data);
	mu_buf_free(&all);
	return rc;
}

static int read_words(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	struct mu_buf out = {0};
	int rc = 0;
	for (const char *p = value; *p && !rc;) {
		size_t len = strcspn(p, ",");
		const char *word = NULL;
		if (len)
			rc = match_word(c, key, p, len, &word);
		if (!rc && word)
			mu_buf_printf(&out, "%s%s", out.len ? "," : "", word);
		p += len + (p[len] == ',');
	}
	if (!rc)
		*ret = out.len ? mu_arena_strdup(c->arena, (const char *)out.data) : NULL;
	mu_buf_free(&out);
	return rc;
}

static int read_span(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	int64_t sec;
	char text[32];
	struct mu_err inner = {0};
	if (mu_pause_parse(value, &sec, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", key->name, inner.text);
	mu_span_print(sec, 0, text);
	*ret = mu_arena_strdup(c->arena, text);
	return 0;
}

static int read_keep(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	int64_t sec;
	char text[MU_KEEP_TEXT];
	struct mu_err inner = {0};
	if (mu_keep_parse(value, &sec, text, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", key->name, inner.text);
	*ret = mu_arena_strdup(c->arena, text);
	return 0;
}

static bool is_own_key(const struct mu_conf_key_row *key)
{
	return !strncmp(key->name, "Muster", strlen("Muster"));
}

static int read_number(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	int64_t n;
	struct mu_err inner = {0};
	if (key->kind == CONF_LIMIT && (!strcasecmp(value, "UNLIMITED") || !strcasecmp(value, "INFINITE"))) {
		*ret = strcasecmp(value, "INFINITE") ? "UNLIMITED" : "INFINITE";
		return 0;
	}
	if (key == &mu_conf_keys[MU_KEY_SuspendTime] && (!strcasecmp(value, "NONE") || *value == '-'))
		value = "-1";
	if (key == &mu_conf_keys[MU_KEY_SlurmctldPort] && strchr(value + 1, '-')) {
		conf__note(c, key->name, "only the first port of the range is used");
		value = mu_arena_printf(c->arena, "%.*s", (int)strcspn(value, "-"), value);
	}
	if (mu_number_parse(key->name, value, key->low, key->high, &n, &inner)) {
		/* Slurm refuses these too, and goes on with any other number that fits its field. */
		bool strict = is_own_key(key) ||
			      conf__list_has("SlurmctldPort,SlurmdPort,FirstJobId,PropagatePrioProcess", key->name) ||
			      (conf__list_has("MaxJobCount,MaxStepCount", key->name) && !strcmp(value, "0"));
		if (strict || conf__number(c, key->name, value, key->high < 10 ? UINT16_MAX : key->high, &n))
			return conf__fail(c, MU_EINVAL, "%s%s", inner.text,
					  key->kind == CONF_LIMIT ? ", or UNLIMITED" : "");
		if (n < key->low || n > key->high) {
			conf__note(c, key->name, mu_arena_printf(c->arena, "%s is out of range; the default is used", value));
			*ret = key->fallback;
			return 0;
		}
	}
	if (n < 0) /* Only a limit may be -1. */
		*ret = "INFINITE";
	else
		*ret = mu_arena_printf(c->arena, "%lld%s", (long long)n, key->unit);
	return 0;
}

static int read_memory(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	uint64_t mib;
	struct mu_err inner = {0};
	if (!strcasecmp(value, "UNLIMITED") || !strcmp(value, "0")) {
		*ret = "UNLIMITED";
		return 0;
	}
	if (mu_mem_parse(value, &mib, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", key->name, inner.text);
	*ret = mu_arena_printf(c->arena, "%llu", (unsigned long long)mib);
	return 0;
}

static int read_numbers(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	struct mu_bits bits = {0};
	int rc = mu_bits_parse(&bits, value, (uint32_t)key->high);
	mu_bits_free(&bits);
	if (rc)
		return conf__fail(c, MU_EINVAL,
				  "%s is \"%.80s\", but must be a list of numbers up to %lld, such as 63,92-94",
				  key->name, value, (long long)key->high);
	*ret = value;
	return 0;
}

static int read_value(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	bool yes;
	int64_t n;
	if (!*value && key->kind != CONF_TEXT && key->kind != CONF_WORDS) {
		*ret = key->use == CONF_CGROUP ? "(null)" : key->fallback;
		return 0;
	}
	if (key->kind == CONF_FLAG && !mu_number_parse("", value, 2, UINT16_MAX, &n, NULL))
		value = "1";
	if (key == &mu_conf_keys[MU_KEY_PreemptMode]) {
		int rc = conf__preempt_mode(c, value, &value);
		if (rc)
			return rc;
		value = *value ? value : "OFF";
	}
	switch (key->kind) {
	case CONF_KEEP:
		return read_keep(c, key, value, ret);
	case CONF_NUMBER:
	case CONF_LIMIT:
		return read_number(c, key, value, ret);
	case CONF_MEMORY:
		return read_memory(c, key, value, ret);
	case CONF_SPAN:
		return read_span(c, key, value, ret);
	case CONF_YESNO:
	case CONF_FLAG:
		if (!conf__yes(value, &yes))
			return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but must be yes or no", key->name,
					  value);
		*ret = key->kind == CONF_FLAG ? (yes ? "1" : "0") : (yes ? "Yes" : "No");
		return 0;
	case CONF_WORD:
		return match_word(c, key, value, strlen(value), ret);
	case CONF_WORDS:
		return read_words(c, key, value, ret);
	case CONF_NUMBERS:
		return read_numbers(c, key, value, ret);
	default:
		*ret = value;
		return 0;
	}
}

/* A release that ignored KEY took any value for it, so a wrong one must not stop an upgraded cluster. */
static int read_or_ignore(struct conf *c, const struct mu_conf_key_row *key, const char *value, const char **ret)
{
	struct mu_err cause = {0};
	struct conf trial = {.arena = c->arena, .err = &cause};
	if (!read_value(&trial, key, value, ret))
		return read_value(c, key, value, ret);
	conf__note(c, key->name, mu_arena_printf(c->arena, "ignored: %s", cause.text));
	*ret = NULL;
	return 0;
}

/* ---- controllers ---- */

static int bad_host(struct conf *c, const char *value)
{
	return conf__fail(c, MU_EINVAL,
			  "SlurmctldHost is \"%.80s\", but must be NAME, NAME(ADDRESS), NAME(ADDRESS:PORT) "
			  "or NAME(ADDRESS:PORT:PEERPORT), with an IPv6 address in brackets",
			  value);
}

static bool is_host_name(const char *p, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (!((p[i] >= 'a' && p[i] <= 'z') || (p[i] >= 'A' && p[i] <= 'Z') ||
		      (p[i] >= '0' && p[i] <= '9') || strchr("._-", p[i])))
			return false;
	return len > 0 && len < 256;
}

/* NAME[(ADDR[:PORT[:PEER]])] */
static int read_host(struct conf *c, const char *value, struct conf__host *ret)
{
	struct conf__host h = {.file = c->file, .line = c->line};
	size_t name_len = strcspn(value, "(");
	if (!is_host_name(value, name_len))
		return bad_host(c, value);
	h.name = memcpy(mu_arena_alloc(c->arena, name_len + 1), value, name_len);
	h.addr = h.name;
	if (value[name_len]) {
		const char *p = value + name_len + 1;
		size_t len = strcspn(p, ")");
		Mu__ControllerConf at;
		if (strcmp(p + len, ")") || !mu_controller_address_parse(p, len, c->arena, &at))
			return bad_host(c, value);
		h.addr = at.addr;
		h.port = (int)at.port;
		h.peer_port = (int)at.peer_port;
	}
	*ret = h;
	return 0;
}

static int take_host(struct conf *c, int row, const char *value)
{
	struct conf__host h;
	if (row != MU_KEY_SlurmctldHost && strchr(value, ',')) {
		conf__note(c, mu_conf_keys[row].name, "only the first name is used");
		value = mu_arena_printf(c->arena, "%.*s", (int)strcspn(value, ","), value);
	}
	bool ipv6 = (row == MU_KEY_ControlAddr || row == MU_KEY_BackupAddr) && strchr(value, ':') && !strchr(value, '(');
	int rc = read_host(c, ipv6 ? mu_arena_printf(c->arena, "%s(%s)", mu_conf_keys[row].name, value) : value, &h);
	if (rc)
		return rc;
	conf__note(c, mu_conf_keys[row].name, mu_conf_keys[row].note);
	if (row == MU_KEY_ControlMachine)
		c->control.name = h.name, c->control.file = h.file, c->control.line = h.line;
	else if (row == MU_KEY_ControlAddr)
		c->control.addr = h.addr;
	else if (row == MU_KEY_BackupController)
		c->backup.name = h.name, c->backup.file = h.file, c->backup.line = h.line;
	else if (row == MU_KEY_BackupAddr)
		c->backup.addr = h.addr;
	else if (c->hosts == CONF__MAX_CONTROLLERS)
		return conf__fail(c, MU_ELIMIT, "there are more than %d controllers", CONF__MAX_CONTROLLERS);
	else
		c->host[c->hosts++] = h;
	return 0;
}

static int check_metrics_address(struct conf *c)
{
	const char *address = conf__value(c, MU_KEY_MusterMetrics), *colon = strrchr(address, ':');
	int64_t port;
	if (!*address || *address == '/' || !strcmp(address, "(null)") ||
	    (colon && !mu_number_parse("port", colon + 1, 1, 65535, &port, NULL)))
		return 0;
	return conf__fail(c, MU_EINVAL, "MusterMetrics=%.80s is not an address; write HOST:PORT, :PORT or the absolute path of a socket", address);
}

static int finish_hosts(struct conf *c)
{
	const struct conf__host *old[] = {&c->control, &c->backup};
	for (int i = 0; i < 2;
	     i++) { /* ControlMachine and BackupController count where there is no SlurmctldHost. */
		bool given = false;
		for (int k = 0; k < c->hosts; k++)
			given |= !old[i]->name || !strcmp(c->host[k].name, old[i]->name);
		if (!old[i]->name || given || c->hosts == CONF__MAX_CONTROLLERS)
			continue;
		c->host[c->hosts] = *old[i];
		if (!old[i]->addr)
			c->host[c->hosts].addr = old[i]->name;
		c->hosts++;
	}
	c->line = 0;
	if (check_metrics_address(c))
		return MU_EINVAL;
	if (!c->hosts)
		return conf__fail(c, MU_EINVAL, "no controller is configured; add a line SlurmctldHost=NAME");
	Mu__Config *config = c->config;
	config->controller = mu_arena_alloc(c->arena, (size_t)c->hosts * sizeof(*config->controller));
	int port = (int)strtol(conf__value(c, MU_KEY_SlurmctldPort), NULL, 10);
	for (int i = 0; i < c->hosts; i++) {
		const struct conf__host *h = &c->host[i];
		c->file = h->file;
		c->line = h->line;
		for (int k = 0; k < i; k++)
			if (!strcmp(c->host[k].name, h->name))
				return conf__fail(c, MU_EINVAL,
						  "controller %s is defined twice, first on line %d", h->name,
						  c->host[k].line);
		Mu__ControllerConf *ctl = mu_arena_alloc(c->arena, sizeof(*ctl));
		mu__controller_conf__init(ctl);
		ctl->name = (char *)h->name;
		ctl->addr = (char *)h->addr;
		ctl->has_port = ctl->has_peer_port = 1;
		ctl->port = (uint32_t)(h->port ? h->port : port);
		ctl->peer_port = (uint32_t)(h->peer_port ? h->peer_port : (int)ctl->port + 2);
		if (ctl->peer_port == ctl->port || ctl->peer_port > 65535)
			return conf__fail(c, MU_EINVAL,
					  "controller %s cannot use %u as its peer port; use "
					  "NAME(ADDRESS:PORT:PEERPORT) with two different ports up to 65535",
					  h->name, ctl->peer_port);
		config->controller[config->n_controller++] = ctl;
	}
	if (c->hosts == 2)
		conf__note(c, "SlurmctldHost",
			   "the backup controller cannot take over without a tie-breaker; if there is none yet, run "
			   "`muster controller join --tie-breaker TOKEN` on a third host");
	else if (c->hosts % 2 == 0)
		conf__note(c, "SlurmctldHost",
			   "an even number of controllers tolerates no more failures than the next lower odd "
			   "number; use 1, 3 or 5");
	return 0;
}

/* ---- lines ---- */

static int unknown_key(struct conf *c, const char *name, enum mu_conf_use use)
{
	static const char *const of_nodes[] =
	    {"CPUs",	       "Boards",     "Sockets",	     "SocketsPerBoard", "CoresPerSocket",
	     "ThreadsPerCore", "RealMemory", "TmpDisk",	     "Weight",		"Gres",
	     "Features",       "NodeAddr",   "NodeHostName", "State",		"Procs"},
				 *const of_partitions[] = {"Nodes",	  "MaxTime",	   "DefaultTime",
							   "MaxNodes",	  "OverSubscribe", "PriorityTier",
							   "AllowGroups", "AllowAccounts", "Default"};
	for (size_t i = 0; i < sizeof(of_nodes) / sizeof(of_nodes[0]); i++)
		if (!strcasecmp(name, of_nodes[i]))
			return conf__fail(c, MU_EINVAL,
					  "%s belongs on a line that begins with NodeName=", of_nodes[i]);
	for (size_t i = 0; i < sizeof(of_partitions) / sizeof(of_partitions[0]); i++)
		if (!strcasecmp(name, of_partitions[i]))
			return conf__fail(
			    c, MU_EINVAL,
			    "%s belongs on a line that begins with PartitionName=", of_partitions[i]);
	const char *names[MU_CONF_KEYS + 3];
	size_t count = 0;
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if ((mu_conf_keys[i].use == CONF_CGROUP) == (use == CONF_CGROUP))
			names[count++] = mu_conf_keys[i].name;
	if (use != CONF_CGROUP) {
		names[count++] = "NodeName";
		names[count++] = "PartitionName";
		names[count++] = "NodeSet";
	}
	const char *near = conf__nearest(name, names, count);
	if (near)
		return conf__fail(c, MU_EINVAL, "unknown key %s; did you mean %s?", name, near);
	return conf__fail(c, MU_EINVAL, "unknown key %s", name);
}

/* slurm.conf(5) lets these keys name one program on each of several lines. See mu_conf_program. */
static int keep_earlier_program(struct conf *c, int row)
{
	size_t index = 0, len = strlen(mu_conf_keys[row].name);
	if (c->programs == CONF__MAX_PROGRAMS)
		return conf__fail(c, MU_ELIMIT, "there are more than %d prologs and epilogs", CONF__MAX_PROGRAMS);
	if (!c->program)
		c->program = mu_arena_alloc(c->arena, CONF__MAX_PROGRAMS * sizeof(*c->program));
	for (size_t i = 0; i < c->programs; i++)
		index += !strncmp(c->program[i]->key, mu_conf_keys[row].name, len) && c->program[i]->key[len] == '[';
	Mu__KeyValue *pair = c->program[c->programs++] = mu_arena_alloc(c->arena, sizeof(*pair));
	mu__key_value__init(pair);
	pair->key = mu_arena_printf(c->arena, "%s[%zu]", mu_conf_keys[row].name, index);
	pair->value = (char *)c->value[row];
	return 0;
}

static int take_key(struct conf *c, const struct conf__pair *pair, enum mu_conf_use use)
{
	int row = mu_conf_find_key(pair->key);
	if (row < 0)
		return unknown_key(c, pair->key, use);
	const struct mu_conf_key_row *key = &mu_conf_keys[row];
	if (key->use == CONF_CGROUP && use != CONF_CGROUP)
		return conf__fail(c, MU_EINVAL, "%s belongs in cgroup.conf", key->name);
	if (key->use != CONF_CGROUP && use == CONF_CGROUP)
		return conf__fail(c, MU_EINVAL,
				  "%s belongs in the main configuration file, not in cgroup.conf", key->name);
	if (key->use == CONF_HOST)
		return take_host(c, row, pair->value);
	if (key->use == CONF_ALIAS) {
		conf__note(c, key->name, key->note);
		row = mu_conf_find_key(key->words);
		key = &mu_conf_keys[row];
	}
	const char *value;
	bool was_ignored = key->is_extra && !is_own_key(key);
	int rc = was_ignored ? read_or_ignore(c, key, pair->value, &value) : read_value(c, key, pair->value, &value);
	if (rc)
		return rc;
	struct mu_err inner = {0};
	if (key->use == CONF_CGROUP && value && mu_cgroup_conf_check(row, value, &inner)) {
		if (!c->is_local)
			return conf__fail(c, MU_EINVAL, "%s", inner.text);
		c->config->local_error = mu_arena_printf(c->arena, "%s line %d: %s", c->file, c->line, inner.text);
		return 0;
	}
	if (value && strcmp(value, key->fallback) != 0 && (key->use == CONF_GONE || key->use == CONF_KEPT))
		conf__report_ignored(c, key->name, value, key->use == CONF_GONE ? key->note : "");
	if (key->use == CONF_GONE) {
		c->unused_value[row] = key->traits & CONF_SECRET ? NULL : value;
		return 0;
	}
	if (c->value[row] && value && strcmp(c->value[row], value)) {
		if (!(key->traits & CONF_REPEATS) || !*c->value[row])
			conf__note(c, key->name,
				   mu_arena_printf(c->arena, "%s is set more than once; the last value is used", key->name));
		else if (*value)
			rc = keep_earlier_program(c, row);
		else
			return 0;
	}
	c->value[row] = value ? value : key->kind == CONF_WORDS && key->use != CONF_CGROUP ? key->fallback : "(null)";
	if (row == MU_KEY_ClusterName)
		c->cluster_name = value;
	return rc;
}

int conf__take_keys(struct conf *c, struct conf__line *line)
{
	const char *first = line->pair[0].key;
	if (!strcasecmp(first, "NodeName"))
		conf__append_line(&c->nodes, line);
	else if (!strcasecmp(first, "PartitionName"))
		conf__append_line(&c->partitions, line);
	else if (!strcasecmp(first, "NodeSet"))
		conf__append_line(&c->sets, line);
	else if (!strcasecmp(first, "DownNodes"))
		conf__append_line(&c->downs, line);
	else if (conf__is_topology(first))
		return conf__take_topology(c, line);
	else if (!strcasecmp(first, "PowerAction"))
		conf__tell(c, MU_CONF_UNSUPPORTED, "PowerAction",
			   "Muster has no named actions; give SuspendProgram, ResumeProgram and RebootProgram as paths, and remove this line");
	else if (!strcasecmp(first, "FrontendName"))
		conf__note(c, "FrontendName", "front-end nodes are not supported; the line is ignored");
	else
		for (int i = 0; i < line->count; i++) {
			int rc = conf__recover(c, take_key(c, &line->pair[i], CONF_USED));
			if (rc)
				return rc;
		}
	return 0;
}

int conf__take_cgroup(struct conf *c, struct conf__line *line)
{
	for (int i = 0; i < line->count; i++) {
		int rc = conf__recover(c, take_key(c, &line->pair[i], CONF_CGROUP));
		if (rc)
			return rc;
	}
	return 0;
}

/* ---- what the core reads itself ---- */

/* Words that Slurm has moved to another key since 22.05 are added there too. */
static void move_old_words(struct conf *c)
{
	static const enum mu_conf_word moved[][2] = {
	    {MU_WORD_SchedulerParameters_kill_invalid_depend, MU_WORD_DependencyParameters_kill_invalid_depend},
	    {MU_WORD_SchedulerParameters_preempt_youngest_first, MU_WORD_PreemptParameters_youngest_first},
	    {MU_WORD_SchedulerParameters_preempt_strict_order, MU_WORD_PreemptParameters_strict_order},
	    {MU_WORD_SchedulerParameters_preempt_reorder_count, MU_WORD_PreemptParameters_reorder_count},
	    {MU_WORD_SlurmctldParameters_preempt_send_user_signal, MU_WORD_PreemptParameters_send_user_signal},
	};
	for (size_t i = 0; i < sizeof(moved) / sizeof(moved[0]); i++) {
		const struct mu_conf_word_row *old = &mu_conf_words[moved[i][0]], *now = &mu_conf_words[moved[i][1]];
		char *rest = mu_arena_strdup(c->arena, conf__value(c, old->key));
		const char **to = &c->value[now->key];
		for (const char *word; (word = strsep(&rest, ","));)
			if (conf__list_has(old->name, word) && !(*to && conf__list_has(*to, now->name)))
				*to = mu_arena_printf(c->arena, "%s%s%s", *to ? *to : "", *to ? "," : "",
						      word + strlen(old->name) - strlen(now->name));
	}
}

/* Flags of Slurm's debugging that no daemon here knows. */
static void drop_debug_flags(struct conf *c)
{
	if (!c->value[MU_KEY_DebugFlags])
		return;
	char *rest = mu_arena_strdup(c->arena, c->value[MU_KEY_DebugFlags]);
	const char *kept = NULL;
	for (const char *word; (word = strsep(&rest, ","));)
		if (!strncasecmp(word, "DB_", 3) ||
		    conf__list_has("AuditTLS,ExtSensors,Metrics,Namespace,Sack,Thread,TimeCray", word))
			conf__ignored(c, mu_arena_printf(c->arena, "DebugFlags=%s", word));
		else if (*word)
			kept = kept ? mu_arena_printf(c->arena, "%s,%s", kept, word) : word;
	c->value[MU_KEY_DebugFlags] = kept;
}

/* What Slurm corrects with a complaint, or derives from other keys. */
static void settle_values(struct conf *c)
{
	static const enum mu_conf_key excluding[][2] = {{MU_KEY_DefMemPerCPU, MU_KEY_DefMemPerNode},
						{MU_KEY_MaxMemPerCPU, MU_KEY_MaxMemPerNode}};
	for (size_t i = 0; i < sizeof(excluding) / sizeof(excluding[0]); i++) {
		enum mu_conf_key cpu = excluding[i][0], node = excluding[i][1];
		if (c->value[cpu] && c->value[node]) {
			conf__note(c, mu_conf_keys[cpu].name, mu_arena_printf(c->arena, "ignored, because %s is set", mu_conf_keys[node].name));
			c->value[cpu] = NULL;
		}
		if (c->value[cpu])
			c->value[node] = "(null)";
	}
	for (int i = 0; i < MU_CONF_KEYS; i++)
		if (c->value[i] && mu_conf_keys[i].use == CONF_USED && *c->value[i] != '/' && strcmp(c->value[i], "(null)") &&
		    (strstr(mu_conf_keys[i].name, "LogFile") || strstr(mu_conf_keys[i].name, "PidFile"))) {
			conf__note(c, mu_conf_keys[i].name, "ignored, because it is not an absolute path");
			c->value[i] = NULL;
		}
	long least = 5 * strtol(conf__value(c, MU_KEY_MessageTimeout), NULL, 10);
	if (!c->value[MU_KEY_UnkillableStepTimeout] && least > 60)
		c->value[MU_KEY_UnkillableStepTimeout] = mu_arena_printf(c->arena, "%ld sec", least);
	move_old_words(c);
	drop_debug_flags(c);
}

#define SET(field, value)                \
	do {                             \
		config->has_##field = 1; \
		config->field = (value); \
	} while (0)

static void fill_fields(struct conf *c)
{
	Mu__Config *config = c->config;
	SET(min_job_age_sec, (uint32_t)mu_conf_MinJobAge(config));
	SET(slurmd_timeout_sec, (uint32_t)mu_conf_SlurmdTimeout(config));
	SET(kill_wait_sec, (uint32_t)mu_conf_KillWait(config));
	SET(max_job_count, (uint32_t)mu_conf_MaxJobCount(config));
	SET(max_job_id, (uint32_t)mu_conf_MaxJobId(config));
	SET(first_job_id, (uint32_t)mu_conf_FirstJobId(config));
	SET(max_array_size, (uint32_t)mu_conf_MaxArraySize(config));
	SET(return_to_service, (uint32_t)mu_conf_ReturnToService(config));
	SET(max_batch_requeue, (uint32_t)mu_conf_MaxBatchRequeue(config));
	SET(job_requeue, mu_conf_JobRequeue(config));
	SET(requeue_needs_fence, mu_conf_RequeueNeedsFence(config));
	SET(inactive_limit_sec, (uint32_t)mu_conf_InactiveLimit(config));
	SET(heartbeat_sec, (uint32_t)mu_conf_MusterHeartbeat(config));
	SET(batch_start_timeout_sec, (uint32_t)mu_conf_number(config, MU_KEY_BatchStartTimeout));
	SET(max_step_count, (uint32_t)mu_conf_MaxStepCount(config));
	SET(job_file_append, mu_conf_JobFileAppend(config));
	SET(complete_wait_sec, (uint32_t)mu_conf_number(config, MU_KEY_CompleteWait));
	SET(unkillable_timeout_sec, (uint32_t)mu_conf_UnkillableStepTimeout(config));
	SET(mail_waiting, mu_conf_program(config, MU_KEY_MailProg, 0) != NULL);
	(void)mu_config_enable_all_settings(config);
	if (*mu_conf_PrologSlurmctld(config))
		SET(prolog_slurmctld, true);
	if (*mu_conf_EpilogSlurmctld(config))
		SET(epilog_slurmctld, true);
	int64_t over_min = mu_conf_OverTimeLimit(config);
	SET(over_time_limit_sec, over_min < 0 ? UINT32_MAX : (uint32_t)over_min * 60);
	if (mu_conf_DefMemPerCPU(config))
		SET(def_mem_cpu_mib, mu_conf_DefMemPerCPU(config));
	if (mu_conf_DefMemPerNode(config))
		SET(def_mem_node_mib, mu_conf_DefMemPerNode(config));
	if (mu_conf_MaxMemPerCPU(config))
		SET(max_mem_cpu_mib, mu_conf_MaxMemPerCPU(config));
	if (mu_conf_MaxMemPerNode(config))
		SET(max_mem_node_mib, mu_conf_MaxMemPerNode(config));
	config->cluster_name = (char *)conf__value(c, MU_KEY_ClusterName);
	config->select_type_parameters = (char *)conf__value(c, MU_KEY_SelectTypeParameters);
	config->enforce_part_limits = (char *)conf__value(c, MU_KEY_EnforcePartLimits);
	config->priority_type = (char *)conf__value(c, MU_KEY_PriorityType);
}

static int check_rate_limit(struct conf *c)
{
	struct mu_rate_limit limit;
	struct mu_err err = {0};
	int rc = mu_rate_limit_parse(c->config, &limit, &err);
	return rc ? conf__fail(c, rc, "SlurmctldParameters: %s", err.text) : 0;
}

static void settle_exit_codes(struct conf *c, enum mu_conf_key row)
{
	if (!c->value[row])
		return;
	char *rest = mu_arena_strdup(c->arena, c->value[row]);
	const char *kept = NULL;
	for (const char *word; (word = strsep(&rest, ","));) {
		struct mu_bits codes = {0};
		if (mu_bits_parse(&codes, word, UINT8_MAX) || mu_bits_test(&codes, 0))
			conf__note(c, mu_conf_keys[row].name,
				   mu_arena_printf(c->arena, "%.64s is ignored; exit codes run from 1 to 255", word));
		else if (*word)
			kept = kept ? mu_arena_printf(c->arena, "%s,%s", kept, word) : word;
		mu_bits_free(&codes);
	}
	c->value[row] = kept;
}

static int check_preempt(struct conf *c)
{
	const char *type = conf__value(c, MU_KEY_PreemptType);
	if (strcasestr(conf__value(c, MU_KEY_PreemptMode), "SUSPEND") &&
	    !strcasestr(conf__value(c, MU_KEY_PreemptMode), "GANG"))
		return conf__fail(
		    c, MU_EINVAL,
		    "PreemptMode is SUSPEND, but must be SUSPEND,GANG so that suspended jobs resume");
	if (!strcasestr(type, "preempt/") && strcasecmp(conf__value(c, MU_KEY_PreemptMode), "OFF"))
		conf__note(
		    c, "PreemptMode",
		    "preemption is disabled without PreemptType=preempt/partition_prio or preempt/qos");
	return 0;
}

static int check_name(struct conf *c)
{
	if (!c->value[MU_KEY_ClusterName])
		return conf__fail(c, MU_EINVAL, "the cluster has no name; add a line ClusterName=NAME");
	const char *name = c->value[MU_KEY_ClusterName];
	if (!is_host_name(name, strlen(name)) || strlen(name) > 40)
		return conf__fail(c, MU_EINVAL,
				  "ClusterName is \"%.80s\", but must be up to 40 letters, digits, dots, "
				  "dashes and underscores",
				  name);
	return 0;
}

static int check_job_ids(struct conf *c)
{
	if (c->config->first_job_id > c->config->max_job_id)
		return conf__fail(c, MU_EINVAL, "FirstJobId (%u) is above MaxJobId (%u)",
				  c->config->first_job_id, c->config->max_job_id);
	return 0;
}

static int check_directories(struct conf *c)
{
	int rc = 0;
	for (int i = 0; i < MU_CONF_KEYS && !rc; i++)
		if (c->value[i] && mu_conf_keys[i].use == CONF_USED && (strstr(mu_conf_keys[i].name, "Dir") || i == MU_KEY_StateSaveLocation) &&
		    *c->value[i] != '/' && strcmp(c->value[i], "(null)"))
			rc = conf__recover(c, conf__fail(c, MU_EINVAL,
							 "%s is \"%.80s\", but must be an absolute path, beginning with /",
							 mu_conf_keys[i].name, c->value[i]));
	return rc;
}

static void list_keys(struct conf *c)
{
	Mu__Config *config = c->config;
	config->key = mu_arena_alloc(c->arena, (MU_CONF_KEYS + c->programs) * sizeof(*config->key));
	for (int i = 0; i < MU_CONF_KEYS; i++) {
		if (mu_conf_keys[i].use == CONF_GONE || mu_conf_keys[i].use == CONF_HOST || mu_conf_keys[i].use == CONF_ALIAS ||
		    mu_conf_keys[i].is_extra || (mu_conf_keys[i].use == CONF_CGROUP && !c->value[i]))
			continue;
		Mu__KeyValue *pair = mu_arena_alloc(c->arena, sizeof(*pair));
		mu__key_value__init(pair);
		pair->key = (char *)mu_conf_keys[i].name;
		pair->value = (char *)(c->value[i] ? c->value[i] : mu_conf_keys[i].fallback);
		config->key[config->n_key++] = pair;
	}
	for (size_t i = 0; i < c->programs; i++)
		config->key[config->n_key++] = c->program[i];
}

static void list_extra_keys(struct conf *c)
{
	Mu__KeyList *list = mu_arena_alloc(c->arena, sizeof(*list));
	mu__key_list__init(list);
	list->key = mu_arena_alloc(c->arena, MU_CONF_KEYS * sizeof(*list->key));
	for (int i = 0; i < MU_CONF_KEYS; i++) {
		bool is_noted = mu_conf_presence_matters(i);
		const char *value = mu_conf_keys[i].is_extra || is_noted ? c->value[i] : c->unused_value[i];
		if (!value || (!is_noted && !strcmp(value, mu_conf_keys[i].fallback)))
			continue;
		Mu__KeyValue *pair = mu_arena_alloc(c->arena, sizeof(*pair));
		mu__key_value__init(pair);
		pair->key = (char *)mu_conf_keys[i].name;
		pair->value = (char *)value;
		list->key[list->n_key++] = pair;
	}
	c->config->extra = list;
}

/* Names the keys of cgroup.conf that are set and change nothing. */
static void note_cgroup_keys(struct conf *c)
{
	struct mu_buf names = {0};
	for (int i = 0; i < MU_CONF_KEYS; i++) {
		if (mu_conf_keys[i].use != CONF_CGROUP || !c->value[i])
			continue;
		bool names_version = i == MU_KEY_CgroupPlugin && !mu_list_has("autodetect,disabled", c->value[i]);
		const char *disabled_by = mu_cgroup_conf_disabled_by(c->config, i);
		if (!*mu_conf_keys[i].note && !disabled_by && i != MU_KEY_MemorySwappiness && !names_version)
			continue;
		if (conf__report_difference(c, mu_conf_keys[i].name, c->value[i]))
			continue;
		mu_buf_printf(&names, "%s%s", names.len ? ", " : "", mu_conf_keys[i].name);
		if (disabled_by)
			mu_buf_printf(&names, " (needs %s=yes)", disabled_by);
		else if (i == MU_KEY_MemorySwappiness)
			mu_buf_str(&names, " (on nodes with cgroup v2)");
	}
	if (names.len && c->report)
		c->report(c->arg, MU_CONF_IGNORED, mu_arena_strdup(c->arena, (const char *)names.data));
	if (names.len && c->note)
		c->note(c->arg, mu_arena_printf(c->arena, "cgroup.conf: accepted, but without effect: %s",
						(const char *)names.data));
	mu_buf_free(&names);
}

int conf__finish_keys(struct conf *c)
{
	static int (*const checks[])(struct conf *) = {check_name,    check_job_ids,	check_directories,
						       check_preempt, check_rate_limit, finish_hosts};
	settle_values(c);
	settle_exit_codes(c, MU_KEY_RequeueExit);
	settle_exit_codes(c, MU_KEY_RequeueExitHold);
	list_keys(c);
	list_extra_keys(c);
	fill_fields(c);
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		int rc = conf__recover(c, checks[i](c));
		if (rc)
			return rc;
	}
	c->file = c->main;
	c->line = 0;
	note_cgroup_keys(c);
	return 0;
}

void conf__print_keys(const Mu__Config *config, bool cgroup, struct mu_buf *out)
{
	for (size_t i = 0; i < config->n_key; i++) {
		const Mu__KeyValue *pair = config->key[i];
		int row = pair->key && pair->value ? mu_conf_find_key(pair->key) : -1;
		if (row < 0 || mu_conf_keys[row].use == CONF_GONE || (mu_conf_keys[row].use == CONF_CGROUP) != cgroup)
			continue;
		bool is_given = mu_conf_presence_matters(row) && mu_conf_is_given(config, row);
		if (!*pair->value || !strcmp(pair->value, "(null)")) {
			if (is_given)
				mu_buf_printf(out, "%s=%s\n", mu_conf_keys[row].name, row == MU_KEY_TaskPlugin ? "task/none" : "\"\"");
			continue;
		}
		bool derived = row == MU_KEY_UnkillableStepTimeout &&
			       mu_conf_MessageTimeout(config) > 12;
		if (!strcmp(pair->value, mu_conf_keys[row].fallback) && !derived && !cgroup && !is_given)
			continue;
		for (size_t k = 0; mu_conf_keys[row].traits & CONF_REPEATS && mu_conf_program(config, row, k + 1); k++)
			mu_buf_printf(out, "%s=\"%s\"\n", mu_conf_keys[row].name, mu_conf_program(config, row, k));
		size_t len = strlen(pair->value), unit = strlen(mu_conf_keys[row].unit);
		if (unit && len > unit && !strcmp(pair->value + len - unit, mu_conf_keys[row].unit))
			len -= unit;
		bool quoted = strcspn(pair->value, " \t#") < len;
		mu_buf_printf(out, "%s=%s%.*s%s\n", mu_conf_keys[row].name, quoted ? "\"" : "", (int)len, pair->value,
			      quoted ? "\"" : "");
	}
	for (int i = 0; i < MU_CONF_KEYS && !cgroup; i++)
		if (mu_conf_extra(config, i))
			mu_buf_printf(out, "%s=%s\n", mu_conf_keys[i].name, mu_conf_extra(config, i));
}
