// rhea/inference/engine.h: as in ead3562

// rhea/inference/generate.h: as in ead3562

// rhea/inference/grammar/grammar_compiler.h: as in ead3562

// rhea/inference/grammar/response_shape.h: as in ead3562

#if (!defined(SECTION) || SECTION == 77)
#include <rhea/inference/program.h>
namespace rhea {
LINKS(static_cast<Pointer<void(std::string_view, std::string_view, const std::function<void ()> &)>>(&rhea::run_and_exit));
LINKS(static_cast<Pointer<void(const char *, const std::function<void ()> &)>>(&rhea::run_inference_program));
}
#endif
