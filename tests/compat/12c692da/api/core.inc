#if (!defined(SECTION) || SECTION == 25)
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
LINKS(static_cast<Member<rhea::Error, const std::array<void *, 48> &() const>>(&rhea::Error::stack));
static_assert(sizeof(rhea::InputError) > 0);
static_assert(std::is_convertible_v<rhea::InputError*, Error*>);
static_assert(sizeof(rhea::UsageError) > 0);
static_assert(std::is_convertible_v<rhea::UsageError*, InputError*>);
LINKS(&construct<rhea::UsageError, const std::string &>);
LINKS(static_cast<Pointer<void(fmt::string_view, fmt::format_args)>>(&rhea::vfail));
LINKS(static_cast<Pointer<void(fmt::string_view, fmt::format_args)>>(&rhea::vfail_usage));
namespace by_name { using rhea::fail; }
namespace by_name { using rhea::fail_usage; }
}
#endif

// rhea/core/files.h: as in ead3562

// rhea/core/gguf.h: as in ead3562

#if (!defined(SECTION) || SECTION == 28)
#include <rhea/core/hash.h>
namespace rhea {
LINKS(static_cast<Pointer<std::uint64_t(std::string_view)>>(&rhea::hash_name));
LINKS(static_cast<Pointer<std::uint64_t(std::string_view)>>(&rhea::xxh64));
static_assert(sizeof(rhea::Xxh64) > 0);
LINKS(&construct<rhea::Xxh64>);
LINKS(static_cast<Member<rhea::Xxh64, void(const void *, std::size_t)>>(&rhea::Xxh64::update));
LINKS(static_cast<Member<rhea::Xxh64, std::uint64_t() const>>(&rhea::Xxh64::digest));
LINKS(static_cast<Pointer<std::uint32_t(std::string_view)>>(&rhea::crc32c));
}
#endif

// rhea/core/log.h: as in ead3562

// rhea/core/progress_bar.h: as in ead3562

// rhea/core/random.h: as in ead3562

// rhea/core/stop_signal.h: as in ead3562
