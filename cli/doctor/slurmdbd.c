/* See slurmdbd.h. */
#include "cli/doctor/slurmdbd.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/read_text.h"

enum { DEFAULT_PORT = 6819, CONF_BYTES_MAX = 1 << 20 };

static bool can_start(void)
{
	char unit[PATH_MAX];

	if (realpath("/etc/systemd/system/slurmdbd.service", unit))
		return strcmp(unit, "/dev/null") != 0;
	return access("/usr/sbin/slurmdbd", F_OK) == 0 || access("/usr/local/sbin/slurmdbd", F_OK) == 0 ||
	       access("/etc/systemd/system/multi-user.target.wants/slurmdbd.service", F_OK) == 0;
}

/* 0 if the caller may not read it. */
static unsigned configured_port(struct doctor *d)
{
	static const char path[] = "/etc/slurm/slurmdbd.conf", key[] = "DbdPort";
	unsigned port = DEFAULT_PORT;
	char *rest;

	if (cli_read_text(path, CONF_BYTES_MAX, d->arena, &rest, NULL))
		return access(path, F_OK) ? port : 0;
	for (char *line; (line = strsep(&rest, "\n"));) {
		const char *at = strcasestr(strsep(&line, "#"), key);

		if (at)
			port = (unsigned)strtoul(at + strlen(key) + strspn(at + strlen(key), " \t=\""), NULL,
						 10);
	}
	return port;
}

bool doctor_check_slurmdbd(struct doctor *d, bool installing)
{
	unsigned port = can_start() ? configured_port(d) : 0;
	bool is_controller = false, clash = false;

	for (const struct doctor_role *role = d->role; port && role < d->role + d->roles; role++) {
		is_controller = is_controller || !role->node;
		clash = clash || (!role->node && (role->port == port || role->peer_port == port));
	}
	if (!clash && !(installing && !is_controller && port == DEFAULT_PORT))
		return false;
	report_warning(
	    &d->report, CHECK_PORTS,
	    "slurmdbd is installed here and uses port %u, as musterd does; whichever starts second fails",
	    port);
	report_fix(&d->report, "to run beside Slurm, set SlurmctldPort=7817 and SlurmdPort=7818 before "
			       "Muster's first start; otherwise systemctl mask --now slurmdbd");
	return true;
}
