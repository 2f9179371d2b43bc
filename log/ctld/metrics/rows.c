#include "log/ctld/metrics/rows.h"

#include <string.h>

#include "proto/schema/pb.h"

int ctl_each_row(void *arg, struct view *view, Mu__Query query, const ProtobufCMessageDescriptor *type,
		 void (*add)(void *arg, const ProtobufCMessage *row), struct mu_err *err)
{
	static const struct query_caller root = {.operator= true };
	MU_CLEANUP(mu_arena_free) struct mu_arena scratch = {0};
	MU_CLEANUP(mu_arena_free) struct mu_arena keys = {0};

	query.has_what = 1;
	do {
		MU_CLEANUP(mu_arena_free) struct mu_arena page = {0};
		Mu__Rows rows = MU__ROWS__INIT;
		int code = query_rows(view, &query, &root, &page, &rows, err);

		if (code)
			return code;
		for (size_t i = 0; i < rows.n_row; i++) {
			const ProtobufCMessage *row =
			    mu_pb_unpack(type, rows.row[i].data, rows.row[i].len, &scratch);

			if (row)
				add(arg, row);
			mu_arena_reset(&scratch);
		}
		query.has_after_key = rows.has_next_key;
		query.after_key = (ProtobufCBinaryData){
		    rows.next_key.len, mu_arena_dup(&keys, rows.next_key.data, rows.next_key.len)};
	} while (query.has_after_key);
	return 0;
}

int64_t ctl_job_row_tasks(const Mu__JobRow *job)
{
	int64_t tasks = job->n_array_run ? 0 : 1;

	for (size_t i = 1; i < job->n_array_run; i += 2)
		tasks += job->array_run[i];
	return tasks;
}

int64_t ctl_job_row_gpus(const Mu__JobRow *job)
{
	int64_t gpus = 0;

	for (size_t i = 0; i < job->n_alloc; i++)
		for (size_t g = 0; g < job->alloc[i]->n_gres; g++)
			if (ctl_gres_is_gpu(job->alloc[i]->gres[g]->name))
				gpus += (int64_t)job->alloc[i]->gres[g]->count;
	return gpus;
}

bool ctl_gres_is_gpu(const char *name)
{
	return name && strcmp(name, "gpu") == 0;
}
