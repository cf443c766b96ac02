// portable_math.cpp: see portable_math.hpp.
//
// The linker redirects SQLite's calls here (--wrap in CMakeLists.txt). That keeps SQLite's handling
// of arguments, and also covers bm25() of FTS5. IEEE 754 already fixes sqrt, fmod and rounding.
#include "portable_math.hpp"

#include <mpfr.h>

#include <cfloat>

namespace sql {
namespace {

thread_local bool is_math_portable = false;

struct MpfrCaches {  // MPFR keeps constants such as pi for each thread
  ~MpfrCaches() { mpfr_free_cache2(MPFR_FREE_LOCAL_CACHE); }
};

// Uses the exponent range of a double, so that subnormal results are rounded only once.
template <class Function>
double correctly_rounded(Function function, double x, double y) {
  thread_local const MpfrCaches caches;
  const mpfr_exp_t min_before = mpfr_get_emin(), max_before = mpfr_get_emax();
  mpfr_set_emin(DBL_MIN_EXP - DBL_MANT_DIG + 1);
  mpfr_set_emax(DBL_MAX_EXP);
  MPFR_DECL_INIT(first, DBL_MANT_DIG);
  MPFR_DECL_INIT(second, DBL_MANT_DIG);
  MPFR_DECL_INIT(result, DBL_MANT_DIG);
  mpfr_set_d(first, x, MPFR_RNDN);
  mpfr_set_d(second, y, MPFR_RNDN);
  mpfr_subnormalize(result, function(result, first, second, MPFR_RNDN), MPFR_RNDN);
  const double value = mpfr_get_d(result, MPFR_RNDN);
  mpfr_set_emin(min_before);
  mpfr_set_emax(max_before);
  return value;
}

template <class Function>
double correctly_rounded(Function function, double x) {
  const auto unary = [function](mpfr_ptr result, mpfr_srcptr first, mpfr_srcptr, mpfr_rnd_t mode) {
    return function(result, first, mode);
  };
  return correctly_rounded(unary, x, 0);
}

}  // namespace

void use_portable_math(bool on) { is_math_portable = on; }

#define RCS_WRAP_UNARY(name)                                                      \
  double libm_##name(double) asm("__real_" #name);                                \
  double wrapped_##name(double) asm("__wrap_" #name);                             \
  double wrapped_##name(double x) {                                               \
    return is_math_portable ? correctly_rounded(mpfr_##name, x) : libm_##name(x); \
  }
#define RCS_WRAP_BINARY(name)                                                           \
  double libm_##name(double, double) asm("__real_" #name);                              \
  double wrapped_##name(double, double) asm("__wrap_" #name);                           \
  double wrapped_##name(double x, double y) {                                           \
    return is_math_portable ? correctly_rounded(mpfr_##name, x, y) : libm_##name(x, y); \
  }

RCS_WRAP_UNARY(acos)
RCS_WRAP_UNARY(acosh)
RCS_WRAP_UNARY(asin)
RCS_WRAP_UNARY(asinh)
RCS_WRAP_UNARY(atan)
RCS_WRAP_UNARY(atanh)
RCS_WRAP_UNARY(cos)
RCS_WRAP_UNARY(cosh)
RCS_WRAP_UNARY(exp)
RCS_WRAP_UNARY(log)
RCS_WRAP_UNARY(log10)
RCS_WRAP_UNARY(log2)
RCS_WRAP_UNARY(sin)
RCS_WRAP_UNARY(sinh)
RCS_WRAP_UNARY(tan)
RCS_WRAP_UNARY(tanh)
RCS_WRAP_BINARY(atan2)
RCS_WRAP_BINARY(pow)

}  // namespace sql
