// Rows are read from the engine, not through ElementIterator. That iterator cannot stop among the
// rows that were added after the timestamp, so it would stall the reactor, and then fail, on a
// collection that has grown much since.
#include "kv/mvcc/scan_chunk.h"

#include "codec/scan/scan_page.h"
#include "kv/types/collection/collection.h"
#include "kv/types/collection/live_members.h"
#include "kv/types/collection/packed.h"
#include "versioned/key.h"

#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

// A member's row key has this hash before the name.
constexpr std::size_t kScannedHashBytes = 8;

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
    OSTRAKA_ASSIGN(const CollectionHeader header, decode_collection_header(request_.live.value));
    base::Reader in(request_.resume);
    chunk_.number = request_.resume.empty() ? 0 : in.varint();
    std::uint64_t seen = request_.resume.empty() ? 0 : in.varint();
    if (!in.ok() || seen > header.size) {
      return false;
    }
    std::string generation;
    versioned::append_prefix(generation, state_.prefix(request_.keyspace));
    std::string rows;
    append_rows_of(rows, generation, header);
    const std::size_t prefix_bytes = rows.size() + 1;
    const std::size_t name_at = prefix_bytes + (part_ == Part::members ? kScannedHashBytes : 0);
    const auto row =
        state_.engine.iterate({.family = kElementFamily,
                               .lower = rows + static_cast<char>(part_) + std::string(in.rest()),
                               .upper = rows + static_cast<char>(std::to_underlying(part_) + 1),
                               .yields_at_tombstones = true});
    // The count ends the collection, so the rows appended since the timestamp cost nothing.
    for (row->seek_first();
         seen < header.size && row->valid() && chunk_.work.is_below(request_.limit); row->next()) {
      if (row->is_in_tombstone_run()) {
        chunk_.work.add(0);
        continue;
      }
      if (row->key().size() < name_at) {
        return base::fail(base::ErrorCode::corruption, "the key of a collection's row");
      }
      chunk_.work.add(row->key().size() - name_at + row->value().size());
      OSTRAKA_TRY(add(row->key().substr(name_at), row->value()));
      ++seen;
    }
    OSTRAKA_TRY(row->status());
    if (seen < header.size && row->valid()) {
      base::Writer out(chunk_.resume);
      out.varint(chunk_.number + (chunk_.elements.empty() ? 0 : 1));
      out.varint(seen);
      out.raw(row->key().substr(prefix_bytes));
    }
    return seen == header.size || row->valid();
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

base::Result<std::optional<ScanChunk>> read_scan_chunk(LiveKeys& keys,
                                                       const ScanChunkRequest& request) {
  return ScanChunkReader(keys, request).read();
}

}  // namespace ostraka::kv
