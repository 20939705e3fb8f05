#include "rhea/config/read_options.h"

#include "rhea/config/spec/dataset_spec.h"

namespace rhea {

ReadOptions read_options(const DatasetConfig& dataset) {
  return {
      .checks_media = dataset.read_pictures, .reads_pictures = reads_pictures(dataset), .picture_folder = dataset.picture_folder};
}

std::string reading_identity(const DatasetConfig& dataset) {
  if (!dataset.read_pictures) {
    return "5-4194304";
  }
  return reads_pictures(dataset) ? "7" : "5";
}

}  // namespace rhea
