/* log/os/path_refresh.h: seeing what another host has just done to a path on a network file system. */
#ifndef LOG_OS_PATH_REFRESH_H
#define LOG_OS_PATH_REFRESH_H

/* An NFS client trusts the names that it has found or missed in a directory for as long as it caches that directory's
 * attributes, which is up to a minute (nfs(5), "Directory entry caching"). This fetches the attributes of each component
 * of PATH, so that the next lookup is current. It opens nothing, ignores errors, and blocks for one request to the
 * server for each component. */
void path_refresh(const char *path);

#endif
