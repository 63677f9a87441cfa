#include "cluster/admin/views/standby_view.h"

#include "cluster/json_text.h"
#include "cluster/membership/wildcard_address.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>

namespace ostraka::admin {
namespace {

using Json = nlohmann::ordered_json;

Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

Json number_or_null(std::optional<std::int64_t> number) {
  return number.has_value() ? Json(*number) : Json();
}

const char* state_of_primary(const standby::RoleRecord& record) {
  if (record.state.is_opening) {
    return "opening";
  }
  if (record.state.takeover.has_value()) {
    return "handing_over";
  }
  return record.is_paired() ? "replicating" : "unpaired";
}

const char* state_of_standby(const standby::Status& status) {
  if (status.is_stopped) {
    return "stopped";
  }
  if (status.record.state.step != standby::SwitchoverStep::none) {
    return "switching";
  }
  if (status.is_stalled && status.applied.has_value()) {
    return "stalled";
  }
  // Clients can read once the directory says so, which is a moment after the copy is consistent.
  return status.applied.has_value() && status.record.has_consistent_copy() ? "following"
                                                                           : "copying";
}

const char* standby_state_of(const standby::Status& status) {
  const standby::RoleRecord& record = status.record;
  if (record.role == model::ClusterRole::primary) {
    return status.is_stalled ? "stalled" : state_of_primary(record);
  }
  if (record.role == model::ClusterRole::standby) {
    return state_of_standby(status);
  }
  const std::optional<standby::LostWrites>& lost = record.state.lost;
  const bool is_saved =
      lost.has_value() && (lost->file.empty() || !status.lost_writes_node.empty());
  return record.role == model::ClusterRole::fenced && !is_saved ? "saving"
                                                                : standby::name_of(record.role);
}

const char* mode_text(standby::SyncMode mode) {
  switch (mode) {
    case standby::SyncMode::off:
      return "async";
    case standby::SyncMode::starting:
      return "starting";
    case standby::SyncMode::on:
      return "sync";
    case standby::SyncMode::stopping:
      return "stopping";
  }
  return "unknown";
}

// Only for as long as the cluster is the primary that the promotion has made it.
Json promotion_json(const standby::RoleRecord& record) {
  const std::optional<standby::Promotion>& promotion = record.state.promotion;
  if (!promotion.has_value() || record.role != model::ClusterRole::primary ||
      record.pairing.pair.term != promotion->pair.term + 1) {
    return {};
  }
  Json view{{"applied_us", promotion->takeover.timestamp},
            {"dropped", promotion->dropped},
            {"old_primary_fenced", promotion->is_old_primary_fenced}};
  for (const auto& [name, applied] : promotion->retained) {
    view["retained"].push_back({{"name", name}, {"applied_us", applied}});
  }
  return view;
}

Json lost_writes_json(const standby::Status& status) {
  const std::optional<standby::LostWrites>& lost = status.record.state.lost;
  if (!lost.has_value()) {
    return {};
  }
  return {{"node", text_or_null(status.lost_writes_node)},
          {"file", text_or_null(lost->file)},
          {"changes", lost->changes},
          {"complete", lost->incomplete_because.empty()},
          {"reason", text_or_null(lost->incomplete_because)},
          {"missing_keyspaces", lost->missing_keyspaces}};
}

}  // namespace

Json view_of_standby(const standby::Status& status) {
  const standby::RoleRecord& record = status.record;
  const standby::Pairing& pairing = record.pairing;
  Json copying = Json::array();
  std::uint64_t copied_bytes = 0;
  for (const standby::PartStatus& part : status.copying) {
    copying.push_back(part.name.empty() ? "0-15" : part.name);
    copied_bytes += part.copied_bytes;
  }
  const bool is_fenced = record.role == model::ClusterRole::fenced;
  return {{"role", standby::name_of(record.role)},
          {"paired", record.is_paired()},
          {"pair", record.is_paired() ? Json(fmt::format("{:016x}", pairing.pair.id)) : Json()},
          {"term", pairing.pair.term},
          {"peer", pairing.peer_addresses},
          {"state", standby_state_of(status)},
          {"error", text_or_null(status.error)},
          {"retention_ms", pairing.retention_ms},
          {"applied_us", number_or_null(is_fenced && record.state.takeover.has_value()
                                            ? record.state.takeover->timestamp
                                            : status.applied)},
          {"lag_ms", number_or_null(status.lag_ms)},
          {"copying", std::move(copying)},
          {"copied_bytes", copied_bytes},
          {"unfollowed", status.unfollowed},
          {"mode", mode_text(pairing.sync)},
          {"mode_awaits", status.sync.awaited},
          {"lock", pairing.lock.urls},
          {"lock_ttl_seconds", pairing.lock.ttl_seconds},
          {"automatic_failover", status.sync.is_failover_automatic},
          {"promotion", promotion_json(record)},
          {"lost_writes", lost_writes_json(status)}};
}

Json view_of_switchover(const standby::SwitchoverResult& result) {
  return {{"term", result.term}, {"pause_ms", result.pause_ms}, {"unfollowed", result.unfollowed}};
}

Json view_of_promotion(const standby::Status& status) {
  Json view{{"term", status.record.pairing.pair.term}};
  if (const Json promotion = promotion_json(status.record); promotion.is_object()) {
    view.update(promotion);
  }
  return view;
}

std::string with_standby_role(const standby::RoleRecord& record, std::string status) {
  if (!record.is_paired() && !record.must_fence_old_primary()) {
    return status;
  }
  Json json = Json::parse(status);
  json["standby"] = {{"role", standby::name_of(record.role)}, {"term", record.pairing.pair.term}};
  return cluster::to_text(json);
}

std::vector<std::string> redis_addresses_in(const std::string& status, bool uses_tls) {
  std::vector<std::string> addresses;
  const Json json = Json::parse(status);
  for (const Json& node : json["nodes"]) {
    const Json listens = node.value(uses_tls ? "redis_tls" : "redis", Json());
    std::string address = listens.is_string() ? listens.get<std::string>() : "";
    if (address.contains(':') && cluster::is_wildcard(address)) {
      const std::string peer = node.value("peer", "");
      address = peer.substr(0, peer.rfind(':')) + address.substr(address.rfind(':'));
    }
    if (address.contains(':')) {
      addresses.push_back(std::move(address));
    }
  }
  return addresses;
}

}  // namespace ostraka::admin
