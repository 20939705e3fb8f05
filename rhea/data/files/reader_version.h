// The readers of files, by the rules of a given run.
#pragma once

#include "rhea/config/spec/reader_rules.h"
#include "rhea/data/files/find_sources.h"

namespace rhea {

class RecordReader;

// The public functions of these names use the rules of new runs.
std::vector<SourceFile> find_sources(const SourceOptions& options, const ReaderRules& rules, bool names_stray_files = true);
std::vector<ListedFile> list_sources(const SourceOptions& options, const Revisions& pinned, const ReaderRules& rules,
                                     bool names_stray_files = true);
std::unique_ptr<RecordReader> open_records(const SourceFile& file, const std::string& column, const ReaderRules& rules);
std::unique_ptr<RecordReader> open_arrow_records(const SourceFile& file, const std::string& column, const ReaderRules& rules);

}  // namespace rhea
