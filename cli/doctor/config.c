/* cli/doctor/config.c: see config.h. */
#include "cli/doctor/config.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/ask.h"
#include "cli/client/conf.h"
#include "cli/doctor/child.h"
#include "log/client/conf_fetch.h"
#include "log/client/conf_files.h"
#include "log/net/stream.h"
#include "proto/config/conf_fold.h"
#include "proto/config/conf_print.h"
#include "proto/config/extra_keys.h"
#include "proto/config/keys.h"
#include "proto/schema/pb.h"

enum { FILE_MAX = 64 << 20, FETCH_MSEC = 4000, SOCKET_MSEC = 1000, DIFFERENCES_SHOWN = 5 };

static void count_note(void *arg, const char *sentence)
{
	++*(unsigned *)arg;
}

static void check_permissions(struct doctor *d)
{
	struct stat st;

	if (stat(d->conf_path, &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & S_IWOTH)) {
		report_fault(&d->report, CHECK_CONFIG,
			     "every user can write %s, which names programs that run as root", d->conf_path);
		report_fix(&d->report, "chmod 644 %s", d->conf_path);
	}
	if (child_access_as(DOCTOR_ORDINARY_UID, d->conf_path, R_OK, d->arena) == EACCES) {
		report_fault(&d->report, CHECK_CONFIG,
			     "ordinary users cannot read %s, so their commands fail", d->conf_path);
		report_fix(&d->report, "chmod 644 %s, and chmod 755 the directories above it", d->conf_path);
	}
}

/* Administrators who come from Slurm edit slurm.conf, and muster.conf takes precedence over it. */
static void check_shadowed(struct doctor *d, const char *text)
{
	static const char other[] = "/etc/slurm/slurm.conf";
	char *other_text;
	size_t len;

	if (strcmp(d->conf_path, "/etc/muster/muster.conf") != 0 ||
	    cli_read_file(other, FILE_MAX, d->arena, &other_text, &len, NULL) ||
	    strcmp(text, other_text) == 0 || strstr(text, other))
		return;
	report_warning(&d->report, CHECK_CONFIG, "%s is ignored because %s exists, and the two differ", other,
		       d->conf_path);
	report_fix(&d->report, "remove one of the files, unless Slurm still uses %s", other);
}

/* The commands' reader skips most lines, so it may find the controllers in a file that is invalid. */
static void find_controllers(struct doctor *d)
{
	struct mu_err err = {0};

	if (cli_open(d->cli, &err))
		return;
	d->controllers = d->cli->conf.controllers;
	for (size_t i = 0; i < d->controllers; i++)
		d->controller[i].name = d->cli->conf.controller[i].name;
}

/* Without a file, every command fetches the configuration from SERVERS. */
static void check_fetched(struct doctor *d, const char *servers)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0}, unused = {0};
	struct mu_err err = {0};
	Mu__ConfigRow *row;
	Mu__Config *config;
	uint8_t key[32];

	if (conf_fetch_configless(servers, FETCH_MSEC, d->arena, &row, key, &err) ||
	    mu_conf_expand(row->config, DOCTOR_NODES_MAX, d->arena, &config, &err)) {
		report_fault(&d->report, CHECK_CONFIG, "%s", err.text);
		report_fix(&d->report,
			   "check SLURM_CONF_SERVER or the SRV record, and run muster doctor on %s", servers);
		return;
	}
	mu_conf_print(row->config, &text, &unused, &unused);
	if (cli_conf_text(CLI_CONF_FETCHED, (char *)text.data, d->arena, &d->cli->conf, &err)) {
		report_fault(&d->report, CHECK_CONFIG, "%s", err.text);
		report_fix(&d->report, "use the controllers' version of Muster on this host");
		return;
	}
	d->cli->has_conf = true;
	d->config = config;
	find_controllers(d);
	report_ok(&d->report, CHECK_CONFIG, "fetched from %s: cluster %s", servers, config->cluster_name);
}

