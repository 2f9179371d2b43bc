/* tests/growth/site.h: a busy cluster of given sizes, built from real events. */
#ifndef TESTS_GROWTH_SITE_H
#define TESTS_GROWTH_SITE_H

#include "tests/query/fake.h"

enum site_size {
	SIZE_JOBS,	   /* that wait for a full partition; a tenth as many run */
	SIZE_DEPENDENCIES, /* parents of each of a few jobs, and jobs that wait for one array */
	SIZE_ASSOCIATIONS,
	SIZE_RESERVATIONS, /* of a few nodes each, in the future */
	SIZE_NODES,	   /* half of them run one wide job */
	SIZE_STEPS,	   /* of one running job */
	SIZE_HISTORY,	   /* jobs that have left the queue */
	SIZE_TRIGGERS,	   /* each for the end of a job */
	SIZES
};

/* Node N is named "nN", and the same roles fall to the same numbers at every size. */
enum {
	NODE_OF_STEPS = 5,
	NODE_OF_SMALL_JOB = 6,
	NODE_CHOSEN = 7,    /* the first idle one, which every other reservation has chosen */
	NODE_FREE = 11,	    /* and the nine after it */
	NODE_RESERVED = 41, /* and the seven after it */
	NODE_CPUS = 64,
};

/* User N is named "uN". Only those below USER_IDLE have jobs. */
enum { USER_CALLER = 0, USER_BUSY = 1, USER_IDLE = 20, USERS_PER_ACCOUNT = 9 };

#define SECOND INT64_C(1000000)
#define HOUR (3600 * SECOND)

struct site_cost {
	uint64_t total;
	uint64_t longest; /* of one log entry, or of one page of an answer */
	uint64_t faults;
};

struct site {
	uint32_t size[SIZES];
	struct fake_log log;
	struct mu_arena arena; /* of requests, until the site is closed */
	int64_t now_usec;
	uint64_t requests;
	struct view *view;
	char view_dir[64];

	uint32_t users;
	uint32_t first_ended; /* of the history; it was USER_CALLER's */
	uint32_t first_waiting;
	uint32_t first_running;
	uint32_t first_parent; /* they are held */
	uint32_t array;	       /* held, and waited for */
	uint32_t wide_job;
	uint32_t job_with_steps;
	uint32_t small_job;   /* USER_CALLER's, running */
	uint32_t waiting_job; /* the last of USER_CALLER's few waiting jobs */

	/* What has been measured. */
	struct site_cost cost;
	uint64_t began, faults_before;
	uint32_t measured_kind; /* of the last event or query */
	uint32_t changed_kinds; /* a bit for each kind of row */
};

void site_open(struct site *s, const uint32_t size[SIZES]);
void site_close(struct site *s);

#endif
