// Deprecated header. compat/README.md names its replacement.
#pragma once

#include "rhea/chat/chat_template.h"
