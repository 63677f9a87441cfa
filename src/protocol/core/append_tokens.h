// Tracks an engine's log writes in flight: which are durable, and which messages wait for them.
//
// Value types without I/O or threads. They grow with the writes in flight and never shrink, so the
// steady state allocates nothing. A completion that does not match its write is a driver bug and
// aborts the process.
#pragma once

#include "model/ids.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "protocol/core/message.h"
#include "protocol/core/ring.h"

namespace ostraka::protocol {

// Tokens increase, and writes become durable in token order.
class AppendTokens {
 public:
  [[nodiscard]] AppendToken issued() const { return issued_; }
  [[nodiscard]] AppendToken done() const { return done_; }
  [[nodiscard]] bool is_durable(AppendToken token) const { return token <= done_; }

  // Assigns a token to this step's append. Repeated calls in one step have no effect.
  void open(Append& append);
  // Finishes the append at the end of the step. See Append for `term` and `index`.
  void close(Append& append, model::Term term, model::LogIndex index);
  void complete(const Durable& event);
  // Adds an empty message that is sent now, or as soon as `after` is durable.
  Message& message_after(AppendToken after, Effects& out) const {
    if (is_durable(after)) {
      return out.send_now.add();
    }
    DelayedMessage& delayed = out.send_after_durable.add();
    delayed.token = after;
    return delayed.message;
  }

 private:
  struct UnderWay {
    AppendToken token;
    model::Term term;
    model::LogIndex index;
  };

  AppendToken issued_;
  AppendToken done_;
  Ring<UnderWay> under_way_;
};

// The durable index of a log that changes only by appending and by truncating a suffix.
class DurableIndex {
 public:
  // Every entry up to here is durable.
  [[nodiscard]] model::LogIndex index() const { return index_; }

  // Call it after recovery, when the whole log is durable.
  void start_at(model::LogIndex last) { index_ = last; }
  // Records a write in flight that ends at `last`.
  void add(AppendToken token, model::LogIndex last) { under_way_.push_back({token, last}); }
  void complete(AppendToken done);
  // Shortens the range covered by writes that are still in flight.
  void truncate(model::LogIndex from);
  // The log restarts after a snapshot; earlier writes no longer cover any of it.
  void restart_at(model::LogIndex base);

 private:
  struct Covers {
    AppendToken token;
    model::LogIndex last;
  };

  model::LogIndex index_;
  Ring<Covers> under_way_;
};

}  // namespace ostraka::protocol
