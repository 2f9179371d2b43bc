/* cli/client/door.c: reaching agents. */
#include "cli/client/door.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/client/message.h"
#include "cli/client/query.h"
#include "cli/client/safe_text.h"
#include "log/net/stream_secure.h"
#include "log/os/fd_limit.h"
#include "proto/base/map.h"
#include "proto/config/conf_net.h"
#include "proto/schema/pb.h"
#include "proto/value/states.h"

enum { CONNECT_MSEC = 5000, ANSWER_MSEC = 60000, AGAIN_MSEC = 100, TRIES = 50, OUTAGE_RETRY_MSEC = 1000, ANSWER_ROUNDS = 15 };
enum { MUNGE_WAIT_MSEC = 300000 };

bool cli_door_local(struct cli *c, const char *node)
{
	return access(mu_arena_printf(&c->arena, "%s/agent.%s.sock", c->conf.run_dir, node), F_OK) == 0;
}

/* When the run of JOB started that this command belongs to; 0 outside JOB. */
static int64_t own_start_sec(uint32_t job)
{
	const char *own_job = getenv("SLURM_JOB_ID"), *start = getenv("SLURM_JOB_START_TIME");

	return own_job && start && strtoul(own_job, NULL, 10) == job ? strtoll(start, NULL, 10) : 0;
}

int cli_job_ask(struct cli *c, struct cli_job *j, uint32_t until, uint32_t wait_msec, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__WaitAsk ask = MU__WAIT_ASK__INIT;
	Mu__Reply *reply = NULL;
	int rc;

	ask.has_job = ask.has_wait_msec = ask.has_until = ask.has_want_key = 1;
	ask.job = j->job;
	ask.wait_msec = wait_msec;
	ask.until = until;
	ask.want_key = 1;
	ask.start_sec = own_start_sec(j->job);
	ask.has_start_sec = ask.start_sec > 0;
	request.ask_case = MU__REQUEST__ASK_WAIT;
	request.wait = &ask;
	rc = cli_ask_within(c, &request, wait_msec + 15000, &reply, err);
	if (rc)
		return rc;
	if (reply->code || reply->answer_case != MU__REPLY__ANSWER_JOB_ROW)
		return mu_fail(err, reply->code ? reply->code : MU_EPROTO, "%s",
			       reply->text && *reply->text
				   ? reply->text
				   : mu_strerror(reply->code ? reply->code : MU_EPROTO));
	j->row = reply->job_row;
	cli_conf_adopt(c, reply->setting, reply->n_setting);
	if (j->row->has_job_key && j->row->job_key.len == sizeof j->key) {
		memcpy(j->key, j->row->job_key.data, sizeof j->key);
		j->has_key = true;
	} else if (reply->operator_key.len == sizeof j->key) {
		memcpy(j->key, reply->operator_key.data, sizeof j->key);
		j->has_key = j->is_operator = true;
	}
	return 0;
}

/* The user has had enough of waiting for a node. */
static bool told_to_stop(const struct cli *c, int msec)
{
	struct pollfd p = {c->stop ? *c->stop : -1, POLLIN, 0};

	return poll(&p, 1, msec) > 0;
}

bool cli_controllers_are_away(int code)
{
	return code == MU_ECONNECT || code == MU_ETIMEOUT || code == MU_ENOTREADY || code == MU_ENOTLEADER ||
	       code == MU_EBUSY;
}

struct outage {
	bool told;
	int64_t auth_since_msec;
};

/* A job must outlive a restart of munged on its node or on the controllers. The wait is bounded, because a wrong
 * key gives the same code. */
static bool waits_for_munge(const struct cli *c, const struct mu_err *err, struct outage *outage)
{
	if (c->command != MU_SRUN || !getenv("SLURMD_NODENAME") || getenv("SLURM_JWT"))
		return false;
	if (!outage->auth_since_msec) {
		outage->auth_since_msec = cli_mono_msec();
		if (!c->quiet)
			cli_say(c, "%s; retrying for %d s", err ? err->text : mu_strerror(MU_EAUTH), MUNGE_WAIT_MSEC / 1000);
	}
	return cli_mono_msec() - outage->auth_since_msec < MUNGE_WAIT_MSEC && !told_to_stop(c, OUTAGE_RETRY_MSEC);
}

