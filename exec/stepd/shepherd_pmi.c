/* exec/stepd/shepherd_pmi.c: the process manager's side of PMI-1 and PMI-2: how the tasks of an MPI program find
 * each other. Each task has a socket of its own: PMI_FD, or one that libpmi.so connects.
 * What tasks put is told to srun when all tasks here
 * wait at a fence; srun gathers all nodes' words and hands them back, and the fence opens. Owns: keys and
 * values, the two wire formats. Leaves to srun: who is still missing.
 *
 * PMI-1: one line, "cmd=put kvsname=X key=K value=V\n". PMI-2: after a first such line, six characters with
 * the length, then "cmd=kvs-put;key=K;value=V;" where ";;" stands for a semicolon. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/common/pmi_socket.h"
#include "exec/stepd/shepherd_budget.h"
#include "exec/stepd/shepherd_common.h"
#include "exec/stepd/shepherd_libpmi.h"
#include "exec/stepd/shepherd_pmi.h"
#include "exec/stepd/shepherd_step.h"
#include "log/net/stream.h"
#include "proto/base/map.h"
#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/states.h"

enum {
	LINE_MAX_BYTES = 64 * 1024,
	FIELDS_MAX = 32,
	ENTRY_OVERHEAD_BYTES = 96, /* the node of a map, and two heap blocks */
	LENGTH_CHARS = 6,
	RING_KEY = 32
};

struct shep_pmi {
	int fd, task_fd; /* ours; the task's, until it was started; -1: closed */
	bool v2, waits;
	bool in_ring;		  /* it waits for a ring exchange, not a plain fence */
	bool in_spawn, more_spawns; /* PMI-1: inside a block of a spawn request; other blocks follow */
	long spawns;		  /* blocks of that request */
	struct mu_buf in, out;
	char wanted[128]; /* key of a node attribute that this task waits for; "": none */
	char thread[32];
};

/* Of the step: keys to values (heap strings), and what was put here since the last fence. */
struct shep_pmi_step {
	struct mu_map value, node_value;
	struct mu_buf fresh, from_srun[PMI_CHANNELS];
	size_t waiting;
	uint32_t size;
	char job_id[32], mapping[1024];
	int listener;	       /* for libpmi.so; -1 if the tasks have PMI_FD */
	char *socket_variable; /* names the listener */
	bool had_connection;   /* on the listener */
};

struct field {
	char *name, *value;
};
struct words {
	struct field field[FIELDS_MAX];
	size_t count;
};

static const char *get(const struct words *w, const char *name)
{
	for (size_t i = 0; i < w->count; i++)
		if (strcmp(w->field[i].name, name) == 0)
			return w->field[i].value;
	return "";
}

static size_t entry_bytes(const char *key, const char *value)
{
	return value ? ENTRY_OVERHEAD_BYTES + strlen(key) + strlen(value) : 0;
}

/* False if that has exceeded the memory budget. */
static bool store(struct shep_step *s, struct mu_map *map, const char *key, const char *value)
{
	char *copy = strdup(value);
	if (!copy)
		abort();
	char *old = mu_map_put_str(map, key, copy);
	size_t old_bytes = entry_bytes(key, old);
	free(old);
	return shep_budget_store(s, entry_bytes(key, value), old_bytes);
}

/* ---- reading ---- */

/* LINE is cut into its fields. */
static void read_v1(char *line, struct words *w)
{
	for (char *save = NULL, *word = strtok_r(line, " ", &save); word && w->count < FIELDS_MAX;
	     word = strtok_r(NULL, " ", &save)) {
		char *equals = strchr(word, '=');
		if (!equals)
			continue;
		*equals = 0;
		w->field[w->count++] = (struct field){word, equals + 1};
	}
}

static void read_v2(char *text, struct words *w)
{
	for (char *p = text; *p && w->count < FIELDS_MAX;) {
		char *equals = strchr(p, '='), *to, *from;
		if (!equals)
			return;
		*equals = 0;
		w->field[w->count++] = (struct field){p, equals + 1};
		for (to = from = equals + 1; *from && (*from != ';' || from[1] == ';'); from++) {
			from += *from == ';';
			*to++ = *from;
		}
		bool more = *from != 0;
		*to = 0;
		if (!more)
			return;
		p = from + 1;
	}
}

