// Compares the store, under seeded random commands, with a model that keeps a full copy of the keys
// for every revision.
#include "base/plant_bug.h"
#include "base/prng.h"
#include "storage/etcd/store_world_test.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::etcd::testing {
namespace {

using Keys = std::map<std::string, KeyValue>;

std::vector<KeyValue> select(const Keys& keys, const std::string& first, const std::string& end) {
  std::vector<KeyValue> selected;
  for (const auto& [key, kv] : keys) {
    if (end.empty() ? key == first : key >= first && (end == zero_key() || key < end)) {
      selected.push_back(kv);
    }
  }
  return selected;
}

bool holds(const Keys& keys, const Compare& compare) {
  std::vector<KeyValue> kvs = select(keys, compare.key, compare.range_end);
  if (kvs.empty() && compare.target == CompareTarget::value) {
    return false;
  }
  kvs.resize(std::max<std::size_t>(kvs.size(), 1));
  return std::ranges::all_of(kvs, [&](const KeyValue& kv) {
    const std::int64_t differences[] = {kv.version - compare.version.value_or(0),
                                        kv.create_revision - compare.create_revision.value_or(0),
                                        kv.mod_revision - compare.mod_revision.value_or(0),
                                        kv.value.compare(compare.value.value_or("")),
                                        kv.lease - compare.lease.value_or(0)};
    const std::int64_t difference = differences[static_cast<int>(compare.target)];
    const bool results[] = {difference == 0, difference > 0, difference < 0, difference != 0};
    return results[static_cast<int>(compare.result)];
  });
}

class Model {
 public:
  [[nodiscard]] std::int64_t revision() const { return static_cast<std::int64_t>(past.size()) - 1; }
  [[nodiscard]] const Keys& at(std::int64_t number) const {
    return past[static_cast<std::size_t>(number)];
  }

  Outcome run(const TxnRequest& request) {
    begin();
    TxnResponse response = apply(request);
    if (error_ != Error::none) {
      return {.error = error_};
    }
    commit();
    response.header = {.revision = revision(), .raft_term = 1};
    return {.body = encode(response)};
  }

  void revoke(std::int64_t id) {
    begin();
    for (const auto& [key, kv] : past.back()) {
      if (kv.lease == id) {
        erase(kv);
      }
    }
    commit();
    deadlines.erase(id);
  }

  void expire(std::int64_t now_ms) {
    std::vector<std::pair<std::int64_t, std::int64_t>> due;
    for (const auto& [id, deadline] : deadlines) {
      if (deadline <= now_ms) {
        due.emplace_back(deadline, id);
      }
    }
    std::ranges::sort(due);
    for (const auto& [deadline, id] : due) {
      revoke(id);
    }
  }

  [[nodiscard]] std::vector<Event> events_from(std::int64_t first) const {
    std::vector<Event> found;
    for (Event event : events_) {
      if (event.kv.mod_revision == compacted) {
        event.prev_kv.reset();
      }
      if (event.kv.mod_revision >= first) {
        found.push_back(std::move(event));
      }
    }
    return found;
  }

  std::vector<Keys> past = {{}, {}};  // by revision
  std::int64_t compacted = 0;
  std::map<std::int64_t, std::int64_t> deadlines;  // in log time, by lease

 private:
  void begin() {
    keys_ = past.back();
    staged_.clear();
    error_ = Error::none;
  }
  void commit() {
    if (!staged_.empty()) {
      past.push_back(keys_);
      events_.insert(events_.end(), staged_.begin(), staged_.end());
    }
  }
  void fail_if(bool fails, Error error) {
    error_ = error_ == Error::none && fails ? error : error_;
  }
  [[nodiscard]] ResponseHeader header() const {
    return {.revision = revision() + (staged_.empty() ? 0 : 1)};
  }
  void erase(const KeyValue& kv) {
    staged_.push_back({.type = EventType::remove,
                       .kv = {.key = kv.key, .mod_revision = revision() + 1},
                       .prev_kv = kv});
    keys_.erase(kv.key);
  }

  TxnResponse apply(const TxnRequest& txn) {
    TxnResponse response;
    response.succeeded = std::ranges::all_of(
        txn.compare, [&](const Compare& compare) { return holds(past.back(), compare); });
    for (const RequestOp& operation : response.succeeded ? txn.success : txn.failure) {
      std::visit([&](const auto& request) { response.responses.push_back({apply(request)}); },
                 operation.request);
    }
    return response;
  }
  static std::monostate apply(std::monostate) { return {}; }

