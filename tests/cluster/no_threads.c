/* tests/cluster/no_threads.c: for LD_PRELOAD. While the file $NO_THREADS exists, no thread can be started, as at a
 * cgroup's limit of tasks. */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

int refuse_thread(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *),
		  void *arg) __asm__("pthread_create");

int refuse_thread(pthread_t *thread, const pthread_attr_t *attr, void *(*run)(void *), void *arg)
{
	__typeof__(pthread_create) *real = (__typeof__(pthread_create) *)dlsym(RTLD_NEXT, "pthread_create");
	const char *path = getenv("NO_THREADS");

	return path && access(path, F_OK) == 0 ? EAGAIN : real(thread, attr, run, arg);
}
