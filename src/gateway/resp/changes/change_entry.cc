#include "gateway/resp/changes/change_entry.h"

#include "base/assert.h"
#include "codec/cluster/position.h"
#include "codec/types/score.h"
#include "gateway/resp/server_info.h"
#include "gateway/resp/types/type_names.h"
#include "gateway/resp/types/zset/score_text.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <string_view>

namespace ostraka::gateway::resp {
namespace {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;

class EntryFields {
 public:
  void add(base::ByteView name, base::ByteView value) {
    codec::ResultWriter out(encoded_);
    out.bytes(name);
    out.bytes(value);
    values_ += 2;
  }
  void add_flag(base::ByteView name, bool is_set) {
    if (is_set) {
      add(name, "1");
    }
  }
  void add_time(base::ByteView name, std::int64_t ms) {
    if (ms != 0) {
      add(name, std::to_string(ms));
    }
  }
  void write(codec::ResultWriter& out) const {
    out.array(values_);
    out.raw(encoded_);
  }

 private:
  std::string encoded_;
  std::uint32_t values_ = 0;
};

std::string_view op_name(ChangeKind kind) {
  switch (kind) {
    case ChangeKind::put:
      return "put";
    case ChangeKind::patch:
      return "patch";
    case ChangeKind::remove:
      return "remove";
    case ChangeKind::key_expiry:
      return "key_expiry";
    case ChangeKind::rename:
      return "rename";
    case ChangeKind::element:
      return "element";
    case ChangeKind::field_expiry:
      return "field_expiry";
    case ChangeKind::stream_state:
      return "stream_state";
    case ChangeKind::stream_group:
      return "stream_group";
    case ChangeKind::stream_consumer:
      return "stream_consumer";
    case ChangeKind::stream_pending:
      return "stream_pending";
    case ChangeKind::flush:
      return "flush";
    case ChangeKind::swap:
      return "swap";
  }
  OSTRAKA_UNREACHABLE("the decoder rejects other kinds");
}

std::string stream_id_text(base::ByteView encoded) {
  return encoded.size() == codec::kStreamIdBytes ? codec::text_of(codec::decode_stream_id(encoded))
                                                 : std::string(encoded);
}

// Nothing for a value that clients get as it is stored.
std::optional<std::string> value_text(const Change& change, base::ByteView value) {
  switch (change.kind) {
    case ChangeKind::element:
      return change.type == DataType::sorted_set && value.size() == codec::kScoreBytes
                 ? std::optional(print_score(codec::decode_score(value)))
                 : std::nullopt;
    case ChangeKind::stream_state:
      return codec::decode_stream_state(value).transform([](const codec::StreamState& state) {
        return fmt::format("{} {} {}", codec::text_of(state.last),
                           codec::text_of(state.max_removed), state.added);
      });
    case ChangeKind::stream_group:
      return codec::decode_group_state(value).transform([](const codec::StreamGroupState& state) {
        return fmt::format("{} {}", codec::text_of(state.last), state.read);
      });
    case ChangeKind::stream_consumer:
      return codec::decode_consumer_state(value).transform(
          [](const codec::StreamConsumerState& state) { return std::to_string(state.seen_ms); });
    case ChangeKind::stream_pending:
      return codec::decode_pending_state(value).transform(
          [](const codec::StreamPendingState& state) {
            return fmt::format("{} {} {}", state.delivered_ms, state.deliveries, state.consumer);
          });
    case ChangeKind::put:
    case ChangeKind::patch:
    case ChangeKind::remove:
    case ChangeKind::key_expiry:
    case ChangeKind::rename:
    case ChangeKind::field_expiry:
    case ChangeKind::flush:
    case ChangeKind::swap:
      break;
  }
  return std::nullopt;
}

void add_value(const Change& change, base::ByteView name, std::optional<base::ByteView> value,
               EntryFields& fields) {
  if (!value.has_value()) {
    return;
  }
  if (change.kind != ChangeKind::element || change.type != DataType::stream) {
    const std::optional<std::string> text = value_text(change, *value);
    fields.add(name, text.has_value() ? base::ByteView(*text) : *value);
    return;
  }
  // The fields of a stream entry may repeat, and clients put ours into a map, so they are numbered.
  fields.add(name, std::to_string(codec::count_items(*value) / 2));
  codec::ListReader items(*value);
  base::ByteView item;
  for (std::size_t i = 0; items.next(item); ++i) {
    fields.add(fmt::format("{}.{}.{}", name, i / 2, i % 2 == 0 ? "field" : "value"), item);
  }
}

void add_flushed_range(const Change& flush, EntryFields& fields) {
  const bool has_slots = flush.offset == static_cast<std::uint64_t>(model::Partition::slots);
  const auto add_bound = [&](std::string_view name, base::ByteView position) {
    if (has_slots && position.size() >= codec::kSlotBytes) {
      const unsigned slot = (static_cast<unsigned char>(position[0]) * 256U) +
                            static_cast<unsigned char>(position[1]);
      fields.add(fmt::format("{}_slot", name), std::to_string(slot));
    } else if (!position.empty()) {
      fields.add(name, position);
    }
  };
  add_bound("from", flush.key);
  add_bound("to", flush.name);
}

// The fields that say which part of the key has changed.
void add_subject(const Change& change, EntryFields& fields) {
  const ChangeKind kind = change.kind;
  if (kind == ChangeKind::stream_group || kind == ChangeKind::stream_consumer ||
      kind == ChangeKind::stream_pending) {
    fields.add("group", change.group);
  }
  if (kind == ChangeKind::patch) {
    fields.add("offset", std::to_string(change.offset));
  } else if (kind == ChangeKind::rename) {
    fields.add("to", change.name);
  } else if (kind == ChangeKind::stream_consumer) {
    fields.add("consumer", change.name);
  } else if (kind == ChangeKind::element && change.type == DataType::list) {
    fields.add("index", std::to_string(change.offset));
  } else if (kind == ChangeKind::element || kind == ChangeKind::field_expiry ||
             kind == ChangeKind::stream_pending) {
    fields.add("element", change.type == DataType::stream ? stream_id_text(change.name)
                                                          : std::string(change.name));
  }
}

}  // namespace

void write_change_entry(const changes::Event& event, codec::ResultWriter& out) {
  const Change& change = event.change;
  EntryFields fields;
  fields.add("op", op_name(change.kind));
  if (change.kind == ChangeKind::flush) {
    add_flushed_range(change, fields);
  } else if (change.kind == ChangeKind::swap) {
    const model::KeyspaceId other(static_cast<std::uint32_t>(change.offset));
    if (const std::optional<std::uint32_t> database = database_of(other)) {
      fields.add("database", std::to_string(*database));
    }
  } else {
    fields.add("key", change.key);
    fields.add("type", type_name_of(change.type));
    add_subject(change, fields);
    add_value(change, "old", change.old_value, fields);
    add_value(change, "new", change.new_value, fields);
    fields.add_flag("old_omitted", change.is_old_value_omitted);
    fields.add_time("old_expires_at_ms", change.old_expiry_ms);
    fields.add_time("expires_at_ms", change.expiry_ms);
    fields.add_flag("expired", change.is_expired);
  }
  fields.add_flag("last", event.id.ends_timestamp());
  out.array(2);
  out.bytes(codec::text_of(event.stream_id()));
  fields.write(out);
}

void write_change_entries(std::span<const changes::Event> events, codec::ResultWriter& out) {
  out.array(static_cast<std::uint32_t>(events.size()));
  for (const changes::Event& event : events) {
    write_change_entry(event, out);
  }
}

}  // namespace ostraka::gateway::resp
