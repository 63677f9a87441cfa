#include "cluster/standby/pairing.h"

#include "base/wire.h"

namespace ostraka::standby {
namespace {

constexpr std::uint8_t kPairingFormat = 1;

void lock_layout(wire::Io& io, FailoverLock& m) {
  io.list(m.urls, wire::kBytes);
  io.varint(m.ttl_seconds);
}

void pairing_layout(wire::Io& io, Pairing& m) {
  io.format(kPairingFormat);
  pair_id_layout(io, m.pair);
  io.list(m.peer_addresses, wire::kBytes);
  io.i64(m.retention_ms);
  io.choice(m.sync, SyncMode::stopping);
  lock_layout(io, m.lock);
  io.varint(m.sync_epoch);
  io.optional(m.next_lock, lock_layout);
  io.list(m.loading, wire::kU32);
  io.bytes(m.role_state);
}

}  // namespace

void pair_id_layout(wire::Io& io, PairId& m) {
  io.u64(m.id);
  io.varint(m.term);
}

std::string encode(const Pairing& pairing) { return wire::encode(pairing, pairing_layout); }

base::Result<Pairing> decode_pairing(base::ByteView encoded) {
  if (encoded.empty()) {
    return Pairing();
  }
  return wire::decode(encoded, pairing_layout, "standby record");
}

}  // namespace ostraka::standby
