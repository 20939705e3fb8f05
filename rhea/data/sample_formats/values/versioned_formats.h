// The builders of sample_format.h, for given rules.
#pragma once

#include "rhea/data/files/reader_version.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/sample_formats/values/long_chats.h"
#include "rhea/data/table/chat_lines.h"

namespace rhea {

std::shared_ptr<const SampleFormat> build_sample_format(const FormatOptions& options, const Tokenizer& tokenizer,
                                                        const std::filesystem::path& tokenizer_path, const ReaderRules& rules,
                                                        const ChatLines& lines = {}, const ChatLimit& limit = {});
std::shared_ptr<const SampleFormat> build_chat_format(const FormatOptions& options, ChatRenderer renderer,
                                                      const ReaderRules& rules, const ChatLines& lines = {},
                                                      const ChatLimit& limit = {});
std::shared_ptr<const SampleFormat> build_preference_format(const FormatOptions& options, ChatRenderer renderer,
                                                            const ReaderRules& rules, const ChatLines& lines = {});
std::shared_ptr<const SampleFormat> build_instruct_format(const FormatOptions& options, const ReaderRules& rules);
std::shared_ptr<const SampleFormat> build_preference_text_format(const FormatOptions& options, const ReaderRules& rules);

ChatRenderer build_chat_renderer(const FormatOptions& options, const Tokenizer& tokenizer,
                                 const std::filesystem::path& tokenizer_path);

}  // namespace rhea
