/* log/ctld/rpc/join.c: see join.h. */
#include "log/ctld/rpc/join.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "log/auth/auth_join.h"
#include "log/client/conf_files.h"
#include "log/ctld/commit/propose.h"
#include "log/ctld/rpc/join_tokens.h"
#include "log/ctld/rpc/read_config.h"
#include "log/ctld/rpc/voters.h"
#include "log/ctld/runtime/clock.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "log/shared/address.h"
#include "proto/base/credential.h"
#include "proto/config/conf.h"
#include "proto/config/conf_net.h"
#include "proto/value/units.h"

enum { TOKEN_SEC_MAX = 24 * 3600, FILES_MAX = 256, FILE_BYTES_MAX = 64 << 20, USEC_PER_SEC = 1000000 };

/* A request that waits for another thread or for Raft. */
struct pending {
	struct ctl *ctl;
	struct ctl_req *req;
	Mu__JoinReply reply;
	struct mu_err err;
};

static struct pending *pending_new(struct ctl *c, struct ctl_req *req)
{
	struct pending p = {.ctl = c, .req = req, .reply = MU__JOIN_REPLY__INIT};

	return mu_arena_dup(&req->arena, &p, sizeof p);
}

static int check_token_request(const struct ctl *c, const struct ctl_req *req, int64_t *ret_sec,
			       struct mu_err *err)
{
	const char *not_member = ctl_member_not(c, &(Mu__Request){.ask_case = MU__REQUEST__ASK_MEMBER});
	const char *arg = req->request->control->arg;

	if (req->who.credential != MU_CREDENTIAL_SOCKET ||
	    (req->who.uid != 0 && req->who.uid != c->slurm_uid))
		return mu_fail(err, MU_EPERM,
			       "Join tokens are issued only to root or SlurmUser on a controller's own host");
	if (not_member)
		return mu_fail(err, MU_ENOTREADY, "%s", not_member);
	return mu_number_parse("the token's lifetime in seconds", arg ? arg : "", 1, TOKEN_SEC_MAX, ret_sec,
			       err);
}

static int make_token(struct ctl *c, struct ctl_req *req, struct mu_buf *out, struct mu_err *err)
{
	bool ipv6 = strchr(c->self->addr, ':') != NULL;
	struct mu_hash id;
	int64_t sec = 0;
	int rc = check_token_request(c, req, &sec, err);

	if (rc)
		return rc;
	auth_join_token_make(
	    &c->keys, mu_arena_printf(&req->arena, ipv6 ? "[%s]:%u" : "%s:%u", c->self->addr, c->self->port),
	    ctl_now_usec(c) + sec * USEC_PER_SEC, out, &id);
	return ctl_join_tokens_add(&id, sec, err);
}

int ctl_join_token(struct ctl *c, struct ctl_req *req, const char **ret_text)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf token = {0};
	struct mu_err err = {0};
	int rc = make_token(c, req, &token, &err);

	*ret_text = mu_arena_strdup(&req->arena, rc ? err.text : (const char *)token.data);
	return rc;
}

static bool find_member(struct ctl *c, const char *name, struct log_member *ret)
{
	struct log_member m[LOG_MEMBERS_MAX];
	size_t n = log_replica_members(c->replica, m, LOG_MEMBERS_MAX);

	for (size_t i = 0; i < n; i++) {
		if (strcmp(m[i].name, name) == 0) {
			*ret = m[i];
			return true;
		}
	}
	return false;
}

static void answer(struct pending *p, const char *status)
{
	const Mu__Config *active = sch_config(p->ctl->st);
	Mu__Reply reply = MU__REPLY__INIT;
	Mu__PingReply members = MU__PING_REPLY__INIT;

	ctl_fill_members(p->ctl, p->req, &members);
	p->reply.members = &members;
	p->reply.controller = active->controller;
	p->reply.n_controller = active->n_controller;
	reply.text = (char *)status;
	reply.answer_case = MU__REPLY__ANSWER_JOIN;
	reply.join = &p->reply;
	ctl_req_answer(p->ctl, p->req, &reply);
}

/* ---- fetching ---- */

