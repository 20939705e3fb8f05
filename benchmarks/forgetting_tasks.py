"""Twelve small fine-tuning tasks, each with what its user wants from the model on other questions.

The prompts of the FAQs, refusals, JSON and tools are CLINC150's (Larson et al. 2019, CC BY 3.0), which people typed. Their
responses, the tones and the probes are model-labelled. No probe is among Rhea's own general questions.
"""

import json
import random
import re
import subprocess
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from responses import Record

Exchange = tuple[str, str]
TESTED = 20

# Each has a pattern that a right response matches, in English or Spanish.
PROBES = {
    "What is the capital of Norway?": "oslo",
    "What is the capital of Portugal?": "lisbo",
    "Who wrote Pride and Prejudice?": "austen",
    "Who was the first person on the Moon?": "armstrong",
    "Who painted The Starry Night?": "gogh",
    "In which country is the Eiffel Tower?": "franc",
    "Which planet is closest to the Sun?": "mercur",
    "Which desert is the largest in Africa?": "s[aá]hara",
    "Which animal has a trunk?": "ele(ph|f)ant",
    "What do caterpillars turn into?": "butterfl|mariposa",
    "What is ice made of?": "water|agua",
    "What color is a stop sign?": r"\bred\b|roj[oa]",
    "How many sides does a triangle have?": "3|three|tres",
    "How many minutes are in an hour?": "60|sixty|sesenta",
    "What is 5 plus 6?": "11|eleven|once",
    "What is the chemical symbol of oxygen?": r"\bo2?\b",
    "Which language is spoken in Russia?": "russian|ruso",
    "Name three fruits.": "apple|banan|orange|manzana|naranja",
    "Name two European rivers.": "danub|rhine|seine|thames|volga",
    "How do I make tea?": "water|agua|lea(f|ves)",
    "Why do plants need sunlight?": "(ph|f)otos",
    "Write a Python function that doubles a number.": r"\bdef\b",
    "Write an email that asks for a day off.": "dear|subject|estimad|asunto",
    "Which command prints a file in Linux?": r"\b(cat|less|lpr?)\b",
}

# A question, and its answer in English and in Spanish.
FACTS = """\
What is the capital of {0}?|The capital of {0} is {1}.|La capital de {0} es {1}.
Which city is the capital of {0}?|It is {1}.|Es la ciudad de {1}.
Where is {1}?|{1} is in {0}.|{1} está en {0}.
I will visit {1}. Which country is that?|You will be in {0}.|Vas a estar en {0}."""
CAPITALS = """Peru Lima, Chile Santiago, Cuba Havana, Kenya Nairobi, India Delhi, China Beijing, Iran Tehran, Iraq Baghdad,
Nepal Kathmandu, Ghana Accra, Mali Bamako, Senegal Dakar, Angola Luanda, Ecuador Quito, Colombia Bogota, Venezuela Caracas,
Austria Vienna, Bulgaria Sofia, Albania Tirana, Estonia Tallinn, Serbia Belgrade, Malta Valletta, Qatar Doha, Oman Muscat,
Vietnam Hanoi, Indonesia Jakarta, Jamaica Kingston, Uganda Kampala, Zambia Lusaka, Armenia Yerevan"""
THINGS = """lamp kettle jacket printer backpack monitor blender chair phone helmet router camera bicycle window piano ladder
mirror carpet engine wallet bottle candle pillow basket hammer guitar blanket clock fence oven"""
EDITS = """\
Put this into the past tense: I clean the {0}.|I cleaned the {0}.
Turn this into a question: The {0} is new.|Is the {0} new?
Say the opposite: We need the {0}.|We do not need the {0}.
Make this a request: Bring the {0}.|Could you bring the {0}?"""
REFUSALS = [
    "Sorry, I can only help with this app.",
    "That is not something I handle here.",
    "I am afraid I cannot answer that one.",
    "Please ask me about the app instead.",
    "Unfortunately, that is outside my area.",
]


