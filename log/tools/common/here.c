/* log/tools/common/here.c: see here.h. */
#include "log/tools/common/here.h"

#include <unistd.h>

#include "log/auth/auth.h"
#include "log/net/wire.h"
#include "proto/config/conf.h"
#include "proto/schema/pb.h"

const char *ctl_here_socket(const Mu__Config *conf, const char *name, struct mu_arena *arena)
{
	const char *run = mu_conf_MusterRunDir(conf);

	for (size_t i = 0; !name && i < conf->n_controller; i++) {
		const char *path = ctl_here_socket(conf, conf->controller[i]->name, arena);

		if (!access(path, F_OK))
			return path;
	}
	return name ? mu_arena_printf(arena, "%s/musterd.%s.sock", mu_conf_path(run, name, arena), name)
		    : NULL;
}

int ctl_here_ask(const char *socket_path, Mu__Request *r, unsigned msec, struct mu_arena *arena,
		 Mu__Reply **ret, struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf body = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf envelope = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf answer = {0};
	const char *address = mu_arena_printf(arena, "ipc://%s", socket_path);
	struct wire_client *client = wire_client_new(&address, 1);
	struct mu_view view;

	mu_pb_pack(&r->base, &body);
	int code = auth_seal_user(NULL, (struct mu_view){body.data, body.len}, false, &envelope, NULL, err);
	if (!code)
		code =
		    wire_request(client, (struct mu_view){envelope.data, envelope.len}, msec, &answer, err);
	if (!code)
		code = auth_open_reply(NULL, &(struct auth_sent){0},
				       (struct mu_view){answer.data, answer.len}, arena, &view, err);
	wire_client_free(client);
	if (code)
		return code;
	*ret = (Mu__Reply *)mu_pb_unpack(&mu__reply__descriptor, view.data, view.len, arena);
	if (!*ret)
		return mu_fail(err, MU_EPROTO, "malformed reply from the controller");
	return (*ret)->code
		   ? mu_fail(err, (*ret)->code, "%s", (*ret)->text ? (*ret)->text : mu_strerror((*ret)->code))
		   : 0;
}

int ctl_here_control(const Mu__Config *conf, const char *verb, const char *arg, unsigned msec,
		     struct mu_arena *arena, struct mu_err *err)
{
	Mu__Request r = MU__REQUEST__INIT;
	Mu__ControlAsk control = MU__CONTROL_ASK__INIT;
	const char *path = ctl_here_socket(conf, NULL, arena);
	Mu__Reply *reply;

	if (!path)
		return mu_fail(err, MU_ECONNECT,
			       "no controller is running on this host: run this command on a controller, or "
			       "use --from DIR");
	control.verb = (char *)verb;
	control.arg = (char *)arg;
	r.ask_case = MU__REQUEST__ASK_CONTROL;
	r.control = &control;
	return ctl_here_ask(path, &r, msec, arena, &reply, err);
}
