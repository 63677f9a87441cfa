// Tests the session consistency checker on known histories and against a brute-force search.
#include "sim/check/sessions.h"

#include "base/prng.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <sstream>
#include <string>
#include <vector>

namespace ostraka::check::session_test {
namespace {

using Level = SessionLevel;
using History = std::vector<Operation>;

constexpr std::array kOrderedLevels{Level::sequential,       Level::causal,
                                    Level::read_your_writes, Level::monotonic_reads,
                                    Level::monotonic_writes, Level::writes_follow_reads};

void append(History& history, std::uint64_t process, char kind, std::string key, ValueId value) {
  const bool writes = kind == 'w' || kind == 'u';
  history.push_back({.process = process,
                     .function = writes ? Function::write : Function::read,
                     .key = std::move(key),
                     .argument = writes ? value : kAbsent,
                     .observed = writes ? kAbsent : value,
                     .unknown = kind == 'u',
                     .is_final = kind == 'f',
                     .line = history.size() + 1});
}

// "wx1 ry0 | rx1": sessions of writes, reads, writes of unknown outcome and final reads.
History sessions(const std::string& text) {
  History history;
  std::istringstream words(text);
  std::uint64_t process = 0;
  for (std::string word; words >> word;) {
    if (word == "|") {
      ++process;
    } else {
      append(history, process, word[0], word.substr(1, 1), static_cast<ValueId>(word[2] - '0'));
    }
  }
  return history;
}

std::string spelled(const History& history) {
  std::string text;
  for (const Operation& each : history) {
    const bool writes = each.function == Function::write;
    text += " " + std::to_string(each.process) +
            (!writes        ? "r"
             : each.unknown ? "u"
                            : "w") +
            each.key + std::to_string(writes ? each.argument : each.observed);
  }
  return text;
}

SessionReport judged(Level level, const History& history, const SessionBudget& budget = {}) {
  base::Result<SessionReport> report = check_sessions(level, history, budget);
  EXPECT_TRUE(report.has_value()) << report.error().context;
  return report.value_or(SessionReport());
}

// The initials of the violated levels.
std::string broken(const std::string& text) {
  constexpr std::array kInitials{"S", "C", "RYW", "MR", "MW", "WFR"};
  std::string levels;
  for (std::size_t i = 0; i < kOrderedLevels.size(); ++i) {
    if (judged(kOrderedLevels.at(i), sessions(text)).verdict != Verdict::valid) {
      levels += (levels.empty() ? "" : " ") + std::string(kInitials.at(i));
    }
  }
  return levels;
}

std::string_view anomaly_in(Level level, const std::string& text) {
  return name_of(judged(level, sessions(text)).anomaly);
}

TEST(Sessions, EachKnownHistoryBreaksItsLevelsAndNoOther) {
  EXPECT_EQ(broken(""), "");
  EXPECT_EQ(broken("wx1 wx2 | rx0 rx1 rx1 rx2 | rx0"), "");
  EXPECT_EQ(broken("wx1 rx0"), "S C RYW");
  EXPECT_EQ(broken("wx1 wx2 | rx2 rx1"), "S C MR MW WFR");
  EXPECT_EQ(broken("wx1 wy1 | ry1 rx0"), "S C MW");
  EXPECT_EQ(broken("wx1 | rx1 wy1 | ry1 rx0"), "S C WFR");
  EXPECT_EQ(broken("wx1 wy1 | ry1 wz1 | rz1 rx0"), "S C");
  EXPECT_EQ(broken("wx1 ry0 | wy1 rx0"), "S");
  EXPECT_EQ(broken("wx1 | wy1 | rx1 ry0 | ry1 rx0"), "S");
}

TEST(Sessions, AWriteOfUnknownOutcomeMayComeLateOrNever) {
  EXPECT_EQ(broken("ux1 rx0"), "");
  EXPECT_EQ(broken("ux1 wx2 rx2 rx1"), "");
  EXPECT_EQ(broken("ux1 rx1 rx0"), "S C MR MW WFR");
  EXPECT_EQ(broken("wy1 ux1 | rx1 ry0"), "S C MW");
}

TEST(Sessions, AnomaliesHaveTheirNames) {
  EXPECT_EQ(anomaly_in(Level::causal, "wx1 | ry1"), "thin-air-read");
  EXPECT_EQ(anomaly_in(Level::causal, "rx1 wy1 | ry1 wx1"), "cyclic-causality");
  EXPECT_EQ(anomaly_in(Level::causal, "wx1 rx0"), "initial-read");
  EXPECT_EQ(anomaly_in(Level::causal, "wx1 wx2 rx1"), "overwritten-read");
  EXPECT_EQ(anomaly_in(Level::causal, "wx1 rx2 | wx2 rx1"), "cyclic-conflict");
  EXPECT_EQ(anomaly_in(Level::sequential, "wx1 ry0 | wy1 rx0"), "no-single-order");
}

// No pair of writes can be ordered by inference alone, yet all four combinations fail.
TEST(Sessions, TheSearchFindsWhatCannotBeInferred) {
  const std::string writers = "wx1 wa1 | wx2 wb1 | wy1 wc1 | wy2 wd1 | ";
  const std::string readers = "ra1 rb1 ry1 | ra1 rb1 ry2 | rc1 rd1 rx1";
  EXPECT_EQ(broken(writers + readers), "");
  EXPECT_EQ(broken(writers + readers + " | rc1 rd1 rx2"), "S");
  EXPECT_EQ(
      judged(Level::sequential, sessions(writers + readers + " | rc1 rd1 rx2"), {.states_max = 0})
          .verdict,
      Verdict::undecided);
}

TEST(Sessions, FinalReadsMustAgree) {
  EXPECT_EQ(anomaly_in(Level::eventual, "wx1 wx2 rx0 | rx2 rx1 fx2 | fx2"), "none");
  EXPECT_EQ(anomaly_in(Level::eventual, "wx1 | wx2 fx2 | fx1"), "divergence");
  EXPECT_EQ(anomaly_in(Level::eventual, "wx1 | fx0"), "lost-write");
  EXPECT_EQ(anomaly_in(Level::eventual, "ux1 | fx0"), "none");
  EXPECT_EQ(anomaly_in(Level::eventual, "wx1 | rx2 fx1"), "thin-air-read");
  EXPECT_EQ(judged(Level::eventual, sessions("wx1 rx1")).verdict, Verdict::undecided);
  EXPECT_FALSE(check_sessions(Level::eventual, sessions("wx1 fx1 wx2")).has_value());
}

TEST(Sessions, IndistinguishableWritesAreRefused) {
  const auto twice = check_sessions(Level::causal, sessions("wx1 | wx1"));
  ASSERT_FALSE(twice.has_value());
  EXPECT_TRUE(twice.error().context.starts_with("line 2"));
  EXPECT_FALSE(check_sessions(Level::causal, sessions("wx0")).has_value());
  EXPECT_TRUE(check_sessions(Level::causal, sessions("wx1 wy1")).has_value());
}

// Six sessions whose reads lag the newest state but never go back.
History long_history(std::size_t size) {
  base::Prng prng(7);
  History history;
  std::map<std::string, std::vector<ValueId>> values;  // each value is its write's number
  std::array<ValueId, 6> seen{};
  for (ValueId newest = 0; history.size() < size;) {
    const std::uint64_t process = prng.below(seen.size());
    const std::string key = "k" + std::to_string(prng.below(8));
    std::vector<ValueId>& of_key = values[key];
    ValueId& state = seen.at(process);
    if (prng.chance(1, 3)) {
      of_key.push_back(state = ++newest);
      append(history, process, 'w', key, newest);
      continue;
    }
    state += static_cast<ValueId>(prng.below(newest - state + 1));
    const auto behind = std::ranges::upper_bound(of_key, state);
    append(history, process, 'r', key, behind == of_key.begin() ? kAbsent : *(behind - 1));
  }
  return history;
}

TEST(Sessions, ALongHistoryIsDecidedAndItsViolationShown) {
  History history = long_history(10'000);
  for (const Level level : kOrderedLevels) {
    EXPECT_EQ(judged(level, history).verdict, Verdict::valid) << name_of(level);
  }
  EXPECT_EQ(judged(Level::causal, history, {.steps_max = 10'000}).verdict, Verdict::undecided);
  EXPECT_EQ(judged(Level::causal, history, {.cells_max = 10'000}).verdict, Verdict::undecided);
  EXPECT_EQ(judged(Level::causal, history, {.edges_max = 1}).verdict, Verdict::undecided);
  History crossed = sessions("wx1 ry0 | wy1 rx0");
  for (Operation& each : history) {
    each.line += each.line > history.size() / 2 ? crossed.size() : 0;
  }
  for (Operation& each : crossed) {
    each.line += history.size() / 2;
  }
  history.insert(history.end(), crossed.begin(), crossed.end());
  EXPECT_EQ(judged(Level::causal, history).verdict, Verdict::valid);
  EXPECT_EQ(spelled(judged(Level::sequential, history).operations), spelled(crossed));
}

// Applies the definitions literally, by trying every order.
class EveryOrder {
 public:
  static constexpr std::size_t kSizeMax = 16;

  explicit EveryOrder(const History& history) : history_(history), size_(history.size()) {
    for (std::size_t b = 0; b < size_; ++b) {
      for (std::size_t a = 0; a < size_; ++a) {
        session_[b][a] = a < b && history[a].process == history[b].process && !history[a].unknown;
        source_[b][a] = is_write(a) && !is_write(b) && history[a].key == history[b].key &&
                        history[a].argument == history[b].observed;
      }
      writes_[b] = is_write(b);
      causes_[b] = session_[b] | source_[b];
    }
    for (std::size_t round = 0; round < size_; ++round) {
      for (std::size_t b = 0; b < size_; ++b) {
        causes_[b] |= all_of(causes_, causes_[b]);
      }
    }
  }

  [[nodiscard]] bool keeps(Level level) const {
    Relation before = causes_;
    for (std::size_t read = 0; read < size_; ++read) {
      const Set known = is_write(read) ? Set() : known_to(read, level);
      for (std::size_t write = 0; write < size_; ++write) {
        if (!known[write] || history_[write].key != history_[read].key || source_[read][write]) {
          continue;
        }
        if (source_[read].none()) {
          return false;
        }
        for (std::size_t returned = 0; returned < size_; ++returned) {
          before[returned][write] = before[returned][write] || source_[read][returned];
        }
      }
    }
    return goes_on(level == Level::sequential ? session_ : before, level, Set(), {});
  }

 private:
  using Set = std::bitset<kSizeMax>;
  using Relation = std::array<Set, kSizeMax>;  // indexed by the later event

  [[nodiscard]] bool is_write(std::size_t at) const {
    return history_[at].function == Function::write;
  }
  [[nodiscard]] Set all_of(const Relation& relation, Set members) const {
    Set all;
    for (std::size_t at = 0; at < size_; ++at) {
      all |= members[at] ? relation[at] : Set();
    }
    return all;
  }

  [[nodiscard]] Set known_to(std::size_t read, Level level) const {
    Set was_read = all_of(source_, session_[read]) | source_[read];
    switch (level) {
      case Level::read_your_writes:
        return session_[read] & writes_;
      case Level::monotonic_reads:
        return was_read;
      case Level::monotonic_writes:
        return was_read | (all_of(session_, was_read) & writes_);
      case Level::writes_follow_reads:
        for (std::size_t round = 0; round < size_; ++round) {
          was_read |= all_of(source_, all_of(session_, was_read));
        }
        return was_read;
      case Level::causal:
        return causes_[read] & writes_;
      case Level::sequential:
      case Level::eventual:
        break;
    }
    return {};
  }

  // Only `sequential` needs backtracking; at the other levels any enabled event may run.
  [[nodiscard]] bool goes_on(const Relation& before, Level level, Set done,
                             std::array<ValueId, 2> values) const {
    for (std::size_t at = 0; at < size_; ++at) {
      const std::size_t key = history_[at].key == "x" ? 0 : 1;
      if (done[at] || (before[at] & ~done).any() ||
          (level == Level::sequential && !is_write(at) && values[key] != history_[at].observed)) {
        continue;
      }
      std::array<ValueId, 2> then = values;
      then[key] = is_write(at) ? history_[at].argument : values[key];
      const bool ends = goes_on(before, level, Set(done).set(at), then);
      if (ends || level != Level::sequential) {
        return ends;
      }
    }
    return done.count() == size_;
  }

  const History& history_;
  std::size_t size_;
  Relation session_{};
  Relation source_{};
  Relation causes_{};
  Set writes_;
};

History random_history(base::Prng& prng) {
  History history;
  std::map<std::string, ValueId> written;
  const std::uint64_t processes = 2 + prng.below(3);
  for (std::uint64_t left = 4 + prng.below(7); left > 0; --left) {
    const std::string key = prng.chance(1, 2) ? "x" : "y";
    ValueId& newest = written[key];
    if (prng.chance(2, 5)) {
      append(history, prng.below(processes), prng.chance(1, 6) ? 'u' : 'w', key, ++newest);
    } else {
      const auto back = static_cast<ValueId>(prng.chance(1, 3) ? 0 : prng.below(newest + 1));
      append(history, prng.below(processes), 'r', key, newest - back);
    }
  }
  if (prng.chance(1, 4)) {  // so that some reads see later writes
    std::swap(history[prng.below(history.size())], history.back());
  }
  for (std::size_t at = 0; at < history.size(); ++at) {
    history[at].line = at + 1;
  }
  return history;
}

TEST(Sessions, AgreesWithTryingEveryOrder) {
  constexpr int kHistories = 6'000;
  base::Prng prng(1);
  std::map<Level, int> invalid;
  for (int round = 0; round < kHistories; ++round) {
    const History history = random_history(prng);
    for (const Level level : kOrderedLevels) {
      const SessionReport report = judged(level, history);
      ASSERT_EQ(report.verdict,
                EveryOrder(history).keeps(level) ? Verdict::valid : Verdict::invalid)
          << name_of(level) << spelled(history);
      if (report.verdict == Verdict::invalid) {
        ++invalid[level];
        ASSERT_FALSE(EveryOrder(report.operations).keeps(level))
            << name_of(level) << spelled(report.operations);
      }
    }
  }
  for (const Level level : kOrderedLevels) {
    EXPECT_GT(invalid[level], kHistories / 20) << name_of(level);
    EXPECT_LT(invalid[level], kHistories * 3 / 4) << name_of(level);
  }
  EXPECT_GT(invalid[Level::sequential], invalid[Level::causal]);
}

}  // namespace
}  // namespace ostraka::check::session_test
