#include "rhea/ops/random/generator.h"

#include <ATen/CPUGeneratorImpl.h>
#include <ATen/Context.h>

#include <mutex>

namespace rhea::ops {
namespace {

std::vector<at::Generator> default_generators(at::Device device) {
  std::vector<at::Generator> generators = {at::detail::getDefaultCPUGenerator()};
  if (device.is_cuda()) {
    generators.push_back(at::globalContext().defaultGenerator(device));
  }
  return generators;
}

}  // namespace

void seed_generators(at::Device device, std::uint64_t seed) {
  for (at::Generator& generator : default_generators(device)) {
    const std::scoped_lock lock(generator.mutex());
    generator.set_current_seed(seed);
  }
}

std::uint64_t draw_seed() {
  at::Generator generator = at::detail::getDefaultCPUGenerator();
  const std::scoped_lock lock(generator.mutex());
  return generator.get<at::CPUGeneratorImpl>()->random64();
}

GeneratorStates::GeneratorStates(at::Device device) : device_(device) {
  for (at::Generator& generator : default_generators(device)) {
    const std::scoped_lock lock(generator.mutex());
    states_.push_back(generator.get_state());
  }
}

void GeneratorStates::restore() const {
  auto state = states_.begin();
  for (at::Generator& generator : default_generators(device_)) {
    const std::scoped_lock lock(generator.mutex());
    generator.set_state(*state++);
  }
}

}  // namespace rhea::ops
