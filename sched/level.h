#include "proto/schema/level.h"
