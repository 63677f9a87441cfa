#include "routing/txn/buffer/keyspace_swap.h"

#include "codec/command/result_value.h"
#include "routing/txn/buffer/cross_shard_run.h"
#include "routing/txn/buffer/keyspace_operations.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::txn {
namespace {

// Limits for both keyspaces together. All data must be replicated before the shard locks expire.
constexpr std::size_t kSwappedKeysMax = 20'000;
constexpr std::size_t kSwappedMegabytesMax = 16;
constexpr std::size_t kSwappedAtOnce = 1000;

std::string ok_answer() { return {static_cast<char>(codec::ValueKind::ok)}; }

class Swap : public std::enable_shared_from_this<Swap> {
 public:
  Swap(std::shared_ptr<TxnBuffer> txn_buffer, std::array<model::KeyspaceId, 2> sides,
       router::OnAnswer done)
      : txn_buffer_(std::move(txn_buffer)), sides_(sides), done_(std::move(done)) {}

  // Lists all keys first, so that an oversized keyspace is refused before any value is fetched.
  void list_keys() {
    perform_on_keyspace(txn_buffer_,
                        {.code = codec::OpCode::scan,
                         .keyspace = sides_.at(side_),
                         .number = kSwappedAtOnce,
                         .key = position_},
                        then(&Swap::take_keys));
  }

 private:
  template <typename Value>
  std::move_only_function<void(base::Result<Value>)> then(void (Swap::*next)(const Value&)) {
    return [self = shared_from_this(), next](const base::Result<Value>& answer) {
      answer.has_value() ? ((*self).*next)(*answer) : self->done_(std::unexpected(answer.error()));
    };
  }

  void take_keys(const std::string& page) {
    const std::vector<base::ByteView> parts = results_in(page);
    for (const base::ByteView key : results_in(parts.at(1))) {
      keys_.push_back({.keyspace = sides_.at(side_), .key = std::string(first_value(key).bytes)});
      bytes_ += key.size();
    }
    position_ = first_value(parts.at(0)).bytes;
    if (is_too_large()) {
      refuse();
    } else if (!position_.empty() || ++side_ < sides_.size()) {
      list_keys();
    } else {
      fetch_values();
    }
  }

  void fetch_values() {
    std::vector<codec::Operation> looks;
    for (std::size_t i = values_.size(); i < keys_.size() && looks.size() < kSwappedAtOnce; ++i) {
      looks.push_back({.code = codec::OpCode::value_of,
                       .keyspace = keys_[i].keyspace,
                       .number = std::ssize(keys_[i].key),
                       .key = keys_[i].key});
    }
    txn_buffer_->perform(looks, then(&Swap::take_values));
  }

  void take_values(const std::vector<std::string>& values) {
    for (const std::string& value : values) {
      values_.emplace_back(first_value(value).bytes);
      bytes_ += value.size();
    }
    if (is_too_large() || std::ranges::any_of(values, has_failed)) {
      refuse();
    } else if (values_.size() < keys_.size()) {
      fetch_values();
    } else {
      write();
    }
  }

  void write() {
    std::vector<codec::Operation> writes;
    for (std::size_t i = 0; i < keys_.size(); ++i) {
      if (!values_[i].empty()) {  // empty: the key has expired since it was listed
        writes.push_back({.code = codec::OpCode::put_value,
                          .keyspace = keys_[i].keyspace == sides_[0] ? sides_[1] : sides_[0],
                          .number = static_cast<std::int64_t>(codec::OpCode::swap_keyspaces),
                          .key = keys_[i].key,
                          .value = values_[i]});
      }
    }
    txn_buffer_->flush_keyspace(sides_[0]);
    txn_buffer_->flush_keyspace(sides_[1]);
    txn_buffer_->perform(writes, then(&Swap::answer));
  }

  void answer(const std::vector<std::string>& /*written*/) { done_(ok_answer()); }

  [[nodiscard]] bool is_too_large() const {
    return keys_.size() > kSwappedKeysMax || bytes_ > kSwappedMegabytesMax << 20U;
  }

  void refuse() {
    done_(base::fail(base::ErrorCode::too_large,
                     "a database in shards is swapped by copying, up to " +
                         std::to_string(kSwappedKeysMax) + " keys and " +
                         std::to_string(kSwappedMegabytesMax) + " MB in both together"));
  }

  const std::shared_ptr<TxnBuffer> txn_buffer_;
  const std::array<model::KeyspaceId, 2> sides_;
  router::OnAnswer done_;
  std::size_t side_ = 0;  // the keyspace being listed
  std::string position_;  // scan cursor in that keyspace
  std::vector<codec::QualifiedKey> keys_;
  std::vector<std::string> values_;  // for the keys fetched so far
  std::size_t bytes_ = 0;
};

}  // namespace

void swap_buffered(std::shared_ptr<TxnBuffer> txn_buffer, model::KeyspaceId one,
                   model::KeyspaceId other, router::OnAnswer done) {
  if (one == other) {
    txn_buffer->coordinator().async_calls.soon(
        [then = std::move(done)]() mutable { then(ok_answer()); });
    return;
  }
  std::make_shared<Swap>(std::move(txn_buffer), std::array{one, other}, std::move(done))
      ->list_keys();
}

}  // namespace ostraka::txn
