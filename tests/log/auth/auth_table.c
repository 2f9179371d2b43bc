/* tests/log/auth/auth_table.c: the contract of log/auth/auth.h. Starts a munged of its own; without one that part says
 * why it is skipped. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sodium.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "log/auth/auth.h"
#include "log/auth/auth_discover.h"
#include "log/auth/auth_join.h"
#include "log/auth/auth_jwt.h"
#include "log/os/clock.h"
#include "tests/log/net/wire_help.h"

extern char **environ;
static char dir[] = "/tmp/mu-auth-XXXXXX";
static struct auth_keys cluster, agent, stranger;

static const char *in_dir(const char *name)
{
	static char path[8][256];
	static unsigned at;
	char *p = path[at++ % 8];
	snprintf(p, sizeof path[0], "%s/%s", dir, name);
	return p;
}

static int put_file(const char *name, const char *text, mode_t mode)
{
	int fd = open(in_dir(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	CHECK(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) && fchmod(fd, mode) == 0);
	return close(fd);
}

static char *slurp(const char *name)
{
	static char text[1024];
	int fd = open(in_dir(name), O_RDONLY | O_CLOEXEC);
	ssize_t n = read(fd, text, sizeof text - 1);
	CHECK(fd >= 0 && n > 0);
	close(fd);
	text[n] = '\0';
	return text;
}

static void make_keys(void)
{
	struct mu_err err = {0};
	struct stat st;
	uint8_t secret[64], key[32];
	CHECK(auth_keygen(in_dir("c.secret"), in_dir("c.pub"), &err) == 0);
	CHECK(auth_keygen(in_dir("n.secret"), in_dir("n.pub"), &err) == 0);
	CHECK(auth_keygen(in_dir("x.secret"), in_dir("x.pub"), &err) == 0);
	CHECK(stat(in_dir("c.secret"), &st) == 0 && (st.st_mode & 07777) == 0600);
	CHECK(stat(in_dir("c.pub"), &st) == 0 && (st.st_mode & 07777) == 0644);
	CHECK(auth_keygen(in_dir("c.secret"), in_dir("new.pub"), &err) == MU_EEXIST &&
	      strstr(err.text, "c.secret"));
	CHECK(auth_keygen(in_dir("new.secret"), in_dir("c.pub"), &err) == MU_EEXIST &&
	      access(in_dir("new.secret"), F_OK) < 0);
	CHECK(auth_keygen(in_dir("no/such.secret"), in_dir("no/such.pub"), &err) == MU_EIO);

	CHECK(auth_load_secret(in_dir("c.secret"), cluster.cluster_secret, cluster.cluster_public, &err) ==
	      0);
	cluster.has_secret = cluster.has_public = true;
	CHECK(auth_load_secret(in_dir("n.secret"), agent.node_secret, agent.node_public, &err) == 0);
	CHECK(auth_load_public(in_dir("c.pub"), agent.cluster_public, &err) == 0);
	agent.has_node = agent.has_public = true;
	CHECK(auth_load_secret(in_dir("x.secret"), secret, key, &err) == 0);
	stranger = agent;
	memcpy(stranger.node_secret, secret, 64);
	memcpy(stranger.node_public, key, 32);
	CHECK(memcmp(agent.cluster_public, cluster.cluster_public, 32) == 0);

	char text[65];
	auth_public_print(agent.cluster_public, text);
	CHECK(auth_public_parse(text, key) == 0 && memcmp(key, agent.cluster_public, 32) == 0);
	CHECK(strncmp(slurp("c.pub"), text, 64) == 0);
	memset(text, '0', 64); /* a point of small order */
	CHECK(auth_public_parse(text, key) == MU_ESYNTAX);
}

