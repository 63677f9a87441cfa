#include "kv/state/lifetime.h"

#include "codec/types/field_expiry.h"
#include "kv/types/collection/collection.h"
#include "kv/types/collection/packed.h"

#include <algorithm>

namespace ostraka::kv {
namespace {

// Apart, so that other hashes do not set up what it needs.
[[gnu::noinline]] Lifetime lifetime_by_fields(base::ByteView record, std::int64_t deadline_ms) {
  Root root;
  if (is_spread(record)) {
    root = decode_root(record).value_or(root);
  } else if (packed::check(record).has_value()) {
    root.attributes = packed::attributes(record);
    root.size = packed::members(record);
  }
  const auto summary = decode_summary(root.attributes);
  if (!summary.has_value()) {
    return {.end_ms = deadline_ms, .due_ms = deadline_ms};
  }
  const auto at_latest = [&](std::int64_t ms) {
    return deadline_ms == 0 ? ms : std::min(ms, deadline_ms);
  };
  return {.end_ms = summary->count == root.size ? at_latest(summary->last_ms) : deadline_ms,
          .due_ms = at_latest(summary->first_ms)};
}

}  // namespace

std::string encode_summary(const DeadlineSummary& summary) {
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

base::Result<DeadlineSummary> decode_summary(base::ByteView attributes) {
  base::Reader in(attributes);
  DeadlineSummary summary;
  summary.count = in.varint();
  summary.first_ms = static_cast<std::int64_t>(in.varint());
  summary.last_ms = static_cast<std::int64_t>(in.varint());
  summary.removed_below = in.varint();
  if (!in.finished() || summary.count == 0 || summary.first_ms <= 0 ||
      summary.first_ms > summary.last_ms || summary.last_ms > codec::kFieldDeadlineMax) {
    return base::fail(base::ErrorCode::corruption, "attributes of a hash");
  }
  return summary;
}

Lifetime lifetime_of_hash(base::ByteView record, std::int64_t deadline_ms) {
  return has_attributes(record) ? lifetime_by_fields(record, deadline_ms)
                                : Lifetime{.end_ms = deadline_ms, .due_ms = deadline_ms};
}

Lifetime lifetime_of(const versioned::Record& record) {
  return lifetime_of(Live{
      .value = record.value, .deadline_ms = record.header.deadline_ms, .type = record.header.type});
}

}  // namespace ostraka::kv
