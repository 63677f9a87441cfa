#include "codec/time_text.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace ostraka::codec {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kHourMs = 60 * kMinuteMs;
constexpr std::int64_t kDayMs = 24 * kHourMs;
constexpr std::int64_t kFirstYear = 1970;

struct SpanUnit {
  std::string_view name;
  std::int64_t ms;
};
constexpr std::array kSpanUnits{SpanUnit{"d", kDayMs}, SpanUnit{"h", kHourMs},
                                SpanUnit{"m", kMinuteMs}, SpanUnit{"s", 1000}, SpanUnit{"ms", 1}};

constexpr std::int64_t days_before_year(std::int64_t year) {
  const auto leap_days = [](std::int64_t last) { return (last / 4) - (last / 100) + (last / 400); };
  return ((year - kFirstYear) * 365) + leap_days(year - 1) - leap_days(kFirstYear - 1);
}

constexpr std::int64_t kLastMs = (days_before_year(10'000) * kDayMs) - 1;

// `month`: 1 to 13.
std::int64_t days_before_month(std::int64_t year, std::int64_t month) {
  constexpr std::array kBefore{0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
  const std::int64_t leap_day = days_before_year(year + 1) - days_before_year(year) - 365;
  return kBefore.at(static_cast<std::size_t>(month - 1)) + (month > 2 ? leap_day : 0);
}

// Reads a date from left to right. After the first error, all results are meaningless.
class DateReader {
 public:
  explicit DateReader(std::string_view text) : rest_(text) {}

  // The result is within the bounds even after an error.
  std::int64_t number(std::size_t digits, std::int64_t least, std::int64_t most) {
    std::int64_t value = 0;
    for (; digits > 0 && has_digit(); --digits) {
      value = (value * 10) + take_digit();
    }
    is_right_ = is_right_ && digits == 0 && value >= least && value <= most;
    return std::clamp(value, least, most);
  }
  std::int64_t thousandths() {
    is_right_ = is_right_ && has_digit();
    std::int64_t value = 0;
    for (std::int64_t weight = 100; has_digit(); weight /= 10) {
      value += weight * take_digit();
    }
    return value;
  }
  // Consumes the next character if it is one of these, and returns whether it was.
  bool skip(std::string_view any_of) {
    const bool came = !rest_.empty() && any_of.contains(rest_.front());
    rest_.remove_prefix(came ? 1 : 0);
    return came;
  }
  void expect(std::string_view any_of) { is_right_ = skip(any_of) && is_right_; }
  [[nodiscard]] bool has_digit() const {
    return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9';
  }
  [[nodiscard]] bool has_read_all() const { return is_right_ && rest_.empty(); }

 private:
  std::int64_t take_digit() {
    const std::int64_t digit = rest_.front() - '0';
    rest_.remove_prefix(1);
    return digit;
  }

  std::string_view rest_;
  bool is_right_ = true;
};

// Reads "Z", "+01:00", "-0330" or "+01", and returns the offset from UTC.
std::int64_t read_zone_ms(DateReader& in) {
  if (in.skip("Zz")) {
    return 0;
  }
  const bool is_behind = in.skip("-");
  if (!is_behind) {
    in.expect("+");
  }
  std::int64_t ms = in.number(2, 0, 23) * kHourMs;
  if (in.skip(":") || in.has_digit()) {
    ms += in.number(2, 0, 59) * kMinuteMs;
  }
  return is_behind ? -ms : ms;
}

std::optional<std::int64_t> parse_date_ms(std::string_view text) {
  DateReader in(text);
  const std::int64_t year = in.number(4, kFirstYear, 9999);
  in.expect("-");
  const std::int64_t month = in.number(2, 1, 12);
  in.expect("-");
  const std::int64_t before = days_before_month(year, month);
  const std::int64_t day = in.number(2, 1, days_before_month(year, month + 1) - before);
  in.expect("Tt ");
  std::int64_t ms = (days_before_year(year) + before + day - 1) * kDayMs;
  ms += in.number(2, 0, 23) * kHourMs;
  in.expect(":");
  ms += in.number(2, 0, 59) * kMinuteMs;
  if (in.skip(":")) {
    ms += in.number(2, 0, 59) * 1000;
    ms += in.skip(".,") ? in.thousandths() : 0;
  }
  ms -= read_zone_ms(in);
  return in.has_read_all() ? std::optional(ms) : std::nullopt;
}

std::string zero_padded(std::int64_t number, std::size_t digits) {
  const std::string text = std::to_string(number);
  return std::string(digits - text.size(), '0') + text;
}

}  // namespace

std::optional<base::WallTime> parse_time(std::string_view text, base::WallTime now) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  std::optional<std::int64_t> ms;
  if (error != std::errc() || end != text.end()) {
    ms = parse_date_ms(text);
  } else if (number >= -kLastMs) {
    ms = text.starts_with('-') ? now.as_milliseconds() + number : number;
  }
  if (!ms.has_value() || *ms < 0 || *ms > kLastMs) {
    return std::nullopt;
  }
  return base::WallTime::from_milliseconds(*ms);
}

std::string time_text(base::WallTime time) {
  const std::int64_t ms = std::clamp<std::int64_t>(time.as_milliseconds(), 0, kLastMs);
  std::int64_t days = ms / kDayMs;
  std::int64_t year = kFirstYear + (days / 366);
  while (days_before_year(year + 1) <= days) {
    ++year;
  }
  days -= days_before_year(year);
  std::int64_t month = 1;
  while (days_before_month(year, month + 1) <= days) {
    ++month;
  }
  return zero_padded(year, 4) + "-" + zero_padded(month, 2) + "-" +
         zero_padded(days - days_before_month(year, month) + 1, 2) + "T" +
         zero_padded(ms % kDayMs / kHourMs, 2) + ":" + zero_padded(ms % kHourMs / kMinuteMs, 2) +
         ":" + zero_padded(ms % kMinuteMs / 1000, 2) + "." + zero_padded(ms % 1000, 3) + "Z";
}

std::optional<base::Duration> parse_span(std::string_view text) {
  constexpr std::int64_t kLongestMs = 36'525 * kDayMs;
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  const auto* const unit =
      std::ranges::find(kSpanUnits, std::string_view(end, text.end()), &SpanUnit::name);
  if (error != std::errc() || unit == kSpanUnits.end() || text.starts_with('-') ||
      number > kLongestMs / unit->ms) {
    return std::nullopt;
  }
  return base::Duration::milliseconds(number * unit->ms);
}

std::string span_text(base::Duration span) {
  const std::int64_t ms = span.as_milliseconds();
  const SpanUnit& unit =
      *std::ranges::find_if(kSpanUnits, [ms](const SpanUnit& each) { return ms % each.ms == 0; });
  return std::to_string(ms / unit.ms).append(unit.name);
}

}  // namespace ostraka::codec