static void record_file(void *arg, const char *name, const char *path)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf content = {0};
	struct pending *p = arg;
	Mu__JoinFile file = MU__JOIN_FILE__INIT;
	struct stat st = {0};
	int rc = stat(path, &st) ? -errno : files_read(AT_FDCWD, path, O_NONBLOCK, FILE_BYTES_MAX, &content);

	/* If the controller needs the file, the parser fails on it too. */
	if (rc) {
		diag_error("The new controller gets no %s: %s; copy it by hand.", path, strerror(-rc));
		return;
	}
	if (p->reply.n_file == FILES_MAX) {
		(void)mu_fail(&p->err, MU_ELIMIT, "The configuration has more than %d files.", FILES_MAX);
		return;
	}
	file.name = mu_arena_strdup(&p->req->arena, name);
	file.has_text = file.has_mode = true;
	file.text =
	    (ProtobufCBinaryData){content.len, mu_arena_dup(&p->req->arena, content.data, content.len)};
	file.mode = st.st_mode & ACCESSPERMS;
	p->reply.file[p->reply.n_file++] = mu_arena_dup(&p->req->arena, &file, sizeof file);
}

static void send_secret(struct ctl *c, void *arg)
{
	struct pending *p = arg;

	if (p->err.code) {
		(void)mu_wrap(&p->err, "Controller %s cannot send its configuration", c->opt.name);
		ctl_req_fail(c, p->req, MU_EIO, p->err.text);
		return;
	}
	if (ctl_join_tokens_use(&p->req->who, &p->err)) { /* It has been revoked while the files were read. */
		ctl_req_fail(c, p->req, MU_EAUTH, p->err.text);
		return;
	}
	diag_info("Sending the cluster key to %s, which presented a join token.", p->req->who.host);
	p->reply.has_secret = 1;
	p->reply.secret = (ProtobufCBinaryData){sizeof c->keys.cluster_secret, c->keys.cluster_secret};
	p->reply.has_rotations = c->keys.rotations.len > 0;
	p->reply.rotations = (ProtobufCBinaryData){c->keys.rotations.len, (uint8_t *)c->keys.rotations.data};
	p->reply.client_address = p->req->who.host;
	answer(p, NULL);
}

/* Reader thread. */
static void read_files(struct ctl *c, void *arg)
{
	struct pending *p = arg;
	struct mu_err err = {0};
	Mu__Config *config;

	p->reply.file = mu_arena_alloc(&p->req->arena, FILES_MAX * sizeof(Mu__JoinFile *));
	if (ctl_read_config_files(c, NULL, &err) == MU_EIO || /* They may hang. */
	    conf_files_list(c->opt.conf_path, record_file, p, &p->req->arena, &config, &err))
		(void)mu_fail(&p->err, MU_EIO, "%s", err.text);
	ctl_post(c, send_secret, p);
}

void ctl_join_fetch(struct ctl *c, struct ctl_req *req)
{
	ctl_read_task(c, read_files, pending_new(c, req));
}

/* ---- adding ---- */

static void append_controller(Mu__Config *config, const Mu__ControllerConf *entry, struct mu_arena *arena)
{
	Mu__ControllerConf **list =
	    mu_arena_alloc(arena, (config->n_controller + 1) * sizeof(Mu__ControllerConf *));

	for (size_t i = 0; i < config->n_controller; i++)
		list[i] = config->controller[i];
	list[config->n_controller++] = mu_arena_dup(arena, entry, sizeof *entry);
	config->controller = list;
}

void ctl_join_keep_members(struct ctl *c, Mu__ConfigSet *set, struct mu_arena *arena)
{
	const Mu__Config *active = sch_config(c->st);
	Mu__Config *config = set->config;
	size_t listed = config->n_controller, files = 0;
	struct log_member m;

	for (size_t i = 0; i < active->n_controller; i++) {
		const Mu__ControllerConf *entry = active->controller[i];

		if (entry->name && !mu_conf_controller(config, entry->name) &&
		    find_member(c, entry->name, &m))
			append_controller(config, entry, arena);
	}
	if (config->n_controller == listed || !set->n_file)
		return;
	set->file = mu_arena_dup(arena, set->file, set->n_file * sizeof(void *));
	for (size_t i = 0; i < set->n_file; i++)
		if (!set->file[i]->name || strcmp(set->file[i]->name, CONF_FILES_MAIN) != 0)
			set->file[files++] = set->file[i];
	set->n_file = files;
}

