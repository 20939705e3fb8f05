# The programs behind benchmarks/*.py; built with the tests, so that they do not fall behind.
rhea_torch_program(attention_benchmark ops/attention_benchmark.cpp rhea rhea_options)
rhea_torch_program(matmul_benchmark ops/matmul_benchmark.cpp rhea_ops rhea_options)
rhea_torch_program(rows_benchmark data/rows_benchmark.cpp rhea rhea_options)
rhea_torch_program(lora_benchmark models/lora_benchmark.cpp rhea_pretrained rhea_optim)
add_executable(quorum_simulator replicas/simulator.cpp)
target_link_libraries(quorum_simulator PRIVATE rhea_lighthouse rhea_options)
