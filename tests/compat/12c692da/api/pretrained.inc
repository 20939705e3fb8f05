// rhea/pretrained/adapter.h: as in ead3562

// rhea/pretrained/configured_model.h: as in 51d3e38b

// rhea/pretrained/description.h: as in 3d9d9048

// rhea/pretrained/inference_defaults.h: as in ead3562

#if (!defined(SECTION) || SECTION == 121)
#include <rhea/pretrained/pretrained.h>
namespace rhea {
static_assert(sizeof(rhea::WeightSource) > 0);
LINKS(static_cast<Member<rhea::WeightSource, std::vector<std::string>() const>>(&rhea::WeightSource::names));
LINKS(static_cast<Member<rhea::WeightSource, ops::Weight(const std::string &) const>>(&rhea::WeightSource::load));
LINKS(static_cast<Member<rhea::WeightSource, std::string(const std::string &) const>>(&rhea::WeightSource::name_in_file));
LINKS(static_cast<Member<rhea::WeightSource, std::filesystem::path() const>>(&rhea::WeightSource::encoder_folder));
struct SubclassOfWeightSource : rhea::WeightSource {
  std::vector<std::string> names() const override;
  ops::Weight load(const std::string &) const override;
  std::string name_in_file(const std::string &) const override;
  std::filesystem::path encoder_folder() const override;
};
static_assert(!std::is_abstract_v<SubclassOfWeightSource>);
static_assert(sizeof(rhea::GenerationDefaults) > 0);
SAME(decltype(rhea::GenerationDefaults::temperature), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_p), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::repetition_penalty), std::optional<double>);
SAME(decltype(rhea::GenerationDefaults::top_k), std::optional<std::int64_t>);
SAME(decltype(rhea::GenerationDefaults::min_p), double);
VALID(rhea::GenerationDefaults{.temperature = value<std::optional<double>>(), .top_p = value<std::optional<double>>(), .repetition_penalty = value<std::optional<double>>(), .top_k = value<std::optional<std::int64_t>>(), .min_p = value<double>()});
VALID(rhea::RopeFactors::kByContext);
VALID(rhea::RopeFactors::kShort);
VALID(rhea::RopeFactors::kLong);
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
SAME(decltype(rhea::Pretrained::family), std::string);
SAME(decltype(rhea::Pretrained::rope_factors), RopeFactors);
SAME(decltype(rhea::Pretrained::thinking), std::string);
SAME(decltype(rhea::Pretrained::chat_template_kwargs), std::string);
SAME(decltype(rhea::Pretrained::tools), std::string);
SAME(decltype(rhea::Pretrained::qat_type), std::string);
VALID(rhea::Pretrained{.name = value<std::string>(), .base = value<std::string>(), .args = value<ModelArgs>(), .sees_images = value<bool>(), .config = value<std::filesystem::path>(), .tokenizer = value<std::filesystem::path>(), .end_tokens = value<std::vector<std::int32_t>>(), .generation = value<GenerationDefaults>(), .generation_config = value<std::filesystem::path>(), .weights = value<std::shared_ptr<const WeightSource>>(), .adapter = value<std::filesystem::path>(), .adds_bos = value<std::optional<bool>>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .pinned_base = value<std::string>(), .quantization = value<std::string>(), .family = value<std::string>(), .rope_factors = value<RopeFactors>(), .thinking = value<std::string>(), .chat_template_kwargs = value<std::string>(), .tools = value<std::string>(), .qat_type = value<std::string>()});
LINKS(static_cast<Pointer<bool(const Pretrained &, const Tokenizer &)>>(&rhea::begins_with_bos));
LINKS(static_cast<Pointer<Pretrained(const std::string &)>>(&rhea::open_pretrained));
LINKS(static_cast<Pointer<ModelArgs(const std::string &)>>(&rhea::read_model_args));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const Pretrained &, std::int64_t)>>(&rhea::build_model));
VALID(rhea::build_model(value<const Pretrained &>()));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &, at::Device)>>(&rhea::load_weights));
LINKS(static_cast<Pointer<void(Model &, const Pretrained &, at::Device)>>(&rhea::load_frozen_weights));
LINKS(static_cast<Pointer<void(Model &)>>(&rhea::train_weights));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, at::ScalarType)>>(&rhea::save_pretrained));
}
#endif

// rhea/pretrained/provenance.h: as in 51d3e38b

// rhea/pretrained/shared_weights.h: as in ead3562

// rhea/pretrained/writer.h: as in dbd1301c
