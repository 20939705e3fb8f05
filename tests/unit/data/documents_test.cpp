#include "rhea/data/readers/document_reader.h"

#include "rhea/data/files/dataset_splits.h"
#include "tests/unit/data/fixtures.h"

#include <bzlib.h>
#include <zlib.h>
#include <zstd.h>

namespace rhea {
namespace {

using test::Folder;

std::string gzip(std::string_view text) {
  z_stream zlib{};
  deflateInit2(&zlib, 6, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY);
  std::string out(deflateBound(&zlib, text.size()) + 64, '\0');
  zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(text.data()));
  zlib.avail_in = static_cast<uInt>(text.size());
  zlib.next_out = reinterpret_cast<Bytef*>(out.data());
  zlib.avail_out = static_cast<uInt>(out.size());
  deflate(&zlib, Z_FINISH);
  out.resize(zlib.total_out);
  deflateEnd(&zlib);
  return out;
}

std::string zstd(std::string_view text) {
  std::string out(ZSTD_compressBound(text.size()), '\0');
  out.resize(ZSTD_compress(out.data(), out.size(), text.data(), text.size(), 3));
  return out;
}

std::vector<std::string> documents_of(const std::string& path, SourceOptions options = {}) {
  options.paths = {path};
  const auto reader = open_documents(find_sources(options), options);
  std::vector<std::string> documents;
  DocumentPart part;
  for (bool open = false; reader->next(part); open = !part.ends_document) {
    if (open) {
      documents.back() += part.text;
    } else {
      documents.push_back(part.text);
    }
  }
  return documents;
}

using Texts = std::vector<std::string>;

std::string bzip2(std::string text) {
  std::string packed(text.size() + 1000, '\0');
  auto size = static_cast<unsigned>(packed.size());
  EXPECT_EQ(BZ2_bzBuffToBuffCompress(packed.data(), &size, text.data(), static_cast<unsigned>(text.size()), 1, 0, 0), BZ_OK);
  packed.resize(size);
  return packed;
}

TEST(Documents, APlainFileIsOne) {
  const Folder folder;
  EXPECT_EQ(documents_of(folder.write("a.txt", "one\ntwo\n")), Texts{"one\ntwo\n"});
  EXPECT_EQ(documents_of(folder.write("empty.txt", "")), Texts{});
  EXPECT_EQ(documents_of(folder.write("mark.txt", "\xEF\xBB\xBFone\ntwo\n")),
            Texts{"one\ntwo\n"});  // a byte order mark is no text
  EXPECT_EQ(documents_of(folder.write("mark.txt", "\xEF\xBB\xBFone\ntwo\n"), {.document_start = "^"}), (Texts{"one\n", "two\n"}));
}

TEST(Documents, WhatIsNoTextIsRefused) {
  const Folder folder;
  const std::string picture("\x89PNG\r\n\x1a\n\0\0\0\rIHDR", 16);
  EXPECT_THAT_SAYS(test::message_of([&] { documents_of(folder.write("a.dat", picture)); }), "a.dat: not text: byte 8 is zero");
  EXPECT_THAT_SAYS(test::message_of([&] { documents_of(folder.write("a.txt", "text"), {.document_start = "("}); }),
                   "dataset.document_start: ");
}

TEST(Documents, TextInAnotherEncodingIsRefused) {
  const Folder folder;
  const auto read = [&](const std::string& text) {
    return test::message_of_or_empty([&] { documents_of(folder.write("old.txt", text)); });
  };
  const auto times = [](int count, const std::string& text) {
    std::string all;
    for (int i = 0; i < count; ++i) {
      all += text;
    }
    return all;
  };
  const std::string latin1 = times(100, "Le caf\xe9 o\xf9 l'on \xe9tait\n"), utf8 = times(100, "Le caf\xc3\xa9\n");
  EXPECT_THAT_SAYS(read(latin1), "old.txt, byte 6: the text is not UTF-8");
  EXPECT_THAT_SAYS(read(times(100, "It\x92s \x93quoted\x94\n")), "iconv -f ENCODING -t utf-8");
  EXPECT_THAT_SAYS(read(times(100, "\x82\xb1\x82\xea\n")), "is not UTF-8");  // Shift-JIS
  // Some broken characters in a text that is sound otherwise are kept and warned of (token_corpus_test.cpp).
  EXPECT_EQ(read("caf\xe9\n"), "");
  EXPECT_EQ(read(utf8 + times(50, "caf\xe9\n")), "");
  EXPECT_EQ(read(times(5000, "plain ASCII\n") + times(50, "\xe9")), "");
  EXPECT_EQ(read(utf8.substr(0, utf8.size() - 2)), "") << "cut in the middle of a character";
}

TEST(Documents, CompressedFilesOfSeveralMembersAreReadWhole) {
  const Folder folder;
  const std::string text(300000, 'x');
  EXPECT_EQ(documents_of(folder.write("a.gz", gzip("one ") + gzip("") + gzip(text))), Texts{"one " + text});
  EXPECT_EQ(documents_of(folder.write("zeros.txt.gz", gzip("one") + std::string(700, '\0'))), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("a.dz", gzip("one"))), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("a.zst", zstd("one ") + zstd(text))), Texts{"one " + text});
  EXPECT_EQ(documents_of(folder.write("a.bz2", bzip2("one ") + bzip2("") + bzip2(text))), Texts{"one " + text});
  EXPECT_EQ(documents_of(folder.write("a.jsonl.bz2", bzip2("{\"text\": \"one\"}\n"))), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("a.csv.bz2", bzip2("id,text\n1,one\n"))), Texts{"one"});
}

