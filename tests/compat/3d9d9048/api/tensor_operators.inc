#if (!defined(SECTION) || SECTION == 117)
#include <rhea/tensor_operators.h>
namespace at {
namespace by_name { using at::operator+; }
namespace by_name { using at::operator+; }
namespace by_name { using at::operator+; }
namespace by_name { using at::operator-; }
namespace by_name { using at::operator-; }
namespace by_name { using at::operator-; }
namespace by_name { using at::operator*; }
namespace by_name { using at::operator*; }
namespace by_name { using at::operator*; }
namespace by_name { using at::operator/; }
namespace by_name { using at::operator/; }
namespace by_name { using at::operator/; }
namespace by_name { using at::operator%; }
namespace by_name { using at::operator%; }
namespace by_name { using at::operator%; }
namespace by_name { using at::operator&; }
namespace by_name { using at::operator&; }
namespace by_name { using at::operator&; }
namespace by_name { using at::operator|; }
namespace by_name { using at::operator|; }
namespace by_name { using at::operator|; }
namespace by_name { using at::operator^; }
namespace by_name { using at::operator^; }
namespace by_name { using at::operator^; }
namespace by_name { using at::operator<; }
namespace by_name { using at::operator<; }
namespace by_name { using at::operator<; }
namespace by_name { using at::operator<=; }
namespace by_name { using at::operator<=; }
namespace by_name { using at::operator<=; }
namespace by_name { using at::operator>; }
namespace by_name { using at::operator>; }
namespace by_name { using at::operator>; }
namespace by_name { using at::operator>=; }
namespace by_name { using at::operator>=; }
namespace by_name { using at::operator>=; }
namespace by_name { using at::operator==; }
namespace by_name { using at::operator==; }
namespace by_name { using at::operator==; }
namespace by_name { using at::operator!=; }
namespace by_name { using at::operator!=; }
namespace by_name { using at::operator!=; }
}
#endif
