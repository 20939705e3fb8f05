#if (!defined(SECTION) || SECTION == 116)
#include <rhea/train/budget.h>
namespace rhea {
static_assert(sizeof(rhea::Budget) > 0);
SAME(decltype(rhea::Budget::steps), std::int64_t);
SAME(decltype(rhea::Budget::tokens), std::int64_t);
SAME(decltype(rhea::Budget::flops), double);
SAME(decltype(rhea::Budget::seconds), double);
SAME(decltype(rhea::Budget::target_loss), double);
SAME(decltype(rhea::Budget::step_tokens), std::int64_t);
SAME(decltype(rhea::Budget::step_flops), double);
SAME(decltype(rhea::Budget::finds_length), bool);
VALID(rhea::Budget{.steps = value<std::int64_t>(), .tokens = value<std::int64_t>(), .flops = value<double>(), .seconds = value<double>(), .target_loss = value<double>(), .step_tokens = value<std::int64_t>(), .step_flops = value<double>(), .finds_length = value<bool>()});
LINKS(static_cast<Pointer<bool(const Progress &, const Budget &)>>(&rhea::should_continue_training));
LINKS(static_cast<Pointer<std::string(const Progress &, const Budget &)>>(&rhea::reason_to_stop));
LINKS(static_cast<Pointer<bool(const Progress &, const Budget &)>>(&rhea::has_last_step));
LINKS(static_cast<Pointer<double(const Progress &, const Budget &)>>(&rhea::share_done));
}
#endif

#if (!defined(SECTION) || SECTION == 117)
#include <rhea/train/build.h>
namespace rhea {
LINKS(static_cast<Pointer<WorldOptions(const TrainConfig &)>>(&rhea::world_options));
static_assert(sizeof(rhea::DataParallelDegrees) > 0);
SAME(decltype(rhea::DataParallelDegrees::replicate), int);
SAME(decltype(rhea::DataParallelDegrees::shard), int);
LINKS(static_cast<Member<rhea::DataParallelDegrees, int() const>>(&rhea::DataParallelDegrees::size));
LINKS(static_cast<Member<rhea::DataParallelDegrees, int(int) const>>(&rhea::DataParallelDegrees::fsdp_size));
VALID(rhea::DataParallelDegrees{.replicate = value<int>(), .shard = value<int>()});
LINKS(static_cast<Pointer<DataParallelDegrees(const ParallelismConfig &, int)>>(&rhea::data_parallel_degrees));
LINKS(static_cast<Pointer<ModelParallelDegrees(const ParallelismConfig &)>>(&rhea::model_parallel_degrees));
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::build_mesh));
LINKS(static_cast<Pointer<ParallelOptions(const TrainConfig &)>>(&rhea::parallel_options));
LINKS(static_cast<Pointer<bool(const TrainConfig &, at::Device)>>(&rhea::shards_frozen_weights));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const PretrainConfig &, std::int64_t)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::int64_t(const ActivationCheckpointConfig &)>>(&rhea::recompute_every));
LINKS(static_cast<Pointer<std::int64_t(const TrainingConfig &, int)>>(&rhea::microbatches_per_step));
LINKS(static_cast<Pointer<std::string(const TrainingConfig &, int)>>(&rhea::describe_batch));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const PretrainConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
VALID(rhea::build_tokenizer(value<const PretrainConfig &>()));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const TokenizerConfig &, const std::filesystem::path &)>>(&rhea::build_tokenizer));
static_assert(sizeof(rhea::Dataset) > 0);
SAME(decltype(rhea::Dataset::corpora), Corpora);
SAME(decltype(rhea::Dataset::framing), FramingOptions);
SAME(decltype(rhea::Dataset::format), std::shared_ptr<const SampleFormat>);
SAME(decltype(rhea::Dataset::streams), std::vector<std::shared_ptr<const FileStream>>);
VALID(rhea::Dataset{.corpora = value<Corpora>(), .framing = value<FramingOptions>(), .format = value<std::shared_ptr<const SampleFormat>>(), .streams = value<std::vector<std::shared_ptr<const FileStream>>>()});
LINKS(static_cast<Pointer<Dataset(const DatasetConfig &, const Tokenizer &)>>(&rhea::build_dataset));
LINKS(static_cast<Pointer<DatasetConfig(const DatasetConfig &)>>(&rhea::resolve_format));
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::uses_chat_template));
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::has_preference_pairs));
LINKS(static_cast<Pointer<std::optional<std::string>(const DatasetConfig &)>>(&rhea::common_system_prompt));
LINKS(static_cast<Pointer<void(const Dataset &, const Tokenizer &, const Model &)>>(&rhea::require_embeddings));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_dataloader));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const TrainConfig &, const Dataset &, const Tokenizer &, const BatchDimInfo &)>>(&rhea::build_validation_loader));
static_assert(sizeof(rhea::DataPlan) > 0);
SAME(decltype(rhea::DataPlan::files), std::size_t);
SAME(decltype(rhea::DataPlan::bytes), std::uint64_t);
SAME(decltype(rhea::DataPlan::tokenizer_entries), std::int64_t);
VALID(rhea::DataPlan{.files = value<std::size_t>(), .bytes = value<std::uint64_t>(), .tokenizer_entries = value<std::int64_t>()});
LINKS(static_cast<Pointer<DataPlan(const TrainConfig &)>>(&rhea::plan_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const OptimizerConfig &, std::vector<NamedTensor>)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const LrSchedulerConfig &, std::int64_t)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<std::unique_ptr<OutlierGuard>(const OptimizerConfig &)>>(&rhea::build_outlier_guard));
LINKS(static_cast<Pointer<ProfilerOptions(const TrainConfig &)>>(&rhea::profiler_options));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &)>>(&rhea::build_budget));
LINKS(static_cast<Pointer<Budget(const TrainingConfig &, const Model &, int)>>(&rhea::build_budget));
static_assert(sizeof(rhea::NormType) > 0);
SAME(decltype(rhea::NormType::p), double);
LINKS(static_cast<Member<rhea::NormType, double() const>>(&rhea::NormType::operator double));
VALID(rhea::NormType{.p = value<double>()});
LINKS(static_cast<Pointer<NormType(const TrainingConfig &)>>(&rhea::norm_type));
static_assert(sizeof(rhea::TrainingData) > 0);
SAME(decltype(rhea::TrainingData::tokenizer), std::unique_ptr<Tokenizer>);
SAME(decltype(rhea::TrainingData::tokenizer_path), std::filesystem::path);
SAME(decltype(rhea::TrainingData::corpora), Corpora);
SAME(decltype(rhea::TrainingData::loader), std::unique_ptr<DataLoader>);
SAME(decltype(rhea::TrainingData::validation), std::unique_ptr<DataLoader>);
VALID(rhea::TrainingData{.tokenizer = value<std::unique_ptr<Tokenizer>>(), .tokenizer_path = value<std::filesystem::path>(), .corpora = value<Corpora>(), .loader = value<std::unique_ptr<DataLoader>>(), .validation = value<std::unique_ptr<DataLoader>>()});
LINKS(static_cast<Pointer<TrainingData(const PretrainConfig &, const BatchDimInfo &)>>(&rhea::build_data));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const PretrainConfig &, const Model &)>>(&rhea::build_optimizer));
LINKS(static_cast<Pointer<LrSchedule(const PretrainConfig &)>>(&rhea::build_lr_schedule));
LINKS(static_cast<Pointer<at::Tensor(Model &, double, NormType)>>(&rhea::clip_gradients));
namespace by_name { using rhea::build_mesh; }
namespace by_name { using rhea::build_outlier_guard; }
namespace by_name { using rhea::build_budget; }
static_assert(sizeof(rhea::OutlierGuard) > 0);
LINKS(&construct<rhea::OutlierGuard, const OutlierGuardOptions &>);
LINKS(static_cast<Member<rhea::OutlierGuard, bool(double, double)>>(&rhea::OutlierGuard::is_outlier));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::loss_z));
LINKS(static_cast<Member<rhea::OutlierGuard, double() const>>(&rhea::OutlierGuard::grad_norm_z));
LINKS(static_cast<Member<rhea::OutlierGuard, std::vector<double>() const>>(&rhea::OutlierGuard::state));
LINKS(static_cast<Member<rhea::OutlierGuard, void(std::span<const double>)>>(&rhea::OutlierGuard::load_state));
static_assert(sizeof(rhea::OutlierGuardOptions) > 0);
SAME(decltype(rhea::OutlierGuardOptions::max_loss_z), double);
SAME(decltype(rhea::OutlierGuardOptions::max_grad_norm_z), double);
SAME(decltype(rhea::OutlierGuardOptions::window), std::size_t);
VALID(rhea::OutlierGuardOptions{.max_loss_z = value<double>(), .max_grad_norm_z = value<double>(), .window = value<std::size_t>()});
}
namespace rhea::compat {
LINKS(static_cast<Pointer<Mesh(const World &, const ParallelismConfig &)>>(&rhea::compat::build_replicated_mesh));
}
#endif

