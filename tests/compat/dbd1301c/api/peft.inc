// rhea/peft/adapter_folder.h: as in ead3562

// rhea/peft/dropout.h: as in ead3562

// rhea/peft/lora.h: as in ead3562

#if (!defined(SECTION) || SECTION == 107)
#include <rhea/peft/trainable_tokens.h>
namespace rhea {
LINKS(static_cast<Pointer<std::vector<Parameter *>(Model &)>>(&rhea::token_matrices));
LINKS(static_cast<Pointer<at::Tensor(const ops::Weight &)>>(&rhea::mean_row));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const ops::Weight &, std::span<const std::int32_t>)>>(&rhea::untrained_tokens));
LINKS(static_cast<Pointer<void(Model &, Parameter &, std::span<const std::int32_t>)>>(&rhea::add_token_rows));
LINKS(static_cast<Pointer<std::vector<std::int32_t>(const Parameter &)>>(&rhea::token_row_ids));
LINKS(static_cast<Pointer<bool(const Model &)>>(&rhea::has_token_rows));
LINKS(static_cast<Pointer<void(Model &, at::ScalarType)>>(&rhea::merge_token_rows));
}
#endif
