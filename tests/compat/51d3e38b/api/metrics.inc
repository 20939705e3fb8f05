// rhea/metrics/logger.h: as in ead3562

// rhea/metrics/meters.h: as in ead3562

// rhea/metrics/plot.h: as in ead3562
