#include "sim/lessons/store_lane.h"

#include "port/object_store.h"

#include <memory>
#include <string>
#include <utility>

namespace ostraka::sim::internal {
namespace {

class RecordedStore final : public port::ObjectStore {
 public:
  RecordedStore(std::shared_ptr<port::ObjectStore> inner, Machine& machine, LessonRecord& record)
      : inner_(std::move(inner)), machine_(machine), record_(record) {}

  base::Status put(const std::string& key, base::ByteView data, port::PutMode mode) override {
    base::Status done = inner_->put(key, data, mode);
    show("write", key, done.has_value());
    return done;
  }
  base::Result<std::string> get(const std::string& key, std::uint64_t offset,
                                std::size_t length) override {
    base::Result<std::string> data = inner_->get(key, offset, length);
    // The collector's regular reads of checkpoints would hide the takeover's.
    if (key.ends_with(".table") || is_taking_over()) {
      show("read", key, data.has_value());
    }
    return data;
  }
  base::Result<port::ObjectPage> list(const std::string& prefix,
                                      const std::string& token) override {
    return inner_->list(prefix, token);
  }
  base::Status remove(const std::string& key) override { return inner_->remove(key); }
  [[nodiscard]] std::string url() const override { return inner_->url(); }

 private:
  [[nodiscard]] bool is_taking_over() const {
    node::Node* const node = machine_.node();
    return node != nullptr && node->store() != nullptr &&
           !node->store()->shards_needing_checkpoint().empty();
  }

  void show(const std::string& verb, const std::string& key, bool has_succeeded) {
    if (key.ends_with(".table")) {
      record_.tell_store_request(machine_.name(), verb + "_table", has_succeeded);
    } else if (key.contains("checkpoints/")) {
      record_.tell_store_request(machine_.name(), verb + "_checkpoint", has_succeeded);
    }
  }

  const std::shared_ptr<port::ObjectStore> inner_;
  Machine& machine_;
  LessonRecord& record_;
};

}  // namespace

void record_store_requests(World& world, LessonRecord& record) {
  for (const std::string& name : world.names()) {
    world.machine(name).set_stores(
        [&world, &record,
         name](const auto& store) -> base::Result<std::shared_ptr<port::ObjectStore>> {
          OSTRAKA_ASSIGN(auto inner, world.object_store().opener_for(name)(store));
          return std::make_shared<RecordedStore>(std::move(inner), world.machine(name), record);
        });
  }
}

}  // namespace ostraka::sim::internal
