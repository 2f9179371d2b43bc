/* proto/config/conf_gres.c: devices: Gres= of the nodes joined with the lines of gres.conf. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/compare.h"
#include "proto/config/conf_gres.h"
#include "proto/config/conf_impl.h"
#include "proto/config/conf_shares.h"
#include "proto/value/hostlist.h"
#include "proto/value/units.h"

/* One line of gres.conf. */
struct record {
	const char *file_name; /* where it stands */
	int line;
	char **node; /* the nodes that it is for; 0 of them: all */
	size_t nodes;
	const char *name, *type, *cores;
	char **file;
	size_t files;
	int64_t count;		    /* -1: as many as files, or one */
	const char *links, *detect; /* detect: of AutoDetect=, "" for off; NULL: not said */
	int64_t env;		    /* -1: Flags= says nothing of it */
	bool multiple, uuid;	    /* MultipleFiles=; Flags=env_uuid */
	int all_sharing;	    /* 1, 0 for Flags=one_sharing, or -1 */
	bool ignored;
	struct record *next;
};

struct records {
	struct record *first, **end; /* lines that give devices */
	size_t count;
	struct record *detect, **detect_end; /* lines with AutoDetect= or Flags=env_uuid */
	int all_sharing[2];		     /* of shard and mps, as in a record */
};

static bool is_declared(const struct conf *c, const char *name)
{
	const char *types = conf__value(c, MU_KEY_GresTypes);
	size_t len = strlen(name);
	for (const char *p = types; *p;) {
		size_t n = strcspn(p, ",");
		if (n == len && !strncasecmp(p, name, n))
			return true;
		p += n + (p[n] == ',');
	}
	return false;
}

/* VALUE without what stands in round brackets, such as (S:0-1). */
static char *without_sockets(struct conf *c, const char *value)
{
	char *out = mu_arena_alloc(c->arena, strlen(value) + 1);
	size_t len = 0;
	for (const char *p = value; *p; p++) {
		const char *close = *p == '(' ? strchr(p, ')') : NULL;
		if (close)
			p = close;
		else
			out[len++] = *p;
	}
	return out;
}

/* Returns the names in LIST that are marked no_consume, and removes the marks. */
static const char *take_no_consume(struct conf *c, char *list)
{
	const char *names = "";
	for (char *item = list; *item; item += strcspn(item, ","), item += *item == ',') {
		size_t len = strlen(":no_consume");
		char *mark = strcasestr(item, ":no_consume");
		if (!mark || mark > item + strcspn(item, ",") || !strchr(":,", mark[len]))
			continue;
		memmove(mark, mark + len, strlen(mark + len) + 1);
		const char *name = mu_arena_printf(c->arena, "%.*s", (int)strcspn(item, ":,"), item);
		if (!strcasecmp(name, "gpu"))
			conf__differs(c, "Gres=gpu:no_consume", "a GPU is given to one job at a time");
		else if (is_declared(c, name) && !conf__list_has(names, name))
			names = mu_arena_printf(c->arena, "%s%s%s", names, *names ? "," : "", name);
	}
	return names;
}

/* Replaces what a NodeName=DEFAULT line said. */
static void set_no_consume(struct conf *c, const char *names, Mu__NodeConf *node)
{
	Mu__KeyValue **extra = mu_arena_alloc(c->arena, (node->n_extra + 1) * sizeof(*extra));
	size_t count = 0;
	if (*names) {
		mu__key_value__init(extra[count++] = mu_arena_alloc(c->arena, sizeof(**extra)));
		extra[0]->key = (char *)MU_GRES_NO_CONSUME;
		extra[0]->value = (char *)names;
	}
	for (size_t i = 0; i < node->n_extra; i++)
		if (strcmp(node->extra[i]->key, MU_GRES_NO_CONSUME) != 0)
			extra[count++] = node->extra[i];
	node->extra = extra;
	node->n_extra = count;
}

bool mu_gres_is_no_consume(const Mu__NodeConf *node, const char *name)
{
	const Mu__KeyValue *first = node && node->n_extra ? node->extra[0] : NULL;
	return first && name && first->key && first->value && !strcmp(first->key, MU_GRES_NO_CONSUME) &&
	       conf__list_has(first->value, name);
}

