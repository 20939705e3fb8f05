rhea_module(pretrained TORCH LINK rhea_models rhea_inference rhea_checkpoint rhea_peft rhea_hub rhea_chat rhea_data rhea_tokenizers)
# The test of docs/new_family.md links its own table, which replaces this object.
set_source_files_properties(families/families.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
