// The rules by which files become records and chats. A run keeps the dataset.reader_version that it began with, and so resumes on
// the same tokens. Only a change to input that was accepted before needs a new rule, in a new version.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace rhea {

struct DatasetConfig;

enum class ReaderRule : std::uint8_t {
  kTypedCells,
  kStrayFiles,
  kLists,
  kToolConventions,
  kEmptySplit,
  kConversations,
  kFoundLabels,
  kRecursivePatterns,
  kWorkingFolders,
  kLogs,
  kLogKeys,
  kPartingPairs,
  kRenderedPrompts,
  kShortenedChats,
  kUnguardedMistakes,
  kLogShapes,
  kUnguardedPredictions,
  kTitledNotes,
  kUntrainedTurns,
  kCodeFences,
  kBodyCheck,
  kMediaCheck,
  kPictures,
  kPictureFiles,
};

// Rhea chooses the later version if the model sees pictures and the data has some.
inline constexpr int kReaderOfText = 5;
inline constexpr int kReaderWithPictures = 7;

struct NamedReaderRule {
  ReaderRule rule;
  std::string_view name;
  int first_version;
  std::string_view effect;
  int last_version = kReaderWithPictures;
};

inline constexpr auto kReaderRules = std::to_array<NamedReaderRule>({
    {ReaderRule::kTypedCells, "typed_cells", 2, "Class labels are names, JSON cells are values, and merged cells are filled"},
    {ReaderRule::kStrayFiles, "stray_files", 2, "Checksums, scripts and logs beside records are skipped"},
    {ReaderRule::kLists, "lists", 2, "A list can be a response"},
    {ReaderRule::kToolConventions, "tool_conventions", 2, "The calls of function-calling datasets become tool calls"},
    {ReaderRule::kEmptySplit, "empty_split", 3, "An empty split cell means train"},
    {ReaderRule::kConversations, "conversations", 3, "A conversation is held out whole, and no held-out exchange is trained on"},
    {ReaderRule::kFoundLabels, "found_labels", 3, "Labels that were found in the data limit the responses"},
    {ReaderRule::kRecursivePatterns, "recursive_patterns", 4, "`**` matches at every depth"},
    {ReaderRule::kWorkingFolders, "working_folders", 4, "A folder of source code or notes is read as text"},
    {ReaderRule::kLogs, "logs", 4, "Logged API calls are read as messages"},
    {ReaderRule::kLogKeys, "log_keys", 4, "A logged call is known by lists of keys", 4},
    {ReaderRule::kPartingPairs, "parting_pairs", 4, "A pair is scored from where its chats differ"},
    {ReaderRule::kRenderedPrompts, "rendered_prompts", 4, "A prompt that has the chat template already is rejected"},
    {ReaderRule::kShortenedChats, "shortened_chats", 4, "A chat that is too long loses its oldest exchanges"},
    {ReaderRule::kUnguardedMistakes, "unguarded_mistakes", 4,
     "A table of mistakes loses the apostrophes that guard its formulas"},
    {ReaderRule::kLogShapes, "log_shapes", 5,
     "A logged call is known by its shape, failed calls are skipped, and batch files are joined"},
    {ReaderRule::kUnguardedPredictions, "unguarded_predictions", 5, "A table of predictions loses those apostrophes too"},
    {ReaderRule::kTitledNotes, "titled_notes", 5, "The titles of notes name no splits"},
    {ReaderRule::kUntrainedTurns, "untrained_turns", 5, "No response that was trained on is validated"},
    {ReaderRule::kCodeFences, "code_fences", 5, "JSON may stand in a code fence"},
    {ReaderRule::kBodyCheck, "body_check", 5, "Records with raw API bodies, errors or cut-off responses are skipped"},
    {ReaderRule::kMediaCheck, "media_check", 5, "Records that refer to media which the model does not see are skipped"},
    {ReaderRule::kPictures, "pictures", 6, "A vision model sees the pictures that the data names"},
    {ReaderRule::kPictureFiles, "picture_files", 7,
     "A cell that names a picture file is that picture, whatever its suffix and its column"},
});

// Those that dataset.disabled_rules may name.
inline constexpr std::array kOptionalReaderRules = {ReaderRule::kBodyCheck, ReaderRule::kMediaCheck, ReaderRule::kPictures};

constexpr std::string_view name_of(ReaderRule rule) {
  return kReaderRules.at(static_cast<std::size_t>(rule)).name;
}

inline constexpr std::string_view kPictureFolderHelp =
    "the folder in which relative names of pictures start; empty: that of the file which names them";

// Returns "dataset.disabled_rules=NAME".
std::string setting_to_disable(ReaderRule rule);

// Returns the table of all rules, for the manual.
std::string reader_rules_markdown();

class ReaderRules {
 public:
  ReaderRules() = default;
  explicit ReaderRules(int version) : version_(version) {}
  explicit ReaderRules(const DatasetConfig& dataset);

  [[nodiscard]] bool has(ReaderRule rule) const {
    const NamedReaderRule& named = kReaderRules.at(static_cast<std::size_t>(rule));
    return named.first_version <= version_ && version_ <= named.last_version && (disabled_ & bit_of(rule)) == 0;
  }

  // Returns those of `version`, if that is later. What the user has disabled stays so.
  [[nodiscard]] ReaderRules at_least(int version) const;

  // Where relative names of pictures start; empty: in the folder of the file that has them.
  [[nodiscard]] const std::string& picture_folder() const { return picture_folder_; }

  // Returns a text for the keys of caches.
  [[nodiscard]] std::string identity() const;

 private:
  static std::uint32_t bit_of(ReaderRule rule) { return 1U << static_cast<unsigned>(rule); }

  int version_ = kReaderOfText;
  std::uint32_t disabled_ = 0;
  std::string picture_folder_;
};

}  // namespace rhea
