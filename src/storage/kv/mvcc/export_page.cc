#include "storage/kv/mvcc/export_page.h"

#include "codec/changes/change.h"
#include "codec/standby/export_changes.h"
#include "storage/kv/change_log/collection_changes.h"
#include "storage/kv/change_log/string_changes.h"
#include "storage/kv/mvcc/scan_chunk.h"
#include "storage/kv/state/cursor.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace ostraka::kv {
namespace {

// Clients wait while a page is built.
constexpr std::uint64_t kExportedRowsMax = 2000;
// Each piece reads the whole plain string here and rewrites it in the copy, so there must be few.
constexpr std::size_t kStringPiecesMax = 8;

// The cursor of a string has only `elements`, which is the offset of the next piece.
std::string encode_export_cursor(const CollectionProgress& progress) {
  std::string cursor;
  base::Writer out(cursor);
  out.u8(std::to_underlying(progress.stage));
  out.varint(progress.elements);
  out.bytes(progress.name);
  out.bytes(progress.row);
  return cursor;
}

std::optional<CollectionProgress> decode_export_cursor(base::ByteView cursor) {
  base::Reader in(cursor);
  CollectionProgress progress{.stage = static_cast<CollectionProgress::Stage>(in.u8()),
                              .elements = in.varint(),
                              .name = std::string(in.bytes()),
                              .row = std::string(in.bytes())};
  const bool is_valid = in.finished() && progress.stage < CollectionProgress::Stage::done;
  return is_valid ? std::optional(std::move(progress)) : std::nullopt;
}

class ExportPageBuilder {
 public:
  ExportPageBuilder(MvccView& view, bool is_etcd, const codec::ExportChangesStep& step)
      : state_(view.state),
        is_etcd_(is_etcd),
        step_(step),
        limit_{.rows = kExportedRowsMax,
               .bytes = std::clamp<std::size_t>(step.page_bytes, 1, codec::kExportPageBytesMax)} {}

  base::Status answer(codec::ResultWriter& out) {
    Cursor keys(state_);
    keys.seek_forward(step_.keyspace, step_.position, {}, Cursor::TombstoneRuns::shown);
    OSTRAKA_ASSIGN(const bool fits, add_keys(keys));
    OSTRAKA_TRY(keys.status());
    if (!fits) {
      out.failure(codec::Failure::bad_arguments);
      return {};
    }
    const base::ByteView next_shard = state_.meta.extent.after({});
    codec::write_export_page({.is_last = !keys.valid() && next_shard.empty(),
                              .position = keys.valid() ? keys.position() : next_shard,
                              .cursor = next_cursor_,
                              .changes = changes_},
                             out);
    return {};
  }

 private:
  [[nodiscard]] bool has_room() const {
    return work_.is_below(limit_) && span_ < codec::kExportSpanBytesMax;
  }

  // Leaves `keys` on the first key that is not complete. This function, add_string() and
  // add_collection() return false if the cursor does not fit the key.
  base::Result<bool> add_keys(Cursor& keys) {
    bool resumes = !step_.cursor.empty();
    const std::optional<CollectionProgress> given =
        resumes ? decode_export_cursor(step_.cursor) : CollectionProgress();
    if (!given.has_value()) {
      return false;
    }
    for (; keys.valid() && has_room(); keys.advance(), resumes = false) {
      LiveRecord live;
      OSTRAKA_ASSIGN(const bool present, keys.read(live));
      work_.add(keys.position().size() + live.value.size());
      if (resumes && (!present || keys.position() != step_.position)) {
        return false;
      }
      if (!present) {
        continue;
      }
      CollectionProgress progress = resumes ? *given : CollectionProgress();
      OSTRAKA_ASSIGN(const bool fits, is_string(live.type)
                                          ? add_string(keys.user_key(), live, progress)
                                          : add_collection(keys.user_key(), live, progress));
      if (!fits || progress.stage != CollectionProgress::Stage::done) {
        next_cursor_ = encode_export_cursor(progress);
        return fits;
      }
    }
    return !resumes;
  }

