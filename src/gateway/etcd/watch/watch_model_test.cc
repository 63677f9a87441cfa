// Seeded tests that compare the range index and all watches with simple models.
#include "base/plant_bug.h"
#include "base/prng.h"
#include "gateway/etcd/watch/hub_world_test.h"
#include "gateway/etcd/watch/range_index.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace ostraka::gateway::etcd_api::watch {
namespace {

TEST(RangeIndex, FindsExactlyTheRangesThatContainAKey) {
  base::Prng prng(1);
  const auto any_key = [&prng] { return std::to_string(prng.below(60)); };
  RangeIndex index;
  std::set<KeyRange> model;
  for (int step = 0; step < 1500; ++step) {
    const KeyRange range = prng.chance(1, 3) ? KeyRange::of(any_key(), "")
                                             : KeyRange{.begin = any_key(),
                                                        .end = prng.chance(1, 20) ? "" : any_key()};
    EXPECT_EQ(index.group_of(range).range, range);
    model.insert(range);
    if (model.size() > 40) {
      const auto erased = std::next(model.begin(), prng.between(0, 40));
      index.erase(index.group_of(*erased));
      model.erase(erased);
    }
    const std::string key = any_key();
    std::vector<WatcherGroup*> found;
    index.find(key, found);
    auto next = found.begin();
    for (const KeyRange& each : model) {
      if (each.contains(key)) {
        ASSERT_TRUE(next != found.end() && (*next)->range == each);
        ++next;
      }
    }
    ASSERT_EQ(next, found.end());
    found.clear();
    index.list(found);
    ASSERT_TRUE(std::ranges::equal(found, model, {}, &WatcherGroup::range));
  }
}

// Random writes, watches, slow readers, compactions and failing reads. The model is the list of all
// events, and each response must be exactly the next part of it.
class RandomWatches {
 public:
  explicit RandomWatches(std::uint64_t seed)
      : prng_(seed),
        world_(
            {.progress_interval = Duration::milliseconds(70), .recent_bytes_max = seed % 3 * 700}) {
    for (Stream& stream : streams_) {
      stream.call = &world_.open();
    }
    world_.router.fault = [this](const etcd::Command&) {
      return prng_.chance(1, 8) ? Fault{.error = base::ErrorCode::no_leader}
                                : Fault{.is_held = prng_.chance(1, 3)};
    };
  }

  // Returns the first violation.
  std::string run() {
    for (int step = 0; step < 400 && violation_.empty(); ++step) {
      act(streams_[prng_.below(streams_.size())]);
      world_.run(Duration::milliseconds(prng_.between(0, 10)));
      check_all();
    }
    world_.heal();
    for (Stream& stream : streams_) {
      stream.call->set_writable(true);
    }
    world_.run(Duration::seconds(2));
    check_all();
    for (const Stream& stream : streams_) {
      for (const auto& [id, watch] : stream.watches) {
        expect(due(watch, revision_).empty(), "a watch has stalled");
      }
    }
    return violation_;
  }

  std::size_t events_checked = 0;
  std::size_t compactions_seen = 0;

 private:
  struct Stream {
    FakeCall* call = nullptr;
    std::map<std::int64_t, etcd::WatchCreateRequest> watches;  // start_revision is the cursor
  };

  std::string any_key() { return std::string(1, static_cast<char>('a' + prng_.below(5))); }

  void act(Stream& stream) {
    const std::uint64_t choice = prng_.below(40);
    if (choice < 16) {
      write(any_key(), choice < 4);
    } else if (choice < 24) {
      world_.router.release();
    } else if (choice < 30) {
      stream.call->set_writable(choice < 28);
    } else if (choice < 33) {
      etcd::WatchCreateRequest& request = requests_[++last_id_];
      request = {.key = any_key(),
                 .range_end = prng_.chance(1, 2) ? "f" : "",
                 .start_revision = std::max<std::int64_t>(revision_ + prng_.between(-20, 3), 0),
                 .progress_notify = prng_.chance(1, 2),
                 .prev_kv = prng_.chance(1, 4),
                 .watch_id = last_id_};
      request.start_revision *= prng_.chance(3, 4) ? 1 : 0;
      request.filters.assign(prng_.below(2), static_cast<etcd::FilterType>(prng_.below(2)));
      stream.call->write(etcd::encode(etcd::WatchRequest{.request = request}));
    } else if (choice < 37) {
      stream.call->write(etcd::encode(etcd::WatchRequest{.request = etcd::WatchProgressRequest()}));
    } else if (choice < 39 && !stream.watches.empty()) {
      const etcd::WatchCancelRequest cancel{.watch_id = stream.watches.begin()->first};
      stream.call->write(etcd::encode(etcd::WatchRequest{.request = cancel}));
    } else if (const std::int64_t at = revision_ - prng_.between(0, 15); at > compacted_) {
      compacted_ = at;
      world_.compact(at);
    }
  }

