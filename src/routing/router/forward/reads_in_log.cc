#include "routing/router/forward/reads_in_log.h"

#include "codec/command/operation.h"

namespace ostraka::router {
namespace {

// Limit for the expected total result size of the reads in flight.
constexpr std::size_t kAnswersMax = std::size_t{16} << 20;
// Results can grow at any time, so at most about two thousand reads are in flight.
constexpr std::size_t kAnswerMin = std::size_t{8} << 10;

// Operations that return one value or a number. Scans and multi-element reads wait instead.
bool is_small(codec::OpCode code) {
  using codec::OpCode;
  constexpr OpCode kSmall[] = {
      OpCode::get,           OpCode::exists,         OpCode::string_length, OpCode::get_range,
      OpCode::expiry_of,     OpCode::log_time,       OpCode::type_of,       OpCode::encoding_of,
      OpCode::element_count, OpCode::element_get,    OpCode::list_index,    OpCode::sorted_rank,
      OpCode::get_bit,       OpCode::count_bits,     OpCode::find_bit,      OpCode::refuse,
      OpCode::note,          OpCode::field_expiries, OpCode::follows};
  return std::ranges::find(kSmall, code) != std::end(kSmall);
}

}  // namespace

bool ReadsInLog::takes(const Call& call) const {
  if (call.consistency.kind != ConsistencyKind::linearizable ||
      in_flight_ * std::max(largest_answer_, kAnswerMin) >= kAnswersMax) {
    return false;
  }
  codec::CommandReader reader(call.command.view());
  codec::Operation operation;
  for (;;) {
    const base::Result<bool> more = reader.next(operation);
    if (!more.has_value() || (*more && !is_small(operation.code))) {
      return false;
    }
    if (!*more) {
      return true;
    }
  }
}

}  // namespace ostraka::router
