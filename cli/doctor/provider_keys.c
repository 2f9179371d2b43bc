/* cli/doctor/provider_keys.c: see provider_keys.h. */
#include "cli/doctor/provider_keys.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "log/auth/jwks_status.h"
#include "log/os/spawn.h"
#include "proto/config/conf.h"

enum { FETCH_MSEC = 15000 };

/* It takes the proxy and the certificates from the same file as muster-jwks.service. */
#define CHECK_SCRIPT \
	"set -a; f=/etc/default/muster-jwks; [ ! -r $f ] || . $f; exec \"$0\" --check-jwks -f \"$1\""

static void compare_keys(struct doctor *d, char *musterd)
{
	char *const argv[] = {"/bin/sh", "-c", CHECK_SCRIPT, musterd, (char *)d->conf_path, NULL};
	char *output = NULL;
	int status = child_run_program(argv, FETCH_MSEC, d->arena, &output);
	const char *line = status < 0 ? "timed out" : strsep(&output, "\n");

	if (status == JWKS_CURRENT) {
		report_ok(&d->report, CHECK_PROVIDER,
			  "this controller has the identity provider's current keys");
	} else if (status == JWKS_OUTDATED) {
		report_fault(&d->report, CHECK_PROVIDER, "%s", line);
		report_fix(&d->report, "on each controller, run musterd --fetch-jwks and systemctl enable "
				       "--now muster-jwks.timer");
	} else {
		report_warning(&d->report, CHECK_PROVIDER,
			       "the identity provider's keys cannot be checked: %s", line);
		report_fix(&d->report, "let this host reach the provider, or replace the jwks file yourself "
				       "whenever its keys change");
	}
}

void doctor_check_provider_keys(struct doctor *d)
{
	const char *path = mu_conf_word_text(d->config, MU_WORD_AuthAltParameters_jwks, d->arena);
	bool is_controller = false;

	if (!path || d->agent_node || !strcasestr(mu_conf_AuthAltTypes(d->config), "auth/jwt"))
		return;
	for (size_t i = 0; i < d->roles; i++)
		is_controller = is_controller || !d->role[i].node;
	char *musterd = spawn_find("musterd", ":../sbin/:../log/ctld/", d->arena);
	bool is_hidden = access(path, R_OK) && errno == EACCES;

	if (!is_controller || !musterd || !d->conf_path || is_hidden)
		report_skip(&d->report, CHECK_PROVIDER,
			    "the identity provider's keys: run as root on a controller");
	else if (!mu_conf_AuthAltParameters_jwks_issuer(d->config) &&
		 !mu_conf_AuthAltParameters_jwks_uri(d->config))
		report_skip(&d->report, CHECK_PROVIDER,
			    "the identity provider's keys: set jwks_issuer in AuthAltParameters");
	else
		compare_keys(d, musterd);
}
