#include "storage/etcd/internal/extension.h"

#include <algorithm>

namespace ostraka::etcd {
namespace {

constexpr std::uint8_t kExtensionVersion = 1;

// Calls `visit` for each number, in the stored order.
void visit_numbers(auto& deletion, auto visit) {
  visit(deletion.position.revision);
  visit(deletion.position.sequence);
  visit(deletion.next_sequence);
  visit(deletion.lease);
  visit(deletion.keys_left);
  visit(deletion.bytes_left);
}

}  // namespace

const PendingDeletion* Extension::deletion_of(base::ByteView key, const Record& record) const {
  for (const PendingDeletion& deletion : deletions) {
    if (record.written < deletion.position &&
        (deletion.lease != 0 ? record.lease == deletion.lease : deletion.range().contains(key))) {
      return &deletion;
    }
  }
  return nullptr;
}

bool Extension::has_ended(std::int64_t lease) const {
  return lease != 0 &&
         std::ranges::find(deletions, lease, &PendingDeletion::lease) != deletions.end();
}

std::string encode_extension(const Extension& extension, const Header& header) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kExtensionVersion);
  out.varint(static_cast<std::uint64_t>(extension.leases_restarted_ms.value_or(-1) + 1));
  out.varint(static_cast<std::uint64_t>(header.advanced_at_ms));
  for (const PendingDeletion& deletion : extension.deletions) {
    visit_numbers(deletion, [&out](auto field) { out.varint(static_cast<std::uint64_t>(field)); });
    out.bytes(deletion.key);
    out.bytes(deletion.range_end);
  }
  return encoded;
}

base::Result<Extension> decode_extension(base::ByteView encoded, const Header& header) {
  base::Reader in(encoded);
  if (in.u8() != kExtensionVersion && in.ok()) {
    return base::fail(base::ErrorCode::format_unknown, "etcd store: the header's extension");
  }
  Extension extension;
  if (const auto restarted = static_cast<std::int64_t>(in.varint()); restarted > 0) {
    extension.leases_restarted_ms = restarted - 1;
  }
  const auto written_at_ms = static_cast<std::int64_t>(in.varint());
  while (in.ok() && !in.finished()) {
    PendingDeletion& deletion = extension.deletions.emplace_back();
    visit_numbers(deletion, [&in]<typename T>(T& field) { field = static_cast<T>(in.varint()); });
    deletion.key = in.bytes();
    deletion.range_end = in.bytes();
  }
  if (!in.ok()) {
    return corrupt_row("the header's extension");
  }
  // An older release has been the primary since, and has treated the remaining keys as live.
  if (written_at_ms != header.advanced_at_ms) {
    extension.deletions.clear();
  }
  return extension;
}

}  // namespace ostraka::etcd
