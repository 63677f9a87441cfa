#include "routing/router/blocking/wait_frames.h"

#include "routing/router/forward/frames.h"

namespace ostraka::router {
namespace {

constexpr std::uint64_t kWaitedMsMax = std::uint64_t{10} * 365 * 24 * 3'600'000;
constexpr std::uint8_t kNew = 1;

bool read_wait_request(base::Reader& in, WaitRecord& record) {
  const std::uint64_t waited = in.varint();
  const std::uint8_t flags = in.u8();
  record.wait_request.is_new = flags == kNew;
  record.wait_request.type = static_cast<codec::DataType>(in.u8());
  record.wait_request.keyspace = model::KeyspaceId(in.u32());
  const std::uint64_t keys = in.varint();
  // Each key takes at least one byte.
  if (waited > kWaitedMsMax * 1000 || flags > kNew || keys == 0 || keys > in.remaining()) {
    return false;
  }
  record.waited = base::Duration::microseconds(static_cast<std::int64_t>(waited));
  record.wait_request.keys.clear();
  for (std::uint64_t i = 0; i < keys && in.ok(); ++i) {
    record.wait_request.keys.emplace_back(in.bytes());
  }
  record.wait_request.marks.clear();
  const bool has_marks = record.wait_request.type == codec::DataType::stream ||
                         record.wait_request.type == kWaitsForLock ||
                         record.wait_request.type == kWaitsForRevision;
  for (std::uint64_t i = 0; has_marks && i < keys && in.ok(); ++i) {
    record.wait_request.marks.emplace_back(in.bytes());
  }
  return in.ok();
}

}  // namespace

void begin_waits(std::string& out) {
  base::Writer(out).u8(static_cast<std::uint8_t>(RequestKind::waits));
}

void add_wait(std::string& out, const WaitRecord& record) {
  base::Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(record.kind));
  if (record.kind == WaitKind::leave_all) {
    return;
  }
  writer.varint(record.number);
  if (record.kind == WaitKind::leave) {
    return;
  }
  writer.varint(static_cast<std::uint64_t>(record.waited.as_microseconds()));
  writer.u8(record.wait_request.is_new ? kNew : 0);
  writer.u8(static_cast<std::uint8_t>(record.wait_request.type));
  writer.u32(record.wait_request.keyspace.value());
  writer.varint(record.wait_request.keys.size());
  for (const std::string& key : record.wait_request.keys) {
    writer.bytes(key);
  }
  for (const std::string& mark : record.wait_request.marks) {
    writer.bytes(mark);
  }
}

base::Result<bool> next_wait(base::Reader& in, WaitRecord& record) {
  if (in.remaining() == 0) {
    return false;
  }
  const std::uint8_t kind = in.u8();
  // NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange): its type is fixed; checked below
  record.kind = static_cast<WaitKind>(kind);
  const bool known = kind >= static_cast<std::uint8_t>(WaitKind::enter) &&
                     kind <= static_cast<std::uint8_t>(WaitKind::leave_all);
  record.number = known && record.kind != WaitKind::leave_all ? in.varint() : 0;
  if (!known || !in.ok() || (record.kind == WaitKind::enter && !read_wait_request(in, record))) {
    return base::fail(base::ErrorCode::malformed, "waiters of another node");
  }
  return true;
}

}  // namespace ostraka::router
