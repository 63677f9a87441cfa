#include "storage/etcd/internal/validation.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace ostraka::etcd {
namespace {

// A union of half-open key intervals.
class Intervals {
 public:
  void add(std::string begin, std::string end) {
    if (begin >= end) {
      return;
    }
    auto next = ends_.upper_bound(begin);
    if (next != ends_.begin() && std::prev(next)->second >= begin) {
      begin = (--next)->first;
    }
    for (; next != ends_.end() && next->first <= end; next = ends_.erase(next)) {
      end = std::max(end, next->second);
    }
    ends_.emplace(std::move(begin), std::move(end));
  }

  void add_all(const Intervals& other) {
    for (const auto& [begin, end] : other.ends_) {
      add(begin, end);
    }
  }

  [[nodiscard]] bool contains(base::ByteView key) const {
    const auto next = ends_.upper_bound(key);
    return next != ends_.begin() && key < std::prev(next)->second;
  }

 private:
  std::map<std::string, std::string, std::less<>> ends_;  // by begin; disjoint
};

// What one branch of a transaction may write.
struct BranchWrites {
  std::set<base::ByteView> puts;
  Intervals deletes;

  // False if the key is already put or deleted.
  [[nodiscard]] bool add_put(base::ByteView key) {
    return !deletes.contains(key) && puts.insert(key).second;
  }
};

// Returns false if a key may be written twice. Like etcd, it overlooks two cases: a delete whose
// range is open, and a nested delete that follows a nested put. Such a transaction changes a key
// twice in one revision.
bool collect_writes(const std::vector<RequestOp>& branch, BranchWrites& writes) {
  for (const RequestOp& operation : branch) {
    if (const auto* remove = std::get_if<DeleteRangeRequest>(&operation.request)) {
      writes.deletes.add(remove->key,
                         remove->range_end.empty() ? remove->key + '\0' : remove->range_end);
    }
  }
  const auto add_put = [&writes](base::ByteView key) { return writes.add_put(key); };
  for (const RequestOp& operation : branch) {
    if (const auto* nested = std::get_if<TxnRequest>(&operation.request)) {
      BranchWrites success;
      BranchWrites failure;
      if (!collect_writes(nested->success, success) || !collect_writes(nested->failure, failure)) {
        return false;
      }
      success.puts.merge(failure.puts);  // only one branch runs, so both may put the same key
      if (!std::ranges::all_of(success.puts, add_put)) {
        return false;
      }
      writes.deletes.add_all(success.deletes);
      writes.deletes.add_all(failure.deletes);
    }
  }
  return std::ranges::all_of(branch, [&](const RequestOp& operation) {
    const auto* put = std::get_if<PutRequest>(&operation.request);
    return put == nullptr || add_put(put->key);
  });
}

bool has_duplicate_key(const std::vector<RequestOp>& branch) {
  if (branch.size() == 1 && !std::holds_alternative<TxnRequest>(branch.front().request)) {
    return false;  // spares the usual compare-and-put the allocations
  }
  BranchWrites writes;
  return !collect_writes(branch, writes);
}

// A nested transaction may have as many operations as its parents have left over.
base::Status validate_operations(Context& context, const TxnRequest& txn, bool is_read_only,
                                 std::int64_t operations_left) {
  operations_left -= static_cast<std::int64_t>(
      std::max({txn.compare.size(), txn.success.size(), txn.failure.size()}));
  if (operations_left < 0) {
    return context.refuse(Error::too_many_operations);
  }
  if (std::ranges::any_of(txn.compare, [](const Compare& each) { return each.key.empty(); })) {
    return context.refuse(Error::key_not_provided);
  }
  for (const std::vector<RequestOp>* branch : {&txn.success, &txn.failure}) {
    for (const RequestOp& operation : *branch) {
      if (const auto* range = std::get_if<RangeRequest>(&operation.request)) {
        OSTRAKA_TRY(validate(context, *range));
      } else if (const auto* nested = std::get_if<TxnRequest>(&operation.request)) {
        OSTRAKA_TRY(validate_operations(context, *nested, is_read_only, operations_left));
      } else if (std::holds_alternative<std::monostate>(operation.request)) {
        return context.refuse(Error::key_not_found);  // etcd's answer to an empty operation
      } else if (is_read_only) {
        return context.refuse(Error::malformed, "a write in a read-only transaction");
      } else if (const auto* put = std::get_if<PutRequest>(&operation.request)) {
        OSTRAKA_TRY(validate(context, *put));
      } else {
        OSTRAKA_TRY(validate(context, std::get<DeleteRangeRequest>(operation.request)));
      }
    }
  }
  return {};
}

}  // namespace

base::Status validate(Context& context, const RangeRequest& request) {
  if (request.key.empty()) {
    return context.refuse(Error::key_not_provided);
  }
  if (request.sort_order < SortOrder::none || request.sort_order > SortOrder::descend ||
      request.sort_target < SortTarget::key || request.sort_target > SortTarget::value) {
    return context.refuse(Error::invalid_sort_option);
  }
  return {};
}

base::Status validate(Context& context, const PutRequest& request) {
  if (request.key.empty()) {
    return context.refuse(Error::key_not_provided);
  }
  if (request.ignore_value && !request.value.empty()) {
    return context.refuse(Error::value_provided);
  }
  if (request.ignore_lease && request.lease != 0) {
    return context.refuse(Error::lease_provided);
  }
  return {};
}

base::Status validate(Context& context, const DeleteRangeRequest& request) {
  if (request.key.empty()) {
    return context.refuse(Error::key_not_provided);
  }
  return {};
}

base::Status validate(Context& context, const TxnRequest& request, bool is_read_only) {
  OSTRAKA_TRY(validate_operations(context, request, is_read_only, context.limits.txn_operations));
  if (has_duplicate_key(request.success) || has_duplicate_key(request.failure)) {
    return context.refuse(Error::duplicate_key);
  }
  return {};
}

base::Status check_readable(Context& context, std::int64_t revision) {
  if (revision > context.header.revision) {
    return context.refuse(Error::future_revision);
  }
  if (revision < context.header.compacted) {
    return context.refuse(Error::compacted);
  }
  return {};
}

}  // namespace ostraka::etcd
