// Keeps other web sites from using an operator's browser to reach a node.
//
// - Cross-site request forgery: the browser says where a request comes from, in Sec-Fetch-Site or
//   Origin. Other clients send neither header, and pass.
// - DNS rebinding: a site points its own name at the node, and so becomes the same origin. It still
//   lacks the password and the certificate. A node with neither therefore answers a browser only at
//   an IP address or at localhost.
//
// Threads: pure functions.
#pragma once

#include "codec/http/http.h"

#include <string>

namespace ostraka::web_console {

// Why the request is rejected; empty if it may pass. `is_open`: the node asks for no password, and
// the connection has no TLS.
[[nodiscard]] std::string origin_objection(const codec::HttpRequest& request, bool is_open);

}  // namespace ostraka::web_console
