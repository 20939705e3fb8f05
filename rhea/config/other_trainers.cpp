#include "rhea/config/other_trainers.h"

#include "rhea/core/lower_case.h"

#include <algorithm>
#include <array>
#include <string>

namespace rhea {
namespace {

constexpr auto kNames = std::to_array<ForeignNames>({
    {"activation_checkpoint.mode=full", "enable_activation_checkpointing grad_checkpoint gradient_checkpointing"},
    {"adapter.alpha=", "lora_alpha"},
    {"adapter.dropout=", "lora_dropout"},
    {"adapter.kind=", "adapter fine_tune_type finetuning_type"},
    {"adapter.kind=dora", "use_dora"},
    {"adapter.kind=lora", "lora use_lora use_peft"},
    {"adapter.kind=none", "full full_finetuning"},
    {"adapter.rank=", "lora_r lora_rank"},
    {"adapter.targets", "apply_lora_to_mlp lora_attn_modules lora_target"},
    {"adapter.targets=", "lora_target_modules target_modules"},
    {"chat.context=", "ctx_size max_model_len n_ctx num_ctx"},
    {"chat.system=", "system_prompt"},
    {"chat.template=", "chat_template chat_template_file"},
    {"checkpoint.interval=", "save_every save_interval save_steps"},
    {"checkpoint.keep_latest_k=", "save_total_limit"},
    {"dataset.epochs=", "max_epochs n_epochs num_epochs num_train_epochs"},
    {"dataset.inputs=", "input_column input_columns"},
    {"dataset.outputs=", "label label_column output_column output_columns target target_column"},
    {"dataset.path=",
     "data data_dir data_files data_path dataset dataset_name dataset_path datasets file input input_file train_data train_file"},
    {"dataset.split=", "dataset_train_split"},
    {"dataset.subset=", "dataset_config"},
    {"dataset.text_key=", "dataset_text_field"},
    {"dpo.beta=", "pref_beta rl_beta"},
    {"dpo.loss=", "loss_type"},
    {"eval.max_examples=", "limit"},
    {"generate.max_new_tokens=", "max_tokens n_predict num_predict"},
    {"generate.repetition_penalty=", "repeat_penalty"},
    {"generate.temperature=", "temp"},
    {"grpo.group_size=", "num_generations"},
    {"grpo.max_new_tokens=", "max_completion_length"},
    {"job.dump_folder=", "adapter_path out out_dir output output_dir output_path"},
    {"job.recipe=", "rl stage"},
    {"lr_scheduler.decay_type=", "lr_scheduler_type"},
    {"lr_scheduler.min_lr_factor", "lr_min min_lr"},
    {"lr_scheduler.total_steps=", "lr_decay_iters"},
    {"lr_scheduler.warmup_steps", "warmup_ratio"},
    {"lr_scheduler.warmup_steps=", "warmup warmup_iters"},
    {"metrics.enable_wandb", "report_to wandb"},
    {"metrics.log_freq=", "log_every_n_steps log_interval logging_steps steps_per_report"},
    {"model.dim=", "d_model embed_dim hidden_size n_embd"},
    {"model.hidden_dim=", "ffn_dim intermediate_size"},
    {"model.n_heads=", "num_attention_heads num_heads"},
    {"model.n_kv_heads=", "num_key_value_heads num_kv_heads"},
    {"model.n_layers=", "num_hidden_layers num_layers"},
    {"model.path=", "base_model checkpoint_dir hf_repo model model.name model_id model_name model_name_or_path model_path"},
    {"model.flavor=", "model model_size"},
    {"model.quantize=q4_0", "load_in_4bit qlora"},
    {"model.quantize=q8_0", "load_in_8bit"},
    {"optimizer.beta1=", "adam_beta1"},
    {"optimizer.beta2=", "adam_beta2"},
    {"optimizer.eps=", "adam_epsilon"},
    {"optimizer.lr=", "learning_rate"},
    {"optimizer.name=", "optim optimizer"},
    {"tokenizer.path=", "tokenizer tokenizer_name tokenizer_path"},
    {"training.global_batch_size", "grad_accumulation_steps gradient_accumulation_steps total_batch_size"},
    {"training.local_batch_size=", "batch_size micro_batch_size per_device_train_batch_size"},
    {"training.max_norm=", "clip_grad_norm grad_clip max_grad_norm"},
    {"training.mixed_precision_param=", "dtype mixed_precision torch_dtype"},
    {"training.mixed_precision_param=bfloat16", "bf16"},
    {"training.mixed_precision_param=float16", "fp16"},
    {"training.seq_len=",
     "block_size context_length cutoff_len max_length max_seq_len max_seq_length sequence_len sequence_length"},
    {"training.steps=", "iterations iters max_iters max_steps num_steps train_steps"},
    {"validation.freq=", "eval_interval eval_steps steps_per_eval"},
    {"validation.local_batch_size=", "eval_batch_size per_device_eval_batch_size"},
    {"validation.path=", "eval_data eval_dataset val val_data valid validation_data validation_file"},
    {"validation.share", "val_set_size val_size"},
    {"validation.steps=", "eval_iters"},
});

}  // namespace

std::span<const ForeignNames> foreign_names() {
  return kNames;
}

std::vector<const ForeignNames*> find_foreign_names(std::string_view name) {
  std::string word = " " + lower_case(std::string(name)) + " ";
  std::ranges::replace(word, '-', '_');
  std::vector<const ForeignNames*> found;
  for (const ForeignNames& each : kNames) {
    if ((" " + std::string(each.names) + " ").find(word) != std::string::npos) {
      found.push_back(&each);
    }
  }
  return found;
}

}  // namespace rhea