TEST(Documents, BrokenCompressedFilesAreNamed) {
  const Folder folder;
  std::string text;
  for (int i = 0; i < 50000; ++i) {
    text += std::to_string(i * 7919);
  }
  const std::string packed = gzip(text), standard = zstd(text);
  const auto read = [&](const std::string& name, std::string bytes) {
    return test::message_of([&] { documents_of(folder.write(name, bytes)); });
  };
  EXPECT_THAT_SAYS(read("cut.gz", packed.substr(0, packed.size() / 2)), "cut.gz: the gzip data ends too early, at byte");
  EXPECT_THAT_SAYS(read("tail.gz", packed.substr(0, packed.size() - 3)), "the file was cut");
  EXPECT_THAT_SAYS(read("empty.gz", ""), "at byte 0: the file was cut");
  EXPECT_THAT_SAYS(read("no.gz", "plain text"), "no.gz: broken gzip data near byte");
  std::string flipped = packed;
  flipped[packed.size() - 6] ^= 1;  // the checksum
  EXPECT_THAT_SAYS(read("flip.gz", flipped), "incorrect data check");
  EXPECT_THAT_SAYS(read("cut.zst", standard.substr(0, standard.size() / 2)),
                   "cut.zst: the Zstandard data ends too early, at byte");
  EXPECT_THAT_SAYS(read("empty.zst", ""), "the file was cut");
  EXPECT_THAT_SAYS(read("no.zst", "plain text"), "no.zst: broken Zstandard data near byte");
  std::string bzipped = bzip2(text);
  EXPECT_THAT_SAYS(read("cut.bz2", bzipped.substr(0, bzipped.size() / 2)), "cut.bz2: the bzip2 data ends too early, at byte");
  EXPECT_THAT_SAYS(read("empty.bz2", ""), "at byte 0: the file was cut");
  EXPECT_THAT_SAYS(read("no.bz2", "plain text"), "no.bz2: broken bzip2 data near byte 1: not bzip2");
  EXPECT_THAT_SAYS(read("tail.bz2", bzipped + "x"), "not bzip2");
  bzipped[bzipped.size() / 2] ^= 1;
  EXPECT_THAT_SAYS(read("flip.bz2", bzipped), "flip.bz2: broken bzip2 data near byte");
}