#if (!defined(SECTION) || SECTION == 118)
#include <rhea/train/checkpointer.h>
namespace rhea {
static_assert(sizeof(rhea::Checkpointer) > 0);
LINKS(&construct<rhea::Checkpointer, const TrainConfig &, const World &, const Layout &, RunFolder &, const Tokenizer &>);
LINKS(static_cast<Member<rhea::Checkpointer, std::optional<std::int64_t>(const TrainingState &)>>(&rhea::Checkpointer::load));
LINKS(static_cast<Member<rhea::Checkpointer, const StartingPoint &() const>>(&rhea::Checkpointer::start));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &)>>(&rhea::Checkpointer::save_if_due));
LINKS(static_cast<Member<rhea::Checkpointer, std::string(const TrainingState &, bool)>>(&rhea::Checkpointer::finish));
LINKS(static_cast<Member<rhea::Checkpointer, void(const TrainingState &, const std::filesystem::path &, std::map<std::string, std::string>)>>(&rhea::Checkpointer::save_weights));
LINKS(static_cast<Member<rhea::Checkpointer, void(const std::string &, std::string)>>(&rhea::Checkpointer::add_file));
LINKS(static_cast<Member<rhea::Checkpointer, void(std::chrono::milliseconds)>>(&rhea::Checkpointer::set_retry_pause));
LINKS(&construct<rhea::Checkpointer, const PretrainConfig &, const World &>);
}
#endif

