#if (!defined(SECTION) || SECTION == 13)
#include <rhea/config/finetune_config.h>
namespace rhea {
static_assert(sizeof(rhea::BaseModelConfig) > 0);
SAME(decltype(rhea::BaseModelConfig::path), std::string);
SAME(decltype(rhea::BaseModelConfig::quantize), std::string);
SAME(decltype(rhea::BaseModelConfig::qat), std::string);
LINKS(static_cast<Member<rhea::BaseModelConfig, void(KeyTable &)>>(&rhea::BaseModelConfig::declare));
VALID(rhea::BaseModelConfig{.path = value<std::string>(), .quantize = value<std::string>(), .qat = value<std::string>()});
static_assert(sizeof(rhea::LoraConfig) > 0);
SAME(decltype(rhea::LoraConfig::kind), std::string);
SAME(decltype(rhea::LoraConfig::rank), std::int64_t);
SAME(decltype(rhea::LoraConfig::alpha), double);
SAME(decltype(rhea::LoraConfig::dropout), double);
SAME(decltype(rhea::LoraConfig::targets), std::vector<std::string>);
SAME(decltype(rhea::LoraConfig::rank_stabilized), bool);
SAME(decltype(rhea::LoraConfig::train_tokens), std::vector<std::string>);
LINKS(static_cast<Member<rhea::LoraConfig, void(KeyTable &)>>(&rhea::LoraConfig::declare));
VALID(rhea::LoraConfig{.kind = value<std::string>(), .rank = value<std::int64_t>(), .alpha = value<double>(), .dropout = value<double>(), .targets = value<std::vector<std::string>>(), .rank_stabilized = value<bool>(), .train_tokens = value<std::vector<std::string>>()});
static_assert(sizeof(rhea::ResultConfig) > 0);
SAME(decltype(rhea::ResultConfig::merged_model), bool);
SAME(decltype(rhea::ResultConfig::answers), std::int64_t);
SAME(decltype(rhea::ResultConfig::answer_tokens), std::int64_t);
SAME(decltype(rhea::ResultConfig::dtype), std::string);
LINKS(static_cast<Member<rhea::ResultConfig, void(KeyTable &)>>(&rhea::ResultConfig::declare));
VALID(rhea::ResultConfig{.merged_model = value<bool>(), .answers = value<std::int64_t>(), .answer_tokens = value<std::int64_t>(), .dtype = value<std::string>()});
static_assert(sizeof(rhea::UnshardedModels) > 0);
VALID(rhea::UnshardedModels::Reference::kNone);
VALID(rhea::UnshardedModels::Reference::kBeforeTraining);
VALID(rhea::UnshardedModels::Reference::kInEveryStep);
SAME(decltype(rhea::UnshardedModels::reference), rhea::UnshardedModels::Reference);
SAME(decltype(rhea::UnshardedModels::generates), bool);
VALID(rhea::UnshardedModels{.reference = value<rhea::UnshardedModels::Reference>(), .generates = value<bool>()});
static_assert(sizeof(rhea::FinetuneDefaults) > 0);
SAME(decltype(rhea::FinetuneDefaults::lora_lr), double);
SAME(decltype(rhea::FinetuneDefaults::full_lr), double);
SAME(decltype(rhea::FinetuneDefaults::tunes_lora), bool);
SAME(decltype(rhea::FinetuneDefaults::hidden_size), std::function<std::int64_t ()>);
SAME(decltype(rhea::FinetuneDefaults::finds_length), bool);
VALID(rhea::FinetuneDefaults{.lora_lr = value<double>(), .full_lr = value<double>(), .tunes_lora = value<bool>(), .hidden_size = value<std::function<std::int64_t ()>>(), .finds_length = value<bool>()});
static_assert(sizeof(rhea::FinetuneConfig) > 0);
static_assert(std::is_convertible_v<rhea::FinetuneConfig*, TrainConfig*>);
SAME(decltype(rhea::FinetuneConfig::model), BaseModelConfig);
SAME(decltype(rhea::FinetuneConfig::adapter), LoraConfig);
SAME(decltype(rhea::FinetuneConfig::result), ResultConfig);
SAME(decltype(rhea::FinetuneConfig::eval), EvaluatorConfig);
SAME(decltype(rhea::FinetuneConfig::extra_weight_bytes), std::int64_t);
SAME(decltype(rhea::FinetuneConfig::dependent_defaults), FinetuneDefaults);
LINKS(&construct<rhea::FinetuneConfig>);
LINKS(static_cast<Member<rhea::FinetuneConfig, void(KeyTable &)>>(&rhea::FinetuneConfig::declare));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::FinetuneConfig::with_defaults));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::model_name));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::result_name));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::base_model));
LINKS(static_cast<Member<rhea::FinetuneConfig, double(double, double) const>>(&rhea::FinetuneConfig::result_bytes));
LINKS(static_cast<Member<rhea::FinetuneConfig, void() const>>(&rhea::FinetuneConfig::check_recipe));
LINKS(static_cast<Member<rhea::FinetuneConfig, UnshardedModels() const>>(&rhea::FinetuneConfig::unsharded_models));
LINKS(static_cast<Member<rhea::FinetuneConfig, std::string() const>>(&rhea::FinetuneConfig::teacher));
LINKS(static_cast<Member<rhea::FinetuneConfig, EvaluatorConfig() const>>(&rhea::FinetuneConfig::resolved_eval));
struct SubclassOfFinetuneConfig : rhea::FinetuneConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string model_name() const override;
  std::string result_name() const override;
  std::string base_model() const override;
  double result_bytes(double, double) const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
  std::string teacher() const override;
  EvaluatorConfig resolved_eval() const override;
};
static_assert(!std::is_abstract_v<SubclassOfFinetuneConfig>);
LINKS(static_cast<Pointer<double(std::int64_t)>>(&rhea::lora_learning_rate));
LINKS(static_cast<Pointer<void(FinetuneConfig &, const KeyTable &, const std::optional<FinetuneConfig> &)>>(&rhea::resolve_defaults));
LINKS(static_cast<Pointer<void(FinetuneConfig &, KeyTable &)>>(&rhea::describe_defaults));
LINKS(static_cast<Pointer<void(KeyTable &)>>(&rhea::settle_learning_rate));
LINKS(static_cast<Pointer<void(KeyTable &)>>(&rhea::settle_precision));
LINKS(static_cast<Pointer<std::optional<FinetuneConfig>(const std::filesystem::path &)>>(&rhea::resumed_config));
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::configures_finetuning));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check_plan));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check_find_length));
LINKS(static_cast<Pointer<void(const FinetuneConfig &)>>(&rhea::check_dropout_layout));
static_assert(sizeof(rhea::TrainConfig) > 0);
SAME(decltype(rhea::TrainConfig::job), JobConfig);
SAME(decltype(rhea::TrainConfig::tokenizer), TokenizerConfig);
SAME(decltype(rhea::TrainConfig::dataset), DatasetConfig);
SAME(decltype(rhea::TrainConfig::training), TrainingConfig);
SAME(decltype(rhea::TrainConfig::optimizer), OptimizerConfig);
SAME(decltype(rhea::TrainConfig::lr_scheduler), LrSchedulerConfig);
SAME(decltype(rhea::TrainConfig::parallelism), ParallelismConfig);
SAME(decltype(rhea::TrainConfig::comm), CommConfig);
SAME(decltype(rhea::TrainConfig::checkpoint), CheckpointConfig);
SAME(decltype(rhea::TrainConfig::activation_checkpoint), ActivationCheckpointConfig);
SAME(decltype(rhea::TrainConfig::validation), ValidationConfig);
SAME(decltype(rhea::TrainConfig::metrics), MetricsConfig);
SAME(decltype(rhea::TrainConfig::profiling), ProfilingConfig);
SAME(decltype(rhea::TrainConfig::debug), DebugConfig);
LINKS(static_cast<Member<rhea::TrainConfig, void(KeyTable &)>>(&rhea::TrainConfig::declare));
LINKS(static_cast<Member<rhea::TrainConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::TrainConfig::with_defaults));
LINKS(static_cast<Member<rhea::TrainConfig, std::string() const>>(&rhea::TrainConfig::result_name));
LINKS(static_cast<Member<rhea::TrainConfig, int() const>>(&rhea::TrainConfig::copies_of_weights));
LINKS(static_cast<Member<rhea::TrainConfig, std::string() const>>(&rhea::TrainConfig::model_name));
LINKS(static_cast<Member<rhea::TrainConfig, std::string() const>>(&rhea::TrainConfig::base_model));
LINKS(static_cast<Member<rhea::TrainConfig, double(double, double) const>>(&rhea::TrainConfig::result_bytes));
struct SubclassOfTrainConfig : rhea::TrainConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string result_name() const override;
  int copies_of_weights() const override;
  std::string model_name() const override;
  std::string base_model() const override;
  double result_bytes(double, double) const override;
  LINKS(static_cast<Member<rhea::TrainConfig, void(KeyTable &)>>(&SubclassOfTrainConfig::declare_training));
};
static_assert(!std::is_abstract_v<SubclassOfTrainConfig>);
static_assert(sizeof(rhea::EvaluatorConfig) > 0);
static_assert(std::is_convertible_v<rhea::EvaluatorConfig*, ScoringConfig*>);
LINKS(&construct<rhea::EvaluatorConfig>);
SAME(decltype(rhea::EvaluatorConfig::enable), bool);
SAME(decltype(rhea::EvaluatorConfig::freq), std::int64_t);
SAME(decltype(rhea::EvaluatorConfig::metric), std::string);
SAME(decltype(rhea::EvaluatorConfig::keep_best), bool);
SAME(decltype(rhea::EvaluatorConfig::patience), std::int64_t);
LINKS(static_cast<Member<rhea::EvaluatorConfig, void(KeyTable &)>>(&rhea::EvaluatorConfig::declare));
static_assert(sizeof(rhea::JobConfig) > 0);
SAME(decltype(rhea::JobConfig::dump_folder), std::string);
SAME(decltype(rhea::JobConfig::description), std::string);
SAME(decltype(rhea::JobConfig::device), std::string);
SAME(decltype(rhea::JobConfig::print_config), bool);
SAME(decltype(rhea::JobConfig::invocation), Invocation);
SAME(decltype(rhea::JobConfig::recipe), std::string);
LINKS(static_cast<Member<rhea::JobConfig, void(KeyTable &)>>(&rhea::JobConfig::declare));
VALID(rhea::JobConfig{.dump_folder = value<std::string>(), .description = value<std::string>(), .device = value<std::string>(), .print_config = value<bool>(), .invocation = value<Invocation>(), .recipe = value<std::string>()});
static_assert(sizeof(rhea::TokenizerConfig) > 0);
SAME(decltype(rhea::TokenizerConfig::path), std::string);
SAME(decltype(rhea::TokenizerConfig::vocab_size), std::int64_t);
LINKS(static_cast<Member<rhea::TokenizerConfig, void(KeyTable &)>>(&rhea::TokenizerConfig::declare));
VALID(rhea::TokenizerConfig{.path = value<std::string>(), .vocab_size = value<std::int64_t>()});
static_assert(sizeof(rhea::DatasetConfig) > 0);
SAME(decltype(rhea::DatasetConfig::path), std::vector<std::string>);
SAME(decltype(rhea::DatasetConfig::weights), std::vector<double>);
SAME(decltype(rhea::DatasetConfig::split), std::string);
SAME(decltype(rhea::DatasetConfig::format), std::string);
SAME(decltype(rhea::DatasetConfig::text_key), std::string);
SAME(decltype(rhea::DatasetConfig::document_start), std::string);
SAME(decltype(rhea::DatasetConfig::column_map), std::vector<std::string>);
SAME(decltype(rhea::DatasetConfig::prompt_template), std::string);
SAME(decltype(rhea::DatasetConfig::chat_template), std::string);
SAME(decltype(rhea::DatasetConfig::chat_date), std::string);
SAME(decltype(rhea::DatasetConfig::train_on), std::string);
SAME(decltype(rhea::DatasetConfig::packing), std::string);
SAME(decltype(rhea::DatasetConfig::overlong), std::string);
SAME(decltype(rhea::DatasetConfig::document_mask), bool);
SAME(decltype(rhea::DatasetConfig::add_bos), std::string);
SAME(decltype(rhea::DatasetConfig::add_eos), bool);
SAME(decltype(rhea::DatasetConfig::shuffle), bool);
SAME(decltype(rhea::DatasetConfig::epochs), std::int64_t);
SAME(decltype(rhea::DatasetConfig::prefetch), std::int64_t);
SAME(decltype(rhea::DatasetConfig::cache_folder), std::string);
SAME(decltype(rhea::DatasetConfig::subset), std::string);
SAME(decltype(rhea::DatasetConfig::small_dataset_epochs), std::int64_t);
SAME(decltype(rhea::DatasetConfig::thinking), std::string);
SAME(decltype(rhea::DatasetConfig::system_prompt), std::string);
SAME(decltype(rhea::DatasetConfig::chat_template_kwargs), std::string);
SAME(decltype(rhea::DatasetConfig::tools), std::string);
SAME(decltype(rhea::DatasetConfig::columns), std::vector<std::string>);
SAME(decltype(rhea::DatasetConfig::weight_column), std::string);
SAME(decltype(rhea::DatasetConfig::streaming), bool);
SAME(decltype(rhea::DatasetConfig::streaming_window_mb), std::int64_t);
LINKS(static_cast<Member<rhea::DatasetConfig, void(KeyTable &)>>(&rhea::DatasetConfig::declare));
VALID(rhea::DatasetConfig{.path = value<std::vector<std::string>>(), .weights = value<std::vector<double>>(), .split = value<std::string>(), .format = value<std::string>(), .text_key = value<std::string>(), .document_start = value<std::string>(), .column_map = value<std::vector<std::string>>(), .prompt_template = value<std::string>(), .chat_template = value<std::string>(), .chat_date = value<std::string>(), .train_on = value<std::string>(), .packing = value<std::string>(), .overlong = value<std::string>(), .document_mask = value<bool>(), .add_bos = value<std::string>(), .add_eos = value<bool>(), .shuffle = value<bool>(), .epochs = value<std::int64_t>(), .prefetch = value<std::int64_t>(), .cache_folder = value<std::string>(), .subset = value<std::string>(), .small_dataset_epochs = value<std::int64_t>(), .thinking = value<std::string>(), .system_prompt = value<std::string>(), .chat_template_kwargs = value<std::string>(), .tools = value<std::string>(), .columns = value<std::vector<std::string>>(), .weight_column = value<std::string>(), .streaming = value<bool>(), .streaming_window_mb = value<std::int64_t>()});
static_assert(sizeof(rhea::TrainingConfig) > 0);
SAME(decltype(rhea::TrainingConfig::local_batch_size), std::int64_t);
SAME(decltype(rhea::TrainingConfig::global_batch_size), std::int64_t);
SAME(decltype(rhea::TrainingConfig::seq_len), std::int64_t);
SAME(decltype(rhea::TrainingConfig::steps), std::int64_t);
SAME(decltype(rhea::TrainingConfig::max_tokens), std::int64_t);
SAME(decltype(rhea::TrainingConfig::max_seconds), double);
SAME(decltype(rhea::TrainingConfig::max_flops), double);
SAME(decltype(rhea::TrainingConfig::target_loss), double);
SAME(decltype(rhea::TrainingConfig::max_norm), double);
SAME(decltype(rhea::TrainingConfig::norm_type), std::string);
SAME(decltype(rhea::TrainingConfig::mixed_precision_param), std::string);
SAME(decltype(rhea::TrainingConfig::accumulate_unsharded), bool);
SAME(decltype(rhea::TrainingConfig::check_memory), bool);
SAME(decltype(rhea::TrainingConfig::share_prefixes), bool);
SAME(decltype(rhea::TrainingConfig::find_length), bool);
SAME(decltype(rhea::TrainingConfig::merge_microbatches), bool);
SAME(decltype(rhea::TrainingConfig::dtype), std::string);
LINKS(static_cast<Member<rhea::TrainingConfig, void(KeyTable &)>>(&rhea::TrainingConfig::declare));
VALID(rhea::TrainingConfig{.local_batch_size = value<std::int64_t>(), .global_batch_size = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .steps = value<std::int64_t>(), .max_tokens = value<std::int64_t>(), .max_seconds = value<double>(), .max_flops = value<double>(), .target_loss = value<double>(), .max_norm = value<double>(), .norm_type = value<std::string>(), .mixed_precision_param = value<std::string>(), .accumulate_unsharded = value<bool>(), .check_memory = value<bool>(), .share_prefixes = value<bool>(), .find_length = value<bool>(), .merge_microbatches = value<bool>(), .dtype = value<std::string>()});
static_assert(sizeof(rhea::OptimizerConfig) > 0);
SAME(decltype(rhea::OptimizerConfig::name), std::string);
SAME(decltype(rhea::OptimizerConfig::lr), double);
SAME(decltype(rhea::OptimizerConfig::beta1), double);
SAME(decltype(rhea::OptimizerConfig::beta2), double);
SAME(decltype(rhea::OptimizerConfig::eps), double);
SAME(decltype(rhea::OptimizerConfig::weight_decay), double);
SAME(decltype(rhea::OptimizerConfig::decay_parameters), std::string);
SAME(decltype(rhea::OptimizerConfig::momentum), double);
SAME(decltype(rhea::OptimizerConfig::skip_loss_zscore), double);
SAME(decltype(rhea::OptimizerConfig::skip_grad_norm_zscore), double);
SAME(decltype(rhea::OptimizerConfig::loraplus_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::embedding_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::muon_lr_ratio), double);
SAME(decltype(rhea::OptimizerConfig::muon_momentum), double);
SAME(decltype(rhea::OptimizerConfig::muon_ns_steps), std::int64_t);
SAME(decltype(rhea::OptimizerConfig::muon_adjust_lr), std::string);
SAME(decltype(rhea::OptimizerConfig::muon_dtype), std::string);
LINKS(static_cast<Member<rhea::OptimizerConfig, void(KeyTable &)>>(&rhea::OptimizerConfig::declare));
LINKS(static_cast<Member<rhea::OptimizerConfig, bool() const>>(&rhea::OptimizerConfig::is_adamw));
VALID(rhea::OptimizerConfig{.name = value<std::string>(), .lr = value<double>(), .beta1 = value<double>(), .beta2 = value<double>(), .eps = value<double>(), .weight_decay = value<double>(), .decay_parameters = value<std::string>(), .momentum = value<double>(), .skip_loss_zscore = value<double>(), .skip_grad_norm_zscore = value<double>(), .loraplus_lr_ratio = value<double>(), .embedding_lr_ratio = value<double>(), .muon_lr_ratio = value<double>(), .muon_momentum = value<double>(), .muon_ns_steps = value<std::int64_t>(), .muon_adjust_lr = value<std::string>(), .muon_dtype = value<std::string>()});
static_assert(sizeof(rhea::LrSchedulerConfig) > 0);
SAME(decltype(rhea::LrSchedulerConfig::warmup_steps), std::int64_t);
SAME(decltype(rhea::LrSchedulerConfig::total_steps), std::int64_t);
SAME(decltype(rhea::LrSchedulerConfig::decay_ratio), double);
SAME(decltype(rhea::LrSchedulerConfig::decay_type), std::string);
SAME(decltype(rhea::LrSchedulerConfig::min_lr_factor), double);
LINKS(static_cast<Member<rhea::LrSchedulerConfig, void(KeyTable &)>>(&rhea::LrSchedulerConfig::declare));
VALID(rhea::LrSchedulerConfig{.warmup_steps = value<std::int64_t>(), .total_steps = value<std::int64_t>(), .decay_ratio = value<double>(), .decay_type = value<std::string>(), .min_lr_factor = value<double>()});
static_assert(sizeof(rhea::ParallelismConfig) > 0);
SAME(decltype(rhea::ParallelismConfig::data_parallel_replicate_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::data_parallel_shard_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::fsdp_reshard_after_forward), std::string);
SAME(decltype(rhea::ParallelismConfig::tensor_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_schedule), std::string);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_layers_per_stage), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_first_stage_less_layers), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::pipeline_parallel_last_stage_less_layers), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::context_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::expert_parallel_degree), std::int64_t);
SAME(decltype(rhea::ParallelismConfig::frozen_weights), std::string);
LINKS(static_cast<Member<rhea::ParallelismConfig, std::int64_t() const>>(&rhea::ParallelismConfig::model_parallel_size));
LINKS(static_cast<Member<rhea::ParallelismConfig, void(KeyTable &)>>(&rhea::ParallelismConfig::declare));
VALID(rhea::ParallelismConfig{.data_parallel_replicate_degree = value<std::int64_t>(), .data_parallel_shard_degree = value<std::int64_t>(), .fsdp_reshard_after_forward = value<std::string>(), .tensor_parallel_degree = value<std::int64_t>(), .pipeline_parallel_degree = value<std::int64_t>(), .pipeline_parallel_schedule = value<std::string>(), .pipeline_parallel_layers_per_stage = value<std::int64_t>(), .pipeline_parallel_first_stage_less_layers = value<std::int64_t>(), .pipeline_parallel_last_stage_less_layers = value<std::int64_t>(), .context_parallel_degree = value<std::int64_t>(), .expert_parallel_degree = value<std::int64_t>(), .frozen_weights = value<std::string>()});
static_assert(sizeof(rhea::CommConfig) > 0);
SAME(decltype(rhea::CommConfig::init_timeout_seconds), std::int64_t);
SAME(decltype(rhea::CommConfig::train_timeout_seconds), std::int64_t);
SAME(decltype(rhea::CommConfig::collectives), std::string);
LINKS(static_cast<Member<rhea::CommConfig, void(KeyTable &)>>(&rhea::CommConfig::declare));
VALID(rhea::CommConfig{.init_timeout_seconds = value<std::int64_t>(), .train_timeout_seconds = value<std::int64_t>(), .collectives = value<std::string>()});
static_assert(sizeof(rhea::CheckpointConfig) > 0);
SAME(decltype(rhea::CheckpointConfig::enable), bool);
SAME(decltype(rhea::CheckpointConfig::folder), std::string);
SAME(decltype(rhea::CheckpointConfig::interval), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::keep_latest_k), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::load_step), std::int64_t);
SAME(decltype(rhea::CheckpointConfig::async_mode), std::string);
SAME(decltype(rhea::CheckpointConfig::initial_load_path), std::string);
SAME(decltype(rhea::CheckpointConfig::initial_load_model_only), bool);
SAME(decltype(rhea::CheckpointConfig::last_save_model_only), bool);
SAME(decltype(rhea::CheckpointConfig::exclude_from_loading), std::vector<std::string>);
LINKS(static_cast<Member<rhea::CheckpointConfig, void(KeyTable &)>>(&rhea::CheckpointConfig::declare));
VALID(rhea::CheckpointConfig{.enable = value<bool>(), .folder = value<std::string>(), .interval = value<std::int64_t>(), .keep_latest_k = value<std::int64_t>(), .load_step = value<std::int64_t>(), .async_mode = value<std::string>(), .initial_load_path = value<std::string>(), .initial_load_model_only = value<bool>(), .last_save_model_only = value<bool>(), .exclude_from_loading = value<std::vector<std::string>>()});
static_assert(sizeof(rhea::ActivationCheckpointConfig) > 0);
SAME(decltype(rhea::ActivationCheckpointConfig::mode), std::string);
SAME(decltype(rhea::ActivationCheckpointConfig::selective_ac_option), std::int64_t);
LINKS(static_cast<Member<rhea::ActivationCheckpointConfig, void(KeyTable &)>>(&rhea::ActivationCheckpointConfig::declare));
VALID(rhea::ActivationCheckpointConfig{.mode = value<std::string>(), .selective_ac_option = value<std::int64_t>()});
static_assert(sizeof(rhea::ValidationConfig) > 0);
SAME(decltype(rhea::ValidationConfig::enable), bool);
SAME(decltype(rhea::ValidationConfig::path), std::string);
SAME(decltype(rhea::ValidationConfig::split), std::string);
SAME(decltype(rhea::ValidationConfig::share), double);
SAME(decltype(rhea::ValidationConfig::freq), std::int64_t);
SAME(decltype(rhea::ValidationConfig::steps), std::int64_t);
SAME(decltype(rhea::ValidationConfig::local_batch_size), std::int64_t);
SAME(decltype(rhea::ValidationConfig::split_by), std::string);
SAME(decltype(rhea::ValidationConfig::max_examples), std::int64_t);
SAME(decltype(rhea::ValidationConfig::max_overhead), double);
LINKS(static_cast<Member<rhea::ValidationConfig, void(KeyTable &)>>(&rhea::ValidationConfig::declare));
VALID(rhea::ValidationConfig{.enable = value<bool>(), .path = value<std::string>(), .split = value<std::string>(), .share = value<double>(), .freq = value<std::int64_t>(), .steps = value<std::int64_t>(), .local_batch_size = value<std::int64_t>(), .split_by = value<std::string>(), .max_examples = value<std::int64_t>(), .max_overhead = value<double>()});
static_assert(sizeof(rhea::MetricsConfig) > 0);
SAME(decltype(rhea::MetricsConfig::log_freq), std::int64_t);
SAME(decltype(rhea::MetricsConfig::enable_tensorboard), bool);
SAME(decltype(rhea::MetricsConfig::save_tb_folder), std::string);
SAME(decltype(rhea::MetricsConfig::disable_color_printing), bool);
SAME(decltype(rhea::MetricsConfig::progress_bar), std::string);
SAME(decltype(rhea::MetricsConfig::final_plot), bool);
SAME(decltype(rhea::MetricsConfig::final_sample_tokens), std::int64_t);
SAME(decltype(rhea::MetricsConfig::enable_wandb), bool);
SAME(decltype(rhea::MetricsConfig::enable_mlflow), bool);
LINKS(static_cast<Member<rhea::MetricsConfig, void(KeyTable &)>>(&rhea::MetricsConfig::declare));
VALID(rhea::MetricsConfig{.log_freq = value<std::int64_t>(), .enable_tensorboard = value<bool>(), .save_tb_folder = value<std::string>(), .disable_color_printing = value<bool>(), .progress_bar = value<std::string>(), .final_plot = value<bool>(), .final_sample_tokens = value<std::int64_t>(), .enable_wandb = value<bool>(), .enable_mlflow = value<bool>()});
static_assert(sizeof(rhea::ProfilingConfig) > 0);
SAME(decltype(rhea::ProfilingConfig::summary), bool);
SAME(decltype(rhea::ProfilingConfig::enable_profiling), bool);
SAME(decltype(rhea::ProfilingConfig::save_traces_folder), std::string);
SAME(decltype(rhea::ProfilingConfig::profile_freq), std::int64_t);
SAME(decltype(rhea::ProfilingConfig::profiler_warmup), std::int64_t);
SAME(decltype(rhea::ProfilingConfig::profiler_active), std::int64_t);
LINKS(static_cast<Member<rhea::ProfilingConfig, void(KeyTable &)>>(&rhea::ProfilingConfig::declare));
VALID(rhea::ProfilingConfig{.summary = value<bool>(), .enable_profiling = value<bool>(), .save_traces_folder = value<std::string>(), .profile_freq = value<std::int64_t>(), .profiler_warmup = value<std::int64_t>(), .profiler_active = value<std::int64_t>()});
static_assert(sizeof(rhea::DebugConfig) > 0);
SAME(decltype(rhea::DebugConfig::seed), std::int64_t);
LINKS(static_cast<Member<rhea::DebugConfig, void(KeyTable &)>>(&rhea::DebugConfig::declare));
VALID(rhea::DebugConfig{.seed = value<std::int64_t>()});
static_assert(sizeof(rhea::ScoringConfig) > 0);
SAME(decltype(rhea::ScoringConfig::kind), std::string);
SAME(decltype(rhea::ScoringConfig::max_examples), std::int64_t);
SAME(decltype(rhea::ScoringConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::ScoringConfig::constrain), bool);
SAME(decltype(rhea::ScoringConfig::batch_size), std::int64_t);
VALID(rhea::ScoringConfig{.kind = value<std::string>(), .max_examples = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .constrain = value<bool>(), .batch_size = value<std::int64_t>()});
struct SubclassOfScoringConfig : rhea::ScoringConfig {
  LINKS(static_cast<Member<rhea::ScoringConfig, void(KeyTable &)>>(&SubclassOfScoringConfig::declare_keys));
};
static_assert(!std::is_abstract_v<SubclassOfScoringConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 14)
#include <rhea/config/finetune_recipes.h>
namespace rhea {
static_assert(sizeof(rhea::FinetuneRecipe) > 0);
SAME(decltype(rhea::FinetuneRecipe::name), std::string_view);
SAME(decltype(rhea::FinetuneRecipe::summary), std::string_view);
SAME(decltype(rhea::FinetuneRecipe::make_config), std::unique_ptr<FinetuneConfig> (*)());
SAME(decltype(rhea::FinetuneRecipe::full_lr), double);
VALID(rhea::FinetuneRecipe{.name = value<std::string_view>(), .summary = value<std::string_view>(), .make_config = value<std::unique_ptr<FinetuneConfig> (*)()>(), .full_lr = value<double>()});
LINKS(static_cast<Pointer<std::span<const FinetuneRecipe>()>>(&rhea::finetune_recipes));
LINKS(static_cast<Pointer<const FinetuneRecipe *(std::string_view)>>(&rhea::find_finetune_recipe));
LINKS(static_cast<Pointer<const FinetuneRecipe *(const std::filesystem::path &)>>(&rhea::finetune_recipe_of));
}
#endif