TEST(Documents, AnExpressionCutsText) {
  const Folder folder;
  SourceOptions options;
  options.document_start = "^\\S";
  EXPECT_EQ(documents_of(folder.write("a.txt", "  head\none\n  more\ntwo\n\n  more\nthree"), options),
            (Texts{"  head\n", "one\n  more\n", "two\n\n  more\n", "three"}));
  // Bytes that are no UTF-8 stay, before, in and at the begin of documents.
  EXPECT_EQ(documents_of(folder.write("b.txt", "one \xff\n \xc3\xa9\n\xfe two\n\xc3\xa9 three\xc3"), options),
            (Texts{"one \xff\n \xc3\xa9\n", "\xfe two\n", "\xc3\xa9 three\xc3"}));
  options.document_start = "^";  // empty matches
  EXPECT_EQ(documents_of(folder.write("c.txt", "one\ntwo\n"), options), (Texts{"one\n", "two\n"}));
  options.document_start = "(";
  EXPECT_SAYS(documents_of(folder / "c.txt", options), "regular expression \"(\"");
}

TEST(Documents, CuttingDoesNotDependOnHowTheFileIsRead) {
  const Folder folder;
  SourceOptions options;
  options.document_start = "^\\S";
  Texts expected;
  std::string text;
  std::uint64_t state = 5;
  while (text.size() < (20 << 20)) {  // several times what the reader holds, some documents larger than that
    state = state * 6364136223846793005ULL + 1442695040888963407ULL;
    const std::uint64_t lines = (state >> 33) % 200 == 0 ? 150000 : (state >> 40) % 30;
    std::string document = "word\xc3\xa9 " + std::to_string(state) + "\n";
    for (std::uint64_t line = 0; line < lines; ++line) {
      document += "   the definition number " + std::to_string(line) + " \xc3\xa9\xe2\x82\xac\n";
    }
    text += document;
    expected.push_back(std::move(document));
  }
  const auto documents = documents_of(folder.write("a.txt", text), options);
  ASSERT_EQ(documents.size(), expected.size());
  EXPECT_TRUE(documents == expected);
  options.document_start.clear();
  EXPECT_TRUE(documents_of(folder / "a.txt", options) == Texts{text});
}

TEST(Documents, JsonLines) {
  const Folder folder;
  SourceOptions options;
  EXPECT_EQ(documents_of(
                folder.write("a.jsonl", "{\"text\": \"one\\n\\u00e9\"}\r\n\n{\"id\": 2, \"text\": \"\"}\n{\"text\": \"two\"}")),
            (Texts{"one\n\xc3\xa9", "", "two"}));
  EXPECT_EQ(documents_of(folder.write("a.json.gz", gzip("{\"text\": \"one\"}\n"))), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("array.json", "[{\"text\": \"one\"},\n {\"text\": \"two\"}]")), (Texts{"one", "two"}));
  const std::string large(3 << 20, 'x');
  EXPECT_TRUE(documents_of(folder.write("b.jsonl", "{\"text\": \"" + large + "\"}\n{\"text\": \"two\"}\n")) ==
              (Texts{large, "two"}));
  options.text_field = "body";
  EXPECT_EQ(documents_of(folder.write("d.jsonl", "{\"text\": \"one\", \"text\": \"two\"}\n")), Texts{"two"});  // as Python's json
  EXPECT_EQ(documents_of(folder.write("c.jsonl", "{\"body\": \"one\"}\n"), options), Texts{"one"});
}

TEST(Documents, BrokenJsonLinesAreNamedByLine) {
  const Folder folder;
  const auto read = [&](const std::string& bytes) {
    return test::message_of([&] { documents_of(folder.write("a.jsonl", bytes)); });
  };
  EXPECT_THAT_SAYS(
      read("{\"data\": [{\"text\": \"one\"}]}\n"),
      "a.jsonl:1: the object has no field \"text\"; it has \"data\". \"data\" is an array of objects: if these are the records, "
      "write this array alone into the .json file");
  EXPECT_THAT_SAYS(read("{\"text\": \"one\"}\n\n{\"text\": \n"), "a.jsonl:3: not valid JSON");
  EXPECT_THAT_SAYS(read("{\"text\": \"one\"}\n{\"txt\": \"two\", \"id\": 1}\n"),
                   "a.jsonl:2: the object has no field \"text\"; it has \"txt\", \"id\"");
  EXPECT_THAT_SAYS(read("{\"text\": 5}"), "a.jsonl:1: the field \"text\" is not a string");
  EXPECT_THAT_SAYS(read("[\"text\"]"), "a.jsonl: element 1: expected a JSON object");
  EXPECT_THAT_SAYS(read("{\"text\": \"\x81\"}"), "a.jsonl:1: the text is not UTF-8");
  EXPECT_THAT_SAYS(read(std::string("{\"text\": \"one\"}\n\0\0", 18)), "a.jsonl:2: not valid JSON");
}

