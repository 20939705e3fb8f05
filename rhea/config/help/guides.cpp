#include "rhea/config/help/guides.h"

#include "rhea/config/eval_config.h"
#include "rhea/config/generate_config.h"
#include "rhea/config/parse.h"
#include "rhea/config/pretrain_config.h"
#include "rhea/config/recipes/classifier_config.h"
#include "rhea/config/recipes/distill_config.h"
#include "rhea/config/recipes/dpo_config.h"
#include "rhea/config/recipes/grpo_config.h"
#include "rhea/config/recipes/predict_config.h"
#include "rhea/config/serve_config.h"

namespace rhea {
namespace {

constexpr KeyNote kFolderNote = {"job.dump_folder", "the run's folder; the same command resumes it"};
constexpr KeyNote kRateNote = {"optimizer.lr", "peak learning rate"};
constexpr KeyNote kSeqLenNote = {"training.seq_len", "sequence length in tokens"};
constexpr KeyNote kFittedLengthMeaning = {
    "training.seq_len",
    "sequence length in tokens; longer sequences take more memory and time. In rhea finetune and rhea dpo, the "
    "default grows until the examples fit, within the model's context and the free memory. For LoRA on a small table, rhea "
    "finetune lowers it to about five rows, and the learning rate with it"};
constexpr KeyNote kStepsNote = {"training.steps", "steps to train for"};
constexpr KeyNote kEpochsNote = {"dataset.epochs", "passes over the data; -1: the run chooses"};
constexpr KeyNote kFixedEpochsMeaning = {
    "dataset.epochs",
    "stop after this many passes over the data (in a mixture, over any one of the paths); 0: no limit; -1: 2, or "
    "more for a small dataset"};

template <class Config>
RecipeGuide guide_of(std::string_view name) {
  RecipeGuide guide{.name = name};
  Config config;
  const KeyTable table = key_table_of(config);
  for (const Key& key : table.keys()) {
    guide.keys.insert(key.full_name());
  }
  return guide;
}

void add_rejected(RecipeGuide& guide, std::initializer_list<std::string_view> settings) {
  guide.rejected.insert(guide.rejected.end(), settings);
}

void reject_pairs_and_prompts(RecipeGuide& guide) {
  add_rejected(guide, {"dataset.format=preference", "dataset.format=preference_text", "dataset.format=prompt"});
  guide.meanings.push_back(
      {"dataset.format",
       "auto: detect chat or text from the first record of each path; text: plain text; chat: OpenAI messages, ShareGPT, Alpaca, "
       "prompt/completion or question/answer, rendered with the chat template; instruct: prompt_template and a response, without "
       "the chat template"});
}

RecipeGuide pretrain_guide() {
  RecipeGuide guide = guide_of<PretrainConfig>("pretrain");
  guide.keys.erase("dataset.skip_steps");  // which replicas lack
  guide.examples = {"--config llama3/auto dataset.path=my_texts/ training.max_seconds=300",
                    "--config llama3/134M dataset.path=my_texts/ training.steps=5000"};
  guide.main_settings = {{"dataset.path", "required: files or folders of text, .jsonl or .parquet"},
                         kFolderNote,
                         {"model.name", "llama3, gpt2, qwen3, qwen3_moe or deepseek_v3"},
                         {"model.flavor", "the model size, such as 134M or 8B"},
                         {"tokenizer.path", "a tokenizer; without it, one is trained on the dataset"},
                         kStepsNote,
                         kSeqLenNote,
                         {"training.local_batch_size", "sequences per microbatch; lower it to save memory"},
                         {"training.global_batch_size", "sequences per step; -1: one microbatch per rank"},
                         kRateNote,
                         {"lr_scheduler.warmup_steps", "steps until the peak learning rate"},
                         {"checkpoint.interval", "steps between checkpoints"}};
  guide.meanings = {kFixedEpochsMeaning};
  guide.rule_subjects = {"pre-training"};
  guide.rejected = {"parallelism.frozen_weights", "parallelism.inference_weights"};
  reject_pairs_and_prompts(guide);
  return guide;
}

template <class Config>
RecipeGuide finetuning_guide(std::string_view name, std::initializer_list<KeyNote> own_settings) {
  RecipeGuide guide = guide_of<Config>(name);
  guide.main_settings = {{"model.path", "required: a name on the hub, a folder, a GGUF file or a run"},
                         kFolderNote,
                         {"validation.path", "examples to score on; without it, some of the data is held out"},
                         kRateNote,
                         kSeqLenNote,
                         {"adapter.kind", "lora, dora, or none for full fine-tuning"},
                         {"adapter.rank", "LoRA rank (r)"},
                         {"model.quantize", "QLoRA: q8_0 or q4_0 save memory"}};
  guide.main_settings.insert(guide.main_settings.begin() + 1, own_settings);
  guide.meanings = {
      {"tokenizer.path",
       "a tokenizer.json, .model, .tiktoken or tekken.json, a folder with one, or a run's folder; empty: the model's own"},
      {"dataset.cache_folder", "folder for tokenized data, shared by all runs"},
      {"checkpoint.enable", "save checkpoints and resume from them; false: only a run that reaches its end leaves a model"},
      {"metrics.final_plot", "draw the loss at the end; a terminal shows it only if this key or --verbose is given"}};
  guide.rule_subjects = {"fine-tuning"};
  guide.rejected = {"tokenizer.vocab_size", "metrics.final_sample_tokens", "checkpoint.exclude_from_loading=tokenizer",
                    "dataset.streaming_window_mb", "eval.kind=completion"};
  guide.meanings.push_back({"eval.kind",
                            "how responses are scored. generation: exact match and token F1; labels: accuracy and confusions; "
                            "auto: labels if the responses are a closed set, except in GRPO"});
  return guide;
}

RecipeGuide sft_guide() {
  RecipeGuide guide = finetuning_guide<SftConfig>(
      "finetune", {{"dataset.path", "required: a table, chats or text (.csv, .xlsx, .jsonl, .parquet, ...)"},
                   {"dataset.inputs", "the columns of a table that the model reads"},
                   {"dataset.outputs", "the columns that it learns to fill in"},
                   kEpochsNote});
  guide.examples = {"model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl",
                    "model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=tickets.csv dataset.inputs=subject,body "
                    "dataset.outputs=team,priority job.dump_folder=outputs/tickets"};
  guide.meanings.push_back(kFittedLengthMeaning);
  reject_pairs_and_prompts(guide);
  return guide;
}

RecipeGuide dpo_guide() {
  RecipeGuide guide = finetuning_guide<DpoConfig>("dpo", {{"dataset.path", "required: records with prompt, chosen and rejected"},
                                                          {"dpo.loss", "sigmoid_sft, sigmoid (plain DPO), ipo, simpo or orpo"},
                                                          {"dpo.beta", "scales the rewards; 0: 0.1, or 2 for simpo"},
                                                          kEpochsNote});
  guide.examples = {"model.path=outputs/mine dataset.path=pairs.jsonl job.dump_folder=outputs/dpo"};
  guide.rule_subjects.emplace_back("rhea dpo");
  guide.meanings.push_back(kFittedLengthMeaning);
  guide.meanings.push_back(kFixedEpochsMeaning);
  guide.meanings.push_back(
      {"dataset.format", "preference: chosen and rejected conversations; preference_text: the same without the chat template"});
  add_rejected(guide, {"dataset.format=text", "dataset.format=instruct", "dataset.format=chat", "dataset.format=prompt",
                       "dataset.format=auto", "dataset.packing=concat", "dataset.overlong=split", "dataset.text_key",
                       "dataset.document_start", "dataset.prompt_template", "dataset.inputs", "dataset.outputs",
                       "dataset.output_kinds", "dataset.empty_rows", "dataset.response_form", "dataset.constrain_copies"});
  return guide;
}

RecipeGuide distill_guide() {
  RecipeGuide guide =
      finetuning_guide<DistillConfig>("distill", {{"distill.teacher", "required: the model to imitate, with the same tokenizer"},
                                                  {"dataset.path", "required: chats or text"},
                                                  {"distill.loss", "forward_kl or reverse_kl"},
                                                  kEpochsNote});
  guide.examples = {
      "model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=chats.jsonl "
      "distill.teacher=HuggingFaceTB/SmolLM2-360M-Instruct job.dump_folder=outputs/student"};
  guide.rule_subjects.emplace_back("rhea distill");
  guide.meanings.push_back(kFixedEpochsMeaning);
  reject_pairs_and_prompts(guide);
  return guide;
}

RecipeGuide grpo_guide() {
  RecipeGuide guide =
      finetuning_guide<GrpoConfig>("grpo", {{"dataset.path", "required: prompts, with optional reference answers"},
                                            {"grpo.rewards", "exact_match, number, regex, json or program"},
                                            {"grpo.reward_command", "the shell command of the program reward"},
                                            {"grpo.group_size", "completions per prompt"},
                                            {"grpo.max_new_tokens", "longest completion; 0: measured"},
                                            kStepsNote});
  guide.examples = {"model.path=outputs/mine dataset.path=sums.jsonl grpo.rewards=number job.dump_folder=outputs/grpo"};
  guide.rule_subjects.emplace_back("rhea grpo");
  guide.meanings.insert(
      guide.meanings.end(),
      {{"dataset.epochs", "stop after this many passes over the prompts; 0: no limit"},
       {"training.global_batch_size", "prompts per step on all ranks together, each with grpo.group_size completions"},
       {"eval.max_new_tokens", "generate at most this many tokens per example; 0: grpo.max_new_tokens"}});
  add_rejected(guide, {"dataset.format", "dataset.packing", "dataset.overlong", "dataset.train_on=all", "dataset.text_key",
                       "dataset.document_start", "dataset.prompt_template", "dataset.inputs", "dataset.outputs",
                       "dataset.output_kinds", "dataset.empty_rows", "dataset.response_form", "dataset.constrain_copies",
                       "dataset.small_dataset_epochs", "validation.max_overhead"});
  return guide;
}

RecipeGuide classifier_guide() {
  RecipeGuide guide = guide_of<ClassifierConfig>("classifier");
  guide.examples = {"model.path=HuggingFaceTB/SmolLM2-135M-Instruct dataset.path=tickets.csv job.dump_folder=outputs/tickets"};
  guide.main_settings = {{"model.path", "required: a name on the hub, a folder or a GGUF file"},
                         {"dataset.path", "required: a table (.csv, .xlsx, .jsonl, .parquet, ...)"},
                         {"dataset.inputs", "the columns that the model reads"},
                         {"dataset.outputs", "the column of labels; two columns need neither key"},
                         kFolderNote,
                         {"classifier.prompt_file", "rows for the prompt, which the model then holds"}};
  guide.meanings = {{"model.path", "required: a name on the Hugging Face hub, a Hugging Face folder or a GGUF file"},
                    {"dataset.outputs", "the column of labels; of two columns, by default the one with fewer values"},
                    {"dataset.output_kinds", "COLUMN=label makes each value a label, also where the values look like lists"},
                    {"dataset.cache_folder", "folder for tokenized data and hidden states, shared by all runs"},
                    {"debug.seed", "draws the prompt's rows and the folds"}};
  return guide;
}

RecipeGuide eval_guide() {
  RecipeGuide guide = guide_of<EvalConfig>("eval");
  guide.examples = {"eval.models=outputs/mine dataset.path=test.jsonl"};
  guide.main_settings = {{"dataset.path", "the examples; without it, those that the runs held out"},
                         {"dataset.split", "the split of a Hugging Face dataset, such as test"},
                         {"eval.max_examples", "score a random sample of this size; 0: all"},
                         {"eval.with_base", "compare a single fine-tune with its base model"},
                         {"eval.schema", "a JSON schema that constrains the responses"},
                         {"eval.batch_size", "sequences at once; lower it to save memory"},
                         {"eval.output", "folder for the results; without it, outputs/eval-N"}};
  guide.meanings = {{"dataset.path",
                     "files, folders or patterns of any format that finetune reads, or hf://datasets/ORG/NAME; empty: the "
                     "examples that the runs held out"},
                    {"dataset.cache_folder", "folder for tokenized data, shared by all runs"}};
  return guide;
}

RecipeGuide predict_guide() {
  RecipeGuide guide = guide_of<PredictConfig>("predict");
  guide.examples = {"predict.model=outputs/mine dataset.path=questions.csv predict.output=answers.csv"};
  guide.main_settings = {{"dataset.path", "required: the rows to answer"},
                         {"dataset.inputs", "the columns that the model reads; without it, those of its training"},
                         {"predict.confidence", "also write the confidence of each prediction"},
                         {"predict.schema", "a JSON schema that constrains the responses"},
                         {"predict.max_new_tokens", "longest response"},
                         {"predict.temperature", "0: greedy decoding; higher is more varied"},
                         {"predict.batch_size", "sequences at once; lower it to save memory"}};
  return guide;
}

RecipeGuide chat_guide() {
  RecipeGuide guide = guide_of<ChatConfig>("chat");
  guide.examples = {"chat.model=outputs/mine chat.temperature=0.2"};
  guide.main_settings = {{"chat.system", "the system prompt; without it, the model's own"},
                         {"chat.temperature", "0: greedy decoding; -1: the model's default"},
                         {"chat.max_new_tokens", "longest response"},
                         {"chat.schema", "a JSON schema that constrains the responses"}};
  return guide;
}

RecipeGuide generate_guide() {
  RecipeGuide guide = guide_of<GenerateConfig>("generate");
  guide.examples = {"generate.model=outputs/mine generate.prompt=Once"};
  guide.main_settings = {{"generate.max_new_tokens", "longest text"},
                         {"generate.temperature", "0: greedy decoding; -1: the model's default"},
                         {"generate.num_samples", "how many texts to generate"},
                         {"generate.seed", "the same seed gives the same text"}};
  return guide;
}

RecipeGuide serve_guide() {
  RecipeGuide guide = guide_of<ServeConfig>("serve");
  guide.examples = {"serve.models=outputs/mine serve.port=8080"};
  guide.main_settings = {{"serve.host", "0.0.0.0 accepts other machines"},
                         {"serve.port", "the port to listen on"},
                         {"serve.api_key", "the bearer token that clients must send"},
                         {"serve.names", "the id of each model in the API"},
                         {"serve.with_base", "also serve the base model of a fine-tune"},
                         {"serve.cache_mib", "size of the KV cache"}};
  return guide;
}

}  // namespace

RecipeGuide guide_for(const KeyTable& keys) {
  for (const auto make : {grpo_guide, dpo_guide, distill_guide, sft_guide, classifier_guide, pretrain_guide, eval_guide,
                          predict_guide, chat_guide, generate_guide, serve_guide}) {
    RecipeGuide guide = make();
    if (std::ranges::all_of(guide.keys, [&keys](const std::string& name) { return keys.has_key(name); })) {
      return guide;
    }
  }
  return {};
}

RecipeGuide own_trainer_guide() {
  RecipeGuide guide = guide_of<PretrainConfig>("");
  guide.keys.merge(guide_of<SftConfig>("").keys);
  guide.main_settings = {
      kFolderNote, kStepsNote, {"training.local_batch_size", "examples per microbatch; lower it to save memory"}, kRateNote};
  return guide;
}

}  // namespace rhea
