/* A C program that uses libdrmaa.so: what Python's binding cannot reach, and leaks. Its argument is a directory. */
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "cli/drmaa/drmaa.h"

enum { THREADS = 3 };

static _Thread_local char why[DRMAA_ERROR_STRING_BUFFER];
#define WHY why, sizeof why
#define EXPECT(code, call) expect(code, call, #call)

static drmaa_job_template_t *jt;

static void expect(int expected, int code, const char *call)
{
	if (code != expected)
		(void)fprintf(stderr, "%s gave %d, not %d: %s\n", call, code, expected, why);
	assert(code == expected);
}

static void check_arguments(void)
{
	drmaa_attr_names_t *names = NULL;
	drmaa_job_ids_t *ids = NULL;
	char text[DRMAA_ATTR_BUFFER], small[4];
	int count = 0;

	EXPECT(0, drmaa_get_vector_attribute_names(&names, WHY));
	EXPECT(0, drmaa_get_num_attr_names(names, &count));
	assert(count == 3);
	while (count--)
		EXPECT(0, drmaa_get_next_attr_name(names, text, sizeof text));
	EXPECT(DRMAA_ERRNO_NO_MORE_ELEMENTS, drmaa_get_next_attr_name(names, text, sizeof text));
	drmaa_release_attr_names(names);
	drmaa_release_job_ids(NULL);

	EXPECT(0, drmaa_get_attribute(jt, DRMAA_REMOTE_COMMAND, small, sizeof small, WHY));
	assert(strcmp(small, "/bi") == 0);
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_run_job(small, sizeof small, jt, WHY));
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_run_job(text, sizeof text, NULL, NULL, 0));
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_set_attribute(jt, DRMAA_WD, NULL, small, sizeof small));
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_set_attribute(jt, DRMAA_V_ARGV, "a", WHY));
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_control("1", 5, WHY));
	EXPECT(DRMAA_ERRNO_INVALID_ARGUMENT, drmaa_wait("1", NULL, 0, NULL, -2, NULL, WHY));
	EXPECT(DRMAA_ERRNO_DENIED_BY_DRM, drmaa_run_bulk_jobs(&ids, jt, 1, 2147483647, 1, WHY));
	assert(*drmaa_strerror(DRMAA_ERRNO_NO_MORE_ELEMENTS) && *drmaa_strerror(-1) && *drmaa_strerror(26));
}

static void *run_one(void *unused)
{
	drmaa_attr_values_t *usage = NULL;
	char id[DRMAA_JOBNAME_BUFFER];
	int status = 0, number = 0;

	EXPECT(0, drmaa_run_job(id, sizeof id, jt, WHY));
	EXPECT(0, drmaa_job_ps(id, &number, WHY));
	EXPECT(0, drmaa_wait(id, NULL, 0, &status, DRMAA_TIMEOUT_WAIT_FOREVER, &usage, WHY));
	EXPECT(0, drmaa_wexitstatus(&number, status, WHY));
	assert(number == 7);
	EXPECT(0, drmaa_get_num_attr_values(usage, &number));
	assert(number > 0);
	drmaa_release_attr_values(usage);
	return NULL;
}

/* Leaves one result for drmaa_exit to free. */
static void run_bulk(void)
{
	const char *all[] = {DRMAA_JOB_IDS_SESSION_ALL, NULL};
	drmaa_job_ids_t *ids = NULL;
	int count = 0;

	EXPECT(0, drmaa_set_attribute(jt, DRMAA_JS_STATE, DRMAA_SUBMISSION_STATE_HOLD, WHY));
	EXPECT(0, drmaa_run_bulk_jobs(&ids, jt, 1, 2, 1, WHY));
	EXPECT(0, drmaa_get_num_job_ids(ids, &count));
	assert(count == 2);
	drmaa_release_job_ids(ids);
	EXPECT(0, drmaa_control(DRMAA_JOB_IDS_SESSION_ALL, DRMAA_CONTROL_RELEASE, WHY));
	EXPECT(0,
	       drmaa_wait(DRMAA_JOB_IDS_SESSION_ANY, NULL, 0, NULL, DRMAA_TIMEOUT_WAIT_FOREVER, NULL, WHY));
	EXPECT(0, drmaa_synchronize(all, DRMAA_TIMEOUT_WAIT_FOREVER, 0, WHY));
}

int main(int argc, char **argv)
{
	pthread_t threads[THREADS];

	assert(argc == 2);
	EXPECT(0, drmaa_init(NULL, WHY));
	EXPECT(0, drmaa_allocate_job_template(&jt, WHY));
	EXPECT(0, drmaa_set_attribute(jt, DRMAA_REMOTE_COMMAND, "/bin/sh", WHY));
	EXPECT(0, drmaa_set_vector_attribute(jt, DRMAA_V_ARGV, (const char *[]){"-c", "exit $N", NULL}, WHY));
	EXPECT(0, drmaa_set_vector_attribute(jt, DRMAA_V_ENV, (const char *[]){"N=1", "N=7", NULL}, WHY));
	EXPECT(0, drmaa_set_attribute(jt, DRMAA_WD, argv[1], WHY));
	EXPECT(0, drmaa_set_attribute(jt, DRMAA_OUTPUT_PATH, ":" DRMAA_PLACEHOLDER_WD "/out", WHY));
	EXPECT(0, drmaa_set_attribute(jt, DRMAA_NATIVE_SPECIFICATION, "--mem=16 --comment 'a b'", WHY));
	check_arguments();
	for (int i = 0; i < THREADS; i++)
		EXPECT(0, pthread_create(&threads[i], NULL, run_one, NULL));
	for (int i = 0; i < THREADS; i++)
		EXPECT(0, pthread_join(threads[i], NULL));
	run_bulk();
	EXPECT(0, drmaa_delete_job_template(jt, WHY));
	EXPECT(0, drmaa_exit(WHY));
	return 0;
}