  PutResponse apply(const PutRequest& put) {
    std::optional<KeyValue> old;
    if (keys_.contains(put.key)) {
      old = keys_.at(put.key);
    }
    fail_if((put.ignore_value || put.ignore_lease) && !old.has_value(), Error::key_not_found);
    fail_if(put.lease != 0 && !deadlines.contains(put.lease), Error::lease_not_found);
    KeyValue kv = old.value_or(KeyValue{.key = put.key, .create_revision = revision() + 1});
    kv.mod_revision = revision() + 1;
    ++kv.version;
    kv.value = put.ignore_value ? kv.value : put.value;
    kv.lease = put.ignore_lease ? kv.lease : put.lease;
    keys_[put.key] = kv;
    staged_.push_back({.kv = kv, .prev_kv = old});
    return {.header = header(), .prev_kv = put.prev_kv ? old : std::nullopt};
  }

  DeleteRangeResponse apply(const DeleteRangeRequest& request) {
    const std::vector<KeyValue> kvs = select(keys_, request.key, request.range_end);
    for (const KeyValue& kv : kvs) {
      erase(kv);
    }
    return {.header = header(),
            .deleted = std::ssize(kvs),
            .prev_kvs = request.prev_kv ? kvs : std::vector<KeyValue>()};
  }

  RangeResponse apply(const RangeRequest& range) {
    fail_if(range.revision > revision(), Error::future_revision);
    fail_if(range.revision > 0 && range.revision < compacted, Error::compacted);
    std::vector<KeyValue> kvs =
        select(range.revision == 0 ? keys_ : at(std::min(range.revision, revision())), range.key,
               range.range_end);
    RangeResponse response{.header = header(), .count = std::ssize(kvs)};
    std::erase_if(kvs, [&](const KeyValue& kv) {
      return range.count_only || kv.mod_revision < range.min_mod_revision ||
             (range.max_create_revision != 0 && kv.create_revision > range.max_create_revision);
    });
    const auto rank = [&](const KeyValue& kv) {
      const std::tuple<std::int64_t, std::string> ranks[] = {{0, kv.key},
                                                             {kv.version, ""},
                                                             {kv.create_revision, ""},
                                                             {kv.mod_revision, ""},
                                                             {0, kv.value}};
      return ranks[static_cast<int>(range.sort_target)];
    };
    while (!kvs.empty() && (range.limit == 0 || std::ssize(response.kvs) < range.limit)) {
      const auto next = range.sort_order == SortOrder::descend
                            ? std::ranges::max_element(kvs, {}, rank)
                            : std::ranges::min_element(kvs, {}, rank);
      response.kvs.push_back(*next);
      response.kvs.back().value.resize(range.keys_only ? 0 : next->value.size());
      kvs.erase(next);
    }
    response.more = !kvs.empty();
    return response;
  }

  std::vector<Event> events_;
  // Of the running command.
  Keys keys_;
  std::vector<Event> staged_;
  Error error_ = Error::none;
};

// Each step returns whether the store and the model agree.
class Comparison {
 public:
  explicit Comparison(std::uint64_t seed) : random_(seed) {
    store_.limits.step = {.rows = 1 + random_.below(8), .bytes = 10 + random_.below(200)};
  }

  // Returns the number of steps before the first difference.
  int run(int steps) {
    for (int done = 0; done < steps; ++done) {
      // Less than the lease clock's longest step, so that it keeps up with the log time.
      store_.now_ms += random_.between(0, 200);
      store_.tick_if_due();
      model_.expire(store_.now_ms);
      const std::uint64_t choice = random_.below(10);
      if (!(choice < 6 ? transact() : choice < 9 ? use_lease() : compact()) || !read()) {
        return done;
      }
    }
    return steps;
  }

 private:
  std::string key() {
    const std::string keys[] = {zero_key(), "a", "a" + zero_key(), "ab", "b", "c", "d", "\xff"};
    return keys[random_.below(std::size(keys))];
  }
  std::string range_end() { return random_.chance(1, 2) ? key() : ""; }
  std::string value() { return std::string(random_.below(3), 'x'); }
  std::int64_t lease_id() { return random_.between(1, 3); }
  std::int64_t revision() {
    return random_.between(std::max<std::int64_t>(model_.compacted - 1, 1), model_.revision() + 1);
  }
  std::int64_t sometimes(std::int64_t number) { return random_.chance(1, 3) ? number : 0; }

  Compare compare() {
    Compare compare{.result = static_cast<CompareResult>(random_.below(4)),
                    .target = static_cast<CompareTarget>(random_.below(5)),
                    .key = key(),
                    .range_end = range_end()};
    if (compare.target == CompareTarget::value) {
      compare.value = value();
    } else if (compare.target == CompareTarget::version) {
      compare.version = random_.between(0, 2);
    } else if (compare.target == CompareTarget::lease) {
      compare.lease = sometimes(lease_id());
    } else {
      (compare.target == CompareTarget::mod ? compare.mod_revision : compare.create_revision) =
          revision();
    }
    return compare;
  }