int conf__node_gres(struct conf *c, const char *value, Mu__NodeConf *node)
{
	Mu__GresAsk **ask;
	size_t count;
	struct mu_err inner = {0};
	char *list = without_sockets(c, value);
	set_no_consume(c, take_no_consume(c, list), node);
	if (mu_gres_parse(*list ? list : "none", c->arena, &ask, &count, &inner))
		return conf__fail(c, MU_EINVAL, "Gres: %s", inner.text);
	node->gres = mu_arena_alloc(c->arena, (count + 1) * sizeof(*node->gres));
	node->n_gres = 0;
	for (size_t i = 0; i < count; i++) {
		if (!is_declared(c, ask[i]->name)) {
			if (c->is_argument)
				return conf__fail(c, MU_EINVAL, "Gres has %s, which is not in GresTypes; add it there and run "
						  "scontrol reconfigure", ask[i]->name);
			conf__note(c, ask[i]->name, "the resource is ignored, because it is not in GresTypes");
			continue;
		}
		if (!ask[i]->count)
			continue;
		Mu__GresConf *gres = mu_arena_alloc(c->arena, sizeof(*gres));
		mu__gres_conf__init(gres);
		gres->name = ask[i]->name;
		gres->type = ask[i]->type;
		gres->has_count = 1;
		gres->count = ask[i]->count;
		node->gres[node->n_gres++] = gres;
	}
	return 0;
}

/* ---- gres.conf ---- */

int conf__expand(struct conf *c, const char *what, const char *value, size_t max, char ***ret,
		 size_t *ret_count)
{
	struct mu_err inner = {0};
	return mu_hostlist_expand(value, max, c->arena, ret, ret_count, &inner)
		   ? conf__fail(c, MU_EINVAL, "%s: %s", what, inner.text)
		   : 0;
}

/* A shared gres.conf may list nodes that this cluster does not have. */
static void drop_unknown_nodes(struct conf *c, struct record *r)
{
	size_t kept = 0;
	const char *unknown = NULL;
	for (size_t i = 0; i < r->nodes; i++)
		if (conf__node_index(c, r->node[i]) >= 0)
			r->node[kept++] = r->node[i];
		else if (!unknown)
			unknown = r->node[i];
	if (unknown && !conf__allows_dynamic_nodes(c))
		conf__note(c, "NodeName", mu_arena_printf(c->arena, "undefined nodes, such as %s, are ignored", unknown));
	r->ignored |= unknown && !kept;
	r->nodes = kept;
}

static int check_files(struct conf *c, const struct record *r)
{
	for (size_t i = 0; i < r->files; i++)
		if (*r->file[i] != '/')
			return conf__fail(c, MU_EINVAL,
					  "File is \"%.80s\", but must be an absolute path, beginning with /",
					  r->file[i]);
	return 0;
}

static int take_detect(struct conf *c, const char *value, struct record *r)
{
	static const char *const works[] = {"nvml", "nvidia", "rsmi", "full"};
	static const char *const idle[] = {"nrt", "oneapi"};
	for (size_t i = 0; i < sizeof(works) / sizeof(works[0]); i++)
		if (!strcasecmp(value, works[i])) {
			r->detect = works[i];
			return 0;
		}
	for (size_t i = 0; i < sizeof(idle) / sizeof(idle[0]); i++)
		if (!strcasecmp(value, idle[i])) {
			conf__differs(c, mu_arena_printf(c->arena, "AutoDetect=%s", idle[i]),
				      "these devices are not detected; list them with File=");
			value = "off";
		}
	r->detect = "";
	return strcasecmp(value, "off")
		   ? conf__fail(c, MU_EINVAL,
				"AutoDetect is \"%.80s\", but must be nvml, nvidia, rsmi, full or off", value)
		   : 0;
}

