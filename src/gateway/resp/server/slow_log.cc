#include "gateway/resp/server/slow_log.h"

#include "codec/resp/resp_parser.h"
#include "gateway/resp/server/redacted_arguments.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::gateway::resp {
namespace {

constexpr std::size_t kArgumentsMax = 32;
constexpr std::size_t kArgumentBytesMax = 128;
constexpr std::size_t kNameBytesMax = 256;

std::size_t size_of(const SlowLog::Entry& entry) {
  return sizeof(entry) + entry.args.size() + entry.address.size() + entry.name.size();
}

// If there are too many arguments, a note takes the last place.
std::size_t arguments_kept(std::size_t count) {
  return count > kArgumentsMax ? kArgumentsMax - 1 : count;
}

}  // namespace

// The number of arguments, then the full size and the first bytes of each kept argument.
std::string slow_log_arguments(Arguments args) {
  constexpr std::size_t kNumberBytesUsual = 2;
  const std::vector<base::ByteView> shown = redact_passwords(args);
  const Arguments kept = Arguments(shown).first(arguments_kept(shown.size()));
  std::size_t bytes = kNumberBytesUsual;
  for (const base::ByteView word : kept) {
    bytes += kNumberBytesUsual + std::min(word.size(), kArgumentBytesMax);
  }
  std::string packed;
  packed.reserve(bytes);
  base::Writer out(packed);
  out.varint(shown.size());
  for (const base::ByteView word : kept) {
    out.varint(word.size());
    out.raw(word.substr(0, kArgumentBytesMax));
  }
  return packed;
}

void write_slow_log_arguments(base::ByteView packed, codec::RespWriter& reply) {
  base::Reader in(packed);
  const std::size_t count = in.varint();
  const std::size_t kept = arguments_kept(count);
  reply.array(std::min(count, kArgumentsMax));
  for (std::size_t i = 0; i < kept; ++i) {
    const std::size_t size = in.varint();
    const base::ByteView word = in.raw(std::min(size, kArgumentBytesMax));
    if (size > word.size()) {
      reply.bulk(fmt::format("{}... ({} more bytes)", word, size - word.size()));
    } else {
      reply.bulk(word);
    }
  }
  if (count > kept) {
    reply.bulk(fmt::format("... ({} more arguments)", count - kept));
  }
}

std::string SlowLogRequest::args() const {
  if (!is_complete_) {
    return text_;
  }
  const codec::RespLimits limits;
  codec::RespRequestParser parser(limits);
  return parser.parse(text_) == codec::RespRequestParser::Status::request
             ? slow_log_arguments(parser.arguments())
             : slow_log_arguments({});
}

void SlowLog::add(Entry entry, std::size_t entries_max) {
  entry.id = next_id_++;
  entry.name.resize(std::min(entry.name.size(), kNameBytesMax));
  bytes_ += size_of(entry);
  entries_.push_front(std::move(entry));
  while (!entries_.empty() && (entries_.size() > entries_max || bytes_ > kBytesMax)) {
    drop_oldest();
  }
}

void SlowLog::drop_oldest() {
  bytes_ -= size_of(entries_.back());
  entries_.pop_back();
}

void SlowLog::clear() {
  entries_.clear();
  bytes_ = 0;
}

}  // namespace ostraka::gateway::resp
