/* log/tools/sim/sim_main.c: the words of `muster sim`. */
#include "log/tools/sim/sim.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "log/client/progress.h"
#include "log/os/clock.h"
#include "log/tools/sim/demo.h"
#include "log/tools/sim/teams.h"
#include "log/shared/setup.h"
#include "proto/base/alloc.h"
#include "proto/value/units.h"

static const char USAGE[] =
    "Usage: muster sim --swf FILE[.gz] [--procs N] [OPTIONS...]\n"
    "       muster sim --csv FILE[.gz] --nodes N|--conf FILE [OPTIONS...]\n"
    "       muster sim --archive DIR [OPTIONS...]\n"
    "       muster sim --generate JOBS --procs N [OPTIONS...]\n"
    "       muster sim --openb NODES.csv[.gz] --tasks TASKS.csv[.gz] [OPTIONS...]\n"
    "       muster sim --demo --conf FILE --into DIR [--seed N]\n"
    "Run the scheduler on a workload in virtual time and report job wait times.\n"
    "\n"
    "Workload:\n"
    "  --swf FILE       trace in the Standard Workload Format, plain or compressed\n"
    "  --csv FILE       trace of GPU jobs by team, with a header; plain or compressed\n"
    "    --columns LIST   headings that are not recognized, as in team=dept,gpus=cards;\n"
    "                     the roles are submit, duration, start, end, gpus, workers,\n"
    "                     team, user, limit, idle_after and idle_for\n"
    "    --from TIME      leave out earlier submissions: 2017-11-05, or seconds\n"
    "    --to TIME        leave out submissions from then on\n"
    "    --gpus-per-node N  of the --nodes (default: 8)\n"
    "    --set KEY=VALUE...  a team's quota, limit or Fairshare, as in\n"
    "                     account:lab:QuotaTRES=gres/gpu=64; without --conf, also a\n"
    "                     configuration key\n"
    "  --archive DIR    jobs that ran in a controller's StateSaveLocation, with their\n"
    "                   run times, arrays, dependencies, accounts and reservations;\n"
    "                   heterogeneous components become separate jobs\n"
    "  --generate JOBS  generate this many jobs\n"
    "    --seed N         random seed (default: 1)\n"
    "    --load PERCENT   load as a percentage of the CPUs (default: 90)\n"
    "    --users N        number of users (default: 20)\n"
    "    --begin SECONDS  start, in Unix time (default: 1000000000)\n"
    "    --year           add accounts, arrays, dependencies, failed and cancelled\n"
    "                     jobs, reservations, node failures and configuration\n"
    "                     changes; every job fits on one node\n"
    "  --demo           an invented week of a GPU cluster that ends now; DIR becomes\n"
    "                   the StateSaveLocation of the one controller in FILE\n"
    "  --openb FILE     node table of the openb GPU trace\n"
    "    --tasks FILE     its task table\n"
    "    --select RULE    pack (the default), first (first fit), spread (least loaded\n"
    "                     node) or few (first fit, nodes with fewer GPUs first)\n"
    "    --shards         give tasks the parts of a GPU that they ask for\n"
    "    --sample PERCENT draw tasks by --seed until they ask for this share of all GPUs\n"
    "    --stay           never end tasks, to measure how many fit\n"
    "  --checkpoint-interval TIME\n"
    "                   assume that jobs save their work this often, as in 30 (minutes)\n"
    "                   or 1:00:00, and resume from there when they are preempted\n"
    "  --data-loading TIME  every job loads data for this long at each start\n"
    "  --stall TIME     all jobs wait for their storage for this long, once\n"
    "    --stall-after TIME  so long after the first submission (default: at once)\n"
    "\n"
    "Cluster:\n"
    "  --procs N        number of processors (default: from the SWF header)\n"
    "  --nodes N        number of equal nodes; must divide --procs (default: 1)\n"
    "  --conf FILE      take nodes, partitions and scheduler settings from FILE\n"
    "  --policy POLICY  fcfs (no backfill), easy (reserve for the first pending job),\n"
    "                   conservative (reserve for all), responsive (short jobs first)\n"
    "                   or default (as configured)\n"
    "  --steps N        split scheduling cycles after N work units (default: never)\n"
    "\n"
    "Output:\n"
    "  --out FILE       SWF with the simulated wait time in field 3; with --csv, a CSV\n"
    "                   file of all runs\n"
    "  --report FILE    JSON statistics per job class, user and team\n"
    "  --svg FILE       plot of node usage over time\n"
    "  --into DIR       full archive in DIR/view, as a controller would write it\n";

