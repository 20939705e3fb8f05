// The precision and the context of a model that is served or predicts.
#pragma once

#include "rhea/serve/served_model.h"

namespace rhea {
struct Pretrained;
}  // namespace rhea

namespace rhea::serve {

// Makes the model compute in integers if infers_in_integers() says so. With little memory, "auto" warns and keeps fp32.
void choose_precision(ServedModel& served, std::string_view dtype, const Pretrained& source);

// Returns what an error about a long prompt adds if the KV cache limits the context; else nothing.
std::string cache_limit_note(const ServedModel& served);

}  // namespace rhea::serve
