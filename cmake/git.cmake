# Runs git in the folder `tree`. Sets `result` to its output, or to "" if git fails or is not installed.
function(git result)
  execute_process(COMMAND git --no-optional-locks -c core.quotePath=false ${ARGN} WORKING_DIRECTORY ${tree}
                  OUTPUT_VARIABLE text RESULT_VARIABLE status OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT status EQUAL 0)
    set(text "")
  endif()
  set(${result} "${text}" PARENT_SCOPE)
endfunction()
