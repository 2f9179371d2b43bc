/* exec/pmi/client.c: the operations that libpmi.so and libpmi2.so share. */
#include "exec/pmi/client.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "exec/pmi/message.h"
#include "exec/pmi/slurm/pmi2.h"

#define FIELDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const struct {
	const char *put, *get, *key_field, *value_field;
} COMMANDS[] = {
    [PMI_SPACE_STORE] = {"kvs-put", "kvs-get", "key", "value"},
    [PMI_SPACE_NODE] = {"info-putnodeattr", "info-getnodeattr", "key", "value"},
    [PMI_SPACE_JOB] = {NULL, "info-getjobattr", "key", "value"},
    [PMI_SPACE_NAMES] = {"name-publish", "name-lookup", "name", "port"},
};

/* A value of a group of one. */
struct own_value {
	struct own_value *next;
	enum pmi_space space;
	char *key, *value;
};

static const struct {
	enum pmi_space space;
	const char *key, *value;
} OWN_ATTRIBUTES[] = {
    {PMI_SPACE_STORE, "PMI_process_mapping", "(vector,(0,1,1))"},
    {PMI_SPACE_JOB, "PMI_process_mapping", "(vector,(0,1,1))"},
    {PMI_SPACE_JOB, "universeSize", "1"},
    {PMI_SPACE_NODE, "localRanks", "0"},
    {PMI_SPACE_NODE, "localRanksCount", "1"},
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	bool is_open;
	bool owns_fd; /* false for PMI_FD, which the task's other programs may use later */
	int fd;	      /* -1 in a group of one */
	struct pmi_group group;
	struct own_value *own;
	struct pmi_reply reply;
} client;

static void unlock(pthread_mutex_t **mutex)
{
	pthread_mutex_unlock(*mutex);
}

#define LOCK_UNTIL_RETURN()                                                     \
	__attribute__((cleanup(unlock), unused)) pthread_mutex_t *held = &lock; \
	pthread_mutex_lock(&lock)

int pmi_copy_text(const char *text, char *buffer, int size_bytes)
{
	if (!buffer || size_bytes <= 0)
		return PMI2_ERR_INVALID_ARG;
	if (strlen(text) >= (size_t)size_bytes)
		return PMI2_ERR_NOMEM;
	memcpy(buffer, text, strlen(text) + 1);
	return PMI2_SUCCESS;
}

/* ---- a group of one ---- */

static struct own_value **find_own(enum pmi_space space, const char *key)
{
	struct own_value **at = &client.own;
	while (*at && ((*at)->space != space || strcmp((*at)->key, key) != 0))
		at = &(*at)->next;
	return at;
}

static void remove_own(struct own_value **at)
{
	struct own_value *entry = *at;
	*at = entry->next;
	free(entry->key);
	free(entry->value);
	free(entry);
}

/* The newest value of a key comes first, and hides the earlier ones. */
static int put_own(enum pmi_space space, const char *key, const char *value)
{
	if (space == PMI_SPACE_NAMES && *find_own(space, key))
		return PMI2_ERR_OTHER;
	struct own_value *entry = malloc(sizeof *entry);
	if (!entry)
		return PMI2_ERR_NOMEM;
	*entry = (struct own_value){client.own, space, strdup(key), strdup(value)};
	client.own = entry;
	if (entry->key && entry->value)
		return PMI2_SUCCESS;
	remove_own(&client.own);
	return PMI2_ERR_NOMEM;
}

static const char *get_own(enum pmi_space space, const char *key)
{
	const struct own_value *entry = *find_own(space, key);
	if (entry)
		return entry->value;
	for (size_t i = 0; i < sizeof OWN_ATTRIBUTES / sizeof *OWN_ATTRIBUTES; i++)
		if (OWN_ATTRIBUTES[i].space == space && strcmp(OWN_ATTRIBUTES[i].key, key) == 0)
			return OWN_ATTRIBUTES[i].value;
	return NULL;
}

/* ---- the process manager ---- */

static int reply_number(const char *name)
{
	const char *text = pmi_reply_field(&client.reply, name);
	return text ? (int)strtol(text, NULL, 10) : 0;
}

/* Returns PMI2_FAIL if there is no reply, and PMI2_ERR_OTHER if the reply is a refusal. */
static int call(const char *command, const char *const *fields)
{
	if (!pmi_message_send(client.fd, command, fields) || !pmi_message_receive(client.fd, &client.reply))
		return PMI2_FAIL;
	return reply_number("rc") == 0 ? PMI2_SUCCESS : PMI2_ERR_OTHER;
}