#if (!defined(SECTION) || SECTION == 119)
#include <rhea/train/evaluation/build_evaluator.h>
namespace rhea {
LINKS(static_cast<Pointer<std::shared_ptr<Evaluator>(const FinetuneConfig &, const Pretrained &, RunContext &, ExtraScores)>>(&rhea::build_evaluator));
VALID(rhea::build_evaluator(value<const FinetuneConfig &>(), value<const Pretrained &>(), value<RunContext &>()));
static_assert(sizeof(rhea::ExtraScores) > 0);
SAME(decltype(rhea::ExtraScores::teacher), Model *);
SAME(decltype(rhea::ExtraScores::add_rewards), std::function<void (const Task &, std::span<Outcome>)>);
VALID(rhea::ExtraScores{.teacher = value<Model *>(), .add_rewards = value<std::function<void (const Task &, std::span<Outcome>)>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 120)
#include <rhea/train/gradients.h>
namespace rhea {
static_assert(sizeof(rhea::StepLosses) > 0);
SAME(decltype(rhea::StepLosses::loss_sum), at::Tensor);
SAME(decltype(rhea::StepLosses::valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::global_valid_labels), std::int64_t);
SAME(decltype(rhea::StepLosses::tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::computed_tokens), std::int64_t);
SAME(decltype(rhea::StepLosses::activation_bytes), std::int64_t);
SAME(decltype(rhea::StepLosses::flops), double);
SAME(decltype(rhea::StepLosses::metrics), NamedMetrics);
SAME(decltype(rhea::StepLosses::weighted_labels), double);
VALID(rhea::StepLosses{.loss_sum = value<at::Tensor>(), .valid_labels = value<std::int64_t>(), .global_valid_labels = value<std::int64_t>(), .tokens = value<std::int64_t>(), .computed_tokens = value<std::int64_t>(), .activation_bytes = value<std::int64_t>(), .flops = value<double>(), .metrics = value<NamedMetrics>(), .weighted_labels = value<double>()});
LINKS(static_cast<Pointer<StepLosses(std::span<const StepLosses>)>>(&rhea::sum_of));
SAME(rhea::LossFunction, std::function<at::Tensor (Model &, const Microbatch &)>);
LINKS(static_cast<Pointer<at::Tensor(Model &, const Microbatch &)>>(&rhea::cross_entropy));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const LossFunction &)>>(&rhea::compute_gradients));
VALID(rhea::compute_gradients(value<Model &>(), value<std::span<const Microbatch>>(), value<const Layout &>(), value<MixedPrecision &>()));
LINKS(static_cast<Pointer<StepLosses(Model &, std::span<const Microbatch>, const Layout &, MixedPrecision &, const Objective &)>>(&rhea::compute_gradients));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::named_parameters));
LINKS(static_cast<Pointer<std::vector<NamedTensor>(const Model &)>>(&rhea::trained_parameters));
LINKS(static_cast<Pointer<at::Tensor(const Model &, const Layout &, double)>>(&rhea::gradient_norm));
VALID(rhea::gradient_norm(value<const Model &>(), value<const Layout &>()));
LINKS(static_cast<Pointer<void(Model &, double, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Microbatch(const Batch &, at::Device, bool)>>(&rhea::to_microbatch));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, at::Device, bool)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<at::Tensor(Model &, double)>>(&rhea::clip_gradients));
LINKS(static_cast<Pointer<Update(Optimizer &, double, MixedPrecision &, OutlierGuard *, const StepLosses &, const at::Tensor &, ProcessGroup &, const Progress &)>>(&rhea::run_optimizer_step));
LINKS(static_cast<Pointer<void(Progress &, const StepLosses &, Update, const Model &, std::int64_t, const TrainingClock &, ProcessGroup &)>>(&rhea::advance));
LINKS(static_cast<Pointer<ValidationResult(Model &, DataLoader &, std::int64_t, ProcessGroup &, at::Device, bool)>>(&rhea::validate));
LINKS(static_cast<Pointer<void(Model &, const Tokenizer &, std::int64_t, std::uint64_t)>>(&rhea::print_sample));
LINKS(static_cast<Pointer<void(Model &, const TensorMap &, const std::string &)>>(&rhea::restore_model));
}
#endif

#if (!defined(SECTION) || SECTION == 121)
#include <rhea/train/losses.h>
namespace rhea {
static_assert(sizeof(rhea::GlobalLosses) > 0);
SAME(decltype(rhea::GlobalLosses::mean), double);
SAME(decltype(rhea::GlobalLosses::max), double);
VALID(rhea::GlobalLosses{.mean = value<double>(), .max = value<double>()});
LINKS(static_cast<Pointer<GlobalLosses(const StepLosses &, const Layout &)>>(&rhea::compute_global_losses));
LINKS(static_cast<Pointer<StepTotals(const StepLosses &, const at::Tensor &, double, const Layout &)>>(&rhea::compute_global_losses));
}
#endif

#if (!defined(SECTION) || SECTION == 122)
#include <rhea/train/memory/memory_check.h>
namespace rhea {
static_assert(sizeof(rhea::RunPlace) > 0);
SAME(decltype(rhea::RunPlace::ranks), int);
SAME(decltype(rhea::RunPlace::device), at::Device);
SAME(decltype(rhea::RunPlace::free), FreeMemory);
VALID(rhea::RunPlace{.ranks = value<int>(), .device = value<at::Device>(), .free = value<FreeMemory>()});
LINKS(static_cast<Pointer<RunPlace(int, int, at::Device)>>(&rhea::run_place_here));
LINKS(static_cast<Pointer<double(const World &)>>(&rhea::free_bytes_per_rank));
LINKS(static_cast<Pointer<int(int)>>(&rhea::ranks_on_this_machine));
LINKS(static_cast<Pointer<std::string(const PretrainConfig &, const RunPlace &)>>(&rhea::overrides_that_fit));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const PretrainConfig &, const World &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<MemoryPlan(const FinetuneConfig &, Model &, int, at::Device)>>(&rhea::plan_finetuning));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const RunPlace &)>>(&rhea::check_memory));
LINKS(static_cast<Pointer<void(const FinetuneConfig &, Model &, const World &)>>(&rhea::check_memory));
static_assert(sizeof(rhea::FreeMemory) > 0);
SAME(decltype(rhea::FreeMemory::bytes), double);
SAME(decltype(rhea::FreeMemory::limit), std::string);
VALID(rhea::FreeMemory{.bytes = value<double>(), .limit = value<std::string>()});
}
#endif

