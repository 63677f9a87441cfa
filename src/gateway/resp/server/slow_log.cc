#include "gateway/resp/server/slow_log.h"

#include "codec/resp/resp_parser.h"
#include "codec/resp/resp_writer.h"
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

}  // namespace

std::string slow_log_arguments(Arguments args) {
  const std::vector<base::ByteView> shown = redact_passwords(args);
  const bool is_truncated = shown.size() > kArgumentsMax;
  const std::size_t whole = is_truncated ? kArgumentsMax - 1 : shown.size();
  std::string text;
  codec::RespWriter writer(text, codec::RespProtocol::resp2);
  writer.array(std::min(shown.size(), kArgumentsMax));
  for (const base::ByteView word : Arguments(shown).first(whole)) {
    if (word.size() > kArgumentBytesMax) {
      writer.bulk(fmt::format("{}... ({} more bytes)", word.substr(0, kArgumentBytesMax),
                              word.size() - kArgumentBytesMax));
    } else {
      writer.bulk(word);
    }
  }
  if (is_truncated) {
    writer.bulk(fmt::format("... ({} more arguments)", shown.size() - whole));
  }
  return text;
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
