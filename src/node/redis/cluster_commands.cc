#include "node/redis/cluster_commands.h"

#include "cluster/directory/directory_access.h"
#include "cluster/membership/members.h"
#include "codec/cluster/directory.h"
#include "codec/command/operation.h"
#include "codec/command/result_value.h"
#include "codec/resp/resp_number.h"
#include "gateway/resp/pubsub/keyspace_notifications.h"
#include "routing/router/shard_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace ostraka::node {
namespace {

using gateway::resp::Parameters;

// The first byte of a request.
constexpr std::uint8_t kAwaitDirectory = 1;
constexpr std::uint8_t kControlClients = 2;
constexpr base::Duration kControlWaitMax = base::Duration::seconds(4);
// How long CONFIG SET waits for a node that is connected but slow.
constexpr base::Duration kParametersWaitMax = base::Duration::seconds(2);
constexpr base::Duration kDirectoryPoll = base::Duration::milliseconds(2);

bool is_word(base::ByteView word, std::string_view lower_case) {
  return std::ranges::equal(word, lower_case, [](char a, char b) { return (a | ' ') == b; });
}

bool is_pause(const std::vector<std::string>& words) { return is_word(words[1], "pause"); }

// Reads one record instead of the directory, which may have 100,000 shards.
std::optional<Parameters> local_parameters(replica::Replica& meta_shard) {
  const std::string key = codec::directory_key(model::SettingsId());
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::get, .keyspace = model::kDirectoryKeyspace, .key = key});
  std::string results;
  codec::ResultValue record;
  model::Directory directory;
  if (!meta_shard.state_machine().read(command.take(), results).has_value() ||
      !codec::ResultReader(results).next(record).value_or(false) ||
      (record.kind == codec::ValueKind::bytes &&
       !codec::decode_directory_record(key, record.bytes, directory).has_value())) {
    return std::nullopt;
  }
  return std::move(directory.settings.parameters);
}

}  // namespace

class ClusterCommands::Address final : public gateway::resp::ClusterLink {
 public:
  Address(ClusterCommands& all, gateway::resp::Server& served, std::string only_keyspace)
      : server(served), keyspace(std::move(only_keyspace)), all_(all) {}

  [[nodiscard]] bool is_alone() const override {
    return all_.addresses_.size() == 1 && cluster::all_members(all_.node_.members()).size() <= 1;
  }
  void control_clients(std::vector<std::string> words,
                       std::move_only_function<void(Outcome)> on_done) override {
    all_.tasks_.spawn(all_.control_everywhere({keyspace, std::move(words)}, this),
                      std::move(on_done));
  }
  [[nodiscard]] bool is_covered_by(const Control& control) const {
    return control.keyspace.empty() || control.keyspace == keyspace;
  }

  void store_parameters(Parameters changes,
                        std::move_only_function<void(base::Status)> on_done) override {
    all_.tasks_.spawn(all_.store(std::move(changes), /*overwrites=*/true), std::move(on_done));
  }

  void learn_databases(std::move_only_function<void(bool)> on_done) override {
    all_.tasks_.spawn(all_.learn_databases(), std::move(on_done));
  }

  gateway::resp::Server& server;
  const std::string keyspace;

 private:
  ClusterCommands& all_;
};

ClusterCommands::ClusterCommands(NodeContext& node, gateway::resp::Channels& channels,
                                 std::function<model::ClusterVersion()> version)
    : node_(node),
      channels_(channels),
      version_(std::move(version)),
      calls_(node, std::bind_front(&ClusterCommands::serve, this)) {}

ClusterCommands::~ClusterCommands() = default;

void ClusterCommands::add_server(gateway::resp::Server& server, std::string keyspace) {
  follow_directory();
  Address& address =
      *addresses_.emplace_back(std::make_unique<Address>(*this, server, std::move(keyspace)));
  server.link_to_cluster(address);
  server.apply_parameters(parameters_);
  for (const auto& [key, pause] : pauses_) {
    if (const auto rest = rest_of(pause); rest.has_value() && address.is_covered_by(*rest)) {
      server.control_clients(rest->words);
    }
  }
}

