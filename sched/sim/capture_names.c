/* sched/sim/capture_names.c: what each text in State is, and what becomes of it in a capture: see capture.h.
 *
 * A text that the table does not have is dropped, so a new field is silent until somebody says what it is.
 * New names stand in the order of the old ones, because ties and trees go by names here and there. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/base/alloc.h"
#include "proto/base/map.h"
#include "proto/config/node_topology.h"
#include "proto/schema/fields.h"
#include "proto/schema/released_text.h"
#include "proto/value/hostlist.h"
#include "sched/sim/capture.h"
#include "sched/state/work.h"

enum what {
	GONE,
	KEPT, /* a word of ours, numbers, or text without names */
	NODE, /* one, or a host list */
	USER,
	GROUP,
	ACCOUNT,
	QOS,
	PART,
	RESV,
	JOB,
	SWITCH,
	PLACES, /* topologies and their switches, as a node names them */
	WORD,	/* features, licenses, kinds and types of devices, and expressions of them */
	PATH,	/* only that it is there matters */
	DETAIL, /* "UnavailableNodes:" and a host list, or a sentence */
	NUMBER, /* of a user or group */
	KINDS
};

static const struct {
	const char *message, *field;
	enum what what;
} table[] = {
    {"ClusterRow", "name", PATH},
    {"ClusterRow", "taken", NODE},
    {"Config", "select_type_parameters", KEPT},
    {"Config", "enforce_part_limits", KEPT},
    {"Config", "priority_type", KEPT},
    {"Config", "topology_name", WORD},
    {"TopologyConf", "name", WORD},
    {"SwitchConf", "name", SWITCH},
    {"SwitchConf", "nodes", NODE},
    {"SwitchConf", "switches", SWITCH},
    {"PartitionConf", "name", PART},
    {"PartitionConf", "node", NODE},
    {"PartitionConf", "state", KEPT},
    {"PartitionConf", "allow_groups", GROUP},
    {"PartitionConf", "allow_accounts", ACCOUNT},
    {"PartitionConf", "deny_accounts", ACCOUNT},
    {"PartitionConf", "allow_qos", QOS},
    {"PartitionConf", "deny_qos", QOS},
    {"PartitionConf", "qos", QOS},
    {"PartitionConf", "oversubscribe", KEPT},
    {"PartitionConf", "preempt_mode", KEPT},
    {"PartitionConf", "alternate", PART},
    {"NodeConf", "name", NODE},
    {"NodeConf", "feature", WORD},
    {"NodeConf", "inactive_feature", WORD},
    {"NodeConf", "state", KEPT},
    {"NodeConf", "gpu_detect", KEPT},
    {"GresConf", "name", WORD},
    {"GresConf", "type", WORD},
    {"GresConf", "file", PATH},
    {"GresConf", "cores", KEPT},
    {"GresConf", "links", KEPT},
    {"GresHave", "name", WORD},
    {"GresHave", "type", WORD},
    {"GresHave", "file", PATH},
    {"GresHave", "cores", KEPT},
    {"GresUnit", "cores", KEPT},
    {"GresUnit", "fault", PATH},
    {"NodeRow", "name", NODE},
    {"NodeRow", "alloc_cpu_list", KEPT},
    {"NodeRow", "topology", PLACES},
    {"NodeRow", "reason_uid", NUMBER},
    {"NodeRow", "auto_drain_uid", NUMBER},
    {"NodeRow", "failure_uid", NUMBER},
    {"NodeRow", "common_switch", SWITCH},
    {"NodeRow", "fault_condition", KEPT},
    {"NodeRow", "drained_for", KEPT},
    {"NodeCondition", "name", KEPT},
    {"NodeFailure", "uid", NUMBER},
    {"GpuDrain", "uid", NUMBER},
    {"AccessRow", "uid", NUMBER},
    {"NodeTrial", "node", NODE},
    {"NodeRepair", "reason", PATH},
    {"GresGot", "name", WORD},
    {"GresGot", "type", WORD},
    {"AllocNode", "node", NODE},
    {"NodeGpuUsage", "node", NODE},
    {"AllocNode", "cpu_list", KEPT},
    {"AllocNode", "share", PART},
    {"JobRow", "uid", NUMBER},
    {"JobRow", "gid", NUMBER},
    {"JobRow", "groups", NUMBER},
    {"JobRow", "cancelled_by", NUMBER},
    {"JobRow", "user", USER},
    {"JobRow", "group", GROUP},
    {"JobRow", "reason_detail", DETAIL},
    {"JobRow", "partition", PART},
    {"JobRow", "account", ACCOUNT},
    {"JobRow", "qos", QOS},
    {"JobRow", "plan_nodes", NODE},
    {"JobRow", "node_list", NODE},
    {"JobRow", "batch_host", NODE},
    {"JobRow", "errand_node", NODE},
    {"JobRow", "part_qos", QOS},
    {"JobRow", "reclaimed_for", ACCOUNT},
    {"RunHomes", "part_node", NODE},
    {"Replica", "node", NODE},
    {"ServicePlace", "node_list", NODE},
    {"ServiceState", "failed_node", NODE},
    {"InterruptedRun", "partition", PART},
    {"InterruptedRun", "reservation", RESV},
    {"JobRow", "depend_state", KEPT},
    {"JobRow", "reservation", RESV},
    {"JobRow", "name_at_start", JOB},
    {"JobSpec", "name", JOB},
    {"JobSpec", "account", ACCOUNT},
    {"JobSpec", "qos", QOS},
    {"JobSpec", "partition", PART},
    {"JobSpec", "reservation", RESV},
    {"JobSpec", "features", WORD},
    {"JobSpec", "nodes_required", NODE},
    {"JobSpec", "nodes_excluded", NODE},
    {"JobSpec", "dependency", KEPT},
    {"JobSpec", "node_counts", KEPT},
    {"JobSpec", "distribution", KEPT},
    {"JobSpec", "array", KEPT},
    {"JobSpec", "licenses", WORD},
    {"JobSpec", "prefer", WORD},
    {"JobSpec", "batch_features", WORD},
    {"GresAsk", "name", WORD},
    {"GresAsk", "type", WORD},
    {"AccountRow", "name", ACCOUNT},
    {"AccountRow", "coordinator", USER},
    {"UserRow", "name", USER},
    {"UserRow", "default_account", ACCOUNT},
    {"AssocRow", "account", ACCOUNT},
    {"AssocRow", "user", USER},
    {"AssocRow", "partition", PART},
    {"AssocRow", "parent", ACCOUNT},
    {"AssocRow", "qos", QOS},
    {"AssocRow", "default_qos", QOS},
    {"QosRow", "name", QOS},
    {"QosRow", "flag", KEPT},
    {"QosRow", "preempt", QOS},
    {"QosRow", "preempt_mode", KEPT},
    {"TresCount", "name", WORD},
    {"TresUsed", "name", WORD},
    {"ReservationRow", "name", RESV},
    {"ReservationRow", "nodes", NODE},
    {"ReservationRow", "features", WORD},
    {"ReservationRow", "partition", PART},
    {"ReservationRow", "user", USER},
    {"ReservationRow", "account", ACCOUNT},
    {"ReservationRow", "group", GROUP},
    {"ReservationRow", "gid", NUMBER},
    {"ReservationRow", "licenses", WORD},
    {"ReservationRow", "tres", WORD},
    {"ResvCores", "node", NODE},
    {"ResvCores", "cpu_list", KEPT},
    {"ResvCores", "gpu_list", KEPT},
    {"ArrayRow", "tasks", KEPT},
    {"WorkRow", "name", RESV},
    {"Start", "partition", PART},
    {"Start", "reservation", RESV},
    {"ReasonSet", "detail", DETAIL},
    {"ReasonSet", "qos", QOS},
    {"PlanSet", "nodes", NODE},
    {"PlanDetail", "partition", PART},
    {"TaskPlan", "nodes", NODE},
    {"NodeLost", "node", NODE},
    {"NodeLost", "reason", PATH},
    {"Decided", "taken", NODE},
};

