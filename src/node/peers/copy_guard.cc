#include "node/peers/copy_guard.h"

#include "base/hash.h"
#include "base/planted_bug.h"
#include "cluster/membership/members.h"
#include "node/fork/fork_directory.h"
#include "node/fork/fork_isolation.h"
#include "node/peers/peer_call.h"
#include "node/peers/peer_handshake.h"
#include "port/task/wait.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace ostraka::node {
namespace {

constexpr std::uint64_t kLineageBytesMax = 1U << 20;
constexpr base::Duration kOriginalAnswerLimit = base::Duration::seconds(2);
// Longer than an orchestrator waits before it restarts a copy that has exited.
constexpr base::Duration kCopyWarningLasts = base::Duration::seconds(600);
constexpr const char* kForkAdvice =
    "to run copies as a separate cluster, see 'ostraka fork --help'";

}  // namespace

base::Status CopyGuard::open() {
  // The planted bug gives all disks one incarnation, which their lineages would make up for.
  if (node_.options.version_known < model::kClusterVersionLineage ||
      planted(base::PlantedBug::node_wiped_voter_votes)) {
    return {};
  }
  port::FileSystem& files = node_.environment.files;
  OSTRAKA_ASSIGN(const bool exists, files.exists(peer::kLineageFile));
  if (exists) {
    OSTRAKA_ASSIGN(const std::string contents,
                   port::read_whole_file(files, peer::kLineageFile, kLineageBytesMax));
    OSTRAKA_ASSIGN(current_, peer::decode_directory_lineage(contents));
  }
  if (current_.incarnation != node_.identity.incarnation) {  // new, or after `ostraka recover`
    current_ = {.incarnation = node_.identity.incarnation};
  }
  current_.own.branch(model::TimelineId(base::hash64(encode(current_), node_.options.seed) | 1U));
  // A start does not advance further, or a copy could catch up by being restarted often.
  current_.own.advance(1);
  OSTRAKA_TRY(port::replace_file(files, peer::kLineageFile, encode(current_)));
  stored_ = current_;
  return {};
}

void CopyGuard::begin() {
  if (has_moved()) {
    moves_ = listed_moves();
    node_.tasks.spawn(look_for_original());
  }
  may_dial_ = !is_looking_;
}

void CopyGuard::tick() {
  const replica::Replica* const meta_shard = node_.replica();
  has_had_leader_ = has_had_leader_ || (meta_shard != nullptr && !meta_shard->leader().is_none());
  if (++ticks_ % 2 != 0) {
    return;
  }
  if (!has_had_leader_ && has_moved()) {
    node_.tasks.spawn(look_for_original());
  }
  const std::vector<model::Member>& members = node_.parts.store->members();
  std::erase_if(moves_, [&members](const auto& move) {
    const auto member = std::ranges::find(members, move.first, &model::Member::id);
    return member != members.end() && member->peer_address != move.second.recorded;
  });
  // Node IDs only grow, so a missing ID below a known one belongs to a removed member.
  std::erase_if(current_.seen, [&members](const auto& each) {
    return !members.empty() && each.first < members.back().id &&
           !std::ranges::binary_search(members, each.first, {}, &model::Member::id);
  });
  // An idle node has nothing to lose in a rollback, and leaves its disk alone.
  const std::uint64_t written = node_.parts.log->stats().bytes_written;
  if (!current_.seen.empty() && std::exchange(log_bytes_, written) != written) {
    advance();
  }
  store();
}

bool CopyGuard::has_moved() const {
  const model::Member* const self = node_.own_entry();
  const std::string advertised = node_.advertised_address();
  return self != nullptr && !advertised.empty() && self->peer_address != advertised;
}

// Empty if the flags list a member at its recorded address: the rest may then be outdated.
std::map<model::NodeId, CopyGuard::Move> CopyGuard::listed_moves() const {
  const Options& options = node_.options;
  const auto& listed = options.discover.empty() ? options.cluster : options.discover;
  std::map<model::NodeId, Move> moves;
  for (const model::Member& member : cluster::all_members(node_.members())) {
    const auto given = std::ranges::find(listed, member.name, &cluster::InitialMember::name);
    if (given == listed.end()) {
      continue;
    }
    if (given->address == member.peer_address) {
      return {};
    }
    moves[member.id] = {.recorded = member.peer_address, .listed = given->address};
  }
  return moves;
}

std::string CopyGuard::address_to_dial(model::NodeId member, const std::string& known) const {
  if (!may_dial_) {
    return {};
  }
  const auto move = moves_.find(member);
  return move == moves_.end() ? known : move->second.listed;
}

