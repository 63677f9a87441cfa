#include "cluster/membership/seeds.h"

#include "cluster/membership/wildcard_address.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ostraka::cluster {
namespace {

std::unexpected<base::Error> bad_seed(std::string_view entry, std::string_view why) {
  return base::fail(base::ErrorCode::invalid_argument,
                    fmt::format("--discover entry '{}': {}", entry, why));
}

base::Result<InitialMember> parse_seed(std::string_view entry) {
  const std::size_t equals = entry.find('=');
  const bool is_named = equals != std::string_view::npos;
  InitialMember seed{.name = std::string(entry.substr(0, is_named ? equals : 0)),
                     .address = std::string(entry.substr(is_named ? equals + 1 : 0))};
  if (!is_valid_address(seed.address) || seed.address.ends_with(":0") ||
      is_wildcard(seed.address)) {
    return bad_seed(entry, "expected [NAME=]HOST:PORT, at which other nodes reach the seed");
  }
  if (!is_named) {
    seed.name = seed.address.substr(0, seed.address.find_first_of(".:"));
    if (seed.name.starts_with('[') || seed.name.find_first_not_of("0123456789") == seed.name.npos) {
      return bad_seed(entry, "an IP address needs the node's name, as NAME=HOST:PORT");
    }
  }
  if (!is_valid_name(seed.name)) {
    return bad_seed(entry, "a name has 1 to 64 letters, digits, '.', '_' or '-'");
  }
  return seed;
}

}  // namespace

base::Result<std::vector<InitialMember>> parse_seeds(std::string_view text) {
  std::vector<InitialMember> seeds;
  while (!text.empty()) {
    const std::string_view entry = text.substr(0, text.find(','));
    text.remove_prefix(std::min(entry.size() + 1, text.size()));
    OSTRAKA_ASSIGN(InitialMember seed, parse_seed(entry));
    if (std::ranges::count(seeds, seed.name, &InitialMember::name) > 0 ||
        std::ranges::count(seeds, seed.address, &InitialMember::address) > 0) {
      return bad_seed(entry, "another entry has the same name or address");
    }
    if (seeds.size() == kSeedsMax) {
      return bad_seed(entry, fmt::format("the list may have at most {} entries", kSeedsMax));
    }
    seeds.push_back(std::move(seed));
  }
  if (seeds.empty()) {
    return base::fail(base::ErrorCode::invalid_argument, "--discover names no node");
  }
  return seeds;
}

std::vector<InitialMember> founders_of(const std::vector<InitialMember>& seeds) {
  // An even number of voters tolerates no more failures than the odd number below it.
  const std::ptrdiff_t count = seeds.size() >= 5 ? 5 : (seeds.size() >= 3 ? 3 : 1);
  std::vector<InitialMember> founders(seeds.begin(), seeds.begin() + count);
  std::ranges::sort(founders, {}, &InitialMember::name);
  return founders;
}

std::string address_among(const std::vector<InitialMember>& seeds, const std::string& name) {
  if (const auto seed = std::ranges::find(seeds, name, &InitialMember::name); seed != seeds.end()) {
    return seed->address;
  }
  const std::string& first = seeds.front().address;
  const std::string suffix = first.substr(first.find_first_of(".:"));
  const bool is_uniform = std::ranges::all_of(
      seeds, [&suffix](const InitialMember& seed) { return seed.address == seed.name + suffix; });
  return is_uniform ? name + suffix : std::string();
}

}  // namespace ostraka::cluster