void doctor_check_config(struct doctor *d)
{
	struct mu_err err = {0};
	Mu__Config *config;
	const char *servers;
	unsigned notes = 0;
	char *text;
	size_t len;

	if (cli_conf_find(d->arena, &d->conf_path, &err) &&
	    (servers = conf_fetch_default_servers(d->arena))) {
		check_fetched(d, servers);
		return;
	}
	if (!d->conf_path || cli_read_file(d->conf_path, FILE_MAX, d->arena, &text, &len, &err)) {
		report_fault(&d->report, CHECK_CONFIG, "%s", err.text);
		report_fix(
		    &d->report,
		    "copy the cluster's slurm.conf to this host with mode 644, or fetch it with "
		    "slurmd --conf-server HOST on a node and sackd --conf-server HOST on a login host. If "
		    "one "
		    "of those runs already, the controller has refused it: compare the MUNGE keys, check the "
		    "NodeName line, and read the daemon's log");
		return;
	}
	find_controllers(d);
	check_permissions(d);
	check_shadowed(d, text);
	if (conf_files_parse(d->conf_path, count_note, &notes, d->arena, &config, &err)) {
		report_fault(&d->report, CHECK_CONFIG, "%s", err.text);
		report_fix(&d->report, "correct the file; a daemon does not start with it");
		return;
	}
	d->config = config;
	if (config->local_error) {
		report_fault(&d->report, CHECK_CONFIG, "%s", config->local_error);
		report_fix(&d->report,
			   "correct the file; scontrol reconfigure refuses it, and so does a new cluster");
		return;
	}
	const char *unsupported = conf_files_first_unsupported(d->conf_path, config, d->arena);

	if (unsupported) {
		report_fault(&d->report, CHECK_CONFIG, "%s", unsupported);
		report_fix(&d->report,
			   "correct the file; the setting has no effect, and no cluster accepts it anew");
		return;
	}
	report_ok(&d->report, CHECK_CONFIG, "%s is valid: cluster %s%s", d->conf_path, config->cluster_name,
		  notes ? "; musterd -t prints notes on some of its keys" : "");
}

/* ---- roles ---- */

const struct doctor_role *doctor_find_role(const struct doctor *d, const char *name, bool node)
{
	for (size_t i = 0; i < d->roles; i++)
		if ((d->role[i].node != NULL) == node && strcmp(d->role[i].name, name) == 0)
			return &d->role[i];
	return NULL;
}

const char *doctor_socket_path(const struct doctor *d, const char *name, bool node)
{
	const char *directory = d->cli->has_conf ? d->cli->conf.run_dir : mu_conf_MusterRunDir(NULL);

	return mu_arena_printf(d->arena, "%s/%s.%s.sock", directory, node ? "agent" : "musterd", name);
}

/* A daemon that was started under another name (musterd -n, muster-agent -N) is found by its socket. */
static void add_role(struct doctor *d, struct doctor_role role, const char *host_name, struct mu_buf *list)
{
	role.by_host_name = strcmp(role.name, d->host) == 0 || (host_name && strcmp(host_name, d->host) == 0);
	if (d->roles == DOCTOR_ROLES_MAX ||
	    (!role.by_host_name && access(doctor_socket_path(d, role.name, role.node), F_OK)))
		return;
	d->role[d->roles++] = role;
	mu_buf_printf(list, "%s%s %s", list->len ? ", " : "", role.node ? "node" : "controller", role.name);
}

/* A tie-breaker has no SlurmctldHost line. Its state directory has a file with ADDRESS:PORT:PEERPORT. */
static void add_tie_breaker(struct doctor *d, struct mu_buf *list)
{
	const char *state = mu_conf_path(mu_conf_StateSaveLocation(d->config), d->host, d->arena);
	struct doctor_role role = {.name = d->host};
	char *text, *colon;
	size_t len;

	if (doctor_find_role(d, d->host, false))
		return;
	if (cli_read_file(mu_arena_printf(d->arena, "%s/tie-breaker", state), 1024, d->arena, &text, &len,
			  NULL)) {
		if (access(doctor_socket_path(d, d->host, false), F_OK))
			return;
	} else if ((colon = strrchr(text, ':'))) {
		role.peer_port = (unsigned)strtoul(colon + 1, NULL, 10);
		*colon = 0;
		colon = strrchr(text, ':');
		role.port = colon ? (unsigned)strtoul(colon + 1, NULL, 10) : 0;
	}
	add_role(d, role, NULL, list);
}

/* A dynamic node has no NodeName line. It is known by the socket of its agent. */
static void add_dynamic_node(struct doctor *d, struct mu_buf *list)
{
	Mu__NodeConf *n = mu_arena_alloc(d->arena, sizeof *n);

	mu__node_conf__init(n);
	n->hostname = n->addr = (char *)d->host;
	n->name = d->agent_node ? d->agent_node : n->hostname;
	if (!doctor_find_role(d, n->name, true) && access(doctor_socket_path(d, n->name, true), F_OK) == 0)
		add_role(d, (struct doctor_role){.name = n->name, .node = n}, NULL, list);
}

/* A name that differs only in letter case or by a domain was probably meant for this host. */
static void check_near_name(struct doctor *d, const char *key, const char *name, bool node)
{
	size_t len = strlen(d->host);

	if (strncasecmp(name, d->host, len) != 0 || (name[len] && name[len] != '.') ||
	    doctor_find_role(d, name, node))
		return;
	report_fault(&d->report, CHECK_HOST, "%s=%s does not match this host's short name, %s", key, name,
		     d->host);
	report_fix(&d->report, "write %s=%s, as hostname -s prints it", key, d->host);
}

