#include "lost_vote.h"
// That changes the recipe, so it comes first.
#include "../../recipes/pretrain_fault_tolerant.cpp"  // NOLINT(bugprone-suspicious-include)
