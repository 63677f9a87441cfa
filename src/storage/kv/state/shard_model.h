// A reference model for tests: the expected results of a keyspace's shards, computed from maps.
#pragma once

#include "codec/cluster/position.h"
#include "codec/command/result_value.h"
#include "storage/kv/test_world.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// The model covers only the operations that the tests generate.
#pragma GCC diagnostic ignored "-Wswitch-enum"

namespace ostraka::kv::testing {

struct Item {
  std::string value;
  std::int64_t expiry_ms = 0;
};

// The result of a scan step: keys or a count.
struct Page {
  std::string next;  // empty = the end
  std::vector<std::string> keys;
  std::int64_t count = 0;
};

inline Page page_of(base::ByteView results) {
  codec::ResultReader reader(results);
  codec::ResultValue value;
  Page page;
  bool more = reader.next(value).value();
  if (more && value.kind == codec::ValueKind::array) {
    more = reader.next(value).value();
    page.next = value.bytes;
    more = more && reader.next(value).value();
  }
  for (; more; more = reader.next(value).value()) {
    if (value.kind == codec::ValueKind::bytes) {
      page.keys.emplace_back(value.bytes);
    } else if (value.kind == codec::ValueKind::integer) {
      page.count = value.integer;
    }
  }
  return page;
}

// The model of one shard. Expired keys stay until an operation removes them.
class ShardModel {
 public:
  explicit ShardModel(model::ShardBounds bounds) : bounds_(std::move(bounds)) {}

  std::int64_t now_ms = 0;

  [[nodiscard]] const model::ShardBounds& bounds() const { return bounds_; }
  [[nodiscard]] std::string position(base::ByteView key) const {
    std::string position;
    codec::append_position(position, bounds_.partition, key);
    return position;
  }
  [[nodiscard]] bool has(base::ByteView key) const { return bounds_.holds(position(key)); }

  std::string execute(const std::vector<Operation>& operations) {
    if (!std::ranges::all_of(operations, [this](const Operation& o) { return holds(o); })) {
      return "!wrong_shard";
    }
    for (const Operation& operation : operations) {
      if (operation.code == OpCode::set_if_absent_all && live(operation.key) != nullptr) {
        return "0";
      }
    }
    std::string text;
    for (const Operation& operation : operations) {
      text += (text.empty() ? "" : " ") + one(operation);
    }
    return text;
  }

  // Returns the child from `at` on; none if the position is not inside the shard.
  std::optional<ShardModel> split(const std::string& at) {
    if (at <= bounds_.lower || (!bounds_.upper.empty() && at >= bounds_.upper)) {
      return {};
    }
    bounds_.epoch = model::Epoch(bounds_.epoch.value() + 1);
    ShardModel child(bounds_);
    bounds_.upper = at;
    child.bounds_.lower = at;
    child.now_ms = now_ms;
    const auto first = items_.lower_bound(at);
    child.items_.insert(first, items_.end());
    items_.erase(first, items_.end());
    return child;
  }

  [[nodiscard]] bool has_expired_keys() const {
    return !std::ranges::all_of(items_, [this](const auto& item) { return is_live(item.second); });
  }
  // Live keys of [from, to) in order.
  [[nodiscard]] std::vector<std::string> keys(base::ByteView from, base::ByteView to) const {
    std::vector<std::string> keys;
    for (const auto& [position, item] : items_) {
      if (position >= from && (to.empty() || position < to) && is_live(item)) {
        keys.emplace_back(codec::key_at(bounds_.partition, position));
      }
    }
    return keys;
  }

 private:
  [[nodiscard]] bool is_live(const Item& item) const {
    return item.expiry_ms == 0 || item.expiry_ms > now_ms;
  }
  Item* live(base::ByteView key) {
    const auto found = items_.find(position(key));
    return found != items_.end() && is_live(found->second) ? &found->second : nullptr;
  }
  void put(base::ByteView key, std::string value, std::int64_t expiry_ms) {
    if (expiry_ms != 0 && expiry_ms <= now_ms) {
      items_.erase(position(key));
    } else {
      items_[position(key)] = {std::move(value), expiry_ms};
    }
  }