port::Task<> CopyGuard::look_for_original() {
  if (node_.parts.fork->is_isolated() || node_.failed || std::exchange(is_looking_, true)) {
    co_return;
  }
  cluster::AdminRequest greeting = PeerHandshake::of(node_);
  greeting.address = node_.advertised_address();
  const std::string recorded = node_.own_entry()->peer_address;
  const base::Result<cluster::JoinReply> answer = co_await call_peer(
      node_.parts.transport.get(), recorded, greeting, node_.now() + kOriginalAnswerLimit);
  is_looking_ = false;
  may_dial_ = !node_.failed;
  if (answer.has_value() && answer->error == 0 && answer->node == node_.identity.node) {
    on_original(recorded);
  }
}

void CopyGuard::on_original(const std::string& address) {
  if (cluster::all_members(node_.members()).size() == 1) {
    on_copy(node_.identity.node, address);  // it has no peers to disturb
    return;
  }
  may_dial_ = false;
  node_.fatal({base::ErrorCode::identity_mismatch,
               fmt::format("the data directory is a copy: '{}' is still running at {}. To move the "
                           "node, stop it before you copy its directory; {}",
                           node_.origin.name, address, kForkAdvice)});
}

std::optional<cluster::JoinReply> CopyGuard::on_greeting(const cluster::AdminRequest& greeting) {
  const wal::Identity& self = node_.identity;
  if (greeting.id != self.node.value() || greeting.incarnation != self.incarnation) {
    for (auto& [member, move] : moves_) {
      if (member.value() == greeting.id && greeting.address != move.recorded &&
          cluster::is_valid_address(greeting.address)) {
        move.listed = greeting.address;  // it has started at yet another address
      }
    }
    return std::nullopt;
  }
  if (is_looking_ && greeting.address == node_.advertised_address()) {
    return cluster::JoinReply();  // the recorded address leads to this very process
  }
  on_copy(self.node, greeting.address);
  advance();  // so that the copy cannot pass for a move when this node is down
  store();
  return cluster::JoinReply{.cluster = self.cluster, .node = self.node, .engine = self.engine};
}

peer::Sighting CopyGuard::seen(model::NodeId member) const {
  const auto found = current_.seen.find(member);
  return found == current_.seen.end() ? peer::Sighting() : found->second;
}

void CopyGuard::remember(model::NodeId member, const peer::Sighting& sighting) {
  if (std::exchange(current_.seen[member], sighting).point.timeline != sighting.point.timeline) {
    store();
  }
}

void CopyGuard::on_copy(model::NodeId member, const std::string& address) {
  ++copies_noticed_;
  warned_at_ = node_.now();
  // The port of an incoming connection varies, and would defeat the log's rate limit.
  warning_ = fmt::format(
      "{} has noticed a duplicate of {} on host {}: a data directory was copied or rolled back. "
      "Stop the copy; {}",
      node_.origin.name, node_.name_of(member), address.substr(0, address.rfind(':')), kForkAdvice);
  node_.log(LogLevel::warning, warning_);
}

std::string CopyGuard::warning() const {
  return node_.now() - warned_at_ < kCopyWarningLasts ? warning_ : std::string();
}

// The directory is barred, because its next start might meet only members that know too little.
// Blocking is harmless here, because the process is about to exit.
void CopyGuard::on_superseded(model::NodeId witness) {
  if (node_.failed) {
    return;
  }
  const std::string why = fmt::format(
      "{3}: {0} has seen a newer state of '{1}'. Use the "
      "current directory of '{1}', or replace the node with an empty one. If all nodes were "
      "restored from copies of different times, run 'ostraka recover' on the newest; {2}",
      node_.name_of(witness), node_.origin.name, kForkAdvice, kBarredCopy);
  if (const base::Status barred = wal::disable_data_directory(node_.environment.files, why);
      !barred.has_value()) {
    node_.log(LogLevel::error, "BARRED: " + barred.error().to_string());
  }
  may_dial_ = false;
  node_.fatal({base::ErrorCode::identity_mismatch, why});
}

void CopyGuard::advance() {
  if (!current_.own.ends.empty()) {
    current_.own.advance(current_.own.present().position + 1);
  }
}

void CopyGuard::store() {
  if (current_ != stored_ && !is_storing_) {
    node_.tasks.spawn(write(current_));
  }
}

// After a failure the peers keep hearing the stored position, and the next tick tries again.
port::Task<> CopyGuard::write(peer::DirectoryLineage lineage) {
  is_storing_ = true;
  const base::Status status =
      co_await port::run_blocking(::ostraka::store::Options().blocking_lane,
                                  [&files = node_.environment.files, contents = encode(lineage)] {
                                    return port::replace_file(files, peer::kLineageFile, contents);
                                  });
  is_storing_ = false;
  if (status.has_value()) {
    stored_ = std::move(lineage);
  } else {
    node_.log(LogLevel::warning, "the lineage cannot be stored yet: " + status.error().to_string());
  }
}

}  // namespace ostraka::node