/* Words of Flags= that say which variables a job gets; the others change nothing here. */
static int take_flags(struct conf *c, const char *value, struct record *r)
{
	static const struct {
		const char *word;
		int64_t env;
	} row[] = {{"nvidia_gpu_env", MU_GPU_ENV_NVIDIA},
		   {"amd_gpu_env", MU_GPU_ENV_AMD},
		   {"intel_gpu_env", MU_GPU_ENV_INTEL},
		   {"opencl_env", MU_GPU_ENV_OPENCL},
		   {"no_gpu_env", 0},
		   {"env_uuid", MU_GPU_ENV_UUID},
		   {"CountOnly", -1},
		   {"explicit", -1},
		   {"one_sharing", -1},
		   {"all_sharing", -1}};
	for (const char *p = value; *p;) {
		size_t n = strcspn(p, ","), i = 0, rows = sizeof(row) / sizeof(row[0]);
		while (i < rows && (strlen(row[i].word) != n || strncasecmp(p, row[i].word, n)))
			i++;
		if (i == rows)
			return conf__fail(c, MU_EINVAL, "unknown value %.*s in Flags", (int)n, p);
		if (!strcmp(row[i].word, "explicit"))
			conf__tell(c, MU_CONF_UNSUPPORTED, "Flags=explicit",
				   "a job with --exclusive would get this resource without asking; remove this flag to accept that");
		int all = !strcmp(row[i].word, "all_sharing");
		if (strstr(row[i].word, "_sharing") && r->all_sharing == !all)
			return conf__fail(c, MU_EINVAL, "Flags has both one_sharing and all_sharing; keep one");
		if (strstr(row[i].word, "_sharing"))
			r->all_sharing = all;
		if (row[i].env == MU_GPU_ENV_UUID)
			r->uuid = true;
		else if (row[i].env >= 0)
			r->env = (r->env < 0 ? 0 : r->env) | row[i].env;
		p += n + (p[n] == ',');
	}
	return 0;
}

/* "-1,16,16": whole numbers. */
static int take_links(struct conf *c, const char *value, struct record *r)
{
	bool digit = false;
	for (const char *p = value; *p; p++) {
		digit = *p >= '0' && *p <= '9';
		if (!digit && *p != ',' && *p != '-')
			break;
	}
	r->links = value;
	return digit ? 0
		     : conf__fail(c, MU_EINVAL,
				  "Links is \"%.80s\", but must be a list of whole numbers such as -1,16,16",
				  value);
}

/* gres.conf(5): the files of MultipleFiles are one unit. They are kept as one file name with commas. */
static int take_files(struct conf *c, const char *key, const char *value, struct record *r)
{
	if (r->files)
		return conf__fail(c, MU_EINVAL, "File and MultipleFiles are mutually exclusive; use only one");
	int rc = conf__expand(c, key, value, CONF__MAX_FILES_GRES, &r->file, &r->files);
	rc = rc ? rc : check_files(c, r);
	r->multiple = !strcasecmp(key, "MultipleFiles");
	if (rc || !r->multiple || !r->files)
		return rc;
	if (r->files > MU_GRES_UNIT_FILES)
		return conf__fail(c, MU_EINVAL,
				  "MultipleFiles lists %zu files, but one device can have at most %d; use File "
				  "for separate devices",
				  r->files, MU_GRES_UNIT_FILES);
	for (size_t i = 1; i < r->files; i++)
		r->file[0] = mu_arena_printf(c->arena, "%s,%s", r->file[0], r->file[i]);
	r->files = 1;
	return 0;
}

/* gres.conf(5): one_sharing and all_sharing hold for all nodes, whichever line has them. */
static int take_sharing(struct conf *c, const struct record *r)
{
	int *all = &c->gres->all_sharing[!strcasecmp(r->name, "mps")];
	if (r->all_sharing < 0)
		return 0;
	if (*all == !r->all_sharing)
		return conf__fail(c, MU_EINVAL, "%s has both one_sharing and all_sharing, which hold for all nodes; keep one",
				  r->name);
	*all = r->all_sharing;
	return 0;
}

