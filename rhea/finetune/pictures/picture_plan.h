// What a fine-tune does about pictures before its first step.
#pragma once

#include "rhea/finetune/plan/finetune_plan.h"

namespace rhea {

// Chooses the reader of pictures for a new run, if the model sees pictures and the data has some. Throws Error if some cannot be
// read. Returns whether the run could show pictures.
bool choose_picture_reader(FinetuneConfig& config);

// Throws UsageError if an input is a picture that the model cannot see, or if a vision model would get none of the data's. Warns
// of other pictures that the data names but does not show.
void check_unseen_pictures(const DatasetConfig& dataset, bool model_sees_pictures);

// Gives a new run the model.image_tokens that its pictures need.
void choose_image_tokens(FinetuneConfig& config, const KeyTable& keys);

// Applies model.image_tokens to the base's tokenizer.
void apply_image_tokens(const FinetuneConfig& config, Pretrained& base);

// Throws UsageError for settings that would cut a picture, or leave it unseen.
void check_picture_settings(const FinetuneConfig& config);

// Checks that the pictures of the training and validation data fit their sequences, and with `encodes` caches their features. A
// collective.
void prepare_pictures(const FinetunePlan& plan, bool encodes);

}  // namespace rhea
