#include "replication/replica_store/repair/quarantine.h"

#include "base/assert.h"
#include "model/replication_descriptor.h"
#include "replication/replica_store/internal/checkpointer.h"
#include "replication/replica_store/repair/repair.h"

#include <charconv>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::store {
namespace {

// File names: docs/formats/data_directory.md.
constexpr std::string_view kCasePrefix = "shard-";
constexpr const char* kPendingFile = "/PENDING";
constexpr const char* kManifestFile = "/MANIFEST";
constexpr std::size_t kReasonBytesMax = 2048;

constexpr base::Duration kRebuildRetry = base::Duration::seconds(2);
// So that `status` notices when the operator has deleted a folder.
constexpr base::Duration kRecountFolders = base::Duration::seconds(10);

std::optional<model::ShardId> shard_of_folder(std::string_view name) {
  if (!name.starts_with(kCasePrefix)) {
    return std::nullopt;
  }
  std::uint64_t id = 0;
  const char* const last = name.data() + name.size();
  const auto [end, error] = std::from_chars(name.data() + kCasePrefix.size(), last, id);
  return error == std::errc() && end != last && *end == '-' ? std::optional(model::ShardId(id))
                                                            : std::nullopt;
}

base::Result<std::vector<std::string>> list_cases(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const bool exists, files.exists(kQuarantineFolder));
  if (!exists) {
    return std::vector<std::string>();
  }
  OSTRAKA_ASSIGN(std::vector<std::string> names, files.list(kQuarantineFolder));
  std::erase_if(names, [](const std::string& name) { return !shard_of_folder(name).has_value(); });
  return names;
}

// After `ostraka recover` no other replica is left to rebuild from, or to disagree with. A primary
// that is alone does not count: its backups are only out of sync and may return.
bool is_only_member(model::ShardId shard, const replica::Replica& replica, model::NodeId self) {
  const model::Configuration& members = replica.protocol().configuration();
  return !model::descriptor_of(shard).has_external_configuration && !members.is_joint() &&
         members.learners.empty() && members.voters.size() == 1 &&
         members.voters.front().id == self;
}

}  // namespace

// What the blocking job uses. It may outlive the Quarantine.
struct Quarantine::Export {
  port::Engine& engine;
  port::FileSystem& files;
  std::unique_ptr<port::EngineSnapshot> snapshot;
  std::vector<port::FamilyRange> ranges;
  std::string folder;
  std::string reason;
  model::LogIndex index;
  bool is_out_of_space = false;
  std::uint64_t estimated_bytes = 0;
  base::Status status = {};

  base::Status run() {
    OSTRAKA_TRY(files.make_directory(folder));
    OSTRAKA_TRY(files.sync_directory("."));
    OSTRAKA_TRY(files.sync_directory(kQuarantineFolder));
    OSTRAKA_TRY(port::replace_file(files, folder + kPendingFile, reason));
    const std::string into = folder + "/tables";
    OSTRAKA_TRY(files.remove_tree(into));  // of an interrupted attempt
    // The incoming snapshot needs as much space again. Filling the disk would stop all shards.
    OSTRAKA_ASSIGN(const std::uint64_t free, files.free_bytes());
    if (is_out_of_space || free / 2 < estimated_bytes) {
      return base::fail(base::ErrorCode::disk_full,
                        "free " + std::to_string(2 * estimated_bytes) + " bytes above the reserve");
    }
    base::Status written = write_tables(into);
    if (!written.has_value()) {
      static_cast<void>(files.remove_tree(into));  // or the next attempt removes it
    }
    return written;
  }

  base::Status write_tables(const std::string& into) {
    OSTRAKA_TRY(files.make_directory(into));
    OSTRAKA_ASSIGN(const std::vector<port::TableFile> tables,
                   engine.export_ranges(*snapshot, ranges, into));
    std::string manifest = "version 1\nindex " + std::to_string(index.value()) + "\n";
    for (const port::TableFile& table : tables) {
      if (table.bytes == 0) {
        continue;
      }
      OSTRAKA_ASSIGN(const auto file, files.open(table.path, port::OpenMode::read_write));
      OSTRAKA_TRY(file->sync());
      manifest += "table " + std::to_string(static_cast<int>(table.family)) + " " +
                  std::to_string(table.bytes) + " " + table.path + "\n";
    }
    OSTRAKA_TRY(files.sync_directory(into));
    return port::replace_file(files, folder + kManifestFile, manifest + "reason " + reason + "\n");
  }
};

