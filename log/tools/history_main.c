/* log/tools/history_main.c: muster-history: the offline verbs over one controller's directory. `muster VERB` runs it.
 * It never writes to an archive; `controller recover` alone changes a directory, and says what that means. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <grp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/auth.h"
#include "log/auth/auth_rotation.h"
#include "log/client/progress.h"
#include "log/os/safe_open.h"
#include "log/raft/replica.h"
#include "log/shared/analysis_child.h"
#include "log/tools/archive/archive.h"
#include "log/tools/archive/audit_main.h"
#include "log/tools/archive/capture.h"
#include "log/tools/archive/fork.h"
#include "log/shared/address.h"
#include "log/shared/setup.h"
#include "log/tools/sim/sim.h"
#include "log/tools/archive/restore.h"
#include "log/tools/archive/salvage.h"
#include "log/tools/whatif/whatif.h"
#include "log/os/diag.h"
#include "log/shared/state_dir.h"
#include "proto/value/restore_hold.h"
#include "proto/config/conf.h"
#include "proto/value/units.h"
#include "proto/schema/version.h"
#include "query/audit/history.h"
#include "query/store/keep.h"
#include "proto/value/json.h"

static const char USAGE[] =
    "Usage: muster-history COMMAND [DIR] [OPTIONS...]\n"
    "DIR is a controller's StateSaveLocation (default: this host's).\n"
    "\n"
    "Commands:\n"
    "  replay [DIR]              rebuild the state; print position, digest and chain\n"
    "  audit replay [DIR|FILE]   verify recorded or captured scheduling decisions\n"
    "  audit version             print this program's planner and feature version\n"
    "  log verify [DIR]          check the hash chain; report the first bad position\n"
    "  log dump [DIR]            print all entries, one line per event or data chunk\n"
    "  log tail [DIR]            print the latest entries\n"
    "  controller recover DIR    form a single-controller cluster after quorum loss\n"
    "\n"
    "Commands with their own --help:\n"
    "  capture JOB|@POS FILE     save an anonymized scheduling decision\n"
    "  sim ...                   simulate the scheduler on a workload\n"
    "  whatif ...                replay history with a different configuration\n"
    "  bisect ...                find the event that changed wait times\n"
    "  archive export|import ... export history to a signed file, or import one\n"
    "  fork DIR                  start a sandbox copy with simulated nodes\n"
    "  restore BACKUP DIR        restore a controller's state from a backup\n"
    "\n"
    "Options:\n"
    "  --from START, --to END    range, as times or @POSITION (default: everything)\n"
    "  -n COUNT                  number of entries for log tail (default: 10)\n"
    "  --name NAME               controller name (default: the last component of\n"
    "                            DIR, or the host name)\n"
    "  --auditor PATH            muster-history of another planner version, for audit\n"
    "                            replay; may be repeated\n"
    "  --json                    print JSON lines\n"
    "  --i-have-lost-the-others  confirm for recover that the loss is permanent\n"
    "  --discard-damaged-history let recover give up history that cannot be read\n"
    "  -f FILE                   configuration file\n"
    "\n"
    "Help options:\n"
    "  -h, --help                print this help and exit\n"
    "  -V, --version             print the version and exit\n";

struct args {
	const char *conf, *dir, *name, *from_text, *to_text;
	uint64_t from, to, count;
	bool json, lost, discard;
	struct audit_options audit;
};

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: %s\n", err->text);
	return 1;
}

static int print_line(void *arg, const char *text, size_t len)
{
	(void)arg;
	return fwrite(text, 1, len, stdout) == len ? 0 : MU_EIO;
}

/* "@N", "N", or a time: FIRST the first entry that is not before it, else the last that is not behind it. */
static int read_pos(struct view *v, const char *text, bool first, uint64_t *ret, struct mu_err *err)
{
	int64_t n = 0;
	int code;

	if (*text == '@' || !text[strspn(text, "0123456789")]) {
		code =
		    mu_number_parse(first ? "--from" : "--to", text + (*text == '@'), 0, INT64_MAX, &n, err);
		*ret = (uint64_t)n;
		return code;
	}
	code = whatif_moment(v, text, &n, err);
	if (!code)
		code = view_pos_at(v, n - first, ret, err);
	if (code)
		return code;
	*ret += first;
	if (!*ret || *ret > view_pos(v))
		return mu_fail(err, MU_ENOENT, "nothing is recorded %s %s", first ? "since" : "up to", text);
	return 0;
}

