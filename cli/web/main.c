/* cli/web/main.c: muster-web, the server of the REST API and the web page. See muster-web(8). */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cli/client/conf.h"
#include "cli/client/people.h"
#include "cli/web/command.h"
#include "cli/web/admission.h"
#include "cli/web/deadline.h"
#include "cli/web/login.h"
#include "cli/web/memory.h"
#include "cli/web/openapi.h"
#include "cli/web/routes.h"
#include "cli/web/server.h"
#include "cli/web/static_files.h"
#include "cli/web/upstream.h"
#include "log/os/daemon.h"
#include "log/os/diag.h"
#include "log/os/nss.h"
#include "proto/schema/version.h"

enum { PEM_MAX = 1 << 20, LIMIT_MAX = 1000000, EXIT_USAGE = 2, STOP_SEC = 5 };
enum {
	TLS_CERT = 256,
	TLS_KEY,
	BEHIND_TLS_PROXY,
	STATIC_DIR,
	MAX_CONNECTIONS,
	MAX_REQUESTS,
	MAX_STREAMS,
	MAX_MEMORY,
	RATE,
	OPENAPI,
	SIGN_ON,
	OIDC_ISSUER,
	OIDC_CLIENT,
	OIDC_SCOPE,
	OIDC_ORIGIN
};

static const char default_address[] = "127.0.0.1:6820";
static const char usage[] =
    "Usage: muster-web [OPTIONS] [HOST:PORT | :PORT | unix:PATH]...\n"
    "Serve the REST API and the web page. The default address is 127.0.0.1:6820.\n\n"
    "  -f, --conf=FILE          read this muster.conf or slurm.conf\n"
    "  -u, --user=USER          change to this user after opening the sockets and files\n"
    "      --tls-cert=FILE      serve HTTPS with this certificate chain (PEM)\n"
    "      --tls-key=FILE       and this private key (PEM)\n"
    "      --behind-tls-proxy   allow HTTP beyond loopback, because a proxy adds TLS\n"
    "      --oidc-issuer=URL    log users in at this OpenID Connect provider\n"
    "      --oidc-client=ID     as this public client\n"
    "      --oidc-scope=WORDS   with these scopes (default \"openid profile\")\n"
    "      --oidc-origin=URL    the host of its token endpoint, if that is not the issuer's\n"
    "      --sign-on=HEADER     log users in with the token that a proxy passes in HEADER\n"
    "      --static=DIR         serve the page from DIR; can be repeated\n"
    "      --max-connections=N  open connections for each address listened on (default 512)\n"
    "      --max-requests=N     requests in progress; a user gets a quarter (default 64)\n"
    "      --max-streams=N      open event streams; a user gets an eighth (default 128)\n"
    "      --max-memory=MIB     memory of the requests in progress; a user gets a quarter (default 8192)\n"
    "      --rate=N             requests a second for each user (default 50)\n"
    "      --openapi            print the OpenAPI document and exit\n"
    "  -t, --test               check the options and addresses, and exit\n"
    "  -v, --verbose            log every request\n"
    "  -h, --help               print this help\n"
    "  -V, --version            print the version\n";

