// dataset.swap_values: after the first epoch, a slot's value is replaced by that of another row, in both the input and the
// response, so that the model learns where a value stands instead of the value itself (mention replacement; Dai and Adel 2020).
// swappable_rows.h has the exceptions.
#pragma once

#include "rhea/config/dataset_config.h"
#include "rhea/data/loader/augmentation.h"
#include "rhea/data/loader/data_loader_options.h"
#include "rhea/data/table/table_format.h"

namespace rhea {

// Logs what is swapped. Returns null if nothing is. The tokenizer must outlive the result.
std::shared_ptr<const Augmentation> build_value_swaps(const DatasetConfig& dataset,
                                                      const std::shared_ptr<const TableFormat>& format,
                                                      const Tokenizer& tokenizer, const Corpora& corpora,
                                                      const DataLoaderOptions& training);

}  // namespace rhea
