rhea_scalable_test(e2e.model_parallel e2e/model_parallel_test.py)
rhea_script_test(parity.tensor_parallel parity/tensor_parallel_test.py)
