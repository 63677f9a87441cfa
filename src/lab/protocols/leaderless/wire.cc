#include "lab/protocols/leaderless/wire.h"

#include "base/result.h"
#include "codec/command/operation.h"
#include "lab/protocols/leaderless/cart.h"
#include "routing/leaderless/record.h"
#include "routing/leaderless/repair/merkle_tree.h"

#include <algorithm>
#include <array>
#include <string>

namespace ostraka::lab::quorums {
namespace {

namespace product = ostraka::leaderless;
using product::Kind;

constexpr const char* kFrame = "frame";

struct Exchange {
  Kind kind;
  const char* question;
  const char* answer;
  Step step;
};
constexpr std::array kExchanges{Exchange{Kind::forward, "forward", "result", coordinates},
                                Exchange{Kind::read, "read", "copy", reads},
                                Exchange{Kind::peek, "read", "copy", reads},
                                Exchange{Kind::put, "store", "stored", writes},
                                Exchange{Kind::offer, "hand_off", "taken", is_fallback},
                                Exchange{Kind::roots, "tree_check", "tree_differs", compares},
                                Exchange{Kind::children, "tree_descend", "tree_hashes", compares},
                                Exchange{Kind::records, "tree_fetch", "tree_records", compares}};

const Exchange* exchange_of(Kind kind) {
  const auto found = std::ranges::find(kExchanges, kind, &Exchange::kind);
  return found == kExchanges.end() ? nullptr : &*found;
}

Fields values_in(base::ByteView record) {
  return {{"values", values_of(product::decode_record(record).value())}};
}

// There is only one key.
Fields values_in_pairs(base::ByteView body) {
  const std::vector<product::Pair> pairs =
      product::parse_pairs(body).value_or(std::vector<product::Pair>());
  return values_in(pairs.empty() ? base::ByteView() : pairs.front().value);
}

Fields fields_of_question(const product::Message& question) {
  if (question.kind == Kind::put) {
    return values_in(question.body);
  }
  if (question.kind == Kind::offer) {
    return values_in_pairs(question.body);
  }
  if (question.kind == Kind::children) {
    const bool is_top = question.number == static_cast<std::uint64_t>(product::Level::partition);
    return {{"to", is_top ? "branches" : "leaves"}};
  }
  codec::Operation operation;
  if (question.kind == Kind::forward &&
      codec::CommandReader(question.body).next(operation).value_or(false)) {
    return codec::is_read(operation.code) ? Fields{{"get", kKey}}
                                          : Fields{{"set", operation.value}};
  }
  return {};
}

std::optional<Wire::TraceNote> describe_request(const product::Message& question) {
  const Exchange* const exchange = exchange_of(question.kind);
  if (exchange == nullptr) {
    return std::nullopt;
  }
  return Wire::TraceNote{.message = {.kind = exchange->question,
                                     .fields = fields_of_question(question),
                                     .is_routine = question.kind == Kind::roots},
                         .step = exchange->step};
}

}  // namespace

std::optional<Wire::TraceNote> Wire::describe_answer(ProcessId to,
                                                     const WireMessage& answer) const {
  const auto asked = asked_.find({to, answer.id});
  if (asked == asked_.end()) {
    return std::nullopt;
  }
  const Exchange& exchange = *exchange_of(asked->second);
  Message told{.kind = exchange.answer, .fields = {}};
  if (answer.kind == Kind::refused) {
    const auto code = base::error_code_from(static_cast<std::uint16_t>(answer.number));
    told = {.kind = "refused",
            .fields = {{"why", base::name_of(code.value_or(base::ErrorCode::unknown_outcome))}}};
  } else if (exchange.step == reads) {
    // A record is sent only to a node that has a different record.
    const bool is_same = answer.body.empty() && answer.number != 0;
    told.fields = is_same ? Fields{{"values", "the same"}} : values_in(answer.body);
  } else if (exchange.kind == Kind::roots && answer.body.empty()) {
    told = {.kind = "tree_equal", .fields = {}, .is_routine = true};
  } else if (exchange.kind == Kind::records) {
    told.fields = values_in_pairs(answer.body);
  }
  return TraceNote{.message = std::move(told), .step = exchange.step};
}

std::vector<Wire::TraceNote> Wire::to_lab(ProcessId to, base::ByteView frame) const {
  std::vector<TraceNote> all;
  std::string routine;
  while (!frame.empty()) {
    base::Reader reader(frame);
    WireMessage said;
    const bool is_known = product::take_message(reader, said);
    const base::ByteView bytes =
        frame.substr(0, frame.size() - (is_known ? reader.remaining() : 0));
    frame.remove_prefix(bytes.size());
    const bool is_answer = said.kind == Kind::done || said.kind == Kind::refused;
    std::optional<TraceNote> told = !is_known   ? std::nullopt
                                    : is_answer ? describe_answer(to, said)
                                                : describe_request(said);
    if (told.has_value()) {
      told->message.hidden.set(kFrame, bytes);
      all.push_back(*std::move(told));
    } else {
      routine += bytes;
    }
  }
  if (!routine.empty()) {
    all.push_back({.message = {.kind = "heartbeat",
                               .fields = {},
                               .hidden = {{kFrame, std::move(routine)}},
                               .is_routine = true}});
  }
  return all;
}

base::ByteView Wire::from_lab(ProcessId from, const Message& message) {
  const base::ByteView frame = message.hidden.text(kFrame);
  base::Reader reader(frame);
  if (WireMessage said; product::take_message(reader, said) && exchange_of(said.kind) != nullptr) {
    asked_[{from, said.id}] = said.kind;
  }
  return frame;
}

}  // namespace ostraka::lab::quorums
