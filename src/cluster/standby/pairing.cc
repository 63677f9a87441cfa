#include "cluster/standby/pairing.h"

#include "cluster/standby/encoded_lists.h"

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kPairingFormat = 1;

void write_lock(const FailoverLock& lock, base::Writer& out) {
  write_items(lock.urls, out);
  out.varint(lock.ttl_seconds);
}

FailoverLock read_lock(base::Reader& in) {
  return {.urls = read_items<std::string>(in), .ttl_seconds = in.varint()};
}

}  // namespace

std::string encode(const Pairing& pairing) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kPairingFormat);
  out.u64(pairing.pair.id);
  out.varint(pairing.pair.term);
  write_items(pairing.peer_addresses, out);
  out.i64(pairing.retention_ms);
  out.u8(static_cast<std::uint8_t>(pairing.sync));
  write_lock(pairing.lock, out);
  out.varint(pairing.sync_epoch);
  out.u8(pairing.next_lock.has_value() ? 1 : 0);
  if (pairing.next_lock.has_value()) {
    write_lock(*pairing.next_lock, out);
  }
  write_items(pairing.loading, out);
  out.bytes(pairing.role_state);
  return encoded;
}

base::Result<Pairing> decode_pairing(base::ByteView encoded) {
  if (encoded.empty()) {
    return Pairing();
  }
  base::Reader in(encoded);
  if (in.u8() != kPairingFormat) {
    return base::fail(base::ErrorCode::format_unknown, "standby record");
  }
  Pairing pairing{.pair = {.id = in.u64(), .term = in.varint()},
                  .peer_addresses = read_items<std::string>(in),
                  .retention_ms = in.i64(),
                  .sync = static_cast<SyncMode>(in.u8()),
                  .lock = read_lock(in),
                  .sync_epoch = in.varint()};
  if (in.u8() != 0) {
    pairing.next_lock = read_lock(in);
  }
  pairing.loading = read_items<model::KeyspaceId>(in);
  pairing.role_state = in.bytes();
  if (!in.finished() || pairing.sync > SyncMode::stopping) {
    return base::fail(base::ErrorCode::malformed, "standby record");
  }
  return pairing;
}

}  // namespace ostraka::standby