#if (!defined(SECTION) || SECTION == 15)
#include <rhea/config/generate_config.h>
namespace rhea {
static_assert(sizeof(rhea::WriterConfig) > 0);
SAME(decltype(rhea::WriterConfig::kModelsOwn), const double);
SAME(decltype(rhea::WriterConfig::model), std::string);
SAME(decltype(rhea::WriterConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::WriterConfig::temperature), double);
SAME(decltype(rhea::WriterConfig::top_k), std::int64_t);
SAME(decltype(rhea::WriterConfig::top_p), double);
SAME(decltype(rhea::WriterConfig::repetition_penalty), double);
SAME(decltype(rhea::WriterConfig::seed), std::int64_t);
SAME(decltype(rhea::WriterConfig::dtype), std::string);
SAME(decltype(rhea::WriterConfig::device), std::string);
VALID(rhea::WriterConfig{.model = value<std::string>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .top_k = value<std::int64_t>(), .top_p = value<double>(), .repetition_penalty = value<double>(), .seed = value<std::int64_t>(), .dtype = value<std::string>(), .device = value<std::string>()});
struct SubclassOfWriterConfig : rhea::WriterConfig {
  LINKS(static_cast<Member<rhea::WriterConfig, void(KeyTable &)>>(&SubclassOfWriterConfig::declare_keys));
};
static_assert(!std::is_abstract_v<SubclassOfWriterConfig>);
static_assert(sizeof(rhea::GenerateConfig) > 0);
static_assert(std::is_convertible_v<rhea::GenerateConfig*, WriterConfig*>);
SAME(decltype(rhea::GenerateConfig::prompt), std::string);
SAME(decltype(rhea::GenerateConfig::tokenizer), std::string);
SAME(decltype(rhea::GenerateConfig::num_samples), std::int64_t);
SAME(decltype(rhea::GenerateConfig::checkpoint), std::string);
LINKS(static_cast<Member<rhea::GenerateConfig, void(KeyTable &)>>(&rhea::GenerateConfig::declare));
static_assert(sizeof(rhea::ChatConfig) > 0);
static_assert(std::is_convertible_v<rhea::ChatConfig*, WriterConfig*>);
LINKS(&construct<rhea::ChatConfig>);
SAME(decltype(rhea::ChatConfig::system), std::string);
SAME(decltype(rhea::ChatConfig::chat_template), std::string);
SAME(decltype(rhea::ChatConfig::thinking), bool);
SAME(decltype(rhea::ChatConfig::context), std::int64_t);
SAME(decltype(rhea::ChatConfig::template_kwargs), std::string);
SAME(decltype(rhea::ChatConfig::forces_thinking), bool);
SAME(decltype(rhea::ChatConfig::schema), std::string);
LINKS(static_cast<Member<rhea::ChatConfig, void(KeyTable &)>>(&rhea::ChatConfig::declare));
LINKS(static_cast<Pointer<void(const GenerateConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const ChatConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(GenerateConfig &)>>(&rhea::check));
}
#endif

#if (!defined(SECTION) || SECTION == 16)
#include <rhea/config/key_table.h>
namespace rhea {
static_assert(sizeof(rhea::Limits) > 0);
SAME(decltype(rhea::Limits::least), double);
SAME(decltype(rhea::Limits::most), double);
SAME(decltype(rhea::Limits::above_least), bool);
SAME(decltype(rhea::Limits::below_most), bool);
SAME(decltype(rhea::Limits::choices), std::vector<std::string>);
VALID(rhea::Limits{.least = value<double>(), .most = value<double>(), .above_least = value<bool>(), .below_most = value<bool>(), .choices = value<std::vector<std::string>>()});
LINKS(static_cast<Pointer<Limits(double)>>(&rhea::at_least));
LINKS(static_cast<Pointer<Limits(double)>>(&rhea::greater_than));
LINKS(static_cast<Pointer<Limits(double, double)>>(&rhea::between));
LINKS(static_cast<Pointer<Limits(std::vector<std::string>)>>(&rhea::one_of));
VALID(rhea::Saved::kAsIs);
VALID(rhea::Saved::kAbsolutePath);
VALID(rhea::Saved::kPathOrName);
VALID(rhea::Saved::kNever);
VALID(rhea::Affects::kTraining);
VALID(rhea::Affects::kLength);
VALID(rhea::Affects::kResults);
VALID(rhea::Affects::kNothing);
SAME(rhea::Field, std::variant<bool *, std::int64_t *, double *, std::string *, std::vector<std::string> *, std::vector<double> *>);
SAME(rhea::Value, std::variant<bool, std::int64_t, double, std::string, std::vector<std::string>, std::vector<double>>);
static_assert(sizeof(rhea::Key) > 0);
SAME(decltype(rhea::Key::section), std::string);
SAME(decltype(rhea::Key::name), std::string);
SAME(decltype(rhea::Key::field), Field);
SAME(decltype(rhea::Key::help), std::string);
SAME(decltype(rhea::Key::limits), Limits);
SAME(decltype(rhea::Key::default_value), std::string);
SAME(decltype(rhea::Key::saved), Saved);
SAME(decltype(rhea::Key::is_given), bool);
SAME(decltype(rhea::Key::origin), std::string);
SAME(decltype(rhea::Key::affects), Affects);
SAME(decltype(rhea::Key::default_note), std::string);
LINKS(static_cast<Member<rhea::Key, std::string() const>>(&rhea::Key::full_name));
LINKS(static_cast<Member<rhea::Key, void(const Value &, const std::string &)>>(&rhea::Key::set));
LINKS(static_cast<Member<rhea::Key, void(std::string_view, const std::string &)>>(&rhea::Key::set_from_text));
VALID(rhea::Key{.section = value<std::string>(), .name = value<std::string>(), .field = value<Field>(), .help = value<std::string>(), .limits = value<Limits>(), .default_value = value<std::string>(), .saved = value<Saved>(), .is_given = value<bool>(), .origin = value<std::string>(), .affects = value<Affects>(), .default_note = value<std::string>()});
static_assert(sizeof(rhea::SectionHelp) > 0);
SAME(decltype(rhea::SectionHelp::name), std::string);
SAME(decltype(rhea::SectionHelp::help), std::string);
VALID(rhea::SectionHelp{.name = value<std::string>(), .help = value<std::string>()});
static_assert(sizeof(rhea::Setting) > 0);
SAME(decltype(rhea::Setting::name), std::string);
SAME(decltype(rhea::Setting::value), std::string);
SAME(decltype(rhea::Setting::default_value), std::string);
SAME(decltype(rhea::Setting::affects), Affects);
VALID(rhea::Setting{.name = value<std::string>(), .value = value<std::string>(), .default_value = value<std::string>(), .affects = value<Affects>()});
static_assert(sizeof(rhea::Invocation) > 0);
SAME(decltype(rhea::Invocation::command), std::string);
SAME(decltype(rhea::Invocation::sections), std::vector<std::pair<std::string, std::string>>);
SAME(decltype(rhea::Invocation::settings), std::vector<Setting>);
SAME(decltype(rhea::Invocation::source), std::string);
VALID(rhea::Invocation{.command = value<std::string>(), .sections = value<std::vector<std::pair<std::string, std::string>>>(), .settings = value<std::vector<Setting>>(), .source = value<std::string>()});
static_assert(sizeof(rhea::KeyTable) > 0);
LINKS(static_cast<Member<rhea::KeyTable, void(std::string, std::string)>>(&rhea::KeyTable::section));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string, Field, std::string, Limits, Saved)>>(&rhea::KeyTable::add));
VALID(value<rhea::KeyTable&>().rhea::KeyTable::add(value<std::string>(), value<Field>(), value<std::string>()));
LINKS(static_cast<Member<rhea::KeyTable, void(Affects, std::initializer_list<std::string_view>)>>(&rhea::KeyTable::set_affects));
VALID(value<rhea::KeyTable&>().rhea::KeyTable::set_affects(value<Affects>()));
static_assert(sizeof(rhea::KeyTable::DependentDefaults) > 0);
SAME(decltype(rhea::KeyTable::DependentDefaults::resolve), std::function<void (KeyTable &)>);
SAME(decltype(rhea::KeyTable::DependentDefaults::describe), std::function<void (KeyTable &)>);
VALID(rhea::KeyTable::DependentDefaults{.resolve = value<std::function<void (KeyTable &)>>(), .describe = value<std::function<void (KeyTable &)>>()});
LINKS(static_cast<Member<rhea::KeyTable, void(rhea::KeyTable::DependentDefaults)>>(&rhea::KeyTable::set_dependent_defaults));
LINKS(static_cast<Member<rhea::KeyTable, void()>>(&rhea::KeyTable::resolve_defaults));
LINKS(static_cast<Member<rhea::KeyTable, void()>>(&rhea::KeyTable::describe_defaults));
LINKS(static_cast<Member<rhea::KeyTable, void(Invocation *)>>(&rhea::KeyTable::record_invocation));
LINKS(static_cast<Member<rhea::KeyTable, Invocation *() const>>(&rhea::KeyTable::invocation));
LINKS(static_cast<Member<rhea::KeyTable, const std::vector<SectionHelp> &() const>>(&rhea::KeyTable::sections));
LINKS(static_cast<Member<rhea::KeyTable, const std::vector<Key> &() const>>(&rhea::KeyTable::keys));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::has_section));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::has_key));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::is_given));
LINKS(static_cast<Member<rhea::KeyTable, std::vector<std::string>(std::string_view) const>>(&rhea::KeyTable::keys_named));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, const std::string &) const>>(&rhea::KeyTable::require_section));
LINKS(static_cast<Member<rhea::KeyTable, Key &(std::string_view, std::string_view, const std::string &)>>(&rhea::KeyTable::require_key));
LINKS(static_cast<Member<rhea::KeyTable, void()>>(&rhea::KeyTable::allow_other_sections));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view) const>>(&rhea::KeyTable::ignores));
LINKS(static_cast<Member<rhea::KeyTable, void()>>(&rhea::KeyTable::allow_other_keys));
LINKS(static_cast<Member<rhea::KeyTable, bool(std::string_view, std::string_view) const>>(&rhea::KeyTable::ignores));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, std::string_view, const Value &, const std::string &)>>(&rhea::KeyTable::set));
LINKS(static_cast<Member<rhea::KeyTable, void(std::string_view, std::string_view, std::string_view, const std::string &)>>(&rhea::KeyTable::set_from_text));
LINKS(static_cast<Member<rhea::KeyTable, const Key &(std::string_view, std::string_view, const std::string &) const>>(&rhea::KeyTable::require_key));
LINKS(static_cast<Member<rhea::KeyTable, const std::string &(std::string_view) const>>(&rhea::KeyTable::origin));
LINKS(static_cast<Pointer<std::string(const Key &)>>(&rhea::expectation));
LINKS(static_cast<Pointer<std::string(const Field &)>>(&rhea::to_toml));
LINKS(static_cast<Pointer<std::string(const Value &)>>(&rhea::to_toml));
LINKS(static_cast<Pointer<Limits(double, double)>>(&rhea::above_and_at_most));
}
#endif

