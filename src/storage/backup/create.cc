#include "storage/backup/create.h"

#include "codec/command/store_failure.h"
#include "codec/leaderless/backup_rows.h"
#include "storage/backup/directory.h"
#include "storage/backup/format/delta_writer.h"
#include "storage/backup/format/file_names.h"
#include "storage/backup/read_plan.h"
#include "storage/backup/settings.h"
#include "storage/backup/timeline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <deque>
#include <ranges>
#include <set>
#include <utility>

namespace ostraka::backup {
namespace {

// Attempts to choose a snapshot timestamp for one restore point. An attempt fails if a keyspace is
// created or dropped meanwhile, or if the old versions are no longer retained.
constexpr int kTimestampAttemptsMax = 5;
constexpr std::int64_t kRenewalsInLease = 10;
constexpr codec::Timestamp kFullRetention = 1;

bool is_timestamp_lost(const base::Error& error) {
  return error.code == base::ErrorCode::past_is_gone || error.code == base::ErrorCode::not_found;
}

std::vector<RetentionHold> holds_of(std::span<const Part> parts) {
  std::vector<RetentionHold> holds;
  for (const Part& part : with_timestamps(parts)) {
    holds.push_back({part.keyspace.id, part.since});
  }
  return holds;
}

class BackupRun {
 public:
  BackupRun(port::FileSystem& files, Source& source, ProgressListener& watcher,
            const CreateOptions& options)
      : files_(files), source_(source), watcher_(watcher), options_(options) {
    const std::set<std::string> names(options.keyspaces.begin(), options.keyspaces.end());
    selected_.assign(names.begin(), names.end());
  }

  base::Result<Manifest> run() {
    OSTRAKA_ASSIGN(folder_, read_folder(files_));
    OSTRAKA_ASSIGN(cluster_, source_.identity());
    if (!folder_.points.empty() && folder_.points.rbegin()->second.cluster != cluster_) {
      return base::fail(
          base::ErrorCode::identity_mismatch,
          "the directory holds backups of a different cluster (a restored or forked cluster "
          "counts as a different cluster): use a separate directory");
    }
    OSTRAKA_TRY(check_selection());
    OSTRAKA_TRY(choose_base());
    base::Status done = folder_.begun.has_value() ? proceed() : begin();
    for (int tried = 1; !done.has_value(); ++tried) {
      if (!chain_.empty() && done.error().code == base::ErrorCode::corruption) {
        OSTRAKA_TRY(abandon_chain(done.error()));
      } else if (!is_timestamp_lost(done.error()) || tried >= kTimestampAttemptsMax) {
        return std::unexpected(done.error());
      }
      watcher_.report(fmt::format("restarting the backup: {}", done.error().context));
      watcher_.pause();
      done = begin();
    }
    // If this fails, the lease that begin() took still covers the next point, but ends earlier.
    static_cast<void>(retain_for_next(point_.timestamp));
    source_.release_holds(point_.timestamp, holds_of(point_.parts));
    return std::move(point_);
  }

 private:
  // In a mixed directory, a restore of the latest point would omit data, and pruning could delete
  // a keyspace's only backup.
  base::Status check_selection() {
    if (!folder_.points.empty() && folder_.points.rbegin()->second.selected != selected_) {
      const std::vector<std::string>& held = folder_.points.rbegin()->second.selected;
      return base::fail(
          base::ErrorCode::identity_mismatch,
          fmt::format("the directory holds backups of {}{}: use a separate directory",
                      held.empty() ? "the whole cluster" : "--keyspace ", fmt::join(held, ",")));
    }
    if (selected_.empty()) {
      return {};
    }
    // A cluster that answers this request can also select rows.
    const auto answer =
        source_.changed_keys({.keyspace = kMetaShardPart, .timestamp = 1, .after = 1});
    if (!answer.has_value() && answer.error().code == base::ErrorCode::unsupported) {
      return base::fail(base::ErrorCode::unsupported,
                        fmt::format("--keyspace needs cluster version 5 and OSTRAKA.BACKUP CHANGES "
                                    "({})",
                                    answer.error().context));
    }
    return {};
  }

