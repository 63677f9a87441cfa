#include "gateway/resp/types/zset/score_text.h"

#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>

namespace ostraka::gateway::resp {
namespace {

// Long enough to write any double exactly.
constexpr std::size_t kTextBytesMax = 5000;
constexpr int kDigits = 17;

bool is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

}  // namespace

std::optional<double> parse_score(base::ByteView text) {
  if (text.empty() || text.size() > kTextBytesMax || is_space(text.front())) {
    return std::nullopt;
  }
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(terminated.c_str(), &end);
  const bool is_whole = end == terminated.c_str() + terminated.size();
  const bool is_out_of_range = errno == ERANGE && (std::isinf(score) || score == 0);
  if (!is_whole || is_out_of_range || std::isnan(score)) {
    return std::nullopt;
  }
  return score;
}

std::optional<ScoreBound> parse_score_bound(base::ByteView text) {
  ScoreBound bound{.exclusive = text.starts_with('(')};
  text.remove_prefix(bound.exclusive ? 1 : 0);
  if (text.size() > kTextBytesMax) {
    return std::nullopt;
  }
  const std::string terminated(text);
  char* end = nullptr;
  bound.score = std::strtod(terminated.c_str(), &end);
  if (*end != '\0' || std::isnan(bound.score)) {
    return std::nullopt;
  }
  return bound;
}

std::string print_score(double score) {
  char text[32];
  const auto printed =
      std::to_chars(text, text + sizeof text, score, std::chars_format::general, kDigits);
  return {text, printed.ptr};
}

}  // namespace ostraka::gateway::resp
