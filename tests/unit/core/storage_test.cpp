#include "rhea/core/storage.h"

#include "rhea/core/failure.h"
#include "rhea/core/files.h"
#include "rhea/core/stop_signal.h"
#include "temporary_folder.h"

#include <gtest/gtest.h>

#include <cerrno>

namespace rhea {
namespace {

// Returns how often retry_storage() calls work whose first attempt throws this.
int attempts_after(const auto& error) {
  int attempts = 0;
  testing::message_of<std::exception>([&] {
    retry_storage([&] {
      if (++attempts == 1) {
        throw error;
      }
    });
  });
  return attempts;
}

TEST(RetryStorage, RetriesOnlyFaultsThatMayPass) {
  using std::filesystem::filesystem_error;
  EXPECT_EQ(attempts_after(StorageError("full", ENOSPC)), 2);
  EXPECT_EQ(attempts_after(filesystem_error("stat", std::make_error_code(std::errc::io_error))), 2);
  EXPECT_EQ(attempts_after(filesystem_error("stat", std::make_error_code(std::errc::no_such_file_or_directory))), 1);
  EXPECT_EQ(attempts_after(PersistentStorageError("already retried", EIO)), 1);
  EXPECT_EQ(attempts_after(Error("not JSON")), 1);
}

TEST(Storage, AFallbackLetsAFaultAndAStopThrough) {
  EXPECT_EQ(failure_of([] { fail("not JSON"); }), "not JSON");
  EXPECT_EQ(failure_of([] { fail_usage("no such key"); }), "no such key");
  EXPECT_THROW(failure_of([] { throw StorageError("cannot read", EIO); }), StorageError);
  EXPECT_THROW(failure_of([] { throw Stopped("stopped"); }), Stopped);
}

TEST(Storage, AWrongPathIsAbsent) {
  const testing::TemporaryFolder folder;
  write_file(folder / "file", "");
  for (const std::string& name : {std::string("missing"), std::string("file/below"), std::string(300, 'x')}) {
    EXPECT_FALSE(path_exists(folder / name));
    EXPECT_TRUE(names_in(folder / name).empty());
  }
  EXPECT_THROW(rename_path(folder / "missing", folder / "file"), Error);
}

TEST(Storage, CopiesAFolderWithAFileOfSeveralBlocks) {
  const testing::TemporaryFolder folder;
  const std::string text = std::string(1 << 20, 'a') + "end";
  write_file_atomically(folder / "from/inner/file", text);
  copy_contents(folder / "from", folder / "to");
  EXPECT_TRUE(read_file(folder / "to/inner/file") == text);
}

TEST(StorageDeathTest, ATruncatedMappedFileIsExplained) {
  const testing::TemporaryFolder folder;
  write_file(folder / "model", "weights");
  const MappedFile file(folder / "model");
  std::filesystem::resize_file(folder / "model", 0);
  EXPECT_EXIT(std::_Exit(static_cast<int>(file.bytes().front())), ::testing::ExitedWithCode(kExitFailed),
              "was truncated|Sanitizer");
}

}  // namespace
}  // namespace rhea
