#include "storage/kv/mvcc/scan_page.h"

#include "codec/etcd/header_row.h"
#include "codec/scan/scan_page.h"
#include "codec/scan/scan_token.h"
#include "codec/types/long_string.h"
#include "storage/etcd/backup_rows.h"
#include "storage/kv/mvcc/scan_chunk.h"
#include "storage/kv/mvcc/size_estimate.h"
#include "storage/kv/state/cursor.h"
#include "storage/kv/state/live_keys.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/string/stored_string.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

// Clients wait while a page is built. A page of sizes copies no values, so it may cover more.
constexpr ScanWork kMeasuredPageMax{.rows = 2000, .bytes = std::size_t{1} << 20};
// Added to the bytes of a key or an element, because small items cost more than their size.
constexpr std::uint64_t kScanItemWeight = 32;
constexpr std::uint64_t kScanStringPartBytes = std::uint64_t{1} << 20;

class ScanPageBuilder {
 public:
  ScanPageBuilder(MvccView& view, const codec::ScanStep& step)
      : view_(view), step_(step), lower_(step.position), upper_(step.upper) {}

  // Restricts the page to the store's keys. Returns false if the store was being loaded.
  base::Result<bool> open_etcd_store() {
    lower_ = std::max(lower_, etcd::kValueRowsBegin);
    upper_ = upper_.empty() ? etcd::kValueRowsEnd : std::min(upper_, etcd::kValueRowsEnd);
    revision_ = 1;
    LiveRecord header;
    OSTRAKA_ASSIGN(const bool exists, keys_.find(step_.keyspace, etcd::kHeaderRowKey, header));
    if (!exists) {
      return true;
    }
    etcd::LoadRequest batch;
    const base::Status added = etcd_rows_.add(etcd::kHeaderRowKey, header.value, batch);
    if (!added.has_value() && added.error().code == base::ErrorCode::invalid_argument) {
      return false;
    }
    OSTRAKA_TRY(added);
    revision_ = batch.revision;
    LiveRecord extension;
    OSTRAKA_ASSIGN(const bool is_extended,
                   keys_.find(step_.keyspace, etcd::kExtensionRowKey, extension));
    if (is_extended) {
      OSTRAKA_TRY(etcd_rows_.add(etcd::kExtensionRowKey, extension.value, batch));
    }
    return true;
  }

  base::Status answer(codec::ResultWriter& out) {
    if (step_.mode == codec::ScanMode::estimated) {
      codec::ScanStep keys_only = step_;
      keys_only.position = lower_;
      keys_only.upper = upper_;
      next_ = estimate_sizes(view_, keys_only, items_);
    } else {
      Cursor cursor(view_.state);
      cursor.seek_forward(step_.keyspace, lower_, upper_, Cursor::TombstoneRuns::shown);
      OSTRAKA_TRY(step_.mode == codec::ScanMode::entries ? add_entries(cursor) : measure(cursor));
      OSTRAKA_TRY(cursor.status());
      next_ = cursor.valid() ? std::optional<std::string>(cursor.position()) : std::nullopt;
    }
    if (is_cursor_wrong_) {
      out.failure(codec::Failure::refused, "ERR the cursor does not match the stored collection");
      return {};
    }
    const base::ByteView next_shard = view_.state.meta.extent.after(step_.upper);
    const base::ByteView position = next_.has_value() ? base::ByteView(*next_) : next_shard;
    if (step_.mode == codec::ScanMode::measured) {
      end_sample(position);
    }
    codec::write_scan_page({.is_last = !next_.has_value() && next_shard.empty(),
                            .position = position,
                            .resume = resume_,
                            .revision = revision_,
                            .items = items_},
                           out);
    return {};
  }

 private:
  // Leaves the cursor on the first key that is not complete.
  base::Status add_entries(Cursor& cursor) {
    const ScanWork limit{.rows = std::min<std::uint64_t>(step_.limit, codec::kScanCountMax),
                         .bytes = kScanPageBytesMax};
    base::ByteView resume = step_.resume;
    for (; cursor.valid() && work_.is_below(limit); cursor.advance()) {
      LiveRecord live;
      OSTRAKA_ASSIGN(const bool present, cursor.read(live));
      work_.add(cursor.position().size() + live.value.size());
      const bool may_have_chunks = present && live.type != 0;
      if (!resume.empty() && (!may_have_chunks || cursor.position() != step_.position)) {
        break;
      }
      if (may_have_chunks && is_string(live.type)) {
        OSTRAKA_TRY(add_chunked_string(cursor.user_key(), live, std::exchange(resume, {})));
      } else if (may_have_chunks) {
        OSTRAKA_TRY(add_collection(cursor.user_key(), live, std::exchange(resume, {}), limit));
      } else if (present) {
        OSTRAKA_TRY(add_string(cursor.user_key(), live));
      }
      if (!resume_.empty() || is_cursor_wrong_) {
        return {};
      }
    }
    is_cursor_wrong_ = !resume.empty();
    return {};
  }