/* Returns the descriptor, or -1 with errno set. */
static int connect_to(const char *socket_name)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t len = strnlen(socket_name, sizeof address.sun_path - 1);
	memcpy(address.sun_path + 1, socket_name, len);
	socklen_t address_len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + len);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	while (fd >= 0 && connect(fd, (struct sockaddr *)&address, address_len)) {
		int error = errno;
		if (error == EINTR)
			continue;
		close(fd);
		errno = error;
		return -1;
	}
	return fd;
}

static const char *variable_or_zero(const char *name)
{
	const char *value = getenv(name);
	return value ? value : "0";
}

static bool join_group(void)
{
	const char *rank = variable_or_zero("PMI_RANK"), *job_id = variable_or_zero("PMI_JOBID");
	if (!pmi_message_greet(client.fd) ||
	    call("fullinit", FIELDS("pmijobid", job_id, "pmirank", rank, "threaded", "FALSE")))
		return false;
	client.group.rank = reply_number("rank");
	client.group.size = reply_number("size");
	client.group.appnum = reply_number("appnum");
	client.group.spawned = pmi_reply_field(&client.reply, "spawner-jobid") != NULL;
	if (call("job-getid", FIELDS(NULL)))
		return false;
	const char *id = pmi_reply_field(&client.reply, "jobid");
	return id && pmi_copy_text(id, client.group.job_id, sizeof client.group.job_id) == PMI2_SUCCESS;
}

static int open_inherited(const char *number)
{
	char *end;
	client.fd = (int)strtol(number, &end, 10);
	if (!*end && join_group())
		return PMI2_SUCCESS;
	(void)fprintf(stderr,
		      "PMI: no process manager answers on PMI_FD=%s; a program that starts this one must "
		      "leave that descriptor open\n",
		      number);
	return PMI2_FAIL;
}

static int open_socket(const char *socket_name)
{
	client.fd = connect_to(socket_name);
	if (client.fd < 0) {
		(void)fprintf(stderr, "PMI: cannot connect to the step daemon: %s; try srun --mpi=pmi2\n",
			      strerror(errno));
		return PMI2_FAIL;
	}
	if (join_group()) {
		client.owns_fd = true;
		return PMI2_SUCCESS;
	}
	close(client.fd);
	(void)fputs("PMI: the step daemon refused this process; run one PMI program at a time in each task "
		    "that srun starts\n",
		    stderr);
	return PMI2_FAIL;
}

int pmi_client_open(const char *socket_name)
{
	LOCK_UNTIL_RETURN();
	const char *inherited = getenv("PMI_FD");
	int code = PMI2_SUCCESS;
	if (client.is_open)
		return PMI2_SUCCESS;
	client.fd = -1;
	client.owns_fd = false;
	client.group = (struct pmi_group){.size = 1};
	(void)snprintf(client.group.job_id, sizeof client.group.job_id, "singleton.%d", (int)getpid());
	if (inherited && inherited[0])
		code = open_inherited(inherited);
	else if (socket_name && socket_name[0])
		code = open_socket(socket_name);
	client.is_open = code == PMI2_SUCCESS;
	return code;
}

int pmi_client_close(void)
{
	LOCK_UNTIL_RETURN();
	if (!client.is_open)
		return PMI2_ERR_INIT;
	int code = client.fd < 0 ? PMI2_SUCCESS : call("finalize", FIELDS(NULL));
	if (client.owns_fd)
		close(client.fd);
	while (client.own)
		remove_own(&client.own);
	client.is_open = false;
	return code;
}

const struct pmi_group *pmi_client_group(void)
{
	return client.is_open ? &client.group : NULL;
}

static int check_key(const char *key)
{
	if (!client.is_open)
		return PMI2_ERR_INIT;
	/* The step daemon's own keys start with a newline. */
	return key && key[0] && key[0] != '\n' ? PMI2_SUCCESS : PMI2_ERR_INVALID_KEY;
}

int pmi_client_put(enum pmi_space space, const char *key, const char *value)
{
	LOCK_UNTIL_RETURN();
	int code = check_key(key);
	if (code)
		return code;
	if (!value)
		return PMI2_ERR_INVALID_VAL;
	/* Each character may have to be doubled, and the field names need some room. */
	if (strlen(key) + strlen(value) > PMI_MESSAGE_MAX_BYTES / 4)
		return PMI2_ERR_INVALID_VAL_LENGTH;
	if (client.fd < 0)
		return put_own(space, key, value);
	return call(COMMANDS[space].put,
		    FIELDS(COMMANDS[space].key_field, key, COMMANDS[space].value_field, value));
}

