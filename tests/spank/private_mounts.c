/* A SPANK plugin that works as container plugins do. With --container-image=DIR, a step's tasks share a mount namespace
 * in which DIR is an empty tmpfs. The first task has a child create it, and all of them enter it. */
#define _GNU_SOURCE 1
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/wait.h>

#include <slurm/slurm.h>
#include <slurm/spank.h>

SPANK_PLUGIN(private_mounts, 1)

static struct spank_option option = {"container-image", "DIR", "Give the tasks an empty DIR", 1, 0, NULL};
static char *directory;
struct shared_state {
	pthread_mutex_t lock;
	pid_t holder;
};

static struct shared_state *shared;

int slurm_spank_init(spank_t sp, int argc, char **argv)
{
	return spank_option_register(sp, &option) ? SLURM_ERROR : SLURM_SUCCESS;
}

int slurm_spank_user_init(spank_t sp, int argc, char **argv)
{
	pthread_mutexattr_t kind;

	if (spank_option_getopt(sp, &option, &directory))
		return SLURM_SUCCESS;
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pthread_mutexattr_init(&kind);
	pthread_mutexattr_setpshared(&kind, PTHREAD_PROCESS_SHARED);
	pthread_mutexattr_settype(&kind,
				  PTHREAD_MUTEX_ERRORCHECK); /* fails if two tasks have one thread ID */
	return shared == MAP_FAILED || pthread_mutex_init(&shared->lock, &kind) ? SLURM_ERROR : SLURM_SUCCESS;
}

/* The child stays stopped until the step ends. */
static pid_t start_holder(void)
{
	pid_t pid = fork();
	int status = 0;

	if (pid == 0) {
		close_range(0, ~0U, 0);
		if (!unshare(CLONE_NEWNS) && !mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) &&
		    !mount("private", directory, "tmpfs", 0, NULL))
			raise(SIGSTOP);
		_exit(1);
	}
	return pid > 0 && waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status) ? pid : -1;
}

int slurm_spank_task_init_privileged(spank_t sp, int argc, char **argv)
{
	char path[64];

	if (!shared)
		return SLURM_SUCCESS;
	if (pthread_mutex_lock(&shared->lock))
		return SLURM_ERROR;
	if (!shared->holder)
		shared->holder = start_holder();
	pthread_mutex_unlock(&shared->lock);
	snprintf(path, sizeof path, "/proc/%d/ns/mnt", shared->holder);
	return setns(open(path, O_RDONLY | O_CLOEXEC), CLONE_NEWNS);
}

int slurm_spank_task_init(spank_t sp, int argc, char **argv)
{
	return shared && spank_setenv(sp, "PRIVATE", directory, 1) ? SLURM_ERROR : SLURM_SUCCESS;
}
