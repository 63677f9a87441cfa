// Opens the object store that a URL names, with the credentials of the environment.
//
// Errors: invalid_argument for the URL or the settings, and those of port::ObjectStore.
#pragma once

#include "base/result.h"
#include "cli/chunk_store/chunk_store.h"
#include "port/file_system.h"
#include "port/object_store.h"
#include "storage/tables/store_client.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::cli {

inline constexpr std::string_view kStoreUrlHelp =
    "Stores:\n"
    "  s3://BUCKET/PREFIX              uses AWS_REGION, AWS_ENDPOINT_URL, AWS_PROFILE and the\n"
    "                                  credentials of the AWS tools, such as AWS_ACCESS_KEY_ID\n"
    "  ostraka://HOST:PORT/DB/PREFIX   a keyspace of an Ostraka cluster; ostrakas:// for TLS\n"
    "  file:///PATH                    a directory\n";

// Sends no request.
[[nodiscard]] base::Result<std::unique_ptr<port::ObjectStore>> open_store(const std::string& url);
// The same with short timeouts, because clients wait for a node's requests. It also opens
// encrypted stores, with the files of --store-key-file.
[[nodiscard]] tables::OpenStore store_opener_for_node(std::vector<std::string> key_files);
// None if the URL names another kind of store.
[[nodiscard]] base::Result<std::optional<chunk_store::Options>> chunk_store_options(
    const std::string& url);

// The path of a location that is a path or a file:// URL; none for any other URL.
[[nodiscard]] std::optional<std::string> directory_of(const std::string& location);
// A directory, which is created if it is missing, or the files in an object store.
[[nodiscard]] base::Result<std::unique_ptr<port::FileSystem>> open_location(
    const std::string& location);

}  // namespace ostraka::cli
