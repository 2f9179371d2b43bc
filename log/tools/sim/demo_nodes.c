/* log/tools/sim/demo_nodes.c: see demo_nodes.h. */
#include "log/tools/sim/demo_nodes.h"

#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "log/auth/seed.h"
#include "log/os/files.h"
#include "proto/schema/pb.h"

enum { KEY_BYTES = 32 };

static int store(const char *path, const void *data, size_t len, struct mu_err *err)
{
	int code = files_write(AT_FDCWD, path, O_CREAT | O_EXCL, 0600, data, len);

	return code ? mu_fail(err, MU_EIO, "cannot create %s: %s", path, strerror(-code)) : 0;
}

static int enroll(struct sch_sim *sim, Mu__Author *author, char *node, const uint8_t *seed,
		  struct mu_err *err)
{
	Mu__NodeEnrolled enrolled = MU__NODE_ENROLLED__INIT;
	Mu__Event event = MU__EVENT__INIT;
	uint8_t key[KEY_BYTES];

	auth_seed_key(seed, KEY_BYTES, node, NULL, key);
	enrolled.node = node;
	enrolled.has_public_key = true;
	enrolled.public_key = (ProtobufCBinaryData){sizeof key, key};
	event.kind_case = MU__EVENT__KIND_NODE_ENROLLED;
	event.node_enrolled = &enrolled;
	event.author = author;
	return sch_sim_event(sim, &event, err);
}

int demo_nodes_enroll(const char *dir, const Mu__Config *conf, struct sch_sim *sim, struct sim_work *w,
		      struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf nodes = {0};
	const char *keys = mu_arena_printf(&w->arena, "%s/keys", dir);
	Mu__Author *root = sim_work_user(w, "root", 0);
	uint8_t seed[KEY_BYTES];

	if (mkdir(dir, 0700) || mkdir(keys, 0700) || getrandom(seed, sizeof seed, 0) != sizeof seed)
		return mu_fail(err, MU_EIO, "cannot create %s: %m", keys);
	int code = store(mu_arena_printf(&w->arena, "%s/nodes.secret", keys), seed, sizeof seed, err);

	SCH_SET(root, operator_, true);
	for (size_t i = 0; !code && i < conf->n_node; i++) {
		const Mu__NodeRow *row = sch_node(sch_sim_state(sim), conf->node[i]->name);

		mu_put_be32(mu_buf_grow(&nodes, 4), (uint32_t)mu__node_row__get_packed_size(row));
		mu_pb_pack(&row->base, &nodes);
		code = enroll(sim, root, conf->node[i]->name, seed, err);
	}
	return code ? code : store(mu_arena_printf(&w->arena, "%s/nodes", dir), nodes.data, nodes.len, err);
}

int demo_nodes_store_runs(const char *dir, struct sim_work *w, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf runs = {0};

	for (const struct sch_sim_job *job = w->job; job < w->job + w->count; job++)
		mu_buf_printf(&runs, "%u.%u %" PRId64 " %d 0\n", job->id, job->restarts + 1,
			      job->run_usec - job->saved_usec, job->exit_code);
	return store(mu_arena_printf(&w->arena, "%s/runs", dir), runs.data, runs.len, err);
}
