/* log/client/unread_files.h: Slurm's files beside slurm.conf, and their keys, that have no effect. */
#ifndef LOG_CLIENT_UNREAD_FILES_H
#define LOG_CLIENT_UNREAD_FILES_H

#include "proto/config/conf.h"

/* Calls REPORT with ARG for each of them in the directory of CONF_PATH, whose content is CONFIG. */
void unread_files_report(const char *conf_path, const Mu__Config *config, mu_conf_report report, void *arg);

#endif
