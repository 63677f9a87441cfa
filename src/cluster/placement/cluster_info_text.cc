#include "cluster/placement/cluster_info_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <system_error>
#include <type_traits>
#include <utility>

namespace ostraka::placement {
namespace {

constexpr std::string_view kHex = "0123456789abcdef";

bool is_plain(char c) {
  return c > ' ' && c < 0x7f && std::string_view("%=,@#").find(c) == std::string_view::npos;
}

std::string escape(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (is_plain(c)) {
      out.push_back(c);
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out += {'%', kHex[byte >> 4], kHex[byte & 15U]};
    }
  }
  return out;
}

std::string number(double value) {
  char text[32];
  return {text, std::to_chars(text, text + sizeof text, value).ptr};
}

void print_node(const NodeInfo& node, std::string& out) {
  out += "node " + std::to_string(node.id.value());
  for (const auto& [label, value] : node.labels) {
    out += " " + escape(label) + "=" + escape(value);
  }
  out += node.capacity == 1 ? "" : " @capacity=" + number(node.capacity);
  out += node.cpu == 0 ? "" : " @processor=" + number(node.cpu);
  if (node.disk_used != 0 || node.disk_free != 0) {
    out += " @disk=" + std::to_string(node.disk_used) + "/" + std::to_string(node.disk_free);
  }
  out += node.draining ? " @draining" : "";
  out += node.declared_dead ? " @lost" : "";
  out += node.away ? " @away" : "";
  out += node.alive ? "" : " @silent";
  out += "\n";
}

void print_keyspace(const model::KeyspaceRecord& keyspace, std::string& out) {
  out += "keyspace " + std::to_string(keyspace.id.value()) + " " + escape(keyspace.name) +
         " @db=" + std::to_string(keyspace.database) +
         " @replicas=" + std::to_string(keyspace.replicas);
  for (std::size_t i = 0; i < keyspace.spread.size(); ++i) {
    out += (i == 0 ? " @spread=" : ",") + escape(keyspace.spread[i]);
  }
  out += keyspace.prefer_leader.empty() ? "" : " @leaders=" + escape(keyspace.prefer_leader);
  out += " @split-bytes=" + std::to_string(keyspace.split_bytes) +
         " @split-ops=" + std::to_string(keyspace.split_ops) +
         (keyspace.partition == model::Partition::slots ? " @slots\n" : "\n");
}

void print_shard(const ShardInfo& shard, std::string& out) {
  out += "shard " + std::to_string(shard.id.value()) + " " + std::to_string(shard.keyspace.value());
  for (const ReplicaInfo& replica : shard.replicas) {
    out += " " + std::to_string(replica.node.value());
    out += replica.node == shard.leader ? "*" : "";
    out += replica.voter ? "" : "+";
    out += replica.caught_up ? "" : "-";
    out += replica.fit ? "" : "!";
  }
  out += " @at=" + std::to_string(shard.configuration.value()) +
         " @bytes=" + std::to_string(shard.bytes) + " @reads=" + number(shard.reads) +
         " @writes=" + number(shard.writes);
  out +=
      shard.change_log_bytes != 0 ? " @change-log=" + std::to_string(shard.change_log_bytes) : "";
  out += shard.changing ? " @changing" : "";
  out += shard.is_hot ? " @hot" : "";
  out += shard.split_at ? " @split=" + escape(*shard.split_at) : "";
  if (shard.ordered) {
    out += " @move=" + std::to_string(shard.ordered->from.value()) + "/" +
           std::to_string(shard.ordered->to.value());
  }
  out += shard.replicas_in_cooldown ? " @copies-rest" : "";
  out += shard.leader_in_cooldown ? " @leader-rests" : "";
  if (!shard.pinned_leader.is_none()) {
    out += " @pinned-leader=" + std::to_string(shard.pinned_leader.value());
  }
  out += "\n";
}

// The tokens of one line. A failed read reports what was expected.
class Words {
 public:
  explicit Words(std::string_view line) : rest_(line.substr(0, line.find('#'))) {}

