// Preloaded into a program by tests. A lookup of "stalled.test" never returns, and a lookup of
// "timeout.test" fails like a resolver timeout. Neither contacts a name server.
#include <dlfcn.h>
#include <netdb.h>
#include <unistd.h>

#include <string_view>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): those are reserved names
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints,
                           addrinfo** found) {
  const std::string_view name = host == nullptr ? "" : host;
  if (name == "stalled.test") {
    for (;;) {
      ::pause();
    }
  }
  if (name == "timeout.test") {
    return EAI_AGAIN;
  }
  const auto next = reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  return next(host, service, hints, found);
}
