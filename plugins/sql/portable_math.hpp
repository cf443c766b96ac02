// portable_math.hpp: math functions that return the same bits on every machine.
//
// The C library's results depend on its version and on the processor. MPFR rounds correctly, so
// each argument has only one possible result.
#pragma once

namespace sql {

// Selects MPFR or the C library for the statements that the calling thread runs from now on.
void use_portable_math(bool on);

}  // namespace sql
