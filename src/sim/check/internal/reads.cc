#include "sim/check/internal/reads.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ostraka::check::internal {
namespace {

class ReadResolver {
 public:
  ReadResolver(std::span<const Transaction> history, const HistoryFormatter& words,
               Accesses& accesses)
      : history_(history), words_(words), accesses_(accesses) {}

  Finding resolve(KeyAccesses& key) {
    if (Finding finding = key.is_register ? resolve_register(key) : resolve_list(key)) {
      return finding;
    }
    for (const Index index : key.touches) {
      if (Finding finding = check_source(accesses_.touches[index])) {
        return finding;
      }
    }
    return find_lost_update(key);
  }

 private:
  [[nodiscard]] std::string read_by(const Touch& touch) const {
    return words_.read(touch.transaction, touch.key, touch.read->seen);
  }

  // Finds the writes of the values that `touch` observed. Being observed makes them committed.
  Finding trace(const KeyAccesses& key, const Touch& touch, std::vector<Index>& writes) {
    std::set<Index> known;
    for (const std::uint64_t value : touch.found()) {
      const Index write = key.write_of(value);
      if (write == kNoIndex) {
        return violation(Anomaly::garbage_read,
                         read_by(touch) + ", but nobody wrote " + words_.value(value) + " there",
                         {touch.transaction});
      }
      const Index writer = accesses_.writer(write);
      if (!known.insert(write).second) {
        return violation(Anomaly::duplicate_element,
                         read_by(touch) + ", which has " + words_.value(value) + " twice",
                         {touch.transaction, writer});
      }
      if (history_[writer].outcome == Outcome::failed) {
        return violation(
            Anomaly::g1a,
            read_by(touch) + ", but " + words_.wrote(writer, touch.key, value) + " and failed",
            {touch.transaction, writer});
      }
      accesses_.is_committed[writer] = true;
      writes.push_back(write);
    }
    return std::nullopt;
  }

  Finding resolve_register(const KeyAccesses& key) {
    for (const Index index : key.touches) {
      Touch& touch = accesses_.touches[index];
      if (touch.found_count > 1) {
        return violation(Anomaly::garbage_read, read_by(touch) + ", but that is a register",
                         {touch.transaction});
      }
      if (touch.found_count == 0) {
        continue;
      }
      std::vector<Index> writes;
      if (Finding finding = trace(key, touch, writes)) {
        return finding;
      }
      touch.found_write = writes.front();
      if (accesses_.writer(touch.found_write) == touch.transaction) {
        return read_ahead(touch, touch.found_write);
      }
    }
    return std::nullopt;
  }

  // Only the longest read is traced; the other reads must be its prefixes.
  Finding resolve_list(KeyAccesses& key) {
    const Touch& longest = accesses_.touches[std::ranges::max(
        key.touches, {}, [this](Index index) { return accesses_.touches[index].found_count; })];
    if (longest.found_count == 0) {
      return std::nullopt;
    }
    if (Finding finding = trace(key, longest, key.order)) {
      return finding;
    }
    for (const Index index : key.touches) {
      Touch& touch = accesses_.touches[index];
      if (touch.found_count == 0) {
        continue;
      }
      if (!std::ranges::equal(touch.found(), longest.found().first(touch.found_count))) {
        return disagreement(key, touch, longest);
      }
      if (Finding finding = find_read_ahead(key, touch)) {
        return finding;
      }
      touch.found_write = key.order[touch.found_count - 1];
    }
    return check_order_of_appends(key, longest);
  }

  Finding disagreement(const KeyAccesses& key, const Touch& touch, const Touch& longest) {
    std::vector<Index> writes;
    if (Finding finding = trace(key, touch, writes)) {
      return finding;
    }
    const auto at =
        static_cast<std::size_t>(std::ranges::mismatch(writes, key.order).in1 - writes.begin());
    return violation(Anomaly::incompatible_order,
                     read_by(touch) + " and " + read_by(longest) + ": element " +
                         std::to_string(at + 1) + " is " + words_.value(touch.found()[at]) +
                         " for one and " + words_.value(longest.found()[at]) + " for the other",
                     {touch.transaction, longest.transaction});
  }

  [[nodiscard]] Finding find_read_ahead(const KeyAccesses& key, const Touch& touch) const {
    for (const Index write : std::span(key.order).first(touch.writes() ? touch.found_count : 0)) {
      if (write >= touch.first_write && write <= touch.last_write) {
        return read_ahead(touch, write);
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] IsolationReport read_ahead(const Touch& touch, Index write) const {
    const std::uint64_t value = accesses_.writes[write].value;
    if (std::ranges::count(touch.read->seen, value) > 1) {
      return violation(Anomaly::duplicate_element,
                       read_by(touch) + ", which has " + words_.value(value) + " twice",
                       {touch.transaction});
    }
    return violation(Anomaly::internal,
                     read_by(touch) + " before it wrote " + words_.value(value) + " itself",
                     {touch.transaction});
  }

  [[nodiscard]] Finding check_order_of_appends(const KeyAccesses& key, const Touch& longest) const {
    std::set<Index> before;
    for (const Index write : key.order) {
      const Touch& source = accesses_.touch_of(write);
      if (write != source.first_write && !before.contains(write - 1)) {
        return violation(
            Anomaly::incompatible_order,
            words_.wrote(source.transaction, source.key, accesses_.writes[write - 1].value) +
                " and then " + words_.value(accesses_.writes[write].value) + ", but " +
                read_by(longest) + ", without the first before the second",
            {source.transaction, longest.transaction});
      }
      before.insert(write);
    }
    return std::nullopt;
  }

  [[nodiscard]] Finding check_source(const Touch& touch) const {
    if (touch.found_write == kNoIndex) {
      return std::nullopt;
    }
    const Touch& source = accesses_.touch_of(touch.found_write);
    if (touch.found_write == source.last_write) {
      return std::nullopt;
    }
    return violation(
        Anomaly::g1b,
        read_by(touch) + ", but " +
            words_.wrote(source.transaction, touch.key, accesses_.writes[touch.found_write].value) +
            " and then " + words_.value(accesses_.writes[source.last_write].value),
        {touch.transaction, source.transaction});
  }

  [[nodiscard]] Finding find_lost_update(const KeyAccesses& key) const {
    std::map<Index, Index> changer;  // keyed by the write that the transaction observed
    for (const Index index : key.touches) {
      const Touch& touch = accesses_.touches[index];
      if (touch.read == nullptr || !touch.writes()) {
        continue;
      }
      const auto [other, is_first] = changer.emplace(touch.found_write, touch.transaction);
      if (!is_first) {
        return violation(Anomaly::lost_update,
                         words_.name(other->second) + " and " + words_.name(touch.transaction) +
                             " both found " + words_.key(touch.key) + " as " +
                             words_.state(touch.key, touch.found()) + ", and both changed it",
                         {other->second, touch.transaction});
      }
    }
    return std::nullopt;
  }

  std::span<const Transaction> history_;
  const HistoryFormatter& words_;
  Accesses& accesses_;
};

}  // namespace

Finding resolve_reads(std::span<const Transaction> history, const HistoryFormatter& words,
                      Accesses& accesses) {
  ReadResolver resolver(history, words, accesses);
  for (auto& [name, key] : accesses.keys) {
    if (Finding finding = resolver.resolve(key)) {
      return finding;
    }
  }
  return std::nullopt;
}

}  // namespace ostraka::check::internal
