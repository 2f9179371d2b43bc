/* log/net/tls_library.c: see tls_library.h. */
#include "log/net/tls_library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

static const struct {
	const char *name;
	size_t offset;
} functions[] = {
#define TLS_LIBRARY_ROW(name) {"gnutls_" #name, offsetof(struct tls_library, name)},
    TLS_LIBRARY_FUNCTIONS(TLS_LIBRARY_ROW)
#undef TLS_LIBRARY_ROW
};

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct tls_library library;
static struct mu_err failure;

static void note_failure(void)
{
	(void)mu_fail(
	    &failure, MU_EDISABLED,
	    "connections over TCP need GnuTLS 3.7 or later, which cannot be loaded: %s; install the "
	    "package libgnutls30 (gnutls on RHEL) on this host",
	    dlerror());
}

static void await_load(void)
{
	(void)tls_library_load(NULL);
}

/* At exit, the library's destructor frees state that other threads may still use. A second initialization, which is
 * never undone, prevents that. So exit() must also wait until a load has got that far. */
static void load_gnutls(void)
{
	(void)atexit(await_load);
	void *handle = dlopen("libgnutls.so.30", RTLD_LAZY | RTLD_LOCAL);

	if (!handle) {
		note_failure();
		return;
	}
	for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
		void *function = dlsym(handle, functions[i].name);

		if (!function) {
			note_failure();
			return;
		}
		memcpy((char *)&library + functions[i].offset, (const void *)&function, sizeof function);
	}
	(void)library.global_init(); /* After a failure, each use fails with its own message. */
}

const struct tls_library *tls_library_load(struct mu_err *err)
{
	(void)pthread_once(&once, load_gnutls);
	if (!failure.code)
		return &library;
	if (err)
		*err = failure;
	return NULL;
}
