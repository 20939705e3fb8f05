#if (!defined(SECTION) || SECTION == 23)
#include <rhea/core/error.h>
namespace rhea {
VALID(rhea::ExitStatus::kExitDone);
VALID(rhea::ExitStatus::kExitFailed);
VALID(rhea::ExitStatus::kExitUsage);
VALID(rhea::ExitStatus::kExitPeerLost);
static_assert(sizeof(rhea::Error) > 0);
static_assert(std::is_convertible_v<rhea::Error*, std::runtime_error*>);
LINKS(&construct<rhea::Error, const std::string &, ExitStatus>);
VALID(new rhea::Error(value<const std::string &>()));
LINKS(static_cast<Member<rhea::Error, ExitStatus() const>>(&rhea::Error::status));
static_assert(sizeof(rhea::UsageError) > 0);
static_assert(std::is_convertible_v<rhea::UsageError*, Error*>);
LINKS(&construct<rhea::UsageError, const std::string &>);
namespace by_name { using rhea::fail; }
namespace by_name { using rhea::fail_usage; }
}
#endif

#if (!defined(SECTION) || SECTION == 24)
#include <rhea/core/files.h>
namespace rhea {
LINKS(static_cast<Pointer<Descriptor(const std::filesystem::path &)>>(&rhea::open_for_reading));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &, std::uint64_t)>>(&rhea::read_file));
VALID(rhea::read_file(value<const std::filesystem::path &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::write_file_atomically));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const std::function<void (FileWriter &)> &)>>(&rhea::write_file_atomically));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::write_file));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::make_folder));
LINKS(static_cast<Pointer<std::vector<std::string>(const std::filesystem::path &)>>(&rhea::names_in));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, std::string_view)>>(&rhea::require_writable_folder));
LINKS(static_cast<Pointer<void(const std::filesystem::path &)>>(&rhea::sync_folder));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &)>>(&rhea::looked_for));
static_assert(sizeof(rhea::FileWriter) > 0);
LINKS(&construct<rhea::FileWriter, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::FileWriter, void(const void *, std::size_t)>>(&rhea::FileWriter::write));
LINKS(static_cast<Member<rhea::FileWriter, void(std::string_view)>>(&rhea::FileWriter::write));
LINKS(static_cast<Member<rhea::FileWriter, void(std::uint64_t, const void *, std::size_t)>>(&rhea::FileWriter::overwrite));
LINKS(static_cast<Member<rhea::FileWriter, void()>>(&rhea::FileWriter::close));
static_assert(sizeof(rhea::MappedFile) > 0);
LINKS(&construct<rhea::MappedFile, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::MappedFile, std::span<const std::byte>() const>>(&rhea::MappedFile::bytes));
static_assert(sizeof(rhea::Descriptor) > 0);
LINKS(&construct<rhea::Descriptor>);
LINKS(&construct<rhea::Descriptor, int>);
LINKS(&construct<rhea::Descriptor, Descriptor &&>);
LINKS(static_cast<Member<rhea::Descriptor, Descriptor &(Descriptor &&)>>(&rhea::Descriptor::operator=));
LINKS(static_cast<Member<rhea::Descriptor, int() const>>(&rhea::Descriptor::get));
LINKS(static_cast<Member<rhea::Descriptor, int()>>(&rhea::Descriptor::release));
LINKS(static_cast<Member<rhea::Descriptor, bool() const>>(&rhea::Descriptor::operator bool));
}
#endif