port::Task<gateway::resp::ClusterLink::Outcome> ClusterCommands::control_everywhere(
    Control control, const Address* origin) {
  const base::Instant began = node_.now();
  gateway::resp::ClusterLink::Outcome outcome{.killed = control_here(control, origin)};
  const bool has_peers = cluster::all_members(node_.members()).size() > 1;
  NodeCalls::Answers answers;
  if (has_peers && version_() < model::kClusterVersionClusterCommands) {
    outcome.missed = fmt::format("other nodes need cluster version {}: run it on each node",
                                 model::kClusterVersionClusterCommands.value());
  } else if (has_peers) {
    answers = co_await calls_.call_all(encode_control(control), began + kControlWaitMax);
  }
  if (!answers.silent.empty()) {
    outcome.missed = fmt::format("no answer from {}: repeat the command when all nodes are up",
                                 fmt::join(answers.silent, ", "));
  }
  if (is_pause(control.words)) {
    const std::uint64_t writing_here = co_await finish_writes(control, began, origin);
    outcome.is_writing = answers.sum + writing_here > 0;
  } else {
    outcome.killed += answers.sum;
  }
  co_return outcome;
}

port::Task<std::uint64_t> ClusterCommands::finish_writes(Control pause, base::Instant paused_at,
                                                         const Address* origin) {
  std::uint64_t unfinished = 0;
  for (std::size_t i = 0; i < addresses_.size(); ++i) {  // an address may be added meanwhile
    const Address& address = *addresses_[i];
    if (&address != origin && address.is_covered_by(pause)) {
      const bool are_finished = co_await address.server.finish_writes(paused_at);
      unfinished += are_finished ? 0 : 1;
    }
  }
  co_return unfinished;
}

std::uint64_t ClusterCommands::control_here(const Control& control, const Address* origin) {
  const std::vector<std::string>& words = control.words;
  if (is_word(words[1], "unpause")) {
    std::erase_if(pauses_, [&control](const auto& each) {
      return control.keyspace.empty() || each.first.first == control.keyspace;
    });
  } else if (is_word(words[1], "pause") && words.size() > 2) {
    constexpr std::int64_t kMsMax = std::int64_t{1} << 40;
    const std::int64_t ms = codec::parse_resp_integer(words[2]).value_or(0);
    const base::Instant until =
        node_.now() + base::Duration::milliseconds(std::clamp<std::int64_t>(ms, 0, kMsMax));
    RunningPause& pause = pauses_[{control.keyspace, is_word(words.back(), "write")}];
    if (until > pause.until) {
      pause = {.control = control,
               .until = until,
               .began_here = origin != nullptr || (pause.began_here && node_.now() < pause.until)};
    }
  }
  std::uint64_t killed = 0;
  for (const std::unique_ptr<Address>& address : addresses_) {
    if (address.get() != origin && address->is_covered_by(control)) {
      killed += address->server.control_clients(words);
    }
  }
  return killed;
}

std::optional<ClusterCommands::Control> ClusterCommands::rest_of(const RunningPause& pause) const {
  if (pause.until <= node_.now()) {
    return std::nullopt;
  }
  Control rest = pause.control;
  rest.words[2] = std::to_string((pause.until - node_.now()).as_milliseconds());
  return rest;
}

std::string ClusterCommands::encode_control(const Control& control) {
  std::string request;
  base::Writer out(request);
  out.u8(kControlClients);
  out.bytes(control.keyspace);
  for (const std::string& word : control.words) {
    out.bytes(word);
  }
  return request;
}

void ClusterCommands::follow_directory() {
  replica::Replica* const meta_shard = node_.replica();
  const std::uint64_t version =
      meta_shard == nullptr ? 0 : cluster::local_directory_version(*meta_shard);
  if (version == 0 || version == directory_version_) {
    return;
  }
  const std::optional<Parameters> parameters = local_parameters(*meta_shard);
  if (!parameters.has_value()) {
    return;
  }
  directory_version_ = version;
  if (std::exchange(parameters_, *parameters) != *parameters) {
    for (const std::unique_ptr<Address>& address : addresses_) {
      address->server.apply_parameters(parameters_);
    }
  }
}

