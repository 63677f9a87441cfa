// `ostraka sim`: runs scenarios in the deterministic simulator.
#pragma once

#include <cstdint>
#include <string>

namespace ostraka::cli {

struct SimArguments {
  std::string scenario = "all";  // a file, the name of a built-in scenario, or all
  std::string engine;  // run only compatible scenarios; empty = the scenario's engine, or Raft
  std::uint32_t reactors = 0;  // of each node; 0 = as the scenario says
  std::uint64_t seed = 1;
  std::uint32_t runs = 0;  // 0 = one run, or as many as fit into the time limit
  std::uint32_t jobs = 1;
  std::string bug;           // plants this bug; the run must then fail
  bool plants_each = false;  // runs every bug that the scenarios name until it is caught
  // Receives one line per event, or a laboratory record if the extension is .json, .html, .svg or
  // .ndjson.
  std::string trace_file;
  // The window of a record, in milliseconds of virtual time. Negative values select the defaults of
  // Recording::Window.
  double from = -1;
  double until = -1;
  double seconds = 0;  // no run starts after this time; 0 = no limit
  bool list = false;
  bool json = false;
};

// Exit code: 0 everything held (or every bug was caught), 1 a violation, 2 bad arguments.
int run_sim(SimArguments arguments);

}  // namespace ostraka::cli
