// The stream that torch.distributed._serialization makes: a pickled list of records, then their bytes one after the other. The
// record "data.pkl" is the state as torch.save() has it, "data/0" and so on are the tensors' numbers.
#include "rhea/ft/torchft/state.h"

#include "rhea/config/train_config.h"
#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/printable.h"
#include "rhea/ft/torchft/pickle.h"
#include "rhea/models/model.h"
#include "rhea/optim/optimizer.h"
#include "rhea/train/gradients.h"

#include <ATen/ops/as_strided.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/zeros_like.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rhea {
namespace {

constexpr std::array<std::string_view, 2> kMoments = {"exp_avg", "exp_avg_sq"};

constexpr std::array<std::pair<std::string_view, at::ScalarType>, 9> kStorages = {{
    {"torch.FloatStorage", at::kFloat},
    {"torch.DoubleStorage", at::kDouble},
    {"torch.HalfStorage", at::kHalf},
    {"torch.BFloat16Storage", at::kBFloat16},
    {"torch.LongStorage", at::kLong},
    {"torch.IntStorage", at::kInt},
    {"torch.ShortStorage", at::kShort},
    {"torch.ByteStorage", at::kByte},
    {"torch.BoolStorage", at::kBool},
}};

constexpr std::string_view kRecord = "torch.distributed._serialization._Entry", kTensor = "torch._utils._rebuild_tensor_v2",
                           kParameter = "torch._utils._rebuild_parameter";

// Pickles the state, and keeps the tensors for the records.
class StateWriter {
 public:
  void write(const Model& model, const Optimizer& optimizer, const OptimizerConfig& config, const TorchftProgress& progress) {
    in_dict([&] {
      key("user");
      in_dict([&] {
        key("default");
        in_dict([&] {
          key("model");
          in_dict([&] {
            for (const NamedTensor& parameter : named_parameters(model)) {
              key(parameter.name);
              write(parameter.tensor.detach());
            }
          });
          key("optim");
          write(parameters_by_name(model), optimizer.state(), config);
        });
      });
      key("torchft");
      in_dict([&] {
        key("step");
        pickle_.integer(progress.step);
        key("batches_committed");
        pickle_.integer(progress.batches);
      });
    });
  }

  std::string finish() { return pickle_.finish(); }
  const std::vector<at::Tensor>& tensors() const { return tensors_; }

 private:
  template <class Items>
  void in_dict(const Items& items) {
    pickle_.begin_dict();
    items();
    pickle_.end_dict();
  }
  void key(std::string_view name) { pickle_.text(name); }
  void number(std::string_view name, double value) {
    key(name);
    pickle_.number(value);
  }
  void flag(std::string_view name, bool value) {
    key(name);
    pickle_.flag(value);
  }

  void write(const std::vector<NamedTensor>& parameters, const TensorMap& state, const OptimizerConfig& config) {
    in_dict([&] {
      key("state");
      in_dict([&] {
        for (std::size_t i = 0; i < parameters.size(); ++i) {
          pickle_.integer(static_cast<std::int64_t>(i));
          in_dict([&] {
            key("step");
            write(state.at("step"));
            for (const std::string_view moment : kMoments) {
              key(moment);
              write(state.at(fmt::format("{}.{}", parameters[i].name, moment)));
            }
          });
        }
      });
      key("param_groups");
      pickle_.begin_list();
      write_settings(config, parameters.size());
      pickle_.end_list();
    });
  }

  // Python's optimizer takes these over: all that it has must be there.
  void write_settings(const OptimizerConfig& config, std::size_t parameters) {
    in_dict([&] {
      number("lr", config.lr);
      key("betas");
      pickle_.begin_tuple();
      pickle_.number(config.beta1);
      pickle_.number(config.beta2);
      pickle_.end_tuple();
      number("eps", config.eps);
      number("weight_decay", config.weight_decay);
      flag("decoupled_weight_decay", true);
      flag("fused", true);
      for (const char* name : {"amsgrad", "maximize", "foreach", "capturable", "differentiable"}) {
        flag(name, false);
      }
      key("params");
      pickle_.begin_list();
      for (std::size_t i = 0; i < parameters; ++i) {
        pickle_.integer(static_cast<std::int64_t>(i));
      }
      pickle_.end_list();
    });
  }

  void write(const at::Tensor& tensor) {
    pickle_.name("torch._utils", "_rebuild_tensor_v2");
    pickle_.begin_tuple();
    pickle_.begin_tuple();
    pickle_.text("storage");
    pickle_.name("torch", "FloatStorage");
    pickle_.text(std::to_string(tensors_.size()));
    pickle_.text("cpu");
    pickle_.integer(tensor.numel());
    pickle_.end_tuple();
    pickle_.refer();
    pickle_.integer(0);  // where in the storage it begins
    write(tensor.sizes());
    tensors_.push_back(tensor.to(at::kCPU).contiguous());
    write(tensors_.back().strides());
    pickle_.flag(false);  // no gradient
    pickle_.begin_dict();
    pickle_.end_dict();
    pickle_.end_tuple();
    pickle_.call();
  }

