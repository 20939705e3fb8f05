"""A model's response in a conversation."""
import json
from typing import Any, Self


def are_calls(value: object) -> bool:
    if not isinstance(value, list) or not value:
        return False
    return all(isinstance(call, dict) and call.keys() == {"name", "arguments"} for call in value)


def split_response(text: str) -> tuple[str, list[dict[str, Any]]]:
    """Returns the content and the calls, from either form of rhea/serve/predict/predictor.h."""
    try:
        value = json.loads(text)
    except ValueError:
        return text, []
    match value:
        case [{"role": "assistant", "content": str(content), "tool_calls": calls}] if are_calls(calls):
            return content, calls
        case calls if are_calls(calls):
            return "", calls
    return text, []


class Reply(str):
    """The response that `Run.chat` returns: a string that also knows the tools that the model has called.

    If the model calls tools, the string holds the calls as JSON.

    Attributes:
        content: The text without the calls.
        tool_calls: A dict per call, with the tool's `name` and a dict of `arguments`. It is empty if there is no call.

    Examples:
        >>> messages = [{"role": "user", "content": "Where is order 7?"}]
        >>> reply = run.chat(messages, tools=[order_status])
        >>> messages.append(reply.message)
        >>> for call in reply.tool_calls:
        ...     messages.append({"role": "tool", "content": order_status(**call["arguments"])})
        >>> run.chat(messages, tools=[order_status])
    """

    content: str
    tool_calls: list[dict[str, Any]]

    def __new__(cls, text: str, has_tools: bool = False) -> Self:
        reply = super().__new__(cls, text)
        reply.content, reply.tool_calls = split_response(text) if has_tools else (text, [])
        return reply

    @property
    def message(self) -> dict[str, Any]:
        """The assistant's message, to append to the conversation."""
        message: dict[str, Any] = {"role": "assistant", "content": self.content}
        if self.tool_calls:
            message["tool_calls"] = [{"type": "function", "function": call} for call in self.tool_calls]
        return message
