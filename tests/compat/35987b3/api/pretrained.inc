#if (!defined(SECTION) || SECTION == 78)
#include <rhea/pretrained/adapter.h>
namespace rhea {
LINKS(static_cast<Pointer<ModuleNames(const Model &, const Pretrained &)>>(&rhea::transformers_names));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &)>>(&rhea::load_adapter));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, at::ScalarType, at::Device, std::int64_t)>>(&rhea::load_model));
VALID(rhea::load_model(value<const Pretrained &>(), value<at::ScalarType>(), value<at::Device>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, double)>>(&rhea::save_adapter));
VALID(rhea::save_adapter(value<const std::filesystem::path &>(), value<const Model &>(), value<const Pretrained &>()));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &)>>(&rhea::save_gguf_adapter));
}
#endif

#if (!defined(SECTION) || SECTION == 79)
#include <rhea/pretrained/inference_defaults.h>
namespace rhea {
LINKS(static_cast<Pointer<GenerationDefaults(const Pretrained &)>>(&rhea::sampling_defaults));
LINKS(static_cast<Pointer<std::tm(const Pretrained &)>>(&rhea::prompt_date));
LINKS(static_cast<Pointer<ChatTemplate(const ChatTemplate &, const Pretrained &)>>(&rhea::with_training_defaults));
}
#endif

#if (!defined(SECTION) || SECTION == 80)
#include <rhea/pretrained/pretrained.h>
namespace rhea {
static_assert(sizeof(rhea::WeightSource) > 0);
LINKS(static_cast<Member<rhea::WeightSource, std::vector<std::string>() const>>(&rhea::WeightSource::names));
LINKS(static_cast<Member<rhea::WeightSource, ops::Weight(const std::string &) const>>(&rhea::WeightSource::load));
LINKS(static_cast<Member<rhea::WeightSource, std::string(const std::string &) const>>(&rhea::WeightSource::name_in_file));
struct SubclassOfWeightSource : rhea::WeightSource {
  std::vector<std::string> names() const override;
  ops::Weight load(const std::string &) const override;
  std::string name_in_file(const std::string &) const override;
};
static_assert(!std::is_abstract_v<SubclassOfWeightSource>);
static_assert(sizeof(rhea::GenerationDefaults) > 0);
SAME(decltype(rhea::GenerationDefaults::temperature), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_p), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::repetition_penalty), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_k), std::optional<std::int64_t>);
SAME(decltype(rhea::GenerationDefaults::min_p), double);
VALID(rhea::GenerationDefaults{.temperature = value<std::optional<double>>(), .top_p = value<std::optional<double>>(), .repetition_penalty = value<std::optional<double>>(), .top_k = value<std::optional<std::int64_t>>(), .min_p = value<double>()});
static_assert(sizeof(rhea::Pretrained) > 0);
SAME(decltype(rhea::Pretrained::name), std::string);
SAME(decltype(rhea::Pretrained::base), std::string);
SAME(decltype(rhea::Pretrained::args), ModelArgs);
SAME(decltype(rhea::Pretrained::sees_images), bool);
SAME(decltype(rhea::Pretrained::config), std::filesystem::path);
SAME(decltype(rhea::Pretrained::tokenizer), std::filesystem::path);
SAME(decltype(rhea::Pretrained::end_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Pretrained::generation), GenerationDefaults);
SAME(decltype(rhea::Pretrained::generation_config), std::filesystem::path);
SAME(decltype(rhea::Pretrained::weights), std::shared_ptr<const WeightSource>);
SAME(decltype(rhea::Pretrained::adapter), std::filesystem::path);
SAME(decltype(rhea::Pretrained::adds_bos), std::optional<bool>);
SAME(decltype(rhea::Pretrained::system_prompt), std::string);
SAME(decltype(rhea::Pretrained::chat_date), std::string);
SAME(decltype(rhea::Pretrained::pinned_base), std::string);
SAME(decltype(rhea::Pretrained::quantization), std::string);
VALID(rhea::Pretrained{.name = value<std::string>(), .base = value<std::string>(), .args = value<ModelArgs>(), .sees_images = value<bool>(), .config = value<std::filesystem::path>(), .tokenizer = value<std::filesystem::path>(), .end_tokens = value<std::vector<std::int32_t>>(), .generation = value<GenerationDefaults>(), .generation_config = value<std::filesystem::path>(), .weights = value<std::shared_ptr<const WeightSource>>(), .adapter = value<std::filesystem::path>(), .adds_bos = value<std::optional<bool>>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .pinned_base = value<std::string>(), .quantization = value<std::string>()});
LINKS(static_cast<Pointer<bool(const Pretrained &, const Tokenizer &)>>(&rhea::begins_with_bos));
LINKS(static_cast<Pointer<Pretrained(const std::string &)>>(&rhea::open_pretrained));
LINKS(static_cast<Pointer<ModelArgs(const std::string &)>>(&rhea::read_model_args));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, std::int64_t)>>(&rhea::build_model));
VALID(rhea::build_model(value<const Pretrained &>()));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &, at::Device)>>(&rhea::load_weights));
LINKS(static_cast<Pointer<void(Model &)>>(&rhea::train_weights));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, at::ScalarType)>>(&rhea::save_pretrained));
}
#endif

#if (!defined(SECTION) || SECTION == 81)
#include <rhea/pretrained/provenance.h>
namespace rhea {
SAME(decltype(rhea::kProvenanceName), const char *const);
static_assert(sizeof(rhea::Provenance) > 0);
SAME(decltype(rhea::Provenance::base), std::string);
SAME(decltype(rhea::Provenance::pinned_base), std::string);
SAME(decltype(rhea::Provenance::base_fingerprint), std::string);
SAME(decltype(rhea::Provenance::system_prompt), std::string);
SAME(decltype(rhea::Provenance::chat_date), std::string);
SAME(decltype(rhea::Provenance::stop_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Provenance::trained_tokens), std::vector<std::int32_t>);
SAME(decltype(rhea::Provenance::data_fingerprint), std::string);
SAME(decltype(rhea::Provenance::quantization), std::string);
VALID(rhea::Provenance{.base = value<std::string>(), .pinned_base = value<std::string>(), .base_fingerprint = value<std::string>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .stop_tokens = value<std::vector<std::int32_t>>(), .trained_tokens = value<std::vector<std::int32_t>>(), .data_fingerprint = value<std::string>(), .quantization = value<std::string>()});
LINKS(static_cast<Pointer<std::string(const Provenance &)>>(&rhea::provenance_json));
LINKS(static_cast<Pointer<std::optional<Provenance>(const std::filesystem::path &)>>(&rhea::read_provenance));
LINKS(static_cast<Pointer<void(const Provenance &, Pretrained &)>>(&rhea::apply_provenance));
LINKS(static_cast<Pointer<std::string(const Pretrained &, bool)>>(&rhea::weights_fingerprint));
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::frozen_fingerprint));
LINKS(static_cast<Pointer<std::string(const Provenance &, const std::string &)>>(&rhea::base_to_open));
}
#endif

#if (!defined(SECTION) || SECTION == 82)
#include <rhea/pretrained/shared_weights.h>
namespace rhea {
LINKS(static_cast<Pointer<std::optional<Pretrained>(const Pretrained &)>>(&rhea::open_base_model));
LINKS(static_cast<Pointer<bool(const Pretrained &, const Pretrained &)>>(&rhea::has_same_base_weights));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, const Model &)>>(&rhea::load_model_sharing));
}
#endif
