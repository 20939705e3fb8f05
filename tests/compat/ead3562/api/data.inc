#if (!defined(SECTION) || SECTION == 30)
#include <rhea/data/files/find_sources.h>
namespace rhea {
static_assert(sizeof(rhea::SourceOptionNames) > 0);
SAME(decltype(rhea::SourceOptionNames::text_field), std::string);
SAME(decltype(rhea::SourceOptionNames::format), std::string);
VALID(rhea::SourceOptionNames{.text_field = value<std::string>(), .format = value<std::string>()});
static_assert(sizeof(rhea::SourceOptions) > 0);
SAME(decltype(rhea::SourceOptions::paths), std::vector<std::string>);
SAME(decltype(rhea::SourceOptions::split), std::string);
SAME(decltype(rhea::SourceOptions::text_field), std::string);
SAME(decltype(rhea::SourceOptions::document_start), std::string);
SAME(decltype(rhea::SourceOptions::format), std::shared_ptr<const SampleFormat>);
SAME(decltype(rhea::SourceOptions::bos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::SourceOptions::eos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::SourceOptions::names), SourceOptionNames);
SAME(decltype(rhea::SourceOptions::subset), std::string);
SAME(decltype(rhea::SourceOptions::subset_must_apply), bool);
SAME(decltype(rhea::SourceOptions::columns), std::vector<std::string>);
SAME(decltype(rhea::SourceOptions::weight_column), std::string);
VALID(rhea::SourceOptions{.paths = value<std::vector<std::string>>(), .split = value<std::string>(), .text_field = value<std::string>(), .document_start = value<std::string>(), .format = value<std::shared_ptr<const SampleFormat>>(), .bos_id = value<std::optional<std::int32_t>>(), .eos_id = value<std::optional<std::int32_t>>(), .names = value<SourceOptionNames>(), .subset = value<std::string>(), .subset_must_apply = value<bool>(), .columns = value<std::vector<std::string>>(), .weight_column = value<std::string>()});
SAME(decltype(rhea::kCacheTag), const char *const);
VALID(rhea::SourceKind::kText);
VALID(rhea::SourceKind::kJsonLines);
VALID(rhea::SourceKind::kJson);
VALID(rhea::SourceKind::kCsv);
VALID(rhea::SourceKind::kTsv);
VALID(rhea::SourceKind::kParquet);
VALID(rhea::SourceKind::kArrow);
VALID(rhea::SourceKind::kTokenShard);
VALID(rhea::SourceKind::kXlsx);
LINKS(static_cast<Pointer<bool(SourceKind)>>(&rhea::is_records));
static_assert(sizeof(rhea::SourceFile) > 0);
SAME(decltype(rhea::SourceFile::path), std::filesystem::path);
SAME(decltype(rhea::SourceFile::kind), SourceKind);
SAME(decltype(rhea::SourceFile::size), std::uint64_t);
SAME(decltype(rhea::SourceFile::modified), std::int64_t);
SAME(decltype(rhea::SourceFile::sheet), std::string);
SAME(decltype(rhea::SourceFile::weight_column), std::string);
LINKS(static_cast<Member<rhea::SourceFile, std::filesystem::path() const>>(&rhea::SourceFile::folder));
VALID(rhea::SourceFile{.path = value<std::filesystem::path>(), .kind = value<SourceKind>(), .size = value<std::uint64_t>(), .modified = value<std::int64_t>(), .sheet = value<std::string>(), .weight_column = value<std::string>()});
LINKS(static_cast<Pointer<SourceKind(const std::filesystem::path &)>>(&rhea::kind_of));
LINKS(static_cast<Pointer<std::vector<SourceFile>(const SourceOptions &)>>(&rhea::find_sources));
static_assert(sizeof(rhea::ListedFile) > 0);
SAME(decltype(rhea::ListedFile::file), SourceFile);
SAME(decltype(rhea::ListedFile::hub), std::shared_ptr<const HubDataset>);
SAME(decltype(rhea::ListedFile::checksum), std::string);
VALID(rhea::ListedFile{.file = value<SourceFile>(), .hub = value<std::shared_ptr<const HubDataset>>(), .checksum = value<std::string>()});
SAME(rhea::Revisions, std::map<std::string, std::string>);
LINKS(static_cast<Pointer<std::vector<ListedFile>(const SourceOptions &, const Revisions &)>>(&rhea::list_sources));
VALID(rhea::list_sources(value<const SourceOptions &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 31)
#include <rhea/data/loader/data_loader.h>
namespace rhea {
static_assert(sizeof(rhea::DataLoader) > 0);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::shared_ptr<const TokenCorpus>, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::vector<std::shared_ptr<const FileStream>>, const DataLoaderOptions &>);
LINKS(static_cast<Member<rhea::DataLoader, void(const Corpora &, const DataLoaderOptions &)>>(&rhea::DataLoader::reset));
LINKS(static_cast<Member<rhea::DataLoader, std::optional<std::vector<Batch>>()>>(&rhea::DataLoader::next_step));
LINKS(static_cast<Member<rhea::DataLoader, const DataPosition &() const>>(&rhea::DataLoader::position));
LINKS(static_cast<Member<rhea::DataLoader, void(DataPosition)>>(&rhea::DataLoader::seek));
LINKS(static_cast<Member<rhea::DataLoader, void()>>(&rhea::DataLoader::rewind));
LINKS(static_cast<Member<rhea::DataLoader, std::optional<std::int64_t>() const>>(&rhea::DataLoader::steps_left));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::global_batch_size));
LINKS(static_cast<Member<rhea::DataLoader, const Corpora &() const>>(&rhea::DataLoader::corpora));
LINKS(static_cast<Member<rhea::DataLoader, bool() const>>(&rhea::DataLoader::is_streaming));
LINKS(static_cast<Member<rhea::DataLoader, const DataLoaderOptions &() const>>(&rhea::DataLoader::options));
LINKS(static_cast<Member<rhea::DataLoader, double()>>(&rhea::DataLoader::waited_seconds));
LINKS(static_cast<Member<rhea::DataLoader, const std::string &() const>>(&rhea::DataLoader::packing_summary));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::num_documents));
LINKS(static_cast<Member<rhea::DataLoader, std::int64_t() const>>(&rhea::DataLoader::num_tokens_per_epoch));
static_assert(sizeof(rhea::FramingOptions) > 0);
SAME(decltype(rhea::FramingOptions::add_bos), bool);
SAME(decltype(rhea::FramingOptions::add_eos), bool);
VALID(rhea::FramingOptions{.add_bos = value<bool>(), .add_eos = value<bool>()});
LINKS(static_cast<Pointer<DataLoaderOptions(DataLoaderOptions, const Tokenizer &, FramingOptions)>>(&rhea::with_framing));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const Corpora &, const Tokenizer &, FramingOptions, DataLoaderOptions)>>(&rhea::build_dataloader));
LINKS(static_cast<Pointer<std::unique_ptr<DataLoader>(const Corpora &, const Tokenizer &, FramingOptions, DataLoaderOptions)>>(&rhea::build_validation_loader));
SAME(rhea::Corpora, std::vector<std::shared_ptr<const TokenCorpus>>);
static_assert(sizeof(rhea::DataLoaderOptions) > 0);
SAME(decltype(rhea::DataLoaderOptions::local_batch_size), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::microbatches), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::seq_len), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::rank), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::world), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::seed), std::uint64_t);
SAME(decltype(rhea::DataLoaderOptions::shuffle), bool);
SAME(decltype(rhea::DataLoaderOptions::epochs), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::prefetch), int);
SAME(decltype(rhea::DataLoaderOptions::document_mask), bool);
SAME(decltype(rhea::DataLoaderOptions::packing), Packing);
SAME(decltype(rhea::DataLoaderOptions::overlong), Overlong);
SAME(decltype(rhea::DataLoaderOptions::packing_window), std::int64_t);
SAME(decltype(rhea::DataLoaderOptions::bos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::DataLoaderOptions::eos_id), std::optional<std::int32_t>);
SAME(decltype(rhea::DataLoaderOptions::split), Split);
SAME(decltype(rhea::DataLoaderOptions::held_out_share), double);
SAME(decltype(rhea::DataLoaderOptions::weights), std::vector<double>);
SAME(decltype(rhea::DataLoaderOptions::side), Split);
SAME(decltype(rhea::DataLoaderOptions::share_prefixes), bool);
SAME(decltype(rhea::DataLoaderOptions::pairs), bool);
SAME(decltype(rhea::DataLoaderOptions::excluded), std::set<std::uint64_t>);
SAME(decltype(rhea::DataLoaderOptions::splits_by_prompt), bool);
SAME(decltype(rhea::DataLoaderOptions::prompt_texts), std::shared_ptr<const PromptTexts>);
LINKS(static_cast<Member<rhea::DataLoaderOptions, Split() const>>(&rhea::DataLoaderOptions::effective_split));
VALID(rhea::DataLoaderOptions{.local_batch_size = value<std::int64_t>(), .microbatches = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .rank = value<std::int64_t>(), .world = value<std::int64_t>(), .seed = value<std::uint64_t>(), .shuffle = value<bool>(), .epochs = value<std::int64_t>(), .prefetch = value<int>(), .document_mask = value<bool>(), .packing = value<Packing>(), .overlong = value<Overlong>(), .packing_window = value<std::int64_t>(), .bos_id = value<std::optional<std::int32_t>>(), .eos_id = value<std::optional<std::int32_t>>(), .split = value<Split>(), .held_out_share = value<double>(), .weights = value<std::vector<double>>(), .side = value<Split>(), .share_prefixes = value<bool>(), .pairs = value<bool>(), .excluded = value<std::set<std::uint64_t>>(), .splits_by_prompt = value<bool>(), .prompt_texts = value<std::shared_ptr<const PromptTexts>>()});
static_assert(sizeof(rhea::Batch) > 0);
SAME(decltype(rhea::Batch::rows), std::int64_t);
SAME(decltype(rhea::Batch::seq_len), std::int64_t);
SAME(decltype(rhea::Batch::tokens), std::vector<std::int64_t>);
SAME(decltype(rhea::Batch::labels), std::vector<std::int64_t>);
SAME(decltype(rhea::Batch::document_starts), std::vector<std::int32_t>);
SAME(decltype(rhea::Batch::valid_labels), std::int64_t);
SAME(decltype(rhea::Batch::share_prefixes), bool);
SAME(decltype(rhea::Batch::examples), std::vector<ExampleRecord>);
SAME(decltype(rhea::Batch::example_of), std::vector<std::int32_t>);
SAME(decltype(rhea::Batch::is_weighted), bool);
VALID(rhea::Batch{.rows = value<std::int64_t>(), .seq_len = value<std::int64_t>(), .tokens = value<std::vector<std::int64_t>>(), .labels = value<std::vector<std::int64_t>>(), .document_starts = value<std::vector<std::int32_t>>(), .valid_labels = value<std::int64_t>(), .share_prefixes = value<bool>(), .examples = value<std::vector<ExampleRecord>>(), .example_of = value<std::vector<std::int32_t>>(), .is_weighted = value<bool>()});
static_assert(sizeof(rhea::DataPosition) > 0);
SAME(decltype(rhea::DataPosition::corpora), std::vector<RowPlace>);
SAME(decltype(rhea::DataPosition::seq_len), std::int64_t);
SAME(decltype(rhea::DataPosition::rows), std::int64_t);
SAME(decltype(rhea::DataPosition::stream), std::string);
SAME(decltype(rhea::DataPosition::revisions), std::map<std::string, std::string>);
SAME(decltype(rhea::DataPosition::files_read), std::string);
VALID(rhea::DataPosition{.corpora = value<std::vector<RowPlace>>(), .seq_len = value<std::int64_t>(), .rows = value<std::int64_t>(), .stream = value<std::string>(), .revisions = value<std::map<std::string, std::string>>(), .files_read = value<std::string>()});
VALID(rhea::Packing::kConcat);
VALID(rhea::Packing::kFirstFit);
VALID(rhea::Packing::kBestFit);
VALID(rhea::Packing::kNone);
VALID(rhea::Overlong::kSplit);
VALID(rhea::Overlong::kTruncate);
VALID(rhea::Overlong::kDrop);
VALID(rhea::Split::kAll);
VALID(rhea::Split::kTraining);
VALID(rhea::Split::kHeldOut);
static_assert(sizeof(rhea::ExampleRecord) > 0);
SAME(decltype(rhea::ExampleRecord::document), std::int64_t);
SAME(decltype(rhea::ExampleRecord::columns), std::string);
SAME(decltype(rhea::ExampleRecord::weight), double);
LINKS(static_cast<Member<rhea::ExampleRecord, double(std::string_view) const>>(&rhea::ExampleRecord::number));
LINKS(static_cast<Member<rhea::ExampleRecord, std::string(std::string_view) const>>(&rhea::ExampleRecord::text));
VALID(rhea::ExampleRecord{.document = value<std::int64_t>(), .columns = value<std::string>(), .weight = value<double>()});
static_assert(sizeof(rhea::RowPlace) > 0);
SAME(decltype(rhea::RowPlace::epoch), std::int64_t);
SAME(decltype(rhea::RowPlace::document), std::int64_t);
SAME(decltype(rhea::RowPlace::token), std::int64_t);
SAME(decltype(rhea::RowPlace::served), std::int64_t);
SAME(decltype(rhea::RowPlace::rows), std::int64_t);
SAME(decltype(rhea::RowPlace::window), std::int64_t);
VALID(rhea::RowPlace{.epoch = value<std::int64_t>(), .document = value<std::int64_t>(), .token = value<std::int64_t>(), .served = value<std::int64_t>(), .rows = value<std::int64_t>(), .window = value<std::int64_t>()});
}
#endif

