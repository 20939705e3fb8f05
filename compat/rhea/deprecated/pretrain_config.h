// Deprecated declarations of rhea/config/pretrain_config.h, which includes this header.
#pragma once

#include "rhea/config/pretrain_config.h"

#include <utility>

namespace rhea {

// Synchronizes the deprecated model.document_mask field with dataset.document_mask, then checks the config.
inline void check(PretrainConfig& config) {
  config.dataset.document_mask = config.dataset.document_mask && config.model.document_mask;
  config.model.document_mask = config.dataset.document_mask;
  check(std::as_const(config));
}

}  // namespace rhea
