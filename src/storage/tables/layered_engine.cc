#include "storage/tables/layered_engine.h"

#include "base/assert.h"
#include "base/wire.h"
#include "storage/tables/local_row.h"
#include "storage/tables/read/layered_iterator.h"
#include "storage/tables/read/run_cursor.h"

#include <algorithm>

namespace ostraka::tables {
namespace {

constexpr std::uint8_t kManifestRecordFormat = 1;

[[noreturn]] void use_local_engine() { OSTRAKA_UNREACHABLE("only the node's engine can do this"); }

std::unexpected<base::Error> no_table_access() {
  return base::fail(base::ErrorCode::store_unavailable, "this program does not read tables");
}

class FailedIterator final : public port::EngineIterator {
 public:
  void seek(base::ByteView /*key*/) override {}
  void seek_first() override {}
  void seek_last() override {}
  void next() override {}
  void prev() override {}
  [[nodiscard]] bool valid() const override { return false; }
  [[nodiscard]] base::ByteView key() const override { return {}; }
  [[nodiscard]] base::ByteView value() const override { return {}; }
  [[nodiscard]] base::Status status() const override { return no_table_access(); }
};

void note_deleted(ManifestRecord& record, const KeyRange& range) {
  remove_range(record.manifest, range);
  if (record.is_job_open) {
    std::erase_if(record.deleted, [&range](const KeyRange& other) { return range.covers(other); });
    record.deleted.push_back(range);
  }
}

void manifest_record_layout(wire::Io& io, ManifestRecord& m) {
  io.format(kManifestRecordFormat);
  manifest_layout(io, m.manifest);
  io.u8(m.is_job_open);
  io.rest(m.deleted, key_range_layout);
}

}  // namespace

std::string encode(const ManifestRecord& record) {
  return wire::encode(record, manifest_record_layout);
}

base::Result<ManifestRecord> decode_manifest_record(base::ByteView encoded) {
  base::Result<ManifestRecord> record =
      wire::decode(encoded, manifest_record_layout, "manifest record");
  if (!record.has_value() && record.error().code == base::ErrorCode::malformed) {
    record.error().code = base::ErrorCode::corruption;
  }
  return record;
}

base::Result<ManifestRecord> load_manifest_record(port::Engine& engine, base::ByteView meta_key) {
  std::string encoded;
  OSTRAKA_ASSIGN(const bool is_present, engine.get(port::Family::meta, meta_key, encoded));
  return is_present ? decode_manifest_record(encoded) : ManifestRecord();
}

class LayeredEngine::Batch final : public port::WriteBatch {
 public:
  explicit Batch(LayeredEngine& engine) : local(engine.local_.new_batch()), engine_(engine) {}

  void put(port::Family family, base::ByteView key, base::ByteView value) override {
    is_in_tables(family) ? put_row(family, key, {.value = value}) : local->put(family, key, value);
  }

  void remove(port::Family family, base::ByteView key) override {
    is_in_tables(family) ? put_row(family, key, {.is_tombstone = true})
                         : local->remove(family, key);
  }

  void remove_range(port::Family family, base::ByteView lower, base::ByteView upper) override {
    local->remove_range(family, lower, upper);
    if (is_in_tables(family)) {
      deleted.push_back(key_range_of(
          {.family = family, .lower = std::string(lower), .upper = std::string(upper)}));
      row_bytes += lower.size() + upper.size();
    } else if (family == port::Family::meta && lower <= engine_.record_key_ &&
               (upper.empty() || engine_.record_key_ < upper)) {
      erases_shard = true;
    }
  }

  void clear() override {
    local->clear();
    deleted.clear();
    row_bytes = 0;
    has_record = false;
    erases_shard = false;
  }

  [[nodiscard]] std::size_t bytes() const override { return local->bytes(); }
  [[nodiscard]] bool empty() const override { return local->empty(); }

