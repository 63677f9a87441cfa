#include "codec/cluster/migration_fence.h"

#include "codec/command/result_array.h"
#include "codec/txn/transaction.h"

namespace ostraka::codec {
namespace {

constexpr std::uint8_t kProgressFormat = 1;

bool is_gate_state(std::int64_t number) {
  return number >= 0 && number <= static_cast<std::int64_t>(GateState::filling);
}

}  // namespace

std::string set_gate_command(model::KeyspaceId keyspace, base::ByteView position,
                             const GateOrder& order) {
  std::string rest;
  base::Writer writer(rest);
  writer.varint(order.attempt);
  writer.i64(order.moment);
  const Operation operation{.code = OpCode::set_gate,
                            .keyspace = keyspace,
                            .flags = static_cast<std::uint32_t>(order.state),
                            .number = static_cast<std::int64_t>(order.epoch),
                            .number2 = static_cast<std::int64_t>(order.round),
                            .deadline_ms = order.log_time_ms,
                            .key = position,
                            .value = rest};
  return command_of({&operation, 1});
}

std::optional<GateOrder> read_gate_order(const Operation& set_gate) {
  base::Reader in(set_gate.value);
  const std::uint64_t attempt = in.varint();
  const std::int64_t moment = in.i64();
  if (!in.finished() || !is_gate_state(set_gate.flags) || set_gate.number < 0 ||
      set_gate.number2 < 0) {
    return std::nullopt;
  }
  return GateOrder{.state = static_cast<GateState>(set_gate.flags),
                   .epoch = static_cast<std::uint64_t>(set_gate.number),
                   .attempt = attempt,
                   .round = static_cast<std::uint64_t>(set_gate.number2),
                   .log_time_ms = set_gate.deadline_ms,
                   .moment = moment};
}

void write_gate_report(const GateReport& report, ResultWriter& out) {
  out.array(7);
  out.bytes(report.upper);
  out.integer(static_cast<std::int64_t>(report.state));
  out.integer(static_cast<std::int64_t>(report.round));
  out.integer(report.is_spoiled ? 1 : 0);
  out.integer(report.is_drained ? 1 : 0);
  out.integer(report.log_time_ms);
  out.integer(report.moment);
}

std::optional<GateReport> read_gate_report(base::ByteView result) {
  const auto fields = read_array<7>(result);
  if (!fields.has_value() || !is_gate_state((*fields)[1].integer)) {
    return std::nullopt;
  }
  const auto& [upper, state, round, spoiled, drained, time, moment] = *fields;
  return GateReport{.upper = std::string(upper.bytes),
                    .state = static_cast<GateState>(state.integer),
                    .round = static_cast<std::uint64_t>(round.integer),
                    .is_spoiled = spoiled.integer != 0,
                    .is_drained = drained.integer != 0,
                    .log_time_ms = time.integer,
                    .moment = moment.integer};
}

std::string pieces_of_command(model::KeyspaceId keyspace, base::ByteView position,
                              const PiecesWish& wish) {
  const Operation operation{.code = OpCode::pieces_of,
                            .keyspace = keyspace,
                            .flags = wish.bytes,
                            .number = static_cast<std::int64_t>(wish.epoch),
                            .number2 = static_cast<std::int64_t>(wish.pass),
                            .key = position,
                            .key2 = wish.cursor};
  return command_of({&operation, 1});
}

PiecesWish read_pieces_wish(const Operation& pieces_of) {
  return {.epoch = static_cast<std::uint64_t>(pieces_of.number),
          .pass = static_cast<std::uint64_t>(pieces_of.number2),
          .bytes = pieces_of.flags,
          .cursor = pieces_of.key2};
}

void append_piece(std::string& list, const Piece& piece) {
  base::Writer out(list);
  out.bytes(piece.key);
  out.bytes(piece.content);
}

Operation put_piece_operation(model::KeyspaceId keyspace, std::uint64_t epoch, const Piece& piece) {
  return {.code = OpCode::put_piece,
          .keyspace = keyspace,
          .number = static_cast<std::int64_t>(epoch),
          .key = piece.key,
          .value = piece.content};
}

void write_piece_page(const PiecePage& page, base::ByteView list, ResultWriter& out) {
  out.array(4);
  out.bytes(page.upper);
  out.bytes(page.cursor);
  out.integer(static_cast<std::int64_t>(page.keys));
  out.bytes(list);
}

std::optional<PiecePage> read_piece_page(base::ByteView result) {
  const auto fields = read_array<4>(result);
  if (!fields.has_value()) {
    return std::nullopt;
  }
  const auto& [upper, cursor, keys, list] = *fields;
  PiecePage page{.upper = upper.bytes,
                 .cursor = cursor.bytes,
                 .keys = static_cast<std::uint64_t>(keys.integer)};
  base::Reader in(list.bytes);
  while (in.ok() && in.remaining() > 0) {
    page.pieces.push_back({.key = in.bytes(), .content = in.bytes()});
  }
  return in.ok() ? std::optional(std::move(page)) : std::nullopt;
}

std::string encode_progress(const MoveProgress& progress) {
  std::string encoded;
  base::Writer out(encoded);
  out.u8(kProgressFormat);
  out.varint(progress.epoch);
  out.varint(progress.attempt);
  out.u8(progress.is_taken_back ? 1 : 0);
  out.varint(progress.pass);
  out.bytes(progress.position);
  out.bytes(progress.cursor);
  out.varint(progress.keys);
  out.varint(progress.bytes);
  return encoded;
}

std::optional<MoveProgress> decode_progress(base::ByteView encoded) {
  base::Reader in(encoded);
  const std::uint8_t format = in.u8();
  MoveProgress progress{.epoch = in.varint(),
                        .attempt = in.varint(),
                        .is_taken_back = in.u8() != 0,
                        .pass = in.varint(),
                        .position = std::string(in.bytes()),
                        .cursor = std::string(in.bytes()),
                        .keys = in.varint(),
                        .bytes = in.varint()};
  return in.finished() && format == kProgressFormat ? std::optional(std::move(progress))
                                                    : std::nullopt;
}

}  // namespace ostraka::codec
