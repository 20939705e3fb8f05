// What a lighthouse shows of itself.
#pragma once

#include "rhea/ft/lighthouse/lighthouse.h"

#include <string>

namespace rhea::ft {

std::string to_html(const LighthouseStatus& status);  // a page that reloads itself
// Asks whether to end a group.
std::string confirmation_page(const std::string& replica_id);
std::string to_json(const LighthouseStatus& status);
std::string to_metrics(const LighthouseStatus& status);  // Prometheus' text format

}  // namespace rhea::ft