static const struct option long_options[] = {
    {"conf", required_argument, NULL, 'f'},
    {"user", required_argument, NULL, 'u'},
    {"tls-cert", required_argument, NULL, TLS_CERT},
    {"tls-key", required_argument, NULL, TLS_KEY},
    {"behind-tls-proxy", no_argument, NULL, BEHIND_TLS_PROXY},
    {"oidc-issuer", required_argument, NULL, OIDC_ISSUER},
    {"oidc-client", required_argument, NULL, OIDC_CLIENT},
    {"oidc-scope", required_argument, NULL, OIDC_SCOPE},
    {"oidc-origin", required_argument, NULL, OIDC_ORIGIN},
    {"sign-on", required_argument, NULL, SIGN_ON},
    {"static", required_argument, NULL, STATIC_DIR},
    {"max-connections", required_argument, NULL, MAX_CONNECTIONS},
    {"max-requests", required_argument, NULL, MAX_REQUESTS},
    {"max-streams", required_argument, NULL, MAX_STREAMS},
    {"max-memory", required_argument, NULL, MAX_MEMORY},
    {"rate", required_argument, NULL, RATE},
    {"openapi", no_argument, NULL, OPENAPI},
    {"test", no_argument, NULL, 't'},
    {"verbose", no_argument, NULL, 'v'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {0},
};

struct settings {
	struct mu_arena arena;
	const char *user, *cert_path, *key_path;
	bool only_test;
	struct mu_buf static_dirs; /* const char * */
	struct web_server_options server;
	struct web_provider provider;
	struct web_limits limits;
	unsigned memory_mib;
	struct web_listeners listeners;
};

static int parse_limit(const char *option, const char *text, unsigned *ret, struct mu_err *err)
{
	int64_t number = 0;
	int code = mu_number_parse(option, text, 1, LIMIT_MAX, &number, err);

	if (!code)
		*ret = (unsigned)number;
	return code;
}

static int read_pem(struct settings *s, const char *path, const char **ret, struct mu_err *err)
{
	char *text = NULL;
	size_t len = 0;
	int code = cli_read_file(path, PEM_MAX, &s->arena, &text, &len, err);

	if (!code)
		*ret = text;
	return code;
}

static int take_option(struct settings *s, int option, const char *value, struct mu_err *err)
{
	switch (option) {
	case 'f':
		return setenv("SLURM_CONF", value, 1) ? mu_fail(err, MU_ENOMEM, "Out of memory") : 0;
	case 'u':
		s->user = value;
		return 0;
	case 'v':
		diag_set_level(DIAG_VERBOSE);
		return 0;
	case TLS_CERT:
		s->cert_path = value;
		s->listeners.has_tls = true;
		return 0;
	case TLS_KEY:
		s->key_path = value;
		return 0;
	case BEHIND_TLS_PROXY:
		s->listeners.has_tls = true;
		return 0;
	case 't':
		s->only_test = true;
		return 0;
	case SIGN_ON:
		if (!*value || strpbrk(value, ":=, \t\r\n"))
			return mu_fail(
			    err, MU_EINVAL,
			    "Invalid --sign-on: \"%.64s\"; expected a header name such as Authorization",
			    value);
		s->server.sign_on_header = value;
		return 0;
	case OIDC_ISSUER:
		s->provider.issuer = value;
		return 0;
	case OIDC_CLIENT:
		s->provider.client_id = value;
		return 0;
	case OIDC_SCOPE:
		s->provider.scope = value;
		return 0;
	case OIDC_ORIGIN:
		s->provider.origin = value;
		return 0;
	case STATIC_DIR:
		mu_buf_add(&s->static_dirs, (const void *)&value, sizeof value);
		return 0;
	case MAX_CONNECTIONS:
		return parse_limit("--max-connections", value, &s->server.connections, err);
	case MAX_REQUESTS:
		return parse_limit("--max-requests", value, &s->limits.requests, err);
	case MAX_STREAMS:
		return parse_limit("--max-streams", value, &s->limits.streams, err);
	case MAX_MEMORY:
		return parse_limit("--max-memory", value, &s->memory_mib, err);
	case RATE:
		return parse_limit("--rate", value, &s->limits.rate, err);
	default:
		return mu_fail(err, MU_ESYNTAX, "Try muster-web --help");
	}
}

/* True if OPTION only prints something. */
static bool print_information(int option)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (option == 'h')
		mu_buf_str(&text, usage);
	else if (option == 'V')
		mu_buf_str(&text, "muster-web " MU_VERSION "\n");
	else if (option == OPENAPI)
		web_openapi_write(web_route_tables, NULL, &text);
	if (text.len)
		(void)fputs((const char *)text.data, stdout);
	return text.len;
}

static int change_user(const char *name, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	uint32_t uid = 0;

	if (cli_user_id(name, &uid, err))
		return MU_EUSER;
	if (uid == getuid() && uid == geteuid())
		return 0;
	const struct passwd *user = nss_user_by_id(uid, &arena);

	if (!user)
		return mu_fail(err, MU_EUSER, "Invalid user: %s", name);
	if (setgroups(0, NULL) || setgid(user->pw_gid) || setuid(uid))
		return mu_fail(err, MU_EPERM, "Cannot change to user %s: %s", name, strerror(errno));
	return 0;
}

