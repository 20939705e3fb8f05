rhea_runner(parity/families_runner.cpp torch_tests rhea rhea_options)
rhea_script_test(parity.families parity/families_test.py $<TARGET_FILE:families_runner>)
rhea_scalable_test(export.architectures export/architectures_test.py)
rhea_script_test(e2e.moe e2e/moe_test.py)
