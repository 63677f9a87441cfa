// The destination of security events: logins, denials and administrative actions.
//
// An event must not contain a password, a password hash or a stored value.
// Threads: one reactor.
#pragma once

#include <cstdint>
#include <string_view>

namespace ostraka::gateway::auth {

enum class AuditKind : std::uint8_t { login, denial, action };

// Empty fields are omitted from the log.
struct AuditEvent {
  AuditKind kind = AuditKind::action;
  std::string_view protocol;  // "redis", "http" or "etcd"
  // Empty after a failed login of an unknown user, whose name may be a misplaced password.
  std::string_view user = {};
  std::string_view client = {};    // HOST:PORT
  std::string_view action = {};    // a command, a path or a method
  std::string_view keyspace = {};  // a name or a database number
  std::string_view target = {};
  std::string_view outcome = {};
};

class Audit {
 public:
  Audit() = default;
  Audit(const Audit&) = delete;
  Audit& operator=(const Audit&) = delete;
  virtual ~Audit() = default;

  // Never blocks, and copies what it keeps.
  virtual void record(const AuditEvent& event) = 0;
};

}  // namespace ostraka::gateway::auth
