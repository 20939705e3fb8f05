#include "rhea/eval/pictures/picture_choice.h"

#include "rhea/config/spec/dataset_spec.h"
#include "rhea/data/pictures/picture_datasets.h"
#include "rhea/data/readers/field_names.h"
#include "rhea/data/resolved_dataset.h"
#include "rhea/data/table/file_columns.h"
#include "rhea/pretrained/pictures/model_encoder.h"

#include <algorithm>

namespace rhea {
namespace {

// Rows to predict may lack the response.
bool is_read_by_trained_map(const DatasetConfig& trained, DatasetConfig data) {
  const std::vector<std::string> map = trained.column_map.empty() ? spec_of(trained).parent_column_map : trained.column_map;
  if (map.empty() || !data.inputs.empty()) {
    return false;
  }
  if (data.column_map.empty()) {
    data.column_map = map;
  }
  std::erase_if(data.column_map,
                [](const std::string& entry) { return is_one_of_fields(entry.substr(0, entry.find('=')), kResponseNames); });
  return has_mapped_columns(data);
}

bool has_learned_columns_as_text(const Description& trained, const DatasetConfig& data) {
  if (!trained.is_finetune()) {
    return false;
  }
  return !trained.dataset.read_pictures || trained_table(trained.dataset).has_value() || trained.has_text_prompts() ||
         is_read_by_trained_map(trained.dataset, data);
}

}  // namespace

bool shows_pictures_to(std::span<const DescribedModel> models, const DatasetConfig& data) {
  if (std::ranges::any_of(models, [](const DescribedModel& model) { return reads_pictures(model.description.dataset); })) {
    return true;
  }
  const auto can_see = [](const DescribedModel& model) { return open_image_encoder(model.source) != nullptr; };
  const auto needs_text = [&](const DescribedModel& model) {
    return can_see(model) && has_learned_columns_as_text(model.description, data);
  };
  return std::ranges::any_of(models, can_see) && std::ranges::none_of(models, needs_text) && refers_to_pictures(data);
}

}  // namespace rhea
