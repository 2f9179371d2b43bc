/* exec/login/session_main.c: muster-pam, which holds a step's PAM session (exec/common/pam_report.h). */
#include <errno.h>
#include <security/pam_appl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "exec/common/pam_report.h"

/* Nobody is there to answer a question. */
static int converse(int count, const struct pam_message **message, struct pam_response **ret, void *arg)
{
	*ret = NULL;
	return PAM_CONV_ERR;
}

int main(int argc, char **argv)
{
	static const struct pam_conv conversation = {converse, NULL};
	struct exe_pam_report report = {0};
	pam_handle_t *pam = NULL;
	char byte = 0;

	if (argc != 2) {
		(void)fputs("usage: muster-pam USER (started by muster-shepherd)\n", stderr);
		return 1;
	}
	int code = pam_start(EXE_PAM_SERVICE, argv[1], &conversation, &pam);

	if (code == PAM_SUCCESS)
		code = pam_open_session(pam, PAM_SILENT);
	if (code != PAM_SUCCESS)
		(void)snprintf(report.error, sizeof report.error, "%s", pam_strerror(pam, code));
	for (int i = 0; i < RLIM_NLIMITS; i++)
		(void)getrlimit((__rlimit_resource_t)i, &report.limit[i]);
	(void)send(STDIN_FILENO, &report, sizeof report, MSG_NOSIGNAL);
	if (code == PAM_SUCCESS) {
		while (read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR)
			;
		code = pam_close_session(pam, PAM_SILENT);
	}
	if (pam)
		(void)pam_end(pam, code);
	_exit(code != PAM_SUCCESS); /* The modules' exit handlers and leaks are not ours. */
}
