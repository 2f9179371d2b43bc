/* log/tools/archive/fork_state.c: State and history of one cluster as those of another: see fork.h.
 *
 * The rows of State are taken as they were at the position and differ in what makes a cluster this one: its
 * id and key, its controllers, the nodes' addresses and keys, the jobs' keys, the answers given to clients.
 * Every moment in them moves by one span. The fork's log and archive begin behind that State. Scripts and
 * environments stay where they are. */
#include "log/tools/archive/fork.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/auth.h"
#include "log/auth/seed.h"
#include "log/raft/begin.h"
#include "log/os/clock.h"
#include "log/shared/setup.h"
#include "proto/config/conf.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/keep.h"
#include "proto/schema/fields.h"
#include "proto/schema/pb.h"
#include "proto/value/power.h"
#include "proto/value/states.h"
#include "query/store/begin.h"

enum { NOWHERE = 1, PAGE = 1 << 20, HIST_HEAD = 17, PATH_ROOM = 4096 };
#define MOMENT_FROM 1000000000000000 /* smaller numbers of microseconds are spans: this is in 2001 */

/* ---- moments ---- */
static void move_message(ProtobufCMessage *m, int64_t by)
{
	MU_FIELD_EACH(f, m) {
		size_t len = strlen(f->name);
		bool is_time = f->type == PROTOBUF_C_TYPE_INT64 && len > 5 && !strcmp(f->name + len - 5, "_usec");

		for (size_t i = 0; i < mu_field_count(m, f); i++) {
			if (f->type == PROTOBUF_C_TYPE_MESSAGE)
				move_message(mu_field_pointer(m, f, i), by);
			else if (is_time && *(int64_t *)mu_field_at(m, f, i) >= MOMENT_FROM)
				*(int64_t *)mu_field_at(m, f, i) += by;
		}
	}
}

/* ---- the configuration ---- */

/* Keys of one machine, and programs: nothing of the original's is written to or run. */
static const char *own_value(const struct fork_plan *f, const char *key, struct mu_arena *arena,
			     const char *value)
{
	int id = mu_conf_find_key(key);

	switch (id) {
	case MU_KEY_StateSaveLocation:
		return mu_arena_printf(arena, "%s/state", f->dir);
	case MU_KEY_MusterRunDir:
		return mu_arena_printf(arena, "%s/run", f->dir);
	case MU_KEY_MusterKeyDir:
		return mu_arena_printf(arena, "%s/keys", f->dir);
	case MU_KEY_SlurmctldLogFile:
		return mu_arena_printf(arena, "%s/log/controller.log", f->dir);
	case MU_KEY_ClusterName:
		return f->name;
	case MU_KEY_AuthAltTypes:
		return f->empty ? "auth/jwt" : value; /* for the web page */
	case MU_KEY_AuthAltParameters:
		return "(null)"; /* The site's tokens must not log in. */
	case MU_KEY_MusterSpank:
		return "No";
	case MU_KEY_SlurmUser:
		return geteuid() ? mu_arena_printf(arena, "%u", geteuid()) : "root";
	default:
		return id >= 0 && mu_conf_keys[id].traits & CONF_SITE ? "(null)" : value;
	}
}

static void drop_site_keys(Mu__KeyList *list)
{
	size_t kept = 0;

	for (size_t i = 0; i < list->n_key; i++) {
		int id = list->key[i]->key ? mu_conf_find_key(list->key[i]->key) : -1;

		if (id >= 0 && !(mu_conf_keys[id].traits & CONF_SITE))
			list->key[kept++] = list->key[i];
	}
	list->n_key = kept;
}

static void own_node(Mu__NodeConf *n)
{
	n->addr = (char *)"127.0.0.1";
	n->has_port = 1;
	n->port = NOWHERE; /* Nobody listens there: steps are not started. */
}

static int write_text(const char *dir, const char *name, const struct mu_buf *text, mode_t mode,
		      struct mu_err *err)
{
	char path[PATH_ROOM];
	FILE *f;

	(void)snprintf(path, sizeof path, "%s/%s", dir, name);
	f = fopen(path, "wxe");
	if (!f)
		return mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	bool bad = fchmod(fileno(f), mode) ||
		   fwrite(text->data ? text->data : (const uint8_t *)"", 1, text->len, f) != text->len;
	return fclose(f) || bad ? mu_fail(err, MU_EIO, "%s cannot be written", path) : 0;
}

