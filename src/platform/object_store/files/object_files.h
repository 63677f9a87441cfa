// Presents an object store as a port::FileSystem, for files that are written once and in order, as
// those of a backup. Each file is the object with its path as the key.
//
// - The objects are listed when the store is opened and when it is locked. Other processes' later
//   writes are not seen.
// - Writing requires lock(). Every put and removal first checks that the lock is still held.
// - A new file stays in memory until sync() uploads it. A file that was not listed is uploaded
//   with PutMode::create_new, so that it cannot replace another writer's file.
// - Reads are cached until the file's sync(). A read that the store refuses, for whatever reason,
//   fails with permission_denied, so that it is not taken for the io_error of a damaged disk.
// - Files named PIN.* let a reader leave a message for the writer. They need no lock, and lock()
//   lists them again whenever it is called.
// - rename() serves port::replace_file() only: a file named *.new stays in memory until then.
//
// Threads: one. Files must be destroyed before the file system.
#pragma once

#include "base/result.h"
#include "base/time.h"
#include "port/file_system.h"
#include "port/object_store.h"

#include <functional>
#include <memory>
#include <string>

namespace ostraka::object_store {

struct ObjectFilesOptions {
  // Called while lock() waits to see whether the last holder is alive. Must block for that time.
  std::function<void(base::Duration)> wait;
  bool renews_lock = true;  // from a separate thread, so the store must allow that
};

[[nodiscard]] base::Result<std::unique_ptr<port::FileSystem>> open_object_files(
    std::shared_ptr<port::ObjectStore> store, ObjectFilesOptions options);

}  // namespace ostraka::object_store