static int get_remote(enum pmi_space space, const char *key, bool wait, const char **ret_value)
{
	int code =
	    call(COMMANDS[space].get, FIELDS(COMMANDS[space].key_field, key, "jobid", client.group.job_id,
					     "srcid", "-1", "wait", wait ? "TRUE" : "FALSE"));
	if (code == PMI2_FAIL)
		return code;
	*ret_value = code ? NULL : pmi_reply_field(&client.reply, "value");
	return PMI2_SUCCESS;
}

int pmi_client_get(enum pmi_space space, const char *key, bool wait, char **ret_value)
{
	LOCK_UNTIL_RETURN();
	const char *value = NULL;
	int code = check_key(key);
	if (code)
		return code;
	if (client.fd < 0)
		value = get_own(space, key);
	else
		code = get_remote(space, key, wait, &value);
	if (code)
		return code;
	*ret_value = value ? strdup(value) : NULL;
	return value && !*ret_value ? PMI2_ERR_NOMEM : PMI2_SUCCESS;
}

int pmi_client_get_text(enum pmi_space space, const char *key, bool wait, char *buffer, int size_bytes)
{
	char *value = NULL;
	int code = pmi_client_get(space, key, wait, &value);
	if (code)
		return code;
	code = value ? pmi_copy_text(value, buffer, size_bytes) : PMI2_ERR_INVALID_KEY;
	free(value);
	return code;
}

static int parse_numbers(const char *text, int *numbers, int capacity, int *ret_count)
{
	int count = 0;
	while (*text) {
		char *end;
		long number = strtol(text, &end, 10);
		if (end == text || (*end && *end != ','))
			return PMI2_ERR_INVALID_VAL;
		if (count >= capacity)
			return PMI2_ERR_NOMEM;
		numbers[count++] = (int)number;
		text = *end ? end + 1 : end;
	}
	*ret_count = count;
	return PMI2_SUCCESS;
}

int pmi_client_get_numbers(enum pmi_space space, const char *key, int *numbers, int capacity, int *ret_count)
{
	char *value = NULL;
	if (!numbers || !ret_count)
		return PMI2_ERR_INVALID_ARG;
	int code = pmi_client_get(space, key, false, &value);
	if (code)
		return code;
	code = value ? parse_numbers(value, numbers, capacity, ret_count) : PMI2_ERR_INVALID_KEY;
	free(value);
	return code;
}

int pmi_client_unpublish(const char *name)
{
	LOCK_UNTIL_RETURN();
	int code = check_key(name);
	if (code)
		return code;
	if (client.fd >= 0)
		return call("name-unpublish", FIELDS("name", name));
	struct own_value **at = find_own(PMI_SPACE_NAMES, name);
	if (!*at)
		return PMI2_ERR_OTHER;
	remove_own(at);
	return PMI2_SUCCESS;
}

int pmi_client_fence(void)
{
	LOCK_UNTIL_RETURN();
	if (!client.is_open)
		return PMI2_ERR_INIT;
	return client.fd < 0 ? PMI2_SUCCESS : call("kvs-fence", FIELDS(NULL));
}

int pmi_client_ring(const char *value, char *left, char *right, int size_bytes)
{
	LOCK_UNTIL_RETURN();
	const char *from_left = value, *from_right = value;
	if (!client.is_open)
		return PMI2_ERR_INIT;
	if (!value)
		return PMI2_ERR_INVALID_VAL;
	if (client.fd >= 0) {
		if (call("ring", FIELDS("ring-count", "1", "ring-left", value, "ring-right", value)))
			return PMI2_ERR_OTHER;
		from_left = pmi_reply_field(&client.reply, "ring-left");
		from_right = pmi_reply_field(&client.reply, "ring-right");
	}
	if (!from_left || !from_right)
		return PMI2_ERR_OTHER;
	int code = pmi_copy_text(from_left, left, size_bytes);
	return code ? code : pmi_copy_text(from_right, right, size_bytes);
}

/* It takes no lock, because another thread may wait in a fence. */
_Noreturn void pmi_client_abort(bool whole_step, int exit_code, const char *message)
{
	char number[16];
	(void)snprintf(number, sizeof number, "%d", exit_code);
	if (message && message[0])
		(void)fprintf(stderr, "%s\n", message);
	(void)fflush(NULL);
	if (whole_step && client.is_open && client.fd >= 0)
		pmi_message_send(client.fd, "abort", FIELDS("isworld", "TRUE", "exitcode", number));
	exit(exit_code);
}