/* The files of the fork, out of the configuration that held; RET is what they say. */
static int make_conf(struct fork_plan *f, const Mu__Config *was, Mu__Config **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf gres = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf cgroup = {0};
	Mu__ControllerConf self = MU__CONTROLLER_CONF__INIT, *only = &self;
	int code;

	mu_pb_pack(&mu_conf_fold(was, &f->arena)->base, &text);
	Mu__Config *c = (Mu__Config *)mu_pb_unpack(&mu__config__descriptor, text.data, text.len, &f->arena);
	if (!c)
		return mu_fail(err, MU_ECORRUPT, "the configuration cannot be read");
	mu_buf_reset(&text);
	self.name = (char *)FORK_CONTROLLER;
	self.addr = (char *)"127.0.0.1";
	self.port = f->port;
	self.peer_port = f->peer_port;
	c->controller = &only;
	c->n_controller = 1;
	for (size_t i = 0; i < c->n_node; i++)
		own_node(c->node[i]);
	for (size_t i = 0; i < c->n_key; i++)
		c->key[i]->value = (char *)own_value(f, c->key[i]->key, &f->arena, c->key[i]->value);
	if (c->extra)
		drop_site_keys(c->extra);
	mu_conf_print(c, &text, &gres, &cgroup);
	code = write_text(f->dir, "muster.conf", &text, 0644, err);
	if (!code)
		code = write_text(f->dir, "gres.conf", &gres, 0644, err);
	if (!code)
		code = write_text(f->dir, "cgroup.conf", &cgroup, 0644, err);
	if (!code)
		code =
		    ctl_load_conf(mu_arena_printf(&f->arena, "%s/muster.conf", f->dir), &f->arena, ret, err);
	/* A crafted value in the log could print as further keys, and the sandbox's daemons may run as root. */
	for (size_t i = 0; !code && i < (*ret)->n_key; i++) {
		const Mu__KeyValue *key = (*ret)->key[i];

		if (strcmp(key->value, own_value(f, key->key, &f->arena, key->value)) &&
		    strcmp(key->value, mu_conf_keys[mu_conf_find_key(key->key)].fallback))
			code = mu_fail(err, MU_ECORRUPT, "the recorded configuration is malformed: another of its values sets %s", key->key);
	}
	if (!code)
		*ret = mu_conf_fold(*ret, &f->arena);
	return code;
}

/* ---- rows ---- */
struct rows {
	struct fork_plan *f;
	Mu__Config *conf;
	struct sch_state *st;
	struct mu_arena row;
	FILE *nodes;
	struct mu_map alive; /* jobs whose real runs are of interest: "12" and, of arrays, "12_" */
	struct mu_err *err;
};

static const ProtobufCMessageDescriptor *type_of(uint8_t kind)
{
	switch (kind) {
	case SCH_ROW_CLUSTER:
		return &mu__cluster_row__descriptor;
	case SCH_ROW_CONFIG:
		return &mu__config_row__descriptor;
	case SCH_ROW_PARTITION:
		return &mu__partition_row__descriptor;
	case SCH_ROW_NODE:
		return &mu__node_row__descriptor;
	case SCH_ROW_JOB:
		return &mu__job_row__descriptor;
	case SCH_ROW_STEP:
		return &mu__step_row__descriptor;
	case SCH_ROW_ACCOUNT:
		return &mu__account_row__descriptor;
	case SCH_ROW_USER:
		return &mu__user_row__descriptor;
	case SCH_ROW_ASSOC:
		return &mu__assoc_row__descriptor;
	case SCH_ROW_QOS:
		return &mu__qos_row__descriptor;
	case SCH_ROW_CATALOG:
		return &mu__catalog_row__descriptor;
	case SCH_ROW_RESERVATION:
		return &mu__reservation_row__descriptor;
	case SCH_ROW_ARRAY:
		return &mu__array_row__descriptor;
	case SCH_ROW_WORK:
		return &mu__work_row__descriptor;
	case SCH_ROW_DEPENDENCY:
		return &mu__dependency_row__descriptor;
	case SCH_ROW_FAIR_SHARE:
		return &mu__fair_share_row__descriptor;
	case SCH_ROW_RUN_HISTORY:
		return &mu__run_history_row__descriptor;
	case SCH_ROW_ACCESS:
		return &mu__access_row__descriptor;
	default:
		return NULL; /* answers to clients and keys of nodes are not the fork's */
	}
}

static int put_row(struct rows *r, uint8_t kind, const ProtobufCMessage *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	mu_pb_pack(m, &bytes);
	return sch_load_row(r->st, kind, bytes.data, bytes.len, r->err);
}

