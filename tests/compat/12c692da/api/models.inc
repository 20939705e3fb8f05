// rhea/models/build_model.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 91)
#include <rhea/models/decoder.h>
namespace rhea {
static_assert(sizeof(rhea::RopeTables) > 0);
SAME(decltype(rhea::RopeTables::cos), at::Tensor);
SAME(decltype(rhea::RopeTables::sin), at::Tensor);
VALID(rhea::RopeTables{.cos = value<at::Tensor>(), .sin = value<at::Tensor>()});
static_assert(sizeof(rhea::Decoder) > 0);
static_assert(std::is_convertible_v<rhea::Decoder*, Model*>);
LINKS(&construct<rhea::Decoder, const DecoderArgs &>);
LINKS(static_cast<Member<rhea::Decoder, const DecoderArgs &() const>>(&rhea::Decoder::args));
LINKS(static_cast<Member<rhea::Decoder, const Parameter &() const>>(&rhea::Decoder::output_weight));
LINKS(static_cast<Member<rhea::Decoder, bool() const>>(&rhea::Decoder::supports_positions));
LINKS(static_cast<Member<rhea::Decoder, std::string(Parallelism) const>>(&rhea::Decoder::why_unsupported));
LINKS(static_cast<Member<rhea::Decoder, std::deque<Experts> &()>>(&rhea::Decoder::experts));
LINKS(static_cast<Member<rhea::Decoder, RouterStatistics *() const>>(&rhea::Decoder::router_statistics));
struct SubclassOfDecoder : rhea::Decoder {
  const Parameter & output_weight() const override;
  bool supports_positions() const override;
  std::string why_unsupported(Parallelism) const override;
  void begin_forward(const Context &) override;
  ops::TiedEmbedding embed(const at::Tensor &, const Context &) override;
  at::Tensor run_layer(std::int64_t, const at::Tensor &, const Context &) override;
  at::Tensor final_norm(const at::Tensor &) const override;
  const Parameter * lookup_table() const override;
};
static_assert(!std::is_abstract_v<SubclassOfDecoder>);
static_assert(sizeof(rhea::Parameter) > 0);
SAME(decltype(rhea::Parameter::name), std::string);
SAME(decltype(rhea::Parameter::shape), std::vector<std::int64_t>);
SAME(decltype(rhea::Parameter::initializer), Initializer);
SAME(decltype(rhea::Parameter::tensor), at::Tensor);
SAME(decltype(rhea::Parameter::blocks), std::optional<GgmlType>);
SAME(decltype(rhea::Parameter::shard), at::Tensor);
SAME(decltype(rhea::Parameter::first_row), std::int64_t);
SAME(decltype(rhea::Parameter::token_rows), std::shared_ptr<const ops::TokenRows>);
SAME(decltype(rhea::Parameter::int16_matmuls), bool);
SAME(decltype(rhea::Parameter::unit), std::optional<std::int64_t>);
SAME(decltype(rhea::Parameter::placement), Placement);
SAME(decltype(rhea::Parameter::host), ops::Weight);
SAME(decltype(rhea::Parameter::logit_softcap), double);
SAME(decltype(rhea::Parameter::active_fraction), double);
SAME(decltype(rhea::Parameter::parametrization), std::function<ops::Weight (const ops::Weight &)>);
SAME(decltype(rhea::Parameter::first_stored), at::Tensor);
SAME(decltype(rhea::Parameter::trained_dtype), at::ScalarType);
LINKS(static_cast<Member<rhea::Parameter, bool() const>>(&rhea::Parameter::is_trained));
LINKS(static_cast<Member<rhea::Parameter, bool() const>>(&rhea::Parameter::is_sharded));
LINKS(static_cast<Member<rhea::Parameter, bool() const>>(&rhea::Parameter::has_master_shard));
LINKS(static_cast<Member<rhea::Parameter, const at::Tensor &() const>>(&rhea::Parameter::kept));
LINKS(static_cast<Member<rhea::Parameter, std::int64_t() const>>(&rhea::Parameter::numel));
LINKS(static_cast<Member<rhea::Parameter, std::vector<std::int64_t>() const>>(&rhea::Parameter::local_shape));
LINKS(static_cast<Member<rhea::Parameter, std::vector<std::int64_t>() const>>(&rhea::Parameter::shard_offset));
LINKS(static_cast<Member<rhea::Parameter, at::Tensor(const at::Tensor &) const>>(&rhea::Parameter::shard_of));
LINKS(static_cast<Member<rhea::Parameter, at::Tensor(at::ScalarType) const>>(&rhea::Parameter::unpacked));
LINKS(static_cast<Member<rhea::Parameter, ops::Weight() const>>(&rhea::Parameter::stored_weight));
LINKS(static_cast<Member<rhea::Parameter, ops::Weight() const>>(&rhea::Parameter::weight));
VALID(rhea::Parameter{.name = value<std::string>(), .shape = value<std::vector<std::int64_t>>(), .initializer = value<Initializer>(), .tensor = value<at::Tensor>(), .blocks = value<std::optional<GgmlType>>(), .shard = value<at::Tensor>(), .first_row = value<std::int64_t>(), .token_rows = value<std::shared_ptr<const ops::TokenRows>>(), .int16_matmuls = value<bool>(), .unit = value<std::optional<std::int64_t>>(), .placement = value<Placement>(), .host = value<ops::Weight>(), .logit_softcap = value<double>(), .active_fraction = value<double>(), .parametrization = value<std::function<ops::Weight (const ops::Weight &)>>(), .first_stored = value<at::Tensor>(), .trained_dtype = value<at::ScalarType>()});
static_assert(sizeof(rhea::Experts) > 0);
SAME(decltype(rhea::Experts::w1), Parameter *);
SAME(decltype(rhea::Experts::w3), Parameter *);
SAME(decltype(rhea::Experts::w2), Parameter *);
LINKS(static_cast<Member<rhea::Experts, at::Tensor(const ops::Recomputable &, std::span<const std::int64_t>) const>>(&rhea::Experts::compute));
SAME(decltype(rhea::Experts::dispatch), std::function<at::Tensor (const ops::Recomputable &, std::span<const std::int64_t>)>);
VALID(rhea::Experts{.w1 = value<Parameter *>(), .w3 = value<Parameter *>(), .w2 = value<Parameter *>(), .dispatch = value<std::function<at::Tensor (const ops::Recomputable &, std::span<const std::int64_t>)>>()});
static_assert(sizeof(rhea::Initializer) > 0);
VALID(rhea::Initializer::Kind::kZeros);
VALID(rhea::Initializer::Kind::kOnes);
VALID(rhea::Initializer::Kind::kNormal);
VALID(rhea::Initializer::Kind::kTruncatedNormal);
VALID(rhea::Initializer::Kind::kUniform);
SAME(decltype(rhea::Initializer::kind), rhea::Initializer::Kind);
SAME(decltype(rhea::Initializer::std), double);
SAME(decltype(rhea::Initializer::bound), double);
LINKS(static_cast<Pointer<Initializer()>>(&rhea::Initializer::zeros));
LINKS(static_cast<Pointer<Initializer()>>(&rhea::Initializer::ones));
LINKS(static_cast<Pointer<Initializer(double)>>(&rhea::Initializer::normal));
LINKS(static_cast<Pointer<Initializer(double, double)>>(&rhea::Initializer::truncated_normal));
LINKS(static_cast<Pointer<Initializer(double)>>(&rhea::Initializer::uniform));
VALID(rhea::Initializer{.kind = value<rhea::Initializer::Kind>(), .std = value<double>(), .bound = value<double>()});
static_assert(sizeof(rhea::Placement) > 0);
SAME(decltype(rhea::Placement::dim), std::int64_t);
SAME(decltype(rhea::Placement::rank), int);
SAME(decltype(rhea::Placement::size), int);
SAME(decltype(rhea::Placement::is_present), bool);
SAME(decltype(rhea::Placement::is_copy), bool);
LINKS(static_cast<Member<rhea::Placement, RowRange(std::int64_t) const>>(&rhea::Placement::range));
VALID(rhea::Placement{.dim = value<std::int64_t>(), .rank = value<int>(), .size = value<int>(), .is_present = value<bool>(), .is_copy = value<bool>()});
static_assert(sizeof(rhea::RowRange) > 0);
SAME(decltype(rhea::RowRange::first), std::int64_t);
SAME(decltype(rhea::RowRange::count), std::int64_t);
VALID(rhea::RowRange{.first = value<std::int64_t>(), .count = value<std::int64_t>()});
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::TiedEmbedding) > 0);
SAME(decltype(rhea::ops::TiedEmbedding::rows), at::Tensor);
SAME(decltype(rhea::ops::TiedEmbedding::head), Weight);
VALID(rhea::ops::TiedEmbedding{.rows = value<at::Tensor>(), .head = value<Weight>()});
static_assert(sizeof(rhea::ops::TokenRows) > 0);
SAME(decltype(rhea::ops::TokenRows::ids), at::Tensor);
SAME(decltype(rhea::ops::TokenRows::values), at::Tensor);
VALID(rhea::ops::TokenRows{.ids = value<at::Tensor>(), .values = value<at::Tensor>()});
static_assert(sizeof(rhea::ops::Weight) > 0);
SAME(decltype(rhea::ops::Weight::tensor), at::Tensor);
SAME(decltype(rhea::ops::Weight::blocks), std::optional<GgmlType>);
SAME(decltype(rhea::ops::Weight::token_rows), std::shared_ptr<const TokenRows>);
SAME(decltype(rhea::ops::Weight::int16_matmuls), bool);
SAME(decltype(rhea::ops::Weight::logit_softcap), double);
LINKS(&construct<rhea::ops::Weight>);
LINKS(&construct<rhea::ops::Weight, at::Tensor, std::optional<GgmlType>, std::shared_ptr<const TokenRows>, bool, double>);
VALID(new rhea::ops::Weight(value<at::Tensor>()));
LINKS(static_cast<Member<rhea::ops::Weight, Weight() const>>(&rhea::ops::Weight::detached));
LINKS(static_cast<Member<rhea::ops::Weight, std::int64_t() const>>(&rhea::ops::Weight::rows));
LINKS(static_cast<Member<rhea::ops::Weight, std::int64_t() const>>(&rhea::ops::Weight::columns));
LINKS(static_cast<Member<rhea::ops::Weight, at::Tensor(at::ScalarType) const>>(&rhea::ops::Weight::unpacked));
LINKS(static_cast<Member<rhea::ops::Weight, at::Tensor(const at::Tensor &, at::ScalarType) const>>(&rhea::ops::Weight::unpacked_rows));
LINKS(static_cast<Member<rhea::ops::Weight, void(std::int64_t, std::int64_t, const at::Tensor &) const>>(&rhea::ops::Weight::unpack));
LINKS(static_cast<Member<rhea::ops::Weight, bool() const>>(&rhea::ops::Weight::has_kernels));
LINKS(static_cast<Member<rhea::ops::Weight, GgmlType() const>>(&rhea::ops::Weight::type));
LINKS(static_cast<Member<rhea::ops::Weight, cpu::WeightRows() const>>(&rhea::ops::Weight::cpu_rows));
}
namespace rhea::ops::cpu {
static_assert(sizeof(rhea::ops::cpu::WeightRows) > 0);
SAME(decltype(rhea::ops::cpu::WeightRows::data), const std::uint8_t *);
SAME(decltype(rhea::ops::cpu::WeightRows::stride), std::int64_t);
SAME(decltype(rhea::ops::cpu::WeightRows::columns), std::int64_t);
VALID(rhea::ops::cpu::WeightRows{.data = value<const std::uint8_t *>(), .stride = value<std::int64_t>(), .columns = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 92)
#include <rhea/models/decoder_args.h>
namespace rhea {
VALID(rhea::QkNorm::kNone);
VALID(rhea::QkNorm::kEachHead);
VALID(rhea::QkNorm::kWhole);
VALID(rhea::Gate::kSilu);
VALID(rhea::Gate::kGeluTanh);
VALID(rhea::Mixer::kAttention);
VALID(rhea::Mixer::kShortConv);
VALID(rhea::Mixer::kDeltaNet);
static_assert(sizeof(rhea::LayerKind) > 0);
SAME(decltype(rhea::LayerKind::window), std::int64_t);
SAME(decltype(rhea::LayerKind::rope), std::optional<ops::RopeOptions>);
SAME(decltype(rhea::LayerKind::mixer), Mixer);
SAME(decltype(rhea::LayerKind::head_dim), std::int64_t);
SAME(decltype(rhea::LayerKind::kv_heads), std::int64_t);
SAME(decltype(rhea::LayerKind::hidden_dim), std::int64_t);
SAME(decltype(rhea::LayerKind::shares_kv), bool);
SAME(decltype(rhea::LayerKind::values_from_keys), bool);
LINKS(static_cast<Member<rhea::LayerKind, bool(const LayerKind &) const>>(&rhea::LayerKind::operator==));
VALID(rhea::LayerKind{.window = value<std::int64_t>(), .rope = value<std::optional<ops::RopeOptions>>(), .mixer = value<Mixer>(), .head_dim = value<std::int64_t>(), .kv_heads = value<std::int64_t>(), .hidden_dim = value<std::int64_t>(), .shares_kv = value<bool>(), .values_from_keys = value<bool>()});
static_assert(sizeof(rhea::QueryTemperature) > 0);
SAME(decltype(rhea::QueryTemperature::beta), double);
SAME(decltype(rhea::QueryTemperature::period), std::int64_t);
LINKS(static_cast<Member<rhea::QueryTemperature, bool(const QueryTemperature &) const>>(&rhea::QueryTemperature::operator==));
VALID(rhea::QueryTemperature{.beta = value<double>(), .period = value<std::int64_t>()});
static_assert(sizeof(rhea::MoeArgs) > 0);
SAME(decltype(rhea::MoeArgs::experts), std::int64_t);
SAME(decltype(rhea::MoeArgs::top_k), std::int64_t);
SAME(decltype(rhea::MoeArgs::normalize), bool);
SAME(decltype(rhea::MoeArgs::balance_coefficient), double);
LINKS(static_cast<Member<rhea::MoeArgs, bool(const MoeArgs &) const>>(&rhea::MoeArgs::operator==));
VALID(rhea::MoeArgs{.experts = value<std::int64_t>(), .top_k = value<std::int64_t>(), .normalize = value<bool>(), .balance_coefficient = value<double>()});
static_assert(sizeof(rhea::DecoderArgs) > 0);
SAME(decltype(rhea::DecoderArgs::dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::layers), std::int64_t);
SAME(decltype(rhea::DecoderArgs::heads), std::int64_t);
SAME(decltype(rhea::DecoderArgs::kv_heads), std::int64_t);
SAME(decltype(rhea::DecoderArgs::head_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::hidden_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::vocab_size), std::int64_t);
SAME(decltype(rhea::DecoderArgs::max_seq_len), std::int64_t);
SAME(decltype(rhea::DecoderArgs::tied), bool);
SAME(decltype(rhea::DecoderArgs::norm_eps), double);
SAME(decltype(rhea::DecoderArgs::norm_offset), double);
SAME(decltype(rhea::DecoderArgs::norm_before), bool);
SAME(decltype(rhea::DecoderArgs::norm_after), bool);
SAME(decltype(rhea::DecoderArgs::qk_norm), QkNorm);
SAME(decltype(rhea::DecoderArgs::qkv_bias), bool);
SAME(decltype(rhea::DecoderArgs::attention_out_bias), bool);
SAME(decltype(rhea::DecoderArgs::feed_forward_bias), bool);
SAME(decltype(rhea::DecoderArgs::gate), Gate);
SAME(decltype(rhea::DecoderArgs::embedding_scale), double);
SAME(decltype(rhea::DecoderArgs::attention_scale), double);
SAME(decltype(rhea::DecoderArgs::rope_layout), ops::RopeLayout);
SAME(decltype(rhea::DecoderArgs::kinds), std::vector<LayerKind>);
SAME(decltype(rhea::DecoderArgs::kind_of_layer), std::vector<std::size_t>);
SAME(decltype(rhea::DecoderArgs::depth_init), bool);
SAME(decltype(rhea::DecoderArgs::residual_scale), double);
SAME(decltype(rhea::DecoderArgs::logits_divisor), double);
SAME(decltype(rhea::DecoderArgs::logit_softcap), double);
SAME(decltype(rhea::DecoderArgs::query_temperature), QueryTemperature);
SAME(decltype(rhea::DecoderArgs::attention_gate), bool);
SAME(decltype(rhea::DecoderArgs::value_norm), bool);
SAME(decltype(rhea::DecoderArgs::layer_scale), bool);
SAME(decltype(rhea::DecoderArgs::per_layer_dim), std::int64_t);
SAME(decltype(rhea::DecoderArgs::conv_taps), std::int64_t);
SAME(decltype(rhea::DecoderArgs::delta_net), ops::DeltaHeads);
SAME(decltype(rhea::DecoderArgs::moe), MoeArgs);
LINKS(static_cast<Member<rhea::DecoderArgs, bool(const DecoderArgs &) const>>(&rhea::DecoderArgs::operator==));
LINKS(static_cast<Member<rhea::DecoderArgs, std::size_t(std::int64_t) const>>(&rhea::DecoderArgs::kind_index));
LINKS(static_cast<Member<rhea::DecoderArgs, const LayerKind &(std::int64_t) const>>(&rhea::DecoderArgs::kind));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::head_dim_of));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::kv_heads_of));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(const LayerKind &) const>>(&rhea::DecoderArgs::hidden_dim_of));
LINKS(static_cast<Member<rhea::DecoderArgs, bool(Mixer) const>>(&rhea::DecoderArgs::has_mixer));
LINKS(static_cast<Member<rhea::DecoderArgs, std::int64_t(std::int64_t) const>>(&rhea::DecoderArgs::kv_source));
VALID(rhea::DecoderArgs{.dim = value<std::int64_t>(), .layers = value<std::int64_t>(), .heads = value<std::int64_t>(), .kv_heads = value<std::int64_t>(), .head_dim = value<std::int64_t>(), .hidden_dim = value<std::int64_t>(), .vocab_size = value<std::int64_t>(), .max_seq_len = value<std::int64_t>(), .tied = value<bool>(), .norm_eps = value<double>(), .norm_offset = value<double>(), .norm_before = value<bool>(), .norm_after = value<bool>(), .qk_norm = value<QkNorm>(), .qkv_bias = value<bool>(), .attention_out_bias = value<bool>(), .feed_forward_bias = value<bool>(), .gate = value<Gate>(), .embedding_scale = value<double>(), .attention_scale = value<double>(), .rope_layout = value<ops::RopeLayout>(), .kinds = value<std::vector<LayerKind>>(), .kind_of_layer = value<std::vector<std::size_t>>(), .depth_init = value<bool>(), .residual_scale = value<double>(), .logits_divisor = value<double>(), .logit_softcap = value<double>(), .query_temperature = value<QueryTemperature>(), .attention_gate = value<bool>(), .value_norm = value<bool>(), .layer_scale = value<bool>(), .per_layer_dim = value<std::int64_t>(), .conv_taps = value<std::int64_t>(), .delta_net = value<ops::DeltaHeads>(), .moe = value<MoeArgs>()});
LINKS(static_cast<Pointer<ModelShape(const DecoderArgs &)>>(&rhea::decoder_shape));
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::DeltaHeads) > 0);
SAME(decltype(rhea::ops::DeltaHeads::key_heads), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::value_heads), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::key_dim), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::value_dim), std::int64_t);
SAME(decltype(rhea::ops::DeltaHeads::tiled), bool);
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::key_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::value_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::qkv_width));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t() const>>(&rhea::ops::DeltaHeads::group_size));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, std::int64_t(std::int64_t, std::int64_t) const>>(&rhea::ops::DeltaHeads::value_head));
LINKS(static_cast<Member<rhea::ops::DeltaHeads, bool(const DeltaHeads &) const>>(&rhea::ops::DeltaHeads::operator==));
VALID(rhea::ops::DeltaHeads{.key_heads = value<std::int64_t>(), .value_heads = value<std::int64_t>(), .key_dim = value<std::int64_t>(), .value_dim = value<std::int64_t>(), .tiled = value<bool>()});
}
#endif

// rhea/models/gpt2.h: as in 51d3e38b

// rhea/models/model.h: as in 51d3e38b

#if (!defined(SECTION) || SECTION == 95)
#include <rhea/models/module.h>
namespace rhea {
SAME(rhea::Tensors, std::vector<at::Tensor>);
static_assert(sizeof(rhea::Module) > 0);
static_assert(std::is_convertible_v<rhea::Module*, Model*>);
SAME(rhea::Module::Layer, std::function<Tensors (const Tensors &)>);
LINKS(&construct<rhea::Module>);
LINKS(static_cast<Member<rhea::Module, void(rhea::Module::Layer)>>(&rhea::Module::add_layer));
LINKS(static_cast<Member<rhea::Module, const Parameter &() const>>(&rhea::Module::output_weight));
struct SubclassOfModule : rhea::Module {
  const Parameter & output_weight() const override;
};
static_assert(!std::is_abstract_v<SubclassOfModule>);
LINKS(static_cast<Pointer<Tensors(Model &, const Tensors &)>>(&rhea::forward));
}
#endif
