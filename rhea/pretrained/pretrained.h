// A model that has learned already, whatever form it has: a Hugging Face folder, a GGUF file, a name on the hub, the folder of a
// run, or that of an adapter. Its shape, weights, tokenizer, chat template and end tokens come with it.
//
//   const Pretrained source = open_pretrained("HuggingFaceTB/SmolLM2-135M-Instruct");
//   const auto model = build_model(source);
//   load_weights(*model, source, at::kCPU);
//   const auto tokenizer = load_tokenizer(source.tokenizer);
#pragma once

#include "rhea/models/build_model.h"

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace rhea {

class Tokenizer;
struct CustomModel;

// Where the weights are. Names are those of Rhea's parameters.
class WeightSource {
 public:
  virtual ~WeightSource() = default;
  virtual std::vector<std::string> names() const = 0;
  // Often the mapped file itself, which stays mapped as long as the tensor is in use.
  virtual ops::Weight load(const std::string& name) const = 0;
  // For messages.
  virtual std::string name_in_file(const std::string& name) const { return name; }
  // Returns the Hugging Face folder with the model's image encoder; empty if Rhea can run none.
  virtual std::filesystem::path encoder_folder() const { return {}; }
};

// How the model's authors recommend to choose tokens (generation_config.json).
struct GenerationDefaults {
  std::optional<double> temperature, top_p, repetition_penalty;
  std::optional<std::int64_t> top_k;
  double min_p = 0;
};

// LongRoPE (Phi-3 and Phi-4 mini) has one list of factors for short texts and one for long texts. A model uses one list for all.
enum class RopeFactors { kByContext, kShort, kLong };

struct Pretrained {
  std::string name = {};  // as it was asked for
  std::string base = {};  // the same without the adapter
  ModelArgs args = {};
  bool sees_images = false;                   // as published; `args` and `weights` are those of its decoder
  std::filesystem::path config = {};          // the published config.json; empty: there is none that says just this
  std::filesystem::path tokenizer = {};       // what load_tokenizer() and load_chat_template() take
  std::vector<std::int32_t> end_tokens = {};  // any of them ends an answer
  GenerationDefaults generation = {};
  std::filesystem::path generation_config = {};  // the published file, which may say more; empty: there is none
  std::shared_ptr<const WeightSource> weights = {};
  std::filesystem::path adapter = {};  // an adapter's folder or a LoRA checkpoint that belongs on top; empty: none
  std::optional<bool> adds_bos = {};   // whether a run's texts began with BOS, where its configuration says so
  std::string system_prompt = {};      // that all fine-tuning examples had in common; empty: none
  std::string chat_date = {};          // dataset.chat_date of the fine-tune; empty: unknown
  std::string pinned_base = {};        // `base` as a name whose weights do not move: one checkpoint, or a hub commit
  std::string quantization = {};       // "q4_0" or "q8_0": load_weights() quantizes the linear layers; empty: as stored
  std::string family = {};             // its model_type, such as "qwen3"; empty: exports take the first family that fits `args`
  RopeFactors rope_factors = RopeFactors::kByContext;  // those that a fine-tune was trained with
  std::string thinking = {};                           // of the fine-tune (chat/prompt_settings.h); empty: the template's default
  std::string chat_template_kwargs = {};               // dataset.chat_template_kwargs of the fine-tune
  std::string tools = {};     // that all fine-tuning examples had in common, as a JSON array; empty: none
  std::string qat_type = {};  // model.qat of the fine-tune: load_model() gives the quantized weights; empty: none
  std::filesystem::path multimodal_folder = {};    // with the encoders of a model that sees_images
  std::string chat_template = {};                  // replaces the tokenizer's, for a fine-tune with a prompt template
  std::shared_ptr<const CustomModel> custom = {};  // builds the model, of which `args` has only the sizes; null: a built-in one
};

// Whether a text for the model begins with BOS: for a run as in training, else as transformers has it.
bool begins_with_bos(const Pretrained& source, const Tokenizer& tokenizer);

// Reads headers, no weights. Throws UsageError naming what is not there, and Error naming what in it Rhea does not understand.
Pretrained open_pretrained(const std::string& model);

// The shape alone: of a model on the hub only its config.json is downloaded.
ModelArgs read_model_args(const std::string& model);

// Shapes only. max_seq_len: positions that will be needed; 0: all that the model has. With LongRoPE, this number chooses the
// factors unless source.rope_factors does, and 0 means as many positions as the chosen factors, or else the short ones, are for.
std::unique_ptr<Model> build_model(const Pretrained& source, std::int64_t max_seq_len = 0);

// Gives every parameter its values, frozen: 16-bit and quantised matrices are the mapped file itself. train_weights(model) makes
// them trainable. Throws Error that lists all missing, unexpected and misshapen tensors at once.
void load_weights(Model& model, const Pretrained& source, at::Device device);

// The same for weights that stay frozen. A GPU that computes in 16 bits gets the matrices in the model's compute dtype, instead
// of converting them for each matmul.
void load_frozen_weights(Model& model, const Pretrained& source, at::Device device);

// Turns every weight into an fp32 leaf that requires grad.
void train_weights(Model& model);

// Writes a Hugging Face folder that transformers, llama.cpp and vLLM read: config.json, safetensors in `dtype`, the tokenizer's
// files, chat template and generation_config.json. It is complete or absent; a model that was there before is replaced. Throws
// Error.
void save_pretrained(const std::filesystem::path& folder, const Model& model, const Pretrained& source, at::ScalarType dtype,
                     const std::string& description = {});

}  // namespace rhea
