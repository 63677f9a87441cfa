// A client with a shopping cart. It does one operation at a time, each through the node that the
// scenario names, and repeats none.
//
//   get          reads the cart
//   add ITEM     reads it, and writes it back with one more item
//   set ITEM     writes a cart of this item, whatever there was
//
// With the parameter `context` it reads all siblings (`get_all`) and writes with the context that
// came with them (`put`); else it sends `get` and `set`. A request has a `number`, a write its
// `value`. Outputs: `begins` and then `written`, `read` or `failed`. Threads: none.
#pragma once

#include "lab/core/declaration.h"
#include "lab/core/process.h"
#include "router/router.h"

#include <cstdint>
#include <deque>
#include <string>

namespace ostraka::lab::quorums {

// The operations, at so many milliseconds through the node with this number.
[[nodiscard]] Operation get(std::int64_t ms, std::string client, std::int64_t node);
[[nodiscard]] Operation add(std::int64_t ms, std::string client, std::int64_t node,
                            std::string item);
[[nodiscard]] Operation set(std::int64_t ms, std::string client, std::int64_t node,
                            std::string item);
// It waits for every owner, whatever the parameter `level` says.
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
  std::deque<Input> wanted_;  // the first is under way
  std::int64_t number_;       // of the request that is
};

}  // namespace ostraka::lab::quorums
