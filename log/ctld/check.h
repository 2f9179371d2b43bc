/* musterd -t: checks the configuration files without a cluster. */
#ifndef LOG_CTLD_CHECK_H
#define LOG_CTLD_CHECK_H

/* Prints every finding about the configuration at PATH to standard error, grouped by kind, and the verdict to standard
 * output. Returns the exit code: 1 if a daemon would refuse the files, else 3 if they have a setting that only
 * a cluster which has it already accepts. */
int ctl_check_config(const char *path);

#endif
