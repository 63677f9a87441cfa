#include "sim/workloads/txn/scanned_bank_workload.h"

#include <cstdint>
#include <map>

namespace ostraka::sim::internal {
namespace {

// Between pages, so that a scan lasts long enough to meet splits, merges and moves.
constexpr std::int64_t kScanPauseMsMax = 400;

}  // namespace

// The first client only transfers, so that the balances change during every scan.
void ScannedBankWorkload::act(std::size_t at) {
  if (at != 0 && is_open()) {
    read_all(at);
  } else {
    move_money(at);
  }
}

void ScannedBankWorkload::read_all(std::size_t at) {
  const Command plan{options_.databases.front(),
                     {"OSTRAKA.SCAN", "PLAN", std::to_string(prng_.between(1, 4))}};
  ask(at, plan, [this, at, was_open = is_open()](const Reply& reply) {
    if (reply.outcome != Outcome::ok) {
      next(at);
      return;
    }
    const auto audit = std::make_shared<Audit>(Audit{.was_open = was_open});
    for (const Reply& token : reply.parts.at(2).parts) {
      const auto place = static_cast<std::ptrdiff_t>(prng_.below(audit->tokens.size() + 1));
      audit->tokens.insert(audit->tokens.begin() + place, token.text);
    }
    audit->tokens.push_back(audit->tokens.front());
    read_page(at, audit);
  });
}

void ScannedBankWorkload::read_page(std::size_t at, const std::shared_ptr<Audit>& audit) {
  const Command read{0,
                     {"OSTRAKA.SCAN", "READ", audit->tokens[audit->parts.size() - 1], audit->cursor,
                      "COUNT", std::to_string(stopped_ ? 1000 : prng_.between(1, 30))}};
  ask(at, read, [this, at, audit](const Reply& page) { on_page(at, audit, page); });
}

void ScannedBankWorkload::on_page(std::size_t at, const std::shared_ptr<Audit>& audit,
                                  const Reply& page) {
  if (page.outcome == Outcome::ok) {
    for (const Reply& entry : page.parts.at(1).parts) {
      if (entry.parts.at(3).text == "0") {  // the first chunk
        audit->parts.back().emplace_back(entry.parts.at(0).text, entry.parts.at(5).text);
      }
    }
    audit->cursor = page.parts.at(0).text;
    if (audit->cursor == "0" && audit->parts.size() == audit->tokens.size()) {
      check(*audit);
      ask(at, {0, {"OSTRAKA.SCAN", "RENEW", audit->tokens.front(), "0"}},
          [this, at](const Reply&) { next(at); });
      return;
    }
    if (audit->cursor == "0") {
      audit->parts.emplace_back();
    }
  } else if (page.text.starts_with("SCANEXPIRED") ||
             (page.text.starts_with("ERR") && !page.text.contains("stored data is damaged"))) {
    if (!may_expire()) {
      world_.fail("I-X5: a parallel scan ended with '" + page.text + "'");
    }
    next(at);
    return;
  }
  const std::int64_t pause_ms = stopped_ ? 1 : prng_.between(1, kScanPauseMsMax);
  client(at).executor().run_at(world_.now() + base::Duration::milliseconds(pause_ms),
                               [this, at, audit] { read_page(at, audit); });
}

// A shard has no history from before an unsafe recovery or a conversion.
bool ScannedBankWorkload::may_expire() const {
  return world_.marks().contains("operator_recover_lost") ||
         world_.marks().contains("conversion_requested");
}

void ScannedBankWorkload::check(const Audit& audit) {
  if (audit.parts.front() != audit.parts.back()) {
    world_.fail("I-X5: a part of a parallel scan differs when it is read again");
  }
  std::map<std::string, std::string> values;
  for (std::size_t part = 0; part + 1 < audit.parts.size(); ++part) {
    for (const auto& [key, value] : audit.parts[part]) {
      if (!values.emplace(key, value).second) {
        world_.fail("I-X5: a parallel scan returned " + key + " twice");
      }
    }
  }
  std::vector<Reply> accounts;
  for (const Key& key : all_keys()) {
    const auto found = values.find(key.name);
    if (found == values.end() && audit.was_open) {
      world_.fail("I-X5: a parallel scan lacks " + key.name);
    }
    accounts.push_back(found == values.end() ? Reply{.text = {}}
                                             : Reply{.type = '$', .text = found->second});
  }
  world_.mark("parallel_scan_complete");
  check_total(accounts, audit.was_open);
}

}  // namespace ostraka::sim::internal