/* ---- answering ---- */

static void send_out(struct shep_pmi *p)
{
	while (p->fd >= 0 && p->out.len) {
		ssize_t n = send(p->fd, p->out.data, p->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return;
		shep_buffer_drop(&p->out, (size_t)n);
	}
}

static void say_v1(struct shep_pmi *p, const char *line)
{
	mu_buf_str(&p->out, line);
	mu_buf_str(&p->out, "\n");
	send_out(p);
}

static void add_v2(struct mu_buf *b, const char *name, const char *value)
{
	mu_buf_printf(b, "%s=", name);
	for (const char *semicolon; (semicolon = strchr(value, ';')); value = semicolon + 1) {
		mu_buf_add(b, value, (size_t)(semicolon - value));
		mu_buf_str(b, ";;");
	}
	mu_buf_str(b, value);
	mu_buf_str(b, ";");
}

/* "cmd=WHAT-response;...": NAME may be NULL. */
static void say_v2(struct shep_pmi *p, const char *what, int rc, const char *more, const char *name,
		   const char *value)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf b = {0};
	mu_buf_printf(&b, "cmd=%s-response;", what);
	if (p->thread[0])
		add_v2(&b, "thrid", p->thread);
	mu_buf_printf(&b, "rc=%d;%s", rc, more);
	if (name)
		add_v2(&b, name, value);
	mu_buf_printf(&p->out, "%6zu", b.len);
	mu_buf_add(&p->out, b.data, b.len);
	send_out(p);
}

/* ---- fences ---- */

/* All tasks here wait: what they have put goes to srun. */
static void pass_on(struct shep_step *s)
{
	struct shep_pmi_step *g = s->pmi;
	if (g->waiting < s->task_count || s->srun.fd < 0)
		return;
	stream_put(&s->srun.out, STREAM_PMI, 0, g->fresh.data ? (void *)g->fresh.data : (void *)"",
		   g->fresh.len);
	mu_buf_free(&g->fresh);
	g->waiting = 0;
}

static void fail_step(struct shep_step *s, const char *text)
{
	if (!step_is_active(&s->record))
		return;
	shep_say(s, "%s", text);
	shep_end(s, END_NONE, 0, true);
}

static bool has_left(const struct shep_step *s, const struct shep_task *t)
{
	bool may_connect = s->pmi->listener >= 0 && !t->ended;
	return t->pmi->fd < 0 && !may_connect;
}

/* A task that has left will never enter the fence that others wait in. */
static void check_fence(struct shep_step *s)
{
	char text[96];
	if (s->killed) /* The waiting tasks are about to end, too. */
		return;
	for (size_t i = 0; s->pmi->waiting && i < s->task_count; i++)
		if (has_left(s, &s->task[i]) && !s->task[i].pmi->waits) {
			snprintf(text, sizeof text, "tasks wait in a PMI fence, but task %u has already ended",
				 s->task[i].number);
			fail_step(s, text);
			return;
		}
}

static void wait_at_fence(struct shep_step *s, struct shep_pmi *p)
{
	if (p->waits)
		return;
	p->waits = true;
	if (s->pmi->waiting++ == 0)
		check_fence(s);
	pass_on(s);
}

/* A ring exchange is a fence in which each task puts one value for each neighbour. The keys start with a
 * newline, which those of tasks cannot contain. */
static void ring_key(uint32_t task, const char *side, char ret[RING_KEY])
{
	snprintf(ret, RING_KEY, "\n%s%u", side, task);
}

static void finish_ring(struct shep_step *s, const struct shep_task *t)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf fields = {0};
	char key[RING_KEY];
	uint32_t size = s->pmi->size;
	ring_key((t->number + size - 1) % size, "right", key);
	const char *left = mu_map_get_str(&s->pmi->value, key);
	ring_key((t->number + 1) % size, "left", key);
	const char *right = mu_map_get_str(&s->pmi->value, key);
	t->pmi->in_ring = false;
	if (!left || !right) {
		say_v2(t->pmi, "ring", 1, "errmsg=a neighbour did not take part in the ring;", NULL, NULL);
		return;
	}
	mu_buf_printf(&fields, "ring-count=%u;", t->number);
	add_v2(&fields, "ring-left", left);
	say_v2(t->pmi, "ring", 0, (char *)fields.data, "ring-right", right);
}

