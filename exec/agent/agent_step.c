/* exec/agent/agent_step.c: the step manager's door: srun and salloc ask on the node's Unix socket, where the kernel
 * vouches for them, or over TCP, encrypted by the job's key. A step on this node alone begins at once and
 * the connection goes on to its shepherd. One on several nodes is placed here and granted as parts; srun then
 * asks each node for its part, and this connection stays until the step is over. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/agent/launch/job_notices.h"
#include "exec/agent/launch/task_gpus.h"
#include "exec/agent/runtime/agent.h"
#include "exec/agent/agent_attach.h"
#include "exec/agent/agent_caller.h"
#include "exec/agent/launch/agent_bind.h"
#include "exec/agent/launch/agent_components.h"
#include "exec/agent/launch/agent_container.h"
#include "exec/agent/agent_hold.h"
#include "exec/agent/launch/agent_launch.h"
#include "exec/agent/agent_limit.h"
#include "exec/agent/agent_look.h"
#include "exec/agent/launch/agent_place.h"
#include "exec/agent/launch/pmix_order.h"
#include "exec/agent/launch/progress_file.h"
#include "exec/agent/launch/agent_x11.h"
#include "exec/agent/agent_step.h"
#include "exec/agent/broadcast_requests.h"
#include "exec/agent/output_requests.h"
#include "exec/agent/runtime/run_failure.h"
#include "exec/agent/agent_waiting.h"
#include "exec/agent/launch/site_files.h"
#include "exec/agent/spool_wait.h"
#include "exec/agent/step_lead.h"
#include "exec/agent/step_ports.h"
#include "exec/agent/runtime/attempt_record.h"
#include "exec/agent/runtime/client.h"
#include "exec/agent/runtime/client_handshake.h"
#include "exec/agent/runtime/listener.h"
#include "exec/agent/watchdog/keeper.h"
#include "exec/common/pattern.h"
#include "exec/common/shepherd.h"
#include "exec/common/memory_budget.h"
#include "exec/common/spool.h"
#include "log/auth/user_cache.h"
#include "log/net/stream_secure.h"
#include "log/os/diag.h"
#include "proto/base/compare.h"
#include "proto/config/conf.h"
#include "proto/layout/layout.h"
#include "proto/schema/pb.h"
#include "proto/value/export_mask.h"
#include "proto/value/het.h"
#include "proto/value/states.h"

enum { READ_BYTES = 64 * 1024, KEEP_IDLE_SEC = 60, KEEP_PAUSE_SEC = 15, KEEP_TRIES = 4 };

int agent_step_listen(struct agent *a, struct mu_err *err)
{
	char address[2400];
	snprintf(address, sizeof address, "ipc://%s/agent.%s.sock", a->run_dir, a->node);
	agent_listener_turn(a);
	return stream_listen(address, 0666, &a->listener, err);
}

static void drop(struct agent *a, struct agent_client *c)
{
	for (struct agent_client **at = &a->client; *at; at = &(*at)->next)
		if (*at == c) {
			*at = c->next;
			break;
		}
	if (c->kind == AGENT_ASKS)
		a->client_count--;
	else
		a->holder_count--;
	if (c->fd >= 0)
		close(c->fd);
	stream_reader_free(&c->reader);
	stream_handshake_free(&c->handshake);
	mu_buf_free(&c->ask);
	mu_buf_free(&c->out);
	free(c);
}

static void say_hello(struct agent_client *c)
{
	int on = 1, idle = KEEP_IDLE_SEC, pause = KEEP_PAUSE_SEC, tries = KEEP_TRIES;
	setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	setsockopt(c->fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
	setsockopt(c->fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
	setsockopt(c->fd, IPPROTO_TCP, TCP_KEEPINTVL, &pause, sizeof pause);
	setsockopt(c->fd, IPPROTO_TCP, TCP_KEEPCNT, &tries, sizeof tries);
	static const uint8_t padding[STREAM_HELLO_BYTES];
	stream_put(&c->out, STREAM_HELLO, STREAM_CAN_ENCRYPT, padding, sizeof padding);
	agent_client_flush(c);
}

static void accept_on(struct agent *a, int listener, bool remote)
{
	int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0)
		return;
	struct agent_client *c = a->client_count < AGENT_CLIENTS_MAX ? calloc(1, sizeof *c) : NULL;
	if (!c) {
		close(fd);
		return;
	}
	c->fd = fd;
	c->remote = remote;
	c->since_usec = exe_boot_usec();
	c->next = a->client;
	a->client = c;
	a->client_count++;
	if (remote)
		say_hello(c);
}

void agent_step_accept(struct agent *a)
{
	accept_on(a, a->listener, false);
}

void agent_step_accept_tcp(struct agent *a)
{
	accept_on(a, a->tcp_listener, true);
}

/* ---- answers ---- */

/* ---- the order ---- */

static bool is_word(const ProtobufCBinaryData *b, const char *word)
{
	return b->len == strlen(word) && memcmp(b->data, word, b->len) == 0;
}

/* A file for all tasks is srun's to open: nodes would cut off what others have written, and need not see it
 * at all. Components of one step may each read another file, and srun has one input. */
