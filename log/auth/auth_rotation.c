/* log/auth/auth_rotation.c: see auth_rotation.h. */
#include "log/auth/auth_rotation.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "log/auth/auth_parts.h"
#include "log/os/files.h"

enum { KEY_BYTES = 32, SECRET_BYTES = 64, RECORDS_MAX = 1000 };

struct record {
	uint8_t from[KEY_BYTES], to[KEY_BYTES], by_from[AUTH_SIGN_BYTES], by_to[AUTH_SIGN_BYTES];
};
struct statement {
	char label[sizeof "muster-rotation-1"];
	uint8_t from[KEY_BYTES], to[KEY_BYTES];
};

static struct {
	pthread_mutex_t lock;
	struct mu_buf records; /* verified, oldest first */
	char dir[PATH_MAX];
	void (*save)(const char *dir, const uint8_t *key, struct mu_view records, struct mu_arena *arena);
} learned = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct statement statement_of(const struct record *record)
{
	struct statement statement = {.label = "muster-rotation-1"};

	memcpy(statement.from, record->from, KEY_BYTES);
	memcpy(statement.to, record->to, KEY_BYTES);
	return statement;
}

static bool is_signed(const struct record *record)
{
	struct statement statement = statement_of(record);
	const uint8_t *text = (const uint8_t *)&statement;

	auth__sodium();
	return crypto_sign_verify_detached(record->by_from, text, sizeof statement, record->from) == 0 &&
	       crypto_sign_verify_detached(record->by_to, text, sizeof statement, record->to) == 0;
}

/* Drops those that do not lead to KEY, such as the record of an interrupted rotation. */
static struct mu_view leading_to(const uint8_t *key, struct mu_view all, struct mu_arena *arena)
{
	const struct record *record = (const struct record *)all.data;
	size_t count = all.len / sizeof *record, first = count;
	struct record *kept = mu_arena_alloc(arena, all.len + 1);

	for (size_t i = count; i--;) {
		if (memcmp(record[i].to, key, KEY_BYTES) == 0 && is_signed(&record[i])) {
			kept[--first] = record[i];
			key = record[i].from;
		}
	}
	return (struct mu_view){(const uint8_t *)&kept[first], (count - first) * sizeof *kept};
}

/* ---- files ---- */

static bool parse_records(int fd, struct mu_buf *out)
{
	enum { TEXT_MAX = RECORDS_MAX * (2 * sizeof(struct record) + 2) };
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	ssize_t len = read(fd, mu_buf_grow(&text, TEXT_MAX), TEXT_MAX);
	uint8_t *bytes = mu_buf_grow(out, TEXT_MAX / 2);

	if (len < 0 ||
	    sodium_hex2bin(bytes, TEXT_MAX / 2, (const char *)text.data, (size_t)len, " \t\r\n", &out->len,
			   NULL) ||
	    out->len % sizeof(struct record))
		return false;
	for (size_t at = 0; at < out->len; at += sizeof(struct record))
		if (!is_signed((const struct record *)(bytes + at)))
			return false;
	return true;
}

int auth_rotation_load(const char *dir, const uint8_t key[32], struct mu_arena *arena, struct mu_view *ret,
		       struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	const char *path = mu_arena_printf(arena, "%s/cluster.rotations", dir);
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

	if (fd < 0 && errno != ENOENT)
		return mu_fail(err, MU_EIO, "cannot read '%s': %s", path, strerror(errno));
	bool valid = fd < 0 || parse_records(fd, &all);

	if (fd >= 0)
		close(fd);
	if (!valid)
		return mu_fail(err, MU_ESYNTAX, "'%s' is damaged; copy it from another host of the cluster",
			       path);
	*ret = leading_to(key, (struct mu_view){all.data, all.len}, arena);
	return 0;
}

/* Replaces DIR/NAME with one hexadecimal line for each LINE_BYTES of BYTES. The file keeps its owner. */
static int write_hex(const char *dir, const char *name, mode_t mode, struct mu_view bytes, size_t line_bytes,
		     struct mu_err *err)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = mu_arena_printf(&arena, "%s/%s", dir, name);
	struct stat old;
	bool existed = lstat(path, &old) == 0;

	for (size_t at = 0; at + line_bytes <= bytes.len; at += line_bytes) {
		char *line = (char *)mu_buf_grow(&text, 2 * line_bytes + 1);

		sodium_bin2hex(line, 2 * line_bytes + 1, bytes.data + at, line_bytes);
		line[2 * line_bytes] = '\n';
	}
	int rc = files_replace(path, mode, (struct mu_view){text.data, text.len});

	if (text.len)
		sodium_memzero(text.data, text.len);
	if (!rc && existed && geteuid() == 0 && lchown(path, old.st_uid, old.st_gid))
		rc = -errno;
	return rc ? mu_fail(err, MU_EIO, "cannot write '%s': %s", path, strerror(-rc)) : 0;
}

int auth_rotation_store(const char *dir, struct mu_view records, struct mu_err *err)
{
	return write_hex(dir, "cluster.rotations", 0644, records, sizeof(struct record), err);
}

static int store_public(const char *dir, const uint8_t *key, struct mu_err *err)
{
	return write_hex(dir, "cluster.pub", 0644, (struct mu_view){key, KEY_BYTES}, KEY_BYTES, err);
}

