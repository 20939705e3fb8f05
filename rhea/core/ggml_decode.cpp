#include "rhea/core/ggml_decode.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

namespace rhea {
namespace {

using Block = std::span<const std::byte>;

constexpr std::array<float, 16> kIq4Values = {-127, -104, -83, -65, -49, -35, -22, -10, 1, 13, 25, 38, 53, 69, 89, 113};

// The 512 points of IQ3_S, with four coordinates each. The digit n stands for 2n + 1.
constexpr std::string_view kIq3Points =
    "00001000200050007000010011002100410061000200120052003300040024005400740015003500060026001700470077000010101020104010011011105110"
    "02103210721013105310441016105610271000201020502070200120312061201220522003204320242054207420152035200720372030301130513002302230"
    "13303330633044300530253076301730573000403140714012404240234004403440154007402050405002502250625033501450545074506650375060601160"
    "31601360256017600070207040700270227062703370057045700001100120014001010111013101510171010201220113014301630145016501160127010011"
    "10113011601101114111121103113311141105112511071167110021212151217121022142212321042134215521062127211031403170310131313112317231"
    "03314331143126310731304150412141414113413341244164410541454110510151315112510351235115510261426172614461646110713071017121711271"
    "53711471267107710002100230025002700201022102410261021202320272020302230214023402540205022502760207023702570200122012011231127112"
    "22125212131243122412151210224022702212223222032273221422352275221722472200322032503211322232423213323332243205326632104270420242"
    "32422342534214422742574240521152225273520452355207520062206270621262556216625072117262720372347205722003110331035103710322031303"
    "33035303240344037403150336031703101330135013411312133213041306132713671300232123022323234323052310330133413312333233723303331433"
    "34337433553337333043114361432243134325430643464310530153215352532353445365533753616314631073307302732273537300044004210402044204"
    "72042304140405040704201470141114311422140314531434141514551410243024012451241224332404247524262407244034113431340234223413345334"
    "00442044424473440444174450547054125426543164436406640174517403743474157420050105410522050405440574052505660547051015301550152115"
    "12152315271500251125322503256325352520357035013572354435153556353735104540450245234564452155625515553555246520754075227511063106"
    "51061306330606060016021672164616212643262426552626260726003641361236043652463446264600563056435606565066046611763176000740077007"
    "02072207630704074507260720171117421734175417102740270127612712270327152720372337533735371047504731470247054722572457206713670077";

// Returns `count` bits of a byte, from bit `first` on.
int bits(Block block, std::size_t byte, std::size_t first, int count) {
  return (std::to_integer<int>(block[byte]) >> first) & ((1 << count) - 1);
}

float half_at(Block block, std::size_t byte) {
  const int exponent = bits(block, byte + 1, 2, 5);
  const int fraction = (bits(block, byte + 1, 0, 2) << 8) | bits(block, byte, 0, 8);
  const float size = std::ldexp(static_cast<float>(exponent == 0 ? 2 * fraction : 1024 + fraction), exponent - 25);
  return exponent == 31 ? std::numeric_limits<float>::quiet_NaN() : size * (bits(block, byte + 1, 7, 1) == 0 ? 1.0F : -1.0F);
}

// 32 values from 16 bytes: first their low halves, then their high ones.
void decode_iq4(Block codes, float scale, std::span<float> values) {
  for (std::size_t i = 0; i < 32; ++i) {
    values[i] = scale * kIq4Values[bits(codes, i % 16, i / 16 * 4, 4)];
  }
}

void decode_iq4_nl(Block block, std::span<float> values) {
  decode_iq4(block.subspan(2), half_at(block, 0), values);
}

void decode_iq4_xs(Block block, std::span<float> values) {
  const float unit = half_at(block, 0);
  for (std::size_t part = 0; part < 8; ++part) {
    const int scale = bits(block, 4 + (part / 2), part % 2 * 4, 4) | (bits(block, 2 + (part / 4), part % 4 * 2, 2) << 4);
    decode_iq4(block.subspan(8 + (16 * part)), unit * static_cast<float>(scale - 32), values.subspan(32 * part));
  }
}

// Of the 256 codes of two bits that begin at this byte.
int two_bit_code(Block block, std::size_t first_byte, std::size_t i) {
  return bits(block, first_byte + (i / 128 * 32) + (i % 32), i / 32 % 4 * 2, 2);
}

void decode_q2_k(Block block, std::span<float> values) {
  const float unit = half_at(block, 80);
  const float unit_of_offsets = half_at(block, 82);
  for (std::size_t i = 0; i < 256; ++i) {
    values[i] = (unit * static_cast<float>(bits(block, i / 16, 0, 4) * two_bit_code(block, 16, i))) -
                (unit_of_offsets * static_cast<float>(bits(block, i / 16, 4, 4)));
  }
}

void decode_q3_k(Block block, std::span<float> values) {
  const float unit = half_at(block, 108);
  for (std::size_t i = 0; i < 256; ++i) {
    const std::size_t part = i / 16;
    const int scale = bits(block, 96 + (part % 8), part / 8 * 4, 4) | (bits(block, 104 + (part % 4), part / 4 * 2, 2) << 4);
    const int code = two_bit_code(block, 32, i) | (bits(block, i % 32, i / 32, 1) << 2);
    values[i] = unit * static_cast<float>((scale - 32) * (code - 4));
  }
}

void decode_iq3_s(Block block, std::span<float> values) {
  const float unit = half_at(block, 0);
  for (std::size_t i = 0; i < 256; ++i) {
    const std::size_t point = bits(block, 2 + (i / 4), 0, 8) | (bits(block, 66 + (i / 32), i / 4 % 8, 1) << 8);
    const int size = (2 * (kIq3Points[(4 * point) + (i % 4)] - '0')) + 1;
    const int sign = 1 - (2 * bits(block, 74 + (i / 8), i % 8, 1));
    const int scale = (2 * bits(block, 106 + (i / 64), i / 32 % 2 * 4, 4)) + 1;
    values[i] = unit * static_cast<float>(sign * scale * size);
  }
}

struct Format {
  std::uint32_t number = 0;  // ggml's
  GgmlBlock block;
  void (*decode)(Block, std::span<float>) = nullptr;
};

constexpr auto kFormats = std::to_array<Format>({
    {10, {"Q2_K", 256, 84}, decode_q2_k},
    {11, {"Q3_K", 256, 110}, decode_q3_k},
    {20, {"IQ4_NL", 32, 18}, decode_iq4_nl},
    {21, {"IQ3_S", 256, 110}, decode_iq3_s},
    {23, {"IQ4_XS", 256, 136}, decode_iq4_xs},
});

Format format_of(GgmlType type) {
  const auto* const found = std::ranges::find(kFormats, static_cast<std::uint32_t>(type), &Format::number);
  return found == kFormats.end() ? Format() : *found;
}

}  // namespace

GgmlBlock decoded_block(GgmlType type) {
  return format_of(type).block;
}

void decode_blocks(GgmlType type, std::span<const std::byte> blocks, std::span<float> values) {
  const Format format = format_of(type);
  while (format.decode != nullptr && !blocks.empty()) {
    format.decode(blocks, values);
    blocks = blocks.subspan(format.block.bytes);
    values = values.subspan(format.block.elements);
  }
}

}  // namespace rhea