/* Keys of the configuration that decide; the others are dropped. A name stands for all keys that begin so. */
static const struct {
	const char *key;
	enum what what;
} keys[] = {{"Licenses", WORD},
	    {"PriorityWeightTRES", WORD},
	    {"TRESBillingWeights", WORD},
	    {"PriorityWeight", KEPT},
	    {"PriorityFlags", KEPT},
	    {"PriorityFavorSmall", KEPT},
	    {"PriorityUsageResetPeriod", KEPT},
	    {"PriorityDecayHalfLife", KEPT},
	    {"PriorityCalcPeriod", KEPT},
	    {"PriorityMaxAge", KEPT},
	    {"Preempt", KEPT},
	    {"MusterSchedulerPolicy", KEPT},
	    {"MusterIdleGpu", KEPT},
	    {"IdleGpuTime", KEPT},
	    {"SchedulerType", KEPT},
	    {"SchedulerParameters", KEPT},
	    {"AccountingStorageEnforce", KEPT},
	    {"AllowSpecResourcesUsage", KEPT},
	    {"DependencyParameters", KEPT},
	    {"ResvOverRun", KEPT},
	    {"JobDefaults", KEPT},
	    {"DefCpuPerGPU", KEPT},
	    {"DefMemPerGPU", KEPT},
	    {"Topology", WORD},
	    {"ReconfigFlags", KEPT},
	    {"ExclusiveTopo", KEPT},
    {"ExpeditedRequeue", KEPT},
    {"AllowServices", KEPT},
	    {"CPUSpecList", KEPT}};