static void bad_key_files(void)
{
	char good[256], halves[256], open_mode[] = "bad";
	snprintf(good, sizeof good, "%s", slurp("n.secret"));
	snprintf(halves, sizeof halves, "%s", good);
	halves[100] = halves[100] == 'a' ? 'b' : 'a';
	const struct {
		const char *text;
		mode_t mode;
		int code;
		const char *cure;
	} table[] = {
	    {good, 0600, 0, ""},
	    {good, 0400, 0, ""},
	    {good, 0640, MU_EPERM, "chmod 600"},
	    {good, 0604, MU_EPERM, "chmod 600"},
	    {good, 0660, MU_EPERM, "chmod 600"},
	    {"", 0600, MU_ESYNTAX, "128"},
	    {"xyz", 0600, MU_ESYNTAX, "128"},
	    {halves, 0600, MU_ESYNTAX, "do not match"},
	    {slurp("n.pub"), 0600, MU_ESYNTAX, "128"},
	};
	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct mu_err err = {0};
		uint8_t secret[64];
		put_file(open_mode, table[i].text, table[i].mode);
		CHECK(auth_load_secret(in_dir("bad"), secret, NULL, &err) == table[i].code);
		CHECK(strstr(err.text, table[i].cure) && (!table[i].code || strstr(err.text, "/bad'")));
	}
	uint8_t key[32], secret[64];
	struct mu_err err = {0};
	CHECK(auth_load_secret(in_dir("none"), secret, key, &err) == MU_ENOENT && strstr(err.text, "none"));
	CHECK(auth_load_secret(dir, secret, key, &err) == MU_ESYNTAX);
	CHECK(auth_load_public(in_dir("c.secret"), key, &err) == MU_ESYNTAX);
	put_file("bad", slurp("c.pub"), 0664);
	CHECK(auth_load_public(in_dir("bad"), key, &err) == MU_EPERM && strstr(err.text, "chmod 644"));
}

static int lookup(void *arg, const char *node, uint8_t ret[32])
{
	if (strcmp(node, "n1") != 0 && strcmp(node, "n2") != 0)
		return MU_ENOENT;
	memcpy(ret, node[1] == '1' ? agent.node_public : stranger.node_public, 32);
	return 0;
}

static const struct wire_peer unix_peer = {
    .local = true, .uid = 1234, .gid = 99, .pid = 7, .address = "localhost"};
static const struct wire_peer plain_peer = {.address = "127.0.0.3:4444"};
static const struct wire_peer tcp_peer = {.address = "127.0.0.3:4444", .has_tls = true, .channel.binding = {1}};
static const struct wire_peer tcp_again = {.address = "127.0.0.3:5555", .has_tls = true, .channel.binding = {2}};
static const struct auth_sender process;

struct verdict {
	int code;
	struct auth_who who;
	struct mu_view body;
	struct mu_err err;
};

static struct mu_arena arena;

static struct verdict verify(const struct mu_buf *bytes, const struct wire_peer *peer, int64_t now)
{
	struct verdict v = {0};
	const struct auth_verifier verifier = {&cluster, now, lookup, NULL, &arena};
	v.code = auth_verify(&verifier, (struct mu_view){bytes->data, bytes->len}, peer, &v.who, &v.body, &v.err);
	CHECK((v.code != 0) == (v.err.text[0] != '\0'));
	if (v.code)
		CHECK(v.who.uid == UINT32_MAX && !v.who.is_node && v.who.credential == MU_CREDENTIAL_NONE && !v.body.data);
	return v;
}

static bool is_text(struct mu_view v, const char *text)
{
	return v.len == strlen(text) && memcmp(v.data, text, v.len) == 0;
}

/* Replaces OUT with a request that is made for the connection of PEER. */
static int pack(const struct auth_sender *sender, const struct wire_peer *peer, const char *body, struct mu_buf *out)
{
	mu_buf_reset(out);
	return auth_request_pack(sender, peer->has_tls ? &peer->channel : NULL, view(body), out, NULL);
}

static void socket_peers(void)
{
	struct mu_buf out = {0};
	struct mu_view body;
	CHECK(pack(&process, &unix_peer, "hello", &out) == 0);
	struct verdict v = verify(&out, &unix_peer, 0);
	CHECK(v.code == 0 && is_text(v.body, "hello") && v.who.uid == 1234 && v.who.gid == 99 &&
	      !v.who.is_node);
	CHECK(v.who.credential == MU_CREDENTIAL_SOCKET && strcmp(v.who.host, "localhost") == 0);
	v = verify(&out, &tcp_peer, 0); /* the same bytes over a network prove nothing */
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "127.0.0.3"));
	v = verify(&out, &plain_peer, 0);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "needs TLS"));
	CHECK(pack(&process, &unix_peer, "", &out) == 0); /* an empty body is a body */
	v = verify(&out, &unix_peer, 0);
	CHECK(v.code == 0 && v.body.len == 0 && v.body.data);
	mu_buf_reset(&out);
	auth_reply_pack(view("the answer"), &out);
	CHECK(auth_reply_unpack((struct mu_view){out.data, out.len}, &body, NULL) == 0 && is_text(body, "the answer"));
	mu_buf_free(&out);
}

