// LCS: the longest common subsequence of two strings. The state machine returns both strings, and
// the gateway computes the result.
#include "codec/types/long_string.h"
#include "gateway/resp/command/argument_cursor.h"
#include "gateway/resp/command/encoders.h"
#include "gateway/resp/command/errors.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

using codec::OpCode;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

struct Wanted {
  bool length = false;
  bool matches = false;
  bool match_lengths = false;
  std::int64_t match_length_min = 0;
  std::uint64_t table_bytes_max = 0;
  std::string error = {};  // reported only if both keys are strings, as in Redis
};

constexpr std::uint8_t kLength = 1;
constexpr std::uint8_t kMatches = 2;
constexpr std::uint8_t kMatchLengths = 4;

std::string encode(const Wanted& wanted) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(static_cast<std::uint8_t>((wanted.length ? kLength : 0) | (wanted.matches ? kMatches : 0) |
                                   (wanted.match_lengths ? kMatchLengths : 0)));
  out.i64(wanted.match_length_min);
  out.u64(wanted.table_bytes_max);
  out.bytes(wanted.error);
  return encoded;
}

bool decode(base::ByteView encoded, Wanted& wanted) {
  base::Reader in(encoded);
  const std::uint8_t flags = in.u8();
  wanted.length = (flags & kLength) != 0;
  wanted.matches = (flags & kMatches) != 0;
  wanted.match_lengths = (flags & kMatchLengths) != 0;
  wanted.match_length_min = in.i64();
  wanted.table_bytes_max = in.u64();
  wanted.error = in.bytes();
  return in.finished();
}

void read_lcs_options(Arguments args, Wanted& wanted) {
  ArgumentCursor in(args);
  while (in.has_more()) {
    if (in.take("idx")) {
      wanted.matches = true;
    } else if (in.take("len")) {
      wanted.length = true;
    } else if (in.take("withmatchlen")) {
      wanted.match_lengths = true;
    } else if (in.take("minmatchlen", 1)) {
      wanted.match_length_min = std::max<std::int64_t>(in.integer(), 0);
    } else {
      in.fail();
    }
  }
  in.require(!(wanted.length && wanted.matches),
             "ERR If you want both the length and indexes, please just use IDX.");
  wanted.error = in.error();
}

// The dynamic programming table: the LCS length for every pair of prefixes.
class Table {
 public:
  Table(base::ByteView a, base::ByteView b)
      : width_(b.size() + 1), lengths_((a.size() + 1) * width_) {
    for (std::size_t i = 1; i <= a.size(); ++i) {
      for (std::size_t j = 1; j <= b.size(); ++j) {
        lengths_[i * width_ + j] =
            a[i - 1] == b[j - 1] ? at(i - 1, j - 1) + 1 : std::max(at(i - 1, j), at(i, j - 1));
      }
    }
  }
  [[nodiscard]] std::uint32_t at(std::size_t i, std::size_t j) const {
    return lengths_[i * width_ + j];
  }
  [[nodiscard]] std::uint32_t total() const { return lengths_.back(); }

 private:
  std::size_t width_;
  std::vector<std::uint32_t> lengths_;
};

// A run of bytes that is contiguous in both strings.
struct Match {
  std::size_t a = 0;
  std::size_t b = 0;
  std::size_t length = 0;
};

struct Common {
  std::string text;
  std::vector<Match> matches;  // last match first
};

// Backtracks from the ends of both strings. As in Redis, a common byte that ends a match because it
// is not adjacent to it belongs to no match.
Common find_common(base::ByteView a, base::ByteView b, const Table& table) {
  Common common;
  std::optional<Match> match;
  std::size_t i = a.size();
  std::size_t j = b.size();
  while (i > 0 && j > 0) {
    bool ends = false;
    if (a[i - 1] == b[j - 1]) {
      --i;
      --j;
      common.text.push_back(a[i]);
      if (!match) {
        match = Match{.a = i, .b = j, .length = 1};
      } else if (match->a == i + 1 && match->b == j + 1) {
        *match = {.a = i, .b = j, .length = match->length + 1};
      } else {
        ends = true;
      }
      ends = ends || match->a == 0 || match->b == 0;
    } else {
      std::size_t& longer = table.at(i - 1, j) > table.at(i, j - 1) ? i : j;
      --longer;
      ends = match.has_value();
    }
    if (ends) {
      common.matches.push_back(*match);
      match.reset();
    }
  }
  std::ranges::reverse(common.text);
  return common;
}

void write_span(std::size_t first, std::size_t length, codec::RespWriter& reply) {
  reply.array(2);
  reply.integer(static_cast<std::int64_t>(first));
  reply.integer(static_cast<std::int64_t>(first + length - 1));
}

void write_matches(const Wanted& wanted, std::vector<Match> matches, std::uint32_t total,
                   codec::RespWriter& reply) {
  std::erase_if(matches, [&wanted](const Match& match) {
    return match.length < static_cast<std::uint64_t>(wanted.match_length_min);
  });
  reply.map(2);
  reply.bulk("matches");
  reply.array(matches.size());
  for (const Match& match : matches) {
    reply.array(wanted.match_lengths ? 3 : 2);
    write_span(match.a, match.length, reply);
    write_span(match.b, match.length, reply);
    if (wanted.match_lengths) {
      reply.integer(static_cast<std::int64_t>(match.length));
    }
  }
  reply.bulk("len");
  reply.integer(total);
}

}  // namespace

bool encode_lcs(const EncodeContext& context, Arguments args, Plan& plan) {
  Wanted wanted{.table_bytes_max = context.value_bytes_max};
  read_lcs_options(args.subspan(3), wanted);
  plan.add_note(context.keyspace, args[1], Note::lcs, encode(wanted));
  for (const base::ByteView key : args.subspan(1, 2)) {
    plan.add({.code = OpCode::get, .keyspace = context.keyspace, .key = key});
  }
  return true;
}

bool render_lcs(base::ByteView details, ResultReader& results, codec::RespWriter& reply) {
  ResultValue a;
  ResultValue b;
  Wanted wanted;
  for (ResultValue* const value : {&a, &b}) {
    const auto more = results.next(*value);
    if (!more.has_value() || !*more) {
      return false;
    }
  }
  if (!decode(details, wanted)) {
    return false;
  }
  if (codec::is_string_too_large(a) || codec::is_string_too_large(b)) {
    wanted.error = failure_reply(codec::Failure::string_too_large);
  } else if (a.kind == ValueKind::failure || b.kind == ValueKind::failure) {
    wanted.error = "ERR The specified keys must contain string values";
  } else if (wanted.error.empty() && (a.bytes.size() + 1) * (b.bytes.size() + 1) >
                                         wanted.table_bytes_max / sizeof(std::uint32_t)) {
    wanted.error = "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len";
  }
  if (!wanted.error.empty()) {
    reply.error(wanted.error);
    return true;
  }
  const Table table(a.bytes, b.bytes);
  if (wanted.length) {
    reply.integer(table.total());
    return true;
  }
  Common common = find_common(a.bytes, b.bytes, table);
  if (wanted.matches) {
    write_matches(wanted, std::move(common.matches), table.total(), reply);
  } else {
    reply.bulk(common.text);
  }
  return true;
}

}  // namespace ostraka::gateway::resp