/* ALL holds keys and values, each ended by a NUL byte. */
static void finish_fence(struct shep_step *s, const struct mu_buf *all)
{
	const char *p = (const char *)all->data, *end = p ? p + all->len : NULL;
	while (p && p < end) {
		const char *key = p, *value = memchr(p, 0, (size_t)(end - p));
		value = value ? value + 1 : end;
		const char *stop = value < end ? memchr(value, 0, (size_t)(end - value)) : NULL;
		if (!stop)
			break;
		if (!store(s, &s->pmi->value, key, value))
			return;
		p = stop + 1;
	}
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_pmi *t = s->task[i].pmi;
		if (!t->waits)
			continue;
		t->waits = false;
		if (t->in_ring)
			finish_ring(s, &s->task[i]);
		else if (t->v2)
			say_v2(t, "kvs-fence", 0, "", NULL, NULL);
		else
			say_v1(t, "cmd=barrier_out");
	}
}

/* ---- name service; srun keeps the names ---- */

static const struct {
	Mu__PmiMessage__Kind kind;
	const char *v1, *v1_reply, *v2, *failure;
} name_command[] = {
    {MU__PMI_MESSAGE__KIND__PUBLISH, "publish_name", "publish_result", "name-publish", "cannot_publish"},
    {MU__PMI_MESSAGE__KIND__LOOKUP, "lookup_name", "lookup_result", "name-lookup", "name_not_found"},
    {MU__PMI_MESSAGE__KIND__UNPUBLISH, "unpublish_name", "unpublish_result", "name-unpublish", "name_not_found"}};
enum { NAME_COMMANDS = sizeof name_command / sizeof *name_command };

static void send_message(struct shep_step *s, const Mu__PmiMessage *m)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf packed = {0};
	mu_pb_pack(&m->base, &packed);
	stream_put(&s->srun.out, STREAM_PMI, PMI_CHANNEL_MESSAGE, packed.data, packed.len);
}

/* PORT is NULL if the command failed, and empty unless it was a lookup. */
static void answer_name(struct shep_pmi *p, size_t command, const char *port)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	bool lookup = name_command[command].kind == MU__PMI_MESSAGE__KIND__LOOKUP;
	if (!p->v2) {
		mu_buf_printf(&text, "cmd=%s ", name_command[command].v1_reply);
		if (port && lookup)
			mu_buf_printf(&text, "port=%s ", port);
		mu_buf_printf(&text, port ? "info=ok rc=0 msg=%s" : "info=failed rc=1 msg=%s",
			      port ? "success" : name_command[command].failure);
		say_v1(p, (char *)text.data);
	} else if (!port) {
		say_v2(p, name_command[command].v2, 1, lookup ? "found=FALSE;" : "", "errmsg",
		       name_command[command].failure);
	} else if (lookup) { /* Clients differ in which of the two fields they read. */
		mu_buf_str(&text, "found=TRUE;");
		add_v2(&text, "port", port);
		say_v2(p, name_command[command].v2, 0, (char *)text.data, "value", port);
	} else {
		say_v2(p, name_command[command].v2, 0, "", NULL, NULL);
	}
}

/* False if W is not a command of the name service. */
static bool ask_name(struct shep_step *s, struct shep_task *t, const struct words *w)
{
	const char *name = get(w, t->pmi->v2 ? "name" : "service"), *port = get(w, "port");
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	size_t i = 0;
	while (i < NAME_COMMANDS && strcmp(get(w, "cmd"), t->pmi->v2 ? name_command[i].v2 : name_command[i].v1) != 0)
		i++;
	if (i == NAME_COMMANDS)
		return false;
	m.kind = name_command[i].kind;
	m.has_id = m.has_key = m.has_data = 1;
	m.id = (uint32_t)(t - s->task);
	m.key = (ProtobufCBinaryData){strlen(name), (uint8_t *)name};
	m.data = (ProtobufCBinaryData){strlen(port), (uint8_t *)port};
	if (s->srun.fd >= 0 && name[0])
		send_message(s, &m);
	else
		answer_name(t->pmi, i, NULL);
	return true;
}