static int record_word(struct conf *c, const struct conf__pair *pair, struct record *r)
{
	static const char *const known[] = {"NodeName", "Name", "Type",	 "File",  "MultipleFiles", "Count",
					    "Cores",	"CPUs", "Links", "Flags", "AutoDetect"};
	static const char *const cores_form =
	    "Cores is \"%.80s\", but must be a list of CPU numbers such as 0-3,8";
	const char *key = pair->key, *value = pair->value;
	uint64_t count;
	struct mu_bits bits = {0};
	if (!strcasecmp(key, "NodeName")) {
		int rc = conf__expand(c, "NodeName", value, CONF__MAX_NODES, &r->node, &r->nodes);
		if (!rc)
			drop_unknown_nodes(c, r);
		return rc;
	}
	if (!strcasecmp(key, "Name")) {
		r->name = value;
		if (!is_declared(c, value)) {
			conf__note(c, value, "the resource is ignored, because it is not in GresTypes");
			r->ignored = true;
		}
		return 0;
	}
	if (!strcasecmp(key, "Type")) {
		r->type = value;
		return 0;
	}
	if (!strcasecmp(key, "File") || !strcasecmp(key, "MultipleFiles"))
		return take_files(c, key, value, r);
	if (!strcasecmp(key, "Count")) {
		Mu__GresAsk **ask;
		size_t asks;
		if (strchr(value, ',') || strchr(value, ':') ||
		    mu_gres_parse(mu_arena_printf(c->arena, "x:%s", value), c->arena, &ask, &asks, NULL) ||
		    ask[0]->type)
			return conf__fail(c, MU_EINVAL, "Count is \"%.80s\", but must be a whole number",
					  value);
		count = ask[0]->count;
		r->count = (int64_t)count;
		return 0;
	}
	if (!strcasecmp(key, "Cores") || !strcasecmp(key, "CPUs")) {
		r->cores = value;
		int rc = mu_bits_parse(&bits, value, 65535);
		mu_bits_free(&bits);
		return rc ? conf__fail(c, MU_EINVAL, cores_form, value) : 0;
	}
	if (!strcasecmp(key, "AutoDetect"))
		return take_detect(c, value, r);
	if (!strcasecmp(key, "Links"))
		return take_links(c, value, r);
	if (!strcasecmp(key, "Flags"))
		return take_flags(c, value, r);
	const char *near = conf__nearest(key, known, sizeof(known) / sizeof(known[0]));
	return near ? conf__fail(c, MU_EINVAL, "unknown gres.conf parameter %s; did you mean %s?", key, near)
		    : conf__fail(c, MU_EINVAL, "unknown gres.conf parameter %s", key);
}

static int take_record(struct conf *c, struct conf__line *line)
{
	struct record *r = mu_arena_alloc(c->arena, sizeof(*r));
	r->file_name = line->file;
	r->line = line->number;
	r->count = r->env = r->all_sharing = -1;
	for (int i = 0; i < line->count; i++) {
		int rc = record_word(c, &line->pair[i], r);
		if (rc)
			return rc;
	}
	if (!r->name && (r->files || r->type || r->count >= 0))
		return conf__fail(c, MU_EINVAL, "the GRES name is missing; add Name=, for example Name=gpu");
	if (r->ignored)
		return 0;
	struct records *list = c->gres;
	if (r->detect || r->uuid) {
		*list->detect_end = r;
		list->detect_end = &r->next;
	}
	/* What is detected comes from such a line; one that names or counts devices stands for itself. */
	if (!r->name || (r->detect && !r->files && r->count < 0))
		return 0;
	if (r->detect || r->uuid)
		r = mu_arena_dup(c->arena, r, sizeof(*r));
	/* Count is then the number of shares of the GPUs that File names. */
	bool shares = mu_gres_is_share(r->name);
	if (shares && take_sharing(c, r))
		return MU_EINVAL;
	if (!shares && r->multiple && r->files && r->count >= 0 && r->count != 1)
		return conf__fail(c, MU_EINVAL,
				  "Count is %lld, but the files of MultipleFiles are one device; write one line "
				  "for each device",
				  (long long)r->count);
	if (!shares && r->files && r->count >= 0 && (uint64_t)r->count != r->files)
		return conf__fail(c, MU_EINVAL,
				  "Count is %lld, but File lists %zu devices; omit Count or make them match",
				  (long long)r->count, r->files);
	if (r->count < 0)
		r->count = r->files ? (int64_t)r->files : 1;
	r->next = NULL;
	*list->end = r;
	list->end = &r->next;
	list->count++;
	return 0;
}

/* The records that are for one node, in the order of the file. */
struct use {
	const struct record *record;
	struct use *next;
};

struct uses {
	struct use *first, *last;
};

static void add_use(struct conf *c, struct uses *uses, const struct record *r)
{
	if (uses->last && uses->last->record == r)
		return;
	struct use *use = mu_arena_alloc(c->arena, sizeof(*use));
	use->record = r;
	if (uses->last)
		uses->last->next = use;
	else
		uses->first = use;
	uses->last = use;
}

