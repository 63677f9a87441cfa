// Result<T>: a value or an Error. Failures cross module boundaries only in this form.
//
// An Error is a code from base/error_table.h and a short context. The success path allocates
// nothing.
// Threads: values; no sharing.
#pragma once

#include "base/error_table.h"

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::base {

enum class ErrorCode : std::uint16_t {
#define OSTRAKA_ERROR_ENUM(name, number, certainty, retry, prefix, text) name = number,
  OSTRAKA_ERROR_TABLE(OSTRAKA_ERROR_ENUM)
#undef OSTRAKA_ERROR_ENUM
};

// Whether a failed operation certainly had no effect (definite) or may have had one (indefinite).
enum class Certainty : std::uint8_t { definite, indefinite };

// The name in the error table, such as "not_leader".
[[nodiscard]] std::string_view name_of(ErrorCode code);
// The description in the error table.
[[nodiscard]] std::string_view text_of(ErrorCode code);
[[nodiscard]] Certainty certainty_of(ErrorCode code);
// True when the same request may succeed later.
[[nodiscard]] bool is_retryable(ErrorCode code);
// Like is_retryable(), for a request that does no harm if it takes effect twice.
[[nodiscard]] bool is_retryable_if_idempotent(ErrorCode code);
// The first word of the Redis error reply, such as "NOLEADER".
[[nodiscard]] std::string_view redis_prefix_of(ErrorCode code);
// Whether a client should repeat an idempotent command whose Redis error reply has this first word.
[[nodiscard]] bool is_retryable_redis_prefix(std::string_view prefix);
// The code with this number. Returns the number as the error if the table lacks it, as happens with
// a peer of a later version.
[[nodiscard]] std::expected<ErrorCode, std::uint16_t> error_code_from(std::uint16_t number);

struct [[nodiscard]] Error {
  ErrorCode code;
  std::string context;  // the operation and its object; never secrets or user data

  // "text: context", for messages.
  [[nodiscard]] std::string to_string() const;
  friend bool operator==(const Error&, const Error&) = default;
};

template <typename T>
using Result = std::expected<T, Error>;

using Status = Result<void>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string context = {}) {
  return std::unexpected<Error>(Error{code, std::move(context)});
}

}  // namespace ostraka::base

#define OSTRAKA_CONCAT_INNER(a, b) a##b
#define OSTRAKA_CONCAT(a, b) OSTRAKA_CONCAT_INNER(a, b)

// Returns the error of a Result-valued expression from the enclosing function.
#define OSTRAKA_TRY(expression)                                                                 \
  do {                                                                                          \
    if (auto ostraka_try_status = (expression); !ostraka_try_status.has_value()) [[unlikely]] { \
      return ::std::unexpected(::std::move(ostraka_try_status).error());                        \
    }                                                                                           \
  } while (false)

// OSTRAKA_ASSIGN(auto x, f()): x gets the value, or the enclosing function returns the error.
#define OSTRAKA_ASSIGN(declaration, expression) \
  OSTRAKA_ASSIGN_IMPL(OSTRAKA_CONCAT(ostraka_result_, __LINE__), declaration, expression)
#define OSTRAKA_ASSIGN_IMPL(temporary, declaration, expression) \
  auto temporary = (expression);                                \
  if (!temporary.has_value()) [[unlikely]] {                    \
    return ::std::unexpected(::std::move(temporary).error());   \
  }                                                             \
  declaration = *::std::move(temporary)
