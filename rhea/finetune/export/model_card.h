// README.md in a fine-tune's adapter/ and model/: a model card for the Hugging Face hub.
#pragma once

#include <filesystem>
#include <string>

namespace rhea {

struct FinetuneConfig;
struct FinetuneParts;
struct Pretrained;

// Writes it into the folders that result.json lists, with the scores of eval/results.json if those are of this step. A card holds
// no training text and no local path, so it has no setting whose value is free text.
void write_model_cards(const FinetuneConfig& config, const Pretrained& base, const FinetuneParts& parts);

void write_classifier_card(const FinetuneConfig& config, const Pretrained& model, const std::string& remarks);

// Tells whether a README.md is as these functions wrote it.
bool is_unedited_card(const std::filesystem::path& path);

}  // namespace rhea
