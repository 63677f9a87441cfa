#include "platform/engine_rocksdb/internal/tables.h"

#include "platform/engine_rocksdb/integrity/checked_iterator.h"
#include "platform/engine_rocksdb/internal/iterator.h"
#include "platform/engine_rocksdb/internal/status.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>

namespace ostraka::engine_rocksdb {
namespace {

std::string absolute(const Database& database, const std::string& path) {
  return database.location().root + "/" + path;
}

// "a/b/c": creates a, a/b and a/b/c.
base::Status make_folders(const Database& database, const std::string& folder) {
  for (std::size_t at = 0; at != std::string::npos;) {
    at = folder.find('/', at + 1);
    OSTRAKA_TRY(to_status(
        database.location().env->CreateDirIfMissing(absolute(database, folder.substr(0, at)))));
  }
  return {};
}

// Writes the tables of one range, one after the other.
class RangeExport {
 public:
  RangeExport(Database& database, const ExportTarget& target, std::vector<port::TableFile>& tables)
      : database_(database), target_(target), tables_(tables) {}

  base::Status run(const port::FamilyRange& range, const rocksdb::Snapshot& snapshot) {
    const rocksdb::Slice lower = range.lower;
    const rocksdb::Slice upper = range.upper;
    rocksdb::ReadOptions options;
    options.snapshot = &snapshot;
    options.fill_cache = false;
    options.iterate_lower_bound = &lower;
    options.iterate_upper_bound = range.upper.empty() ? nullptr : &upper;
    const std::unique_ptr<rocksdb::Iterator> it =
        checked_iterator(database_, range.family, options);
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      if (database_.retired()) {
        return ended();  // closing waits for this
      }
      if (writer_ == nullptr) {
        OSTRAKA_TRY(begin(range.family));
      }
      OSTRAKA_TRY(to_status(writer_->Put(it->key(), it->value())));
      throttle(it->key().size() + it->value().size());
      if (writer_->FileSize() >= target_.table_bytes_max) {
        OSTRAKA_TRY(end());
      }
    }
    OSTRAKA_TRY(database_.noted(it->status()));
    return writer_ == nullptr ? base::Status() : end();
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Steps take a fraction of a millisecond, because a reactor that wakes on this CPU waits for one.
  void throttle(std::size_t bytes) {
    constexpr std::size_t kStepBytes = std::size_t{32} << 10;
    // Oversleeping is made up only to this extent, and hurry() takes effect within this time.
    constexpr std::chrono::milliseconds kSlack(10);
    unbooked_ += bytes;
    if (unbooked_ < kStepBytes || target_.pace.is_unlimited()) {
      return;
    }
    const base::Duration takes = target_.pace.reserve_time(std::exchange(unbooked_, 0));
    due_ = std::max(due_, Clock::now() - kSlack) + std::chrono::nanoseconds(takes.as_nanoseconds());
    while (Clock::now() < due_ && !target_.pace.is_unlimited() && !database_.retired()) {
      std::this_thread::sleep_until(std::min(due_, Clock::now() + kSlack));
    }
  }

  base::Status begin(port::Family family) {
    tables_.push_back({.family = family,
                       .path = target_.folder + "/" + std::to_string(tables_.size()) + ".sst",
                       .bytes = 0});
    rocksdb::EnvOptions writing;
    // Otherwise a whole table is written back at its end, ahead of the log's next write.
    writing.bytes_per_sync = database_.options().bytes_per_sync;
    writer_ = std::make_unique<rocksdb::SstFileWriter>(writing, database_.options(),
                                                       database_.handle(family));
    return to_status(writer_->Open(absolute(database_, tables_.back().path)));
  }
  base::Status end() {
    rocksdb::ExternalSstFileInfo info;
    OSTRAKA_TRY(to_status(writer_->Finish(&info)));
    tables_.back().bytes = info.file_size;
    writer_.reset();
    return {};
  }

  Database& database_;
  const ExportTarget& target_;
  std::vector<port::TableFile>& tables_;
  std::size_t unbooked_ = 0;
  Clock::time_point due_ = Clock::now();
  std::unique_ptr<rocksdb::SstFileWriter> writer_;
};

bool inside_one(const std::vector<port::FamilyRange>& ranges, port::Family family,
                const rocksdb::Slice& key) {
  return std::ranges::any_of(ranges, [&](const port::FamilyRange& range) {
    return range.family == family && view(key) >= range.lower &&
           (range.upper.empty() || view(key) < range.upper);
  });
}

// A table from another node must be intact, and hold only plain keys inside the ranges.
base::Status check_table(const Database& database, const std::vector<port::FamilyRange>& ranges,
                         const port::TableFile& table) {
  rocksdb::SstFileReader reader(database.options());
  OSTRAKA_TRY(to_status(reader.Open(absolute(database, table.path))));
  OSTRAKA_TRY(to_status(reader.VerifyChecksum()));
  const auto properties = reader.GetTableProperties();
  const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator(rocksdb::ReadOptions()));
  it->SeekToFirst();
  const bool first = it->Valid() && inside_one(ranges, table.family, it->key());
  it->SeekToLast();
  const bool last = it->Valid() && inside_one(ranges, table.family, it->key());
  if (!first || !last || properties->num_deletions != 0 || properties->num_range_deletions != 0) {
    return base::fail(base::ErrorCode::corruption, table.path + ": a key outside the ranges");
  }
  return {};
}

using Ranges = std::vector<std::pair<std::string, std::string>>;

// Collects the files of one ingest, and removes the files that it wrote if the ingest fails.
class Ingest {
 public:
  explicit Ingest(Database& database) : database_(database) {}
  ~Ingest() {
    for (const std::string& path : written_) {
      // Ingested files are already gone.
      std::ignore = database_.location().env->DeleteFile(path);
    }
  }
  Ingest(const Ingest&) = delete;
  Ingest& operator=(const Ingest&) = delete;

