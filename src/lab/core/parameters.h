// Protocol parameters: integers that are declared in a table and set by name. A choice is an
// integer with named values; a boolean is 0 or 1.
//
// Every protocol also has common_parameters() for the network, disk and time. Threads: values.
// Errors: invalid_argument for a bad name or value, with similar names or the valid range.
#pragma once

#include "base/result.h"
#include "base/time.h"

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::lab {

struct Parameter {
  std::string_view name = {};  // [a-z][a-z0-9_]*
  std::int64_t min = 0;
  std::int64_t max = 1;
  std::int64_t value = 0;      // the default
  std::string_view unit = {};  // "ms", "%", "" for a plain number
  std::string_view doc = {};
  // If not empty, the names of the values; min = 0, max = size - 1.
  std::vector<std::string_view> choices = {};
};

// name = value, as text: "loss", "10"; "back_off", "random".
using Setting = std::pair<std::string_view, std::string_view>;

// delay_min, delay_max (ms, uniform between), loss, duplicate (%), fifo (0/1), disk (ms until a
// write is durable), time_limit (ms of virtual time).
[[nodiscard]] std::span<const Parameter> common_parameters();

// The values of all parameters in one run.
class Parameters {
 public:
  // The value of `name`; it must be declared.
  [[nodiscard]] std::int64_t operator[](std::string_view name) const;
  [[nodiscard]] bool is_set(std::string_view name) const { return (*this)[name] != 0; }
  [[nodiscard]] base::Duration milliseconds(std::string_view name) const {
    return base::Duration::milliseconds((*this)[name]);
  }
  // The name of a choice, or the number as text.
  [[nodiscard]] std::string text(std::string_view name) const;
  [[nodiscard]] const std::vector<Parameter>& declared() const { return declared_; }

  explicit Parameters(std::vector<Parameter> declared) : declared_(std::move(declared)) {}
  [[nodiscard]] base::Status set(std::string_view name, std::string_view value);

 private:
  std::vector<Parameter> declared_;  // `value` holds this run's value
};

// "unknown X 'nmae'; did you mean 'name'?", or a list of all names if none is similar.
[[nodiscard]] std::string unknown_name(std::string_view what, std::string_view given,
                                       std::span<const std::string> known);

}  // namespace ostraka::lab
