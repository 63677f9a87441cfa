// Describes primary-backup messages for the tests with an authenticated but faulty peer.
#pragma once

#include "protocol/primary_backup/probe.h"
#include "protocol/primary_backup/testing/rules.h"
#include "protocol/primary_backup/types.h"
#include "protocol/testing/hostile_run.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace ostraka::protocol::primary_backup {

inline constexpr std::array kHostileRules{protection(1), availability(300), kPerformance, kChain};

// Without this shaping most generated messages would fail the first check of their flags.
inline void shape_hostile(Message& message, const Message* asked) {
  if (asked != nullptr) {
    if (static_cast<MessageKind>(asked->kind) == MessageKind::heartbeat) {
      message.index = asked->hint_index;
      message.hint_index = asked->hint_index;
      message.log_term = model::Term(1 + (asked->context % 4));  // a serial
      message.commit = model::LogIndex(asked->context);          // a time
    }
    return;
  }
  message.flags = static_cast<std::uint8_t>(message.hint_term.value() + message.commit.value() +
                                            message.from.value());
  message.context = 1 + (message.index.value() % 4);
}

// `rules` selects the replication rules, modulo their number.
inline protocol::testing::HostileEngine hostile(std::size_t rules) {
  static constexpr std::array kCarriers{static_cast<std::uint8_t>(MessageKind::append)};
  static const std::array kProbes{probe(kHostileRules[0]), probe(kHostileRules[1]),
                                  probe(kHostileRules[2]), probe(kHostileRules[3])};
  return {.probe = &kProbes.at(rules % kProbes.size()),
          .carriers = kCarriers,
          .answer_flags = 0,
          .answer_to = [](std::uint8_t kind) { return static_cast<std::uint8_t>(kind + 1); },
          .term_of = nullptr,
          .shape = shape_hostile};
}

}  // namespace ostraka::protocol::primary_backup
