rhea_script_test(e2e.report e2e/report_test.py)
rhea_script_test(e2e.honest_numbers e2e/honest_numbers_test.py)
