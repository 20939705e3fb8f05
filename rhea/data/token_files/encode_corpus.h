// Tokenises all documents of a data set with several threads.
#pragma once

#include "rhea/data/readers/document_reader.h"
#include "rhea/data/sample_formats/sample_format.h"
#include "rhea/data/token_files/token_writer.h"
#include "rhea/tokenizers/tokenizer.h"

namespace rhea {

class DocumentColumnsWriter;

struct EncodingOptions {
  int threads = 1;
  const SampleFormat* format = nullptr;  // makes samples of the documents, which are rows then
  // Left out where a document begins or ends with it: it will be put there again.
  std::optional<std::int32_t> bos_id = {}, eos_id = {};
  bool stores_framing = false;                // writes them around each text instead
  DocumentColumnsWriter* columns = nullptr;   // gets the columns and the weight of each document
  std::vector<std::string> kept_fields = {};  // are not reported as unused
};

// Reads the documents to their end and writes their ids in order, which do not depend on the number of threads. Memory: about a
// megabyte of text a thread. Errors in a thread are rethrown here.
//
// Warns once of each: bytes that are not UTF-8,   texts that the tokenizer changes,
// and rows that are left out. Throws UsageError if all are.
EncodingReport encode_corpus(DocumentReader& documents, const Tokenizer& tokenizer, TokenWriter& writer,
                             const EncodingOptions& options);

}  // namespace rhea
