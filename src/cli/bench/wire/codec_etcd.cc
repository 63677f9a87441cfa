// etcd's KV and Watch services over a minimal HTTP/2 (RFC 9113), with one stream per request and
// one for all watches. As with etcd's own client, headers enter the server's HPACK table once
// (RFC 7541 section 6.2.1) and then take one byte each, so they cost the server little.
#include "cli/bench/wire/codec.h"
#include "cli/bench/wire/etcd_messages.h"

#include <algorithm>
#include <array>
#include <utility>

namespace ostraka::bench::internal {
namespace {

constexpr std::uint8_t kData = 0;
constexpr std::uint8_t kHeaders = 1;
constexpr std::uint8_t kReset = 3;
constexpr std::uint8_t kSettings = 4;
constexpr std::uint8_t kPing = 6;
constexpr std::uint8_t kGoAway = 7;
constexpr std::uint8_t kWindowUpdate = 8;
constexpr std::uint8_t kEndStream = 1;
constexpr std::uint8_t kAck = 1;
constexpr std::uint8_t kEndHeaders = 4;
constexpr std::uint16_t kHeaderTableSize = 1;
constexpr std::uint16_t kInitialWindowSize = 4;
constexpr std::uint32_t kWindow = 0x7fff0000;
constexpr std::size_t kFrameHead = 9;
constexpr std::size_t kFrameMax = 16'384;   // SETTINGS_MAX_FRAME_SIZE unless another was agreed
constexpr std::uint32_t kTableMin = 1'024;  // minimum server header table; this client needs less
constexpr std::uint32_t kGrantEvery = 1U << 20;
constexpr std::size_t kHeldMax = 256;
constexpr std::size_t kMessageHead = 5;  // gRPC: whether the message is compressed, and its length
constexpr std::size_t kMessageMax = std::size_t{64} << 20;

enum class Method : std::uint8_t { put, range, txn, watch };
constexpr std::array<base::ByteView, 4> kPaths{"/etcdserverpb.KV/Put", "/etcdserverpb.KV/Range",
                                               "/etcdserverpb.KV/Txn", "/etcdserverpb.Watch/Watch"};

void put_u32(std::string& out, std::uint32_t v) {
  for (int shift = 24; shift >= 0; shift -= 8) {
    out.push_back(static_cast<char>(v >> shift));
  }
}
std::uint32_t get_u32(base::ByteView in) {
  std::uint32_t v = 0;
  for (std::size_t i = 0; i < 4; ++i) {
    v = (v << 8) | static_cast<std::uint8_t>(in[i]);
  }
  return v;
}
// Frames are written in place: first the header, whose length is filled in after the body.
std::size_t begin_frame(std::string& out, std::uint8_t type, std::uint8_t flags,
                        std::uint32_t stream) {
  const std::size_t at = out.size();
  out.append(3, '\0');
  out.push_back(static_cast<char>(type));
  out.push_back(static_cast<char>(flags));
  put_u32(out, stream);
  return at;
}
void end_frame(std::string& out, std::size_t at) {
  const std::size_t length = out.size() - at - kFrameHead;
  for (std::size_t i = 0; i < 3; ++i) {
    out[at + i] = static_cast<char>(length >> (16 - 8 * i));
  }
}
void put_frame(std::string& out, std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
               base::ByteView body) {
  const std::size_t at = begin_frame(out, type, flags, stream);
  out.append(body);
  end_frame(out, at);
}

// Tracks the request headers in the server's HPACK dynamic table. It creates at most seven short
// entries, far below the default table size of 4096 bytes.
class HeaderTable {
 public:
  explicit HeaderTable(std::string authority) : authority_(std::move(authority)) {}

  void put_request(std::string& out, Method method) {
    const std::size_t path = std::to_underlying(method);
    out.push_back('\x83');  // :method POST, of the static table
    out.push_back('\x86');  // :scheme http
    put_header(out, path_entries_.at(path), ":path", kPaths.at(path));
    put_header(out, authority_entry_, ":authority", authority_);
    put_header(out, type_entry_, "content-type", "application/grpc");
    put_header(out, te_entry_, "te", "trailers");
  }

 private:
  static constexpr int kFirstDynamic = 62;  // RFC 7541 section 2.3.3: after the static table

  // `entry` is the insertion number, or negative before insertion. The newest entry has the lowest
  // index.
  void put_header(std::string& out, int& entry, base::ByteView name, base::ByteView value) {
    if (entry >= 0) {
      out.push_back(static_cast<char>(0x80 | (kFirstDynamic + inserted_ - 1 - entry)));
      return;
    }
    entry = inserted_++;
    out.push_back('\x40');  // literal with incremental indexing, new name
    put_string(out, name);
    put_string(out, value);
  }
  static void put_string(std::string& out, base::ByteView bytes) {
    base::Writer writer(out);
    if (bytes.size() < 0x7f) {
      writer.u8(static_cast<std::uint8_t>(bytes.size()));
    } else {  // RFC 7541 section 5.1: the rest in groups of seven bits
      writer.u8(0x7f);
      writer.varint(bytes.size() - 0x7f);
    }
    writer.raw(bytes);
  }

