#include "cluster/link/resp_link.h"

#include "cluster/link/link_connection.h"
#include "codec/standby/link_reply.h"
#include "port/task/task_group.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ostraka::link {
namespace {

using base::ErrorCode;

// A node may be reachable, and still be cut off from its cluster or be configured differently.
bool may_another_node_succeed(ErrorCode code) {
  constexpr std::array kCodes{
      ErrorCode::busy,        ErrorCode::not_leader,        ErrorCode::no_leader,
      ErrorCode::no_quorum,   ErrorCode::unknown_outcome,   ErrorCode::deadline_exceeded,
      ErrorCode::too_stale,   ErrorCode::shutting_down,     ErrorCode::cancelled,
      ErrorCode::unsupported, ErrorCode::permission_denied, ErrorCode::unauthenticated,
      ErrorCode::io_error,    ErrorCode::corruption,        ErrorCode::disk_full,
      ErrorCode::malformed};
  return std::ranges::find(kCodes, code) != kCodes.end();
}

base::Error at_link_address(const std::string& address, base::Error error) {
  if (!error.context.contains(address)) {
    error.context = error.context.empty() ? address : address + ": " + error.context;
  }
  return error;
}

base::Result<std::string> outcome_of_link_call(const std::string& address,
                                               base::Result<codec::LinkReply> reply) {
  if (!reply.has_value()) {
    return std::unexpected(at_link_address(address, std::move(reply).error()));
  }
  if (reply->kind == codec::LinkReply::Kind::bulk) {
    return std::move(reply->bytes);
  }
  if (reply->kind == codec::LinkReply::Kind::status) {
    return base::fail(ErrorCode::malformed, address + ": the reply is not a bulk string");
  }
  base::Error error = codec::link_error_of(reply->bytes);
  return std::unexpected(reply->bytes.starts_with(codec::kLinkErrorPrefix)
                             ? std::move(error)
                             : at_link_address(address, std::move(error)));
}

class RespLink final : public Link {
 public:
  RespLink(port::Executor& executor, port::Network& network, const Login& login,
           std::string_view command)
      : executor_(executor), network_(network), login_(login), command_(command) {}

  void set_addresses(std::vector<std::string> addresses) override {
    if (addresses != addresses_) {
      addresses_ = std::move(addresses);
      use_address(0);
    }
  }

  void call(std::string request, base::Instant deadline, OnReply on_reply) override {
    const bool is_control =
        !request.empty() && static_cast<std::uint8_t>(request.front()) >= kControlKindFirst;
    if (base::Status admitted = admit(is_control); !admitted.has_value()) {
      tasks_.post([error = std::move(admitted).error(), then = std::move(on_reply)]() mutable {
        then(std::unexpected(std::move(error)));
      });
      return;
    }
    Channel& channel = idle_channel();
    channel.on_reply = std::move(on_reply);
    channel.is_control = is_control;
    channel.connection->send(command_, std::move(request), deadline,
                             /*waits_for_progress=*/!is_control);
  }

 private:
  struct Channel {
    std::unique_ptr<LinkConnection> connection;
    std::uint64_t choice = 0;  // the value of choice_ when it was opened
    OnReply on_reply = {};     // null: the connection is idle
    bool is_control = false;
  };

  [[nodiscard]] base::Status admit(bool is_control) const {
    if (addresses_.empty()) {
      return base::fail(ErrorCode::connection_refused, "the other cluster has no address");
    }
    const auto in_flight = std::ranges::count_if(channels_, [is_control](const auto& each) {
      return each.second.on_reply != nullptr && each.second.is_control == is_control;
    });
    if (std::cmp_greater_equal(in_flight, is_control ? kControlCallsMax : kDataCallsMax)) {
      return base::fail(ErrorCode::busy, "too many calls to the other cluster");
    }
    return {};
  }

  Channel& idle_channel() {
    for (auto& [id, channel] : channels_) {
      if (channel.on_reply == nullptr && channel.connection->is_reusable()) {
        return channel;
      }
    }
    const std::uint64_t id = ++last_channel_;
    auto connection = std::make_unique<LinkConnection>(
        executor_, network_, login_, addresses_.at(address_),
        [this, id](base::Result<codec::LinkReply> reply) { on_result(id, std::move(reply)); });
    return channels_[id] = Channel{.connection = std::move(connection), .choice = choice_};
  }

  void on_result(std::uint64_t id, base::Result<codec::LinkReply> reply) {
    Channel& channel = channels_.at(id);
    OnReply on_reply = std::exchange(channel.on_reply, nullptr);
    const bool is_broken = !reply.has_value();
    const bool is_current = channel.choice == choice_;
    base::Result<std::string> outcome =
        outcome_of_link_call(channel.connection->address(), std::move(reply));
    // Damage concerns one node, so name that node, and send the next request to another.
    if (!channel.is_control && !outcome.has_value() &&
        outcome.error().code == ErrorCode::corruption) {
      outcome.error() = at_link_address(channel.connection->address(),
                                        {ErrorCode::io_error, outcome.error().to_string()});
    }
    if (is_broken || !is_current || !channel.connection->is_reusable()) {
      channels_.erase(id);
    }
    if (on_reply == nullptr) {
      return;
    }
    // Calls that fail together advance the address only once, or they could skip a healthy node.
    if (is_current && !outcome.has_value() &&
        (is_broken || may_another_node_succeed(outcome.error().code))) {
      use_address((address_ + 1) % addresses_.size());
    }
    on_reply(std::move(outcome));  // may destroy the link
  }

  // Calls in flight end on their connections.
  void use_address(std::size_t index) {
    address_ = index;
    ++choice_;
    std::erase_if(channels_, [](const auto& each) { return each.second.on_reply == nullptr; });
  }

  port::Executor& executor_;
  port::Network& network_;
  const Login& login_;
  const std::string_view command_;
  std::vector<std::string> addresses_;
  std::size_t address_ = 0;   // the index for new connections
  std::uint64_t choice_ = 0;  // counts the changes of the address
  std::map<std::uint64_t, Channel> channels_;
  std::uint64_t last_channel_ = 0;
  port::TaskGroup tasks_{executor_};
};

}  // namespace

std::unique_ptr<Link> make_resp_link(port::Executor& executor, port::Network& network,
                                     const Login& login, std::string_view command) {
  return std::make_unique<RespLink>(executor, network, login, command);
}

}  // namespace ostraka::link
