// A protocol whose behaviour the test scripts.
#pragma once

#include "base/assert.h"
#include "protocol/core/effects.h"
#include "protocol/core/event.h"
#include "protocol/core/protocol.h"

#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::replica::testing {

// Records events and answers them with a function.
class ScriptedProtocol final : public protocol::Protocol {
 public:
  using OnStep = std::function<void(const protocol::EventBody&, protocol::Effects&)>;

  void step(const protocol::Event& event, protocol::Effects& effects) override {
    OSTRAKA_ASSERT(!inside_, "one event at a time");
    inside_ = true;
    events.push_back(event.body);
    if (on_step) {
      on_step(event.body, effects);
    }
    inside_ = false;
  }
  protocol::ProtocolStatus status() const override {
    protocol::ProtocolStatus status = status_now;
    status.lease_until =
        lease ? base::Instant::never() - base::Duration::seconds(1) : base::Instant();
    return status;
  }
  const model::Configuration& configuration() const override { return configuration_now; }
  std::vector<model::Member> possible_members() const override { return configuration_now.voters; }
  model::Term term_at(model::LogIndex) const override { return model::Term(1); }
  // The lease is finite, as with more than one voter.
  void set_timeouts(const model::Timeouts&) override {}
  bool lease_covers(base::Instant now) const override {
    return lease && now < base::Instant::never() - base::Duration::seconds(1);
  }
  bool tail_lease_covers(base::Instant) const override { return tail_lease; }
  std::string describe(const protocol::TraceRecord&) const override { return {}; }
  model::LogIndex commit_index() const override { return status_now.commit; }

  template <typename T>
  [[nodiscard]] std::vector<T> seen() const {
    std::vector<T> found;
    for (const protocol::EventBody& body : events) {
      if (const T* event = std::get_if<T>(&body); event != nullptr) {
        found.push_back(*event);
      }
    }
    return found;
  }

  OnStep on_step;
  std::vector<protocol::EventBody> events;
  protocol::ProtocolStatus status_now;
  model::Configuration configuration_now;
  bool lease = false;
  bool tail_lease = false;

 private:
  bool inside_ = false;
};

}  // namespace ostraka::replica::testing
