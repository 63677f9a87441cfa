#include "storage/kv/state/lifetime.h"

#include "codec/types/field_expiry.h"
#include "storage/kv/types/collection/collection.h"
#include "storage/kv/types/collection/packed.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

// Not inlined, so that hashes without field expiries do not pay for its setup.
[[gnu::noinline]] Lifetime lifetime_by_fields(base::ByteView record, std::int64_t expiry_ms) {
  CollectionHeader root;
  if (is_row_encoded(record)) {
    root = decode_collection_header(record).value_or(root);
  } else if (packed::check(record).has_value()) {
    root.attributes = packed::attributes(record);
    root.size = packed::members(record);
  }
  const auto summary = decode_summary(root.attributes);
  if (!summary.has_value()) {
    return {.end_ms = expiry_ms, .due_ms = expiry_ms};
  }
  const auto at_latest = [&](std::int64_t ms) {
    return expiry_ms == 0 ? ms : std::min(ms, expiry_ms);
  };
  return {.end_ms = summary->count == root.size ? at_latest(summary->last_ms) : expiry_ms,
          .due_ms = at_latest(summary->first_ms)};
}

}  // namespace

std::string encode_summary(const FieldExpirySummary& summary) {
  std::string attributes;
  if (summary.count != 0) {
    base::Writer out(attributes);
    out.varint(summary.count);
    out.varint(static_cast<std::uint64_t>(summary.first_ms));
    out.varint(static_cast<std::uint64_t>(summary.last_ms));
    out.varint(summary.removed_below);
  }
  return attributes;
}

base::Result<FieldExpirySummary> decode_summary(base::ByteView attributes) {
  base::Reader in(attributes);
  FieldExpirySummary summary;
  summary.count = in.varint();
  summary.first_ms = static_cast<std::int64_t>(in.varint());
  summary.last_ms = static_cast<std::int64_t>(in.varint());
  summary.removed_below = in.varint();
  if (!in.finished() || summary.count == 0 || summary.first_ms <= 0 ||
      summary.first_ms > summary.last_ms || summary.last_ms > codec::kFieldExpiryMax) {
    return base::fail(base::ErrorCode::corruption, "attributes of a hash");
  }
  return summary;
}

Lifetime lifetime_of_hash(base::ByteView record, std::int64_t expiry_ms) {
  return has_attributes(record) ? lifetime_by_fields(record, expiry_ms)
                                : Lifetime{.end_ms = expiry_ms, .due_ms = expiry_ms};
}

Lifetime lifetime_of(const versioned::Record& record) {
  return lifetime_of(LiveRecord{
      .value = record.value, .expiry_ms = record.header.expiry_ms, .type = record.header.type});
}

}  // namespace ostraka::kv
