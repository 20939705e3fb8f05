#include "rhea/models/prefix_tree.h"

#include "rhea/ops/device/host_copy.h"

#include <algorithm>
#include <optional>
#include <span>

namespace rhea {
namespace {

struct PackedDocument {
  std::int64_t offset;  // in the flattened batch
  std::span<const std::int64_t> tokens;
};

// Returns each document up to its last wanted token. `starts` and `wanted` may be null.
std::optional<std::vector<PackedDocument>> needed_documents(const at::Tensor& tokens, const std::int32_t* starts,
                                                            const bool* wanted) {
  const std::int64_t seq = tokens.size(1);
  std::vector<PackedDocument> documents;
  for (std::int64_t i = 0; i < tokens.numel(); ++i) {
    const std::int64_t first = i - i % seq + (starts != nullptr ? starts[i] : 0);
    if (first == i) {
      documents.push_back({.offset = i, .tokens = {}});
    } else if (i % seq == 0 || first != documents.back().offset) {
      return std::nullopt;
    }
    if (wanted == nullptr || wanted[i]) {
      documents.back().tokens = {tokens.const_data_ptr<std::int64_t>() + first, static_cast<std::size_t>(i - first + 1)};
    }
  }
  return documents;
}

std::int32_t add_node(PrefixTree& tree, std::int64_t token, std::int32_t parent) {
  tree.tokens.push_back(token);
  tree.positions.push_back(parent < 0 ? 0 : tree.positions[parent] + 1);
  tree.parents.push_back(parent);
  return static_cast<std::int32_t>(tree.tokens.size() - 1);
}

// Turns output_of from nodes, or -1, into indices of `outputs`.
void number_outputs(PrefixTree& tree) {
  std::ranges::copy_if(tree.output_of, std::back_inserter(tree.outputs), [](std::int64_t node) { return node >= 0; });
  std::ranges::sort(tree.outputs);
  tree.outputs.erase(std::ranges::unique(tree.outputs).begin(), tree.outputs.end());
  if (tree.outputs.empty()) {
    tree.outputs.push_back(0);  // under FSDP, a rank without targets still runs the model
  }
  for (std::int64_t& node : tree.output_of) {
    node = std::ranges::lower_bound(tree.outputs, node) - tree.outputs.begin();
  }
}

}  // namespace

PrefixTree build_prefix_tree(const at::Tensor& tokens, const at::Tensor& document_starts, const at::Tensor& wanted) {
  const auto on_host = [](const at::Tensor& x) { return x.defined() ? ops::on_host(x).contiguous() : x; };
  const at::Tensor ids = on_host(tokens), starts = on_host(document_starts), mask = on_host(wanted);
  const bool* is_wanted = mask.defined() ? mask.const_data_ptr<bool>() : nullptr;
  auto documents = needed_documents(ids, starts.defined() ? starts.const_data_ptr<std::int32_t>() : nullptr, is_wanted);
  if (!documents) {
    return {};
  }
  // In lexicographic order, each document shares most with its predecessor, and nodes come out depth first.
  std::ranges::stable_sort(*documents, std::ranges::lexicographical_compare, &PackedDocument::tokens);
  PrefixTree tree;
  tree.output_of.assign(ids.numel(), -1);
  std::vector<std::int32_t> path;
  for (const auto& [offset, document] : *documents) {
    for (std::size_t i = 0; i < document.size(); ++i) {
      if (i == path.size() || tree.tokens[path[i]] != document[i]) {
        path.resize(i);
        path.push_back(add_node(tree, document[i], i == 0 ? -1 : path.back()));
      }
      if (is_wanted == nullptr || is_wanted[offset + i]) {
        tree.output_of[offset + i] = path[i];
      }
    }
  }
  constexpr std::size_t kMultiple = 16;
  while (tree.tokens.empty() || tree.tokens.size() % kMultiple != 0) {
    add_node(tree, 0, -1);
  }
  number_outputs(tree);
  return tree;
}

}  // namespace rhea
