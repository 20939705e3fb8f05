// The options for reading the files of a [dataset] section, which the builders share.
#pragma once

#include "rhea/data/files/find_sources.h"
#include "rhea/train/build.h"

namespace rhea {

SourceOptions source_options(const DatasetConfig& dataset, const std::vector<std::string>& paths,
                             std::shared_ptr<const SampleFormat> format = nullptr);

SourceOptions framed_sources(const DatasetConfig& dataset, const std::vector<std::string>& paths, const Tokenizer& tokenizer,
                             const std::shared_ptr<const SampleFormat>& format);

}  // namespace rhea
