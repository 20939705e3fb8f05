rhea_script_test(e2e.user_data e2e/user_data_test.py)
