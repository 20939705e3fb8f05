"""Rhea's counter-based normal numbers (rhea/core/random.h), written again from their description."""

import math

MASK_32, MASK_64 = 2**32 - 1, 2**64 - 1


def philox(key: int, counter: int) -> list[int]:
    x = [counter & MASK_32, counter >> 32, 0, 0]
    low, high = key & MASK_32, key >> 32
    for _ in range(10):
        first, second = 0xD2511F53 * x[0], 0xCD9E8D57 * x[2]
        x = [(second >> 32) ^ x[1] ^ low, second & MASK_32, (first >> 32) ^ x[3] ^ high, first & MASK_32]
        low, high = (low + 0x9E3779B9) & MASK_32, (high + 0xBB67AE85) & MASK_32
    return x


def hash_name(name: str) -> int:
    """FNV-1a, then splitmix64's finalizer."""
    value = 0xCBF29CE484222325
    for byte in name.encode():
        value = ((value ^ byte) * 0x100000001B3) & MASK_64
    value = ((value ^ (value >> 30)) * 0xBF58476D1CE4E5B9) & MASK_64
    value = ((value ^ (value >> 27)) * 0x94D049BB133111EB) & MASK_64
    return value ^ (value >> 31)


def normal_stream(seed: int, name: str, count: int) -> list[float]:
    mixed = philox(seed, hash_name(name))
    values = []
    for counter in range((count + 1) // 2):
        words = philox((mixed[0] << 32) | mixed[1], counter)
        first, second = (((((high << 32) | low) >> 11) + 0.5) / 2**53 for high, low in (words[:2], words[2:]))
        radius = math.sqrt(-2 * math.log(first))
        values += [radius * math.cos(2 * math.pi * second), radius * math.sin(2 * math.pi * second)]
    return values[:count]
