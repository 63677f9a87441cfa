// A static file server for sites that the laboratory exports.
import {readFile} from "node:fs/promises";
import {createServer} from "node:http";
import {extname, join} from "node:path";

const TYPES = {".html": "text/html", ".js": "text/javascript", ".css": "text/css",
  ".svg": "image/svg+xml"};

// Serves `folder` on a free loopback port: {url, stop()}.
export async function publish(folder) {
  const server = createServer((request, response) => {
    const path = new URL(request.url, "http://127.0.0.1").pathname.replace(/\/$/, "/index.html");
    readFile(join(folder, path)).then(
      (body) => response.writeHead(200, {"Content-Type": TYPES[extname(path)] ?? "text/plain"})
        .end(body),
      () => response.writeHead(404).end());
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {url: `http://127.0.0.1:${server.address().port}/`, stop: () => {
    server.close();
    server.closeAllConnections();
  }};
}