/* The record is written first, because it cannot be made once the old secret is gone. */
static int replace_pair(const char *dir, uint8_t *old_secret, uint8_t *new_secret, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	MU_CLEANUP(mu_buf_free) struct mu_buf all = {0};
	struct mu_view earlier = {0};
	struct record record;
	int rc =
	    auth_load_secret(mu_arena_printf(&arena, "%s/cluster.secret", dir), old_secret, record.from, err);

	if (!rc)
		rc = auth_rotation_load(dir, record.from, &arena, &earlier, err);
	if (rc)
		return rc;
	if (earlier.len >= RECORDS_MAX * sizeof record)
		return mu_fail(err, MU_ELIMIT, "%s/cluster.rotations has %d lines; remove the first ones",
			       dir, RECORDS_MAX);
	crypto_sign_keypair(record.to, new_secret);
	struct statement statement = statement_of(&record);

	crypto_sign_detached(record.by_from, NULL, (const uint8_t *)&statement, sizeof statement, old_secret);
	crypto_sign_detached(record.by_to, NULL, (const uint8_t *)&statement, sizeof statement, new_secret);
	mu_buf_add(&all, earlier.data, earlier.len);
	mu_buf_add(&all, &record, sizeof record);
	rc = auth_rotation_store(dir, (struct mu_view){all.data, all.len}, err);
	if (!rc)
		rc = write_hex(dir, "cluster.secret", 0600, (struct mu_view){new_secret, SECRET_BYTES},
			       SECRET_BYTES, err);
	return rc ? rc : store_public(dir, record.to, err);
}

int auth_rotation_rotate(const char *dir, struct mu_err *err)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const char *path = mu_arena_printf(&arena, "%s/.rotation.lock", dir);
	uint8_t secrets[2][SECRET_BYTES];
	int lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	int rc = lock < 0 || flock(lock, LOCK_EX)
		     ? mu_fail(err, MU_EIO, "cannot lock '%s': %s", path, strerror(errno))
		     : replace_pair(dir, secrets[0], secrets[1], err);

	sodium_memzero(secrets, sizeof secrets);
	if (lock >= 0)
		close(lock);
	return rc;
}

/* ---- clients ---- */

/* With the lock held. */
static void advance(uint8_t *key)
{
	const struct record *record = (const struct record *)learned.records.data;

	for (size_t i = 0; i < learned.records.len / sizeof *record; i++)
		if (memcmp(record[i].from, key, KEY_BYTES) == 0)
			memcpy(key, record[i].to, KEY_BYTES);
}

void auth_rotation_current(const uint8_t key[32], uint8_t ret[32])
{
	memmove(ret, key, KEY_BYTES);
	pthread_mutex_lock(&learned.lock);
	advance(ret);
	pthread_mutex_unlock(&learned.lock);
}

void auth_rotation_keep_in(const char *dir)
{
	pthread_mutex_lock(&learned.lock);
	(void)snprintf(learned.dir, sizeof learned.dir, "%s", dir);
	pthread_mutex_unlock(&learned.lock);
}

/* A failure costs the next process one more request. */
static void update_files(const char *dir, const uint8_t *key, struct mu_view records, struct mu_arena *arena)
{
	uint8_t stored[KEY_BYTES];

	if (!*dir || access(mu_arena_printf(arena, "%s/cluster.secret", dir), F_OK) == 0 ||
	    auth_load_public(mu_arena_printf(arena, "%s/cluster.pub", dir), stored, NULL))
		return;
	auth_rotation_current(stored, stored);
	if (memcmp(stored, key, KEY_BYTES) == 0 &&
	    !auth_rotation_store(dir, leading_to(key, records, arena), NULL))
		(void)store_public(dir, key, NULL);
}

void auth_rotation_enable_saving(void)
{
	learned.save = update_files;
}

void auth_rotation_learn(const uint8_t key[32], struct mu_view records)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	const struct record *record = (const struct record *)records.data;
	const char *dir = "";
	uint8_t latest[KEY_BYTES];

	if (!records.len || records.len > RECORDS_MAX * sizeof *record)
		return;
	memcpy(latest, key, KEY_BYTES);
	pthread_mutex_lock(&learned.lock);
	advance(latest);
	for (size_t i = 0;
	     i < records.len / sizeof *record && learned.records.len < RECORDS_MAX * sizeof *record; i++) {
		if (memcmp(record[i].from, latest, KEY_BYTES) == 0 && is_signed(&record[i])) {
			mu_buf_add(&learned.records, &record[i], sizeof *record);
			memcpy(latest, record[i].to, KEY_BYTES);
			dir = mu_arena_strdup(&arena, learned.dir);
		}
	}
	pthread_mutex_unlock(&learned.lock);
	if (learned.save)
		learned.save(dir, latest, records, &arena);
}

enum auth_signer auth_rotation_signer(const char *key_path, uint64_t pos, const struct mu_hash *chain,
				      const uint8_t signature[AUTH_SIGN_BYTES])
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	struct mu_view records = {0};
	uint8_t key[KEY_BYTES];

	if (auth_load_public(key_path, key, NULL))
		return AUTH_SIGNER_UNKNOWN;
	if (auth_chain_check(key, pos, chain, signature))
		return AUTH_SIGNER_CURRENT;
	(void)auth_rotation_load(dirname(mu_arena_strdup(&arena, key_path)), key, &arena, &records, NULL);
	for (size_t at = 0; at < records.len; at += sizeof(struct record))
		if (auth_chain_check(((const struct record *)(records.data + at))->from, pos, chain,
				     signature))
			return AUTH_SIGNER_RETIRED;
	return AUTH_SIGNER_UNKNOWN;
}
