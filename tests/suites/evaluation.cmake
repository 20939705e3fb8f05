rhea_script_test(e2e.eval e2e/eval_test.py)
rhea_script_test(e2e.prefix_sharing e2e/prefix_sharing_test.py)
rhea_script_test(parity.lm_eval parity/lm_eval_test.py)
