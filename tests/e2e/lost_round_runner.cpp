#include "lost_vote.h"
// That changes the recipe, so it comes first.
#include "../../recipes/pretrain_diloco.cpp"  // NOLINT(bugprone-suspicious-include)