/* Names that mean something by themselves, and what resources are called everywhere. */
static const char *const own[] = {"root", "normal"};
static const char *const common[] = {
    "cpu",     "mem",  "node", "gres",	"gpu",	 "license", "billing",	    "energy",
    "fs",      "disk", "vmem", "pages", "wall",	 "shard",   "mps",	    "gpumem",
    "gpuutil", "yes",  "null", "no",	"safe",	 "none",    "associations", "limits",
    "qos",     "all",  "now",  "never", "daily", "weekly",  "monthly"};

enum { NODES_MAX = 100000, TEXT_MAX = 64 };
struct sch_names {
	struct mu_map name[KINDS]; /* old name -> new one; ourselves before names are given */
	struct mu_map number;
	struct mu_map leave;
	struct mu_arena arena;
	bool given;
};

struct sch_names *sch_names_new(void)
{
	return mu_calloc(1, sizeof(struct sch_names));
}

struct sch_names *sch_names_free(struct sch_names *n)
{
	for (int k = 0; n && k < KINDS; k++)
		mu_map_clear(&n->name[k]);
	if (n) {
		mu_map_clear(&n->number);
		mu_map_clear(&n->leave);
		mu_arena_free(&n->arena);
	}
	free(n);
	return NULL;
}

void sch_names_leave(struct sch_names *n, const char *node)
{
	mu_map_put_str(&n->leave, node, n);
}

static bool among(const char *text, const char *const *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!strcasecmp(list[i], text))
			return true;
	return false;
}

/* ---- giving names ---- */
/* Host lists are sorted by stem and number here and there: so are the new names. */
static void give_nodes(struct sch_names *n)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf sorted = {0};
	const char **was = mu_arena_alloc(&n->arena, (n->name[NODE].count + 1) * sizeof(*was));
	char **list = NULL;
	const uint8_t *key = NULL;
	size_t len = 0, count = 0;
	for (void *v = mu_map_seek(&n->name[NODE], NULL, 0, 0, &key, &len); v;
	     v = mu_map_seek(&n->name[NODE], key, len, 1, &key, &len)) {
		char *name = mu_arena_alloc(&n->arena, len + 1);
		memcpy(name, key, len);
		was[count++] = name;
	}
	mu_hostlist_fold_sorted(was, count, &sorted);
	mu_map_clear(&n->name[NODE]);
	if (!count ||
	    mu_hostlist_expand((const char *)sorted.data, NODES_MAX, &n->arena, &list, &count, NULL))
		return;
	for (size_t i = 0; i < count; i++)
		mu_map_put_str(&n->name[NODE], list[i], mu_arena_printf(&n->arena, "n%u", (unsigned)i + 1));
}

