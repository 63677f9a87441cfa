#include "gateway/resp/pubsub/publishing.h"

#include "gateway/resp/script/script_request.h"

#include <algorithm>

namespace ostraka::gateway::resp {
namespace {

// Marks attached messages. No reply and no transaction answer begins with this byte.
constexpr char kAttached = '\xff';

}  // namespace

void attach_messages(base::ByteView messages, std::string& answer) {
  if (messages.empty()) {
    return;
  }
  std::string whole(1, kAttached);
  base::Writer writer(whole);
  writer.bytes(messages);
  writer.raw(answer);
  answer = std::move(whole);
}

base::ByteView attached_messages(base::ByteView answer) {
  return answer.starts_with(kAttached) ? base::Reader(answer.substr(1)).bytes() : base::ByteView();
}

void publish_messages(base::ByteView messages, Channels& channels) {
  base::Reader in(messages);
  while (const auto message = codec::next_message(in)) {
    static_cast<void>(channels.publish(*message));
  }
}

base::ByteView detach_messages(base::ByteView answer, Channels* channels) {
  if (!answer.starts_with(kAttached)) {
    return answer;
  }
  base::Reader in(answer.substr(1));
  const base::ByteView messages = in.bytes();
  if (channels != nullptr) {
    publish_messages(messages, *channels);
  }
  return in.rest();
}

void publish_attached(codec::ResultReader results, Channels& channels) {
  codec::ResultValue answer;
  if (results.next(answer).value_or(false) && answer.kind == codec::ValueKind::bytes) {
    static_cast<void>(detach_messages(answer.bytes, &channels));
  }
}

// A script can compute the name of a command, so its text proves nothing.
bool may_carry_messages(const router::Call& call) {
  codec::Operation script;
  if (!codec::CommandReader(call.command.view()).next(script).value_or(false) ||
      script.code != codec::OpCode::run_script) {
    return false;
  }
  const base::Result<ScriptRequest> request = decode_script_request(script.value);
  return request.has_value() && std::ranges::any_of(request->steps, [](const ScriptStep& step) {
           const CommandSpec* const spec = step.is_script ? nullptr : resolve_command(step.args);
           return spec != nullptr ? publishes(spec->id) : !step.is_read_only;
         });
}

}  // namespace ostraka::gateway::resp