  const std::unique_ptr<port::WriteBatch> local;
  std::vector<KeyRange> deleted;
  std::uint64_t row_bytes = 0;
  bool has_record = false;
  bool erases_shard = false;  // the record must not be written again

 private:
  void put_row(port::Family family, base::ByteView key, LocalRow row) {
    row.version = engine_.next_version_();
    encode_local_row(row, stored_);
    local->put(family, key, stored_);
    row_bytes += key.size() + stored_.size();
  }

  LayeredEngine& engine_;
  std::string stored_;
};

class LayeredEngine::Write final : public port::EngineWrite {
 public:
  Write(LayeredEngine& engine, port::WriteBatch& batch, bool is_deferred)
      : engine_(engine),
        batch_(static_cast<Batch&>(batch)),
        // Its range deletions would store the new manifest without the log position that it belongs
        // to.
        is_refused_(engine.has_unwritten_record_ && !batch_.has_record) {
    if (is_refused_) {
      return;
    }
    if (!batch_.deleted.empty() && !batch_.erases_shard) {
      changed_ = engine.record();
      for (const KeyRange& range : batch_.deleted) {
        note_deleted(*changed_, range);
      }
      batch_.local->put(port::Family::meta, engine.record_key_, encode(*changed_));
    }
    deferred_ = is_deferred ? engine.local_.begin_write(*batch_.local) : nullptr;
  }

  [[nodiscard]] bool done() const override { return deferred_ == nullptr || deferred_->done(); }

  base::Status finish() override {
    if (is_refused_) {
      return base::fail(base::ErrorCode::busy, "the manifest is not written yet");
    }
    OSTRAKA_TRY(deferred_ != nullptr ? deferred_->finish() : engine_.local_.write(*batch_.local));
    if (changed_.has_value()) {
      engine_.adopt(*std::exchange(changed_, std::nullopt));
    }
    engine_.has_unwritten_record_ = false;
    engine_.written_bytes_ += batch_.row_bytes;
    return {};
  }

