// A consumer that rebuilds a database from its change stream, by the rules of
// codec/changes/change.h, and checks every old value against its copy.
#pragma once

#include "codec/changes/change.h"
#include "codec/types/stream.h"
#include "storage/kv/types/dump/serialized_value.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::kv::testing::changes {

using codec::Change;
using codec::ChangeKind;
using codec::DataType;
using Texts = std::map<std::string, std::string>;

struct Value {
  struct Group {
    std::string state;
    Texts consumers = {};
    Texts pending = {};
    friend bool operator==(const Group&, const Group&) = default;
  };

  DataType type = DataType::string;
  std::int64_t expiry_ms = 0;
  std::string text = {};
  std::vector<std::string> items = {};
  Texts members = {};  // or the entries of a stream
  std::map<std::string, std::int64_t> field_expiries = {};
  codec::StreamState stream = {};
  std::map<std::string, Group> groups = {};
  friend bool operator==(const Value&, const Value&) = default;
};

// Converts a result of value_of.
inline Value value_from(const SerializedValue& whole) {
  Value value{.type = whole.type, .expiry_ms = whole.expiry_ms};
  for (const auto& [name, bytes, expiry_ms] : whole.elements) {
    if (whole.type == DataType::string) {
      value.text = bytes;
    } else if (whole.type == DataType::list) {
      value.items.emplace_back(bytes);
    } else {
      value.members.emplace(name, bytes);
    }
    if (expiry_ms != 0) {
      value.field_expiries.emplace(name, expiry_ms);
    }
  }
  value.stream = {whole.stream_meta.last, whole.stream_meta.max_removed, whole.stream_meta.added};
  for (const SerializedValue::Group& given : whole.groups) {
    Value::Group& group = value.groups[std::string(given.name)];
    group.state = codec::encode_state(codec::StreamGroupState{given.last, given.read});
    for (const auto& [name, seen_ms, pending] : given.consumers) {
      group.consumers.emplace(name, codec::encode_state(codec::StreamConsumerState{seen_ms}));
      for (const auto& [id, delivered_ms, times] : pending) {
        group.pending[codec::encode_stream_id(id)] =
            codec::encode_state(codec::StreamPendingState{name, delivered_ms, times});
      }
    }
  }
  return value;
}

class Consumer {
 public:
  // Returns false if the change contradicts the copy. The caller handles `swap`.
  [[nodiscard]] bool apply(const Change& change) {
    if (change.kind == ChangeKind::flush) {
      std::erase_if(keys_,
                    [&](const auto& key) { return codec::is_flushed_by(change, key.first); });
      return true;
    }
    const bool creates = change.kind == ChangeKind::put || change.kind == ChangeKind::element ||
                         change.kind == ChangeKind::stream_state;
    const auto [at, is_new] = keys_.try_emplace(std::string(change.key), Value{change.type});
    Value& value = at->second;
    if ((is_new && (!creates || change.had_value())) || value.type != change.type) {
      return false;
    }
    if (change.kind != ChangeKind::remove && change.kind != ChangeKind::rename) {
      return edit(change, is_new, value);
    }
    Value old = std::move(value);
    keys_.erase(at);
    if (change.kind == ChangeKind::rename) {
      return old.expiry_ms == change.expiry_ms && keys_.emplace(change.name, std::move(old)).second;
    }
    return old.expiry_ms == change.old_expiry_ms &&
           is_old(change, old.type == DataType::string ? &old.text : nullptr);
  }

  // What a client would read at this time.
  [[nodiscard]] std::optional<Value> read(const std::string& key, std::int64_t now_ms) const {
    const auto at = keys_.find(key);
    if (at == keys_.end() || (at->second.expiry_ms != 0 && at->second.expiry_ms <= now_ms)) {
      return std::nullopt;
    }
    Value value = at->second;
    for (const auto& [name, expiry_ms] : at->second.field_expiries) {
      if (expiry_ms <= now_ms) {
        value.members.erase(name);
        value.field_expiries.erase(name);
      }
    }
    const bool has_lost_all = value.members.empty() && !at->second.members.empty();
    return has_lost_all ? std::nullopt : std::optional(value);
  }

