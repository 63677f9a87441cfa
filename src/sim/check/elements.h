// Checks the history of one list or set for lost, duplicated and misplaced elements.
//
// Each element is added by only one operation, so no search is needed and histories may be long.
// Every linearizable history passes, but not every history that passes is linearizable. Times and
// outcomes are as in history.h: definite failures are omitted. Threads: a pure function.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace ostraka::check {

enum class ElementFunction : std::uint8_t {
  add,   // added the elements; for a list, at its end
  take,  // removed the elements; if unknown and empty, may have removed any one element
  miss,  // looked for the elements and did not find them
  read,  // returned the elements as the entire contents
};

struct ElementOperation {
  ElementFunction function = ElementFunction::read;
  std::vector<std::uint64_t> elements;
  std::int64_t call_time = 0;
  std::int64_t return_time = 0;  // ignored when unknown
  bool unknown = false;          // add and take only
};

enum class Container : std::uint8_t { set, list };

// Describes the violation, such as "lost 17"; empty if there is none.
[[nodiscard]] std::string check_elements(std::span<const ElementOperation> history,
                                         Container container);

}  // namespace ostraka::check
