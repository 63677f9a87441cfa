#include "cli/bench/workload/range_scans.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <span>
#include <utility>

namespace ostraka::bench::internal {
namespace {

constexpr base::ByteView kEndCursor = "0";
constexpr std::size_t kCursorsMax = 10'000'000;
constexpr std::chrono::seconds kPageLimit{10};
constexpr std::uint64_t kWalkSleep = 100'000'000;

class CursorWalk final : public ConnectionUser {
 public:
  CursorWalk(const LoadOptions& options, Poll& poll)
      : options_(options), poll_(poll), connection_(poll, *this, 0, make_redis_codec(options)) {}

  base::Result<std::vector<std::string>> run() {
    OSTRAKA_TRY(connection_.connect(options_.endpoints.front(), options_.tls.get()));
    while (!is_done_ && !error_.has_value()) {
      if (std::chrono::steady_clock::now() > asked_at_ + kPageLimit) {
        return base::fail(base::ErrorCode::connection_refused, "SCAN was not answered");
      }
      connection_.flush();
      poll_.wait(kWalkSleep, [] {});
    }
    if (error_.has_value()) {
      return std::unexpected(std::move(*error_));
    }
    return std::move(cursors_);
  }

  void on_ready(std::uint32_t /*id*/) override { ask(); }
  void on_answer(std::uint32_t /*id*/, Answer& answer) override {
    if (answer.kind != AnswerKind::ok || answer.elements.empty()) {
      error_ = {base::ErrorCode::not_found, "SCAN failed: " + answer.text};
    } else if (answer.elements.front() == kEndCursor || cursors_.size() == kCursorsMax) {
      is_done_ = true;
    } else {
      cursors_.push_back(std::move(answer.elements.front()));
      ask();
    }
  }
  void on_broken(std::uint32_t /*id*/) override {
    error_ = connection_.codec().refusal().value_or(
        base::Error{base::ErrorCode::connection_refused, options_.endpoints.front()});
  }

 private:
  void ask() {
    asked_at_ = std::chrono::steady_clock::now();
    connection_.codec().encode_scan(0, cursors_.back(), kScanLengthMax, connection_.out());
  }

  const LoadOptions& options_;
  Poll& poll_;
  Connection connection_;
  std::vector<std::string> cursors_{std::string(kEndCursor)};
  std::chrono::steady_clock::time_point asked_at_ = std::chrono::steady_clock::now();
  std::optional<base::Error> error_;
  bool is_done_ = false;
};

}  // namespace

base::Result<std::vector<std::string>> collect_cursors(const LoadOptions& options, Poll& poll) {
  return CursorWalk(options, poll).run();
}

void RangeScan::start(std::uint32_t slot, std::string cursor, std::uint32_t length, Codec& codec,
                      std::string& out) {
  cursor_ = std::move(cursor);
  left_ = length;
  ask_keys(slot, codec, out);
}

bool RangeScan::advance(const Answer& answer, Codec& codec, std::string& out) {
  if (std::exchange(awaits_keys_, false)) {
    if (answer.elements.empty()) {
      return false;
    }
    cursor_ = answer.elements.front();
    // COUNT is only a hint, so a page can also be longer than requested.
    const auto keys = std::span(answer.elements)
                          .subspan(1, std::min<std::size_t>(answer.elements.size() - 1, left_));
    left_ -= static_cast<std::uint32_t>(keys.size());
    if (!keys.empty()) {
      codec.encode_read_many(answer.slot, keys, out);
      return true;
    }
  }
  if (left_ == 0 || cursor_ == kEndCursor) {
    return false;
  }
  ask_keys(answer.slot, codec, out);
  return true;
}

void RangeScan::ask_keys(std::uint32_t slot, Codec& codec, std::string& out) {
  awaits_keys_ = true;
  codec.encode_scan(slot, cursor_, left_, out);
}

}  // namespace ostraka::bench::internal
