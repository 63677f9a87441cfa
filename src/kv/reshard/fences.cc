#include "kv/reshard/fences.h"

#include "base/assert.h"
#include "base/planted_bug.h"
#include "kv/state/shard_state.h"
#include "kv/state/stored_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::kv {
namespace {

constexpr std::uint8_t kGateFormat = 1;

void put_gate(port::WriteBatch& batch, model::ShardId shard, model::KeyspaceId keyspace,
              const Gate& gate) {
  std::string key = meta_key(shard, MetaKind::gate);
  append_u32(key, keyspace.value());
  std::string record;
  base::Writer out(record);
  out.u8(kGateFormat);
  out.u8(static_cast<std::uint8_t>(gate.state));
  out.varint(gate.epoch);
  out.varint(gate.attempt);
  out.varint(gate.round);
  out.u32(gate.marked.keyspace.value());
  out.u32(gate.marked.generation);
  out.u8(gate.is_spoiled ? 1 : 0);
  batch.put(port::Family::meta, key, record);
}

base::Result<Gate> decode_gate(base::ByteView record) {
  base::Reader in(record);
  if (const std::uint8_t format = in.u8(); in.ok() && format != kGateFormat) {
    return base::fail(base::ErrorCode::format_unknown, "record of a gate");
  }
  const Gate gate{.state = static_cast<codec::GateState>(in.u8()),
                  .epoch = in.varint(),
                  .attempt = in.varint(),
                  .round = in.varint(),
                  .marked = {.keyspace = model::KeyspaceId(in.u32()), .generation = in.u32()},
                  .is_spoiled = in.u8() != 0};
  if (!in.finished() || gate.state > codec::GateState::filling) {
    return base::fail(base::ErrorCode::corruption, "record of a gate");
  }
  return gate;
}

}  // namespace

base::Status Gates::load() {
  gates_.clear();
  changed_at_ = {};
  const std::string lower = meta_key(state_.shard, MetaKind::gate);
  const auto it = state_.engine.iterate({.family = port::Family::meta,
                                         .lower = lower,
                                         .upper = meta_key(state_.shard, MetaKind::mark)});
  for (it->seek_first(); it->valid(); it->next()) {
    OSTRAKA_ASSIGN(const Gate gate, decode_gate(it->value()));
    if (it->key().size() != lower.size() + 4) {
      return base::fail(base::ErrorCode::corruption, "record of a gate");
    }
    gates_[model::KeyspaceId(versioned::get_u32_be(it->key().data() + lower.size()))] = gate;
  }
  publish();
  return it->status();
}

const Gate* Gates::find(model::KeyspaceId keyspace) const {
  const auto found = gates_.find(keyspace);
  return found == gates_.end() ? nullptr : &found->second;
}

void Gates::set(model::KeyspaceId keyspace, const Gate& gate) {
  if (const Gate* const before = find(keyspace)) {
    OSTRAKA_ASSERT(gate.epoch >= before->epoch, "a gate never returns to an older epoch");
    OSTRAKA_ASSERT(!gate.lets_in() || (before->state != codec::GateState::closed &&
                                       before->state != codec::GateState::vacated),
                   "a closed source serves again only after it was refilled");
  }
  gates_[keyspace] = gate;
  put_gate(*state_.buffer.batch, state_.shard, keyspace, gate);
  changed_at_ = state_.meta.applied.index.next();
  publish();
}

void Gates::publish() {
  std::vector<model::KeyspaceId> barred;
  marks_ = false;
  for (const auto& [keyspace, gate] : gates_) {
    marks_ = marks_ || gate.marks();
    const bool leaks =
        gate.state == codec::GateState::vacated && planted(base::PlantedBug::kv_gate_lets_in);
    if (!gate.lets_in() && !leaks) {
      barred.push_back(keyspace);
    }
  }
  state_.meta.extent.set_barred(std::move(barred));
  state_.buffer.elements.on_write = nullptr;
  if (marks_) {
    state_.buffer.elements.on_write = [this](base::ByteView row) { mark(row, {}); };
  }
}

bool Gates::is_spoiled(model::KeyspaceId keyspace, const Gate& gate) const {
  return gate.is_spoiled || (gate.marks() && state_.prefix(keyspace) != gate.marked);
}

void Gates::note_emptied(model::KeyspaceId keyspace) {
  if (const Gate* const present = find(keyspace); present != nullptr && present->marks()) {
    Gate gate = *present;
    gate.is_spoiled = true;
    set(keyspace, gate);
  }
}

void Gates::mark_record(base::ByteView stored_key) { mark(stored_key, {&kRecordMark, 1}); }

// A write that is only tried has a batch of its own, which nobody writes.
void Gates::mark(base::ByteView stored, base::ByteView kind) {
  const base::Result<versioned::StoredKey> key = versioned::decode_key(stored);
  for (const auto& [keyspace, gate] : gates_) {
    if (gate.marks() && key.has_value() && key->prefix == gate.marked) {
      state_.buffer.batch->put(port::Family::meta,
                               marks_of(keyspace, gate.round).append(kind).append(key->user_key),
                               {});
    }
  }
}

std::string Gates::marks_of(model::KeyspaceId keyspace, std::uint64_t round) const {
  std::string key = meta_key(state_.shard, MetaKind::mark);
  append_u32(key, keyspace.value());
  append_u64(key, round);
  return key;
}

void Gates::drop_marks_before(model::KeyspaceId keyspace, std::uint64_t round) {
  if (round > 1) {
    state_.buffer.batch->remove_range(port::Family::meta, marks_of(keyspace, 0),
                                      marks_of(keyspace, round));
  }
}

bool Gates::allows_merge() const {
  return std::ranges::all_of(
      gates_, [](const auto& each) { return each.second.state == codec::GateState::open; });
}

void Gates::copy_to(model::ShardId shard, bool has_lost) const {
  for (const auto& [keyspace, own] : gates_) {
    Gate gate = own;
    gate.is_spoiled = gate.is_spoiled || (has_lost && gate.state != codec::GateState::open);
    put_gate(*state_.buffer.batch, shard, keyspace, gate);
  }
}

}  // namespace ostraka::kv