/* Also finds the positions of A. */
static int open_view(struct args *a, struct view **ret, struct mu_err *err)
{
	struct mu_arena arena = {0};
	int code = ctl_archive_open(a->dir, NULL, NULL, &arena, ret, err);

	if (!code && a->from_text)
		code = read_pos(*ret, a->from_text, true, &a->from, err);
	if (!code && a->to_text)
		code = read_pos(*ret, a->to_text, false, &a->to, err);
	if (!code && a->to && a->to < a->from)
		code = mu_fail(err, MU_EINVAL, "nothing is recorded between --from and --to");
	mu_arena_free(&arena);
	return code;
}

static int replay(struct args *a)
{
	char digest[65], chain[65];
	struct hist_replay r = {0};
	struct mu_err err = {0};
	struct view *v = NULL;
	uint64_t bad = 0;
	int code = open_view(a, &v, &err);

	if (!code)
		code = hist_replay(v, a->from, a->to, NULL, NULL, &r, &bad, &err);
	view_close(v);
	if (code)
		return die(&err);
	progress_pause();
	mu_hash_print(&r.digest, digest);
	mu_hash_print(&r.chain, chain);
	if (a->json) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
		struct mu_json j = json_line(&line);

		json_unsigned(&j, "pos", r.last);
		json_text(&j, "digest", digest);
		json_text(&j, "chain", chain);
		json_unsigned(&j, "first", r.first);
		json_unsigned(&j, "events", r.events);
		json_unsigned(&j, "voided", r.voided);
		json_unsigned(&j, "passed_over", r.passed);
		json_unsigned(&j, "digests_checked", r.digests_checked);
		json_unsigned(&j, "records_missing", r.records.missing);
		fputs(json_line_end(&j), stdout);
	} else {
		printf("pos %llu digest %s chain %s\n"
		       "applied %llu events of positions %llu to %llu, %llu rejected; compared %llu recorded "
		       "digests\n",
		       (unsigned long long)r.last, digest, chain, (unsigned long long)r.events,
		       (unsigned long long)r.first, (unsigned long long)r.last, (unsigned long long)r.voided,
		       (unsigned long long)r.digests_checked);
	}
	if (r.passed && !a->json)
		printf("skipped %llu positions, as the controllers did\n", (unsigned long long)r.passed);
	if (r.records.missing) {
		(void)mu_fail(&err, MU_ENOENT,
			      "job records are missing: %llu, the first of job %u. A controller restores those that an earlier "
			      "release dropped when it starts; if some are still missing once it has logged that, replace it",
			      (unsigned long long)r.records.missing, r.records.first_job);
		return die(&err);
	}
	if (!a->json)
		printf("every finished job has its record\n");
	return 0;
}

static int audit(struct args *a)
{
	struct mu_err err = {0};
	struct view *v = NULL;

	a->audit.path = a->dir;
	a->audit.json = a->json;
	if (capture_is(a->dir))
		return audit_capture(&a->audit);
	int code = open_view(a, &v, &err);
	a->audit.from = a->from;
	a->audit.to = a->to;
	int status = code ? die(&err) : audit_archive(v, &a->audit);
	view_close(v);
	return status;
}

/* The statement of the archive's cut, where there is one: signed by the key that the configuration names, else by the one that
 * State was founded with. */