#if (!defined(SECTION) || SECTION == 123)
#include <rhea/train/microbatch.h>
namespace rhea {
static_assert(sizeof(rhea::Microbatch) > 0);
SAME(decltype(rhea::Microbatch::inputs), ModelInputs);
SAME(decltype(rhea::Microbatch::labels), at::Tensor);
SAME(decltype(rhea::Microbatch::valid_labels), std::int64_t);
SAME(decltype(rhea::Microbatch::left_out), std::int64_t);
SAME(decltype(rhea::Microbatch::row_hashes), std::vector<std::uint64_t>);
SAME(decltype(rhea::Microbatch::examples), std::vector<ExampleRecord>);
SAME(decltype(rhea::Microbatch::example_of), at::Tensor);
SAME(decltype(rhea::Microbatch::weights), std::shared_ptr<LabelWeights>);
LINKS(static_cast<Member<rhea::Microbatch, std::int64_t() const>>(&rhea::Microbatch::num_computed));
LINKS(static_cast<Member<rhea::Microbatch, std::int64_t() const>>(&rhea::Microbatch::num_tokens));
VALID(rhea::Microbatch{.inputs = value<ModelInputs>(), .labels = value<at::Tensor>(), .valid_labels = value<std::int64_t>(), .left_out = value<std::int64_t>(), .row_hashes = value<std::vector<std::uint64_t>>(), .examples = value<std::vector<ExampleRecord>>(), .example_of = value<at::Tensor>(), .weights = value<std::shared_ptr<LabelWeights>>()});
LINKS(static_cast<Pointer<Microbatch(const Batch &, at::Device)>>(&rhea::to_microbatch));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, at::Device)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<at::Tensor(const Microbatch &, const std::function<double (const ExampleRecord &)> &)>>(&rhea::per_label));
LINKS(static_cast<Pointer<at::Tensor(const Microbatch &)>>(&rhea::label_weights));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(std::span<const Microbatch>, ProcessGroup &)>>(&rhea::count_labels));
}
#endif

