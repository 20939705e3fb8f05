// Over random documents, masks, options, ranks and kill points: every target is served exactly once an epoch, by rows
// that depend on the options alone, never on ranks, batch sizes or where the run was stopped.
//
// RHEA_PROPERTY_CASES=20000 makes it a long test; a failing case says its number, which is its seed.
#include "tests/unit/data/fixtures.h"
#include "tests/unit/data/rows.h"

#include <cstdlib>
#include <map>
#include <random>

namespace rhea {
namespace {

using test::Documents;
using test::Folder;
using test::global_rows;
using test::Row;
using test::Targets;

constexpr std::int64_t kFirstId = 100;  // of the documents' tokens, which are all different; BOS is 1, EOS 2

struct Case {
  Documents documents;
  Targets targets;
  DataLoaderOptions options;
};

class Draw {
 public:
  explicit Draw(int seed) : random_(static_cast<std::uint32_t>(seed)) {}
  std::int64_t operator()(std::int64_t least, std::int64_t most) {
    return std::uniform_int_distribution<std::int64_t>(least, most)(random_);
  }
  bool coin() { return (*this)(0, 1) == 1; }

 private:
  std::mt19937 random_;
};

void draw_batch(Draw& draw, DataLoaderOptions& options) {
  options.world = draw(1, 4);
  options.local_batch_size = draw(1, 3);
  options.microbatches = draw(1, 3);
  options.prefetch = static_cast<int>(draw(1, 3));
}

Case draw_case(Draw& draw) {
  Case drawn;
  DataLoaderOptions& options = drawn.options;
  const std::vector packings = {Packing::kConcat, Packing::kFirstFit, Packing::kBestFit, Packing::kGreedy};
  options.packing = packings[draw(0, 3)];
  options.overlong = options.packing == Packing::kConcat ? Overlong::kSplit : static_cast<Overlong>(draw(0, 2));
  options.document_mask = options.packing != Packing::kConcat || draw.coin();
  options.packing_window = draw(1, 12);
  options.seq_len = draw(1, 24);
  options.epochs = draw(1, 3);
  options.shuffle = draw.coin();
  options.seed = static_cast<std::uint64_t>(draw(0, 1000));
  options.bos_id = draw.coin() ? std::optional(1) : std::nullopt;
  options.eos_id = draw.coin() ? std::optional(2) : std::nullopt;
  const bool masked = draw.coin();
  const std::int64_t longest = draw(2, 4 * options.seq_len);
  std::int32_t next = kFirstId;
  // The first two documents give every case a target: one that is never over-long, one that is not masked.
  for (std::int64_t i = draw(2, 40); i > 0; --i) {
    const std::int64_t length = drawn.documents.size() < 2 ? 2 : draw(1, longest);
    auto& document = drawn.documents.emplace_back();
    auto& targets = drawn.targets.emplace_back();
    for (std::int64_t token = 0; token < length; ++token) {
      document.push_back(next++);
      targets.push_back(masked && drawn.documents.size() > 2 ? static_cast<std::uint8_t>(draw(0, 1)) : 1);
    }
  }
  options.seq_len = std::max<std::int64_t>(options.seq_len, 3);  // room for the first two with BOS and EOS
  return drawn;
}

// The framed tokens of a document and which of them are targets, written down plainly.
struct Framed {
  std::vector<std::int64_t> ids;
  std::vector<bool> targets;
};

Framed frame(const Case& drawn, std::size_t i) {
  Framed framed;
  if (drawn.options.bos_id) {
    framed.ids.push_back(1);
    framed.targets.push_back(true);
  }
  framed.ids.insert(framed.ids.end(), drawn.documents[i].begin(), drawn.documents[i].end());
  framed.targets.insert(framed.targets.end(), drawn.targets[i].begin(), drawn.targets[i].end());
  if (drawn.options.eos_id) {
    framed.ids.push_back(2);
    framed.targets.push_back(drawn.targets[i].back() != 0);
  }
  return framed;
}

// How many framed tokens of a document are served.
std::int64_t served(const DataLoaderOptions& options, std::int64_t length) {
  if (options.packing == Packing::kConcat || options.overlong == Overlong::kSplit || length <= options.seq_len + 1) {
    return length;
  }
  return options.overlong == Overlong::kDrop ? 0 : options.seq_len + 1;
}

// What a label may come after: each token's predecessor in its framed document (0: none).
std::map<std::int64_t, std::int64_t> predecessors(const Case& drawn) {
  std::map<std::int64_t, std::int64_t> before;
  for (std::size_t i = 0; i < drawn.documents.size(); ++i) {
    const Framed framed = frame(drawn, i);
    for (std::size_t token = 0; token < framed.ids.size(); ++token) {
      before[framed.ids[token]] = token > 0 ? framed.ids[token - 1] : 0;
    }
  }
  return before;
}

void expect_every_target_once_an_epoch(const Case& drawn, const std::vector<Row>& rows) {
  const DataLoaderOptions& options = drawn.options;
  std::map<std::int64_t, std::int64_t> expected, found;  // label to times
  for (std::size_t i = 0; i < drawn.documents.size(); ++i) {
    const Framed framed = frame(drawn, i);
    const std::int64_t end = served(options, static_cast<std::int64_t>(framed.ids.size()));
    for (std::int64_t token = options.document_mask ? 1 : 0; token < end; ++token) {
      expected[framed.ids[token]] += framed.targets[token] ? options.epochs : 0;
    }
  }
  for (const Row& row : rows) {
    for (const std::int64_t label : row.labels) {
      ++found[label];
    }
  }
  found.erase(kIgnoredLabel);
  if (!options.document_mask) {  // nothing comes before the first token of an epoch, which begins some document
    std::int64_t missing = 0;
    for (std::size_t i = 0; i < drawn.documents.size(); ++i) {
      const std::int64_t first = frame(drawn, i).ids.front();
      EXPECT_LE(found[first], expected[first]);
      missing += expected[first] - found[first];
      found[first] = expected[first];
    }
    EXPECT_LE(missing, options.epochs);
  }
  const auto is_none = [](const auto& item) { return item.second == 0; };
  std::erase_if(expected, is_none);
  std::erase_if(found, is_none);
  EXPECT_EQ(found, expected);
}

// No target comes again before all have come: epochs do not mix.
void expect_epochs_in_turn(const std::vector<Row>& rows) {
  std::map<std::int64_t, std::int64_t> times;
  std::vector<std::int64_t> reached(1, 0);  // reached[k]: targets that came k times or more
  for (const Row& row : rows) {
    for (const std::int64_t label : row.labels) {
      if (label >= kFirstId) {
        reached.resize(std::max<std::size_t>(reached.size(), times[label] + 2), 0);
        ++reached[++times[label]];
      }
    }
  }
  for (std::size_t k = 1; k < reached.size(); ++k) {
    ASSERT_EQ(reached[k], std::ssize(times));
  }
  std::map<std::int64_t, std::int64_t> so_far;
  std::int64_t seen = 0;
  for (const Row& row : rows) {
    for (const std::int64_t label : row.labels) {
      if (label >= kFirstId) {
        ASSERT_EQ(so_far[label]++, seen++ / std::ssize(times)) << label;
      }
    }
  }
}

// Labels follow their tokens, documents keep together, padding is a document of its own without labels.
void expect_sound_rows(const Case& drawn, const std::vector<Row>& rows) {
  const DataLoaderOptions& options = drawn.options;
  auto before = predecessors(drawn);
  const std::int64_t padding = options.eos_id.value_or(0);
  std::int64_t used = 0;
  for (const Row& row : rows) {
    ASSERT_EQ(row.starts.size(), options.document_mask ? row.tokens.size() : 0U);
    for (std::size_t i = 0; i < row.tokens.size(); ++i) {
      const bool begins = i == 0 || (row.tokens[i] >= kFirstId && before[row.tokens[i]] == 0);
      const auto start = options.document_mask ? static_cast<std::size_t>(row.starts[i]) : begins ? i : 0;
      if (options.document_mask) {
        ASSERT_LE(start, i);
        ASSERT_EQ(row.starts[start], row.starts[i]);
        ASSERT_TRUE(i == start || row.starts[i - 1] == row.starts[i]);
      }
      if (row.tokens[i] >= kFirstId && start < i) {
        ASSERT_EQ(row.tokens[i - 1], before[row.tokens[i]]);
      }
      if (row.labels[i] >= kFirstId && options.document_mask) {
        ASSERT_EQ(row.tokens[i], before[row.labels[i]]);
      }
      if (options.packing != Packing::kConcat && row.tokens[i] == padding) {
        ASSERT_EQ(row.labels[i], kIgnoredLabel);
        ASSERT_TRUE(start == 0 || row.tokens[start - 1] != padding);
        ASSERT_TRUE(i + 1 == row.tokens.size() || row.tokens[i + 1] == padding);
      } else {
        ++used;
      }
    }
  }
  if (options.packing == Packing::kConcat) {
    return;
  }
  std::int64_t expected = 0;
  for (std::size_t i = 0; i < drawn.documents.size(); ++i) {
    const Framed framed = frame(drawn, i);
    const std::int64_t end = served(options, std::ssize(framed.ids));
    for (std::int64_t first = 1; first < end; first += options.seq_len) {
      const auto begin = framed.targets.begin() + first, last = framed.targets.begin() + std::min(first + options.seq_len, end);
      expected += std::find(begin, last, true) != last ? last - begin : 0;  // what is only read makes no piece
    }
  }
  EXPECT_EQ(used, expected * options.epochs) << "positions that are not padding";
}

bool is_padding(const Row& row) {
  return std::adjacent_find(row.tokens.begin(), row.tokens.end(), std::not_equal_to<>()) == row.tokens.end() &&
         row.tokens.front() < kFirstId && (row.starts.empty() || row.starts.back() == 0) &&
         std::all_of(row.labels.begin(), row.labels.end(), [](std::int64_t label) { return label == kIgnoredLabel; });
}

// Without the rows that fill up the last step.
std::vector<Row> without_padding(std::vector<Row> rows) {
  while (!rows.empty() && is_padding(rows.back())) {
    rows.pop_back();
  }
  return rows;
}

// The rows of a run that is stopped every few steps and goes on from its position with other ranks and batch sizes.
std::vector<Row> stop_and_go(const std::shared_ptr<const TokenCorpus>& corpus, DataLoaderOptions options, Draw& draw,
                             std::optional<DataPosition> saved = {}) {
  std::vector<Row> rows;
  for (bool more = true; more;) {
    draw_batch(draw, options);
    std::vector<DataPosition> positions;
    const std::int64_t steps = draw(1, 6);
    const auto part = global_rows(corpus, options, steps, &positions, saved ? &*saved : nullptr);
    rows.insert(rows.end(), part.begin(), part.end());
    more = std::ssize(positions) == steps;
    if (!positions.empty()) {
      saved = data_position_from_json(to_json(positions.back()));
    }
  }
  return rows;
}

TEST(Rows, EveryTargetOnceAnEpochWhateverTheRun) {
  const char* wanted = std::getenv("RHEA_PROPERTY_CASES");
  const int cases = wanted != nullptr ? std::atoi(wanted) : 400;
  for (int number = 0; number < cases && !HasFailure(); ++number) {
    SCOPED_TRACE(number);
    Draw draw(number);
    const Case drawn = draw_case(draw);
    const Folder folder;
    const auto corpus = test::make_corpus(folder, drawn.documents, 100000, drawn.targets);
    DataLoaderOptions options = drawn.options;
    options.local_batch_size = 1;
    const auto rows = global_rows(corpus, options, test::kAllSteps);
    expect_every_target_once_an_epoch(drawn, rows);
    expect_sound_rows(drawn, rows);
    if (options.document_mask) {
      expect_epochs_in_turn(rows);
    }
    EXPECT_EQ(without_padding(stop_and_go(corpus, options, draw)), without_padding(rows));
  }
}

// Positions as commit e799f44 wrote them, when rows came in the order of the documents, and the labels that it had served.
struct OldPosition {
  Packing packing;
  std::string json;
  std::vector<std::pair<std::int64_t, std::int64_t>> served;  // from and up to
};

std::vector<OldPosition> old_positions() {
  const std::string stream =
      R"("stream":"20 documents, 643 tokens (hash 8f9f0582a7dea85a), documents: all, shuffled by seed 0, BOS none, EOS none)";
  const auto packed = [&](const std::string& fit) {
    return stream + ", packed whole by " + fit + R"( fit into rows of 8 in windows of 4, over-long ones split"})";
  };
  return {
      {Packing::kConcat,
       R"({"epoch":0,"document":10,"token":11,"rows":32,)" + stream + R"("})",
       {{208, 218}, {243, 267}, {325, 335}, {397, 445}, {523, 537}, {539, 592}, {594, 641}, {707, 714}, {716, 718}, {720, 741}}},
      {Packing::kFirstFit, R"({"epoch":0,"document":0,"token":2,"rows":2,)" + packed("first"), {{594, 609}}},
      {Packing::kBestFit,
       R"({"epoch":0,"document":9,"token":2,"rows":32,)" + packed("best"),
       {{208, 215}, {243, 267}, {325, 335}, {397, 445}, {531, 537}, {539, 592}, {594, 641}, {707, 714}, {716, 718}, {720, 741}}}};
}

