// rhea/data/files/find_sources.h: as in ead3562

#if (!defined(SECTION) || SECTION == 31)
#include <rhea/data/loader/data_loader.h>
namespace rhea {
static_assert(sizeof(rhea::DataLoader) > 0);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::shared_ptr<const TokenCorpus>, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::vector<std::shared_ptr<const FileStream>>, const DataLoaderOptions &>);
LINKS(static_cast<Member<rhea::DataLoader, void(const Corpora &, const DataLoaderOptions &)>>(&rhea::DataLoader::reset));
LINKS(static_cast<Member<rhea::DataLoader, std::optional<std::vector<Batch>>()>>(&rhea::DataLoader::next_step));
LINKS(static_cast<Member<rhea::DataLoader, void(std::vector<bool>)>>(&rhea::DataLoader::skip_microbatches));
LINKS(static_cast<Member<rhea::DataLoader, void()>>(&rhea::DataLoader::prefetch));
LINKS(static_cast<Member<rhea::DataLoader, bool(std::chrono::milliseconds)>>(&rhea::DataLoader::wait_until_idle));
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

// rhea/data/readers/record_formats.h: as in ead3562

// rhea/data/readers/record_reader.h: as in ead3562

#if (!defined(SECTION) || SECTION == 34)
#include <rhea/data/sample_formats/sample_format.h>
namespace rhea {
static_assert(sizeof(rhea::SampleFormat) > 0);
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::vector<Sample> &) const>>(&rhea::SampleFormat::add_samples));
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, std::set<std::string> &) const>>(&rhea::SampleFormat::add_speakers));
LINKS(static_cast<Member<rhea::SampleFormat, void(const JsonView &, PromptHashes &) const>>(&rhea::SampleFormat::hash_prompt));
LINKS(static_cast<Member<rhea::SampleFormat, std::vector<std::string>() const>>(&rhea::SampleFormat::named_columns));
LINKS(static_cast<Member<rhea::SampleFormat, const std::string &() const>>(&rhea::SampleFormat::description));
struct SubclassOfSampleFormat : rhea::SampleFormat {
  void add_samples(const JsonView &, std::vector<Sample> &) const override;
  void add_speakers(const JsonView &, std::set<std::string> &) const override;
  void hash_prompt(const JsonView &, PromptHashes &) const override;
  std::vector<std::string> named_columns() const override;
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
#include <rhea/data/table/table_dataset.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::is_table));
LINKS(static_cast<Pointer<TableSchema(const DatasetConfig &)>>(&rhea::table_schema_of));
LINKS(static_cast<Pointer<TableSchema(const DatasetConfig &, const Corpora &, const DataLoaderOptions &)>>(&rhea::trained_table_schema));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &)>>(&rhea::read_table_schema));
LINKS(static_cast<Pointer<std::string(const std::string &)>>(&rhea::response_schema_of));
LINKS(static_cast<Pointer<std::string(const DatasetConfig &)>>(&rhea::table_prompt_layout));
static_assert(sizeof(rhea::TableSchema) > 0);
SAME(decltype(rhea::TableSchema::inputs), std::vector<std::string>);
SAME(decltype(rhea::TableSchema::outputs), std::vector<OutputColumn>);
SAME(decltype(rhea::TableSchema::skips_empty_rows), bool);
LINKS(static_cast<Member<rhea::TableSchema, std::vector<std::string>() const>>(&rhea::TableSchema::output_names));
VALID(rhea::TableSchema{.inputs = value<std::vector<std::string>>(), .outputs = value<std::vector<OutputColumn>>(), .skips_empty_rows = value<bool>()});
static_assert(sizeof(rhea::OutputColumn) > 0);
SAME(decltype(rhea::OutputColumn::name), std::string);
SAME(decltype(rhea::OutputColumn::type), CellType);
SAME(decltype(rhea::OutputColumn::is_slot), bool);
SAME(decltype(rhea::OutputColumn::may_be_empty), bool);
SAME(decltype(rhea::OutputColumn::values), std::vector<std::string>);
VALID(rhea::OutputColumn{.name = value<std::string>(), .type = value<CellType>(), .is_slot = value<bool>(), .may_be_empty = value<bool>(), .values = value<std::vector<std::string>>()});
VALID(rhea::CellType::kText);
VALID(rhea::CellType::kInteger);
VALID(rhea::CellType::kNumber);
VALID(rhea::CellType::kBoolean);
VALID(rhea::CellType::kJson);
}
#endif

#if (!defined(SECTION) || SECTION == 36)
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
LINKS(static_cast<Member<rhea::TokenCorpus, PromptHashes(std::int64_t) const>>(&rhea::TokenCorpus::prompt_hashes));
LINKS(static_cast<Member<rhea::TokenCorpus, std::int64_t() const>>(&rhea::TokenCorpus::num_targets));
LINKS(static_cast<Member<rhea::TokenCorpus, std::uint64_t() const>>(&rhea::TokenCorpus::fingerprint));
LINKS(static_cast<Member<rhea::TokenCorpus, const EncodingReport &() const>>(&rhea::TokenCorpus::report));
LINKS(static_cast<Member<rhea::TokenCorpus, const IndexCache &() const>>(&rhea::TokenCorpus::index_cache));
static_assert(sizeof(rhea::EncodingReport) > 0);
SAME(decltype(rhea::EncodingReport::changed_texts), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_target), std::int64_t);
SAME(decltype(rhea::EncodingReport::rows_without_mask), std::int64_t);
SAME(decltype(rhea::EncodingReport::warnings), std::vector<std::string>);
VALID(rhea::EncodingReport{.changed_texts = value<std::int64_t>(), .rows_without_target = value<std::int64_t>(), .rows_without_mask = value<std::int64_t>(), .warnings = value<std::vector<std::string>>()});
}
#endif