static bool is_sruns(const Mu__StepAsk *ask, const ProtobufCBinaryData *name)
{
	char text[4096];
	if (!ask->srun_files || !name->len || is_word(name, "all") || is_word(name, "none"))
		return false;
	snprintf(text, sizeof text, "%.*s", (int)name->len, (const char *)name->data);
	if (name == &ask->std_in && ((ask->as_parts && !ask->one_component) || !text[strspn(text, "0123456789")]))
		return false;
	return mu_pattern_shared(text);
}

static bool path_for_srun(const struct agent_placing *p, const Mu__StepOrder *o,
			  const ProtobufCBinaryData *name, ProtobufCBinaryData *ret)
{
	char path[4096];
	if (!is_sruns(p->ask, name))
		return false;
	exe_pattern_path(o, 0, name, path);
	*ret = (ProtobufCBinaryData){strlen(path), (uint8_t *)mu_arena_strdup(p->arena, path)};
	return true;
}

static void put_streams(Mu__StepOrder *o, const Mu__StepAsk *ask)
{
	static uint8_t null_path[] = "/dev/null";
	const ProtobufCBinaryData none = {sizeof null_path - 1, null_path};
	const ProtobufCBinaryData *from[] = {&ask->std_out, &ask->std_err};
	ProtobufCBinaryData *to[] = {&o->std_out, &o->std_err};
	o->has_std_in = o->has_std_out = o->has_std_err = o->has_no_stdin = 1;
	for (size_t i = 0; i < 2; i++)
		if (from[i]->len && !is_word(from[i], "all") && !is_sruns(ask, from[i]))
			*to[i] = is_word(from[i], "none") ? none : *from[i];
	o->has_err_to_srun = o->err_to_srun = ask->std_err.len && !o->std_err.len;
	o->no_stdin = is_word(&ask->std_in, "none");
	size_t digits = 0;
	while (digits < ask->std_in.len && ask->std_in.data[digits] >= '0' && ask->std_in.data[digits] <= '9')
		o->stdin_task = o->stdin_task * 10 + (uint32_t)(ask->std_in.data[digits++] - '0');
	o->has_stdin_task = digits > 0 && digits == ask->std_in.len;
	if (ask->std_in.len && !o->has_stdin_task && !o->no_stdin && !is_word(&ask->std_in, "all") &&
	    !is_sruns(ask, &ask->std_in))
		o->std_in = ask->std_in;
}

/* What srun did not say is the cluster's. */
static bool kills_on_bad_exit(const struct agent *a, const Mu__StepAsk *ask)
{
	return ask->has_kill_on_bad_exit ? ask->kill_on_bad_exit
					 : mu_conf_KillOnBadExit(a->live);
}

static bool begins(const ProtobufCBinaryData *b, const char *word)
{
	return b->len >= strlen(word) && memcmp(b->data, word, strlen(word)) == 0;
}

static size_t find_variable(const ProtobufCBinaryData *env, size_t count, const char *prefix)
{
	size_t at = 0;
	while (at < count && !begins(&env[at], prefix))
		at++;
	return at;
}

/* Gives the step srun's value of a variable. Unless IS_REQUIRED, it also lacks it if srun does. */
static void keep_variable(Mu__StepOrder *o, const Mu__StepAsk *ask, const char *prefix, bool is_required)
{
	size_t own = find_variable(o->env, o->n_env, prefix);
	size_t given = find_variable(ask->env, ask->n_env, prefix);
	if (own == o->n_env)
		return;
	if (given < ask->n_env)
		o->env[own] = ask->env[given];
	else if (!is_required)
		o->env[own] = o->env[--o->n_env];
}

/* --preserve-env: what srun's own environment says of nodes and tasks stands. */
static void preserve(Mu__StepOrder *o, const Mu__StepAsk *ask)
{
	static const char *const kept[] = {
	    "SLURM_NNODES=", "SLURM_NTASKS=", "SLURM_NPROCS=", "SLURM_TASKS_PER_NODE="};
	for (size_t k = 0; k < sizeof kept / sizeof *kept; k++)
		keep_variable(o, ask, kept[k], false);
	keep_variable(o, ask, "SLURM_JOB_NUM_NODES=", true);
}

static void join_env(const Mu__StepAsk *ask, struct mu_buf *out)
{
	for (size_t i = 0; i < ask->n_env; i++) {
		mu_buf_add(out, ask->env[i].data, ask->env[i].len);
		mu_buf_add(out, "", 1);
	}
}

