#include "platform/engine_memory/internal/state.h"

#include "platform/engine_memory/internal/table.h"

#include <array>

namespace ostraka::engine_memory {
namespace {

// Returns the size of the image.
base::Result<std::uint64_t> read_image(State& state, Batch& contents) {
  OSTRAKA_ASSIGN(auto reader, TableReader::open(state.files, image_path(state), FileKind::image));
  while (true) {
    port::Family family{};
    base::ByteView key;
    base::ByteView value;
    OSTRAKA_ASSIGN(const bool more, reader.next(family, key, value));
    if (!more) {
      return reader.bytes();
    }
    contents.put(family, key, value);
  }
}

}  // namespace

std::unexpected<base::Error> ended() {
  return base::fail(base::ErrorCode::io_error, "engine: reopened after a background error");
}

std::string image_path(const State& state) { return state.options.folder + "/" + kImageName; }

std::uint64_t State::readable_epoch() const {
  return health == Health::reopening ? kNoEpoch : epoch.load();
}

base::Status State::check_read(std::uint64_t handle_epoch) const {
  if (handle_epoch != epoch) {
    return ended();
  }
  if (image != nullptr) {
    std::array<char, 1> byte{};
    OSTRAKA_TRY(image->read_at(0, byte));
  }
  return {};
}

base::Status State::check_write(std::uint64_t handle_epoch) const {
  if (handle_epoch != epoch) {
    return ended();
  }
  return health == Health::good ? base::Status() : std::unexpected(failure);
}

base::Status load_image(State& state) {
  const std::scoped_lock image_lock(state.image_mutex);
  Batch contents;
  for (std::size_t family = 0; family < port::kFamilyCount; ++family) {
    contents.remove_range(static_cast<port::Family>(family), {}, {});
  }
  std::uint64_t bytes = 0;
  std::unique_ptr<port::File> image;
  OSTRAKA_ASSIGN(const bool present, state.files.exists(image_path(state)));
  if (present) {
    OSTRAKA_ASSIGN(bytes, read_image(state, contents));
    OSTRAKA_ASSIGN(image, state.files.open(image_path(state), port::OpenMode::read_only));
  }
  const std::scoped_lock lock(state.mutex);
  state.map.apply(contents);
  state.image = std::move(image);
  state.image_bytes = bytes;
  state.unflushed_bytes = 0;
  state.durable = present ? state.map.sequence() : 0;
  return {};
}

}  // namespace ostraka::engine_memory