  // Empty at the end.
  std::string_view next() {
    const std::size_t begin = rest_.find_first_not_of(" \t\r");
    if (begin == std::string_view::npos) {
      return {};
    }
    const std::size_t end = std::min(rest_.find_first_of(" \t\r", begin), rest_.size());
    const std::string_view word = rest_.substr(begin, end - begin);
    rest_.remove_prefix(end);
    return word;
  }

 private:
  std::string_view rest_;
};

base::Status wrong(std::string_view what) {
  return base::fail(base::ErrorCode::invalid_argument, "'" + std::string(what) + "'");
}

template <typename Number>
bool read(std::string_view text, Number& value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if constexpr (std::is_floating_point_v<Number>) {
    return error == std::errc() && end == text.data() + text.size() && std::isfinite(value) &&
           value >= 0;
  }
  return error == std::errc() && end == text.data() + text.size();
}

template <typename Id>
bool read_id(std::string_view text, Id& id) {
  typename Id::rep value{};
  const bool good = read(text, value);
  id = Id(value);
  return good;
}

bool unescape(std::string_view text, std::string& out) {
  out.clear();
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      out.push_back(text[i]);
      continue;
    }
    unsigned byte = 0;
    if (i + 2 >= text.size() ||
        std::from_chars(text.data() + i + 1, text.data() + i + 3, byte, 16).ptr !=
            text.data() + i + 3) {
      return false;
    }
    out.push_back(static_cast<char>(byte));
    i += 2;
  }
  return true;
}

// Parses "@name=value", or "@name" with an empty value.
std::pair<std::string_view, std::string_view> attribute(std::string_view word) {
  const std::size_t equals = std::min(word.find('='), word.size());
  return {word.substr(0, equals), word.substr(std::min(equals + 1, word.size()))};
}

bool set(NodeInfo& node, std::string_view name, std::string_view value) {
  const std::size_t slash = std::min(value.find('/'), value.size());
  if (name == "@disk") {
    return read(value.substr(0, slash), node.disk_used) &&
           read(value.substr(std::min(slash + 1, value.size())), node.disk_free);
  }
  if (name == "@capacity") {
    return read(value, node.capacity);
  }
  if (name == "@processor") {
    return read(value, node.cpu);
  }
  node.draining = node.draining || name == "@draining";
  node.declared_dead = node.declared_dead || name == "@lost";
  node.away = node.away || name == "@away";
  node.alive = node.alive && name != "@silent";
  if (!name.starts_with('@')) {
    std::string label;
    return unescape(name, label) && unescape(value, node.labels[label]);
  }
  return value.empty() &&
         (name == "@draining" || name == "@lost" || name == "@away" || name == "@silent");
}

bool set(model::KeyspaceRecord& keyspace, std::string_view name, std::string_view value) {
  if (name == "@spread") {
    while (!value.empty()) {
      const std::size_t comma = std::min(value.find(','), value.size());
      if (comma == 0 || !unescape(value.substr(0, comma), keyspace.spread.emplace_back())) {
        return false;
      }
      value.remove_prefix(std::min(comma + 1, value.size()));
    }
    return true;
  }
  if (name == "@slots") {
    keyspace.partition = model::Partition::slots;
    return value.empty();
  }
  return (name == "@db" && read(value, keyspace.database)) ||
         (name == "@replicas" && read(value, keyspace.replicas)) ||
         (name == "@leaders" && unescape(value, keyspace.prefer_leader)) ||
         (name == "@split-bytes" && read(value, keyspace.split_bytes)) ||
         (name == "@split-ops" && read(value, keyspace.split_ops));
}

bool add_replica(ShardInfo& shard, std::string_view word) {
  ReplicaInfo replica;
  bool leads = false;
  while (!word.empty() && std::string_view("*+-!").find(word.back()) != std::string_view::npos) {
    leads = leads || word.back() == '*';
    replica.voter = replica.voter && word.back() != '+';
    replica.caught_up = replica.caught_up && word.back() != '-';
    replica.fit = replica.fit && word.back() != '!';
    word.remove_suffix(1);
  }
  if (!read_id(word, replica.node)) {
    return false;
  }
  shard.leader = leads ? replica.node : shard.leader;
  shard.replicas.push_back(replica);
  return true;
}

