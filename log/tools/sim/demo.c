/* log/tools/sim/demo.c: see demo.h. */
#include "log/tools/sim/demo.h"

#include <sys/stat.h>
#include <unistd.h>

#include "log/os/clock.h"
#include "log/os/nss.h"
#include "log/raft/begin.h"
#include "log/shared/address.h"
#include "log/shared/setup.h"
#include "log/tools/sim/demo_nodes.h"
#include "log/tools/sim/demo_workload.h"
#include "query/store/view.h"

enum { REACHED_END = 1, ADDRESS_BYTES = 64, CHECKPOINT_SEC = 3600 };

struct recorder {
	struct sim_into *archive;
	int64_t end_usec;
};

/* The jobs that are running or pending at the end stay so. */
static int record_entry(void *arg, uint64_t pos, int64_t time_usec, const struct mu_view *event, size_t count)
{
	const struct recorder *r = arg;

	return time_usec > r->end_usec ? REACHED_END
				       : sim_into_entry(r->archive, pos, time_usec, event, count);
}

static int simulate(const Mu__Config *conf, const char *dir, uint64_t seed, struct mu_err *err)
{
	struct recorder recorder = {sim_into_new(dir, err), clock_wall_usec() / 1000000 * 1000000};
	struct sch_sim_tap tap = {.arg = &recorder, .entry = record_entry, .amend_end = demo_amend_end};
	struct sch_sim_figures figures = {0};
	struct sch_sim *sim = NULL;

	if (!recorder.archive)
		return MU_EIO;
	MU_CLEANUP(sim_work_free) struct sim_work work = {0};
	work.begin_usec = recorder.end_usec - INT64_C(86400000000) * DEMO_DAYS;
	const struct passwd *owner = getuid() ? nss_user_by_id(getuid(), &work.arena) : NULL;
	const char *nodes_dir = mu_arena_printf(&work.arena, "%s/simulated", dir);

	demo_workload(conf, seed, owner ? owner->pw_name : NULL, &work);
	int code = sch_sim_new_tapped(conf, work.begin_usec, &tap, &sim, err);
	if (!code)
		code = demo_nodes_enroll(nodes_dir, conf, sim, &work, err);
	if (!code) {
		sch_sim_digest_on_demand(sim);
		sch_sim_assume_checkpoints(sim, conf->n_node >= DEMO_NODES ? CHECKPOINT_SEC : 0);
		sch_sim_plan(sim, work.act, work.acts);
		code = sch_sim_run(sim, work.job, work.count, 0, NULL, &figures, err);
	}
	sch_sim_free(sim);
	if (code == REACHED_END)
		code = 0;
	if (!code && figures.refused) {
		(void)mu_wrap(err, "--demo needs nodes with 8 GPUs and 64 CPUs");
		code = MU_EINVAL;
	}
	if (!code)
		code = demo_nodes_store_runs(nodes_dir, &work, err);
	return sim_into_close(recorder.archive, code, err);
}

/* The controller's log goes on where the archive ends. */
static int begin_log(const Mu__Config *conf, const char *dir, struct mu_arena *arena, struct mu_err *err)
{
	char address[ADDRESS_BYTES];
	struct view *view = NULL;
	int code = ctl_peer_address(conf, conf->controller[0], address, err);

	if (!code)
		code = view_open(mu_arena_printf(arena, "%s/view", dir), true, &view, err);
	if (code)
		return code;
	struct log_pointer end = {.pos = view_pos(view)};
	view_tip(view, &end.chain, &end.digest, &end.time_usec);
	view_close(view);
	const char *log_dir = mu_arena_printf(arena, "%s/raft", dir);
	if (mkdir(log_dir, 0700))
		return mu_fail(err, MU_EIO, "cannot create %s: %m", log_dir);
	return log_replica_begin(log_dir, conf->controller[0]->name, address, &end, err);
}

int sim_demo(const char *conf_path, const char *dir, uint64_t seed, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Config *conf = NULL;

	if (!conf_path || !dir)
		return mu_fail(err, MU_EINVAL, "--demo requires --conf and --into");
	int code = ctl_load_conf(conf_path, &arena, &conf, err);
	if (code)
		return code;
	if (conf->n_controller != 1 || conf->n_node < DEMO_NODES_MIN || !conf->has_slurmd_timeout_sec ||
	    conf->slurmd_timeout_sec)
		return mu_fail(err, MU_EINVAL,
			       "--demo needs one controller, at least %d nodes and SlurmdTimeout=0 in %s",
			       DEMO_NODES_MIN, conf_path);
	code = simulate(conf, dir, seed, err);
	return code ? code : begin_log(conf, dir, &arena, err);
}