static void put_program(struct agent *a, Mu__StepOrder *o, const struct agent_placing *p)
{
	const Mu__StepAsk *ask = p->ask;
	struct exe_env_words words;
	agent_env_words(a, p->t, &words);
	words.ask = ask;
	words.progress_file = progress_file_make(a, p->t, p->arena);
	words.cpu_bind_type = p->cpu_bind_type;
	words.cpu_bind_list = p->cpu_bind_list;
	MU_CLEANUP(mu_buf_free) struct mu_buf base = {0};
	o->argv = ask->argv;
	o->n_argv = ask->n_argv;
	o->has_work_dir = o->has_umask = o->has_label = o->has_unbuffered = o->has_kill_on_bad_exit =
	    o->has_open_append = 1;
	o->work_dir = ask->work_dir;
	o->umask = ask->has_umask ? ask->umask : 022;
	o->label = ask->label;
	o->unbuffered = ask->unbuffered || ask->pty;
	o->kill_on_bad_exit = kills_on_bad_exit(a, ask);
	o->has_no_kill = o->no_kill = ask->no_kill;
	o->has_outlives_srun = o->outlives_srun = ask->outlives_srun;
	o->has_wait_for_children = o->wait_for_children = ask->wait_for_children;
	o->has_multi_prog = ask->has_multi_prog;
	o->multi_prog = ask->multi_prog;
	bool appends_by_default = p->t->order->continues_output || a->config->job_file_append;
	o->open_append = ask->has_open_append ? ask->open_append : appends_by_default;
	o->has_keeps_nvidia_variable = true;
	o->keeps_nvidia_variable = !words.nvidia_variable;
	o->submit_line = ask->submit_line;
	if (ask->request && mu__step_request__get_packed_size(ask->request) <= 4096) /* It is stored for good. */
		o->request = ask->request;
	const char *slash = memrchr(ask->argv[0].data, '/', ask->argv[0].len);
	const char *program = slash ? slash + 1 : (const char *)ask->argv[0].data;
	int len = (int)(ask->argv[0].len - (size_t)(program - (const char *)ask->argv[0].data));
	o->name = ask->name && ask->name[0] ? ask->name : mu_arena_printf(p->arena, "%.*s", len, program);
	join_env(ask, &base);
	exe_env_build(p->t->order, &words, o, (struct mu_view){base.data, base.len}, p->arena, &o->env,
		      &o->n_env);
	if (ask->preserve_env)
		preserve(o, ask);
	pmix_order_fill(a, o, p->arena);
}

static void put_whole(Mu__StepOrder *o, const Mu__StepWhole *w)
{
	o->has_step_nodes = o->has_step_ntasks = o->has_step_node_index = 1;
	o->step_nodes = w->nodes;
	o->step_node_list = w->node_list;
	o->step_ntasks = w->ntasks;
	o->step_tasks_per_node = w->tasks_per_node;
	o->step_node_index = w->node_index;
}

/* The kind may name a version of PMIx: they understand each other. */
static bool wants_mpi(const struct agent *a, const Mu__StepAsk *ask, const char *kind)
{
	const char *wanted = ask->mpi && ask->mpi[0] ? ask->mpi : mu_conf_MpiDefault(a->live);
	size_t len = strlen(kind);
	return strncasecmp(wanted, kind, len) == 0 && (!wanted[len] || wanted[len] == '_');
}

/* What a step's order says whoever runs its tasks. */
static Mu__StepOrder *order_for(struct agent *a, struct agent_attempt *t, struct agent_placing *p,
				uint32_t step)
{
	Mu__StepOrder *o = agent_order_new(a, t, step, p->arena);
	const Mu__StepAsk *ask = p->ask;
	o->has_streamed = o->has_cpus_count = o->has_mem_mib = o->has_overlap = o->has_gres_counted = 1;
	o->has_cpus_per_task = ask->has_cpus_per_task;
	o->cpus_per_task = ask->cpus_per_task;
	o->overlap = p->overlap;
	o->has_is_side_step = o->is_side_step = ask->from_outside && t->order->spec->batch;
	o->gres_counted = ask->n_gres > 0 || ask->inherit_request;
	if (ask->has_oom_kill_step)
		o->oom_kill_step = ask->oom_kill_step;
	o->has_resv_ports = o->has_first_port = p->part[0]->port_count > 0;
	o->resv_ports = p->part[0]->port_count;
	o->first_port = p->part[0]->first_port;
	o->has_spread = o->has_job_mem_mib = 1;
	o->spread = p->spread;
	o->job_mem_mib = p->job_mem_mib;
	if (ask->time_limit_sec > 0)
		o->time_limit_sec = ask->time_limit_sec;
	agent_limit_own(o, ask->time_limit_sec);
	agent_order_sampling(o, ask->acctg_freq);
	put_streams(o, ask);
	o->has_pty = o->has_rows = o->has_columns = 1;
	o->pty = ask->pty;
	o->rows = ask->rows;
	o->columns = ask->columns;
	o->has_pmi = o->has_pmix = 1;
	o->pmi = wants_mpi(a, ask, "pmi2");
	o->pmix = wants_mpi(a, ask, "pmix");
	o->has_pmix_job = 1;
	o->pmix_job = t->order->n_het ? t->order->het[0]->job : t->order->job;
	o->pmi_mapping = p->whole->mapping;
	put_whole(o, p->whole);
	o->has_srun_port = ask->has_srun_port;
	o->srun_port = ask->srun_port;
	o->component_range = ask->component_range;
	o->het_group = ask->het_group;
	o->n_het_group = ask->n_het_group;
	agent_task_programs(a, o, ask->task_prolog, ask->task_epilog, p->arena);
	return o;
}

static void put_part(Mu__StepOrder *o, const Mu__StepPart *part)
{
	o->task = part->task;
	o->n_task = part->n_task;
	o->streamed = true;
	o->cpus_count = part->cpus;
	o->mem_mib = part->mem_mib;
	o->cpu_list = part->cpu_list;
	o->gres = part->gres;
	o->n_gres = part->n_gres;
}

