#include "rhea/chat/jinja/runtime.h"

#include <algorithm>

namespace rhea::jinja {

Run::~Run() {
  for (const auto& space : namespaces_) {  // they may hold each other
    space->values.clear();
  }
}

int Run::enter(int line) {
  constexpr int kDeepest = 1500;
  constexpr std::size_t kEvaluation = 16;
  if (++level_ > kDeepest) {
    refuse("expressions or macros are nested deeper than {}", kDeepest);
  }
  const int outer_line = std::exchange(line_, line);
  work(kEvaluation);
  return outer_line;
}

void Run::leave(int outer_line) {
  --level_;
  line_ = outer_line;
}

void Run::work(std::size_t amount) {
  constexpr std::size_t kMost = std::size_t{1} << 28;  // a second or two, and as many bytes
  work_ += std::min(amount, kMost);
  if (work_ > kMost) {
    refuse("rendering takes too long: the template loops without end, or the messages are too long");
  }
}

std::vector<Value> Run::iterate(const Value& value) {
  if (const std::string* text = value.string()) {
    work(text->size() * kBytesOfSmallString);
  } else if (const Sequence* sequence = value.sequence()) {
    work(sequence->items.size() * sizeof(Value));
  } else if (const Dictionary* dictionary = value.dictionary()) {
    work(value.weight() + dictionary->items.size() * kBytesOfSmallString);
  }
  return jinja::iterate(value);
}

std::shared_ptr<Namespace> Run::make_namespace() {
  constexpr std::size_t kBytesOfLoop = 1024;  // with its variables; it lasts as long as the rendering
  work(kBytesOfLoop);
  return namespaces_.emplace_back(std::make_shared<Namespace>());
}

void Run::keep(const Scope& scope) {
  for (const Scope* each = &scope; each->parent != nullptr; each = each->parent) {
    work(sizeof(Scope) + each->variables.size() * kBytesOfSmallString);
    kept_scopes_.push_back(each->self.lock());
  }
}

void Run::print(std::string_view text) {
  work(text.size());
  out_->append(text);
}

std::size_t Run::begin_generation() const {
  if (out_ != &text_) {
    refuse("{{% generation %}} inside a macro or a {{% set %}} block is not supported");
  }
  return text_.size();
}

std::shared_ptr<Scope> Scope::make_child() const {
  auto child = std::make_shared<Scope>(Scope{.run = run, .parent = this, .in_macro = in_macro});
  child->self = child;
  return child;
}

const Value* Scope::find(std::string_view name) const {
  for (const Scope* scope = this; scope != nullptr; scope = scope->parent) {
    if (const auto found = scope->variables.find(name); found != scope->variables.end()) {
      return &found->second;
    }
  }
  return nullptr;
}

}  // namespace rhea::jinja
