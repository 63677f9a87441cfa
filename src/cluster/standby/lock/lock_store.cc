#include "cluster/standby/lock/lock_store.h"

#include "base/assert.h"

#include <fmt/format.h>

#include <array>
#include <charconv>
#include <utility>
#include <variant>

namespace ostraka::standby {
namespace {

constexpr std::array<std::string_view, 5> kLockPhaseNames{"starting", "ready", "armed", "closed",
                                                          "taken"};

// 0 if the label is missing.
std::uint64_t number_after(std::string_view text, std::string_view label) {
  std::uint64_t number = 0;
  if (const std::size_t at = text.find(label); at != std::string_view::npos) {
    std::from_chars(text.data() + at + label.size(), text.data() + text.size(), number);
  }
  return number;
}

base::Result<LockView> lock_view_of(const etcd::TxnResponse& response) {
  const auto range_at = [&response](std::size_t index) {
    return index < response.responses.size()
               ? std::get_if<etcd::RangeResponse>(&response.responses[index].response)
               : nullptr;
  };
  const etcd::RangeResponse* const state = range_at(0);
  const etcd::RangeResponse* const holders = range_at(1);
  if (state == nullptr || holders == nullptr) {
    return base::fail(base::ErrorCode::malformed, "the lock's server does not answer as etcd does");
  }
  LockView view{.holders = holders->count};
  if (!state->kvs.empty()) {
    OSTRAKA_ASSIGN(view.state, parse_lock_state(state->kvs.front().value));
    view.revision = state->kvs.front().mod_revision;
  }
  return view;
}

}  // namespace

std::string to_text(const LockState& state) {
  return fmt::format("v1 term={} epoch={} {}", state.term, state.epoch,
                     kLockPhaseNames.at(static_cast<std::size_t>(state.phase)));
}

base::Result<LockState> parse_lock_state(std::string_view text) {
  for (std::size_t phase = 0; phase < kLockPhaseNames.size(); ++phase) {
    const LockState state{.term = number_after(text, "term="),
                          .epoch = number_after(text, "epoch="),
                          .phase = static_cast<LockPhase>(phase)};
    if (to_text(state) == text) {
      return state;
    }
  }
  return base::fail(base::ErrorCode::malformed, "the state of the failover lock");
}

// A renewal begins five times per TTL, so a silent server must not use up more than one of them.
LockStore::LockStore(const HttpPorts& ports, const Options& options, const Pairing& pairing)
    : pair_(pairing.pair),
      lock_(pairing.lock),
      state_key_(fmt::format("/ostraka/standby/{:016x}/state", pair_.id)),
      holders_begin_(fmt::format("/ostraka/standby/{:016x}/holders/{}/", pair_.id, pair_.term)),
      holders_end_(holders_begin_.substr(0, holders_begin_.size() - 1) +
                   static_cast<char>('/' + 1)),
      client_(ports, options, lock_.urls, std::min(ttl() / 5, base::Duration::seconds(2))) {}

base::Duration LockStore::ttl() const {
  return base::Duration::seconds(static_cast<std::int64_t>(lock_.ttl_seconds));
}

port::Task<base::Result<LockView>> LockStore::read(std::optional<std::int64_t> lease) {
  etcd::RangeRequest holders{.key = holders_begin_, .count_only = true};
  if (lease.has_value()) {
    holders.key += std::to_string(*lease);
  } else {
    holders.range_end = holders_end_;
  }
  etcd::TxnRequest request;
  request.success.push_back({etcd::RangeRequest{.key = state_key_}});
  request.success.push_back({std::move(holders)});
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse response, co_await client_.txn(std::move(request)));
  co_return lock_view_of(response);
}

etcd::TxnRequest LockStore::put_if_unchanged(const LockView& seen, etcd::PutRequest put) const {
  etcd::TxnRequest request;
  request.compare.push_back(
      {.target = etcd::CompareTarget::mod, .key = state_key_, .mod_revision = seen.revision});
  request.success.push_back({std::move(put)});
  return request;
}

port::Task<base::Result<bool>> LockStore::advance(const LockView& seen, const LockState& state) {
  OSTRAKA_ASSERT(seen.state < state, "the state of the lock only advances");
  return run(put_if_unchanged(seen, {.key = state_key_, .value = to_text(state)}));
}

// The key is named after the lease. Otherwise a late request could attach it to an older lease,
// which ends sooner than its holder expects.
port::Task<base::Result<bool>> LockStore::add_holder(const LockView& seen, std::int64_t lease,
                                                     std::string name) {
  return run(put_if_unchanged(
      seen,
      {.key = holders_begin_ + std::to_string(lease), .value = std::move(name), .lease = lease}));
}

port::Task<base::Result<bool>> LockStore::take_if_free(const LockView& seen) {
  OSTRAKA_ASSERT(seen.state.has_value(), "only a lock that exists is taken");
  LockState taken = *seen.state;
  taken.phase = LockPhase::taken;
  etcd::TxnRequest request = put_if_unchanged(seen, {.key = state_key_, .value = to_text(taken)});
  request.compare.push_back({.target = etcd::CompareTarget::create,
                             .key = holders_begin_,
                             .create_revision = 0,
                             .range_end = holders_end_});
  return run(std::move(request));
}

port::Task<base::Result<bool>> LockStore::run(etcd::TxnRequest request) {
  OSTRAKA_CO_ASSIGN(const etcd::TxnResponse response, co_await client_.txn(std::move(request)));
  co_return response.succeeded;
}

}  // namespace ostraka::standby
