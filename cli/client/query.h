/* cli/client/query.h: begins the queries that the functions of ask.h send. */
#ifndef CLI_CLIENT_QUERY_H
#define CLI_CLIENT_QUERY_H

#include "cli/client/ask.h"

/* A query for the rows of WHAT, with no filter yet. */
static inline Mu__Query cli_query_for(Mu__What what)
{
	Mu__Query query = MU__QUERY__INIT;

	query.has_what = true;
	query.what = what;
	return query;
}

/* As cli_query_all, for all rows of WHAT. */
static inline int cli_query_rows(struct cli *c, Mu__What what, const ProtobufCMessageDescriptor *type,
				 void ***ret, size_t *ret_count, struct mu_err *err)
{
	Mu__Query query = cli_query_for(what);

	return cli_query_all(c, &query, type, ret, ret_count, err);
}

#endif
