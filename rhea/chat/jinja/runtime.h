// What one rendering of a template works with: its variables, its output, and how much work it may still do.
#pragma once

#include "rhea/chat/jinja/value.h"
#include "rhea/tokenizers/text_span.h"

#include <cstddef>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rhea::jinja {

// What a value that is a short string takes in memory, about.
inline constexpr std::size_t kBytesOfSmallString = 96;

struct Scope;

// Whatever throws ends the rendering: nothing has to be undone then.
class Run {
 public:
  explicit Run(std::tm now, bool prints_undefined = true) : now_(now), prints_undefined_(prints_undefined) {}
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;
  ~Run();

  // Around everything that is evaluated; leave() takes what enter() returned. Refused: recursion without end.
  int enter(int line);
  void leave(int outer_line);
  int line() const { return line_; }  // of what is being evaluated

  // Refuses when more is done than any honest template asks for. `amount`: about as long as copying that many bytes.
  void work(std::size_t amount);

  // The elements of a value (value.h), once their making is charged.
  std::vector<Value> iterate(const Value& value);

  std::shared_ptr<Namespace> make_namespace();
  // Keeps the scope and its parents alive until the rendering ends: a macro may outlive the block that defines it.
  void keep(const Scope& scope);

  void print(std::string_view text);
  // What print() writes goes to `out` from now on; returns where it went before.
  std::string* redirect(std::string* out) { return std::exchange(out_, out); }

  // {% generation %}: where what the model writes stands in the output.
  std::size_t begin_generation() const;  // refused where output is redirected: its place is not known there
  void end_generation(std::size_t begin) { generated_.push_back({begin, text_.size()}); }

  const std::tm& now() const { return now_; }
  bool prints_undefined() const { return prints_undefined_; }  // as nothing; else it is refused
  std::string take_text() { return std::move(text_); }
  std::vector<TextSpan> take_generated() { return std::move(generated_); }

 private:
  std::tm now_;
  bool prints_undefined_;
  int line_ = 1;
  int level_ = 0;
  std::size_t work_ = 0;
  std::string text_;
  std::string* out_ = &text_;
  std::vector<TextSpan> generated_;
  std::vector<std::shared_ptr<Namespace>> namespaces_;
  std::vector<std::shared_ptr<const Scope>> kept_scopes_;
};

// Variables, with those of the enclosing scope behind them. A loop makes one for each turn, a macro for each call.
struct Scope {
  Run& run;
  const Scope* parent = nullptr;
  NamedValues variables = {};
  bool in_macro = false;
  std::weak_ptr<const Scope> self = {};  // empty for the template's own scope

  std::shared_ptr<Scope> make_child() const;
  const Value* find(std::string_view name) const;  // here or further out; null if there is none
};

}  // namespace rhea::jinja
