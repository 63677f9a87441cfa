// The wire protocol of one connection: encodes requests and parses replies, without any I/O.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "cli/bench/load.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::bench::internal {

enum class AnswerKind : std::uint8_t {
  ok,
  absent,  // a successful read that found no value
  busy,
  error,
  conflict,  // a compare-and-put that found another revision
  watching,  // a watch was created
  event,     // of a watch
};

struct Answer {
  std::uint32_t slot = 0;  // the slot that was passed to the encode call
  AnswerKind kind = AnswerKind::ok;
  std::string text = {};       // the error, or the start of the value if its stamp is needed
  std::uint64_t revision = 0;  // of the key after a compare-and-put
  // Of a scan: the next bound, and then an empty string for each key, type and value.
  std::vector<std::string> elements = {};
};

class Codec {
 public:
  Codec() = default;
  Codec(const Codec&) = delete;
  Codec& operator=(const Codec&) = delete;
  virtual ~Codec() = default;
  // Appends the connection handshake.
  virtual void greet(std::string& out) = 0;
  // The handshake is complete, so requests may be sent.
  [[nodiscard]] virtual bool is_ready() const = 0;
  // The server's error if it rejected the handshake. The stream is then broken.
  [[nodiscard]] virtual std::optional<base::Error> refusal() const { return std::nullopt; }
  virtual void encode_read(std::uint32_t slot, base::ByteView key, std::string& out) = 0;
  virtual void encode_write(std::uint32_t slot, base::ByteView key, base::ByteView value,
                            std::string& out) = 0;
  // For loading: a write that also creates the key, in protocols that have a separate operation for
  // that.
  virtual void encode_create(std::uint32_t slot, base::ByteView key, base::ByteView value,
                             std::string& out) {
    encode_write(slot, key, value, out);
  }
  // Writes only if the key was last written at `revision`, or is absent if that is 0. etcd only.
  virtual void encode_compare_and_put(std::uint32_t /*slot*/, base::ByteView /*key*/,
                                      base::ByteView /*value*/, std::uint64_t /*revision*/,
                                      std::string& /*out*/) {}
  // Adds a watch to the connection's watch stream. Its answers have no slot. etcd only.
  virtual void encode_watch(base::ByteView /*key*/, base::ByteView /*range_end*/,
                            std::string& /*out*/) {}
  // Registers a request that the caller encoded itself. Redis only.
  virtual void expect_answer(std::uint32_t /*slot*/) {}
  // One page of the keys from a bound on, with their values. Ostraka's Redis protocol only.
  virtual void encode_scan(std::uint32_t /*slot*/, base::ByteView /*bound*/,
                           std::uint32_t /*count*/, std::string& /*out*/) {}
  // Called before the encoded requests are sent.
  virtual void end_batch(std::string& /*out*/) {}
  // Parses received bytes and returns the number consumed, or SIZE_MAX if the stream is broken.
  // Appends required responses (acknowledgements, window updates) to `out`.
  virtual std::size_t parse(base::ByteView in, std::vector<Answer>& answers, std::string& out) = 0;
};

[[nodiscard]] std::unique_ptr<Codec> make_redis_codec(const LoadOptions& options);
[[nodiscard]] std::unique_ptr<Codec> make_etcd_codec(const LoadOptions& options);
[[nodiscard]] std::unique_ptr<Codec> make_zookeeper_codec(const LoadOptions& options);

}  // namespace ostraka::bench::internal
