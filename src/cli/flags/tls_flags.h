// How the tools speak TLS with a cluster: --tls, --cacert, --cert, --key, as redis-cli has them.
#pragma once

#include "base/result.h"
#include "client/endpoint_list.h"
#include "tls/credentials.h"

#include <CLI/CLI.hpp>

#include <memory>
#include <string>

namespace ostraka::cli {

class TlsFlags {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  // Null: TLS is not asked for. Errors: invalid_argument, with the flag, the file and the reason.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load() const;
  // With or without TLS, whatever --tls says: for an address whose URL decides.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load(bool uses_tls) const;
  // With TLS if --tls or the URL of the endpoint asks for it.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load_for(
      const client::ListedEndpoint& endpoint) const;

 private:
  bool is_on_ = false;
  std::string ca_certificates_;
  std::string certificate_;
  std::string key_;
};

// The same for a second server, of which a URL says whether it speaks TLS.
class SourceTlsFlags {
 public:
  // This object outlives the parsing.
  void declare(CLI::App& app);
  [[nodiscard]] bool is_given() const { return !ca_certificates_.empty() || !certificate_.empty(); }
  // Errors: as above.
  [[nodiscard]] base::Result<std::shared_ptr<const tls::Credentials>> load() const;

 private:
  std::string ca_certificates_;
  std::string certificate_;
  std::string key_;
};

}  // namespace ostraka::cli