enum { SET_MAX = 4096, GPUS_PER_NODE = 8 };

struct args {
	struct trace_options csv;
	const char *set[SET_MAX];
	size_t set_count;
	uint64_t gpus_per_node;
	uint32_t checkpoint_sec;
	struct sch_sim_storage storage;
	const char *openb, *tasks, *select;
	bool stay, year, demo, shards;
	const char *swf, *archive, *conf, *policy, *out, *report, *svg, *into;
	uint64_t generate, seed, load, users, procs, nodes, steps, begin, sample;
};

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: sim: %s\n", err->text);
	return 1;
}

static uint64_t number(const char *what, const char *text, int64_t low, int64_t high)
{
	struct mu_err err = {0};
	int64_t n;

	if (mu_number_parse(what, text, low, high, &n, &err))
		exit(die(&err));
	return (uint64_t)n;
}

enum { OPT_SWF = 1, OPT_ARCHIVE, OPT_GENERATE, OPT_SEED, OPT_LOAD, OPT_USERS, OPT_PROCS, OPT_NODES, OPT_CONF, OPT_POLICY, OPT_OUT, OPT_REPORT,
       OPT_SVG, OPT_STEPS, OPT_OPENB, OPT_TASKS, OPT_SELECT, OPT_STAY, OPT_INTO, OPT_YEAR, OPT_BEGIN, OPT_DEMO, OPT_SHARDS, OPT_SAMPLE,
       OPT_CSV, OPT_COLUMNS, OPT_FROM, OPT_TO, OPT_GPUS_PER_NODE, OPT_SET, OPT_CHECKPOINT, OPT_DATA_LOADING, OPT_STALL, OPT_STALL_AFTER };

static int64_t duration_usec(const char *option, const char *text)
{
	struct mu_err err = {0};
	int64_t sec = 0;

	if (mu_pause_parse(text, &sec, NULL) || sec < 0 || sec > INT32_MAX) {
		mu_fail(&err, MU_EINVAL, "--%s is \"%s\"; give minutes, or [DAYS-]HOURS:MINUTES:SECONDS", option, text);
		exit(die(&err));
	}
	return sec * 1000000;
}

/* Takes the value of --set, and the KEY=VALUE words that follow it. */
static void add_settings(struct args *a, int argc, char **argv)
{
	for (const char *word = optarg;; word = argv[optind++]) {
		struct mu_err err = {0};

		if (!strchr(word, '='))
			mu_fail(&err, MU_EINVAL, "--set takes KEY=VALUE, not \"%s\"", word);
		if (a->set_count == SET_MAX)
			mu_fail(&err, MU_EINVAL, "--set is given more than %d times", SET_MAX);
		if (err.code)
			exit(die(&err));
		a->set[a->set_count++] = word;
		if (optind == argc || argv[optind][0] == '-')
			return;
	}
}

