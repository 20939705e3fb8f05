#if (!defined(SECTION) || SECTION == 9)
#include <rhea/checkpoint/manager.h>
namespace rhea {
static_assert(sizeof(rhea::CheckpointOptions) > 0);
SAME(decltype(rhea::CheckpointOptions::folder), std::filesystem::path);
SAME(decltype(rhea::CheckpointOptions::keep_latest_k), std::int64_t);
SAME(decltype(rhea::CheckpointOptions::async), bool);
SAME(decltype(rhea::CheckpointOptions::writers), std::shared_ptr<ProcessGroup>);
SAME(decltype(rhea::CheckpointOptions::writes), bool);
SAME(decltype(rhea::CheckpointOptions::shard_bytes), std::uint64_t);
VALID(rhea::CheckpointOptions{.folder = value<std::filesystem::path>(), .keep_latest_k = value<std::int64_t>(), .async = value<bool>(), .writers = value<std::shared_ptr<ProcessGroup>>(), .writes = value<bool>(), .shard_bytes = value<std::uint64_t>()});
static_assert(sizeof(rhea::LoadedSnapshot) > 0);
SAME(decltype(rhea::LoadedSnapshot::step), std::int64_t);
SAME(decltype(rhea::LoadedSnapshot::snapshot), Snapshot);
VALID(rhea::LoadedSnapshot{.step = value<std::int64_t>(), .snapshot = value<Snapshot>()});
static_assert(sizeof(rhea::CheckpointManager) > 0);
LINKS(&construct<rhea::CheckpointManager, CheckpointOptions>);
LINKS(static_cast<Member<rhea::CheckpointManager, void(std::int64_t, const Snapshot &)>>(&rhea::CheckpointManager::save));
LINKS(static_cast<Member<rhea::CheckpointManager, bool() const>>(&rhea::CheckpointManager::is_writing));
LINKS(static_cast<Member<rhea::CheckpointManager, void()>>(&rhea::CheckpointManager::wait));
LINKS(static_cast<Member<rhea::CheckpointManager, std::optional<std::int64_t>() const>>(&rhea::CheckpointManager::latest_step));
LINKS(static_cast<Member<rhea::CheckpointManager, Snapshot(std::int64_t) const>>(&rhea::CheckpointManager::load));
LINKS(static_cast<Member<rhea::CheckpointManager, std::optional<LoadedSnapshot>() const>>(&rhea::CheckpointManager::load_latest));
}
#endif

#if (!defined(SECTION) || SECTION == 10)
#include <rhea/checkpoint/safetensors.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string_view(at::ScalarType)>>(&rhea::safetensors_dtype));
LINKS(static_cast<Pointer<at::ScalarType(const JsonView &)>>(&rhea::scalar_type_of));
LINKS(static_cast<Pointer<std::optional<std::uint64_t>(std::span<const std::int64_t>)>>(&rhea::checked_numel));
static_assert(sizeof(rhea::FileRecord) > 0);
SAME(decltype(rhea::FileRecord::bytes), std::uint64_t);
SAME(decltype(rhea::FileRecord::xxh64), std::uint64_t);
VALID(rhea::FileRecord{.bytes = value<std::uint64_t>(), .xxh64 = value<std::uint64_t>()});
LINKS(static_cast<Pointer<FileRecord(const std::filesystem::path &, std::vector<NamedTensor>)>>(&rhea::write_safetensors));
static_assert(sizeof(rhea::SafetensorsFile) > 0);
static_assert(sizeof(rhea::SafetensorsFile::Entry) > 0);
SAME(decltype(rhea::SafetensorsFile::Entry::dtype), at::ScalarType);
SAME(decltype(rhea::SafetensorsFile::Entry::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::SafetensorsFile::Entry::begin), std::uint64_t);
SAME(decltype(rhea::SafetensorsFile::Entry::end), std::uint64_t);
VALID(rhea::SafetensorsFile::Entry{.dtype = value<at::ScalarType>(), .shape = value<std::vector<std::int64_t>>(), .begin = value<std::uint64_t>(), .end = value<std::uint64_t>()});
LINKS(&construct<rhea::SafetensorsFile, const std::filesystem::path &>);
LINKS(&construct<rhea::SafetensorsFile, SafetensorsFile &&>);
LINKS(static_cast<Member<rhea::SafetensorsFile, const std::map<std::string, rhea::SafetensorsFile::Entry> &() const>>(&rhea::SafetensorsFile::entries));
LINKS(static_cast<Member<rhea::SafetensorsFile, const std::map<std::string, std::string> &() const>>(&rhea::SafetensorsFile::metadata));
LINKS(static_cast<Member<rhea::SafetensorsFile, at::Tensor(const std::string &) const>>(&rhea::SafetensorsFile::load));
LINKS(static_cast<Member<rhea::SafetensorsFile, at::Tensor(const std::string &) const>>(&rhea::SafetensorsFile::view));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t(const std::string &) const>>(&rhea::SafetensorsFile::offset_of));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t() const>>(&rhea::SafetensorsFile::xxh64));
LINKS(static_cast<Member<rhea::SafetensorsFile, std::uint64_t() const>>(&rhea::SafetensorsFile::checksum));
static_assert(sizeof(rhea::WrittenFile) > 0);
LINKS(&construct<rhea::WrittenFile>);
LINKS(&construct<rhea::WrittenFile, const FileRecord &>);
SAME(decltype(rhea::WrittenFile::bytes), std::uint64_t);
SAME(decltype(rhea::WrittenFile::checksum), std::uint64_t);
LINKS(static_cast<Pointer<at::ScalarType(std::string_view)>>(&rhea::scalar_type_of));
LINKS(static_cast<Pointer<WrittenFile(const std::filesystem::path &, std::span<const NamedTensor>, const std::map<std::string, std::string> &)>>(&rhea::write_safetensors));
namespace by_name { using rhea::write_safetensors; }
}
#endif