static struct agent_step *step_of(struct agent_attempt *t, uint32_t step, bool lead)
{
	for (struct agent_step *s = t->step; s; s = s->next)
		if (s->order->step == step && agent_step_is_lead(s) == lead)
			return s;
	return NULL;
}

static uint32_t free_number(const struct agent_attempt *t, const Mu__StepAsk *ask)
{
	return ask->interactive && !t->record->had_interactive_step ? MU_STEP_INTERACTIVE : t->record->next_step;
}

/* The number that a step will have: the next one, or the one that it must have in common with its parts in
 * other components of a heterogeneous job. False where that is given already. */
static bool next_number(const struct agent_attempt *t, const Mu__StepAsk *ask, uint32_t *ret)
{
	*ret = ask->has_step ? ask->step : free_number(t, ask);
	return !ask->has_step || (*ret >= t->record->next_step && !mu_step_name(*ret));
}

/* Until the record is written the number stands in the name of the step's own file. */
static void take_number(struct agent_attempt *t, const struct agent_placing *p, uint32_t step)
{
	if (step == MU_STEP_INTERACTIVE) {
		t->record->has_had_interactive_step = t->record->had_interactive_step = true;
		agent_attempt_save(t, false);
		return;
	}
	t->record->has_next_step_node = 1;
	t->record->next_step_node = p->next_node;
	t->record->has_next_step = 1;
	t->record->next_step = step + 1;
}

/* srun, salloc and scancel of 0.7.0 read these flags. */
static void put_constant_flags(Mu__StepGranted *m)
{
	m->has_step_ends_adopted = m->step_ends_adopted = true;
	m->has_ignores_lost_output = m->ignores_lost_output = true;
	m->has_srun_signals_end_step = m->srun_signals_end_step = true;
}

static Mu__StepGranted *describe_grant(const struct agent *a, const struct agent_placing *p,
				       const Mu__StepOrder *o, bool parts)
{
	Mu__StepGranted m = MU__STEP_GRANTED__INIT;
	size_t n = p->n_part;
	m.has_job = m.has_step = 1;
	m.job = p->t->order->job;
	m.step = o->step;
	m.has_std_in = path_for_srun(p, o, &p->ask->std_in, &m.std_in);
	m.has_std_out = path_for_srun(p, o, &p->ask->std_out, &m.std_out);
	m.has_std_err = path_for_srun(p, o, &p->ask->std_err, &m.std_err);
	m.has_open_append = m.open_append = o->open_append;
	m.has_kill_on_bad_exit = m.has_wait_sec = 1;
	m.kill_on_bad_exit = kills_on_bad_exit(a, p->ask);
	put_constant_flags(&m);
	m.has_attempt = 1;
	m.attempt = p->t->order->attempt;
	m.wait_sec = (uint32_t)mu_conf_WaitTime(a->live);
	m.setting = mu_conf_step_settings(a->live, p->arena, &m.n_setting);
	m.node = mu_arena_alloc(p->arena, n * sizeof *m.node);
	m.tasks = mu_arena_alloc(p->arena, n * sizeof *m.tasks);
	m.cpus = mu_arena_alloc(p->arena, n * sizeof *m.cpus);
	m.n_node = m.n_tasks = m.n_cpus = n;
	for (size_t i = 0; i < n; i++) {
		m.node[i] = p->part[i]->node;
		m.tasks[i] = (uint32_t)p->part[i]->n_task;
		m.cpus[i] = p->part[i]->cpus;
	}
	if (parts) {
		m.part = p->part;
		m.n_part = n;
		m.whole = p->whole;
		m.has_spare_nodes = m.spare_nodes = p->t->order->spec->no_kill && n < p->t->order->n_alloc;
	}
	return mu_arena_dup(p->arena, &m, sizeof m);
}

static void queue_grant(const struct agent *a, struct agent_client *c, const struct agent_placing *p,
			const Mu__StepOrder *o, bool parts)
{
	Mu__StepGranted *m = describe_grant(a, p, o, parts);
	m->n_component = p->component ? p->ask->n_component : 0;
	m->component = mu_arena_alloc(p->arena, (m->n_component + 1) * sizeof *m->component);
	for (size_t k = 0; k < m->n_component; k++) {
		p->component[k].arena = p->arena;
		m->component[k] = describe_grant(a, &p->component[k], o, true);
	}
	agent_queue(c, STREAM_GRANTED, &m->base);
}

static void answer_number(struct agent_client *c, const struct agent_attempt *t)
{
	Mu__StepGranted m = MU__STEP_GRANTED__INIT;
	m.has_job = m.has_step = 1;
	m.job = t->order->job;
	m.step = t->record->next_step;
	put_constant_flags(&m);
	agent_send(c, STREAM_GRANTED, &m.base);
}

/* What the step daemon needs, beside the descriptor, to go on with C's connection. */
static void put_link(Mu__StepOrder *o, struct agent_client *c, struct mu_arena *arena)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf link = {0};
	size_t unread = c->reader.in.len - c->reader.used;
	stream_export(&c->reader, &c->out, c->out_sent, &link);
	o->has_leftover = o->has_link = 1;
	o->leftover = (ProtobufCBinaryData){unread, mu_arena_dup(arena, c->reader.in.data + c->reader.used, unread)};
	o->link = (ProtobufCBinaryData){link.len, mu_arena_dup(arena, link.data, link.len)};
}

