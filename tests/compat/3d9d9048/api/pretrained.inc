// rhea/pretrained/adapter.h: as in ead3562

#if (!defined(SECTION) || SECTION == 106)
#include <rhea/pretrained/description.h>
namespace rhea {
SAME(decltype(rhea::kGgufDescriptionKey), const char *const);
static_assert(sizeof(rhea::Description) > 0);
SAME(decltype(rhea::Description::recipe), std::string);
SAME(decltype(rhea::Description::dataset), DatasetConfig);
SAME(decltype(rhea::Description::validation), ValidationConfig);
SAME(decltype(rhea::Description::eval), EvaluatorConfig);
SAME(decltype(rhea::Description::step), std::int64_t);
SAME(decltype(rhea::Description::run), std::filesystem::path);
SAME(decltype(rhea::Description::has_exact_answers), bool);
SAME(decltype(rhea::Description::calibration), std::string);
LINKS(static_cast<Member<rhea::Description, bool() const>>(&rhea::Description::is_finetune));
LINKS(static_cast<Member<rhea::Description, bool() const>>(&rhea::Description::has_text_prompts));
VALID(rhea::Description{.recipe = value<std::string>(), .dataset = value<DatasetConfig>(), .validation = value<ValidationConfig>(), .eval = value<EvaluatorConfig>(), .step = value<std::int64_t>(), .run = value<std::filesystem::path>(), .has_exact_answers = value<bool>(), .calibration = value<std::string>()});
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::run_of_model));
LINKS(static_cast<Pointer<Description(const Pretrained &)>>(&rhea::describe_model));
LINKS(static_cast<Pointer<Description(const std::filesystem::path &)>>(&rhea::describe_run));
LINKS(static_cast<Pointer<std::string(Description, const Pretrained &)>>(&rhea::description_json));
LINKS(static_cast<Pointer<std::string(Provenance, const Pretrained &, const std::string &)>>(&rhea::result_provenance_json));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, double, const std::string &)>>(&rhea::save_adapter));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const Pretrained &, at::ScalarType, const std::string &)>>(&rhea::save_pretrained));
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::has_prompt_template));
}
#endif

// rhea/pretrained/inference_defaults.h: as in ead3562

// rhea/pretrained/pretrained.h: as in ead3562

// rhea/pretrained/provenance.h: as in ead3562

// rhea/pretrained/shared_weights.h: as in ead3562

// rhea/pretrained/writer.h: as in ead3562
