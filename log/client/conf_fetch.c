/* log/client/conf_fetch.c: see conf_fetch.h. */
#include "log/client/conf_fetch.h"

#include <stdlib.h>
#include <string.h>

#include "log/auth/auth_discover.h"
#include "log/client/conf_files.h"
#include "log/client/srv.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"

const char *conf_fetch_default_servers(struct mu_arena *arena)
{
	const char *servers = getenv("SLURM_CONF_SERVER");

	return servers && *servers ? servers : srv_lookup("_slurmctld._tcp", arena);
}

int conf_fetch_active(struct client *client, unsigned timeout_msec, struct mu_arena *arena,
		      Mu__ConfigRow **ret_row, struct mu_err *err)
{
	Mu__Request request = MU__REQUEST__INIT;
	Mu__Query query = MU__QUERY__INIT;
	Mu__ConfigRow *row = NULL;
	Mu__Reply *reply = NULL;

	query.has_what = true;
	query.what = MU__WHAT__WHAT_CONFIG;
	request.ask_case = MU__REQUEST__ASK_QUERY;
	request.query = &query;
	int rc = client_request(client, &request, timeout_msec, arena, &reply, err);

	if (!rc)
		rc = mu_reply_error(reply, err);
	if (rc)
		return rc;
	if (reply->answer_case == MU__REPLY__ANSWER_ROWS && reply->rows->n_row)
		row = (Mu__ConfigRow *)mu_pb_unpack(&mu__config_row__descriptor, reply->rows->row[0].data,
						    reply->rows->row[0].len, arena);
	if (!row || !row->config)
		return mu_fail(err, MU_ENOTREADY, "the controllers have no configuration yet");
	*ret_row = row;
	return 0;
}

/* Whom to trust is decided by what this host knew before, never by the answer. */
static int load_trust(struct client *client, struct mu_arena *arena, struct mu_err *err)
{
	Mu__Config *cached = NULL;
	const char *key_dir = mu_conf_MusterKeyDir(NULL);

	if (conf_files_parse(CONF_FETCH_RUN_FILE, NULL, NULL, arena, &cached, NULL) == 0) {
		key_dir = mu_conf_MusterKeyDir(cached);
		client->slurm_user = mu_conf_SlurmUser(cached);
		auth_munge_info(mu_conf_stored(cached, MU_KEY_AuthInfo));
	}
	return auth_discover_local(key_dir, &client->keys, err);
}

int conf_fetch_configless(const char *servers, unsigned timeout_msec, struct mu_arena *arena,
			  Mu__ConfigRow **ret_row, uint8_t ret_key[32], struct mu_err *err)
{
	MU_CLEANUP(client_close) struct client client = {0};
	Mu__ConfigRow *row = NULL;
	int rc = client_open_servers(&client, servers, err);

	if (rc)
		return rc;
	rc = load_trust(&client, arena, err);
	if (!rc)
		rc = conf_fetch_active(&client, timeout_msec, arena, &row, err);
	if (!rc && !conf_files_are_served(row->config))
		rc = mu_fail(
		    err, MU_EDISABLED,
		    "configless mode is off; add SlurmctldParameters=enable_configless to slurm.conf on a "
		    "controller and run scontrol reconfigure there");
	if (rc) {
		(void)mu_wrap(err, "cannot fetch the configuration from %s", servers);
		return rc;
	}
	memcpy(ret_key, client.keys.cluster_public, sizeof client.keys.cluster_public);
	*ret_row = row;
	return 0;
}
