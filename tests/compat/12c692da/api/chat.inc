// rhea/chat/answer_stream.h: as in ead3562

// rhea/chat/chat_template.h: as in ead3562

// rhea/chat/chat_terminal.h: as in ead3562

// rhea/chat/conversation.h: as in ead3562

// rhea/chat/find_template.h: as in ead3562

// rhea/chat/messages.h: as in ead3562

// rhea/chat/targets.h: as in ead3562

// rhea/chat/terminal_text.h: as in ead3562
