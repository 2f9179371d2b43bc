/* exec/agent/runtime/feature_version.c: see feature_version.h. */
#include "exec/agent/runtime/feature_version.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log/auth/auth_discover.h"
#include "log/client/client.h"
#include "log/client/feature_version.h"
#include "log/os/clock.h"
#include "log/os/diag.h"
#include "log/os/files.h"
#include "proto/config/keys.h"

#define FILE_NAME "feature_version"

enum { REQUEST_MSEC = 1000, PAUSE_MSEC = 200, PATIENCE_USEC = 10000000, TEXT_MAX = 16 };

void agent_feature_version_load(struct agent *a)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};

	if (files_read(a->spool_dir, FILE_NAME, O_NOFOLLOW, TEXT_MAX, &text) == 0)
		a->feature_version = (uint32_t)strtoul((const char *)text.data, NULL, 10);
}

static void save(const struct agent *a)
{
	char text[TEXT_MAX];
	int len = snprintf(text, sizeof text, "%u\n", a->feature_version);
	int code =
	    files_write(a->spool_dir, FILE_NAME, O_CREAT | O_TRUNC | O_NOFOLLOW, 0600, text, (size_t)len);

	if (code)
		diag_error("cannot write %s/" FILE_NAME ": %s", a->spool, strerror(-code));
}

void agent_feature_version_follow(struct agent *a, const Mu__Reply *reply)
{
	uint32_t told = feature_version_of_reply(reply);

	if (!told)
		return;
	a->feature_version_told = true;
	if (told == a->feature_version)
		return;
	/* Adoption stores the same file anew, so its hash does not show that more of its settings act. */
	if (a->feature_version)
		a->config_wanted = true;
	a->feature_version = told;
	save(a);
}

void agent_feature_version_fetch(struct agent *a)
{
	MU_CLEANUP(client_close) struct client client = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__Request request = MU__REQUEST__INIT;
	Mu__PingAsk ping = MU__PING_ASK__INIT;
	int64_t until_usec = clock_mono_usec() + PATIENCE_USEC;

	request.ask_case = MU__REQUEST__ASK_PING;
	request.ping = &ping;
	client_open_config(&client, a->config);
	(void)auth_discover_local(mu_conf_MusterKeyDir(a->config), &client.keys, NULL);
	for (;;) {
		Mu__Reply *reply = NULL;

		if (client_request(&client, &request, REQUEST_MSEC, &arena, &reply, NULL) == 0)
			agent_feature_version_follow(a, reply);
		if (a->feature_version || clock_mono_usec() >= until_usec)
			return;
		clock_sleep_msec(PAUSE_MSEC);
	}
}
