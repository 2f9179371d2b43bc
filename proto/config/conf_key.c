/* proto/config/conf_key.c: the keys that stand on lines of their own, by the table confkeys.def. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/bits.h"
#include "proto/config/rate_limit.h"
#include "proto/config/conf_cgroup.h"
#include "proto/config/conf_effect.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_net.h"
#include "proto/config/keep.h"
#include "proto/config/requeue_delay.h"
#include "proto/value/units.h"

enum kind { KEEP, NUMBER, LIMIT, MEMORY, SPAN, YESNO, FLAG, WORD, WORDS, NUMBERS, TEXT };
enum use { USED, ALIAS, KEPT, GONE, HOST, CGROUP };

struct key {
	const char *name;
	enum kind kind;
	int64_t low, high;
	const char *words, *unit, *fallback;
	enum use use;
	const char *note;
};

static const struct key keys[] = {
#define MU_CONF_KEY(name, kind, low, high, words, unit, fallback, use, note) \
	{#name, kind, low, high, words, unit, fallback, use, note},
#include "proto/config/confkeys.def"
#undef MU_CONF_KEY
};
enum { KEYS = sizeof(keys) / sizeof(keys[0]) };

/* Rows by name, for what is read into fields. */
enum row {
#define MU_CONF_KEY(name, kind, low, high, words, unit, fallback, use, note) ROW_##name,
#include "proto/config/confkeys.def"
#undef MU_CONF_KEY
};

static int find(const char *name)
{
	for (int i = 0; i < KEYS; i++)
		if (!strcasecmp(keys[i].name, name))
			return i;
	return -1;
}

const char *conf__value(const struct conf *c, const char *key)
{
	int row = find(key);
	return c->value[row] ? c->value[row] : keys[row].fallback;
}

bool conf__allows_dynamic_nodes(const struct conf *c)
{
	return strtoul(conf__value(c, "MaxNodeCount"), NULL, 10) > 0;
}