  base::Status abandon_chain(const base::Error& damage) {
    // If no manifest may be read, the points may be those of another cluster.
    if (!options_.replaces_damaged_chain || (folder_.points.empty() && is_inaccessible(damage))) {
      return std::unexpected(damage);
    }
    watcher_.report(fmt::format("warning: {}: creating a full backup", damage.context));
    chain_.clear();
    return {};
  }

  base::Status choose_base() {
    const bool was_full = folder_.unfinished.has_value() && folder_.unfinished->base == 0;
    if (options_.is_full || was_full || folder_.latest() == 0) {
      return {};
    }
    base::Result<std::vector<Manifest>> chain = folder_.chain(folder_.latest());
    if (!chain.has_value()) {
      return abandon_chain(chain.error());
    }
    chain_ = *std::move(chain);
    if (options_.full_every_ms > 0 &&
        watcher_.now_ms() - chain_.back().timestamp / codec::kTimestampsPerMs >=
            options_.full_every_ms) {
      chain_.clear();
    } else if (chain_.size() >= kChainMax && options_.continuous_ms > 0) {
      // Its points are minutes apart, so it would otherwise store all data many times a day.
      chain_.erase(chain_.begin(), chain_.end() - 1);
    } else if (chain_.size() >= kChainMax) {
      watcher_.report(fmt::format("the chain already has {} restore points: creating a full backup",
                                  kChainMax));
      chain_.clear();
    }
    return {};
  }

  [[nodiscard]] Manifest empty_point() const {
    return {.cluster = cluster_,
            .number = folder_.begun.value_or(folder_.latest() + 1),
            .base = chain_.empty() ? 0 : chain_.front().number,
            .base_timestamp = chain_.empty() ? 0 : chain_.front().timestamp,
            .unfinished = Checkpoint(),
            .selected = selected_};
  }

  base::Status proceed() {
    const Manifest wanted = empty_point();
    const auto lost = [&wanted](const char* why) {
      return base::fail(base::ErrorCode::past_is_gone,
                        fmt::format("point {} was interrupted {}", wanted.number, why));
    };
    if (!folder_.unfinished.has_value()) {
      return lost("before it saved any data");
    }
    point_ = *folder_.unfinished;
    if (point_.cluster != cluster_ || point_.base_timestamp != wanted.base_timestamp) {
      return lost("with a different base or cluster");
    }
    if (point_.selected != selected_) {
      return lost("with other keyspaces");
    }
    // Retention may allow resuming later, but a command run today must not produce last week's
    // backup.
    if (watcher_.now_ms() - point_.unfinished->saved_ms > options_.lease_ms) {
      return lost("too long ago");
    }
    OSTRAKA_TRY(renew());
    watcher_.report(fmt::format("resuming point {} at {} after {} files", point_.number,
                                format_timestamp(point_.timestamp), listed_files().size()));
    return fill();
  }

  // The meta shard and the keyspaces that serve clients at `timestamp` (0: now).
  base::Result<std::vector<Part>> parts_at(codec::Timestamp timestamp,
                                           std::uint64_t meta_shard_history_ms) {
    std::vector<Part> parts(1);
    parts.front().keyspace.id = kMetaShardPart;
    parts.front().keyspace.history_ms = meta_shard_history_ms;
    OSTRAKA_ASSIGN(auto keyspaces, source_.keyspaces(timestamp));
    std::ranges::sort(keyspaces, {}, [](const model::KeyspaceRecord& each) {
      return std::pair(is_leaderless(each), each.id);
    });
    for (model::KeyspaceRecord& keyspace : keyspaces) {
      if (is_serving_keys(keyspace) && is_selected(keyspace)) {
        parts.push_back({.keyspace = std::move(keyspace)});
      }
    }
    for (const std::string& name : selected_) {
      if (std::ranges::none_of(parts | std::views::drop(1),
                               [&](const Part& part) { return part.keyspace.name == name; })) {
        return base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("there is no keyspace '{}'; unsharded databases are backed "
                                      "up only with the whole cluster",
                                      name));
      }
    }
    return parts;
  }

  // Otherwise old versions exist only for other readers. With --keyspace, those of the meta shard
  // would bring databases 0 to 15 into the backup.
  [[nodiscard]] bool has_old_versions(const Part& part) const {
    return part.keyspace.history_ms != 0 ||
           ((options_.continuous_ms > 0 || follows_continuous_point()) &&
            (selected_.empty() || part.keyspace.id != kMetaShardPart));
  }

