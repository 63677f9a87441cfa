#include "platform/engine_memory/engine_memory.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "platform/engine_memory/internal/engine.h"
#include "platform/engine_memory/internal/table.h"
#include "platform/engine_write/deferred_write.h"

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::engine_memory {
namespace {

base::Status check(const Batch& batch) {
  if (batch.refused()) {
    return base::fail(base::ErrorCode::invalid_argument, "a key that cannot be stored");
  }
  return {};
}

bool is_closed(State& state) {
  const std::scoped_lock lock(state.mutex);
  return state.closed;
}

bool inside(const port::FamilyRange& range, port::Family family, base::ByteView key) {
  return range.family == family && key >= range.lower && (range.upper.empty() || key < range.upper);
}

bool inside_any(const std::vector<port::FamilyRange>& ranges, port::Family family,
                base::ByteView key) {
  return std::ranges::any_of(ranges, [&](const auto& range) { return inside(range, family, key); });
}

// Requires the mutex.
void add_range(const State& state, const port::FamilyRange& range, Sequence at,
               TableBuilder& table) {
  const auto& map = state.map.map(range.family);
  for (auto it = map.lower_bound(range.lower);
       it != map.end() && (range.upper.empty() || it->first < range.upper); ++it) {
    if (const ValuePtr* value = VersionedMap::visible(it->second, at); value != nullptr) {
      table.add(range.family, it->first, **value);
    }
  }
}

std::vector<port::FamilyRange> all_families() {
  std::vector<port::FamilyRange> ranges;
  ranges.reserve(port::kFamilyCount);
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    ranges.push_back({.family = static_cast<port::Family>(family), .lower = {}, .upper = {}});
  }
  return ranges;
}

void add_everything(const State& state, TableBuilder& table) {
  for (const port::FamilyRange& range : all_families()) {
    add_range(state, range, state.map.sequence(), table);
  }
}

// Requires image_mutex. The image covers `bytes` of the unflushed bytes.
base::Status write_image(State& state, TableBuilder& image, Sequence sequence,
                         std::uint64_t bytes) {
  OSTRAKA_ASSIGN(const std::uint64_t size,
                 image.write(state.files, state.options.folder, kImageName,
                             !planted(base::PlantedBug::engine_rename_before_sync)));
  OSTRAKA_ASSIGN(auto file, state.files.open(image_path(state), port::OpenMode::read_only));
  const std::scoped_lock lock(state.mutex);
  state.image = std::move(file);
  state.durable = sequence;
  state.image_bytes = size;
  state.unflushed_bytes -= bytes;
  return {};
}

// The flush captures the state when the job runs, not when it was requested. An older image would
// undo an ingest that finished in between.
base::Status flush_now(State& state, std::uint64_t epoch) {
  const std::scoped_lock image_lock(state.image_mutex);
  TableBuilder image(FileKind::image);
  Sequence sequence = 0;
  std::uint64_t bytes = 0;
  {
    const std::scoped_lock lock(state.mutex);
    OSTRAKA_TRY(state.check_write(epoch));
    sequence = state.map.sequence();
    if (sequence == state.durable) {
      return {};
    }
    bytes = state.unflushed_bytes;
    state.map.prune();
    image.reserve(state.image_bytes + bytes);
    add_everything(state, image);
  }
  return write_image(state, image, sequence, bytes);
}

base::Status write_now(State& state, const Batch& batch) {
  OSTRAKA_TRY(check(batch));
  const std::scoped_lock lock(state.mutex);
  OSTRAKA_TRY(state.check_write(batch.epoch()));
  state.map.apply(batch);
  state.unflushed_bytes += batch.bytes();
  return {};
}

// Appends the entries of a table. Errors: corruption for keys outside the ranges.
base::Status read_table(State& state, const std::vector<port::FamilyRange>& ranges,
                        const port::TableFile& table, Batch& batch) {
  OSTRAKA_ASSIGN(auto reader, TableReader::open(state.files, table.path, FileKind::table));
  while (true) {
    port::Family family{};
    base::ByteView key;
    base::ByteView value;
    OSTRAKA_ASSIGN(const bool more, reader.next(family, key, value));
    if (!more) {
      return {};
    }
    if (family != table.family || !inside_any(ranges, family, key)) {
      return base::fail(base::ErrorCode::corruption, table.path + ": a key outside the ranges");
    }
    batch.put(family, key, value);
  }
}

void append(Batch& to, const Batch& from) {
  for (std::size_t i = 0; i < from.count(); ++i) {
    const Batch::Operation operation = from.operation(i);
    switch (operation.kind) {
      case OperationKind::put:
        to.put(operation.family, operation.first, operation.second);
        break;
      case OperationKind::remove:
        to.remove(operation.family, operation.first);
        break;
      case OperationKind::remove_range:
        to.remove_range(operation.family, operation.first, operation.second);
        break;
    }
  }
}

// Builds the image of the state with `change` applied, without making the change visible yet.
void build_changed_image(const State& state, const Batch& change, TableBuilder& image) {
  VersionedMap changed;
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    for (const auto& [key, cells] : state.map.map(static_cast<port::Family>(family))) {
      if (const ValuePtr* value = VersionedMap::visible(cells, state.map.sequence());
          value != nullptr) {
        changed.load(static_cast<port::Family>(family), key, **value);
      }
    }
  }
  changed.apply(change);
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    for (const auto& [key, cells] : changed.map(static_cast<port::Family>(family))) {
      image.add(static_cast<port::Family>(family), key, *cells.back().value);
    }
  }
}

