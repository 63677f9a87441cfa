#include "cli/bench/load.h"

#include "cli/bench/stats/read_staleness.h"
#include "cli/bench/stats/timeline.h"
#include "cli/bench/wire/codec.h"
#include "cli/bench/wire/connection.h"
#include "cli/bench/workload/command_pattern.h"
#include "cli/bench/workload/key_chooser.h"
#include "cli/bench/workload/load_balancer.h"
#include "cli/bench/workload/option_check.h"
#include "cli/bench/workload/pacer.h"
#include "cli/bench/workload/range_scans.h"
#include "cli/bench/workload/read_back.h"
#include "cli/bench/workload/request_mix.h"
#include "cli/bench/workload/slot_table.h"
#include "cli/bench/workload/watchers.h"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>

namespace ostraka::bench {
namespace {

using internal::Answer;
using internal::AnswerKind;
using internal::Connection;
using internal::RequestKind;

constexpr std::uint64_t kCheckLimit = 60'000'000'000;  // nanoseconds for reading back
constexpr std::uint64_t kFirstReplyLimit = 10'000'000'000;
constexpr std::uint64_t kBusyLimit = 30'000'000'000;  // a load without progress gives keys up
constexpr std::uint32_t kRedirectsMax = 5;
constexpr int kDueTogether = 16;
constexpr std::uint64_t kDueGrain = 200'000;
constexpr std::uint64_t kLongestSleep = 20'000'000;
constexpr std::uint64_t kFullSleep = 1'000'000;

std::uint64_t now_ns() {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
}

std::uint64_t cpu_ns() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto nanos = [](const timeval& t) {
    return static_cast<std::uint64_t>(t.tv_sec) * 1'000'000'000U +
           static_cast<std::uint64_t>(t.tv_usec) * 1'000U;
  };
  return nanos(usage.ru_utime) + nanos(usage.ru_stime);
}

std::unique_ptr<internal::Codec> make_codec(const LoadOptions& options) {
  switch (options.protocol) {
    case WireProtocol::redis:
      return internal::make_redis_codec(options);
    case WireProtocol::etcd:
      return internal::make_etcd_codec(options);
    case WireProtocol::zookeeper:
      return internal::make_zookeeper_codec(options);
  }
  return nullptr;
}

class Load final : public internal::ConnectionUser {
 public:
  explicit Load(const LoadOptions& options)
      : options_(options),
        mix_(options),
        prng_(options.seed ^ 0x62656e6368),
        command_(options.command, options.seed ^ 0x776f726473),
        value_(options.value_bytes, 'v'),
        revisions_(options.compares ? options.keys : 0),
        watchers_(options, now_, report_) {
    for (char& c : value_) {
      c = static_cast<char>('a' + prng_.below(26));  // keeps the value from compressing well
    }
  }

  base::Result<LoadReport> run() {
    OSTRAKA_TRY(poll_.open());
    for (const std::string& endpoint : options_.endpoints) {
      report_.endpoints.push_back({.endpoint = endpoint});
    }
    OSTRAKA_TRY(watchers_.start(poll_));
    OSTRAKA_TRY(connect_all());
    start_ = now_ns();
    measure_from_ = start_ + seconds(options_.warmup_seconds);
    end_ = options_.load_keys ? UINT64_MAX : measure_from_ + seconds(options_.seconds);
    pacer_.emplace(options_.stages, start_, seconds(options_.backlog_seconds));
    last_write_ack_ = measure_from_;
    watchers_.measure_from(measure_from_);
    if (options_.measures_age) {
      ages_.emplace(start_);
      report_.age.emplace();
    }
    loop();
    if (refusal_.has_value()) {
      return std::unexpected(std::move(*refusal_));
    }
    const std::uint64_t until = std::min(now_ns(), end_);
    feed_due(until + kDueGrain);  // send the last due requests if there is room
    report_.unsent += pacer_->give_up_all(until);
    pacer_.reset();
    report_.per_second = timeline_.finish();
    report_.seconds = static_cast<double>(until - std::min(until, measure_from_)) / 1e9;
    report_.client_cpu = cpu_ns() - cpu_at_start_;
    if (report_.writes > 0 && until > last_write_ack_ && !options_.load_keys) {
      end_write_gap(until);
    }
    if (options_.check_writes) {
      is_reading_back_ = true;
      end_ = now_ns() + kCheckLimit;
      loop();
      report_.unchecked = read_back_.size() - report_.checked;
    }
    return std::move(report_);
  }