#if (!defined(SECTION) || SECTION == 124)
#include <rhea/train/mixed_precision.h>
namespace rhea {
static_assert(sizeof(rhea::MixedPrecision) > 0);
LINKS(&construct<rhea::MixedPrecision, std::string_view, Model &, at::Device>);
LINKS(static_cast<Member<rhea::MixedPrecision, at::Tensor(const at::Tensor &) const>>(&rhea::MixedPrecision::scale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &, ProcessGroup &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const std::vector<at::Tensor> &)>>(&rhea::MixedPrecision::unscale));
LINKS(static_cast<Member<rhea::MixedPrecision, bool() const>>(&rhea::MixedPrecision::found_overflow));
LINKS(static_cast<Member<rhea::MixedPrecision, void()>>(&rhea::MixedPrecision::update));
LINKS(static_cast<Member<rhea::MixedPrecision, std::optional<LossScaleState>() const>>(&rhea::MixedPrecision::state));
LINKS(static_cast<Member<rhea::MixedPrecision, void(const LossScaleState &)>>(&rhea::MixedPrecision::load_state));
LINKS(static_cast<Pointer<std::string_view(std::string_view, at::Device)>>(&rhea::resolve_precision));
LINKS(static_cast<Pointer<void(std::string_view, Model &, at::Device)>>(&rhea::plan_precision));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::uses_int16_matmuls));
LINKS(static_cast<Pointer<void(Model &, const Model &)>>(&rhea::match_int16_matmuls));
static_assert(sizeof(rhea::LossScaleState) > 0);
SAME(decltype(rhea::LossScaleState::scale), double);
SAME(decltype(rhea::LossScaleState::steps_since_change), std::int64_t);
VALID(rhea::LossScaleState{.scale = value<double>(), .steps_since_change = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 125)
#include <rhea/train/objectives/objective.h>
namespace rhea {
static_assert(sizeof(rhea::ObjectiveSums) > 0);
SAME(decltype(rhea::ObjectiveSums::loss), at::Tensor);
SAME(decltype(rhea::ObjectiveSums::metrics), std::vector<at::Tensor>);
VALID(rhea::ObjectiveSums{.loss = value<at::Tensor>(), .metrics = value<std::vector<at::Tensor>>()});
static_assert(sizeof(rhea::Objective) > 0);
SAME(decltype(rhea::Objective::metric_names), std::vector<std::string>);
SAME(decltype(rhea::Objective::normalizer), std::function<std::int64_t (const Microbatch &)>);
SAME(decltype(rhea::Objective::evaluate), std::function<ObjectiveSums (Model &, const Microbatch &)>);
VALID(rhea::Objective{.metric_names = value<std::vector<std::string>>(), .normalizer = value<std::function<std::int64_t (const Microbatch &)>>(), .evaluate = value<std::function<ObjectiveSums (Model &, const Microbatch &)>>()});
LINKS(static_cast<Pointer<Objective(Objective, Model &, double, std::uint64_t, std::int64_t)>>(&rhea::with_dropout));
SAME(rhea::NamedMetrics, std::vector<std::pair<std::string, double>>);
LINKS(static_cast<Pointer<NamedMetrics(const Objective &)>>(&rhea::zero_metrics));
LINKS(static_cast<Pointer<void(NamedMetrics &, const ObjectiveSums &)>>(&rhea::add_metrics));
LINKS(static_cast<Pointer<NamedMetrics(NamedMetrics, std::int64_t, ProcessGroup &)>>(&rhea::mean_metrics));
LINKS(static_cast<Pointer<std::vector<std::int64_t>(const Objective &, std::span<const Microbatch>, ProcessGroup &)>>(&rhea::count_items));
}
#endif

#if (!defined(SECTION) || SECTION == 126)
#include <rhea/train/profiler.h>
namespace rhea {
static_assert(sizeof(rhea::ProfilerOptions) > 0);
SAME(decltype(rhea::ProfilerOptions::summary), bool);
SAME(decltype(rhea::ProfilerOptions::enabled), bool);
SAME(decltype(rhea::ProfilerOptions::folder), std::filesystem::path);
SAME(decltype(rhea::ProfilerOptions::every), std::int64_t);
SAME(decltype(rhea::ProfilerOptions::warmup), std::int64_t);
SAME(decltype(rhea::ProfilerOptions::active), std::int64_t);
VALID(rhea::ProfilerOptions{.summary = value<bool>(), .enabled = value<bool>(), .folder = value<std::filesystem::path>(), .every = value<std::int64_t>(), .warmup = value<std::int64_t>(), .active = value<std::int64_t>()});
static_assert(sizeof(rhea::Profiler) > 0);
LINKS(&construct<rhea::Profiler, ProfilerOptions, int, c10::Device>);
LINKS(static_cast<Member<rhea::Profiler, void(std::int64_t)>>(&rhea::Profiler::begin_step));
LINKS(static_cast<Member<rhea::Profiler, void(std::int64_t)>>(&rhea::Profiler::end_step));
LINKS(static_cast<Member<rhea::Profiler, void(c10::ScalarType)>>(&rhea::Profiler::finish));
}
#endif

#if (!defined(SECTION) || SECTION == 127)
#include <rhea/train/program.h>
namespace rhea {
LINKS(static_cast<Pointer<void(const std::function<void ()> &)>>(&rhea::run_program));
LINKS(static_cast<Pointer<void(const char *, const std::function<void ()> &)>>(&rhea::run_inference_program));
}
#endif

#if (!defined(SECTION) || SECTION == 128)
#include <rhea/train/progress.h>
namespace rhea {
static_assert(sizeof(rhea::Pace) > 0);
static_assert(sizeof(rhea::Pace::Mark) > 0);
SAME(decltype(rhea::Pace::Mark::steps), std::int64_t);
SAME(decltype(rhea::Pace::Mark::seconds), double);
VALID(rhea::Pace::Mark{.steps = value<std::int64_t>(), .seconds = value<double>()});
SAME(decltype(rhea::Pace::steps), std::int64_t);
SAME(decltype(rhea::Pace::begin), rhea::Pace::Mark);
SAME(decltype(rhea::Pace::from), rhea::Pace::Mark);
SAME(decltype(rhea::Pace::halfway), rhea::Pace::Mark);
VALID(rhea::Pace{.steps = value<std::int64_t>(), .begin = value<rhea::Pace::Mark>(), .from = value<rhea::Pace::Mark>(), .halfway = value<rhea::Pace::Mark>()});
static_assert(sizeof(rhea::Progress) > 0);
SAME(decltype(rhea::Progress::step), std::int64_t);
SAME(decltype(rhea::Progress::schedule_step), std::int64_t);
SAME(decltype(rhea::Progress::tokens), std::int64_t);
SAME(decltype(rhea::Progress::flops), double);
SAME(decltype(rhea::Progress::seconds), double);
SAME(decltype(rhea::Progress::loss), double);
SAME(decltype(rhea::Progress::skipped_steps), std::int64_t);
SAME(decltype(rhea::Progress::pace), Pace);
SAME(decltype(rhea::Progress::last_step), std::int64_t);
SAME(decltype(rhea::Progress::last_step_for_seconds), double);
SAME(decltype(rhea::Progress::planned_steps), std::int64_t);
SAME(decltype(rhea::Progress::stopped), bool);
SAME(decltype(rhea::Progress::stopped_early), bool);
SAME(decltype(rhea::Progress::found_last_step), std::int64_t);
SAME(decltype(rhea::Progress::earliest_last_step), std::int64_t);
VALID(rhea::Progress{.step = value<std::int64_t>(), .schedule_step = value<std::int64_t>(), .tokens = value<std::int64_t>(), .flops = value<double>(), .seconds = value<double>(), .loss = value<double>(), .skipped_steps = value<std::int64_t>(), .pace = value<Pace>(), .last_step = value<std::int64_t>(), .last_step_for_seconds = value<double>(), .planned_steps = value<std::int64_t>(), .stopped = value<bool>(), .stopped_early = value<bool>(), .found_last_step = value<std::int64_t>(), .earliest_last_step = value<std::int64_t>()});
static_assert(sizeof(rhea::TrainingClock) > 0);
LINKS(&construct<rhea::TrainingClock, double>);
LINKS(static_cast<Member<rhea::TrainingClock, double() const>>(&rhea::TrainingClock::seconds));
LINKS(static_cast<Member<rhea::TrainingClock, void()>>(&rhea::TrainingClock::start_once));
}
#endif

#if (!defined(SECTION) || SECTION == 129)
#include <rhea/train/run/bookkeeping.h>
namespace rhea {
static_assert(sizeof(rhea::RunParts) > 0);
SAME(decltype(rhea::RunParts::config), const TrainConfig &);
SAME(decltype(rhea::RunParts::world), const World &);
SAME(decltype(rhea::RunParts::layout), const Layout &);
SAME(decltype(rhea::RunParts::tokenizer), const Tokenizer &);
SAME(decltype(rhea::RunParts::state), const TrainingState &);
SAME(decltype(rhea::RunParts::budget), const Budget &);
SAME(decltype(rhea::RunParts::validation), DataLoader *);
VALID(rhea::RunParts{.config = value<const TrainConfig &>(), .world = value<const World &>(), .layout = value<const Layout &>(), .tokenizer = value<const Tokenizer &>(), .state = value<const TrainingState &>(), .budget = value<const Budget &>(), .validation = value<DataLoader *>()});
static_assert(sizeof(rhea::RunContext) > 0);
static_assert(std::is_convertible_v<rhea::RunContext*, RunParts*>);
LINKS(&construct<rhea::RunContext, RunFolder &, const RunParts &>);
SAME(decltype(rhea::RunContext::checkpointer), Checkpointer);
SAME(decltype(rhea::RunContext::log), RunLog);
SAME(decltype(rhea::RunContext::profiler), Profiler);
SAME(decltype(rhea::RunContext::clock), TrainingClock);
SAME(decltype(rhea::RunContext::evaluator), std::shared_ptr<Evaluator>);
SAME(decltype(rhea::RunContext::objective), Objective);
SAME(decltype(rhea::RunContext::validation_freq), std::int64_t);
SAME(decltype(rhea::RunContext::merged_batches), std::optional<std::int64_t>);
SAME(decltype(rhea::RunContext::data_failure), std::string);
LINKS(static_cast<Pointer<std::optional<std::vector<Batch>>(RunContext &, LrSchedule &)>>(&rhea::begin_step));
LINKS(static_cast<Pointer<std::vector<Microbatch>(std::span<const Batch>, RunContext &)>>(&rhea::to_microbatches));
LINKS(static_cast<Pointer<void(RunContext &, const StepLosses &, const StepTotals &, Update, double)>>(&rhea::end_step));
LINKS(static_cast<Pointer<void(RunContext &, bool)>>(&rhea::end_run));
VALID(rhea::end_run(value<RunContext &>()));
LINKS(static_cast<Pointer<void(RunContext &, const StepLosses &, const StepTotals &, double)>>(&rhea::log_step));
LINKS(static_cast<Pointer<void(RunContext &)>>(&rhea::validate_if_due));
}
#endif

#if (!defined(SECTION) || SECTION == 130)
#include <rhea/train/run/finetune_results.h>
namespace rhea {
LINKS(static_cast<Pointer<void(RunContext &, const FinetuneConfig &, const Pretrained &)>>(&rhea::write_results));
}
#endif

#if (!defined(SECTION) || SECTION == 131)
#include <rhea/train/run/prepare_model.h>
namespace rhea {
static_assert(sizeof(rhea::PreparedModel) > 0);
SAME(decltype(rhea::PreparedModel::precision), MixedPrecision);
SAME(decltype(rhea::PreparedModel::layout), Layout);
VALID(rhea::PreparedModel{.precision = value<MixedPrecision>(), .layout = value<Layout>()});
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const Mesh &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const ParallelGroups &)>>(&rhea::prepare_model));
LINKS(static_cast<Pointer<PreparedModel(Model &, const TrainConfig &, const World &, const Mesh &)>>(&rhea::configure_model));
}
#endif

