rhea_script_test(e2e.model_sources e2e/model_sources_test.py)
rhea_script_test(long.e2e.dictionary e2e/dictionary_test.py --train)
set_tests_properties(long.e2e.dictionary PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 3600)