/* A step, or its part, on this node: its shepherd takes the connection over. */
static void start_here(struct agent *a, struct agent_attempt *t, struct agent_client *c,
		       struct agent_placing *p, struct mu_arena arena)
{
	struct mu_err err = {0};
	struct exe_cgroup_limits limits;
	const Mu__StepPart *part = p->part[0];
	bool is_part = p->ask->part != NULL;
	p->arena = &arena;
	uint64_t memory = part->mem_mib ? part->mem_mib : t->order->here->mem_mib;
	int code = agent_limits(a, t, memory, part->cpu_list, part->gres, part->n_gres, &arena,
				&limits, &err);
	if (code == 0 && is_part && step_of(t, p->whole->step, false))
		code = mu_fail(&err, MU_EINVAL, "step %u.%u was already started on this node", t->order->job,
			       p->whole->step);
	Mu__StepOrder binding = MU__STEP_ORDER__INIT;
	put_part(&binding, part);
	binding.cpus = (char *)limits.cpus;
	if (code == 0)
		code = agent_bind(a, &binding, p, &err);
	if (code) {
		agent_refuse(c, code, false, err.text);
		mu_arena_free(&arena);
		return;
	}
	uint32_t step = is_part ? p->whole->step : free_number(t, p->ask);
	Mu__StepOrder *o = order_for(a, t, p, step);
	put_part(o, part);
	o->srun_addr = agent_client_address(a, c, &arena);
	agent_bind_copy(o, &binding);
	if (!p->ask->task_sharing && !t->order->spec->task_sharing)
		task_gpus_confine(a, t, o, &arena);
	agent_order_limits(o, &limits, &arena);
	code = agent_container_order(a, t, o, p->ask->container, p->ask->image, p->ask->work_dir, &arena, &err);
	if (code) {
		agent_refuse(c, code, false, err.text);
		mu_arena_free(&arena);
		return;
	}
	if (!is_part)
		take_number(t, p, step);
	put_program(a, o, p);
	/* Step daemons of 0.7.0 read these two. */
	o->has_is_cancelled_with_srun = o->is_cancelled_with_srun = !is_part;
	o->has_pmi_routing = o->pmi_routing = true;
	o->has_is_part = 1;
	o->is_part = is_part;
	/* The step daemon sends the grant. If the agent dies before that exists, srun has none and asks again. */
	queue_grant(a, c, p, o, false);
	put_link(o, c, &arena);
	run_failure_step_begins(t, a->node);
	struct agent_step *s, *lead = step_of(t, step, true);
	if (agent_launch_step(a, t, o, arena, c->fd, &s, &err)) {
		Mu__StepEnded e = MU__STEP_ENDED__INIT;
		e.has_step = e.has_exit_code = 1;
		e.step = step;
		e.exit_code = 1;
		e.detail = err.text;
		agent_send(c, STREAM_STEP_ENDED, &e.base);
		diag_error("job %u step %u: %s", t->order->job, step, err.text);
		return;
	}
	agent_client_handed_over(c);
	if (lead)
		lead->lead_here = true;
}

enum { DEVICE_NODES_MAX = 256 }; /* a step's row names the devices of so many nodes: some 8 KiB */

static void add_gres(Mu__GresGot *sum, const struct agent_placing *p, char *node, const Mu__GresGot *got)
{
	sum->count += got->count;
	if (p->n_part > DEVICE_NODES_MAX || !got->n_index || sum->n_on == DEVICE_NODES_MAX)
		return;
	if (!sum->on)
		sum->on = mu_arena_alloc(p->arena, DEVICE_NODES_MAX * sizeof *sum->on);
	Mu__GresOn *on = sum->on[sum->n_on++] = mu_arena_alloc(p->arena, sizeof *on);
	mu__gres_on__init(on);
	on->node = node;
	on->index = got->index;
	on->n_index = got->n_index;
}

/* The devices of all parts by kind, for the accounts. */
static void sum_gres(Mu__StepOrder *o, const struct agent_placing *p)
{
	size_t most = 1;
	for (size_t i = 0; i < p->n_part; i++)
		most += p->part[i]->n_gres;
	o->gres = mu_arena_alloc(p->arena, most * sizeof *o->gres);
	for (size_t i = 0; i < p->n_part; i++)
		for (size_t g = 0; g < p->part[i]->n_gres; g++) {
			const Mu__GresGot *got = p->part[i]->gres[g];
			size_t k = 0;
			while (k < o->n_gres && !(mu_same_text(o->gres[k]->name, got->name) &&
						  mu_same_text(o->gres[k]->type, got->type)))
				k++;
			if (k == o->n_gres) {
				o->gres[o->n_gres++] = mu_arena_dup(p->arena, got, sizeof *got);
				o->gres[k]->count = o->gres[k]->n_index = o->gres[k]->n_share = 0;
			}
			add_gres(o->gres[k], p, p->part[i]->node, got);
		}
}