bool set(ShardInfo& shard, std::string_view name, std::string_view value) {
  if (!name.starts_with('@')) {
    return value.empty() && add_replica(shard, name);
  }
  if (name == "@changing" || name == "@hot" || name == "@copies-rest" || name == "@leader-rests") {
    shard.changing = shard.changing || name == "@changing";
    shard.is_hot = shard.is_hot || name == "@hot";
    shard.replicas_in_cooldown = shard.replicas_in_cooldown || name == "@copies-rest";
    shard.leader_in_cooldown = shard.leader_in_cooldown || name == "@leader-rests";
    return value.empty();
  }
  if (name == "@move") {
    const std::size_t slash = std::min(value.find('/'), value.size());
    ReplicaMove& move = shard.ordered.emplace();
    return read_id(value.substr(0, slash), move.from) &&
           read_id(value.substr(std::min(slash + 1, value.size())), move.to);
  }
  return (name == "@at" && read_id(value, shard.configuration)) ||
         (name == "@pinned-leader" && read_id(value, shard.pinned_leader)) ||
         (name == "@bytes" && read(value, shard.bytes)) ||
         (name == "@change-log" && read(value, shard.change_log_bytes)) ||
         (name == "@reads" && read(value, shard.reads)) ||
         (name == "@writes" && read(value, shard.writes)) ||
         (name == "@split" && unescape(value, shard.split_at.emplace()));
}

template <typename Record>
base::Status set_all(Record& record, Words& words) {
  for (std::string_view word = words.next(); !word.empty(); word = words.next()) {
    const auto [name, value] = attribute(word);
    if (!set(record, name, value)) {
      return wrong(word);
    }
  }
  return {};
}

base::Status parse_line(std::string_view line, ClusterInfo& cluster_info) {
  Words words(line);
  const std::string_view kind = words.next();
  if (kind.empty()) {
    return {};
  }
  if (kind == "balancing") {
    cluster_info.balancing = true;
    return {};
  }
  if (kind.starts_with('@') && !cluster_info.shards.empty()) {
    Words again(line);
    return set_all(cluster_info.shards.back(), again);
  }
  const std::string_view id = words.next();
  if (kind == "node" && read_id(id, cluster_info.nodes.emplace_back().id)) {
    return set_all(cluster_info.nodes.back(), words);
  }
  if (kind == "keyspace" && read_id(id, cluster_info.keyspaces.emplace_back().id) &&
      unescape(words.next(), cluster_info.keyspaces.back().name) &&
      !cluster_info.keyspaces.back().name.empty()) {
    return set_all(cluster_info.keyspaces.back(), words);
  }
  if (kind == "shard" && read_id(id, cluster_info.shards.emplace_back().id) &&
      read_id(words.next(), cluster_info.shards.back().keyspace)) {
    return set_all(cluster_info.shards.back(), words);
  }
  return wrong(line);
}

}  // namespace

std::string print_cluster_info(const ClusterInfo& cluster_info) {
  std::string out;
  for (const NodeInfo& node : cluster_info.nodes) {
    print_node(node, out);
  }
  for (const model::KeyspaceRecord& keyspace : cluster_info.keyspaces) {
    print_keyspace(keyspace, out);
  }
  for (const ShardInfo& shard : cluster_info.shards) {
    print_shard(shard, out);
  }
  return out + (cluster_info.balancing ? "balancing\n" : "");
}

base::Result<ClusterInfo> parse_cluster_info(std::string_view text) {
  ClusterInfo cluster_info;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    if (const base::Status done = parse_line(text.substr(0, end), cluster_info);
        !done.has_value()) {
      return base::fail(base::ErrorCode::invalid_argument,
                        "line " + std::to_string(number) + ": cannot read " + done.error().context);
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return cluster_info;
}

}  // namespace ostraka::placement
