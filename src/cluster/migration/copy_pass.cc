#include "cluster/migration/copy_pass.h"

#include "base/assert.h"
#include "cluster/migration/fence_broadcast.h"
#include "codec/cluster/position.h"
#include "port/task/combine.h"
#include "port/task/task_group.h"
#include "port/task/wait.h"
#include "routing/router/shard_client.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace ostraka::cluster {
namespace {

constexpr std::uint32_t kChunkBytes = std::uint32_t{256} << 10;
constexpr std::size_t kPacedShardsAtOnce = 4;
constexpr std::int64_t kPausePerWork = 2;
// Clients wait for the last pass, which takes a round trip per shard even if nothing has changed.
constexpr std::size_t kShardsAtOnce = 32;
constexpr std::uint64_t kDefaultBytesPerSecond = std::uint64_t{64} << 20;
// Retry delay when a target shard is splitting or overloaded.
constexpr base::Duration kPutAgain = base::Duration::milliseconds(20);
constexpr unsigned kPutAttemptsMax = 250;

class PassCopier {
 public:
  PassCopier(port::Executor& executor, router::ClusterRouter& router, CopyPass pass,
             codec::MigrationProgress& progress)
      : executor_(executor), router_(router), pass_(std::move(pass)), progress_(progress) {
    unfinished_[progress.position] = progress.cursor;
    for (auto at = pass_.lower_bounds.upper_bound(progress.position);
         at != pass_.lower_bounds.end(); ++at) {
      unfinished_[*at];
    }
  }

  port::Task<base::Result<std::uint64_t>> run() {
    const std::size_t limit = pass_.is_paced ? kPacedShardsAtOnce : kShardsAtOnce;
    base::Status status;
    port::Condition finished;
    std::string next = progress_.position;
    while (status.has_value() && !unfinished_.empty()) {
      const auto shard = unfinished_.lower_bound(next);
      if (shard == unfinished_.end() || shards_.size() >= limit) {
        co_await finished.wait();
        continue;
      }
      next = shard->first + '\0';
      shards_.spawn(copy_shard(shard->first), [&status, &finished](const base::Status& copied) {
        status = status.has_value() ? copied : status;
        finished.notify_all();
      });
    }
    shards_.cancel();
    OSTRAKA_CO_TRY(status);
    co_return bytes_;
  }

 private:
  port::Task<base::Status> copy_shard(std::string lower) {
    std::string& cursor = unfinished_.at(lower);
    base::Instant resumes_at = rate_allows_at_;
    while (true) {
      if (pass_.is_paced) {
        co_await port::delay_until(resumes_at);
      }
      const base::Instant requested_at = executor_.now();
      std::string command = codec::export_chunks_command(pass_.source, lower,
                                                         {.epoch = progress_.epoch,
                                                          .pass = progress_.pass,
                                                          .bytes = kChunkBytes,
                                                          .cursor = cursor});
      OSTRAKA_CO_ASSIGN(
          const std::string answer,
          co_await client_.read(std::move(command), requested_at + kMigrationCallLimit));
      std::optional<codec::MigrationPage> page = codec::read_migration_page(answer);
      // Keys beyond an unknown bound would be left out.
      if (!page.has_value() || !pass_.lower_bounds.contains(std::string(page->upper))) {
        co_return std::unexpected(outdated_migration());
      }
      OSTRAKA_CO_TRY(co_await put_page(std::move(page->pieces)));
      bytes_ += answer.size();
      progress_.bytes += answer.size();
      progress_.keys += progress_.pass == 0 ? page->keys : 0;
      cursor = page->cursor;
      resumes_at = next_page_at(requested_at, answer.size());
      if (page->cursor.empty()) {
        unfinished_.erase(lower);
        note_progress();
        co_return {};
      }
      note_progress();
    }
  }

  // A later run repeats what was copied of the other shards, which is harmless.
  void note_progress() {
    if (!unfinished_.empty()) {
      progress_.position = unfinished_.begin()->first;
      progress_.cursor = unfinished_.begin()->second;
    }
  }

  // A busy cluster answers slowly, so pausing in proportion to the work yields to the clients.
  base::Instant next_page_at(base::Instant requested_at, std::size_t bytes) {
    const base::Instant now = executor_.now();
    const std::uint64_t rate =
        progress_.bytes_per_second == 0 ? kDefaultBytesPerSecond : progress_.bytes_per_second;
    rate_allows_at_ =
        std::max(rate_allows_at_, requested_at) +
        base::Duration::microseconds(static_cast<std::int64_t>(bytes * 1'000'000 / rate));
    return std::max(rate_allows_at_, now + (now - requested_at) * kPausePerWork);
  }

  // If a shard refuses its chunks, the whole page is resent, which is harmless for the other
  // shards. A write with an unknown outcome could still arrive after a later page, so it ends the
  // run.
  port::Task<base::Status> put_page(std::vector<codec::MigrationChunk> chunks) {
    for (unsigned attempts = 0;; ++attempts) {
      const auto answers = co_await port::all(import_calls(chunks));
      bool is_stored = true;
      for (const base::Result<std::string>& answer : answers) {
        if (answer.has_value() && answer->find_first_not_of(static_cast<char>(
                                      codec::ValueKind::ok)) != std::string::npos) {
          co_return std::unexpected(outdated_migration());
        }
        if (!answer.has_value() &&
            (base::certainty_of(answer.error().code) != base::Certainty::definite ||
             attempts == kPutAttemptsMax)) {
          co_return std::unexpected(answer.error());
        }
        is_stored = is_stored && answer.has_value();
      }
      if (is_stored) {
        co_return {};
      }
      co_await port::delay(kPutAgain);
    }
  }

  // One command per target shard, which keeps the chunks of each key in order.
  [[nodiscard]] std::vector<port::Task<base::Result<std::string>>> import_calls(
      const std::vector<codec::MigrationChunk>& chunks) const {
    const model::KeyspaceRecord* const target = router_.map().keyspace(pass_.target);
    std::map<model::ShardId, codec::CommandBuilder> commands;
    std::string position;
    for (const codec::MigrationChunk& chunk : chunks) {
      const model::ShardRecord* shard = nullptr;
      if (target != nullptr) {
        position.clear();
        codec::append_position(position, target->partition, chunk.key);
        shard = router_.map().find(pass_.target, position);
      }
      commands[shard == nullptr ? model::kMetaShard : shard->id].add(
          codec::import_chunk_operation(pass_.target, progress_.epoch, chunk));
    }
    std::vector<port::Task<base::Result<std::string>>> calls;
    calls.reserve(commands.size());
    for (auto& [shard, command] : commands) {
      calls.push_back(client_.write(command.take(), executor_.now() + kMigrationCallLimit));
    }
    return calls;
  }

  port::Executor& executor_;
  router::ClusterRouter& router_;
  const router::ShardClient client_{router_};
  const CopyPass pass_;
  codec::MigrationProgress& progress_;
  std::map<std::string, std::string> unfinished_;  // the cursor by the shard's lower bound
  std::uint64_t bytes_ = 0;
  base::Instant rate_allows_at_;
  port::TaskGroup shards_{executor_};
};

}  // namespace

port::Task<base::Result<std::uint64_t>> run_copy_pass(router::ClusterRouter* router, CopyPass pass,
                                                      codec::MigrationProgress* progress) {
  OSTRAKA_ASSERT(!pass.lower_bounds.empty(), "the source has a shard");
  PassCopier copier(co_await port::ThisExecutor(), *router, std::move(pass), *progress);
  co_return co_await copier.run();
}

}  // namespace ostraka::cluster