static int verify_cut(const struct args *a, struct view *v, struct mu_err *err)
{
	struct mu_arena arena = {0};
	Mu__Config *conf = NULL;
	struct mu_hash statement;
	uint8_t key[32];
	const char *key_path = NULL;
	Mu__Cut *cut = NULL;
	int code = view_cut(v, &arena, &cut, err);

	if (code == MU_ENOENT) {
		mu_arena_free(&arena);
		return 0;
	}
	if (!code)
		code = ctl_load_conf(ctl_conf_path(a->conf), &arena, &conf, err);
	if (!code)
		key_path = mu_arena_printf(&arena, "%s/cluster.pub", mu_conf_MusterKeyDir(conf));
	if (!code)
		code = auth_load_public(key_path, key, err);
	if (!code) {
		mu_cut_hash(cut, &statement);
		if (cut->signature.len != AUTH_SIGN_BYTES || !auth_rotation_signer(key_path, cut->pos, &statement, cut->signature.data))
			code = mu_fail(err, MU_EAUTH,
				       "The purge record at position %llu is not signed by this cluster",
				       (unsigned long long)cut->pos);
	} else {
		(void)mu_wrap(err, "Verifying the signature of the purge record");
	}
	progress_pause();
	if (!code)
		fprintf(a->json ? stderr : stdout,
			"entries up to position %llu are no longer kept: %s, configured by %s at position "
			"%llu; signed by the cluster\n",
			(unsigned long long)cut->pos, cut->rule,
			cut->author && *cut->author ? cut->author : "cluster bootstrap",
			(unsigned long long)cut->conf_pos);
	progress_resume();
	mu_arena_free(&arena);
	return code;
}

static int verify(struct args *a)
{
	struct mu_err err = {0};
	struct view *v = NULL;
	uint64_t bad = 0, last;
	int code = open_view(a, &v, &err);

	if (!code)
		code = verify_cut(a, v, &err);
	if (!code)
		code = view_verify(v, a->from, a->to, &bad, &err);
	last = v ? view_pos(v) : 0;
	view_close(v);
	progress_pause();
	if (code && bad) {
		fprintf(stderr, "muster: error: position %llu: %s\n", (unsigned long long)bad, err.text);
		return 1;
	}
	if (code)
		return die(&err);
	if (a->json) {
		MU_CLEANUP(mu_buf_free) struct mu_buf line = {0};
		struct mu_json j = json_line(&line);

		json_bool(&j, "whole", true);
		json_unsigned(&j, "pos", a->to ? a->to : last);
		fputs(json_line_end(&j), stdout);
	} else {
		printf("the hash chain is intact up to position %llu\n",
		       (unsigned long long)(a->to ? a->to : last));
	}
	return 0;
}

static int dump(struct args *a, bool tail)
{
	struct mu_err err = {0};
	struct view *v = NULL;
	int code = open_view(a, &v, &err);
	uint64_t from = a->from, last;

	if (!code && tail) {
		last = view_pos(v);
		from = last > a->count ? last - a->count + 1 : view_archive_first(v);
	}
	progress_pause();
	if (!code && view_pos(v))
		code = hist_dump(v, from, a->to, a->json, print_line, NULL, &err);
	view_close(v);
	return code ? die(&err) : 0;
}

/* Root must not follow the links of a state directory's owner, nor leave files there that musterd cannot open. */
static int become_owner(const char *dir, struct mu_err *err)
{
	struct stat st;
	int fd = safe_open(dir, O_PATH | O_DIRECTORY, 0), code = 0;

	if (fd < 0)
		return mu_fail(err, MU_EIO, "cannot open %s: %s", dir, safe_open_error(errno));
	if (fstat(fd, &st) || (geteuid() == 0 && st.st_uid && (setgroups(0, NULL) || setgid(st.st_gid) || setuid(st.st_uid))))
		code = mu_fail(err, MU_EPERM, "cannot switch to the owner of %s: %s", dir, strerror(errno));
	close(fd);
	return code;
}

