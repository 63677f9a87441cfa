#include "node/redis/meta_shard_dump.h"

#include "codec/command/fence_error.h"
#include "codec/command/operation.h"
#include "port/cold_read.h"
#include "replication/replica/replica.h"
#include "storage/kv/dump.h"

namespace ostraka::node {
namespace {

// Checks the fences of the dumped state itself, because the router's map may be older.
base::Status check_all_on_meta_shard(replica::Replica& meta_shard) {
  codec::CommandBuilder command;
  for (std::uint32_t database = 0; database < gateway::resp::kDatabases; ++database) {
    command.add({.code = codec::OpCode::exists, .keyspace = gateway::resp::keyspace_of(database)});
  }
  std::string results;
  OSTRAKA_TRY(meta_shard.state_machine().read(command.take(), results));
  const std::optional<base::ErrorCode> refusal = codec::fence_error_of(results);
  return refusal.has_value() ? base::fail(*refusal) : base::Status();
}

// A read with zero staleness proves that the replica has caught up.
class MetaShardDump final : public gateway::resp::DumpRequest, private replica::Read {
 public:
  explicit MetaShardDump(NodeContext& node) : node_(node) {
    codec::CommandBuilder builder;
    builder.add({.code = codec::OpCode::log_time, .keyspace = gateway::resp::keyspace_of(0)});
    command = base::Buffer::take(builder.take());
    kind = replica::ReadKind::bounded_staleness;
  }

  ~MetaShardDump() override {
    if (replica::Replica* const meta_shard = node_.replica();
        meta_shard != nullptr && is_reading_) {
      meta_shard->cancel_read(*this);
    }
  }

  base::Result<std::unique_ptr<kv::Dump>> take() override {
    replica::Replica* const meta_shard = node_.replica();
    if (meta_shard == nullptr) {
      return base::fail(base::ErrorCode::no_leader, "this node has no copy of the data yet");
    }
    if (!needed_.has_value() && !is_reading_) {
      is_reading_ = true;
      meta_shard->read(*this);
    }
    OSTRAKA_TRY(needed_);
    base::Result<std::unique_ptr<kv::Dump>> taken;
    // The caller polls.
    if (cold_.is_waiting() ||
        !cold_.attempt(*node_.parts.engine, [&] { taken = take_from(*meta_shard); }, [] {})) {
      return base::fail(base::ErrorCode::busy, "the disk is slow");
    }
    OSTRAKA_ASSIGN(auto dump, std::move(taken));
    if (dump->index() < *needed_) {
      return base::fail(base::ErrorCode::busy, "the engine has not taken the latest writes");
    }
    return dump;
  }

 private:
  base::Result<std::unique_ptr<kv::Dump>> take_from(replica::Replica& meta_shard) {
    OSTRAKA_TRY(check_all_on_meta_shard(meta_shard));
    meta_shard.write_out();
    return kv::Dump::take(kShard, *node_.parts.engine);
  }

  void complete(const base::Result<base::ByteView>& results) override {
    is_reading_ = false;
    if (results.has_value()) {
      needed_ = node_.replica()->applied();
    } else {
      needed_ = std::unexpected(results.error());
    }
  }

  NodeContext& node_;
  port::ColdRead cold_;
  bool is_reading_ = false;
  base::Result<model::LogIndex> needed_ =
      base::fail(base::ErrorCode::too_stale, "this node has not caught up");
};

}  // namespace

std::unique_ptr<gateway::resp::DumpRequest> request_meta_shard_dump(NodeContext& node) {
  return std::make_unique<MetaShardDump>(node);
}

}  // namespace ostraka::node
