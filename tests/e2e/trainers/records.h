// What one process tells the test, beside its metrics.jsonl. It is written at once, because the process may be killed.
#pragma once

#include <rhea/optim/named_tensor.h>

#include <fmt/format.h>
#include <unistd.h>

#include <fstream>
#include <string>
#include <utility>

namespace trainers {

class Records {
 public:
  explicit Records(std::string process) : process_(std::move(process)), file_(process_ + ".records") {
    note("pid", std::to_string(getpid()));
  }

  void number(const std::string& name, std::int64_t step, double value) {
    file_ << fmt::format("number {} {} {}", name, step, value) << std::endl;
  }

  void note(const std::string& name, const std::string& text) { file_ << "note " << name << ' ' << text << std::endl; }

  // Appends the values to PROCESS.KIND, in fp32.
  void weights(const std::string& kind, const rhea::TensorMap& tensors) {
    std::ofstream file(process_ + "." + kind, std::ios::binary);
    for (const auto& [name, tensor] : tensors) {
      const at::Tensor values = tensor.detach().to(at::kFloat).contiguous();
      file.write(static_cast<const char*>(values.const_data_ptr()), static_cast<std::streamsize>(values.nbytes()));
      file_ << fmt::format("tensor {} {} {}", kind, name, values.numel()) << std::endl;
    }
  }

 private:
  std::string process_;
  std::ofstream file_;
};

}  // namespace trainers