static void options(struct args *a, int argc, char **argv)
{
	static const struct option longs[] = {
		{"swf", 1, NULL, OPT_SWF}, {"archive", 1, NULL, OPT_ARCHIVE}, {"generate", 1, NULL, OPT_GENERATE}, {"seed", 1, NULL, OPT_SEED},
		{"load", 1, NULL, OPT_LOAD}, {"users", 1, NULL, OPT_USERS}, {"procs", 1, NULL, OPT_PROCS}, {"nodes", 1, NULL, OPT_NODES},
		{"conf", 1, NULL, OPT_CONF}, {"policy", 1, NULL, OPT_POLICY}, {"out", 1, NULL, OPT_OUT}, {"report", 1, NULL, OPT_REPORT},
		{"svg", 1, NULL, OPT_SVG}, {"steps", 1, NULL, OPT_STEPS}, {"openb", 1, NULL, OPT_OPENB}, {"tasks", 1, NULL, OPT_TASKS}, {"select", 1, NULL, OPT_SELECT}, {"stay", 0, NULL, OPT_STAY}, {"into", 1, NULL, OPT_INTO}, {"year", 0, NULL, OPT_YEAR}, {"begin", 1, NULL, OPT_BEGIN},
		{"demo", 0, NULL, OPT_DEMO}, {"shards", 0, NULL, OPT_SHARDS}, {"sample", 1, NULL, OPT_SAMPLE},
		{"csv", 1, NULL, OPT_CSV}, {"columns", 1, NULL, OPT_COLUMNS}, {"from", 1, NULL, OPT_FROM}, {"to", 1, NULL, OPT_TO},
		{"gpus-per-node", 1, NULL, OPT_GPUS_PER_NODE}, {"set", 1, NULL, OPT_SET}, {"checkpoint-interval", 1, NULL, OPT_CHECKPOINT},
		{"data-loading", 1, NULL, OPT_DATA_LOADING}, {"stall", 1, NULL, OPT_STALL}, {"stall-after", 1, NULL, OPT_STALL_AFTER}, {"help", 0, NULL, 'h'}, {NULL, 0, NULL, 0}};
	const char **words[] = {[OPT_SWF] = &a->swf, [OPT_ARCHIVE] = &a->archive, [OPT_CONF] = &a->conf, [OPT_POLICY] = &a->policy, [OPT_OUT] = &a->out,
				[OPT_REPORT] = &a->report, [OPT_SVG] = &a->svg, [OPT_OPENB] = &a->openb, [OPT_TASKS] = &a->tasks, [OPT_SELECT] = &a->select, [OPT_INTO] = &a->into,
				[OPT_CSV] = &a->csv.path, [OPT_COLUMNS] = &a->csv.columns, [OPT_FROM] = &a->csv.from, [OPT_TO] = &a->csv.to};
	uint64_t *numbers[] = {[OPT_GENERATE] = &a->generate, [OPT_SEED] = &a->seed, [OPT_LOAD] = &a->load, [OPT_USERS] = &a->users,
			       [OPT_PROCS] = &a->procs, [OPT_NODES] = &a->nodes, [OPT_STEPS] = &a->steps, [OPT_BEGIN] = &a->begin};
	struct mu_err err = {0};
	int o, at = 0;

	while ((o = getopt_long(argc, argv, "h", longs, &at)) != -1) {
		if (o == 'h') {
			fputs(USAGE, stdout);
			exit(0);
		}
		if (o == '?') {
			fputs("Try \"muster sim --help\" for more information\n", stderr);
			exit(1);
		}
		if (o == OPT_STAY)
			a->stay = true;
		else if (o == OPT_SHARDS)
			a->shards = true;
		else if (o == OPT_SAMPLE)
			a->sample = number(longs[at].name, optarg, 1, 1000);
		else if (o == OPT_GPUS_PER_NODE)
			a->gpus_per_node = number(longs[at].name, optarg, 1, 64);
		else if (o == OPT_SET)
			add_settings(a, argc, argv);
		else if (o == OPT_CHECKPOINT)
			(void)sim_checkpoint_interval(optarg, &a->checkpoint_sec, &err);
		else if (o == OPT_DATA_LOADING)
			a->storage.loading_usec = duration_usec(longs[at].name, optarg);
		else if (o == OPT_STALL)
			a->storage.stall_usec = duration_usec(longs[at].name, optarg);
		else if (o == OPT_STALL_AFTER)
			a->storage.stall_after_usec = duration_usec(longs[at].name, optarg);
		else if (o == OPT_DEMO)
			a->demo = true;
		else if (o == OPT_YEAR)
			a->year = true;
		else if ((size_t)o < sizeof words / sizeof *words && words[o])
			*words[o] = optarg;
		else
			*numbers[o] = number(longs[at].name, optarg, o == OPT_SEED ? 0 : 1,
							    o == OPT_SEED ? INT64_MAX : o == OPT_BEGIN ? 4000000000 : 100000000);
		if (err.code)
			exit(die(&err));
	}
	if (optind < argc) {
		fprintf(stderr, "muster: error: sim: unexpected argument \"%s\"\n", argv[optind]);
		exit(1);
	}
}