#if (!defined(SECTION) || SECTION == 17)
#include <rhea/config/parse.h>
namespace rhea {
static_assert(sizeof(rhea::Program) > 0);
SAME(decltype(rhea::Program::name), std::string);
SAME(decltype(rhea::Program::summary), std::string);
VALID(rhea::Program{.name = value<std::string>(), .summary = value<std::string>()});
LINKS(static_cast<Pointer<bool(KeyTable &, const Program &, std::span<const std::string>)>>(&rhea::parse_arguments));
LINKS(static_cast<Pointer<bool(std::span<const std::string>)>>(&rhea::asks_for_help));
LINKS(static_cast<Pointer<std::vector<std::string>(std::vector<std::string> &, std::string_view)>>(&rhea::take_values));
LINKS(static_cast<Pointer<void(KeyTable &, std::span<const std::string>)>>(&rhea::apply_overrides));
namespace by_name { using rhea::key_table_of; }
LINKS(static_cast<Pointer<void(const KeyTable &, const std::string &)>>(&rhea::note_invocation));
namespace by_name { using rhea::parse_config; }
namespace by_name { using rhea::check_arguments; }
LINKS(static_cast<Pointer<std::string(const KeyTable &)>>(&rhea::to_toml));
namespace by_name { using rhea::config_to_toml; }
LINKS(static_cast<Pointer<std::string(const KeyTable &, const Program &)>>(&rhea::help_text));
LINKS(static_cast<Pointer<std::string(const KeyTable &, const Program &)>>(&rhea::help_markdown));
}
#endif

