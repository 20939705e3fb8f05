// rhea/optim/clip.h: as in ead3562

// rhea/optim/lr_schedule.h: as in 51d3e38b

// rhea/optim/named_tensor.h: as in ead3562

#if (!defined(SECTION) || SECTION == 109)
#include <rhea/optim/optimizer.h>
namespace rhea {
static_assert(sizeof(rhea::GroupUpdate) > 0);
SAME(decltype(rhea::GroupUpdate::names), std::vector<std::string_view>);
SAME(decltype(rhea::GroupUpdate::parameters), std::vector<at::Tensor>);
SAME(decltype(rhea::GroupUpdate::gradients), std::vector<at::Tensor>);
SAME(decltype(rhea::GroupUpdate::state), std::vector<std::vector<at::Tensor>>);
SAME(decltype(rhea::GroupUpdate::step), at::Tensor);
SAME(decltype(rhea::GroupUpdate::lr), double);
SAME(decltype(rhea::GroupUpdate::weight_decay), double);
SAME(decltype(rhea::GroupUpdate::indices), std::vector<ops::ElementIndex>);
VALID(rhea::GroupUpdate{.names = value<std::vector<std::string_view>>(), .parameters = value<std::vector<at::Tensor>>(), .gradients = value<std::vector<at::Tensor>>(), .state = value<std::vector<std::vector<at::Tensor>>>(), .step = value<at::Tensor>(), .lr = value<double>(), .weight_decay = value<double>(), .indices = value<std::vector<ops::ElementIndex>>()});
static_assert(sizeof(rhea::UpdateRule) > 0);
LINKS(static_cast<Member<rhea::UpdateRule, std::vector<std::string>() const>>(&rhea::UpdateRule::state_names));
LINKS(static_cast<Member<rhea::UpdateRule, void(const GroupUpdate &) const>>(&rhea::UpdateRule::apply));
LINKS(static_cast<Member<rhea::UpdateRule, bool(std::string_view) const>>(&rhea::UpdateRule::is_shardable));
LINKS(static_cast<Member<rhea::UpdateRule, bool(std::string_view) const>>(&rhea::UpdateRule::is_per_parameter));
LINKS(static_cast<Member<rhea::UpdateRule, std::vector<at::Tensor>(const at::Tensor &) const>>(&rhea::UpdateRule::initial_state));
LINKS(static_cast<Member<rhea::UpdateRule, bool() const>>(&rhea::UpdateRule::rounds_stochastically));
struct SubclassOfUpdateRule : rhea::UpdateRule {
  std::vector<std::string> state_names() const override;
  void apply(const GroupUpdate &) const override;
  bool is_shardable(std::string_view) const override;
  bool is_per_parameter(std::string_view) const override;
  std::vector<at::Tensor> initial_state(const at::Tensor &) const override;
  bool rounds_stochastically() const override;
};
static_assert(!std::is_abstract_v<SubclassOfUpdateRule>);
static_assert(sizeof(rhea::ParameterGroup) > 0);
SAME(decltype(rhea::ParameterGroup::rule), std::shared_ptr<const UpdateRule>);
SAME(decltype(rhea::ParameterGroup::parameters), std::vector<NamedTensor>);
SAME(decltype(rhea::ParameterGroup::weight_decay), double);
SAME(decltype(rhea::ParameterGroup::lr_scale), double);
VALID(rhea::ParameterGroup{.rule = value<std::shared_ptr<const UpdateRule>>(), .parameters = value<std::vector<NamedTensor>>(), .weight_decay = value<double>(), .lr_scale = value<double>()});
static_assert(sizeof(rhea::Optimizer) > 0);
LINKS(&construct<rhea::Optimizer, std::vector<ParameterGroup>>);
LINKS(static_cast<Member<rhea::Optimizer, void(double)>>(&rhea::Optimizer::step));
LINKS(static_cast<Member<rhea::Optimizer, void()>>(&rhea::Optimizer::zero_grad));
LINKS(static_cast<Member<rhea::Optimizer, std::vector<NamedTensor>() const>>(&rhea::Optimizer::parameters));
LINKS(static_cast<Member<rhea::Optimizer, TensorMap() const>>(&rhea::Optimizer::state));
LINKS(static_cast<Member<rhea::Optimizer, void(const TensorMap &)>>(&rhea::Optimizer::load_state));
LINKS(static_cast<Member<rhea::Optimizer, void(const std::vector<std::string> &) const>>(&rhea::Optimizer::require_shardable));
LINKS(static_cast<Member<rhea::Optimizer, void(const std::function<std::shared_ptr<const UpdateRule> (const ParameterGroup &)> &)>>(&rhea::Optimizer::wrap_rules));
LINKS(static_cast<Member<rhea::Optimizer, void(std::string_view, ops::ElementIndex)>>(&rhea::Optimizer::place_shard));
LINKS(static_cast<Member<rhea::Optimizer, void(std::function<TensorMap ()>)>>(&rhea::Optimizer::add_recipe_state));
LINKS(static_cast<Member<rhea::Optimizer, const std::vector<std::function<TensorMap ()>> &() const>>(&rhea::Optimizer::recipe_state));
static_assert(sizeof(rhea::MuonOptions) > 0);
SAME(decltype(rhea::MuonOptions::momentum), double);
SAME(decltype(rhea::MuonOptions::ns_steps), std::int64_t);
SAME(decltype(rhea::MuonOptions::match_rms_adamw), bool);
SAME(decltype(rhea::MuonOptions::dtype), at::ScalarType);
VALID(rhea::MuonOptions{.momentum = value<double>(), .ns_steps = value<std::int64_t>(), .match_rms_adamw = value<bool>(), .dtype = value<at::ScalarType>()});
static_assert(sizeof(rhea::OptimizerOptions) > 0);
SAME(decltype(rhea::OptimizerOptions::name), std::string);
SAME(decltype(rhea::OptimizerOptions::beta1), double);
SAME(decltype(rhea::OptimizerOptions::beta2), double);
SAME(decltype(rhea::OptimizerOptions::eps), double);
SAME(decltype(rhea::OptimizerOptions::weight_decay), double);
SAME(decltype(rhea::OptimizerOptions::decay), std::string);
SAME(decltype(rhea::OptimizerOptions::momentum), double);
SAME(decltype(rhea::OptimizerOptions::nesterov), bool);
SAME(decltype(rhea::OptimizerOptions::loraplus_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::embedding_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::muon_lr_ratio), double);
SAME(decltype(rhea::OptimizerOptions::muon), MuonOptions);
VALID(rhea::OptimizerOptions{.name = value<std::string>(), .beta1 = value<double>(), .beta2 = value<double>(), .eps = value<double>(), .weight_decay = value<double>(), .decay = value<std::string>(), .momentum = value<double>(), .nesterov = value<bool>(), .loraplus_lr_ratio = value<double>(), .embedding_lr_ratio = value<double>(), .muon_lr_ratio = value<double>(), .muon = value<MuonOptions>()});
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const OptimizerOptions &)>>(&rhea::adamw));
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const OptimizerOptions &)>>(&rhea::sgd));
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const OptimizerOptions &)>>(&rhea::compact_adamw));
LINKS(static_cast<Pointer<std::shared_ptr<const UpdateRule>(const MuonOptions &)>>(&rhea::muon));
LINKS(static_cast<Pointer<std::unique_ptr<Optimizer>(const OptimizerOptions &, std::vector<NamedTensor>)>>(&rhea::build_optimizer));
}
namespace rhea::ops {
static_assert(sizeof(rhea::ops::ElementIndex) > 0);
SAME(decltype(rhea::ops::ElementIndex::first), std::int64_t);
SAME(decltype(rhea::ops::ElementIndex::row_stride), std::int64_t);
VALID(rhea::ops::ElementIndex{.first = value<std::int64_t>(), .row_stride = value<std::int64_t>()});
}
#endif
