// Renders the replies that must be computed from the results of the operations.
#include "gateway/resp/command/errors.h"
#include "gateway/resp/command/plan.h"
#include "gateway/resp/types/hyperloglog/cardinality.h"

#include <iterator>

namespace ostraka::gateway::resp {
namespace {

using codec::RespWriter;
using codec::ResultReader;
using codec::ResultValue;
using codec::ValueKind;

bool write_cardinality(ResultReader& results, RespWriter& reply) {
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (value.kind == ValueKind::failure) {
    reply.error(failure_reply(value));
    return true;
  }
  RegisterHistogram counts{};
  if (value.kind != ValueKind::array || value.integer != std::ssize(counts)) {
    return false;
  }
  for (std::int64_t& count : counts) {
    if (!results.take(value) || value.kind != ValueKind::integer) {
      return false;
    }
    count = value.integer;
  }
  reply.integer(estimate_cardinality(counts));
  return true;
}

bool write_repeated_sum(base::ByteView repetitions, ResultReader& results, RespWriter& reply) {
  std::uint64_t sum = 0;
  ResultValue value;
  for (base::Reader in(repetitions); in.ok() && in.remaining() > 0;) {
    if (!results.take(value) || value.kind != ValueKind::integer) {
      return false;
    }
    sum += in.varint() * static_cast<std::uint64_t>(value.integer);
  }
  reply.integer(static_cast<std::int64_t>(sum));
  return true;
}

bool write_noted(std::uint32_t operations, ResultReader& results, RespWriter& reply) {
  ResultValue value;
  if (!results.take(value)) {
    return false;
  }
  if (value.kind == ValueKind::failure) {
    reply.error(failure_reply(value));
    return true;
  }
  if (value.kind != ValueKind::bytes || value.bytes.empty()) {
    return false;
  }
  const auto note = static_cast<Note>(value.bytes.front());
  const base::ByteView details = value.bytes.substr(1);
  switch (note) {
    case Note::lcs:
      return render_lcs(details, results, reply);
    case Note::sorted:
      return render_sorted(details, results, reply);
    case Note::repeated:
      return write_repeated_sum(details, results, reply);
    case Note::geo_positions:
    case Note::geo_hashes:
    case Note::geo_distance:
    case Note::geo_search:
      return render_geo(note, details, operations - 1, results, reply);
  }
  return false;
}

}  // namespace

bool render_computed(Render render, std::uint32_t operations, ResultReader& results,
                     RespWriter& reply) {
  if (render == Render::cardinality) {
    return write_cardinality(results, reply);
  }
  if (render == Render::dumped) {
    return render_dumped(results, reply);
  }
  if (render == Render::restored || render == Render::replaced) {
    return render_restored(render, operations, results, reply);
  }
  return write_noted(operations, results, reply);
}

}  // namespace ostraka::gateway::resp
