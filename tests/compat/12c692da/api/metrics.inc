#if (!defined(SECTION) || SECTION == 87)
#include <rhea/metrics/logger.h>
namespace rhea {
VALID(rhea::ShowProgress::kAuto);
VALID(rhea::ShowProgress::kOn);
VALID(rhea::ShowProgress::kOff);
static_assert(sizeof(rhea::LoggerOptions) > 0);
SAME(decltype(rhea::LoggerOptions::rank), int);
SAME(decltype(rhea::LoggerOptions::jsonl), std::filesystem::path);
SAME(decltype(rhea::LoggerOptions::tensorboard), std::filesystem::path);
SAME(decltype(rhea::LoggerOptions::resume_step), std::optional<std::int64_t>);
SAME(decltype(rhea::LoggerOptions::progress), ShowProgress);
SAME(decltype(rhea::LoggerOptions::console), bool);
SAME(decltype(rhea::LoggerOptions::colour), bool);
SAME(decltype(rhea::LoggerOptions::total_steps), std::int64_t);
VALID(rhea::LoggerOptions{.rank = value<int>(), .jsonl = value<std::filesystem::path>(), .tensorboard = value<std::filesystem::path>(), .resume_step = value<std::optional<std::int64_t>>(), .progress = value<ShowProgress>(), .console = value<bool>(), .colour = value<bool>(), .total_steps = value<std::int64_t>()});
static_assert(sizeof(rhea::Logger) > 0);
LINKS(&construct<rhea::Logger, const LoggerOptions &>);
LINKS(static_cast<Member<rhea::Logger, void(const StepMetrics &)>>(&rhea::Logger::log));
LINKS(static_cast<Member<rhea::Logger, void(const ValidationMetrics &)>>(&rhea::Logger::log));
LINKS(static_cast<Member<rhea::Logger, void(const ValidationMetrics &, std::optional<double>)>>(&rhea::Logger::log));
LINKS(static_cast<Member<rhea::Logger, void(const StepMetrics &)>>(&rhea::Logger::record));
LINKS(static_cast<Member<rhea::Logger, void()>>(&rhea::Logger::count_examples));
LINKS(static_cast<Member<rhea::Logger, void(std::int64_t, std::int64_t, double)>>(&rhea::Logger::show_progress));
LINKS(static_cast<Member<rhea::Logger, void(std::int64_t, std::int64_t, double, TimeRange)>>(&rhea::Logger::show_progress));
LINKS(static_cast<Member<rhea::Logger, bool() const>>(&rhea::Logger::has_bar));
LINKS(static_cast<Member<rhea::Logger, void(std::string_view, double)>>(&rhea::Logger::show_activity));
LINKS(static_cast<Member<rhea::Logger, void()>>(&rhea::Logger::close));
LINKS(static_cast<Member<rhea::Logger, void(std::int64_t, double)>>(&rhea::Logger::show_progress));
LINKS(static_cast<Pointer<std::unique_ptr<Logger>(const LoggerOptions &)>>(&rhea::build_logger));
static_assert(sizeof(rhea::StepMetrics) > 0);
SAME(decltype(rhea::StepMetrics::step), std::int64_t);
SAME(decltype(rhea::StepMetrics::loss), double);
SAME(decltype(rhea::StepMetrics::max_loss), double);
SAME(decltype(rhea::StepMetrics::grad_norm), double);
SAME(decltype(rhea::StepMetrics::lr), double);
SAME(decltype(rhea::StepMetrics::tokens), std::int64_t);
SAME(decltype(rhea::StepMetrics::tokens_per_second), double);
SAME(decltype(rhea::StepMetrics::tflops), double);
SAME(decltype(rhea::StepMetrics::mfu), double);
SAME(decltype(rhea::StepMetrics::memory_gib), double);
SAME(decltype(rhea::StepMetrics::memory_share), double);
SAME(decltype(rhea::StepMetrics::step_seconds), double);
SAME(decltype(rhea::StepMetrics::data_wait_seconds), double);
SAME(decltype(rhea::StepMetrics::seconds), double);
SAME(decltype(rhea::StepMetrics::skipped_steps), std::int64_t);
SAME(decltype(rhea::StepMetrics::named), std::vector<std::pair<std::string, double>>);
VALID(rhea::StepMetrics{.step = value<std::int64_t>(), .loss = value<double>(), .max_loss = value<double>(), .grad_norm = value<double>(), .lr = value<double>(), .tokens = value<std::int64_t>(), .tokens_per_second = value<double>(), .tflops = value<double>(), .mfu = value<double>(), .memory_gib = value<double>(), .memory_share = value<double>(), .step_seconds = value<double>(), .data_wait_seconds = value<double>(), .seconds = value<double>(), .skipped_steps = value<std::int64_t>(), .named = value<std::vector<std::pair<std::string, double>>>()});
static_assert(sizeof(rhea::ValidationMetrics) > 0);
SAME(decltype(rhea::ValidationMetrics::step), std::int64_t);
SAME(decltype(rhea::ValidationMetrics::loss), double);
SAME(decltype(rhea::ValidationMetrics::tokens), std::int64_t);
SAME(decltype(rhea::ValidationMetrics::tokens_per_second), double);
SAME(decltype(rhea::ValidationMetrics::memory_gib), double);
SAME(decltype(rhea::ValidationMetrics::memory_share), double);
SAME(decltype(rhea::ValidationMetrics::seconds), double);
SAME(decltype(rhea::ValidationMetrics::named), std::vector<std::pair<std::string, double>>);
VALID(rhea::ValidationMetrics{.step = value<std::int64_t>(), .loss = value<double>(), .tokens = value<std::int64_t>(), .tokens_per_second = value<double>(), .memory_gib = value<double>(), .memory_share = value<double>(), .seconds = value<double>(), .named = value<std::vector<std::pair<std::string, double>>>()});
}
#endif

// rhea/metrics/meters.h: as in ead3562

// rhea/metrics/plot.h: as in ead3562
