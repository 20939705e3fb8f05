# rhea_embed(OUTPUT SOURCE): writes the text of SOURCE, or none if it is missing, as a string literal to #include.
function(rhea_embed output source)
  set(text "")
  if(EXISTS ${source})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    file(READ ${source} text)
  endif()
  file(CONFIGURE OUTPUT ${output} CONTENT "R\"embedded(@text@)embedded\"\n" @ONLY)
endfunction()
