/* exec/pmi/pmi1.c: the functions of libpmi.so. The codes of the two interfaces agree, except for the last. */
#include <string.h>
#include <stdlib.h>

#include "exec/common/pmi_socket.h"
#include "exec/pmi/client.h"
#include "exec/pmi/slurm/pmi.h"
#include "exec/pmi/slurm/pmi2.h"

enum { KEY_MAX_BYTES = 256, VALUE_MAX_BYTES = 1024, PORT_MAX_BYTES = 256 };

static int result(int pmi2_code)
{
	return pmi2_code == PMI2_ERR_OTHER ? PMI_FAIL : pmi2_code;
}

/* For functions whose caller passes the length of a buffer. */
static int buffer_result(int pmi2_code)
{
	return pmi2_code == PMI2_ERR_NOMEM ? PMI_ERR_INVALID_LENGTH : result(pmi2_code);
}

static int give(int number, int *out)
{
	if (!out)
		return PMI_ERR_INVALID_ARG;
	*out = number;
	return PMI_SUCCESS;
}

int PMI_Init(int *spawned)
{
	if (!spawned)
		return PMI_ERR_INVALID_ARG;
	int code = pmi_client_open(getenv(EXE_PMI_SOCKET_VARIABLE));
	return code ? result(code) : give(pmi_client_group()->spawned, spawned);
}

int PMI_Initialized(PMI_BOOL *initialized)
{
	return give(pmi_client_group() ? PMI_TRUE : PMI_FALSE, initialized);
}

int PMI_Finalize(void)
{
	return result(pmi_client_close());
}

int PMI_Abort(int exit_code, const char error_msg[])
{
	pmi_client_abort(true, exit_code, error_msg);
}

int PMI_Get_size(int *size)
{
	const struct pmi_group *group = pmi_client_group();
	return group ? give(group->size, size) : PMI_ERR_INIT;
}

int PMI_Get_rank(int *rank)
{
	const struct pmi_group *group = pmi_client_group();
	return group ? give(group->rank, rank) : PMI_ERR_INIT;
}

int PMI_Get_universe_size(int *size)
{
	return PMI_Get_size(size);
}

int PMI_Get_appnum(int *appnum)
{
	const struct pmi_group *group = pmi_client_group();
	return group ? give(group->appnum, appnum) : PMI_ERR_INIT;
}

int PMI_Get_clique_size(int *size)
{
	int count;
	return result(pmi_client_get_numbers(PMI_SPACE_NODE, "localRanksCount", size, 1, &count));
}

int PMI_Get_clique_ranks(int ranks[], int length)
{
	int count;
	return buffer_result(pmi_client_get_numbers(PMI_SPACE_NODE, "localRanks", ranks, length, &count));
}

int PMI_KVS_Get_my_name(char kvsname[], int length)
{
	const struct pmi_group *group = pmi_client_group();
	return group ? buffer_result(pmi_copy_text(group->job_id, kvsname, length)) : PMI_ERR_INIT;
}

int PMI_Get_kvs_domain_id(char kvsname[], int length)
{
	return PMI_KVS_Get_my_name(kvsname, length);
}

int PMI_Get_id(char kvsname[], int length)
{
	return PMI_KVS_Get_my_name(kvsname, length);
}

int PMI_KVS_Get_name_length_max(int *length)
{
	return give(PMI_JOB_ID_MAX_BYTES, length);
}

int PMI_Get_id_length_max(int *length)
{
	return PMI_KVS_Get_name_length_max(length);
}

int PMI_KVS_Get_key_length_max(int *length)
{
	return give(KEY_MAX_BYTES, length);
}

int PMI_KVS_Get_value_length_max(int *length)
{
	return give(VALUE_MAX_BYTES, length);
}

static int check_store(const char *kvsname)
{
	const struct pmi_group *group = pmi_client_group();
	if (!group)
		return PMI_ERR_INIT;
	return kvsname && strcmp(kvsname, group->job_id) == 0 ? PMI_SUCCESS : PMI_ERR_INVALID_KVS;
}

int PMI_KVS_Put(const char kvsname[], const char key[], const char value[])
{
	int code = check_store(kvsname);
	return code ? code : result(pmi_client_put(PMI_SPACE_STORE, key, value));
}

/* Each value went to the step daemon when it was put. */
int PMI_KVS_Commit(const char kvsname[])
{
	return check_store(kvsname);
}

int PMI_Barrier(void)
{
	return result(pmi_client_fence());
}

int PMI_KVS_Get(const char kvsname[], const char key[], char value[], int length)
{
	int code = check_store(kvsname);
	return code ? code : buffer_result(pmi_client_get_text(PMI_SPACE_STORE, key, false, value, length));
}

int PMI_Publish_name(const char service_name[], const char port[])
{
	return result(pmi_client_put(PMI_SPACE_NAMES, service_name, port));
}

int PMI_Unpublish_name(const char service_name[])
{
	return result(pmi_client_unpublish(service_name));
}

int PMI_Lookup_name(const char service_name[], char port[])
{
	int code = pmi_client_get_text(PMI_SPACE_NAMES, service_name, false, port, PORT_MAX_BYTES);
	return code == PMI2_ERR_INVALID_KEY ? PMI_FAIL : result(code);
}

/* The optional functions exist so that programs which name them can be loaded. */
#pragma GCC diagnostic ignored "-Wunused-parameter"

int PMI_Spawn_multiple(int count, const char *cmds[], const char **argvs[], const int maxprocs[],
		       const int info_keyval_sizes[], const PMI_keyval_t *info_keyval_vectors[],
		       int preput_keyval_size, const PMI_keyval_t preput_keyval_vector[], int errors[])
{
	return PMI_FAIL;
}

int PMI_KVS_Create(char kvsname[], int length)
{
	return PMI_FAIL;
}

int PMI_KVS_Destroy(const char kvsname[])
{
	return PMI_FAIL;
}

int PMI_KVS_Iter_first(const char kvsname[], char key[], int key_len, char val[], int val_len)
{
	return PMI_FAIL;
}

int PMI_KVS_Iter_next(const char kvsname[], char key[], int key_len, char val[], int val_len)
{
	return PMI_FAIL;
}

int PMI_Parse_option(int num_args, char *args[], int *num_parsed, PMI_keyval_t **keyvalp, int *size)
{
	return PMI_FAIL;
}

int PMI_Args_to_keyval(int *argcp, char *((*argvp)[]), PMI_keyval_t **keyvalp, int *size)
{
	return PMI_FAIL;
}

int PMI_Free_keyvals(PMI_keyval_t keyvalp[], int size)
{
	return PMI_FAIL;
}

int PMI_Get_options(char *str, int *length)
{
	return PMI_FAIL;
}
