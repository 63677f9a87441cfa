#include "cluster/keyspace_settings/settings.h"

#include "base/assert.h"
#include "cluster/directory/definition_fields.h"
#include "cluster/directory/etcd_definition.h"
#include "cluster/version_check.h"
#include "model/replication_descriptor.h"
#include "model/replication_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ostraka::cluster::keyspace_settings {
namespace {

bool is_in_record(const Setting& setting) { return setting.value.equal != nullptr; }

bool is_set(const Setting& setting, const Record& record) {
  return is_in_record(setting) && !setting.value.equal(record, Record());
}

// Continues "'field' ...". Empty if the keyspace is of these kinds.
std::string mismatch(Kinds kinds, const Record& record) {
  using model::ReplicationKind;
  const auto unless_kind = [actual = record.replication.kind](ReplicationKind wanted) {
    return actual == wanted ? ""
                            : fmt::format("applies to {} replication, not to {}",
                                          model::name_of(wanted), model::name_of(actual));
  };
  switch (kinds) {
    case Kinds::all:
      return "";
    case Kinds::sharded:
      return model::descriptor_of(record.replication).has_shards
                 ? ""
                 : "does not apply to a leaderless keyspace: its keys are on a ring, without "
                   "shards, leaders or a log";
    case Kinds::consensus:
      return unless_kind(ReplicationKind::consensus);
    case Kinds::primary_backup:
      return unless_kind(ReplicationKind::primary_backup);
    case Kinds::leaderless:
      return unless_kind(ReplicationKind::leaderless);
    case Kinds::multi_leader:
      return record.sites.is_multi_leader() ? "" : "applies only to multi-leader replication";
    case Kinds::leaderless_or_multi_leader:
      return record.sites.is_multi_leader() ? "" : unless_kind(ReplicationKind::leaderless);
    case Kinds::etcd:
      return record.api == model::KeyspaceApi::etcd
                 ? ""
                 : "applies only to a keyspace with the etcd API";
  }
  OSTRAKA_UNREACHABLE("every kind is handled");
}

bool applies(const Setting& setting, const Record& record) {
  return mismatch(setting.kinds, record).empty();
}

// Every kind of keyspace can do without log-only replicas.
bool asks_for_none(const Setting& setting, const Json& value) {
  return setting.flag.argument.type == Argument::Type::count_or_zone_counts &&
         (value == 0 || value == Json::object());
}

void add_if_shown(const Setting& setting, const Record& record, Json& fields) {
  const Shown shown = setting.value.shown;
  if (shown == Shown::always || (shown == Shown::if_applicable && applies(setting, record)) ||
      (shown == Shown::if_set && is_set(setting, record))) {
    if (Json value = setting.value.show(record); !value.is_null()) {
      fields[setting.field] = std::move(value);
    }
  }
}

// A setting may be given with the value that it has anyway.
base::Status check_for_etcd(const Json& fields, const Record& record) {
  Record usual;
  set_etcd_defaults(usual);
  usual.pipeline_order = model::PipelineOrder::per_key;
  for (const Setting& setting : table()) {
    if (setting.not_for_etcd != nullptr && fields.contains(setting.field) &&
        !(is_in_record(setting) ? setting.value.equal(record, usual)
                                : setting.flag.argument.type == Argument::Type::keys &&
                                      fields[setting.field].empty())) {
      return invalid_field(fmt::format("'{}' does not apply to an etcd keyspace: {}", setting.field,
                                       setting.not_for_etcd));
    }
  }
  return {};
}

}  // namespace

const Setting* find(std::string_view field) {
  const auto found = std::ranges::find(table(), field, &Setting::field);
  return found == table().end() ? nullptr : &*found;
}

bool changes_by_copy(std::string_view field) {
  const Setting* const setting = find(field);
  return setting != nullptr && setting->fixed != nullptr &&
         std::string_view(setting->fixed) == kByCopy;
}

base::Status check_alterable(const Json& fields, const Record& record) {
  for (const Setting& setting : table()) {
    // For a field of another replication kind, check_applicable() has the more useful message.
    if (setting.fixed != nullptr && fields.contains(setting.field) &&
        (setting.kinds == Kinds::sharded || applies(setting, record))) {
      return invalid_field(
          fmt::format("'{}' of a keyspace cannot change: {}", setting.field, setting.fixed));
    }
  }
  return {};
}

base::Status check_applicable(const Json& fields, const Record& record) {
  for (const Setting& setting : table()) {
    if (fields.contains(setting.field) && !applies(setting, record) &&
        !asks_for_none(setting, fields[setting.field])) {
      return invalid_field(fmt::format("'{}' {}", setting.field, mismatch(setting.kinds, record)));
    }
  }
  return {};
}

base::Status read(const Json& fields, Record& record) {
  for (const Setting& setting : table()) {
    if (setting.value.read != nullptr && fields.contains(setting.field)) {
      OSTRAKA_TRY(setting.value.read(fields, setting.field, record));
    }
  }
  return record.api == model::KeyspaceApi::etcd ? check_for_etcd(fields, record) : base::Status();
}

base::Status check_request_version(const Json& fields, model::ClusterVersion version) {
  for (const Setting& setting : table()) {
    if (setting.since.check == Since::Check::if_given && fields.contains(setting.field)) {
      OSTRAKA_TRY(require_version(version, setting.since.version, setting.since.feature_needs));
    }
  }
  return {};
}

base::Status check_record_version(const Record& record, model::ClusterVersion version) {
  if (record.reads == model::ReadRouting::zone) {  // newer than the other read policies
    const Since& zones = find("zone_replicas")->since;
    OSTRAKA_TRY(require_version(version, zones.version, zones.feature_needs));
  }
  // Names the highest version, so that one upgrade is enough.
  base::Status status;
  for (const Setting& setting : table()) {
    const Since& since = setting.since;
    if (since.check == Since::Check::if_set && version < since.version && is_set(setting, record)) {
      const Json value = setting.value.show(record);
      const std::string text = value.is_string() ? value.get<std::string>() : "";
      version = since.version;
      status = version_error(version, fmt::format(fmt::runtime(since.feature_needs), text));
    }
  }
  return status;
}

Json view_of(const Record& record) {
  Json view{{"name", record.name}};
  for (const Setting& setting : table()) {
    add_if_shown(setting, record, view);
  }
  return view;
}

Json restored_at_creation(Record saved) {
  saved.sites = {};  // a multi-leader keyspace is restored as a consensus keyspace
  Json fields{{"name", saved.name}};
  for (const Setting& setting : table()) {
    if (setting.restore == Restore::at_creation && applies(setting, saved) &&
        (saved.api != model::KeyspaceApi::etcd || setting.not_for_etcd == nullptr)) {
      add_if_shown(setting, saved, fields);
    }
  }
  return fields;
}

Json restored_after_load(const Record& saved, const Record& target) {
  Json fields = Json::object();
  for (const Setting& setting : table()) {
    if (setting.restore == Restore::after_load && is_set(setting, saved) &&
        !is_set(setting, target)) {
      fields[setting.field] = setting.value.show(saved);
    }
  }
  return fields;
}

void copy(Standby which, const Record& from, Record& to) {
  for (const Setting& setting : table()) {
    if (setting.standby == which && is_in_record(setting)) {
      setting.value.copy(from, to);
    }
  }
}

}  // namespace ostraka::cluster::keyspace_settings
