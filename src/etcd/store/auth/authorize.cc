// A store without users: every caller is admitted.
#include "etcd/store/auth/auth.h"

namespace ostraka::etcd::auth {

base::Result<Error> authorize(Rows&, const Command&) { return Error::none; }

base::Result<Error> execute(Rows&, const Command& command, const ResponseHeader&, std::string&) {
  return command.kind == CommandKind::check_user || command.kind == CommandKind::check_admin
             ? Error::none
             : Error::unsupported;
}

base::Result<State> read_state(Rows&) { return State(); }

}  // namespace ostraka::etcd::auth
