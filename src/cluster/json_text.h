// Safe handling of JSON that contains data from peers. An authenticated peer can still send strings
// with arbitrary bytes or deeply nested objects, and neither may crash this process.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <nlohmann/json.hpp>

#include <string>

namespace ostraka::cluster {

// Serialises to one line. Invalid UTF-8, on which the library would throw, becomes U+FFFD. Requires
// a value that is not deeply nested.
[[nodiscard]] inline std::string to_text(const nlohmann::ordered_json& value) {
  return value.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

// Parses an object of scalars. Values nested deeper than `nesting` are dropped, so that no caller
// recurses into them. The result is `discarded` if the text is not JSON.
[[nodiscard]] inline nlohmann::ordered_json parse_flat(base::ByteView text, int nesting = 0) {
  using Parser = nlohmann::ordered_json;
  const auto keep = [nesting](int depth, Parser::parse_event_t event, const Parser&) {
    const bool begins =
        event == Parser::parse_event_t::object_start || event == Parser::parse_event_t::array_start;
    return !begins || depth <= nesting;
  };
  return Parser::parse(text, keep, /*allow_exceptions=*/false);
}

}  // namespace ostraka::cluster
