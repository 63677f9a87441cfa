// Fuzzes the decoders of change streams: accepted input must survive a round trip.
#include "base/assert.h"
#include "codec/changes/change.h"
#include "codec/changes/change_log.h"
#include "codec/changes/changed_rows.h"
#include "codec/changes/shard_lineage.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace {

using namespace ostraka;

template <typename Decode>
void state(base::ByteView input, Decode decode) {
  if (const auto decoded = decode(input); decoded.has_value()) {
    const std::string encoded = codec::encode_state(*decoded);
    OSTRAKA_ASSERT(decode(encoded) == decoded, "a state survives a round trip");
  }
}

void states(base::ByteView input) {
  state(input, codec::decode_stream_state);
  state(input, codec::decode_group_state);
  state(input, codec::decode_consumer_state);
  state(input, codec::decode_pending_state);
}

void changes(base::ByteView input) {
  codec::ChangeReader reader(input);
  for (codec::Change change; reader.next(change).value_or(false);) {
    std::string encoded;
    codec::append_change(encoded, change);
    codec::Change again;
    OSTRAKA_ASSERT(codec::ChangeReader(encoded).next(again).value_or(false) && again == change,
                   "a change survives a round trip");
    states(change.new_value.value_or(base::ByteView()));
    if (change.kind == codec::ChangeKind::flush) {
      static_cast<void>(codec::is_flushed_by(change, input));
    }
  }
}

void messages(base::ByteView input) {
  static_cast<void>(codec::change_log_error_of(input));
  if (const auto status = codec::read_change_log_status(input); status.has_value()) {
    OSTRAKA_ASSERT(status->resolved() < status->now, "the clock is not resolved");
  }
  if (const auto reply = codec::read_lineage_reply(input); reply.has_value()) {
    static_cast<void>(codec::ancestry_at(reply->lineage, reply->complete_after));
  }
  if (const auto page = codec::read_change_page(input); page.has_value()) {
    for (const codec::ChangeRow& row : page->rows) {
      changes(row.changes);
    }
  }
  if (const auto step = codec::ReadChangesStep::decode({.value = input}); step.has_value()) {
    std::string storage;
    OSTRAKA_ASSERT(codec::ReadChangesStep::decode(step->encode(storage))->after == step->after,
                   "a cursor survives a round trip");
  }
}

void backup_messages(base::ByteView input) {
  static_cast<void>(codec::ChangedKeysStep::decode({.value = input}));
  static_cast<void>(codec::read_changed_keys(input));
  static_cast<void>(codec::read_key_summaries(input));
  if (const auto selection = codec::decode_row_selection(input); selection.has_value()) {
    const std::string again = codec::encode_row_selection(selection->ranges, selection->summarizes);
    OSTRAKA_ASSERT(codec::decode_row_selection(again) == selection,
                   "a selection survives a round trip");
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const base::ByteView input(reinterpret_cast<const char*>(data), size);
  changes(input);
  states(input);
  messages(input);
  backup_messages(input);
  return 0;
}