// The ranges are emptied and then filled from the tables, which lie inside `bounds`.
base::Status read_change(State& state, const std::vector<port::FamilyRange>& emptied,
                         const std::vector<port::FamilyRange>& bounds,
                         const std::vector<port::TableFile>& tables, Batch& change) {
  for (const port::FamilyRange& range : emptied) {
    change.remove_range(range.family, range.lower, range.upper);
  }
  for (const port::TableFile& table : tables) {
    OSTRAKA_TRY(read_table(state, bounds, table, change));
  }
  return {};
}

enum class Scope : std::uint8_t { ranges, everything };

// Makes the change durable and visible, then removes the tables that it was read from.
base::Status commit_change(State& state, Scope scope, const Batch& change,
                           const std::vector<port::TableFile>& tables) {
  const std::scoped_lock image_lock(state.image_mutex);
  TableBuilder image(FileKind::image);
  std::uint64_t bytes = 0;
  {
    const std::scoped_lock lock(state.mutex);
    if (scope == Scope::ranges) {
      OSTRAKA_TRY(state.check_write(change.epoch()));
    }
    bytes = state.unflushed_bytes;
    build_changed_image(state, change, image);
  }
  // Durable first, then visible. The reactor's writes in between are newer than the image and wait
  // for the next flush, so no sequence number corresponds to the image.
  OSTRAKA_TRY(write_image(state, image, 0, bytes));
  {
    const std::scoped_lock lock(state.mutex);
    state.map.apply(change);
    // Raise the epoch atomically: a batch built for the old contents would leave an incomplete
    // state.
    if (scope == Scope::everything) {
      ++state.epoch;
      state.health = state.health == Health::failing ? Health::good : state.health;
    }
  }
  for (const port::TableFile& table : tables) {
    // The ingest is done; a leftover file is removed with its folder.
    std::ignore = state.files.remove(table.path);
  }
  return {};
}

base::Status replace_everything(State& state, const std::vector<port::FamilyRange>& ranges,
                                const std::vector<port::TableFile>& tables) {
  Batch change;
  OSTRAKA_TRY(read_change(state, all_families(), ranges, tables, change));
  return commit_change(state, Scope::everything, change, tables);
}

}  // namespace

MemoryEngine::MemoryEngine(std::shared_ptr<State> state, port::Executor& executor)
    : state_(std::move(state)), executor_(executor), recovery_(state_, executor) {
  if (state_->options.cache.keys_max > 0) {
    cache_ = std::make_unique<Cache>(state_, executor);
    state_->cache = cache_.get();
  }
}

MemoryEngine::~MemoryEngine() {
  const std::scoped_lock lock(state_->mutex);
  state_->closed = true;
  state_->cache = nullptr;
}

std::unique_ptr<port::WriteBatch> MemoryEngine::new_batch() {
  return std::make_unique<Batch>(epoch());
}

base::Status MemoryEngine::write(port::WriteBatch& batch) {
  return write_now(*state_, static_cast<const Batch&>(batch));
}

std::unique_ptr<port::EngineWrite> MemoryEngine::begin_write(port::WriteBatch& batch) {
  port::ReactorGroup* const reactors = state_->options.reactors;
  return std::make_unique<engine_write::DeferredWrite>(
      reactors == nullptr ? executor_ : reactors->current_executor(), state_->options.write_lane,
      [state = state_, &from = static_cast<const Batch&>(batch)] {
        return write_now(*state, from);
      });
}

base::Result<bool> MemoryEngine::get(port::Family family, base::ByteView key, std::string& value,
                                     const port::EngineSnapshot* snapshot) {
  const std::scoped_lock lock(state_->mutex);
  const auto* view = static_cast<const Snapshot*>(snapshot);
  OSTRAKA_TRY(state_->check_read(view == nullptr ? state_->readable_epoch() : view->epoch()));
  if (cache_ != nullptr) {
    if (planted(base::PlantedBug::engine_miss_is_absent) && Cache::is_memory_only() &&
        !cache_->holds(family, key)) {
      return false;
    }
    OSTRAKA_TRY(cache_->read(key, {.family = family, .lower = std::string(key)}));
  }
  const Sequence at = view == nullptr ? state_->map.sequence() : view->sequence();
  const ValuePtr found = state_->map.find(family, key, at);
  if (found == nullptr) {
    return false;
  }
  value.assign(*found);
  return true;
}

std::unique_ptr<port::EngineIterator> MemoryEngine::iterate(const port::FamilyRange& range,
                                                            const port::EngineSnapshot* snapshot) {
  return std::make_unique<Iterator>(state_, range, snapshot);
}

