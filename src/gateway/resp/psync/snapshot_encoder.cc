#include "gateway/resp/psync/snapshot_encoder.h"

#include "codec/rdb/encoding.h"
#include "codec/rdb/stream.h"
#include "codec/rdb/value.h"
#include "codec/types/collection.h"
#include "codec/types/score.h"
#include "gateway/resp/psync/change_translator.h"

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

std::unexpected<base::Error> bad_export() {
  return base::fail(base::ErrorCode::malformed, "the export of a key");
}

// The consumer groups of one stream. Their changes may arrive in any order.
class SnapshotGroups {
 public:
  base::Status add(const codec::Change& change) {
    const base::ByteView value = change.new_value.value_or("");
    Group& group = find_or_add(groups_, change.group);
    if (change.kind == codec::ChangeKind::stream_group) {
      const auto state = codec::decode_group_state(value);
      group.state = state.value_or(group.state);
      return state.has_value() ? base::Status() : bad_export();
    }
    if (change.kind == codec::ChangeKind::stream_consumer) {
      const auto state = codec::decode_consumer_state(value);
      find_or_add(group.consumers, change.name).seen_ms = state.has_value() ? state->seen_ms : 0;
      return state.has_value() ? base::Status() : bad_export();
    }
    const auto state = codec::decode_pending_state(value);
    if (!state.has_value() || change.name.size() != codec::kStreamIdBytes) {
      return bad_export();
    }
    const std::size_t before = group.pending.size();
    rdb::append_pending({.id = codec::decode_stream_id(change.name),
                         .delivered_ms = state->delivered_ms,
                         .times = state->deliveries},
                        group.pending);
    ++group.pending_count;
    find_or_add(group.consumers, state->consumer).ids.append(change.name);
    bytes_ += group.pending.size() - before + change.name.size();
    return {};
  }

  void write(std::string& out) const {
    rdb::append_length(groups_.size(), out);
    for (const auto& [name, group] : groups_) {
      rdb::append_group_head({.name = name, .last = group.state.last, .read = group.state.read},
                             group.pending_count, out);
      out += group.pending;
      rdb::append_length(group.consumers.size(), out);
      for (const auto& [consumer_name, consumer] : group.consumers) {
        rdb::append_consumer({.name = consumer_name, .seen_ms = consumer.seen_ms},
                             consumer.ids.size() / codec::kStreamIdBytes, out);
        out += consumer.ids;
      }
    }
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Consumer {
    std::int64_t seen_ms = 0;
    std::string ids;
  };
  struct Group {
    codec::StreamGroupState state;
    std::uint64_t pending_count = 0;
    std::string pending;  // in RDB format
    std::map<std::string, Consumer, std::less<>> consumers;
  };

  template <class Item>
  Item& find_or_add(std::map<std::string, Item, std::less<>>& items, base::ByteView name) {
    const auto [at, is_new] = items.try_emplace(std::string(name));
    bytes_ += is_new ? sizeof(*at) + name.size() : 0;
    return at->second;
  }

  std::map<std::string, Group, std::less<>> groups_;
  std::size_t bytes_ = 0;
};

}  // namespace

// One read of a value. In the file, the value is head(), the body, and what end_body() appends.
class SnapshotEncoder::Value {
 public:
  Value(base::ByteView key, codec::DataType type) : key_(key), writer_{.type = type} {}

  base::Status add(const codec::Change& change) {
    using codec::ChangeKind;
    if (change.type != writer_.type) {
      return bad_export();
    }
    switch (change.kind) {
      case ChangeKind::put:
        expiry_ms_ = change.expiry_ms;
        return add_bytes(change);
      case ChangeKind::patch:
        return add_bytes(change);
      case ChangeKind::key_expiry:
        expiry_ms_ = change.expiry_ms;
        return {};
      case ChangeKind::element:
        return is_stream() ? add_entry(change) : add_element(change);
      case ChangeKind::field_expiry:
        return {};
      case ChangeKind::stream_state:
        return set_state(change);
      case ChangeKind::stream_group:
      case ChangeKind::stream_consumer:
      case ChangeKind::stream_pending:
        return groups_.add(change);
      case ChangeKind::remove:
      case ChangeKind::rename:
      case ChangeKind::flush:
      case ChangeKind::swap:
        break;
    }
    return bad_export();
  }

  void end_body() {
    if (is_stream()) {
      end_node();
      rdb::append_stream_state(
          entries_, first_,
          {.last = state_.last, .removed = state_.max_removed, .added = state_.added}, body_);
      groups_.write(body_);
    }
  }