static struct uses *by_node(struct conf *c, const struct records *list)
{
	size_t nodes = c->config->n_node;
	struct uses *uses = mu_arena_alloc(c->arena, (nodes + 1) * sizeof(*uses));
	for (const struct record *r = list->first; r; r = r->next) {
		for (size_t i = 0; i < r->nodes; i++)
			add_use(c, &uses[conf__node_index(c, r->node[i])], r);
		for (size_t i = 0; i < nodes && !r->nodes; i++)
			add_use(c, &uses[i], r);
	}
	return uses;
}

static bool is_of(const struct record *r, const Mu__GresConf *gres)
{
	return !strcasecmp(r->name, gres->name) && (!gres->type || (r->type && !strcmp(r->type, gres->type)));
}

/* A device list for WANT units of GRES out of record R. */
static Mu__GresConf *from_record(struct conf *c, const struct record *r, const Mu__GresConf *gres,
				 uint64_t count)
{
	Mu__GresConf *made = mu_arena_alloc(c->arena, sizeof(*made));
	mu__gres_conf__init(made);
	made->name = gres->name;
	made->type = gres->type ? gres->type : (char *)r->type;
	made->has_count = 1;
	made->count = count;
	made->cores = (char *)r->cores;
	made->file = r->file;
	made->n_file = r->files ? (size_t)count : 0;
	if (r->env >= 0) {
		made->has_env = 1;
		made->env = (uint32_t)r->env;
	}
	if (!r->links || !made->n_file)
		return made;
	made->links = mu_arena_alloc(c->arena, made->n_file * sizeof(*made->links));
	for (; made->n_links < made->n_file; made->n_links++)
		made->links[made->n_links] = (char *)r->links;
	return made;
}

static int join_one(struct conf *c, Mu__NodeConf *node, const Mu__GresConf *gres, const struct uses *uses,
		    Mu__GresConf **out, size_t *n)
{
	uint64_t want = gres->count;
	const struct record *last = NULL;
	for (const struct use *use = uses->first; use; use = use->next) {
		const struct record *r = use->record;
		if (!is_of(r, gres) || mu_gres_is_share(r->name))
			continue;
		last = r;
		uint64_t take = (uint64_t)r->count < want ? (uint64_t)r->count : want;
		if (take)
			out[(*n)++] = from_record(c, r, gres, take);
		want -= take;
	}
	if (!last) { /* A bare counter. */
		out[*n] = mu_arena_dup(c->arena, gres, sizeof(*gres));
		++*n;
		return 0;
	}
	/* What no line names is looked for where that is on. */
	if (want && node->gpu_detect && !strcasecmp(gres->name, "gpu")) {
		Mu__GresConf *rest = mu_arena_dup(c->arena, gres, sizeof(*gres));
		rest->count = want;
		out[(*n)++] = rest;
		want = 0;
	}
	if (!want)
		return 0;
	/* The node's own gres.conf may have more than this one. If not, its agent reports too few. */
	Mu__GresConf *missing = out[(*n)++] = mu_arena_dup(c->arena, gres, sizeof(*gres));
	missing->count = want;
	missing->type = gres->type ? gres->type : (char *)last->type;
	c->file = last->file_name;
	c->line = last->line;
	conf__note(c, gres->name,
		   mu_arena_printf(c->arena, "node %s is configured with %llu, but gres.conf defines only %llu%s",
				   node->name, (unsigned long long)gres->count, (unsigned long long)(gres->count - want),
				   last->files ? "; with this gres.conf the node is drained" : ""));
	return 0;
}

/* A record for nodes that do not have such a resource is an oversight worth a remark. */
static void check_used(struct conf *c, const struct records *list)
{
	for (const struct record *r = list->first; r; r = r->next) {
		c->file = r->file_name;
		c->line = r->line;
		for (size_t i = 0; i < r->nodes; i++) {
			const Mu__NodeConf *node = c->config->node[conf__node_index(c, r->node[i])];
			bool used = false;
			for (size_t k = 0; k < node->n_gres; k++)
				used |= !strcasecmp(node->gres[k]->name, r->name);
			if (!used)
				conf__note(c, r->name,
					   mu_arena_printf(c->arena,
							   "the NodeName line of %s has no Gres=%s, so these "
							   "devices are not used",
							   node->name, r->name));
		}
	}
}

