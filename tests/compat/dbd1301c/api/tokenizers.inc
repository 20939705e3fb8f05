// rhea/tokenizers/text_stream.h: as in ead3562

// rhea/tokenizers/token_decoder.h: as in ead3562

#if (!defined(SECTION) || SECTION == 124)
#include <rhea/tokenizers/tokenizer.h>
namespace rhea {
static_assert(sizeof(rhea::LocatedToken) > 0);
SAME(decltype(rhea::LocatedToken::id), std::int32_t);
SAME(decltype(rhea::LocatedToken::span), TextSpan);
SAME(decltype(rhea::LocatedToken::exact), bool);
VALID(rhea::LocatedToken{.id = value<std::int32_t>(), .span = value<TextSpan>(), .exact = value<bool>()});
static_assert(sizeof(rhea::Tokenizer) > 0);
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::encode));
LINKS(static_cast<Member<rhea::Tokenizer, void(std::string_view, std::vector<std::int32_t> &) const>>(&rhea::Tokenizer::encode));
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<LocatedToken>(std::string_view) const>>(&rhea::Tokenizer::encode_located));
LINKS(static_cast<Member<rhea::Tokenizer, std::vector<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::encode_with_special_tokens));
LINKS(static_cast<Member<rhea::Tokenizer, std::string(std::span<const std::int32_t>, bool) const>>(&rhea::Tokenizer::decode));
VALID(value<rhea::Tokenizer&>().rhea::Tokenizer::decode(value<std::span<const std::int32_t>>()));
LINKS(static_cast<Member<rhea::Tokenizer, std::int64_t() const>>(&rhea::Tokenizer::vocab_size));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::bos_id));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::eos_id));
LINKS(static_cast<Member<rhea::Tokenizer, bool() const>>(&rhea::Tokenizer::adds_bos));
LINKS(static_cast<Member<rhea::Tokenizer, bool() const>>(&rhea::Tokenizer::published_adds_bos));
LINKS(static_cast<Member<rhea::Tokenizer, bool(std::int32_t) const>>(&rhea::Tokenizer::is_special));
LINKS(static_cast<Member<rhea::Tokenizer, bool(std::int32_t) const>>(&rhea::Tokenizer::is_added));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>() const>>(&rhea::Tokenizer::unknown_id));
LINKS(static_cast<Member<rhea::Tokenizer, std::optional<std::int32_t>(std::string_view) const>>(&rhea::Tokenizer::id_of));
LINKS(static_cast<Member<rhea::Tokenizer, std::string_view(std::int32_t) const>>(&rhea::Tokenizer::token));
LINKS(static_cast<Member<rhea::Tokenizer, const std::string &() const>>(&rhea::Tokenizer::file));
LINKS(static_cast<Member<rhea::Tokenizer, std::uint64_t() const>>(&rhea::Tokenizer::hash));
LINKS(static_cast<Pointer<std::unique_ptr<Tokenizer>(const std::filesystem::path &)>>(&rhea::load_tokenizer));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::find_tokenizer_file));
LINKS(static_cast<Pointer<std::filesystem::path(const std::filesystem::path &)>>(&rhea::tokenizer_file_in));
}
#endif

// rhea/tokenizers/training/train_bpe.h: as in ead3562
