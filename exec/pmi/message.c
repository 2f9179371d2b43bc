/* exec/pmi/message.c: the client's side of the PMI-2 wire protocol. */
#include "exec/pmi/message.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { LENGTH_CHARS = 6, GREETING_MAX_BYTES = 256 };

static bool send_all(int fd, const char *data, size_t len)
{
	while (len > 0) {
		ssize_t sent = send(fd, data, len, MSG_NOSIGNAL);
		if (sent < 0 && errno == EINTR)
			continue;
		if (sent < 0)
			return false;
		data += sent;
		len -= (size_t)sent;
	}
	return true;
}

static bool receive_all(int fd, char *data, size_t len)
{
	while (len > 0) {
		ssize_t received = recv(fd, data, len, 0);
		if (received < 0 && errno == EINTR)
			continue;
		if (received <= 0)
			return false;
		data += received;
		len -= (size_t)received;
	}
	return true;
}

bool pmi_message_greet(int fd)
{
	static const char greeting[] = "cmd=init pmi_version=2 pmi_subversion=0\n";
	char line[GREETING_MAX_BYTES] = "";
	if (!send_all(fd, greeting, sizeof greeting - 1))
		return false;
	for (size_t len = 0; len < sizeof line - 1 && receive_all(fd, &line[len], 1); len++)
		if (line[len] == '\n')
			return strstr(line, " pmi_version=2") != NULL;
	return false;
}

static void write_field(FILE *out, const char *name, const char *value)
{
	(void)fprintf(out, "%s=", name);
	for (; *value; value++) {
		if (*value == ';')
			(void)fputc(';', out);
		(void)fputc(*value, out);
	}
	(void)fputc(';', out);
}

bool pmi_message_send(int fd, const char *command, const char *const *fields)
{
	char *text = NULL, length[LENGTH_CHARS + 1];
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);
	if (!out)
		return false;
	(void)fprintf(out, "%*s", LENGTH_CHARS, "");
	write_field(out, "cmd", command);
	for (; *fields; fields += 2)
		write_field(out, fields[0], fields[1]);
	bool sent = fclose(out) == 0 && len - LENGTH_CHARS <= PMI_MESSAGE_MAX_BYTES;
	if (sent) {
		(void)snprintf(length, sizeof length, "%-*hu", LENGTH_CHARS,
			       (unsigned short)(len - LENGTH_CHARS));
		memcpy(text, length, LENGTH_CHARS);
		sent = send_all(fd, text, len);
	}
	free(text);
	return sent;
}

/* Replaces the separators by NUL bytes. An incomplete last field is dropped. */
static void split_fields(struct pmi_reply *reply, size_t len)
{
	char *text = reply->fields;
	bool in_value = false;
	size_t to = 0;
	reply->len = 0;
	text[len] = 0;
	for (size_t from = 0; from < len; from++) {
		if (!in_value && text[from] == '=') {
			text[to++] = 0;
			in_value = true;
		} else if (!in_value || text[from] != ';') {
			text[to++] = text[from];
		} else if (text[from + 1] == ';') {
			text[to++] = text[from++];
		} else {
			text[to++] = 0;
			in_value = false;
			reply->len = to;
		}
	}
}

bool pmi_message_receive(int fd, struct pmi_reply *reply)
{
	char length[LENGTH_CHARS + 1] = "";
	if (!receive_all(fd, length, LENGTH_CHARS))
		return false;
	long len = strtol(length, NULL, 10);
	if (len <= 0 || len > PMI_MESSAGE_MAX_BYTES || !receive_all(fd, reply->fields, (size_t)len))
		return false;
	split_fields(reply, strnlen(reply->fields, (size_t)len));
	return true;
}

const char *pmi_reply_field(const struct pmi_reply *reply, const char *name)
{
	for (const char *at = reply->fields; at < reply->fields + reply->len;) {
		const char *value = at + strlen(at) + 1;
		if (strcmp(at, name) == 0)
			return value;
		at = value + strlen(value) + 1;
	}
	return NULL;
}
