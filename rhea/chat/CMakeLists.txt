rhea_module(chat HOT LINK rhea_tokenizers)
target_link_libraries(rhea_chat PRIVATE ${edit_LINK_LIBRARIES})