void ClusterCommands::tick() {
  follow_directory();
  // Before the upgrade, the setting was only in the nodes' memory.
  const std::string name = "notify-keyspace-events";
  if (channels_.key_events() != 0 && !parameters_.contains(name) &&
      version_() >= model::kClusterVersionClusterCommands && !std::exchange(is_adopting_, true)) {
    tasks_.spawn(store({{name, gateway::resp::format_event_classes(channels_.key_events())}},
                       /*overwrites=*/false),
                 [this](const base::Status&) { is_adopting_ = false; });
  }
}

port::Task<base::Status> ClusterCommands::store(Parameters changes, bool overwrites) {
  cluster::DirectoryAccess& directory = node_.parts.agent->directory();
  std::uint64_t version = 0;  // the directory has the changes from this version on
  const auto edit = [&](cluster::ReadDirectory& now) -> base::Result<cluster::DirectoryChange> {
    model::SettingsRecord settings = now.directory.settings;
    for (const auto& [name, value] : changes) {
      if (overwrites || !settings.parameters.contains(name)) {
        settings.parameters[name] = value;
      }
    }
    cluster::DirectoryChange change;
    if (settings != now.directory.settings) {
      change.put(settings);
    }
    version = now.version + (change.empty() ? 0 : 1);
    return change;
  };
  OSTRAKA_CO_TRY(co_await directory.update(edit));
  const base::Instant deadline = node_.now() + kParametersWaitMax;
  co_await await_directory(version);
  std::string request;
  base::Writer out(request);
  out.u8(kAwaitDirectory);
  out.u64(version);
  static_cast<void>(co_await calls_.call_all(std::move(request), deadline));
  co_return {};
}

port::Task<bool> ClusterCommands::learn_databases() {
  codec::CommandBuilder command;
  command.add({.code = codec::OpCode::key_version,
               .keyspace = model::kDirectoryKeyspace,
               .key = codec::kDirectoryHead});
  const router::ShardClient client(*node_.parts.router());
  const auto results = co_await client.read(command.take(), node_.now() + kParametersWaitMax);
  codec::ResultValue head;
  if (!results.has_value() || !codec::ResultReader(*results).next(head).value_or(false)) {
    co_return false;
  }
  co_await port::delay(base::Duration());  // the local replica may be on the stack
  const auto version = static_cast<std::uint64_t>(head.integer);
  co_await await_directory(version);
  node_.parts.agent->refresh_routes();
  co_return directory_version_ >= version;
}

port::Task<> ClusterCommands::await_directory(std::uint64_t version) {
  const base::Instant deadline = node_.now() + kParametersWaitMax;
  follow_directory();
  while (directory_version_ < version && node_.now() < deadline) {
    co_await port::delay(kDirectoryPoll);
    follow_directory();
  }
}

port::Task<std::optional<std::uint64_t>> ClusterCommands::serve(std::string request) {
  base::Reader in(request);
  const std::uint8_t type = in.u8();
  if (type == kAwaitDirectory) {
    co_await await_directory(in.u64());
    co_return 0;
  }
  Control control{.keyspace = std::string(in.bytes()), .words = {}};
  while (in.ok() && in.remaining() > 0) {
    control.words.emplace_back(in.bytes());
  }
  if (type != kControlClients || !in.ok() || control.words.size() < 2) {
    co_return std::nullopt;
  }
  const base::Instant began = node_.now();
  const std::uint64_t killed = control_here(control, nullptr);
  if (!is_pause(control.words)) {
    co_return killed;
  }
  co_return co_await finish_writes(std::move(control), began, nullptr);
}

bool ClusterCommands::on_frame(model::NodeId from, peer::FrameType type, base::ByteView body) {
  if (type == peer::FrameType::cluster_command) {
    calls_.on_frame(from, body);
  }
  return type == peer::FrameType::cluster_command;
}

void ClusterCommands::on_peer(model::NodeId peer, bool is_connected) {
  if (!is_connected) {
    calls_.on_disconnected(peer);
    return;
  }
  for (const auto& [key, pause] : pauses_) {
    if (const auto rest = rest_of(pause); rest.has_value() && pause.began_here &&
                                          version_() >= model::kClusterVersionClusterCommands) {
      calls_.send(peer, encode_control(*rest));
    }
  }
}

}  // namespace ostraka::node