/* Whether to repeat a request that ended with CODE. */
static bool waits_out(const struct cli *c, int code, const struct mu_err *err, struct outage *outage)
{
	if (code == MU_EAUTH)
		return waits_for_munge(c, err, outage);
	if (!cli_controllers_are_away(code) || (c->command != MU_SRUN && c->command != MU_SALLOC))
		return false;
	if (!outage->told && !c->quiet)
		cli_say(c, "No controller is responding; waiting for one");
	outage->told = true;
	return !told_to_stop(c, OUTAGE_RETRY_MSEC);
}

int cli_job_fetch(struct cli *c, struct cli_job *j, struct mu_err *err)
{
	struct outage outage = {0};
	int rc;

	do
		rc = cli_job_ask(c, j, 2, 0, err);
	while (waits_out(c, rc, err, &outage));
	return rc;
}

int cli_job_check_started(const Mu__JobRow *row, struct mu_err *err)
{
	if (row->state == JOB_RUNNING || row->state == JOB_SUSPENDED)
		return 0;
	int code = row->state == JOB_PENDING ? MU_EPENDING : MU_EALREADYDONE;

	return mu_fail(err, code, "%s", mu_strerror(code));
}

bool cli_job_is_gone(const struct cli_job *j, int code, const char *node)
{
	if (code) /* With MU_EPERM, the ID now belongs to another user's job. */
		return code == MU_EJOBID || code == MU_ESTALE || code == MU_EPERM;
	if (cli_job_check_started(j->row, NULL))
		return true;
	if (!node)
		return false;
	for (size_t i = 0; i < j->row->n_alloc; i++)
		if (j->row->alloc[i]->node && strcmp(j->row->alloc[i]->node, node) == 0)
			return false;
	return true;
}

int cli_doors_find(struct cli *c, struct cli_door *doors, size_t door_count, struct mu_err *err)
{
	MU_CLEANUP(mu_map_clear) struct mu_map by_name = {0};
	Mu__Query query = cli_query_for(MU__WHAT__WHAT_NODES);
	void **rows;
	size_t count;
	struct outage outage = {0};
	int rc;

	query.has_slim = query.slim = 1; /* the address only, which PrivateData does not hide */
	query.node = mu_arena_alloc(&c->arena, door_count * sizeof *query.node);
	for (size_t i = 0; i < door_count; i++)
		query.node[query.n_node++] = (char *)doors[i].node;
	do
		rc = cli_query_all(c, &query, &mu__node_row__descriptor, &rows, &count, err);
	while (waits_out(c, rc, err, &outage));
	if (rc)
		return rc;
	for (size_t i = 0; i < count; i++) {
		const Mu__NodeRow *n = rows[i];

		if (n->name)
			mu_map_put_str(&by_name, n->name, rows[i]);
	}
	for (struct cli_door *door = doors; door < doors + door_count; door++) {
		const Mu__NodeRow *n = mu_map_get_str(&by_name, door->node);

		if (!n)
			return mu_fail(err, MU_ENODENAME, "Node %s is not in the cluster", door->node);
		door->addr = n->addr && *n->addr			  ? n->addr
			     : n->conf && n->conf->addr && *n->conf->addr ? n->conf->addr
									  : n->name;
		door->port = n->port ? n->port : n->conf ? n->conf->port : 0;
	}
	return 0;
}

int cli_job_door(struct cli *c, struct cli_job *j, struct mu_err *err)
{
	int rc = 0;

	if (j->first.node && cli_door_local(c, j->first.node))
		return 0;
	if (!j->row)
		rc = cli_job_fetch(c, j, err);
	if (rc)
		return rc;
	if (!j->row->n_alloc || !j->row->alloc[0]->node)
		return mu_fail(err, MU_EJOBID, "Job %u is not running", j->job);
	j->first.node = j->row->alloc[0]->node;
	return cli_door_local(c, j->first.node) ? 0 : cli_doors_find(c, &j->first, 1, err);
}

