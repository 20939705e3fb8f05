// Released programs get printable() and its relatives through rhea/core/error.h, which includes this header.
#pragma once

#include "rhea/core/printable.h"
