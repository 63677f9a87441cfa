#include "gateway/resp/prepared/shard_groups.h"

#include "base/assert.h"
#include "codec/cluster/position.h"

#include <algorithm>
#include <limits>

namespace ostraka::gateway::resp {

static_assert(router::ShardBoundaries::kShardsMax - 1 <= std::numeric_limits<std::uint8_t>::max());

std::string encode_shard_groups(const router::ShardBoundaries& boundaries,
                                std::span<const codec::Operation> operations,
                                std::size_t input_size) {
  std::string encoded;
  encoded.reserve(input_size);
  base::Writer out(encoded);
  out.varint(boundaries.number);
  out.varint(input_size);
  out.varint(operations.size());
  std::vector<model::ShardId> shards;
  std::vector<codec::CommandBuilder> commands;
  commands.reserve(std::min(operations.size(), boundaries.shards.size()));
  std::string position;
  for (const codec::Operation& operation : operations) {
    position.clear();
    codec::append_position(position, boundaries.partition, operation.key);
    const model::ShardId shard = boundaries.shards[boundaries.find(position)];
    const auto group = static_cast<std::size_t>(std::ranges::find(shards, shard) - shards.begin());
    if (group == shards.size()) {
      shards.push_back(shard);
      commands.emplace_back();
    }
    commands[group].add(operation);
    out.u8(static_cast<std::uint8_t>(group));
  }
  out.varint(shards.size());
  for (std::size_t group = 0; group < shards.size(); ++group) {
    out.u64(shards[group].value());
    out.bytes(commands[group].take());
  }
  return encoded;
}

ShardGroups decode_shard_groups(const base::Buffer& encoded) {
  base::Reader in(encoded.view());
  const auto take_slice = [&] {
    const std::size_t size = in.bytes().size();
    return encoded.slice(encoded.size() - in.remaining() - size, size);
  };
  ShardGroups decoded{.boundaries = in.varint(),
                      .input_size = in.varint(),
                      .group_indexes = take_slice(),
                      .groups = std::vector<ShardGroups::Group>(in.varint())};
  for (ShardGroups::Group& group : decoded.groups) {
    group = {.shard = model::ShardId(in.u64()), .command = take_slice()};
  }
  OSTRAKA_ASSERT(in.finished(), "this process has encoded the groups");
  return decoded;
}

}  // namespace ostraka::gateway::resp