Quarantine::Quarantine(Context& context)
    : context_(context), timer_(context.environment().executor.make_timer([this] { tick(); })) {}

base::Status Quarantine::start() {
  OSTRAKA_ASSIGN(const std::vector<std::string> names, list_cases(context_.environment().files));
  folders_ = names.size();
  for (const std::string& name : names) {
    OSTRAKA_TRY(resume(name));
  }
  if (!names.empty()) {
    tick_after(kRebuildRetry);
  }
  return {};
}

base::Status Quarantine::resume(const std::string& name) {
  port::FileSystem& files = context_.environment().files;
  Case open{.folder = std::string(kQuarantineFolder) + "/" + name, .reason = {}};
  // An operator's archive of a folder has a matching name, but is a plain file.
  if (!files.list(open.folder).has_value()) {
    return {};
  }
  OSTRAKA_ASSIGN(const bool pending, files.exists(open.folder + kPendingFile));
  if (pending) {
    OSTRAKA_ASSIGN(open.reason,
                   port::read_whole_file(files, open.folder + kPendingFile, kReasonBytesMax));
    OSTRAKA_ASSIGN(open.saved, files.exists(open.folder + kManifestFile));
    cases_.insert_or_assign(*shard_of_folder(name), std::move(open));
  }
  return {};
}

base::Status Quarantine::begin(model::ShardId shard, model::LogIndex checked_at,
                               const std::string& reason) {
  if (is_diverged(shard)) {
    return {};
  }
  replica::Replica* const replica = context_.find(shard);
  if (replica == nullptr || timer_ == nullptr) {
    return base::fail(base::ErrorCode::not_found, "the replica is no longer on this node");
  }
  const auto replaced = replaced_at_.find(shard);
  if (replaced != replaced_at_.end() && replaced->second >= checked_at) {
    return base::fail(base::ErrorCode::not_found, "a snapshot has replaced the checked data");
  }
  const std::optional<model::ShardFreeze>& freeze = replica->state_machine().freeze();
  if (freeze.has_value() && freeze->absorbed) {
    return base::fail(base::ErrorCode::not_found, "the shard was merged after the check");
  }
  if (cases_.contains(shard) || context_.is_installing(shard) || replica->applied() < checked_at) {
    return base::fail(base::ErrorCode::busy, "the replica is being replaced or replayed");
  }
  replica->set_diverged(true);
  const std::int64_t now_ms = context_.environment().executor.wall_now().as_milliseconds();
  Case open{.folder = std::string(kQuarantineFolder) + "/" + std::string(kCasePrefix) +
                      std::to_string(shard.value()) + "-" + std::to_string(checked_at.value()) +
                      "-" + std::to_string(now_ms),
            .reason = reason.substr(0, kReasonBytesMax)};
  save(shard, cases_.emplace(shard, std::move(open)).first->second);
  return {};
}

void Quarantine::on_opened(model::ShardId shard) {
  if (is_diverged(shard)) {
    context_.find(shard)->set_diverged(true);
  }
}

void Quarantine::on_closed(model::ShardId shard) {
  replaced_at_.erase(shard);
  end(shard);
}

void Quarantine::on_replaced(model::ShardId shard, model::LogIndex index) {
  replaced_at_[shard] = index;
  rebuilt_ += is_diverged(shard) ? 1 : 0;
  end(shard);
}

void Quarantine::end(model::ShardId shard) {
  if (!is_diverged(shard)) {
    return;
  }
  cases_.at(shard).over = true;
  if (replica::Replica* const replica = context_.find(shard)) {
    replica->set_diverged(false);
  }
  tick_after({});
}

bool Quarantine::is_diverged(model::ShardId shard) const {
  const auto found = cases_.find(shard);
  return found != cases_.end() && !found->second.over;
}

bool Quarantine::awaits_snapshot(model::ShardId shard) const {
  return is_diverged(shard) && cases_.at(shard).saved;
}