static void nodes(void)
{
	const struct {
		const char *node;
		const uint8_t *shown_key;
		const char *refusal;
	} table[] = {
	    {"n1", agent.node_public, NULL},
	    {"n2", stranger.node_public, NULL},
	    {"n2", agent.node_public, "does not match node n2's enrolled key"},
	    {"n1", cluster.cluster_public, "does not match"},
	    {"n1", NULL, "does not match"},
	    {"n3", agent.node_public, "node n3 is not enrolled"},
	};
	struct mu_buf out = {0};
	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct wire_peer peer = {.address = "[::1]:4444", .has_tls = true};
		peer.channel.has_peer_key = table[i].shown_key != NULL;
		memcpy(peer.channel.peer_key, table[i].shown_key ? table[i].shown_key : agent.node_public, 32);
		CHECK(pack(&(struct auth_sender){.node = table[i].node}, &peer, "poll", &out) == 0);
		struct verdict v = verify(&out, &peer, 0);
		if (table[i].refusal)
			CHECK(v.code == MU_EAUTH && strstr(v.err.text, table[i].refusal));
		else
			CHECK(v.code == 0 && v.who.is_node && strcmp(v.who.node, table[i].node) == 0 &&
			      v.who.credential == MU_CREDENTIAL_NODE_KEY && is_text(v.body, "poll"));
		CHECK(strcmp(v.who.host, "::1") == 0);
		CHECK(verify(&out, &unix_peer, 0).code == MU_EAUTH && verify(&out, &plain_peer, 0).code == MU_EAUTH);
	}
	mu_buf_free(&out);
}

static void join_tokens(void)
{
	const int64_t expiry = INT64_C(1700000000) * 1000000;
	struct mu_buf text = {0}, out = {0};
	struct auth_join_token token;
	struct mu_hash id;
	auth_join_token_make(&cluster, "127.0.0.1:6817", expiry, &text, &id);
	CHECK(auth_join_token_parse((char *)text.data, &token, NULL) == 0 && !strcmp(token.address, "127.0.0.1:6817"));
	CHECK(pack(&(struct auth_sender){.join = &token}, &tcp_peer, "join", &out) == 0);
	struct verdict v = verify(&out, &tcp_peer, expiry - 1);
	CHECK(v.code == 0 && v.who.credential == MU_CREDENTIAL_JOIN_TOKEN && v.who.uid == UINT32_MAX &&
	      memcmp(&v.who.join_token, &id, sizeof id) == 0);
	v = verify(&out, &tcp_peer, expiry);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "expired"));
	CHECK(verify(&out, &plain_peer, expiry - 1).code == MU_EAUTH);
	for (size_t i = 0; i < token.len; i++) {
		token.bytes[i] ^= 1;
		CHECK(pack(&(struct auth_sender){.join = &token}, &tcp_peer, "join", &out) == 0);
		CHECK(verify(&out, &tcp_peer, expiry - 1).code == MU_EAUTH);
		token.bytes[i] ^= 1;
	}
	mu_buf_free(&text);
	mu_buf_free(&out);
}

static void malformed(void)
{
	static const struct {
		const char *bytes;
		size_t len;
		int code;
	} table[] = {
	    {"", 0, MU_EVERSION},
	    {"\x12\x01x", 3, MU_EVERSION},		  /* no version */
	    {"\x08\x02\x12\x01x", 5, MU_EVERSION},	  /* a later one */
	    {"\x08\x01", 2, MU_EPROTO},			  /* no body */
	    {"\x08\x01\x12\x05x", 5, MU_EPROTO},	  /* a length beyond the end */
	    {"\x08\x01\x12\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01x", 14, MU_EPROTO},
	    {"\x08\x01\x12\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x01", 14,
	     MU_EPROTO},						     /* a varint without end */
	    {"\x08\x01\x12\x01x\x12\x01y", 8, MU_EPROTO},		     /* two bodies */
	    {"\x08\x01\x08\x01\x12\x01x", 7, MU_EPROTO},		     /* two versions */
	    {"\x0a\x01\x01\x12\x01x", 6, MU_EPROTO},			     /* version of another type */
	    {"\x08\x01\x12\x01x\x22\x02n/", 9, MU_EPROTO},		     /* a bad name */
	    {"\x08\x01\x12\x01x\x22\x00", 7, MU_EPROTO},		     /* an empty one */
	    {"\x08\x01\x12\x01x\x03", 6, MU_EPROTO},	  /* a group */
	    {"\x08\x01\x12\x01x\x00", 6, MU_EPROTO},	  /* field 0 */
	    {"\x08\x01\x12\x01x\xf8\x01\x01", 8, 0},	  /* a later field is skipped */
	    {"\x08\x01\x12\x01x\xfd\x01\x01\x01\x01\x01", 11, 0},
	    {"\x08\x01\x12\x01x\xf9\x01\x01\x01\x01\x01\x01\x01\x01\x01", 15, 0},
	    {"\x08\x01\x12\x01x\x42", 6, MU_EPROTO},
	};
	for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
		struct mu_buf b = {0};
		mu_buf_add(&b, table[i].bytes, table[i].len);
		struct verdict v = verify(&b, &unix_peer, 0);
		if (v.code != table[i].code)
			fprintf(stderr, "row %zu: %d %s\n", i, v.code, v.err.text);
		CHECK(v.code == table[i].code);
		mu_buf_free(&b);
	}
	/* Millions of unknown fields are not even counted. */
	struct mu_buf b = {0};
	mu_buf_str(&b, "\x08\x01\x12\x01x");
	for (int i = 0; i < 100; i++)
		mu_buf_add(&b, "\xf8\x01\x01", 3);
	CHECK(verify(&b, &unix_peer, 0).code == MU_EPROTO);
	mu_buf_free(&b);
}

