/* log/tools/common/here.c: see here.h. */
#include "log/tools/common/here.h"

#include <unistd.h>

#include "log/client/client.h"
#include "proto/config/conf.h"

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

int ctl_here_control(const Mu__Config *conf, Mu__ControlAsk *control, unsigned msec,
		     struct mu_arena *arena, struct mu_err *err)
{
	Mu__Request r = MU__REQUEST__INIT;
	const char *path = ctl_here_socket(conf, NULL, arena);
	Mu__Reply *reply;

	if (!path)
		return mu_fail(err, MU_ECONNECT,
			       "no controller is running on this host: run this command on a controller, or "
			       "use --from DIR");
	r.ask_case = MU__REQUEST__ASK_CONTROL;
	r.control = control;
	return client_request_socket(path, &r, msec, arena, &reply, err);
}