#if (!defined(SECTION) || SECTION == 32)
#include <rhea/data/readers/record_formats.h>
namespace rhea {
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::string, InputBuffer, char, std::size_t)>>(&rhea::open_csv));
VALID(rhea::open_csv(value<std::string>(), value<InputBuffer>(), value<char>()));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const std::string &, const std::string &)>>(&rhea::open_xlsx));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::unique_ptr<RecordReader>)>>(&rhea::with_windows_1252_fallback));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::string, InputBuffer, bool)>>(&rhea::open_json));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(std::unique_ptr<RecordReader>, bool)>>(&rhea::with_json_variants));
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const SourceFile &, const std::string &)>>(&rhea::open_arrow_records));
static_assert(sizeof(rhea::InputBuffer) > 0);
LINKS(&construct<rhea::InputBuffer, std::unique_ptr<ByteStream>>);
LINKS(static_cast<Member<rhea::InputBuffer, bool()>>(&rhea::InputBuffer::refill));
LINKS(static_cast<Member<rhea::InputBuffer, bool()>>(&rhea::InputBuffer::skip_space));
LINKS(static_cast<Member<rhea::InputBuffer, void()>>(&rhea::InputBuffer::skip_byte_order_mark));
LINKS(static_cast<Member<rhea::InputBuffer, std::string_view() const>>(&rhea::InputBuffer::rest));
LINKS(static_cast<Member<rhea::InputBuffer, void(std::size_t)>>(&rhea::InputBuffer::use));
LINKS(static_cast<Member<rhea::InputBuffer, std::uint64_t() const>>(&rhea::InputBuffer::offset));
static_assert(sizeof(rhea::ByteStream) > 0);
LINKS(static_cast<Member<rhea::ByteStream, std::size_t(std::span<char>)>>(&rhea::ByteStream::read));
struct SubclassOfByteStream : rhea::ByteStream {
  std::size_t read(std::span<char>) override;
};
static_assert(!std::is_abstract_v<SubclassOfByteStream>);
}
#endif