#if (!defined(SECTION) || SECTION == 132)
#include <rhea/train/run_folder.h>
namespace rhea {
static_assert(sizeof(rhea::StartingPoint) > 0);
SAME(decltype(rhea::StartingPoint::checkpoints), std::vector<std::filesystem::path>);
SAME(decltype(rhea::StartingPoint::resumes), bool);
SAME(decltype(rhea::StartingPoint::model_only), bool);
SAME(decltype(rhea::StartingPoint::exclude), std::vector<std::string>);
SAME(decltype(rhea::StartingPoint::tokenizer), std::filesystem::path);
SAME(decltype(rhea::StartingPoint::changes), ChangedSettings);
VALID(rhea::StartingPoint{.checkpoints = value<std::vector<std::filesystem::path>>(), .resumes = value<bool>(), .model_only = value<bool>(), .exclude = value<std::vector<std::string>>(), .tokenizer = value<std::filesystem::path>(), .changes = value<ChangedSettings>()});
static_assert(sizeof(rhea::ResultRules) > 0);
SAME(rhea::ResultRules::Rule, std::function<bool (const std::filesystem::path &, std::int64_t)>);
SAME(decltype(rhea::ResultRules::are_complete), rhea::ResultRules::Rule);
SAME(decltype(rhea::ResultRules::has_stopped_early), rhea::ResultRules::Rule);
VALID(rhea::ResultRules{.are_complete = value<rhea::ResultRules::Rule>(), .has_stopped_early = value<rhea::ResultRules::Rule>()});
static_assert(sizeof(rhea::RunFolder) > 0);
LINKS(&construct<rhea::RunFolder, const PretrainConfig &, const World &>);
LINKS(&construct<rhea::RunFolder, const FinetuneConfig &, const World &>);
SAME(rhea::RunFolder::RequireSameModel, std::function<void (const TrainConfig &, const std::string &, std::string_view)>);
LINKS(&construct<rhea::RunFolder, const TrainConfig &, const World &, rhea::RunFolder::RequireSameModel>);
LINKS(&construct<rhea::RunFolder, const TrainConfig &, const World &, rhea::RunFolder::RequireSameModel, ResultRules>);
LINKS(static_cast<Member<rhea::RunFolder, const StartingPoint &() const>>(&rhea::RunFolder::start));
LINKS(static_cast<Member<rhea::RunFolder, bool() const>>(&rhea::RunFolder::is_writer));
LINKS(static_cast<Member<rhea::RunFolder, void()>>(&rhea::RunFolder::look_again));
LINKS(static_cast<Member<rhea::RunFolder, void(const std::filesystem::path &, bool) const>>(&rhea::RunFolder::stop_if_complete));
VALID(value<rhea::RunFolder&>().rhea::RunFolder::stop_if_complete(value<const std::filesystem::path &>()));
LINKS(static_cast<Member<rhea::RunFolder, void(std::int64_t)>>(&rhea::RunFolder::begin));
LINKS(static_cast<Member<rhea::RunFolder, const std::string &() const>>(&rhea::RunFolder::request));
SAME(rhea::ChangedSettings, std::vector<ChangedSetting>);
static_assert(sizeof(rhea::ChangedSetting) > 0);
SAME(decltype(rhea::ChangedSetting::name), std::string);
SAME(decltype(rhea::ChangedSetting::value), std::string);
SAME(decltype(rhea::ChangedSetting::old_value), std::string);
SAME(decltype(rhea::ChangedSetting::affects), Affects);
VALID(rhea::ChangedSetting{.name = value<std::string>(), .value = value<std::string>(), .old_value = value<std::string>(), .affects = value<Affects>()});
}
#endif