TEST(Rows, PositionsFromBeforeRowsWereShuffledGoOnExactly) {
  const Folder folder;
  const Documents documents = test::distinct_documents(20, 5, 60);
  const auto corpus = test::make_corpus(folder, documents, 100000);
  DataLoaderOptions options;
  options.document_mask = true;
  options.packing_window = 4;
  options.seq_len = 8;
  options.epochs = 2;
  for (const OldPosition& old : old_positions()) {
    SCOPED_TRACE(old.json);
    options.packing = old.packing;
    Draw draw(1);
    std::map<std::int64_t, int> times;
    for (const auto& [from, up_to] : old.served) {
      for (std::int64_t label = from; label <= up_to; ++label) {
        ++times[label];
      }
    }
    for (const Row& row : stop_and_go(corpus, options, draw, data_position_from_json(old.json))) {
      for (const std::int64_t label : row.labels) {
        ++times[label];
      }
    }
    for (const auto& document : documents) {
      EXPECT_EQ(times[document.front()], 0);
      for (std::size_t i = 1; i < document.size(); ++i) {
        ASSERT_EQ(times[document[i]], 2) << document[i];
      }
    }
  }
}

TEST(Rows, LongDocumentsAreSpreadOverTheEpoch) {
  constexpr std::int64_t kDocuments = 4, kRowsOfEach = 100, kSeqLen = 16;
  const Folder folder;
  Documents documents(kDocuments);
  for (std::int64_t i = 0; i < kDocuments * kRowsOfEach * kSeqLen; ++i) {
    documents[i / (kRowsOfEach * kSeqLen)].push_back(static_cast<std::int32_t>(kFirstId + i));
  }
  const auto corpus = test::make_corpus(folder, documents, 100000);
  DataLoaderOptions options;
  options.seq_len = kSeqLen;
  options.document_mask = true;
  options.packing_window = 10;
  options.local_batch_size = 1;
  for (const Packing packing : {Packing::kConcat, Packing::kFirstFit, Packing::kBestFit, Packing::kGreedy}) {
    options.packing = packing;
    const auto rows = global_rows(corpus, options, kRowsOfEach);  // a quarter of an epoch
    std::map<std::int64_t, std::int64_t> of_document;
    for (const Row& row : rows) {
      ++of_document[(row.tokens.front() - kFirstId) / (kRowsOfEach * kSeqLen)];
    }
    for (std::int64_t i = 0; i < kDocuments; ++i) {
      EXPECT_NEAR(of_document[i], 25, 22) << "drawn without putting back, the standard deviation is 3.75; six of them";
    }
  }
}

}  // namespace
}  // namespace rhea
