"""Adapters between Rhea and PEFT: those of multimodal checkpoints, and alpha_pattern. PEFT's logits are the oracle."""

import pathlib

import pytest
from common import chat, export, finetune, require
from family_models import AutoConfig, AutoModelForCausalLM, make_model, randomize, text_options, torch
from peft import AutoPeftModel, AutoPeftModelForCausalLM, LoraConfig, PeftModel, get_peft_model
from tiny_base import VOCAB, make_base, require_error, write_tokenizer
from transformers import AutoModelForImageTextToText

torch.set_num_threads(1)
TOKENS = torch.arange(20, 44)[None]
ENCODER = dict(hidden_size=32, num_hidden_layers=1, num_attention_heads=2)
ENCODERS = {
    "qwen3_5": dict(vision_config=dict(depth=1, hidden_size=32, intermediate_size=32, num_heads=2, out_hidden_size=64)),
    "gemma4": dict(
        vision_config=dict(ENCODER, intermediate_size=32, num_key_value_heads=2, head_dim=16, position_embedding_size=16),
        audio_config=dict(ENCODER, output_proj_dims=32),
    ),
}


def write_multimodal(name, folder):
    _, text_config = text_options(name, vocab_size=VOCAB, pad_token_id=3)
    config = AutoConfig.for_model(name, text_config=text_config, **ENCODERS[name])
    model = AutoModelForImageTextToText.from_config(config, dtype=torch.float32)
    randomize(model.model.language_model)
    model.save_pretrained(folder)
    write_tokenizer(folder)
    return folder


def logits(model):
    with torch.no_grad():
        return model.eval()(input_ids=TOKENS, use_cache=False).logits


def merged_by_rhea(adapter):
    export(adapter, f"{adapter}-merged")
    return logits(AutoModelForCausalLM.from_pretrained(f"{adapter}-merged"))


def require_close(found, expected, without_adapter, what):
    """Merging rounds differently in fp32, by far less than the adapter's effect."""
    error, effect = (found - expected).abs().max(), (without_adapter - expected).abs().max()
    require(error < 1e-3 * effect, f"{what}: the logits are {error:.1e} apart; the adapter changes them by {effect:.1e}")


def peft_adapters_of_multimodal_models_load(root):
    for name in ENCODERS:
        model = AutoModelForImageTextToText.from_pretrained(write_multimodal(name, pathlib.Path(root, name)))
        before = logits(model)
        model = get_peft_model(model, LoraConfig(r=2, lora_alpha=1, target_modules="all-linear", init_lora_weights=False))
        model.save_pretrained(f"{root}/{name}-adapter")
        require_close(merged_by_rhea(f"{root}/{name}-adapter"), logits(model), before, name)
        config = pathlib.Path(root, f"{name}-adapter-merged/config.json").read_text()
        require("vision_config" not in config, "the export has the base's encoder in place of the adapted one")
        for key, weight in model.named_parameters():
            if "lora_B" in key and ".language_model." not in key:
                weight.data.zero_()  # as after training on text alone
        model.save_pretrained(f"{root}/{name}-text")
        export(f"{root}/{name}-text", f"{root}/{name}-whole")
        require("vision_config" in pathlib.Path(root, f"{name}-whole/config.json").read_text(), "the encoder is lost")
    model = get_peft_model(model.unload(), LoraConfig(r=2, target_modules=r".*embed_audio\.embedding_projection"))
    model.save_pretrained(f"{root}/audio")
    require_error(export(f"{root}/audio", f"{root}/out", check=False), "only layers outside the text model")


def our_qwen3_5_adapter_names_its_class(root):
    base = write_multimodal("qwen3_5", pathlib.Path(root, "base"))
    finetune(base, [chat("Hello", "Hi")], base.parent / "run", "eval.enable=false", "result.answers=0", steps=2)
    adapter = f"{root}/run/adapter"
    before, expected = logits(AutoModelForCausalLM.from_pretrained(base)), merged_by_rhea(adapter)
    for what, model in {
        "AutoPeftModel": AutoPeftModel.from_pretrained(adapter),
        "the multimodal class": PeftModel.from_pretrained(AutoModelForImageTextToText.from_pretrained(base), adapter),
        "AutoPeftModelForCausalLM": AutoPeftModelForCausalLM.from_pretrained(adapter),
        "transformers": AutoModelForImageTextToText.from_pretrained(adapter),
    }.items():
        require_close(logits(model), expected, before, what)


@pytest.mark.parametrize("name", ENCODERS)
def test_an_export_of_a_fine_tune_on_text_keeps_the_encoders(tmp_path, name):
    base = write_multimodal(name, tmp_path / "base")
    finetune(base, [chat("Hello", "Hi")], tmp_path / "run", "eval.enable=false", "result.answers=0", steps=2)
    export(tmp_path / "run", tmp_path / "merged")
    before, after = (AutoModelForImageTextToText.from_pretrained(tmp_path / each).state_dict() for each in ("base", "merged"))
    changed = [key for key in before if not torch.equal(before[key], after[key])]
    assert changed and all(".language_model." in key for key in changed)


def test_peft_rejects_an_adapter_that_needs_the_rounding_of_qat(tmp_path):
    finetune(make_base(tmp_path / "base", context=512), [chat("Hello", "Hi")], tmp_path / "run", "model.qat=q8_0", steps=2)
    with pytest.raises((KeyError, ValueError), match="RHEA_EXPORT"):
        AutoPeftModelForCausalLM.from_pretrained(tmp_path / "run/adapter")
    export(tmp_path / "run/adapter", tmp_path / "merged")


def alpha_pattern_matches_as_in_peft(root):
    make_model("granite", vocab_size=VOCAB).save_pretrained(f"{root}/base")
    write_tokenizer(pathlib.Path(root, "base"))
    model = AutoModelForCausalLM.from_pretrained(f"{root}/base")
    before = logits(model)
    alphas = {  # sorted, as PEFT saves them; the first match counts
        r".*\.1\..*(k_proj|v_proj)$": 5,
        "0.mlp.up.proj": 6,
        "^layers.0.self_attn.q_proj": 30,  # matches nothing, and neither do "attn.o_proj" and "mlp"
        "^model.layers.1.self_attn.q_proj": 7,
        "attn.o_proj": 40,
        "gate_proj|v_proj": 3,
        "mlp": 50,
    }
    options = dict(r=2, lora_alpha=1, alpha_pattern=alphas, rank_pattern={"[kv]_proj": 4}, init_lora_weights=False)
    model = get_peft_model(model, LoraConfig(target_modules="all-linear", **options))
    model.save_pretrained(f"{root}/adapter")
    require_close(merged_by_rhea(f"{root}/adapter"), logits(model), before, "alpha_pattern")