  // A manual backup between two scheduled ones must not leave a gap in their archive.
  [[nodiscard]] bool follows_continuous_point() const {
    if (folder_.points.empty()) {
      return false;
    }
    const Manifest& before = folder_.points.rbegin()->second;
    return std::ranges::any_of(with_timestamps(before.parts), [&before](const Part& part) {
      return part.keyspace.history_ms == 0 && part.since < before.timestamp;
    });
  }

  base::Status retain_for_next(codec::Timestamp from) {
    std::vector<RetentionHold> holds;
    for (const Part& part : with_timestamps(point_.parts)) {
      if (options_.continuous_ms > 0 && has_old_versions(part)) {
        holds.push_back({part.keyspace.id, from});
      }
    }
    return holds.empty() ? base::Status() : source_.retain_for_next(holds);
  }

  void report_gaps(const Manifest& before) {
    for (const Part& part : with_timestamps(point_.parts)) {
      if (has_old_versions(part) && part.since > before.timestamp &&
          before.find(part.keyspace.id) != nullptr) {
        watcher_.report(fmt::format(
            "warning: {} cannot be restored to a time between {} and {}, because the cluster did "
            "not retain those versions",
            name_of(part.keyspace), format_timestamp(before.timestamp),
            format_timestamp(part.since)));
      }
    }
  }

  // After a migration or a replacement, only the former keyspace has the versions before the
  // cutover.
  base::Status add_former_keyspaces(codec::Timestamp from) {
    OSTRAKA_ASSIGN(auto keyspaces, source_.keyspaces(point_.timestamp));
    for (model::KeyspaceRecord& keyspace : keyspaces) {
      Part part{.keyspace = std::move(keyspace)};
      const codec::Timestamp closed_at = part.keyspace.succession.closed_at;
      if ((part.keyspace.phase != model::MigrationPhase::retired &&
           part.keyspace.phase != model::MigrationPhase::replaced) ||
          closed_at < from || !has_old_versions(part) || !is_selected(as_served(part.keyspace))) {
        continue;
      }
      const std::vector<RetentionHold> hold{{part.keyspace.id, from}};
      OSTRAKA_ASSIGN(const auto kept, source_.renew(point_.timestamp, hold));
      part.since = std::max(kept.front().since, from);
      if (part.since > closed_at) {
        source_.release_holds(point_.timestamp, hold);
        continue;
      }
      const auto place = std::ranges::find_if(point_.parts, [&part](const Part& other) {
        return is_leaderless(other.keyspace) || other.keyspace.id > part.keyspace.id;
      });
      point_.parts.insert(place, std::move(part));
    }
    return {};
  }

  [[nodiscard]] bool is_selected(const model::KeyspaceRecord& keyspace) const {
    return selected_.empty() || std::ranges::binary_search(selected_, keyspace.name);
  }

  base::Status begin() {
    point_ = empty_point();
    const Manifest* const before =
        folder_.points.empty() ? nullptr : &folder_.points.rbegin()->second;
    OSTRAKA_ASSIGN(const codec::Timestamp from,
                   before == nullptr ? kFullRetention : timelines_.window_start_after(*before));
    OSTRAKA_ASSIGN(const std::uint64_t history_ms,
                   selected_.empty() ? source_.meta_shard_history_ms() : 0);
    OSTRAKA_ASSIGN(const std::vector<Part> listed, parts_at(0, history_ms));
    std::vector<RetentionHold> holds;
    holds.reserve(listed.size());
    for (const Part& part : with_timestamps(listed)) {
      holds.push_back({part.keyspace.id, has_old_versions(part) ? from : 0});
    }
    OSTRAKA_ASSIGN(const auto fixed, source_.choose_timestamps(holds));
    point_.timestamp = fixed.front().timestamp;
    OSTRAKA_ASSIGN(point_.parts, parts_at(point_.timestamp, history_ms));
    if (!std::ranges::equal(point_.parts, listed, [](const Part& then, const Part& before) {
          return then.keyspace.id == before.keyspace.id;
        })) {
      return base::fail(base::ErrorCode::not_found,
                        "a keyspace was created or dropped while the backup was starting");
    }
    for (std::size_t i = 0; i < point_.parts.size(); ++i) {
      const bool has_history = i < holds.size() && holds[i].from != 0;
      point_.parts[i].since = has_history
                                  ? std::min(std::max(fixed[i].since, from), point_.timestamp)
                                  : point_.timestamp;
    }
    OSTRAKA_TRY(renew());
    OSTRAKA_TRY(add_former_keyspaces(from));
    if (options_.continuous_ms > 0 && before != nullptr) {
      report_gaps(*before);
    }
    // Already now, because renew() lets go of each finished part. It reaches back in case this
    // attempt fails, but only for one period, so that repeated failures cannot fill the disks.
    OSTRAKA_TRY(retain_for_next(
        std::max(from, point_.timestamp - (options_.continuous_ms * codec::kTimestampsPerMs))));
    OSTRAKA_TRY(files_.make_directory(point_path(point_.number)));
    OSTRAKA_TRY(files_.sync_directory("."));
    OSTRAKA_TRY(timelines_.record(point_));
    OSTRAKA_TRY(save());
    return fill();
  }

