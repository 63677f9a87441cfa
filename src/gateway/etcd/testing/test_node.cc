#include "gateway/etcd/testing/test_node.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace ostraka::gateway::etcd_api::testing {
namespace {

Options with_secrets(Options options, port::Secrets& secrets) {
  options.secrets = options.secrets != nullptr ? options.secrets : &secrets;
  return options;
}

}  // namespace

std::string FakeHost::random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  for (char& byte : bytes) {
    byte = static_cast<char>(prng.next());
  }
  return bytes;
}

TestNode::TestNode(const Options& options)
    : services(executor, router, host, with_secrets(options, secrets)) {}

void TestNode::run(base::Duration duration) { scheduler.run_until(scheduler.now() + duration); }

std::unique_ptr<FakeCall> TestNode::open(std::string_view path, Metadata metadata) {
  const auto found = std::ranges::find(services.methods(), path, &grpc::Method::path);
  if (found == services.methods().end()) {
    throw std::logic_error("no method " + std::string(path));
  }
  auto started = std::make_unique<FakeCall>(executor, std::move(metadata));
  started->start(*found);
  return started;
}

std::unique_ptr<FakeCall> TestNode::begin(std::string_view path, base::ByteView request,
                                          Metadata metadata) {
  std::unique_ptr<FakeCall> started = open(path, std::move(metadata));
  started->write(request);
  started->half_close();
  run();
  return started;
}

std::unique_ptr<FakeCall> TestNode::finished(std::string_view path, base::ByteView request,
                                             Metadata metadata) {
  std::unique_ptr<FakeCall> started = begin(path, request, std::move(metadata));
  // Some calls hash a password on another thread.
  for (int turn = 0; turn < 100 && !started->status.has_value(); ++turn) {
    run();
  }
  if (!started->status.has_value()) {
    throw std::runtime_error(std::string(path) + " did not finish");
  }
  return started;
}

std::string TestNode::response_of(std::string_view path, base::ByteView request,
                                  Metadata metadata) {
  const std::unique_ptr<FakeCall> ended = finished(path, request, std::move(metadata));
  if (ended->status->code != grpc::Code::ok || ended->responses.size() != 1) {
    throw std::runtime_error(std::string(path) + " failed: " + ended->status->message);
  }
  return std::move(ended->responses.front());
}

std::int64_t TestNode::put(const std::string& key, const std::string& value, std::int64_t lease) {
  return call<etcd::PutResponse>("/etcdserverpb.KV/Put",
                                 etcd::PutRequest{.key = key, .value = value, .lease = lease})
      .header.revision;
}

std::int64_t TestNode::remove(const std::string& key) {
  return call<etcd::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange",
                                         etcd::DeleteRangeRequest{.key = key})
      .header.revision;
}

std::int64_t TestNode::grant(std::int64_t ttl_seconds) {
  return call<etcd::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant",
                                        etcd::LeaseGrantRequest{.ttl = ttl_seconds})
      .id;
}

}  // namespace ostraka::gateway::etcd_api::testing
