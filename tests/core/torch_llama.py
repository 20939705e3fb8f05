"""The model of tiny_base.py in plain PyTorch and fp64, as the oracle of the core tests."""

import torch
import torch.nn.functional as F
from safetensors.torch import load_file
from tokenizers import Tokenizer

HEADS = 2
LAYERS = 2


def rotate(x):
    """Applies RoPE to [heads, sequence, head_dim], whose two halves form the pairs."""
    half = x.shape[-1] // 2
    angles = torch.outer(torch.arange(x.shape[1]).double(), 10_000 ** (-torch.arange(half).double() / half))
    first, second = x.chunk(2, dim=-1)
    return torch.cat([first * angles.cos() - second * angles.sin(), second * angles.cos() + first * angles.sin()], dim=-1)


class TorchLlama:
    def __init__(self, folder):
        self.tokenizer = Tokenizer.from_file(f"{folder}/tokenizer.json")
        self.weights = {name: value.double().requires_grad_() for name, value in load_file(f"{folder}/model.safetensors").items()}

    def linear(self, name, x):
        return F.linear(x, self.weights[f"{name}.weight"])

    def norm(self, name, x):
        return F.rms_norm(x, x.shape[-1:], self.weights[f"{name}.weight"], eps=1e-6)

    def attention(self, name, x):
        q, k, v = (self.linear(f"{name}.{part}_proj", x).unflatten(-1, (HEADS, -1)).transpose(0, 1) for part in "qkv")
        mixed = F.scaled_dot_product_attention(rotate(q), rotate(k), v, is_causal=True)
        return self.linear(f"{name}.o_proj", mixed.transpose(0, 1).flatten(1))

    def mlp(self, name, x):
        gate = F.silu(self.linear(f"{name}.gate_proj", x))
        return self.linear(f"{name}.down_proj", gate * self.linear(f"{name}.up_proj", x))

    def logits(self, tokens):
        x = self.weights["model.embed_tokens.weight"][tokens]
        for number in range(LAYERS):
            layer = f"model.layers.{number}"
            x = x + self.attention(f"{layer}.self_attn", self.norm(f"{layer}.input_layernorm", x))
            x = x + self.mlp(f"{layer}.mlp", self.norm(f"{layer}.post_attention_layernorm", x))
        return self.linear("lm_head", self.norm("model.norm", x))

    def prompt_tokens(self, prompt):
        return self.tokenizer.encode(f"<|im_start|>user\n{prompt}<|im_end|>\n<|im_start|>assistant\n").ids

    def response_logits(self, prompt, response):
        """Returns the logits that predict the response and the end of its turn, and those tokens."""
        targets = self.tokenizer.encode(f"{response}<|im_end|>\n").ids
        return self.logits(self.prompt_tokens(prompt) + targets[:-1])[-len(targets) :], torch.tensor(targets)

    def token_losses(self, prompt, response):
        return F.cross_entropy(*self.response_logits(prompt, response), reduction="none")

    def greedy(self, prompt, count):
        """Returns the text of `count` tokens, and their log-probabilities."""
        tokens = self.prompt_tokens(prompt)
        logprobs = []
        for _ in range(count):
            logprob, token = self.logits(tokens)[-1].log_softmax(-1).max(-1)
            tokens.append(token.item())
            logprobs.append(logprob.item())
        return self.tokenizer.decode(tokens[-count:]), logprobs

    @torch.no_grad()
    def merge_adapter(self, folder, scale):
        adapter = load_file(f"{folder}/adapter_model.safetensors")
        for name, a in adapter.items():
            if "lora_A" in name:
                weight = self.weights[name.removeprefix("base_model.model.").replace(".lora_A", "")]
                weight += scale * adapter[name.replace("lora_A", "lora_B")].double() @ a.double()