static void take_name_reply(struct shep_step *s, const struct mu_buf *packed)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const Mu__PmiMessage *m =
	    (Mu__PmiMessage *)mu_pb_unpack(&mu__pmi_message__descriptor, packed->data, packed->len, &arena);
	if (!m || m->id >= s->task_count)
		return;
	const char *port =
	    mu_arena_printf(&arena, "%.*s", (int)m->data.len, m->data.len ? (char *)m->data.data : "");
	for (size_t i = 0; i < NAME_COMMANDS; i++)
		if (name_command[i].kind == m->kind)
			answer_name(s->task[m->id].pmi, i, m->failed ? NULL : port);
}

void shep_pmi_frame(struct shep_step *s, const struct stream_frame *f)
{
	int code = s->pmi && !s->budget.is_exceeded ? pmi_stream_join(s->pmi->from_srun, f) : 0;
	if (code == 0)
		return;
	if (code != 1) {
		fail_step(s, "srun sent a PMI message that is malformed or too large");
		return;
	}
	struct mu_buf *whole = &s->pmi->from_srun[f->channel];
	if (f->channel == PMI_CHANNEL_FENCE)
		finish_fence(s, whole);
	else
		take_name_reply(s, whole);
	mu_buf_free(whole);
}

/* ---- commands ---- */

/* False if there is no room for it. */
static bool put(struct shep_step *s, const char *key, const char *value)
{
	struct shep_pmi_step *g = s->pmi;
	size_t fresh_bytes = strlen(key) + strlen(value) + 2;
	if (g->fresh.len + fresh_bytes > PMI_DATA_MAX || !shep_budget_allows(s, entry_bytes(key, value) + fresh_bytes))
		return false;
	store(s, &g->value, key, value);
	shep_budget_charge(s, fresh_bytes);
	mu_buf_add(&g->fresh, key, strlen(key) + 1);
	mu_buf_add(&g->fresh, value, strlen(value) + 1);
	return true;
}

static void enter_ring(struct shep_step *s, struct shep_task *t, const struct words *w)
{
	char key[RING_KEY];
	ring_key(t->number, "left", key);
	put(s, key, get(w, "ring-left"));
	ring_key(t->number, "right", key);
	put(s, key, get(w, "ring-right"));
	t->pmi->in_ring = true;
	wait_at_fence(s, t->pmi);
}

static void say_no_spawn(struct shep_step *s, const struct shep_task *t)
{
	shep_say(s, "task %u asked to spawn processes, which srun does not support; start the job with mpiexec",
		 t->number);
}

/* A PMI-1 spawn request has one block of lines for each program, from "mcmd=spawn" to "endcmd". It gets one
 * reply, after the last block. False if LINE is not part of such a request. */
static bool refuse_spawn_v1(struct shep_step *s, struct shep_task *t, const char *line)
{
	static const char total[] = "totspawns=", so_far[] = "spawnssofar=";
	struct shep_pmi *p = t->pmi;
	if (!p->in_spawn) {
		p->in_spawn = strcmp(line, "mcmd=spawn") == 0;
		p->more_spawns = false;
		return p->in_spawn;
	}
	if (strncmp(line, total, sizeof total - 1) == 0)
		p->spawns = strtol(line + sizeof total - 1, NULL, 10);
	if (strncmp(line, so_far, sizeof so_far - 1) == 0)
		p->more_spawns = strtol(line + sizeof so_far - 1, NULL, 10) < p->spawns;
	p->in_spawn = strcmp(line, "endcmd") != 0;
	if (!p->in_spawn && !p->more_spawns) {
		say_no_spawn(s, t);
		say_v1(p, "cmd=spawn_result rc=-1 msg=not_supported");
	}
	return true;
}