/* ---- what the machine is ---- */

static const struct policy {
	const char *name, *lines;
} POLICIES[] = {
	{"fcfs", "SchedulerType=sched/builtin\n"},
	{"easy", "SchedulerType=sched/backfill\nSchedulerParameters=bf_max_job_test=1,bf_resolution=1,bf_window=10000000\n"},
	{"conservative", "SchedulerType=sched/backfill\nSchedulerParameters=bf_max_job_test=1000000,bf_resolution=1,bf_window=10000000\n"},
	{"responsive", "SchedulerType=sched/backfill\nMusterSchedulerPolicy=responsive\n"},
	{"default", ""},
};

static int policy(const char *name, const char **ret_lines, struct mu_err *err)
{
	for (size_t i = 0; i < sizeof POLICIES / sizeof POLICIES[0]; i++)
		if (!strcmp(POLICIES[i].name, name)) {
			*ret_lines = POLICIES[i].lines;
			return 0;
		}
	return mu_fail(err, MU_EINVAL, "unknown policy \"%s\"; expected fcfs, easy, conservative, responsive or default",
		       name);
}

/* A machine of processors and nothing else. */
static int plain_machine(const struct args *a, const char *lines, uint64_t procs, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	uint64_t nodes = a->nodes ? a->nodes : 1;

	if (!procs)
		return mu_fail(err, MU_EINVAL,
			       "the workload does not specify a processor count: use --procs");
	if (procs % nodes || procs / nodes > 65536)
		return mu_fail(
		    err, MU_EINVAL,
		    "cannot divide %llu processors into %llu equal nodes of at most 65536 CPUs: use --nodes",
		    (unsigned long long)procs, (unsigned long long)nodes);
	const char *text = mu_arena_printf(arena,
					   "ClusterName=sim\nSlurmctldHost=sim\nSelectTypeParameters=CR_CPU\nSlurmdTimeout=0\nPriorityType=priority/basic\n%s"
					   "NodeName=n[1-%llu] CPUs=%llu\nPartitionName=all Nodes=ALL Default=YES MaxTime=UNLIMITED\n",
					   lines, (unsigned long long)nodes, (unsigned long long)(procs / nodes));
	return mu_conf_parse("sim", text, NULL, NULL, NULL, arena, ret, err);
}

/* Another policy over a configuration that was read. */
static void set_key(Mu__Config *c, struct mu_arena *arena, const char *key, const char *value)
{
	for (size_t i = 0; i < c->n_key; i++)
		if (!strcasecmp(c->key[i]->key, key)) {
			c->key[i]->value = (char *)value;
			return;
		}
	Mu__KeyValue **list = mu_arena_alloc(arena, (c->n_key + 1) * sizeof list[0]);
	if (c->n_key)
		memcpy(list, c->key, c->n_key * sizeof list[0]);
	list[c->n_key] = mu_arena_alloc(arena, sizeof *list[0]);
	mu__key_value__init(list[c->n_key]);
	list[c->n_key]->key = (char *)key;
	list[c->n_key]->value = (char *)value;
	c->key = list;
	c->n_key++;
}