std::unique_ptr<port::EngineSnapshot> MemoryEngine::snapshot() {
  return std::make_unique<Snapshot>(state_);
}

void MemoryEngine::flush(OnFlushed on_flushed) {
  std::uint64_t began = kNoEpoch;
  {
    const std::scoped_lock lock(state_->mutex);
    began = state_->readable_epoch();
  }
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      state_->options.lane,
      [state = state_, outcome, began] { *outcome = flush_now(*state, began); },
      [this, state = state_, outcome, began, done = std::move(on_flushed)]() mutable {
        if (is_closed(*state)) {
          return;
        }
        if (!outcome->has_value() && began == epoch()) {
          recovery_.begin(outcome->error());
        }
        done(std::move(*outcome));
      });
}

base::Result<std::vector<port::TableFile>> MemoryEngine::export_ranges(
    const port::EngineSnapshot& snapshot, const std::vector<port::FamilyRange>& ranges,
    const std::string& folder) {
  const auto& view = static_cast<const Snapshot&>(snapshot);
  if (view.epoch() != epoch()) {
    return ended();
  }
  OSTRAKA_TRY(state_->files.make_directory(folder));
  std::vector<port::TableFile> tables;
  for (const port::FamilyRange& range : ranges) {
    TableBuilder table(FileKind::table);
    {
      const std::scoped_lock lock(state_->mutex);
      OSTRAKA_TRY(state_->check_read(view.epoch()));
      add_range(*state_, range, view.sequence(), table);
    }
    if (table.count() == 0) {
      continue;
    }
    const std::string name = std::to_string(tables.size()) + ".table";
    OSTRAKA_ASSIGN(const std::uint64_t size, table.write(state_->files, folder, name));
    tables.push_back({.family = range.family, .path = folder + "/" + name, .bytes = size});
  }
  return tables;
}

base::Status MemoryEngine::ingest_replacing(const std::vector<port::FamilyRange>& ranges,
                                            const std::vector<port::TableFile>& tables,
                                            port::WriteBatch& extra) {
  const auto& batch = static_cast<const Batch&>(extra);
  OSTRAKA_TRY(check(batch));
  Batch change(batch.epoch());
  OSTRAKA_TRY(read_change(*state_, ranges, ranges, tables, change));
  append(change, batch);
  const base::Status status = commit_change(*state_, Scope::ranges, change, tables);
  // RocksDB flushes before an ingest. With nothing to flush, a full disk fails only the ingest.
  if (!status.has_value() && batch.epoch() == epoch() &&
      (status.error().code != base::ErrorCode::disk_full || stats().memory_bytes > 0)) {
    recovery_.begin(status.error());
  }
  return status;
}

void MemoryEngine::replace_all(std::vector<port::FamilyRange> ranges,
                               std::vector<port::TableFile> tables, OnFlushed on_done) {
  auto outcome = std::make_shared<base::Status>();
  executor_.run_blocking(
      state_->options.lane,
      [state = state_, ranges = std::move(ranges), tables = std::move(tables), outcome] {
        *outcome = replace_everything(*state, ranges, tables);
      },
      [state = state_, outcome, done = std::move(on_done)]() mutable {
        if (!is_closed(*state)) {
          done(std::move(*outcome));
        }
      });
}

// The data in memory was verified when it was loaded.
base::Result<port::VerifyProgress> MemoryEngine::verify(const port::EnginePosition& /*from*/,
                                                        std::uint64_t /*bytes_max*/) {
  return port::VerifyProgress{};
}

std::uint64_t MemoryEngine::epoch() const { return state_->epoch; }

std::uint64_t MemoryEngine::approximate_bytes(const port::FamilyRange& range) {
  std::uint64_t bytes = 0;
  const std::scoped_lock lock(state_->mutex);
  if (!state_->check_read(state_->readable_epoch()).has_value()) {
    return 0;
  }
  const auto& map = state_->map.map(range.family);
  for (auto it = map.lower_bound(range.lower);
       it != map.end() && (range.upper.empty() || it->first < range.upper); ++it) {
    const ValuePtr* value = VersionedMap::visible(it->second, state_->map.sequence());
    bytes += value == nullptr ? 0 : it->first.size() + (*value)->size();
  }
  return bytes;
}

port::EngineStats MemoryEngine::stats() {
  const std::scoped_lock lock(state_->mutex);
  return {.memory_bytes = state_->unflushed_bytes,
          .disk_bytes = state_->image_bytes,
          .estimated_keys = state_->map.keys(),
          .cache = cache_ == nullptr ? port::EngineCacheCounters() : cache_->counters(),
          .write_stalled = state_->health != Health::good ||
                           state_->unflushed_bytes >= state_->options.stall_bytes,
          .epoch = state_->epoch};
}

base::Result<std::unique_ptr<port::Engine>> open(port::FileSystem& files, port::Executor& executor,
                                                 const Options& options) {
  auto state = std::make_shared<State>(files, options);
  OSTRAKA_TRY(files.make_directory(options.folder));
  OSTRAKA_TRY(load_image(*state));
  return std::make_unique<MemoryEngine>(std::move(state), executor);
}

}  // namespace ostraka::engine_memory
