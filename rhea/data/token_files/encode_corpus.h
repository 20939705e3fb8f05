// Tokenises all documents of a data set with several threads.
#pragma once

#include "rhea/core/error.h"
#include "rhea/data/readers/document_reader.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/token_files/token_writer.h"
#include "rhea/tokenizers/tokenizer.h"

#include <map>

namespace rhea {

class DocumentColumnsWriter;

struct EncodingOptions {
  int threads = 1;
  const SampleFormat* format = nullptr;  // makes samples of the documents, which are rows then
  // Left out where a document begins or ends with it: it will be put there again.
  std::optional<std::int32_t> bos_id = {}, eos_id = {};
  bool stores_framing = false;                      // writes them around each text instead
  DocumentColumnsWriter* columns = nullptr;         // gets the columns and the weight of each document
  std::vector<std::string> kept_fields = {};        // are not reported as unused
  std::map<std::string, Envelopes> envelopes = {};  // that each file is known to have
};

// Says that rows were written which a later row shows to be failed calls. A second pass with these envelopes skips them.
struct LateEnvelopes : Error {
  explicit LateEnvelopes(std::map<std::string, Envelopes> found) : Error("a log has failed calls"), of_files(std::move(found)) {}
  std::map<std::string, Envelopes> of_files;
};

// Reads the documents to their end and writes their ids in order, which do not depend on the number of threads. Memory: about a
// megabyte of text a thread. Errors in a thread are rethrown here.
//
// Warns once of invalid UTF-8, of texts that the tokenizer changes, and of rows that are left out. Throws UsageError if all are.
EncodingReport encode_corpus(DocumentReader& documents, const Tokenizer& tokenizer, TokenWriter& writer,
                             const EncodingOptions& options);

}  // namespace rhea
