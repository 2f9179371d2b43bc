/* tests/proto/value/export_mask.c: what remains of --export in lists, command lines, scripts and messages. */
#include <criterion/criterion.h>

#include "proto/schema/pb.h"
#include "proto/schema/wire.pb-c.h"
#include "proto/value/export_mask.h"

Test(export_mask, texts)
{
	static const struct {
		enum mu_export_form form;
		const char *text, *masked;
	} rows[] = {
	    {MU_EXPORT_LIST, "ALL,A=1,B,C=", "ALL,A,B,C"},
	    {MU_EXPORT_LIST, "NONE", "NONE"},
	    {MU_EXPORT_LIST, "\"A=1,x\",B='2,y',C=a b", "A,B,C"},
	    {MU_EXPORT_LIST, "J={\"a\":1,\"k\":\"x=y\"}", "J"},
	    {MU_EXPORT_LIST, "A=it's,B=2", "A"},
	    {MU_EXPORT_LIST, "ALL=1", "NONE"},
	    {MU_EXPORT_LINE, "sbatch --export=ALL,A=1", "sbatch --export=ALL,A"},
	    {MU_EXPORT_LINE, "srun --export A=x -y z hostname", "srun --export A ..."},
	    {MU_EXPORT_LINE, "srun --expo=ALL, A=x hostname", "srun --expo=ALL,A ..."},
	    {MU_EXPORT_LINE, "srun --export=ALL,A env B=1", "srun --export=ALL,A env B=1"},
	    {MU_EXPORT_LINE, "sbatch --export-file=a=b --expedite=x=y",
	     "sbatch --export-file=a=b --expedite=x=y"},
	    {MU_EXPORT_LINE, "a=b --export", "a=b --export"},
	    {MU_EXPORT_SCRIPT, "#SBATCH --export=A=\"x y\",B=2 -J n\n", "#SBATCH --export=A,B -J n\n"},
	    {MU_EXPORT_SCRIPT, "srun --export 'ALL,A=x y' a; b", "srun --export ALL,A a; b"},
	    {MU_EXPORT_SCRIPT, "srun \"--export=A=x y\" a", "srun \"--export=A\" a"},
	    {MU_EXPORT_SCRIPT, "srun --export \\\n A=x\\ y,B=$(cat f) a", "srun --export \\\n A,B a"},
	    {MU_EXPORT_SCRIPT, "srun --export=A='x\ny' a\nb", "srun --export=A a\nb"},
	    {MU_EXPORT_SCRIPT, "#SBATCH --export=A=it's\necho 'b'", "#SBATCH --export=A\necho 'b'"},
	    {MU_EXPORT_SCRIPT, "#PBS -v A=1,B\nawk -v a=1\nqsub -vC=2 f",
	     "#PBS -v A,B\nawk -v a=1\nqsub -vC f"},
	    {MU_EXPORT_TABLE, "#SCRON --export=A='x\n@daily echo 'y'\n",
	     "#SCRON --export=A\n@daily echo 'y'\n"},
	};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		cr_expect_str_eq(mu_export_mask_text(rows[i].text, rows[i].form, &arena), rows[i].masked);
		cr_expect_str_eq(mu_export_mask_text(rows[i].masked, rows[i].form, &arena), rows[i].masked);
	}
}

Test(export_mask, words)
{
	static const struct {
		const char *previous, *word, *masked;
	} rows[] = {
	    {NULL, "--export=A=x y,B=2", "--export=A,B"},
	    {"--exp", "A=x y", "A"},
	    {"--export-file", "a=b", "a=b"},
	    {"--wrap", "srun --export=A='x y' a", "srun --export=A a"},
	    {"env", "A=1", "A=1"},
	};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		cr_expect_str_eq(mu_export_mask_word(rows[i].previous, rows[i].word, &arena), rows[i].masked);
}

static bool may_have_values(const ProtobufCMessage *message)
{
	MU_CLEANUP(mu_buf_free) struct mu_buf bytes = {0};

	mu_pb_pack(message, &bytes);
	return mu_export_may_have_values((struct mu_view){bytes.data, bytes.len});
}

/* The job's own list tells where a value ends. */
Test(export_mask, record)
{
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};
	Mu__HistRow record = MU__HIST_ROW__INIT;
	Mu__JobRow job = MU__JOB_ROW__INIT;
	Mu__JobSpec spec = MU__JOB_SPEC__INIT;
	Mu__StepRow own = MU__STEP_ROW__INIT, other = MU__STEP_ROW__INIT, *steps[] = {&own, &other};

	record.job = &job;
	job.spec = &spec;
	spec.export = "ALL,A=x\ty";
	cr_expect(may_have_values(&record.base));
	spec.submit_line = "srun --export=ALL,A=x y hostname";
	own.submit_line = "srun --export=ALL,A=x?y hostname";
	other.submit_line = "srun --export=B=x y hostname";
	record.step = steps;
	record.n_step = 2;
	mu_export_mask_message(&record.base, &arena);
	cr_expect_str_eq(spec.export, "ALL,A");
	cr_expect_str_eq(spec.submit_line, "srun --export=ALL,A hostname");
	cr_expect_str_eq(own.submit_line, "srun --export=ALL,A hostname");
	cr_expect_str_eq(other.submit_line, "srun --export=B ...");
}
