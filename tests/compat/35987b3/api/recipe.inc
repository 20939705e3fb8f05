#if (!defined(SECTION) || SECTION == 83)
#include <rhea/recipe.h>
#endif
