// Builds the SampleFormat that dataset.format names.
#pragma once

#include "rhea/config/read_options.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/sample_formats/values/long_chats.h"
#include "rhea/data/table/response_lines.h"

namespace rhea {

class ChatRenderer;

// Returns null for text. The chat template lies beside `tokenizer_path`, from which the tokenizer was loaded. Throws UsageError
// or Error for a template that is missing or wrong, and for a wrong column map or date.
std::shared_ptr<const SampleFormat> build_sample_format(const FormatOptions& options, const Tokenizer& tokenizer,
                                                        const std::filesystem::path& tokenizer_path,
                                                        const ReadOptions& rules = {}, const ChatLines& lines = {},
                                                        const ChatLimit& limit = {});

std::shared_ptr<const SampleFormat> build_chat_format(const FormatOptions& options, ChatRenderer renderer,
                                                      const ReadOptions& rules = {}, const ChatLines& lines = {},
                                                      const ChatLimit& limit = {});
std::shared_ptr<const SampleFormat> build_preference_format(const FormatOptions& options, ChatRenderer renderer,
                                                            const ReadOptions& rules = {}, const ChatLines& lines = {});
std::shared_ptr<const SampleFormat> build_instruct_format(const FormatOptions& options);
std::shared_ptr<const SampleFormat> build_preference_text_format(const FormatOptions& options);

ChatRenderer build_chat_renderer(const FormatOptions& options, const Tokenizer& tokenizer,
                                 const std::filesystem::path& tokenizer_path);

}  // namespace rhea