static const char *look_up(struct shep_step *s, const char *key)
{
	if (strcmp(key, "PMI_process_mapping") == 0)
		return s->pmi->mapping[0] ? s->pmi->mapping : NULL;
	return mu_map_get_str(&s->pmi->value, key);
}

static void abort_step(struct shep_step *s, const struct shep_task *t, const char *code)
{
	char text[96];
	snprintf(text, sizeof text, "task %u aborted the step through PMI, exit code %.16s", t->number, code);
	shep_say(s, "%s", text);
	shep_abort(s, (int32_t)strtol(code, NULL, 10));
}

static void obey_v1(struct shep_step *s, struct shep_task *t, const struct words *w)
{
	struct shep_pmi *p = t->pmi;
	char line[256];
	const char *cmd = get(w, "cmd"), *found;
	if (strcmp(cmd, "init") == 0) {
		p->v2 = strcmp(get(w, "pmi_version"), "2") == 0;
		say_v1(p, p->v2 ? "cmd=response_to_init pmi_version=2 pmi_subversion=0 rc=0"
				: "cmd=response_to_init pmi_version=1 pmi_subversion=1 rc=0");
	} else if (strcmp(cmd, "get_maxes") == 0) {
		say_v1(p, "cmd=maxes kvsname_max=256 keylen_max=256 vallen_max=1024");
	} else if (strcmp(cmd, "get_appnum") == 0) {
		say_v1(p, "cmd=appnum appnum=0");
	} else if (strcmp(cmd, "get_my_kvsname") == 0) {
		snprintf(line, sizeof line, "cmd=my_kvsname kvsname=%s", s->pmi->job_id);
		say_v1(p, line);
	} else if (strcmp(cmd, "get_universe_size") == 0) {
		snprintf(line, sizeof line, "cmd=universe_size size=%u", s->pmi->size);
		say_v1(p, line);
	} else if (strcmp(cmd, "put") == 0) {
		say_v1(p, put(s, get(w, "key"), get(w, "value")) ? "cmd=put_result rc=0 msg=success"
								 : "cmd=put_result rc=-1 msg=too_much_data");
	} else if (strcmp(cmd, "get") == 0) {
		found = look_up(s, get(w, "key"));
		mu_buf_str(&p->out, found ? "cmd=get_result rc=0 msg=success value="
					  : "cmd=get_result rc=-1 msg=key_not_found value=unknown");
		say_v1(p, found ? found : "");
	} else if (strcmp(cmd, "barrier_in") == 0) {
		wait_at_fence(s, p);
	} else if (strcmp(cmd, "finalize") == 0) {
		say_v1(p, "cmd=finalize_ack");
	} else if (strcmp(cmd, "abort") == 0) {
		abort_step(s, t, get(w, "exitcode"));
	} else if (!ask_name(s, t, w)) {
		snprintf(line, sizeof line, "cmd=%.64s_result rc=-1 msg=not_supported", cmd);
		say_v1(p, line);
	}
}

static void job_attribute(struct shep_step *s, struct shep_pmi *p, const char *cmd, const char *key)
{
	char number[16];
	const char *found = look_up(s, key);
	snprintf(number, sizeof number, "%u", s->pmi->size);
	if (strcmp(key, "universeSize") == 0)
		found = number;
	say_v2(p, cmd, 0, found ? "found=TRUE;" : "found=FALSE;", found ? "value" : NULL, found);
}

/* False if there is no room for it. */
static bool put_node_value(struct shep_step *s, const char *key, const char *value)
{
	if (!shep_budget_allows(s, entry_bytes(key, value)))
		return false;
	store(s, &s->pmi->node_value, key, value);
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_pmi *t = s->task[i].pmi;
		if (t->wanted[0] && strcmp(t->wanted, key) == 0) {
			t->wanted[0] = 0;
			say_v2(t, "info-getnodeattr", 0, "found=TRUE;", "value", value);
		}
	}
	return true;
}

static void get_node_value(struct shep_step *s, struct shep_pmi *p, const struct words *w)
{
	const char *key = get(w, "key"), *found = mu_map_get_str(&s->pmi->node_value, key);
	if (!found && strcmp(get(w, "wait"), "TRUE") == 0)
		snprintf(p->wanted, sizeof p->wanted, "%s", key);
	else
		say_v2(p, "info-getnodeattr", 0, found ? "found=TRUE;" : "found=FALSE;",
		       found ? "value" : NULL, found);
}