TEST(Documents, RowsOfAnotherFormatAreToldByTheirFields) {
  const Folder folder;
  const auto read = [&](const std::string& row, const SourceOptions& options = {}) {
    return test::message_of([&] { documents_of(folder.write("a.jsonl", row), options); });
  };
  for (const char* chat : {R"({"messages": []})", R"({"id": 1, "conversations": []})", R"({"question": "a", "answer": "b"})"}) {
    EXPECT_THAT_SAYS(read(chat), "The records look like chats, which a run reads with dataset.format=auto");
  }
  EXPECT_THAT_SAYS(read(R"({"chosen": "a", "rejected": "b"})"), "The records look like preference pairs: use rhea dpo");
  EXPECT_THAT_SAYS(read(R"({"body": "a"})"), "it has \"body\". Name the field that holds the text with dataset.text_key=...");
  EXPECT_THAT_SAYS(read(R"({"body": "a"})", {.text_field_option = "--text-key "}), "holds the text with --text-key ...");
}

TEST(Documents, SeparatorsAndArraysAreDetected) {
  const Folder folder;
  EXPECT_EQ(documents_of(folder.write("a.csv", "id;text\n1;one, two\n")), Texts{"one, two"});
  EXPECT_EQ(documents_of(folder.write("a.csv", "id\tText\n1\tone\n")), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("a.csv", "text\na;b\nc;d\n")), (Texts{"a;b", "c;d"}));
  EXPECT_EQ(documents_of(folder.write("a.csv", "code\na;b\nc;d\n"), {.text_field = "code"}), (Texts{"a;b", "c;d"}));
  EXPECT_EQ(documents_of(folder.write("a.csv", ",text\n0,one\n")), Texts{"one"});
  EXPECT_EQ(documents_of(folder.write("a.jsonl", "[\n {\"text\": \"one\"}\n]\n")), Texts{"one"});
}

TEST(Documents, BinaryFilesAreNamedWithWhatReadsThem) {
  const Folder folder;
  const auto read = [&](const std::string& name) {
    return test::message_of([&] { documents_of(folder.write(name, std::string("ab\0", 3))); });
  };
  EXPECT_THAT_SAYS(read("a.dat"), "a.dat: not text: byte 2 is zero. Files ending in .dat are read as text. If it is UTF-16 text");
  EXPECT_THAT_SAYS(read("a.png"), "a.png: not text. To fine-tune on pictures, list them in a table");
  EXPECT_THAT_SAYS(read("a"), "To leave this file out, name the other files or a pattern like folder/*.txt");
}

std::vector<std::string> names_of(SourceOptions options, const Folder& folder) {
  std::vector<std::string> names;
  for (const SourceFile& file : find_sources(options)) {
    names.push_back(std::filesystem::relative(file.path, folder.path()).string());
  }
  return names;
}

TEST(Sources, FoldersAndPatternsComeSorted) {
  const Folder folder;
  for (const char* name : {"b.txt", "a.txt", "sub/c.txt", ".hidden", ".git/x.txt", "d.jsonl"}) {
    folder.write(name, "x");
  }
  EXPECT_EQ(names_of({.paths = {folder.path().string()}}, folder), (Texts{"a.txt", "b.txt", "d.jsonl", "sub/c.txt"}));
  EXPECT_EQ(names_of({.paths = {folder / "*.txt"}}, folder), (Texts{"a.txt", "b.txt"}));
  EXPECT_EQ(names_of({.paths = {folder / "[ad].*", folder / "b.txt"}}, folder), (Texts{"a.txt", "d.jsonl", "b.txt"}));
  folder.write("e[1].txt", "x");
  EXPECT_EQ(names_of({.paths = {folder / "e[1].txt"}}, folder), Texts{"e[1].txt"}) << "a name that is there is no pattern";
}

