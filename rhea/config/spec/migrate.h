// The one door for stored settings: runs, the descriptions of models, and unfinished predictions. It brings them into today's
// form in memory, since checksums cover the files. Nothing behind it knows a version.
//
//   0  a run has only its config.toml, whose missing keys tell its age
//   1  run_spec.json; the config and the description name one of seven readers, and the spec has switches for scoring
//   2  one reader and one way to score
//
// To change a format, raise kFormatVersion and add a function for that step. A change to how records are read is such a step,
// which sets RunSpec::may_be_read_differently.
#pragma once

#include "rhea/config/spec/run_spec.h"

namespace rhea {

inline constexpr std::int64_t kFormatVersion = 2;

// Fills a spec that has only its config, from that and the run_spec.json beside it. Throws Error for a bad or a later file.
void read_stored_run(RunSpec& spec);

// Users copy a run's config.toml. Returns any config without the removed keys whose values ask for what Rhea does today.
ConfigFile migrate_copied_config(ConfigFile config);

// Takes and returns the JSON object that describes a trained model. Throws Error for a later version.
std::string migrate_description(const JsonView& description);

// Tells whether the rows of an unfinished prediction with this progress file have today's layout.
bool can_continue_prediction(const JsonView& progress);

}  // namespace rhea
