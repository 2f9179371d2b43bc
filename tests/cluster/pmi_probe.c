/* A program for each PMI library: compile it with -DPMI=1 -lpmi, or with -DPMI=2 -lpmi2.
 * Each task prints one line of what it learned from the others. With an argument, task 1 aborts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "exec/pmi/slurm/pmi.h"
#include "exec/pmi/slurm/pmi2.h"

#define CALL(call) require(call, #call)

/* It has the separators of both wire protocols, and ends in a space. */
static const char VALUE_FORMAT[] = "a=b; task %d ";

static void require(int code, const char *call)
{
	if (code == 0)
		return;
	(void)fprintf(stderr, "%s returned %d\n", call, code);
	exit(9);
}

#if PMI == 1
int main(int argc, char **argv)
{
	char store[256], key[32], value[1024];
	int spawned, rank, size, universe, clique, ranks[64];
	CALL(PMI_Init(&spawned));
	CALL(PMI_Get_rank(&rank));
	CALL(PMI_Get_size(&size));
	CALL(PMI_Get_universe_size(&universe));
	CALL(PMI_Get_clique_size(&clique));
	CALL(PMI_Get_clique_ranks(ranks, 64));
	CALL(PMI_KVS_Get_my_name(store, sizeof store));
	if (argc > 1 && rank == 1)
		PMI_Abort(3, argv[1]);
	(void)snprintf(key, sizeof key, "key-%d", rank);
	(void)snprintf(value, sizeof value, VALUE_FORMAT, rank);
	CALL(PMI_KVS_Put(store, key, value));
	CALL(PMI_KVS_Commit(store));
	CALL(PMI_Barrier());
	int absent = PMI_KVS_Get(store, "absent", value, sizeof value);
	(void)snprintf(key, sizeof key, "key-%d", size - 1 - rank);
	CALL(PMI_KVS_Get(store, key, value, sizeof value));
	printf("%d of %d, universe %d, spawned %d, clique of %d from %d, absent %d, [%s]\n", rank, size,
	       universe, spawned, clique, ranks[0], absent, value);
	CALL(PMI_Barrier());
	return PMI_Finalize();
}
#else
int main(int argc, char **argv)
{
	char key[32], value[1024], left[32], right[32], shared[32], mapping[1024] = "";
	int spawned, rank, size, appnum, found, len, place, ring, counted;
	CALL(PMI2_Init(&spawned, &size, &rank, &appnum));
	CALL(PMI2_Info_GetSize(&counted));
	if (argc > 1 && rank == 1)
		PMI2_Abort(1, argv[1]);
	(void)snprintf(key, sizeof key, "key-%d", rank);
	(void)snprintf(value, sizeof value, VALUE_FORMAT, rank);
	CALL(PMI2_KVS_Put(key, value));
	CALL(PMI2_KVS_Fence());
	CALL(PMIX_Ring(key, &place, &ring, left, right, sizeof left));
	const char *local = getenv("SLURM_LOCALID");
	if (!local || strcmp(local, "0") == 0)
		CALL(PMI2_Info_PutNodeAttr("first", key));
	CALL(PMI2_Info_GetNodeAttr("first", shared, sizeof shared, &found, 1));
	CALL(PMI2_Info_GetJobAttr("PMI_process_mapping", mapping, sizeof mapping, &found));
	int absent = PMI2_KVS_Get(NULL, PMI2_ID_NULL, "absent", value, sizeof value, &len);
	(void)snprintf(key, sizeof key, "key-%d", size - 1 - rank);
	CALL(PMI2_KVS_Get(NULL, PMI2_ID_NULL, key, value, sizeof value, &len));
	printf("%d of %d, size %d, ring %d of %d between %s and %s, node %s, %s, absent %d, %d [%s]\n", rank,
	       size, counted, place, ring, left, right, shared, mapping, absent, len, value);
	CALL(PMI2_KVS_Fence());
	return PMI2_Finalize();
}
#endif
