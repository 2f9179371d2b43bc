/* cli/scontrol/show.c: scontrol show: records as blocks of Key=value, in Slurm's order. */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/args/help.h"
#include "cli/client/ask.h"
#include "cli/client/failure.h"
#include "cli/client/message.h"
#include "cli/client/read_text.h"
#include "cli/format/model.h"
#include "cli/scontrol/licenses.h"
#include "cli/scontrol/reservation.h"
#include "cli/scontrol/scontrol.h"
#include "cli/scontrol/show.h"
#include "cli/scontrol/show_job.h"
#include "cli/scontrol/show_step.h"
#include "proto/value/hostlist.h"
#include "proto/schema/version.h"

/* ---- host lists: no controller needed ---- */

static bool has_function(const char *text)
{
	static const char *const functions[] = {"feature{", "block{", "switch{", "ring{", "torus3d{", "with{"};

	for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
		if (strstr(text, functions[i]))
			return true;
	return false;
}

static int show_hosts(struct scontrol *s, const char *how, char **words, size_t count)
{
	const char *text = count ? words[0] : getenv("SLURM_JOB_NODELIST");
	struct mu_buf out MU_CLEANUP(mu_buf_free) = {0};
	struct mu_err err = {0};
	char **names, *file;
	size_t n;

	if (!text)
		text = getenv("SLURM_NODELIST");
	if (!text) {
		cli_error(s->cli, "host list is empty");
		return 0; /* as Slurm: scripts also call this outside a job */
	}
	if (text[0] == '/' || strcmp(text, "-") == 0) { /* a file of names, as hostlist takes them */
		if (cli_read_text(text[0] == '/' ? text : "/dev/stdin", 1 << 24, &s->cli->arena, &file, &err))
			return cli_failed(s->cli, &err);
		size_t len = strlen(file);

		for (size_t i = 0; i < len; i++)
			file[i] = isspace((unsigned char)file[i]) ? ',' : file[i];
		while (len && file[len - 1] == ',')
			file[--len] = 0;
		text = file;
	}
	if (has_function(text)) {
		cli_error(s->cli, "Host list functions are not supported: %s; sinfo and show topology list the nodes", text);
		return 1;
	}
	if (mu_hostlist_expand_as_slurm(text, 1 << 20, &s->cli->arena, &names, &n, &err)) {
		cli_message(s->cli, "Invalid hostlist: %s\n", text);
		return strcmp(how, "hostnames") != 0;
	}
	if (strncasecmp(how, "hostnames", 8) == 0) {
		for (size_t i = 0; i < n; i++)
			mu_buf_printf(&out, "%s\n", names[i]);
	} else {
		if (strcasecmp(how, "hostlistsorted") == 0)
			mu_hostlist_fold_sorted((const char *const *)names, n, &out);
		else
			mu_hostlist_fold((const char *const *)names, n, &out);
		mu_buf_str(&out, "\n");
	}
	fwrite(out.data ? (char *)out.data : "", 1, out.len, s->cli->out);
	return 0;
}

static int show_hostnames(struct scontrol *s, char **words, size_t count)
{
	return show_hosts(s, "hostnames", words, count);
}

static int show_hostlist(struct scontrol *s, char **words, size_t count)
{
	return show_hosts(s, "hostlist", words, count);
}

static int show_sorted(struct scontrol *s, char **words, size_t count)
{
	return show_hosts(s, "hostlistsorted", words, count);
}

static int show_config(struct scontrol *s, char **words, size_t count)
{
	return scontrol_show_config(s);
}

static int show_version(struct scontrol *s, char **words, size_t count)
{
	cli_version(s->cli->out);
	return 0;
}

/* There are no federations or burst buffers, and Slurm prints nothing then. */
static int show_nothing(struct scontrol *s, char **words, size_t count)
{
	return 0;
}

/* The first one that fits: a word with at least LEAST letters that begins NAME, or ALSO as a whole. */
static const struct {
	const char *name, *also;
	size_t least;
	bool json;
	int (*show)(struct scontrol *s, char **words, size_t count);
} entities[] = {
    {"hostnames", NULL, 5, false, show_hostnames},
    {"hostlist", NULL, 8, false, show_hostlist},
    {"hostlistsorted", NULL, 14, false, show_sorted},
    {"jobs", "jobid", 1, true, scontrol_show_jobs},
    {"jobid", NULL, 1, true, scontrol_show_jobs},
    {"nodes", "nodename", 1, true, scontrol_show_nodes},
    {"partitions", "partitionname", 1, true, scontrol_show_partitions},
    {"steps", "stepid", 1, true, scontrol_show_steps},
    {"config", NULL, 1, true, show_config},
    {"reservations", "reservationname", 1, true, scontrol_show_reservations},
    {"licenses", NULL, 1, true, scontrol_show_licenses},
    {"version", NULL, 1, false, show_version},
    {"topology", NULL, 1, false, scontrol_show_topology},
    {"topoconf", NULL, 5, false, scontrol_show_topoconf},
    {"daemons", NULL, 1, false, scontrol_show_daemons},
    {"slurmd", NULL, 2, false, scontrol_show_slurmd},
    {"assoc_mgr", NULL, 2, true, scontrol_show_assoc_mgr},
    {"aliases", NULL, 2, false, scontrol_show_aliases},
    {"federations", NULL, 2, false, show_nothing},
    {"burstbuffer", NULL, 2, false, show_nothing},
};

static const struct scontrol_absent absent[] = {
    {"bbstat", "Muster has no burst buffers"},
    {"dwstat", "Muster has no burst buffers"},
    {"frontend", "Muster has no front end nodes"},
    {"powercap", "Muster has no power capping"},
    {"layouts", "Muster has no layouts; use show topology for the network topology"},
};

void scontrol_show_syntax(struct mu_buf *out)
{
	for (size_t i = 0; i < sizeof entities / sizeof *entities; i++)
		mu_buf_printf(out, "show %s\n", entities[i].name);
}

int scontrol_show(struct scontrol *s, char **words, size_t count)
{
	const char *what = words[0], *equals = strchr(what, '=');
	size_t len = strlen(what);

	/* "show job=5" is read like "show job 5". */
	if (equals) {
		char **both = mu_arena_alloc(&s->cli->arena, (count + 1) * sizeof *both);

		both[0] = mu_arena_printf(&s->cli->arena, "%.*s", (int)(equals - what), what);
		both[1] = (char *)equals + 1;
		memcpy(both + 2, words + 1, (count - 1) * sizeof *both);
		return scontrol_show(s, both, count + 1);
	}
	for (size_t i = 0; i < sizeof entities / sizeof *entities; i++) {
		if ((len < entities[i].least || strncasecmp(entities[i].name, what, len) != 0) &&
		    !(entities[i].also && strcasecmp(entities[i].also, what) == 0))
			continue;
		if (s->json && !entities[i].json) {
			cli_error(s->cli, "show %s does not support --json or --yaml", entities[i].name);
			return 1;
		}
		return entities[i].show(s, words + 1, count - 1);
	}
	if (!scontrol_is_absent(s, "show ", absent, sizeof absent / sizeof *absent, what))
		scontrol_complain(s, "invalid entity:%s for keyword:show \n", what);
	return 1;
}