#if (!defined(SECTION) || SECTION == 133)
#include <rhea/train/run_length.h>
namespace rhea {
SAME(decltype(rhea::kOverrun), const double);
LINKS(static_cast<Pointer<void(Progress &, const Budget &, std::optional<std::int64_t>, LrSchedule &)>>(&rhea::plan_run_length));
}
#endif

#if (!defined(SECTION) || SECTION == 134)
#include <rhea/train/run_log.h>
namespace rhea {
static_assert(sizeof(rhea::RunLog) > 0);
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const Tokenizer &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const StepLosses &, double)>>(&rhea::RunLog::count_step));
LINKS(static_cast<Member<rhea::RunLog, bool(const Progress &, const Budget &) const>>(&rhea::RunLog::is_due));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const StepTotals &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const ValidationResult &)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(const MemoryPlan &)>>(&rhea::RunLog::replace_plan));
LINKS(static_cast<Member<rhea::RunLog, void(double)>>(&rhea::RunLog::exclude));
LINKS(static_cast<Member<rhea::RunLog, void(ScoringCost)>>(&rhea::RunLog::expect_scoring));
LINKS(static_cast<Member<rhea::RunLog, std::function<void (double)>(std::string)>>(&rhea::RunLog::show_activity));
LINKS(static_cast<Member<rhea::RunLog, void(std::string)>>(&rhea::RunLog::set_stop_cause));
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const Budget &, const std::string &)>>(&rhea::RunLog::finish));
LINKS(&construct<rhea::RunLog, const TrainConfig &, const World &, const Model &, const std::string &, std::optional<std::int64_t>>);
LINKS(static_cast<Member<rhea::RunLog, void(const Progress &, const GlobalLosses &, const at::Tensor &, double)>>(&rhea::RunLog::log));
LINKS(static_cast<Member<rhea::RunLog, void(Progress, const Budget &, const std::string &, bool)>>(&rhea::RunLog::finish));
static_assert(sizeof(rhea::MemoryPlan) > 0);
SAME(decltype(rhea::MemoryPlan::weights), std::int64_t);
SAME(decltype(rhea::MemoryPlan::gradients), std::int64_t);
SAME(decltype(rhea::MemoryPlan::optimizer), std::int64_t);
SAME(decltype(rhea::MemoryPlan::activations), std::int64_t);
SAME(decltype(rhea::MemoryPlan::buffers), std::int64_t);
SAME(decltype(rhea::MemoryPlan::checkpoint), std::int64_t);
SAME(decltype(rhea::MemoryPlan::program), std::int64_t);
SAME(decltype(rhea::MemoryPlan::peak), std::int64_t);
VALID(rhea::MemoryPlan{.weights = value<std::int64_t>(), .gradients = value<std::int64_t>(), .optimizer = value<std::int64_t>(), .activations = value<std::int64_t>(), .buffers = value<std::int64_t>(), .checkpoint = value<std::int64_t>(), .program = value<std::int64_t>(), .peak = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoringCost) > 0);
SAME(decltype(rhea::ScoringCost::steps_left), std::function<double (std::int64_t, std::int64_t)>);
VALID(rhea::ScoringCost{.steps_left = value<std::function<double (std::int64_t, std::int64_t)>>()});
}
#endif

#if (!defined(SECTION) || SECTION == 135)
#include <rhea/train/sample.h>
namespace rhea {
LINKS(static_cast<Pointer<void(Model &, const Layout &, const Tokenizer &, std::int64_t, std::uint64_t)>>(&rhea::print_sample));
}
#endif