 private:
  LayeredEngine& engine_;
  Batch& batch_;
  const bool is_refused_;
  std::optional<ManifestRecord> changed_;
  std::unique_ptr<port::EngineWrite> deferred_;
};

struct LayeredEngine::Snapshot final : port::EngineSnapshot {
  std::unique_ptr<port::EngineSnapshot> local;
  std::shared_ptr<const Manifest> manifest;
};

LayeredEngine::LayeredEngine(port::Engine& local, TableFetcher* fetcher, std::string record_key,
                             std::function<std::uint64_t()> next_version)
    : local_(local),
      fetcher_(fetcher),
      record_key_(std::move(record_key)),
      next_version_(std::move(next_version)) {}

base::Status LayeredEngine::load() {
  OSTRAKA_ASSIGN(ManifestRecord stored, load_manifest_record(local_, record_key_));
  adopt(std::move(stored));
  has_unwritten_record_ = false;
  return {};
}

ManifestRecord LayeredEngine::record() const {
  return {.manifest = *manifest_, .is_job_open = is_job_open_, .deleted = deleted_};
}

void LayeredEngine::adopt(ManifestRecord record) {
  manifest_ = fetcher_ != nullptr ? fetcher_->tables().track(std::move(record.manifest))
                                  : std::make_shared<const Manifest>(std::move(record.manifest));
  is_job_open_ = record.is_job_open;
  deleted_ = std::move(record.deleted);
}

void LayeredEngine::set_record(port::WriteBatch& batch, ManifestRecord record) {
  batch.put(port::Family::meta, record_key_, encode(record));
  static_cast<Batch&>(batch).has_record = true;
  has_unwritten_record_ = true;
  adopt(std::move(record));
}

std::unique_ptr<port::WriteBatch> LayeredEngine::new_batch() {
  return std::make_unique<Batch>(*this);
}

base::Status LayeredEngine::write(port::WriteBatch& batch) {
  return Write(*this, batch, /*is_deferred=*/false).finish();
}

std::unique_ptr<port::EngineWrite> LayeredEngine::begin_write(port::WriteBatch& batch) {
  return std::make_unique<Write>(*this, batch, /*is_deferred=*/true);
}

void LayeredEngine::note_read_error(const base::Error& error) {
  if (read_error_.has_value()) {
    read_error_ = std::unexpected(error);
  }
}

base::Result<bool> LayeredEngine::get(port::Family family, base::ByteView key, std::string& value,
                                      const port::EngineSnapshot* snapshot) {
  const auto* const own = static_cast<const Snapshot*>(snapshot);
  OSTRAKA_ASSIGN(const bool is_local,
                 local_.get(family, key, value, own == nullptr ? nullptr : own->local.get()));
  if (!is_in_tables(family)) {
    return is_local;
  }
  if (is_local) {
    OSTRAKA_ASSIGN(const LocalRow row, decode_local_row(value));
    value.resize(row.value.size());
    return !row.is_tombstone;
  }
  make_table_key(family, key, key_);
  base::Result<bool> found =
      fetcher_ == nullptr
          ? no_table_access()
          : find_in_tables(fetcher_->tables(), own == nullptr ? *manifest_ : *own->manifest, key_,
                           value);
  if (!found.has_value()) {
    note_read_error(found.error());
  }
  return found;
}

std::unique_ptr<port::EngineIterator> LayeredEngine::iterate(const port::FamilyRange& range,
                                                             const port::EngineSnapshot* snapshot) {
  const auto* const own = static_cast<const Snapshot*>(snapshot);
  const port::EngineSnapshot* const local_snapshot = own == nullptr ? nullptr : own->local.get();
  if (!is_in_tables(range.family)) {
    return local_.iterate(range, local_snapshot);
  }
  if (fetcher_ == nullptr) {
    return std::make_unique<FailedIterator>();
  }
  return make_layered_iterator(
      local_.iterate({.family = range.family, .lower = range.lower, .upper = range.upper},
                     local_snapshot),
      fetcher_->tables(), own == nullptr ? manifest_ : own->manifest, range,
      [this](const base::Error& error) { note_read_error(error); });
}

std::unique_ptr<port::EngineSnapshot> LayeredEngine::snapshot() {
  auto taken = std::make_unique<Snapshot>();
  taken->local = local_.snapshot();
  taken->manifest = manifest_;
  return taken;
}

port::EngineCache* LayeredEngine::cache() {
  return fetcher_ != nullptr ? fetcher_ : local_.cache();
}

// Without the local rows, whose size the engine overestimates for long after they were dropped.
std::uint64_t LayeredEngine::approximate_bytes(const port::FamilyRange& range) {
  return is_in_tables(range.family) ? tables::approximate_bytes(*manifest_, key_range_of(range))
                                    : local_.approximate_bytes(range);
}

void LayeredEngine::flush(OnFlushed /*on_flushed*/) { use_local_engine(); }

base::Result<std::vector<port::TableFile>> LayeredEngine::export_ranges(
    const port::EngineSnapshot& /*snapshot*/, const std::vector<port::FamilyRange>& /*ranges*/,
    const std::string& /*folder*/) {
  use_local_engine();
}

base::Status LayeredEngine::ingest_replacing(const std::vector<port::FamilyRange>& /*ranges*/,
                                             const std::vector<port::TableFile>& /*tables*/,
                                             port::WriteBatch& /*extra*/) {
  use_local_engine();
}

void LayeredEngine::replace_all(std::vector<port::FamilyRange> /*ranges*/,
                                std::vector<port::TableFile> /*tables*/, OnFlushed /*on_done*/) {
  use_local_engine();
}

base::Result<port::VerifyProgress> LayeredEngine::verify(const port::EnginePosition& /*from*/,
                                                         std::uint64_t /*bytes_max*/) {
  use_local_engine();
}

}  // namespace ostraka::tables
