// Finds out which tokens a recipe's own blocks and hooks let a position see.
#pragma once

namespace rhea {

class DataLoader;
class Model;
class RunFolder;
struct Layout;

struct TokenMixing {
  bool sees_later_tokens = false;
  bool crosses_documents = false;
};

// Runs a model that has its own class or hooks on a few tokens; a built-in one mixes nothing. Also makes it decode by full passes
// if it needs them. A collective, with the same result on all ranks.
TokenMixing find_token_mixing(Model& model, const Layout& layout);

// Gives a model that crosses documents one document per sequence. Call it before the loaders are restored.
void unpack_sequences(DataLoader& training, DataLoader* validation, const RunFolder& folder);

}  // namespace rhea
