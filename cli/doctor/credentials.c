/* cli/doctor/credentials.c: see credentials.h. */
#include "cli/doctor/credentials.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/doctor/child.h"
#include "log/auth/auth.h"
#include "log/os/nss.h"
#include "proto/config/conf.h"

enum { MUNGE_MSEC = 3000, USER_MSEC = 3000, PUBLIC_BYTES = 32, SECRET_BYTES = 64 };

/* ---- SlurmUser ---- */

struct user_result {
	bool done, found;
	uid_t uid;
};

static void find_user_task(void *arg, size_t index, void *result)
{
	struct user_result *r = result;

	r->found = nss_user_id(arg, &r->uid);
	r->done = true;
}

void doctor_check_slurm_user(struct doctor *d)
{
	const char *name = mu_conf_SlurmUser(d->config);
	const struct user_result *r =
	    child_run_tasks(find_user_task, (void *)name, 1, sizeof *r, USER_MSEC, d->arena);

	if (!r->done) {
		report_fault(&d->report, CHECK_USERS, "looking up SlurmUser %s takes more than %d s", name,
			     USER_MSEC / 1000);
		report_fix(&d->report, "repair the user directory, or make %s a local account", name);
	} else if (!r->found) {
		report_fault(&d->report, CHECK_USERS, "SlurmUser %s does not exist on this host", name);
		report_fix(&d->report,
			   "create it with the same uid on every host: useradd --system --uid UID %s", name);
	} else {
		d->has_slurm_uid = true;
		d->slurm_uid = r->uid;
		report_ok(&d->report, CHECK_USERS, "SlurmUser %s has uid %u", name, (unsigned)r->uid);
	}
}

/* ---- MUNGE ---- */

struct munge_result {
	bool done;
	struct mu_err err;
};

static void munge_task(void *arg, size_t index, void *result)
{
	struct munge_result *r = result;

	(void)auth_munge_check(&r->err);
	r->done = true;
}

/* munged(8) refuses to start without a key, or with one that others can access. */
static const char *munged_remedy(struct doctor *d)
{
	static const char key[] = "/etc/munge/munge.key";
	struct stat st;

	if (stat(key, &st))
		return errno == ENOENT
			   ? "copy /etc/munge/munge.key from a controller, then systemctl start munge"
			   : "systemctl start munge";
	if (st.st_mode & 066)
		return mu_arena_printf(d->arena,
				       "chmod 400 %s (its mode is %03o), then systemctl start munge", key,
				       st.st_mode & 0777);
	if (st.st_uid == 0)
		return "chown munge: /etc/munge/munge.key (it belongs to root), then systemctl start munge";
	return "systemctl start munge";
}

/* Daemons that share a host under other names than its own use their Unix sockets. */
static bool is_local_test_cluster(const struct doctor *d)
{
	for (size_t i = 0; i < d->roles; i++)
		if (d->role[i].by_host_name)
			return false;
	return d->config && d->roles == d->config->n_controller + d->config->n_node;
}

void doctor_check_munged(struct doctor *d)
{
	const struct munge_result *r = child_run_tasks(munge_task, NULL, 1, sizeof *r, MUNGE_MSEC, d->arena);

	d->munge_works = r->done && !r->err.code;
	if (!r->done) {
		report_fault(&d->report, CHECK_MUNGE, "munged does not answer within %d s",
			     MUNGE_MSEC / 1000);
		report_fix(&d->report, "systemctl restart munge");
	} else if (r->err.code && is_local_test_cluster(d)) {
		report_skip(&d->report, CHECK_MUNGE,
			    "munged is not running; a cluster on one machine does not need it");
	} else if (r->err.code) {
		report_fault(&d->report, CHECK_MUNGE, "%s", r->err.text);
		report_fix(&d->report, "%s", munged_remedy(d));
	}
}

/* ---- key files ---- */

static const char *key_path(struct doctor *d, const char *name)
{
	return mu_arena_printf(d->arena, "%s/%s", mu_conf_MusterKeyDir(d->config), name);
}

static bool is_missing(const char *path)
{
	return access(path, F_OK) && errno == ENOENT;
}

/* Checks a secret key that exists; REMEDY is for a damaged one. True if RET_PUBLIC is set. */
static bool check_secret(struct doctor *d, const char *path, const char *remedy,
			 uint8_t ret_public[PUBLIC_BYTES])
{
	uint8_t secret[SECRET_BYTES];
	struct mu_err err = {0};
	struct stat st;

	if (stat(path, &st) == 0 && (st.st_mode & 077)) {
		report_fault(&d->report, CHECK_KEYS, "%s has mode %03o; a secret key must be private", path,
			     st.st_mode & 0777);
		report_fix(&d->report, "chmod 600 %s", path);
		return false;
	}
	if (access(path, R_OK)) {
		report_skip(&d->report, CHECK_KEYS, "the contents of %s: run as root", path);
		return false;
	}
	int rc = auth_load_secret(path, secret, ret_public, &err);
	explicit_bzero(secret, sizeof secret);
	if (rc) {
		report_fault(&d->report, CHECK_KEYS, "%s", err.text);
		report_fix(&d->report, "%s",
			   rc == MU_EPERM ? mu_arena_printf(d->arena, "chown root %s", path) : remedy);
	}
	return rc == 0;
}

