#include "routing/leaderless/requests/responder.h"

#include "base/assert.h"
#include "codec/cluster/position.h"
#include "routing/leaderless/backup/backup_scanner.h"
#include "routing/leaderless/repair/merkle_tree.h"
#include "routing/leaderless/requests/key_commands.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::leaderless {
namespace {

// Limits for one reply to `records`: its size, and the bytes read for it.
constexpr std::size_t kAnswerBytesUsual = 256U << 10;
constexpr std::size_t kExaminedBytesUsual = 1U << 20;

std::unexpected<base::Error> malformed_request() {
  return base::fail(base::ErrorCode::malformed, "request about a leaderless keyspace");
}

base::Status answer_with_record(Context& context, model::NodeId from, const Message& request) {
  OSTRAKA_ASSIGN(const CachedRecord* const kept,
                 context.local_store.find(request.keyspace, request.key));
  context.answer(from, request.kind == Kind::peek ? 0 : kept->ticket,
                 {.id = request.id,
                  .number = kept->hash,
                  .body = kept->hash == request.number ? base::ByteView() : kept->bytes,
                  .is_low_priority = request.is_low_priority});
  return {};
}

base::Status answer_check(Context& context, model::NodeId from, const Message& request) {
  const auto pairs = parse_pairs(request.body);
  if (!pairs.has_value()) {
    return malformed_request();
  }
  OSTRAKA_TRY(context.local_store.load_all(request.keyspace, *pairs));
  std::string are_equal;
  Ticket ticket = 0;
  for (const Pair& pair : *pairs) {
    OSTRAKA_ASSIGN(const CachedRecord* const kept,
                   context.local_store.find(request.keyspace, pair.key));
    are_equal.push_back(kept->hash == parse_hash(pair) && may_forget(context, *kept) ? 1 : 0);
    ticket = std::max(ticket, kept->ticket);
  }
  context.answer(from, ticket, {.id = request.id, .body = are_equal});
  return {};
}

base::Status forget_all(Context& context, Keyspace& keyspace, base::ByteView list) {
  const std::vector<Pair> pairs = parse_pairs(list).value_or(std::vector<Pair>());
  OSTRAKA_TRY(context.local_store.load_all(keyspace.id(), pairs));
  for (const Pair& pair : pairs) {
    OSTRAKA_ASSIGN(const bool is_gone, forget(context, keyspace, pair.key, parse_hash(pair)));
    context.counters.collected += is_gone ? 1 : 0;
  }
  return {};
}

std::string roots_asked_for(const MerkleTree& tree, const Message& request) {
  std::string roots;
  std::uint64_t all = 0;
  for (std::uint32_t i = 0; i < kPartitions && i / 8 < request.body.size(); ++i) {
    if (((static_cast<unsigned char>(request.body[i / 8]) >> (i % 8)) & 1U) != 0) {
      base::Writer(roots).u64(tree.hash(Level::partition, i));
      all ^= tree.hash(Level::partition, i);
    }
  }
  return all == request.number ? std::string() : roots;
}

std::string children_asked_for(const MerkleTree& tree, const Message& request) {
  const Level below =
      request.number == static_cast<std::uint64_t>(Level::partition) ? Level::branch : Level::leaf;
  std::string hashes;
  base::Writer out(hashes);
  for (base::Reader in(request.body); in.remaining() > 0 && hashes.size() < kAnswerBytesUsual;) {
    const auto first = static_cast<std::uint32_t>(in.varint() * kFanOut);
    for (std::uint32_t i = 0; i < kFanOut; ++i) {
      out.u64(tree.hash(below, first + i));
    }
  }
  return hashes;
}

base::Status answer_records(Context& context, model::NodeId from, const Message& request) {
  RowIterator rows = context.local_store.iter(request.keyspace, RowKind::record);
  std::string pairs;
  std::string goes_on;
  std::size_t examined = 0;
  std::uint64_t done = 0;
  std::vector<std::uint64_t> known;
  const RowIterator::Visit add_unknown = [&](base::ByteView position, base::ByteView record) {
    if (pairs.size() >= kAnswerBytesUsual || examined >= kExaminedBytesUsual) {
      return false;
    }
    examined += position.size() + record.size();
    const base::ByteView key = codec::key_at(model::Partition::ring, position);
    if (!std::ranges::binary_search(known, hash_of(key, record))) {
      append_pair(pairs, key, record);
    }
    return true;
  };
  for (base::Reader in(request.body); in.remaining() > 0 && goes_on.empty();) {
    const std::uint64_t number = in.varint();
    known.clear();
    for (base::Reader hashes(in.bytes()); hashes.remaining() > 0;) {
      known.push_back(hashes.u64());
    }
    if (!in.ok() || number >= kLeaves) {
      return malformed_request();
    }
    std::ranges::sort(known);
    const auto leaf = static_cast<std::uint32_t>(number);
    const std::string begin =
        done == 0 && !request.key.empty() ? std::string(request.key) : leaf_begin(leaf);
    OSTRAKA_ASSIGN(goes_on, rows.visit_part(begin, leaf_begin(leaf + 1), add_unknown));
    done += goes_on.empty() ? 1U : 0U;
  }
  OSTRAKA_TRY(rows.all_in_memory());
  context.answer(from, 0, {.id = request.id, .number = done, .key = goes_on, .body = pairs});
  return {};
}

// A new owner of a partition relies on receiving everything that was accepted before this epoch.
base::Status answer_repair(Context& context, const Keyspace& keyspace, model::NodeId from,
                           const Message& request) {
  OSTRAKA_TRY(context.local_store.write_out());
  if (context.local_store.stored().written() < keyspace.defined) {
    return base::fail(base::ErrorCode::busy, "the epoch is not durable yet");
  }
  if (request.kind == Kind::records) {
    return answer_records(context, from, request);
  }
  const MerkleTree& tree = context.local_store.stored().tree(keyspace.id());
  if (request.kind == Kind::children) {
    context.answer(from, 0, {.id = request.id, .body = children_asked_for(tree, request)});
    return {};
  }
  // Every member requests the roots periodically, so the clock reading rides on this reply.
  std::string last_timestamp;
  base::Writer(last_timestamp).u64(keyspace.writer.last);
  context.answer(from, 0,
                 {.id = request.id,
                  .number = static_cast<std::uint64_t>(context.wall_ms()),
                  .key = last_timestamp,
                  .body = roots_asked_for(tree, request)});
  return {};
}

}  // namespace

