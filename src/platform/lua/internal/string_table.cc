#include "platform/lua/internal/string_table.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"

#include <cstddef>
#include <cstring>
#include <limits>
#include <new>

static_assert(LUA_VERSION_NUM == 501, "the layouts below are those of Lua 5.1");

namespace ostraka::script {

// The header of a string object. The bytes of the string and a zero byte follow it.
struct InternedString {
  InternedString* next;  // in the same hash chain
  std::uint8_t type;
  std::uint8_t colour;   // of the garbage collector
  std::uint8_t keyword;  // nonzero for reserved words, which are short
  std::uint32_t hash;
  std::size_t size;
};

// Internal functions of Lua's static library, by their symbols in its C++ build.
InternedString* stock_intern(lua_State* lua, const char* bytes,
                             std::size_t size) asm("__real__Z12luaS_newlstrP9lua_StatePKcm");
void resize_string_table(lua_State* lua, int chains) asm("_Z11luaS_resizeP9lua_Statei");
// Counts the memory for the garbage collector. Raises a Lua error if the allocator refuses.
void* reallocate(lua_State* lua, void* block, std::size_t old_size,
                 std::size_t new_size) asm("_Z13luaM_realloc_P9lua_StatePvmm");
// What Lua calls instead of stock_intern().
InternedString* intern(lua_State* lua, const char* bytes,
                       std::size_t size) asm("__wrap__Z12luaS_newlstrP9lua_StatePKcm");

namespace {

// Lua hashes every byte of a shorter string. Leaving those to Lua keeps the iteration order of
// tables with short keys the same as in Redis.
constexpr std::size_t kLongStringBytes = 32;
// The collector alternates between two whites. An object of the previous white is garbage.
constexpr std::uint8_t kWhites = 3;

// The first fields of the state that all coroutines of one lua_State share.
struct SharedState {
  InternedString** chains;
  std::uint32_t strings;
  int chain_count;  // a power of two
  lua_Alloc allocator;
  void* allocator_argument;
  std::uint8_t current_white;
};

// The first fields of a lua_State.
struct ThreadState {
  void* next;
  std::uint8_t type;
  std::uint8_t colour;
  std::uint8_t status;
  void* stack_top;
  void* stack_base;
  SharedState* shared;
};

SharedState& shared_state_of(lua_State* lua) {
  return *reinterpret_cast<ThreadState*>(lua)->shared;
}

InternedString*& chain_of(const SharedState& shared, std::uint32_t hash) {
  return shared.chains[hash & (static_cast<std::uint32_t>(shared.chain_count) - 1)];
}

std::uint32_t full_hash(base::ByteView text) {
  return static_cast<std::uint32_t>(base::hash64(text));
}

base::ByteView bytes_of(const InternedString& string) {
  return {reinterpret_cast<const char*>(&string + 1), string.size};
}

const InternedString& string_at(lua_State* lua, int index) {
  OSTRAKA_ASSERT(lua_type(lua, index) == LUA_TSTRING, "only strings are interned");
  return *(reinterpret_cast<const InternedString*>(lua_tostring(lua, index)) - 1);
}

InternedString* find_interned(const SharedState& shared, base::ByteView text, std::uint32_t hash) {
  InternedString* string = chain_of(shared, hash);
  while (string != nullptr && (string->hash != hash || bytes_of(*string) != text)) {
    string = string->next;
  }
  return string;
}

InternedString* add_interned(lua_State* lua, base::ByteView text, std::uint32_t hash) {
  SharedState& shared = shared_state_of(lua);
  void* const memory = reallocate(lua, nullptr, 0, sizeof(InternedString) + text.size() + 1);
  char* const bytes = static_cast<char*>(memory) + sizeof(InternedString);
  std::memcpy(bytes, text.data(), text.size());
  bytes[text.size()] = '\0';
  InternedString*& chain = chain_of(shared, hash);
  auto* const string = new (memory)
      InternedString{.next = chain,
                     .type = LUA_TSTRING,
                     .colour = static_cast<std::uint8_t>(shared.current_white & kWhites),
                     .keyword = 0,
                     .hash = hash,
                     .size = text.size()};
  chain = string;
  ++shared.strings;
  if (shared.strings > static_cast<std::uint32_t>(shared.chain_count) &&
      shared.chain_count <= std::numeric_limits<int>::max() / 2) {
    resize_string_table(lua, shared.chain_count * 2);
  }
  return string;
}

}  // namespace

InternedString* intern(lua_State* lua, const char* bytes, std::size_t size) {
  if (size < kLongStringBytes) {
    return stock_intern(lua, bytes, size);
  }
  const base::ByteView text(bytes, size);
  const std::uint32_t hash = full_hash(text);
  const SharedState& shared = shared_state_of(lua);
  InternedString* const known = find_interned(shared, text, hash);
  if (known == nullptr) {
    return add_interned(lua, text, hash);
  }
  // Garbage that the sweep has not reached yet is in use again, so the sweep must not free it.
  const auto previous_white = static_cast<std::uint8_t>(~shared.current_white & kWhites);
  if ((known->colour & previous_white) != 0) {
    known->colour ^= kWhites;
  }
  return known;
}

void check_string_table(lua_State* lua) {
  const SharedState& shared = shared_state_of(lua);
  void* argument = nullptr;
  const lua_Alloc allocator = lua_getallocf(lua, &argument);
  OSTRAKA_ASSERT(shared.allocator == allocator && shared.allocator_argument == argument,
                 "the linked Lua has the state layout of Lua 5.1.5");

  constexpr base::ByteView kShort = "interned by Lua";
  lua_pushlstring(lua, kShort.data(), kShort.size());
  const InternedString& stock = string_at(lua, -1);
  OSTRAKA_ASSERT(stock.type == LUA_TSTRING && stock.size == kShort.size() &&
                     stock.colour == (shared.current_white & kWhites) &&
                     find_interned(shared, kShort, stock.hash) == &stock,
                 "the linked Lua has the string layout of Lua 5.1.5");

  constexpr base::ByteView kLong = "long enough to be interned by a hash of all its bytes";
  lua_pushlstring(lua, kLong.data(), kLong.size());
  OSTRAKA_ASSERT(interned_hash(lua, -1) == full_hash(kLong),
                 "the linker redirects the interning of Lua strings");
  lua_pop(lua, 2);
}

std::uint32_t interned_hash(lua_State* lua, int index) { return string_at(lua, index).hash; }

}  // namespace ostraka::script
