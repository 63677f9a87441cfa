#include "sim/workloads/list_set_workload.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace ostraka::sim::internal {
namespace {

using check::ElementFunction;

// Larger collections are not stored inline in the key's record (docs/design/0012).
constexpr std::size_t kElementsOfARecord = 128;

// Non-numeric text gives 0, which no client adds.
std::uint64_t element_of(const std::string& text) {
  std::uint64_t element = 0;
  std::from_chars(text.data(), text.data() + text.size(), element);
  return element;
}

}  // namespace

ElementWorkload::ElementWorkload(World& world, ElementOptions options)
    : ClientWorkload(world, options.container == check::Container::list ? "list" : "set"),
      options_(options) {
  for (std::uint32_t i = 0; i < std::max(options_.keys, 1U); ++i) {
    keys_.push_back({.name = unique_key(std::to_string(i + 1)), .is_popped = i % 2 == 0});
  }
  for (std::uint32_t i = 0; i < std::max(options_.clients, 1U); ++i) {
    const std::string host = unique_key(".c" + std::to_string(i + 1));
    clients_.push_back(std::make_unique<Client>(world, host, prng_.next()));
    clients_.back()->use_database(options_.database);
  }
}

void ElementWorkload::start() {
  for (const auto& client : clients_) {
    next(*client);
  }
}

void ElementWorkload::next(Client& client) {
  after_think_time(client, options_.think_ms_max, [this, &client] {
    Key& key = keys_[prng_.below(keys_.size())];
    const std::uint64_t percent = prng_.below(100);
    if (percent < 55 || key.newest == 0) {
      const std::uint64_t element = ++key.newest;
      write(client, key, {of_lists() ? "RPUSH" : "SADD", key.name, std::to_string(element)},
            {.function = ElementFunction::add, .elements = {element}});
    } else if (percent < 60) {
      read(client, key);
    } else if (percent < 80 && key.is_popped) {
      const char* const at_an_end = percent % 2 == 0 ? "LPOP" : "RPOP";
      write(client, key, {of_lists() ? at_an_end : "SPOP", key.name},
            {.function = ElementFunction::take, .elements = {}});
    } else {
      const std::uint64_t element = 1 + prng_.below(key.newest);
      const std::string name = std::to_string(element);
      write(client, key,
            of_lists() ? Arguments{"LREM", key.name, "1", name} : Arguments{"SREM", key.name, name},
            {.function = ElementFunction::take, .elements = {element}});
    }
  });
}

void ElementWorkload::write(Client& client, Key& key, const Arguments& command,
                            check::ElementOperation operation) {
  operation.call_time = ++events_;
  ++open_;
  client.send(
      command, [this, &client, &key, done = std::move(operation)](const Reply& reply) mutable {
        --open_;
        next(client);
        done.return_time = ++events_;
        done.unknown = reply.outcome == Outcome::unknown;
        if (reply.outcome == Outcome::ok) {
          ++ok_;
          ++writes_ok_;
          if (reply.type == '$') {
            done.elements = {element_of(reply.text)};
          } else if (reply.type == '_') {
            done.function = ElementFunction::read;  // nothing to pop: it was empty
          } else if (reply.text == "0" && done.function == ElementFunction::take) {
            done.function = ElementFunction::miss;
          } else if (reply.text == "0") {
            world_.fail("Q3: " + key.name + " was given twice " + std::to_string(done.elements[0]));
          }
        }
        if (reply.outcome != Outcome::failed) {
          key.history.push_back(std::move(done));
        }
      });
}

// Reads the elements and the stored size atomically.
void ElementWorkload::read(Client& client, Key& key) {
  for (const Arguments& queued :
       {Arguments{"MULTI"}, Arguments{of_lists() ? "LLEN" : "SCARD", key.name},
        of_lists() ? Arguments{"LRANGE", key.name, "0", "-1"} : Arguments{"SMEMBERS", key.name}}) {
    client.send(queued, [](const Reply& /*reply*/) {});
  }
  ++open_;
  client.send(
      {"EXEC"}, [this, &client, &key, called = ++events_, is_final = stopped_](const Reply& reply) {
        --open_;
        next(client);
        if (reply.outcome != Outcome::ok || reply.items.empty()) {
          if (is_final) {
            world_.fail("the final read of " + key.name + " got no answer: " + reply.text);
          }
          return;
        }
        ++ok_;
        std::vector<std::uint64_t> elements(reply.items.size() - 1);
        std::transform(reply.items.begin() + 1, reply.items.end(), elements.begin(), element_of);
        if (const std::string size = std::to_string(elements.size()); size != reply.items.front()) {
          world_.fail("Q3: " + key.name + " has " + size + " and counts " + reply.items.front());
        }
        if (elements.size() > kElementsOfARecord && !is_final) {
          world_.mark("collection_spread");
        }
        key.history.push_back({.function = ElementFunction::read,
                               .elements = std::move(elements),
                               .call_time = called,
                               .return_time = ++events_});
      });
}

void ElementWorkload::read_final_state() {
  for (Key& key : keys_) {
    read(*clients_.front(), key);
  }
}

std::string ElementWorkload::judge() {
  for (const Key& key : keys_) {
    const std::string wrong = check::check_elements(key.history, options_.container);
    if (!wrong.empty()) {
      return "Q3: " + key.name + " " + wrong;
    }
  }
  return {};
}

}  // namespace ostraka::sim::internal