#if (!defined(SECTION) || SECTION == 18)
#include <rhea/config/pretrain_config.h>
namespace rhea {
static_assert(sizeof(rhea::ModelConfig) > 0);
SAME(decltype(rhea::ModelConfig::name), std::string);
SAME(decltype(rhea::ModelConfig::flavor), std::string);
SAME(decltype(rhea::ModelConfig::vocab_size), std::int64_t);
SAME(decltype(rhea::ModelConfig::depth_init), bool);
SAME(decltype(rhea::ModelConfig::qk_norm), bool);
SAME(decltype(rhea::ModelConfig::tie_embeddings), std::string);
SAME(decltype(rhea::ModelConfig::custom), std::function<std::unique_ptr<Model> (const PretrainConfig &)>);
SAME(decltype(rhea::ModelConfig::document_mask), bool);
LINKS(static_cast<Member<rhea::ModelConfig, void(KeyTable &)>>(&rhea::ModelConfig::declare));
VALID(rhea::ModelConfig{.name = value<std::string>(), .flavor = value<std::string>(), .vocab_size = value<std::int64_t>(), .depth_init = value<bool>(), .qk_norm = value<bool>(), .tie_embeddings = value<std::string>(), .custom = value<std::function<std::unique_ptr<Model> (const PretrainConfig &)>>(), .document_mask = value<bool>()});
static_assert(sizeof(rhea::PretrainConfig) > 0);
static_assert(std::is_convertible_v<rhea::PretrainConfig*, TrainConfig*>);
SAME(decltype(rhea::PretrainConfig::model), ModelConfig);
LINKS(static_cast<Member<rhea::PretrainConfig, void(KeyTable &)>>(&rhea::PretrainConfig::declare));
LINKS(static_cast<Member<rhea::PretrainConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::PretrainConfig::with_defaults));
LINKS(static_cast<Member<rhea::PretrainConfig, std::string() const>>(&rhea::PretrainConfig::model_name));
struct SubclassOfPretrainConfig : rhea::PretrainConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  std::string model_name() const override;
};
static_assert(!std::is_abstract_v<SubclassOfPretrainConfig>);
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check));
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check_data));
LINKS(static_cast<Pointer<void(const PretrainConfig &)>>(&rhea::check_plan));
LINKS(static_cast<Pointer<void(PretrainConfig &)>>(&rhea::check));
}
#endif

