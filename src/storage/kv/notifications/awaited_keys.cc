#include "storage/kv/notifications/awaited_keys.h"

#include "base/hash.h"
#include "storage/versioned/key.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>

namespace ostraka::kv {
namespace {

std::uint64_t number_of(model::KeyspaceId keyspace, base::ByteView position) {
  return base::hash64(position) ^ (std::uint64_t{keyspace.value()} * 0x9e37'79b9'7f4a'7c15U);
}

}  // namespace

std::uint64_t AwaitedKeys::add(model::KeyspaceId keyspace, base::ByteView position) {
  const std::uint64_t number = number_of(keyspace, position);
  ++waits_for_[number];
  return number;
}

void AwaitedKeys::remove(std::uint64_t number) {
  const auto found = waits_for_.find(number);
  if (found != waits_for_.end() && --found->second == 0) {
    waits_for_.erase(found);
  }
}

void AwaitedKeys::note_if_awaited(base::ByteView stored_key) {
  const auto key = versioned::decode_key(stored_key);
  if (!key.has_value()) {
    return;
  }
  const std::uint64_t number =
      number_of(keyspaces_.logical_keyspace_of(key->prefix.keyspace), key->user_key);
  if (waits_for_.contains(number) && (written_.empty() || written_.back() != number)) {
    written_.push_back(number);
  }
}

std::vector<std::uint64_t> AwaitedKeys::take_written() {
  if (std::exchange(all_written_, false)) {
    written_.clear();
    std::ranges::copy(waits_for_ | std::views::keys, std::back_inserter(written_));
    std::ranges::sort(written_);
  }
  return std::exchange(written_, {});
}

}  // namespace ostraka::kv