#if (!defined(SECTION) || SECTION == 25)
#include <rhea/core/gguf.h>
namespace rhea {
VALID(rhea::GgufValueType::kU8);
VALID(rhea::GgufValueType::kI8);
VALID(rhea::GgufValueType::kU16);
VALID(rhea::GgufValueType::kI16);
VALID(rhea::GgufValueType::kU32);
VALID(rhea::GgufValueType::kI32);
VALID(rhea::GgufValueType::kF32);
VALID(rhea::GgufValueType::kBool);
VALID(rhea::GgufValueType::kString);
VALID(rhea::GgufValueType::kArray);
VALID(rhea::GgufValueType::kU64);
VALID(rhea::GgufValueType::kI64);
VALID(rhea::GgufValueType::kF64);
static_assert(sizeof(rhea::GgufValue) > 0);
LINKS(static_cast<Member<rhea::GgufValue, std::string_view() const>>(&rhea::GgufValue::string));
LINKS(static_cast<Member<rhea::GgufValue, std::int64_t(std::int64_t, std::int64_t) const>>(&rhea::GgufValue::integer));
LINKS(static_cast<Member<rhea::GgufValue, double() const>>(&rhea::GgufValue::number));
LINKS(static_cast<Member<rhea::GgufValue, bool() const>>(&rhea::GgufValue::boolean));
LINKS(static_cast<Member<rhea::GgufValue, bool() const>>(&rhea::GgufValue::is_array));
LINKS(static_cast<Member<rhea::GgufValue, std::size_t() const>>(&rhea::GgufValue::size));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<std::string_view>() const>>(&rhea::GgufValue::strings));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<std::int64_t>() const>>(&rhea::GgufValue::integers));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<double>() const>>(&rhea::GgufValue::numbers));
LINKS(static_cast<Member<rhea::GgufValue, std::vector<bool>() const>>(&rhea::GgufValue::booleans));
struct UNIQUE(__COUNTER__) : rhea::GgufValue { using rhea::GgufValue::refuse; };
static_assert(sizeof(rhea::GgufTensor) > 0);
SAME(decltype(rhea::GgufTensor::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::GgufTensor::type), GgmlType);
SAME(decltype(rhea::GgufTensor::bytes), std::span<const std::byte>);
VALID(rhea::GgufTensor{.shape = value<std::vector<std::int64_t>>(), .type = value<GgmlType>(), .bytes = value<std::span<const std::byte>>()});
static_assert(sizeof(rhea::GgufFile) > 0);
LINKS(&construct<rhea::GgufFile, const std::filesystem::path &>);
LINKS(static_cast<Member<rhea::GgufFile, const std::string &() const>>(&rhea::GgufFile::name));
LINKS(static_cast<Member<rhea::GgufFile, const std::map<std::string_view, GgufValue> &() const>>(&rhea::GgufFile::metadata));
LINKS(static_cast<Member<rhea::GgufFile, const GgufValue *(std::string_view) const>>(&rhea::GgufFile::find));
LINKS(static_cast<Member<rhea::GgufFile, const GgufValue &(std::string_view) const>>(&rhea::GgufFile::operator[]));
LINKS(static_cast<Member<rhea::GgufFile, const std::map<std::string, GgufTensor, std::less<>> &() const>>(&rhea::GgufFile::tensors));
LINKS(static_cast<Pointer<bool(const std::string &, std::string_view)>>(&rhea::is_partial_gguf_header));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::is_gguf));
VALID(rhea::GgmlType::kF32);
VALID(rhea::GgmlType::kF16);
VALID(rhea::GgmlType::kQ4_0);
VALID(rhea::GgmlType::kQ4_1);
VALID(rhea::GgmlType::kQ5_0);
VALID(rhea::GgmlType::kQ5_1);
VALID(rhea::GgmlType::kQ8_0);
VALID(rhea::GgmlType::kQ4_K);
VALID(rhea::GgmlType::kQ5_K);
VALID(rhea::GgmlType::kQ6_K);
VALID(rhea::GgmlType::kBF16);
}
#endif

#if (!defined(SECTION) || SECTION == 26)
#include <rhea/core/log.h>
namespace rhea {
VALID(rhea::LogLevel::kInfo);
VALID(rhea::LogLevel::kWarning);
VALID(rhea::LogLevel::kError);
LINKS(static_cast<Pointer<bool(int)>>(&rhea::wants_colour));
LINKS(static_cast<Pointer<void(LogLevel, std::string_view)>>(&rhea::log_line));
LINKS(static_cast<Pointer<void(std::string_view)>>(&rhea::print_wrapped));
LINKS(static_cast<Pointer<void(int)>>(&rhea::set_log_rank));
LINKS(static_cast<Pointer<int()>>(&rhea::log_rank));
static_assert(sizeof(rhea::LogInterruption) > 0);
SAME(decltype(rhea::LogInterruption::before), void (*)(void *));
SAME(decltype(rhea::LogInterruption::after), void (*)(void *));
SAME(decltype(rhea::LogInterruption::context), void *);
VALID(rhea::LogInterruption{.before = value<void (*)(void *)>(), .after = value<void (*)(void *)>(), .context = value<void *>()});
LINKS(static_cast<Pointer<void(LogInterruption)>>(&rhea::set_log_interruption));
namespace by_name { using rhea::log_info; }
namespace by_name { using rhea::log_warning; }
namespace by_name { using rhea::log_error; }
}
#endif