#if (!defined(SECTION) || SECTION == 19)
#include <rhea/config/recipes/distill_config.h>
namespace rhea {
static_assert(sizeof(rhea::DistillationConfig) > 0);
SAME(decltype(rhea::DistillationConfig::teacher), std::string);
SAME(decltype(rhea::DistillationConfig::loss), std::string);
SAME(decltype(rhea::DistillationConfig::temperature), double);
LINKS(static_cast<Member<rhea::DistillationConfig, void(KeyTable &)>>(&rhea::DistillationConfig::declare));
VALID(rhea::DistillationConfig{.teacher = value<std::string>(), .loss = value<std::string>(), .temperature = value<double>()});
static_assert(sizeof(rhea::DistillConfig) > 0);
static_assert(std::is_convertible_v<rhea::DistillConfig*, FinetuneConfig*>);
SAME(decltype(rhea::DistillConfig::distill), DistillationConfig);
LINKS(&construct<rhea::DistillConfig>);
LINKS(static_cast<Member<rhea::DistillConfig, void(KeyTable &)>>(&rhea::DistillConfig::declare));
LINKS(static_cast<Member<rhea::DistillConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DistillConfig::with_defaults));
LINKS(static_cast<Member<rhea::DistillConfig, void() const>>(&rhea::DistillConfig::check_recipe));
LINKS(static_cast<Member<rhea::DistillConfig, std::string() const>>(&rhea::DistillConfig::teacher));
struct SubclassOfDistillConfig : rhea::DistillConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
  std::string teacher() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDistillConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 20)
