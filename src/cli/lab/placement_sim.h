// `ostraka sim --placement`: runs the real placement planner on a model of a cluster of any size.
//
// Threads: the main thread.
#pragma once

#include <cstdint>

namespace CLI {  // NOLINT(readability-identifier-naming): the library's name
class App;
}

namespace ostraka::cli {

struct PlacementArguments {
  bool wanted = false;  // --placement was given
  std::uint32_t nodes = 100;
  std::uint32_t shards = 10'000;
  std::uint32_t replicas = 3;
  std::uint32_t zones = 0;
  std::uint32_t add = 1;
  std::uint32_t lose = 1;
  double zipf = 0.5;
  std::uint64_t seed = 1;
};

void declare_placement(CLI::App& app, PlacementArguments& arguments);

// Exit code: 0 if after each change the cluster converged, fully replicated and balanced within 10
// %; otherwise 1.
int run_placement(const PlacementArguments& arguments);

}  // namespace ostraka::cli
