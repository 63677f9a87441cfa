// The TLS flags of the client commands, as in redis-cli: --tls, --cacert, --cert and --key.
#pragma once

#include "base/result.h"
#include "cli/client/endpoint_list.h"
#include "platform/tls/credentials.h"

#include <CLI/CLI.hpp>

#include <memory>
#include <string>

namespace ostraka::cli {

class TlsFlags {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  // Returns null if TLS is not requested. Errors: invalid_argument, with the flag, the file and the
  // reason.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load() const;
  // Ignores --tls, for an address whose URL scheme decides.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load(bool uses_tls) const;
  // Uses TLS if --tls or the endpoint's URL requests it.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load_for(
      const client::ListedEndpoint& endpoint) const;

 private:
  bool is_on_ = false;
  std::string ca_certificates_;
  std::string certificate_;
  std::string key_;
};

// The TLS flags for the source of an import. The source's URL decides whether TLS is used.
class SourceTlsFlags {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  [[nodiscard]] bool is_given() const { return !ca_certificates_.empty() || !certificate_.empty(); }
  // Errors: as for TlsFlags::load().
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load() const;

 private:
  std::string ca_certificates_;
  std::string certificate_;
  std::string key_;
};

}  // namespace ostraka::cli
