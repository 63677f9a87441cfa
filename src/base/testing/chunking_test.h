// Helpers for fuzz targets of incremental parsers: the result must not depend on how the input is
// split into chunks.
#pragma once

#include "base/assert.h"
#include "base/bytes.h"

#include <cstddef>
#include <string>

namespace ostraka::base::testing {

// Feeds `input` in chunks of `step` bytes and returns a transcript of everything parsed. `take`
// consumes complete units from the front of its view, appends them to the transcript, and returns
// false when the stream cannot continue. Unconsumed bytes, at most `held_max`, are presented again
// with the next chunk.
template <typename Take>
std::string story_of(ByteView input, std::size_t step, std::size_t held_max, Take take) {
  std::string story;
  std::string held;
  for (std::size_t at = 0; at < input.size(); at += step) {
    held += input.substr(at, step);
    ByteView in = held;
    if (!take(in, story)) {
      return story;
    }
    held.erase(0, held.size() - in.size());
    OSTRAKA_ASSERT(held.size() <= held_max, "what waits for more is bounded");
  }
  return story + " and " + std::to_string(held.size()) + " bytes";
}

// Asserts that `story(step)` is the same for the whole input, for single bytes and for chunks of
// `step` bytes.
template <typename Story>
void expect_same_in_pieces(std::size_t size, std::size_t step, Story story) {
  const std::string whole = story(size + 1);
  OSTRAKA_ASSERT(story(1) == whole, "byte by byte");
  OSTRAKA_ASSERT(story(step) == whole, "in pieces");
}

}  // namespace ostraka::base::testing