  [[nodiscard]] bool holds(const Operation& operation) const {
    switch (operation.code) {
      case OpCode::scan:
      case OpCode::count:
        return bounds_.holds(operation.key);
      case OpCode::scan_reverse:
        return operation.key2.empty()
                   ? bounds_.upper.empty()
                   : operation.key2 > bounds_.lower &&
                         (bounds_.upper.empty() || operation.key2 <= bounds_.upper);
      case OpCode::flush_keyspace:
        return true;
      case OpCode::rename:
        return has(operation.key) && has(operation.key2);
      default:
        return has(operation.key);
    }
  }

  std::string one(const Operation& operation) {
    Item* item = live(operation.key);
    switch (operation.code) {
      case OpCode::get:
        return item == nullptr ? "nil" : '"' + item->value + '"';
      case OpCode::set:
        put(operation.key, std::string(operation.value), operation.expiry_ms);
        return "ok";
      case OpCode::append: {
        const std::string value =
            (item == nullptr ? "" : item->value) + std::string(operation.value);
        put(operation.key, value, item == nullptr ? 0 : item->expiry_ms);
        return std::to_string(value.size());
      }
      case OpCode::remove:
      case OpCode::remove_expired: {
        const auto found = items_.find(position(operation.key));
        const bool goes =
            found != items_.end() && is_live(found->second) == (operation.code == OpCode::remove);
        if (goes) {
          items_.erase(found);
        }
        return goes ? "1" : "0";
      }
      case OpCode::rename:
        return rename(operation, item);
      case OpCode::flush_keyspace:
        items_.clear();
        return "ok";
      case OpCode::scan:
      case OpCode::scan_reverse:
      case OpCode::count:
        return page(operation);
      default:
        return "nil";
    }
  }

  std::string rename(const Operation& operation, const Item* item) {
    if (item == nullptr) {
      return "!no_such_key";
    }
    if (operation.key != operation.key2) {
      const Item moved = *item;
      put(operation.key2, moved.value, moved.expiry_ms);
      items_.erase(position(operation.key));
    }
    return "ok";
  }

  // One scan step. Expired keys count as examined.
  std::string page(const Operation& operation) const {
    const bool down = operation.code == OpCode::scan_reverse;
    std::vector<std::string> found;
    for (const auto& [position, item] : items_) {
      if (position >= operation.key && (operation.key2.empty() || position < operation.key2)) {
        found.push_back(position);
      }
    }
    if (down) {
      std::ranges::reverse(found);
    }
    const auto examined = std::min(found.size(), static_cast<std::size_t>(operation.number));
    std::string next = down ? below(operation.key) : after(operation.key2);
    if (examined < found.size()) {
      next = down ? found[examined - 1] : found[examined];
    }
    std::string keys;
    std::size_t count = 0;
    for (std::size_t i = 0; i < examined; ++i) {
      if (is_live(items_.at(found[i]))) {
        keys += (count++ == 0 ? "\"" : ", \"") +
                std::string(codec::key_at(bounds_.partition, found[i])) + '"';
      }
    }
    if (operation.code == OpCode::count) {
      const std::string number = std::to_string(count);
      return next.empty() ? number : "[\"" + next + "\", " + number + "]";
    }
    return "[" + (next.empty() ? "nil" : '"' + next + '"') + ", [" + keys + "]]";
  }
  [[nodiscard]] std::string after(base::ByteView end) const {
    return end.empty() || end > bounds_.upper ? bounds_.upper : "";
  }
  [[nodiscard]] std::string below(base::ByteView begin) const {
    return begin < bounds_.lower ? bounds_.lower : "";
  }

  model::ShardBounds bounds_;
  std::map<std::string, Item> items_;  // by position
};

}  // namespace ostraka::kv::testing