  // `may_put` and `may_delete` keep the transaction free of duplicate keys.
  RequestOp operation(std::vector<std::string>& may_put, bool may_delete, int depth) {
    const std::uint64_t choice = random_.below(10);
    if (choice < 6 && may_delete) {
      return {DeleteRangeRequest{
          .key = key(), .range_end = range_end(), .prev_kv = random_.chance(1, 2)}};
    }
    if (choice < 6 && !may_put.empty()) {
      PutRequest put{.key = may_put.back(),
                     .prev_kv = random_.chance(1, 2),
                     .ignore_value = random_.chance(1, 10),
                     .ignore_lease = random_.chance(1, 10)};
      may_put.pop_back();
      put.value = put.ignore_value ? "" : value();
      put.lease = put.ignore_lease ? 0 : sometimes(lease_id());
      return {put};
    }
    if (choice == 6 && depth < 2) {
      return {transaction(may_put, may_delete, depth + 1)};
    }
    return {RangeRequest{.key = key(),
                         .range_end = range_end(),
                         .limit = sometimes(2),
                         .revision = sometimes(revision()),
                         .sort_order = static_cast<SortOrder>(1 + random_.below(2)),
                         .sort_target = static_cast<SortTarget>(random_.below(5)),
                         .keys_only = random_.chance(1, 4),
                         .count_only = random_.chance(1, 8),
                         .min_mod_revision = sometimes(revision()),
                         .max_create_revision = sometimes(revision())}};
  }

  TxnRequest transaction(std::vector<std::string>& may_put, bool may_delete, int depth) {
    TxnRequest txn;
    while (random_.chance(1, 3) && txn.compare.size() < 3) {
      txn.compare.push_back(compare());
    }
    for (std::vector<RequestOp>* branch : {&txn.success, &txn.failure}) {
      for (std::uint64_t count = 1 + random_.below(3); count > 0; --count) {
        branch->push_back(operation(may_put, may_delete, depth));
      }
    }
    return txn;
  }

  bool transact() {
    std::vector<std::string> may_put;
    for (int i = 0; i < 5; ++i) {
      if (std::string next = key(); std::ranges::count(may_put, next) == 0) {
        may_put.push_back(std::move(next));
      }
    }
    const TxnRequest txn = transaction(may_put, random_.chance(1, 4), 0);
    const Outcome expected = model_.run(txn);
    const Outcome actual = store_.execute(CommandKind::txn, encode(txn));
    return actual.error == expected.error && actual.body == expected.body;
  }

  bool use_lease() {
    const std::int64_t id = lease_id();
    if (model_.deadlines.contains(id) && random_.chance(1, 5)) {
      model_.revoke(id);
      return store_.error_of(CommandKind::lease_revoke, LeaseRevokeRequest{.id = id}) ==
             Error::none;
    }
    const std::int64_t ttl =
        model_.deadlines.contains(id) ? store_.renew(id) : store_.grant(id, 2).ttl;
    model_.deadlines[id] = store_.now_ms + 2000;
    return ttl == 2;
  }

  bool compact() {
    const std::int64_t target = revision();
    const bool is_valid = target > model_.compacted && target <= model_.revision();
    model_.compacted = is_valid ? target : model_.compacted;
    return (store_.compact(target) == Error::none) == is_valid;
  }

  bool read() {
    const StoreStatus status = store_.status();
    if (status.header.revision != model_.revision() ||
        status.key_count != model_.past.back().size() ||
        status.lease_count != model_.deadlines.size()) {
      return false;
    }
    const std::int64_t past = std::clamp(revision(), model_.compacted, model_.revision());
    const RangeRequest range{.key = key(), .range_end = range_end(), .revision = past};
    return store_.range(range).kvs == select(model_.at(past), range.key, range.range_end) &&
           store_.events(past) == model_.events_from(past);
  }

  base::Prng random_;
  StoreWorld store_;
  Model model_;
};

constexpr int kComparedSteps = 300;
constexpr std::uint64_t kComparedSeeds = 8;

TEST(EtcdStoreModel, AgreesWithTheModel) {
  for (std::uint64_t seed = 1; seed <= kComparedSeeds; ++seed) {
    EXPECT_EQ(Comparison(seed).run(kComparedSteps), kComparedSteps) << "seed " << seed;
  }
}

TEST(EtcdStoreModel, FindsThePlantedBugs) {
  for (const auto bug : {base::PlantedBug::etcd_lost_delete, base::PlantedBug::etcd_stale_expiry}) {
    const base::PlantBug plant(bug);
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= kComparedSeeds && !is_found; ++seed) {
      is_found = Comparison(seed).run(kComparedSteps) < kComparedSteps;
    }
    EXPECT_TRUE(is_found) << base::name_of(bug);
  }
}

}  // namespace
}  // namespace ostraka::etcd::testing
