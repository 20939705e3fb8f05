// rhea/inference/engine.h: as in ead3562

// rhea/inference/generate.h: as in ead3562

#if (!defined(SECTION) || SECTION == 84)
#include <rhea/inference/grammar/grammar_compiler.h>
namespace rhea {
static_assert(sizeof(rhea::GrammarCompiler) > 0);
LINKS(&construct<rhea::GrammarCompiler, const Tokenizer &, std::vector<std::int32_t>>);
LINKS(static_cast<Member<rhea::GrammarCompiler, std::shared_ptr<const Grammar>(const ResponseShape &)>>(&rhea::GrammarCompiler::compile));
LINKS(static_cast<Member<rhea::GrammarCompiler, std::shared_ptr<const Grammar>(const ResponseShape &, std::span<const std::string>, std::string_view)>>(&rhea::GrammarCompiler::compile_with_copies));
LINKS(static_cast<Member<rhea::GrammarCompiler, std::shared_ptr<const Grammar>(const std::shared_ptr<const LinesShape> &, const ThoughtShape &, std::span<const std::string>, std::string_view)>>(&rhea::GrammarCompiler::compile_lines));
LINKS(static_cast<Member<rhea::GrammarCompiler, std::shared_ptr<const Grammar>(std::shared_ptr<const Grammar>, const ClosingRule &)>>(&rhea::GrammarCompiler::with_closing));
static_assert(sizeof(rhea::Grammar) > 0);
LINKS(static_cast<Member<rhea::Grammar, std::unique_ptr<GrammarState>() const>>(&rhea::Grammar::start));
LINKS(static_cast<Member<rhea::Grammar, const SchemaExamples *() const>>(&rhea::Grammar::examples));
struct SubclassOfGrammar : rhea::Grammar {
  std::unique_ptr<GrammarState> start() const override;
  const SchemaExamples * examples() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGrammar>);
static_assert(sizeof(rhea::GrammarState) > 0);
LINKS(static_cast<Member<rhea::GrammarState, bool(std::int32_t)>>(&rhea::GrammarState::accept));
LINKS(static_cast<Member<rhea::GrammarState, void(std::span<float>)>>(&rhea::GrammarState::mask));
struct SubclassOfGrammarState : rhea::GrammarState {
  bool accept(std::int32_t) override;
  void mask(std::span<float>) override;
};
static_assert(!std::is_abstract_v<SubclassOfGrammarState>);
}
#endif

// rhea/inference/grammar/response_shape.h: as in ead3562

// rhea/inference/program.h: as in 3d9d9048