static void own_bytes(uint8_t *bytes, size_t len)
{
	if (getrandom(bytes, len, 0) != (ssize_t)len) /* at most 256 bytes come whole */
		abort();
}

static void own_cluster(struct fork_plan *f, Mu__ClusterRow *c, struct mu_arena *arena)
{
	c->name = f->name;
	c->has_cluster_id = c->has_public_key = 1;
	c->cluster_id = (ProtobufCBinaryData){16, mu_arena_alloc(arena, 16)};
	own_bytes(c->cluster_id.data, 16);
	c->public_key = (ProtobufCBinaryData){sizeof f->public_key, f->public_key};
	c->n_voter = 0;
	c->n_deleted_node = 0;
	c->has_leader = 0;
	c->has_took_slurm_jobs = c->took_slurm_jobs = false; /* In a sandbox, it means that the queue is Slurm's. */
	c->has_completion_pos = c->has_completion_key = 0;
	c->completion_error = NULL;
}

/* What a node says of itself, for who plays it. */
static int play_node(struct rows *r, const Mu__NodeRow *n)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};
	Mu__NodeRow said = *n;
	uint8_t length[4];

	if (!n->boot_id.len || n->flags & NODE_FLAG_NO_RESPOND)
		return 0; /* It was silent, and stays so. */
	said.conf = NULL;
	said.n_job = 0;
	said.has_order = said.has_base_state = said.has_flags = said.has_reason_uid = said.has_reason_usec =
	    said.has_heard_usec = 0;
	said.has_last_busy_usec = said.has_alloc_cpus = said.has_alloc_mem_mib = said.has_load_centi =
	    said.has_free_mem_mib = 0;
	said.has_gathers_energy = said.has_watts = said.has_average_watts = 0;
	said.has_exclusive = said.has_registered_pos = said.has_resume_usec = 0;
	said.reason = said.reason_user = said.alloc_cpu_list = said.comment = said.extra = said.instance_id =
	    said.instance_type = NULL;
	said.gres = mu_arena_alloc(&r->row, (n->n_gres + 1) * sizeof *said.gres);
	for (size_t i = 0; i < n->n_gres; i++) {
		said.gres[i] = mu_arena_dup(&r->row, n->gres[i], sizeof *n->gres[i]);
		said.gres[i]->n_used_index = 0;
		said.gres[i]->has_used = 0;
	}
	mu_pb_pack(&said.base, &bytes);
	mu_put_be32(length, (uint32_t)bytes.len);
	r->f->nodes++;
	return fwrite(length, 1, sizeof length, r->nodes) == sizeof length &&
		       fwrite(bytes.data, 1, bytes.len, r->nodes) == bytes.len
		   ? 0
		   : mu_fail(r->err, MU_EIO, "cannot write the node registrations");
}

/* A fork runs no power programs, so all its nodes are up. Returns whether N was off. */
static bool power_on(Mu__NodeRow *n)
{
	bool off = n->flags & MU_NODE_OFF || n->power_marks & MU_POWER_JOB_REBOOT;

	if (n->flags & NODE_FLAG_REBOOT_ISSUED && !(n->power_marks & MU_POWER_STAYS_DOWN))
		n->base_state = NODE_IDLE;
	if (n->power_marks & MU_POWER_DRAINED)
		n->flags &= ~(uint32_t)NODE_FLAG_DRAIN;
	n->flags &= ~(uint32_t)(MU_NODE_OFF | MU_NODE_POWER_REQUESTS | (off ? NODE_FLAG_NO_RESPOND : 0));
	n->has_power_marks = false;
	n->power_marks = 0;
	n->set_addr = NULL;
	if (off && !n->boot_id.len) {
		n->has_boot_id = true;
		n->boot_id = (ProtobufCBinaryData){4, (uint8_t *)"fork"};
	}
	return off;
}

static int own_node_row(struct rows *r, Mu__NodeRow *n)
{
	Mu__NodeKeyRow key = MU__NODE_KEY_ROW__INIT;
	uint8_t public[32];
	bool was_off = power_on(n);
	int code = play_node(r, n);

	if (was_off) /* It registers first, which lets the jobs begin that wait for it. */
		n->flags |= NODE_FLAG_NO_RESPOND;
	if (n->conf)
		own_node(n->conf);
	n->addr = (char *)"127.0.0.1";
	n->port = NOWHERE;
	auth_seed_key(r->f->seed, sizeof r->f->seed, n->name, NULL, public);
	key.node = n->name;
	key.has_public_key = key.has_since_pos = 1;
	key.public_key = (ProtobufCBinaryData){sizeof public, public};
	key.since_pos = r->f->pos;
	key.author = (char *)"fork";
	return code ? code : put_row(r, SCH_ROW_NODE_KEY, &key.base);
}

