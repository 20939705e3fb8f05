// rhea/models/build_model.h: as in 3d9d9048

// rhea/models/decoder.h: as in 51d3e38b

// rhea/models/decoder_args.h: as in ead3562

// rhea/models/gpt2.h: as in 51d3e38b

// rhea/models/model.h: as in 51d3e38b
