# The programs behind benchmarks/*.py; built with the tests, so that they do not fall behind.
rhea_program_group(benchmarks LINK rhea)
rhea_grouped_program(benchmarks attention_benchmark ops/attention_benchmark.cpp)
rhea_grouped_program(benchmarks matmul_benchmark ops/matmul_benchmark.cpp)
rhea_grouped_program(benchmarks rows_benchmark data/rows_benchmark.cpp)
rhea_grouped_program(benchmarks lora_benchmark models/lora_benchmark.cpp)
rhea_grouped_program(benchmarks index_benchmark checkpoint/index_benchmark.cpp)
add_executable(quorum_simulator replicas/simulator.cpp)
target_link_libraries(quorum_simulator PRIVATE rhea_lighthouse rhea_options)