#if (!defined(SECTION) || SECTION == 33)
#include <rhea/data/readers/record_reader.h>
namespace rhea {
static_assert(sizeof(rhea::MissingColumn) > 0);
static_assert(std::is_convertible_v<rhea::MissingColumn*, Error*>);
LINKS(&construct<rhea::MissingColumn, const std::string &, std::vector<std::string>>);
LINKS(static_cast<Member<rhea::MissingColumn, const std::vector<std::string> &() const>>(&rhea::MissingColumn::columns));
static_assert(sizeof(rhea::RecordReader) > 0);
LINKS(static_cast<Member<rhea::RecordReader, bool(std::string &)>>(&rhea::RecordReader::next));
LINKS(static_cast<Member<rhea::RecordReader, std::string() const>>(&rhea::RecordReader::place));
LINKS(static_cast<Member<rhea::RecordReader, std::vector<std::string>() const>>(&rhea::RecordReader::warnings));
struct SubclassOfRecordReader : rhea::RecordReader {
  bool next(std::string &) override;
  std::string place() const override;
  std::vector<std::string> warnings() const override;
};
static_assert(!std::is_abstract_v<SubclassOfRecordReader>);
LINKS(static_cast<Pointer<std::unique_ptr<RecordReader>(const SourceFile &, const std::string &)>>(&rhea::open_records));
VALID(rhea::open_records(value<const SourceFile &>()));
}
#endif

