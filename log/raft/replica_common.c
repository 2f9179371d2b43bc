/* log/raft/replica_common.c: logging, addresses and stored identity of a replica. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "log/raft/replica_int.h"

uint64_t replica_now_msec(const struct log_replica *r)
{
	return uv_now(r->config.loop);
}

bool log_replica_accepts_proposals(const struct log_replica *r)
{
	return r->raft_open && r->phase == REPLICA_RUNNING && log_guard_settled(r->guard);
}

void replica_say(struct log_replica *r, const char *format, ...)
{
	char text[512];
	va_list args;
	if (!r->config.hooks.say)
		return;
	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);
	/* What repeats itself with every attempt to connect is said once in a while. */
	struct mu_hash hash;
	uint64_t now = replica_now_msec(r);
	mu_hash_bytes(text, strlen(text), &hash);
	for (unsigned i = 0; i < REPLICA_SAID; i++)
		if (!memcmp(&r->said[i].hash, &hash, sizeof hash) &&
		    now - r->said[i].msec < REPLICA_SAID_MSEC)
			return;
	r->said[r->said_next].hash = hash;
	r->said[r->said_next].msec = now;
	r->said_next = (r->said_next + 1) % REPLICA_SAID;
	r->config.hooks.say(r->config.arg, text);
}

void replica_fatal(struct log_replica *r, const char *format, ...)
{
	char text[512];
	va_list args;
	va_start(args, format);
	vsnprintf(text, sizeof text, format, args);
	va_end(args);
	r->config.hooks.fatal(r->config.arg, text);
	abort(); /* the contract says that it does not return */
}

void replica_compose(char ret[REPLICA_ADDRESS], const char *address, const char *name)
{
	snprintf(ret, REPLICA_ADDRESS, "%.63s %.63s", address, name);
}

void replica_split(const char *composed, char ret_address[64], char ret_name[64])
{
	const char *space = strchr(composed, ' ');
	size_t n = space ? (size_t)(space - composed) : strlen(composed);
	snprintf(ret_address, 64, "%.*s", (int)(n > 63 ? 63 : n), composed);
	snprintf(ret_name, 64, "%.63s", space ? space + 1 : "");
}

void replica_locate(const struct log_replica *r, const char *composed, char ret_address[64],
		    char ret_name[64])
{
	replica_split(composed, ret_address, ret_name);
	if (r->config.hooks.locate)
		r->config.hooks.locate(r->config.arg, ret_name, ret_address);
}

int replica_store(struct log_replica *r)
{
	struct mu_err err = {0};
	int rv = log_identity_store(r->dir, &r->self, &err);
	if (rv)
		replica_fatal(r, "%s", err.text);
	return rv;
}

int log_replica_save_identity(const struct log_replica *r)
{
	(void)mkdir(r->dir, 0700);
	return log_identity_store(r->dir, &r->self, NULL);
}

static const uint8_t pointer_magic[8] = {'M', 'U', 'S', 'N', 'A', 'P', '0', '1'};

void replica_pointer_encode(const struct log_pointer *p, uint8_t out[REPLICA_POINTER_BYTES])
{
	memcpy(out, pointer_magic, 8);
	for (unsigned i = 0; i < 8; i++) {
		out[8 + i] = (uint8_t)(p->pos >> (8 * i));
		out[16 + i] = (uint8_t)((uint64_t)p->time_usec >> (8 * i));
	}
	memcpy(out + 24, p->chain.b, 32);
	memcpy(out + 56, p->digest.b, 32);
}

int replica_pointer_decode(const struct raft_buffer *buf, struct log_pointer *ret)
{
	const uint8_t *in = buf->base;
	uint64_t time = 0;
	struct log_pointer p = {.pos = 0};
	if (buf->len != REPLICA_POINTER_BYTES || memcmp(in, pointer_magic, 8) != 0)
		return MU_EPROTO;
	for (unsigned i = 8; i--;) {
		p.pos = p.pos << 8 | in[8 + i];
		time = time << 8 | in[16 + i];
	}
	p.time_usec = (int64_t)time;
	memcpy(p.chain.b, in + 24, 32);
	memcpy(p.digest.b, in + 56, 32);
	*ret = p;
	return 0;
}
