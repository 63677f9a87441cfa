// A node that was told to stop ends in time, also when its disk does not answer.
#pragma once

namespace ostraka::server {

// After so many seconds the process ends as one that was stopped, wherever it is: the log holds
// what was acknowledged, and the next start reads it.
void limit_shutdown_time(unsigned seconds);

}  // namespace ostraka::server
