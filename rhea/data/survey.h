// Looks at a dataset once, and keeps what it shows in DatasetConfig::spec. A spec that is current stays as it is.
//
// Data that cannot be read leaves no spec: whoever builds it reports the error, with advice.
#pragma once

#include "rhea/config/dataset_config.h"

namespace rhea {

void survey_format(DatasetConfig& dataset);

// Keeps the rows of a table whose schema is given, so that later passes do not decode its files again.
void survey_rows(DatasetConfig& dataset);

// Also derives the table from all rows. Its closed sets are narrowed to the training rows once the split is known.
void survey_dataset(DatasetConfig& dataset);

// Decides whether a new run that holds out text cuts its files into passages. It does if a corpus is one text file, which could
// not be divided otherwise, and with `cuts_any_large_file` if any file would be a large part of either split.
void plan_passages(DatasetConfig& dataset, bool cuts_any_large_file);

}  // namespace rhea
