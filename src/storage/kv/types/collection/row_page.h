// A page of the row cache: sorted rows in one contiguous buffer. Threads: none.
#pragma once

#include "base/bytes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ostraka::kv {

class RowPage {
 public:
  [[nodiscard]] std::size_t size() const { return places_.size(); }
  // The total size of keys and values.
  [[nodiscard]] std::size_t bytes() const { return data_.size(); }
  [[nodiscard]] std::size_t memory() const {
    return data_.capacity() + places_.capacity() * sizeof(Place);
  }
  [[nodiscard]] base::ByteView key(std::size_t i) const { return key_at(places_[i]); }
  [[nodiscard]] base::ByteView value(std::size_t i) const {
    return base::ByteView(data_).substr(places_[i].value, offset(i + 1) - places_[i].value);
  }
  // Whether the value is omitted from the page.
  [[nodiscard]] bool is_out_of_line(std::size_t i) const { return places_[i].is_out_of_line; }
  // The number of rows with a smaller key.
  [[nodiscard]] std::size_t count_before(base::ByteView row) const {
    const auto key_of = [this](Place place) { return key_at(place); };
    return static_cast<std::size_t>(std::ranges::lower_bound(places_, row, {}, key_of) -
                                    places_.begin());
  }
  [[nodiscard]] bool has_at(std::size_t i, base::ByteView row) const {
    return i < size() && key(i) == row;
  }

  // No value means that the value is out of line.
  void insert(std::size_t i, base::ByteView row, std::optional<base::ByteView> value) {
    const std::uint32_t at = offset(i);
    data_.insert(at, row);
    shift(i, row.size());
    places_.insert(places_.begin() + static_cast<std::ptrdiff_t>(i),
                   {.key = at, .value = at + static_cast<std::uint32_t>(row.size())});
    set_value(i, value);
  }
  void set_value(std::size_t i, std::optional<base::ByteView> kept) {
    const base::ByteView now = kept.value_or(base::ByteView());
    places_[i].is_out_of_line = !kept.has_value();
    const std::size_t before = value(i).size();
    data_.replace(places_[i].value, before, now);
    shift(i + 1, now.size() - before);
  }
  void erase(std::size_t i) {
    const std::size_t length = offset(i + 1) - offset(i);
    data_.erase(offset(i), length);
    places_.erase(places_.begin() + static_cast<std::ptrdiff_t>(i));
    shift(i, 0 - length);
  }
  // Appends rows [begin, end) of another page. They must sort after this page's rows.
  void append(const RowPage& other, std::size_t begin, std::size_t end) {
    data_.reserve(data_.size() + other.offset(end) - other.offset(begin));
    for (; begin < end; ++begin) {
      insert(size(), other.key(begin), other.value(begin));
      places_.back().is_out_of_line = other.is_out_of_line(begin);
    }
  }

 private:
  struct Place {
    std::uint32_t key = 0;
    std::uint32_t value = 0;
    bool is_out_of_line = false;
  };

  [[nodiscard]] base::ByteView key_at(Place place) const {
    return {data_.data() + place.key, place.value - place.key};
  }
  [[nodiscard]] std::uint32_t offset(std::size_t i) const {
    return i < size() ? places_[i].key : static_cast<std::uint32_t>(data_.size());
  }
  // `by` wraps around, so it can shift in either direction.
  void shift(std::size_t from, std::size_t by) {
    for (; by != 0 && from < size(); ++from) {
      places_[from].key += static_cast<std::uint32_t>(by);
      places_[from].value += static_cast<std::uint32_t>(by);
    }
  }

  std::string data_;
  std::vector<Place> places_;
};

}  // namespace ostraka::kv