  // Includes what has expired.
  friend bool operator==(const Consumer&, const Consumer&) = default;

 private:
  static bool is_old(const Change& change, const std::string* old) {
    return old == nullptr ? !change.had_value()
                          : change.is_old_value_omitted || change.old_value == *old;
  }

  static bool edit_map(const Change& change, Texts& texts) {
    const std::string name(change.name);
    const auto at = texts.find(name);
    if (!is_old(change, at == texts.end() ? nullptr : &at->second)) {
      return false;
    }
    if (!change.new_value.has_value()) {
      return texts.erase(name) == 1;
    }
    texts[name] = *change.new_value;
    return true;
  }

  static bool edit_list(const Change& change, std::vector<std::string>& items) {
    if (change.offset + (change.had_value() ? 1 : 0) > items.size()) {
      return false;
    }
    auto at = items.begin() + static_cast<std::ptrdiff_t>(change.offset);
    if (change.had_value()) {
      if (!is_old(change, &*at)) {
        return false;
      }
      at = items.erase(at);
    }
    if (change.new_value.has_value()) {
      items.emplace(at, *change.new_value);
    }
    return true;
  }

  static bool edit_element(const Change& change, Value& value) {
    if (value.type == DataType::list) {
      return edit_list(change, value.items);
    }
    if (!change.new_value.has_value()) {
      value.field_expiries.erase(std::string(change.name));
    } else if (value.type == DataType::stream) {
      value.stream.last = codec::decode_stream_id(change.name);
      ++value.stream.added;
    }
    return edit_map(change, value.members);
  }

  static bool edit_field_expiry(const Change& change, Value& value) {
    const std::string name(change.name);
    const std::int64_t old = std::exchange(value.field_expiries[name], change.expiry_ms);
    if (change.expiry_ms == 0) {
      value.field_expiries.erase(name);
    }
    return old == change.old_expiry_ms && value.members.contains(name);
  }

  static bool edit_group(const Change& change, Value& value) {
    const std::string name(change.group);
    const auto at = value.groups.find(name);
    if (change.kind != ChangeKind::stream_group) {
      return at != value.groups.end() &&
             edit_map(change, change.kind == ChangeKind::stream_consumer ? at->second.consumers
                                                                         : at->second.pending);
    }
    if (!is_old(change, at == value.groups.end() ? nullptr : &at->second.state)) {
      return false;
    }
    if (!change.new_value.has_value()) {
      return value.groups.erase(name) == 1;
    }
    value.groups[name].state = *change.new_value;
    return true;
  }

  static bool patch(const Change& change, std::string& text) {
    const std::size_t length = change.new_value->size();
    const std::string old = text.substr(std::min(change.offset, text.size()), length);
    text.resize(std::max(text.size(), change.offset + length), '\0');
    text.replace(change.offset, length, *change.new_value);
    return is_old(change, &old);
  }

  static bool edit(const Change& change, bool is_new, Value& value) {
    if (change.kind == ChangeKind::put) {
      const std::string old = std::exchange(value.text, *change.new_value);
      return is_old(change, is_new ? nullptr : &old) &&
             std::exchange(value.expiry_ms, change.expiry_ms) == change.old_expiry_ms;
    }
    if (change.kind == ChangeKind::stream_state) {
      const std::string old = codec::encode_state(value.stream);
      value.stream = codec::decode_stream_state(*change.new_value).value();
      return is_old(change, is_new ? nullptr : &old);
    }
    if (change.kind == ChangeKind::key_expiry) {
      return std::exchange(value.expiry_ms, change.expiry_ms) == change.old_expiry_ms;
    }
    return change.kind == ChangeKind::patch          ? patch(change, value.text)
           : change.kind == ChangeKind::element      ? edit_element(change, value)
           : change.kind == ChangeKind::field_expiry ? edit_field_expiry(change, value)
                                                     : edit_group(change, value);
  }

  std::map<std::string, Value> keys_;
};

}  // namespace ostraka::kv::testing::changes
