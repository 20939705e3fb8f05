"""Plays the shop with a model behind `rhea serve`: play.py URL [EPISODES]."""

import random
import sys

from openai import OpenAI
from shop import answer, make_record


def play(client: OpenAI, model: str, rng: random.Random) -> float:
    record = make_record(rng)
    print(record["prompt"][-1]["content"])
    messages: list[dict[str, str]] = []
    while True:
        completion = client.chat.completions.create(
            model=model, messages=record["prompt"] + messages, temperature=0, max_tokens=64
        )
        messages.append({"role": "assistant", "content": completion.choices[0].message.content or ""})
        reply = answer(messages, record, is_final=False)
        if "rewards" in reply:
            print(*(f"  {message['role']}: {message['content']}" for message in messages), sep="\n")
            return float(reply["rewards"]["price"])
        messages += reply["messages"]


def main() -> None:
    client = OpenAI(base_url=f"{sys.argv[1]}/v1", api_key="none")
    episodes = int(sys.argv[2]) if len(sys.argv) > 2 else 3
    model = client.models.list().data[0].id
    rng = random.Random(2)
    print(f"{sum(play(client, model, rng) for _ in range(episodes)):.0f} of {episodes} prices were right")


if __name__ == "__main__":
    main()