#include <rhea/config/recipes/dpo_config.h>
namespace rhea {
static_assert(sizeof(rhea::PreferenceLossConfig) > 0);
SAME(decltype(rhea::PreferenceLossConfig::loss), std::string);
SAME(decltype(rhea::PreferenceLossConfig::beta), double);
SAME(decltype(rhea::PreferenceLossConfig::simpo_gamma), double);
LINKS(static_cast<Member<rhea::PreferenceLossConfig, void(KeyTable &)>>(&rhea::PreferenceLossConfig::declare));
LINKS(static_cast<Member<rhea::PreferenceLossConfig, double() const>>(&rhea::PreferenceLossConfig::resolved_beta));
LINKS(static_cast<Member<rhea::PreferenceLossConfig, bool() const>>(&rhea::PreferenceLossConfig::needs_reference));
VALID(rhea::PreferenceLossConfig{.loss = value<std::string>(), .beta = value<double>(), .simpo_gamma = value<double>()});
static_assert(sizeof(rhea::DpoConfig) > 0);
static_assert(std::is_convertible_v<rhea::DpoConfig*, FinetuneConfig*>);
SAME(decltype(rhea::DpoConfig::dpo), PreferenceLossConfig);
LINKS(&construct<rhea::DpoConfig>);
LINKS(static_cast<Member<rhea::DpoConfig, void(KeyTable &)>>(&rhea::DpoConfig::declare));
LINKS(static_cast<Member<rhea::DpoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::DpoConfig::with_defaults));
LINKS(static_cast<Member<rhea::DpoConfig, void() const>>(&rhea::DpoConfig::check_recipe));
LINKS(static_cast<Member<rhea::DpoConfig, UnshardedModels() const>>(&rhea::DpoConfig::unsharded_models));
struct SubclassOfDpoConfig : rhea::DpoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDpoConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 21)
#include <rhea/config/recipes/grpo_config.h>
namespace rhea {
static_assert(sizeof(rhea::GrpoSection) > 0);
SAME(decltype(rhea::GrpoSection::rewards), std::vector<std::string>);
SAME(decltype(rhea::GrpoSection::reward_weights), std::vector<double>);
SAME(decltype(rhea::GrpoSection::regex), std::string);
SAME(decltype(rhea::GrpoSection::reward_command), std::string);
SAME(decltype(rhea::GrpoSection::reward_timeout_seconds), double);
SAME(decltype(rhea::GrpoSection::group_size), std::int64_t);
SAME(decltype(rhea::GrpoSection::max_new_tokens), std::int64_t);
SAME(decltype(rhea::GrpoSection::temperature), double);
SAME(decltype(rhea::GrpoSection::beta), double);
SAME(decltype(rhea::GrpoSection::loss), std::string);
SAME(decltype(rhea::GrpoSection::scale_rewards), bool);
SAME(decltype(rhea::GrpoSection::rollout_batch_size), std::int64_t);
SAME(decltype(rhea::GrpoSection::save_completions_freq), std::int64_t);
SAME(decltype(rhea::GrpoSection::reward_directory), std::string);
LINKS(static_cast<Member<rhea::GrpoSection, void(KeyTable &)>>(&rhea::GrpoSection::declare));
VALID(rhea::GrpoSection{.rewards = value<std::vector<std::string>>(), .reward_weights = value<std::vector<double>>(), .regex = value<std::string>(), .reward_command = value<std::string>(), .reward_timeout_seconds = value<double>(), .group_size = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .temperature = value<double>(), .beta = value<double>(), .loss = value<std::string>(), .scale_rewards = value<bool>(), .rollout_batch_size = value<std::int64_t>(), .save_completions_freq = value<std::int64_t>(), .reward_directory = value<std::string>()});
static_assert(sizeof(rhea::GrpoConfig) > 0);
static_assert(std::is_convertible_v<rhea::GrpoConfig*, FinetuneConfig*>);
SAME(decltype(rhea::GrpoConfig::grpo), GrpoSection);
LINKS(&construct<rhea::GrpoConfig>);
LINKS(static_cast<Member<rhea::GrpoConfig, void(KeyTable &)>>(&rhea::GrpoConfig::declare));
LINKS(static_cast<Member<rhea::GrpoConfig, std::unique_ptr<TrainConfig>() const>>(&rhea::GrpoConfig::with_defaults));
LINKS(static_cast<Member<rhea::GrpoConfig, void() const>>(&rhea::GrpoConfig::check_recipe));
LINKS(static_cast<Member<rhea::GrpoConfig, UnshardedModels() const>>(&rhea::GrpoConfig::unsharded_models));
LINKS(static_cast<Member<rhea::GrpoConfig, EvaluatorConfig() const>>(&rhea::GrpoConfig::resolved_eval));
struct SubclassOfGrpoConfig : rhea::GrpoConfig {
  void declare(KeyTable &) override;
  std::unique_ptr<TrainConfig> with_defaults() const override;
  void check_recipe() const override;
  UnshardedModels unsharded_models() const override;
  EvaluatorConfig resolved_eval() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGrpoConfig>);
}
#endif

