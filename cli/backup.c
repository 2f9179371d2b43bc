/* cli/backup.c: see backup.h. The controller writes the state, and this command adds the keys. */
#include "cli/backup.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/message.h"
#include "log/client/key_archive.h"
#include "log/client/progress.h"
#include "log/os/nss.h"
#include "proto/schema/reply.h"

enum { BACKUP_MSEC = 3600 * 1000, REPORT_MSEC = 10000 };

static int write_state(struct cli *c, char *dir, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	Mu__Reply *reply = NULL;

	ask.verb = "backup";
	ask.arg = dir;
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	progress_begin("Writing the backup");
	int rc = cli_ask_within(c, &request, BACKUP_MSEC, &reply, err);

	progress_end();
	if (rc)
		return rc;
	if (reply->code)
		return mu_reply_error(reply, err);
	printf("%s\n", reply->text);
	return 0;
}

/* For the controller's metrics. The backup is complete even if this fails. */
static void report_keys(struct cli *c)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__ControlAsk ask = MU__CONTROL_ASK__INIT;
	Mu__Reply *reply = NULL;
	struct mu_err err = {0};

	ask.verb = "keys-saved";
	request.ask_case = MU__REQUEST__ASK_CONTROL;
	request.control = &ask;
	(void)cli_ask_within(c, &request, REPORT_MSEC, &reply, &err);
}

static int write_backup(struct cli *c, char *dir, bool with_keys, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf archive = {0};
	uint32_t slurm_uid = 0;

	if (!with_keys)
		return write_state(c, dir, err);
	if (cli_open(c, err) || key_archive_pack(c->conf.path, &archive, err))
		return mu_wrap(err, "No backup was written");
	if (write_state(c, dir, err))
		return err->code;
	if (c->conf.slurm_user)
		(void)nss_user_id(c->conf.slurm_user, &slurm_uid);
	if (key_archive_store(dir, slurm_uid, (struct mu_view){archive.data, archive.len}, err))
		return mu_wrap(err, "The backup lacks the keys and the configuration");
	printf("%s/" KEY_ARCHIVE_NAME " contains the keys and the configuration; keep it secret\n", dir);
	report_keys(c);
	return 0;
}

int muster_backup(struct cli *c, size_t count, char **words)
{
	struct mu_err err = {0};
	char here[PATH_MAX], *dir = NULL;
	bool with_keys = false;
	size_t dirs = 0;

	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--keys") == 0) {
			with_keys = true;
		} else {
			dir = words[i];
			dirs++;
		}
	}
	if (dirs != 1 || !*dir || strncmp(dir, "--", 2) == 0) {
		cli_error(c, "usage: muster backup DIR [--keys]");
		return 1;
	}
	if (*dir != '/' && getcwd(here, sizeof here))
		dir = mu_arena_printf(&c->arena, "%s/%s", here, dir);
	if (!write_backup(c, dir, with_keys, &err))
		return 0;
	cli_error(c, "%s", err.text);
	return 1;
}