  void on_answer(std::uint32_t id, Answer& answer) override {
    Client& client = client_of(id);
    Slot& slot = client.slots[answer.slot];
    const std::uint64_t now = now_;
    if (send_next_step(id, answer)) {
      return;
    }
    free_slot(client, answer.slot, answer.kind);
    if (options_.check_writes && check(slot.request, answer)) {
      return;
    }
    const std::uint64_t key = slot.request.key;
    if (options_.compares) {
      revisions_[key] = std::max(revisions_[key], answer.revision);
    }
    if (ages_.has_value() && slot.request.is_write() && answer.kind == AnswerKind::ok) {
      ages_->acknowledged(key, slot.stamp, now);
    }
    if (slot.started >= measure_from_ || now >= measure_from_) {
      count(slot, answer, now);
    }
  }

  void on_ready(std::uint32_t id) override {
    Link& link = link_of(id);
    link.ready = true;
    link.was_ready = true;
    if (balance_.has_value()) {
      balance_->connected(link.endpoint);
    }
  }

  void on_broken(std::uint32_t id) override {
    Client& client = client_of(id);
    Link& link = link_of(id);
    for (std::uint32_t i = 0; i < options_.pipeline; ++i) {
      const Slot& slot = client.slots[i];
      if (!slot.busy || slot.ticket.endpoint != link.endpoint) {
        continue;
      }
      if (is_reading_back_ && !slot.request.is_write()) {
        read_back_.retry(slot.request.key);
      }
      free_slot(client, i, AnswerKind::error);
    }
    ++report_.disconnects;
    note_refusal(link);
    if (!reaches_all_endpoints()) {
      link.endpoint = (link.endpoint + 1) % options_.endpoints.size();
    } else if (balance_.has_value() && link.ready) {
      balance_->disconnected(link.endpoint);
    }
    link.ready = false;
    link.retry_at = now_ns() + 20'000'000;
  }

 private:
  struct Slot {
    std::uint64_t started = 0;
    internal::Request request;
    std::uint64_t stamp = 0;           // a write's send time, if staleness is measured
    internal::Balance::Ticket ticket;  // without a balancer, only the endpoint is set
    internal::RangeScan scan;
    std::uint32_t redirects = 0;
    bool has_read = false;  // a read-modify-write is at its write
    bool busy = false;
  };
  struct Link {
    std::unique_ptr<Connection> connection;
    std::size_t endpoint = 0;
    std::uint64_t retry_at = 0;
    bool ready = false;
    bool was_ready = false;
  };
  struct Client {
    std::vector<Link> links;  // one link, or one per endpoint, in order
    std::vector<Slot> slots;
    std::vector<std::uint32_t> idle;
  };

  static std::uint64_t seconds(double s) { return static_cast<std::uint64_t>(s * 1e9); }

  // Connections are numbered client by client.
  Client& client_of(std::uint32_t id) { return *clients_[id / links_each_]; }
  Link& link_of(std::uint32_t id) { return client_of(id).links[id % links_each_]; }

  bool reaches_all_endpoints() const { return balance_.has_value() || slot_table_.has_value(); }

  base::Status connect_all() {
    if (options_.balance.has_value()) {
      balance_.emplace(options_);
    } else if (options_.routes_by_slot) {
      slot_table_.emplace(options_.endpoints);
    }
    if (reaches_all_endpoints()) {
      links_each_ = static_cast<std::uint32_t>(options_.endpoints.size());
    }
    for (std::uint32_t i = 0; i < options_.clients; ++i) {
      clients_.push_back(std::make_unique<Client>());
      Client& client = *clients_.back();
      client.slots.resize(options_.pipeline);
      for (std::uint32_t slot = options_.pipeline; slot-- > 0;) {
        client.idle.push_back(slot);
      }
      client.links.resize(links_each_);
      for (std::uint32_t link = 0; link < links_each_; ++link) {
        client.links[link].endpoint =
            reaches_all_endpoints() ? link : i % options_.endpoints.size();
        OSTRAKA_TRY(connect(i * links_each_ + link));
      }
    }
    return {};
  }