static void set_policy(Mu__Config *c, struct mu_arena *arena, const char *lines)
{
	char *text = mu_arena_strdup(arena, lines), *save = NULL;

	for (char *l = strtok_r(text, "\n", &save); l; l = strtok_r(NULL, "\n", &save)) {
		char *equals = strchr(l, '=');
		*equals = 0;
		set_key(c, arena, l, equals + 1);
	}
}

/* Nodes do not fall silent in virtual time. */
static int machine(const struct args *a, struct sim_work *w, Mu__Config *own, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	const char *lines = "";
	int code = policy(a->policy ? a->policy : "default", &lines, err);

	if (code)
		return code;
	if (!a->conf && !own)
		return plain_machine(a, lines, a->procs ? a->procs : w->procs, arena, ret, err);
	*ret = own;
	if (a->conf)
		code = ctl_load_conf_with_notes(a->conf, NULL, arena, ret, err);
	if (code)
		return code;
	set_policy(*ret, arena, lines);
	if (a->policy && !strcmp(a->policy, "responsive"))
		(*ret)->has_is_current = (*ret)->is_current = true;
	else if (*lines)
		set_key(*ret, arena, mu_conf_keys[MU_KEY_MusterSchedulerPolicy].name, mu_conf_MusterSchedulerPolicy(NULL));
	(*ret)->has_slurmd_timeout_sec = 1;
	(*ret)->slurmd_timeout_sec = 0;
	return 0;
}

static int read_teams(const struct args *a, struct sim_teams *teams, struct mu_arena *arena, Mu__Config **ret, struct mu_err *err)
{
	const char *lines = "";
	int code = trace_read(&a->csv, &teams->trace, err);

	if (code)
		return code;
	if (a->conf && (a->nodes || a->gpus_per_node))
		return mu_fail(err, MU_EINVAL, "--conf has the nodes, so leave out --nodes and --gpus-per-node");
	if (a->conf) {
		code = sim_teams_check_only_limits(teams, err);
		code = code ? code : machine(a, teams->work, NULL, arena, ret, err);
	} else {
		code = policy(a->policy ? a->policy : "default", &lines, err);
		code = code ? code : sim_teams_machine(teams, a->nodes, a->gpus_per_node ? a->gpus_per_node : GPUS_PER_NODE, lines, ret, err);
	}
	return code ? code : sim_teams_make_jobs(teams, *ret, err);
}

static uint64_t cpus_of(const Mu__Config *c)
{
	uint64_t cpus = 0;

	for (size_t i = 0; i < c->n_node; i++)
		cpus += sim_cpus_of_node(c->node[i]);
	return cpus;
}

/* ---- the workload ---- */

static void generate(const struct args *a, const Mu__Config *c, struct sim_work *w)
{
	uint64_t cpus = cpus_of(c), most = a->year && c->n_node ? sim_cpus_of_node(c->node[0]) : cpus;
	struct sch_sim_model m = {.seed = a->seed, .jobs = (uint32_t)a->generate, .users = (uint32_t)a->users, .load_percent = (uint32_t)a->load, .cpus = cpus,
				  .cpus_max = (uint32_t)(most < UINT32_MAX ? most : UINT32_MAX), .begin_usec = w->begin_usec};

	w->job = mu_calloc(a->generate, sizeof w->job[0]);
	w->count = w->cap = (uint32_t)a->generate;
	sch_sim_generate(&m, &w->arena, w->job);
	if (a->year)
		sch_sim_year(&m, c, &w->arena, w->job, &w->act, &w->acts);
}

struct eyes {
	struct sim_picture *picture;
	struct sim_openb *openb;
	struct sim_teams *teams; /* if their runs are to be written */
	const struct sch_state *st;
	const Mu__Config *conf;
	struct sim_work *w;
	uint32_t ended;
};