static void obey_v2(struct shep_step *s, struct shep_task *t, const struct words *w)
{
	struct shep_pmi *p = t->pmi;
	char more[256];
	const char *cmd = get(w, "cmd"), *found;
	snprintf(p->thread, sizeof p->thread, "%s", get(w, "thrid"));
	if (strcmp(cmd, "fullinit") == 0) {
		snprintf(more, sizeof more,
			 "pmi-version=2;pmi-subversion=0;rank=%u;size=%u;appnum=0;debugged=FALSE;"
			 "pmiverbose=FALSE;",
			 t->number, s->pmi->size);
		say_v2(p, cmd, 0, more, NULL, NULL);
	} else if (strcmp(cmd, "job-getid") == 0) {
		say_v2(p, cmd, 0, "", "jobid", s->pmi->job_id);
	} else if (strcmp(cmd, "info-getjobattr") == 0) {
		job_attribute(s, p, cmd, get(w, "key"));
	} else if (strcmp(cmd, "info-putnodeattr") == 0) {
		bool stored = put_node_value(s, get(w, "key"), get(w, "value"));
		say_v2(p, cmd, !stored, stored ? "" : "errmsg=too much data;", NULL, NULL);
	} else if (strcmp(cmd, "info-getnodeattr") == 0) {
		get_node_value(s, p, w);
	} else if (strcmp(cmd, "kvs-put") == 0) {
		bool stored = put(s, get(w, "key"), get(w, "value"));
		say_v2(p, cmd, !stored, stored ? "" : "errmsg=too much data;", NULL, NULL);
	} else if (strcmp(cmd, "ring") == 0) {
		enter_ring(s, t, w);
	} else if (strcmp(cmd, "kvs-get") == 0) {
		found = look_up(s, get(w, "key"));
		say_v2(p, cmd, 0, found ? "found=TRUE;" : "found=FALSE;", found ? "value" : NULL, found);
	} else if (strcmp(cmd, "kvs-fence") == 0) {
		wait_at_fence(s, p);
	} else if (strcmp(cmd, "finalize") == 0) {
		say_v2(p, cmd, 0, "", NULL, NULL);
		p->v2 = false; /* The task's next program greets anew. */
	} else if (strcmp(cmd, "abort") == 0) {
		abort_step(s, t, get(w, "exitcode"));
	} else if (!ask_name(s, t, w)) {
		if (strcmp(cmd, "spawn") == 0)
			say_no_spawn(s, t);
		say_v2(p, cmd, 1, "errmsg=not supported;", NULL, NULL);
	}
}

/* ---- a task's socket ---- */

static void shut(struct shep_pmi *p)
{
	if (p->fd >= 0)
		close(p->fd);
	p->fd = -1;
}

/* Length of the first whole message and of what stands before it; 0: more bytes are needed; -1: malformed. */
static long whole(const struct shep_pmi *p, size_t *ret_head)
{
	*ret_head = 0;
	if (!p->v2) {
		const uint8_t *end = p->in.len ? memchr(p->in.data, '\n', p->in.len) : NULL;
		return end ? end - p->in.data + 1 : p->in.len > LINE_MAX_BYTES ? -1 : 0;
	}
	char length[LENGTH_CHARS + 1] = "";
	if (p->in.len < LENGTH_CHARS)
		return 0;
	memcpy(length, p->in.data, LENGTH_CHARS);
	long n = strtol(length, NULL, 10);
	*ret_head = LENGTH_CHARS;
	if (n <= 0 || n > LINE_MAX_BYTES)
		return -1;
	return p->in.len >= LENGTH_CHARS + (size_t)n ? n : 0;
}