static int recover(const struct args *a, const Mu__Config *conf)
{
	const char *slash = strrchr(a->dir, '/'), *name = a->name ? a->name : slash ? slash + 1 : a->dir;
	const Mu__ControllerConf *self = NULL;
	char address[64], raft[4096];
	struct mu_err err = {0};

	progress_pause();
	if (!a->lost) {
		fprintf(stderr,
			"muster: error: recover turns %s into a single-controller cluster: changes stored "
			"only on the other controllers are lost, and those controllers are permanently "
			"excluded; to confirm, repeat with --i-have-lost-the-others\n",
			a->dir);
		return 1;
	}
	for (size_t i = 0; i < conf->n_controller; i++)
		if (!strcmp(conf->controller[i]->name, name))
			self = conf->controller[i];
	if (!self) {
		fprintf(
		    stderr,
		    "muster: error: %s is not listed in SlurmctldHost; specify the controller with --name\n",
		    name);
		return 1;
	}
	(void)snprintf(raft, sizeof raft, "%s/raft", a->dir);
	if (ctl_peer_address(conf, self, address, &err))
		return die(&err);
	struct salvage salvage = {.dir = a->dir, .name = name, .address = address};
	if (a->discard && salvage_allow_discard(&salvage, conf, &err))
		return die(&err);
	if (become_owner(a->dir, &err))
		return die(&err);
	for (unsigned tries = 0;; tries++) { /* a killed controller's threads may need a moment to let go of its lock */
		int code = salvage_run(&salvage, &err);

		if (!code)
			code = state_note_ids_lost(a->dir, &err);
		if (!code)
			code = log_replica_recover(raft, name, address, &err);
		if (!code)
			break;
		if (code != MU_EBUSY || tries == 20)
			return die(&err);
		(void)usleep(100000);
	}
	printf("controller %s is now a single-controller cluster; changes stored only on the other "
	       "controllers are lost\n"
	       "start its musterd and add replacements with `muster controller join`; the old controllers are "
	       "excluded\n" MU_RESTORE_HOLD_ADVICE,
	       name);
	return 0;
}

static uint64_t number(const char *what, const char *text)
{
	struct mu_err err = {0};
	int64_t n;

	if (mu_number_parse(what, text, 0, INT64_MAX, &n, &err)) {
		fprintf(stderr, "muster: error: %s\n", err.text);
		exit(1);
	}
	return (uint64_t)n;
}

