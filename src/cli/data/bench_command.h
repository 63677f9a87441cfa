// `ostraka bench`: the load generator's command line.
#pragma once

#include "base/result.h"
#include "cli/bench/load.h"

#include <string>

namespace ostraka::cli {

struct BenchArguments {
  bench::LoadOptions load;
  std::string redis;  // HOST:PORT[,…]; exactly one of the three
  std::string etcd;
  std::string zookeeper;
  std::string distribution = "uniform";
  std::string consistency = "linearizable";  // or bounded:MILLISECONDSms
  std::string balance;                       // a policy; empty = each client keeps its endpoint
  std::string weights;                       // COUNT[,…], one per endpoint
  std::string rate;                          // RATE, or RATE:SECONDS[,…]; empty = closed loop
  std::string command;                       // empty = SET and GET
  std::string ycsb;                          // a to f; empty = none
  bool json = false;
};

// Fills `load` from the string arguments. Errors: invalid_argument.
[[nodiscard]] base::Status read_bench_arguments(BenchArguments& arguments);

// Exit code: 0 success, 1 errors, no operations or an incomplete load, 2 invalid arguments, 3
// server unreachable.
int run_bench(BenchArguments arguments);

}  // namespace ostraka::cli