#if (!defined(SECTION) || SECTION == 34)
#include <rhea/data/sample_formats/sample_format.h>
namespace rhea {
static_assert(sizeof(rhea::SampleFormat) > 0);
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::vector<Sample> &) const>>(&rhea::SampleFormat::add_samples));
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::set<std::string> &) const>>(&rhea::SampleFormat::add_speakers));
LINKS(static_cast<Member<rhea::SampleFormat, const std::string &() const>>(&rhea::SampleFormat::description));
struct SubclassOfSampleFormat : rhea::SampleFormat {
  void add_samples(const JsonView &, std::vector<Sample> &) const override;
  void add_speakers(const JsonView &, std::set<std::string> &) const override;
};
static_assert(!std::is_abstract_v<SubclassOfSampleFormat>);
static_assert(sizeof(rhea::FormatOptions) > 0);
SAME(decltype(rhea::FormatOptions::name), std::string);
SAME(decltype(rhea::FormatOptions::train_on), TrainOn);
SAME(decltype(rhea::FormatOptions::prompt_template), std::string);
SAME(decltype(rhea::FormatOptions::column_map), std::vector<std::string>);
SAME(decltype(rhea::FormatOptions::chat_template), std::string);
SAME(decltype(rhea::FormatOptions::chat_date), std::string);
SAME(decltype(rhea::FormatOptions::thinking), std::string);
SAME(decltype(rhea::FormatOptions::system_prompt), std::string);
SAME(decltype(rhea::FormatOptions::chat_template_kwargs), std::string);
SAME(decltype(rhea::FormatOptions::tools), std::string);
VALID(rhea::FormatOptions{.name = value<std::string>(), .train_on = value<TrainOn>(), .prompt_template = value<std::string>(), .column_map = value<std::vector<std::string>>(), .chat_template = value<std::string>(), .chat_date = value<std::string>(), .thinking = value<std::string>(), .system_prompt = value<std::string>(), .chat_template_kwargs = value<std::string>(), .tools = value<std::string>()});
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, const Tokenizer &, const std::filesystem::path &)>>(&rhea::build_sample_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &)>>(&rhea::build_instruct_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &)>>(&rhea::build_preference_text_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, ChatRenderer)>>(&rhea::build_chat_format));
LINKS(static_cast<Pointer<std::shared_ptr<const SampleFormat>(const FormatOptions &, ChatRenderer)>>(&rhea::build_preference_format));
}
#endif

