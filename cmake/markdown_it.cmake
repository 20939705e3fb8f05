# markdown-it (MIT), which the chat page embeds. Optional: without it, the page shows Markdown as plain text.
set(RHEA_MARKDOWN_IT_URL https://registry.npmjs.org/markdown-it/-/markdown-it-15.0.3.tgz
    CACHE STRING "Where to get markdown-it-15.0.3.tgz: a URL, or file:///PATH")
set(markdown_it_dir ${CMAKE_BINARY_DIR}/markdown-it-15.0.3)
set(markdown_it_script ${markdown_it_dir}/dist/browser/markdown-it.umd.min.js)
if(NOT EXISTS ${markdown_it_script})
  rhea_download(markdown-it-15.0.3 ${RHEA_MARKDOWN_IT_URL} 98a7453983ab0e268c17dbd5260bf7190ba46b4cca912327fc1c1a2578e4b56d
                "The chat page will show Markdown as plain text")
endif()
