#include "cli/data/rdb_export.h"

#include "cli/backup/backup_client.h"
#include "cli/backup/point_rows.h"
#include "cli/backup/real_time_listener.h"
#include "cli/migrate/dump/dump_file.h"
#include "cli/migrate/load/value_assembler.h"
#include "cli/store/store_url.h"
#include "cli/terminal/printable.h"
#include "cli/terminal/progress.h"
#include "codec/cluster/position.h"
#include "codec/leaderless/backup_rows.h"
#include "codec/rdb/value.h"
#include "gateway/resp/script/stored_code.h"
#include "gateway/resp/server_info.h"
#include "storage/backup/create.h"
#include "storage/backup/part_engine.h"
#include "storage/backup/restore_plan.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <set>
#include <span>
#include <utility>

namespace ostraka::cli {
namespace {

// An RDB file has no place for an etcd keyspace, so only the user may leave it out.
base::Status check_redis_forms(std::span<const model::KeyspaceRecord> keyspaces) {
  std::set<std::uint32_t> others{0};
  const model::KeyspaceRecord* etcd = nullptr;
  for (const model::KeyspaceRecord& keyspace : keyspaces) {
    if (backup::is_serving_keys(keyspace) && keyspace.api == model::KeyspaceApi::etcd) {
      etcd = &keyspace;
    } else if (backup::is_serving_keys(keyspace)) {
      others.insert(keyspace.database);
    }
  }
  if (etcd == nullptr) {
    return {};
  }
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("the etcd keyspace '{}' has no Redis form: use 'ostraka backup', "
                                "or select the Redis databases, as in --db {}",
                                console::printable(etcd->name), fmt::join(others, ",")));
}

class RdbExport final : public RealTimeListener {
 public:
  RdbExport(const RdbExportRequest& request, std::string folder)
      : request_(request), folder_(std::move(folder)) {}

  base::Result<std::string> run() {
    OSTRAKA_ASSIGN(files_, open_location(folder_));
    OSTRAKA_ASSIGN(chain_.emplace_back(), take_snapshot());
    OSTRAKA_ASSIGN(const OpenPart meta_shard, open_part_at(*files_, chain_, {}, timestamp()));
    OSTRAKA_ASSIGN(const model::Directory directory, directory_in(*meta_shard.dump));
    OSTRAKA_ASSIGN(const auto plan, backup::plan_restore(chain_.front(), directory,
                                                         {.databases = request_.databases}));
    OSTRAKA_ASSIGN(file_, migrate::DumpFile::make(request_.path));
    OSTRAKA_ASSIGN(const auto libraries, gateway::resp::libraries_in(*meta_shard.dump));
    for (const std::string& code : libraries) {
      OSTRAKA_TRY(writer_.add_library(code));
    }
    std::string notes;
    for (const backup::RestoredDatabase& each : plan) {
      if (!each.keyspace.has_value()) {
        OSTRAKA_TRY(write_rows(*meta_shard.dump, gateway::resp::keyspace_of(each.database), each));
      } else if (backup::is_leaderless(*each.keyspace)) {
        OSTRAKA_TRY(write_gathered(*each.keyspace));
        notes += backup::name_of(*each.keyspace) + " is leaderless, and so has no snapshot\n";
      } else {
        OSTRAKA_TRY(check_redis_forms(std::span(&*each.keyspace, 1)));  // it may be new
        OSTRAKA_ASSIGN(const OpenPart part,
                       open_part_at(*files_, chain_, each.keyspace, timestamp()));
        OSTRAKA_TRY(write_rows(*part.dump, each.keyspace->id, each));
      }
    }
    OSTRAKA_TRY(writer_.finish());
    OSTRAKA_TRY(file_.keep());
    return fmt::format("{}: {} keys as of {}, function libraries: {}\n{}{}", request_.path, keys_,
                       backup::format_timestamp(timestamp()), libraries.size(), notes, demands());
  }

  void report(const std::string& /*line*/) override {}
  void report_method(const std::string& /*line*/) override {}
  void on_rows(const backup::Manifest& /*point*/, std::size_t bytes) override {
    bytes_read_ += bytes;
    if (progress_.is_due()) {
      progress_.show(fmt::format("{} MB read", bytes_read_ >> 20U));
    }
  }

 private:
  [[nodiscard]] codec::Timestamp timestamp() const { return chain_.front().timestamp; }

  base::Result<backup::Manifest> take_snapshot() {
    backup::CreateOptions options;
    BackupClient client(request_.server,
                        {.wait_timeout = request_.wait_timeout,
                         .lease_ms = options.lease_ms,
                         .waits_for_keyspaces = false,
                         .ignores_history = true,
                         .databases = request_.databases},
                        progress_);
    OSTRAKA_ASSIGN(const auto keyspaces, client.keyspaces(0));
    OSTRAKA_TRY(check_redis_forms(keyspaces));
    for (const model::KeyspaceRecord& keyspace : keyspaces) {
      if (backup::is_serving_keys(keyspace) && keyspace.database >= backup::kMetaShardDatabases) {
        options.keyspaces.push_back(keyspace.name);
      }
    }
    if (options.keyspaces.size() != request_.databases.size()) {
      options.keyspaces.clear();  // databases 0 to 15 are needed too
    }
    return backup::create(*files_, client, *this, options);
  }

