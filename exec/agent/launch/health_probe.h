/* exec/agent/launch/health_probe.h: one HTTP request to a port of this host, which never blocks the caller.
 *
 * The server is a user's program, so a probe keeps only the beginning of the status line, and reads a bounded rest. */
#ifndef EXEC_AGENT_LAUNCH_HEALTH_PROBE_H
#define EXEC_AGENT_LAUNCH_HEALTH_PROBE_H

#include <stdint.h>

enum { HEALTH_PROBE_MSEC = 3000 }; /* for the whole request */
enum health_verdict { HEALTH_PENDING, HEALTH_GOOD, HEALTH_BAD };

struct health_probe;

/* Sends GET PATH to PORT of 127.0.0.1. NULL if the agent lacks the resources. */
struct health_probe *health_probe_start(uint32_t port, const char *path);
/* Good is a status from 200 to 299. */
enum health_verdict health_probe_verdict(const struct health_probe *probe);
/* PROBE is NULL, or has its verdict. */
void health_probe_free(struct health_probe *probe);

#endif
