// Failures of the storage itself, such as EIO or a full disk, as opposed to a wrong path or wrong contents.
//
// They say nothing about a file, so code that falls back when a file is missing or invalid must let a StorageError pass.
// The functions of files.h that handle a whole file or folder retry by themselves.
#pragma once

#include "rhea/core/error.h"

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include "rhea/core/descriptor.h"

namespace rhea {

class StorageError : public Error {
 public:
  StorageError(const std::string& message, int code) : Error(message), code_(code) {}
  [[nodiscard]] int code() const { return code_; }  // an errno
  [[nodiscard]] bool is_disk_full() const;

 private:
  int code_;
};

// One that retry_storage() does not retry, so that nested calls do not multiply the attempts.
class PersistentStorageError : public StorageError {
 public:
  using StorageError::StorageError;
};

// The file or folder is still there under its old name.
class RenameError : public PersistentStorageError {
 public:
  using PersistentStorageError::PersistentStorageError;
};

// Returns false for an errno that the path or its permissions explain.
bool is_storage_fault(int code);

// Returns the errno of a StorageError or of a filesystem_error that is a storage fault, and else 0.
int storage_fault_of(const std::exception& error);

// Throws StorageError if the errno is a storage fault, and else Error.
[[noreturn]] void fail_io(int code, const std::string& message);

// Calls `work` until it meets no storage fault: up to four times, with pauses of two seconds in all. The schedule is fixed, so
// ranks that throw the same error retry together.
void retry_storage(const std::function<void()>& work);

// Returns file_type::not_found for a path that is missing, invalid or forbidden. Throws StorageError if it cannot tell.
std::filesystem::file_type file_type_of(const std::filesystem::path& path);
bool path_exists(const std::filesystem::path& path);

// Returns false if either is missing. Throws StorageError if it cannot tell.
bool is_same_file(const std::filesystem::path& a, const std::filesystem::path& b);

// Retries, and then throws RenameError. Throws Error if `from` is missing or `to` is in the way.
void rename_path(const std::filesystem::path& from, const std::filesystem::path& to);

// Returns the next bytes of an open file; fewer only at its end. `path` is for messages. Does not retry.
std::string read_next_block(const Descriptor& file, const std::filesystem::path& path, std::size_t bytes);

// Returns the first bytes of a file; fewer if it is shorter.
std::string read_beginning(const std::filesystem::path& path, std::size_t bytes);

// Reads a file of any size. Only the last block may be shorter. Does not retry.
void read_blocks(const std::filesystem::path& path, std::size_t block_bytes, const std::function<void(std::string_view)>& visit);

// Copies a file or a folder. Unlike std::filesystem::copy(), it needs no chmod(), which some mounts refuse.
void copy_contents(const std::filesystem::path& from, const std::filesystem::path& to);

}  // namespace rhea