void shep_pmi_serve(struct shep_step *s, struct shep_task *t)
{
	struct shep_pmi *p = t->pmi;
	uint8_t chunk[4096];
	size_t head;
	long len;
	send_out(p);
	ssize_t n = recv(p->fd, chunk, sizeof chunk, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n <= 0) {
		shut(p);
		check_fence(s);
		return;
	}
	mu_buf_add(&p->in, chunk, (size_t)n);
	while (p->fd >= 0 && !s->budget.is_exceeded && (len = whole(p, &head)) != 0) {
		struct words w = {.count = 0};
		bool v2 = p->v2;
		if (len < 0) {
			shut(p);
			check_fence(s);
			return;
		}
		char *text = strndup((char *)p->in.data + head, (size_t)len);
		if (!text)
			abort();
		if (!v2)
			text[strcspn(text, "\n")] = 0;
		size_t unsent = p->out.len;
		shep_buffer_drop(&p->in, head + (size_t)len);
		if (v2) {
			read_v2(text, &w);
			obey_v2(s, t, &w);
		} else if (!refuse_spawn_v1(s, t, text)) {
			read_v1(text, &w);
			obey_v1(s, t, &w);
		}
		free(text);
		if (p->out.len > unsent) /* A short request can have a long reply. */
			shep_budget_charge(s, p->out.len - unsent);
	}
}

/* Tells srun which tasks are here, and that this node can receive large fences. */
static void send_hello(struct shep_step *s)
{
	Mu__PmiMessage m = MU__PMI_MESSAGE__INIT;
	if (s->srun.fd < 0)
		return;
	m.kind = MU__PMI_MESSAGE__KIND__HELLO;
	m.rank = s->order->task;
	m.n_rank = s->order->n_task;
	send_message(s, &m);
}

int shep_pmi_listener(const struct shep_step *s)
{
	return s->pmi ? s->pmi->listener : -1;
}

void shep_pmi_accept(struct shep_step *s)
{
	int fd;
	struct shep_task *t = shep_libpmi_accept(s, s->pmi->listener, &fd);
	if (!t)
		return;
	struct shep_pmi *p = t->pmi;
	if (p->fd >= 0 || p->waits) {
		close(fd);
		return;
	}
	mu_buf_free(&p->in);
	mu_buf_free(&p->out);
	*p = (struct shep_pmi){.fd = fd, .task_fd = -1};
	if (!s->order->pmix && !s->pmi->had_connection)
		send_hello(s);
	s->pmi->had_connection = true;
}

bool shep_pmi_is_used(const struct shep_step *s)
{
	for (size_t i = 0; s->pmi && i < s->task_count; i++)
		if (s->task[i].pmi->fd >= 0 || s->task[i].pmi->waits)
			return true;
	return false;
}

void shep_pmi_task_ended(struct shep_step *s)
{
	if (s->pmi)
		check_fence(s);
}

int shep_pmi_fd(const struct shep_task *t)
{
	return t->pmi ? t->pmi->fd : -1;
}

bool shep_pmi_has_output(const struct shep_task *t)
{
	return t->pmi && t->pmi->out.len > 0;
}

static void store_local_ranks(struct shep_step *s)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf ranks = {0};
	for (size_t i = 0; i < s->task_count; i++)
		mu_buf_printf(&ranks, "%s%u", i ? "," : "", s->task[i].number);
	store(s, &s->pmi->node_value, "localRanks", ranks.len ? (char *)ranks.data : "");
	store(s, &s->pmi->node_value, "localRanksCount", mu_arena_printf(&s->arena, "%zu", s->task_count));
}

static int open_sockets(struct shep_step *s, struct mu_err *err)
{
	bool failed = false;
	if (!s->order->pmi) {
		s->pmi->listener = shep_libpmi_listen(s, &s->pmi->socket_variable);
		failed = s->pmi->listener < 0;
	}
	for (size_t i = 0; s->order->pmi && !failed && i < s->task_count; i++) {
		int pair[2] = {-1, -1};
		failed = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0;
		s->task[i].pmi->fd = pair[0];
		s->task[i].pmi->task_fd = pair[1];
	}
	return failed ? mu_fail(err, MU_EIO, "cannot create the PMI socket: %s", strerror(errno)) : 0;
}

