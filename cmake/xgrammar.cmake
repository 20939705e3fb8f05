# XGrammar (Apache 2.0) as the static library xgrammar, from its source distribution. Optional: without it the module for
# constrained decoding is not built (rhea/inference/grammar).
set(RHEA_XGRAMMAR_URL
    https://files.pythonhosted.org/packages/3a/2f/5bf8e8fa6619cff534932f79b0abc81a417d354bc5093252c1a6081d0a93/xgrammar-0.2.9.tar.gz
    CACHE STRING "Where to get xgrammar-0.2.9.tar.gz: a URL, or file:///PATH")
set(xgrammar_sha256 87b466bca2475e29bb0323abc62c6c33cbcbcff47e5fb800a3e2099ac9620b90)
set(xgrammar_dir ${CMAKE_BINARY_DIR}/xgrammar-0.2.9)

# The sources are unpacked again when a patch changes.
file(GLOB xgrammar_patches CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/xgrammar/*.patch)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${xgrammar_patches})
set(xgrammar_patches_hash "")
foreach(patch ${xgrammar_patches})
  file(SHA1 ${patch} hash)
  string(SHA1 xgrammar_patches_hash "${xgrammar_patches_hash}${hash}")
endforeach()
set(xgrammar_stamp ${xgrammar_dir}/patched-${xgrammar_patches_hash})

if(NOT EXISTS ${xgrammar_stamp})
  rhea_download(xgrammar-0.2.9 ${RHEA_XGRAMMAR_URL} ${xgrammar_sha256} "JSON schemas and strict tools will be rejected")
  if(NOT downloaded)
    return()
  endif()
  find_program(RHEA_PATCH patch REQUIRED)
  foreach(patch ${xgrammar_patches})
    execute_process(COMMAND ${RHEA_PATCH} --quiet --batch --fuzz=0 -p1 -d ${xgrammar_dir} -i ${patch} COMMAND_ERROR_IS_FATAL ANY)
  endforeach()
  file(TOUCH ${xgrammar_stamp})
endif()

# Its own CMake project would take -O3 with link-time optimization, which makes the first build minutes longer.
function(xgrammar_unit name)
  list(TRANSFORM ARGN REPLACE ".+" "#include <\\0>\n" OUTPUT_VARIABLE lines)
  list(JOIN lines "" text)
  # Two of the sources define this constant.
  string(REGEX REPLACE "[^\n]*minimax_m3[^\n]*" "#define kStringCacheKey kMinimaxKey\n\\0\n#undef kStringCacheKey" text "${text}")
  rhea_write_unit(xgrammar.${name} "${text}")
  target_sources(xgrammar PRIVATE ${unit})
  set(unit ${unit} PARENT_SCOPE)
endfunction()

add_library(xgrammar STATIC EXCLUDE_FROM_ALL)
set(cpp ${xgrammar_dir}/cpp)
file(GLOB sources RELATIVE ${cpp} ${cpp}/*.cc ${cpp}/converter_ext/*.cc ${cpp}/support/*.cc)
set(per_token earley_parser.cc grammar_matcher.cc)
# Rhea has no grammars in Lark's syntax, whose converter is a tenth of the library.
list(REMOVE_ITEM sources ${per_token} lark_converter.cc)
file(CONFIGURE OUTPUT ${cpp}/no_lark.inc CONTENT [[
xgrammar::Grammar xgrammar::LarkToGrammar(const std::string&, const std::optional<TokenizerInfo>&, const std::vector<NamedGrammar>&) {
  throw std::runtime_error("this build has no Lark grammars");
}
]])
xgrammar_unit(compiler ${sources} no_lark.inc)
xgrammar_unit(matcher ${per_token})
set_source_files_properties(${unit} PROPERTIES COMPILE_OPTIONS -O2)
set_target_properties(xgrammar PROPERTIES CXX_STANDARD 17 EXPORT_COMPILE_COMMANDS OFF)
target_compile_options(xgrammar PRIVATE -Og -w -fsigned-char -fvisibility=hidden)
target_compile_definitions(xgrammar PRIVATE XGRAMMAR_ENABLE_CPPTRACE=0 XGRAMMAR_ENABLE_INTERNAL_CHECK=0 XGRAMMAR_LOG_CUSTOMIZE=1)
target_include_directories(xgrammar SYSTEM PUBLIC ${xgrammar_dir}/include ${xgrammar_dir}/3rdparty/dlpack/include
                                           PRIVATE ${cpp} ${xgrammar_dir}/3rdparty/picojson)

# Rhea's part of the library: a target of its own, so that it has warnings and clang-tidy finds its flags.
rhea_unit(xgrammar_rules rhea/inference/module/pattern_rules.cpp rhea/inference/module/property_rules.cpp)
add_library(xgrammar_rules OBJECT EXCLUDE_FROM_ALL ${unit})
target_include_directories(xgrammar_rules PRIVATE ${CMAKE_SOURCE_DIR})
set_target_properties(xgrammar_rules PROPERTIES CXX_STANDARD 17)
target_compile_options(xgrammar_rules PRIVATE -Og -Wall -Wextra -Wshadow -fsigned-char -fvisibility=hidden)
target_compile_definitions(xgrammar_rules PRIVATE $<TARGET_PROPERTY:xgrammar,COMPILE_DEFINITIONS>)
target_include_directories(xgrammar_rules SYSTEM PRIVATE $<TARGET_PROPERTY:xgrammar,INCLUDE_DIRECTORIES>)
target_sources(xgrammar PRIVATE $<TARGET_OBJECTS:xgrammar_rules>)
