// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/tokenizers/training/train_bpe.h"
