/* See slurm_version.h. */
#include "cli/move/slurm_version.h"

#include <stdlib.h>
#include <string.h>

#include "cli/client/message.h"
#include "proto/base/printable.h"

/* tests/compat/README.md says how to add one. */
static const unsigned compared[] = {2205, 2302, 2311, 2405, 2411, 2505, 2511, 2605};
enum { COMPARED = sizeof compared / sizeof *compared };

/* The release of a version such as "24.11.5", or 0. */
static unsigned release_of(const char *version)
{
	static const char digits[] = "0123456789";

	if (strspn(version, digits) != 2 || version[2] != '.' || strspn(version + 3, digits) != 2)
		return 0;
	return (unsigned)(strtoul(version, NULL, 10) * 100 + strtoul(version + 3, NULL, 10));
}

/* A return takes no option of a job from Slurm's text, and a site that has upgraded Slurm must still be able to go back. */
static int check_compared(const struct move *m, const char *program, const char *version, struct mu_err *err)
{
	unsigned oldest = compared[0], newest = compared[COMPARED - 1], release = release_of(version);

	for (size_t i = 0; i < COMPARED; i++)
		if (release == compared[i])
			return 0;
	const char *fact = mu_arena_printf(
	    &m->cli->arena,
	    "%s is of Slurm %.40s, and this Muster knows only the output of %u.%02u to %u.%02u", program,
	    version, oldest / 100, oldest % 100, newest / 100, newest % 100);

	if (m->back) {
		cli_warning(m->cli, "import: %s; check the returned jobs in Slurm", fact);
		return 0;
	}
	if (release < oldest)
		return mu_fail(err, MU_EINVAL, "%s; nothing was changed: upgrade Slurm first", fact);
	return mu_fail(err, MU_EINVAL, "%s; nothing was changed: use a later release of Muster", fact);
}

int slurm_version_read(struct move *m, char **ret_config, struct mu_err *err)
{
	struct mu_arena *arena = &m->cli->arena;
	const char *program = mu_arena_printf(arena, "%s/scontrol", m->slurm_bin);
	char *line, *config;

	/* The commands make the text, so it is their version that counts. They print "slurm 24.11.5" or "slurm-wlm 22.05.8". */
	if (slurm_run_first(m, WORDS("scontrol", "--version"), &line, err))
		return err->code;
	const char *version = mu_mask_string(slurm_value(line, " ", arena));

	m->slurm_version = release_of(version);
	if (!m->slurm_version)
		return mu_fail(err, MU_EINVAL, "%s --version shows no version of Slurm; check --slurm-bin",
			       program);
	if (check_compared(m, program, version, err))
		return err->code;
	if (slurm_run(m, WORDS("scontrol", "show", "config"), arena, &config, err))
		return mu_wrap(err, "Slurm's daemons must be running");
	const char *setting = strstr(config, "\nSLURM_VERSION ");

	if (setting) {
		version = mu_mask_string(slurm_value(setting, "= ", arena));
		if (release_of(version) != m->slurm_version && check_compared(m, "slurmctld", version, err))
			return err->code;
	}
	*ret_config = config;
	return 0;
}
