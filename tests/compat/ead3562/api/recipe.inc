#if (!defined(SECTION) || SECTION == 107)
#include <rhea/recipe.h>
#endif
