// What the table of keyspace settings (table.h) means for a request or a record.
//
// `fields` is the JSON object of a request. If several fields fail one check, the error names the
// first in the table. Errors: invalid_argument, or unsupported for a cluster version.
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/keyspace_settings/table.h"
#include "model/cluster_version.h"

#include <string_view>

namespace ostraka::cluster::keyspace_settings {

// Null for an unknown field.
[[nodiscard]] const Setting* find(std::string_view field);

[[nodiscard]] bool changes_by_copy(std::string_view field);
[[nodiscard]] base::Status check_alterable(const Json& fields, const Record& record);
// These two require the record's API, replication kind and sites.
[[nodiscard]] base::Status check_applicable(const Json& fields, const Record& record);
// Reads the settings that are independent of each other. Omitted ones keep their values.
[[nodiscard]] base::Status read(const Json& fields, Record& record);

[[nodiscard]] base::Status check_request_version(const Json& fields, model::ClusterVersion version);
[[nodiscard]] base::Status check_record_version(const Record& record,
                                                model::ClusterVersion version);

// The name and the settings.
[[nodiscard]] Json view_of(const Record& record);

// The fields with which a restore creates the keyspace.
[[nodiscard]] Json restored_at_creation(Record saved);
// The fields that it alters after loading. A setting that the target has set stays.
[[nodiscard]] Json restored_after_load(const Record& saved, const Record& target);

// Copies the settings that a standby treats in this way.
void copy(Standby which, const Record& from, Record& to);

}  // namespace ostraka::cluster::keyspace_settings
