/* log/os/thread.c: see thread.h. */
#include "log/os/thread.h"

#include <pthread.h>
#include <signal.h>

int thread_start_detached(void *(*run)(void *), void *arg)
{
	pthread_t thread;
	sigset_t all, before;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	int error = pthread_create(&thread, NULL, run, arg);

	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error ? error : pthread_detach(thread);
}
