/* log/os/fd_limit.c: see fd_limit.h. */
#include "log/os/fd_limit.h"

#include <fcntl.h>
#include <unistd.h>

size_t fd_limit_count_free(size_t enough)
{
	int limit = getdtablesize();
	size_t count = 0;

	for (int fd = 0; fd < limit && count < enough; fd++)
		if (fcntl(fd, F_GETFD) < 0)
			count++;
	return count;
}
