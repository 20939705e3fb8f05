rhea_script_test(e2e.model_sources e2e/model_sources_test.py)