  base::Status connect(std::uint32_t id) {
    Link& link = link_of(id);
    link.connection = std::make_unique<Connection>(poll_, *this, id, make_codec(options_));
    return link.connection->connect(options_.endpoints[link.endpoint], options_.tls.get());
  }

  // Later reads of YCSB need every inserted key. A load repeats only a write that had no effect,
  // because ZooKeeper refuses to create a key twice.
  bool repeats_insert(AnswerKind outcome) const {
    if (options_.ycsb.has_value()) {
      return outcome != AnswerKind::ok;
    }
    return options_.load_keys && outcome == AnswerKind::busy && now_ < last_write_ack_ + kBusyLimit;
  }

  void free_slot(Client& client, std::uint32_t slot, AnswerKind outcome) {
    const internal::Request& request = client.slots[slot].request;
    if (request.kind == RequestKind::insert) {
      mix_.insert_ended(request.key, repeats_insert(outcome));
    }
    client.slots[slot].busy = false;
    client.idle.push_back(slot);
    if (balance_.has_value()) {
      const std::uint64_t latency = now_ - std::min(now_, client.slots[slot].started);
      balance_->done(client.slots[slot].ticket,
                     base::Duration::nanoseconds(static_cast<std::int64_t>(latency)));
    }
  }

  // Every endpoint must accept the handshake of its first connection. A later rejection is
  // tolerated, because the node may have just restarted.
  void note_refusal(const Link& link) {
    std::optional<base::Error> why = link.connection->codec().refusal();
    if (why.has_value() && !link.was_ready) {
      why->context = options_.endpoints[link.endpoint] + ": " + why->context;
      refusal_ = std::move(why);
    }
  }

  bool can_send(const Client& client) const {
    return !client.idle.empty() &&
           (balance_.has_value() ? balance_->has_endpoint()
                                 : std::ranges::all_of(client.links, &Link::ready));
  }

  void count(const Slot& slot, const Answer& answer, std::uint64_t now) {
    const std::uint64_t latency = now - std::min(now, slot.started);
    // Replies from the final poll count toward the last second.
    const std::uint64_t at = std::min(now, end_ - 1) - std::min(now, measure_from_);
    if (answer.kind == AnswerKind::busy) {
      ++report_.busy;
      report_.busy_latency.record(latency);
      timeline_.busy(at);
      return;
    }
    if (answer.kind == AnswerKind::conflict) {
      ++report_.conflicts;
      return;
    }
    if (answer.kind == AnswerKind::error) {
      ++report_.errors;
      timeline_.error(at);
      if (report_.first_error.empty()) {
        report_.first_error = answer.text;
      }
      return;
    }
    report_.absent += answer.kind == AnswerKind::absent ? 1 : 0;
    ++report_.operations;
    ++report_.endpoints[slot.ticket.endpoint].operations;
    timeline_.acknowledged(at, latency);
    report_.latency.record(latency);
    const bool is_write = slot.request.is_write();
    (is_write ? report_.write_latency : report_.read_latency).record(latency);
    (is_write ? report_.writes : report_.reads) += 1;
    if (is_write) {
      end_write_gap(now);
    } else if (ages_.has_value()) {
      count_age(ages_->age_of(slot.request.key, answer.text, slot.started));
    }
  }

  void end_write_gap(std::uint64_t now) {
    const std::uint64_t gap = now - std::min(now, last_write_ack_);
    report_.longest_write_gap = std::max(report_.longest_write_gap, gap);
    report_.write_outage += gap > kOutageGap ? gap : 0;
    last_write_ack_ = now;
  }

  void count_age(std::uint64_t age) {
    constexpr std::uint64_t kMillisecond = 1'000'000;
    const auto* const bar =
        std::ranges::lower_bound(kAgeBarsMs, (age + kMillisecond - 1) / kMillisecond);
    ++report_.age->reads.at(static_cast<std::size_t>(bar - kAgeBarsMs.begin()));
    report_.age->ages.record(age);
  }

  // Records a reply in a run with check_writes. Returns true if it arrived during the read-back.
  bool check(const internal::Request& request, const Answer& answer) {
    if (request.is_write()) {
      if (answer.kind == AnswerKind::ok) {
        read_back_.add(request.key);
      }
      return is_reading_back_;  // the last writes may complete during the read-back
    }
    if (answer.kind == AnswerKind::ok || answer.kind == AnswerKind::absent) {
      ++report_.checked;
      report_.lost += answer.kind == AnswerKind::absent ? 1 : 0;
    } else {
      read_back_.retry(request.key);
    }
    return true;
  }

