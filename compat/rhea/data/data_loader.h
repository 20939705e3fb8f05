// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/data/loader/data_loader.h"
#include "rhea/data/token_corpus.h"

namespace rhea {

using DataSide [[deprecated("use Split")]] = Split;

}  // namespace rhea