base::Status respond(Context& context, Keyspace& keyspace, model::NodeId from,
                     const Message& request) {
  OSTRAKA_ASSERT(request.epoch == keyspace.epoch(), "requests of other epochs are refused first");
  if (request.kind == Kind::read || request.kind == Kind::peek) {
    return answer_with_record(context, from, request);
  }
  if (request.kind == Kind::put || request.kind == Kind::offer) {
    OSTRAKA_ASSIGN(const Ticket ticket,
                   request.kind == Kind::put
                       ? context.local_store.merge_in(keyspace.id(), keyspace.definition.conflicts,
                                                      request.key, request.body)
                       : merge_all(context, keyspace, request.body));
    context.answer(from, ticket, {.id = request.id, .is_low_priority = request.is_low_priority});
    return {};
  }
  if (request.kind == Kind::check) {
    return answer_check(context, from, request);
  }
  if (request.kind == Kind::gather) {
    return answer_gather(context, keyspace, from, request);
  }
  return request.kind == Kind::forget ? forget_all(context, keyspace, request.body)
                                      : answer_repair(context, keyspace, from, request);
}

base::Result<Ticket> merge_all(Context& context, const Keyspace& keyspace, base::ByteView pairs) {
  const auto all = parse_pairs(pairs);
  if (!all.has_value()) {
    return malformed_request();
  }
  OSTRAKA_TRY(context.local_store.load_all(keyspace.id(), *all));
  Ticket last = 0;
  for (const Pair& pair : *all) {
    OSTRAKA_ASSIGN(const Ticket ticket,
                   context.local_store.merge_in(keyspace.id(), keyspace.definition.conflicts,
                                                pair.key, pair.value));
    last = std::max(last, ticket);
  }
  return last;
}

bool may_forget(const Context& context, const CachedRecord& kept) {
  const base::Result<Record> record = decode_record(kept.bytes);
  return record.has_value() && is_behind_clock(*record, context.wall_ms());
}

base::Result<bool> forget(Context& context, Keyspace& keyspace, base::ByteView key,
                          std::uint64_t hash) {
  OSTRAKA_ASSIGN(const CachedRecord* const kept, context.local_store.find(keyspace.id(), key));
  if (kept->hash != hash || hash == 0) {
    return false;
  }
  // Other replicas may keep the record a little longer, so the next local write must be later.
  OSTRAKA_ASSIGN(const Record record, decode_record(kept->bytes));
  keyspace.writer.last = std::max(keyspace.writer.last, record.highest_timestamp());
  OSTRAKA_TRY(context.local_store.put(keyspace.id(), key, {}));
  return true;
}

}  // namespace ostraka::leaderless
