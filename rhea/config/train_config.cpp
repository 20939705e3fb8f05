#include "rhea/config/train_config.h"

#include "rhea/config/read_options.h"
#include "rhea/config/schema_help.h"

namespace rhea {
namespace {

Limits below_one() {
  return {.least = 0, .most = 1, .below_most = true};
}

}  // namespace

void JobConfig::declare(KeyTable& keys) {
  keys.section("job", "The run as a whole");
  keys.add("dump_folder", &dump_folder, "folder for everything the run writes; each run needs its own", {}, Saved::kAbsolutePath);
  keys.add("description", &description, "a free-form note, kept in config.toml");
  keys.add("device", &device, "where to compute; auto uses a GPU if there is one", one_of({"auto", "cpu", "cuda"}));
  keys.add("print_config", &print_config, "print the resolved configuration at the start");
  keys.add("recipe", &recipe, "the recipe that this config is for; empty: inferred from its keys");
  keys.add("fail_if_unfinished", &fail_if_unfinished,
           "exit with status 75 when a signal stops the run, so that a job script can requeue it; false: with 0", {},
           Saved::kNever);
  keys.record_invocation(&invocation);
  keys.record_origins(&origins);
  keys.set_affects(Affects::kNothing);
}

void TokenizerConfig::declare(KeyTable& keys) {
  keys.section("tokenizer", "Text to tokens");
  keys.add("path", &path,
           "a tokenizer.json, .model, .tiktoken or tekken.json, a folder with one, or a run's folder; empty: train a tokenizer "
           "on the dataset, once, and cache it",
           {}, Saved::kAbsolutePath);
  keys.add("vocab_size", &vocab_size, "vocabulary size of a newly trained tokenizer; 0: the model's vocabulary size",
           between(0, kMostVocabSize));
}

void DatasetConfig::declare(KeyTable& keys) {
  using enum InChild;
  keys.section("dataset", "The training data");
  keys.add(
      kOwn, "path", &path,
      "required: files, folders or patterns (*, **) of text, .jsonl, .json, .csv, .tsv, .xlsx, .parquet, .arrow or .bin; .gz, "
      ".dz, .zst and .bz2 files are decompressed while reading; hf://datasets/ORG/NAME is a dataset on the Hugging Face hub",
      {}, Saved::kAbsolutePath);
  keys.add(kOwn, "weights", &weights,
           "mix several datasets: the fraction of sequences that comes from each path; empty: all paths are one dataset",
           greater_than(0));
  keys.add(kOwn, "subset", &subset,
           "the subset (config name) of a Hugging Face dataset, or the sheet of an .xlsx file; empty: the default or only one");
  keys.add(
      kOwn, "split", &split,
      "the split to train on: of a dataset's folder, a sheet, or a value of the column split; empty: train, if there are splits");
  keys.add(
      kWithTemplate, "format", &format,
      "auto: detect chat or text from the first record of each path; text: plain text; chat: OpenAI messages, ShareGPT, Alpaca, "
      "prompt/completion or question/answer, rendered with the chat template; instruct: prompt_template and a response, "
      "without the chat template; preference: chosen and rejected conversations, for rhea dpo; preference_text: the same as "
      "plain text, without the chat template; prompt: as chat, but the response is an optional reference answer, for rhea grpo",
      one_of({"text", "instruct", "chat", "preference", "preference_text", "prompt", "auto"}));
  keys.add(kOwn, "text_key", &text_key, "format=text: the field that holds the text");
  keys.add(kOwn, "document_start", &document_start,
           "a regular expression: a new document starts at each match in a text file; empty: each file is one document");
  keys.add(kWithColumns, "inputs", &inputs,
           "the columns of a table that the model reads, as in subject,body; they become one user message");
  keys.add(kWithColumns, "outputs", &outputs,
           "the columns of a table that the model learns to fill in, as in team,priority; *: all others");
  keys.add(kForTables, "constrain_copies", &constrain_copies, std::string(kConstrainCopiesHelp));
  keys.add(
      kForTables, "output_kinds", &output_kinds,
      "tables: COLUMN=KIND pairs, as in reply=prose. A guessed kind only adds a score; a declared one decides what counts as "
      "right, and in training also how the column is decoded. The kinds are label, set, copy, amount, exact and prose");
  keys.add(kForTables, "response_form", &response_form,
           "tables with several outputs: whether the model writes a JSON object, or lines of \"name: value\", which it learns "
           "faster. A new fine-tune takes lines. Rhea returns the same cells and JSON for both, but other programs get the lines "
           "from an export",
           one_of({"json", "lines"}));
  keys.add(kForSameOutputs, "empty_rows", &empty_rows,
           "tables: whether a row without any output is not labelled yet (skip), or shows that nothing is the answer; auto: the "
           "latter if all outputs are optional copies",
           one_of({"auto", "skip", "answer"}));
  keys.add(kWithColumns, "column_map", &column_map,
           "FIELD=COLUMN pairs, as in prompt=text,response=category. Fields of auto and chat: messages, prompt, input, response, "
           "system, history, tools; of instruct: output and the variables of prompt_template; of preference: prompt, chosen, "
           "rejected, input, system, history, tools; of multiple choice: question, choices, answer, context. A column may be "
           "nested: reward_model.ground_truth, output.0");
  keys.add(kOwn, "columns", &columns, "columns to keep with each example, for your own recipe or a GRPO reward program; *: all");
  keys.add(kOwn, "weight_column", &weight_column,
           "the column with each example's weight in the training loss: 2 counts it twice, and 0 leaves it out; empty: none");
  keys.add(
      kWithColumns, "prompt_template", &prompt_template,
      "format=instruct: how to write the prompt. alpaca (from the fields instruction and input), a Jinja template such as {{ "
      "question }}, or a .jinja file");
  keys.add(kOwn, "chat_template", &chat_template,
           "chat and preference: a .jinja file; the name of one of the tokenizer's templates; chatml, llama3, gemma or alpaca; "
           "or with_tools, which adds tools to a template that has none; empty: the tokenizer's default",
           {}, Saved::kAbsolutePath);
  keys.add(kForChats, "chat_date", &chat_date,
           "today's date for chat templates; fixed, so that the same data always gives the same tokens");
  keys.add(kForChats, "chat_template_kwargs", &chat_template_kwargs,
           R"(variables for the chat template as a JSON object, such as {"reasoning_effort": "low"})");
  keys.add(kForChats, "system_prompt", &system_prompt,
           "the system message of chats that have none; empty: the chat template's, if any");
  keys.add(kForChats, "tools", &tools, "the tools of chats that list none, as a JSON array of function definitions");
  keys.add(
      kOwn, "thinking", &thinking,
      "whether prompts ask a reasoning model to think first. auto: if the data has reasoning, and in evaluation and GRPO as the "
      "model was fine-tuned; false also leaves the data's reasoning out; template: the chat template's default; verbatim: "
      "chats as the template renders finished ones",
      one_of({"auto", "true", "false", "template", "verbatim"}));
  keys.add(kOwn, "train_on", &train_on,
           "instruct, chat and preference: which tokens to learn. assistant: everything the assistant says; last: only its last "
           "message; all: the whole text",
           one_of({"assistant", "last", "all"}));
  keys.add(kOwn, "packing", &packing,
           "how documents fill sequences. concat: one after the other, split where a sequence ends; greedy: whole "
           "documents in their shuffled order, so that a step is a random sample; first_fit and best_fit: less padding, but "
           "best_fit groups documents by length, which harms small batches; none: one document per sequence",
           one_of({"concat", "greedy", "first_fit", "best_fit", "none"}));
  keys.add(kOwn, "overlong", &overlong,
           "unless packing is concat: what to do with documents of more than seq_len + 1 tokens. split: train on the pieces "
           "separately; truncate: keep the beginning; drop: leave them out; auto: split texts, drop the oldest exchanges of "
           "chats, and skip any example whose response would still be cut",
           one_of({"auto", "split", "truncate", "drop"}));
  keys.add(kWithTemplate, "add_bos", &add_bos,
           "text and instruct: put a begin-of-text token before each document; auto: if the tokenizer has one, unless its "
           "tokenizer_config.json says add_bos_token: false",
           one_of({"auto", "true", "false"}));
  keys.add(kOwn, "add_eos", &add_eos, "text and instruct: put an end-of-text token after each document");
  keys.add(kOwn, "shuffle", &shuffle, "shuffle the documents in each epoch; debug.seed decides the order");
  keys.add(kOwn, "epochs", &epochs,
           "stop after this many passes over the data (in a mixture, over any one of the paths); 0: no limit; -1: by "
           "eval.find_length if that is on, "
           "else 2, or more for a small dataset",
           at_least(-1));
  keys.add(
      kOwn, "small_dataset_epochs", &small_dataset_epochs,
      "the epochs for a small dataset (at most 200 steps per epoch), if Rhea picks a fixed length. A tiny dataset gets more, "
      "to reach 30 steps. 0 means two epochs, or six if the responses average at most 12 tokens",
      between(0, 30));
  keys.add(kOwn, "streaming", &streaming,
           "pre-training: fetch and tokenize the files while training, a window at a time, instead of all before the first step");
  keys.add(kOwn, "streaming_window_mb", &streaming_window_mb,
           "streaming: MB of files, as stored, whose documents are shuffled together; the "
           "cache holds the tokens of four",
           between(1, 1 << 20));
  keys.add(kForSameData, "read_pictures", &read_pictures, std::string(kReadPicturesHelp));
  keys.add(kForSameData, "picture_folder", &picture_folder, std::string(kPictureFolderHelp), {}, Saved::kAbsolutePath);
  keys.add(kOwn, "prefetch", &prefetch, "steps of data to prepare in advance; a larger number hides a slow disk but takes memory",
           between(1, 1024));
  keys.add(kOwn, "cache_folder", &cache_folder, "folder for trained tokenizers and tokenized data, shared by all runs", {},
           Saved::kAbsolutePath);
  keys.set_affects(Affects::kLength, {"epochs"});
  keys.set_affects(Affects::kResults, {"constrain_copies", "output_kinds"});
  keys.set_affects(Affects::kNothing, {"cache_folder", "prefetch"});
}

void TrainingConfig::declare(KeyTable& keys) {
  keys.section("training", "Batch size, length and precision. The run ends at the first limit it reaches; 0 means no limit");
  keys.add("local_batch_size", &local_batch_size, "sequences per microbatch on each rank; larger is faster until memory runs out",
           between(1, 1 << 20));
  keys.add(
      "global_batch_size", &global_batch_size,
      "sequences per step on all ranks together; larger gives steadier gradients but slower steps; -1: one microbatch per rank",
      at_least(-1));
  keys.add("seq_len", &seq_len, "sequence length in tokens; longer sequences give more context but take more memory and time",
           between(1, 1 << 24));
  keys.add("steps", &steps, "optimizer steps; the learning-rate schedule has the same length", at_least(1));
  keys.add("max_tokens", &max_tokens, "tokens on all ranks together", at_least(0));
  keys.add("max_seconds", &max_seconds, "seconds of training from the first step, including earlier parts of a resumed run",
           at_least(0));
  keys.add("max_flops", &max_flops, "floating-point operations on all ranks together", at_least(0));
  keys.add("target_loss", &target_loss, "stop when the logged loss is this low", at_least(0));
  keys.add("max_norm", &max_norm,
           "clip gradients to this norm; smaller values tame spikes; 0: no clipping, the default of a fine-tune with "
           "dataset.weight_column",
           at_least(0));
  keys.add("norm_type", &norm_type, "the norm that max_norm limits", one_of({"2", "inf"}));
  keys.add("dtype", &dtype,
           "dtype of the trained matrices and their gradients; bfloat16 halves their memory and rounds updates stochastically. "
           "For pre-training and full fine-tuning with AdamW or AdamW8bit",
           one_of({"float32", "bfloat16"}));
  keys.add("mixed_precision_param", &mixed_precision_param,
           "precision of activations and matmuls. int16: float32 with int16 matmuls for "
           "frozen weights, for LoRA on CPUs; int8: coarser and faster; auto: the fastest other one on this device, with int8 in "
           "the backward pass where that gains",
           one_of({"float32", "bfloat16", "float16", "int16", "int8", "auto"}));
  keys.add("accumulate_unsharded", &accumulate_unsharded,
           "with FSDP and gradient accumulation: reduce-scatter the gradients once per step instead of after "
           "each microbatch; less traffic, but each rank holds all gradients");
  keys.add(
      "merge_microbatches", &merge_microbatches,
      "on a GPU, compute as many microbatches at once as the memory plan allows; the global batch stays the same. For pretrain, "
      "finetune, dpo and distill without a pipeline; fine-tuning does so unless local_batch_size is given");
  keys.add("check_memory", &check_memory, "reject a run that needs more memory than is free");
  keys.add(
      "share_prefixes", &share_prefixes,
      "compute common prefixes of a microbatch's examples, such as a system prompt, only once, and skip padding; the loss and "
      "gradients stay the same. docs/data_formats.md lists where it is not applied");
  keys.set_affects(Affects::kLength, {"steps", "max_tokens", "max_seconds", "max_flops", "target_loss"});
  keys.set_affects(Affects::kNothing, {"check_memory", "merge_microbatches", "accumulate_unsharded"});
}

void OptimizerConfig::declare(KeyTable& keys) {
  keys.section("optimizer", "How gradients change the weights");
  keys.add("name", &name,
           "the optimizer; AdamW8bit keeps its moments in a quarter of the memory; Muon updates the matrices of the layers and "
           "leaves embeddings, head and vectors to AdamW",
           one_of({"AdamW", "AdamW8bit", "SGD", "Muon"}));
  keys.add("lr", &lr, "peak learning rate; if it is too high the loss diverges, if it is too low the loss falls slowly",
           at_least(0));
  keys.add("beta1", &beta1, "AdamW: decay of the average gradient; closer to 1 is smoother but reacts later", below_one());
  keys.add("beta2", &beta2, "AdamW: decay of the average squared gradient; closer to 1 is steadier but adapts more slowly",
           below_one());
  keys.add("eps", &eps, "AdamW: prevents division by zero; larger values slow down weights with tiny gradients", at_least(0));
  keys.add("weight_decay", &weight_decay,
           "how much each step shrinks the weights, in proportion to the learning rate; larger regularises more", at_least(0));
  keys.add("decay_parameters", &decay_parameters,
           "which parameters weight_decay shrinks: all, or only matrices (no norms or biases)", one_of({"all", "matrices"}));
  keys.add("momentum", &momentum, "SGD: how much of the previous update to keep", below_one());
  keys.add("skip_loss_zscore", &skip_loss_zscore,
           "skip an update if its loss is this many standard deviations above the last 128 steps; 0: never", at_least(0));
  keys.add("skip_grad_norm_zscore", &skip_grad_norm_zscore,
           "skip an update if its gradient norm is this many standard deviations above the last 128 steps; 0: never",
           at_least(0));
  keys.add("loraplus_lr_ratio", &loraplus_lr_ratio,
           "LoRA+: multiplies lr for the lora_B matrices; above 1 the adapter learns faster, until the loss diverges",
           greater_than(0));
  keys.add("embedding_lr_ratio", &embedding_lr_ratio,
           "multiplies lr for embedding matrices, and for the head if it is tied; above 1 helps short runs from scratch",
           greater_than(0));
  keys.add("muon_lr_ratio", &muon_lr_ratio,
           "Muon: multiplies lr for its matrices, so that they can differ from AdamW's parameters", greater_than(0));
  keys.add("muon_momentum", &muon_momentum, "Muon: Nesterov momentum; closer to 1 is smoother but reacts later", below_one());
  keys.add("muon_ns_steps", &muon_ns_steps,
           "Muon: Newton-Schulz iterations; fewer are faster and orthogonalize less. Their cost does not shrink with the batch",
           between(1, 99));
  keys.add("muon_adjust_lr", &muon_adjust_lr,
           "Muon: how a matrix's shape scales its update; match_rms_adamw suits AdamW's lr, original needs a higher one",
           one_of({"match_rms_adamw", "original"}));
  keys.add("muon_dtype", &muon_dtype,
           "Muon: precision of the Newton-Schulz iterations; bfloat16 is faster on some devices, but layouts agree less closely",
           one_of({"float32", "bfloat16"}));
  keys.add("expert_bias_rate", &expert_bias_rate,
           "pre-training of a mixture whose routers have a bias: how far a step moves it to balance the experts; 0: not at all",
           at_least(0));
}

void LrSchedulerConfig::declare(KeyTable& keys) {
  keys.section("lr_scheduler", "The learning rate over time: warmup, constant, decay");
  keys.add("warmup_steps", &warmup_steps,
           "steps in which the learning rate rises from 0 to lr; a longer warmup is gentler on a new model", at_least(0));
  keys.add("total_steps", &total_steps, "steps in the schedule; 0: as many as training.steps", at_least(0));
  keys.add("decay_ratio", &decay_ratio,
           "fraction of the steps in which the learning rate decays; negative: all steps after the warmup", {.most = 1});
  keys.add("decay_type", &decay_type, "shape of the decay", one_of({"linear", "sqrt", "cosine"}));
  keys.add("min_lr_factor", &min_lr_factor, "learning rate at the end, as a fraction of lr", between(0, 1));
  keys.add("warmup_from_zero", &warmup_from_zero,
           "warm up as torchtune and transformers do: the first step has the rate 0, and a shorter run never reaches lr");
  keys.set_affects(Affects::kLength, {"total_steps"});
}

void ParallelismConfig::declare(KeyTable& keys) {
  keys.section("parallelism", "Data, tensor, pipeline, context and expert parallelism");
  keys.add("data_parallel_replicate_degree", &data_parallel_replicate_degree,
           "DDP: replicas of the model, each training on its part of the batch; -1: as many as there are ranks for",
           at_least(-1));
  keys.add("data_parallel_shard_degree", &data_parallel_shard_degree,
           "FSDP: ranks that shard the weights, gradients and optimizer state of one replica; more ranks need less memory each, "
           "and more traffic; -1: all ranks of a replica",
           at_least(-1));
  keys.add("fsdp_reshard_after_forward", &fsdp_reshard_after_forward,
           "with sharded weights: whether a layer's weights leave after its forward pass and are fetched again for the backward "
           "pass. never: less traffic, more memory; default: always, except for the last layer",
           one_of({"default", "always", "never"}));
  constexpr double kMostRanks = 1 << 16;
  keys.add("tensor_parallel_degree", &tensor_parallel_degree,
           "ranks that split each layer's heads and hidden units, with sequence and loss parallelism", between(1, kMostRanks));
  keys.add("pipeline_parallel_degree", &pipeline_parallel_degree,
           "ranks that split the layers into stages; a step should have at least as many microbatches", between(1, kMostRanks));
  keys.add("pipeline_parallel_schedule", &pipeline_parallel_schedule,
           "the order of forward and backward passes; Interleaved1F1B idles less, and needs more memory and traffic",
           one_of({"1F1B", "Interleaved1F1B", "GPipe"}));
  keys.add("pipeline_parallel_layers_per_stage", &pipeline_parallel_layers_per_stage,
           "layers of a stage; 0: two stages per rank with Interleaved1F1B, else one", between(0, kMostRanks));
  keys.add("pipeline_parallel_first_stage_less_layers", &pipeline_parallel_first_stage_less_layers,
           "layers that the embedding counts as when the stages are balanced", between(0, kMostRanks));
  keys.add("pipeline_parallel_last_stage_less_layers", &pipeline_parallel_last_stage_less_layers,
           "layers that the head counts as when the stages are balanced", between(0, kMostRanks));
  keys.add("context_parallel_degree", &context_parallel_degree,
           "ranks that split each sequence, and all-gather keys and values; they shard the weights too", between(1, kMostRanks));
  keys.add("expert_parallel_degree", &expert_parallel_degree,
           "FSDP ranks that split the experts of a mixture of experts, and send tokens to them instead of all-gathering them; "
           "it divides data_parallel_shard_degree, or sets it if that is 1",
           between(1, kMostRanks));
  keys.add("frozen_weights", &frozen_weights,
           "the base model under an adapter, a reference and a teacher: shard them like trained weights, or replicate them on "
           "every rank; auto: shard on GPUs and with expert parallelism; CPU ranks share one memory-mapped file",
           one_of({"auto", "shard", "replicate"}));
  keys.add("inference_weights", &inference_weights,
           "a sharded model while it generates or is evaluated: replicate gathers it on every rank; shard gathers one layer at "
           "a time, which is much slower; auto: replicate if that fits in memory",
           one_of({"auto", "shard", "replicate"}));
  keys.set_affects(Affects::kNothing);
}

void CommConfig::declare(KeyTable& keys) {
  keys.section("comm", "Communication between ranks");
  keys.add("init_timeout_seconds", &init_timeout_seconds,
           "how long to wait for all ranks at the start, and until the first step has ended", between(1, 86400));
  keys.add("train_timeout_seconds", &train_timeout_seconds, "how long to wait for a rank during training before the job fails",
           between(1, 86400));
  keys.add("collectives", &collectives,
           "native: NCCL's on GPUs, Gloo's on CPUs; ordered: Gloo messages summed in a fixed order, bitwise identical across "
           "layouts but slow on GPUs; auto: native on GPUs with NCCL, else ordered",
           one_of({"auto", "native", "ordered"}));
  keys.set_affects(Affects::kNothing);
}

void CheckpointConfig::declare(KeyTable& keys) {
  keys.section("checkpoint", "Saving and resuming. A run resumes from the latest checkpoint in its folder");
  keys.add("enable", &enable, "save checkpoints and resume from them; false: the trained model is not saved");
  keys.add("folder", &folder, "folder for checkpoints, inside job.dump_folder");
  keys.add("interval", &interval, "steps between checkpoints; with a smaller number a crash loses less work", at_least(1));
  keys.add("interval_minutes", &interval_minutes,
           "also save once this many minutes of training have passed since the last checkpoint; 0: only by steps; -1: 10, "
           "or 0 if keep_latest_k is 0",
           at_least(-1));
  keys.add("keep_latest_k", &keep_latest_k,
           "how many checkpoints to keep; 0: all. Each is as large as the model and optimizer together", at_least(0));
  keys.add("load_step", &load_step,
           "go back to the checkpoint of this step and set later ones aside, once; -1: resume from the latest", at_least(-1),
           Saved::kNever);
  keys.add("async_mode", &async_mode, "async: write checkpoints while training continues, from a copy that takes memory",
           one_of({"async", "disabled"}));
  keys.add("initial_load_path", &initial_load_path,
           "a run or checkpoint to start from if this run has no checkpoint yet; in pre-training also a Hugging Face folder", {},
           Saved::kAbsolutePath);
  keys.add("initial_load_model_only", &initial_load_model_only,
           "load only the weights from initial_load_path, and in pre-training the place in each dataset");
  keys.add("last_save_model_only", &last_save_model_only,
           "save only the weights in the last checkpoint: a third of the size, but to train longer you must resume from an "
           "earlier one");
  keys.add("exclude_from_loading", &exclude_from_loading, "what to start afresh instead of loading from the checkpoint",
           one_of({"optimizer", "lr_scheduler", "data", "tokenizer"}), Saved::kNever);
  keys.set_affects(Affects::kNothing);
  keys.set_affects(Affects::kTraining, {"initial_load_path", "initial_load_model_only"});
}

void ActivationCheckpointConfig::declare(KeyTable& keys) {
  keys.section("activation_checkpoint", "Saves memory by computing layers again in the backward pass");
  keys.add("mode", &mode, "which layers to recompute: none, all (full) or every n-th (selective)",
           one_of({"none", "full", "selective"}));
  keys.add("selective_ac_option", &selective_ac_option,
           "with mode=selective, recompute one layer out of this many; 1 saves the most memory, larger values recompute less",
           at_least(1));
  keys.set_affects(Affects::kNothing);
}

void ValidationConfig::declare(KeyTable& keys) {
  keys.section("validation", "The loss on data that the model is not trained on");
  keys.add("enable", &enable, "validate every freq steps and at the end; a new run does so if path or split is given");
  keys.add("path", &path, "datasets to validate on, each with a loss of its own; empty: hold out a fraction of dataset.path", {},
           Saved::kPathOrList);
  keys.add("split", &split,
           "the split to validate on, as dataset.split (of validation.path if set, else of dataset.path); a new run of finetune "
           "takes the validation split of local data");
  keys.add("share", &share,
           "fraction of the documents to hold out; a larger fraction measures more accurately but leaves less to train on; 0: "
           "train on all, without validation",
           between(0, 0.5));
  keys.add("max_examples", &max_examples,
           "lower validation.share so that about this many examples are held out at most; 0: no limit", at_least(0));
  keys.add(
      InChild::kForTables, "split_by", &split_by,
      "how the held-out examples are chosen. With prompt_hash, they stay the same when you edit the file. With row_hash, a "
      "table's default, they also do when you change the input columns. The other three choose by position in the file: "
      "prompt_text keeps prompts with the same text in one split, prompt those with the same tokens, and position ignores them",
      one_of({"prompt_hash", "row_hash", "prompt_text", "prompt", "position"}));
  keys.add("freq", &freq, "steps between validations", at_least(1));
  keys.add("max_overhead", &max_overhead,
           "validate less often than freq if it would add more than this fraction to the work of training; 0: no limit",
           between(0, 1));
  keys.add("steps", &steps, "batches per rank, of each path; -1: the whole set", at_least(-1));
  keys.add("local_batch_size", &local_batch_size, "sequences per batch", between(1, 1 << 20));
  keys.set_affects(Affects::kNothing);
  keys.set_affects(Affects::kResults, {"enable", "path", "split"});
  keys.set_affects(Affects::kTraining, {"share", "max_examples", "split_by"});
}

void MetricsConfig::declare(KeyTable& keys) {
  keys.section("metrics", "What is shown and logged");
  keys.add("log_freq", &log_freq, "steps between log lines; the files get every step of a run of up to 200 steps", at_least(1));
  keys.add("enable_tensorboard", &enable_tensorboard, "write TensorBoard files");
  keys.add("save_tb_folder", &save_tb_folder, "folder for TensorBoard files, inside job.dump_folder");
  keys.add("enable_wandb", &enable_wandb, "send the config, metrics and scores to Weights & Biases (docs/evaluation.md)");
  keys.add("enable_mlflow", &enable_mlflow, "send the config, metrics and scores to MLflow (docs/evaluation.md)");
  keys.add("disable_color_printing", &disable_color_printing, "do not use colours on the console");
  keys.add("progress_bar", &progress_bar, "show a progress bar; auto: on a terminal", one_of({"auto", "on", "off"}));
  keys.add("final_plot", &final_plot, "draw the loss in the terminal at the end");
  keys.add("final_sample_tokens", &final_sample_tokens, "write a sample of this many tokens at the end; 0: no sample",
           at_least(0));
  keys.set_affects(Affects::kNothing);
}

void ProfilingConfig::declare(KeyTable& keys) {
  keys.section("profiling", "Where the time goes");
  keys.add("summary", &summary, "print at the end how long each kind of work took: matmuls, attention, optimizer and so on");
  keys.add("enable_profiling", &enable_profiling, "write traces for chrome://tracing and Perfetto");
  keys.add("save_traces_folder", &save_traces_folder, "folder for traces, inside job.dump_folder");
  keys.add("profile_freq", &profile_freq, "steps between traces", at_least(1));
  keys.add("profiler_warmup", &profiler_warmup, "steps to record and discard before each trace", between(0, 1 << 20));
  keys.add("profiler_active", &profiler_active, "steps in each trace", between(1, 1 << 20));
  keys.set_affects(Affects::kNothing);
}

void DebugConfig::declare(KeyTable& keys) {
  keys.section("debug", "Reproducibility");
  keys.add("seed", &seed, "seed for weights, data order and samples; the same seed gives the same results, bit for bit",
           at_least(0));
}

void TrainConfig::declare_training(KeyTable& keys, bool with_skip_steps) {
  keys.record_train_config(this);
  const auto declare_all = [&keys](auto&... sections) { (sections.declare(keys), ...); };
  declare_all(tokenizer, dataset);
  if (with_skip_steps) {
    keys.add(InChild::kOwn, "skip_steps", &dataset.skip_steps, "steps that train on nothing; all other steps keep their data",
             at_least(1));
  }
  declare_all(training, optimizer, lr_scheduler, parallelism, comm, checkpoint, activation_checkpoint, validation, metrics,
              profiling, debug);
}

}  // namespace rhea
