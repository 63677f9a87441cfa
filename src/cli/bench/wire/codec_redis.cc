// The Redis protocol (RESP) codec of the load generator.
#include "cli/bench/stats/read_staleness.h"
#include "cli/bench/wire/codec.h"
#include "cli/bench/workload/command_pattern.h"
#include "codec/resp/resp_reply.h"

#include <algorithm>
#include <charconv>
#include <deque>
#include <utility>

namespace ostraka::bench::internal {
namespace {

using codec::RespToken;
using codec::RespType;

constexpr std::size_t kLineMax = 64U << 10;
constexpr std::int64_t kBulkMax = 512LL << 20;    // proto-max-bulk-len
constexpr std::size_t kPageBytesMax = 16U << 20;  // of a reply to OSTRAKA.RANGE
constexpr base::ByteView kWaitMilliseconds = "10";

class RedisCodec final : public Codec {
 public:
  explicit RedisCodec(const LoadOptions& options)
      : returns_values_(options.measures_age),
        is_only_client_(options.clients == 1),
        wait_aof_(options.wait_aof) {
    if (!options.user.empty()) {
      greeting_ += "*3\r\n";
      append_bulk(greeting_, "AUTH");
      append_bulk(greeting_, options.user);
      append_bulk(greeting_, options.password);
      if_refused_.push_back({base::ErrorCode::permission_denied, "AUTH"});
    } else if (!options.password.empty()) {
      add_greeting("AUTH", options.password, {base::ErrorCode::permission_denied, "AUTH"});
    }
    if (options.database != 0) {
      const std::string number = std::to_string(options.database);
      add_greeting("SELECT", number, {base::ErrorCode::not_found, "database " + number});
    }
    if (options.stale_ms.has_value()) {
      add_greeting("READONLY", options.reads_any ? "ANY" : std::to_string(*options.stale_ms),
                   {base::ErrorCode::permission_denied, "READONLY"});
    }
  }
  void greet(std::string& out) override { out += greeting_; }
  bool is_ready() const override { return if_refused_.empty(); }
  std::optional<base::Error> refusal() const override { return refusal_; }
  void encode_read(std::uint32_t slot, base::ByteView key, std::string& out) override {
    out += "*2\r\n$3\r\nGET\r\n";
    append_bulk(out, key);
    expect_answer(slot);
  }
  void encode_write(std::uint32_t slot, base::ByteView key, base::ByteView value,
                    std::string& out) override {
    out += "*3\r\n$3\r\nSET\r\n";
    append_bulk(out, key);
    append_bulk(out, value);
    expected_.push_back({slot, wait_aof_.has_value() ? Reply::unconfirmed_write : Reply::plain});
    needs_wait_ = wait_aof_.has_value();
  }
  void encode_scan(std::uint32_t slot, base::ByteView bound, std::uint32_t count,
                   std::string& out) override {
    out += "*6\r\n$13\r\nOSTRAKA.RANGE\r\n";
    append_bulk(out, bound);
    out += "$1\r\n+\r\n$10\r\nWITHVALUES\r\n$5\r\nLIMIT\r\n";
    append_bulk(out, std::to_string(count));
    expected_.push_back({slot, Reply::page});
  }
  void expect_answer(std::uint32_t slot) override { expected_.push_back({slot, Reply::plain}); }
  void end_batch(std::string& out) override {
    if (!std::exchange(needs_wait_, false) || expected_.empty()) {
      return;
    }
    if (is_only_client_) {
      expected_.back().ends_batch = true;
    } else {
      ask_confirmation({}, out);
    }
  }

  std::size_t parse(base::ByteView in, std::vector<Answer>& answers, std::string& out) override {
    base::ByteView rest = in;
    for (RespToken token; !rest.empty();) {
      const codec::RespParse parsed =
          codec::take_resp_token(rest, token, {.line_bytes_max = kLineMax, .length_max = kBulkMax});
      if (parsed == codec::RespParse::incomplete) {
        break;
      }
      if (parsed != codec::RespParse::complete || !take_token(token, answers, out)) {
        return SIZE_MAX;
      }
    }
    return in.size() - rest.size();
  }

 private:
  enum class Reply : std::uint8_t { plain, page, unconfirmed_write, confirmation };
  struct Expected {
    std::uint32_t slot = 0;
    Reply reply = Reply::plain;
    bool ends_batch = false;
    std::vector<std::uint32_t> writes = {};  // of a confirmation; empty: the writes just before it
  };

  // A replica reports its synced offset when a WAITAOF asks, and otherwise once a second. A WAITAOF
  // that is sent with its writes saves a round trip, but asks before the sync, and so depends on
  // another client's WAITAOF. A lone client therefore sends it after the replies, and every client
  // repeats it after a short timeout.
  void ask_confirmation(std::vector<std::uint32_t> writes, std::string& out) {
    out += "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n";
    append_bulk(out, std::to_string(wait_aof_.value_or(0)));
    append_bulk(out, kWaitMilliseconds);
    expected_.push_back({.reply = Reply::confirmation, .writes = std::move(writes)});
  }