static void give_kind(struct sch_names *n, enum what kind)
{
	static const char letter[KINDS] = {
	    [USER] = 'u', [GROUP] = 'g', [ACCOUNT] = 'c', [QOS] = 'q', [PART] = 'p',
	    [RESV] = 'r', [JOB] = 'j',	 [SWITCH] = 's',  [WORD] = 'w'};
	struct mu_map old = n->name[kind];
	const uint8_t *key = NULL;
	size_t len = 0;
	unsigned i = 0;
	n->name[kind] = (struct mu_map){0};
	for (void *v = mu_map_seek(&old, NULL, 0, 0, &key, &len); v;
	     v = mu_map_seek(&old, key, len, 1, &key, &len)) {
		char *was = mu_arena_alloc(&n->arena, len + 1), *is;
		memcpy(was, key, len);
		if (among(was, own, sizeof(own) / sizeof(own[0])))
			is = was;
		else /* Before or behind the names that stay. */
			is = mu_arena_printf(&n->arena, "%c%c%06u",
					     strcmp(was, kind == QOS ? own[1] : own[0]) < 0 ? 'a' : 'z',
					     letter[kind], ++i);
		mu_map_put_str(&n->name[kind], was, is);
	}
	mu_map_clear(&old);
}

static void give(struct sch_names *n)
{
	uint64_t number = 1;
	unsigned i = 0;
	give_nodes(n);
	for (int k = USER; k < KINDS; k++)
		give_kind(n, (enum what)k);
	for (void *v = mu_map_next_u64(&n->number, 1, &number); v;
	     v = mu_map_next_u64(&n->number, number + 1, &number))
		mu_map_put_u64(&n->number, number, (void *)(uintptr_t)(1000 + ++i));
	n->given = true;
}

/* ---- one text ---- */
static char *one(struct sch_names *n, enum sch_names_how how, enum what kind, char *text)
{
	char *is;
	if (how == SCH_NAMES_LEAVE)
		return kind == NODE && mu_map_get_str(&n->leave, text) ? NULL : text;
	if (how == SCH_NAMES_RENAME)
		return (is = mu_map_get_str(&n->name[kind], text)) ? is : (char *)"?";
	if (!mu_map_get_str(&n->name[kind], text))
		mu_map_put_str(&n->name[kind], text, n);
	return text;
}

static char *host_list(struct sch_names *n, enum sch_names_how how, char *text, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_arena page = {0};
	char **names;
	size_t count, kept = 0;
	if (mu_hostlist_expand(text, NODES_MAX, &page, &names, &count, NULL)) {
		mu_arena_free(&page);
		return NULL;
	}
	for (size_t i = 0; i < count; i++) {
		names[kept] = one(n, how, NODE, names[i]);
		kept += names[kept] != NULL;
	}
	if (how == SCH_NAMES_LEAVE && kept == count) {
		mu_arena_free(&page);
		return text; /* as it was written */
	}
	mu_hostlist_fold((const char *const *)names, kept, &out);
	char *ret = how == SCH_NAMES_COLLECT ? text
		    : kept		     ? mu_arena_strdup(arena, (const char *)out.data)
					     : NULL;
	mu_arena_free(&page);
	return ret;
}

static bool is_name_letter(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
	       c == '.' || c == '-';
}

