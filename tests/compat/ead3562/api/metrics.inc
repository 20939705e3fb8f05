#if (!defined(SECTION) || SECTION == 74)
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
LINKS(static_cast<Member<rhea::Logger, void(const StepMetrics &)>>(&rhea::Logger::record));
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

#if (!defined(SECTION) || SECTION == 75)
#include <rhea/metrics/meters.h>
namespace rhea {
static_assert(sizeof(rhea::ThroughputWindow) > 0);
SAME(decltype(rhea::ThroughputWindow::steps), std::int64_t);
SAME(decltype(rhea::ThroughputWindow::tokens), std::int64_t);
SAME(decltype(rhea::ThroughputWindow::seconds), double);
SAME(decltype(rhea::ThroughputWindow::data_wait_seconds), double);
SAME(decltype(rhea::ThroughputWindow::flops), double);
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::flops_per_second));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::tokens_per_second));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::step_seconds));
LINKS(static_cast<Member<rhea::ThroughputWindow, double() const>>(&rhea::ThroughputWindow::step_data_wait_seconds));
VALID(rhea::ThroughputWindow{.steps = value<std::int64_t>(), .tokens = value<std::int64_t>(), .seconds = value<double>(), .data_wait_seconds = value<double>(), .flops = value<double>()});
static_assert(sizeof(rhea::ThroughputMeter) > 0);
LINKS(&construct<rhea::ThroughputMeter, double>);
LINKS(static_cast<Member<rhea::ThroughputMeter, void(std::int64_t, double)>>(&rhea::ThroughputMeter::add_step));
LINKS(static_cast<Member<rhea::ThroughputMeter, void(double)>>(&rhea::ThroughputMeter::add_flops));
LINKS(static_cast<Member<rhea::ThroughputMeter, void(double)>>(&rhea::ThroughputMeter::exclude));
LINKS(static_cast<Member<rhea::ThroughputMeter, ThroughputWindow(double)>>(&rhea::ThroughputMeter::take_window));
LINKS(static_cast<Pointer<std::optional<double>(std::string_view)>>(&rhea::peak_flops));
static_assert(sizeof(rhea::PeakFlops) > 0);
LINKS(&construct<rhea::PeakFlops, std::function<double ()>>);
LINKS(static_cast<Member<rhea::PeakFlops, void(double, double)>>(&rhea::PeakFlops::measure_if_due));
LINKS(static_cast<Member<rhea::PeakFlops, double() const>>(&rhea::PeakFlops::value));
LINKS(static_cast<Member<rhea::PeakFlops, double(double) const>>(&rhea::PeakFlops::utilization));
}
#endif

#if (!defined(SECTION) || SECTION == 76)
#include <rhea/metrics/plot.h>
namespace rhea {
LINKS(static_cast<Pointer<std::string(std::span<const std::filesystem::path>, const TerminalPlotOptions &)>>(&rhea::plot_runs));
LINKS(static_cast<Pointer<void(std::span<const std::filesystem::path>, const std::filesystem::path &)>>(&rhea::plot_runs_to_svg));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &, bool)>>(&rhea::terminal_loss_plot));
static_assert(sizeof(rhea::RunHistory) > 0);
SAME(decltype(rhea::RunHistory::name), std::string);
SAME(decltype(rhea::RunHistory::loss), std::vector<Point>);
SAME(decltype(rhea::RunHistory::validation_loss), std::vector<Point>);
SAME(decltype(rhea::RunHistory::lr), std::vector<Point>);
SAME(decltype(rhea::RunHistory::tokens_per_second), std::vector<Point>);
SAME(decltype(rhea::RunHistory::broken_lines), std::size_t);
SAME(decltype(rhea::RunHistory::named), std::map<std::string, std::vector<Point>>);
SAME(decltype(rhea::RunHistory::grad_norm), std::vector<Point>);
VALID(rhea::RunHistory{.name = value<std::string>(), .loss = value<std::vector<Point>>(), .validation_loss = value<std::vector<Point>>(), .lr = value<std::vector<Point>>(), .tokens_per_second = value<std::vector<Point>>(), .broken_lines = value<std::size_t>(), .named = value<std::map<std::string, std::vector<Point>>>(), .grad_norm = value<std::vector<Point>>()});
LINKS(static_cast<Pointer<RunHistory(const std::filesystem::path &)>>(&rhea::read_run_history));
LINKS(static_cast<Pointer<std::vector<Chart>(std::span<const RunHistory>)>>(&rhea::run_charts));
static_assert(sizeof(rhea::TerminalPlotOptions) > 0);
SAME(decltype(rhea::TerminalPlotOptions::width), int);
SAME(decltype(rhea::TerminalPlotOptions::height), int);
SAME(decltype(rhea::TerminalPlotOptions::colour), bool);
VALID(rhea::TerminalPlotOptions{.width = value<int>(), .height = value<int>(), .colour = value<bool>()});
static_assert(sizeof(rhea::Point) > 0);
SAME(decltype(rhea::Point::x), double);
SAME(decltype(rhea::Point::y), double);
VALID(rhea::Point{.x = value<double>(), .y = value<double>()});
static_assert(sizeof(rhea::Chart) > 0);
SAME(decltype(rhea::Chart::title), std::string);
SAME(decltype(rhea::Chart::lines), std::vector<Line>);
VALID(rhea::Chart{.title = value<std::string>(), .lines = value<std::vector<Line>>()});
static_assert(sizeof(rhea::Line) > 0);
SAME(decltype(rhea::Line::label), std::string);
SAME(decltype(rhea::Line::points), std::vector<Point>);
SAME(decltype(rhea::Line::joined), bool);
SAME(decltype(rhea::Line::errors), std::vector<double>);
SAME(decltype(rhea::Line::errors_above), std::vector<double>);
SAME(decltype(rhea::Line::style), std::optional<std::size_t>);
LINKS(static_cast<Member<rhea::Line, double(std::size_t) const>>(&rhea::Line::error_above));
VALID(rhea::Line{.label = value<std::string>(), .points = value<std::vector<Point>>(), .joined = value<bool>(), .errors = value<std::vector<double>>(), .errors_above = value<std::vector<double>>(), .style = value<std::optional<std::size_t>>()});
}
#endif