  base::Result<Settings> current_settings() {
    Settings settings;
    for (std::uint32_t database = 0; database < kMetaShardDatabases; ++database) {
      const auto answer =
          source_.changed_keys({.keyspace = model::KeyspaceId(kMetaShardPart.value() + database),
                                .timestamp = point_.timestamp,
                                .after = point_.timestamp});
      if (!answer.has_value() && answer.error().code == base::ErrorCode::unsupported) {
        break;
      }
      OSTRAKA_TRY(answer);
      const std::optional<codec::ChangedKeys> page = codec::read_changed_keys(*answer);
      if (!page.has_value()) {
        return base::fail(base::ErrorCode::malformed, "cannot decode a database's settings");
      }
      settings.changes_ms.at(database) = static_cast<std::uint64_t>(page->setting_ms);
    }
    return settings;
  }

  // Renews the retention lease of the parts that are not finished yet.
  base::Status renew() {
    const auto left = with_timestamps(std::span(point_.parts).subspan(point_.unfinished->part));
    renewed_ms_ = watcher_.now_ms();
    if (left.empty()) {
      return {};
    }
    OSTRAKA_ASSIGN(const auto kept, source_.renew(point_.timestamp, holds_of(left)));
    for (std::size_t i = 0; i < left.size(); ++i) {
      if (kept[i].since > left[i].since) {
        return base::fail(base::ErrorCode::past_is_gone,
                          fmt::format("the cluster no longer retains the versions at {}",
                                      format_timestamp(point_.timestamp)));
      }
    }
    return {};
  }

  base::Status keep_lease() {
    const std::int64_t passed_ms = watcher_.now_ms() - renewed_ms_;
    return passed_ms < 0 || passed_ms >= options_.lease_ms / kRenewalsInLease ? renew()
                                                                              : base::Status();
  }

  [[nodiscard]] std::set<std::uint32_t> listed_files() const {
    std::set<std::uint32_t> numbers;
    for (const Part& part : point_.parts) {
      for (const RowsFile& file : part.files) {
        numbers.insert(file.number);
      }
    }
    return numbers;
  }

  // The numbers of the point's row files that are stored, whether a checkpoint lists them or not.
  base::Result<std::set<std::uint32_t>> stored_files() {
    OSTRAKA_ASSIGN(const auto names, files_.list(point_path(point_.number)));
    std::set<std::uint32_t> numbers;
    for (const std::string& name : names) {
      std::uint32_t number = 0;
      static_cast<void>(std::from_chars(name.data(), name.data() + name.size(), number));
      if (point_path(point_.number) + "/" + name == rows_path(point_.number, number)) {
        numbers.insert(number);
      }
    }
    return numbers;
  }

  // Removes the files that an interrupted attempt wrote after its last checkpoint. The last
  // file stays until the point is finished, so that no later attempt reuses a name.
  base::Status remove_unlisted() {
    const std::set<std::uint32_t> listed = listed_files();
    OSTRAKA_ASSIGN(const auto stored, stored_files());
    for (const std::uint32_t number : stored) {
      if (!listed.contains(number) &&
          (!point_.unfinished.has_value() || number != *stored.rbegin())) {
        OSTRAKA_TRY(files_.remove(rows_path(point_.number, number)));
      }
    }
    return {};
  }

