// values.cpp: exports the functions of raftcs_value.h and raftcs_method.h.
//
// They have the definitions that plugins use inline. No other source may include raftcs_method.h,
// because a unity build would then see both forms.
#define RAFTCS_INLINE
#include "raftcs_method.h"
