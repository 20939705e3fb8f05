rhea_runner(parity/optimizer_runner.cpp torch_tests rhea rhea_options)
rhea_script_test(parity.optimizers parity/optimizer_test.py $<TARGET_FILE:optimizer_runner>)
rhea_scalable_test(e2e.optimizers e2e/optimizers_test.py)
rhea_scalable_test(e2e.compact_training e2e/compact_training_test.py)
