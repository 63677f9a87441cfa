#include "cluster/membership/wildcard_address.h"

#include "port/address.h"

#include <fmt/format.h>

#include <algorithm>

namespace ostraka::cluster {
namespace {

bool is_of_another_machine(const model::Member& member) {
  const std::string_view host = port::host_of(member.peer_address);
  return !is_wildcard(member.peer_address) && host != "localhost" && host != "::1" &&
         !host.starts_with("127.");
}

}  // namespace

bool is_wildcard(std::string_view address) {
  const std::string_view host = port::host_of(address);
  return host == "*" || host.find_first_not_of("0.:") == std::string_view::npos;
}

std::string address_rejection_reason(const std::vector<model::Member>& members) {
  const auto wildcard = std::ranges::find_if(members, is_wildcard, &model::Member::peer_address);
  const auto remote = std::ranges::find_if(members, is_of_another_machine);
  if (wildcard == members.end() || remote == members.end()) {
    return {};
  }
  return fmt::format(
      "'{0}' has the address {1}, which '{2}' at {3} cannot connect to: restart '{0}' with "
      "--advertise HOST:PORT, using an address that other machines can reach",
      wildcard->name, wildcard->peer_address, remote->name, remote->peer_address);
}

}  // namespace ostraka::cluster
