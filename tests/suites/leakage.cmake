rhea_script_test(e2e.leakage e2e/leakage_test.py)