/* AutoDetect= of a node's own line, else of a line for all. Devices of its kind tell jobs in its way. */
static void set_detect(struct conf *c, const struct records *list)
{
	for (int own = 0; own < 2; own++)
		for (const struct record *r = list->detect; r; r = r->next)
			for (size_t i = 0;
			     r->detect && !r->nodes == !own && i < (own ? r->nodes : c->config->n_node); i++) {
				Mu__NodeConf *node =
				    c->config->node[own ? (size_t)conf__node_index(c, r->node[i]) : i];
				node->gpu_detect = *r->detect ? (char *)r->detect : NULL;
			}
}

static bool applies_to(const struct record *r, const Mu__NodeConf *node)
{
	return !r->nodes || mu_is_among(r->node, r->nodes, node->name);
}

/* env_uuid holds for all GPUs of the node, whichever line has it. */
static void set_env(Mu__NodeConf *node, const struct records *list)
{
	int64_t env = -1;
	uint32_t uuid = 0;
	for (const struct record *r = list->detect; r; r = r->next) {
		if ((r->env < 0 && !r->uuid) || !applies_to(r, node))
			continue;
		env = r->detect && node->gpu_detect && r->env >= 0 ? r->env : env;
		uuid |= r->uuid ? MU_GPU_ENV_UUID : 0;
	}
	if (env < 0 && node->gpu_detect && !strcmp(node->gpu_detect, "full"))
		env = MU_GPU_ENV_NVIDIA | MU_GPU_ENV_AMD; /* The agent keeps the one that fits the card. */
	if (env < 0 && node->gpu_detect)
		env = !strcmp(node->gpu_detect, "rsmi") ? MU_GPU_ENV_AMD : MU_GPU_ENV_NVIDIA;
	for (size_t i = 0; i < node->n_gres && (node->gpu_detect || uuid); i++) {
		Mu__GresConf *g = node->gres[i];
		if (strcasecmp(g->name, "gpu"))
			continue;
		if (!g->has_env)
			g->env = env < 0 ? MU_GPU_ENV_ALL : (uint32_t)env;
		g->has_env = 1;
		g->env |= uuid;
	}
}

static int divide_shares(struct conf *c, Mu__NodeConf *node, const struct uses *uses, const struct records *list)
{
	static const char *const name[] = {"shard", "mps"};
	int rc = 0;
	for (int k = 0; k < 2 && !rc; k++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf lines = {0};
		for (const struct use *use = uses->first; use; use = use->next) {
			const struct record *r = use->record;
			struct conf__share_line line = {r->file, r->files, (uint64_t)r->count, r->file_name, r->line};
			if (!strcasecmp(r->name, name[k]))
				mu_buf_add(&lines, &line, sizeof(line));
		}
		rc = conf__divide_shares(c, node, name[k], (struct conf__share_line *)lines.data,
					 lines.len / sizeof(struct conf__share_line), list->all_sharing[k]);
	}
	return rc;
}

static int join_all(struct conf *c)
{
	struct records list = {.all_sharing = {-1, -1}};
	list.end = &list.first;
	list.detect_end = &list.detect;
	c->gres = &list;
	int rc = conf__companion(c, "gres.conf", take_record);
	c->gres = NULL;
	rc = rc == MU_ENOENT ? 0 : rc;
	struct uses *uses = rc ? NULL : by_node(c, &list);
	if (!rc)
		set_detect(c, &list);
	for (size_t i = 0; i < c->config->n_node && !rc; i++) {
		Mu__NodeConf *node = c->config->node[i];
		if (!node->n_gres)
			continue;
		size_t n = 0, records = 0;
		for (const struct use *use = uses[i].first; use; use = use->next)
			records++;
		Mu__GresConf **out = mu_arena_alloc(c->arena, (node->n_gres * (records + 1)) * sizeof(*out));
		for (size_t k = 0; k < node->n_gres && !rc; k++)
			rc = join_one(c, node, node->gres[k], &uses[i], out, &n);
		node->gres = out;
		node->n_gres = n;
		set_env(node, &list);
		rc = rc ? rc : divide_shares(c, node, &uses[i], &list);
	}
	if (!rc)
		check_used(c, &list);
	return rc;
}

int conf__finish_gres(struct conf *c)
{
	return join_all(c);
}