/* Root and SlurmUser can read the cluster's keys, and controllers obey them. */
static int drop_privileges(const struct settings *s, struct mu_err *err)
{
	uint32_t slurm_uid = 0;

	if (s->user && change_user(s->user, err))
		return err->code;
	(void)cli_user_id(web_upstream_conf()->slurm_user, &slurm_uid, NULL);
	if (getuid() == 0 || geteuid() == 0 || getuid() == slurm_uid)
		return mu_fail(err, MU_EPERM,
			       "Refusing to run as %s; use --user with an unprivileged account",
			       getuid() && geteuid() ? "SlurmUser" : "root");
	(void)prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
#ifdef __SANITIZE_ADDRESS__
	(void)prctl(PR_SET_DUMPABLE, 1, 0, 0, 0); /* the leak check traces its own process */
#else
	(void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* the memory holds users' tokens */
#endif
	return 0;
}

/* An installation may have been moved, so the page is first looked for beside the program. */
static int add_page(struct mu_err *err)
{
	char self[PATH_MAX] = "", dir[PATH_MAX + 32];

	if (readlink("/proc/self/exe", self, sizeof self - 1) > 0) {
		(void)snprintf(dir, sizeof dir, "%s/../share/muster/web", dirname(self));
		if (access(dir, X_OK) == 0)
			return web_static_add(dir, err);
	}
	return web_static_add(MU_WEB_DIR, err);
}

static int add_listeners(struct web_listeners *listeners, char **addresses, int count, struct mu_err *err)
{
	int code = count ? 0 : web_listeners_add(listeners, default_address, err);

	for (int i = 0; !code && i < count; i++)
		code = web_listeners_add(listeners, addresses[i], err);
	return code;
}

/* Opens no file and no socket. */
static int check_settings(const struct settings *s, char **addresses, int count, struct mu_err *err)
{
	struct web_listeners trial = {.has_tls = s->listeners.has_tls, .only_check = true};

	if (!s->cert_path != !s->key_path)
		return mu_fail(err, MU_EINVAL, "--tls-cert and --tls-key must be given together");
	if (web_login_set_provider(&s->provider, err))
		return MU_EINVAL;
	return add_listeners(&trial, addresses, count, err);
}

static int open_files(struct settings *s, struct mu_err *err)
{
	const char *const *dirs = (const char *const *)(const void *)s->static_dirs.data;

	if (s->cert_path && (read_pem(s, s->cert_path, &s->server.tls_cert, err) ||
			     read_pem(s, s->key_path, &s->server.tls_key, err)))
		return err->code;
	for (size_t i = 0; i < s->static_dirs.len / sizeof *dirs; i++)
		if (web_static_add(dirs[i], err))
			return err->code;
	return 0;
}

static int prepare(struct settings *s, char **addresses, int count, struct mu_err *err)
{
	struct rlimit files;

	if (open_files(s, err))
		return err->code;
	int code = web_upstream_open(err);
	if (!code)
		code = add_listeners(&s->listeners, addresses, count, err);
	if (code)
		return code;
	if (!s->static_dirs.len && add_page(err))
		diag_info("%s; only the REST API is served.", err->text);
	if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
	if (!freopen("/dev/null", "re", stdin) || chdir("/"))
		return mu_fail(err, MU_EIO, "Cannot detach from the terminal: %s", strerror(errno));
	return drop_privileges(s, err);
}

static void log_listeners(const struct settings *s)
{
	for (unsigned i = 0; i < s->listeners.count; i++) {
		const struct web_listener *l = &s->listeners.item[i];
		bool tls = s->server.tls_cert && !l->is_unix;

		if (i && l->address == l[-1].address)
			continue;
		diag_info("Serving %s on %s.", tls ? "HTTPS" : "HTTP", l->address);
	}
}

/* A request may be waiting for controllers that are down. Nothing is lost by leaving it. */
static void exit_now(int signal_number)
{
	_exit(0);
}

static int serve(const struct settings *s, struct mu_err *err)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	pthread_sigmask(SIG_BLOCK, &signals, NULL);
	daemon_start_foreground();
	web_limits_init(&s->limits);
	web_memory_init(s->memory_mib);
	web_command_init();
	int code = web_upstream_start(err);
	if (!code)
		code = web_server_start(&s->listeners, &s->server, err);
	if (!code) {
		log_listeners(s);
		daemon_ready(0);
		while (sigtimedwait(&signals, NULL, &(struct timespec){.tv_nsec = 250000000}) < 0)
			web_deadline_enforce(s->server.connections);
		(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = exit_now}, NULL);
		alarm(STOP_SEC);
	}
	web_server_stop();
	web_upstream_stop();
	alarm(0);
	web_limits_done();
	return code;
}

int main(int argc, char **argv)
{
	struct settings s = {.server.connections = 512,
			     .memory_mib = 8192,
			     .limits = {.requests = 64, .streams = 128, .rate = 50}};
	struct mu_err err = {0};
	int code = 0;

	(void)diag_open("muster-web", NULL, DIAG_INFO, 1);
	diag_catch_crashes();
	for (int option; !code && (option = getopt_long(argc, argv, "f:u:tvhV", long_options, NULL)) != -1;) {
		if (print_information(option)) {
			mu_buf_free(&s.static_dirs);
			return fflush(stdout) != 0;
		}
		code = take_option(&s, option, optarg, &err);
	}
	if (!code)
		code = check_settings(&s, argv + optind, argc - optind, &err);
	if (!code && !s.only_test)
		code = prepare(&s, argv + optind, argc - optind, &err);
	if (!code && !s.only_test)
		code = serve(&s, &err);
	if (code)
		(void)fprintf(stderr, "muster-web: fatal: %s\n", err.text);
	web_upstream_close();
	mu_buf_free(&s.static_dirs);
	mu_arena_free(&s.arena);
	return code == MU_ESYNTAX ? EXIT_USAGE : code != 0;
}