  // A removal deletes all keys from `key` on.
  void write(const std::string& key, bool removes) {
    const std::int64_t revision = revision_ + 1;
    if (removes) {
      world_.remove(key, "f");
      for (auto old = keys_.lower_bound(key); old != keys_.end(); old = keys_.erase(old)) {
        log_.push_back({.type = etcd::EventType::remove,
                        .kv = {.key = old->first, .mod_revision = revision},
                        .prev_kv = old->second});
        revision_ = revision;
      }
      return;
    }
    world_.put(key, std::to_string(revision));
    etcd::KeyValue& kv = keys_[key];
    const std::optional<etcd::KeyValue> old = kv.version == 0 ? std::nullopt : std::optional(kv);
    kv = {.key = key,
          .create_revision = old ? old->create_revision : revision,
          .mod_revision = revision,
          .version = kv.version + 1,
          .value = std::to_string(revision)};
    log_.push_back({.kv = kv, .prev_kv = old});
    revision_ = revision;
  }

  [[nodiscard]] std::vector<etcd::Event> due(const etcd::WatchCreateRequest& watch,
                                             std::int64_t last) const {
    std::vector<etcd::Event> events;
    const auto revision_of = [](const etcd::Event& event) { return event.kv.mod_revision; };
    for (auto event = std::ranges::lower_bound(log_, watch.start_revision, {}, revision_of);
         event != log_.end() && revision_of(*event) <= last; ++event) {
      const bool is_put = event->type == etcd::EventType::put;
      if ((watch.range_end.empty() ? event->kv.key == watch.key : event->kv.key >= watch.key) &&
          (watch.filters.empty() || is_put != (watch.filters[0] == etcd::FilterType::no_put))) {
        events.push_back(*event);
      }
    }
    return events;
  }

  void check_all() {
    for (Stream& stream : streams_) {
      expect(!stream.call->status.has_value(), "a stream has ended");
      for (const etcd::WatchResponse& response : stream.call->take<etcd::WatchResponse>()) {
        check(stream, response);
      }
    }
  }

  void check(Stream& stream, const etcd::WatchResponse& response) {
    if (response.created) {
      auto& watch = stream.watches[response.watch_id] = requests_.at(response.watch_id);
      watch.start_revision =
          watch.start_revision == 0 ? response.header.revision + 1 : watch.start_revision;
    } else if (response.canceled) {
      const std::int64_t at = response.compact_revision;
      expect(
          at == 0 || (at <= compacted_ && at > stream.watches.at(response.watch_id).start_revision),
          "a watch is canceled without a compaction");
      compactions_seen += at != 0 ? 1 : 0;
      stream.watches.erase(response.watch_id);
    } else if (response.watch_id != -1) {
      advance(stream.watches.at(response.watch_id), response);
    } else {
      for (auto& [id, watch] : stream.watches) {
        advance(watch, response);
      }
    }
  }

  void advance(etcd::WatchCreateRequest& watch, const etcd::WatchResponse& response) {
    const std::int64_t revision = response.header.revision;
    expect(revision >= watch.start_revision - 1 && revision <= revision_, "a wrong header");
    std::vector<etcd::Event> expected = due(watch, revision);
    for (std::size_t i = 0; i < std::min(expected.size(), response.events.size()); ++i) {
      const bool may_lack =
          expected[i].kv.mod_revision <= compacted_ && !response.events[i].prev_kv;
      if (!watch.prev_kv || may_lack) {
        expected[i].prev_kv.reset();
      }
    }
    expect(response.events == expected,
           response.events.empty() ? "early progress" : "wrong events");
    events_checked += expected.size();
    watch.start_revision = revision + 1;
  }

  void expect(bool holds, const char* otherwise) {
    if (!holds && violation_.empty()) {
      violation_ = otherwise;
    }
  }

  base::Prng prng_;
  HubWorld world_;
  std::vector<Stream> streams_{3};
  std::map<std::int64_t, etcd::WatchCreateRequest> requests_;
  std::int64_t last_id_ = 0;
  std::map<std::string, etcd::KeyValue> keys_;
  std::vector<etcd::Event> log_;
  std::int64_t revision_ = 1;
  std::int64_t compacted_ = 1;
  std::string violation_;
};

TEST(Watch, RandomWatchesMatchTheModel) {
  std::size_t events = 0;
  std::size_t compactions = 0;
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    RandomWatches watches(seed);
    ASSERT_EQ(watches.run(), "") << "seed " << seed;
    events += watches.events_checked;
    compactions += watches.compactions_seen;
  }
  EXPECT_GT(events, 2000U);
  EXPECT_GT(compactions, 20U);
}

TEST(Watch, TheModelCatchesEarlyProgress) {
  const base::PlantBug bug(base::PlantedBug::etcd_early_progress);
  bool is_caught = false;
  for (std::uint64_t seed = 1; seed <= 24 && !is_caught; ++seed) {
    is_caught = RandomWatches(seed).run() == "early progress";
  }
  EXPECT_TRUE(is_caught);
}

}  // namespace
}  // namespace ostraka::gateway::etcd_api::watch
