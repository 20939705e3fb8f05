cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)
find_package(Rhea 0.1 REQUIRED)
find_package(Rhea 0.2 REQUIRED)  # a request for any earlier release still works
add_executable(consumer consumer.cpp)
target_link_libraries(consumer PRIVATE Rhea::rhea)