  base::Status add_string(base::ByteView key, const LiveRecord& live) {
    if (revision_ == 0) {
      codec::append_scan_entry(items_,
                               {.key = key, .expiry_ms = live.expiry_ms, .value = live.value});
      return {};
    }
    etcd::LoadRequest batch;
    OSTRAKA_TRY(etcd_rows_.add(key, live.value, batch));
    if (batch.kvs.empty()) {
      return {};  // deleted, but not yet removed
    }
    const etcd::KeyValue& pair = batch.kvs.at(0);
    const codec::ScanEtcdFields fields{.create_revision = pair.create_revision,
                                       .mod_revision = pair.mod_revision,
                                       .version = pair.version,
                                       .lease = pair.lease};
    codec::append_scan_entry(items_, {.key = pair.key, .value = pair.value, .etcd = fields});
    return {};
  }

  // Consumers expect a string in one entry, so it is divided only if no reply could hold it.
  base::Status add_chunked_string(base::ByteView key, const LiveRecord& live,
                                  base::ByteView resume) {
    OSTRAKA_ASSIGN(const StoredString string,
                   StoredString::open(view_.state, step_.keyspace, live));
    const std::uint64_t part_bytes =
        string.size() > codec::kWholeStringBytesMax ? kScanStringPartBytes : string.size();
    base::Reader in(resume);
    const std::uint64_t part = resume.empty() ? 0 : in.varint();
    if (!in.finished() || part >= codec::kStringBytesMax || part * part_bytes >= string.size()) {
      is_cursor_wrong_ = true;
      return {};
    }
    const ByteRange range{part * part_bytes, (part + 1) * part_bytes};
    std::string storage;
    OSTRAKA_ASSIGN(const base::ByteView bytes, string.read(range, storage));
    work_.bytes += bytes.size();
    if (range.end < string.size()) {
      base::Writer(resume_).varint(part + 1);
    }
    codec::append_scan_entry(items_, {.key = key,
                                      .expiry_ms = live.expiry_ms,
                                      .chunk = part,
                                      .has_more = !resume_.empty(),
                                      .value = bytes});
    return {};
  }

  // The collection gets the limit of a whole page, so that a page's end splits no small collection.
  base::Status add_collection(base::ByteView key, const LiveRecord& live, base::ByteView resume,
                              const ScanWork& limit) {
    const ScanChunkRequest request{
        .keyspace = step_.keyspace, .key = key, .live = live, .resume = resume, .limit = limit};
    OSTRAKA_ASSIGN(std::optional<ScanChunk> chunk, read_scan_chunk(keys_, request));
    if (!chunk.has_value()) {
      is_cursor_wrong_ = true;
      return {};
    }
    work_.rows += chunk->work.rows;
    work_.bytes += chunk->work.bytes;
    resume_ = std::move(chunk->resume);
    if (!chunk->elements.empty() || resume_.empty()) {
      codec::append_scan_entry(items_, {.key = key,
                                        .type = static_cast<codec::DataType>(live.type),
                                        .expiry_ms = live.expiry_ms,
                                        .chunk = chunk->number,
                                        .has_more = !resume_.empty(),
                                        .value = chunk->elements});
    }
    return {};
  }

  base::Status measure(Cursor& cursor) {
    for (; cursor.valid() && work_.is_below(kMeasuredPageMax); cursor.advance()) {
      LiveRecord live;
      OSTRAKA_ASSIGN(const bool present, cursor.read(live));
      const std::size_t bytes = cursor.position().size() + live.value.size();
      work_.add(bytes);
      if (!present) {
        continue;
      }
      if (sample_bytes_ >= step_.limit) {
        end_sample(cursor.position());
      }
      sample_bytes_ += bytes + kScanItemWeight;
      if (live.type == kChunkedStringType) {
        OSTRAKA_ASSIGN(const StoredString string,
                       StoredString::open(view_.state, step_.keyspace, live));
        sample_bytes_ += string.size();
      } else if (live.type != 0 && is_row_encoded(live.value)) {
        OSTRAKA_ASSIGN(const CollectionHeader header, decode_collection_header(live.value));
        sample_bytes_ += header.size * kScanItemWeight;
      }
    }
    return {};
  }

  void end_sample(base::ByteView end) {
    codec::append_scan_sample(items_, {.end = end.substr(0, codec::kScanBoundBytesMax),
                                       .bytes = std::exchange(sample_bytes_, 0)});
  }

  MvccView& view_;
  const codec::ScanStep& step_;
  LiveKeys keys_{view_.state};
  base::ByteView lower_;
  base::ByteView upper_;
  etcd::BackupRowDecoder etcd_rows_;
  std::int64_t revision_ = 0;  // 0: not an etcd shard
  ScanWork work_;
  std::string items_;
  std::optional<std::string> next_;  // none: this shard has no more of the range
  std::string resume_;
  std::uint64_t sample_bytes_ = 0;
  bool is_cursor_wrong_ = false;
};

}  // namespace

base::Status answer_scan_step(MvccView& view, bool is_etcd, const codec::Operation& operation,
                              codec::ResultWriter& out) {
  const std::optional<codec::ScanStep> step = codec::decode_scan_step(operation);
  if (!step.has_value()) {
    out.failure(codec::Failure::bad_arguments);
    return {};
  }
  ScanPageBuilder page(view, *step);
  OSTRAKA_ASSIGN(const bool is_readable, is_etcd ? page.open_etcd_store() : true);
  if (!is_readable) {
    out.failure(codec::Failure::refused,
                "ERR the scan was planned during a restore or an import: plan it again");
    return {};
  }
  return page.answer(out);
}

}  // namespace ostraka::kv
