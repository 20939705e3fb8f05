// rhea/pretrained/adapter.h: as in ead3562

#if (!defined(SECTION) || SECTION == 107)
#include <rhea/pretrained/configured_model.h>
namespace rhea {
LINKS(static_cast<Pointer<ModelArgs(const PretrainConfig &)>>(&rhea::configured_model_args));
LINKS(static_cast<Pointer<std::string(const ModelConfig &)>>(&rhea::configured_json));
LINKS(static_cast<Pointer<std::string(const ModelConfig &)>>(&rhea::configured_family));
}
#endif

// rhea/pretrained/description.h: as in 3d9d9048

// rhea/pretrained/inference_defaults.h: as in ead3562

// rhea/pretrained/pretrained.h: as in ead3562

#if (!defined(SECTION) || SECTION == 111)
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
SAME(decltype(rhea::Provenance::rope_factors), RopeFactors);
SAME(decltype(rhea::Provenance::thinking), std::string);
SAME(decltype(rhea::Provenance::chat_template_kwargs), std::string);
SAME(decltype(rhea::Provenance::tools), std::string);
SAME(decltype(rhea::Provenance::qat_type), std::string);
VALID(rhea::Provenance{.base = value<std::string>(), .pinned_base = value<std::string>(), .base_fingerprint = value<std::string>(), .system_prompt = value<std::string>(), .chat_date = value<std::string>(), .stop_tokens = value<std::vector<std::int32_t>>(), .trained_tokens = value<std::vector<std::int32_t>>(), .data_fingerprint = value<std::string>(), .quantization = value<std::string>(), .rope_factors = value<RopeFactors>(), .thinking = value<std::string>(), .chat_template_kwargs = value<std::string>(), .tools = value<std::string>(), .qat_type = value<std::string>()});
LINKS(static_cast<Pointer<std::string(const Provenance &)>>(&rhea::provenance_json));
LINKS(static_cast<Pointer<std::optional<Provenance>(const std::filesystem::path &)>>(&rhea::read_provenance));
LINKS(static_cast<Pointer<void(const Provenance &, Pretrained &)>>(&rhea::apply_provenance));
LINKS(static_cast<Pointer<std::string(const Pretrained &, bool)>>(&rhea::weights_fingerprint));
LINKS(static_cast<Pointer<std::string(const Model &)>>(&rhea::frozen_fingerprint));
LINKS(static_cast<Pointer<std::string(const Model &, bool)>>(&rhea::frozen_fingerprint));
LINKS(static_cast<Pointer<at::Tensor(const at::Tensor &)>>(&rhea::fingerprinted_values));
LINKS(static_cast<Pointer<std::string(const Provenance &, const std::string &)>>(&rhea::base_to_open));
}
#endif

// rhea/pretrained/shared_weights.h: as in ead3562

// rhea/pretrained/writer.h: as in ead3562
