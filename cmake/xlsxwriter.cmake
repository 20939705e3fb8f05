# libxlsxwriter (BSD) as the target xlsxwriter::xlsxwriter: the system's, or else a static library built from its source, as with the
# conda toolchain and in the wheel. Optional, because conda-forge lacks it: without it, predict writes no new workbooks.
pkg_check_modules(xlsxwriter QUIET IMPORTED_TARGET GLOBAL xlsxwriter)
if(xlsxwriter_FOUND)
  # On Debian 13 it also lists the folder of minizip, whose zip.h would hide libzip's.
  list(FILTER xlsxwriter_INCLUDE_DIRS EXCLUDE REGEX "/minizip$")
  set_target_properties(PkgConfig::xlsxwriter PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "${xlsxwriter_INCLUDE_DIRS}")
  add_library(xlsxwriter::xlsxwriter ALIAS PkgConfig::xlsxwriter)
  return()
endif()

set(RHEA_XLSXWRITER_URL https://deb.debian.org/debian/pool/main/libx/libxlsxwriter/libxlsxwriter_1.1.4.orig.tar.gz
    CACHE STRING "Where to get the source of libxlsxwriter 1.1.4: a URL, or file:///PATH")
set(xlsxwriter_dir ${CMAKE_BINARY_DIR}/libxlsxwriter-1.1.4)
if(NOT EXISTS ${xlsxwriter_dir}/License.txt)
  rhea_download(libxlsxwriter-1.1.4 ${RHEA_XLSXWRITER_URL} b379eb35fdd9c653ebe72485b9c992f612c7ea66f732784457997d6e782f619b
                "rhea predict will write .xlsx files only from .xlsx input")
  if(NOT downloaded)
    add_library(xlsxwriter::xlsxwriter INTERFACE IMPORTED GLOBAL)
    target_compile_definitions(xlsxwriter::xlsxwriter INTERFACE RHEA_WITHOUT_XLSXWRITER)
    return()
  endif()
endif()

file(GLOB sources ${xlsxwriter_dir}/src/*.c)
set(bundled minizip/ioapi.c minizip/zip.c tmpfileplus/tmpfileplus.c)
list(TRANSFORM bundled PREPEND ${xlsxwriter_dir}/third_party/)
add_library(xlsxwriter STATIC EXCLUDE_FROM_ALL ${sources} ${bundled})
set_target_properties(xlsxwriter PROPERTIES C_STANDARD 11 POSITION_INDEPENDENT_CODE ON EXPORT_COMPILE_COMMANDS OFF)
target_compile_options(xlsxwriter PRIVATE -Og -w -fvisibility=hidden)
target_compile_definitions(xlsxwriter PRIVATE NOCRYPT NOUNCRYPT USE_NO_MD5)
target_include_directories(xlsxwriter SYSTEM PUBLIC ${xlsxwriter_dir}/include)
target_link_libraries(xlsxwriter PUBLIC ZLIB::ZLIB)
add_library(xlsxwriter::xlsxwriter ALIAS xlsxwriter)
install(FILES ${xlsxwriter_dir}/License.txt DESTINATION share/rhea/licenses/libxlsxwriter)