#if (!defined(SECTION) || SECTION == 22)
#include <rhea/config/serve_config.h>
namespace rhea {
static_assert(sizeof(rhea::ServeConfig) > 0);
SAME(decltype(rhea::ServeConfig::models), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::names), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::with_base), bool);
SAME(decltype(rhea::ServeConfig::chat_template), std::string);
SAME(decltype(rhea::ServeConfig::dtype), std::string);
SAME(decltype(rhea::ServeConfig::device), std::string);
SAME(decltype(rhea::ServeConfig::host), std::string);
SAME(decltype(rhea::ServeConfig::port), std::int64_t);
SAME(decltype(rhea::ServeConfig::api_key), std::string);
SAME(decltype(rhea::ServeConfig::allowed_hosts), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::allowed_origins), std::vector<std::string>);
SAME(decltype(rhea::ServeConfig::context), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_new_tokens), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_batch), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_requests), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_body_mib), std::int64_t);
SAME(decltype(rhea::ServeConfig::cache_mib), std::int64_t);
SAME(decltype(rhea::ServeConfig::max_receive_seconds), std::int64_t);
LINKS(static_cast<Member<rhea::ServeConfig, void(KeyTable &)>>(&rhea::ServeConfig::declare));
VALID(rhea::ServeConfig{.models = value<std::vector<std::string>>(), .names = value<std::vector<std::string>>(), .with_base = value<bool>(), .chat_template = value<std::string>(), .dtype = value<std::string>(), .device = value<std::string>(), .host = value<std::string>(), .port = value<std::int64_t>(), .api_key = value<std::string>(), .allowed_hosts = value<std::vector<std::string>>(), .allowed_origins = value<std::vector<std::string>>(), .context = value<std::int64_t>(), .max_new_tokens = value<std::int64_t>(), .max_batch = value<std::int64_t>(), .max_requests = value<std::int64_t>(), .max_body_mib = value<std::int64_t>(), .cache_mib = value<std::int64_t>(), .max_receive_seconds = value<std::int64_t>()});
LINKS(static_cast<Pointer<void(const ServeConfig &)>>(&rhea::check));
}
#endif