static bool has_listening_agent(struct doctor *d)
{
	glob_t sockets = {0};
	bool found = false;

	(void)glob(doctor_socket_path(d, "*", true), GLOB_NOSORT, NULL, &sockets);
	for (size_t i = 0; i < sockets.gl_pathc && !found; i++) {
		const char *url = mu_arena_printf(d->arena, "ipc://%s", sockets.gl_pathv[i]);
		int fd;

		found = stream_connect(url, SOCKET_MSEC, &fd, NULL) == 0;
		if (found)
			close(fd);
	}
	globfree(&sockets);
	return found;
}

/* PROCESS is a directory of /proc. False also if the caller may not look at it. */
static bool shares_namespace(struct doctor *d, const char *process, const char *kind)
{
	struct stat own, other;

	return stat(mu_arena_printf(d->arena, "/proc/self/ns/%s", kind), &own) == 0 &&
	       stat(mu_arena_printf(d->arena, "%s/ns/%s", process, kind), &other) == 0 &&
	       own.st_ino == other.st_ino;
}

/* An agent that finds no node for this host keeps running, but has neither a socket nor a spool directory. */
static bool has_agent_process(struct doctor *d)
{
	glob_t processes = {0};
	bool found = false;

	(void)glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes);
	for (size_t i = 0; i < processes.gl_pathc && !found; i++) {
		const char *process = processes.gl_pathv[i];
		char *name;
		size_t len;

		if (cli_read_file(mu_arena_printf(d->arena, "%s/comm", process), 64, d->arena, &name, &len,
				  NULL))
			continue;
		bool is_agent = strcmp(name, "slurmd\n") == 0 || strcmp(name, "muster-agent\n") == 0;

		found =
		    is_agent && shares_namespace(d, process, "uts") && shares_namespace(d, process, "net");
	}
	globfree(&processes);
	return found;
}

/* Why this host seems meant to be a node although no NodeName line names it, or NULL. */
static const char *sign_of_misnamed_node(struct doctor *d)
{
	const char *stopped = NULL;

	for (size_t i = 0; i < d->roles; i++) {
		if (d->role[i].node && d->role[i].by_host_name)
			return NULL;
		if (d->role[i].node)
			stopped = d->role[i].name;
	}
	if (has_listening_agent(d))
		return NULL;
	if (has_agent_process(d))
		return "an agent is trying to start here";
	return stopped ? mu_arena_printf(d->arena, "an agent of node %s has left its socket here", stopped)
		       : NULL;
}

void doctor_check_host(struct doctor *d)
{
	struct mu_buf list MU_CLEANUP(mu_buf_free) = {0};

	for (size_t i = 0; i < d->config->n_controller; i++) {
		const Mu__ControllerConf *c = d->config->controller[i];

		add_role(d, (struct doctor_role){.name = c->name, .port = c->port, .peer_port = c->peer_port},
			 NULL, &list);
		check_near_name(d, "SlurmctldHost", c->name, false);
	}
	add_tie_breaker(d, &list);
	for (size_t i = 0; i < d->config->n_node; i++) {
		const Mu__NodeConf *n = d->config->node[i];

		add_role(d, (struct doctor_role){.name = n->name, .node = n, .port = n->port}, n->hostname,
			 &list);
		check_near_name(d, "NodeName", n->name, true);
	}
	add_dynamic_node(d, &list);
	const char *sign = sign_of_misnamed_node(d);

	if (list.len && !sign) {
		report_ok(&d->report, CHECK_HOST, "%s is %s", d->host, (char *)list.data);
		return;
	}
	const char *nearest = mu_conf_nearest_nodes(d->config, d->host, d->arena);

	if (sign) {
		report_warning(&d->report, CHECK_HOST, "no NodeName line names %s, but %s%s%s", d->host, sign,
			       *nearest ? "; the nearest is NodeName=" : "", nearest);
		report_fix(&d->report,
			   "correct the host name or the NodeName line, or start slurmd with -N NAME");
		return;
	}
	report_ok(&d->report, CHECK_HOST,
		  "%s is a login host: no SlurmctldHost or NodeName line names it%s%s", d->host,
		  *nearest ? "; the nearest is NodeName=" : "", nearest);
}

/* ---- the active configuration ---- */

struct differences {
	struct mu_buf list;
	size_t count;
};

static void differences_done(struct differences *diff)
{
	mu_buf_free(&diff->list);
}

static void add_difference(struct differences *diff, const char *key, const char *name)
{
	if (diff->count++ < DIFFERENCES_SHOWN)
		mu_buf_printf(&diff->list, "%s%s%s%s", diff->list.len ? ", " : "", key, name ? "=" : "",
			      name ? name : "");
}

