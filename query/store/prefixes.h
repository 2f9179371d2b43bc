/* query/store/prefixes.h: the constants of prefixes.def, such as VIEW_END_INDEX and VIEW_KEPT_META. */
#ifndef QUERY_STORE_PREFIXES_H
#define QUERY_STORE_PREFIXES_H

enum {
#define VIEW_PREFIX(name, family, letter, ...) VIEW_##name##_##family = (letter),
#include "query/store/prefixes.def"
};

#endif