#if (!defined(SECTION) || SECTION == 136)
#include <rhea/train/step.h>
namespace rhea {
static_assert(sizeof(rhea::StepTotals) > 0);
SAME(decltype(rhea::StepTotals::loss), double);
SAME(decltype(rhea::StepTotals::max_loss), double);
SAME(decltype(rhea::StepTotals::gradient_norm), double);
SAME(decltype(rhea::StepTotals::valid_labels), std::int64_t);
SAME(decltype(rhea::StepTotals::tokens), std::int64_t);
SAME(decltype(rhea::StepTotals::diverged_rank), std::int64_t);
SAME(decltype(rhea::StepTotals::seconds), double);
SAME(decltype(rhea::StepTotals::stop_requested), bool);
SAME(decltype(rhea::StepTotals::metrics), std::vector<std::pair<std::string, double>>);
VALID(rhea::StepTotals{.loss = value<double>(), .max_loss = value<double>(), .gradient_norm = value<double>(), .valid_labels = value<std::int64_t>(), .tokens = value<std::int64_t>(), .diverged_rank = value<std::int64_t>(), .seconds = value<double>(), .stop_requested = value<bool>(), .metrics = value<std::vector<std::pair<std::string, double>>>()});
LINKS(static_cast<Pointer<StepTotals(const StepLosses &, const at::Tensor &, double, const Layout &)>>(&rhea::agree_on_step));
LINKS(static_cast<Pointer<bool(ProcessGroup &)>>(&rhea::stop_requested_anywhere));
VALID(rhea::Update::kMade);
VALID(rhea::Update::kSkippedNoTargets);
VALID(rhea::Update::kSkippedOverflow);
VALID(rhea::Update::kSkippedOutlier);
LINKS(static_cast<Pointer<Update(Optimizer &, double, MixedPrecision &, OutlierGuard *, const StepTotals &, const Progress &)>>(&rhea::run_optimizer_step));
LINKS(static_cast<Pointer<void(Progress &, Update)>>(&rhea::count_skipped));
LINKS(static_cast<Pointer<void(Progress &, const StepTotals &, Update, const Model &, std::int64_t)>>(&rhea::advance));
LINKS(static_cast<Pointer<std::string_view(Update)>>(&rhea::name_of));
}
#endif

#if (!defined(SECTION) || SECTION == 137)
#include <rhea/train/training_state.h>
namespace rhea {
static_assert(sizeof(rhea::TrainingState) > 0);
SAME(decltype(rhea::TrainingState::model), Model &);
SAME(decltype(rhea::TrainingState::optimizer), Optimizer &);
SAME(decltype(rhea::TrainingState::progress), Progress &);
SAME(decltype(rhea::TrainingState::loader), DataLoader &);
SAME(decltype(rhea::TrainingState::precision), MixedPrecision &);
SAME(decltype(rhea::TrainingState::guard), OutlierGuard *);
SAME(decltype(rhea::TrainingState::base), std::string);
SAME(decltype(rhea::TrainingState::outer_optimizer), Optimizer *);
VALID(rhea::TrainingState{.model = value<Model &>(), .optimizer = value<Optimizer &>(), .progress = value<Progress &>(), .loader = value<DataLoader &>(), .precision = value<MixedPrecision &>(), .guard = value<OutlierGuard *>(), .base = value<std::string>(), .outer_optimizer = value<Optimizer *>()});
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::fingerprint));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &, const std::string &, bool)>>(&rhea::gather));
VALID(rhea::gather(value<const TrainingState &>()));
LINKS(static_cast<Pointer<Progress(const std::string &)>>(&rhea::progress_of));
LINKS(static_cast<Pointer<std::string(const std::string &)>>(&rhea::request_of));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &, const std::vector<std::string> &)>>(&rhea::restore));
LINKS(static_cast<Pointer<void(const TrainingState &, const Snapshot &, const std::vector<std::string> &, const std::string &)>>(&rhea::restore));
LINKS(static_cast<Pointer<Snapshot(const TrainingState &)>>(&rhea::gather_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_part));
LINKS(static_cast<Pointer<void(const TrainingState &, const std::filesystem::path &)>>(&rhea::restore_model));
}
#endif

#if (!defined(SECTION) || SECTION == 138)
#include <rhea/train/validate.h>
namespace rhea {
SAME(decltype(rhea::kForwardCost), const double);
static_assert(sizeof(rhea::ValidationResult) > 0);
SAME(decltype(rhea::ValidationResult::loss), double);
SAME(decltype(rhea::ValidationResult::targets), std::int64_t);
SAME(decltype(rhea::ValidationResult::tokens), std::int64_t);
SAME(decltype(rhea::ValidationResult::seconds), double);
SAME(decltype(rhea::ValidationResult::metrics), NamedMetrics);
VALID(rhea::ValidationResult{.loss = value<double>(), .targets = value<std::int64_t>(), .tokens = value<std::int64_t>(), .seconds = value<double>(), .metrics = value<NamedMetrics>()});
LINKS(static_cast<Pointer<std::optional<ValidationResult>(Model &, DataLoader &, std::int64_t, const Layout &, at::Device)>>(&rhea::validate));
LINKS(static_cast<Pointer<std::optional<ValidationResult>(Model &, DataLoader &, std::int64_t, const Layout &, at::Device, const Objective &)>>(&rhea::validate));
LINKS(static_cast<Pointer<std::optional<ValidationResult>(Model &, DataLoader &, std::int64_t, const Layout &, at::Device, const Objective &, const std::function<void (double)> &)>>(&rhea::validate));
LINKS(static_cast<Pointer<std::int64_t(DataLoader &, std::int64_t)>>(&rhea::validation_steps));
}
#endif