bool cli_job_follow(struct cli *c, struct cli_job *j)
{
	struct mu_err err = {0};

	if (cli_job_ask(c, j, 2, 0, &err) || cli_job_is_gone(j, 0, NULL) || !j->row->n_alloc)
		return false;
	struct cli_door first = {.node = j->row->alloc[0]->node};

	if (!cli_job_can_move(j) || !cli_job_is_gone(j, 0, j->first.node) || cli_door_find(c, &first, &err))
		return false;
	j->first = first;
	return true;
}

bool cli_job_can_move(const struct cli_job *j)
{
	return j->row && j->row->spec && j->row->spec->no_kill && !j->row->spec->batch;
}

/* A node that hangs takes the request and says nothing: a signal ends the wait for its answer. */
static int read_frame(const struct cli *c, int fd, struct stream_reader *reader, struct stream_frame *ret,
		      struct mu_err *err)
{
	int64_t until = cli_mono_msec() + ANSWER_MSEC, left;

	for (;;) {
		struct pollfd p[] = {{fd, POLLIN, 0}, {c->stop ? *c->stop : -1, POLLIN, 0}};
		int rc = stream_read_frame(fd, reader, 0, ret, err);

		if (rc != MU_ETIMEOUT)
			return rc;
		left = until - cli_mono_msec();
		if (left <= 0 || poll(p, 2, (int)left) == 0)
			return mu_fail(err, MU_ETIMEOUT, "no reply within %d s", ANSWER_MSEC / 1000);
		if (p[1].revents)
			return mu_fail(err, MU_EIO, "interrupted by a signal");
	}
}

static int connect_once(struct cli *c, const struct cli_door *door, bool needs_tcp, bool *ret_remote, int *ret_fd,
			struct mu_err *err)
{
	*ret_remote = (needs_tcp || !cli_door_local(c, door->node)) && door->addr && door->port;
	struct stream_ports from = {0};

	(void)mu_port_range_parse(c->conf.port_range, &from.first, &from.last);
	return stream_connect_from(
	    *ret_remote
		? mu_arena_printf(&c->arena, strchr(door->addr, ':') ? "tcp://[%s]:%u" : "tcp://%s:%u",
				  door->addr, door->port)
		: mu_arena_printf(&c->arena, "ipc://%s/agent.%s.sock", c->conf.run_dir, door->node),
	    from, CONNECT_MSEC, ret_fd, err);
}

bool cli_door_answers(struct cli *c, const struct cli_door *door)
{
	bool remote;
	int fd = -1;

	if (connect_once(c, door, false, &remote, &fd, NULL))
		return false;
	close(fd);
	return true;
}

int cli_doors_check_file_limit(size_t nodes, struct mu_err *err)
{
	enum { OTHER_FILES = 4 }; /* signals, and the files of the standard streams */
	size_t missing = nodes + OTHER_FILES - fd_limit_count_free(nodes + OTHER_FILES);

	if (!missing)
		return 0;
	return mu_fail(err, MU_ELIMIT,
		       "each node takes a connection, but only %d files may be open; raise ulimit -Hn to at least %zu",
		       getdtablesize(), (size_t)getdtablesize() + missing);
}

/* An agent that is being restarted is back in a moment. */
static int reach(struct cli *c, const struct cli_door *door, bool needs_tcp, bool *ret_remote, int *ret_fd,
		 struct mu_err *err)
{
	int rc = MU_ECONNECT;

	for (int tries = 0; tries < TRIES; tries++) {
		int64_t since_msec = cli_mono_msec();

		rc = connect_once(c, door, needs_tcp, ret_remote, ret_fd, err);
		if (rc == MU_ECONNECT && cli_doors_check_file_limit(1, err))
			return MU_ELIMIT;
		/* A port that drops packets has used up the whole wait in one try. */
		if (rc != MU_ECONNECT || cli_mono_msec() - since_msec > CONNECT_MSEC / 2 ||
		    told_to_stop(c, AGAIN_MSEC))
			break;
	}
	return rc;
}

