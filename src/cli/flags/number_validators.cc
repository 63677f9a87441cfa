#include "cli/flags/number_validators.h"

#include <charconv>
#include <cmath>
#include <string>

namespace ostraka::cli {

namespace {

CLI::Validator number_from(bool with_zero, const std::string& wanted) {
  return {[with_zero, wanted](const std::string& text) -> std::string {
            double value = 0;
            const char* end = text.data() + text.size();
            const auto [read, error] = std::from_chars(text.data(), end, value);
            const bool number = error == std::errc{} && read == end && std::isfinite(value);
            return number && (value > 0 || (with_zero && value == 0))
                       ? std::string()
                       : text + " is not a " + wanted;
          },
          "", "number"};
}

}  // namespace

CLI::Validator positive_number() { return number_from(false, "positive number"); }

CLI::Validator non_negative_number() { return number_from(true, "non-negative number"); }

}  // namespace ostraka::cli
