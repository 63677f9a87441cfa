// Exports a run as an animated SVG. It uses only CSS animation, which works in an embedded image
// and respects the reduced-motion setting; that setting shows the final frame.
#include "lab/core/export.h"
#include "lab/core/internal/markup.h"
#include "lab/core/internal/sketch.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace ostraka::lab {
namespace {

constexpr std::int64_t kFilmWidth = 820;
constexpr std::int64_t kMargin = 16;
constexpr std::int64_t kTitleLine = 26;
constexpr std::int64_t kLaneHeight = 54;
constexpr std::int64_t kFootHeight = 52;
constexpr Sketch::Frame kFirstLane{.left = 226, .top = 70, .width = 570, .height = 0};
constexpr std::size_t kFilmMessagesMax = 160;

constexpr std::int64_t kSeconds = 20;
constexpr std::int64_t kPlayPermille = 850;  // share of the loop; the rest shows the final frame

constexpr std::int64_t kCellsLeft = 102;
constexpr std::int64_t kCellWidth = 22;
constexpr std::size_t kCellsShown = 5;
constexpr std::size_t kCellLetters = 2;
constexpr std::size_t kStateLetters = 14;
constexpr std::int64_t kLetterWidth = 6;  // approximate upper bound in a label

constexpr std::string_view kFilmStyle =
    "text{font:11px sans-serif;fill:#1c2128}.name{font:600 13px sans-serif}.dim{fill:#59636e}"
    ".bad{fill:#c2202c}.label{paint-order:stroke;stroke:#fff;stroke-width:3}"
    ".cell rect{fill:#fff;stroke:#59636e}.cell text{text-anchor:middle}.cell .dim{font-size:9px}"
    ".committed rect{fill:#c6ebd0;stroke:#1a7f37}"
    "@media(prefers-reduced-motion:reduce){g{animation:none!important}}";

// Truncates UTF-8 text to `letters` characters.
std::string shortened(std::string_view text, std::size_t letters) {
  constexpr unsigned kHighBits = 0xC0;
  constexpr unsigned kContinues = 0x80;
  std::size_t count = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool begins = (static_cast<unsigned char>(text[i]) & kHighBits) != kContinues;
    count += begins ? 1 : 0;
    if (count > letters) {
      return std::string(text.substr(0, i)) + "…";
    }
  }
  return std::string(text);
}

std::string text_at(std::int64_t x, std::int64_t y, std::string_view style, std::string_view text) {
  return fmt::format(R"(<text class="{}" x="{}" y="{}">{}</text>)", style, x, y, escape(text));
}

// The last cells of a log, beside the line at `y`.
std::string cells_of(const LogView& log, std::int64_t y) {
  constexpr std::int64_t kHalfHeight = 14;
  constexpr std::int64_t kTermLine = -4;
  constexpr std::int64_t kValueLine = 9;
  std::string out;
  std::int64_t x = kCellsLeft;
  for (std::size_t i = log.cells.size() - std::min(log.cells.size(), kCellsShown);
       i < log.cells.size(); ++i, x += kCellWidth) {
    const LogView::Cell& cell = log.cells[i];
    if (cell.term.empty()) {
      continue;
    }
    const std::int64_t middle = x + kCellWidth / 2 - 1;
    out += fmt::format(
        R"(<g class="cell{}"><rect x="{}" y="{}" width="{}" height="{}" rx="2"/>{}{}</g>)",
        log.first + i <= log.committed ? " committed" : "", x, y - kHalfHeight, kCellWidth - 2,
        2 * kHalfHeight, text_at(middle, y + kTermLine, "dim", cell.term),
        cell.value.empty()
            ? ""
            : text_at(middle, y + kValueLine, "", shortened(cell.value, kCellLetters)));
  }
  return out;
}

class Animation {
 public:
  explicit Animation(const Record& record)
      : record_(record),
        frame_{kFirstLane.left, kFirstLane.top, kFirstLane.width,
               kLaneHeight * std::max<std::int64_t>(std::ssize(record.processes) - 1, 0)},
        sketch_(record, frame_, kFilmMessagesMax) {}

  [[nodiscard]] std::string draw() {
    const std::int64_t height = frame_.top + frame_.height + kFootHeight;
    body_ = text_at(kMargin, kTitleLine, "name",
                    fmt::format("{}: {}", record_.title, record_.scenario_title)) +
            "\n" + sketch_.shapes();
    draw_labels();
    draw_curtain();
    for (std::uint32_t process = 1; process <= record_.processes.size(); ++process) {
      draw_head(ProcessId{process});
    }
    body_ += text_at(kMargin, height - kMargin + 2, "dim", legend());
    return fmt::format(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {0} {1}\" width=\"{0}\" "
        "height=\"{1}\">\n<style>{2}{3}\n{4}</style>\n"
        "<rect width=\"100%\" height=\"100%\" fill=\"#fff\"/>\n{5}\n</svg>\n",
        kFilmWidth, height, Sketch::kStyle, kFilmStyle, motions_, body_);
  }

 private:
  // A process's header content, keyed by its start time in thousandths of the animation.
  using Track = std::map<std::int64_t, std::string>;

