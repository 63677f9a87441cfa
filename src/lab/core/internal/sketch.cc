#include "lab/core/internal/sketch.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <vector>

namespace ostraka::lab {
namespace {

constexpr std::int64_t kMark = 4;  // half the size of a cross or a diamond
constexpr std::int64_t kCutMargin = 8;
constexpr std::int64_t kSilenceMax = 2;  // in typical message delays; longer gaps are compressed

bool is_worth_seeing(const RecordEvent& event) {
  const bool is_plain_step = event.kind == EventKind::receive || event.kind == EventKind::timer ||
                             event.kind == EventKind::durable;
  return !is_plain_step || !event.state.empty() || event.log.has_value();
}

std::string cross_at(std::int64_t x, std::int64_t y, std::int64_t half) {
  return fmt::format("<path class=\"cross\" d=\"M{0} {1}l{2} {2}m0 -{2}l-{2} {2}\"/>\n", x - half,
                     y - half, 2 * half);
}

}  // namespace

Sketch::Sketch(const Record& record, Frame frame, std::size_t messages_max)
    : record_(record), frame_(frame) {
  find_end(messages_max);
  place_times();
}

void Sketch::find_end(std::size_t messages_max) {
  std::size_t count = 0;
  for (const RecordMessage& message : record_.messages) {
    if (message.is_routine) {
      continue;
    }
    if (++count > messages_max) {
      is_whole_ = false;
      return;
    }
    end_ = std::max(end_, std::min(message.ends, record_.end));
  }
  for (const RecordEvent& event : record_.events) {
    if (is_worth_seeing(event)) {
      end_ = std::max(end_, event.at);
    }
  }
}

bool Sketch::shows(const RecordMessage& message) const {
  return !message.is_routine && message.from != message.to && message.ends <= end_;
}

void Sketch::place_times() {
  places_ = {{base::Instant(), 0}, {end_, 0}};
  std::vector<std::int64_t> delays;
  for (const RecordMessage& message : record_.messages) {
    if (shows(message)) {
      places_.insert({{message.sent, 0}, {message.ends, 0}});
      delays.push_back((message.ends - message.sent).as_microseconds());
    }
  }
  for (const RecordEvent& event : record_.events) {
    if (event.at <= end_ && is_worth_seeing(event)) {
      places_.emplace(event.at, 0);
    }
  }
  std::ranges::sort(delays);
  const std::int64_t usual =
      std::max<std::int64_t>(delays.empty() ? 0 : delays[delays.size() / 2], 1);
  base::Instant before;
  std::int64_t length = 0;
  for (auto& [at, place] : places_) {
    length += std::min((at - before).as_microseconds(), kSilenceMax * usual);
    place = length;
    before = at;
  }
  for (auto& [at, place] : places_) {
    place = place * frame_.width / std::max<std::int64_t>(length, 1);
  }
}

std::int64_t Sketch::x(base::Instant at) const {
  return frame_.left + std::prev(places_.upper_bound(at))->second;
}

std::int64_t Sketch::y(ProcessId process) const {
  const auto gaps = std::max<std::int64_t>(std::ssize(record_.processes) - 1, 1);
  return frame_.top + frame_.height * (process.value() - 1) / gaps;
}

// One shaded area for each period with any partition.
std::string Sketch::cuts() const {
  std::string out;
  int open = 0;
  std::int64_t from = 0;
  const auto shade = [&](std::int64_t to) {
    out += fmt::format("<rect class=\"cut\" x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\"/>\n", from,
                       frame_.top - kCutMargin, to - from, frame_.height + 2 * kCutMargin);
  };
  for (const RecordEvent& event : record_.events) {
    if (event.kind == EventKind::partition) {
      from = open == 0 ? x(event.at) : from;
      ++open;
    } else if (event.kind == EventKind::heal && open > 0) {
      --open;
      if (open == 0) {
        shade(x(event.at));
      }
    }
  }
  if (open > 0) {
    shade(x(end_));
  }
  return out;
}

std::string Sketch::life_of(ProcessId process) const {
  std::string lines;
  std::string marks;
  std::string_view style = "up";
  std::int64_t from = frame_.left;
  const auto line_to = [&](std::int64_t to) {
    lines += fmt::format("<path class=\"{}\" d=\"M{} {}H{}\"/>\n", style, from, y(process), to);
    from = to;
  };
  for (const RecordEvent& event : record_.events) {
    if (event.process != process || event.at > end_) {
      continue;
    }
    if (event.kind == EventKind::crash || event.kind == EventKind::restart) {
      line_to(x(event.at));
      style = event.kind == EventKind::crash ? "down" : "up";
    }
    if (event.kind == EventKind::crash) {
      marks += cross_at(x(event.at), y(process), kMark + 1);
    } else if (event.kind == EventKind::output) {
      marks += fmt::format("<path class=\"output\" d=\"M{0} {1}l{2} {2} -{2} {2} -{2} -{2}z\"/>\n",
                           x(event.at), y(process) - kMark, kMark);
    }
  }
  line_to(frame_.left + frame_.width);
  return lines + marks;
}

std::string Sketch::line_of(const RecordMessage& message) const {
  const bool is_lost = message.fate == Fate::lost;
  const std::int64_t from = y(message.from);
  // Half a lane before the receiver: on the lifeline, the cross would look like a crash.
  const ProcessId passed{message.to.value() > message.from.value() ? message.to.value() - 1
                                                                   : message.to.value() + 1};
  const std::int64_t to = is_lost ? (y(passed) + y(message.to)) / 2 : y(message.to);
  return fmt::format("<path class=\"{}\" d=\"M{} {}L{} {}\"/>\n{}", is_lost ? "lost" : "message",
                     x(message.sent), from, x(message.ends), to,
                     is_lost ? cross_at(x(message.ends), to, kMark - 1) : "");
}

std::string Sketch::shapes() const {
  std::string out = cuts();
  for (const RecordMessage& message : record_.messages) {
    out += shows(message) ? line_of(message) : "";
  }
  for (std::uint32_t process = 1; process <= record_.processes.size(); ++process) {
    out += life_of(ProcessId{process});
  }
  return out;
}

}  // namespace ostraka::lab