static void options(struct args *a, int argc, char **argv)
{
	static const struct option longs[] = {
		{"from", required_argument, NULL, 1}, {"to", required_argument, NULL, 2},
		{"name", required_argument, NULL, 3}, {"json", no_argument, NULL, 4},
		{"discard-damaged-history", no_argument, NULL, 7},
		{"i-have-lost-the-others", no_argument, NULL, 5}, {"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'}, {"auditor", required_argument, NULL, 6}, {NULL, 0, NULL, 0}};
	int o;

	while ((o = getopt_long(argc, argv, "f:n:hV", longs, NULL)) != -1) {
		switch (o) {
		case 1:
			a->from_text = optarg;
			break;
		case 2:
			a->to_text = optarg;
			break;
		case 3:
			a->name = optarg;
			break;
		case 4:
			a->json = true;
			break;
		case 7:
			a->discard = true;
			break;
		case 5:
			a->lost = true;
			break;
		case 6:
			if (a->audit.auditor_count == AUDIT_AUDITORS_MAX) {
				fprintf(stderr, "muster: error: --auditor can be given at most %d times\n", AUDIT_AUDITORS_MAX);
				exit(1);
			}
			a->audit.auditors[a->audit.auditor_count++] = optarg;
			break;
		case 'f':
			a->conf = optarg;
			break;
		case 'n':
			a->count = number("-n", optarg);
			break;
		case 'V':
			printf("slurm %s (muster %s)\n", MU_SLURM_VERSION, MU_VERSION);
			exit(0);
		case 'h':
			fputs(USAGE, stdout);
			exit(0);
		default:
			fprintf(stderr, "Try \"muster-history --help\" for more information\n");
			exit(1);
		}
	}
}

/* The configuration, and the directory that it names when none was given. */
static int place(struct args *a, struct mu_arena *arena, Mu__Config **ret_conf, bool need_conf)
{
	struct mu_err err = {0};
	int code = 0;

	if (need_conf || !a->dir)
		code = ctl_load_conf(ctl_conf_path(a->conf), arena, ret_conf, &err);
	if (code)
		return die(&err);
	if (a->dir)
		return 0;
	a->dir = ctl_archive_dir(*ret_conf, a->name, arena);
	return 0;
}

static int run(int argc, char **argv)
{
	struct args a = {.count = 10};
	struct mu_arena arena = {0};
	Mu__Config *conf = NULL;
	const char *verb, *word = "";
	int code;

	if (argc > 1 && !strcmp(argv[1], "sim"))
		return sim_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "whatif"))
		return whatif_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "bisect"))
		return bisect_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "restore"))
		return restore_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "archive"))
		return archive_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "capture"))
		return capture_main(argc - 1, argv + 1);
	if (argc > 1 && !strcmp(argv[1], "fork"))
		return fork_main(argc - 1, argv + 1);
	options(&a, argc, argv);
	if (optind >= argc) {
		fputs(USAGE, stderr);
		return 1;
	}
	verb = argv[optind++];
	if ((!strcmp(verb, "log") || !strcmp(verb, "controller") || !strcmp(verb, "audit")) && optind < argc)
		word = argv[optind++];
	if (optind < argc)
		a.dir = argv[optind++];
	if (optind < argc) {
		fprintf(stderr, "muster: error: unexpected argument \"%s\"\n", argv[optind]);
		return 1;
	}
	if (a.audit.auditor_count && (strcmp(verb, "audit") || strcmp(word, "replay"))) {
		fprintf(stderr, "muster: error: --auditor applies only to audit replay\n");
		return 1;
	}
	/* deploy/keep-auditor and the auditors of later versions parse this line. */
	if (!strcmp(verb, "audit") && !strcmp(word, "version")) {
		printf("planner %u level %u\n", hist_planner_version(), MU_LEVEL);
		return 0;
	}
	code = place(&a, &arena, &conf, !strcmp(word, "recover"));
	if (code)
		return code;
	if (!strcmp(verb, "replay"))
		code = replay(&a);
	else if (!strcmp(verb, "audit") && !strcmp(word, "replay"))
		code = audit(&a);
	else if (!strcmp(word, "verify"))
		code = verify(&a);
	else if (!strcmp(word, "dump") || !strcmp(word, "tail"))
		code = dump(&a, !strcmp(word, "tail"));
	else if (!strcmp(word, "recover"))
		code = recover(&a, conf);
	else {
		fprintf(stderr,
			"muster: error: unknown command \"%s%s%s\"; expected replay, sim, whatif, bisect, "
			"fork, capture, restore, archive, audit acts, audit replay, log verify, "
			"log dump, log tail or controller recover\n",
			verb, *word ? " " : "", word);
		code = 1;
	}
	mu_arena_free(&arena);
	return code;
}

/* A reader beside a controller needs a descriptor for each table: see view_open. */
static void raise_file_limit(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files))
		return;
	files.rlim_cur = files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files);
}

int main(int argc, char **argv)
{
	analysis_child_begin();
	raise_file_limit();
	if (sodium_init() < 0) /* selects the fastest BLAKE2b for this CPU */
		abort();
	(void)diag_open("muster", NULL, DIAG_ERROR, 1);
	/* Each command pauses this before it prints its result. */
	progress_begin(argc > 1 ? argv[1] : "");
	hist_observe(progress_set);
	int code = run(argc, argv);
	progress_end();
	return code;
}
