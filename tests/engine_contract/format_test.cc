// Every supported RocksDB version reads the data directories and snapshots of the others, because
// Debian 12 and 13 can share a cluster and a node can move between them.
//
// testdata/VERSION is the output of make() with that version. OSTRAKA_GOLDEN=update regenerates it
// for the linked version.
#include "background_work.h"
#include "engine_rig.h"
#include "platform/engine_rocksdb/internal/engine.h"
#include "platform/engine_rocksdb/internal/environment.h"
#include "shards.h"
#include "step_executor.h"

#include <gtest/gtest.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace ostraka::engine_test {
namespace {

namespace fs = std::filesystem;
using port::Family;

constexpr int kRounds = 4;
constexpr std::size_t kLargeValue = 70'000;       // stored in a blob file
constexpr std::ptrdiff_t kTablesOfTwoRounds = 6;  // one per family and round, until compaction

// What make() writes in a round, and what is there after all of them.
void write_round(port::WriteBatch& batch, int round) {
  for (const std::string shard : {"a", "b"}) {
    for (int i = round; i < 40; i += 2) {
      batch.put(Family::data, shard + std::to_string(i), std::to_string(round));
    }
    batch.remove(Family::data, shard + std::to_string(round));
    batch.remove_range(Family::data, shard + "2", shard + "22");
    batch.put(Family::meta, "meta/" + shard, std::to_string(round));
  }
  batch.put(Family::data, "a-large", std::string(kLargeValue, static_cast<char>('0' + round)));
  batch.put(Family::expiry, "a-late", "");
}

class Folder {
 public:
  Folder() {
    std::string path = testing::TempDir() + "ostraka_format_XXXXXX";
    EXPECT_NE(::mkdtemp(path.data()), nullptr);
    path_ = path;
  }
  ~Folder() {
    std::error_code ignored;
    fs::remove_all(path_, ignored);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  std::unique_ptr<port::Engine> open(StepExecutor& executor, bool merges) const {
    auto opened = engine_rocksdb::open_at({.env = &engine_rocksdb::environment(),
                                           .root = path_.string(),
                                           .compactions = merges,
                                           .info_log = nullptr},
                                          executor, {});
    EXPECT_TRUE(opened.has_value()) << opened.error().to_string();
    return opened.has_value() ? *std::move(opened) : nullptr;
  }
  [[nodiscard]] const fs::path& path() const { return path_; }

 private:
  fs::path path_;
};

void flush(port::Engine& engine, StepExecutor& executor) {
  base::Status flushed = base::fail(base::ErrorCode::io_error, "no answer");
  engine.flush([&](const base::Status& status) { flushed = status; });
  executor.run();
  ASSERT_TRUE(flushed.has_value()) << flushed.error().to_string();
}

std::ptrdiff_t tables(const Folder& folder) {
  const fs::directory_iterator files(folder.path() / "engine");
  return std::count_if(begin(files), end(files), [](const fs::directory_entry& file) {
    return file.path().extension() == ".sst";
  });
}

// Creates tables at several levels, tombstones, a blob file and an exported snapshot.
void make(const Folder& folder) {
  StepExecutor executor;
  const auto engine = folder.open(executor, true);
  const auto batch = engine->new_batch();
  for (int round = 0; round < kRounds; ++round) {
    batch->clear();
    write_round(*batch, round);
    ASSERT_TRUE(engine->write(*batch).has_value());
    flush(*engine, executor);
    if (round == 1) {
      // An idle engine compacts. RocksDB may lose that setting during a flush, and the engine
      // restores it after the next write.
      batch->clear();
      batch->put(Family::meta, "meta/a", "1");
      ASSERT_TRUE(await_background_work([&] {
        EXPECT_TRUE(engine->write(*batch).has_value());
        executor.advance(base::Duration::seconds(2));
        return tables(folder) < kTablesOfTwoRounds;
      }));
    }
  }
  const auto tables = engine->export_ranges(*engine->snapshot(), ranges_of("a"), "snapshot");
  ASSERT_TRUE(tables.has_value());
}

Model contents(port::Engine& engine) {
  Model model;
  for (const Family family : kFamilies) {
    const auto it = engine.iterate({.family = family, .lower = {}, .upper = {}});
    for (it->seek_first(); it->valid(); it->next()) {
      model[static_cast<std::size_t>(family)].emplace(it->key(), it->value());
    }
    EXPECT_TRUE(it->status().has_value()) << it->status().error().to_string();
  }
  return model;
}

std::vector<port::TableFile> exported(const fs::path& folder) {
  std::vector<port::TableFile> tables;
  constexpr std::array kInOrder = {Family::data, Family::expiry, Family::meta};
  for (std::size_t i = 0; i < kInOrder.size(); ++i) {
    const std::string name = "snapshot/" + std::to_string(i) + ".sst";
    tables.push_back({.family = kInOrder[i], .path = name, .bytes = fs::file_size(folder / name)});
  }
  return tables;
}

void keep(const Folder& folder, const fs::path& as) {
  fs::remove_all(as);
  fs::create_directories(as.parent_path());
  fs::copy(folder.path(), as, fs::copy_options::recursive);
  for (const fs::directory_entry& file : fs::directory_iterator(as / "engine")) {
    const std::string name = file.path().filename();
    if (name.starts_with("LOG") || name.starts_with("OPTIONS") || name == "LOCK" ||
        name.ends_with(".log") || name.ends_with(".trash")) {
      fs::remove(file.path());  // not needed, and they contain the host name
    }
  }
}

class FormatTest : public testing::TestWithParam<std::string> {};

TEST_P(FormatTest, IsReadAndWrittenOn) {
  const fs::path kept = fs::path("testdata") / GetParam();
  const char* const golden = std::getenv("OSTRAKA_GOLDEN");
  Folder made;
  make(made);
  if (golden != nullptr && std::string(golden) == "update" &&
      GetParam() == "rocksdb-" + rocksdb::GetRocksVersionAsString()) {
    keep(made, kept);
  }
  StepExecutor executor;
  const Model expected = contents(*made.open(executor, false));
  ASSERT_EQ(expected[0].at("a-large").size(), kLargeValue);

  Folder folder;
  fs::copy(kept, folder.path(), fs::copy_options::recursive);
  auto engine = folder.open(executor, true);
  ASSERT_NE(engine, nullptr);
  EXPECT_EQ(contents(*engine), expected);
  // Ingests the other version's snapshot, and adds a checkpoint on top of that version's files.
  const auto extra = engine->new_batch();
  extra->put(Family::meta, "meta/a", "3");
  const base::Status ingested =
      engine->ingest_replacing(ranges_of("a"), exported(folder.path()), *extra);
  ASSERT_TRUE(ingested.has_value()) << ingested.error().to_string();
  EXPECT_EQ(contents(*engine), expected);
  flush(*engine, executor);
  engine.reset();
  EXPECT_EQ(contents(*folder.open(executor, true)), expected);
}

INSTANTIATE_TEST_SUITE_P(Versions, FormatTest, testing::Values("rocksdb-7.8.3", "rocksdb-9.10.0"),
                         [](const auto& tested) {
                           return tested.param.ends_with("7.8.3") ? "Debian12" : "Debian13";
                         });

}  // namespace
}  // namespace ostraka::engine_test
