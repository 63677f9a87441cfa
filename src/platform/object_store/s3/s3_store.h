// A port::ObjectStore in a bucket of Amazon S3 or of a compatible service.
#pragma once

#include "base/result.h"
#include "platform/object_store/s3/requester.h"
#include "port/object_store.h"

#include <memory>
#include <string_view>

namespace ostraka::object_store {

// With the settings of the process's environment (settings.h). Sends no request. Errors:
// invalid_argument, unsupported.
[[nodiscard]] base::Result<std::unique_ptr<port::ObjectStore>> open_s3_store(
    std::string_view url, StoreUse use = StoreUse::backups);

[[nodiscard]] std::unique_ptr<port::ObjectStore> make_s3_store(S3Settings settings,
                                                               std::unique_ptr<HttpClient> http,
                                                               Sleep sleep, Clock now);

}  // namespace ostraka::object_store