  base::Status write_head(std::uint32_t database, rdb::KeySink& file) const {
    std::string head;
    is_stream() ? rdb::append_stream_form(head) : writer_.begin(length_, head);
    if (is_stream() || writer_.type == codec::DataType::string) {
      rdb::append_length(length_, head);
    }
    return file.add_key({.database = database,
                         .key = key_,
                         .expires_ms = expiry_ms_ == 0 ? std::nullopt : std::optional(expiry_ms_),
                         .form = static_cast<std::uint8_t>(head.front()),
                         .value = base::ByteView(head).substr(1)});
  }

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] codec::DataType type() const { return writer_.type; }
  // The bytes of a string, the nodes of a stream, or the elements of another collection.
  [[nodiscard]] std::uint64_t length() const { return length_; }
  [[nodiscard]] std::size_t body_bytes() const { return body_.size(); }
  [[nodiscard]] std::size_t group_bytes() const { return groups_.bytes(); }
  [[nodiscard]] std::string take_body() { return std::exchange(body_, {}); }

 private:
  [[nodiscard]] bool is_stream() const { return writer_.type == codec::DataType::stream; }

  base::Status add_bytes(const codec::Change& change) {
    if (change.offset < length_ || change.offset - length_ > codec::kExportSpanBytesMax ||
        !change.new_value.has_value()) {
      return bad_export();
    }
    body_.append(change.offset - length_, '\0');  // a hole
    body_.append(*change.new_value);
    length_ = change.offset + change.new_value->size();
    return {};
  }

  base::Status add_element(const codec::Change& change) {
    const bool is_list = writer_.type == codec::DataType::list;
    if (!change.new_value.has_value() || (is_list && change.offset != length_) ||
        (writer_.type == codec::DataType::sorted_set &&
         change.new_value->size() != codec::kScoreBytes)) {
      return bad_export();
    }
    writer_.add(is_list ? *change.new_value : change.name, *change.new_value, 0, body_);
    ++length_;
    return {};
  }

  base::Status add_entry(const codec::Change& change) {
    if (change.name.size() != codec::kStreamIdBytes) {
      return bad_export();
    }
    state_.last = codec::decode_stream_id(change.name);
    ++state_.added;
    first_ = entries_++ == 0 ? state_.last : first_;
    rdb::StreamEntry& entry = node_.emplace_back(rdb::StreamEntry{.id = state_.last});
    const base::ByteView fields = change.new_value.value_or("");
    codec::ListReader words(fields);
    for (base::ByteView word; words.next(word);) {
      entry.fields.emplace_back(word);
    }
    if (entry.fields.size() % 2 != 0) {
      return bad_export();
    }
    if (node_size_.is_full_with(fields.size())) {
      end_node();
    }
    return {};
  }

  base::Status set_state(const codec::Change& change) {
    const auto state = codec::decode_stream_state(change.new_value.value_or(""));
    state_ = state.value_or(state_);
    return state.has_value() ? base::Status() : bad_export();
  }

  void end_node() {
    if (!node_.empty()) {
      rdb::append_stream_node(std::exchange(node_, {}), body_);
      node_size_ = {};
      ++length_;
    }
  }

  const std::string key_;
  const rdb::ValueWriter writer_;
  std::int64_t expiry_ms_ = 0;
  std::uint64_t length_ = 0;
  std::string body_;

  std::uint64_t entries_ = 0;
  codec::StreamId first_;
  codec::StreamState state_;
  std::vector<rdb::StreamEntry> node_;
  rdb::StreamNodeSize node_size_;
  SnapshotGroups groups_;
};

SnapshotEncoder::SnapshotEncoder(rdb::KeySink& file, std::uint32_t database, SnapshotLimits limits)
    : file_(file), database_(database), limits_(limits) {}

SnapshotEncoder::~SnapshotEncoder() = default;

base::Status SnapshotEncoder::add_page(const codec::ExportPage& page) {
  codec::ChangeReader changes(page.changes);
  for (codec::Change change;;) {
    OSTRAKA_ASSIGN(const bool has_change, changes.next(change));
    if (!has_change && !page.is_last) {
      wanted_ = {.position = std::string(page.position), .cursor = std::string(page.cursor)};
      return {};
    }
    const bool is_other_key = value_ != nullptr && (!has_change || change.key != value_->key());
    if (is_other_key && has_change && skips_to_value_) {
      continue;
    }
    OSTRAKA_ASSIGN(const bool goes_on, is_other_key ? end_value() : true);
    if (!goes_on || !has_change) {
      is_done_ = goes_on;
      return {};
    }
    OSTRAKA_TRY(add_change(change));
  }
}

base::Status SnapshotEncoder::add_change(const codec::Change& change) {
  skips_to_value_ = false;
  if (value_ == nullptr) {
    value_ = std::make_unique<Value>(change.key, change.type);
    value_start_ = wanted_;
  }
  OSTRAKA_TRY(value_->add(change));
  if (value_->group_bytes() > limits_.group_bytes) {
    return base::fail(base::ErrorCode::too_large,
                      "a stream has too many pending entries: acknowledge some of them");
  }
  if (change.kind == codec::ChangeKind::field_expiry && pass_ != Pass::writing) {
    if (limits_.field_ttl_bytes == 0) {
      return replica_lacks_field_ttls();
    }
    append_field_expiry(field_ttls_, change);
    if (field_ttls_.size() > limits_.field_ttl_bytes) {
      return base::fail(base::ErrorCode::too_large,
                        "too many hash fields have a TTL for a replica: use 'ostraka export'");
    }
  }
  if (pass_ == Pass::writing) {
    return file_.add_to_value(value_->take_body());
  }
  if (pass_ == Pass::counting || value_->body_bytes() > limits_.buffered_bytes) {
    pass_ = Pass::counting;
    static_cast<void>(value_->take_body());  // the second read encodes it again
  }
  return {};
}

base::Result<bool> SnapshotEncoder::end_value() {
  value_->end_body();
  if (pass_ != Pass::writing) {
    announced_ = value_->length();
    OSTRAKA_TRY(value_->write_head(database_, file_));
  }
  if (pass_ == Pass::counting) {
    value_ = std::make_unique<Value>(value_->key(), value_->type());
    pass_ = Pass::writing;
    skips_to_value_ = true;
    wanted_ = value_start_;
    return false;
  }
  if (value_->length() != announced_) {
    return base::fail(base::ErrorCode::malformed, "two exports of a key differ");
  }
  OSTRAKA_TRY(file_.add_to_value(value_->take_body()));
  value_.reset();
  pass_ = Pass::buffering;
  return true;
}

std::size_t SnapshotEncoder::held_bytes() const {
  return field_ttls_.size() +
         (value_ == nullptr ? 0 : value_->body_bytes() + value_->group_bytes());
}

}  // namespace ostraka::gateway::resp