static int watch(void *arg, enum sch_sim_what what, uint32_t job, const Mu__Start *start, const uint8_t *event, size_t len)
{
	struct eyes *e = arg;

	(void)event, (void)len;
	if (what == SCH_SIM_ENDED)
		progress_set(++e->ended, e->w->count);
	if (e->picture && what == SCH_SIM_STARTED)
		sim_picture_start(e->picture, job, start, e->w->job[job].start_usec);
	if (e->picture && what == SCH_SIM_ENDED)
		sim_picture_end(e->picture, job, e->w->job[job].end_usec);
	if (e->teams && what == SCH_SIM_STARTED)
		sim_teams_started(e->teams, job, start);
	if (e->teams && what == SCH_SIM_ENDED)
		sim_teams_ended(e->teams, job);
	if (e->openb && what == SCH_SIM_STARTED)
		sim_openb_started(e->openb, e->st, e->conf, job);
	if (e->openb && what == SCH_SIM_ENDED)
		return sim_openb_ended(e->openb, e->st, e->conf, job);
	return 0;
}

static int simulate(const struct args *a, struct sim_work *w, struct sim_openb *openb, struct sim_teams *teams, const Mu__Config *conf,
		    const char *source, struct mu_err *err)
{
	struct sch_sim_figures f;
	struct sch_sim *sim = NULL;
	struct eyes eyes = {.w = w};
	struct sch_sim_watch watcher = {.arg = &eyes, .tell = watch};
	const char *name = a->policy ? a->policy : "default";
	struct mu_err refusal = {0};
	int64_t before_usec = clock_mono_usec();
	struct sch_sim_tap tap = {.entry = sim_into_entry};
	int code = 0;

	if (a->into && !(tap.arg = sim_into_new(a->into, err)))
		return MU_EIO;
	code = sch_sim_new_tapped(conf, w->begin_usec, tap.arg ? &tap : NULL, &sim, err);
	if (!code && teams)
		code = sim_teams_prepare(teams, sim, err);
	if (code) {
		sch_sim_free(sim);
		return sim_into_close(tap.arg, code, err);
	}
	sch_sim_digest_on_demand(sim);
	sch_sim_assume_checkpoints(sim, a->checkpoint_sec);
	sch_sim_assume_storage(sim, &a->storage);
	eyes.teams = a->out ? teams : NULL;
	if (a->svg)
		eyes.picture = sim_picture_new(conf);
	eyes.openb = openb;
	eyes.st = sch_sim_state(sim);
	eyes.conf = conf;
	sch_sim_plan(sim, w->act, w->acts);
	code = sch_sim_run(sim, w->job, w->count, (uint32_t)a->steps, &watcher, &f, &refusal);
	if (openb && code == SIM_OPENB_OVER)
		code = 0;
	if (code)
		*err = refusal;
	struct sim_report r = {.w = w, .f = &f, .source = source, .policy = name,
			       .seconds = (double)(clock_mono_usec() - before_usec) / 1e6};
	r.columns = teams ? (char *)teams->trace.columns.data : NULL;
	progress_pause();
	if (!code && f.refused)
		fprintf(stderr, "muster: sim: %u jobs were rejected; first error: %s\n", f.refused,
			refusal.text);
	if (!code)
		sim_report_print(&r, stdout);
	if (!code && openb)
		sim_openb_print(openb, eyes.st, stdout);
	if (!code && a->out)
		code = teams ? sim_teams_write_runs(teams, a->out, err) : sim_swf_write(a->out, w, name, err);
	if (!code && a->report)
		code = sim_report_write(&r, a->report, err);
	if (!code && a->svg)
		code = sim_picture_write(eyes.picture, a->svg, w, mu_arena_printf(&w->arena, "%s, policy %s", source, name), err);
	sim_picture_free(eyes.picture);
	sch_sim_free(sim);
	return sim_into_close(tap.arg, code, err);
}

