// Redis glob patterns: * matches any sequence, ? any byte, [abc] [a-z] [^a] one byte of a class,
// and \x the byte x. Matching is by byte and ignores the locale.
//
// An unclosed class ends with the pattern, and a trailing \ matches itself. The running time is
// bounded by the pattern length times the text length. Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstdint>
#include <string>

namespace ostraka::base {

enum class LetterCase : std::uint8_t { exact, ignored };

[[nodiscard]] bool glob_matches(ByteView pattern, ByteView text,
                                LetterCase letters = LetterCase::exact);

// The bytes with which every text that matches the pattern begins, without their escapes.
[[nodiscard]] std::string glob_prefix(ByteView pattern);
// The exclusive upper bound of the texts that begin with `prefix`; empty if there is none.
[[nodiscard]] std::string prefix_end(ByteView prefix);

}  // namespace ostraka::base
