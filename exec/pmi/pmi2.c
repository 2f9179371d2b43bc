/* exec/pmi/pmi2.c: the functions of libpmi2.so. */
#include "exec/pmi/slurm/pmi2.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/pmi/client.h"

int PMI2_Init(int *spawned, int *size, int *rank, int *appnum)
{
	if (!spawned || !size || !rank || !appnum)
		return PMI2_ERR_INVALID_ARG;
	int code = pmi_client_open(NULL);
	if (code)
		return code;
	const struct pmi_group *group = pmi_client_group();
	*spawned = group->spawned;
	*size = group->size;
	*rank = group->rank;
	*appnum = group->appnum;
	return PMI2_SUCCESS;
}

int PMI2_Initialized(void)
{
	return pmi_client_group() != NULL;
}

int PMI2_Finalize(void)
{
	return pmi_client_close();
}

int PMI2_Abort(int flag, const char msg[])
{
	pmi_client_abort(flag != 0, 1, msg);
}

int PMI2_Job_GetId(char jobid[], int jobid_size)
{
	const struct pmi_group *group = pmi_client_group();
	return group ? pmi_copy_text(group->job_id, jobid, jobid_size) : PMI2_ERR_INIT;
}

static int check_output(const void *out)
{
	if (!pmi_client_group())
		return PMI2_ERR_INIT;
	return out ? PMI2_SUCCESS : PMI2_ERR_INVALID_ARG;
}

int PMI2_Job_GetRank(int *rank)
{
	int code = check_output(rank);
	if (code == PMI2_SUCCESS)
		*rank = pmi_client_group()->rank;
	return code;
}

int PMI2_Info_GetSize(int *size)
{
	int code = check_output(size);
	if (code == PMI2_SUCCESS)
		*size = pmi_client_group()->size;
	return code;
}

int PMI2_KVS_Put(const char key[], const char value[])
{
	return pmi_client_put(PMI_SPACE_STORE, key, value);
}

int PMI2_KVS_Fence(void)
{
	return pmi_client_fence();
}

int PMI2_KVS_Get(const char *jobid, int src_pmi_id, const char key[], char value[], int maxvalue, int *vallen)
{
	char *found = NULL;
	(void)src_pmi_id; /* a hint */
	int code = check_output(vallen);
	if (code)
		return code;
	if (!value || maxvalue <= 0)
		return PMI2_ERR_INVALID_ARG;
	if (jobid && jobid[0] && strcmp(jobid, pmi_client_group()->job_id) != 0)
		return PMI2_ERR_OTHER;
	code = pmi_client_get(PMI_SPACE_STORE, key, false, &found);
	if (code)
		return code;
	if (!found)
		return PMI2_ERR_OTHER;
	int len = snprintf(value, (size_t)maxvalue, "%s", found);
	*vallen = len < maxvalue ? len : -len;
	free(found);
	return PMI2_SUCCESS;
}

int PMIX_Ring(const char value[], int *rank, int *ranks, char left[], char right[], int maxvalue)
{
	int code = PMI2_Job_GetRank(rank);
	if (code == PMI2_SUCCESS)
		code = PMI2_Info_GetSize(ranks);
	return code ? code : pmi_client_ring(value, left, right, maxvalue);
}

int PMI2_Info_PutNodeAttr(const char name[], const char value[])
{
	return pmi_client_put(PMI_SPACE_NODE, name, value);
}

/* A missing attribute is not an error. */
static int attribute_result(int code, int *found)
{
	if (!found)
		return PMI2_ERR_INVALID_ARG;
	*found = code == PMI2_SUCCESS;
	return code == PMI2_ERR_INVALID_KEY ? PMI2_SUCCESS : code;
}

int PMI2_Info_GetNodeAttr(const char name[], char value[], int valuelen, int *found, int waitfor)
{
	return attribute_result(pmi_client_get_text(PMI_SPACE_NODE, name, waitfor != 0, value, valuelen),
				found);
}

int PMI2_Info_GetNodeAttrIntArray(const char name[], int array[], int arraylen, int *outlen, int *found)
{
	return attribute_result(pmi_client_get_numbers(PMI_SPACE_NODE, name, array, arraylen, outlen), found);
}

int PMI2_Info_GetJobAttr(const char name[], char value[], int valuelen, int *found)
{
	return attribute_result(pmi_client_get_text(PMI_SPACE_JOB, name, false, value, valuelen), found);
}

int PMI2_Info_GetJobAttrIntArray(const char name[], int array[], int arraylen, int *outlen, int *found)
{
	return attribute_result(pmi_client_get_numbers(PMI_SPACE_JOB, name, array, arraylen, outlen), found);
}

/* The name service takes no further information, and the last three functions only refuse. */
#pragma GCC diagnostic ignored "-Wunused-parameter"

int PMI2_Nameserv_publish(const char service_name[], const PMI2_keyval_t *info, const char port[])
{
	return pmi_client_put(PMI_SPACE_NAMES, service_name, port);
}

int PMI2_Nameserv_lookup(const char service_name[], const PMI2_keyval_t *info, char port[], int port_len)
{
	int code = pmi_client_get_text(PMI_SPACE_NAMES, service_name, false, port, port_len);
	return code == PMI2_ERR_INVALID_KEY ? PMI2_ERR_OTHER : code;
}

int PMI2_Nameserv_unpublish(const char service_name[], const PMI2_keyval_t *info)
{
	return pmi_client_unpublish(service_name);
}

int PMI2_Job_Spawn(int count, const char *cmds[], int argcs[], const char **argvs[], const int maxprocs[],
		   const int info_keyval_sizes[], const PMI2_keyval_t *info_keyval_vectors[],
		   int preput_keyval_size, const PMI2_keyval_t preput_keyval_vector[], char jobid[],
		   int jobid_size, int errors[])
{
	return PMI2_ERR_OTHER;
}

int PMI2_Job_Connect(const char jobid[], PMI2_Connect_comm_t *conn)
{
	return PMI2_ERR_OTHER;
}

int PMI2_Job_Disconnect(const char jobid[])
{
	return PMI2_ERR_OTHER;
}
