// Reads the options of a command from left to right, and keeps the first error, as Redis does.
//
// An error discards the remaining arguments. A parser therefore checks ok() only once, at its end,
// and must not use the values that it has read if that is false.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command_table.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {

class ArgumentCursor {
 public:
  explicit ArgumentCursor(Arguments args) : rest_(args) {}

  [[nodiscard]] bool has_more() const { return !rest_.empty(); }
  [[nodiscard]] Arguments rest() const { return rest_; }
  // Empty at the end.
  [[nodiscard]] base::ByteView peek() const {
    return has_more() ? rest_.front() : base::ByteView();
  }

  // Whether this option is next, in any letter case, and at least `values` arguments follow it.
  [[nodiscard]] bool is(std::string_view option, std::size_t values = 0) const {
    return rest_.size() > values && equals_ignoring_case(rest_.front(), option);
  }
  // Like is(), and moves past the option's name.
  [[nodiscard]] bool take(std::string_view option, std::size_t values = 0) {
    const bool is_next = is(option, values);
    rest_ = rest_.subspan(is_next ? 1 : 0);
    return is_next;
  }

  // These consume arguments. A missing argument is a syntax error.
  Arguments words(std::size_t count) {
    require(count <= rest_.size());
    const Arguments taken = rest_.first(ok() ? count : 0);
    rest_ = rest_.subspan(taken.size());
    return taken;
  }
  base::ByteView word() {
    const Arguments taken = words(1);
    return taken.empty() ? base::ByteView() : taken.front();
  }
  void skip(std::size_t count = 1) { words(count); }
  std::int64_t integer(std::string_view error = text::kNotInteger) {
    return value_of(codec::parse_resp_integer(word()), error);
  }
  // The error is the same for a smaller number and for a word that is no integer.
  std::int64_t integer_from(std::int64_t least, std::string_view error) {
    const std::int64_t number = integer(error);
    require(number >= least, error);
    return number;
  }

  void fail(std::string_view error = text::kSyntax) {
    OSTRAKA_ASSERT(!error.empty(), "an error reply has a text");
    if (ok()) {
      error_ = error;
      rest_ = {};
    }
  }
  void require(bool condition, std::string_view error = text::kSyntax) {
    if (!condition) {
      fail(error);
    }
  }
  template <typename T>
  T value_of(const std::optional<T>& parsed, std::string_view error = text::kSyntax) {
    require(parsed.has_value(), error);
    return parsed.value_or(T());
  }

  [[nodiscard]] bool ok() const { return error_.empty(); }
  // The error reply, or an empty string.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  Arguments rest_;
  std::string error_;
};

}  // namespace ostraka::gateway::resp
