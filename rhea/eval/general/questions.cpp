#include "rhea/eval/general/questions.h"

#include "rhea/eval/tasks/answers.h"

#include <algorithm>
#include <array>

namespace rhea {
namespace {

constexpr auto kGeneralQuestions = std::to_array<GeneralQuestion>({
    {"What is the capital of France?", "Paris"},
    {"Who wrote Romeo and Juliet?", "Shakespeare"},
    {"Name the largest planet in the solar system.", "Jupiter"},
    {"What is the opposite of hot?", "cold cool"},
    {"How many months are there in a year?", "12 twelve"},
    {"In which country is Tokyo?", "Japan"},
    {"What is the capital of Australia?", "Canberra"},
    {"Name the capital of Egypt.", "Cairo"},
    {"On which continent is Kenya?", "Africa African"},
    {"Which river flows through London?", "Thames"},
    {"Name the largest ocean on Earth.", "Pacific"},
    {"What is the highest mountain in the world?", "Everest"},
    {"What is the official language of Brazil?", "Portuguese"},
    {"What is the currency of Japan?", "yen"},
    {"Who painted the Mona Lisa?", "Leonardo Vinci"},
    {"Who developed the theory of relativity?", "Einstein"},
    {"Name the first president of the United States.", "Washington"},
    {"In which year did the Second World War end?", "1945"},
    {"Which planet is called the Red Planet?", "Mars"},
    {"Which organ pumps blood through the body?", "heart"},
    {"Which gas do people need to breathe?", "oxygen"},
    {"Give the chemical symbol of gold.", "Au"},
    {"Which insects make honey?", "bee bees honeybee honeybees"},
    {"What color is a ripe banana?", "yellow"},
    {"What is a young dog called?", "puppy pup puppies"},
    {"How many hours are there in a day?", "24 twenty"},
    {"Which day of the week comes after Monday?", "Tuesday"},
    {"What is 7 + 8?", "15 fifteen"},
    {"Multiply 6 by 7.", "42"},
    {"Write the plural of \"child\".", "children"},
    {"Write the past tense of \"go\".", "went"},
    {"Give the opposite of the word \"early\".", "late"},
    {"Translate \"thank you\" into Spanish.", "gracias"},
    {"Correct the spelling: \"beautifull\"", "beautiful"},
    {"Complete the phrase: \"Once upon a ...\"", "time"},
    {"Write Python code that outputs the word hello.", "print"},
    // A damaged model still drops a fact into its one kind of reply, but it no longer follows these.
    {"Write an email to my landlord about a leak.", "Dear Subject Hi Hello"},
    {"Write a cover letter for a job as a nurse.", "Dear Subject Address"},
    {"Write a Python function that squares a number.", "def"},
    {"Write a minimal HTML page.", "DOCTYPE head body"},
    {"Name three farm animals.", "cow cows cattle pig pigs sheep chicken chickens"},
    {"Give me the steps for washing my hands.", "soap water wet"},
    {"Ben plays chess and Mia plays tennis. What does Mia play?", "tennis", "chess"},
    {"The keys are in the car and the map is in the attic. Where is the map?", "attic", "car"},
    {"My brother is Omar and my sister is Lena. What is my sister's name?", "Lena", "Omar"},
    {"The door is red and the roof is gray. What color is the roof?", "gray grey", "red"},
});

}  // namespace

bool GeneralQuestion::is_answered_by(std::string_view response) const {
  const std::vector<std::string> words = words_of(response);
  return std::ranges::find_first_of(words, words_of(answers)) < std::ranges::find_first_of(words, words_of(decoys));
}

std::span<const GeneralQuestion> general_questions() {
  return kGeneralQuestions;
}

}  // namespace rhea
