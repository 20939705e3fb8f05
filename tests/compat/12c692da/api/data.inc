#if (!defined(SECTION) || SECTION == 33)
#include <rhea/data/files/byte_stream.h>
namespace rhea {
static_assert(sizeof(rhea::ByteStream) > 0);
LINKS(static_cast<Member<rhea::ByteStream, std::size_t(std::span<char>)>>(&rhea::ByteStream::read));
struct SubclassOfByteStream : rhea::ByteStream {
  std::size_t read(std::span<char>) override;
};
static_assert(!std::is_abstract_v<SubclassOfByteStream>);
LINKS(static_cast<Pointer<std::unique_ptr<ByteStream>(const std::filesystem::path &)>>(&rhea::open_byte_stream));
LINKS(static_cast<Pointer<std::unique_ptr<ByteStream>(const std::filesystem::path &)>>(&rhea::open_plain_stream));
LINKS(static_cast<Pointer<std::unique_ptr<ByteStream>(const std::filesystem::path &)>>(&rhea::open_decompressing_stream));
LINKS(static_cast<Pointer<bool(std::string_view)>>(&rhea::is_compressed_suffix));
}
#endif

// rhea/data/files/find_sources.h: as in ead3562

#if (!defined(SECTION) || SECTION == 35)
#include <rhea/data/loader/data_loader.h>
namespace rhea {
static_assert(sizeof(rhea::DataLoader) > 0);
LINKS(&construct<rhea::DataLoader, const Corpora &, const DataLoaderOptions &>);
LINKS(&construct<rhea::DataLoader, std::shared_ptr<const TokenCorpus>, const DataLoaderOptions &>);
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

#if (!defined(SECTION) || SECTION == 36)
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
}
#endif

#if (!defined(SECTION) || SECTION == 37)
#include <rhea/data/readers/record_reader.h>
namespace rhea {
static_assert(sizeof(rhea::MissingColumn) > 0);
static_assert(std::is_convertible_v<rhea::MissingColumn*, InputError*>);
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

// rhea/data/sample_formats/sample_format.h: as in 3d9d9048

// rhea/data/table/table_dataset.h: as in 51d3e38b

// rhea/data/token_files/token_corpus.h: as in 3d9d9048
