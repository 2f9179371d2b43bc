/* cli/doctor/doctor.c: see doctor.h. */
#include "cli/doctor/doctor.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/message.h"
#include "cli/doctor/acceptance.h"
#include "cli/doctor/cluster.h"
#include "cli/doctor/config.h"
#include "cli/doctor/credentials.h"
#include "cli/doctor/daemons.h"
#include "cli/doctor/files.h"
#include "cli/doctor/gpu_probe.h"
#include "cli/doctor/gpu_test.h"
#include "cli/doctor/hardware.h"
#include "cli/doctor/health.h"
#include "cli/doctor/idle_gpus.h"
#include "cli/doctor/logins.h"
#include "cli/doctor/network.h"
#include "cli/doctor/node_probe.h"
#include "cli/doctor/peer_probe.h"
#include "cli/doctor/provider_keys.h"
#include "cli/doctor/query.h"
#include "cli/doctor/quotas.h"
#include "cli/doctor/remote.h"
#include "cli/doctor/services.h"
#include "cli/doctor/slurmdbd.h"
#include "cli/doctor/submit_filter.h"
#include "cli/doctor/test_workers.h"
#include "cli/doctor/user_names.h"

enum { EXIT_USAGE = 2 };

struct options {
	bool json, install, nodes;
	const char *node_list;
};

/* The value of WORD if that is PREFIX and more, else NULL. */
static char *value_after(char *word, const char *prefix)
{
	return strncmp(word, prefix, strlen(prefix)) == 0 && word[strlen(prefix)] ? word + strlen(prefix)
										  : NULL;
}

static bool parse_options(struct doctor *d, size_t count, char **words, struct options *ret)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--json") == 0) {
			ret->json = true;
		} else if (strcmp(words[i], "--install") == 0) {
			ret->install = true;
		} else if (strcmp(words[i], "--nodes") == 0 || value_after(words[i], "--nodes=")) {
			ret->nodes = true;
			ret->node_list = value_after(words[i], "--nodes=");
		} else if (value_after(words[i], "--for-agent=")) {
			d->agent_node = value_after(words[i], "--for-agent=");
		} else if (strcmp(words[i], "--name") == 0 && i + 1 < count && *words[i + 1]) {
			d->host = words[++i];
		} else if (value_after(words[i], "--name=")) {
			d->host = value_after(words[i], "--name=");
		} else {
			cli_error(d->cli,
				  "invalid argument \"%s\"; usage: muster doctor [--name NAME] [--json] "
				  "[--nodes[=LIST]] [--install] [--gpu-test NODE [SRUN_OPTION...]] "
				  "[" ACCEPTANCE_USAGE "]",
				  words[i]);
			return false;
		}
	}
	return true;
}

static void check_local_host(struct doctor *d)
{
	static const enum doctor_check local[] = {CHECK_HOST,	     CHECK_USERS,    CHECK_KEYS,
						  CHECK_DIRECTORIES, CHECK_PROGRAMS, CHECK_CGROUPS,
						  CHECK_HARDWARE,    CHECK_GPUS,     CHECK_DAEMONS};

	if (!d->config) {
		for (size_t i = 0; i < sizeof local / sizeof *local; i++)
			report_skip(&d->report, local[i], "needs a valid configuration");
		return;
	}
	doctor_check_keys(d);
	doctor_check_provider_keys(d);
	doctor_check_directories(d);
	doctor_check_programs(d);
	doctor_check_submit_filter(d);
	doctor_check_node_hardware(d);
	doctor_check_logins(d);
	doctor_check_daemons(d);
	(void)doctor_check_slurmdbd(d, false);
}

static void run_checks(struct doctor *d)
{
	doctor_check_config(d);
	if (d->config) {
		doctor_check_host(d);
		doctor_check_slurm_user(d);
		doctor_find_daemons(d);
	}
	doctor_check_munged(d);
	if (d->controllers) {
		doctor_check_controller_addresses(d);
	} else {
		report_skip(&d->report, CHECK_NAMES, "no controller is configured");
		report_skip(&d->report, CHECK_PORTS, "no controller is configured");
	}
	doctor_query_cluster(d);
	doctor_check_cluster(d);
	doctor_check_health(d);
	doctor_check_quotas(d);
	doctor_check_idle_gpus(d);
	doctor_check_services(d);
	doctor_check_user_names(d);
	check_local_host(d);
	if (d->config && !d->agent_node)
		doctor_check_node_addresses(d);
	if (d->config && d->active && d->conf_path)
		doctor_check_active_config(d);
	else if (!d->config || d->conf_path)
		report_skip(&d->report, CHECK_ACTIVE_CONFIG, "%s",
			    d->config ? "no controller gave its configuration"
				      : "needs a valid configuration");
}

/* For package scripts. A configuration that is missing or incomplete is no finding yet. */
static int check_installation(struct doctor *d, bool json)
{
	doctor_check_config(d);
	if (d->config)
		doctor_check_host(d);
	d->report = (struct doctor_report){.arena = d->arena};
	return doctor_check_slurmdbd(d, true) || json ? report_print(&d->report, d->cli, json) : 0;
}

/* WORDS are the node and the options for srun, among which --json may be. */
static int test_gpus(struct doctor *d, size_t count, char **words, bool json)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		if (strcmp(words[i], "--json") == 0)
			json = true;
		else
			words[kept++] = words[i];
	}
	if (!kept || words[0][0] == '-' || (kept > 1 && words[1][0] != '-')) {
		cli_error(d->cli, "usage: muster doctor --gpu-test NODE [SRUN_OPTION...]");
		return EXIT_USAGE;
	}
	doctor_test_gpus(d, words[0], kept - 1, words + 1);
	return report_print(&d->report, d->cli, json);
}

int muster_doctor(struct cli *c, size_t count, char **words)
{
	char host[HOST_NAME_MAX + 1] = "";
	struct doctor d = {.cli = c, .arena = &c->arena, .report = {.arena = &c->arena}, .host = host};
	struct options options = {0};

	(void)gethostname(host, sizeof host - 1);
	host[strcspn(host, ".")] = 0;
	if (count && strcmp(words[0], "--" GPU_PROBE_WORD) == 0)
		return gpu_probe_run(count - 1, words + 1);
	if (count && strcmp(words[0], "--" NODE_PROBE_WORD) == 0)
		return node_probe_run(count - 1, words + 1);
	if (count && strcmp(words[0], "--" PEER_PROBE_WORD) == 0)
		return peer_probe_run(count - 1, words + 1);
	if (count && strcmp(words[0], "--" TEST_WORKER_WORD) == 0)
		return test_worker_main(&d, count - 1, words + 1);
	for (size_t i = 0; i < count; i++)
		if (strcmp(words[i], "--acceptance") == 0 || value_after(words[i], "--acceptance="))
			return doctor_acceptance(&d, count, words);
	size_t own = 0;

	while (own < count && strcmp(words[own], "--gpu-test") != 0)
		own++;
	if (!parse_options(&d, own, words, &options))
		return EXIT_USAGE;
	if (own < count)
		return test_gpus(&d, count - own - 1, words + own + 1, options.json);
	if (options.install)
		return check_installation(&d, options.json);
	/* A token would replace MUNGE and the Unix sockets, which are being checked. */
	(void)unsetenv("SLURM_JWT");
	run_checks(&d);
	if (d.agent_node)
		return report_write_for_agent(&d.report, d.agent_node);
	if (options.nodes)
		doctor_check_remote_nodes(&d, options.node_list);
	return report_print(&d.report, c, options.json);
}
