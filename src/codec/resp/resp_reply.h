// An incremental parser for RESP2 and RESP3 replies. It yields one token at a time, and each caller
// builds the values that it needs. It keeps no state and does not allocate.
//
// Threads: pure functions.
#pragma once

#include "base/bytes.h"

#include <cstddef>
#include <cstdint>

namespace ostraka::codec {

// By the first byte. Attributes, bulk errors and streamed types are unsupported.
enum class RespType : char {
  status = '+',
  error = '-',
  integer = ':',
  bulk = '$',
  array = '*',
  // RESP3
  null = '_',
  boolean = '#',
  number = ',',
  big_number = '(',
  verbatim = '=',
  map = '%',
  set = '~',
  push = '>',
};

// A scalar, or the header of an aggregate, whose elements are the next tokens.
struct RespToken {
  RespType type = RespType::null;
  // The content of a string, or else the line after the type byte. Points into the input.
  base::ByteView text = {};
  // An integer's value, or the length of a string or aggregate; a map counts pairs. The null string
  // and the null array of RESP2 have the length -1.
  std::int64_t number = 0;

  [[nodiscard]] bool is_null() const {
    return type == RespType::null || (type != RespType::integer && number < 0);
  }
};

struct RespReplyLimits {
  std::size_t line_bytes_max = SIZE_MAX;  // with the line end; a longer line is malformed
  std::size_t length_max = SIZE_MAX;      // of a string or an aggregate
};

enum class RespParse : std::uint8_t {
  complete,
  incomplete,  // pass the same bytes again, with more after them
  malformed,
  too_large,  // the token has the announced length
};

// Parses the token at the front of `in`, and consumes it if it is complete.
[[nodiscard]] RespParse take_resp_token(base::ByteView& in, RespToken& token,
                                        RespReplyLimits limits = {});
// Likewise, but leaves a string's content and its line end to a caller that streams them.
[[nodiscard]] RespParse take_resp_header(base::ByteView& in, RespToken& token,
                                         RespReplyLimits limits = {});

}  // namespace ostraka::codec
