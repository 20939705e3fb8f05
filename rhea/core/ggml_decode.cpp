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
    "0000100020005000700001001100210041006100020012005200330004002400540074001500350006002600170047007700001010102010401001101110"
    "5110"
    "0210321072101310531044101610561027100020102050207020012031206120122052200320432024205420742015203520072037203030113051300230"
    "2230"
    "1330333063304430053025307630173057300040314071401240424023400440344015400740205040500250225062503350145054507450665037506060"
    "1160"
    "3160136025601760007020704070027022706270337005704570000110012001400101011101310151017101020122011301430163014501650116012701"
    "0011"
    "1011301160110111411112110311331114110511251107116711002121215121712102214221232104213421552106212721103140317031013131311231"
    "7231"
    "0331433114312631073130415041214141411341334124416441054145411051015131511251035123511551026142617261446164611071307101712171"
    "1271"
    "5371147126710771000210023002500270020102210241026102120232027202030223021402340254020502250276020702370257020012201201123112"
    "7112"
    "2212521213124312241215121022402270221222322203227322142235227522172247220032203250321132223242321332333224320532663210427042"
    "0242"
    "3242234253421442274257424052115222527352045235520752006220627062126255621662507211726272037234720572200311033103510371032203"
    "1303"
    "3303530324034403740315033603170310133013501341131213321304130613271367130023212302232323432305231033013341331233323372330333"
    "1433"
    "3433743355333733304311436143224313432543064346431053015321535253235344536553375361631463107330730273227353730004400421040204"
    "4204"
    "7204230414040504070420147014111431142214031453143414151455141024302401245124122433240424752426240724403411343134023422341334"
    "5334"
    "0044204442447344044417445054705412542654316443640664017451740374347415742005010541052205040544057405250566054705101530155015"
    "2115"
    "1215231527150025112532250325632535252035703501357235443515355635373510454045024523456445215562551555355524652075407522751106"
    "3106"
    "5106130633060606001602167216461621264326242655262626072600364136123604365246344626460056305643560656506604661176317600074007"
    "7007"
    "0207220763070407450726072017111742173417541710274027012761271227032715272037233753373537104750473147024705472257245720671367"
    "0077";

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
