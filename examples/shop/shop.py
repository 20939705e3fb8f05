"""An environment for rhea grpo. A customer asks for a price, which the model must look up before it can answer.

shop.py              answers the requests of a run
shop.py COUNT SEED   prints that many records
"""

import json
import random
import re
import sys
from typing import Any

PRODUCTS = ["kettle", "lamp", "blanket", "mirror", "teapot", "pillow", "clock", "basket", "candle", "towel", "ladder", "hammer"]
QUESTIONS = [
    "I already have a {other}. How much is the {wanted}?",
    "What does the {wanted} next to the {other} cost?",
    "Forget the {other}, I need the price of the {wanted}.",
    "My {wanted} broke, though my {other} is fine. What would a new one cost?",
]
SYSTEM = "You work in a shop. Answer very briefly."


def make_record(rng: random.Random) -> dict[str, Any]:
    wanted, other = rng.sample(PRODUCTS, 2)
    question = rng.choice(QUESTIONS).format(wanted=wanted, other=other)
    prompt = [{"role": "system", "content": SYSTEM}, {"role": "user", "content": f'"{question}" Which product is wanted?'}]
    return {"prompt": prompt, "wanted": wanted, "prices": dict(zip(PRODUCTS, rng.sample(range(10, 100), 12), strict=True))}


def product_in(response: str) -> str:
    named = re.search("|".join(PRODUCTS), response.lower())
    return named[0] if named else ""


def answer(messages: list[dict[str, str]], record: dict[str, Any], is_final: bool) -> dict[str, Any]:
    """`messages` are those after the prompt."""
    responses = [message["content"] for message in messages if message["role"] == "assistant"]
    if not responses:
        return {}
    product, prices = product_in(responses[0]), record["prices"]
    if len(responses) == 1 and not is_final:
        found = f"The {product} costs ${prices[product]}." if product else "We do not sell that."
        return {"messages": [{"role": "user", "content": f"{found} What is the price?"}]}
    has_looked_up = len(responses) > 1 and product == record["wanted"]
    has_told_price = has_looked_up and set(re.findall(r"\d+", responses[-1])) == {str(prices[product])}
    return {"rewards": {"lookup": float(has_looked_up), "price": float(has_told_price)}}


def main() -> None:
    if len(sys.argv) == 3:
        rng = random.Random(int(sys.argv[2]))
        for _ in range(int(sys.argv[1])):
            print(json.dumps(make_record(rng)))
        return
    for line in sys.stdin:
        request = json.loads(line)
        print(json.dumps(answer(request["messages"], request["columns"], request["final"])), flush=True)


if __name__ == "__main__":
    main()
