// A Redis command template. Each request fills in the placeholders __key__, __value__ and
// __random__; every __random__ gets its own twelve random digits. Threads: one.
#pragma once

#include "base/bytes.h"
#include "base/prng.h"

#include <cstdint>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

void append_bulk(std::string& out, base::ByteView bytes);

class CommandPattern {
 public:
  CommandPattern(const std::vector<std::string>& words, std::uint64_t seed);

  // Appends one request in RESP.
  void encode(base::ByteView key, base::ByteView value, std::string& out);

 private:
  enum class Placeholder : std::uint8_t { key, value, random, end_of_word };
  struct Segment {
    std::string text;
    Placeholder then = Placeholder::end_of_word;
  };

  std::string head_;
  std::vector<Segment> segments_;
  base::Prng prng_;
  std::string word_;  // scratch
};

}  // namespace ostraka::bench::internal
