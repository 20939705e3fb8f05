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
    "000010002000500070000100110021004100610002001200520033000400240054007400150035000600260017004700770000101010201040100110"
    "111051100210321072101310531044101610561027100020102050207020012031206120122052200320432024205420742015203520072037203030"
    "113051300230223013303330633044300530253076301730573000403140714012404240234004403440154007402050405002502250625033501450"
    "545074506650375060601160316013602560176000702070407002702270627033700570457000011001200140010101110131015101710102012201"
    "130143016301450165011601270100111011301160110111411112110311331114110511251107116711002121215121712102214221232104213421"
    "552106212721103140317031013131311231723103314331143126310731304150412141414113413341244164410541454110510151315112510351"
    "235115510261426172614461646110713071017121711271537114712671077100021002300250027002010221024102610212023202720203022302"
    "140234025402050225027602070237025702001220120112311271122212521213124312241215121022402270221222322203227322142235227522"
    "172247220032203250321132223242321332333224320532663210427042024232422342534214422742574240521152225273520452355207520062"
    "206270621262556216625072117262720372347205722003110331035103710322031303330353032403440374031503360317031013301350134113"
    "121332130413061327136713002321230223232343230523103301334133123332337233033314333433743355333733304311436143224313432543"
    "064346431053015321535253235344536553375361631463107330730273227353730004400421040204420472042304140405040704201470141114"
    "311422140314531434141514551410243024012451241224332404247524262407244034113431340234223413345334004420444244734404441744"
    "505470541254265431644364066401745174037434741574200501054105220504054405740525056605470510153015501521151215231527150025"
    "112532250325632535252035703501357235443515355635373510454045024523456445215562551555355524652075407522751106310651061306"
    "330606060016021672164616212643262426552626260726003641361236043652463446264600563056435606565066046611763176000740077007"
    "020722076307040745072607201711174217341754171027402701276127122703271527203723375337353710475047314702470547225724572067"
    "13670077";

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