/* ---- MUNGE ---- */

static pid_t munged(void)
{
	const char *program = "/usr/sbin/munged";
	if (access(program, X_OK) < 0) {
		printf("skipped: munged is not installed: MUNGE is not tested\n");
		return 0;
	}
	char key[129];
	memset(key, 'k', 128);
	key[128] = '\0';
	put_file("munge.key", key, 0400);
	char args[5][300];
	snprintf(args[0], sizeof args[0], "--socket=%s", in_dir("munge.sock"));
	snprintf(args[1], sizeof args[1], "--key-file=%s", in_dir("munge.key"));
	snprintf(args[2], sizeof args[2], "--pid-file=%s", in_dir("munge.pid"));
	snprintf(args[3], sizeof args[3], "--log-file=%s", in_dir("munge.log"));
	snprintf(args[4], sizeof args[4], "--seed-file=%s", in_dir("munge.seed"));
	char *argv[] = {"munged", "--force", "--foreground", args[0], args[1],
			args[2],  args[3],   args[4],	     NULL};
	posix_spawn_file_actions_t quiet;
	posix_spawn_file_actions_init(&quiet);
	posix_spawn_file_actions_addopen(&quiet, 2, "/dev/null", O_WRONLY, 0);
	pid_t pid = 0;
	CHECK(posix_spawn(&pid, program, &quiet, NULL, argv, environ) == 0);
	posix_spawn_file_actions_destroy(&quiet);
	auth_munge_socket(in_dir("munge.sock"));
	struct mu_buf out = {0};
	for (int i = 0; i < 1000; i++) {
		if (pack(&process, &tcp_peer, "x", &out) == 0) {
			mu_buf_free(&out);
			return pid;
		}
		clock_sleep_msec(10);
	}
	CHECK(!"munged answers");
	return 0;
}

static void munge_users(void)
{
	struct mu_buf out = {0};
	CHECK(pack(&process, &tcp_peer, "submit", &out) == 0);
	struct verdict v = verify(&out, &tcp_again, 0);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "another connection"));
	CHECK(verify(&out, &plain_peer, 0).code == MU_EAUTH && verify(&out, &unix_peer, 0).code == MU_EAUTH);
	v = verify(&out, &tcp_peer, 0);
	CHECK(v.code == 0 && v.who.uid == getuid() && v.who.gid == getgid() && !v.who.is_node &&
	      v.who.credential == MU_CREDENTIAL_MUNGE && is_text(v.body, "submit"));
	uint8_t *p = memmem(out.data, out.len, "MUNGE:", 6);
	p[40] ^= 1;
	v = verify(&out, &tcp_peer, 0);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "MUNGE"));
	mu_buf_free(&out);
}

/* The message reaches the server on the connection in OWNER. */
static int answer_about_key(struct dialog_link *link, struct mu_view message, enum dialog_effect effect,
			    struct mu_buf *out, struct mu_err *err)
{
	CHECK(auth_discover_answer(&cluster, true, message, link->owner, out));
	return 0;
}

static int reflect(struct dialog_link *link, struct mu_view message, enum dialog_effect effect, struct mu_buf *out,
		   struct mu_err *err)
{
	mu_buf_add(out, message.data, message.len);
	return 0;
}