  std::string authority_;
  int inserted_ = 0;
  std::array<int, kPaths.size()> path_entries_{-1, -1, -1, -1};
  int authority_entry_ = -1;
  int type_entry_ = -1;
  int te_entry_ = -1;
};

class EtcdCodec final : public Codec {
 public:
  explicit EtcdCodec(const LoadOptions& options)
      : headers_(options.endpoints.front()),
        serializable_(options.stale_ms.has_value()),
        calls_(options.pipeline) {}

  void greet(std::string& out) override {
    out += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    std::string settings;
    settings.push_back('\0');
    settings.push_back(static_cast<char>(kInitialWindowSize));
    put_u32(settings, kWindow);
    put_frame(out, kSettings, 0, 0, settings);
    grant(out, 0, kWindow - 65'535);
  }
  bool is_ready() const override { return ready_; }
  void encode_read(std::uint32_t slot, base::ByteView key, std::string& out) override {
    begin_call(slot, Method::range, out);
    append_range_request(out, key, serializable_);
    end_message(out);
  }
  void encode_write(std::uint32_t slot, base::ByteView key, base::ByteView value,
                    std::string& out) override {
    begin_call(slot, Method::put, out);
    append_put_request(out, key, value);
    end_message(out);
  }
  void encode_compare_and_put(std::uint32_t slot, base::ByteView key, base::ByteView value,
                              std::uint64_t revision, std::string& out) override {
    begin_call(slot, Method::txn, out);
    append_txn_request(out, key, value, revision);
    end_message(out);
  }
  void encode_watch(base::ByteView key, base::ByteView range_end, std::string& out) override {
    if (watch_.stream == 0) {
      watch_.stream = open_stream(Method::watch, out);
    }
    begin_message(watch_.stream, 0, out);
    append_watch_request(out, key, range_end);
    end_message(out);
  }

  std::size_t parse(base::ByteView in, std::vector<Answer>& answers, std::string& out) override {
    std::size_t used = 0;
    while (in.size() - used >= kFrameHead) {
      const base::ByteView head = in.substr(used, kFrameHead);
      const std::size_t length = get_u32(head) >> 8;
      if (length > kFrameMax) {
        return SIZE_MAX;
      }
      if (in.size() - used - kFrameHead < length) {
        break;
      }
      const Frame frame{.type = static_cast<std::uint8_t>(head[3]),
                        .flags = static_cast<std::uint8_t>(head[4]),
                        .stream = get_u32(head.substr(5)) & 0x7fffffffU,
                        .body = in.substr(used + kFrameHead, length)};
      if (!take(frame, answers, out)) {
        return SIZE_MAX;
      }
      used += kFrameHead + length;
    }
    return used;
  }

 private:
  struct Frame {
    std::uint8_t type = 0;
    std::uint8_t flags = 0;
    std::uint32_t stream = 0;
    base::ByteView body;
  };
  struct Call {
    std::uint32_t stream = 0;  // 0: none
    Method method = Method::watch;
    std::string body;  // received and not yet read
  };

  static void grant(std::string& out, std::uint32_t stream, std::uint32_t bytes) {
    const std::size_t at = begin_frame(out, kWindowUpdate, 0, stream);
    put_u32(out, bytes);
    end_frame(out, at);
  }

  void begin_call(std::uint32_t slot, Method method, std::string& out) {
    Call& call = calls_[slot];
    call.stream = open_stream(method, out);
    call.method = method;
    call.body.clear();
    begin_message(call.stream, kEndStream, out);
  }
  std::uint32_t open_stream(Method method, std::string& out) {
    out += held_;
    held_.clear();
    const std::size_t at = begin_frame(out, kHeaders, kEndHeaders, next_stream_);
    headers_.put_request(out, method);
    end_frame(out, at);
    return std::exchange(next_stream_, next_stream_ + 2);
  }
  void begin_message(std::uint32_t stream, std::uint8_t flags, std::string& out) {
    data_at_ = begin_frame(out, kData, flags, stream);
    out.append(kMessageHead, '\0');
  }
  void end_message(std::string& out) {
    const std::size_t message = data_at_ + kFrameHead + kMessageHead;
    const std::size_t length = out.size() - message;
    for (std::size_t i = 0; i < 4; ++i) {
      out[message - 4 + i] = static_cast<char>(length >> (24 - 8 * i));
    }
    end_frame(out, data_at_);
  }

  bool take(const Frame& frame, std::vector<Answer>& answers, std::string& out) {
    switch (frame.type) {
      case kSettings:
        return take_settings(frame, out);
      case kPing:
        take_ping(frame, out);
        return true;
      case kData:
        renew_window(0, frame.body.size(), received_, out);
        break;
      case kHeaders:
        break;
      case kReset:
        finish(frame.stream, false, answers);
        return true;
      case kGoAway:
        return false;
      default:
        return true;
    }
    if (Call* call = find(frame.stream); call != nullptr && frame.type == kData) {
      call->body.append(frame.body);
      if (call->body.size() > kMessageMax) {
        return false;
      }
      if (call == &watch_) {
        renew_window(watch_.stream, frame.body.size(), watch_received_, out);
        take_watch_responses(answers);
      }
    }
    if ((frame.flags & kEndStream) != 0) {
      // A failed call has only headers; a successful call has a message and trailers.
      finish(frame.stream, true, answers);
    }
    return true;
  }

  static void renew_window(std::uint32_t stream, std::size_t bytes, std::uint32_t& received,
                           std::string& out) {
    received += static_cast<std::uint32_t>(bytes);
    if (received > kGrantEvery) {
      grant(out, stream, std::exchange(received, 0));
    }
  }

  void take_watch_responses(std::vector<Answer>& answers) {
    base::ByteView rest = watch_.body;
    while (rest.size() >= kMessageHead && rest.size() - kMessageHead >= get_u32(rest.substr(1))) {
      const std::size_t length = get_u32(rest.substr(1));
      read_watch_response(rest.substr(kMessageHead, length), answers);
      rest.remove_prefix(kMessageHead + length);
    }
    watch_.body.erase(0, watch_.body.size() - rest.size());
  }

  bool take_settings(const Frame& frame, std::string& out) {
    if ((frame.flags & kAck) != 0) {
      return true;
    }
    for (base::ByteView rest = frame.body; rest.size() >= 6; rest.remove_prefix(6)) {
      const auto id = static_cast<std::uint16_t>(get_u32(rest) >> 16);
      if (id == kHeaderTableSize && get_u32(rest.substr(2)) < kTableMin) {
        return false;
      }
    }
    put_frame(out, kSettings, kAck, 0, {});
    ready_ = true;
    return true;
  }

  // Go's gRPC server measures the round trip with a ping whenever a request arrives and no ping is
  // outstanding. The acknowledgement is sent with the next request: a separate packet would double
  // the packet count and distort the measurement.
  void take_ping(const Frame& frame, std::string& out) {
    if ((frame.flags & kAck) == 0) {
      const bool may_wait = held_.size() < kHeldMax && watch_.stream == 0;
      put_frame(may_wait ? held_ : out, kPing, kAck, 0, frame.body);
    }
  }

  Call* find(std::uint32_t stream) {
    if (stream != 0 && stream == watch_.stream) {
      return &watch_;
    }
    const auto found = std::ranges::find(calls_, stream, &Call::stream);
    return stream == 0 || found == calls_.end() ? nullptr : &*found;
  }

  void finish(std::uint32_t stream, bool complete, std::vector<Answer>& answers) {
    Call* call = find(stream);
    if (call == nullptr) {
      return;
    }
    call->stream = 0;
    if (call == &watch_) {
      answers.push_back({.kind = AnswerKind::error, .text = "etcd ended a watch stream"});
      return;
    }
    const auto slot = static_cast<std::uint32_t>(call - calls_.data());
    const base::ByteView message =
        base::ByteView(call->body).substr(std::min(kMessageHead, call->body.size()));
    if (!complete || call->body.empty()) {
      answers.push_back({slot, AnswerKind::error, "etcd call failed"});
    } else if (call->method == Method::txn) {
      answers.push_back(read_txn_response(slot, message));
    } else {
      const bool absent = call->method == Method::range && !range_response_has_key(message);
      answers.push_back({slot, absent ? AnswerKind::absent : AnswerKind::ok, {}});
    }
  }

  HeaderTable headers_;
  bool serializable_;
  std::vector<Call> calls_;  // by slot; few enough that a search is cheaper than a map
  Call watch_;
  std::string held_;         // deferred ping acknowledgements
  std::size_t data_at_ = 0;  // offset of the DATA frame being written
  std::uint32_t next_stream_ = 1;
  std::uint32_t received_ = 0;  // since the last window update
  std::uint32_t watch_received_ = 0;
  bool ready_ = false;
};

}  // namespace

std::unique_ptr<Codec> make_etcd_codec(const LoadOptions& options) {
  return std::make_unique<EtcdCodec>(options);
}

}  // namespace ostraka::bench::internal
