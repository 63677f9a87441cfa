#include "gateway/etcd/kv/kv_service.h"

#include "base/bytes.h"
#include "gateway/etcd/call/unary_call.h"
#include "gateway/etcd/kv/count_cache.h"
#include "gateway/etcd/kv/range_reader.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ostraka::gateway::etcd_api {
namespace {

// Encodes a RangeStreamResponse, whose only field is a RangeResponse.
std::string stream_message(base::ByteView range_response) {
  constexpr std::uint8_t kFieldOneWithLength = 0x0a;
  std::string message;
  base::Writer writer(message);
  writer.u8(kFieldOneWithLength);
  writer.bytes(range_response);
  return message;
}

// Range, or RangeStream, which sends the keys step by step and the other fields at the end.
class RangeCall final : public UnaryCall {
 public:
  RangeCall(Context& context, grpc::Call& call, CountCache* counts, bool is_stream)
      : UnaryCall(context, call), counts_(counts), is_stream_(is_stream) {}

  void on_writable() override {
    if (reader_.has_value()) {
      reader_->resume();
    }
  }

 private:
  void run(base::ByteView message) override {
    etcd::RangeRequest request;
    if (!parse(message, request)) {
      return;
    }
    if (request.key.empty()) {
      fail(etcd::Error::key_not_provided);
    } else if (request.sort_order < etcd::SortOrder::none ||
               request.sort_order > etcd::SortOrder::descend ||
               request.sort_target < etcd::SortTarget::key ||
               request.sort_target > etcd::SortTarget::value) {
      fail(etcd::Error::invalid_sort_option);
    } else if (is_stream_ && is_sorted(request)) {
      fail({.code = grpc::Code::unimplemented,
            .message = "ostraka: RangeStream returns keys only in ascending order; use Range"});
    } else {
      read(std::move(request));
    }
  }

  void read(etcd::RangeRequest request) {
    reader_.emplace(context(), caller(), std::move(request), counts_,
                    [this](RangeResult result) { on_result(std::move(result)); });
    if (is_stream_) {
      reader_->stream_to([this](std::vector<etcd::KeyValue> kvs) {
        call().send(stream_message(etcd::encode(etcd::RangeResponse{.kvs = std::move(kvs)})));
        return call().is_writable();
      });
    }
  }

  void on_result(RangeResult result) {
    if (result.status.code != grpc::Code::ok) {
      fail(result.status);
      return;
    }
    etcd::encode_to(result.encoded_keys, std::exchange(result.response, {}));
    if (is_stream_) {
      result.encoded_keys = stream_message(result.encoded_keys);
    }
    respond_encoded(result.encoded_keys);
  }

  CountCache* counts_;
  bool is_stream_;
  std::optional<RangeReader> reader_;
};

// What a transaction may do, in either branch and at any depth.
struct TxnUse {
  std::size_t operations = 0;  // as etcd counts them: a nested transaction adds to its parents
  bool writes = false;
  bool has_serializable_range = false;
  bool has_linearizable_range = false;
};

void add_use(const etcd::TxnRequest& txn, TxnUse& use, std::size_t operations = 0) {
  operations += std::max({txn.compare.size(), txn.success.size(), txn.failure.size()});
  use.operations = std::max(use.operations, operations);
  for (const std::vector<etcd::RequestOp>* branch : {&txn.success, &txn.failure}) {
    for (const etcd::RequestOp& operation : *branch) {
      if (const auto* range = std::get_if<etcd::RangeRequest>(&operation.request)) {
        (range->serializable ? use.has_serializable_range : use.has_linearizable_range) = true;
      } else if (const auto* nested = std::get_if<etcd::TxnRequest>(&operation.request)) {
        add_use(*nested, use, operations);
      } else {
        use.writes = true;
      }
    }
  }
}

class TxnCall final : public UnaryCall {
 public:
  using UnaryCall::UnaryCall;

 private:
  void run(base::ByteView message) override {
    etcd::TxnRequest request;
    if (!parse(message, request)) {
      return;
    }
    TxnUse use;
    add_use(request, use);
    if (use.operations > context().options.txn_operations_max) {
      fail(etcd::Error::too_many_operations);
      return;
    }
    const bool is_serializable = use.has_serializable_range && !use.has_linearizable_range;
    forward<etcd::TxnResponse>(use.writes ? etcd::CommandKind::txn : etcd::CommandKind::read_txn,
                               etcd::encode(request),
                               is_serializable ? ReadMode::serializable : ReadMode::linearizable);
  }
};

class KvService final : public Service {
 public:
  explicit KvService(Context& context) : context_(context) {}

  void add_methods(Methods& methods) override {
    methods.push_back(method<etcd::RangeRequest, etcd::RangeResponse>(
        "/etcdserverpb.KV/Range", "/v3/kv/range",
        start<RangeCall>(context_, &counts_, /*is_stream=*/false)));
    methods.push_back(forwarded_method<etcd::PutRequest, etcd::PutResponse>(
        context_, "/etcdserverpb.KV/Put", "/v3/kv/put", etcd::CommandKind::put));
    methods.push_back(forwarded_method<etcd::DeleteRangeRequest, etcd::DeleteRangeResponse>(
        context_, "/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange",
        etcd::CommandKind::delete_range));
    methods.push_back(method<etcd::TxnRequest, etcd::TxnResponse>(
        "/etcdserverpb.KV/Txn", "/v3/kv/txn", start<TxnCall>(context_)));
    methods.push_back(forwarded_method<etcd::CompactionRequest, etcd::CompactionResponse>(
        context_, "/etcdserverpb.KV/Compact", "/v3/kv/compaction", etcd::CommandKind::compact));
    methods.push_back({.path = "/etcdserverpb.KV/RangeStream",
                       .streams_responses = true,
                       .start = start<RangeCall>(context_, &counts_, /*is_stream=*/true)});
  }

 private:
  Context& context_;
  CountCache counts_;
};

}  // namespace

std::unique_ptr<Service> make_kv_service(Context& context) {
  return std::make_unique<KvService>(context);
}

}  // namespace ostraka::gateway::etcd_api