/* The file is optional: a host without it learns the key through MUNGE. True if RET is set. */
static bool check_cluster_public(struct doctor *d, uint8_t ret[PUBLIC_BYTES])
{
	const char *path = key_path(d, "cluster.pub");
	struct mu_err err = {0};

	if (is_missing(path))
		return false;
	if (access(path, R_OK) || child_access_as(DOCTOR_ORDINARY_UID, path, R_OK, d->arena) == EACCES) {
		report_fault(&d->report, CHECK_KEYS, "ordinary users cannot read %s", path);
		report_fix(&d->report, "chmod 644 %s, and chmod 755 the directories above it", path);
		return false;
	}
	if (auth_load_public(path, ret, &err)) {
		report_fault(&d->report, CHECK_KEYS, "%s", err.text);
		report_fix(&d->report, "copy cluster.pub from a controller, with mode 644");
		return false;
	}
	return true;
}

static void check_controller_key(struct doctor *d, const struct doctor_role *role, const uint8_t *public)
{
	const char *path = key_path(d, "cluster.secret");
	const char *state = mu_conf_path(mu_conf_StateSaveLocation(d->config), role->name, d->arena);
	static const char remedy[] = "restore cluster.secret from another controller, with mode 600, or from "
				     "files.tar.gz of a backup";
	uint8_t derived[PUBLIC_BYTES];

	if (!is_missing(path)) {
		if (check_secret(d, path, remedy, derived) && public &&
		    memcmp(public, derived, PUBLIC_BYTES) != 0) {
			report_fault(&d->report, CHECK_KEYS, "%s is not the public key of %s",
				     key_path(d, "cluster.pub"), path);
			report_fix(&d->report, "copy both files from a controller that works");
		}
	} else if (role->running || access(mu_arena_printf(d->arena, "%s/raft/identity", state), F_OK) == 0) {
		report_fault(&d->report, CHECK_KEYS, "%s is missing, so musterd cannot start", path);
		report_fix(&d->report, "%s", remedy);
	} else {
		report_skip(&d->report, CHECK_KEYS, "%s is made when this controller first starts or joins",
			    path);
	}
}

static const Mu__NodeKeyRow *find_enrolled(const struct doctor *d, const char *node)
{
	for (size_t i = 0; i < d->node_keys; i++)
		if (d->node_key[i]->node && strcmp(d->node_key[i]->node, node) == 0)
			return d->node_key[i];
	return NULL;
}

static void check_node_key(struct doctor *d, const char *node)
{
	const char *path = key_path(d, mu_arena_printf(d->arena, "node.%s.secret", node));
	const char *enroll_again = mu_arena_printf(
	    d->arena, "remove any %s, run muster node remove %s on a controller, and restart muster-agent",
	    path, node);
	const Mu__NodeKeyRow *enrolled = find_enrolled(d, node);
	uint8_t public[PUBLIC_BYTES];
	char hex[2 * PUBLIC_BYTES + 1];

	if (is_missing(path)) {
		if (!enrolled) {
			report_skip(&d->report, CHECK_KEYS, "%s is made when the agent first starts", path);
			return;
		}
		report_fault(&d->report, CHECK_KEYS, "%s is missing, but a key is enrolled for %s", path,
			     node);
		report_fix(&d->report, "%s", enroll_again);
		return;
	}
	if (!check_secret(d, path, enroll_again, public))
		return;
	if (!d->has_node_keys) {
		report_skip(&d->report, CHECK_KEYS, "whether the key of %s is enrolled: no controller says",
			    node);
		return;
	}
	if (enrolled && enrolled->public_key.len == PUBLIC_BYTES &&
	    memcmp(enrolled->public_key.data, public, PUBLIC_BYTES) == 0)
		return;
	auth_public_print(public, hex);
	report_fault(&d->report, CHECK_KEYS,
		     enrolled ? "%s is not the key that is enrolled for %s" : "%s is not enrolled for %s",
		     path, node);
	report_fix(&d->report, "on a controller, as root: muster node enroll %s %s", node, hex);
}

void doctor_check_keys(struct doctor *d)
{
	uint8_t public[PUBLIC_BYTES];
	bool has_public = check_cluster_public(d, public), is_controller = false;
	const char *secret = key_path(d, "cluster.secret");

	for (size_t i = 0; i < d->roles; i++) {
		const struct doctor_role *role = &d->role[i];

		is_controller = is_controller || !role->node;
		if (role->node)
			check_node_key(d, role->name);
		else
			check_controller_key(d, role, has_public ? public : NULL);
	}
	if (!is_controller && access(secret, F_OK) == 0) {
		report_warning(&d->report, CHECK_KEYS, "%s exists, but %s is not a controller", secret,
			       d->host);
		report_fix(&d->report, "remove it: whoever reads it can act as a controller");
	}
	report_ok(&d->report, CHECK_KEYS, "%s",
		  has_public || d->roles
		      ? "the key files are valid and have safe modes"
		      : "no key file is needed: the cluster's key is learned through MUNGE");
}