  base::Status fill() {
    Writing writing{.files = files_,
                    .point = point_,
                    .chain = chain_,
                    .file_bytes = options_.file_bytes,
                    .keep_lease = [this] { return keep_lease(); }};
    OSTRAKA_TRY(options_.defers_removal ? base::Status() : remove_unlisted());
    OSTRAKA_ASSIGN(const auto stored, stored_files());
    if (!std::ranges::includes(stored, listed_files())) {
      return base::fail(
          base::ErrorCode::past_is_gone,
          fmt::format("point {} has lost a file since its interruption", point_.number));
    }
    writing.last_file = stored.empty() ? 0 : *stored.rbegin();
    if (point_.unfinished->part == 0) {  // later, the meta shard's lease is not renewed
      OSTRAKA_ASSIGN(const Settings settings, selected_.empty() ? current_settings() : Settings());
      OSTRAKA_TRY(write_settings(files_, point_, settings));
    }
    for (Checkpoint& place = *point_.unfinished; place.part < point_.parts.size();) {
      const base::Status filled = fill_part(writing);
      OSTRAKA_TRY(filled.has_value() ? filled : omit_part(filled.error()));
      place = {.part = place.part + (filled.has_value() ? 1 : 0), .saved_ms = place.saved_ms};
    }
    OSTRAKA_TRY(timelines_.confirm(point_));
    point_.unfinished.reset();
    OSTRAKA_TRY(save());
    OSTRAKA_TRY(remove_unlisted());
    OSTRAKA_TRY(files_.remove(unfinished_path(point_.number)));
    return files_.sync_directory(point_path(point_.number));
  }

  // Removes the current part if only its shared storage has failed.
  base::Status omit_part(const base::Error& error) {
    const auto part = point_.parts.begin() + static_cast<std::ptrdiff_t>(point_.unfinished->part);
    if (!codec::is_store_error(error.code) || part->keyspace.store.empty()) {
      return std::unexpected(error);
    }
    const std::string problem = name_of(part->keyspace) + " could not be read: " + error.context;
    if (!options_.skips_unreadable) {
      return base::fail(error.code, problem);
    }
    point_.omitted.push_back({part->keyspace.id, problem});
    point_.parts.erase(part);
    return {};
  }

  // Also checkpoint by time, because a backup can resume only within a lease of its checkpoint.
  [[nodiscard]] bool is_checkpoint_due() const {
    return unsaved_bytes_ >= options_.file_bytes ||
           watcher_.now_ms() - point_.unfinished->saved_ms > options_.lease_ms / 2;
  }

  base::Status on_planning_page(std::size_t bytes) {
    watcher_.on_rows(point_, bytes);
    OSTRAKA_TRY(is_checkpoint_due() ? save() : base::Status());
    return keep_lease();
  }

  // A part is finished by the plan that it began with. Its cursor has passed the rows that this
  // plan skips, and another plan would take them for deleted.
  base::Result<ReadPlan> plan_part() {
    Checkpoint& place = *point_.unfinished;
    const Part& part = point_.parts[place.part];
    if (!selected_.empty() && part.keyspace.id == kMetaShardPart) {
      return plan_without_databases();
    }
    if (chain_.empty()) {
      return ReadPlan();
    }
    const bool has_begun = !place.cursor.empty();
    PlanRequest request{.source = source_,
                        .part = part,
                        .timestamp = point_.timestamp,
                        .chain = chain_,
                        .memory_bytes = options_.changes_memory_bytes,
                        .on_page = [this](std::size_t bytes) { return on_planning_page(bytes); }};
    if (options_.compares_all) {
      request.refusal = "--compare";
    } else if (has_begun && place.streamed == 0) {
      request.refusal = "as before the interruption";
    } else {
      OSTRAKA_ASSIGN(request.refusal, timelines_.refusal_of_base(chain_.front()));
    }
    OSTRAKA_ASSIGN(ReadPlan plan, plan_reads(request));
    if (has_begun && plan.streamed != place.streamed) {
      return base::fail(base::ErrorCode::past_is_gone,
                        fmt::format("{} cannot be read in the same way as before the interruption",
                                    name_of(part.keyspace)));
    }
    place.streamed = plan.streamed;
    if (plan.streamed != 0) {
      OSTRAKA_TRY(check_file_sizes(files_, chain_, part.keyspace.id));
    }
    for (const std::string& line : plan.methods) {
      watcher_.report_method(line);
    }
    return plan;
  }

