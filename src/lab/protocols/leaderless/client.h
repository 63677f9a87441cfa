// A shopping cart client. It runs one operation at a time, through the node that the scenario
// names, and never retries.
//
//   get          reads the cart
//   add ITEM     reads the cart and writes it back with one more item
//   set ITEM     overwrites the cart with this item
//
// With the parameter `context` it reads all siblings (`get_all`) and writes with their context
// (`put`); otherwise it sends `get` and `set`. A request has a `number`, and a write has a `value`.
// Outputs: `begins`, followed by `written`, `read` or `failed`. Threads: none.
#pragma once

#include "lab/core/declaration.h"
#include "lab/core/process.h"
#include "routing/router/router.h"

#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::lab::quorums {

// Scenario operations, at time `ms` through the node with the given number.
[[nodiscard]] Operation get(std::int64_t ms, std::string client, std::int64_t node);
[[nodiscard]] Operation add(std::int64_t ms, std::string client, std::int64_t node,
                            std::string item);
[[nodiscard]] Operation set(std::int64_t ms, std::string client, std::int64_t node,
                            std::string item);
// Makes the operation wait for every owner, overriding the parameter `level`.
[[nodiscard]] Operation of_all(Operation operation);

// Its choices are those of OSTRAKA.CONSISTENCY.
[[nodiscard]] Parameter level_parameter();

class CartClient final : public Process {
 public:
  CartClient(const Birth& birth, const Parameters& parameters);
  void step(const Event& event, Effects& effects) override;

 private:
  void begin(base::Instant now, Effects& effects);
  void ask(Message request, base::Instant now, Effects& effects);
  void on_answer(const Message& answer, base::Instant now, Effects& effects);
  void end(base::Instant now, Effects& effects);

  std::int64_t nodes_;
  bool uses_context_;
  router::ConsistencyLevel level_;
  std::deque<Input> wanted_;  // the first is in progress
  std::int64_t number_;       // number of the current request
};

}  // namespace ostraka::lab::quorums