/* Neither a relay between two connections nor the client's own credential vouches for a key. */
static void discovery(void)
{
	struct dialog_link link = {"tcp://127.0.0.1:1", DIALOG_TLS, tcp_peer.channel, false, answer_about_key,
				   (void *)&tcp_peer};
	uint8_t key[32];
	uint32_t uid = UINT32_MAX;
	memcpy(link.channel.peer_key, cluster.cluster_public, 32);
	CHECK(auth_discover_server(&link, key, &uid, NULL) == 0 && uid == getuid() &&
	      memcmp(key, cluster.cluster_public, 32) == 0);
	CHECK(auth_discover_check_server(&link, cluster.cluster_public, NULL) == 0);
	CHECK(auth_discover_check_server(&link, agent.node_public, NULL) == MU_EAUTH);
	link.owner = (void *)&tcp_again;
	CHECK(auth_discover_server(&link, key, &uid, NULL) == MU_EAUTH);
	link.exchange = reflect;
	CHECK(auth_discover_server(&link, key, &uid, NULL) == MU_EAUTH);
}

static void munge_gone(void)
{
	struct mu_buf out = {0};
	struct mu_err err = {0};
	auth_munge_socket(in_dir("nobody.sock"));
	CHECK(auth_request_pack(&process, &tcp_peer.channel, view("x"), &out, &err) == MU_EAUTH &&
	      strstr(err.text, "munged") && out.len == 0);
}

static void users(void)
{
	struct auth_user u = {0};
	struct mu_err err = {0};
	CHECK(auth_user_lookup(0, &u, &err) == 0 && strcmp(u.user, "root") == 0 && u.gid == 0);
	CHECK(auth_user_lookup(0x7ffffff0, &u, &err) == MU_EUSER && strstr(err.text, "2147483632"));
}

/* A token speaks for its user until its time is over. */
static void tokens(const char *as_user)
{
	const int64_t now = INT64_C(1700000000) * 1000000, sec = 1000000;
	struct mu_buf token = {0}, other = {0}, out = {0};
	struct auth_jwt jwt;
	const struct auth_jwt_claims claims = {getuid(), "ann", now / sec, now / sec + 3600, 0, 0};
	auth_jwt_init(&jwt);
	cluster.tokens = &jwt.checker;
	auth_jwt_issue(&jwt, cluster.cluster_secret, &claims, &token);
	struct auth_bearer bearer = {(const char *)token.data, as_user};
	const struct auth_sender sender = {.bearer = &bearer};
	CHECK(pack(&sender, &tcp_peer, "a question", &out) == 0);
	struct verdict v = verify(&out, &tcp_peer, now);
	CHECK(v.code == 0 && v.who.uid == getuid() && v.who.credential == MU_CREDENTIAL_TOKEN &&
	      is_text(v.body, "a question"));
	CHECK(!v.who.as_user == !as_user);
	v = verify(&out, &tcp_again, now);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "another connection"));
	CHECK(verify(&out, &plain_peer, now).code == MU_EAUTH && verify(&out, &unix_peer, now).code == MU_EAUTH);
	cluster.tokens = NULL;
	v = verify(&out, &tcp_peer, now);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "is disabled"));
	cluster.tokens = &jwt.checker;
	v = verify(&out, &tcp_peer, now + 3600 * sec);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "expired"));
	auth_jwt_issue(&jwt, stranger.node_secret, &claims, &other);
	bearer.token = (const char *)other.data;
	CHECK(pack(&sender, &tcp_peer, "q", &out) == 0);
	v = verify(&out, &tcp_peer, now);
	CHECK(v.code == MU_EAUTH && strstr(v.err.text, "not issued by this cluster"));
	static const char *const none[] = {"", "a.b", "a.b.c", "a:b.c"};
	for (size_t i = 0; i < sizeof none / sizeof *none; i++) {
		bearer.token = none[i];
		CHECK(pack(&sender, &tcp_peer, "q", &out) == MU_EAUTH);
	}
	cluster.tokens = NULL;
	mu_buf_free(&token);
	mu_buf_free(&other);
	mu_buf_free(&out);
}

int main(void)
{
	CHECK(mkdtemp(dir) != NULL);
	make_keys();
	bad_key_files();
	socket_peers();
	nodes();
	join_tokens();
	tokens(NULL);
	tokens("bob");
	malformed();
	users();
	pid_t pid = munged();
	if (pid) {
		munge_users();
		discovery();
		kill(pid, SIGTERM);
		waitpid(pid, NULL, 0);
	}
	munge_gone();
	auth_munge_socket(NULL);
	mu_arena_free(&arena);
	static const char *const files[] = {
	    "c.secret",	 "c.pub",     "n.secret",   "n.pub",	 "x.secret",   "x.pub",		 "bad",
	    "munge.key", "munge.log", "munge.seed", "munge.pid", "munge.sock", "munge.sock.lock"};
	for (size_t i = 0; i < sizeof files / sizeof *files; i++)
		unlink(in_dir(files[i]));
	CHECK(rmdir(dir) == 0);
	return 0;
}