/* True when C stays. */
static bool grant_parts(struct agent *a, struct agent_attempt *t, struct agent_client *c,
			struct agent_placing *p, struct mu_arena arena)
{
	struct mu_err err = {0};
	p->arena = &arena;
	uint32_t step;
	bool given = !next_number(t, p->ask, &step);
	if (given)
		mu_fail(&err, MU_EBUSY, "step ID %u.%u is already in use", t->order->job, step);
	if (given || agent_hold_add(a, t, c, AGENT_LEADS, step, &err)) {
		agent_refuse(c, err.code, false, err.text);
		mu_arena_free(&arena);
		return false;
	}
	take_number(t, p, step);
	agent_attempt_save(t, false); /* other nodes may have the step before this one has a file of it */
	Mu__StepOrder *o = order_for(a, t, p, step);
	p->whole->has_step = 1;
	p->whole->step = step;
	put_program(a, o, p);
	o->task = mu_arena_alloc(&arena, p->tasks * sizeof *o->task);
	for (o->n_task = 0; o->n_task < p->tasks; o->n_task++)
		o->task[o->n_task] = (uint32_t)o->n_task;
	for (size_t i = 0; i < p->n_part; i++) {
		o->cpus_count += p->part[i]->cpus;
		o->mem_mib += p->part[i]->mem_mib;
		run_failure_step_begins(t, p->part[i]->node);
	}
	sum_gres(o, p);
	if (p->ask->container && p->ask->container[0]) {
		o->container = mu_arena_alloc(&arena, sizeof *o->container);
		mu__container_order__init(o->container);
		o->container->bundle = p->ask->container;
	}
	queue_grant(a, c, p, o, true);
	agent_client_flush(c);
	step_lead_save(t, step_lead_add(t, o, arena, p->part, p->n_part));
	return true;
}

/* ---- requests ---- */

/* True when C stays. */
/* The step's environment may need the user's record, and its launch the site's files. False if C has to wait for
 * them, or was refused. */
static bool user_known(const struct agent *a, struct agent_attempt *t, struct agent_client *c, const Mu__StepAsk *ask)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf base = {0};
	struct mu_err err = {0};
	join_env(ask, &base);
	int code = exe_env_ready(t->order, (struct mu_view){base.data, base.len}, &err);
	if (code == 0)
		code = site_files_for_step(a, ask->container, &err);
	c->waits_for_user = code == MU_EBUSY && exe_boot_usec() - c->since_usec < USER_CACHE_WAIT_MSEC * INT64_C(1000);
	if (c->waits_for_user)
		t->step_retry_boot_usec = exe_boot_usec() + EXE_ENV_RETRY_USEC;
	else if (code)
		agent_refuse(c, code, code == MU_EBUSY, err.text);
	return code == 0;
}

static struct agent_placing new_placing(const struct agent *a, const struct agent_attempt *t,
					const Mu__StepAsk *ask, struct mu_arena *arena)
{
	return (struct agent_placing){
	    .ask = ask,
	    .t = t,
	    .arena = arena,
	    .overlap = ask->overlap,
	    .pack = mu_layout_packs(mu_conf_SelectTypeParameters(a->live)),
	    .counts_memory = strcasestr(mu_conf_SelectTypeParameters(a->live), "memory") != NULL,
	    .exact = ask->exact || ask->exclusive || ask->has_cpus_per_task,
	    .node_tasks_max = (uint32_t)mu_conf_MaxTasksPerNode(a->live),
	    .steps_max = (uint32_t)mu_conf_MaxStepCount(a->live)};
}

static int place(const struct agent *a, struct agent_placing *p, struct mu_err *err)
{
	size_t count = p->ask->n_component;
	if (p->ask->part)
		return agent_place_part(p, err);
	if (p->t->order->n_alloc_repeat)
		return mu_fail(err, MU_EINVAL, "only the first node of job %u places its steps", p->t->order->job);
	if (!count)
		return agent_place(p, err);
	if (count > MU_HET_MAX || !p->ask->as_parts || !p->ask->n_argv)
		return mu_fail(err, MU_EINVAL, "malformed request for a heterogeneous step");
	p->component = mu_arena_alloc(p->arena, count * sizeof *p->component);
	for (size_t k = 0; k < count; k++)
		p->component[k] = new_placing(a, p->t, p->ask->component[k], p->arena);
	return agent_place_components(p, p->component, count, err);
}

/* The agent keeps the request of each step until a controller knows of its end. False after refusing C. */
static bool has_memory_for_step(const struct agent *a, const struct agent_attempt *t, struct agent_client *c)
{
	size_t budget_mib = exe_budget_mib(t->order->here->mem_mib), running_bytes = 0, all_bytes = 0;
	struct mu_err err = {0};

	for (const struct agent_step *s = t->step; s; s = s->next) {
		if (s->order->step == MU_STEP_BATCH)
			continue;
		all_bytes += s->arena.used_bytes;
		if (!step_has_ended(&s->record))
			running_bytes += s->arena.used_bytes;
	}
	if (all_bytes < budget_mib << 20)
		return true;
	mu_fail(&err, MU_ELIMIT,
		"the arguments and environments of the steps of job %u fill the agent's memory budget of %zu MiB on %s; "
		"run fewer steps at a time, or reduce --export. Up to %d MiB, the budget grows with the job's --mem",
		t->order->job, budget_mib, a->node, EXE_BUDGET_MAX_MIB);
	bool will_pass = running_bytes < budget_mib << 20;
	agent_refuse(c, err.code, will_pass, err.text);
	return false;
}