TEST(Sources, AFolderMayHoldMoreThanText) {
  const Folder folder;
  for (const char* name : {"set/a.txt", "set/README.md", "set/sub/b.txt", "set/c.txt.gz", "set/cover.png", "set/sub/Photo.JPG"}) {
    folder.write(name, "x");
  }
  const SourceOptions options{.paths = {folder / "set"}};
  EXPECT_EQ(names_of(options, folder), (Texts{"set/README.md", "set/a.txt", "set/c.txt.gz", "set/sub/b.txt"}))
      << "pictures are no text";
  // A document may hold the text that is meant: nothing is left out without a word.
  folder.write("set/scan.PDF", "x");
  folder.write("set/old.tar.gz", "x");
  const std::string set = folder / "set";
  const std::string patterns = set + "/*.md," + set + "/*.txt," + set + "/*.txt.gz," + set + "/*/*.txt";
  EXPECT_EQ(
      test::message_of([&] { find_sources(options); }),
      set + ": this folder has .PDF, .tar.gz files, which are not supported. Instead of the folder, name the files to read: '" +
          patterns + "'");
  EXPECT_EQ(names_of({.paths = {set + "/*.md", set + "/*.txt", set + "/*.txt.gz", set + "/*/*.txt"}}, folder),
            (Texts{"set/README.md", "set/a.txt", "set/c.txt.gz", "set/sub/b.txt"}));
}

TEST(Sources, WrongPathsAreNamed) {
  const Folder folder;
  folder.write("a.txt", "x");
  folder.write("b.bin", "x");
  folder.write("c.pdf", "x");
  folder.write("e.parquet.gz", "x");
  folder.write("d.bin.gz", "x");
  make_folder(folder / "empty");
  const auto find = [&](std::vector<std::string> paths) { return test::message_of([&] { find_sources({.paths = paths}); }); };
  EXPECT_THAT_SAYS(find({}), "the dataset has no path");
  EXPECT_THAT_SAYS(find({folder / "none.txt"}), "none.txt: no such file or folder");
  EXPECT_THAT_SAYS(find({folder / "*.csv"}), "*.csv: no such file or folder, and no file matches this pattern");
  EXPECT_THAT_SAYS(find({folder / "empty"}), "the folder has no file");
  EXPECT_THAT_SAYS(find({folder / "a.txt", folder / "b.bin"}), "a dataset cannot mix text and tokens");
  EXPECT_THAT_SAYS(find({folder / "c.pdf"}), ".pdf files are not supported");
  EXPECT_THAT_SAYS(find({folder / "d.bin.gz"}), "compressed .bin files are not supported");
  EXPECT_THAT_SAYS(find({folder / "e.parquet.gz"}), "compressed .parquet files are not supported");
}

TEST(DatasetFolder, NamesSayTheSplit) {
  for (const auto& [path, split] : std::vector<std::pair<std::string, std::string>>{
           {"train.jsonl", "train"},
           {"data/train_sft-00000-of-00003.parquet", "train_sft"},
           {"my-dev.csv", "validation"},
           {"test/part-1.csv", "test"},
           {"test/train.csv", "test"},
           {"my-test/a/1.csv", "test"},
           {"wiki-00000-of-00003.parquet", ""},
           {"train_sft-00000-of-00003.parquet", "train"},
           {"more/data/wiki-00000-of-00003.parquet", ""},
           {"corpus.eval2.jsonl", "test"},
           {"trained.jsonl", ""},
           {"constraint.jsonl", ""},
           {"a/b/c.jsonl", ""},
       }) {
    EXPECT_EQ(split_of(path), split) << path;
  }
}

