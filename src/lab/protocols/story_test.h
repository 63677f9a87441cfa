// A helper for testing a page's statements: runs a modified scenario and queries its record.
#pragma once

#include "lab/protocols/all.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace ostraka::lab {

struct Story {
  explicit Story(const RunRequest& request) : record(all_protocols().run(request).value()) {}

  // The outputs of this kind, as "c1: x is written".
  [[nodiscard]] std::vector<std::string> told(std::string_view kind) const {
    std::vector<std::string> lines;
    for (const RecordEvent* event : outputs_of(record, kind)) {
      lines.push_back(record.name_of(event->process) + ": " + event->text);
    }
    return lines;
  }
  // The links, as "n1.n2", of the messages of this kind whose fields contain this text.
  [[nodiscard]] std::vector<std::string> links(std::string_view kind, std::string_view with) const {
    std::vector<std::string> all;
    for (const RecordMessage& message : record.messages) {
      if (message.kind == kind && message.fields.render().contains(with)) {
        all.push_back(record.name_of(message.from) + "." + record.name_of(message.to));
      }
    }
    return all;
  }
  // The properties that did not hold, as "progress open".
  [[nodiscard]] std::vector<std::string> complaints() const {
    std::vector<std::string> all;
    for (const Judgement& each : record.properties) {
      if (each.verdict != Verdict::held) {
        all.push_back(each.name + " " + std::string(name_of(each.verdict)));
      }
    }
    return all;
  }
  [[nodiscard]] const std::string& sentence_on(std::string_view property) const {
    return std::ranges::find(record.properties, property, &Judgement::name)->sentence;
  }

  Record record;
};

}  // namespace ostraka::lab
