// The HTTP handler of `ostraka lab serve`: the viewer and its data.
//
//   GET /                       the viewer (web/lab/index.html)
//   GET /static/FILE            its other files
//   GET /api/protocols          {"protocols": [...]}
//   GET /api/protocol?name=N    a protocol's declaration and page
//   GET /api/picture?name=N     its first scenario as a small SVG
//   GET /api/run?QUERY          a run (api.h); form=html|json|ndjson|svg|txt, default json
//
// An invalid query gets status 400 and {"error": "invalid_argument", "text": …}. The handler is
// stateless. Threads: the server's. `catalogue` outlives the handler.
#pragma once

#include "gateway/http/server.h"
#include "lab/core/catalogue.h"

namespace ostraka::lab {

void add_site(gateway::http::Server& server, const Catalogue& catalogue);

}  // namespace ostraka::lab
