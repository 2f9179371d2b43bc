/* tests/log/os/files.c: limits, modes, links and errors of log/os/files.c. */
#include "log/os/files.h"

#include <criterion/criterion.h>
#include <sys/stat.h>
#include <unistd.h>

static char dir[] = "/tmp/muster-files-XXXXXX";

static void enter(void)
{
	cr_assert(mkdtemp(dir) && chdir(dir) == 0);
	cr_assert_eq(files_write(AT_FDCWD, "file", O_CREAT | O_EXCL | O_SYNC, 0600, "hello", 5), 0);
	cr_assert_eq(symlink("file", "link"), 0);
}

static void leave(void)
{
	unlink("file");
	unlink("link");
	rmdir(dir);
}

TestSuite(files, .init = enter, .fini = leave);

Test(files, read)
{
	static const struct {
		const char *path;
		size_t max;
		int flags, result;
	} cases[] = {
	    {"file", 5, 0, 0},
	    {"file", 4, 0, -EFBIG},
	    {"link", 5, 0, 0},
	    {"link", 5, O_NOFOLLOW, -ELOOP},
	    {"none", 5, 0, -ENOENT},
	    {".", 5, 0, -EISDIR},
	    {"/dev/zero", 1 << 20, 0, -EFBIG},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		MU_CLEANUP(mu_buf_free) struct mu_buf text = {0};
		int rc = files_read(AT_FDCWD, cases[i].path, cases[i].flags, cases[i].max, &text);

		cr_assert_eq(rc, cases[i].result, "case %zu", i);
		if (rc != -EFBIG)
			cr_assert_str_eq((char *)text.data, rc ? "" : "hello");
	}
}

Test(files, read_start)
{
	char text[4];

	cr_assert_eq(files_read_start("file", text, sizeof text), 3);
	cr_assert_str_eq(text, "hel");
	cr_assert_eq(files_read_start(".", text, sizeof text), -EISDIR);
	cr_assert_str_eq(text, "");
}

Test(files, write)
{
	struct stat st;
	char text[16];

	cr_assert_eq(files_write(AT_FDCWD, "link", O_TRUNC | O_NOFOLLOW, 0, "x", 1), -ELOOP);
	cr_assert_eq(files_create("file", 0644, (struct mu_view){0}), -EEXIST);
	cr_assert_eq(files_write(AT_FDCWD, "link", O_APPEND | O_DSYNC, 0, "!", 1), 0);
	cr_assert_eq(files_read_start("file", text, sizeof text), 6);
	cr_assert_str_eq(text, "hello!");
	cr_assert(stat("file", &st) == 0 && st.st_mode == (S_IFREG | 0600));
	cr_assert_eq(files_write(AT_FDCWD, "/dev/full", 0, 0, "x", 1), -ENOSPC);
}

/* /dev/null takes data but cannot be synced. */
Test(files, failed_sync_is_reported)
{
	cr_assert_eq(files_write(AT_FDCWD, "/dev/null", 0, 0, "x", 1), 0);
	cr_assert_eq(files_write(AT_FDCWD, "/dev/null", O_SYNC, 0, "x", 1), -EINVAL);
	cr_assert_eq(files_write(AT_FDCWD, "/dev/null", O_DSYNC, 0, "x", 1), -EINVAL);
	cr_assert_eq(files_sync_dir("file"), -ENOTDIR);
}
