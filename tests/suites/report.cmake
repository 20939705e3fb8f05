rhea_script_test(e2e.report e2e/report_test.py)
