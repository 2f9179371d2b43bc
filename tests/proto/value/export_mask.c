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
	    {MU_EXPORT_SCRIPT, "#SBATCH -J a;b --exp A=1\n", "#SBATCH -J a;b --exp A\n"},
	    {MU_EXPORT_SCRIPT, "/bin/srun -lN 2 -J 'a b' --mem 1G $MORE \\\n--exp A=1 a --exp b=1",
	     "/bin/srun -lN 2 -J 'a b' --mem 1G $MORE \\\n--exp A a --exp b=1"},
	    {MU_EXPORT_SCRIPT, "j=$(sbatch -n $(nproc) \"--exp=A=1\" --expo B=2 f)",
	     "j=$(sbatch -n $(nproc) \"--exp=A\" --expo B f)"},
	    {MU_EXPORT_SCRIPT, "salloc -N1 srun -n1 : --exp A=1 a", "salloc -N1 srun -n1 : --exp A a"},
	    {MU_EXPORT_SCRIPT, "sbatch --wrap=\"srun --exp A=1 a\"", "sbatch --wrap=\"srun --exp A a\""},
	    {MU_EXPORT_SCRIPT, "qsub -N 'a|b' \\\n -v A=1 f", "qsub -N 'a|b' \\\n -v A f"},
	    {MU_EXPORT_LINE, "qsub -N a|b -v A=1", "qsub -N a|b -v A"},
	    {MU_EXPORT_TABLE, "#SCRON --export=A='x\n@daily echo 'y'\n",
	     "#SCRON --export=A\n@daily echo 'y'\n"},
	};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		cr_expect_str_eq(mu_export_mask_text(rows[i].text, rows[i].form, &arena), rows[i].masked);
		cr_expect_str_eq(mu_export_mask_text(rows[i].masked, rows[i].form, &arena), rows[i].masked);
	}
}

Test(export_mask, other_programs)
{
	static const char *const texts[] = {
	    "python train.py --exp lr=0.1",
	    "#SBATCH -n1\npython train.py --exp runs/lr=0.1",
	    "srun python train.py --exp lr=0.1",
	    "srun -n1 --exclusive -l train --expo=lr=0.1",
	    "srun -N 1 -- train --exp lr=0.1",
	    "sbatch train.sh --exp lr=0.1",
	    "sbatch --wrap \"train --exp lr=0.1\"",
	    "srun -V; train --exp lr=0.1",
	    "ls; qsub j | awk -v n=1",
	    "n=$(qsub j|awk -v n=1)",
	    "ls; qsub j; awk -v n=1",
	    "ls; qsub j && awk -v n=1",
	};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		cr_expect_str_eq(mu_export_mask_text(texts[i], MU_EXPORT_SCRIPT, &arena), texts[i]);
		cr_expect_str_eq(mu_export_mask_text(texts[i], MU_EXPORT_LINE, &arena), texts[i]);
	}
}

Test(export_mask, words)
{
	static const struct {
		const char *command;
		char *words[3];
		const char *last;
	} rows[] = {
	    {"srun", {"-J", "a", "--export=A=x y,B=2"}, "--export=A,B"},
	    {"srun", {"-l", "--exp", "A=x y"}, "A"},
	    {"salloc", {"srun", "--exp", "A=1"}, "A"},
	    {"", {"wrapper", "--export", "A=1"}, "A"},
	    {"srun", {"-l", "--export-file", "a=b"}, "a=b"},
	    {"sbatch", {"-H", "--wrap", "srun --exp=A='x y' a"}, "srun --exp=A a"},
	    {"srun", {"-l", "env", "A=1"}, "A=1"},
	    {"srun", {"train", "--exp", "lr=0.1"}, "lr=0.1"},
	    {"srun", {"-l", "train", "--exp=lr=0.1"}, "--exp=lr=0.1"},
	};
	MU_CLEANUP(mu_arena_free) struct mu_arena arena = {0};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		cr_expect_str_eq(mu_export_mask_words(rows[i].command, 3, rows[i].words, &arena)[2],
				 rows[i].last);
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