int cli_door_find(struct cli *c, struct cli_door *door, struct mu_err *err)
{
	return cli_door_local(c, door->node) ? 0 : cli_doors_find(c, door, 1, err);
}

/* The whole of one message; RET_KIND is what it is. */
static int read_message(const struct cli *c, int fd, struct stream_reader *reader, struct mu_buf *whole,
			uint8_t *ret_kind, struct mu_err *err)
{
	struct stream_frame f;
	int rc;

	do {
		rc = read_frame(c, fd, reader, &f, err);
		if (rc)
			return rc;
	} while (f.kind == STREAM_PING || (rc = stream_join(whole, &f)) == 0);
	*ret_kind = f.kind;
	return rc < 0 ? mu_fail(err, rc, "The node's reply is too long") : 0;
}

static int refusal(struct cli *c, const struct mu_buf *whole, uint8_t kind, struct mu_err *err)
{
	const Mu__StepRefused *m = kind == STREAM_REFUSED
				       ? (Mu__StepRefused *)mu_pb_unpack(&mu__step_refused__descriptor,
									 whole->data, whole->len, &c->arena)
				       : NULL;

	if (!m)
		return mu_fail(err, MU_EPROTO, "Malformed reply from the node");
	if (m->busy)
		return m->code == MU_ENOTREADY ? CLI_NODE_STARTING : CLI_NODE_BUSY;
	return mu_fail(err, m->code ? m->code : MU_EINTERNAL, "%s",
		       m->text && *m->text ? m->text : mu_strerror(m->code));
}

/* One request to an agent, and its answer. */
struct call {
	const struct cli_job *job;
	const struct cli_door *door;
	uint8_t kind, answer_kind;
	struct mu_view body;
	int fd;
	struct stream_reader reader;
	struct mu_buf out, answer;
	unsigned silent_rounds;
};

static void hang_up(struct call *k)
{
	if (k->fd >= 0)
		close(k->fd);
	k->fd = -1;
	stream_reader_free(&k->reader);
	mu_buf_free(&k->out);
	mu_buf_free(&k->answer);
}

/* After CODE from a read: a paused agent is waited for while the job still has its node. The request is not sent
 * again, because the agent would then start the step twice. */
static bool keeps_waiting(struct cli *c, struct call *k, int code)
{
	struct cli_job job = *k->job;
	struct mu_err err = {0};

	if (code == MU_ETIMEOUT && job.waits_for_answer)
		return true;
	if (code != MU_ETIMEOUT || (k->kind != STREAM_STEP_ASK && k->kind != STREAM_HOLD) ||
	    ++k->silent_rounds == ANSWER_ROUNDS)
		return false;
	int rc = cli_job_ask(c, &job, 2, 0, &err);

	return rc ? cli_controllers_are_away(rc) : !cli_job_is_gone(&job, rc, k->door->node);
}

/* An agent without the job's key cannot authenticate its refusal, so the text is not shown. */
static int handshake_refused(struct cli *c, struct mu_view payload, struct mu_err *err)
{
	const Mu__StepRefused *m =
	    (Mu__StepRefused *)mu_pb_unpack(&mu__step_refused__descriptor, payload.data, payload.len, &c->arena);
	int code = m && m->code == MU_EJOBID ? MU_EJOBID : MU_EPERM;

	return mu_fail(err, code, "%s", mu_strerror(code));
}

static int encrypt_link(struct cli *c, struct call *k, struct mu_err *err)
{
	struct stream_handshake *handshake MU_CLEANUP(stream_handshake_free) =
	    stream_secure_hello(k->job->key, k->job->job, &k->out);
	struct stream_frame f;
	int rc = stream_send(k->fd, &k->reader, &k->out, err);

	if (!rc)
		rc = read_frame(c, k->fd, &k->reader, &f, err);
	if (rc)
		return rc;
	if (f.kind == STREAM_REFUSED)
		return handshake_refused(c, f.payload, err);
	return stream_secure_take_reply(handshake, k->door->node, f.payload, &k->reader, &k->out, err);
}

