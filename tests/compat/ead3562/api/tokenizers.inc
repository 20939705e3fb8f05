#if (!defined(SECTION) || SECTION == 112)
#include <rhea/tokenizers/text_stream.h>
namespace rhea {
static_assert(sizeof(rhea::TextStream) > 0);
LINKS(static_cast<Member<rhea::TextStream, std::string(std::string_view)>>(&rhea::TextStream::push));
LINKS(static_cast<Member<rhea::TextStream, std::string()>>(&rhea::TextStream::finish));
LINKS(static_cast<Pointer<std::string(std::string_view)>>(&rhea::to_valid_text));
}
#endif

#if (!defined(SECTION) || SECTION == 113)
#include <rhea/tokenizers/token_decoder.h>
namespace rhea {
static_assert(sizeof(rhea::TokenDecoder) > 0);
LINKS(&construct<rhea::TokenDecoder, const Tokenizer &, std::optional<std::int32_t>>);
VALID(new rhea::TokenDecoder(value<const Tokenizer &>()));
LINKS(static_cast<Member<rhea::TokenDecoder, std::string(std::int32_t)>>(&rhea::TokenDecoder::decode));
}
#endif

#if (!defined(SECTION) || SECTION == 114)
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

#if (!defined(SECTION) || SECTION == 115)
#include <rhea/tokenizers/training/train_bpe.h>
namespace rhea {
static_assert(sizeof(rhea::BpeTrainOptions) > 0);
SAME(decltype(rhea::BpeTrainOptions::vocab_size), std::int64_t);
SAME(decltype(rhea::BpeTrainOptions::special_tokens), std::vector<std::string>);
SAME(decltype(rhea::BpeTrainOptions::pattern), std::string);
SAME(decltype(rhea::BpeTrainOptions::threads), int);
VALID(rhea::BpeTrainOptions{.vocab_size = value<std::int64_t>(), .special_tokens = value<std::vector<std::string>>(), .pattern = value<std::string>(), .threads = value<int>()});
SAME(rhea::NextText, std::function<bool (std::string &)>);
LINKS(static_cast<Pointer<std::string(const NextText &, const BpeTrainOptions &)>>(&rhea::train_bpe));
}
#endif
