rhea_script_test(parity.dora parity/dora_test.py)
rhea_script_test(parity.grpo parity/grpo_test.py)
rhea_scalable_test(e2e.grpo e2e/grpo_test.py)