/* The job in which ASK may start a step now. Returns NULL after refusing C. */
static struct agent_attempt *admit_ask(struct agent *a, struct agent_client *c, const Mu__StepAsk *ask)
{
	if (ask->broadcast) /* The limits on steps do not apply. */
		return agent_step_admit(a, c, ask->job, false);
	if (ask->part && ask->whole) {
		struct agent_attempt *t = agent_step_admit(a, c, ask->job, false);
		struct mu_err err = {0};
		if (!t)
			return NULL;
		if (!agent_waiting_may_start(t, ask->whole->step)) {
			mu_fail(&err, MU_EINVAL, "step %u.%u was cancelled before it started on %s", ask->job,
				ask->whole->step, a->node);
			agent_refuse(c, err.code, false, err.text);
			return NULL;
		}
	}
	struct agent_attempt *t = agent_step_admit(a, c, ask->job, true);
	return t && has_memory_for_step(a, t, c) ? t : NULL;
}

/* The first of the job's nodes that an srun gave up on is reported with the end of the run. */
static void note_unreachable(struct agent_attempt *t, const Mu__StepAsk *ask)
{
	const char *node = ask->unreachable_node;
	for (size_t i = 0; node && !t->record->unreachable_node && i < t->order->n_alloc; i++)
		if (strcmp(t->order->alloc[i]->node, node) == 0) {
			t->record->unreachable_node = t->order->alloc[i]->node;
			t->record->has_port_unreachable = t->record->port_unreachable = ask->port_unreachable;
			agent_attempt_save(t, false);
		}
}

static bool take_ask(struct agent *a, struct agent_client *c)
{
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__StepAsk *ask = (Mu__StepAsk *)mu_pb_unpack(&mu__step_ask__descriptor, c->ask.data, c->ask.len, &arena);
	c->waits_for_user = false;
	if (!ask)
		agent_refuse(c, MU_EPROTO, false, "the step request is malformed");
	else
		ask->submit_line = mu_export_mask_text(ask->submit_line, MU_EXPORT_LINE, &arena);
	struct agent_attempt *t = ask ? admit_ask(a, c, ask) : NULL;
	if (t && step_ports_check(a, ask, &err)) {
		agent_refuse(c, err.code, false, err.text);
	} else if (t && ask->broadcast) {
		broadcast_requests_take(a, t, c, ask->broadcast);
	} else if (t && ask->number_only) {
		note_unreachable(t, ask);
		answer_number(c, t);
	} else if (t && user_known(a, t, c, ask) && !spool_wait_defers_step(a, t, c, ask)) {
		struct agent_placing p = new_placing(a, t, ask, &arena);
		int code = place(a, &p, &err);
		if (code == 0 && !ask->part)
			code = step_ports_choose(a, &p, &err);
		bool here =
		    ask->part || (p.n_part == 1 && !ask->as_parts && strcmp(p.part[0]->node, a->node) == 0);
		if (code == 0 && here) {
			start_here(a, t, c, &p, arena);
			return false;
		}
		if (code == 0)
			return grant_parts(a, t, c, &p, arena);
		agent_refuse(c, code, p.busy, err.text);
	}
	mu_arena_free(&arena);
	return c->waits_for_user;
}

static void retry_ask(struct agent *a, struct agent_client *c)
{
	c->dead = !take_ask(a, c);
	if (!c->waits_for_user)
		mu_buf_free(&c->ask);
}

static bool take_hold(struct agent *a, struct agent_client *c)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__StepGranted granted = MU__STEP_GRANTED__INIT;
	const Mu__HoldAsk *ask =
	    (Mu__HoldAsk *)mu_pb_unpack(&mu__hold_ask__descriptor, c->ask.data, c->ask.len, &arena);
	if (!ask)
		agent_refuse(c, MU_EPROTO, false, "malformed request to connect to an allocation");
	struct agent_attempt *t = ask ? agent_step_admit(a, c, ask->job, true) : NULL;
	if (!t)
		return false;
	granted.has_job = granted.has_attempt = 1;
	granted.attempt = t->order->attempt;
	put_constant_flags(&granted);
	granted.job = ask->job;
	if (t->facts.holder.state == RUN_HOLDER_UNCLAIMED)
		t->facts.holder.state = RUN_HOLDER_PRESENT;
	if (!t->record->claimed || (!ask->look_only && !t->record->held)) {
		t->record->has_claimed = t->record->claimed = t->record->has_held = 1;
		t->record->held = !ask->look_only;
		agent_attempt_save(t, false);
	}
	if (ask->look_only) {
		agent_send(c, STREAM_GRANTED, &granted.base);
		return false;
	}
	if (t->order->spec->batch || !t->order->batch_host || agent_hold_add(a, t, c, AGENT_HOLDS, 0, &err)) {
		agent_refuse(c, err.code ? err.code : MU_EINVAL, false,
			     err.code ? err.text
				      : "the job is not an interactive allocation managed by this node");
		return false;
	}
	agent_send(c, STREAM_GRANTED, &granted.base);
	agent_tell_early_notices(a, t);
	return true;
}

/* ---- reading ---- */

static size_t bytes_held(const struct agent *a)
{
	size_t bytes = 0;
	for (const struct agent_client *c = a->client; c; c = c->next)
		bytes += c->ask.len + c->reader.in.len;
	return bytes;
}