  // `counts` has the number of local syncs, and of replicas that have synced.
  bool confirms(const std::vector<std::string>& counts) const {
    std::uint32_t replicas = 0;
    return counts.size() == 2 && counts[0] == "1" &&
           std::from_chars(counts[1].data(), counts[1].data() + counts[1].size(), replicas).ec ==
               std::errc() &&
           replicas >= wait_aof_.value_or(0);
  }

  void deliver(Expected expected, Answer answer, std::vector<Answer>& answers, std::string& out) {
    if (expected.reply == Reply::confirmation && expected.writes.empty()) {
      expected.writes = std::exchange(unconfirmed_, {});
    }
    if (expected.reply == Reply::unconfirmed_write && answer.kind == AnswerKind::ok) {
      unconfirmed_.push_back(expected.slot);
    } else if (expected.reply != Reply::confirmation) {
      answers.push_back(std::move(answer));
    } else if (answer.kind == AnswerKind::error || confirms(answer.elements)) {
      for (const std::uint32_t slot : expected.writes) {
        answers.push_back({.slot = slot, .kind = answer.kind, .text = answer.text});
      }
    } else if (!expected.writes.empty()) {
      ask_confirmation(std::move(expected.writes), out);
    }
    if (expected.ends_batch && !unconfirmed_.empty()) {
      ask_confirmation(std::exchange(unconfirmed_, {}), out);
    }
  }

  // Returns false if a page is too large.
  bool keep_element(base::ByteView element) {
    if (!expected_.empty() && (expected_.front().reply == Reply::page ||
                               expected_.front().reply == Reply::confirmation)) {
      const bool is_needed = page_.empty() || expected_.front().reply == Reply::confirmation;
      page_.emplace_back(is_needed ? element : base::ByteView());
      page_bytes_ += sizeof(std::string) + page_.back().size();
    }
    return page_bytes_ <= kPageBytesMax;
  }

  void add_greeting(base::ByteView command, base::ByteView argument, base::Error if_refused) {
    greeting_ += "*2\r\n";
    append_bulk(greeting_, command);
    append_bulk(greeting_, argument);
    if_refused_.push_back(std::move(if_refused));
  }

  // Returns false if the stream is broken.
  bool take_token(const RespToken& token, std::vector<Answer>& answers, std::string& out) {
    const bool is_element = elements_left_ > 0;
    const bool is_array = token.type == RespType::array;
    if (is_element && !is_array && !keep_element(token.is_null() ? "" : token.text)) {
      return false;
    }
    elements_left_ -= is_element ? 1 : 0;
    elements_left_ += is_array ? std::max<std::int64_t>(token.number, 0) : 0;
    if (elements_left_ > 0) {
      return elements_left_ <= kBulkMax;
    }
    static constexpr RespToken kNonEmptyArray{.type = RespType::array, .number = 1};
    const std::size_t answered = answers.size();
    if (!take_reply(is_element ? kNonEmptyArray : token, answers, out)) {
      return false;
    }
    if (returns_values_ && token.type == RespType::bulk && token.number > 0 &&
        answers.size() > answered) {
      answers.back().text = token.text.substr(0, kStampBytes);
    }
    return true;
  }

  // Returns false for an unexpected reply or a rejected handshake.
  bool take_reply(const RespToken& reply, std::vector<Answer>& answers, std::string& out) {
    if (!if_refused_.empty()) {
      if (reply.type == RespType::error) {
        refusal_ = std::move(if_refused_.front());
        refusal_->context += ": " + std::string(reply.text);
        return false;
      }
      if_refused_.pop_front();
      return true;
    }
    if (expected_.empty()) {
      return false;
    }
    Expected expected = std::move(expected_.front());
    expected_.pop_front();
    Answer answer{.slot = expected.slot, .elements = std::exchange(page_, {})};
    page_bytes_ = 0;
    if (reply.type == RespType::error) {
      answer.kind = reply.text.starts_with("BUSY") ? AnswerKind::busy : AnswerKind::error;
      answer.text = std::string("-").append(reply.text);
    } else if (reply.is_null() || (reply.type == RespType::array && reply.number == 0)) {
      answer.kind = AnswerKind::absent;
    }
    deliver(std::move(expected), std::move(answer), answers, out);
    return true;
  }

  bool returns_values_;
  bool is_only_client_;
  std::optional<std::uint32_t> wait_aof_;
  bool needs_wait_ = false;                 // the current batch has a write
  std::vector<std::uint32_t> unconfirmed_;  // answered writes that wait for WAITAOF
  std::string greeting_;
  std::deque<base::Error> if_refused_;  // the error for each unanswered handshake command
  std::optional<base::Error> refusal_;
  std::deque<Expected> expected_;
  std::vector<std::string> page_;
  std::size_t page_bytes_ = 0;
  std::int64_t elements_left_ = 0;  // remaining elements of the open arrays
};

}  // namespace

std::unique_ptr<Codec> make_redis_codec(const LoadOptions& options) {
  return std::make_unique<RedisCodec>(options);
}

}  // namespace ostraka::bench::internal
