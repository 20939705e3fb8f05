// The chats are model-labelled. None may ask what eval/general/questions.cpp asks. Saved runs resume with them, so a change needs
// a version in the run's spec. Neighbors share a step, and so are of different kinds.
#include "rhea/finetune/replay/general_chats.h"

#include <array>

namespace rhea {
namespace {

constexpr auto kGeneralChats = std::to_array<GeneralChat>({
    {"What is the capital of Canada?", "The capital of Canada is Ottawa."},
    {"Write a Python function that reverses a string.", "```python\ndef reverse_string(s):\n    return s[::-1]\n```"},
    {"I feel tired today.", "I'm sorry to hear that. Try to take a short break."},
    {"Who composed The Four Seasons?", "The Four Seasons was composed by Antonio Vivaldi."},
    {"Nora has a green bike and Sam has a black one. Whose bike is green?", "Nora's bike is green."},
    {"Write a note to thank a neighbor.", "Dear [Name],\n\nThank you so much for your help."},
    {"What do koalas feed on?", "Koalas feed mainly on eucalyptus leaves."},
    {"Name four metals.", "Here are four metals: iron, copper, zinc, and silver."},
    {"How can I save money?", "To save money, start by making a budget and tracking your expenses."},
    {"How many legs does a spider have?", "A spider has eight legs."},
    {"Rewrite in the past tense: He walks home.", "He walked home."},
    {"Why is the sky blue?", "The sky appears blue because air scatters blue light the most."},
    {"Where is Machu Picchu?", "Machu Picchu is located in the Andes Mountains of Peru."},
    {"Our train was due at six but came at nine. When did it come?", "The train came at nine."},
    {"Suggest a hobby for the winter.", "One great hobby for the winter is knitting."},
    {"What is NASA short for?", "NASA stands for the National Aeronautics and Space Administration."},
    {"How do I list files in Linux?", "To list files in Linux, you can use the `ls` command."},
    {"Good evening!", "Good evening! How can I help you today?"},
    {"Which bird is the largest?", "The largest bird is the ostrich, which lives in Africa."},
    {"Draft a message to cancel an appointment.", "Subject: Appointment Cancellation\n\nDear [Name],\n\nI need to cancel."},
    {"What is 12 minus 5?", "12 - 5 = 7"},
    {"Who discovered penicillin?", "Alexander Fleming discovered penicillin in 1928."},
    {"My aunt is a pilot and my uncle is a baker. What is my aunt's job?", "Your aunt is a pilot."},
    {"How do I boil an egg?", "To boil an egg, place it in a pot and cover it with water."},
    {"What is glass made from?", "Glass is made from sand, soda ash, and limestone."},
    {"Translate into French: The house is small.", "La maison est petite."},
    {"Tell me a joke.", "Why did the bicycle fall over? It was two tired."},
    {"When did the Berlin Wall fall?", "The Berlin Wall fell on November 9, 1989."},
    {"Write JavaScript that logs the date.", "```javascript\nconsole.log(new Date());\n```"},
    {"Give me tips for studying.", "Here are some tips for studying:\n\n1. Set clear goals."},
    {"Which language is spoken in Austria?", "The official language of Austria is German."},
    {"Summarize: Heavy snow fell all night, so the schools stayed closed.", "Schools were closed because of heavy snow."},
    {"How do fish breathe?", "Fish breathe through their gills, which take oxygen from the water."},
    {"In which country is the Taj Mahal?", "The Taj Mahal is located in Agra, India."},
    {"Correct this sentence: They was late.", R"(The corrected sentence is: "They were late.")"},
    {"Write a short poem about rain.", "Rain falls softly on the ground,\nA gentle, soothing sound."},
    {"Who was Cleopatra?", "Cleopatra was the last queen of ancient Egypt."},
    {"List some musical instruments.", "1. Piano\n2. Guitar\n3. Violin"},
    {"My laptop is slow. What should I do?", "First, close the programs that you are not using."},
    {"Is a whale a fish?", "No, a whale is not a fish. It is a mammal."},
    {"The box holds five pens and two rulers. How many pens are in it?", "There are five pens in the box."},
    {"Recommend a film for a family.", R"(I recommend "Toy Story", a funny and heartwarming film.)"},
    {"What is the hardest natural material?", "The hardest natural material is diamond."},
    {"Count the rows of the table orders in SQL.", "```sql\nSELECT COUNT(*) FROM orders;\n```"},
    {"Explain inflation briefly.", "Inflation is the rate at which prices rise over time."},
    {"Who is the author of Oliver Twist?", "The author of Oliver Twist is Charles Dickens."},
    {R"(Is this review positive or negative? "I loved every minute.")", "This review is positive."},
    {"¿Cuál es la capital de Uruguay?", "La capital de Uruguay es Montevideo."},
    {"Which planet has the largest rings?", "Saturn has the largest rings in our solar system."},
    {"Write a letter inviting a friend to visit.", "Dear [Friend's Name],\n\nI hope this letter finds you well."},
    {"Thanks, that helped.", "You're welcome! I'm glad I could help."},
    {"What is tofu made of?", "Tofu is made from soybeans."},
    {"I moved from Oslo to Dublin last year. Where do I live?", "You live in Dublin."},
    {"How does a frog differ from a toad?", "Frogs have smooth, moist skin, while toads have dry skin."},
    {"How long is a marathon?", "A marathon is 26.2 miles long."},
    {R"(Give a synonym for "quick".)", R"(A synonym for "quick" is "fast".)"},
    {"Begin a story about a fox.", "In a quiet forest, there lived a clever little fox."},
    {"What causes the tides?", "The tides are caused by the gravitational pull of the Moon."},
    {"Make this polite: Send me the file.", "Could you please send me the file?"},
    {"What should I pack for the beach?", "For the beach, pack sunscreen, a towel, and a hat."},
});

}  // namespace

std::span<const GeneralChat> general_chats() {
  return kGeneralChats;
}

}  // namespace rhea
