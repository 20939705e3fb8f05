#if (!defined(SECTION) || SECTION == 81)
#include <rhea/models/build_model.h>
namespace rhea {
static_assert(sizeof(rhea::ModelOptions) > 0);
SAME(decltype(rhea::ModelOptions::family), std::string);
SAME(decltype(rhea::ModelOptions::flavor), std::string);
SAME(decltype(rhea::ModelOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::ModelOptions::max_seq_len), std::int64_t);
SAME(decltype(rhea::ModelOptions::depth_init), bool);
SAME(decltype(rhea::ModelOptions::qk_norm), bool);
SAME(decltype(rhea::ModelOptions::tied), std::optional<bool>);
VALID(rhea::ModelOptions{.family = value<std::string>(), .flavor = value<std::string>(), .vocab_size = value<std::int64_t>(), .max_seq_len = value<std::int64_t>(), .depth_init = value<bool>(), .qk_norm = value<bool>(), .tied = value<std::optional<bool>>()});
LINKS(static_cast<Pointer<ModelArgs(const ModelOptions &)>>(&rhea::model_args));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const ModelArgs &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::unique_ptr<Model>(const ModelOptions &)>>(&rhea::build_model));
LINKS(static_cast<Pointer<std::vector<std::string>()>>(&rhea::model_families));
LINKS(static_cast<Pointer<std::vector<std::string>(const std::string &)>>(&rhea::model_sizes));
SAME(rhea::ModelArgs, std::variant<DecoderArgs, Gpt2Args>);
static_assert(sizeof(rhea::Gpt2Args) > 0);
SAME(decltype(rhea::Gpt2Args::dim), std::int64_t);
SAME(decltype(rhea::Gpt2Args::layers), std::int64_t);
SAME(decltype(rhea::Gpt2Args::heads), std::int64_t);
SAME(decltype(rhea::Gpt2Args::vocab_size), std::int64_t);
SAME(decltype(rhea::Gpt2Args::norm_eps), double);
SAME(decltype(rhea::Gpt2Args::max_seq_len), std::int64_t);
LINKS(static_cast<Member<rhea::Gpt2Args, bool(const Gpt2Args &) const>>(&rhea::Gpt2Args::operator==));
VALID(rhea::Gpt2Args{.dim = value<std::int64_t>(), .layers = value<std::int64_t>(), .heads = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .norm_eps = value<double>(), .max_seq_len = value<std::int64_t>()});
}
#endif

// rhea/models/decoder.h: as in ead3562

// rhea/models/decoder_args.h: as in ead3562

#if (!defined(SECTION) || SECTION == 84)
#include <rhea/models/gpt2.h>
namespace rhea {
static_assert(sizeof(rhea::Gpt2) > 0);
static_assert(std::is_convertible_v<rhea::Gpt2*, Model*>);
LINKS(&construct<rhea::Gpt2, const Gpt2Args &>);
LINKS(static_cast<Member<rhea::Gpt2, const Parameter &() const>>(&rhea::Gpt2::output_weight));
LINKS(static_cast<Member<rhea::Gpt2, bool() const>>(&rhea::Gpt2::supports_positions));
LINKS(static_cast<Member<rhea::Gpt2, std::string(Parallelism) const>>(&rhea::Gpt2::why_unsupported));
struct SubclassOfGpt2 : rhea::Gpt2 {
  const Parameter & output_weight() const override;
  bool supports_positions() const override;
  std::string why_unsupported(Parallelism) const override;
  ops::TiedEmbedding embed(const at::Tensor &, const Context &) override;
  at::Tensor run_layer(std::int64_t, const at::Tensor &, const Context &) override;
  at::Tensor final_norm(const at::Tensor &) const override;
  const Parameter * lookup_table() const override;
};
static_assert(!std::is_abstract_v<SubclassOfGpt2>);
}
#endif

// rhea/models/model.h: as in ead3562