/* "4", "0.25G" */
static bool is_amount(const char *text)
{
	size_t n = strspn(text, "0123456789.");
	return n && (!text[n] || (strchr("kKmMgGtTpP", text[n]) && !text[n + 1]));
}

/* Names among what joins them: "a100&(ib|hdr)*2", "gres/gpu:a100=4". */
static char *expression(struct sch_names *n, enum sch_names_how how, const char *text, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	mu_buf_str(&out, "");
	for (const char *p = text; *p;) {
		size_t len = 0;
		while (is_name_letter(p[len]))
			len++;
		if (!len) {
			mu_buf_add(&out, p++, 1);
			continue;
		}
		char *name = mu_arena_alloc(&n->arena, len + 1);
		memcpy(name, p, len);
		bool stays = is_amount(name) || among(name, common, sizeof(common) / sizeof(common[0]));
		mu_buf_str(&out, stays ? name : one(n, how, WORD, name));
		p += len;
	}
	return mu_arena_strdup(arena, (const char *)out.data);
}

static char *detail(struct sch_names *n, enum sch_names_how how, char *text, struct mu_arena *arena)
{
	size_t len = mu_released_node_list_offset(text);
	if (!len)
		return how == SCH_NAMES_RENAME ? (char *)"-" : text;
	char *list = host_list(n, how, text + len, arena);
	return mu_arena_printf(arena, "%.*s%s", (int)len, text, list ? list : "");
}

static char *qos_list(struct sch_names *n, enum sch_names_how how, const char *text, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	char *rest = mu_arena_strdup(&n->arena, text);
	while (rest) {
		char *name = rest;
		rest = strchr(name, ',');
		if (rest)
			*rest++ = 0;
		mu_buf_printf(&out, "%s%s", one(n, how, QOS, name), rest ? "," : "");
	}
	return mu_arena_strdup(arena, (const char *)out.data);
}

static char *place_list(struct sch_names *n, enum sch_names_how how, const char *text, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf out = {0};
	struct mu_node_place *places = NULL;
	size_t count = mu_node_places(text, &n->arena, &places);
	for (size_t i = 0; i < count; i++) {
		char *topology = places[i].topology;
		if (strcmp(topology, MU_DEFAULT_TOPOLOGY) != 0)
			topology = expression(n, how, topology, arena);
		mu_buf_printf(&out, "%s%s:%s", i ? "," : "", topology, one(n, how, SWITCH, places[i].unit));
	}
	return mu_arena_strdup(arena, (const char *)out.data);
}

static char *text_of(struct sch_names *n, enum sch_names_how how, enum what kind, char *text,
		     struct mu_arena *arena)
{
	if (kind == GONE)
		return how == SCH_NAMES_RENAME ? NULL : text;
	if (!text || !*text || kind == KEPT || (how == SCH_NAMES_LEAVE && kind != NODE))
		return text;
	if (kind == NODE)
		return host_list(n, how, text, arena);
	if (kind == WORD)
		return expression(n, how, text, arena);
	if (kind == QOS && strchr(text, ','))
		return qos_list(n, how, text, arena);
	if (kind == PLACES)
		return place_list(n, how, text, arena);
	if (kind == DETAIL)
		return detail(n, how, text, arena);
	if (kind == PATH)
		return how == SCH_NAMES_RENAME ? (char *)"-" : text;
	return one(n, how, kind, text);
}

/* ---- messages ---- */
static enum what what_of(const ProtobufCMessage *m, const ProtobufCFieldDescriptor *f)
{
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
		if (!strcmp(table[i].field, f->name) && !strcmp(table[i].message, m->descriptor->short_name))
			return table[i].what;
	return GONE;
}

/* A pair whose key decides nothing loses both texts. */
static void pair(struct sch_names *n, enum sch_names_how how, Mu__KeyValue *kv, struct mu_arena *arena)
{
	enum what kind = GONE;
	for (size_t i = 0; kv->key && i < sizeof(keys) / sizeof(keys[0]) && kind == GONE; i++)
		if (!strncmp(kv->key, keys[i].key, strlen(keys[i].key)))
			kind = keys[i].what;
	kv->value = text_of(n, how, kind, kv->value, arena);
	if (!kv->value)
		kv->key = NULL;
}