  void add(const port::TableFile& table) {
    of(table.family).push_back(absolute(database_, table.path));
  }

  // Adds a table of range tombstones and keys. The tombstones do not cover those keys, because all
  // entries of an ingested table have the same sequence number.
  base::Status add_layer(port::Family family, const Ranges& removed, const FamilyChange* change) {
    if (removed.empty() && (change == nullptr || change->keys.empty())) {
      return {};
    }
    const std::string path =
        database_.db().GetName() + "/ingest-" + std::to_string(written_.size()) + ".layer";
    rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), database_.options(),
                                  database_.handle(family));
    written_.push_back(path);
    OSTRAKA_TRY(to_status(writer.Open(path)));
    for (const auto& [lower, upper] : removed) {
      // From 9.8 on, RocksDB compacts an ingested table at once if its only entry is a range
      // tombstone. Each received replica would then rewrite level 0 and much of the next level.
      const std::string second = std::min(lower + '\0', upper);
      OSTRAKA_TRY(to_status(writer.DeleteRange(lower, second)));
      if (second < upper) {
        OSTRAKA_TRY(to_status(writer.DeleteRange(second, upper)));
      }
    }
    if (change != nullptr) {
      for (const auto& [key, value] : change->keys) {
        OSTRAKA_TRY(to_status(value.has_value() ? writer.Put(key, *value) : writer.Delete(key)));
      }
    }
    OSTRAKA_TRY(to_status(writer.Finish()));
    of(family).push_back(path);
    return {};
  }

  base::Status commit() {
    std::vector<rocksdb::IngestExternalFileArg> arguments;
    for (std::size_t family = 0; family < files_.size(); ++family) {
      if (files_[family].empty()) {
        continue;
      }
      rocksdb::IngestExternalFileArg argument;
      argument.column_family = database_.handle(static_cast<port::Family>(family));
      argument.external_files = files_[family];
      argument.options.move_files = true;
      argument.options.write_global_seqno = false;
      argument.options.verify_checksums_before_ingest = false;  // just written, or checked
      arguments.push_back(std::move(argument));
    }
    if (arguments.empty()) {
      return {};
    }
    return to_status(database_.db().IngestExternalFiles(arguments));
  }

 private:
  std::vector<std::string>& of(port::Family family) {
    return files_[static_cast<std::size_t>(family)];
  }

  Database& database_;
  std::array<std::vector<std::string>, port::kFamilyCount> files_;
  std::vector<std::string> written_;
};

// True if no family has an unflushed immutable memtable.
bool nothing_waits(Database& database) {
  return std::ranges::all_of(database.handles(), [&](rocksdb::ColumnFamilyHandle* handle) {
    std::uint64_t waiting = 1;
    return database.db().GetIntProperty(handle, rocksdb::DB::Properties::kNumImmutableMemTable,
                                        &waiting) &&
           waiting == 0;
  });
}

Ranges ranges_of(const std::vector<port::FamilyRange>& ranges, port::Family family) {
  Ranges found;
  for (const port::FamilyRange& range : ranges) {
    const std::string& upper = range.upper.empty() ? end_of_keys() : range.upper;
    if (range.family == family && range.lower < upper) {
      found.emplace_back(range.lower, upper);
    }
  }
  return found;
}

}  // namespace

base::Result<std::vector<port::TableFile>> export_tables(
    Database& database, const rocksdb::Snapshot& snapshot,
    const std::vector<port::FamilyRange>& ranges, const ExportTarget& target) {
  OSTRAKA_TRY(make_folders(database, target.folder));
  std::vector<port::TableFile> tables;
  for (const port::FamilyRange& range : ranges) {
    if (!range.upper.empty() && range.lower >= range.upper) {
      continue;
    }
    RangeExport one(database, target, tables);
    OSTRAKA_TRY(one.run(range, snapshot));
  }
  return tables;
}

base::Status ingest_tables(Database& database, const std::vector<port::FamilyRange>& ranges,
                           const std::vector<port::TableFile>& tables, Batch& extra) {
  OSTRAKA_ASSIGN(const Changes changes, net_changes(extra));
  for (const port::TableFile& table : tables) {
    OSTRAKA_TRY(check_table(database, ranges, table));
  }
  database.compaction().expect_ingest();
  // The ingest would flush overlapping memtables while it blocks all writers. Flushing first leaves
  // little for it to do.
  OSTRAKA_TRY(flush_all(database));
  Ingest ingest(database);
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    OSTRAKA_TRY(ingest.add_layer(static_cast<port::Family>(family),
                                 ranges_of(ranges, static_cast<port::Family>(family)), nullptr));
  }
  for (const port::TableFile& table : tables) {
    ingest.add(table);
  }
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    OSTRAKA_TRY(ingest.add_layer(static_cast<port::Family>(family), changes[family].removed_ranges,
                                 &changes[family]));
  }
  return ingest.commit();
}

base::Status flush_all(Database& database) {
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // this flush is what ends a stall
  // Do not wait for concurrent writes; under load there always are some.
  const rocksdb::SequenceNumber upto = database.db().GetLatestSequenceNumber();
  // Flush() in 7.8.3 can return OK before it is done (seen after Resume(), which this module
  // avoids), so the result is trusted only if the tables confirm it.
  constexpr int kAttempts = 200;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    OSTRAKA_TRY(to_status(database.db().Flush(options, database.handles())));
    if (nothing_waits(database) || database.listener().wait_for_flush(upto)) {
      return {};
    }
  }
  return base::fail(base::ErrorCode::io_error, "engine: a flush did not end");
}

}  // namespace ostraka::engine_rocksdb
