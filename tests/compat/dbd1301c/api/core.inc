// rhea/core/error.h: as in 51d3e38b

// rhea/core/files.h: as in ead3562

// rhea/core/gguf.h: as in ead3562

// rhea/core/log.h: as in ead3562

// rhea/core/progress_bar.h: as in ead3562

// rhea/core/random.h: as in ead3562

// rhea/core/stop_signal.h: as in ead3562
