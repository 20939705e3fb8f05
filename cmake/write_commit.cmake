# Part of the build (commit.cmake): writes the C++ file `output`, which names the commit of the source folder `tree`, and a depfile
# with the files whose change can alter that name.
#
#   1a2b3c4          a checkout, a worktree, or an archive from `git archive`
#   1a2b3c4-dirty    a checkout in which a tracked file differs from the commit
#   unknown commit   a copy without .git, or one that git cannot read
cmake_policy(VERSION 3.25)
include(${CMAKE_CURRENT_LIST_DIR}/git.cmake)

# Sets `result` to the tracked files and git's records of HEAD, as absolute paths. A missing one would rerun this in every build.
function(files_of_checkout result)
  git(branch symbolic-ref HEAD)
  git(names ls-files)
  string(REPLACE "\n" ";" names "${names}")
  foreach(record HEAD logs/HEAD index packed-refs reftable/tables.list ${branch})
    git(path rev-parse --git-path ${record})
    list(APPEND names ${path})
  endforeach()
  foreach(name IN LISTS names)
    cmake_path(ABSOLUTE_PATH name BASE_DIRECTORY ${tree})
    if(EXISTS "${name}")
      list(APPEND paths "${name}")
    endif()
  endforeach()
  set(${result} ${paths} PARENT_SCOPE)
endfunction()

set(inputs ${CMAKE_CURRENT_LIST_DIR}/archive_commit.txt)
file(STRINGS ${inputs} hash REGEX "^[0-9a-f]+$") # `git archive` fills it in (.gitattributes)
set(changes "")
if(EXISTS ${tree}/.git) # otherwise git might find a repository around the tree
  git(hash rev-parse --verify HEAD)
  git(changes status --porcelain --untracked-files=no)
  files_of_checkout(checkout)
  list(APPEND inputs ${checkout})
endif()

string(SUBSTRING "${hash}" 0 7 commit)
if(commit STREQUAL "")
  set(commit "unknown commit")
elseif(NOT changes STREQUAL "")
  string(APPEND commit "-dirty")
endif()
# This leaves the file untouched if its content is the same.
file(CONFIGURE OUTPUT ${output} CONTENT "namespace rhea::cli {\nconst char* commit() { return \"${commit}\"; }\n}\n")

set(rule ${output}: ${inputs})
list(TRANSFORM rule REPLACE "([ #])" "\\\\\\1")
list(JOIN rule " " rule)
file(WRITE ${output}.d "${rule}\n")