  base::Status write_rows(kv::Dump& dump, model::KeyspaceId keyspace,
                          const backup::RestoredDatabase& of) {
    migrate::ValueAssembler whole(folder_, [this](const rdb::FileItem& key) { return add(key); });
    for (bool has_more = true; has_more;) {
      OSTRAKA_ASSIGN(has_more, dump.write_more(keyspace, of.database, whole));
    }
    return whole.end_key();
  }

  base::Status write_gathered(const model::KeyspaceRecord& keyspace) {
    const auto engine = backup::open_part(*files_, chain_, keyspace.id);
    const auto rows = engine->iterate({.family = port::Family::data, .lower = {}, .upper = {}});
    for (rows->seek_first(); rows->valid(); rows->next()) {
      const std::optional<codec::MergedKey> found = codec::decode_merged_key(rows->value());
      if (!found.has_value() || rows->key().size() < codec::kRingHashBytes) {
        return base::fail(base::ErrorCode::format_unknown,
                          backup::name_of(keyspace) + " requires a newer release");
      }
      const std::string key(codec::key_at(model::Partition::ring, rows->key()));
      if (found->values.size() > 1) {
        return base::fail(base::ErrorCode::invalid_argument,
                          fmt::format("the key '{}' of {} has siblings, which have no Redis form: "
                                      "resolve them, or select other databases with --db",
                                      console::printable(key), backup::name_of(keyspace)));
      }
      const std::string value = rdb::write_value(codec::DataType::string, {found->values.back()});
      OSTRAKA_TRY(
          add({.database = keyspace.database,
               .key = key,
               .expires_ms = found->expiry_ms == 0 ? std::nullopt : std::optional(found->expiry_ms),
               .form = static_cast<std::uint8_t>(value.front()),
               .value = base::ByteView(value).substr(1)}));
    }
    return rows->status();
  }

  base::Status add(rdb::FileItem key) {
    if (key.expires_ms.has_value() && *key.expires_ms < timestamp() / codec::kTimestampsPerMs) {
      return {};
    }
    std::optional<std::string> recoded;
    if (rdb::type_of(key.form) == codec::DataType::stream) {
      recoded =
          rdb::recode_stream(key.value, request_.back_length.value_or(rdb::BackLength::padded));
    }
    if (recoded.has_value() && !request_.back_length.has_value()) {
      return base::fail(
          base::ErrorCode::invalid_argument,
          fmt::format(
              "the stream '{}' has a field of a length that Redis 8.8 and Valkey 9.1 encode "
              "differently from older servers, and each aborts on the other encoding: "
              "choose the reader with --target old or --target new",
              console::printable(key.key)));
    }
    key.value = recoded.has_value() ? base::ByteView(*recoded) : key.value;
    ++keys_;
    timed_hashes_ += rdb::has_expiries(key.form) ? 1 : 0;
    highest_database_ = std::max(highest_database_, key.database);
    if (progress_.is_due()) {
      progress_.show(fmt::format("{} keys written", keys_));
    }
    return writer_.add_key(key);
  }

  // What the file needs from the Redis server that loads it.
  [[nodiscard]] std::string demands() const {
    std::string lines;
    if (timed_hashes_ != 0) {
      lines += fmt::format("hashes with field TTLs: {}; this file requires Redis 7.4 or later\n",
                           timed_hashes_);
    }
    if (highest_database_ >= backup::kMetaShardDatabases) {
      lines += fmt::format("this file requires Redis with 'databases {}' or more\n",
                           highest_database_ + 1);
    }
    return lines;
  }

  const RdbExportRequest& request_;
  const std::string folder_;
  console::Progress progress_;
  std::unique_ptr<port::FileSystem> files_;
  std::vector<backup::Manifest> chain_;
  migrate::DumpFile file_;
  rdb::FileWriter writer_{[this](base::ByteView bytes) { return file_.write(bytes); }};
  std::uint64_t bytes_read_ = 0;
  std::uint64_t keys_ = 0;
  std::uint64_t timed_hashes_ = 0;
  std::uint64_t highest_database_ = 0;
};

}  // namespace

base::Result<std::string> export_rdb(const RdbExportRequest& request) {
  std::error_code unused;
  std::string folder =
      std::filesystem::absolute(request.path, unused).string() + ".unfinished-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) {
    return base::fail(base::ErrorCode::io_error,
                      fmt::format("{}: cannot create a directory beside it: {}", request.path,
                                  std::strerror(errno)));
  }
  base::Result<std::string> summary = RdbExport(request, folder).run();
  std::filesystem::remove_all(folder, unused);
  return summary;
}

}  // namespace ostraka::cli
