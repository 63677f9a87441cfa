// A participant in an atomic commitment protocol with a single in-doubt state between its vote and
// the decision. Subclasses define where the vote goes and whom to ask after a timeout.
//
// Stable storage: "vote", written before a yes is sent, and "outcome". Threads: none. Limits: one
// transaction per run.
#pragma once

#include "lab/core/parameters.h"
#include "lab/core/process.h"

#include <cstdint>

namespace ostraka::lab::commit {

inline constexpr int kVoteStep = 2;  // on the page of every protocol that uses this

class Participant : public Process {
 public:
  void step(const Event& event, Effects& effects) override;

 protected:
  enum class State : std::uint8_t { working, in_doubt, committed, aborted };

  // Asks for the outcome after every `silence` in doubt. With `is_forced`, the vote is durable
  // before it is sent.
  Participant(const Birth& birth, base::Duration silence, bool is_forced = true);

  virtual void on_message(ProcessId from, const Message& message, base::Instant now,
                          Effects& effects) = 0;
  virtual void send_vote(bool is_yes, Effects& effects) = 0;
  // Sends the query. The base class schedules the next attempt.
  virtual void ask(Effects& effects) = 0;

  // Handles a prepare request by voting.
  void prepare(base::Instant now, Effects& effects);
  // Requires a yes vote.
  void commit(Effects& effects);
  // Does nothing after a decision.
  void abort(const char* why, Effects& effects);
  [[nodiscard]] State state() const { return state_; }

 private:
  void recover(base::Instant now, Effects& effects);
  void ask_again(base::Instant now, Effects& effects);
  void show(Effects& effects) const;

  base::Duration silence_;
  bool is_forced_;
  bool is_restart_;
  State state_ = State::working;
  bool is_refusing_ = false;
};

}  // namespace ostraka::lab::commit
