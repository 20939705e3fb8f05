// Lets every command open the runs of a custom architecture. The recipe says how its model is built from its config:
//
//   const Architecture rhea_architecture = define_architecture<PretrainConfig>(build_my_model);
//
// `rhea chat RUN --recipe FILE` then builds that file as a library, and calls the function with the keys that the run has saved.
#pragma once

#include "rhea/config/parse.h"
#include "rhea/models/model.h"

#include <functional>
#include <memory>

namespace rhea {

struct Architecture {
  // Gets a function that fills in the saved keys, and returns the builder for them.
  std::function<Model::Builder(const std::function<void(KeyTable&)>& read_keys)> configure;
};

// Config is the struct that the recipe parses. A model must copy what it needs of it.
template <class Config>
Architecture define_architecture(const std::function<std::unique_ptr<Model>(const Config&)>& build) {
  return {[build](const std::function<void(KeyTable&)>& read_keys) -> Model::Builder {
    const auto config = std::make_shared<Config>();
    KeyTable keys = key_table_of(*config);
    read_keys(keys);
    return [build, config] { return build(*config); };
  }};
}

}  // namespace rhea

extern "C" const rhea::Architecture rhea_architecture;
