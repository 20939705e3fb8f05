// The C++ side of hub_test.py: prints where a model or the files of a data set are, downloaded if need be.
//
//   hub_runner model NAME
//   hub_runner dataset PATH [SPLIT]
#include "rhea/core/error.h"
#include "rhea/core/stop_signal.h"
#include "rhea/data/files/find_sources.h"
#include "rhea/hub/hub.h"

#include <cstdio>
#include <string>

int main(int count, char** arguments) {
  rhea::install_stop_signals();
  try {
    const std::string kind = arguments[1], name = arguments[2];
    if (kind == "model") {
      std::puts(rhea::find_or_download_model(name).c_str());
      return 0;
    }
    rhea::SourceOptions options;
    options.paths = {name};
    options.split = count > 3 ? arguments[3] : "";
    for (const rhea::SourceFile& file : rhea::find_sources(options)) {
      std::puts(file.path.c_str());
    }
    return 0;
  } catch (const rhea::Error& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return error.status();
  }
  return 0;
}