static bool same_message(const ProtobufCMessage *a, const ProtobufCMessage *b)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf x = {0}, y = {0};

	mu_pb_pack(a, &x);
	mu_pb_pack(b, &y);
	return x.len == y.len && (!x.len || memcmp(x.data, y.data, x.len) == 0);
}

static uint64_t count_gres(const Mu__NodeConf *n)
{
	uint64_t count = 0;

	for (size_t i = 0; i < n->n_gres; i++)
		count += n->gres[i]->count;
	return count;
}

/* What comes from gres.conf is left out: that file may differ between hosts. */
static bool same_node(const Mu__NodeConf *a, const Mu__NodeConf *b)
{
	Mu__NodeConf x = *a, y = *b;

	x.n_gres = y.n_gres = 0;
	x.gpu_detect = y.gpu_detect = NULL;
	return count_gres(a) == count_gres(b) && same_message(&x.base, &y.base);
}

/* Keys that only one side has come from cgroup.conf, which only nodes need, or from another version. */
static void compare_keys(const Mu__Config *file, const Mu__Config *active, struct differences *diff)
{
	for (size_t i = 0; i < file->n_key; i++)
		for (size_t k = 0; k < active->n_key; k++)
			if (strcmp(file->key[i]->key, active->key[k]->key) == 0 &&
			    !same_message(&file->key[i]->base, &active->key[k]->base))
				add_difference(diff, file->key[i]->key, NULL);
	for (int key = 0; key < MU_CONF_KEYS && active->extra; key++) {
		const char *ours = mu_conf_extra(file, key);
		const char *theirs = mu_conf_extra(active, key);

		if (strcmp(ours ? ours : "", theirs ? theirs : "") != 0)
			add_difference(diff, mu_conf_keys[key].name, NULL);
	}
}

/* An added or removed line shifts the rest of its list, so only the first difference of each is named. */
static void compare_lines(const Mu__Config *file, const Mu__Config *active, struct differences *diff)
{
	size_t i = 0;

	while (i < file->n_controller && i < active->n_controller &&
	       same_message(&file->controller[i]->base, &active->controller[i]->base))
		i++;
	if (i < file->n_controller || i < active->n_controller)
		add_difference(diff, "SlurmctldHost",
			       (i < file->n_controller ? file : active)->controller[i]->name);
	i = 0;
	while (i < file->n_node && i < active->n_node && same_node(file->node[i], active->node[i]))
		i++;
	if (i < file->n_node || i < active->n_node)
		add_difference(diff, "NodeName", (i < file->n_node ? file : active)->node[i]->name);
	i = 0;
	while (i < file->n_partition && i < active->n_partition &&
	       same_message(&file->partition[i]->base, &active->partition[i]->base))
		i++;
	if (i < file->n_partition || i < active->n_partition)
		add_difference(diff, "PartitionName",
			       (i < file->n_partition ? file : active)->partition[i]->name);
}

/* A controller's reload would distribute these files. Other hosts may lack them. */
static void compare_files(struct doctor *d, struct differences *diff)
{
	struct conf_files_difference *file;
	bool is_controller = false;

	for (size_t i = 0; i < d->roles; i++)
		is_controller |= !d->role[i].node;
	if (!is_controller || !d->conf_path)
		return;
	for (size_t i = 0, count = conf_files_compare(d->conf_path, d->active_row, d->arena, &file);
	     i < count; i++)
		add_difference(diff, file[i].name, NULL);
}

void doctor_check_active_config(struct doctor *d)
{
	struct differences diff MU_CLEANUP(differences_done) = {0};
	const ProtobufCBinaryData *a = &d->config->source_hash, *b = &d->active->source_hash;

	if (!a->len || a->len != b->len || memcmp(a->data, b->data, a->len) != 0) {
		compare_keys(d->config, d->active, &diff);
		compare_lines(d->config, d->active, &diff);
	}
	compare_files(d, &diff);
	if (!diff.count) {
		report_ok(&d->report, CHECK_ACTIVE_CONFIG, "the file matches the cluster's configuration");
		return;
	}
	report_fault(&d->report, CHECK_ACTIVE_CONFIG, "%s differs from the cluster's configuration in %s%s",
		     d->conf_path, (char *)diff.list.data, diff.count > DIFFERENCES_SHOWN ? " and more" : "");
	if (conf_files_is_cached(d->conf_path))
		report_fix(&d->report, "restart slurmd or sackd, which keeps this copy up to date");
	else
		report_fix(&d->report,
			   "see muster config diff; if this file is right, run scontrol reconfigure here "
			   "as root, else copy the right one to this host");
}
