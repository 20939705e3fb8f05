// Finds the same picture in files that differ, as by their metadata or their format.
#pragma once

#include "rhea/core/pictures/picture.h"

#include <set>

namespace rhea {

// Returns `trained`, and those of `scored` that have the same pixels as one of them. Throws Error if a file has gone.
std::set<Picture> with_copies_among(const std::set<Picture>& scored, std::set<Picture> trained);

}  // namespace rhea
