/* The PMI-2 interface, as Muster's libpmi2.so implements it. Link with -lpmi2, and start the program with
 * srun --mpi=pmi2. Started in any other way, each process is a job of one.
 *
 * Every function except PMI2_Initialized returns PMI2_SUCCESS or one of the codes below. Sizes of buffers
 * include the final NUL byte. Calls of several threads are served in turn. */
#ifndef MUSTER_PMI2_H
#define MUSTER_PMI2_H

#ifdef __cplusplus
extern "C" {
#endif

#define PMI2_MAX_KEYLEN 64
#define PMI2_MAX_VALLEN 1024
#define PMI2_MAX_ATTRVALUE 1024
#define PMI2_ID_NULL (-1)

#define PMI2_SUCCESS 0
#define PMI2_FAIL (-1)
#define PMI2_ERR_INIT 1
#define PMI2_ERR_NOMEM 2
#define PMI2_ERR_INVALID_ARG 3
#define PMI2_ERR_INVALID_KEY 4
#define PMI2_ERR_INVALID_KEY_LENGTH 5
#define PMI2_ERR_INVALID_VAL 6
#define PMI2_ERR_INVALID_VAL_LENGTH 7
#define PMI2_ERR_INVALID_LENGTH 8
#define PMI2_ERR_INVALID_NUM_ARGS 9
#define PMI2_ERR_INVALID_ARGS 10
#define PMI2_ERR_INVALID_NUM_PARSED 11
#define PMI2_ERR_INVALID_KEYVALP 12
#define PMI2_ERR_INVALID_SIZE 13
#define PMI2_ERR_OTHER 14

#define HAVE_PMIX_RING 1

typedef struct PMI2_keyval_t {
	const char *key;
	const char *val;
} PMI2_keyval_t;

typedef struct PMI2_Connect_comm {
	int (*read)(void *buf, int maxlen, void *ctx);
	int (*write)(const void *buf, int len, void *ctx);
	void *ctx;
	int isMain;
} PMI2_Connect_comm_t;

int PMI2_Init(int *spawned, int *size, int *rank, int *appnum);
int PMI2_Initialized(void);
int PMI2_Finalize(void);
/* Prints MSG and exits with 1. If FLAG is not zero, it ends the whole step. */
int PMI2_Abort(int flag, const char msg[]);

int PMI2_Job_GetId(char jobid[], int jobid_size);
int PMI2_Job_GetRank(int *rank);
/* The number of tasks in the step. */
int PMI2_Info_GetSize(int *size);

/* All tasks can read a value after the next fence. */
int PMI2_KVS_Put(const char key[], const char value[]);
int PMI2_KVS_Fence(void);
/* JOBID is NULL or the caller's own. If VALUE is too small, it is cut short and *VALLEN is the negative of
 * the whole length. Returns PMI2_ERR_OTHER for a key that nobody has put. */
int PMI2_KVS_Get(const char *jobid, int src_pmi_id, const char key[], char value[], int maxvalue,
		 int *vallen);
/* All tasks call this. Each gets its place in a ring of *RANKS tasks, and the VALUE of both neighbours. */
int PMIX_Ring(const char value[], int *rank, int *ranks, char left[], char right[], int maxvalue);

/* The tasks of a node share its attributes. localRanks and localRanksCount are predefined. */
int PMI2_Info_PutNodeAttr(const char name[], const char value[]);
int PMI2_Info_GetNodeAttr(const char name[], char value[], int valuelen, int *found, int waitfor);
int PMI2_Info_GetNodeAttrIntArray(const char name[], int array[], int arraylen, int *outlen, int *found);
/* The job's attributes are universeSize and PMI_process_mapping. */
int PMI2_Info_GetJobAttr(const char name[], char value[], int valuelen, int *found);
int PMI2_Info_GetJobAttrIntArray(const char name[], int array[], int arraylen, int *outlen, int *found);

/* Names are known within the step. INFO is not used. */
int PMI2_Nameserv_publish(const char service_name[], const PMI2_keyval_t *info, const char port[]);
int PMI2_Nameserv_lookup(const char service_name[], const PMI2_keyval_t *info, char port[], int port_len);
int PMI2_Nameserv_unpublish(const char service_name[], const PMI2_keyval_t *info);

/* srun neither spawns processes nor connects steps, so these return PMI2_ERR_OTHER. */
int PMI2_Job_Spawn(int count, const char *cmds[], int argcs[], const char **argvs[], const int maxprocs[],
		   const int info_keyval_sizes[], const PMI2_keyval_t *info_keyval_vectors[],
		   int preput_keyval_size, const PMI2_keyval_t preput_keyval_vector[], char jobid[],
		   int jobid_size, int errors[]);
int PMI2_Job_Connect(const char jobid[], PMI2_Connect_comm_t *conn);
int PMI2_Job_Disconnect(const char jobid[]);

#ifdef __cplusplus
}
#endif

#endif
