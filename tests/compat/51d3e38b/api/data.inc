// rhea/data/files/find_sources.h: as in ead3562

#if (!defined(SECTION) || SECTION == 31)
#include <rhea/data/loader/data_loader.h>
namespace rhea {
static_assert(sizeof(rhea::DataLoader) > 0);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::shared_ptr<const TokenCorpus>, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &, const std::shared_ptr<const Augmentation> &>);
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
VALID(rhea::Packing::kGreedy);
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

// rhea/data/sample_formats/sample_format.h: as in 3d9d9048

#if (!defined(SECTION) || SECTION == 35)
#include <rhea/data/table/table_dataset.h>
namespace rhea {
LINKS(static_cast<Pointer<bool(const DatasetConfig &)>>(&rhea::is_table));
LINKS(static_cast<Pointer<TableSchema(const DatasetConfig &)>>(&rhea::table_schema_of));
LINKS(static_cast<Pointer<TableSchema(const DatasetConfig &, const Corpora &, const DataLoaderOptions &)>>(&rhea::trained_table_schema));
LINKS(static_cast<Pointer<std::string(const std::filesystem::path &)>>(&rhea::read_table_schema));
LINKS(static_cast<Pointer<std::string(const std::string &)>>(&rhea::response_schema_of));
LINKS(static_cast<Pointer<std::vector<std::string>(const DatasetConfig &)>>(&rhea::constrained_copies));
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

// rhea/data/token_files/token_corpus.h: as in 3d9d9048