bool mu_conf_is_cgroup_key(const char *key)
{
	int row = find(key);
	return row >= 0 && keys[row].use == CGROUP;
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
static int match_word(struct conf *c, const struct key *key, const char *value, size_t len, const char **ret)
{
	size_t n;
	for (const char *w = key->words; (n = next_word(&w)); w += n) {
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
		conf__note(c, key->name, mu_arena_printf(c->arena, "unknown value %s is ignored", given));
		*ret = NULL;
		return 0;
	}
	if (key == &keys[ROW_AuthType])
		return conf__fail(c, MU_EINVAL,
				  "AuthType is \"%s\", but must be auth/munge; run munged with the same "
				  "/etc/munge/munge.key on every host, and remove this line",
				  given);
	struct mu_buf all = {0};
	for (const char *w = key->words; (n = next_word(&w)); w += n) {
		size_t skip = *w == '-';
		if (memchr(w, '>', n))
			continue;
		mu_buf_str(&all, all.len ? ", " : "");
		mu_buf_add(&all, w + skip, n - skip);
	}
	int rc = conf__fail(c, MU_EINVAL, "%s is \"%.*s\", but must be %s%s", key->name,
			    (int)(len > 80 ? 80 : len), value, key->kind == WORDS ? "among " : "one of ",
			    (const char *)all.data);
	mu_buf_free(&all);
	return rc;
}

static int read_words(struct conf *c, const struct key *key, const char *value, const char **ret)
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

static int read_span(struct conf *c, const struct key *key, const char *value, const char **ret)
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

static int read_keep(struct conf *c, const struct key *key, const char *value, const char **ret)
{
	int64_t sec;
	char text[MU_KEEP_TEXT];
	struct mu_err inner = {0};
	if (mu_keep_parse(value, &sec, text, &inner))
		return conf__fail(c, MU_EINVAL, "%s: %s", key->name, inner.text);
	*ret = mu_arena_strdup(c->arena, text);
	return 0;
}

static int read_number(struct conf *c, const struct key *key, const char *value, const char **ret)
{
	int64_t n;
	struct mu_err inner = {0};
	if (key->kind == LIMIT && (!strcasecmp(value, "UNLIMITED") || !strcasecmp(value, "INFINITE"))) {
		*ret = strcasecmp(value, "INFINITE") ? "UNLIMITED" : "INFINITE";
		return 0;
	}
	if (key == &keys[ROW_SuspendTime] && (!strcasecmp(value, "NONE") || *value == '-'))
		value = "-1";
	if (key == &keys[ROW_SlurmctldPort] && strchr(value + 1, '-')) {
		conf__note(c, key->name, "only the first port of the range is used");
		value = mu_arena_printf(c->arena, "%.*s", (int)strcspn(value, "-"), value);
	}
	if (mu_number_parse(key->name, value, key->low, key->high, &n, &inner)) {
		/* Slurm refuses these too, and goes on with any other number that fits its field. */
		bool strict = !strncmp(key->name, "Muster", 6) ||
			      conf__list_has("SlurmctldPort,SlurmdPort,FirstJobId,PropagatePrioProcess", key->name) ||
			      (conf__list_has("MaxJobCount,MaxStepCount", key->name) && !strcmp(value, "0"));
		if (strict || conf__number(c, key->name, value, key->high < 10 ? UINT16_MAX : key->high, &n))
			return conf__fail(c, MU_EINVAL, "%s%s", inner.text,
					  key->kind == LIMIT ? ", or UNLIMITED" : "");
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

static int read_memory(struct conf *c, const struct key *key, const char *value, const char **ret)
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

static int read_numbers(struct conf *c, const struct key *key, const char *value, const char **ret)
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

static int read_value(struct conf *c, const struct key *key, const char *value, const char **ret)
{
	bool yes;
	int64_t n;
	if (!*value && key->kind != TEXT && key->kind != WORDS) {
		*ret = key->fallback;
		return 0;
	}
	if (key->kind == FLAG && !mu_number_parse("", value, 2, UINT16_MAX, &n, NULL))
		value = "1";
	if (key == &keys[ROW_PreemptMode]) {
		int rc = conf__preempt_mode(c, value, &value);
		if (rc)
			return rc;
		value = *value ? value : "OFF";
	}
	switch (key->kind) {
	case KEEP:
		return read_keep(c, key, value, ret);
	case NUMBER:
	case LIMIT:
		return read_number(c, key, value, ret);
	case MEMORY:
		return read_memory(c, key, value, ret);
	case SPAN:
		return read_span(c, key, value, ret);
	case YESNO:
	case FLAG:
		if (!conf__yes(value, &yes))
			return conf__fail(c, MU_EINVAL, "%s is \"%.80s\", but must be yes or no", key->name,
					  value);
		*ret = key->kind == FLAG ? (yes ? "1" : "0") : (yes ? "Yes" : "No");
		return 0;
	case WORD:
		return match_word(c, key, value, strlen(value), ret);
	case WORDS:
		return read_words(c, key, value, ret);
	case NUMBERS:
		return read_numbers(c, key, value, ret);
	case TEXT:
		*ret = value;
		return 0;
	}
	return MU_EINTERNAL;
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
	if (row != ROW_SlurmctldHost && strchr(value, ',')) {
		conf__note(c, keys[row].name, "only the first name is used");
		value = mu_arena_printf(c->arena, "%.*s", (int)strcspn(value, ","), value);
	}
	bool ipv6 = (row == ROW_ControlAddr || row == ROW_BackupAddr) && strchr(value, ':') && !strchr(value, '(');
	int rc = read_host(c, ipv6 ? mu_arena_printf(c->arena, "%s(%s)", keys[row].name, value) : value, &h);
	if (rc)
		return rc;
	conf__note(c, keys[row].name, keys[row].note);
	if (row == ROW_ControlMachine)
		c->control.name = h.name, c->control.file = h.file, c->control.line = h.line;
	else if (row == ROW_ControlAddr)
		c->control.addr = h.addr;
	else if (row == ROW_BackupController)
		c->backup.name = h.name, c->backup.file = h.file, c->backup.line = h.line;
	else if (row == ROW_BackupAddr)
		c->backup.addr = h.addr;
	else if (c->hosts == CONF__MAX_CONTROLLERS)
		return conf__fail(c, MU_ELIMIT, "there are more than %d controllers", CONF__MAX_CONTROLLERS);
	else
		c->host[c->hosts++] = h;
	return 0;
}

/* A note and not an error, since version 0.1.0 accepted any text here. */
static void note_bad_auth_info(struct conf *c)
{
	char *rest = mu_arena_strdup(c->arena, conf__value(c, "AuthInfo"));
	int64_t seconds;
	for (const char *word; (word = strsep(&rest, ","));)
		if (!strncasecmp(word, "ttl=", 4) && mu_number_parse("ttl", word + 4, 1, 3600, &seconds, NULL))
			conf__note(c, "AuthInfo",
				   mu_arena_printf(c->arena, "%.40s is not used as given: write ttl=SECONDS, from 1 to 3600", word));
	bool ignored = false;
	mu_requeue_delay_sec(conf__value(c, "AuthInfo"), &ignored);
	if (ignored)
		conf__note(c, "AuthInfo", "cred_expire is not used as given: it sets the requeue delay, from 0 to 120 seconds");
}

static int check_metrics_address(struct conf *c)
{
	const char *address = conf__value(c, "MusterMetrics"), *colon = strrchr(address, ':');
	int64_t port;
	if (!*address || *address == '/' || !strcmp(address, "(null)") ||
	    (colon && !mu_number_parse("port", colon + 1, 1, 65535, &port, NULL)))
		return 0;
	return conf__fail(c, MU_EINVAL, "MusterMetrics=%.80s is no address; write HOST:PORT, :PORT or the absolute path of a socket", address);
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
	note_bad_auth_info(c);
	if (check_metrics_address(c))
		return MU_EINVAL;
	if (!c->hosts)
		return conf__fail(c, MU_EINVAL, "no controller is configured; add a line SlurmctldHost=NAME");
	Mu__Config *config = c->config;
	config->controller = mu_arena_alloc(c->arena, (size_t)c->hosts * sizeof(*config->controller));
	int port = (int)strtol(conf__value(c, "SlurmctldPort"), NULL, 10);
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

static int unknown_key(struct conf *c, const char *name, enum use use)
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
	const char *names[KEYS + 3];
	size_t count = 0;
	for (int i = 0; i < KEYS; i++)
		if ((keys[i].use == CGROUP) == (use == CGROUP))
			names[count++] = keys[i].name;
	if (use != CGROUP) {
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
	size_t index = 0, len = strlen(keys[row].name);
	if (c->programs == CONF__MAX_PROGRAMS)
		return conf__fail(c, MU_ELIMIT, "there are more than %d prologs and epilogs", CONF__MAX_PROGRAMS);
	if (!c->program)
		c->program = mu_arena_alloc(c->arena, CONF__MAX_PROGRAMS * sizeof(*c->program));
	for (size_t i = 0; i < c->programs; i++)
		index += !strncmp(c->program[i]->key, keys[row].name, len) && c->program[i]->key[len] == '[';
	Mu__KeyValue *pair = c->program[c->programs++] = mu_arena_alloc(c->arena, sizeof(*pair));
	mu__key_value__init(pair);
	pair->key = mu_arena_printf(c->arena, "%s[%zu]", keys[row].name, index);
	pair->value = (char *)c->value[row];
	return 0;
}

static bool is_program_list(const char *key)
{
	return conf__list_has("Prolog,Epilog,PrologSlurmctld,EpilogSlurmctld", key);
}

static int take_key(struct conf *c, const struct conf__pair *pair, enum use use)
{
	int row = find(pair->key);
	if (row < 0)
		return unknown_key(c, pair->key, use);
	const struct key *key = &keys[row];
	if (key->use == CGROUP && use != CGROUP)
		return conf__fail(c, MU_EINVAL, "%s belongs in cgroup.conf", key->name);
	if (key->use != CGROUP && use == CGROUP)
		return conf__fail(c, MU_EINVAL,
				  "%s belongs in the main configuration file, not in cgroup.conf", key->name);
	if (key->use == HOST)
		return take_host(c, row, pair->value);
	if (key->use == ALIAS) {
		conf__note(c, key->name, key->note);
		row = find(key->words);
		key = &keys[row];
	}
	const char *value;
	int rc = read_value(c, key, pair->value, &value);
	if (rc)
		return rc;
	struct mu_err inner = {0};
	if (key->use == CGROUP && value && mu_cgroup_conf_check(key->name, value, &inner))
		return conf__fail(c, MU_EINVAL, "%s", inner.text);
	if (value && strcmp(value, key->fallback) != 0 && (key->use == GONE || key->use == KEPT))
		conf__report_ignored(c, key->name, value, key->use == GONE ? key->note : "");
	if (key->use == GONE)
		return 0;
	if (c->value[row] && value && strcmp(c->value[row], value)) {
		if (!is_program_list(key->name) || !*c->value[row])
			conf__note(c, key->name,
				   mu_arena_printf(c->arena, "%s is set more than once; the last value is used", key->name));
		else if (*value)
			rc = keep_earlier_program(c, row);
		else
			return 0;
	}
	c->value[row] = value ? value : key->kind == WORDS && key->use != CGROUP ? key->fallback : "(null)";
	if (row == ROW_ClusterName)
		c->cluster_name = value;
	return rc;
}

static void append(struct conf__lines *lines, struct conf__line *line)
{
	*lines->end = line;
	lines->end = &line->next;
	lines->count++;
}

int conf__take_keys(struct conf *c, struct conf__line *line)
{
	const char *first = line->pair[0].key;
	if (!strcasecmp(first, "NodeName"))
		append(&c->nodes, line);
	else if (!strcasecmp(first, "PartitionName"))
		append(&c->partitions, line);
	else if (!strcasecmp(first, "NodeSet"))
		append(&c->sets, line);
	else if (!strcasecmp(first, "DownNodes"))
		append(&c->downs, line);
	else if (conf__is_topology(first))
		return conf__take_topology(c, line);
	else if (!strcasecmp(first, "FrontendName"))
		conf__note(c, "FrontendName", "front-end nodes are not supported; the line is ignored");
	else
		for (int i = 0; i < line->count; i++) {
			int rc = conf__recover(c, take_key(c, &line->pair[i], USED));
			if (rc)
				return rc;
		}
	return 0;
}

int conf__take_cgroup(struct conf *c, struct conf__line *line)
{
	for (int i = 0; i < line->count; i++) {
		int rc = conf__recover(c, take_key(c, &line->pair[i], CGROUP));
		if (rc)
			return rc;
	}
	return 0;
}

/* ---- what the core reads itself ---- */

static uint64_t memory_of(const char *value)
{
	return *value >= '0' && *value <= '9' ? strtoull(value, NULL, 10) : 0;
}

/* 0: nobody reads the word; 1: it is one by itself; 2: a number belongs to it. */
static int sched_param(const char *word, size_t len)
{
	static const struct {
		const char *name;
		int kind;
	} words[] = {
#define MU_SCHED_PARAM(name, member, fallback, scale) {#name, 2},
#define MU_SCHED_FLAG(name, member) {#name, 1},
#include "proto/config/schedparams.def"
#undef MU_SCHED_FLAG
#undef MU_SCHED_PARAM
	};
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (strlen(words[i].name) == len && !strncasecmp(word, words[i].name, len))
			return words[i].kind;
	return 0;
}

/* Names the words that act less than they say. */
static void sched_params(struct conf *c)
{
	const char *key = "SchedulerParameters", *text = conf__value(c, key);
	if (!strcmp(text, "(null)"))
		return;
	for (size_t len = 0; *text; text += len + (text[len] == ',')) {
		len = strcspn(text, ",");
		size_t name = strcspn(text, "=,");
		bool number = text[name] == '=' && text[name + 1] >= '0' && text[name + 1] <= '9';
		int kind = sched_param(text, name);
		if (kind == 2 && !number)
			conf__note(c, key,
				   mu_arena_printf(c->arena, "%.*s needs a number; the default is used",
						   (int)name, text));
		else if (!strncasecmp(text, "bf_max_job_array_resv=", 22) && strtol(text + 22, NULL, 10) > 1)
			conf__note(c, key,
				   "bf_max_job_array_resv above 1 acts as 1: backfill reserves resources "
				   "only for the next task of an array");
	}
}

/* Words that Slurm has moved to another key since 22.05 are added there too. */
static void move_old_words(struct conf *c)
{
	static const struct {
		enum row from, to;
		const char *word;
		size_t skip; /* the length of the prefix that the new word lacks */
	} moved[] = {
	    {ROW_SchedulerParameters, ROW_DependencyParameters, "kill_invalid_depend", 0},
	    {ROW_SchedulerParameters, ROW_PreemptParameters, "preempt_youngest_first", 8},
	    {ROW_SchedulerParameters, ROW_PreemptParameters, "preempt_strict_order", 8},
	    {ROW_SchedulerParameters, ROW_PreemptParameters, "preempt_reorder_count", 8},
	    {ROW_SlurmctldParameters, ROW_PreemptParameters, "preempt_send_user_signal", 8},
	};
	for (size_t i = 0; i < sizeof(moved) / sizeof(moved[0]); i++) {
		char *rest = mu_arena_strdup(c->arena, conf__value(c, keys[moved[i].from].name));
		const char **to = &c->value[moved[i].to];
		for (const char *word; (word = strsep(&rest, ","));)
			if (conf__list_has(moved[i].word, word) && !(*to && conf__list_has(*to, word + moved[i].skip)))
				*to = mu_arena_printf(c->arena, "%s%s%s", *to ? *to : "", *to ? "," : "",
						      word + moved[i].skip);
	}
}

/* Flags of Slurm's debugging that no daemon here knows. */
static void drop_debug_flags(struct conf *c)
{
	if (!c->value[ROW_DebugFlags])
		return;
	char *rest = mu_arena_strdup(c->arena, c->value[ROW_DebugFlags]);
	const char *kept = NULL;
	for (const char *word; (word = strsep(&rest, ","));)
		if (!strncasecmp(word, "DB_", 3) ||
		    conf__list_has("AuditTLS,ExtSensors,Metrics,Namespace,Sack,Thread,TimeCray", word))
			conf__ignored(c, mu_arena_printf(c->arena, "DebugFlags=%s", word));
		else if (*word)
			kept = kept ? mu_arena_printf(c->arena, "%s,%s", kept, word) : word;
	c->value[ROW_DebugFlags] = kept;
}

/* What Slurm corrects with a complaint, or derives from other keys. */
static void settle_values(struct conf *c)
{
	static const enum row excluding[][2] = {{ROW_DefMemPerCPU, ROW_DefMemPerNode},
						{ROW_MaxMemPerCPU, ROW_MaxMemPerNode}};
	for (size_t i = 0; i < sizeof(excluding) / sizeof(excluding[0]); i++) {
		enum row cpu = excluding[i][0], node = excluding[i][1];
		if (c->value[cpu] && c->value[node]) {
			conf__note(c, keys[cpu].name, mu_arena_printf(c->arena, "ignored, because %s is set", keys[node].name));
			c->value[cpu] = NULL;
		}
		if (c->value[cpu])
			c->value[node] = "(null)";
	}
	for (int i = 0; i < KEYS; i++)
		if (c->value[i] && keys[i].use == USED && *c->value[i] != '/' && strcmp(c->value[i], "(null)") &&
		    (strstr(keys[i].name, "LogFile") || strstr(keys[i].name, "PidFile"))) {
			conf__note(c, keys[i].name, "ignored, because it is not an absolute path");
			c->value[i] = NULL;
		}
	long least = 5 * strtol(conf__value(c, "MessageTimeout"), NULL, 10);
	if (!c->value[ROW_UnkillableStepTimeout] && least > 60)
		c->value[ROW_UnkillableStepTimeout] = mu_arena_printf(c->arena, "%ld sec", least);
	move_old_words(c);
	drop_debug_flags(c);
}

#define SET(field, value)                \
	do {                             \
		config->has_##field = 1; \
		config->field = (value); \
	} while (0)
#define NUMBER_OF(key) ((uint32_t)strtoul(conf__value(c, key), NULL, 10))

static void fill_fields(struct conf *c)
{
	Mu__Config *config = c->config;
	SET(min_job_age_sec, NUMBER_OF("MinJobAge"));
	SET(slurmd_timeout_sec, NUMBER_OF("SlurmdTimeout"));
	SET(kill_wait_sec, NUMBER_OF("KillWait"));
	SET(max_job_count, NUMBER_OF("MaxJobCount"));
	SET(max_job_id, NUMBER_OF("MaxJobId"));
	SET(first_job_id, NUMBER_OF("FirstJobId"));
	SET(max_array_size, NUMBER_OF("MaxArraySize"));
	SET(return_to_service, NUMBER_OF("ReturnToService"));
	SET(max_batch_requeue, NUMBER_OF("MaxBatchRequeue"));
	SET(job_requeue, *conf__value(c, "JobRequeue") == '1');
	SET(requeue_needs_fence, *conf__value(c, "RequeueNeedsFence") == 'Y');
	SET(inactive_limit_sec, NUMBER_OF("InactiveLimit"));
	SET(heartbeat_sec, NUMBER_OF("MusterHeartbeat"));
	SET(batch_start_timeout_sec, NUMBER_OF("BatchStartTimeout"));
	SET(max_step_count, NUMBER_OF("MaxStepCount"));
	SET(job_file_append, *conf__value(c, "JobFileAppend") == '1');
	SET(complete_wait_sec, NUMBER_OF("CompleteWait"));
	SET(unkillable_timeout_sec, NUMBER_OF("UnkillableStepTimeout"));
	const char *mail = conf__value(c, "MailProg"), *prolog = conf__value(c, "PrologSlurmctld"),
		   *epilog = conf__value(c, "EpilogSlurmctld");
	SET(mail_waiting, *mail && strcmp(mail, "(null)") != 0);
	if (*prolog && strcmp(prolog, "(null)") != 0)
		SET(prolog_slurmctld, true);
	if (*epilog && strcmp(epilog, "(null)") != 0)
		SET(epilog_slurmctld, true);
	const char *over = conf__value(c, "OverTimeLimit");
	SET(over_time_limit_sec, *over >= '0' && *over <= '9' ? NUMBER_OF("OverTimeLimit") * 60 : UINT32_MAX);
	if (memory_of(conf__value(c, "DefMemPerCPU")))
		SET(def_mem_cpu_mib, memory_of(conf__value(c, "DefMemPerCPU")));
	if (memory_of(conf__value(c, "DefMemPerNode")))
		SET(def_mem_node_mib, memory_of(conf__value(c, "DefMemPerNode")));
	if (memory_of(conf__value(c, "MaxMemPerCPU")))
		SET(max_mem_cpu_mib, memory_of(conf__value(c, "MaxMemPerCPU")));
	if (memory_of(conf__value(c, "MaxMemPerNode")))
		SET(max_mem_node_mib, memory_of(conf__value(c, "MaxMemPerNode")));
	config->cluster_name = (char *)conf__value(c, "ClusterName");
	config->select_type_parameters = (char *)conf__value(c, "SelectTypeParameters");
	sched_params(c);
	config->enforce_part_limits = (char *)conf__value(c, "EnforcePartLimits");
	config->priority_type = (char *)conf__value(c, "PriorityType");
}

static int check_rate_limit(struct conf *c)
{
	struct mu_rate_limit limit;
	struct mu_err err = {0};
	int rc = mu_rate_limit_parse(conf__value(c, "SlurmctldParameters"), &limit, &err);
	return rc ? conf__fail(c, rc, "SlurmctldParameters: %s", err.text) : 0;
}

static void settle_exit_codes(struct conf *c, enum row row)
{
	if (!c->value[row])
		return;
	char *rest = mu_arena_strdup(c->arena, c->value[row]);
	const char *kept = NULL;
	for (const char *word; (word = strsep(&rest, ","));) {
		struct mu_bits codes = {0};
		if (mu_bits_parse(&codes, word, UINT8_MAX) || mu_bits_test(&codes, 0))
			conf__note(c, keys[row].name,
				   mu_arena_printf(c->arena, "%.64s is ignored; exit codes run from 1 to 255", word));
		else if (*word)
			kept = kept ? mu_arena_printf(c->arena, "%s,%s", kept, word) : word;
		mu_bits_free(&codes);
	}
	c->value[row] = kept;
}

static int check_preempt(struct conf *c)
{
	const char *type = conf__value(c, "PreemptType");
	if (strcasestr(conf__value(c, "PreemptMode"), "SUSPEND") &&
	    !strcasestr(conf__value(c, "PreemptMode"), "GANG"))
		return conf__fail(
		    c, MU_EINVAL,
		    "PreemptMode is SUSPEND, but must be SUSPEND,GANG so that suspended jobs resume");
	if (!strcasestr(type, "preempt/") && strcasecmp(conf__value(c, "PreemptMode"), "OFF"))
		conf__note(
		    c, "PreemptMode",
		    "preemption is disabled without PreemptType=preempt/partition_prio or preempt/qos");
	return 0;
}

static int check_name(struct conf *c)
{
	if (!c->value[ROW_ClusterName])
		return conf__fail(c, MU_EINVAL, "the cluster has no name; add a line ClusterName=NAME");
	const char *name = c->value[ROW_ClusterName];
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
	for (int i = 0; i < KEYS && !rc; i++)
		if (c->value[i] && keys[i].use == USED && (strstr(keys[i].name, "Dir") || i == ROW_StateSaveLocation) &&
		    *c->value[i] != '/' && strcmp(c->value[i], "(null)"))
			rc = conf__recover(c, conf__fail(c, MU_EINVAL,
							 "%s is \"%.80s\", but must be an absolute path, beginning with /",
							 keys[i].name, c->value[i]));
	return rc;
}

static void list_keys(struct conf *c)
{
	Mu__Config *config = c->config;
	config->key = mu_arena_alloc(c->arena, (KEYS + c->programs) * sizeof(*config->key));
	for (int i = 0; i < KEYS; i++) {
		if (keys[i].use == GONE || keys[i].use == HOST || keys[i].use == ALIAS ||
		    (keys[i].use == CGROUP && !c->value[i]))
			continue;
		Mu__KeyValue *pair = mu_arena_alloc(c->arena, sizeof(*pair));
		mu__key_value__init(pair);
		pair->key = (char *)keys[i].name;
		pair->value = (char *)(c->value[i] ? c->value[i] : keys[i].fallback);
		config->key[config->n_key++] = pair;
	}
	for (size_t i = 0; i < c->programs; i++)
		config->key[config->n_key++] = c->program[i];
}

/* Names the keys of cgroup.conf that are set and change nothing. */
static void note_cgroup_keys(struct conf *c)
{
	struct mu_buf names = {0};
	for (int i = 0; i < KEYS; i++) {
		if (keys[i].use != CGROUP || !c->value[i] ||
		    (i == ROW_CgroupPlugin && !strcmp(c->value[i], "autodetect")))
			continue;
		const char *disabled_by = mu_cgroup_conf_disabled_by(c->config, keys[i].name);
		if (!*keys[i].note && !disabled_by && i != ROW_MemorySwappiness)
			continue;
		mu_buf_printf(&names, "%s%s", names.len ? ", " : "", keys[i].name);
		if (disabled_by)
			mu_buf_printf(&names, " (needs %s=yes)", disabled_by);
		else if (i == ROW_MemorySwappiness)
			mu_buf_str(&names, " (on nodes with cgroup v2)");
	}
	if (names.len && c->report)
		c->report(c->arg, MU_CONF_IGNORED, mu_arena_strdup(c->arena, (const char *)names.data));
	if (!strcmp(conf__value(c, "CgroupPlugin"), "disabled"))
		conf__differs(c, "CgroupPlugin=disabled", "jobs always run in cgroups");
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
	settle_exit_codes(c, ROW_RequeueExit);
	settle_exit_codes(c, ROW_RequeueExitHold);
	fill_fields(c);
	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
		int rc = conf__recover(c, checks[i](c));
		if (rc)
			return rc;
	}
	c->file = c->main;
	c->line = 0;
	list_keys(c);
	note_cgroup_keys(c);
	return 0;
}

void conf__print_keys(const Mu__Config *config, bool cgroup, struct mu_buf *out)
{
	for (size_t i = 0; i < config->n_key; i++) {
		const Mu__KeyValue *pair = config->key[i];
		int row = pair->key && pair->value ? find(pair->key) : -1;
		if (row < 0 || (keys[row].use == CGROUP) != cgroup || !*pair->value ||
		    !strcmp(pair->value, "(null)"))
			continue;
		bool derived = row == ROW_UnkillableStepTimeout &&
			       strtol(mu_conf_get(config, "MessageTimeout", "10"), NULL, 10) > 12;
		if (!strcmp(pair->value, keys[row].fallback) && !derived)
			continue;
		for (size_t k = 0; is_program_list(pair->key) && mu_conf_program(config, pair->key, k + 1); k++)
			mu_buf_printf(out, "%s=\"%s\"\n", keys[row].name, mu_conf_program(config, pair->key, k));
		size_t len = strlen(pair->value), unit = strlen(keys[row].unit);
		if (unit && len > unit && !strcmp(pair->value + len - unit, keys[row].unit))
			len -= unit;
		bool quoted = strcspn(pair->value, " \t#") < len;
		mu_buf_printf(out, "%s=%s%.*s%s\n", keys[row].name, quoted ? "\"" : "", (int)len, pair->value,
			      quoted ? "\"" : "");
	}
}

size_t conf__keys(void)
{
	return KEYS;
}