#if (!defined(SECTION) || SECTION == 27)
#include <rhea/core/progress_bar.h>
namespace rhea {
LINKS(static_cast<Pointer<int(int)>>(&rhea::terminal_width));
LINKS(static_cast<Pointer<std::string(double, std::string_view, double, int)>>(&rhea::progress_line));
static_assert(sizeof(rhea::TimeRange) > 0);
SAME(decltype(rhea::TimeRange::least), double);
SAME(decltype(rhea::TimeRange::most), double);
VALID(rhea::TimeRange{.least = value<double>(), .most = value<double>()});
LINKS(static_cast<Pointer<std::string(double, std::string_view, TimeRange, int)>>(&rhea::progress_range_line));
LINKS(static_cast<Pointer<std::string(double)>>(&rhea::clock_text));
static_assert(sizeof(rhea::TimeLeft) > 0);
LINKS(static_cast<Member<rhea::TimeLeft, void(double, double)>>(&rhea::TimeLeft::update));
LINKS(static_cast<Member<rhea::TimeLeft, double(double) const>>(&rhea::TimeLeft::seconds));
LINKS(static_cast<Member<rhea::TimeLeft, double() const>>(&rhea::TimeLeft::pace));
static_assert(sizeof(rhea::ProgressBar) > 0);
LINKS(&construct<rhea::ProgressBar, int>);
LINKS(static_cast<Member<rhea::ProgressBar, void(double, std::string_view, double)>>(&rhea::ProgressBar::update));
LINKS(static_cast<Member<rhea::ProgressBar, void(double, std::string_view, TimeRange, double)>>(&rhea::ProgressBar::show));
}
#endif

#if (!defined(SECTION) || SECTION == 28)
#include <rhea/core/random.h>
namespace rhea {
SAME(rhea::PhiloxBlock, std::array<std::uint32_t, 4>);
LINKS(static_cast<Pointer<PhiloxBlock(std::uint64_t, std::uint64_t, std::uint64_t)>>(&rhea::philox));
VALID(rhea::philox(value<std::uint64_t>(), value<std::uint64_t>()));
LINKS(static_cast<Pointer<std::uint64_t(std::uint64_t, std::string_view)>>(&rhea::stream_key));
LINKS(static_cast<Pointer<void(std::span<float>, std::uint64_t, std::uint64_t)>>(&rhea::fill_normal));
LINKS(static_cast<Pointer<void(std::span<float>, std::uint64_t, std::uint64_t, double)>>(&rhea::fill_truncated_normal));
LINKS(static_cast<Pointer<double(std::uint64_t, std::uint64_t)>>(&rhea::uniform));
LINKS(static_cast<Pointer<std::uint64_t(std::uint64_t, std::uint64_t, std::uint64_t)>>(&rhea::uniform_below));
}
#endif

#if (!defined(SECTION) || SECTION == 29)
#include <rhea/core/stop_signal.h>
namespace rhea {
LINKS(static_cast<Pointer<void()>>(&rhea::install_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::survive_broken_connections));
LINKS(static_cast<Pointer<bool()>>(&rhea::stop_requested));
static_assert(sizeof(rhea::Stopped) > 0);
static_assert(std::is_convertible_v<rhea::Stopped*, Error*>);
LINKS(&construct<rhea::Stopped, const std::string &>);
LINKS(static_cast<Pointer<void()>>(&rhea::throw_if_stop_requested));
LINKS(static_cast<Pointer<void()>>(&rhea::hold_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::release_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::wait_for_stop_signal));
LINKS(static_cast<Pointer<void()>>(&rhea::reset_stop_signals));
LINKS(static_cast<Pointer<void()>>(&rhea::count_stop_requests));
static_assert(sizeof(rhea::StopRequests) > 0);
SAME(decltype(rhea::StopRequests::count), int);
SAME(decltype(rhea::StopRequests::signal), int);
VALID(rhea::StopRequests{.count = value<int>(), .signal = value<int>()});
LINKS(static_cast<Pointer<StopRequests()>>(&rhea::stop_requests));
LINKS(static_cast<Pointer<void(int, const StopRequests &)>>(&rhea::send_stop_request));
}
#endif
