// Reading and writing files so that nothing is lost and nothing half-written is ever seen.
//
// Every function throws Error with the path and the system's reason, and may be called from any thread.
#pragma once

#include "rhea/core/descriptor.h"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rhea {

// Never blocks, not even on a pipe without a writer.
Descriptor open_for_reading(const std::filesystem::path& path);

// The whole file. Throws if it is missing, not a regular file, or larger than max_bytes.
std::string read_file(const std::filesystem::path& path, std::uint64_t max_bytes = std::numeric_limits<std::uint64_t>::max());

// Replaces the file or leaves the old one: writes a temporary file next to it, fsyncs, renames, fsyncs the folder. Creates parent
// folders.
void write_file_atomically(const std::filesystem::path& path, std::string_view bytes);

// The same for a file that is written piece by piece.
class FileWriter;
void write_file_atomically(const std::filesystem::path& path, const std::function<void(FileWriter&)>& write);

// Writes the file and fsyncs it, in place: for folders that become visible as a whole.
void write_file(const std::filesystem::path& path, std::string_view bytes);

// mkdir -p with a message that names what is in the way.
void make_folder(const std::filesystem::path& path);

// Returns the sorted names in a folder, and none if it does not exist. Throws Error if it cannot be read.
std::vector<std::string> names_in(const std::filesystem::path& folder);

// Creates the folder if needed and checks that files can be written in it. `purpose` names the setting for the message:
// "job.dump_folder".
void require_writable_folder(const std::filesystem::path& path, std::string_view purpose);

// Makes the folder's entries (above all a rename) survive a power cut.
void sync_folder(const std::filesystem::path& path);

// " (looked for /home/me/texts)" for "texts", to go into messages about missing files; nothing for an absolute path.
std::string looked_for(const std::filesystem::path& path);

// A file that is written front to back. Nothing is sure to be on disk before close() has returned: it fsyncs.
class FileWriter {
 public:
  explicit FileWriter(const std::filesystem::path& path);  // creates or truncates
  void write(const void* data, std::size_t bytes);
  void write(std::string_view bytes) { write(bytes.data(), bytes.size()); }
  // Replaces bytes that were written before, such as a header that counts what follows it. write() still appends afterwards.
  void overwrite(std::uint64_t offset, const void* data, std::size_t bytes);
  void close();

 private:
  std::filesystem::path path_;
  Descriptor file_;
};

// A whole file mapped read-only. The bytes live as long as this object. An empty file has an empty span.
class MappedFile {
 public:
  explicit MappedFile(const std::filesystem::path& path);
  MappedFile(const MappedFile&) = delete;
  MappedFile& operator=(const MappedFile&) = delete;
  ~MappedFile();
  std::span<const std::byte> bytes() const { return {static_cast<const std::byte*>(data_), size_}; }

 private:
  void* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace rhea
