rhea_script_test(e2e.user_data e2e/user_data_test.py)
rhea_script_test(parity.hub_subsets parity/hub_subsets_test.py)
rhea_script_test(e2e.record_layouts e2e/record_layouts_test.py)
rhea_script_test(e2e.advice e2e/advice_test.py)