  void write(at::IntArrayRef numbers) {
    pickle_.begin_tuple();
    for (const std::int64_t number : numbers) {
      pickle_.integer(number);
    }
    pickle_.end_tuple();
  }

  PickleWriter pickle_;
  std::vector<at::Tensor> tensors_;
};

struct Record {
  std::string name;
  std::string_view bytes;
  bool is_storage = false;
};

std::string list_of(const std::vector<Record>& records) {
  PickleWriter list;
  list.begin_list();
  for (const Record& record : records) {
    list.name("torch.distributed._serialization", "_Entry");
    list.begin_tuple();
    list.end_tuple();
    list.create();
    list.begin_dict();
    list.text("key");
    list.text(record.name);
    list.text("is_storage");
    list.flag(record.is_storage);
    list.text("length");
    list.integer(std::ssize(record.bytes));
    list.end_dict();
    list.set_state();
  }
  list.end_list();
  return list.finish();
}

// The state in a file, checked where it is read.
class StateReader {
 public:
  explicit StateReader(const std::filesystem::path& file) : file_(file) {
    constexpr std::array<std::string_view, 1> kKnown = {kRecord};
    const Pickle records(limited(file_.bytes()), kKnown);
    std::size_t next = records.size();
    for (const PickleValue* value : records.value().list()) {
      const PickleValue* record = value->object(kRecord).state;
      if (record == nullptr) {
        fail("a record has no name");
      }
      const std::int64_t length = (*record)["length"].integer();
      if (length < 0 || static_cast<std::size_t>(length) > file_.bytes().size() - next) {
        fail("it is cut off");
      }
      records_[(*record)["key"].text()] = file_.bytes().subspan(next, static_cast<std::size_t>(length));
      next += static_cast<std::size_t>(length);
    }
    std::vector<std::string_view> known = {"collections.OrderedDict", kTensor, kParameter};
    for (const auto& [name, dtype] : kStorages) {
      known.push_back(name);
    }
    state_.emplace(limited(record("data.pkl")), known);
  }

  const PickleValue& state() const { return state_->value(); }

  at::Tensor tensor(const PickleValue& value) {
    const auto* made = std::get_if<PickleValue::Object>(&value.value);
    if (made != nullptr && made->name == kParameter && !made->arguments->empty()) {
      made = &made->arguments->front()->object(kTensor);
    }
    const auto& parts = made != nullptr ? *made->arguments : value.list();
    if (made == nullptr || made->name != kTensor || parts.size() < 4) {
      fail("something else is where a tensor should be");
    }
    const at::Tensor storage = numbers(*parts[0]->object("persistent").arguments);
    const std::vector<std::int64_t> sizes = integers(*parts[2]), strides = integers(*parts[3]);
    const std::int64_t first = parts[1]->integer();
    if (!is_inside(storage.numel(), first, sizes, strides)) {
      fail("a tensor is larger than its numbers");
    }
    return at::as_strided(storage, sizes, strides, first);
  }

 private:
  // Each byte of a pickle can become a hundred in memory.
  static std::span<const std::byte> limited(std::span<const std::byte> pickle) {
    constexpr std::size_t kMost = std::size_t{64} << 20;
    return pickle.first(std::min(pickle.size(), kMost));
  }

  std::span<const std::byte> record(const std::string& name) const {
    const auto found = records_.find(name);
    if (found == records_.end()) {
      fail("there is no record {}", printable(name));
    }
    return found->second;
  }

  // ("storage", torch.FloatStorage, "0", "cpu", how many)
  at::Tensor numbers(const PickleValue::List& reference) {
    const auto* type = reference.size() == 5 ? std::get_if<PickleValue::Name>(&reference[1]->value) : nullptr;
    const auto* storage =
        type == nullptr ? kStorages.end() : std::ranges::find(kStorages, type->text, &decltype(kStorages)::value_type::first);
    if (storage == kStorages.end()) {
      fail("a tensor has an unknown type");
    }
    at::Tensor& numbers = storages_[reference[2]->text()];  // several tensors may be parts of one
    if (!numbers.defined()) {
      const auto bytes = record("data/" + reference[2]->text());
      const auto size = c10::elementSize(storage->second);
      numbers = at::empty({static_cast<std::int64_t>(bytes.size() / size)}, storage->second);
      std::memcpy(numbers.mutable_data_ptr(), bytes.data(), numbers.nbytes());
    }
    return numbers;
  }

  static std::vector<std::int64_t> integers(const PickleValue& value) {
    std::vector<std::int64_t> numbers;
    for (const PickleValue* number : value.list()) {
      numbers.push_back(number->integer());
    }
    return numbers;
  }

