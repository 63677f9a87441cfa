// Records a run's shard activity for the laboratory: key ranges, replicas, leaders, transaction
// state, and the messages that carry entries and votes.
//
// Machine state is sampled every millisecond. Threads: one. Ownership: the constructor's arguments
// outlive this object.
#pragma once

#include "lab/core/record.h"
#include "sim/world.h"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace ostraka::sim::internal {

// The name of the object store in a lesson that shows it. It is the process after the nodes.
inline constexpr const char* kStoreProcess = "store";

class LessonRecord final : public ShardListener {
 public:
  // Writes at most `events_max` events.
  LessonRecord(World& world, lab::Record& record, std::size_t events_max);
  ~LessonRecord() override;

  // Samples all machines now.
  void look();
  // Records an event or a request on a machine (empty name: on the network).
  lab::RecordEvent& tell(const std::string& machine, lab::EventKind kind, std::string topic,
                         std::string text);
  // Records a message to the object store, or from it if `kind` begins with "read".
  void tell_store_request(const std::string& machine, const std::string& kind, bool has_succeeded);
  // For lessons whose keyspaces have one shard each: names a shard after its keyspace.
  void use_keyspace_names() { uses_keyspace_names_ = true; }
  // Ignores all later messages.
  void stop();
  [[nodiscard]] bool is_full() const { return record_.events.size() >= events_max_; }

  void on_sent(model::ShardId shard, const protocol::Message& message) override;
  void on_received(model::ShardId shard, const protocol::Message& message) override;

 private:
  using Link = std::tuple<model::ShardId, model::NodeId, model::NodeId>;
  struct Open {
    std::size_t message;  // index in the record
    std::uint8_t kind;
    std::uint64_t index;
  };
  // Maps a label to its text, such as "shard 2" to "leader, keys < n".
  using Shown = std::map<std::string, std::string>;

  [[nodiscard]] bool is_shown(const protocol::Message& message) const;
  [[nodiscard]] Shown shown_of(const std::string& machine);
  [[nodiscard]] std::string name_of(model::ShardId shard);
  [[nodiscard]] lab::ProcessId process_of(const std::string& name) const;
  lab::RecordMessage& add_message(lab::RecordEvent& step, const std::string& to, std::string kind);
  void deliver(lab::RecordMessage& message, std::string text);
  lab::RecordEvent& add(lab::ProcessId process, lab::EventKind kind);
  lab::RecordEvent& step_of(model::NodeId node, model::ShardId shard);

  World& world_;
  lab::Record& record_;
  std::size_t events_max_;
  bool uses_keyspace_names_ = false;
  bool is_stopped_ = false;
  std::map<model::ShardId, std::string> keyspace_names_;
  std::map<std::string, Shown> shown_;
  std::map<Link, std::deque<Open>> open_;
  std::map<std::string, std::uint64_t> counts_;  // messages, by ID prefix
};

}  // namespace ostraka::sim::internal
