/* log/ctld/policy/level_hold.c: see level_hold.h. */
#include "log/ctld/policy/level_hold.h"

#include <string.h>
#include <sys/param.h>

#include "log/client/conf_files.h"
#include "log/ctld/runtime/health.h"
#include "log/ctld/runtime/post.h"
#include "log/ctld/view/workers.h"
#include "log/os/diag.h"
#include "proto/config/conf.h"
#include "proto/schema/version.h"

static bool started, reconfigured;
static atomic_bool reading, file_holds;

static bool has_hold(const Mu__Config *config)
{
	/* Also with a value, which musterd -t refuses: raising the version cannot be undone. */
	return mu_conf_SlurmctldParameters_hold_feature_version(config);
}

/* Task thread. A file that cannot be read releases nothing. */
static void read_file(struct ctl *c, void *arg)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_err err = {0};
	Mu__Config *config = NULL;

	if (conf_files_parse(c->opt.conf_path, NULL, NULL, &arena, &config, &err))
		diag_error("Cannot check for hold_feature_version: %s", err.text);
	else
		atomic_store(&file_holds, has_hold(config));
	atomic_store(&reading, false);
}

void ctl_level_hold_committed(const struct ctl *c)
{
	for (size_t i = 0; sch_level(c->st) < MU_LEVEL && i < c->changes.count; i++)
		reconfigured |= c->changes.v[i].key.kind == SCH_ROW_CONFIG;
}

void ctl_level_hold_housekeeping(struct ctl *c)
{
	uint32_t level = sch_level(c->st);
	bool can_rise = sch_founded(c->st) && level < MU_LEVEL;

	if (!started)
		atomic_store(&file_holds, has_hold(c->conf));
	if (atomic_load(&reading))
		return;
	if (started && can_rise && reconfigured) {
		reconfigured = false;
		atomic_store(&reading, true);
		ctl_read_task(c, read_file, NULL);
		return;
	}
	started = true;
	bool active_holds = can_rise && has_hold(sch_config(c->st));
	bool holds = active_holds || atomic_load(&file_holds);
	uint32_t held_level = MAX(level, MU_PREVIOUS_LEVEL);

	c->level_offered = holds ? held_level : MU_LEVEL;
	if (holds && can_rise)
		ctl_health_raise(MU_HEALTH_FEATURE_VERSION_HELD,
				 "the feature version is held at %u by %s; this musterd supports %u",
				 held_level, active_holds ? "the active configuration" : c->opt.conf_path,
				 MU_LEVEL);
	else
		ctl_health_clear(MU_HEALTH_FEATURE_VERSION_HELD);
}