static void own_job(struct rows *r, Mu__JobRow *j)
{
	char name[32];

	if (j->has_job_key && j->job_key.len)
		own_bytes(j->job_key.data, j->job_key.len);
	if (mu_job_state_ended(j->state))
		return;
	r->f->jobs++;
	(void)snprintf(name, sizeof name, j->array_job ? "%u_" : "%u", j->array_job ? j->array_job : j->id);
	mu_map_put_str(&r->alive, name, r);
}

static int take_row(void *arg, const struct sch_key *key, const uint8_t *row, size_t len)
{
	struct rows *r = arg;
	const ProtobufCMessageDescriptor *type = type_of(key->kind);
	int code = 0;

	if (!type)
		return 0;
	mu_arena_reset(&r->row);
	ProtobufCMessage *m = mu_pb_unpack(type, row, len, &r->row);
	if (!m)
		return mu_fail(r->err, MU_ECORRUPT, "cannot read a row of the cluster state");
	move_message(m, r->f->shift_usec);
	if (key->kind == SCH_ROW_CLUSTER)
		own_cluster(r->f, (Mu__ClusterRow *)m, &r->row);
	else if (key->kind == SCH_ROW_CONFIG)
		((Mu__ConfigRow *)m)->config = r->conf;
	else if (key->kind == SCH_ROW_JOB)
		own_job(r, (Mu__JobRow *)m);
	else if (key->kind == SCH_ROW_NODE)
		code = own_node_row(r, (Mu__NodeRow *)m);
	return code ? code : put_row(r, key->kind, m);
}

/* ---- what was before, and what came after ---- */
/* How long a run of a job that was alive then really took. */
static void tell_run(struct rows *r, const Mu__JobRow *j, FILE *runs)
{
	char name[32];

	(void)snprintf(name, sizeof name, j->array_job ? "%u_" : "%u", j->array_job ? j->array_job : j->id);
	if (!j->start_usec || j->end_usec < j->start_usec || !mu_map_get_str(&r->alive, name))
		return;
	if (j->array_job)
		fprintf(runs, "%u_%u.%u ", j->array_job, j->array_task, j->attempt);
	else
		fprintf(runs, "%u.%u ", j->id, j->attempt);
	fprintf(runs, "%lld %d %d\n", (long long)(j->end_usec - j->start_usec - j->suspended_usec),
		j->exit_code, j->exit_signal);
	r->f->runs++;
}

/* A record of an ended job: of before into the fork's history, of after for the nodes to play. */
static int take_record(struct rows *r, struct view *to, FILE *runs, struct mu_view key, struct mu_view value)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf moved = {0};

	mu_arena_reset(&r->row);
	if (value.len <= HIST_HEAD)
		return mu_fail(r->err, MU_ECORRUPT, "cannot read a job record");
	Mu__HistRow *h = (Mu__HistRow *)mu_pb_unpack(&mu__hist_row__descriptor, value.data + HIST_HEAD,
						     value.len - HIST_HEAD, &r->row);
	if (!h)
		return mu_fail(r->err, MU_ECORRUPT, "cannot read a job record");
	if (mu_get_be64(value.data) > r->f->pos) {
		if (h->job)
			tell_run(r, h->job, runs);
		return 0;
	}
	move_message(&h->base, r->f->shift_usec);
	mu_buf_add(&moved, value.data, HIST_HEAD);
	mu_pb_pack(&h->base, &moved);
	return view_backfill_hist(to, key, (struct mu_view){moved.data, moved.len}, r->err);
}

static int take_history(struct rows *r, struct view *to, FILE *runs)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf cursor = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf page = {0};
	bool more = !r->f->empty;
	int code = 0;

	while (!code && more) {
		mu_buf_reset(&page);
		code = view_hist_read(r->f->from, &cursor, PAGE, &page, &more, r->err);
		for (size_t at = 0; !code && at < page.len;) {
			const uint8_t *p = page.data + at;
			uint32_t len = mu_get_be32(p + 8);

			code =
			    take_record(r, to, runs, (struct mu_view){p, 8}, (struct mu_view){p + 12, len});
			at += 12 + len;
		}
	}
	return code;
}

