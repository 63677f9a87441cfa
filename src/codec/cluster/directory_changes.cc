#include "codec/cluster/directory_changes.h"

#include "codec/cluster/directory.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace ostraka::codec {
namespace {

// The head is written by every change and read by every poll, so it is kept to a few kilobytes.
constexpr std::size_t kStepsMax = 32;
constexpr std::size_t kKeysMax = 256;
constexpr std::size_t kStepBytesMin = 8 + 1;

std::size_t keys_of(const std::vector<DirectoryStep>& steps) {
  std::size_t keys = 0;
  for (const DirectoryStep& step : steps) {
    keys += step.keys.size();
  }
  return keys;
}

// The big-endian identifier after the key's prefix letter.
std::uint64_t id_in(base::ByteView key) {
  std::uint64_t id = 0;
  for (const char byte : key.substr(1, sizeof id)) {
    id = (id << 8U) | static_cast<unsigned char>(byte);
  }
  return id;
}

template <typename Record, typename Id, typename Place>
void replace(std::vector<Record>& records, const Id& id, std::vector<Record>& now, Place place) {
  // Most changes leave the record in its place, where a binary search finds it.
  if (!now.empty()) {
    const auto there = std::ranges::equal_range(records, place(now.front()), {}, place);
    if (const auto old = std::ranges::find(there, id, &Record::id); old != there.end()) {
      *old = std::move(now.front());
      return;
    }
  }
  if (const auto old = std::ranges::find(records, id, &Record::id); old != records.end()) {
    records.erase(old);
  }
  if (!now.empty()) {
    const auto at = std::ranges::upper_bound(records, place(now.front()), {}, place);
    records.insert(at, std::move(now.front()));
  }
}

}  // namespace

void add_step(std::vector<DirectoryStep>& steps, DirectoryStep next) {
  steps.push_back(std::move(next));
  while (steps.size() > kStepsMax || keys_of(steps) > kKeysMax) {
    steps.erase(steps.begin());
  }
}

std::string encode_directory_head(const model::Directory& directory,
                                  const std::vector<DirectoryStep>& steps) {
  std::string out = encode_directory_head(directory);
  out.front() = static_cast<char>(kHeadWithSteps);
  base::Writer writer(out);
  writer.varint(steps.size());
  for (const DirectoryStep& step : steps) {
    writer.u64(step.before);
    writer.varint(step.keys.size());
    for (const std::string& key : step.keys) {
      writer.bytes(key);
    }
  }
  return out;
}

std::vector<DirectoryStep> read_steps(base::Reader& in) {
  const std::uint64_t count = in.varint();
  if (count > in.remaining() / kStepBytesMin) {
    in.mark_bad();
    return {};
  }
  std::vector<DirectoryStep> steps(count);
  for (DirectoryStep& step : steps) {
    step.before = in.u64();
    for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
      step.keys.emplace_back(in.bytes());
    }
  }
  return steps;
}

std::vector<DirectoryStep> decode_steps(base::ByteView head) {
  base::Reader in(head);
  if (in.u8() != kHeadWithSteps) {
    return {};
  }
  in.varint();
  in.varint();
  std::vector<DirectoryStep> steps = read_steps(in);
  return in.finished() ? steps : std::vector<DirectoryStep>();
}

std::optional<std::vector<std::string>> changed_since(const std::vector<DirectoryStep>& steps,
                                                      std::uint64_t version) {
  const auto first = std::ranges::find(steps, version, &DirectoryStep::before);
  if (first == steps.end()) {
    return std::nullopt;
  }
  std::vector<std::string> keys;
  for (auto step = first; step != steps.end(); ++step) {
    keys.insert(keys.end(), step->keys.begin(), step->keys.end());
  }
  std::ranges::sort(keys);
  const auto twice = std::ranges::unique(keys);
  keys.erase(twice.begin(), twice.end());
  return keys;
}

std::optional<model::ShardId> shard_of_key(base::ByteView key) {
  return key.starts_with('s') ? std::optional(model::ShardId(id_in(key))) : std::nullopt;
}

bool is_order_key(base::ByteView key) { return key.starts_with('o'); }

base::Status replace_record(base::ByteView key, std::optional<base::ByteView> value,
                            model::Directory& directory) {
  model::Directory now;
  if (value.has_value()) {
    OSTRAKA_TRY(decode_directory_record(key, *value, now));
  }
  if (key == kDirectoryHead) {
    directory.next_keyspace = now.next_keyspace;
    directory.next_shard = now.next_shard;
    return {};
  }
  const std::uint64_t id = id_in(key);
  const auto by_id = [](const auto& record) { return record.id; };
  switch (key.empty() ? '\0' : key.front()) {
    case 'k':
      replace(directory.keyspaces, model::KeyspaceId(static_cast<model::KeyspaceId::rep>(id)),
              now.keyspaces, by_id);
      return {};
    case 's':
      replace(directory.shards, model::ShardId(id), now.shards, [](const auto& shard) {
        return std::pair(shard.bounds.keyspace, base::ByteView(shard.bounds.lower));
      });
      return {};
    case 'c':
      directory.settings = std::move(now.settings);
      return {};
    case 'b':
      directory.stores = std::move(now.stores);
      return {};
    case 'u':
      directory.access = std::move(now.access);
      return {};
    case 'p':
      directory.standby = std::move(now.standby);
      return {};
    case 'm':
      replace(directory.caches,
              model::CacheId{model::KeyspaceId(static_cast<model::KeyspaceId::rep>(id))},
              now.caches, by_id);
      return {};
    case 'n':
      replace(directory.nodes, model::NodeId(static_cast<model::NodeId::rep>(id)), now.nodes,
              by_id);
      return {};
    case 'r':
      replace(directory.recoveries, model::RecoveryId{model::ShardId(id)}, now.recoveries, by_id);
      return {};
    case 'o':
      replace(directory.orders,
              model::ManualPlacementId{.shard = model::ShardId(id),
                                       .kind = static_cast<model::ManualPlacementKind>(key.back())},
              now.orders, by_id);
      return {};
    default:
      return base::fail(base::ErrorCode::malformed, "key of the directory");
  }
}

}  // namespace ostraka::codec
