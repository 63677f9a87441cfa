// A Redis client of whole nodes in the simulated world, for tests.
#pragma once

#include "node/node_world_test.h"

#include <gtest/gtest.h>

#include <charconv>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::node::testing {

// One connection; commands are sent when those before them were answered.
class RedisClient final : public port::StreamHandler {
 public:
  std::size_t on_bytes(base::ByteView bytes) override {
    received_.append(bytes);
    return bytes.size();
  }
  void on_closed(const base::Error& reason) override { closed_ = reason; }

  void connect(Machine& machine, const std::string& port = ":6") {
    machine.network->connect(machine.name + port, machine.executor->now() + Duration::seconds(1),
                             [this](base::Result<std::unique_ptr<port::Stream>> stream) {
                               ASSERT_TRUE(stream.has_value());
                               stream_ = *std::move(stream);
                               stream_->start(*this);
                             });
  }
  [[nodiscard]] bool is_open() const { return stream_ != nullptr; }
  [[nodiscard]] bool is_closed() const { return closed_.has_value(); }
  void close() { stream_.reset(); }
  void send(const std::string& line) {
    received_.clear();
    stream_->write(line + "\r\n");
  }
  // All texts and numbers of the answer, in order; none while some of it is missing.
  [[nodiscard]] std::optional<std::vector<std::string>> answer() const {
    std::vector<std::string> values;
    std::string_view rest = received_;
    return take(rest, values) ? std::optional(std::move(values)) : std::nullopt;
  }
  // The whole answers to several commands, each as its values with spaces between them.
  [[nodiscard]] std::vector<std::string> answers() const {
    std::vector<std::string> all;
    std::string_view rest = received_;
    for (std::vector<std::string> values; take(rest, values); values.clear()) {
      std::string& text = all.emplace_back();
      for (const std::string& value : values) {
        text += (text.empty() ? "" : " ") + value;
      }
    }
    return all;
  }
  [[nodiscard]] const std::string& received() const { return received_; }

 private:
  static bool take(std::string_view& rest, std::vector<std::string>& values) {
    const std::size_t end = rest.find("\r\n");
    if (end == std::string_view::npos) {
      return false;
    }
    const char kind = rest.front();
    const std::string line(rest.substr(1, end - 1));
    rest.remove_prefix(end + 2);
    if (kind != '$' && kind != '*') {
      values.push_back(kind == '-' ? "-" + line : line);
      return true;
    }
    long count = 0;
    std::from_chars(line.data(), line.data() + line.size(), count);
    if (kind == '$' && count >= 0) {
      const auto size = static_cast<std::size_t>(count);
      if (rest.size() < size + 2) {
        return false;
      }
      values.emplace_back(rest.substr(0, size));
      rest.remove_prefix(size + 2);
      return true;
    }
    for (; count > 0; --count) {
      if (!take(rest, values)) {
        return false;
      }
    }
    return true;
  }

  std::unique_ptr<port::Stream> stream_;
  std::string received_;
  std::optional<base::Error> closed_;
};

}  // namespace ostraka::node::testing