static const char *source_of(const struct args *a)
{
	const char *const names[] = {a->swf, a->csv.path, a->archive, a->openb};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (names[i])
			return names[i];
	return "generated";
}

int sim_main(int argc, char **argv)
{
	struct args a = {.seed = 1, .load = 90, .users = 20, .begin = 1000000000};
	struct sim_work w = {0};
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Config *conf = NULL, *own = NULL;
	struct sim_openb openb = {.w = &w};
	struct sim_teams teams = {.work = &w, .set = a.set};
	int code = 0;

	options(&a, argc, argv);
	teams.set_count = a.set_count;
	if (a.demo && (a.swf || a.csv.path || a.checkpoint_sec || a.storage.loading_usec || a.storage.stall_usec || a.archive || a.generate || a.openb || a.policy || a.out || a.report || a.svg))
		return die(&(struct mu_err){.text = "--demo takes only --conf, --into and --seed"});
	if (a.demo)
		return sim_demo(a.conf, a.into, a.seed, &err) ? die(&err) : 0;
	w.begin_usec = (int64_t)a.begin * 1000000;
	openb.stay = a.stay;
	openb.shards = a.shards;
	openb.sample_percent = a.sample;
	openb.seed = a.seed;
	openb.first_fit = a.select && strcmp(a.select, "pack") != 0;
	openb.spread = a.select && !strcmp(a.select, "spread");
	openb.by_gpus = a.select && !strcmp(a.select, "few");
	if (!!a.swf + !!a.csv.path + !!a.archive + !!a.generate + !!a.openb != 1 || !a.openb != !a.tasks)
		code = mu_fail(
		    &err, MU_EINVAL,
		    "specify exactly one workload: --swf, --csv, --archive, --generate, or --openb with --tasks");
	if (!code && (a.shards || a.sample) && !(a.openb && (a.stay || !a.sample)))
		code = mu_fail(&err, MU_EINVAL, "--shards requires --openb, and --sample also --stay");
	if (!code && !a.csv.path && (a.csv.columns || a.csv.from || a.csv.to || a.gpus_per_node || a.set_count))
		code = mu_fail(&err, MU_EINVAL, "--columns, --from, --to, --gpus-per-node and --set require --csv");
	if (!code && a.csv.path && a.procs)
		code = mu_fail(&err, MU_EINVAL, "--csv takes --nodes and --gpus-per-node, not --procs");
	if (!code && a.storage.stall_after_usec && !a.storage.stall_usec)
		code = mu_fail(&err, MU_EINVAL, "--stall-after requires --stall");
	if (!code && a.year && !a.generate)
		code = mu_fail(&err, MU_EINVAL, "--year requires --generate");
	if (!code && openb.first_fit && strcmp(a.select, "first") && strcmp(a.select, "spread") && strcmp(a.select, "few"))
		code =
		    mu_fail(&err, MU_EINVAL,
			    "unknown node selection method \"%s\"; expected pack, first, spread or few", a.select);
	if (!code && a.openb)
		code = sim_openb_read(&openb, a.openb, a.tasks, &arena, &own, &err);
	if (!code && a.swf)
		code = sim_swf_read(a.swf, (uint32_t)a.procs, &w, &err);
	if (!code && a.archive)
		code = sim_archive_read(a.archive, &w, &own, &err);
	if (!code)
		code = a.csv.path ? read_teams(&a, &teams, &arena, &conf, &err) : machine(&a, &w, own, &arena, &conf, &err);
	if (!code && a.archive)
		sim_archive_delay_enforcement(&w, &conf);
	if (!code && a.generate)
		generate(&a, conf, &w);
	if (!code)
		code = simulate(&a, &w, a.openb ? &openb : NULL, a.csv.path ? &teams : NULL, conf, source_of(&a), &err);
	sim_teams_done(&teams);
	mu_buf_free(&openb.conf);
	sim_work_free(&w);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}
