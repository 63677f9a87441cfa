// Reads a server's TLS files, and notices when they change.
//
// Threads: the main reactor, unless a function says that it blocks.
#pragma once

#include "base/result.h"
#include "node/environment.h"
#include "node/server/flags.h"
#include "platform/tls/credentials.h"
#include "port/executor.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::server {

struct TlsCredentials {
  tls::Credentials own = {};
  // Other clusters may have other CAs, which must not be trusted for this one's nodes and clients.
  tls::Credentials standby = {};
  tls::Credentials lock = {};
};

// It polls, because a renewal may swap a symbolic link anywhere in a file's path, and because
// network file systems send no events. The settings and the log outlive the executor's jobs.
class TlsFiles {
 public:
  // `on_read` receives the credentials whenever all files have been read and are valid.
  TlsFiles(port::Executor& executor, const TlsSettings& settings, node::Log& log,
           std::function<void(TlsCredentials)> on_read);
  TlsFiles(const TlsFiles&) = delete;
  TlsFiles& operator=(const TlsFiles&) = delete;

  // Blocks to read the files now. Errors: invalid_argument; the context names the flag, the file
  // and the problem.
  [[nodiscard]] base::Status read();
  // From now on, changed files are read once they have stopped changing. Invalid files are tried
  // again at every poll, because a certificate may become valid; the problem is logged once.
  void watch();

 private:
  struct Poll;
  void poll();
  void on_polled(Poll& polled);

  port::Executor& executor_;
  const TlsSettings& settings_;
  node::Log& log_;
  std::function<void(TlsCredentials)> on_read_;
  std::string version_in_use_;  // of all files together
  std::string version_polled_;
  std::string logged_problem_;  // empty while the files in use are current
  std::unique_ptr<port::Timer> timer_;
};

}  // namespace ostraka::server