static void propose_entry(struct ctl *c, struct ctl_req *req)
{
	Mu__Config config = *sch_config(c->st);
	Mu__ConfigSet set = MU__CONFIG_SET__INIT;
	Mu__Event event = MU__EVENT__INIT;
	Mu__Author author = *req->author;

	append_controller(&config, req->request->join->self, &req->arena);
	set.config = &config;
	set.has_add_controllers = set.add_controllers = 1;
	author.has_operator_ = author.operator_ = 1;
	event.author = &author;
	event.kind_case = MU__EVENT__KIND_CONFIG_SET;
	event.config_set = &set;
	ctl_propose_event(c, &event, NULL);
}

static void on_added(void *arg, int code, uint64_t pos)
{
	struct pending *p = arg;
	const Mu__ControllerConf *self = p->req->request->join->self;

	if (code == MU_ECONNECT)
		(void)mu_fail(
		    &p->err, code,
		    "The leader, %s, cannot connect to port %u of %s; check that the address resolves there "
		    "and that the port is open, or give another with --address",
		    p->ctl->opt.name, self->peer_port, self->addr);
	else if (code == MU_EEXIST)
		(void)mu_fail(
		    &p->err, code,
		    "The controller at %s has the state of an earlier membership; stop it, move its "
		    "StateSaveLocation away, and join again",
		    self->addr);
	if (p->err.code)
		ctl_req_fail(p->ctl, p->req, code, p->err.text);
	else
		answer(p, "being added");
}

/* The name and address go into SlurmctldHost lines on other hosts. */
static bool is_valid(const Mu__ControllerConf *self, struct mu_arena *arena)
{
	Mu__ControllerConf parsed;

	return self && self->name && self->addr && strlen(self->name) < CTL_ADDRESS_BYTES && self->port &&
	       self->peer_port && self->port <= UINT16_MAX && self->peer_port <= UINT16_MAX &&
	       !strchr(self->name, ':') &&
	       mu_controller_address_parse(self->name, strlen(self->name), arena, &parsed) &&
	       mu_controller_address_parse(self->addr, strlen(self->addr), arena, &parsed) &&
	       strcmp(parsed.addr, self->addr) == 0;
}

/* Returns 0 if it has answered or will. */
static int advance(struct pending *p, bool *ret_adding, struct mu_err *err)
{
	struct ctl *c = p->ctl;
	const Mu__JoinAsk *ask = p->req->request->join;
	struct log_member m = {0};

	if (!is_valid(ask->self, &p->req->arena))
		return mu_fail(err, MU_EINVAL, "The new controller's name or address is invalid");
	if (!find_member(c, ask->self->name, &m)) {
		int rc = ctl_peer_address(c->conf, ask->self, m.address, err);

		(void)snprintf(m.name, sizeof m.name, "%s", ask->self->name);
		rc = rc ? rc : log_replica_add(c->replica, &m, on_added, p, err);
		*ret_adding = !rc;
		return rc;
	}
	if (m.id != ask->replica)
		return mu_fail(
		    err, MU_EEXIST,
		    "The cluster has another controller named %s; to replace it, run `muster controller "
		    "remove %s` first",
		    m.name, m.name);
	bool unlisted = !ask->tie_breaker && !mu_conf_controller(sch_config(c->st), m.name);
	if (unlisted)
		propose_entry(c, p->req);
	const char *status = unlisted			? "being added to SlurmctldHost"
			     : !ctl_is_caught_up(c, &m) ? "copying the cluster's data"
			     : ctl_promotions_due(c)	? "waiting to become a voter"
							: NULL;
	p->reply.has_done = 1;
	p->reply.done = !status;
	answer(p, status);
	return 0;
}

bool ctl_join_advance(struct ctl *c, struct ctl_req *req)
{
	struct mu_err err = {0};
	bool adding = false;
	int rc = advance(pending_new(c, req), &adding, &err);

	if (rc)
		ctl_req_fail(c, req, rc, err.text);
	return adding;
}
