// rhea/tokenizers/text_stream.h: as in ead3562

// rhea/tokenizers/token_decoder.h: as in ead3562

// rhea/tokenizers/tokenizer.h: as in dbd1301c

// rhea/tokenizers/training/train_bpe.h: as in ead3562
