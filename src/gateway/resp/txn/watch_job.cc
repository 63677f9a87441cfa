// WATCH: records the versions of keys, which EXEC checks.
#include "codec/command/result_value.h"
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/job.h"

#include <algorithm>
#include <string>
#include <vector>

namespace ostraka::gateway::resp {
namespace {

class WatchJob final : public Job {
 public:
  JobNext start(JobContext& context, Arguments args) override {
    if (context.client.transaction.active) {
      context.reply.error("ERR WATCH inside MULTI is not allowed");
      return JobNext::done;
    }
    database_ = context.client.database;
    for (const base::ByteView key : args.subspan(1)) {
      if (!is_watched(context.client, key) && std::ranges::find(keys_, key) == keys_.end()) {
        keys_.emplace_back(key);
      }
    }
    if (context.client.watched.size() + keys_.size() >
        context.server.options.connection.watched_keys_max) {
      context.reply.error("ERR too many watched keys");
      return JobNext::done;
    }
    if (keys_.empty()) {
      context.reply.simple("OK");
      return JobNext::done;
    }
    for (const std::string& key : keys_) {
      context.call.add(
          {.code = codec::OpCode::key_version, .keyspace = database_.keyspace, .key = key});
    }
    return JobNext::call;
  }

  JobNext resume(JobContext& context, base::ByteView results) override {
    codec::ResultReader reader(results);
    codec::ResultValue version;
    for (std::string& key : keys_) {
      const auto more = reader.next(version);
      if (!more.has_value() || !*more || version.kind != codec::ValueKind::integer) {
        context.reply.error(text::kBadResults);
        return JobNext::done;
      }
      context.client.watched.push_back({.keyspace = database_.keyspace,
                                        .partition = database_.partition,
                                        .key = std::move(key),
                                        .version = version.integer});
    }
    context.reply.simple("OK");
    return JobNext::done;
  }

  // A stale version would make EXEC abort needlessly.
  bool needs_latest() const override { return true; }

 private:
  [[nodiscard]] bool is_watched(const ClientState& client, base::ByteView key) const {
    return std::ranges::any_of(client.watched, [&](const WatchedKey& watched) {
      return watched.keyspace == database_.keyspace && watched.key == key;
    });
  }

  SelectedDatabase database_;
  std::vector<std::string> keys_;
};

}  // namespace

std::unique_ptr<Job> make_watch_job() { return std::make_unique<WatchJob>(); }

}  // namespace ostraka::gateway::resp
