#include "codec/cluster/label_text.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

namespace ostraka::codec {
namespace {

constexpr std::string_view kLabelPadding = " \t\r\n\"'";
constexpr std::string_view kLabelSeparators = " \t\r\n\"',;";
constexpr std::string_view kLabelWordEnds = " \t\r\n\"',;=";

void skip_any_of(std::string_view characters, std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
}

std::string take_label_word(std::string_view& text) {
  const std::string_view word = text.substr(0, text.find_first_of(kLabelWordEnds));
  text.remove_prefix(word.size());
  return plain_label_word(word);
}

// None unless the whole text is a list of NAME=VALUE.
std::optional<model::Labels> parse_label_list(std::string_view text) {
  model::Labels labels;
  for (skip_any_of(kLabelSeparators, text); !text.empty(); skip_any_of(kLabelSeparators, text)) {
    const std::string name = take_label_word(text);
    skip_any_of(kLabelPadding, text);
    if (name.empty() || !text.starts_with('=')) {
      return std::nullopt;
    }
    text.remove_prefix(1);
    skip_any_of(kLabelPadding, text);
    labels[name] = take_label_word(text);
  }
  return labels;
}

}  // namespace

std::string plain_label_word(std::string_view word) {
  skip_any_of(kLabelPadding, word);
  std::string plain(word.substr(0, word.find_last_not_of(kLabelPadding) + 1));
  for (char& letter : plain) {
    letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
  }
  return plain;
}

model::Labels plain_labels(const model::Labels& labels) {
  model::Labels plain;
  for (const auto& [name, value] : labels) {
    const model::Labels whole{{plain_label_word(name), plain_label_word(value)}};
    for (const auto& label : parse_label_list(name + "=" + value).value_or(whole)) {
      plain.insert_or_assign(label.first, label.second);
    }
  }
  if (const auto witness = plain.find(model::kWitnessLabel); witness != plain.end()) {
    constexpr std::array<std::string_view, 5> kYes{"1", "t", "y", "yes", "on"};
    constexpr std::array<std::string_view, 5> kNo{"0", "f", "n", "no", "off"};
    if (std::ranges::count(kYes, witness->second) > 0) {
      witness->second = "true";
    } else if (std::ranges::count(kNo, witness->second) > 0) {
      witness->second = "false";
    }
  }
  return plain;
}

std::string plain_label_selector(std::string_view selector) {
  const std::size_t equals = selector.find('=');
  if (equals == std::string_view::npos) {
    return std::string(selector);
  }
  const model::Labels plain = plain_labels(
      {{std::string(selector.substr(0, equals)), std::string(selector.substr(equals + 1))}});
  return plain.size() == 1 ? plain.begin()->first + "=" + plain.begin()->second
                           : std::string(selector);
}

std::vector<std::string> plain_label_names(const std::vector<std::string>& names) {
  std::vector<std::string> plain;
  const auto add = [&plain](std::string name) {
    if (std::ranges::count(plain, name) == 0) {
      plain.push_back(std::move(name));
    }
  };
  for (std::string_view text : names) {
    // "data center" may be one label or two. Spreading over a label that no node has does no harm.
    if (std::string whole = plain_label_word(text);
        whole.contains(' ') && whole.find_first_of(",;") == std::string::npos) {
      add(std::move(whole));
    }
    for (skip_any_of(kLabelWordEnds, text); !text.empty(); skip_any_of(kLabelWordEnds, text)) {
      add(take_label_word(text));
    }
  }
  return plain;
}

}  // namespace ostraka::codec