/* A frame of one that asks; false when the client is done with. */
static bool take_request(struct agent *a, struct agent_client *c, const struct stream_frame *f)
{
	if (c->waits_for_user) /* A client says nothing between its request and the answer. */
		return false;
	if (f->kind == STREAM_SECURE)
		return agent_handshake_take(a, c, f);
	if (f->kind == STREAM_CONTACT) {
		keeper_answer_contact(a, c, f->payload);
		return false;
	}
	if (f->kind != STREAM_STEP_ASK && f->kind != STREAM_HOLD && f->kind != STREAM_USAGE_ASK &&
	    f->kind != STREAM_ATTACH && f->kind != STREAM_LEAD && f->kind != STREAM_LIMIT && f->kind != STREAM_NOTIFY &&
	    f->kind != STREAM_X11 && f->kind != STREAM_CALLER && f->kind != STREAM_OUTPUT_ASK)
		return false;
	int whole = stream_join(&c->ask, f);
	if (whole == 0)
		return true;
	if (c->is_operator && f->kind != STREAM_USAGE_ASK && f->kind != STREAM_NOTIFY && f->kind != STREAM_LIMIT) {
		agent_refuse(c, MU_EPERM, false, mu_strerror(MU_EPERM));
		return false;
	}
	if (whole == 1 && f->kind == STREAM_OUTPUT_ASK) {
		output_requests_take(a, c);
		return false;
	}
	if (whole == 1 && f->kind == STREAM_ATTACH) {
		agent_attach_take(a, c);
		return false;
	}
	if (whole == 1 && (f->kind == STREAM_LIMIT || f->kind == STREAM_NOTIFY)) {
		(f->kind == STREAM_LIMIT ? agent_limit_take : agent_hold_notify)(a, c);
		return false;
	}
	if (whole == 1 && (f->kind == STREAM_X11 || f->kind == STREAM_CALLER)) {
		(f->kind == STREAM_X11 ? agent_x11_take : agent_caller_take)(a, c);
		return false;
	}
	bool stays = whole == 1 && (f->kind == STREAM_HOLD	  ? take_hold(a, c)
				    : f->kind == STREAM_LEAD	  ? agent_hold_lead(a, c)
				    : f->kind == STREAM_USAGE_ASK ? agent_look_take(a, c)
								  : take_ask(a, c));
	if (!c->waits_for_user)
		mu_buf_free(&c->ask);
	return stays;
}

/* C's connection has ended or is broken. Returns false. */
static bool lose(struct agent *a, struct agent_client *c)
{
	if (c->kind != AGENT_ASKS)
		agent_hold_lost(a, c);
	return false;
}

/* Reads what came; false when the client is done with. */
static bool serve(struct agent *a, struct agent_client *c)
{
	static uint8_t chunk[READ_BYTES];
	struct stream_frame f;
	ssize_t n = recv(c->fd, chunk, sizeof chunk, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return true;
	if (n <= 0)
		return lose(a, c);
	stream_feed(&c->reader, chunk, (size_t)n);
	if (bytes_held(a) > AGENT_ASKS_MAX && c->kind == AGENT_ASKS)
		return false;
	for (int code; !c->dead && (code = stream_next(&c->reader, &f)) != 0;) {
		if (code == MU_EAUTH)
			diag_error("job %u: closing a connection whose data was altered in transit", c->keyed_job);
		if (code < 0)
			return lose(a, c);
		if (c->kind != AGENT_ASKS)
			agent_hold_frame(a, c, &f);
		else if (!take_request(a, c, &f))
			return false;
	}
	return !c->dead;
}

size_t agent_step_watch(struct agent *a, struct pollfd *fd, size_t cap)
{
	size_t n = 0;
	for (struct agent_client *c = a->client; c && n < cap; c = c->next)
		fd[n++] = (struct pollfd){c->fd, (short)((c->dead ? 0 : POLLIN) | (c->out.len ? POLLOUT : 0)), 0};
	return n;
}

void agent_step_serve(struct agent *a, const struct pollfd *fd, size_t count)
{
	size_t i = 0;
	int64_t now = exe_boot_usec();
	for (struct agent_client *c = a->client, *next; c && i < count; c = next, i++) {
		next = c->next;
		bool idle = c->kind == AGENT_ASKS && now - c->since_usec > AGENT_CLIENT_USEC;
		if (c->out.len && fd[i].revents)
			agent_client_flush(c);
		if (!c->dead && (fd[i].revents & ~POLLOUT ? !serve(a, c) : idle))
			c->dead = true;
		if (!c->dead && c->waits_for_user)
			retry_ask(a, c);
		/* The last answer is sent first, for as long as the client goes on reading. */
		if (c->dead && (!c->out.len || now - c->sent_usec > AGENT_CLIENT_USEC))
			drop(a, c);
	}
}

void agent_step_close(struct agent *a)
{
	/* The listeners go first. A dropped srun reconnects at once, and is to reach the next agent. */
	if (a->listener >= 0)
		close(a->listener);
	if (a->tcp_listener >= 0)
		close(a->tcp_listener);
	a->listener = a->tcp_listener = -1;
	while (a->client)
		drop(a, a->client);
}
