#include "rhea/data/pictures/picture_codec.h"

#include "rhea/core/error.h"
#include "rhea/core/module.h"

#include <dlfcn.h>

namespace rhea {

const PictureCodec& picture_codec() {
  static void* const module = load_module("pictures");
  void* const symbol = module != nullptr ? ::dlsym(module, "rhea_picture_codec") : nullptr;
  if (symbol == nullptr) {
    fail("this installation of Rhea lacks librhea_pictures.so, which decodes pictures. Build or install Rhea again");
  }
  return *reinterpret_cast<const PictureCodec* (*)()>(symbol)();
}

}  // namespace rhea
