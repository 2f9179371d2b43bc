/* log/client/unread_files.c: see unread_files.h. */
#include "log/client/unread_files.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "log/os/files.h"
#include "proto/base/text_file.h"

enum { FILE_BYTES_MAX = 16 << 20 };

struct check {
	const char *conf_path;
	mu_conf_report report;
	void *arg;
	struct mu_arena arena;
};

static const char *path_beside(struct check *k, const char *name)
{
	int directory_len = (int)(basename(k->conf_path) - k->conf_path);

	return mu_arena_printf(&k->arena, "%.*s%s", directory_len, k->conf_path, name);
}

/* The files of Slurm up to 26.05 that nothing reads. */
static void check_unread_files(struct check *k)
{
	static const struct {
		const char *name, *effect;
	} files[] = {
	    {"acct_gather.conf", NULL},
	    {"burst_buffer.conf", NULL},
	    {"burst_buffer.lua", NULL},
	    {"cli_filter.lua", NULL},
	    {"helpers.conf", NULL},
	    {"jobcomp.lua", NULL},
	    {"knl_generic.conf", NULL},
	    {"mpi.conf", "jobs do not get PMIxEnv; export those variables in a TaskProlog, and set those of "
			 "the PMIx server in /etc/default/slurmd"},
	    {"namespace.yaml", "only job_container.conf gives jobs private directories"},
	    {"nss_slurm.conf", NULL},
	    {"resources.yaml", "jobs cannot request hierarchical resources; use Licenses"},
	    {"rpc_queue.yaml", NULL},
	    {"scrun.lua", NULL},
	    {"slurm.jwks", NULL},
	    {"slurm.key", NULL},
	    {"slurmdbd.conf", NULL},
	};

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		if (access(path_beside(k, files[i].name), F_OK) != 0)
			continue;
		if (files[i].effect)
			k->report(k->arg, MU_CONF_DIFFERENCE,
				  mu_arena_printf(&k->arena, "%s: has no effect: %s", files[i].name,
						  files[i].effect));
		else
			k->report(k->arg, MU_CONF_IGNORED, files[i].name);
	}
}

static void check_container_keys(struct check *k)
{
	static const char *const ignored[] = {"InitScript",	    "CloneNSScript",	  "CloneNSEpilog",
					      "CloneNSScript_Wait", "CloneNSEpilog_Wait", "EntireStepInNS"};
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	const char *path = path_beside(k, "job_container.conf");
	char *rest;

	if (files_read(AT_FDCWD, path, 0, FILE_BYTES_MAX, &text) ||
	    mu_text_clean(path, (char *)text.data, text.len, &k->arena, &rest, NULL))
		return;
	for (char *line; (line = strsep(&rest, "\n"));) {
		line[strcspn(line, "#")] = 0;
		for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
			if (strcasestr(line, mu_arena_printf(&k->arena, "%s=", ignored[i])))
				k->report(k->arg, MU_CONF_DIFFERENCE,
					  mu_arena_printf(&k->arena, "job_container.conf: %s has no effect",
							  ignored[i]));
	}
}

void unread_files_report(const char *conf_path, mu_conf_report report, void *arg)
{
	struct check k = {.conf_path = conf_path, .report = report, .arg = arg};

	check_container_keys(&k);
	check_unread_files(&k);
	mu_arena_free(&k.arena);
}
