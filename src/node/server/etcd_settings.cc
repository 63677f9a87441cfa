// Resolves and validates the flags of the etcd listeners.
#include "cluster/directory/etcd_definition.h"
#include "cluster/membership/members.h"
#include "cluster/membership/wildcard_address.h"
#include "codec/time_text.h"
#include "node/server/flags.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

namespace ostraka::server {
namespace {

using ByKeyspace = std::map<std::string, std::string>;

std::unexpected<base::Error> bad_etcd_flag(std::string context) {
  return base::fail(base::ErrorCode::invalid_argument, std::move(context));
}

// "VALUE,NAME=VALUE,…". A value without a name is for the default keyspace.
base::Result<ByKeyspace> parse_by_keyspace(const char* flag, std::string_view rest) {
  ByKeyspace values;
  while (!rest.empty()) {
    const std::string_view item = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), item.size() + 1));
    const std::size_t equals = item.find('=');
    const bool is_named = equals != std::string_view::npos;
    const std::string name(is_named ? item.substr(0, equals) : cluster::kDefaultEtcdKeyspace);
    if (!cluster::is_valid_name(name)) {
      return bad_etcd_flag(fmt::format(
          "--{} '{}': a keyspace name has 1 to 64 letters, digits, '.', '_' or '-'", flag, item));
    }
    if (!values.emplace(name, is_named ? item.substr(equals + 1) : item).second) {
      return bad_etcd_flag(
          fmt::format("--{} is given twice for keyspace '{}': each keyspace has one address on a "
                      "node; write KEYSPACE=… for other keyspaces",
                      flag, name));
    }
  }
  return values;
}

base::Status check_advertised_url(const std::string& url) {
  const std::size_t scheme = url.starts_with("http://") ? 7 : url.starts_with("https://") ? 8 : 0;
  const std::string address = url.substr(scheme);
  if (scheme == 0 || !cluster::is_valid_address(address) || cluster::is_wildcard(address) ||
      address.ends_with(":0")) {
    return bad_etcd_flag(fmt::format(
        "--advertise-etcd '{}': expected http://HOST:PORT or https://HOST:PORT with a host and a "
        "port that clients can connect to",
        url));
  }
  return {};
}

base::Result<base::Duration> parse_progress_interval(const std::string& text) {
  // Each idle watch gets a message per interval.
  constexpr base::Duration kShortest = base::Duration::milliseconds(100);
  constexpr base::Duration kLongest = base::Duration::seconds(86'400);
  const std::optional<base::Duration> interval = codec::parse_span(text);
  if (!interval.has_value() || *interval < kShortest || *interval > kLongest) {
    return bad_etcd_flag(fmt::format(
        "--etcd-progress-interval '{}': expected a duration from 100ms to 1d, such as 5s or 10m",
        text));
  }
  return *interval;
}

base::Result<std::optional<std::size_t>> parse_etcd_limit(const char* flag,
                                                          std::optional<std::int64_t> given,
                                                          std::int64_t min, std::int64_t max) {
  if (!given.has_value()) {
    return std::nullopt;
  }
  if (*given < min || *given > max) {
    return bad_etcd_flag(
        fmt::format("--{} {}: expected a number from {} to {}", flag, *given, min, max));
  }
  return static_cast<std::size_t>(*given);
}

// A client without a certificate has the empty name, and an empty list would admit everybody.
base::Status resolve_client_names(const Flags& flags, Settings& out) {
  if (!flags.etcd_client_names.has_value()) {
    return {};
  }
  for (const auto part : std::views::split(*flags.etcd_client_names, ',')) {
    std::string name(part.begin(), part.end());
    name.erase(name.find_last_not_of(' ') + 1);
    out.etcd_client_names.insert(name.erase(0, name.find_first_not_of(' ')));
  }
  if (out.etcd_client_names.empty() || out.etcd_client_names.contains("")) {
    return bad_etcd_flag("--etcd-client-names has an empty name: expected NAME,NAME,…");
  }
  if (!flags.tls_ca_cert_file.has_value()) {
    return bad_etcd_flag(
        "--etcd-client-names needs client certificates: set --etcd-tls on and --tls-ca-cert-file");
  }
  return {};
}

}  // namespace

base::Status resolve_etcd(const Flags& flags, Settings& out) {
  OSTRAKA_ASSIGN(out.etcd, parse_by_keyspace("etcd", flags.etcd.value_or("")));
  for (const auto& [keyspace, address] : out.etcd) {
    if (address.contains("://") || !cluster::is_valid_address(address)) {
      return bad_etcd_flag(
          fmt::format("--etcd '{}' is not a valid HOST:PORT (example: 127.0.0.1:2379)", address));
    }
  }
  OSTRAKA_ASSIGN(out.advertise_etcd,
                 parse_by_keyspace("advertise-etcd", flags.advertise_etcd.value_or("")));
  for (const auto& [keyspace, url] : out.advertise_etcd) {
    OSTRAKA_TRY(check_advertised_url(url));
    if (!out.etcd.contains(keyspace)) {
      return bad_etcd_flag(
          fmt::format("--advertise-etcd names '{}', for which --etcd has no address", keyspace));
    }
  }
  if (flags.etcd_progress_interval.has_value()) {
    OSTRAKA_ASSIGN(out.etcd_progress_interval,
                   parse_progress_interval(*flags.etcd_progress_interval));
  }
  OSTRAKA_ASSIGN(
      out.etcd_max_request_bytes,
      parse_etcd_limit("etcd-max-request-bytes", flags.etcd_max_request_bytes, 1024, 16 << 20));
  OSTRAKA_ASSIGN(out.etcd_max_txn_ops,
                 parse_etcd_limit("etcd-max-txn-ops", flags.etcd_max_txn_ops, 1, 10'000));
  return resolve_client_names(flags, out);
}

}  // namespace ostraka::server
