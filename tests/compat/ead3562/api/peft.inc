#if (!defined(SECTION) || SECTION == 97)
#include <rhea/peft/adapter_folder.h>
namespace rhea {
static_assert(sizeof(rhea::AdapterConfig) > 0);
SAME(decltype(rhea::AdapterConfig::base_revision), std::string);
SAME(decltype(rhea::AdapterConfig::base_model), std::string);
SAME(decltype(rhea::AdapterConfig::dropout), double);
SAME(decltype(rhea::AdapterConfig::has_transposed_weights), bool);
SAME(decltype(rhea::AdapterConfig::has_other_layers), bool);
SAME(decltype(rhea::AdapterConfig::base_class), std::string);
VALID(rhea::AdapterConfig{.base_revision = value<std::string>(), .base_model = value<std::string>(), .dropout = value<double>(), .has_transposed_weights = value<bool>(), .has_other_layers = value<bool>(), .base_class = value<std::string>()});
LINKS(static_cast<Pointer<bool(const std::filesystem::path &)>>(&rhea::is_adapter_folder));
LINKS(static_cast<Pointer<void(Model &, const std::filesystem::path &, const ModuleNames &)>>(&rhea::load_adapter));
SAME(rhea::ModuleTest, std::function<bool (std::string_view)>);
LINKS(static_cast<Pointer<void(Model &, const std::filesystem::path &, const ModuleNames &, const ModuleTest &)>>(&rhea::load_adapter));
LINKS(static_cast<Pointer<void(const std::filesystem::path &, const Model &, const ModuleNames &, const AdapterConfig &, const std::function<void (const std::filesystem::path &)> &)>>(&rhea::save_adapter));
VALID(rhea::save_adapter(value<const std::filesystem::path &>(), value<const Model &>(), value<const ModuleNames &>(), value<const AdapterConfig &>()));
SAME(rhea::ModuleNames, std::function<ModulePart (const std::string &)>);
static_assert(sizeof(rhea::ModulePart) > 0);
SAME(decltype(rhea::ModulePart::module), std::string);
SAME(decltype(rhea::ModulePart::head_dim), std::int64_t);
SAME(decltype(rhea::ModulePart::layout), ops::RopeLayout);
SAME(decltype(rhea::ModulePart::order), at::Tensor);
SAME(decltype(rhea::ModulePart::order_dim), std::int64_t);
VALID(rhea::ModulePart{.module = value<std::string>(), .head_dim = value<std::int64_t>(), .layout = value<ops::RopeLayout>(), .order = value<at::Tensor>(), .order_dim = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 98)
#include <rhea/peft/dropout.h>
namespace rhea {
static_assert(sizeof(rhea::AdapterDropout) > 0);
LINKS(&construct<rhea::AdapterDropout, Model &, double, std::uint64_t, std::int64_t>);
LINKS(static_cast<Member<rhea::AdapterDropout, void(std::span<const std::uint64_t>)>>(&rhea::AdapterDropout::begin_rows));
namespace by_name { using rhea::with_dropout; }
}
#endif

#if (!defined(SECTION) || SECTION == 99)
#include <rhea/peft/lora.h>
namespace rhea {
static_assert(sizeof(rhea::LoraOptions) > 0);
SAME(decltype(rhea::LoraOptions::rank), std::int64_t);
SAME(decltype(rhea::LoraOptions::alpha), double);
SAME(decltype(rhea::LoraOptions::rank_stabilized), bool);
SAME(decltype(rhea::LoraOptions::targets), std::vector<std::string>);
SAME(decltype(rhea::LoraOptions::use_dora), bool);
VALID(rhea::LoraOptions{.rank = value<std::int64_t>(), .alpha = value<double>(), .rank_stabilized = value<bool>(), .targets = value<std::vector<std::string>>(), .use_dora = value<bool>()});
LINKS(static_cast<Pointer<void(Model &, const LoraOptions &, std::uint64_t)>>(&rhea::add_lora));
LINKS(static_cast<Pointer<void(Model &)>>(&rhea::freeze));
LINKS(static_cast<Pointer<bool(const Linear &, const std::vector<std::string> &)>>(&rhea::gets_lora));
LINKS(static_cast<Pointer<void(Model &, Linear &, std::int64_t, double, std::optional<std::uint64_t>)>>(&rhea::attach_lora));
LINKS(static_cast<Pointer<at::Tensor(Model &, Linear &)>>(&rhea::attach_magnitude));
LINKS(static_cast<Pointer<at::Tensor(const Linear &)>>(&rhea::merged_weight));
LINKS(static_cast<Pointer<void(Model &, at::ScalarType)>>(&rhea::merge_lora));
}
#endif

#if (!defined(SECTION) || SECTION == 100)
#include <rhea/peft/trainable_tokens.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<Parameter *>(Model &)>>(&rhea::token_matrices));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const ops::Weight &, std::span<const std::int32_t>)>>(&rhea::untrained_tokens));
LINKS(static_cast<Pointer<void(Model &, Parameter &, std::span<const std::int32_t>)>>(&rhea::add_token_rows));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const Parameter &)>>(&rhea::token_row_ids));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::has_token_rows));
LINKS(static_cast<Pointer<void(Model &, at::ScalarType)>>(&rhea::merge_token_rows));
}
#endif
