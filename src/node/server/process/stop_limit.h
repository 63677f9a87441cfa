// A hard time limit for shutdown, which holds even if the disk hangs.
#pragma once

namespace ostraka::server {

// After `seconds` the process exits as if it had stopped cleanly, whatever it is doing. The log
// holds all acknowledged writes, and the next start replays it.
void limit_shutdown_time(unsigned seconds);

}  // namespace ostraka::server