  static bool is_inside(std::int64_t numel, std::int64_t first, const std::vector<std::int64_t>& sizes,
                        const std::vector<std::int64_t>& strides) {
    if (first < 0 || sizes.size() != strides.size() || sizes.size() > 8) {
      return false;
    }
    std::int64_t last = first, elements = 1;
    for (std::size_t i = 0; i < sizes.size(); ++i) {
      std::int64_t way = 0;
      if (sizes[i] < 0 || strides[i] < 0 || __builtin_mul_overflow(std::max<std::int64_t>(sizes[i] - 1, 0), strides[i], &way) ||
          __builtin_add_overflow(last, way, &last) || __builtin_mul_overflow(elements, sizes[i], &elements)) {
        return false;
      }
    }
    return elements <= numel && (elements == 0 || last < numel);
  }

  MappedFile file_;
  std::map<std::string, std::span<const std::byte>> records_;
  std::optional<Pickle> state_;
  std::map<std::string, at::Tensor> storages_;
};

// Without the tables that the other program keeps beside its parameters.
TensorMap read_weights(StateReader& reader, const PickleValue& saved, const Model& model) {
  std::map<std::string_view, const PickleValue*> tensors;
  for (const auto& [name, tensor] : saved.dict()) {
    tensors[name->text()] = tensor;
  }
  TensorMap weights;
  for (const NamedTensor& parameter : named_parameters(model)) {
    if (const auto found = tensors.find(parameter.name); found != tensors.end()) {
      weights[parameter.name] = reader.tensor(*found->second);
    }
  }
  return weights;
}

// As Optimizer::state() has it. Before its first step, Python's optimizer has no state.
TensorMap read_optimizer(StateReader& reader, const PickleValue& saved, const Model& model, const Optimizer& optimizer) {
  TensorMap state = optimizer.state();
  for (auto& [name, tensor] : state) {
    tensor = at::zeros_like(tensor);
  }
  const std::vector<NamedTensor> parameters = parameters_by_name(model);
  for (const auto& [index, values] : saved["state"].dict()) {
    const std::int64_t number = index->integer();
    if (number < 0 || number >= std::ssize(parameters)) {
      fail("its optimizer has more parameters than this one's {}", parameters.size());
    }
    for (const std::string_view moment : kMoments) {
      state[fmt::format("{}.{}", parameters[static_cast<std::size_t>(number)].name, moment)] = reader.tensor((*values)[moment]);
    }
    state["step"] = reader.tensor((*values)["step"]);
  }
  return state;
}

}  // namespace

std::vector<NamedTensor> parameters_by_name(const Model& model) {
  std::vector<NamedTensor> parameters = trained_parameters(model);
  std::ranges::sort(parameters, {}, &NamedTensor::name);
  return parameters;
}

void write_torchft_state(const std::filesystem::path& file, const Model& model, const Optimizer& optimizer,
                         const OptimizerConfig& config, const TorchftProgress& progress) {
  StateWriter state;
  state.write(model, optimizer, config, progress);
  const std::string pickle = state.finish();
  std::vector<Record> records = {
      {"data.pkl", pickle}, {".format_version", "1"}, {".storage_alignment", "64"}, {"byteorder", "little"}};
  for (const at::Tensor& tensor : state.tensors()) {
    records.push_back({.name = fmt::format("data/{}", records.size() - 4),
                       .bytes = {static_cast<const char*>(tensor.const_data_ptr()), tensor.nbytes()},
                       .is_storage = true});
  }
  // As write_file_atomically(), but nobody needs the file after a crash, and all groups wait meanwhile: it is not synced.
  std::filesystem::path unfinished = file;
  unfinished += ".unfinished";
  make_folder(file.parent_path());
  FileWriter writer(unfinished);
  writer.write(list_of(records));
  for (const Record& record : records) {
    writer.write(record.bytes);
  }
  std::filesystem::rename(unfinished, file);
}

TorchftProgress read_torchft_state(const std::filesystem::path& file, const Model& model, Optimizer& optimizer) {
  if (!optimizer.recipe_state().empty()) {
    fail_usage("torchft's protocol cannot heal what register_state() has added. Start from pretrain_fault_tolerant.cpp");
  }
  try {
    StateReader reader(file);
    const PickleValue& own = reader.state()["user"]["default"];
    const TensorMap weights = read_weights(reader, own["model"], model);
    const TensorMap moments = read_optimizer(reader, own["optim"], model, optimizer);
    const PickleValue& counts = reader.state()["torchft"];
    const TorchftProgress progress{.step = counts["step"].integer(), .batches = counts["batches_committed"].integer()};
    optimizer.load_state(moments);
    check_and_copy(weights, named_parameters(model), "its model");
    return progress;
  } catch (const Error& error) {
    fail("{}: the state of another group cannot be used: {}", file.string(), error.what());
  }
}

}  // namespace rhea