  base::Status fill_part(Writing& writing) {
    Checkpoint& place = *point_.unfinished;
    OSTRAKA_ASSIGN(const ReadPlan plan, plan_part());
    std::deque<KindWriter> kinds;
    for (std::size_t number = 0; number < kRowKinds; ++number) {
      const auto kind = static_cast<codec::RowKind>(number);
      kinds.emplace_back(writing, kind, plan.ranges(kind));
    }
    do {
      if (is_checkpoint_due()) {
        for (KindWriter& kind : kinds) {
          OSTRAKA_TRY(kind.end_file());
        }
        OSTRAKA_TRY(save());
      }
      OSTRAKA_TRY(keep_lease());
      Part& part = point_.parts[place.part];
      const bool is_gathered = is_leaderless(part.keyspace);
      OSTRAKA_ASSIGN(const std::string answer, is_gathered
                                                   ? source_.gather(part, place)
                                                   : source_.rows(part, point_.timestamp, place,
                                                                  plan.selection_at(place.cursor)));
      OSTRAKA_TRY(
          store(is_gathered ? note_absent(answer, part) : codec::read_mvcc_rows(answer), kinds));
      unsaved_bytes_ += answer.size();
      watcher_.on_rows(point_, answer.size());
    } while (!place.cursor.empty());
    for (KindWriter& kind : kinds) {
      OSTRAKA_TRY(kind.finish());
    }
    return {};
  }

  // Records the absent members in `part` and returns the rows of the response.
  static std::optional<codec::MvccRows> note_absent(base::ByteView answer, Part& part) {
    const std::optional<codec::MergedKeyRows> gathered = codec::read_merged_key_rows(answer);
    if (!gathered.has_value()) {
      return std::nullopt;
    }
    for (const std::string& name : gathered->absent) {
      if (!std::ranges::binary_search(part.absent, name)) {
        part.absent.insert(std::ranges::lower_bound(part.absent, name), name);
      }
    }
    return gathered->rows;
  }

  base::Status store(const std::optional<codec::MvccRows>& rows, std::deque<KindWriter>& kinds) {
    base::Reader in(rows.has_value() ? rows->rows : base::ByteView());
    while (in.remaining() > 0) {
      const base::ByteView key = in.bytes();
      const base::ByteView value = in.bytes();
      if (in.ok()) {
        OSTRAKA_TRY(kinds[static_cast<std::size_t>(rows->kind)].add(key, value));
      }
    }
    if (!rows.has_value() || !in.ok()) {
      return base::fail(base::ErrorCode::malformed, "cannot decode the rows that the cluster sent");
    }
    point_.unfinished->position = rows->position;
    point_.unfinished->cursor = rows->cursor;
    return {};
  }

  // Syncs the directory first, so that a manifest never lists a file that is not durable.
  base::Status save() {
    unsaved_bytes_ = 0;
    OSTRAKA_TRY(files_.sync_directory(point_path(point_.number)));
    if (!point_.unfinished.has_value()) {
      return port::replace_file(files_, manifest_path(point_.number), encode(point_));
    }
    point_.unfinished->saved_ms = watcher_.now_ms();
    return port::replace_file(files_, unfinished_path(point_.number), encode(point_));
  }

  port::FileSystem& files_;
  Source& source_;
  ProgressListener& watcher_;
  const CreateOptions& options_;
  PointTimelines timelines_{files_, source_};
  std::vector<std::string> selected_;
  Folder folder_;
  std::string cluster_;
  std::vector<Manifest> chain_;  // the restore points that the new point builds on
  Manifest point_;
  std::int64_t renewed_ms_ = 0;
  std::uint64_t unsaved_bytes_ = 0;
};

}  // namespace

base::Result<Manifest> create(port::FileSystem& files, Source& source, ProgressListener& watcher,
                              const CreateOptions& options) {
  return BackupRun(files, source, watcher, options).run();
}

}  // namespace ostraka::backup