  base::Result<bool> add_string(base::ByteView key, const LiveRecord& live,
                                CollectionProgress& progress) {
    OSTRAKA_ASSIGN(const StoredString string, StoredString::open(state_, step_.keyspace, live));
    const std::uint64_t offset = progress.elements;
    if (progress.stage != CollectionProgress::Stage::elements ||
        (offset > 0 && offset >= string.size())) {
      return false;
    }
    OSTRAKA_ASSIGN(progress.elements, string.is_chunked()
                                          ? add_chunks(key, string, live.expiry_ms, offset)
                                          : add_piece(key, live, offset));
    if (progress.elements == string.size()) {
      progress.stage = CollectionProgress::Stage::done;
    }
    return true;
  }

  // This function and the next return the offset at which the string continues.
  base::Result<std::uint64_t> add_chunks(base::ByteView key, const StoredString& string,
                                         std::int64_t expiry_ms, std::uint64_t offset) {
    const std::size_t before = changes_.size();
    const StringChanges request{
        .key = key,
        .expiry_ms = expiry_ms,
        .range = {offset, std::min(string.size(), offset + codec::kExportSpanBytesMax)},
        .bytes_max = limit_.bytes,
        .emit = [&](const codec::Change& change) {
          codec::append_change(changes_, change, /*repeats_key=*/changes_.size() > before);
        }};
    OSTRAKA_ASSIGN(const std::uint64_t end, describe_string(string, request));
    work_.bytes += changes_.size() - before;
    span_ += end - offset;
    return end;
  }

  // An etcd store could not decode a part of a row.
  std::uint64_t add_piece(base::ByteView key, const LiveRecord& live, std::uint64_t offset) {
    const std::size_t size = live.value.size();
    const std::size_t piece_bytes =
        is_etcd_ ? size : std::max(limit_.bytes, (size + kStringPiecesMax - 1) / kStringPiecesMax);
    const base::ByteView piece = live.value.substr(offset, piece_bytes);
    codec::append_change(changes_,
                         {.kind = offset == 0 ? codec::ChangeKind::put : codec::ChangeKind::patch,
                          .key = key,
                          .offset = offset,
                          .old_value = offset == 0 ? std::nullopt : std::optional(base::ByteView()),
                          .new_value = piece,
                          .expiry_ms = offset == 0 ? live.expiry_ms : 0});
    return offset + piece.size();
  }

  // The collection gets the limit of a whole page, so that each page advances by at least one row.
  base::Result<bool> add_collection(base::ByteView key, const LiveRecord& live,
                                    CollectionProgress& progress) {
    StoredRows rows(state_, limit_);
    bool repeats_key = false;
    CollectionChanges request{.keyspace = step_.keyspace,
                              .key = key,
                              .type = static_cast<codec::DataType>(live.type),
                              .expiry_ms = live.expiry_ms,
                              .emit = [&](const codec::Change& change) {
                                const std::size_t before = changes_.size();
                                codec::append_change(changes_, change,
                                                     std::exchange(repeats_key, true));
                                rows.note_output(changes_.size() - before);
                              }};
    if (is_row_encoded(live.value)) {
      OSTRAKA_TRY(rows.open(step_.keyspace, live.value));
      request.read_rows = [&rows](const Collection& /*collection*/, const PartRange& range,
                                  const RowVisitor& visit) { return rows.read(range, visit); };
    }
    OSTRAKA_ASSIGN(const bool fits, describe_collection(keys_, request, progress));
    work_.rows += rows.work().rows;
    work_.bytes += rows.work().bytes;
    return fits;
  }

  ShardState& state_;
  const bool is_etcd_;
  const codec::ExportChangesStep& step_;
  const ScanWork limit_;
  LiveKeys keys_{state_};
  ScanWork work_;
  std::uint64_t span_ = 0;  // of the chunked strings, including their holes
  std::string changes_;
  std::string next_cursor_;
};

}  // namespace

base::Status answer_export_step(MvccView& view, bool is_etcd, const codec::Operation& operation,
                                codec::ResultWriter& out) {
  view.state.meta.applied.log_time = base::WallTime::from_milliseconds(0);  // nothing has expired
  const auto step = codec::ExportChangesStep::decode(operation);
  return ExportPageBuilder(view, is_etcd, step).answer(out);
}

}  // namespace ostraka::kv