TEST(DatasetFolder, OnlyFoldersWithSplitsAreSplit) {
  const Folder folder;
  const auto names = [&](const std::string& split) { return names_of({.paths = {folder / "set"}, .split = split}, folder); };
  folder.write("set/train.jsonl", "{}");
  folder.write("set/README.md", "about");
  EXPECT_EQ(names(""), Texts{"set/train.jsonl"}) << "what is about the data is none beside rows";
  folder.write("set/more.jsonl", "{}");
  folder.write("set/test.jsonl", "{}");
  testing::internal::CaptureStderr();
  EXPECT_EQ(names(""), Texts{"set/train.jsonl"});
  EXPECT_THAT_SAYS(testing::internal::GetCapturedStderr(),
                   "set: leaving out the files that belong to no split (1, such as more.jsonl)");
  EXPECT_EQ(names("test"), Texts{"set/test.jsonl"});
  EXPECT_SAYS(names("dev"), "there is no split \"dev\"; there are test, train. Name one with dataset.split");
  folder.write("texts/README.md", "a text");
  folder.write("texts/training_diary.txt", "a text");
  EXPECT_EQ(names_of({.paths = {folder / "texts"}}, folder), (Texts{"texts/README.md", "texts/training_diary.txt"}));
  EXPECT_SAYS(names_of({.paths = {folder / "texts"}, .split = "test"}, folder), "there is no split \"test\"; there are train");
}

TEST(DatasetFolder, WhatWasPushedToAHubIsTheData) {
  const Folder folder;
  for (const char* name :
       {"data/train_sft-00000-of-00001.parquet", "data/test_sft-00000-of-00001.parquet", "extra/notes.jsonl"}) {
    folder.write(std::string("set/") + name, "");
  }
  EXPECT_EQ(names_of({.paths = {folder / "set"}, .split = "test_sft"}, folder),
            Texts{"set/data/test_sft-00000-of-00001.parquet"});
  EXPECT_SAYS(names_of({.paths = {folder / "set"}}, folder), "there is no split \"train\"; there are test_sft, train_sft");
}

TEST(DatasetFolder, ASplitOfATextFileIsRefused) {
  const Folder folder;
  const std::string file = folder.write("set/train.txt", "a");
  for (const std::string& path : {file, (folder / "set/*.txt").string()}) {
    EXPECT_SAYS(find_sources({.paths = {path}, .split = "train"}),
                "set/train.txt: this is a file, but only folders have splits. Name the folder, or leave out the split \"train\"");
  }
}

TEST(DatasetFolder, ACacheHoldsResultsOfTransformationsToo) {
  const Folder folder;
  for (const char* name :
       {"mine-train.arrow", "mine-test.arrow", "cache-5207bddf8ffd31f2.arrow", "cache-5_00000_of_00002.arrow"}) {
    folder.write(std::string("set/") + name, "");
  }
  EXPECT_EQ(names_of({.paths = {folder / "set"}}, folder).size(), 4U) << "nothing says that this is a cache";
  folder.write("set/dataset_info.json", "{}");
  EXPECT_EQ(names_of({.paths = {folder / "set"}}, folder), Texts{"set/mine-train.arrow"});
  EXPECT_EQ(names_of({.paths = {folder / "set"}, .split = "test"}, folder), Texts{"set/mine-test.arrow"});
}

TEST(DatasetFolder, BrokenSavedDataSetsAreNamed) {
  const Folder folder;
  const auto find = [&] { return test::message_of([&] { find_sources({.paths = {folder / "saved"}}); }); };
  folder.write("saved/dataset_info.json", "{}");
  folder.write("saved/state.json", "{");
  EXPECT_THAT_SAYS(find(), "saved/state.json: not valid JSON");
  folder.write("saved/state.json", "{\"a\": 1}");
  EXPECT_THAT_SAYS(find(), "saved/state.json: top level: \"_data_files\" is missing");
  folder.write("saved/state.json", "{\"_data_files\": []}");
  EXPECT_THAT_SAYS(find(), "saved/state.json: the dataset has no file");
  folder.write("saved/state.json", R"({"_data_files": [{"filename": "../../etc/passwd"}]})");
  EXPECT_THAT_SAYS(find(), "there is no file \"../../etc/passwd\" in this folder");
  folder.write("saved/dataset_dict.json", R"({"splits": ["a", "b"]})");
  EXPECT_THAT_SAYS(find(), "there is no split \"train\"; there are a, b");
}

}  // namespace
}  // namespace rhea