static int authenticate(struct cli *c, struct call *k, struct mu_err *err)
{
	struct stream_frame f;
	int rc = read_frame(c, k->fd, &k->reader, &f, err);

	while (keeps_waiting(c, k, rc))
		rc = read_frame(c, k->fd, &k->reader, &f, err);
	if (rc)
		return rc;
	if (f.kind != STREAM_HELLO || f.payload.len != STREAM_HELLO_BYTES)
		return mu_fail(err, MU_EPROTO, "Protocol error: the node's reply is not from muster-agent");
	/* A command on the node needs no key, but finds no Unix socket while a new agent replaces that. */
	if (!k->job->has_key && cli_door_local(c, k->door->node))
		return mu_fail(err, MU_ECONNECT, "The agent on %s is restarting; try again", k->door->node);
	if (!k->job->has_key)
		return mu_fail(err, MU_EPERM, "%s", mu_strerror(MU_EPERM));
	return encrypt_link(c, k, err);
}

/* Connects, sends the request, and reads an answer of kind WANTED into RET. Returns as cli_door_ask. */
static int exchange(struct cli *c, struct call *k, uint8_t wanted, const ProtobufCMessageDescriptor *type,
		    void **ret, struct mu_err *err)
{
	bool remote = false;
	struct cli_door door = *k->door;

	/* On the Unix socket, an agent knows only the job's owner and root. */
	bool needs_tcp = k->job->is_operator && geteuid() != 0;
	int rc = needs_tcp && !door.addr ? cli_doors_find(c, &door, 1, err) : 0;

	if (!rc)
		rc = reach(c, &door, needs_tcp, &remote, &k->fd, err);
	if (!rc && remote)
		rc = authenticate(c, k, err);
	if (rc)
		return rc;
	stream_put(&k->out, k->kind, 0, k->body.data, k->body.len);
	rc = stream_send(k->fd, &k->reader, &k->out, err);
	if (rc)
		return rc;
	do
		rc = read_message(c, k->fd, &k->reader, &k->answer, &k->answer_kind, err);
	while (keeps_waiting(c, k, rc));
	if (rc)
		return rc;
	if (k->answer_kind != wanted)
		return refusal(c, &k->answer, k->answer_kind, err);
	if (wanted == STREAM_USAGE) /* shown to others than its author; a grant's paths are to be opened */
		*ret = cli_unpack(c, type, (struct mu_view){k->answer.data, k->answer.len}, &c->arena);
	else
		*ret = mu_pb_unpack(type, k->answer.data, k->answer.len, &c->arena);
	return *ret ? 0 : mu_fail(err, MU_EPROTO, "Malformed reply from the node");
}

int cli_door_look(struct cli *c, const struct cli_job *j, const struct cli_door *door, struct mu_view body,
		  Mu__UsageReply **ret, struct mu_err *err)
{
	struct call k MU_CLEANUP(hang_up) = {.job = j, .door = door, .kind = STREAM_USAGE_ASK, .body = body, .fd = -1};
	void *reply = NULL;
	int rc = exchange(c, &k, STREAM_USAGE, &mu__usage_reply__descriptor, &reply, err);

	if (!rc)
		*ret = reply;
	return rc;
}

int cli_door_ask(struct cli *c, const struct cli_job *j, const struct cli_door *door, uint8_t kind,
		 struct mu_view body, int *ret_fd, struct stream_reader *ret_reader, Mu__StepGranted **ret,
		 struct mu_err *err)
{
	struct call k MU_CLEANUP(hang_up) = {.job = j, .door = door, .kind = kind, .body = body, .fd = -1};
	void *granted = NULL;
	int rc = exchange(c, &k, STREAM_GRANTED, &mu__step_granted__descriptor, &granted, err);

	if (rc)
		return rc;
	*ret = granted;
	cli_conf_adopt(c, (*ret)->setting, (*ret)->n_setting);
	*ret_fd = k.fd;
	*ret_reader = k.reader;
	k.fd = -1;
	k.reader = (struct stream_reader){0};
	return 0;
}