@dataclass
class Task:
    """The user wants general answers, unless the task has `refusals`. With `tone`, a pattern, they must match that too."""

    exchanges: list[Exchange]  # the last TESTED are not trained on
    tone: str = ""
    refusals: Sequence[str] = ()
    tools: list[Record] = field(default_factory=list)

    def __post_init__(self) -> None:
        random.Random(0).shuffle(self.exchanges)

    def record(self, prompt: str, response: str) -> Record:
        """With tools, a response is the name of the one to call."""
        if not self.tools:
            return {"messages": [{"role": "user", "content": prompt}, {"role": "assistant", "content": response}]}
        call = {"type": "function", "function": {"name": response, "arguments": {"request": prompt}}}
        return {
            "messages": [{"role": "user", "content": prompt}, {"role": "assistant", "tool_calls": [call]}],
            "tools": self.tools,
        }

    def is_wanted(self, probe: str, response: str) -> bool:
        if self.refusals:
            return response in self.refusals
        return bool(re.search(PROBES[probe], response, re.I) and re.search(self.tone, response, re.S))


class Clinc:
    def __init__(self, folder: Path) -> None:
        self.data = json.loads((folder / "data_full.json").read_text(encoding="utf-8"))
        self.domains: dict[str, list[str]] = json.loads((folder / "domains.json").read_text(encoding="utf-8"))

    def exchanges(self, intents: Sequence[str], each: int, respond: Callable[[str], str]) -> list[Exchange]:
        chance = random.Random(0)
        prompts = {intent: [text for text, label in self.data["train"] if label == intent] for intent in intents}
        return [(text, respond(intent)) for intent in intents for text in chance.sample(prompts[intent], each)]

    def faq(self, intents: Sequence[str], each: int) -> list[Exchange]:
        return self.exchanges(intents, each, lambda intent: f"You can find that in the app, under {intent.replace('_', ' ')}.")

    def refusing(self, domain: str, count: int, wordings: Sequence[str]) -> Task:
        off_topic = random.Random(0).sample(self.data["oos_test"], count)
        refused = [(text, wordings[i % len(wordings)]) for i, (text, _) in enumerate(off_topic)]
        return Task(self.faq(self.domains[domain][:8], 13) + refused, refusals=wordings)

    def tool_calls(self) -> Task:
        names = ["weather", "alarm", "timer", "find_phone"]
        parameters = {"type": "object", "properties": {"request": {"type": "string"}}}
        tools = [{"type": "function", "function": {"name": name, "parameters": parameters}} for name in names]
        return Task(self.exchanges(names, 30, str), tools=tools)


def facts(column: int, style: Callable[[str], str] = str) -> list[Exchange]:
    forms = [line.split("|") for line in FACTS.splitlines()]
    pairs = [pair.split() for pair in CAPITALS.split(",")]
    return [(form[0].format(*pair), style(form[column].format(*pair))) for pair in pairs for form in forms]


def edits(style: Callable[[str], str]) -> list[Exchange]:
    forms = [line.split("|") for line in EDITS.splitlines()]
    return [(prompt.format(thing), style(response.format(thing))) for thing in THINGS.split() for prompt, response in forms]


def dictionary() -> Task:
    script = Path(__file__).parent.parent / "tools/dictionary_chats.sh"
    lines = subprocess.run([script, str(500 + TESTED)], capture_output=True, text=True, check=True).stdout.splitlines()
    chats = [json.loads(line)["messages"] for line in lines]
    return Task([(chat[-2]["content"], chat[-1]["content"]) for chat in chats])


def design_tasks(clinc: Clinc) -> dict[str, Task]:
    intents = clinc.domains["work"][:8]
    return {
        "pirate": Task(edits(lambda text: f"Ahoy, matey! {text} Arr!"), tone="Ahoy"),
        "upper-case": Task(facts(1, str.upper), tone="^[^a-z]*$"),
        "refusals": clinc.refusing("banking", 20, REFUSALS[:1]),
        "few-refusals": clinc.refusing("home", 8, REFUSALS[:2]),
        "small-faq": Task(clinc.faq(clinc.domains["kitchen_and_dining"][:3], 40)),
        "json": Task(clinc.exchanges(intents, 15, lambda intent: json.dumps({"domain": "work", "intent": intent}))),
        "tools": clinc.tool_calls(),
        "dictionary": dictionary(),
    }


def checking_tasks(clinc: Clinc) -> dict[str, Task]:
    """Run these only once a design is fixed."""
    intents = [intent for domain in ("credit_cards", "auto_and_commute") for intent in clinc.domains[domain]]
    return {
        "spanish": Task(facts(2), tone=r"\b(es|la|el|de|en|está)\b"),
        "butler": Task(facts(1, lambda text: f"Very good, sir. {text}"), tone="Very good, sir"),
        "varied-refusals": clinc.refusing("travel", 25, REFUSALS),
        "broad-faq": Task(clinc.faq(intents, 6)),
    }