/* Options that are kept as text and decide a placement. Their values have no names. */
static bool decides(const Mu__Hint *hint)
{
	static const char *const option[] = {"segment", "exclusive", "gres-flags", "distribution", "gpus-per-socket"};
	for (size_t i = 0; hint->name && i < sizeof(option) / sizeof(option[0]); i++)
		if (!strcmp(hint->name, option[i]))
			return true;
	return false;
}

static uint32_t number_of(struct sch_names *n, enum sch_names_how how, uint32_t number)
{
	if (how == SCH_NAMES_COLLECT && number)
		mu_map_put_u64(&n->number, number, n);
	return how == SCH_NAMES_RENAME && number ? (uint32_t)(uintptr_t)mu_map_get_u64(&n->number, number)
						 : number;
}

static void strings(struct sch_names *n, enum sch_names_how how, enum what kind, char **list, size_t *count,
		    struct mu_arena *arena)
{
	size_t kept = 0;
	for (size_t i = 0; i < *count; i++) {
		list[kept] = text_of(n, how, kind, list[i], arena);
		kept += list[kept] != NULL;
	}
	*count = kept;
}

static void field(struct sch_names *n, enum sch_names_how how, ProtobufCMessage *m,
		  const ProtobufCFieldDescriptor *f, struct mu_arena *arena)
{
	bool repeated = f->label == PROTOBUF_C_LABEL_REPEATED;
	void *at = mu_field_at(m, f, 0);
	size_t count = repeated ? mu_field_count(m, f) : 1;
	if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
		for (size_t i = 0; i < mu_field_count(m, f); i++)
			sch_names_visit(n, how, mu_field_pointer(m, f, i), arena);
	} else if (f->type == PROTOBUF_C_TYPE_STRING && repeated) {
		strings(n, how, what_of(m, f), at, &count, arena);
		mu_field_set(m, f, at, count);
	} else if (f->type == PROTOBUF_C_TYPE_STRING) {
		*(char **)at = text_of(n, how, what_of(m, f), *(char **)at, arena);
	} else if (f->type == PROTOBUF_C_TYPE_BYTES && how == SCH_NAMES_RENAME) {
		if (repeated)
			mu_field_clear(m, f);
		else if (((ProtobufCBinaryData *)at)->len) /* Only that it is there matters. */
			*(ProtobufCBinaryData *)at = (ProtobufCBinaryData){1, mu_arena_alloc(arena, 1)};
	} else if (f->type == PROTOBUF_C_TYPE_UINT32 && what_of(m, f) == NUMBER) {
		for (size_t i = 0; i < count; i++)
			((uint32_t *)at)[i] = number_of(n, how, ((uint32_t *)at)[i]);
	}
}

/* All lanes but the cluster's hold a UID, on which no decision depends. */
static void drop_lane_user(Mu__WorkRow *row)
{
	if (row->lane != sch__work_of_cluster(row->kind).lane)
		row->lane = sch__work_of_user(row->kind, 0).lane;
}

void sch_names_visit(struct sch_names *n, enum sch_names_how how, ProtobufCMessage *m, struct mu_arena *arena)
{
	if (how == SCH_NAMES_RENAME && !n->given)
		give(n);
	if (m->descriptor == &mu__key_value__descriptor) {
		pair(n, how, (Mu__KeyValue *)m, arena);
		return;
	}
	if (m->descriptor == &mu__work_row__descriptor && how == SCH_NAMES_RENAME)
		drop_lane_user((Mu__WorkRow *)m);
	if (m->descriptor == &mu__hint__descriptor && decides((Mu__Hint *)m))
		return;
	for (unsigned i = 0; i < m->descriptor->n_fields; i++)
		field(n, how, m, &m->descriptor->fields[i], arena);
}
