// port::Http2 on libnghttp2.
//
// Threads: the library has no state, so reactors may share it.
#pragma once

#include "port/http2.h"

#include <memory>

namespace ostraka::http2 {

class Library final : public port::Http2 {
 public:
  [[nodiscard]] std::unique_ptr<port::Http2Session> make_session(
      const port::Http2Options& options, port::Http2Handler& handler) override;
};

}  // namespace ostraka::http2