/* ---- the fork's own beginning ---- */
static int begin(struct fork_plan *f, const struct sch_state *st, struct view *to, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf header = {0};
	struct log_pointer p = {.pos = f->pos, .time_usec = sch_now_usec(st)};
	Mu__Cut cut = MU__CUT__INIT;
	struct mu_hash statement, digest;
	uint8_t signature[AUTH_SIGN_BYTES];
	int64_t usec;
	bool known;
	char address[64];
	int code = f->empty ? 0 : view_mark(f->from, f->pos, &p.chain, &digest, &known, &usec, err);

	sch_digest(st, &p.digest);
	cut.has_pos = cut.has_time_usec = cut.has_chain = cut.has_digest = cut.has_conf_pos =
	    cut.has_signature = 1;
	cut.pos = cut.conf_pos = f->pos;
	cut.time_usec = p.time_usec;
	cut.chain = (ProtobufCBinaryData){MU_HASH_BYTES, p.chain.b};
	cut.digest = (ProtobufCBinaryData){MU_HASH_BYTES, p.digest.b};
	cut.author = (char *)"muster fork";
	cut.rule = (char *)"the cluster is a fork";
	mu_cut_hash(&cut, &statement);
	auth_chain_sign(f->secret, cut.pos, &statement, signature);
	cut.signature = (ProtobufCBinaryData){sizeof signature, signature};
	if (!code)
		code = log_entry_pack(p.time_usec, 1, NULL, 0, &header);
	if (!code)
		code = view_begin_at(to, st, &cut, (struct mu_view){header.data, LOG_ENTRY_HEADER}, err);
	(void)snprintf(address, sizeof address, "127.0.0.1:%u", f->peer_port);
	if (!code)
		code = log_replica_begin(mu_arena_printf(&f->arena, "%s/state/raft", f->dir), FORK_CONTROLLER,
					 address, &p, err);
	return code;
}

static FILE *file_in(struct fork_plan *f, const char *name, struct mu_err *err)
{
	const char *path = mu_arena_printf(&f->arena, "%s/%s", f->dir, name);
	FILE *out = fopen(path, "wxe");

	if (!out)
		(void)mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(errno));
	return out;
}

static int make_rows(struct fork_plan *f, const struct sch_state *was, struct rows *r)
{
	int code = make_conf(f, sch_config(was), &r->conf, r->err);

	r->nodes = code ? NULL : file_in(f, "nodes", r->err);
	if (!r->nodes)
		return code ? code : MU_EIO;
	code = sch_rows(was, 0, take_row, r);
	if (fclose(r->nodes) && !code)
		code = mu_fail(r->err, MU_EIO, "%s/nodes cannot be written", f->dir);
	return code ? code : sch_load_done(r->st, r->err);
}

static int make_view(struct fork_plan *f, struct rows *r)
{
	struct view *to = NULL;
	FILE *runs = file_in(f, "runs", r->err);
	int code = runs ? view_open(mu_arena_printf(&f->arena, "%s/state/view", f->dir), false, &to, r->err)
			: MU_EIO;

	if (!code)
		code = begin(f, r->st, to, r->err);
	if (!code)
		code = take_history(r, to, runs);
	if (!code)
		code = view_sync(to, r->err);
	view_close(to);
	if (runs && fclose(runs) && !code)
		code = mu_fail(r->err, MU_EIO, "%s/runs cannot be written", f->dir);
	return code;
}

int fork_make(struct fork_plan *f, struct mu_err *err)
{
	struct rows r = {.f = f, .err = err};
	struct sch_state *was = NULL;
	int code = f->empty ? 0 : view_state_at(f->from, f->pos, &was, err);
	const struct sch_state *st = f->empty ? f->empty : was;

	if (!code && !sch_founded(st))
		code = mu_fail(err, MU_ENOENT, "the cluster was not yet bootstrapped at position %llu",
			       (unsigned long long)f->pos);
	if (!code) {
		(void)snprintf(f->name, sizeof f->name, f->empty ? "%s" : "%.34s-fork", sch_cluster(st)->name);
		f->shift_usec = f->empty ? 0 : clock_wall_usec() - sch_now_usec(st);
		r.st = sch_state_new();
		code = make_rows(f, st, &r);
	}
	if (!code)
		code = make_view(f, &r);
	sch_state_free(was);
	sch_state_free(r.st);
	mu_map_clear(&r.alive);
	mu_arena_free(&r.row);
	return code;
}
