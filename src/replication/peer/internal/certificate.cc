#include "replication/peer/internal/certificate.h"

#include "port/address.h"

#include <algorithm>
#include <string_view>

namespace ostraka::peer::internal {
namespace {

char lower(char letter) {
  return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
}

}  // namespace

std::string certificate_error(std::span<const std::string> names, const model::Member& member,
                              std::span<const model::Member> all) {
  const auto has = [names](std::string_view name) {
    return std::ranges::any_of(names, [name](std::string_view one) {
      return std::ranges::equal(one, name, {}, &lower, &lower);
    });
  };
  if (has(member.name)) {
    return {};
  }
  const auto other = std::ranges::find_if(
      all, [&](const model::Member& one) { return one.id != member.id && has(one.name); });
  if (other != all.end()) {
    return "the certificate is that of " + other->name + ", not of " + member.name;
  }
  const std::string host(port::host_of(member.peer_address));
  return has(host) ? std::string()
                   : "the certificate has neither " + member.name + " nor " + host +
                         " among its alternative names";
}

}  // namespace ostraka::peer::internal