  // Whether a key remains to be written or read back.
  bool has_work() const { return is_reading_back_ ? read_back_.has_next() : mix_.has_next(); }

  // Whether an untimed run (loading or read-back) has finished.
  bool is_complete() const {
    return (options_.load_keys && !has_work() && all_idle()) ||
           (is_reading_back_ && report_.checked == read_back_.size() && all_idle());
  }

  void send(std::uint32_t id, std::uint64_t due) {
    Client& client = *clients_[id];
    const std::uint32_t slot = client.idle.back();
    client.idle.pop_back();
    Slot& record = client.slots[slot];
    record.started = due;
    record.busy = true;
    record.redirects = 0;
    record.has_read = false;
    record.request = is_reading_back_ ? internal::Request{.key = read_back_.next()} : mix_.next();
    char key[16];
    internal::format_key(record.request.key, key);
    encode(slot, record, *choose_link(id, record, {key, sizeof key}).connection);
  }

  // Returns true if the request continues: after a redirect, or with its next command.
  bool send_next_step(std::uint32_t id, const Answer& answer) {
    Client& client = client_of(id);
    Slot& slot = client.slots[answer.slot];
    if (answer.kind == AnswerKind::error && slot_table_.has_value()) {
      const std::optional<std::uint32_t> owner = slot_table_->follow(answer.text);
      if (!owner.has_value() || !client.links[*owner].ready || ++slot.redirects > kRedirectsMax) {
        return false;
      }
      slot.ticket.endpoint = *owner;
      encode(answer.slot, slot, *client.links[*owner].connection);
      return true;
    }
    if (answer.kind != AnswerKind::ok) {
      return false;
    }
    Connection& connection = *link_of(id).connection;
    if (slot.request.kind == RequestKind::read_modify_write && !slot.has_read) {
      slot.has_read = true;
      encode(answer.slot, slot, connection);
      return true;
    }
    return slot.request.kind == RequestKind::scan &&
           slot.scan.advance(answer, connection.codec(), connection.out());
  }

  void encode(std::uint32_t slot, Slot& record, Connection& connection) {
    const internal::Request& request = record.request;
    char text[16];
    internal::format_key(request.key, text);
    const base::ByteView key(text, sizeof text);
    std::string& out = connection.out();
    internal::Codec& codec = connection.codec();
    if (options_.random_values && request.is_write()) {
      internal::fill_randomly(value_, prng_);
    }
    if (!options_.command.empty()) {
      command_.encode(key, value_, out);
      codec.expect_answer(slot);
    } else if (request.kind == RequestKind::insert) {
      codec.encode_create(slot, key, value_, out);
    } else if (request.kind == RequestKind::scan) {
      record.scan.start(slot, key, request.scan_length, codec, out);
    } else if (request.kind == RequestKind::update || record.has_read) {
      record.stamp = ages_.has_value() ? ages_->stamp(value_, now_) : 0;
      if (options_.watchers > 0) {
        internal::write_stamp(value_, record.started);
      }
      if (options_.compares) {
        codec.encode_compare_and_put(slot, key, value_, revisions_[request.key], out);
      } else {
        codec.encode_write(slot, key, value_, out);
      }
    } else {
      codec.encode_read(slot, key, out);
    }
  }

  Link& choose_link(std::uint32_t id, Slot& slot, base::ByteView key) {
    Client& client = *clients_[id];
    if (balance_.has_value()) {
      slot.ticket = balance_->choose(id);
    } else if (slot_table_.has_value()) {
      slot.ticket.endpoint = slot_table_->endpoint_of(key);
    } else {
      slot.ticket.endpoint = static_cast<std::uint32_t>(client.links.front().endpoint);
      return client.links.front();
    }
    return client.links[slot.ticket.endpoint];
  }

  bool is_open_loop() const { return pacer_.has_value() && !options_.stages.empty(); }

