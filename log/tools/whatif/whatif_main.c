/* log/tools/whatif/whatif_main.c: the words of `muster whatif`: see whatif.h. */
#include "log/tools/whatif/whatif.h"

#include <stdlib.h>
#include <string.h>

#include "log/client/progress.h"
#include "log/shared/setup.h"
#include "log/tools/common/words.h"
#include "log/tools/sim/sim.h"
#include "log/tools/whatif/coordinator.h"
#include "log/tools/whatif/replays.h"

static const char USAGE[] =
    "Usage: muster whatif [DIR] --from TIME [--to TIME] [OPTIONS...]\n"
    "Replay a recorded period with a changed configuration, and compare wait times\n"
    "and utilization with the actual ones. With no changes, the recorded history is\n"
    "reproduced exactly. A period with imported jobs is simulated from the job records\n"
    "and compared with what Slurm did. Further replays with slightly perturbed run\n"
    "times and priority weights give the range of chance. Only a difference outside\n"
    "it is an effect.\n"
    "DIR is a controller's StateSaveLocation or a copy (default: this host's).\n"
    "  --from TIME              start: \"yesterday 15:00\", -3days, 2026-10-01, @POS\n"
    "  --to TIME                end of the reported submissions (default: now)\n"
    "  --set KEY=VALUE...       override a configuration key, or a limit as in\n"
    "                           account:lab:GrpTRES=cpu=64 or qos:normal:MaxJobsPU=4,\n"
    "                           or a quota as in account:lab:QuotaTRES=gres/gpu=64\n"
    "  --conf FILE              replace the whole configuration\n"
    "  --add-nodes LIST[=LIKE]  add copies of node LIKE (default: the last node) to\n"
    "                           its partitions; may be repeated\n"
    "  --drop-reservation NAME  remove a reservation, so that its jobs run without\n"
    "                           one; may be repeated\n"
    "  --checkpoint-interval TIME\n"
    "                           assume that jobs save their work this often, as in 30\n"
    "                           (minutes) or 1:00:00, and resume from there\n"
    "  --replays COUNT          perturbed replays with and without the change (default:\n"
    "                           5 each); more narrow the range, 0 gives none\n"
    "  --json                   print all accounts, users, job sizes and digests\n"
    "  --jobs                   as --json, with each job's real and simulated start\n"
    "  --svg FILE               plot CPU usage and wait times for both runs\n"
    "  -f FILE                  configuration file used to locate DIR\n"
    "  --name NAME              controller name (default: the host name)\n";

enum { LIST_MAX = 256 };

struct args {
	struct whatif_rules rules;
	const char *set[LIST_MAX], *add[LIST_MAX], *drop[LIST_MAX];
	const char *from, *to, *svg, *file, *name, *dir, *replays, *checkpoint;
	unsigned replay_count;
	bool json, jobs;
};

static int die(const struct mu_err *err)
{
	progress_pause();
	fprintf(stderr, "muster: error: whatif: %s\n", err->text);
	return 1;
}

static void options(struct args *a, int argc, char **argv)
{
	struct whatif_rules *r = &a->rules;
	const struct ctl_word words[] = {
	    {"from", .text = &a->from},
	    {"to", .text = &a->to},
	    {"set", .list = a->set, .count = &r->set_count, .max = LIST_MAX, .pairs = true},
	    {"conf", .text = &r->conf},
	    {"add-nodes", .list = a->add, .count = &r->add_count, .max = LIST_MAX},
	    {"drop-reservation", .list = a->drop, .count = &r->drop_count, .max = LIST_MAX},
	    {"replays", .text = &a->replays},
	    {"checkpoint-interval", .text = &a->checkpoint},
	    {"json", .flag = &a->json},
	    {"jobs", .flag = &a->jobs},
	    {"svg", .text = &a->svg},
	    {"name", .text = &a->name}};

	ctl_words("whatif", USAGE, words, sizeof words / sizeof *words, &a->file, &a->dir, argc, argv);
	r->set = a->set;
	r->add = a->add;
	r->drop = a->drop;
}

static int tell(const struct args *a, struct view *v, int64_t from, int64_t to)
{
	MU_CLEANUP(whatif_done) struct whatif_run now = {0};
	struct whatif_run run;
	struct whatif_groups g;
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	int code = whatif_tell(v, &a->rules, from, to, &run, &err);

	if (!code && a->rules.drop_count && !sch_whatif_figures(run.w)->dropped)
		code = mu_fail(&err, MU_ENOENT,
			       "--drop-reservation: there was no reservation %s in that period", a->drop[0]);
	if (!code) {
		whatif_sum(&run, &arena, &g);
		code = replays_compare(&run, a->replay_count, &g, &err);
	}
	if (!code && run.slurm_queue_usec && !a->rules.coordinator) {
		code = whatif_tell(v, &a->rules, run.slurm_queue_usec, run.slurm_queue_usec, &now, &err);
		run.slurm_queue = now.w;
	}
	if (!code) {
		progress_pause();
		if (a->json || a->jobs)
			whatif_json(&run, &g, a->jobs, stdout);
		else
			whatif_print(&run, &g, stdout);
		if (a->svg)
			code = whatif_picture(&run, a->svg, &err);
	}
	whatif_done(&run);
	mu_arena_free(&arena);
	return code ? die(&err) : 0;
}

int whatif_main(int argc, char **argv)
{
	struct args a = {.to = "now", .rules.with_imported = true};
	struct mu_arena arena = {0};
	struct mu_err err = {0};
	struct query_rights rights = {0};
	struct view *v = NULL;
	int64_t from = 0, to = 0;
	int code = 0;

	options(&a, argc, argv);
	if (!a.from)
		code = mu_fail(&err, MU_EINVAL, "--from TIME or --from @POSITION is required");
	if (!code)
		code = replays_parse(a.replays, &a.replay_count, &err);
	if (!code && a.checkpoint)
		code = sim_checkpoint_interval(a.checkpoint, &a.rules.checkpoint_sec, &err);
	a.rules.steps = 1 + 2 * a.replay_count;
	a.rules.present_usec = whatif_present(a.dir);
	if (!code)
		code = ctl_archive_open(a.dir, a.file, a.name, &arena, &v, &err);
	if (!code)
		code = coordinator_restrict(v, &a.rules, &arena, &rights, &err);
	if (!code)
		code = whatif_moment(v, a.from, &from, &err);
	if (!code)
		code = whatif_moment(v, a.to, &to, &err);
	if (!code && to < from && strcmp(a.to, "now") == 0)
		code = mu_fail(&err, MU_EINVAL, "--from is in the future: only past history can be replayed, as with --from -7days");
	if (!code && to < from)
		code = mu_fail(&err, MU_EINVAL, "--to is before --from");
	code = code ? die(&err) : tell(&a, v, from, to);
	query_rights_done(&rights);
	view_close(v);
	mu_arena_free(&arena);
	return code;
}
