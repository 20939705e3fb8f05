rhea_scalable_test(e2e.dpo_distill e2e/dpo_distill_test.py)
rhea_script_test(parity.trl_losses parity/trl_losses_test.py)
rhea_script_test(e2e.setup_time e2e/setup_time_test.py)