#if (!defined(SECTION) || SECTION == 11)
#include <rhea/checkpoint/step_folders.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string(std::int64_t)>>(&rhea::step_folder_name));
LINKS(static_cast<Pointer<std::optional<std::int64_t>(std::string_view)>>(&rhea::step_of));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const std::filesystem::path &)>>(&rhea::list_steps));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const std::filesystem::path &)>>(&rhea::list_complete_steps));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, std::int64_t)>>(&rhea::remove_old_checkpoints));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::keep_marker));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &, std::string_view)>>(&rhea::resolve_checkpoint));
VALID(rhea::resolve_checkpoint(value<const std::filesystem::path &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 12)
#include <rhea/checkpoint/store.h>
namespace rhea {
static_assert(sizeof(rhea::SomeRows) > 0);
SAME(decltype(rhea::SomeRows::first), std::int64_t);
SAME(decltype(rhea::SomeRows::all), std::int64_t);
SAME(decltype(rhea::SomeRows::first_column), std::int64_t);
SAME(decltype(rhea::SomeRows::all_columns), std::int64_t);
SAME(decltype(rhea::SomeRows::is_copy), bool);
VALID(rhea::SomeRows{.first = value<std::int64_t>(), .all = value<std::int64_t>(), .first_column = value<std::int64_t>(), .all_columns = value<std::int64_t>(), .is_copy = value<bool>()});
SAME(decltype(rhea::kDefaultShardBytes), const std::uint64_t);
static_assert(sizeof(rhea::Snapshot) > 0);
SAME(decltype(rhea::Snapshot::model), TensorMap);
SAME(decltype(rhea::Snapshot::optimizer), TensorMap);
SAME(decltype(rhea::Snapshot::sharded), std::map<std::string, SomeRows>);
SAME(decltype(rhea::Snapshot::values_json), std::string);
SAME(decltype(rhea::Snapshot::config_toml), std::string);
SAME(decltype(rhea::Snapshot::files), std::map<std::string, std::string>);
SAME(decltype(rhea::Snapshot::shard_bytes), std::uint64_t);
VALID(rhea::Snapshot{.model = value<TensorMap>(), .optimizer = value<TensorMap>(), .sharded = value<std::map<std::string, SomeRows>>(), .values_json = value<std::string>(), .config_toml = value<std::string>(), .files = value<std::map<std::string, std::string>>(), .shard_bytes = value<std::uint64_t>()});
LINKS(static_cast<Pointer<std::uint64_t(const Snapshot &)>>(&rhea::bytes_of));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, const Snapshot &)>>(&rhea::write_checkpoint));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, const Snapshot &, ProcessGroup &)>>(&rhea::write_checkpoint));
LINKS(static_cast<Pointer<CheckpointIndex(const std::filesystem::path &)>>(&rhea::read_checkpoint_index));
LINKS(static_cast<Pointer<TensorMap(const std::filesystem::path &)>>(&rhea::read_checkpoint_model));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const CheckpointIndex &, int, int)>>(&rhea::check_files));
VALID(rhea::check_files(value<const std::filesystem::path &>(), value<const CheckpointIndex &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const CheckpointIndex &, const Snapshot &)>>(&rhea::copy_tensors));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::check_checkpoint));
LINKS(static_cast<Pointer<Snapshot(const std::filesystem::path &)>>(&rhea::read_checkpoint));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::int64_t, Snapshot, std::uint64_t)>>(&rhea::write_checkpoint));
static_assert(sizeof(rhea::CheckpointIndex) > 0);
SAME(decltype(rhea::CheckpointIndex::step), std::int64_t);
SAME(decltype(rhea::CheckpointIndex::files), std::map<std::string, FileRecord>);
SAME(decltype(rhea::CheckpointIndex::model), TensorRecords);
SAME(decltype(rhea::CheckpointIndex::optimizer), TensorRecords);
SAME(decltype(rhea::CheckpointIndex::values_json), std::string);
VALID(rhea::CheckpointIndex{.step = value<std::int64_t>(), .files = value<std::map<std::string, FileRecord>>(), .model = value<TensorRecords>(), .optimizer = value<TensorRecords>(), .values_json = value<std::string>()});
SAME(rhea::TensorRecords, std::map<std::string, TensorRecord>);
static_assert(sizeof(rhea::TensorRecord) > 0);
SAME(decltype(rhea::TensorRecord::dtype), at::ScalarType);
SAME(decltype(rhea::TensorRecord::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::TensorRecord::slices), std::vector<Slice>);
VALID(rhea::TensorRecord{.dtype = value<at::ScalarType>(), .shape = value<std::vector<std::int64_t>>(), .slices = value<std::vector<Slice>>()});
static_assert(sizeof(rhea::Slice) > 0);
SAME(decltype(rhea::Slice::file), std::string);
SAME(decltype(rhea::Slice::offset), std::vector<std::int64_t>);
SAME(decltype(rhea::Slice::shape), std::vector<std::int64_t>);
VALID(rhea::Slice{.file = value<std::string>(), .offset = value<std::vector<std::int64_t>>(), .shape = value<std::vector<std::int64_t>>()});
}
#endif