#if (!defined(SECTION) || SECTION == 35)
#include <rhea/data/token_files/token_corpus.h>
namespace rhea {
static_assert(sizeof(rhea::TokenSpan) > 0);
SAME(rhea::TokenSpan::Ids, std::variant<std::span<const std::uint16_t>, std::span<const std::uint32_t>>);
LINKS(&construct<rhea::TokenSpan, const std::byte *, std::int64_t, std::size_t>);
LINKS(static_cast<Member<rhea::TokenSpan, const rhea::TokenSpan::Ids &() const>>(&rhea::TokenSpan::ids));
LINKS(static_cast<Member<rhea::TokenSpan, std::int64_t() const>>(&rhea::TokenSpan::size));
LINKS(static_cast<Member<rhea::TokenSpan, void(std::int64_t, std::span<std::int64_t>) const>>(&rhea::TokenSpan::copy));
static_assert(sizeof(rhea::TargetSpan) > 0);
LINKS(&construct<rhea::TargetSpan, const std::uint8_t *, std::int64_t>);
LINKS(static_cast<Member<rhea::TargetSpan, bool() const>>(&rhea::TargetSpan::all));
LINKS(static_cast<Member<rhea::TargetSpan, bool(std::int64_t) const>>(&rhea::TargetSpan::operator[]));
static_assert(sizeof(rhea::TokenCorpus) > 0);
LINKS(static_cast<Member<rhea::TokenCorpus, const std::string &() const>>(&rhea::TokenCorpus::name));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_documents));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_tokens));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::vocab_size));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t(std::int64_t) const>>(&rhea::TokenCorpus::length));
LINKS(static_cast<Member<rhea::TokenCorpus, TokenSpan(std::int64_t) const>>(&rhea::TokenCorpus::tokens));
LINKS(static_cast<Member<rhea::TokenCorpus, TargetSpan(std::int64_t) const>>(&rhea::TokenCorpus::targets));
LINKS(static_cast<Member<rhea::TokenCorpus, std::string_view(std::int64_t) const>>(&rhea::TokenCorpus::columns));
LINKS(static_cast<Member<rhea::TokenCorpus, double(std::int64_t) const>>(&rhea::TokenCorpus::weight));
LINKS(static_cast<Member<rhea::TokenCorpus, bool() const>>(&rhea::TokenCorpus::is_weighted));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_targets));
LINKS(static_cast<Member<rhea::TokenCorpus, std::uint64_t() const>>(&rhea::TokenCorpus::fingerprint));
LINKS(static_cast<Member<rhea::TokenCorpus, const EncodingReport &() const>>(&rhea::TokenCorpus::report));
static_assert(sizeof(rhea::EncodingReport) > 0);
SAME(decltype(rhea::EncodingReport::changed_texts), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_target), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_mask), std::int64_t);
SAME(decltype(rhea::EncodingReport::warnings), std::vector<std::string>);
VALID(rhea::EncodingReport{.changed_texts = value<std::int64_t>(), .rows_without_target = value<std::int64_t>(), .rows_without_mask = value<std::int64_t>(), .warnings = value<std::vector<std::string>>()});
}
#endif