QuarantineStatus Quarantine::status() const {
  QuarantineStatus status{.diverged = {}, .folders = folders_, .rebuilt = rebuilt_};
  for (const auto& [shard, open] : cases_) {
    if (open.over) {
      continue;
    }
    std::string progress = "saving its data to " + open.folder;
    if (open.saved) {
      progress = "its data is saved in " + open.folder + "; waiting for a snapshot from the leader";
    } else if (open.failure.has_value()) {
      progress = "not rebuilt until its data can be saved: " + open.failure->to_string();
    }
    status.diverged.push_back({.shard = shard, .reason = open.reason, .progress = progress});
  }
  return status;
}

void Quarantine::tick_after(base::Duration delay) {
  if (timer_ != nullptr) {
    timer_->arm(context_.environment().executor.now() + delay);
  }
}

void Quarantine::tick() {
  for (auto at = cases_.begin(); at != cases_.end();) {
    auto& [shard, open] = *at;
    if (!open.over && !open.saving) {
      advance(shard, open);
    }
    if (open.over && !open.saving) {
      remove_marker(open.folder);
      at = cases_.erase(at);
    } else {
      ++at;
    }
  }
  count_folders();
  if (!cases_.empty() || folders_ > 0) {
    tick_after(cases_.empty() ? kRecountFolders : kRebuildRetry);
  }
}

void Quarantine::advance(model::ShardId shard, Case& open) {
  const replica::Replica* const replica = context_.find(shard);
  if (replica == nullptr || is_only_member(shard, *replica, context_.options().self)) {
    end(shard);
  } else if (!open.saved) {
    save(shard, open);
  } else if (!replica->leads() && !replica->leader().is_none()) {
    ask_for_snapshot(context_, shard, replica->applied());
  }
}

void Quarantine::save(model::ShardId shard, Case& open) {
  OSTRAKA_ASSERT(!open.saving && !open.saved, "a replica is saved once");
  Environment& environment = context_.environment();
  const kv::StateMachine& state = context_.find(shard)->state_machine();
  const auto work =
      std::make_shared<Export>(Export{.engine = environment.engine,
                                      .files = environment.files,
                                      .snapshot = environment.engine.snapshot(),
                                      .ranges = state.ranges(),
                                      .folder = open.folder,
                                      .reason = open.reason,
                                      .index = state.stored(),
                                      .is_out_of_space = context_.checkpoints().is_out_of_space()});
  for (const port::FamilyRange& range : work->ranges) {
    work->estimated_bytes += environment.engine.approximate_bytes(range);
  }
  open.saving = true;
  environment.executor.run_blocking(
      context_.options().blocking_lane, [work] { work->status = work->run(); },
      [work, then = guard_.wrap([this, shard, work] { on_saved(shard, work->status); })]() mutable {
        work->snapshot.reset();
        then();
      });
}

void Quarantine::on_saved(model::ShardId shard, const base::Status& status) {
  Case& open = cases_.at(shard);
  open.saving = false;
  open.saved = status.has_value();
  if (open.saved) {
    tick_after({});
    return;
  }
  open.failure = status.error();
  if (status.error().code == base::ErrorCode::corruption) {
    context_.on_damage(status.error());
  }
  tick_after(kRebuildRetry);
}

// If this fails or a crash comes first, the replica is rebuilt once more after the next start.
void Quarantine::remove_marker(const std::string& folder) {
  Environment& environment = context_.environment();
  environment.executor.run_blocking(
      context_.options().blocking_lane,
      [&files = environment.files, folder] {
        if (files.remove(folder + kPendingFile).has_value()) {
          static_cast<void>(files.sync_directory(folder));
        }
      },
      [] {});
}

void Quarantine::count_folders() {
  if (std::exchange(counting_, true)) {
    return;
  }
  Environment& environment = context_.environment();
  const auto count = std::make_shared<std::uint64_t>(folders_);
  environment.executor.run_blocking(
      context_.options().blocking_lane,
      [&files = environment.files, count] {
        if (const auto names = list_cases(files); names.has_value()) {
          *count = names->size();
        }
      },
      guard_.wrap([this, count] {
        counting_ = false;
        folders_ = *count;
      }));
}

}  // namespace ostraka::store
