// rhea/ops/activation.h: as in 51d3e38b

// rhea/ops/attention.h: as in ead3562

// rhea/ops/cross_entropy.h: as in ead3562

// rhea/ops/device/host_copy.h: as in ead3562

// rhea/ops/gradient.h: as in ead3562

// rhea/ops/kl_divergence.h: as in ead3562

// rhea/ops/linear.h: as in ead3562

// rhea/ops/norm.h: as in ead3562

// rhea/ops/reference.h: as in ead3562
