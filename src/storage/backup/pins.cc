#include "storage/backup/pins.h"

#include <fmt/format.h>

#include <charconv>

namespace ostraka::backup {
namespace {

std::string pin_path(const Pin& pin) {
  return fmt::format("PIN.{}.{}.{}", pin.point, pin.expires_ms, pin.owner);
}

}  // namespace

std::optional<Pin> pin_named(std::string_view name) {
  std::string_view rest = name;
  const auto read = [&rest](auto& number) {
    rest.remove_prefix(rest.contains('.') ? rest.find('.') + 1 : 0);
    static_cast<void>(std::from_chars(rest.begin(), rest.end(), number));  // compared below
  };
  Pin pin;
  read(pin.point);
  read(pin.expires_ms);
  read(pin.owner);
  return name == pin_path(pin) ? std::optional(pin) : std::nullopt;
}

base::Status add_pin(port::FileSystem& files, const Pin& pin) {
  OSTRAKA_ASSIGN(const auto file, files.open(pin_path(pin), port::OpenMode::create_new));
  OSTRAKA_TRY(file->sync());
  return files.sync_directory(".");
}

base::Result<std::vector<Pin>> read_pins(port::FileSystem& files) {
  OSTRAKA_ASSIGN(const auto names, files.list("."));
  std::vector<Pin> pins;
  for (const std::string& name : names) {
    if (const std::optional<Pin> pin = pin_named(name)) {
      pins.push_back(*pin);
    }
  }
  return pins;
}

base::Status remove_pins(port::FileSystem& files, const std::function<bool(const Pin&)>& matches) {
  OSTRAKA_ASSIGN(const auto pins, read_pins(files));
  for (const Pin& pin : pins) {
    OSTRAKA_TRY(matches(pin) ? files.remove_tree(pin_path(pin)) : base::Status());
  }
  return {};
}

}  // namespace ostraka::backup
