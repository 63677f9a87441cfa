// The viewer's API without the HTTP layer: parses queries into run requests and renders records.
//
// A query is the part of a URL after '?', with %XX and + decoded:
//   protocol=NAME&scenario=NAME&seed=N&set=k:v,k:v&do=drop p1.a1.accept.1;crash a2 at 50ms
// The viewer's own URL has the same parts, so a link determines the whole run. Threads: pure
// functions. Errors: invalid_argument with a user-facing message.
#pragma once

#include "base/result.h"
#include "lab/core/catalogue.h"

#include <map>
#include <string>
#include <string_view>

namespace ostraka::lab {

using Query = std::map<std::string, std::string, std::less<>>;

// A duplicate key is an error, so that no part of a link is silently ignored.
[[nodiscard]] base::Result<Query> parse_query(std::string_view text);
// Requires `protocol`. Keys that do not belong to a run are errors, except `form`.
[[nodiscard]] base::Result<RunRequest> request_of(const Query& query);
// The query that reproduces a record.
[[nodiscard]] std::string query_of(const Record& record);

// A record rendered by file extension: .html, .json, .ndjson (ShiViz), .svg or .txt (listing).
struct Rendered {
  std::string content_type;
  std::string text;
};
[[nodiscard]] base::Result<Rendered> render_as(const Record& record, std::string_view ending);

}  // namespace ostraka::lab
