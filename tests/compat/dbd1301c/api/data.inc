// rhea/data/files/find_sources.h: as in ead3562

// rhea/data/loader/data_loader.h: as in 51d3e38b

// rhea/data/readers/record_formats.h: as in ead3562

// rhea/data/readers/record_reader.h: as in ead3562

// rhea/data/sample_formats/sample_format.h: as in 3d9d9048

// rhea/data/table/table_dataset.h: as in 51d3e38b

// rhea/data/token_files/token_corpus.h: as in 3d9d9048
