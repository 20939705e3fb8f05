// rhea/pretrained/adapter.h: as in ead3562

// rhea/pretrained/configured_model.h: as in 51d3e38b

// rhea/pretrained/description.h: as in 3d9d9048

// rhea/pretrained/inference_defaults.h: as in ead3562

// rhea/pretrained/pretrained.h: as in ead3562

// rhea/pretrained/provenance.h: as in 51d3e38b

// rhea/pretrained/shared_weights.h: as in ead3562

#if (!defined(SECTION) || SECTION == 115)
#include <rhea/pretrained/writer.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const WriterConfig &, const Pretrained &, at::Device, std::int64_t)>>(&rhea::load_writer));
VALID(rhea::load_writer(value<const WriterConfig &>(), value<const Pretrained &>(), value<at::Device>()));
LINKS(static_cast<Pointer<GenerateOptions(const WriterConfig &, const Pretrained &, const Tokenizer &)>>(&rhea::generate_options));
LINKS(static_cast<Pointer<ChatTemplate(const ChatConfig &, const Pretrained &, const Description &)>>(&rhea::build_chat_template));
LINKS(static_cast<Pointer<ChatTemplate(const ChatConfig &, const Pretrained &)>>(&rhea::build_chat_template));
}
#endif