  [[nodiscard]] std::string legend() const {
    const auto routine = std::ranges::find_if(record_.messages, &RecordMessage::is_routine);
    const auto has_log = [](const RecordEvent& event) { return event.log.has_value(); };
    return fmt::format(
        "{}{} ms, not to scale{}.{}", sketch_.is_whole() ? "" : "The first ",
        (sketch_.end() - base::Instant()).as_milliseconds(),
        routine == record_.messages.end() ? "" : fmt::format(", without {}s", routine->kind),
        std::ranges::any_of(record_.events, has_log)
            ? " A cell is an entry of the log with its term, filled once it is committed."
            : "");
  }

  // Labels faults and rare output kinds, as far as space allows.
  void draw_labels() {
    constexpr std::int64_t kAbove = 9;
    std::map<std::string, std::size_t> counts;
    for (const RecordEvent& event : record_.events) {
      counts[event.topic] += event.kind == EventKind::output ? 1 : 0;
    }
    std::map<ProcessId, std::int64_t> free_from;
    for (const RecordEvent& event : record_.events) {
      const bool is_fault = event.kind == EventKind::crash || event.kind == EventKind::restart ||
                            event.kind == EventKind::pause;
      const bool is_rare =
          event.kind == EventKind::output && counts[event.topic] <= record_.processes.size();
      if (event.at > sketch_.end() || (!is_fault && !is_rare)) {
        continue;
      }
      const std::int64_t width = std::ssize(event.text) * kLetterWidth;
      const std::int64_t x = std::min(sketch_.x(event.at), kFilmWidth - width);
      if (x >= std::max(frame_.left, free_from[event.process])) {
        body_ += text_at(x, sketch_.y(event.process) - kAbove,
                         event.kind == EventKind::crash ? "label bad" : "label", event.text) +
                 "\n";
        free_from[event.process] = x + width;
      }
    }
  }

  // The curtain hides future events, and ends beyond the right edge.
  void draw_curtain() {
    constexpr std::int64_t kBeyondLanes = 24;
    const std::int64_t top = frame_.top - kBeyondLanes;
    const std::int64_t height = frame_.height + 2 * kBeyondLanes;
    motions_ += fmt::format(
        "#curtain{{opacity:0;animation:curtain {}s linear infinite}}@keyframes curtain{{"
        "0%{{opacity:1}}{}{{opacity:1;transform:translateX({}px)}}"
        "{},100%{{opacity:0;transform:translateX({}px)}}}}\n",
        kSeconds, percent(kPlayPermille), frame_.width, percent(kPlayPermille + 1), frame_.width);
    body_ +=
        fmt::format(R"(<g id="curtain"><rect x="{0}" y="{1}" width="{2}" height="{3}" fill="#fff" )"
                    R"(opacity=".88"/><path class="message" d="M{0} {1}v{3}"/></g>)"
                    "\n",
                    frame_.left, top, kFilmWidth, height);
  }

  // The name, the first line of the state, and the log.
  void draw_head(ProcessId process) {
    constexpr std::int64_t kStateLine = 13;
    const std::int64_t y = sketch_.y(process);
    body_ += text_at(kMargin, y - 2, "name", record_.name_of(process)) + "\n";
    Track states;
    Track logs;
    std::optional<std::string> key;
    for (const RecordEvent& event : record_.events) {
      if (event.process != process || event.at > sketch_.end()) {
        continue;
      }
      const std::int64_t from = (sketch_.x(event.at) - frame_.left) * kPlayPermille / frame_.width;
      for (const auto& [name, text] : event.state) {
        key = key.value_or(name);
        if (key == name) {
          states[from] = text_at(kMargin, y + kStateLine, "dim", shortened(text, kStateLetters));
        }
      }
      if (event.kind == EventKind::crash) {
        states[from] = text_at(kMargin, y + kStateLine, "bad", "down");
      }
      if (event.log.has_value()) {
        logs[from] = cells_of(*event.log, y);
      }
    }
    draw_track(states);
    draw_track(logs);
  }

  void draw_track(const Track& track) {
    for (auto it = track.begin(); it != track.end();) {
      const auto next = std::find_if(it, track.end(),
                                     [&it](const auto& each) { return each.second != it->second; });
      const bool is_last = next == track.end();
      motions_ += fmt::format(
          "#s{0}{{opacity:{1};animation:s{0} {2}s step-end infinite}}"
          "@keyframes s{0}{{0%{{opacity:0}}{3}{{opacity:1}}{4}}}\n",
          ++shown_, is_last ? 1 : 0, kSeconds, percent(it->first),
          is_last ? "" : percent(next->first) + "{opacity:0}");
      body_ += fmt::format("<g id=\"s{}\">{}</g>\n", shown_, it->second);
      it = next;
    }
  }

  static std::string percent(std::int64_t permille) {
    return fmt::format("{}.{}%", permille / 10, permille % 10);
  }

  const Record& record_;
  Sketch::Frame frame_;
  Sketch sketch_;
  std::string body_;
  std::string motions_;  // CSS
  int shown_ = 0;        // number of animated groups
};

}  // namespace

std::string to_animation(const Record& record) { return Animation(record).draw(); }

}  // namespace ostraka::lab
