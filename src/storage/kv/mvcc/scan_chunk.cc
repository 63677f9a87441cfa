#include "storage/kv/mvcc/scan_chunk.h"

#include "codec/scan/scan_page.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/collection/live_members.h"
#include "storage/kv/types/collection/packed.h"
#include "storage/versioned/key.h"

#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

class ScanChunkReader {
 public:
  ScanChunkReader(LiveKeys& keys, const ScanChunkRequest& request)
      : state_(keys.state()),
        request_(request),
        type_(static_cast<codec::DataType>(request.live.type)),
        part_(type_ == codec::DataType::list || type_ == codec::DataType::stream ? Part::items
                                                                                 : Part::members),
        fields_(keys, type_) {}

  base::Result<std::optional<ScanChunk>> read() {
    const base::ByteView record = request_.live.value;
    if (type_ == codec::DataType::hash && has_attributes(record)) {
      OSTRAKA_TRY(fields_.open(request_.keyspace, request_.key));  // for the fields' TTLs
    }
    OSTRAKA_ASSIGN(const bool fits, is_row_encoded(record) ? add_rows() : add_packed());
    return fits ? std::optional(std::move(chunk_)) : std::nullopt;
  }

 private:
  // Both functions return false if the request does not fit the collection.
  base::Result<bool> add_packed() {
    OSTRAKA_TRY(packed::check(request_.live.value));
    std::vector<Element> elements;
    packed::list(request_.live.value, elements);
    for (const Element& element : elements) {
      if (element.key.starts_with(static_cast<char>(part_))) {
        OSTRAKA_TRY(add(element.key.substr(1), element.value));
      }
    }
    return request_.resume.empty();
  }

  base::Result<bool> add_rows() {
    StoredRows rows(state_, request_.limit);
    OSTRAKA_TRY(rows.open(request_.keyspace, request_.live.value));
    base::Reader in(request_.resume);
    chunk_.number = request_.resume.empty() ? 0 : in.varint();
    std::uint64_t seen = request_.resume.empty() ? 0 : in.varint();
    if (!in.ok() || seen >= rows.size()) {
      return in.ok() && seen == rows.size();
    }
    // The count ends the collection, so the rows appended since the timestamp cost nothing.
    const auto visit = [&](base::ByteView name, base::ByteView value) -> base::Result<bool> {
      OSTRAKA_TRY(add(name, value));
      return ++seen < rows.size();
    };
    OSTRAKA_ASSIGN(const std::optional<std::string> rest,
                   rows.read({.part = part_, .lower = std::string(in.rest())}, visit));
    chunk_.work = rows.work();
    if (rest.has_value()) {
      base::Writer out(chunk_.resume);
      out.varint(chunk_.number + (chunk_.elements.empty() ? 0 : 1));
      out.varint(seen);
      out.raw(*rest);
    }
    return seen == rows.size() || rest.has_value();
  }

  base::Status add(base::ByteView name, base::ByteView value) {
    OSTRAKA_ASSIGN(const std::int64_t expiry_ms, fields_.expiry_of(name));
    if (!state_.expired(expiry_ms)) {
      codec::append_scan_element(chunk_.elements,
                                 {.name = name, .value = value, .expiry_ms = expiry_ms});
    }
    return {};
  }

  ShardState& state_;
  const ScanChunkRequest& request_;
  const codec::DataType type_;
  const Part part_;
  LiveMembers fields_;  // opened only for a hash with field TTLs
  ScanChunk chunk_;
};

}  // namespace

base::Status StoredRows::open(model::KeyspaceId keyspace, base::ByteView record) {
  OSTRAKA_ASSIGN(const CollectionHeader header, decode_collection_header(record));
  std::string generation;
  versioned::append_prefix(generation, state_.prefix(keyspace));
  append_rows_of(prefix_, generation, header);
  size_ = header.size;
  return {};
}

base::Result<std::optional<std::string>> StoredRows::read(const PartRange& range,
                                                          const RowVisitor& visit) {
  const std::string part = prefix_ + static_cast<char>(range.part);
  const std::string next_part = prefix_ + static_cast<char>(std::to_underlying(range.part) + 1);
  const std::size_t name_at = part.size() + (is_hash_ordered(range.part) ? kMemberHashBytes : 0);
  const auto row =
      state_.engine.iterate({.family = kElementFamily,
                             .lower = part + range.lower,
                             .upper = range.upper.empty() ? next_part : part + range.upper,
                             .yields_at_tombstones = true});
  for (row->seek_first(); row->valid(); row->next()) {
    if (!work_.is_below(limit_)) {
      return std::string(row->key().substr(part.size()));
    }
    if (row->is_in_tombstone_run()) {
      work_.add(0);
      continue;
    }
    if (row->key().size() < name_at) {
      return base::fail(base::ErrorCode::corruption, "the key of a collection's row");
    }
    work_.add(row->key().size() - name_at + row->value().size());
    OSTRAKA_ASSIGN(const bool wants_more, visit(row->key().substr(name_at), row->value()));
    if (!wants_more) {
      break;
    }
  }
  OSTRAKA_TRY(row->status());
  return std::nullopt;
}

base::Result<std::optional<ScanChunk>> read_scan_chunk(LiveKeys& keys,
                                                       const ScanChunkRequest& request) {
  return ScanChunkReader(keys, request).read();
}

}  // namespace ostraka::kv
