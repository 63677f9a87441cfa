// What the requests about object stores share. Errors: invalid_argument.
//
// Threads: pure functions.
#pragma once

#include "base/result.h"
#include "cluster/shared_storage/store_checks.h"
#include "model/directory.h"

#include <nlohmann/json_fwd.hpp>

#include <string>

namespace ostraka::admin {

[[nodiscard]] base::Result<std::string> store_url_in(const nlohmann::ordered_json& json);
// For a store that is to be added.
[[nodiscard]] base::Status check_store_name(const std::string& name);
[[nodiscard]] base::Status check_store_count(const model::StoresRecord& stores);
// Stores the result of its check in the record of the store `name`, or refuses the store.
[[nodiscard]] base::Status record_findings(const cluster::StoreFindings& found,
                                           const std::string& name, model::Directory& directory);
// The result of a check or a search then stays for the next attempt.
[[nodiscard]] bool will_be_repeated(const base::Result<std::string>& reply);

}  // namespace ostraka::admin
