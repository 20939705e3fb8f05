# Stand-ins for the Gloo headers that libtorch's ProcessGroupGloo.hpp includes: see gloo_declarations.h.in.
configure_file(${CMAKE_CURRENT_LIST_DIR}/gloo_declarations.h.in ${CMAKE_BINARY_DIR}/include/gloo/algorithm.h COPYONLY)
foreach(name common/error.h context.h rendezvous/store.h transport/device.h)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/include/gloo/${name} CONTENT "#include <gloo/algorithm.h>\n")
endforeach()
