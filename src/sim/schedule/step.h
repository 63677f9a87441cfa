// The grammar of exact schedules. docs/reference/simulator.md explains each step and value.
//
//   STEP   await COND [or COND …] [within MS] · demand COND [or COND …] [within MS]
//          expect COND [or COND …] · wait MS · note NAME VALUE
//          hold KIND FROM TO · release|pass|drop FROM TO      (message_control.h)
//          quiet|loud NODE|all · campaign NODE · elect NODE
//          change NODE +NODE|-NODE · transfer NODE NODE
//          die_at_event NODE K · plant [unwatched]
//          write|remove|read|read_follower CLIENT NODE
//          anything else is a fault                           (faults/faults.h)
//   COND   VALUE <|<=|=|!=|>=|> VALUE · role NODE|any =|!= ROLE · down|up NODE
//          sent|held KIND FROM TO · lease|no_lease NODE · refused · accepted
//          open|ok|failed|unknown|ended CLIENT · settled
//   VALUE  NUMBER · noted NAME · elections · highest_term · shards · merged · marked NAME
//          term|last|durable|commit|applied|voters|version|sending|receiving|copies NODE
//          each optionally followed by + NUMBER
//
// Threads: values only.
#pragma once

#include "base/time.h"
#include "protocol/core/effects.h"
#include "sim/schedule/message_control.h"
#include "sim/workloads/workload.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::sim {

struct Operand {
  enum class Kind : std::uint8_t {
    number,
    note,
    term,
    last,
    durable,
    commit,
    applied,
    voters,
    version,
    sending,
    receiving,
    replicas,
    elections,
    highest_term,
    shards,
    merged,
    marked
  };
  Kind kind = Kind::number;
  std::int64_t number = 0;
  std::string note;  // name of a note or a mark
  model::NodeId node;
  std::int64_t plus = 0;
};

enum class Compare : std::uint8_t { less, at_most, equal, unequal, at_least, greater };

struct Condition {
  enum class Kind : std::uint8_t {
    compare,
    role,
    down,
    sent,
    held,
    lease,
    change_refused,
    client,
    settled
  };
  Kind kind = Kind::compare;
  bool negated = false;
  Operand left;
  Compare compare = Compare::equal;
  Operand right;
  protocol::Role role = protocol::Role::follower;
  model::NodeId node;
  MessageRule rule;
  std::size_t client = 0;
  std::vector<OrderState> states;
};

struct Step {
  enum class Kind : std::uint8_t {
    await,
    expect,
    demand,
    wait,
    note,
    hold,
    release,
    pass,
    drop,
    quiet,
    loud,
    campaign,
    elect,
    change,
    transfer,
    die_at_event,
    plant,
    order,
    fault
  };
  Kind kind = Kind::fault;
  std::vector<Condition> any_of;
  base::Duration time;  // duration of wait; timeout of await, demand, campaign, elect
  std::string name;     // for note
  Operand value;        // for note
  MessageRule rule;
  model::NodeId node;      // none = all
  model::NodeId other;     // for change and transfer
  bool adds = false;       // for change
  bool unwatched = false;  // for plant
  std::uint64_t event = 0;
  std::size_t client = 0;
  OrderKind order = OrderKind::write;
  std::vector<std::string> words;  // as written
  std::uint32_t line = 0;
};

// Returns nullopt on a syntax error. `engine` supplies the message kinds.
[[nodiscard]] std::optional<Step> parse_step(const std::vector<std::string>& words,
                                             std::uint32_t line,
                                             const protocol::EngineProbe& engine);

}  // namespace ostraka::sim
