/* log/ctld/metrics/slurm_endpoint.h: serves Slurm's metrics (MetricsType) on SlurmctldPort.
 *
 * The leader answers, and the other controllers redirect to it. Requests run on an HTTP server's thread, which knows of
 * the core thread only what that has published. */
#ifndef LOG_CTLD_METRICS_SLURM_ENDPOINT_H
#define LOG_CTLD_METRICS_SLURM_ENDPOINT_H

#include "log/ctld/metrics/slurm_pages.h"
#include "log/ctld/runtime/ctld.h"
#include "log/net/metrics_server.h"

/* Publishes the settings, the leader and the figures, and starts or ends the service. MEASURE is called only if the
 * figures are needed. Core thread, once a second. */
void ctl_slurm_metrics_publish(struct ctl *c, struct ctl_scheduler_figures (*measure)(struct ctl *c));
/* Core thread. */
void ctl_slurm_metrics_close(void);

/* These are for a metrics_source whose argument is the controller. */
void ctl_slurm_metrics_route(void *arg, const char *path, const char *token, struct metrics_reply *reply);
int ctl_slurm_metrics_fill(void *arg, unsigned page, struct mu_buf *out, struct mu_err *err);

#endif