int shep_pmi_open(struct shep_step *s, struct mu_err *err)
{
	const Mu__StepOrder *o = s->order;
	uint32_t size = o->step_ntasks ? o->step_ntasks : (uint32_t)o->n_task;
	bool serves_libpmi = o->streamed && size > 1;
	if (o->pmi || o->pmix)
		send_hello(s);
	if (!o->pmi && !serves_libpmi)
		return 0;
	s->pmi = mu_arena_alloc(&s->arena, sizeof *s->pmi);
	s->pmi->size = size;
	s->pmi->listener = -1;
	snprintf(s->pmi->job_id, sizeof s->pmi->job_id, "%u.%u", o->job, o->step);
	if (o->pmi_mapping && strlen(o->pmi_mapping) < sizeof s->pmi->mapping)
		snprintf(s->pmi->mapping, sizeof s->pmi->mapping, "%s", o->pmi_mapping);
	for (size_t i = 0; i < s->task_count; i++) {
		struct shep_pmi *p = s->task[i].pmi = mu_arena_alloc(&s->arena, sizeof *p);
		p->fd = p->task_fd = -1;
	}
	store_local_ranks(s);
	return open_sockets(s, err);
}

size_t shep_pmi_env(struct shep_step *s, const struct shep_task *t, char **env)
{
	for (size_t i = 0; i < t->pmix_env_count; i++)
		env[i] = t->pmix_env[i];
	if (!s->order->pmi)
		return t->pmix_env_count;
	if (!s->order->container)
		fcntl(t->pmi->task_fd, F_SETFD, 0);
	env[0] = mu_arena_printf(&s->arena, "PMI_FD=%d",
				 s->order->container ? SHEP_PMI_CONTAINER_FD : t->pmi->task_fd);
	env[1] = mu_arena_printf(&s->arena, "PMI_RANK=%u", t->number);
	env[2] = mu_arena_printf(&s->arena, "PMI_SIZE=%u", s->pmi->size);
	env[3] = mu_arena_printf(&s->arena, "PMI_JOBID=%s", s->pmi->job_id);
	env[4] = "PMI_SPAWNED=0";
	return 5;
}

char *shep_pmi_socket_variable(const struct shep_step *s, bool inherited)
{
	if (s->pmi && s->pmi->socket_variable)
		return s->pmi->socket_variable;
	return inherited ? EXE_PMI_SOCKET_VARIABLE "=" : NULL;
}

int shep_pmi_task_fd(const struct shep_task *t)
{
	return t->pmi ? t->pmi->task_fd : -1;
}

void shep_pmi_started(struct shep_task *t)
{
	if (t->pmi && t->pmi->task_fd >= 0)
		close(t->pmi->task_fd);
	if (t->pmi)
		t->pmi->task_fd = -1;
}

size_t shep_pmi_buffered_bytes(const struct shep_step *s)
{
	if (!s->pmi)
		return 0;
	size_t bytes = s->pmi->fresh.len;
	for (int channel = 0; channel < PMI_CHANNELS; channel++)
		bytes += s->pmi->from_srun[channel].len;
	for (size_t i = 0; i < s->task_count; i++)
		bytes += s->task[i].pmi->in.len + s->task[i].pmi->out.len;
	return bytes;
}

static void free_values(struct mu_map *map)
{
	const uint8_t *key;
	size_t len;
	for (char *value = mu_map_seek(map, NULL, 0, 0, &key, &len); value;
	     value = mu_map_seek(map, key, len, 1, &key, &len))
		free(value);
	mu_map_clear(map);
}

void shep_pmi_close(struct shep_step *s)
{
	for (size_t i = 0; s->pmi && i < s->task_count; i++) {
		struct shep_pmi *p = s->task[i].pmi;
		if (!p)
			continue;
		shep_pmi_started(&s->task[i]);
		shut(p);
		mu_buf_free(&p->in);
		mu_buf_free(&p->out);
	}
	if (!s->pmi)
		return;
	if (s->pmi->listener >= 0)
		close(s->pmi->listener);
	s->pmi->listener = -1;
	free_values(&s->pmi->value);
	free_values(&s->pmi->node_value);
	mu_buf_free(&s->pmi->fresh);
	for (int channel = 0; channel < PMI_CHANNELS; channel++)
		mu_buf_free(&s->pmi->from_srun[channel]);
}
