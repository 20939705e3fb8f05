rhea_scalable_test(export.families export/families_test.py)
rhea_script_test(export.modelfile export/modelfile_test.py)
rhea_script_test(export.files export/files_test.py)
rhea_script_test(long.ollama_answers export/ollama_answers_test.py)
