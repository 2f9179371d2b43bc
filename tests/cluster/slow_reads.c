/* tests/cluster/slow_reads.c: while the file $SLOW_READS exists, each look-up of a query thread takes 10 ms longer. */
#include <dlfcn.h>
#include <rocksdb/c.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { DELAY_USEC = 10000, THREAD_NAME_BYTES = 16 };

rocksdb_pinnableslice_t *rocksdb_get_pinned_cf(rocksdb_t *db, const rocksdb_readoptions_t *options,
					       rocksdb_column_family_handle_t *column_family, const char *key,
					       size_t keylen, char **errptr)
{
	__typeof__(rocksdb_get_pinned_cf) *real = dlsym(RTLD_NEXT, "rocksdb_get_pinned_cf");
	const char *marker = getenv("SLOW_READS");
	char thread[THREAD_NAME_BYTES] = "";

	(void)prctl(PR_GET_NAME, thread);
	if (marker && strcmp(thread, "query") == 0 && access(marker, F_OK) == 0)
		(void)usleep(DELAY_USEC);
	return real(db, options, column_family, key, keylen, errptr);
}