  // Sends the due requests, to the clients in turn. Requests due within kDueGrain are batched, a
  // few per client and write. At high rates, one write per request would use more CPU than the
  // servers do.
  void feed_due(std::uint64_t now) {
    report_.unsent += now >= measure_from_ ? pacer_->give_up(now) : 0;
    if (now < send_due_at()) {
      return;
    }
    std::size_t looked = 0;
    while (pacer_->due() <= now && looked < clients_.size()) {
      turn_ = (turn_ + 1) % clients_.size();
      ++looked;
      const Client& client = *clients_[turn_];
      for (int i = 0; i < kDueTogether && can_send(client) && pacer_->due() <= now; ++i) {
        send(static_cast<std::uint32_t>(turn_), pacer_->due());
        pacer_->take();
        looked = 0;
      }
    }
  }

  std::uint64_t send_due_at() const {
    const std::uint64_t due = pacer_->due();
    return due == UINT64_MAX ? due : due + kDueGrain;
  }

  // The poll timeout: the time until the next request is due. Busy polling would take CPU from the
  // servers.
  std::uint64_t longest_sleep(std::uint64_t now) const {
    const std::uint64_t due = is_open_loop() ? send_due_at() : UINT64_MAX;
    if (due <= now) {
      return kFullSleep;  // all clients are full, so wait for a reply
    }
    return std::min(due - now, kLongestSleep);
  }

  // Gives work to every client that has room.
  void feed(std::uint64_t now) {
    if (is_open_loop()) {
      feed_due(now);
      return;
    }
    for (std::uint32_t id = 0; id < clients_.size(); ++id) {
      const Client& client = *clients_[id];
      while (can_send(client) && has_work()) {
        send(id, now);
      }
    }
  }

  bool all_idle() const {
    return std::ranges::all_of(
        clients_, [this](const auto& client) { return client->idle.size() == options_.pipeline; });
  }

  void reconnect_broken(std::uint64_t now) {
    for (std::uint32_t id = 0; id < clients_.size() * links_each_; ++id) {
      Link& link = link_of(id);
      if (link.retry_at != 0 && now >= link.retry_at) {
        link.retry_at = 0;
        if (!connect(id).has_value()) {
          on_broken(id);
        }
      }
    }
  }

  // A closed-loop run that is shorter than the server's first reply would measure nothing and
  // report the server as silent.
  void extend_until_first_reply() {
    const bool has_reply =
        report_.operations + report_.errors + report_.busy + report_.conflicts > 0;
    if (now_ >= end_ && !has_reply && options_.stages.empty() && !is_reading_back_ &&
        now_ < measure_from_ + kFirstReplyLimit) {
      end_ = now_ + 1'000'000;
    }
  }

  void loop() {
    for (;;) {
      now_ = now_ns();
      extend_until_first_reply();
      if (now_ >= measure_from_ && cpu_at_start_ == 0) {
        cpu_at_start_ = cpu_ns();
      }
      if (now_ >= end_ || is_complete() || refusal_.has_value()) {
        return;
      }
      reconnect_broken(now_);
      feed(now_);
      for (const auto& client : clients_) {
        for (const Link& link : client->links) {
          link.connection->flush();
        }
      }
      watchers_.flush();
      poll_.wait(longest_sleep(now_), [this] { now_ = now_ns(); });
    }
  }

  const LoadOptions& options_;
  internal::RequestMix mix_;
  base::Prng prng_;
  internal::CommandPattern command_;
  std::string value_;
  std::vector<std::uint64_t> revisions_;  // by key, if writes compare them
  internal::Poll poll_;
  internal::ReadBack read_back_;
  bool is_reading_back_ = false;
  std::optional<internal::Pacer> pacer_;  // set during an open-loop run
  internal::Timeline timeline_;
  std::optional<internal::ReadStaleness> ages_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::uint32_t links_each_ = 1;
  std::optional<internal::Balance> balance_;
  std::optional<internal::SlotTable> slot_table_;
  std::optional<base::Error> refusal_;
  LoadReport report_;
  std::uint64_t now_ = 0;
  internal::Watchers watchers_;
  std::uint64_t start_ = 0;
  std::uint64_t measure_from_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t last_write_ack_ = 0;
  std::uint64_t cpu_at_start_ = 0;
  std::size_t turn_ = 0;
};

}  // namespace

base::Result<LoadReport> run_load(const LoadOptions& options) {
  OSTRAKA_TRY(internal::check_options(options));
  return Load(options).run();
}

}  // namespace ostraka::bench
