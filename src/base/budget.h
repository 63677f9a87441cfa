// A memory limit in bytes that many consumers share, so that their total stays bounded however many
// there are.
//
// A single share may use the whole limit. With several shares, the fair share is the limit divided
// by the number of active consumers plus one. A consumer above the fair share leaves an eighth of
// the limit for the others. Once they use that reserve, its allowance drops below its usage and it
// must release memory. So a busy consumer gets nearly everything without starving the others.
//
// A consumer that has reached its allowance may call ask(); the others then release what they hold
// but do not use. Memory that a consumer cannot avoid holding is still reported with hold(), and
// reduces the allowance of the others.
//
// Threads: a share is used by one thread, and a budget by any. Shares that grow at the same instant
// may take the same free bytes; their allowances then fall. A budget outlives its shares.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>

namespace ostraka::base {

class Budget {
 public:
  explicit Budget(std::size_t limit) : limit_(limit) {}
  Budget(const Budget&) = delete;
  Budget& operator=(const Budget&) = delete;

  [[nodiscard]] std::size_t limit() const { return limit_; }
  [[nodiscard]] std::size_t used() const { return used_; }

 private:
  friend class BudgetShare;
  static constexpr std::size_t kReservedPart = 8;

  std::size_t limit_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::size_t> shares_ = 0;
  std::atomic<std::size_t> holders_ = 0;  // shares with nonzero usage
  std::atomic<std::uint64_t> asked_ = 0;
};

// One consumer's part of a budget. It is released on destruction.
class BudgetShare {
 public:
  // A null budget means no limit.
  explicit BudgetShare(Budget* budget) : budget_(budget) {
    if (budget_ != nullptr) {
      ++budget_->shares_;
    }
  }
  ~BudgetShare() {
    hold(0);
    if (budget_ != nullptr) {
      --budget_->shares_;
    }
  }
  BudgetShare(const BudgetShare&) = delete;
  BudgetShare& operator=(const BudgetShare&) = delete;

  // Sets this share's total usage.
  void hold(std::size_t bytes) {
    if (bytes == bytes_ || budget_ == nullptr) {
      return;
    }
    budget_->used_ += bytes - bytes_;  // wraps around for a decrease
    if (bytes_ == 0) {
      ++budget_->holders_;
    } else if (bytes == 0) {
      --budget_->holders_;
    }
    bytes_ = bytes;
  }
  // The limit minus the usage of the other shares.
  [[nodiscard]] std::size_t free() const {
    return budget_ == nullptr ? std::numeric_limits<std::size_t>::max()
                              : budget_->limit_ - std::min(budget_->limit_, others());
  }
  // The total that this share may hold now. It is below the current usage when other shares need
  // memory.
  [[nodiscard]] std::size_t allowance() const {
    if (budget_ == nullptr || budget_->shares_ == 1) {
      return free();
    }
    const std::size_t reserved = budget_->limit_ / Budget::kReservedPart;
    // Including this share.
    const std::size_t holders = budget_->holders_ + (bytes_ == 0 ? 1U : 0U);
    const std::size_t fair = budget_->limit_ / (holders + 1);
    const std::size_t left = free();
    return std::max(left - std::min(left, reserved), std::min(left, fair));
  }
  // Signals that this share needs more than its allowance.
  void ask() {
    if (budget_ != nullptr) {
      ++budget_->asked_;
      ++heard_;
    }
  }
  // Whether another share has called ask() since the last call.
  [[nodiscard]] bool others_ask() {
    if (budget_ == nullptr) {
      return false;
    }
    const std::uint64_t asked = budget_->asked_;
    return std::exchange(heard_, asked) != asked;
  }

 private:
  [[nodiscard]] std::size_t others() const { return budget_->used_ - bytes_; }

  Budget* budget_;
  std::size_t bytes_ = 0;
  std::uint64_t heard_ = 0;  // last seen value of Budget::asked_
};

}  // namespace ostraka::base
